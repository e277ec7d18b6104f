"""Simulate the step of `guest restore`, with its progress, its Stop and its clean-up.

Sources: qemu-server 9.2.26, API2/Qemu.pm: create_vm, and QemuServer.pm: restore_vma_archive; pve-container 6.1.30,
API2/LXC.pm: create_vm. A node that dies halfway keeps the locked, empty configuration and the volume.
"""

import re
from dataclasses import replace
from functools import partial

from bot.cluster.operations.restore.isolation import SHARED_OPTION
from bot.cluster.operations.restore.step import COPY, SCRIPT_NAME
from bot.core.probe_arguments import RESTORE_STOPPED_MARK, STOP
from bot.demo.cluster.guest_tasks import begin_task, end_tasks
from bot.demo.cluster.host import Argv
from bot.demo.cluster.model import restores, thin_pools
from bot.demo.cluster.model.backups import Archive, find_archive
from bot.demo.cluster.model.guests import GuestSpec
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.output.files import guests
from bot.demo.cluster.program import PACE, Invocation, ProcessOutput, Program, ProgramExitError, Scripts, Stage

_RESTORE_S = 40
_PERCENTS = (25, 50, 75, 100)
_FAULTS_AT_PERCENT = 50
_NOTHING_LEFT = "nothing of this restore is left\n"
_DAMAGED = "zstd: Decoding error (36) : Data corruption detected"
_FULL = "write error: No space left on device"


class _Restore:
    def __init__(self, invocation: Invocation) -> None:
        kind, vmid, self._volume, self._storage, mode = invocation.words
        self._vmid = int(vmid)
        self._is_vm = kind == "qemu"
        self._is_copy = mode == COPY
        self._reservation: restores.Reservation

    def begin(self, state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        archive = find_archive(state, node, self._volume, clock)
        owner = next((home for vmid, home, _, _ in guests(state, node) if vmid == self._vmid), None)
        word = "VM" if self._is_vm else "CT"
        if not state.can_write(node, clock):
            error = "cluster not ready - no quorum?"
        elif owner:
            error = f"unable to restore {word} {self._vmid} - {word} {self._vmid} already exists on node '{owner}'"
        elif archive is None:
            error = f"volume '{self._volume}' does not exist"
        else:
            guest = replace(self._configure(archive), restored_s=int(clock))
            self._reservation, state = restores.reserve(state, node, guest, archive.image.writes)
            output = ProcessOutput(f"restoring '{self._volume}' to '{self._reservation.guest.volume}'\n")
            return output, begin_task(state, node, self._vmid, restores.LOCK, clock)
        return ProcessOutput(_NOTHING_LEFT, f"ERROR: {error}\n", 1), state

    def _configure(self, archive: Archive) -> GuestSpec:
        saved = archive.image.guest
        guest = replace(saved, id=self._vmid, node="", runs=False, storage=self._storage, archive=archive.volume)
        return _isolate(guest) if self._is_copy else guest

    def is_ready(self, state: ClusterState, _node: str, _clock: float) -> bool:
        return self._is_stopped(state) or not state.slow_guests & {self._vmid, self._reservation.guest.source_id}

    def _is_stopped(self, state: ClusterState) -> bool:
        return all(task.vmid != self._vmid for task in state.guest_tasks)

    def write(self, percent: int, state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        if self._is_stopped(state):
            raise self._fail(state, node, clock, "interrupted by signal", f"{RESTORE_STOPPED_MARK}\n")
        if percent == _FAULTS_AT_PERCENT:
            if self._volume in state.disks.damaged_archives:
                raise self._fail(state, node, clock, _DAMAGED)
            has_fit, state = restores.fill(state, self._reservation)
            if not has_fit:
                raise self._fail(state, node, clock, _FULL)
        if not self._is_vm:
            return ProcessOutput(f"extracted {thin_pools.DATA_SIZE * percent // 100 >> 20} MiB\n"), state
        amount = f"read {thin_pools.DISK_SIZE * percent // 100} bytes, duration {_RESTORE_S * percent // 100} sec"
        return ProcessOutput(f"progress {percent}% ({amount})\n"), state

    def finish(self, state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        if not state.can_write(node, clock):
            raise self._fail(state, node, clock, "unable to write the configuration - Permission denied")
        return ProcessOutput(), restores.complete(end_tasks(state, self._vmid), self._reservation)

    def _fail(self, state: ClusterState, node: str, clock: float, error: str, mark: str = "") -> ProgramExitError:
        state = end_tasks(state, self._vmid)
        if state.can_write(node, clock):
            outcome = _NOTHING_LEFT
            state = restores.clean_up(state, self._reservation)
        else:
            outcome = f"left behind: guest {self._vmid}, incomplete: cluster not ready - no quorum?\n"
        return ProgramExitError(ProcessOutput(outcome + mark, f"ERROR: {error}\n", 1), state)


def _isolate(guest: GuestSpec) -> GuestSpec:
    """Apply the script's own pattern, so that the drills judge it."""
    shared = {line.partition(":")[0] for line in guest.config if re.match(SHARED_OPTION, line)}
    options = [line for line in guest.options if line.partition(":")[0] not in shared]
    options += [f"{line},link_down=1" for line in guest.config if line.startswith("net") and "link_down=1" not in line]
    tags = () if "tags" in shared else guest.tags
    return replace(guest, onboot=guest.onboot and "onboot" not in shared, tags=tags, options=tuple(options))


def _restore(invocation: Invocation) -> Program:
    restore = _Restore(invocation)
    takes_s = _RESTORE_S * PACE / len(_PERCENTS)
    writes = (Stage(partial(restore.write, percent), takes_s, restore.is_ready) for percent in _PERCENTS)
    return Program((Stage(restore.begin), *writes, Stage(restore.finish)))


def stop_if_asked(state: ClusterState, probe: Argv) -> ClusterState:
    """End the task. The step notices that at its next stage."""
    match probe[3:]:
        case (name, _, vmid, _, _, _, word, _) if (name, word) == (SCRIPT_NAME, STOP):
            return end_tasks(state, int(vmid))
    return state


SCRIPTS: Scripts = {SCRIPT_NAME: _restore}
