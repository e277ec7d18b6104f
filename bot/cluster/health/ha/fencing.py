"""Report nodes that HA fenced recently. The master's journal has it, whereas the node's last lines are often lost."""

from collections.abc import Iterator
from dataclasses import replace
from math import ceil

from bot.cluster.ha.log import FenceLog
from bot.cluster.health.declaration import InRollout, InStatus, Topic, declare
from bot.cluster.health.evidence import is_recurring
from bot.cluster.health.facts import Facts
from bot.cluster.host.logs.previous_boot import PreviousBoot
from bot.core.action import Finding, PerNode, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import abbreviate
from bot.core.times.ages import format_age
from bot.core.times.clock_times import as_age
from bot.core.times.parsing import format_timestamp
from bot.core.units import DAY_US, SECOND_US

WARN_US, NOTE_US = (days * DAY_US for days in (2, FenceLog.DAYS))


def check(facts: Facts) -> Iterator[Finding]:
    """Make a single fencing a note once the node has its guests back, or has been rebooted in an orderly way."""
    fences = [fence for log in facts.fence_logs.by_node.values() for fence in log.fences]
    for finding in check_fence_logs(facts.fence_logs):
        node = finding.subject.nodes[0]
        times_us = [at_us for at_us, name in fences if name == node]
        boot = facts.read(PreviousBoot).by_node.get(node)
        is_rebooted = boot is not None and not boot.is_unclean and (boot.last_entry_us or 0) > max(times_us)
        is_over = len(times_us) == 1 and facts.views.online(node) and (is_rebooted or _has_guests_back(facts, finding))
        fix = _FIND_EARLIER_BOOT.format(node=node) if is_rebooted else finding.fix
        if is_rebooted and is_recurring(finding):
            fix = join_texts((_FIND_COMMON_CAUSE, _FIND_EARLIER_BOOT.format(node=node)), ". ")
        yield replace(finding, level=Severity.NOTE if is_over else finding.level, fix=fix)


def _has_guests_back(facts: Facts, fenced: Finding) -> bool:
    guests = facts.cluster_usage.guests
    owners = {guests[vmid].node for vmid in fenced.subject.guests if vmid in guests}
    return owners == set(fenced.subject.nodes)


def check_fence_logs(logs: PerNode[FenceLog]) -> Iterator[Finding]:
    """Report each node's last fencing. Every node's journal is needed, because the master may have changed since."""
    now_us = max((log.asked_at_us for log in logs.by_node.values()), default=0)
    fences = sorted(fence for log in logs.by_node.values() for fence in log.fences if now_us - fence[0] < NOTE_US)
    recoveries = sorted((move for log in logs.by_node.values() for move in log.recoveries), key=lambda move: move.at_us)
    for node, at_us in {node: at_us for at_us, node in fences}.items():
        # The manager logs each attempt, and repeats one that fails.
        moved = {move.sid: move for move in recoveries if move.source == node and move.at_us >= at_us}.values()
        age_s = (now_us - at_us) // SECOND_US
        when = _AGE_AND_TIME.format(age=format_age(age_s), at=format_timestamp(at_us))
        parts = [_FENCED_AGO.format(node=node, when=as_age(when, age_s))]
        times_us = [time_us for time_us, name in fences if name == node]
        if len(times_us) > 1:
            parts.append(_describe_series(now_us - times_us[0]).format(node=node, times=len(times_us)))
        if moved:
            parts.append(RECOVERED.format(moves=abbreviate([f"{move.sid} → {move.target}" for move in moved], 10)))
        is_recent = now_us - at_us < WARN_US
        yield Finding(
            Severity.WARNING if is_recent else Severity.NOTE,
            join_texts(parts, ". ").format(is_recurring=is_recent and len(times_us) > 1).with_code(FENCED.code),
            FIND_CAUSE.format(node=node),
            subject=Subject((node,), tuple(sorted({move.vmid for move in moved}))),
        )


def _describe_series(span_us: int) -> Text:
    hours = ceil(span_us / (3600 * SECOND_US))
    return _REPEATED_WITHIN.format(hours=hours) if span_us < WARN_US else REPEATED.format(days=ceil(hours / 24))


FENCED = Text(
    "{node} was fenced at {at}", code="ha.node-fenced", traits=FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.RESTART
)
_AGE_AND_TIME = Text("{age} ({at})")
_FENCED_AGO = Text("{node} was fenced {when}")
_REPEATED_WITHIN = Text("{node} was fenced {times} times in {hours} h")
RECOVERED = Text("Recovery of its guests: {moves}")
REPEATED = Text("{node} was fenced {times} times in {days} days")
FIND_CAUSE = (
    Text("Find out why {node} lost quorum or stopped: {suggestion}, and once it is back, {log_command} there")
    .suggest_log("journalctl -b -1 -e")
    .suggest("corosync log")
    .format(is_out_of_reach=True)
)
_FIND_COMMON_CAUSE = Text("Find the cause: {suggestion}").suggest("corosync log")
_FIND_EARLIER_BOOT = Text(
    "{node} has been rebooted since. There, journalctl --list-boots shows which boot holds the log of that time"
).format(is_out_of_reach=True)

CHECK = declare(
    "fencing",
    check,
    Topic("fencing", Text("recent fencing"), lambda facts: (facts.fence_logs,)),
    status=InStatus.ALL,
    rollout=InRollout.HALT,
    without_alert=(FENCED.code,),
)
