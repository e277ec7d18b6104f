"""Check for Proxmox VE daemons that run but do not respond. pvestatd and the HA daemons are judged by their updates."""

from collections.abc import Iterator

from bot.cluster.health.declaration import InRollout, declare_per_node
from bot.cluster.health.facts import Facts
from bot.cluster.health.node_health import IMPACT
from bot.cluster.host.daemon_probe import WAIT_S, DaemonProbe, DaemonProcess
from bot.core.action import Finding, Severity
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.units import SECOND_US

_STARTUP_S = 60


def _check(facts: Facts, node: NodeName, probe: DaemonProbe) -> Iterator[Finding]:
    for unit, process in sorted(probe.by_name.items()):
        # Without /etc/pve the daemons wait for pmxcfs, and restarting them does not help.
        if not process.is_hung or node in facts.health.unavailable:
            continue
        level, impact = (Severity.WARNING, _WORKERS_LEFT) if process.answers else _IMPACT[unit]
        values = {"node": node, "unit": unit}
        if _is_starting(process):
            yield Finding(Severity.NOTE, _STARTING.format(**values))
            continue
        text, fix = (
            (_SUSPENDED.format(**values, impact=impact), _RESUME)
            if process.is_suspended
            else (_SILENT.format(**values, impact=impact, seconds=WAIT_S), _RELOAD)
        )
        log = None if process.is_suspended else facts.causes.log_of_silent(node, unit)
        now_us = facts.node_time_s(node, log.asked_at_us) * SECOND_US if log else 0
        if log and (error := log.repeated_error(now_us)):
            if log.loses_workers(now_us):
                yield Finding(level, _WORKERS_EXIT.format(**text.values, line=error), _FIX_ERROR.format(**values))
                continue
            text = _REPEATS_ERROR.format(**text.values, line=error)
        fix = facts.health.offer_restart(node, unit, fix.format(**values))
        command = f"daemon restart {unit} --node {node}" if fix.values.get("only") else ""
        yield Finding(level, text, fix, command=command)


def _is_starting(process: DaemonProcess) -> bool:
    return process.is_hung and not process.is_suspended and process.age_s < _STARTUP_S


_SILENT = Text("{unit} on {node} is running, but did not answer within {seconds} s: {impact}", code="service.hung")
_REPEATS_ERROR = Text("{unit} on {node} does not answer, and keeps logging “{line}”: {impact}").with_code(_SILENT.code)
_WORKERS_EXIT = Text(
    "{unit} on {node} does not answer, because its workers keep exiting with “{line}”: {impact}"
).with_code(_SILENT.code)
_FIX_ERROR = Text(
    "A restart will not help until that error is fixed. For the log, on {node}: {log_command}"
).suggest_log("journalctl -u {unit}")
_SUSPENDED = Text("{unit} on {node} is hung, because a signal has suspended it: {impact}", code="service.suspended")
_STARTING = Text("{unit} on {node} has just started and does not answer yet", code="service.starting")
_RESUME = Text("{only}On {node}: systemctl kill --signal=CONT {unit}").format(only="")
_RELOAD = (
    Text(
        "{only}On {node}: systemctl reload {unit}. If it hangs again, check {log_command} and the load, and look for "
        "a storage that hangs: pvesm status"
    )
    .suggest_log("journalctl -u {unit}")
    .format(only="")
)
_WORKERS_LEFT = Text("its workers still answer, but are not replaced when they exit")
_IMPACT = {**IMPACT, "spiceproxy": (Severity.WARNING, Text("SPICE consoles do not open"))}

CHECK = declare_per_node(
    "hung-daemons",
    Text("hung daemons"),
    DaemonProbe,
    _check,
    *(_SILENT, _SUSPENDED),
    resolved=Text("{unit} on {node} is no longer hung"),
    key="hung",
    parts=("unit",),
    explained_by=lambda parts: [f"web-certificate {parts[0]}"] if parts[1] == "pveproxy" else [],
    # A restart must not resolve the alert before the daemon has answered.
    is_conclusive=lambda probe: not any(map(_is_starting, probe.by_name.values())),
    rollout=InRollout.WAIT,
    traits=FindingTrait.CAUSED_BY_SHUTDOWN | FindingTrait.IMPACT_REDUNDANCY,
    rollout_for={_SUSPENDED.code: InRollout.HALT},
    without_alert=(_STARTING.code,),
)
