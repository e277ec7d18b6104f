"""Health check for what a recovery has left open. Other checks report fences, forced quorums and HA states."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from bot.cluster.changes.return_offers import (
    CHECK_LOCKS,
    KEEPS_DISKS,
    OVERWRITES,
    explain_stalled,
    explain_unkept,
    find_predecessor,
    guests_without_newer_disks,
    leads_to_return,
    offer_overwrite,
    only_overwrite_remains,
)
from bot.cluster.health.declaration import (
    EVERYWHERE,
    NODE,
    Alert,
    InRollout,
    InStatus,
    Observed,
    Resolution,
    Topic,
    declare,
)
from bot.cluster.health.facts import Facts
from bot.cluster.health.storage.disk_protection import OVERWRITTEN, offer_protection, report_overwrite
from bot.cluster.overwrites import SAVE_FIRST
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName, abbreviate
from bot.core.wording.guest_label import guest_label

RECOVERY = "recovery"


def _check(facts: Facts) -> Iterator[Finding]:
    measures = facts.views.measures
    if measures.damage and measures.damage.is_settled:
        yield Finding(Severity.NOTE, _REBUILT.format(damage=measures.damage.describe()))
    elif measures.damage:
        yield Finding(Severity.WARNING, _UNREAD.format(why=measures.unread), _CHECK_BY_HAND)
    elif measures.unread:
        yield Finding(Severity.NOTE, _UNREAD.format(why=measures.unread))
    yield from find_overwrites(facts).values()
    nodes = {disk.node for disk in measures.newer_disks}
    nodes.update(entry.source for entry in measures.recovered)
    nodes.update(NodeName(job.protects) for job in measures.disabled_jobs if job.protects)
    for node in sorted(nodes):
        warning = _check_replication(facts, node)
        if warning:
            yield warning
        if node in facts.views.ring:
            yield from _note_guests(facts, node, has_warning=warning is not None)
        if warning and node in facts.views.ring:
            yield from offer_overwrite(node, facts.views)


def find_overwrites(facts: Facts) -> dict[str, Finding]:
    measures = facts.views.measures
    nodes = sorted({disk.node for disk in measures.overwritten})
    return {node: finding for node in nodes if (finding := report_overwrite(measures, node))}


def find_protection(facts: Facts, node: NodeName) -> Finding | None:
    """Return the offer to disable the jobs that endanger the node's newer disks, if a member can do that now."""
    is_writable = any(members.quorate for members in facts.members.by_node.values())
    return offer_protection(facts.views.measures, node) if is_writable else None


def _describe_end(parts: Mapping[str, str], _guests: Sequence[int], observed: Observed) -> Resolution | None:
    loss = observed.overwritten.get(parts["node"])
    return Resolution(loss, is_healthy=False) if loss else None


def _check_replication(facts: Facts, node: NodeName) -> Finding | None:
    """Warn of the jobs that a recovery has interrupted. A disabled job that keeps no newer disks is in neither list."""
    views = facts.views
    disks = views.measures.disks_on(node)
    # The Problem about a guest on outdated disks has its jobs and its next step.
    stated = {job for disk in disks if disk.outdated for job in disk.jobs}
    disabled = [job for job in views.measures.jobs_protecting(node) if job not in stated]
    unsynced = [job for disk in disks for job in disk.due_jobs if job not in stated]
    jobs = disabled or unsynced
    if not jobs:
        return None
    text = (_DISABLED if disabled else _UNSYNCED).format(
        node=node, guests=_name_guests(facts, _guests_of(jobs)), jobs=abbreviate(jobs), n=len(jobs)
    )
    warning = Finding(Severity.WARNING, text, subject=Subject((node,), _guests_of([*disabled, *unsynced])))
    if node not in views.ids:
        return replace(warning, command="replication") if views.ids else warning
    return _with_next_step(warning, facts, node)


def _with_next_step(warning: Finding, facts: Facts, node: NodeName) -> Finding:
    views = facts.views
    ha_move = next(iter(explain_unkept(node, views, facts.scheduler, facts.replication.any)), None)
    if ha_move and ha_move.fix:  # `return` would be refused
        return replace(warning, fix=join_texts((ha_move.text, ha_move.fix), ". "), command=ha_move.command)
    is_next = leads_to_return(node, views) and not find_predecessor(node, views)
    if is_next and node not in views.ring:  # the finding about the node offers `return`
        return replace(warning, fix=KEEPS_DISKS.format(node=node)) if views.measures.disks_on(node) else warning
    if protection := find_protection(facts, node):
        return replace(warning, fix=protection.fix, command=protection.command)
    if not is_next:  # the finding about a missing node or the quorum has the next step
        return replace(
            warning, fix=next((finding.fix for finding in explain_stalled(node, views) if finding.fix), None)
        )
    if only_overwrite_remains(node, views, facts.scheduler):
        return replace(warning, fix=_ONLY_COPY.format(node=node, advice=SAVE_FIRST), command="replication")
    fix = _FINISH_OTHERS if views.measures.disks_on(node) else _FINISH
    return replace(warning, fix=fix.format(node=node), command=f"return {node}")


def _note_guests(facts: Facts, node: NodeName, *, has_warning: bool) -> Iterator[Finding]:
    views = facts.views
    guests = sorted(entry.guest for entry in views.measures.recovered_from(node))
    fix = _MOVE_OR_LEAVE
    disks = views.measures.disks_on(node)
    if (has_warning and disks) or any(disk.outdated for disk in disks):
        guests = guests_without_newer_disks(node, views, facts.scheduler)
        fix = _MOVE_ONLY_THESE
    if guests:
        text = _AWAY.format(node=node, guests=_name_guests(facts, guests))
        note = Finding(Severity.NOTE, text, subject=Subject((node,), tuple(guests)))
        if _are_locked(facts, guests):
            yield replace(note, fix=CHECK_LOCKS)
            return
        is_offered = leads_to_return(node, views) and not explain_unkept(
            node, views, facts.scheduler, facts.replication.any
        )
        yield replace(note, fix=fix.format(node=node), command=f"return {node}") if is_offered else note


def _are_locked(facts: Facts, vmids: Sequence[int]) -> bool:
    index = facts.guest_index.any
    return index is not None and all(vmid in index.by_id and index.by_id[vmid].lock for vmid in vmids)


def _guests_of(jobs: Sequence[str]) -> tuple[int, ...]:
    return tuple(sorted({int(job.partition("-")[0]) for job in jobs}))


def _name_guests(facts: Facts, vmids: Sequence[int]) -> str:
    guests = facts.cluster_usage.guests
    return abbreviate([guest_label(vmid, guests[vmid].name) if vmid in guests else str(vmid) for vmid in vmids])


_DISABLED = Text(
    "Replication of {guests} is still disabled after the recovery from {node} ({n:job|jobs} {jobs})",
    code="recovery.replication-disabled",
    traits=FindingTrait.DATA_RISK | FindingTrait.IMPACT_RECOVERY,
)
_UNSYNCED = Text(
    "Replication of {guests} has not synced since the recovery from {node} ({n:job|jobs} {jobs})",
    code="recovery.replication-unsynced",
    traits=FindingTrait.DATA_RISK | FindingTrait.IMPACT_RECOVERY,
)
_AWAY = Text(
    "Guests recovered from {node} are still on other nodes: {guests}",
    code="recovery.guests-away",
    traits=FindingTrait.IMPACT_RECOVERY,
)
_UNREAD = Text(
    "Unfinished recoveries were not checked: {why}",
    code="recovery.not-checked",
    traits=FindingTrait.NOT_CHECKED | FindingTrait.IMPACT_RECOVERY,
)
_REBUILT = Text(
    "{damage}. It has been rebuilt from the requests and the nodes",
    code="recovery.record-rebuilt",
    traits=FindingTrait.IMPACT_RECOVERY,
)
_CHECK_BY_HAND = Text(
    "Until all nodes have rejoined or been removed, check for recovered guests yourself before you boot a node or force quorum"
)
_LOSS_REMAINS = Text("The newer disks on {node} were overwritten")
_FINISH = Text("To sync and move the guests back: {suggestion}").suggest("return {node}")
_FINISH_OTHERS = Text("To go on without overwriting the last writes on {node}: {suggestion}").suggest("return {node}")
_ONLY_COPY = Text("{node} has the only copy of the last writes. {advice}")
_MOVE_OR_LEAVE = Text("To move them back: {suggestion}. To leave them there, add `--no-migrate`").suggest(
    "return {node}"
)
_MOVE_ONLY_THESE = Text("To move only these back: {suggestion}").suggest("return {node}")

CHECK = declare(
    RECOVERY,
    _check,
    Topic(
        RECOVERY,
        Text("unfinished recoveries"),
        lambda facts: (facts.replication,),
        # A failed read on a node never ends an entry of the record.
        unknown=lambda facts: [EVERYWHERE] if facts.views.measures.unread else [],
    ),
    status=InStatus.ALL,
    rollout=InRollout.IGNORE,  # the placement model refuses the migrations that would overwrite newer disks
    without_alert=(_AWAY.code, OVERWRITES.code, _UNREAD.code, _REBUILT.code),
    alerts=(
        Alert(
            RECOVERY,
            {NODE: (_DISABLED, _UNSYNCED)},
            outlasts_node=True,
            resolved=Text("No replication job is waiting for the return of {node}"),
            outcome=_describe_end,
        ),
        Alert(
            "overwritten",
            {NODE: (OVERWRITTEN,)},
            outlasts_node=True,
            resolved=_LOSS_REMAINS,
            outcome=lambda parts, _guests, _observed: Resolution(_LOSS_REMAINS.format(**parts), is_healthy=False),
        ),
    ),
)
