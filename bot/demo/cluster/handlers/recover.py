"""Simulate the reads, probes and scripts of `recover`."""

import re
from collections.abc import Iterator
from dataclasses import replace
from hashlib import sha256
from pathlib import PurePosixPath

from bot.actions.recover import scripts
from bot.cluster.changes import absence
from bot.cluster.changes.absence import PORTS
from bot.cluster.pve import recovery_state
from bot.demo.cluster.handlers.disk import FOLDERS
from bot.demo.cluster.handlers.etc_pve import ROOT
from bot.demo.cluster.handlers.guests.power import POWER_S
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.model import networks, pmxcfs
from bot.demo.cluster.model.guest_starts import start_guest, stop_guests
from bot.demo.cluster.model.layout import MANAGEMENT
from bot.demo.cluster.model.restores import leave_volume
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.output.files import guest_config, guests
from bot.demo.cluster.program import Invocation, ProcessOutput, Program, Scripts, single_stage

_CONNECT = ("bash", "-c", absence.CONNECT)


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    if argv[:4] == recovery_state.RecoveryState.argv("")[:4]:
        return ProcessOutput("".join(_state_lines(host, argv[4])))
    if argv[:3] == _CONNECT:
        is_up = networks.latency_ms(host.now, host.node, argv[3]) is not None
        return ProcessOutput("connected\n") if is_up else ProcessOutput(exit=124)
    return None


def _state_lines(host: HostContext, dead: str) -> Iterator[str]:
    noted = set()
    for path, text in host.now.pve_of(host.node).files:
        if match := re.fullmatch(rf"nodes/{dead}/recover-(\d+)\.start", path):
            noted.add(int(match[1]))
            yield f"start {match[1]} {text}"
    for id_, node, kind, _ in guests(host.now, host.node):
        if node == dead or id_ in noted:
            digest = sha256(guest_config(host.now, host.node, id_).encode()).hexdigest()
            yield f"{digest}  {node}/{FOLDERS[kind]}/{id_}.conf\n"


def _guard_commands(host: HostContext) -> Iterator[Argv]:
    layout = host.now.layout
    addresses = (layout.address(node, cable) for node in layout.nodes for cable in range(MANAGEMENT, layout.links))
    return ((*_CONNECT, address, str(port)) for address in addresses for port in PORTS)


def _with_note(state: ClusterState, node: str, path: str, text: str) -> tuple[tuple[str, str], ...]:
    """Return the files with this note written or, without a text, removed."""
    name = path.removeprefix(f"{ROOT}/")
    others = [file for file in state.pve_of(node).files if file[0] != name]
    return tuple(sorted([*others, (name, f"{text}\n")] if text else others))


def _rename(source: str, home: str, note: str = "", pending: str = "") -> Program:
    id_ = int(PurePosixPath(source).stem)

    def effect(state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        if not state.can_write(node, clock):
            return ProcessOutput("", "mv: cannot move: Permission denied\n", 1), state
        pve = state.pve_of(node)
        homes, files = tuple(sorted((dict(pve.homes) | {id_: home}).items())), _with_note(state, node, note, pending)
        moved = pmxcfs.write(stop_guests(state, [id_], node), node, homes=homes, files=files)
        return ProcessOutput(), replace(moved, changes=state.changes)

    return single_stage(effect)


def _move(invocation: Invocation) -> Program:
    source, target, note, pending = invocation.words
    return _rename(source, PurePosixPath(target).parts[-3], note, pending)


def _move_without_disks(invocation: Invocation) -> Program:
    """Leave the config as it is, since a simulated guest has only one disk."""
    source, target, note, home, _volumes = invocation.words

    def effect(state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        digest = sha256(guest_config(state, node, int(PurePosixPath(source).stem)).encode()).hexdigest()
        (stage,) = _rename(source, PurePosixPath(target).parts[-3], note, home and f"{home} {digest}").stages
        return stage.effect(state, node, clock)

    return single_stage(effect)


def _start(invocation: Invocation) -> Program:
    _tool, id_, note, pending, _up_s, unlock = invocation.words

    def effect(state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        pve = state.pve_of(node)
        locks = tuple(lock for lock in pve.locks if not (unlock and lock[0] == int(id_)))
        error, started = start_guest(state, int(id_), node, clock)
        files = _with_note(state, node, note, f"{pending} {error}" if error else "")
        started = pmxcfs.write(started, node, locks=locks, files=files)
        if error:
            return ProcessOutput(f"{error}\n", f"ERROR: guest {id_} did not start\n"), started
        return ProcessOutput(f"pve-cluster-bot: guest {id_} is running\n"), replace(started, changes=state.changes)

    return single_stage(effect, POWER_S)


def _abandon(invocation: Invocation) -> Program:
    source, target = invocation.words
    vmid = int(PurePosixPath(source).stem)

    def effect(state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        (stage,) = _rename(source, "", target, guest_config(state, node, vmid).rstrip()).stages
        output, changed = stage.effect(state, node, clock)
        if output.exit:
            return output, state
        snapshots = tuple(snapshot for snapshot in state.pve_of(node).snapshots if snapshot.vmid != vmid)
        changed = pmxcfs.write(changed, node, snapshots=snapshots)
        return output, leave_volume(changed, vmid, PurePosixPath(target).parts[-3])

    return single_stage(effect)


SCRIPTS: Scripts = {
    scripts.MOVE_NAME: _move,
    scripts.DETACH_NAME: _move_without_disks,
    scripts.START_NAME: _start,
    scripts.ABANDON_NAME: _abandon,
}
HANDLER = ReadHandler(_answer, guarded=_guard_commands)
