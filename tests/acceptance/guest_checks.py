"""What the hosts show of one guest, for the scenarios that start from `Stage.MIXED`."""

import re
from collections.abc import Iterator
from contextlib import contextmanager

from tests.acceptance.hosts import Node, on_each
from tests.acceptance.testbed import Testbed
from tests.acceptance.vms import Vm
from tests.demo.request_cards import until

_BOOT_TIMEOUT_S = 120


def read_config(node: Node, vmid: int) -> str:
    return node.run(f"cat /etc/pve/local/*/{vmid}.conf")


def read_tasks(node: Node, vmid: int, since: str) -> list[str]:
    """Return the types of the guest's tasks that began after the node's Unix time `since`."""
    return re.findall(rf"starting task UPID:(?:[^:]*:){{4}}(\w+):{vmid}:", node.run(f"journalctl --since @{since}"))


def expect_boots(vm: Vm, node: Node, boots: int) -> None:
    """Wait until the VM writes to a disk that has counted so many boots."""
    vm.planned_boots = boots
    until(
        lambda: vm.wait_for_write(node).boots == boots or None,
        lambda: f"the disk of {vm} has counted {vm.read_counters(node).boots} boots instead of {boots}",
        _BOOT_TIMEOUT_S,
    )


def write_container_marker(node: Node, vmid: int, word: str) -> None:
    node.run(f"pct exec {vmid} -- sh -c 'echo {word} >/marker'")


def expect_container_marker(node: Node, vmid: int, word: str) -> None:
    marker = node.run(f"pct exec {vmid} -- cat /marker")
    assert marker == word, f"container {vmid} has the marker “{marker}” instead of “{word}”"


def expect_ha_state(node: Node, sid: str, state: str) -> None:
    """Require the state as the requested one, and wait until HA's manager has reached it."""
    section = node.run(f"sed -n '/^{sid.replace(':', ': ')}$/,/^$/p' /etc/pve/ha/resources.cfg")
    assert section, f"{sid} is no longer an HA resource"
    requested = re.search(r"^\s+state (\w+)", section, re.MULTILINE)
    assert (requested[1] if requested else "started") == state, f"{sid} is not requested to be {state}\n{section}"
    node.wait_for(f"""grep -qE '"{sid}":[{{][^}}]*"state":"{state}"' /etc/pve/ha/manager_status""")


@contextmanager
def without_ha_failure(bed: Testbed, among: list[Node] | None = None) -> Iterator[None]:
    """Require that no start by HA fails meanwhile, and that no resource is in `error`, however briefly.

    The LRM also logs an overruled shutdown as a failed stop. That matters only if it leads to `error`.
    """
    nodes = among or bed.nodes
    started = {node: node.run("date +%s") for node in nodes}
    yield
    journals = on_each(nodes, lambda node: node.run(f"journalctl --since @{started[node]} -t pve-ha-crm -t pve-ha-lrm"))
    failures = re.findall(r".*(?:to 'error'|error state|unable to start service).*", "\n".join(journals))
    assert not failures, f"HA has failed: {failures[0]}"
