"""The refusals of `return NODE` after an outage, and what its card tells the approver."""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from bot.actions.return_node import messages
from bot.actions.return_node.after_boot import describe_comparison
from bot.actions.return_node.failback import Failback, awaits_return
from bot.actions.return_node.plan import NONE_CAN_RETURN, NOT_LISTED
from bot.cluster.changes.abandoned_guests import note_old_volumes
from bot.cluster.changes.ha_overwrites import check_failback
from bot.cluster.changes.return_offers import CHECK_LOCKS, explain_stalled, explain_unkept, offer_overwrite
from bot.cluster.ha.left_disks import describe_left_disks
from bot.cluster.operations.boot_check import check_boot
from bot.cluster.operations.evacuate.checks import DOWNTIME
from bot.cluster.operations.reboot import gates
from bot.cluster.operations.reboot.leftovers import NO_QUORUM, OFFLINE, check_node, format_ids
from bot.cluster.overwrites import SAVE_FIRST, describe_overwrite, with_loss
from bot.cluster.placement.arrival_notes import describe_arrivals, describe_downtime
from bot.cluster.placement.messages import format_guests
from bot.cluster.pve.storage.replication import ReplicationJob, format_job_ids
from bot.cluster.quorum.views import ClusterViews
from bot.core import overrides
from bot.core.action import Finding, Severity, Subject, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts

_MAX_REASONS = 5


def check(failback: Failback) -> list[Finding]:
    if refusals := list(_refuse(failback)):
        return refusals
    harms = [*(_check_boot(failback) if failback.boots else _check_member(failback))]
    findings = [
        *_describe_disks(failback),
        *_describe_outdated(failback),
        *harms,
        *_describe_kept_disks(failback, harms),
        *_describe_guests(failback),
        *note_old_volumes(failback.facts.views, failback.node),
        *(explain_stalled(failback.node, failback.facts.views) if failback.is_quorate else ()),
    ]
    stops_jobs = any(job.will_run for job in failback.held_jobs)
    changes_guests = failback.resumed_jobs or failback.moving or failback.left or failback.given_up
    if not (failback.boots or stops_jobs or changes_guests):
        findings.insert(0, _refuse_empty_plan(failback))
        if (failback.held_jobs or failback.outdated) and not failback.args.gives_up_disks:
            findings.extend(offer_overwrite(failback.node, failback.facts.views))
    return findings


def _refuse(failback: Failback) -> Iterator[Finding]:
    node = failback.node
    facts = failback.facts
    if node not in facts.nodes:
        yield from check_node(node, facts)
    elif failback.args.guests:
        yield blocker(_CONFLICT)
    elif not awaits_return(node, facts):
        yield blocker(_NO_RECOVERY.format(node=node), facts.views.measures.unread)
    elif facts.was_removed(node):
        yield blocker(messages.REMOVED.format(node=node))
    elif not failback.boots and node not in facts.views.ring:
        yield from _refuse_absent(failback)
    elif not failback.is_quorate:
        yield from () if failback.boots else [blocker(NO_QUORUM, command="diagnose quorum")]
    elif why := _why_unread(failback):
        yield blocker(_UNREAD.format(why=why), command="diagnose")
    else:
        listed = {guest.id for guest in failback.recovered} | {job.guest for job in failback.model.replication.jobs}
        if unknown := set(failback.skipped) - listed:
            yield blocker(NOT_LISTED.format(guests=format_ids([*unknown])))


def _why_unread(failback: Failback) -> Text | None:
    facts = failback.facts
    for read in (facts.resources, facts.replication, facts.services, facts.storages, facts.rules, facts.ha):
        if facts.views.ring.keys().isdisjoint(read.by_node):
            return next(why for node, why in read.errors.items() if node in facts.views.ring)
    return None


def _refuse_absent(failback: Failback) -> Iterator[Finding]:
    """Explain a node that is no member, and that the bot cannot power on."""
    node = failback.node
    facts = failback.facts
    if not facts.lacks_output(node):
        yield blocker(OFFLINE.format(node=node), command="diagnose quorum")
    elif node in facts.bmc.by_node:
        yield blocker(messages.NOT_OFF.format(node=node), messages.RETRY_LATER)
    else:
        jobs = [*failback.reversed_jobs, *failback.jobs_left_to_ha]
        harms = [finding for finding in check_boot(node, facts.views, jobs, failback.model.ha) if finding.blocks]
        text = facts.why_not(node)[0] if node in facts.bmc.errors else _NO_BMC.format(node=node)
        yield blocker(text, (_NOT_YET_BY_HAND if harms else _BY_HAND).format(node=node))
        yield from harms


def _refuse_empty_plan(failback: Failback) -> Finding:
    node = failback.node
    if failback.obstacles:
        return blocker(NONE_CAN_RETURN.format(node=node), _ACCEPT_PLACEMENT.format(node=node))
    return blocker(_NOTHING_TO_DO.format(node=node), command="replication")


def _check_boot(failback: Failback) -> Iterator[Finding]:
    """Run the boot check for the state in which the plan boots the node: each job is disabled or meant to run."""
    node = failback.node
    views = failback.facts.views
    jobs = failback.reversed_jobs
    if failback.is_quorate:
        views = _as_planned(failback)
        jobs = _stopped_jobs(failback)
    else:
        yield Finding(Severity.WARNING, _ONLY_BOOTS.format(node=node))
    yield from _leave_to_approver(failback, check_boot(node, views, jobs, failback.model.ha))
    if not views.measures.fence_of(node):
        yield Finding(Severity.WARNING, _NOT_FENCED.format(node=node), messages.HANDS_OFF)


def _check_member(failback: Failback) -> Iterator[Finding]:
    node = failback.node
    yield from gates.check_not_rebooting(node, failback.facts)
    harms = check_failback(node, _as_planned(failback), _stopped_jobs(failback), failback.model.ha)
    yield from _leave_to_approver(failback, (harm for harm in harms if node in harm.subject.nodes))


def _leave_to_approver(failback: Failback, findings: Iterable[Finding]) -> Iterator[Finding]:
    """Turn a refusal about quorum into its question. No `--accept` gives up the disks of a skipped guest."""
    for finding in findings:
        if finding.question is not None and finding.override == overrides.QUORUM:
            yield replace(finding, level=Severity.WARNING, blocks=False, override="")
        elif finding.override == overrides.REPLICATION and set(finding.subject.guests) & set(failback.skipped):
            yield replace(finding, override="")
        else:
            yield finding


def _stopped_jobs(failback: Failback) -> list[ReplicationJob]:
    return [replace(job, is_enabled=False, is_being_removed=False) for job in failback.held_jobs]


def _as_planned(failback: Failback) -> ClusterViews:
    """Drop the recorded jobs to the node. The plan either stops them, or asks before it runs them."""
    views = failback.facts.views
    recorded = views.measures.newer_disks
    disks = (replace(disk, jobs=(), due_jobs=()) if disk.node == failback.node else disk for disk in recorded)
    measures = replace(views.measures, newer_disks=tuple(disks))
    return replace(views, measures=measures)


def _describe_disks(failback: Failback) -> Iterator[Finding]:
    node = failback.node
    if disks := failback.overwritten:
        names = {disk.guest: failback.model.resources.guests[disk.guest].name for disk in disks}
        yield replace(describe_overwrite(disks, names), fix=_advise_keeping(failback), override=overrides.REPLICATION)
        # A guest that was abandoned and restored, or recovered without some disks, has lost whole volumes.
        if changed := names.keys() - {guest.id for guest in failback.recovered}:
            yield Finding(Severity.WARNING, _DELETES_VOLUMES.format(node=node, guests=format_ids([*changed])))
    if jobs := failback.jobs_left_to_ha:
        guests = format_ids([*{job.guest for job in jobs}])
        text = _HA_PENDING.format(node=node, guests=guests, jobs=format_job_ids(jobs))
        yield Finding(Severity.WARNING, text, _WAIT_FOR_HA)


def _describe_outdated(failback: Failback) -> Iterator[Finding]:
    """Describe the newer data of guests on outdated disks, unless a sync overwrites it."""
    node = failback.node
    if given_up := [disk for disk in failback.given_up if disk not in failback.overwritten]:
        subject = Subject((node,), tuple(disk.guest for disk in given_up))
        warning = Finding(Severity.WARNING, _GIVES_UP.format(node=node), SAVE_FIRST, subject=subject)
        yield with_loss(replace(warning, override=overrides.REPLICATION), given_up)
        if jobs := failback.unsyncable_jobs:
            yield Finding(Severity.WARNING, _CANNOT_SYNC.format(node=node, jobs=format_job_ids(jobs)))
    if replicas := failback.deleted_replicas:
        yield replace(describe_overwrite(replicas, {}), override=overrides.REPLICATION)
    if kept := tuple(disk.guest for disk in failback.outdated if disk not in failback.given_up):
        text = _KEEPS_NEWER_DATA.format(node=node, guests=format_ids([*kept]))
        yield Finding(Severity.WARNING, text, SAVE_FIRST, subject=Subject((node,), kept))


def _advise_keeping(failback: Failback) -> Text:
    node = failback.node
    ha_moves = explain_unkept(node, failback.facts.views, failback.model.ha, failback.model.replication)
    if vmids := [vmid for warning in ha_moves for vmid in warning.subject.guests]:
        return _TO_KEEP_FROM_HA.format(node=node, guests=format_ids(vmids))
    return _TO_KEEP.format(node=node)


def _describe_kept_disks(failback: Failback, harms: Iterable[Finding]) -> Iterator[Finding]:
    node = failback.node
    at_risk = {vmid for harm in harms if harm.question for vmid in harm.subject.guests}
    at_risk.update(disk.guest for disk in failback.outdated)
    if jobs := [job for job in failback.held_jobs if job in failback.reversed_jobs and job.guest not in at_risk]:
        guests = format_guests(filter(None, (failback.model.guest(job.guest) for job in jobs)))
        text = _KEEPS_DISKS.format(node=node, guests=guests, jobs=format_job_ids(jobs))
        yield Finding(Severity.WARNING, text, _TO_FINISH.format(node=node))


def _describe_guests(failback: Failback) -> Iterator[Finding]:
    node = failback.node
    if failback.moving:
        yield Finding(Severity.WARNING, _DOWNTIME.format(details=describe_downtime(failback.moving)))
        yield from (finding for finding in failback.check_moves(failback.moving) if finding.code != DOWNTIME.code)
        if failback.boots:
            yield Finding(Severity.WARNING, messages.UNCHECKED.format(node=node))
            yield from describe_comparison(node, failback.compared)
    planned = [guest.id for guest in failback.moving]
    yield from describe_arrivals(failback.model, node, failback.online, failback.facts.protected, planned)
    yield from _describe_obstacles(failback)
    if unstarted := [guest for guest in failback.unstarted if guest.node != node]:
        yield Finding(Severity.WARNING, _UNSTARTED.format(guests=format_guests(unstarted)))
    yield from _warn_of_left_disks(failback)
    if staying := [guest for guest in failback.left if guest.sid not in failback.arrivals]:
        yield Finding(Severity.NOTE, _LEFT.format(guests=format_guests(staying)))
    omitted = [guest for guest in failback.recovered if guest.id not in planned]
    if balanced := [guest for guest in omitted if guest.sid in failback.arrivals.balanced]:
        yield Finding(Severity.WARNING, _LEFT_TO_BALANCER.format(guests=format_guests(balanced)))


def _describe_obstacles(failback: Failback) -> Iterator[Finding]:
    by_ha = {guest.id for guest in failback.recovered if guest.sid in failback.arrivals}
    blocked = failback.obstacles.keys()
    for text, vmids in ((_CANNOT_MIGRATE, blocked - by_ha), (_NOT_BY_BOT, blocked & by_ha)):
        reasons: list[Text] = []
        for vmid, reason in failback.obstacles.items():
            if vmid in vmids and reason not in reasons:
                reasons.append(reason)
        if reasons:
            why = join_texts(reasons[:_MAX_REASONS], ". ")
            is_locked = any(guest.conditions.lock for guest in failback.recovered if guest.id in vmids)
            fix = CHECK_LOCKS if is_locked else None
            yield Finding(Severity.WARNING, text.format(guests=format_ids([*vmids]), why=why), fix)


def _warn_of_left_disks(failback: Failback) -> Iterator[Finding]:
    """Leave out the advice to bring the node back, which this plan does."""
    views = failback.facts.views
    for guest in failback.without_disks:
        if finding := describe_left_disks(views, guest.sid):
            text = finding.text.with_code("return.disks-left-behind")
            fix = finding.fix if failback.node in views.ring else None
            yield Finding(Severity.WARNING, text, fix, subject=Subject((failback.node,), (guest.id,)))


_CONFLICT = Text(
    "--no-migrate cannot be combined with --guests. Use --skip to leave guests out", code="return.options-conflict"
)
CONTRADICTION = Text(
    "--keep-disks keeps the node's newer disks, and --accept replication overwrites them. Use only one. To keep the "
    "disks of some guests, use --skip"
).with_code(_CONFLICT.code)
_NO_RECOVERY = Text("The bot knows of no unfinished fence or recovery of {node}", code="return.no-recovery")
_UNREAD = Text("Cannot read the guests, their storages or their replication jobs: {why}", code="return.guests-unread")
_NO_BMC = Text(
    "{node} does not respond, and has no BMC through which the bot can power it on", code="return.cannot-boot"
)
_BY_HAND = Text("Power {node} on by hand. Once it has rejoined, repeat `return {node}`")
_NOT_YET_BY_HAND = Text("Deal with the risks below before you power {node} on by hand. Then repeat `return {node}`")
_NOTHING_TO_DO = Text(
    "{node} is running, and this request would resume no job and migrate no guest", code="return.nothing-to-do"
)
_ACCEPT_PLACEMENT = Text("To leave them where they are for good: {suggestion}").suggest("return {node} --no-migrate")
_ONLY_BOOTS = Text(
    "The bot sees no quorum, so it only powers on {node}. Replication and guests follow in another request",
    code="return.only-boots",
)
_NOT_FENCED = Text("The bot did not power off {node}, and does not know why it is off", code="return.cause-unknown")
_TO_KEEP = Text("To save that data first, request `return {node}` instead")
_TO_KEEP_FROM_HA = Text(
    "To save that data first, run `ha set ID --state ignored` for {guests}, then request `return {node}`"
)
_DELETES_VOLUMES = Text(
    "If these guests have lost volumes, replication also deletes the copies of those on {node}: {guests}",
    code="return.deletes-volumes",
    traits=FindingTrait.LOSES_DATA,
)
_HA_PENDING = Text(
    "HA is about to recover these guests from {node}: {guests}. To protect their newer disks, their jobs stay disabled "
    "until the next `return {node}`: {jobs}",
    code="return.ha-pending",
)
_WAIT_FOR_HA = Text("To finish in one request, repeat this one once HA has recovered them")
_KEEPS_DISKS = Text(
    "{node} keeps the newer disks of these guests, which stay where they are and are not replicated to it: {guests}. "
    "Disabled jobs: {jobs}",
    code="return.keeps-disks",
)
_KEEPS_NEWER_DATA = Text(
    "These guests stay on their outdated disks, and {node} keeps their newer data: {guests}",
    code="return.keeps-newer-data",
)
_GIVES_UP = Text("This gives up the newer disks on {node}. They are not deleted yet", code="return.gives-up-newer-data")
_CANNOT_SYNC = Text(
    "These jobs share no snapshot with the disks on {node}, and cannot sync until you delete those: {jobs}",
    code="return.no-common-snapshot",
)
_TO_FINISH = Text("Once that data is saved or not needed, `return {node} --accept replication` overwrites it")
_CANNOT_MIGRATE = Text("These guests stay where they are for now: {guests}. {why}", code="return.guests-stay")
_UNSTARTED = Text(
    "These guests did not start after their recovery, so their present disks are untested. They stay stopped: {guests}",
    code="return.guests-unstarted",
)
_LEFT = Text("These guests stay where they are for good: {guests}", code="return.guests-left")
_DOWNTIME = Text("Downtime: {details}", code="return.downtime", traits=FindingTrait.DOWNTIME)
_NOT_BY_BOT = Text(
    "The bot does not migrate these guests, but that does not stop HA: {guests}. {why}", code="return.guests-left-to-ha"
)
_LEFT_TO_BALANCER = Text(
    "The request does not migrate these guests, but HA's load balancer may: {guests}", code="return.guests-may-move"
)
