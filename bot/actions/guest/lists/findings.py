"""Combine the findings of a list's guests, so that each is stated once and names the guests that it is about."""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Sequence
from dataclasses import replace

from bot.actions.guest import checks, copies, reboot, shutdown
from bot.actions.guest.lists.parts import GuestPart, format_labels
from bot.core.action import Finding
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.overrides import CAN_ACCEPT

_WITHOUT_NAME = frozenset(
    text.code
    for text in (
        checks.PENDING,
        reboot.BY_HA,
        reboot.HA_RELEASES,
        shutdown.BY_HA,
        shutdown.STARTS_AT_BOOT,
        copies.NOT_CHECKED,
    )
)
_DOWNTIME = frozenset(text.code for text in (shutdown.DOWNTIME, reboot.DOWNTIME))


def merge_findings(parts: Iterable[GuestPart]) -> list[Finding]:
    alike: dict[Hashable, list[tuple[GuestPart, Finding]]] = {}
    for part in parts:
        for finding in part.check():
            if finding.code != CAN_ACCEPT.code:  # its command would leave out the other guests
                alike.setdefault(_merge_key(finding), []).append((part, finding))
    return [_merge(*zip(*group, strict=True)) for group in alike.values()]


def _lists_guests(finding: Finding) -> bool:
    return finding.text.placeholders == {"guests"}


def _merge_key(finding: Finding) -> Hashable:
    text = finding.text
    if finding.code in _DOWNTIME or _lists_guests(finding):
        text = text.format(guest="", guests="")
    wording = (part.render("en") for part in (text, finding.fix, finding.question) if part)
    return (*wording, finding.level, finding.blocks, finding.override, finding.command)


def _merge(parts: Sequence[GuestPart], findings: Sequence[Finding]) -> Finding:
    first = findings[0]
    text = first.text
    if first.code in _WITHOUT_NAME:
        text = _ABOUT.format(guests=format_labels(parts), finding=text).with_code(first.code)
    elif first.code in _DOWNTIME and len(parts) > 1:
        text = text.format(guest=_EACH.format(guests=format_labels(parts)))
    elif _lists_guests(first):
        values = (finding.text.values["guests"] for finding in findings)
        names = (value if isinstance(value, Text) else verbatim(str(value)) for value in values)
        text = text.format(guests=join_texts({name.render("en"): name for name in names}.values(), ", "))
    vmids = dict.fromkeys(vmid for finding in findings for vmid in finding.subject.guests)
    return replace(first, text=text, subject=replace(first.subject, guests=tuple(vmids)))


_ABOUT = Text("{guests}: {finding}")
_EACH = Text("Each of {guests}")
