"""The checks that the `guest` subcommands share: the node, quorum, locks, the guest's state and HA."""

from collections.abc import Iterator
from dataclasses import replace

from bot.actions.guest import paused
from bot.actions.guest.facts import BACKUP_LOCK, HIBERNATED_LOCK, Selected
from bot.actions.guest.reads import RUNNING, STOPPED
from bot.cluster.fitness import Part
from bot.cluster.ha.checks import CLEAR_WHILE_RUNNING
from bot.cluster.ha.status import ERROR
from bot.cluster.health.changes import Dependencies, check_dependencies
from bot.cluster.health.evidence import without_evidence
from bot.cluster.health.guests.held_locks import find_held_locks
from bot.cluster.health.inquorate_guests import warn_of_forcing
from bot.cluster.health.task_reads import by_node_clocks
from bot.cluster.operations.evacuate import refusals
from bot.cluster.operations.evacuate.checks import COMMAND, STATUS, WAIT, WHERE_SERVICES, WHICH_SERVICES
from bot.cluster.operations.start_check import check_own_start
from bot.cluster.placement.obstacles import host_obstacle
from bot.cluster.pve.tasks.history import TaskHistory
from bot.cluster.pve.usage import FAILED_STATES
from bot.core.action import Finding, Severity, as_context, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.wording.evidence_links import guest_report, link_evidence


def offer(finding: Finding, command: str) -> Finding:
    return replace(finding, fix=COMMAND.format(line=command), command=command)


def check_node(guest: Selected) -> list[Finding]:
    """Check that the guest's node can change it and gave the facts. The other checks depend on this."""
    facts, node, best = guest.facts, guest.node, guest.views.best
    if best and not best.quorate and not guest.is_standalone:
        return [blocker(NO_QUORUM.format(votes=best.total, needed=best.needed), STATUS), *_describe_node(guest)]
    if not guest.is_reachable:
        return [_refuse_outsider(guest), *_describe_node(guest)]
    if broken := [*guest.views.fitness.without(Part.SYNC).check_source(node, by_ha=False)]:
        return broken
    if (view := guest.views.ring.get(node)) and not view.quorate:  # it lacks the QDevice's vote
        return [blocker(NO_QUORUM.format(votes=view.total, needed=view.needed), STATUS)]
    members = facts.members.by_node.get(node)
    if not guest.is_standalone and not (members and members.quorate):
        return [blocker(refusals.READ_ONLY.format(node=node), WAIT)]
    required = (
        (facts.states.errors, WHICH_STATE),
        (facts.services.errors, WHICH_SERVICES),
        (facts.ha.errors if guest.is_ha else {}, WHERE_SERVICES),
    )
    return [
        blocker(refusals.NOT_KNOWN.format(node=node, what=what, why=errors[node]))
        for errors, what in required
        if node in errors
    ]


def _refuse_outsider(guest: Selected) -> Finding:
    node = guest.node
    if not guest.views.verdict(node).lacks_quorum:
        return offer(blocker(NODE_OFFLINE.format(guest=guest.label, node=node)), _next_command(guest))
    guests = guest.facts.inquorate.assess(guest.views).get(node)
    state = guests.state_of(guest.id) if guests else ""
    text = {RUNNING: _RUNS_OUTSIDE, STOPPED: _STOPPED_OUTSIDE}.get(state, _NODE_OUTSIDE)
    if guests and guests.is_waiting(guest.id):
        text = _WAITS_OUTSIDE
    fix = _REJOIN.format(advice=warn_of_forcing(node, guests))
    return blocker(text.format(guest=guest.label, node=node).with_code(NODE_OFFLINE.code), fix)


def _next_command(guest: Selected) -> str:
    """Return the way on. `impact` covers only the nodes in corosync.conf."""
    views = guest.views
    if guest.node in views.removed_nodes:
        return "status"
    is_removed = bool(views.ids) and guest.node not in views.ids
    return f"recover {guest.node}" if is_removed else f"impact {guest.node}"


def _describe_node(guest: Selected) -> list[Finding]:
    """Add the state of all guests on a node without quorum, as far as it was read. The refusal has the advice."""
    return as_context(replace(finding, fix=None) for finding in guest.facts.inquorate.check(guest.views, guest.node))


def check_lock(guest: Selected) -> Iterator[Finding]:
    """Refuse a locked guest, and say how to get rid of the lock. A plan does not see the bot's own (`at_rest`)."""
    lock, tasks = guest.entry.lock, guest.facts.backup_tasks.by_node.get(guest.node)
    if lock == HIBERNATED_LOCK:
        yield offer(blocker(HIBERNATED.format(guest=guest.label)), guest.command("start"))
    elif lock == BACKUP_LOCK and tasks and tasks.upids:
        yield blocker(BACKUP_RUNNING.format(guest=guest.label, node=guest.node), WAIT_FOR_TASK)
    elif lock == BACKUP_LOCK and tasks:
        yield offer(blocker(STALE_LOCK.format(guest=guest.label)), guest.command("unlock"))
    elif lock == "rollback":
        fix = _REPEAT_ROLLBACK.format(node=guest.node, tool=guest.tool, vmid=str(guest.id))
        yield blocker(LOCKED.format(guest=guest.label, lock=lock), fix)
    elif lock:
        yield blocker(LOCKED.format(guest=guest.label, lock=lock), SEE_TASKS)


def check_template(guest: Selected) -> Iterator[Finding]:
    if guest.entry.is_template:
        yield blocker(TEMPLATE.format(guest=guest.label))


def check_responsive(guest: Selected) -> Iterator[Finding]:
    """Refuse a VM whose process exists but whose CPUs do not run: it would not react to a shutdown."""
    values = {"guest": guest.label, "status": guest.status}
    if guest.status in {RUNNING, STOPPED}:
        return
    text = _BY_STATUS.get(guest.status, FAILED if guest.status in FAILED_STATES else PAUSED)
    refusal = blocker(text.format(**values))
    if paused.can_resume(guest):
        yield paused.with_advice(refusal, guest)
    elif guest.status in FAILED_STATES:
        yield offer(refusal, "diagnose")
    else:
        yield replace(refusal, fix=RESUME.format(node=guest.node, id=guest.id))


def check_ha(guest: Selected, *states: str) -> Iterator[Finding]:
    """Refuse an HA guest unless HA would act on a request, and has the guest in one of `states`."""
    if not guest.is_ha:
        return
    ha = replace(guest.facts.ha_facts, pmxcfs=guest.facts.health.pmxcfs)
    if ha.state and ha.state.disarm:
        yield blocker(HA_DISARMED.format(guest=guest.label), REARM)
    elif ha.master_problem:
        yield from ha.require_master()
    elif guest.ha_state == ERROR:
        fix = CLEAR_WHILE_RUNNING if guest.sid.startswith("vm:") and guest.status != "stopped" else CLEAR_ERROR
        refusal = blocker(HA_ERROR.format(guest=guest.label), fix.format(node=guest.node, sid=guest.sid))
        yield link_evidence(refusal, guest_report(guest.id))
    elif guest.ha_state not in states:
        yield offer(blocker(HA_BUSY.format(guest=guest.label, state=guest.ha_state or "queued")), "ha status")
    else:
        for refusal in guest.views.fitness.check_source(guest.node, by_ha=True):
            yield replace(refusal, text=refusal.text.with_code(LRM_STALE.code))


def warn_of_rearming(guest: Selected, *, will_run: bool) -> Iterator[Finding]:
    """Warn if arming HA will undo the change, which leaves the requested state as it is."""
    if guest.is_released_by_ha:
        state = guest.facts.ha_config.by_sid[guest.sid].state
        if (state in {"stopped", "disabled"}) == will_run:
            text = _HA_WILL_STOP if will_run else _HA_WILL_START
            yield Finding(Severity.WARNING, text.format(guest=guest.label, state=state))


def warn_of_held_lock(guest: Selected) -> list[Finding]:
    """Name what has made other tasks time out on the guest's lock. It may have ended before the change runs."""
    health = guest.facts.health
    findings = []
    for finding in find_held_locks(health, by_node_clocks(health, health.read(TaskHistory))):
        if guest.id in finding.subject.guests and guest.node in finding.subject.nodes:
            findings.append(replace(finding, text=without_evidence(finding.text), command=""))
    return as_context(findings)


def boot_warnings(guest: Selected) -> list[Finding]:
    """Warn of what changes at the next start, and of what may make it fail. Refuse one that must fail."""
    findings = []
    if guest.state and guest.state.pending:
        findings.append(Finding(Severity.WARNING, PENDING.format(options=", ".join(guest.state.pending))))
    model = guest.facts.model
    placed = model.guest(guest.id)
    if placed and guest.node in model.resources.nodes:
        running = replace(placed, conditions=replace(placed.conditions, runs=True))
        if why := host_obstacle(model, running, guest.node):
            findings.append(Finding(Severity.WARNING, MAY_NOT_START.format(guest=guest.label, why=why)))
    findings += check_own_start(model, guest.resource, guest.volumes, guest.label)
    storages = placed.storages if placed else ()
    needs = Dependencies(guest.node, guests=(guest.id,), storages=storages, targets=(guest.node,))
    return [*findings, *check_dependencies(guest.facts.health, needs, said=findings)]


NO_QUORUM = Text(
    "Guests cannot be changed without quorum ({votes} of {needed} required votes)",
    code="guest.no-quorum",
    traits=FindingTrait.NO_QUORUM | FindingTrait.SHOWN_TO_DELEGATES,
)
NODE_OFFLINE = Text(
    "{guest} is on {node}, which is offline or does not respond. Unless {node} is off, the guest may still run there",
    code="guest.node-offline",
    traits=FindingTrait.NODE_ABSENT | FindingTrait.SHOWN_TO_DELEGATES,
)
_NODE_OUTSIDE = Text("{guest} is on {node}, which is up but has no quorum. The guest may still run there")
_RUNS_OUTSIDE = Text("{guest} is running on {node}, which is up but has no quorum")
_STOPPED_OUTSIDE = Text("{guest} cannot start on {node}, which is up but has no quorum")
_WAITS_OUTSIDE = Text("{guest} waits for quorum: {node} starts it once it has rejoined")
_REJOIN = Text("{advice}. Find the cause: {suggestion}").suggest("diagnose quorum")
WHICH_STATE = Text("the guest's status")
TEMPLATE = Text(
    "{guest} is a template, which never runs", code="guest.template", traits=FindingTrait.SHOWN_TO_DELEGATES
)
HIBERNATED = Text(
    "{guest} is hibernated. Starting it resumes it and clears its lock",
    code="guest.hibernated",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
BACKUP_RUNNING = Text(
    "{guest} is locked, and a backup that may include it is running on {node}",
    code="guest.backup-running",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
STALE_LOCK = Text(
    "{guest} has a backup lock, but no backup is running",
    code="guest.stale-lock",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
LOCKED = Text("{guest} is locked ({lock})", code="guest.locked", traits=FindingTrait.SHOWN_TO_DELEGATES)
WAIT_FOR_TASK = Text("Wait for the task to finish. See {suggestion}").suggest("tasks")
SEE_TASKS = (
    Text("Check {suggestion}. If the task has failed, clean up and unlock the guest in Proxmox VE")
    .suggest("tasks")
    .with_web_link()
)
_REPEAT_ROLLBACK = Text(
    "If {suggestion} shows that the rollback has ended, run `{tool} unlock {vmid}` on {node}. Then request the rollback "
    "again, before you start the guest or delete a snapshot"
).suggest("tasks {vmid}")
FAILED = Text(
    "{guest} has halted with an error ({status})", code="guest.halted", traits=FindingTrait.SHOWN_TO_DELEGATES
)
PAUSED = Text("{guest} is paused ({status})", code="guest.paused", traits=FindingTrait.SHOWN_TO_DELEGATES)
_BY_STATUS = {
    "paused": Text("{guest} is paused").with_code(PAUSED.code),
    "io-error": Text("{guest} is paused by a disk error (io-error)").with_code(FAILED.code),
}
RESUME = (
    Text("Unless {suggestion} shows a migration, backup or snapshot that has paused it, resume it in Proxmox VE")
    .suggest("tasks {id}")
    .with_web_link()
)
HA_DISARMED = Text(
    "HA manages {guest} and is disarmed, so it would not act",
    code="guest.ha-disarmed",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
REARM = Text("Once the work that needed this is done: {suggestion}").suggest("ha arm")
_HA_WILL_START = Text(
    "Once HA is armed, it starts {guest} again: the requested state stays {state}",
    code="guest.ha-will-start",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_HA_WILL_STOP = Text(
    "Once HA is armed, it stops {guest} again: the requested state stays {state}",
    code="guest.ha-will-stop",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
HA_ERROR = Text("{guest} is in HA's error state", code="guest.ha-error", traits=FindingTrait.SHOWN_TO_DELEGATES)
CLEAR_ERROR = Text(
    "Fix the cause on {node}, then clear the error: `{suggestion}` restarts the guest, and `--state stopped` "
    "leaves it off"
).suggest("ha set {sid} --state started", has_button=False)
HA_BUSY = Text(
    "HA is still working on {guest} (state: {state})", code="guest.ha-busy", traits=FindingTrait.SHOWN_TO_DELEGATES
)
LRM_STALE = Text(
    "HA manages {guest}, but pve-ha-lrm on {node} is not reporting",
    code="guest.ha-lrm-stale",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
PENDING = Text(
    "The start applies pending changes to: {options}",
    code="guest.pending-changes",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
MAY_NOT_START = Text(
    "{guest} may fail to start. {why}", code="guest.may-not-start", traits=FindingTrait.SHOWN_TO_DELEGATES
)
