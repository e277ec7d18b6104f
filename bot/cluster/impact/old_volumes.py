"""Old volumes that HA takes for a guest's disks.

A configuration names a local disk only by storage and volume. HA moves the configuration and starts the guest on whatever
the new node has under that name: the leftover of a failed migration, a deleted replication job or an earlier guest.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

from bot.cluster.impact.facts import ImpactFacts
from bot.cluster.impact.found_disks import OldVolumes, needed_disks
from bot.cluster.placement.guest import Guest
from bot.core.action import Finding, Severity, Subject
from bot.core.i18n import Text
from bot.core.names import NodeName, abbreviate


def forecast_old_volumes(facts: ImpactFacts, guest: Guest, candidates: Iterable[NodeName]) -> tuple[OldVolumes, ...]:
    """Return the candidates on which HA could start the guest from an old volume."""
    disks = needed_disks(facts.model.local_disks(guest))
    if not disks:
        return ()
    replicas = facts.replicas.get(guest.id, {})
    risks = []
    for node in candidates:
        replica = replicas.get(node)
        if replica and replica.unknown:
            risks.append(OldVolumes(node, unknown=replica.unknown))
            continue
        unreplicated = [disk for disk in disks if replica is None or disk.volume in replica.missing]
        times = facts.disk_listings.creation_times(node, unreplicated)
        if isinstance(times, Text):
            risks.append(OldVolumes(node, unknown=times))
        elif times and len(times) == len(unreplicated):  # with a disk missing, the start fails
            risks.append(OldVolumes(node, tuple(times)))
    return tuple(risks)


def warn_of_old_volumes(lost: NodeName, forecasts: Sequence[tuple[Guest, Sequence[OldVolumes]]]) -> Iterator[Finding]:
    """Describe the results of `forecast_old_volumes`."""
    risks: list[tuple[Guest, OldVolumes]] = []
    for guest, candidates in forecasts:
        risks.extend((guest, candidate) for candidate in candidates)
    confirmed = [(guest, risk) for guest, risk in risks if risk.volumes]
    if confirmed:
        text = _MAY_USE.format(guests=_format_guests(confirmed, _format_volumes))
        yield Finding(Severity.WARNING, text, _PREVENT, subject=_subject(lost, confirmed))
    yield from _warn_of_unchecked(_FORECAST_UNCHECKED, lost, risks)


def report_old_volumes(
    facts: ImpactFacts, lost: NodeName, results: Mapping[int, OldVolumes | None]
) -> Iterator[Finding]:
    """Describe the results of `FoundDisks.old_volumes`, given by VMID."""
    risks = []
    for vmid, risk in results.items():
        if risk is None:
            continue
        guest = facts.model.guest(vmid)
        if guest:
            risks.append((guest, risk))
    confirmed = [(guest, risk) for guest, risk in risks if risk.volumes]
    if confirmed:
        guests = _format_guests(confirmed, _format_volumes)
        running = [guest.id for guest, _ in confirmed if guest.runs]
        fix = _STOP_AND_CHECK.format(id=str(running[0])) if running else _CHECK_FIRST
        fix = fix.format(node=lost)
        yield Finding(Severity.BAD, _USES.format(guests=guests, node=lost), fix, subject=_subject(lost, confirmed))
    yield from _warn_of_unchecked(_MOVE_UNCHECKED, lost, risks)


def _warn_of_unchecked(text: Text, lost: NodeName, risks: Sequence[tuple[Guest, OldVolumes]]) -> Iterator[Finding]:
    unchecked = [(guest, risk) for guest, risk in risks if risk.unknown]
    if not unchecked:
        return
    _, first_risk = unchecked[0]
    guests = _format_guests(unchecked, lambda risk: risk.node)
    text = text.format(guests=guests, why=first_risk.unknown)
    yield Finding(Severity.UNKNOWN, text, subject=_subject(lost, unchecked))


def _format_guests(risks: Sequence[tuple[Guest, OldVolumes]], detail: Callable[[OldVolumes], str]) -> str:
    return abbreviate([f"{guest.label} ({detail(risk)})" for guest, risk in risks], 10)


def _format_volumes(risk: OldVolumes) -> str:
    return f"{risk.node}: {', '.join(risk.volumes)}"


def _subject(lost: NodeName, risks: Sequence[tuple[Guest, OldVolumes]]) -> Subject:
    unique_ids = dict.fromkeys(guest.id for guest, _ in risks)
    return Subject((lost,), tuple(unique_ids))


_MAY_USE = Text(
    "HA may start these guests on old volumes, which have the names of their disks but are no replicas: {guests}",
    code="impact.old-volume-risk",
)
_PREVENT = Text(
    "Keep the guests off those nodes with a strict HA rule or restricted group, or remove the old volumes once you know "
    "that nobody needs their data"
)
_FORECAST_UNCHECKED = Text(
    "Not checked: whether HA would start these guests on old volumes with the names of their disks: {guests}. {why}",
    code="impact.old-volume-risk-unknown",
)
_USES = Text(
    "HA moved these guests onto old volumes, which are no current replicas of their disks on {node}. Their data may be "
    "outdated or belong to an earlier guest: {guests}",
    code="impact.old-volume",
)
_CHECK_FIRST = Text("Check their data before they start, and keep the disks of {node}")
_STOP_AND_CHECK = Text("Check their data, and keep the disks of {node}. To stop a guest: {suggestion}").suggest(
    "guest shutdown {id}"
)
_MOVE_UNCHECKED = Text(
    "HA moved these guests. Not checked: whether their local disks there are current or old volumes of the same name: "
    "{guests}. {why}",
    code="impact.old-volume-unknown",
)
