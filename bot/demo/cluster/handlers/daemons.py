"""Simulate `daemon`, and the probe, processes and journals of the daemons."""

from dataclasses import replace

from bot.cluster.host.bystanders import Bystanders
from bot.cluster.host.cluster_units import STARTABLE, StrayFiles
from bot.cluster.host.daemon_probe import PORTS, PROBED, DaemonProbe
from bot.cluster.host.logs.daemon_log import DaemonLog
from bot.cluster.host.logs.daemon_starts import DaemonStarts
from bot.cluster.host.services import PMXCFS
from bot.demo.cluster.handlers import etc_pve, ha
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.model.state import ClusterState, Service
from bot.demo.cluster.program import Invocation, ProcessOutput, Program, Scripts, no_effect, single_stage


def _restart(invocation: Invocation) -> Program:
    def start(state: ClusterState, node: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
        stopped = frozenset(entry for entry in state.stopped if entry != (node, invocation.words[0]))
        return ProcessOutput(), replace(state, stopped=stopped)

    return single_stage(start, takes_s=12)


def _start(invocation: Invocation) -> Program:
    _mode, *units = invocation.words

    def start(state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        had_lrm = state.has_lrm(node)
        state = replace(state, stopped=state.stopped - {(node, unit) for unit in units})
        if PMXCFS in units:
            state = replace(state, hung_pmxcfs=state.hung_pmxcfs - {node})
        if Service.QDEVICE in units:
            state = state.with_service(node, Service.QDEVICE, runs=True)
            state = replace(state, failed_daemons=state.failed_daemons - {node})
        if not had_lrm and state.is_quorate(node) and not state.pve_of(node).ha.disarm:
            for sid in [sid for sid, (place, _) in ha.services(state, node).items() if place == node]:
                state = ha.start_service(state, node, sid, clock)
        return ProcessOutput("".join(f"{unit} is running\n" for unit in units)), state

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
    if argv and argv == Bystanders.argv(argv[-1]):
        return ProcessOutput(f"0    1400       1 {'pmxcfs' if argv[-1] == PMXCFS else argv[-1]}\n")
    is_empty = argv in {StrayFiles.ARGV, DaemonStarts.ARGV} or argv in map(DaemonLog.argv, STARTABLE)
    return ProcessOutput() if is_empty else None


SCRIPTS: Scripts = {
    "daemon-restart": _restart,
    "daemon-start": _start,
    "daemon-spare": lambda _invocation: single_stage(no_effect),
}
HANDLER = ReadHandler(_answer)
