"""Report nodes that restarted without shutting down or were off for long, with the cause that they logged."""

from collections.abc import Iterator
from dataclasses import replace

from bot.cluster.health.corosync.restarts import loss_lines
from bot.cluster.health.declaration import Alert, InRollout, declare_per_node
from bot.cluster.health.evidence import is_recurring, log_evidence, with_evidence, without_evidence
from bot.cluster.health.facts import Facts
from bot.cluster.health.nodes.past_outages import WAS_OFF, check_outage
from bot.cluster.host.logs.previous_boot import REPORTED_S, PreviousBoot
from bot.core.action import Finding, Severity
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName
from bot.core.times.ages import format_age
from bot.core.times.clock_times import as_age
from bot.core.times.parsing import format_timestamp
from bot.core.units import DAY_S, MINUTE_US

UNCLEAN_RESTART = "unclean-restart"
"""The kind of its alert."""
_WARN_S = DAY_S
_FURTHER_SIGNS = 3
_CLOCK_MARGIN_US = MINUTE_US  # between the clocks of the bot and the node


def _check(facts: Facts, node: NodeName, boot: PreviousBoot) -> Iterator[Finding]:
    if not boot.is_unclean:
        yield from check_outage(facts.read(PreviousBoot).by_node, node)
    elif boot.uptime_s < REPORTED_S:
        yield _describe_restart(facts, node, boot)


def _describe_restart(facts: Facts, node: NodeName, boot: PreviousBoot) -> Finding:
    # The quotation is part of the text, because alerts omit the evidence.
    cause = _quote_causes(boot)
    when = _AGE_AND_TIME.format(age=format_age(boot.uptime_s), at=format_timestamp(boot.booted_us))
    text = _RESTARTED.format(node=node, when=as_age(when, boot.uptime_s), cause=cause, boot=boot)
    evidence = [log_evidence(node, sign) for sign in boot.signs[1 : 1 + _FURTHER_SIGNS]]
    losses = sorted(loss_lines(facts, node).items())[:1]
    evidence += (log_evidence(witness, lines[0], _NOTICED.format(node=node)) for witness, lines in losses)
    level = Severity.WARNING if boot.uptime_s < _WARN_S else Severity.NOTE
    return with_evidence(Finding(level, text, _choose_fix(boot).format(node=node)), *evidence)


def _quote_causes(boot: PreviousBoot) -> Text:
    quotes = []
    if boot.signs:
        template = _HA_EXPIRED if boot.has_ha_watchdog_expired else _LOGGED
        quotes.append(template.format(line=boot.signs[0].text[:200]))
    if boot.reset_reason:
        quotes.append(_RESET_REASON.format(line=boot.reset_reason.text[:200]))
    return join_texts(quotes, ". ") if quotes else _NO_CAUSE


def _choose_fix(boot: PreviousBoot) -> Text:
    if boot.was_reset_by_ha:
        return _FIND_STALL
    if boot.reset_reason:
        return _CHECK_HARDWARE
    return _READ_JOURNAL if boot.signs else _CHECK_POWER


def unclean_boot_of(finding: Finding) -> PreviousBoot | None:
    """Return the boot that a finding about an unclean restart describes."""
    boot = without_evidence(finding.text).values.get("boot")
    return boot if isinstance(boot, PreviousBoot) else None


def with_power_cut(finding: Finding, request_id: str, cut_us: int) -> Finding | None:
    """Name the request that cut the node's power. Return None unless that was between its last two boots."""
    boot = unclean_boot_of(finding)
    if boot is None or not _was_down_at(boot, cut_us):
        return None
    cause = _CUT_BY_REQUEST.format(id=request_id)
    if boot.signs:
        cause = join_texts((cause, _LOGGED.format(line=boot.signs[0].text[:200])), ". ")
    fix = _READ_REQUEST.format(id=request_id, node=finding.subject.nodes[0])
    # The approvers know of the cut. Only a fault that the node logged before it is news, or earlier fences.
    level = finding.level if boot.signs or is_recurring(finding) else Severity.NOTE
    return replace(finding, level=level, text=_with_cause(finding.text, cause), fix=fix)


def with_power_on(finding: Finding, request_id: str, on_us: int) -> Finding | None:
    """Name the request that booted a failed node. Return None unless that was between its last two boots."""
    boot = unclean_boot_of(finding)
    if boot is None or not _was_down_at(boot, on_us):
        return None
    # The requester knows of the failure. Only its logged cause is news, or earlier fences.
    level = finding.level if boot.signs or boot.reset_reason or is_recurring(finding) else Severity.NOTE
    return replace(finding, level=level, text=_as_powered_on(finding.text, request_id))


def _was_down_at(boot: PreviousBoot, at_us: int) -> bool:
    if boot.last_entry_us is None:
        return False
    return boot.last_entry_us - _CLOCK_MARGIN_US <= at_us <= boot.booted_us + _CLOCK_MARGIN_US


def _as_powered_on(text: Text, request_id: str) -> Text:
    if text.is_from(_RESTARTED):
        return _POWERED_ON.format(**text.values).format(id=request_id).with_code(text.code)
    parts = {name: _as_powered_on(part, request_id) for name, part in text.values.items() if isinstance(part, Text)}
    return text.format(**parts)


def _with_cause(text: Text, cause: Text) -> Text:
    """Replace the cause at any depth: evidence wraps the statement, and so does a symptom such as the fencing."""
    for name, part in text.values.items():
        if isinstance(part, Text):
            text = text.format(**{name: _with_cause(part, cause)})
    return text.format(cause=cause) if text.code == _RESTARTED.code else text


_HA_EXPIRED = Text("HA's watchdog had expired, which resets a node that loses quorum or stalls. It logged “{line}”")
_CUT_BY_REQUEST = Text("Request {id} had cut its power")
_READ_REQUEST = (
    Text("On {node}, {log_command} shows what preceded the power cut. For the request: {suggestion}")
    .suggest("requests {id}")
    .suggest_log("journalctl -b -1 -e")
)
_AGE_AND_TIME = Text("{age} ({at})")
_RESTARTED = Text(
    "{node} restarted {when} without shutting down. {cause}", code="node.unclean-restart", traits=FindingTrait.RESTART
)
_POWERED_ON = Text("Request {id} powered on {node} {when}, after it had gone down unexpectedly. {cause}")
_LOGGED = Text("Before that, it logged “{line}”")
_RESET_REASON = Text("When it booted again, it logged “{line}”")
_CHECK_HARDWARE = Text("Check the BMC's event log, the cooling and the firmware. On {node}: {log_command}").suggest_log(
    "journalctl -b -1 -e"
)
_NO_CAUSE = Text("Its journal shows no cause, as after a power cut, a hardware reset or a sudden crash")
_NOTICED = Text("corosync lost {node} when it went down")
_READ_JOURNAL = Text("On {node}, {log_command} shows the end of the previous boot").suggest_log("journalctl -b -1 -e")
_CHECK_POWER = Text("Check the power supply and the BMC's event log of {node}, and there: {log_command}").suggest_log(
    "journalctl -b -1 -e"
)
_FIND_STALL = (
    Text(
        "HA's watchdog resets a node that loses quorum or stalls. Find out which: {log_command} on {node}, and "
        "{suggestion}"
    )
    .suggest("corosync log")
    .suggest_log("journalctl -b -1 -e")
)
CHECK = declare_per_node(
    "previous-boot",
    Text("previous boot"),
    PreviousBoot,
    _check,
    _RESTARTED,
    key=UNCLEAN_RESTART,
    resolved=Text("{node} has run for a day since its unexpected restart, or has been rebooted"),
    rollout=InRollout.HALT,
    rollout_for={WAS_OFF.code: InRollout.IGNORE},
    alerts=(Alert("was-off", {(): (WAS_OFF,)}, resolved=Text("No recent outage of a node is reported any more")),),
)
