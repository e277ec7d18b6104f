"""The faults of a guest that the demo's page can switch."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.output.files import guests


def _faults_of(state: ClusterState, vmid: int) -> dict[str, bool]:
    return {
        "hung": vmid in state.hung_guests,
        "unstartable": any(failing == vmid for failing, _ in state.unstartable),
        "slow": vmid in state.slow_guests,
    }


def list_guests(state: ClusterState) -> Iterator[dict[str, object]]:
    """Yield each guest that any node knows, with its faults."""
    vmids = {vmid for node in state.layout.nodes for vmid, *_ in guests(state, node)}
    for vmid in sorted(vmids):
        name = state.layout.guest(vmid).name
        yield {"vmid": vmid, "name": name, "cluster": state.layout.cluster, "faults": _faults_of(state, vmid)}


def with_fault(state: ClusterState, vmid: int, name: str, *, is_on: bool) -> ClusterState:
    """Switch a fault. Raise `ValueError` for an unknown one."""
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
    raise ValueError(f"no guest fault {name!r}. Faults: {', '.join(_faults_of(state, vmid))}")
