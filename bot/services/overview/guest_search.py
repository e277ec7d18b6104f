"""Find guests by a part of their name or VMID, in the lists that the bot has stored."""

import re
from collections.abc import Iterator, Mapping
from heapq import nsmallest
from typing import NamedTuple

from bot.core.guest_selector import GuestSelector
from bot.core.i18n import Text, UserError, verbatim
from bot.core.names import ClusterName
from bot.core.wording.guest_label import given_name, guest_label
from bot.services.overview.state import GuestMatch

_DECORATION = re.compile(r"^(?:vm|ct)[: ]+(?=\d)|·")  # as the bot itself writes a guest
_PREFIXED_VMID = re.compile(r"(?:vm|ct)(\d+)")  # also a common name, so both readings are searched


class _Hit(NamedTuple):
    """The fields are in the order of the ranking."""

    distance: int
    is_elsewhere: bool
    lowercase_name: str
    cluster: ClusterName
    vmid: int
    name: str


def search_guests(
    lists: Mapping[ClusterName, str], query: str, here: ClusterName | None, limit: int
) -> list[GuestMatch]:
    """Rank exact matches first, then prefixes, then the rest. Each further word must match too, or name the cluster.

    Args:
        lists: A line of "VMID NAME" per guest, by cluster.
        query: What the user has typed. An empty one matches every guest.
        here: The cluster whose guests win a tie.
        limit: The number of matches to return.
    """
    matches = {}
    for hit in nsmallest(limit, _find_hits(lists, query, here)):
        is_id_shared = f"\n{lists[hit.cluster]}".count(f"\n{hit.vmid} ") > 1  # on standalone hosts
        needs_name = is_id_shared and _is_selector(given_name(hit.vmid, hit.name))
        line = f"guests {hit.name if needs_name else hit.vmid} --cluster {hit.cluster}"
        matches[line] = GuestMatch(verbatim(guest_label(hit.vmid, hit.name)), hit.cluster, line)
    return [*matches.values()]


def _find_hits(lists: Mapping[ClusterName, str], query: str, here: ClusterName | None) -> Iterator[_Hit]:
    """Yield them one by one: a list of all guests would set off full garbage collections."""
    words = _DECORATION.sub(" ", query.lower()).split()
    readings = [words]
    if words and (prefixed := _PREFIXED_VMID.fullmatch(words[0])):
        readings.append([prefixed[1], *words[1:]])
    for cluster, lines in lists.items():
        for reading in readings:
            yield from _search(cluster, lines, reading, here)


def _search(cluster: ClusterName, lines: str, words: list[str], here: ClusterName | None) -> Iterator[_Hit]:
    # A single word is about the guest, or "prod" would bury `prod-db` among all guests of pve-prod.
    wanted = [word for word in words if len(words) == 1 or word not in cluster.lower()] or words
    first, *others = wanted or [""]
    for line in lines.splitlines():
        lowercase = line.lower()
        if first not in lowercase or (others and not all(word in lowercase for word in others)):
            continue
        vmid, _, name = line.partition(" ")
        yield _Hit(_distance(first, vmid, name.lower()), cluster != here, name.lower(), cluster, int(vmid), name)


def _distance(word: str, vmid: str, name: str) -> int:
    if word and word in {vmid, name}:
        return 0
    return 1 if vmid.startswith(word) or name.startswith(word) else 2


def _is_selector(word: str) -> bool:
    try:
        GuestSelector(word)
    except UserError:
        return False
    return True


def offer_lookup(cluster: ClusterName, query: str) -> GuestMatch:
    """Offer to ask a cluster whose list is missing or outdated."""
    if _is_selector(query):
        return GuestMatch(_LOOK_UP.format(word=query), cluster, f"guests {query} --cluster {cluster}")
    return GuestMatch(_LIST, cluster, f"guests --cluster {cluster}")


_LOOK_UP = Text("Ask the cluster for “{word}”")
_LIST = Text("Ask the cluster for its guests")
