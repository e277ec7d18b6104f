"""Check for Proxmox VE daemons that run but do not respond. pvestatd and the HA daemons are judged by their updates."""

from __future__ import annotations

from collections.abc import Iterator

from bot.cluster.health.declaration import Alert, InRollout, InStatus, Read, Topic, declare, unread
from bot.cluster.health.facts import Facts
from bot.cluster.health.nodes import IMPACT
from bot.cluster.host.daemon_probe import WAIT_S, DaemonProbe, DaemonProcess
from bot.core.action import Finding, Severity, Subject
from bot.core.i18n import Text
from bot.core.names import NodeName

_STARTUP_S = 60


def check(facts: Facts) -> Iterator[Finding]:
    for node, unit, process in _unresponsive(facts):
        level, impact = (Severity.WARNING, _WORKERS_LEFT) if process.answers else _IMPACT[unit]
        values, subject = {"node": node, "unit": unit}, Subject((node,))
        if _is_starting(process):
            yield Finding(Severity.NOTE, _STARTING.format(**values), subject=subject)
            continue
        text, fix = (
            (_SUSPENDED.format(**values, impact=impact), _RESUME)
            if process.is_suspended
            else (_SILENT.format(**values, impact=impact, seconds=WAIT_S), _RELOAD)
        )
        fix = facts.health.offer_restart(node, unit, fix.format(**values))
        command = f"daemon restart {unit} --node {node}" if fix.values.get("only") else ""
        yield Finding(level, text, fix, command=command, subject=subject)


def _unresponsive(facts: Facts) -> Iterator[tuple[NodeName, str, DaemonProcess]]:
    """Skip the nodes without /etc/pve. The daemons wait for pmxcfs, and restarting them does not help."""
    for node, probe in sorted(facts.health.from_mounted(facts.read(DaemonProbe)).by_node.items()):
        yield from ((node, unit, process) for unit, process in sorted(probe.by_name.items()) if process.is_hung)


def _is_starting(process: DaemonProcess) -> bool:
    return not process.is_suspended and process.age_s < _STARTUP_S


def _unknown(facts: Facts) -> Iterator[str]:
    # A restart must not resolve the alert before the daemon has answered.
    yield from unread(facts, facts.read(DaemonProbe))
    yield from (node for node, _, process in _unresponsive(facts) if _is_starting(process))


_SILENT = Text("{unit} on {node} is running, but did not answer within {seconds} s: {impact}", code="service.hung")
_SUSPENDED = Text("{unit} on {node} is hung, because a signal has suspended it: {impact}", code="service.suspended")
_STARTING = Text("{unit} on {node} has just started and does not answer yet", code="service.starting")
_RESUME = Text("{only}On {node}: systemctl kill --signal=CONT {unit}").format(only="")
_RELOAD = Text(
    "{only}On {node}: systemctl reload {unit}. If it hangs again, check the load and look for a storage that hangs: "
    "pvesm status"
).format(only="")
_WORKERS_LEFT = Text("its workers still answer, but are not replaced when they exit")
_IMPACT = {**IMPACT, "spiceproxy": (Severity.WARNING, Text("SPICE consoles do not open"))}

CHECK = declare(
    "hung-daemons",
    check,
    Topic("hung", Text("hung daemons"), lambda facts: (facts.read(DaemonProbe),), unknown=_unknown),
    status=InStatus.ALL,
    rollout=InRollout.WAIT,
    rollout_for={_SUSPENDED.code: InRollout.HALT},
    reads=(Read(DaemonProbe),),
    alerts=(
        Alert("hung", {("node", "unit"): (_SILENT, _SUSPENDED)}, resolved=Text("{unit} on {node} is no longer hung")),
    ),
    without_alert=(_STARTING.code,),
)
