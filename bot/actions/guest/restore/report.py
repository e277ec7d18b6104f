"""The result of a restore. It rests on the configuration and the volumes that the node has afterwards."""

from collections.abc import Iterator
from dataclasses import replace

from bot.actions.guest import outcome
from bot.actions.guest.facts import Selected
from bot.actions.guest.reads import STOPPED
from bot.actions.guest.restore.choice import restore_of
from bot.actions.guest.restore.facts import RESTORING_LOCK, Args, Facts, Mode, PlannedRestore
from bot.cluster.operations.evacuate.checks import COMMAND
from bot.cluster.placement.volumes import find_borrowed_volumes
from bot.cluster.pve.guests.index import GuestEntry
from bot.core.action import Finding, Json, Report, Severity
from bot.core.i18n import Text, join_texts, verbatim


def report(args: Args, before: Facts, after: Facts) -> Report:
    planned = PlannedRestore.from_stored(after.approved) if after.approved else restore_of(args, before).planned
    guest = _find_guest(planned, after)
    if guest is None or guest.entry.lock == RESTORING_LOCK:
        return _report_unfinished(planned, after)
    values = {"guest": guest.label, "node": guest.node}
    data = _describe(planned, is_restored=True)
    if guest.state is None or guest.id not in after.model.needs:
        return Report(Severity.UNKNOWN, outcome.UNKNOWN.format(**values), data=data)
    if planned.mode is Mode.COPY:
        return _report_copy(guest, planned, data)
    can_start = guest.status == STOPPED and not guest.entry.is_template
    start = (COMMAND.format(line=guest.command("start")),) if can_start else ()
    return Report(Severity.GOOD, _RETURNED.format(**values), next=start, data=data)


def failure_report(_args: Args, _before: Facts, after: Facts, _number: int) -> Report:
    result = _report_unfinished(PlannedRestore.from_stored(after.approved), after)
    return replace(result, level=Severity.WARNING) if result.level is Severity.BAD else result


def _find_guest(planned: PlannedRestore, facts: Facts) -> Selected | None:
    for entry in facts.entries:
        if (entry.id, entry.kind, entry.node) == (planned.vmid, planned.kind, planned.node):
            return Selected(entry, facts)
    return None


def _report_copy(guest: Selected, planned: PlannedRestore, data: dict[str, Json]) -> Report:
    values = {"guest": guest.label, "node": guest.node, "source": str(planned.source)}
    if ties := [*_find_ties(guest)]:
        finding = Finding(Severity.BAD, _TIES.format(ties=join_texts(ties, ", ")), _CUT_TIES)
        return Report(Severity.BAD, _NOT_ISOLATED.format(**values), findings=(finding,), data=data, is_final=True)
    advice = () if guest.entry.is_template else (_LOOK_INSIDE.format(vmid=str(guest.id)), _PUT_INTO_SERVICE)
    return Report(Severity.GOOD, _COPIED.format(**values), next=advice, data=data)


def _find_ties(guest: Selected) -> Iterator[Text]:
    """Yield whatever lets a copy act on its original, or lets others act on the copy."""
    facts, entry = guest.facts, guest.entry
    needs = facts.model.needs[guest.id]
    pools = facts.pools.by_node.get(guest.node)
    ties = (
        (guest.status != STOPPED, _RUNS),
        (entry.starts_at_boot, verbatim("onboot")),
        (any(nic.is_connected for nic in needs.nics), _LINK_UP),
        (bool(entry.tags), verbatim("tags")),
        (bool(needs.hook_script), verbatim("hookscript")),
        (guest.sid in facts.ha_config.by_sid, verbatim("HA")),
        (pools is not None and guest.id in pools.by_id, _POOL),
    )
    yield from (text for is_tied, text in ties if is_tied)
    borrowed = find_borrowed_volumes(guest.id, [disk for disk in needs.disks if not disk.is_cdrom])
    shared = (*needs.host_paths, *needs.devices, *needs.mappings, *(disk.volume for disk in borrowed))
    yield from map(verbatim, shared)


def _report_unfinished(planned: PlannedRestore, facts: Facts) -> Report:
    values = {"vmid": str(planned.vmid), "node": planned.node, "storage": planned.storage}
    guest = _find_guest(planned, facts)
    findings = []
    if guest and guest.entry.lock == RESTORING_LOCK:
        findings.append(
            Finding(Severity.WARNING, _LEFT_GUEST.format(**values), REMOVE_INCOMPLETE.format(**values, tool=guest.tool))
        )
    elif guest:  # it may be complete, or somebody else's
        findings.append(
            Finding(Severity.WARNING, _HAS_GUEST.format(guest=guest.label, node=guest.node), _INSPECT.format(**values))
        )
    volumes = _list_new_volumes(planned, facts)
    if volumes and not guest:
        findings.append(
            Finding(Severity.WARNING, _LEFT_VOLUMES.format(volumes=", ".join(volumes)), _FREE.format(**values))
        )
    subject = guest or Selected(GuestEntry(planned.vmid, planned.kind, planned.node), facts)
    older = () if guest else (_CHOOSE_OLDER.format(source=str(planned.source)),)
    headline = _FAILED if findings else _FAILED_UNCHECKED if volumes is None else _FAILED_CLEANLY
    return Report(
        Severity.UNKNOWN if volumes is None and not findings else Severity.BAD,
        headline.format(**values),
        findings=tuple(findings),
        next=(*outcome.offer_log(subject), *older),
        data=_describe(planned, is_restored=False),
    )


def _list_new_volumes(planned: PlannedRestore, facts: Facts) -> list[str] | None:
    """Return None unless the storage was listed both before and after, so that no older volume is taken for a new one."""
    if planned.old_volumes is None:
        return None
    volumes = facts.find_volumes(planned.vmid, planned.node, planned.storage)
    return None if volumes is None else [volume for volume in volumes if volume not in planned.old_volumes]


def _describe(planned: PlannedRestore, *, is_restored: bool) -> dict[str, Json]:
    return {
        "restored": is_restored,
        "mode": str(planned.mode),
        "vmid": planned.vmid,
        "source_vmid": planned.source,
        "type": planned.kind,
        "node": planned.node,
        "storage": planned.storage,
        "backup": planned.backup,
    }


_RETURNED = Text("{guest} is restored on {node}")
_COPIED = Text("{guest} on {node} is an isolated copy of {source}")
_LOOK_INSIDE = Text("To look inside, start the copy and open its console. Its links stay down: {suggestion}").suggest(
    "guest start {vmid}"
)
_PUT_INTO_SERVICE = Text(
    "To put it into service, first shut its original down, if that still exists: also take it out of HA, and turn off "
    "its Start at boot. "
    "Then, in Proxmox VE, connect the copy's network devices, which have new MAC addresses, and add back the options "
    "that its Notes list"
).with_web_link()
_NOT_ISOLATED = Text("{guest} on {node} is restored, but it is not isolated from {source}")
_TIES = Text("The copy has: {ties}", code="restore.not-isolated")
_CUT_TIES = Text("Keep the copy stopped until you have removed these in Proxmox VE").with_web_link()
_RUNS = Text("a running process")
_LINK_UP = Text("a connected network device")
_POOL = Text("a pool membership")
_FAILED = Text("Guest {vmid} was not restored on {node}")
_FAILED_CLEANLY = Text("Guest {vmid} was not restored. Nothing of the restore is left on {node}")
_FAILED_UNCHECKED = Text(
    "Guest {vmid} was not restored. Not checked: whether volumes of it are left on {storage} on {node}"
)
_LEFT_GUEST = Text(
    "The incomplete guest {vmid} is left on {node}, locked so that it cannot start", code="restore.left-guest"
)
REMOVE_INCOMPLETE = Text(
    "Once {suggestion} shows no running task for it, remove it on {node}: `{tool} unlock {vmid}; {tool} destroy {vmid}`"
).suggest("tasks {vmid}")
_HAS_GUEST = Text("{guest} exists on {node}, but may not be the result of this restore", code="restore.guest-exists")
_INSPECT = Text("Before you start or remove it, see who created it: {suggestion}").suggest("tasks {vmid}")
_CHOOSE_OLDER = Text("If the backup is damaged, choose an older one: {suggestion}").suggest("backups {source}")
_LEFT_VOLUMES = Text("These volumes have appeared since the request: {volumes}", code="restore.left-volumes")
_FREE = Text(
    "Remove only these, on {node}, with `pvesm free VOLUME`. Any other volume of {vmid} is older, and holds data"
)
