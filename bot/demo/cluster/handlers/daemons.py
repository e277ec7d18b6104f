"""Simulate `daemon restart`, and the probe and the journals of the daemons that it restarts."""

from __future__ import annotations

from dataclasses import replace

from bot.cluster.host.daemon_log import DaemonLog
from bot.cluster.host.daemon_probe import PORTS, PROBED, DaemonProbe
from bot.cluster.host.services import RESTARTABLE
from bot.demo.cluster.handlers import etc_pve
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.program import Invocation, ProcessOutput, Program, Scripts, single_stage


def _restart(invocation: Invocation) -> Program:
    def start(state: ClusterState, node: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
        stopped = frozenset(entry for entry in state.stopped if entry != (node, invocation.words[0]))
        return ProcessOutput(), replace(state, stopped=stopped)

    return single_stage(start, takes_s=12)


def _probe(host: HostContext) -> ProcessOutput:
    running = [unit for unit in PROBED if (host.node, unit) not in host.now.stopped]
    processes = [f"      1 Ss     86400 {unit}\n" for unit in running]
    silent = () if etc_pve.can_load_certificate(host, host.node) else ("pveproxy",)
    ports = [f"port {PORTS[unit]} {124 if unit in silent else 0}\n" for unit in running if unit in PORTS]
    return ProcessOutput("".join([*processes, *ports]))


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    if argv == DaemonProbe.ARGV:
        return _probe(host)
    return ProcessOutput() if argv in map(DaemonLog.argv, RESTARTABLE) else None


SCRIPTS: Scripts = {"daemon-restart": _restart}
HANDLER = ReadHandler(_answer)
