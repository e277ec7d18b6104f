"""Start or stop a simulated guest. On a node that `ClusterState.unstartable` names for it, its hook script fails."""

from collections.abc import Container, Iterable
from dataclasses import replace

from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.state import ClusterState

# As recorded on pve-container 6.1.10.
_HOOK_ERROR = (
    "hookscript error for {vmid} on pre-start: command '/var/lib/vz/snippets/hook.sh {vmid} pre-start' failed: "
    "exit code 1"
)


def lacks_disk(state: ClusterState, vmid: int, node: str) -> bool:
    copies = state.disks.writes_of(vmid)
    return bool(copies and node not in copies) or state.layout.guest(vmid).volume in state.missing_volumes


def run_start_task(state: ClusterState, vmid: int, node: str, clock: float) -> tuple[str, ClusterState]:
    """Return the task's error, or "". A guest's tasks are logged from its first failure on."""
    error = _HOOK_ERROR.format(vmid=vmid) if (vmid, node) in state.unstartable else ""
    volume = state.layout.guest(vmid).volume
    if lacks_disk(state, vmid, node):
        storage, _, disk = volume.partition(":")
        error = f"no such logical volume pve/{disk}" if storage == "local-lvm" else f"volume '{volume}' does not exist"
    if (guest := state.layout.guest(vmid)).is_empty:
        error = f"{'VM' if guest.kind == 'qemu' else 'CT'} is locked (create)"
    if error or any(task[0] == vmid for task in state.start_tasks):
        state = replace(state, start_tasks=(*state.start_tasks, (vmid, node, int(clock), error or "OK")))
    return error, replace(unpause(state, {vmid}), stopped_by_task=state.stopped_by_task - {vmid})


def start_guest(state: ClusterState, vmid: int, node: str, clock: float) -> tuple[str, ClusterState]:
    """Start or restart a guest on `node`. With an error, it is left stopped."""
    error, state = run_start_task(state, vmid, node, clock)
    return error, pmxcfs.write(state, node, power=state.pve_of(node).power_with({vmid: not error}))


def stop_guests(state: ClusterState, vmids: Iterable[int], node: str) -> ClusterState:
    """Stop guests on `node` by a task."""
    power = dict.fromkeys(vmids, False)
    state = replace(unpause(state, power), stopped_by_task=state.stopped_by_task.union(power))
    return pmxcfs.write(state, node, power=state.pve_of(node).power_with(power))


def unpause(state: ClusterState, vmids: Container[int]) -> ClusterState:
    return replace(state, paused_guests=tuple(entry for entry in state.paused_guests if entry[0] not in vmids))
