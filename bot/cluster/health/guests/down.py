"""Check for guests that are stopped or paused although they should run, and say why."""

from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from bot.cluster.health.declaration import (
    NODE,
    Alert,
    InRollout,
    InStatus,
    Observed,
    Read,
    Resolution,
    Topic,
    declare,
    without_status,
)
from bot.cluster.health.evidence import log_evidence, with_evidence
from bot.cluster.health.facts import Facts
from bot.cluster.health.guests import failed_starts, should_resume
from bot.cluster.health.guests.arguments import guest_argument
from bot.cluster.health.guests.quorum_effects import without_refused_changes
from bot.cluster.health.guests.restarted import DIED_EARLIER, RESTARTED_BY_HA, find_restarted_guests
from bot.cluster.health.guests.should_resume import PausedGuest, list_paused
from bot.cluster.health.guests.should_run import Death, IdleGuest, StoppedGuest, list_candidates
from bot.cluster.health.guests.sightings import list_undecided
from bot.cluster.health.guests.start_offer import can_offer_start
from bot.cluster.health.node_health import STARTUP_S
from bot.cluster.host.logs.kernel_log import KernelLog
from bot.cluster.pve.guests.exits import GuestExits
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.guests.sightings import guest_name
from bot.cluster.pve.tasks.history import TaskEntry, TaskHistory, TaskLogs
from bot.core.action import Finding, PerNode, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.reads import LaterReads
from bot.core.times.ages import format_age
from bot.core.units import SECOND_US
from bot.core.wording.evidence_links import guest_report, link_evidence
from bot.core.wording.suggestion import Suggestion

_ALERT_DELAY_S = 270  # the status is published, polled and confirmed a little later
_GUEST = (*NODE, "vmid")


def find_down_guests(
    facts: Facts, exits: PerNode[GuestExits], logs: PerNode[KernelLog], only: Container[int] | None = None
) -> Iterator[Finding]:
    """Yield one finding for each guest that should run, and for each that runs again after a crash."""
    for guest in list_candidates(facts, exits, logs):
        if (only is None or guest.vmid in only) and guest.should_run:
            yield from without_refused_changes([_describe(guest)], facts.members)
    for node, evidence in sorted(exits.by_node.items()):
        yield from find_restarted_guests(facts, node, evidence, logs.by_node.get(node, KernelLog()).oom_kills, only)


def describe_paused(guests: Iterable[PausedGuest]) -> Iterator[Finding]:
    """Yield one finding for each of these VMs that should run."""
    for guest in guests:
        if guest.should_run:
            yield from without_refused_changes([_describe_pause(guest)], guest.facts.members)


def _describe_pause(guest: PausedGuest) -> Finding:
    if note := guest.dismissal:
        return _describe_dismissal(guest, note)
    state = guest.status.state
    text = _name(guest, _PAUSED_BY_STATE.get(state, _LEFT_PAUSED).format(state=state))
    argument = guest_argument(guest.facts, guest.node, guest.vmid)
    if guest.can_resume:
        fix = _RESUME_OR_DISMISS.format(first=_NO_PAUSE_TASK, vmid=argument)
        return Finding(Severity.BAD, text, fix, command=f"guest resume {argument}", subject=_subject(guest))
    fix = _DISMISS.format(first=_SEE_LAST_TASK, vmid=argument)
    return _link_details(guest, Finding(Severity.BAD, text, fix, subject=_subject(guest)))


def _describe_dismissal(guest: IdleGuest, note: Text) -> Finding:
    return Finding(Severity.NOTE, _name(guest, MEANT_TO_BE_OFF.format(note=note)), subject=_subject(guest))


def _describe(guest: StoppedGuest) -> Finding:
    if note := guest.dismissal:
        return _describe_dismissal(guest, note)
    if task := guest.failed_start:
        return _describe_failed_start(guest, task)
    if death := guest.death:
        return _describe_death(guest, death)
    if goal := guest.unmet_goal:
        if any(entry.origin == goal.origin for entry in guest.facts.views.measures.abandoned):
            return _offer_ways_on(guest, Severity.BAD, _BACK_BUT_STOPPED, _RAN_BEFORE)
        advice = _SEE_REQUEST.format(id=goal.origin.request)
        return _offer_ways_on(guest, Severity.BAD, _LEFT_DOWN.format(id=goal.origin.request), advice)
    text = _STOPPED if guest.last_ran_s else _NO_RECORDED_START
    return _offer_ways_on(guest, Severity.WARNING, _NOT_STARTED if guest.has_missed_boot else text, _NO_TASK)


def _describe_failed_start(guest: StoppedGuest, task: TaskEntry) -> Finding:
    """Quote the error on the first line, which is all that an alert shows."""
    age = format_age(max(0, guest.now_s - (task.ended_s or task.started_s)))
    text = _START_FAILED.format(age=age, error=failed_starts.quote_start(guest.facts, guest.node, task))
    return _offer_ways_on(guest, Severity.BAD, text, _FIX_CAUSE)


def _describe_death(guest: StoppedGuest, death: Death) -> Finding:
    clock = guest.facts.clocks.by_node.get(guest.node)
    age_s = ((clock.at_us if clock else death.line.at_us) - death.line.at_us) // SECOND_US
    if death.kill:
        text, advice = (_HOST_MEMORY, _FREE_MEMORY) if death.kill.is_host_wide else (_MEMORY_LIMIT, _RAISE_LIMIT)
    else:
        text, advice = (_MEMORY, _FREE_MEMORY) if "'oom-kill'" in death.line.text else (_CRASHED, _FIX_CAUSE)
    # `check` lets the node's own finding about its memory be folded into this one.
    text = text.format(age=format_age(age_s), check="oom" if death.kill and death.kill.is_host_wide else "")
    finding = _offer_ways_on(guest, Severity.BAD, text, advice.format(node=guest.node))
    return with_evidence(finding, log_evidence(guest.node, death.line))


def _offer_ways_on(guest: StoppedGuest, level: Severity, text: Text, advice: Text) -> Finding:
    """Offer the start, or else lead to the guest's details, which check what it needs."""
    argument = guest_argument(guest.facts, guest.node, guest.vmid)
    if can_offer_start(guest):
        fix = _START_OR_DISMISS.format(first=advice, vmid=argument)
        return Finding(level, _name(guest, text), fix, command=f"guest start {argument}", subject=_subject(guest))
    finding = Finding(level, _name(guest, text), _DISMISS.format(first=advice, vmid=argument), subject=_subject(guest))
    return _link_details(guest, finding)


def _link_details(guest: IdleGuest, finding: Finding) -> Finding:
    host = guest.node if guest.node in guest.facts.standalone_hosts else ""
    return link_evidence(finding, guest_report(guest.vmid, host))


def without_start(finding: Finding) -> Finding:
    """Withdraw the offer of a start or a resume that a closer look has ruled out."""
    if finding.fix is None or not any(map(finding.fix.is_from, (_START_OR_DISMISS, _RESUME_OR_DISMISS))):
        return finding
    fix = _DISMISS.format(first=finding.fix.values["first"], vmid=finding.fix.values["vmid"])
    return replace(finding, fix=fix, command="")


def _name(guest: IdleGuest, text: Text) -> Text:
    """`vmid` is a part of the alert's key, even where the text shows it only within `guest`."""
    return text.format(guest=guest.label, kind=guest.kind, vmid=guest.vmid, node=guest.node)


def _subject(guest: IdleGuest) -> Subject:
    return Subject((guest.node,), (guest.vmid,))


def _check(facts: Facts) -> Iterator[Finding]:
    exits = facts.read(GuestExits)
    yield from find_down_guests(facts, exits, facts.read(KernelLog))
    yield from describe_paused(list_paused(facts, exits, facts.read(GuestIndex), facts.read(TaskHistory)))


def _list_reads(facts: Facts) -> tuple[PerNode[Any], ...]:
    for_pauses = (facts.read(GuestIndex), facts.read(TaskHistory)) if any(should_resume.list_unread(facts)) else ()
    return facts.metrics, facts.read(GuestExits), *for_pauses


def _query(facts: Facts) -> dict[NodeName, tuple[str, ...]]:
    nodes = (*facts.readers, *facts.standalone_hosts)
    # A guest may have left the node on which it died, so any guest of the cluster is a reason to ask.
    usage = facts.usage_by_node
    return {node: GuestExits.ARGV for node in nodes if node in usage and usage[node].guests}


def _start_log_reads(facts: Facts) -> Mapping[NodeName, tuple[str, ...]]:
    return failed_starts.log_reads(facts, facts.read(GuestExits), facts.read(KernelLog))


def _unknown(facts: Facts) -> set[str]:
    starting = (node for node in facts.nodes if facts.started_within(node, STARTUP_S))
    unread = (node for node in facts.nodes if facts.from_member(facts.resources, node) is None)
    failed = (*facts.read(GuestExits).errors, *facts.read(KernelLog).errors, *should_resume.list_unread(facts))
    return {*without_status(facts), *failed, *starting, *unread}


def _describe_end(parts: Mapping[str, str], _guests: Sequence[int], observed: Observed) -> Resolution:
    if "vmid" not in parts:  # 0.10.0 had one alert for all of a node's failed starts
        return Resolution(_REPORTED_BY_GUEST, is_healthy=False)
    name = guest_name(parts["node"], parts["vmid"])
    if name in observed.guests.running:
        return Resolution(_RUNS_AGAIN.format(**parts))
    if note := observed.guests.dismissed.get(name):
        return Resolution(_STAYS_OFF.format(**parts, note=note), is_healthy=False)
    return Resolution(_NOT_REPORTED.format(**parts), is_healthy=False)


def _declare_alert(kind: str, *texts: Text, delay_s: int = 0) -> Alert:
    return Alert(
        kind,
        {_GUEST: texts},
        is_severe=True,
        delay_s=delay_s,
        near_limit=list_undecided,
        resolved=_NOT_REPORTED,
        outcome=_describe_end,
    )


_CRASHED = Text(
    "{kind} {vmid} on {node} is down: it crashed {age}", code="guest.died", traits=FindingTrait.SHOWN_TO_DELEGATES
)
_HOST_MEMORY = Text("{kind} {vmid} is down: the kernel killed it {age} because {node} ran out of memory").with_code(
    _CRASHED.code
)
_MEMORY_LIMIT = Text("{kind} {vmid} on {node} is down: the kernel killed it {age} at its memory limit").with_code(
    _CRASHED.code
)
_MEMORY = Text("{kind} {vmid} on {node} is down: the kernel killed it {age} for lack of memory").with_code(
    _CRASHED.code
)
_START_FAILED = Text(
    "{guest} is down on {node}: its last start failed {age} with “{error}”",
    code="guest.start-failed",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
).format(vmid=0)
_LEFT_DOWN = Text(
    "{guest} is down on {node}: it should run after request {id}, which did not succeed",
    code="guest.left-down",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
).format(vmid=0)
_BACK_BUT_STOPPED = Text("{guest} is back on {node} after it was given up, but has not been started").with_code(
    _LEFT_DOWN.code
)
_STOPPED = Text(
    "{guest} is down on {node}, although it is set to start at boot. It may have been shut down from inside",
    code="guest.stopped-without-task",
    traits=FindingTrait.CAUSED_BY_SHUTDOWN | FindingTrait.SHOWN_TO_DELEGATES,
).format(vmid=0)
_NO_RECORDED_START = Text(
    "{guest} is down on {node}, although it is set to start at boot. It may have been shut down from inside, or never started"
).with_code(_STOPPED.code)
_NOT_STARTED = Text("{guest} is set to start at boot, but has not run since {node} booted").with_code(_STOPPED.code)
_PAUSED = Text(
    "{guest} is paused on {node}, although it should run",
    code="guest.paused-without-task",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
).format(vmid=0)
_ASLEEP = Text("{guest} on {node} has put itself to sleep, although it should run").with_code(_PAUSED.code)
_LEFT_PAUSED = Text("{guest} is paused on {node} ({state}), although it should run").with_code(_PAUSED.code)
_PAUSED_BY_STATE = {"paused": _PAUSED, "suspended": _ASLEEP}
MEANT_TO_BE_OFF = Text(
    "{guest} on {node} is meant to be off until it next runs. {note}",
    code="guest.meant-to-be-off",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)

_FREE_MEMORY = Text("Free memory on {node} or move a guest to another node")
_RAISE_LIMIT = Text("Raise its memory limit")
_FIX_CAUSE = Text("Fix the cause")
_SEE_REQUEST = Text("Read the result of request {id}")
_RAN_BEFORE = Text("It may have run before its node failed")
_NO_TASK = Text("No recorded task was meant to stop it")
_NO_PAUSE_TASK = Text("No recorded task was meant to pause it")
_SEE_LAST_TASK = Text("A backup, migration or snapshot may have left it that way. Read the log of its last task")
_DISMISS_COMMAND = Suggestion("guests dismiss {vmid}", has_button=False)  # `down_guests` adds the button
_START_OR_DISMISS = (
    Text("{first}. To start it: {suggestion}. If it is meant to be off: {dismiss_command}")
    .suggest("guest start {vmid}")
    .format(dismiss_command=_DISMISS_COMMAND)
)
_RESUME_OR_DISMISS = (
    Text("{first}. To resume it: {suggestion}. If it is meant to be off: {dismiss_command}")
    .suggest("guest resume {vmid}")
    .format(dismiss_command=_DISMISS_COMMAND)
)
_DISMISS = Text("{first}. If it is meant to be off: {dismiss_command}").format(dismiss_command=_DISMISS_COMMAND)

_RUNS_AGAIN = Text("Guest {vmid} is running again on {node}")
_STAYS_OFF = Text("Guest {vmid} on {node} is meant to be off. {note}")
_NOT_REPORTED = Text("Guest {vmid} is no longer reported as down on {node}")
_REPORTED_BY_GUEST = Text("Each guest whose start has failed now has its own alert")
STOPPED_ALERT = _declare_alert("guest-stopped", _STOPPED, _LEFT_DOWN, delay_s=_ALERT_DELAY_S)
EXITS_READ = Read(GuestExits, _query)
CHECK = declare(
    "down-guests",
    _check,
    Topic("down-guests", Text("stopped guests"), _list_reads, unknown=_unknown),
    reads=(
        EXITS_READ,
        Read(KernelLog),
        Read(TaskLogs, lambda _facts: LaterReads(_start_log_reads), into="start_logs"),
        *should_resume.READS,
    ),
    status=InStatus.ALL,
    rollout=InRollout.HALT,
    traits=FindingTrait.ABOUT_GUEST | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_GUESTS,
    # A reboot also tries the guests that were already unable to start, and checks by itself that the others are back.
    rollout_for=dict.fromkeys(
        (_START_FAILED.code, _LEFT_DOWN.code, _STOPPED.code, MEANT_TO_BE_OFF.code, RESTARTED_BY_HA.code),
        InRollout.IGNORE,
    ),
    without_alert=(MEANT_TO_BE_OFF.code, RESTARTED_BY_HA.code),
    advice=(MEANT_TO_BE_OFF.code,),
    alerts=(
        STOPPED_ALERT,
        _declare_alert("guest-died", _CRASHED),
        _declare_alert("guest-paused", _PAUSED),
        _declare_alert("start-failed", _START_FAILED),
        Alert(
            "guest-restarted",
            {_GUEST: (DIED_EARLIER,)},
            resolved=Text("Guest {vmid} is no longer reported as restarted after a crash on {node}"),
        ),
    ),
)
