"""Scenarios that follow the bot's buttons from a frozen node's alert to a normal cluster."""

import json
import shlex
import time

from tests.acceptance.cleanup import REPLICATED_CT, SAVED_DISK, SHARED_STORAGE
from tests.acceptance.hosts import Node, on_each
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import SHARED_CT, Stage, Testbed

_DISK = f"subvol-{REPLICATED_CT}-disk-0"


def _one_frozen(bed: Testbed) -> None:
    survivor, home, _ = bed.nodes
    job = _add_guests(bed, shared_home=home)
    frozen_at = _freeze(bed, [home])

    bed.team.change_by_button(f"recover {home} --fence --disable-replication", since=frozen_at)
    bed.write_marker(survivor, "after-recovery")
    _expect_warning(bed, job)

    home.planned_boots += 1
    form = bed.team.change_by_button(f"return {home}", since=frozen_at)
    assert f"{REPLICATED_CT} CT{REPLICATED_CT}" in form, f"the approver does not see who loses data\n{form}"
    _expect_normal(bed, job, shared_home=home, since=frozen_at)
    _remove_guests(bed, shared_home=home)


def _two_frozen(bed: Testbed) -> None:
    survivor, home, third = bed.nodes
    job = _add_guests(bed, shared_home=third)
    frozen_at = _freeze(bed, [home, third])

    bed.team.change("expected 1 --fence")
    bed.team.change_by_button(f"recover {home} --disable-replication", since=frozen_at)
    bed.team.change_by_button(f"recover {third}", since=frozen_at)
    bed.write_marker(survivor, "after-recovery")

    home.planned_boots += 1
    bed.team.change_by_button(f"return {home} --keep-disks", since=frozen_at)
    third.planned_boots += 1
    bed.team.change_by_button(f"return {third}", since=frozen_at)
    _expect_warning(bed, job)

    copy = _save_disk(bed, home)
    bed.team.change_by_button(f"return {home}", since=frozen_at)
    _expect_normal(bed, job, shared_home=third, since=frozen_at)
    home.run(f'test -e "$(zfs get -Ho value mountpoint {copy})/before-recovery"; zfs destroy -r {copy}')
    _remove_guests(bed, shared_home=third)


def _add_guests(bed: Testbed, shared_home: Node) -> str:
    """Put the replicated container on the second node, with a write that its replica lacks. Return its job."""
    survivor, home, _ = bed.nodes
    bed.add_shared_storage()
    bed.create_container(shared_home, SHARED_CT, SHARED_STORAGE)
    job = bed.create_replicated_container(home, survivor)
    bed.write_marker(home, "before-recovery")
    return job


def _freeze(bed: Testbed, nodes: list[Node]) -> float:
    """Return the Unix time of the freeze, once it has caused an alert."""
    on_each(nodes, lambda node: node.run("sync"))  # keep the journal, from which the boots are counted
    frozen_at = time.time()
    on_each(nodes, Node.freeze)
    bed.team.wait_for_alert(nodes[0].name, since=frozen_at)
    bed.progress(f"the alert came {time.time() - frozen_at:.0f} s after the freeze")
    return frozen_at


def _save_disk(bed: Testbed, node: Node) -> str:
    """Follow docs/runbooks/save-newer-data.md, and return the dataset of the copy."""
    pool = shlex.quote(bed.inventory.zfs_pool)
    snapshot = f"{pool}/{_DISK}@rescue"
    node.run(f"zfs snapshot {snapshot}; zfs send {snapshot} | zfs receive {pool}/{SAVED_DISK}; zfs destroy {snapshot}")
    return f"{pool}/{SAVED_DISK}"


def _expect_warning(bed: Testbed, job: str) -> None:
    status = bed.team.ask("status")
    assert status.startswith(("⚠️", "⛔")), f"`status` does not warn\n{status}"
    assert job in status, f"`status` does not name the disabled job\n{status}"


def _expect_normal(bed: Testbed, job: str, shared_home: Node, since: float) -> None:
    """Check all but the votes, which the audits cover."""
    survivor, home, _ = bed.nodes
    for vmid, node in ((REPLICATED_CT, home), (SHARED_CT, shared_home)):
        assert bed.nodes_running(vmid) == [node], f"container {vmid} does not run on {node} alone"
    home.run(f"pct exec {REPLICATED_CT} -- sh -ec 'test -e /after-recovery; test ! -e /before-recovery'")

    state = json.loads(home.run(f"pvesh get /nodes/{home}/replication/{job}/status --output-format json"))
    assert not state.get("disable"), f"job {job} is still disabled"
    assert (state["target"], state["fail_count"]) == (survivor.name, 0), f"job {job} does not replicate: {state}"
    assert state["last_sync"] > since, f"job {job} has not synced"

    status = bed.team.ask("status")
    assert job not in status, f"`status` still names the job\n{status}"
    bed.team.wait_for_resolution([home.name, shared_home.name], since)


def _remove_guests(bed: Testbed, shared_home: Node) -> None:
    bed.destroy_replicated_container(bed.nodes[1])
    bed.destroy_container(shared_home, SHARED_CT)


_NEEDS = ("power", "freeze", "bmc", "zfs_pool")
SCENARIOS = (
    Scenario(_one_frozen, Stage.CLUSTER, "From a frozen node's alert to a normal cluster with two buttons", _NEEDS),
    Scenario(
        _two_frozen,
        Stage.CLUSTER,
        "Two frozen nodes, with one typed command; `return --keep-disks` and saving the newer data",
        _NEEDS,
    ),
)
