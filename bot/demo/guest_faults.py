"""The faults of a guest that the demo's page can switch."""

from collections.abc import Iterator
from dataclasses import replace

from bot.demo.cluster.handlers import ha
from bot.demo.cluster.handlers.processes import running_guests
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.backup_task import VzdumpTask
from bot.demo.cluster.model.guest_starts import start_guest, unpause
from bot.demo.cluster.model.guests import NFS
from bot.demo.cluster.model.state import ClusterState, Power
from bot.demo.cluster.output.files import guests


def _faults_of(state: ClusterState, vmid: int) -> dict[str, bool]:
    faults = {
        "hung": vmid in state.hung_guests,
        "unstartable": any(failing == vmid for failing, _ in state.unstartable),
        "slow": vmid in state.slow_guests,
        "down": _find_host(state, vmid) is None,
    }
    if state.layout.guest(vmid).kind == "qemu":
        faults["frozen"] = vmid in state.unthawed_guests
        faults["paused"] = vmid in dict(state.paused_guests)
        faults["edited"] = sum(edit[0] == vmid for edit in state.hand_edits) % 2 == 1  # every other edit undoes one
    return faults


def list_guests(state: ClusterState) -> Iterator[dict[str, object]]:
    """Yield each guest that any node knows, with its faults."""
    vmids = {vmid for node in state.layout.nodes for vmid, *_ in guests(state, node)}
    for vmid in sorted(vmids):
        name = state.layout.guest(vmid).name
        yield {"vmid": vmid, "name": name, "cluster": state.layout.cluster, "faults": _faults_of(state, vmid)}


def with_fault(state: ClusterState, vmid: int, name: str, clock: float, *, is_on: bool) -> ClusterState:
    """Switch a fault. Raise `ValueError` for one that the guest cannot have."""
    faults = _faults_of(state, vmid)
    if name not in faults:
        raise ValueError(f"no guest fault {name!r}. Faults: {', '.join(faults)}")
    switched = {vmid} if is_on else set()
    match name:
        case "hung":
            return replace(state, hung_guests=state.hung_guests - {vmid} | switched)
        case "slow":
            return replace(state, slow_guests=state.slow_guests - {vmid} | switched)
        case "unstartable":
            everywhere = {(vmid, node) for node in state.layout.nodes}
            pairs = state.unstartable | everywhere if is_on else state.unstartable - everywhere
            return replace(state, unstartable=pairs)
        case "edited":
            return state if is_on == faults[name] else _edit_by_hand(state, vmid, clock)
    return _with_process_fault(state, vmid, name, clock, is_on=is_on)


def _with_process_fault(state: ClusterState, vmid: int, name: str, clock: float, *, is_on: bool) -> ClusterState:
    match name:
        case "paused":
            return pause_guest(state, vmid, clock) if is_on else unpause(state, {vmid})
        case "down":
            return kill_guest(state, vmid, clock) if is_on else _start_by_hand(state, vmid, clock)
    return fail_thaw(state, vmid, clock) if is_on else replace(state, unthawed_guests=state.unthawed_guests - {vmid})


def kill_guest(state: ClusterState, vmid: int, clock: float) -> ClusterState:
    """End a guest's process without a task. HA starts its resources again."""
    node = _find_host(state, vmid)
    if node is None:
        return state
    state = pmxcfs.write(state, node, power=state.pve_of(node).power_with({vmid: False}))
    state = replace(unpause(state, {vmid}), unthawed_guests=state.unthawed_guests - {vmid})
    if not state.is_quorate(node) or state.pve_of(node).ha.disarm:
        return state
    return ha.start_service(state, node, f"{ha.KINDS[state.layout.guest(vmid).kind]}:{vmid}", clock)


def pause_guest(state: ClusterState, vmid: int, _clock: float) -> ClusterState:
    """Pause a VM without a task, as `stop` in its monitor does. Raise `ValueError` if the VM does not run."""
    if _find_host(state, vmid) is None:
        raise ValueError(f"guest {vmid} does not run")
    return replace(state, paused_guests=(*unpause(state, {vmid}).paused_guests, (vmid, "paused")))


def fail_thaw(state: ClusterState, vmid: int, clock: float) -> ClusterState:
    """Add a backup that has left the VM's file systems frozen. Raise `ValueError` if the VM does not run."""
    node = _find_host(state, vmid)
    if node is None:
        raise ValueError(f"guest {vmid} does not run")
    task = VzdumpTask(node, NFS, (vmid,), int(clock), len(state.backup_tasks), percent=100, fails_thaw=True)
    return replace(state, backup_tasks=(*state.backup_tasks, task), unthawed_guests=state.unthawed_guests | {vmid})


def _start_by_hand(state: ClusterState, vmid: int, clock: float) -> ClusterState:
    if _find_host(state, vmid):
        return state
    node = _find_owner(state, vmid, clock)
    error, state = start_guest(state, vmid, node, clock)
    return state if error else replace(state, hand_starts=(*state.hand_starts, (vmid, node, int(clock))))


def _edit_by_hand(state: ClusterState, vmid: int, clock: float) -> ClusterState:
    return replace(state, hand_edits=(*state.hand_edits, (vmid, _find_owner(state, vmid, clock), int(clock))))


def _find_owner(state: ClusterState, vmid: int, clock: float) -> str:
    for node in state.layout.nodes:
        if state.can_write(node, clock) and any(guest[:2] == (vmid, node) for guest in guests(state, node)):
            return node
    raise ValueError(f"the node of guest {vmid} is off or has no quorum")


def _find_host(state: ClusterState, vmid: int) -> str | None:
    nodes = (node for node in state.layout.nodes if state.power_of(node) is Power.ON)
    return next((node for node in nodes if vmid in running_guests(state, node)), None)
