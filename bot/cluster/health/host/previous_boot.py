"""Report nodes that restarted without shutting down, with what their previous boot logged."""

from __future__ import annotations

from collections.abc import Iterator

from bot.cluster.health.declaration import InRollout, declare_per_node
from bot.cluster.health.evidence import log_evidence, with_evidence
from bot.cluster.health.facts import Facts
from bot.cluster.health.restarts import loss_lines
from bot.cluster.host.previous_boot import PreviousBoot
from bot.core.action import Finding, Severity
from bot.core.ages import format_age
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.timeparse import format_timestamp

UNCLEAN_RESTART = "unclean-restart"
"""The kind of its alert."""
_WARN_S, _NOTE_S = 86_400, 7 * 86_400
_FURTHER_SIGNS = 3


def _check(facts: Facts, node: NodeName, boot: PreviousBoot) -> Iterator[Finding]:
    if not boot.is_unclean or boot.uptime_s >= _NOTE_S:
        return
    # The quotation is part of the text, because alerts omit the evidence.
    cause = _LOGGED.format(line=boot.signs[0].text[:200]) if boot.signs else _NO_CAUSE
    text = _RESTARTED.format(node=node, age=format_age(boot.uptime_s), at=format_timestamp(boot.booted_us), cause=cause)
    fix = _FIND_STALL if boot.was_reset_by_ha else _READ_JOURNAL if boot.signs else _CHECK_POWER
    evidence = [log_evidence(node, sign) for sign in boot.signs[1 : 1 + _FURTHER_SIGNS]]
    losses = sorted(loss_lines(facts, node).items())[:1]
    evidence += (log_evidence(witness, lines[0], _NOTICED.format(node=node)) for witness, lines in losses)
    level = Severity.WARNING if boot.uptime_s < _WARN_S else Severity.NOTE
    yield with_evidence(Finding(level, text, fix.format(node=node)), *evidence)


_RESTARTED = Text("{node} restarted {age} ({at}) without shutting down. {cause}", code="node.unclean-restart")
_LOGGED = Text("Before that, it logged “{line}”")
_NO_CAUSE = Text("Its journal shows no cause, as after a power cut, a hardware reset or a sudden crash")
_NOTICED = Text("corosync lost {node} when it went down")
_READ_JOURNAL = Text("On {node}, journalctl -b -1 -e shows the end of the previous boot")
_CHECK_POWER = Text("Check the power supply and the BMC's event log of {node}, and there: journalctl -b -1 -e")
_FIND_STALL = Text(
    "HA's watchdog resets a node that loses quorum or stalls. Find out which: journalctl -b -1 -e on {node}, and "
    "/pve-cluster corosync log"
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
)
