"""The result of `return NODE` after an outage, from the approved preconditions and what the cluster shows now."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

from bot.actions.return_node.failback import GIVEN_UP_KEY, JOBS_KEY, MOVING_KEY, RUNNING_KEY, Failback
from bot.cluster.changes.abandoned_guests import note_old_volumes
from bot.cluster.changes.return_offers import (
    CHECK_LOCKS,
    check_return_buttons,
    explain_stalled,
    leads_to_return,
    offer_overwrite,
    only_overwrite_remains,
)
from bot.cluster.changes.way_back import offer_next_node
from bot.cluster.ha.checks import advise_for_running, check_service_errors
from bot.cluster.ha.left_disks import with_left_disks
from bot.cluster.health.storage.outdated import find_outdated_guests
from bot.cluster.operations import failed_moves
from bot.cluster.operations.reboot.leftovers import Leftovers, format_ids
from bot.cluster.operations.reboot.report import (
    IN_SERVICE,
    NEEDS_ATTENTION,
    RETRY,
    UNCONFIRMED,
    check_back,
    check_ceph_daemons,
)
from bot.cluster.overwrites import SAVE_FIRST
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.ha_disks import PROVIDE_DISKS, find_nodes_without_disks
from bot.cluster.placement.messages import format_guests
from bot.cluster.placement.model import ClusterModel
from bot.cluster.placement.risks import OLDER_QEMU, OTHER_CPU, find_risks
from bot.cluster.pve.args import GuestIds
from bot.cluster.pve.run_record import RunRecord
from bot.cluster.quorum.checks import check_qdevice_after_boot
from bot.core.action import Finding, Json, Report, Severity
from bot.core.i18n import Text, suggest
from bot.core.introspect import format_line
from bot.core.names import NodeName
from bot.core.wording.evidence_links import advise_after_evidence, guest_report

UNFINISHED_LEVELS = frozenset({Severity.UNKNOWN, Severity.WARNING, Severity.BAD})


def result(after: Failback, before: Failback) -> Report:
    node = after.node
    views = after.facts.views
    left = _leftovers(after)
    if not (after.is_quorate or after.facts.lacks_output(node)):
        findings = tuple(offer_next_node(views))
        return Report(Severity.WARNING, _NO_QUORUM_YET.format(node=node), findings=findings, commands=("status",))

    problems = [*check_back(left, before.facts), *_check_jobs(after)]
    daemons = [*check_ceph_daemons(node, after.facts)] if left.is_online else []
    ha_errors = list(_check_ha_errors(after))
    remaining = [*describe_remaining(after), *_offer_starts(after)]
    remaining += _offer_ha(after)
    if not left.is_online or any(problem.level is Severity.UNKNOWN for problem in problems):
        level, headline = Severity.UNKNOWN, UNCONFIRMED
    elif problems or daemons:
        level, headline = Severity.WARNING, NEEDS_ATTENTION
    elif any(finding.level in UNFINISHED_LEVELS for finding in remaining):
        level, headline = Severity.WARNING, _PARTLY_BACK
    elif ha_errors:
        level, headline = Severity.WARNING, _HA_ERRORS
    else:
        level, headline = Severity.GOOD, IN_SERVICE
    details = left.explain_moves() if problems else _describe_success(after, left)
    findings = (
        *problems,
        *daemons,
        *ha_errors,
        *details,
        *remaining,
        *check_qdevice_after_boot(views),
        *check_return_buttons(offer_next_node(views), views, after.model.ha, after.model.replication),
    )
    return Report(level, headline.format(node=node), findings=findings, data=_data(after, left))


def failure(after: Failback) -> Report:
    node = after.node
    left = _leftovers(after)
    findings = [*left.explain_moves(), *left.findings(), *_check_jobs(after)]
    advice = []
    if not left.is_online:
        findings.insert(0, Finding(Severity.BAD, *left.describe_offline()))
    damaged = [vmid for vmid in left.failed if _may_be_damaged(after, vmid)]
    startable = (vmid for vmid in left.failed if vmid not in damaged)
    advice += [advise_after_evidence(guest_report(vmid), _START.format(id=vmid)) for vmid in startable]
    misfits = _find_misfits(after) if left.is_online else []
    if misfits:
        text = _MISFITS.format(node=node, guests=format_guests(misfits))
        findings.insert(0, Finding(Severity.WARNING, text, _SHUT_DOWN_FIRST.format(node=node)))
        if len(after.moving) > len(misfits):
            advice.append(_advise_retry(after, [*damaged, *(guest.id for guest in misfits)]))
    elif obstacles := _explain_no_retry(after):
        findings += obstacles
    elif after.facts.views.measures.awaits_return(node):
        advice.append(_advise_retry(after, damaged))
    if left.is_online and len(left.displaced.away) > 1 and not misfits:
        advice.append(_SKIP)
    level = Severity.WARNING if left.is_online and not left.failed else Severity.BAD
    headline = _UNFINISHED.format(node=node)
    return Report(level, headline, findings=tuple(findings), next=tuple(advice), data=_data(after, left))


def _advise_retry(after: Failback, without: Sequence[int]) -> Text:
    args = after.args
    if without:
        args = replace(args, skip=GuestIds(",".join(map(str, dict.fromkeys([*after.skipped, *without])))))
    return RETRY.format(command=suggest(format_line("return", args)))


def _may_be_damaged(after: Failback, vmid: int) -> bool:
    return failed_moves.may_be_damaged(after.model, after.facts.task_history, vmid)


def _explain_no_retry(after: Failback) -> list[Finding]:
    """Say why a repeated request would have nothing to do, such as a guest whose node has left the cluster."""
    views = after.facts.views
    if not after.is_quorate or leads_to_return(after.node, views):
        return []
    return list(explain_stalled(after.node, views))


def _find_misfits(after: Failback) -> list[Guest]:
    """Return the VMs that a repeated request would migrate live to a processor or a QEMU that does not fit."""
    misfits = []
    for guest in after.moving:
        risks = find_risks(after.model, guest, NodeName(guest.node), after.node)
        if guest.migrates_live and any(risk in (OTHER_CPU, OLDER_QEMU) for risk, _ in risks):
            misfits.append(guest)
    return misfits


def _offer_ha(after: Failback) -> Iterator[Finding]:
    """Remind of the returned guests that HA ignores, as the bot advises while their newer disks are kept."""
    for guest in filter(None, map(after.model.guest, _approved(after, MOVING_KEY))):
        resource = after.model.ha.config.by_sid.get(guest.sid)
        if resource and resource.state == "ignored" and guest.runs and guest.node == after.node:
            text = _IGNORED_BY_HA.format(guest=guest.label)
            if nodes := _find_nodes_without_disks(after.model, guest):  # `ha set` would be refused
                yield Finding(Severity.WARNING, text, _LACKS_DISKS.format(nodes=", ".join(nodes), fix=PROVIDE_DISKS))
            else:
                yield Finding(Severity.WARNING, text, command=f"ha set {guest.sid} --state started")


def _find_nodes_without_disks(model: ClusterModel, guest: Guest) -> list[NodeName]:
    jobs = [job for job in model.replication.jobs if job.guest == guest.id]
    replicas = {NodeName(job.target_from(guest.node) or guest.node) for job in jobs}
    return find_nodes_without_disks(model.ha, guest.sid, guest.node, guest.needs, model.storages, replicas)


def describe_remaining(after: Failback) -> Iterator[Finding]:
    """Name what a further `return` would do."""
    node = after.node
    views = after.facts.views
    measures = views.measures
    has_work = leads_to_return(node, views) and not only_overwrite_remains(node, views, after.model.ha)
    command = f"return {node}" if has_work else ""
    yield from explain_stalled(node, views)
    yield from note_old_volumes(views, node)
    outdated = {*(disk.guest for disk in after.outdated), *_approved(after, GIVEN_UP_KEY)}
    for problem in find_outdated_guests(views):
        if not outdated.isdisjoint(problem.subject.guests):
            yield problem
    kept = {disk.guest for disk in measures.disks_on(node)}
    if replicated := kept - outdated:
        text = _DISKS_KEPT.format(node=node, guests=format_ids([*replicated]))
        yield Finding(Severity.WARNING, text, SAVE_FIRST, command="replication")
        yield from offer_overwrite(node, views)
    elif jobs := measures.jobs_protecting(node):
        text = _STILL_DISABLED.format(jobs=", ".join(jobs))
        yield Finding(Severity.WARNING, text, command=command if after.resumed_jobs else "replication")
    away = {guest.id for guest in after.recovered}.difference(kept, _approved(after, MOVING_KEY))
    if away:
        text = _STILL_AWAY.format(guests=format_ids([*away]))
        are_locked = all(guest.resource and guest.resource.lock for guest in after.recovered if guest.id in away)
        yield Finding(Severity.NOTE, text, CHECK_LOCKS) if are_locked else Finding(Severity.NOTE, text, command=command)


def _check_ha_errors(after: Failback) -> Iterator[Finding]:
    running = after.model.resources.running_vmids
    for error in check_service_errors(after.model.ha.status, after.guest_facts.ha_config):
        advised = failed_moves.without_unsafe_advice(
            after.model, after.facts.task_history, advise_for_running(error, running)
        )
        yield with_left_disks(advised, after.facts.views, str(error.text.values["sid"]))


def _offer_starts(after: Failback) -> Iterator[Finding]:
    for guest in after.unstarted:
        if guest.id not in after.skipped and not _may_be_damaged(after, guest.id):
            yield Finding(Severity.WARNING, _STILL_STOPPED.format(guest=guest.label), command=f"guest start {guest.id}")


def _approved(after: Failback, key: str) -> tuple[Any, ...]:
    values = after.facts.approved.get(key)
    return tuple(values) if isinstance(values, list) else ()


def _leftovers(after: Failback) -> Leftovers:
    moves = RunRecord(moved=_approved(after, MOVING_KEY))
    return Leftovers(after.node, after.facts, moves, _approved(after, RUNNING_KEY), is_recorded=False)


def _check_jobs(after: Failback) -> Iterator[Finding]:
    """Look each job up in the state file of its guest's node. A migration takes that state along."""
    jobs = {job.id: job for job in after.model.replication.jobs if job.guest in after.model.resources.guests}
    unsynced = []
    for job_id in _approved(after, JOBS_KEY):
        job = jobs.get(job_id)
        if not (job and job.is_enabled and after.model.disk_evidence.has_synced(job, after.host_of(job.guest))):
            unsynced.append(job_id)
    if unsynced:
        yield Finding(Severity.WARNING, _UNSYNCED.format(jobs=", ".join(unsynced)), command="replication")


def _describe_success(after: Failback, left: Leftovers) -> Iterator[Finding]:
    if jobs := _approved(after, JOBS_KEY):
        yield Finding(Severity.GOOD, _SYNCED.format(jobs=", ".join(jobs)))
    if back := set(left.record.moved).difference(guest.id for guest in after.unstarted):
        yield Finding(Severity.GOOD, _GUESTS_BACK.format(guests=left.displaced.describe(back)))
    if run := after.facts.record_of(after.node):
        yield Finding(Severity.WARNING, _RUN_UNFINISHED.format(command=run.command), command=f"return {after.node}")


def _data(after: Failback, left: Leftovers) -> dict[str, Json]:
    measures = after.facts.views.measures
    return {
        "node": after.node,
        **left.data(),
        "newer_disks": [disk.guest for disk in measures.disks_on(after.node)],
        "disabled_jobs": [*measures.jobs_protecting(after.node)],
    }


_NO_QUORUM_YET = Text("{node} is on, but the cluster has no quorum yet")
_PARTLY_BACK = Text("{node} is back, but its recovery is not finished")
_HA_ERRORS = Text("{node} is back, but HA has guests in the error state")
_UNFINISHED = Text("The return of {node} is unfinished")
_START = Text("Once the cause is fixed: {suggestion}").suggest("guest start {id}")
_SKIP = Text("To go on without a guest, add `--skip ID`")
_MISFITS = Text(
    "{node} has a different processor or an older QEMU, so a live migration may crash these VMs: {guests}",
    code="return.vms-do-not-fit",
)
_SHUT_DOWN_FIRST = Text("Shut them down before you repeat `return {node}`")
_IGNORED_BY_HA = Text("HA still ignores {guest}, and would not recover it", code="return.ignored-by-ha")
_LACKS_DISKS = Text("HA could recover it to a node without its disks: {nodes}. {fix}")
_DISKS_KEPT = Text(
    "{node} still holds the newer disks of these guests, which are not replicated to it: {guests}",
    code="return.disks-kept",
)
_STILL_DISABLED = Text("These replication jobs are still disabled: {jobs}", code="return.jobs-disabled")
_STILL_STOPPED = Text("{guest} has not started since its recovery", code="return.guest-stopped")
_STILL_AWAY = Text("These recovered guests are still on other nodes: {guests}", code="return.guests-away")
_UNSYNCED = Text("These replication jobs have not reported a sync yet: {jobs}", code="return.jobs-unsynced")
_SYNCED = Text("These replication jobs are enabled and have synced: {jobs}", code="return.jobs-synced")
_GUESTS_BACK = Text("These guests are back: {guests}", code="return.guests-back")
_RUN_UNFINISHED = Text("The changes of the interrupted `{command}` are not undone yet", code="return.run-unfinished")
