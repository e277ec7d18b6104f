"""Simulate the reads and steps that only `guest` uses: a guest's own state, its reboot and its unlocking."""

from __future__ import annotations

from bot.actions.guest import scripts
from bot.demo.cluster.handlers import ha
from bot.demo.cluster.handlers.guest_power import POWER_S
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.guest_starts import start_guest
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.output.files import guests
from bot.demo.cluster.program import Invocation, ProcessOutput, Program, Scripts, single_stage


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    match argv:
        case ("sh", "-c", _, scripts.STATE_NAME, _, id_, file):
            return _state(host, int(id_), file)
        case ("sh", "-c", _, scripts.PROCESS_NAME, id_):
            return ProcessOutput("running\n" if _runs(host.now, host.node, int(id_)) else "absent\n")
        case ("sh", "-c", _, scripts.BACKUPS_NAME, _):
            return ProcessOutput()  # simulated backups take no time
    return None


def _runs(state: ClusterState, node: str, vmid: int) -> bool | None:
    """Return whether the guest runs on `node`, or None if it is not there."""
    return next((runs for id_, home, _, runs in guests(state, node) if (id_, home) == (vmid, node)), None)


def _state(host: HostContext, vmid: int, file: str) -> ProcessOutput:
    runs = _runs(host.now, host.node, vmid)
    if runs is None:
        return ProcessOutput("", f"Configuration file '{file.removeprefix('/etc/pve/')}' does not exist\n", 2)
    pid = 100 * vmid + dict(host.now.pve_of(host.node).reboots).get(vmid, 0)
    return ProcessOutput(f"pid: {pid}\nstatus: running\n" if runs else "status: stopped\n")


def _reboot(invocation: Invocation) -> Program:
    vmid = int(invocation.words[1])

    def effect(state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        if not _runs(state, node, vmid):
            return ProcessOutput("", f"guest {vmid} is not running\n", 1), state
        error, state = start_guest(state, vmid, node, clock)
        if error:
            sid = f"{ha.KINDS[state.layout.guest(vmid).kind]}:{vmid}"
            return ProcessOutput("", f"{error}\n", 255), ha.start_service(state, node, sid, clock)
        counts = dict(state.pve_of(node).reboots)
        counts[vmid] = counts.get(vmid, 0) + 1
        rebooted = pmxcfs.write(state, node, reboots=tuple(sorted(counts.items())))
        return ProcessOutput(f"guest {vmid} restarted\n"), rebooted

    return single_stage(effect, 2 * POWER_S)


def _unlock(invocation: Invocation) -> Program:
    vmid = int(invocation.words[1])

    def effect(state: ClusterState, node: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
        locks = tuple(entry for entry in state.pve_of(node).locks if entry[0] != vmid)
        return ProcessOutput(), pmxcfs.write(state, node, locks=locks)

    return single_stage(effect)


SCRIPTS: Scripts = {scripts.REBOOT_NAME: _reboot, scripts.UNLOCK_NAME: _unlock}
HANDLER = ReadHandler(_answer, guarded=lambda _host: [("cat", scripts.ACTIVE_TASKS)])
