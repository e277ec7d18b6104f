"""List a task while a command works on a guest. The names are from recordings of Proxmox VE 9.2."""

from dataclasses import replace

from bot.demo.cluster.model.guest_task import GuestTask
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.program import Effect, ProcessOutput, ProgramExitError

_TYPES = {
    "snapshot": {"qemu": "qmsnapshot", "lxc": "vzsnapshot"},
    "snapshot-delete": {"qemu": "qmdelsnapshot", "lxc": "vzdelsnapshot"},
    "rollback": {"qemu": "qmrollback", "lxc": "vzrollback"},
    "migrate": {"qemu": "qmigrate", "lxc": "vzmigrate"},
    "create": {"qemu": "qmrestore", "lxc": "vzrestore"},
}


def begin_task(state: ClusterState, node: str, vmid: int, lock: str, clock: float) -> ClusterState:
    """Start the task that holds this kind of lock."""
    task = GuestTask(node, _TYPES[lock][state.layout.guest(vmid).kind], vmid, int(clock))
    return replace(state, guest_tasks=(*state.guest_tasks, task))


def end_tasks(state: ClusterState, vmid: int) -> ClusterState:
    return replace(state, guest_tasks=tuple(task for task in state.guest_tasks if task.vmid != vmid))


def ending_task(vmid: int, effect: Effect) -> Effect:
    """Return an effect that also ends the guest's task, whether it succeeds or not."""

    def apply(state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        state = end_tasks(state, vmid)
        try:
            return effect(state, node, clock)
        except ProgramExitError as failure:
            raise ProgramExitError(failure.said, failure.now or state) from failure

    return apply
