"""Find the guest that a word of `history` names."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from bot.cluster.pve.guests.selector import AMBIGUOUS
from bot.core.i18n import UserError
from bot.core.names import ClusterName, abbreviate


class NamedGuest(NamedTuple):
    name: str
    vmid: int
    cluster: ClusterName


def find_guest(words: Sequence[str], guests: Mapping[ClusterName, Mapping[int, str]]) -> NamedGuest | None:
    """Search the clusters that the words name, or else all. Raise `UserError` if several guests have the name."""
    clusters = [name for name in guests if name in words or f"cluster:{name}" in words] or [*guests]
    for word in words:
        if word.isdecimal() or word in guests:
            continue
        matches = []
        for cluster in clusters:
            for vmid, name in guests[cluster].items():
                if name.lower() == word.lower():
                    matches.append(NamedGuest(word, vmid, cluster))
        if len(matches) > 1:
            choices = abbreviate([f"{guest.vmid} ({guest.cluster})" for guest in matches], 10)
            raise UserError(AMBIGUOUS.format(n=len(matches), word=str(word), guests=choices))
        if matches:
            return matches[0]
    return None
