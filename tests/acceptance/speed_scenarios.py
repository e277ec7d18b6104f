"""Time the bot against the same command by hand. A time depends on the machine, so it never fails a scenario."""

import time
from statistics import median

from tests.acceptance.cleanup import SHARED_STORAGE
from tests.acceptance.hosts import Node
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import PLAIN_CT, PLAIN_VM, Stage, Testbed
from tests.acceptance.vms import create_vm

_TARGET_RATIO = 2.5
_TURNS = 5
_CLEANUP_S = 5  # Proxmox runs a Perl program of its own after a guest has stopped


def _start_time(bed: Testbed) -> str:
    node = bed.nodes[2]
    bed.add_shared_storage()
    create_vm(node, PLAIN_VM, SHARED_STORAGE)
    vm_figures = _compare_starts(bed, node, "qm", PLAIN_VM)
    node.run(f"qm stop {PLAIN_VM}; qm destroy {PLAIN_VM}")

    bed.create_container(node, PLAIN_CT, SHARED_STORAGE)
    container_figures = _compare_starts(bed, node, "pct", PLAIN_CT)
    bed.destroy_container(node, PLAIN_CT)
    return f"VM {vm_figures}; container {container_figures}; target {_TARGET_RATIO}×"


def _compare_starts(bed: Testbed, node: Node, tool: str, vmid: int) -> str:
    by_bot = []
    by_hand = []
    for _ in range(_TURNS):
        _stop(node, tool, vmid)
        by_bot.append(bed.team.time_change_alone(f"guest start {vmid}"))
        _stop(node, tool, vmid)
        by_hand.append(_time_on_node(node, f"{tool} start {vmid}"))
        bed.progress(f"the bot took {by_bot[-1]:.1f} s, and `{tool} start` {by_hand[-1]:.1f} s")
    ratio = median(by_bot) / median(by_hand)
    verdict = "" if ratio <= _TARGET_RATIO else ", over the target"
    return f"{ratio:.2f}× ({median(by_bot):.1f} s against {median(by_hand):.1f} s{verdict})"


def _stop(node: Node, tool: str, vmid: int) -> None:
    assert node.run(f"{tool} status {vmid}") == "status: running", f"guest {vmid} was not started"
    node.run(f"{tool} stop {vmid}")
    time.sleep(_CLEANUP_S)


def _time_on_node(node: Node, command: str) -> float:
    """Leave out the SSH login, as for an administrator who already has a shell."""
    started, ended = node.run(f"date +%s.%N; {command} >&2; date +%s.%N").split()
    return float(ended) - float(started)


SCENARIOS = (
    Scenario(_start_time, Stage.CLUSTER, "`guest start` against `qm start` and `pct start`, by turns", needs=("vms",)),
)
