"""Scenarios with running containers, one under HA and one outside it."""

import json
import time

from tests.acceptance.hosts import Node, on_each
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import HA_CT, PLAIN_CT, Stage, Testbed
from tests.demo.request_cards import until

_HA_RECOVERY_TIMEOUT_S = 420
_SHUTDOWN_S = 120  # from the end of sshd to the power-off, which only a BMC can observe


def expect_guests_on(bed: Testbed, node: Node) -> None:
    for vmid in (PLAIN_CT, HA_CT):
        running = bed.nodes_running(vmid)
        assert running == [node], f"container {vmid} runs on {running} instead of {node}"


def _migrate(bed: Testbed) -> None:
    _, other, home = bed.nodes
    for target in (other, home):
        for vmid in (PLAIN_CT, HA_CT):
            bed.team.change(f"guest migrate {vmid} {target}", "waiting for approval")  # a container restarts
        expect_guests_on(bed, target)


def _maintenance(bed: Testbed) -> None:
    *others, home = bed.nodes
    bed.team.change(f"maintenance enter {home}")
    assert bed.nodes_running(HA_CT, others), f"container {HA_CT} does not run on another node"
    bed.team.change(f"maintenance leave {home}")
    bed.wait_for_ha(home)
    expect_guests_on(bed, home)


def _reboot(bed: Testbed) -> None:
    *others, home = bed.nodes
    bed.team.wait_until_allowed(f"reboot {home}")
    started = home.run("date +%s")
    home.planned_boots += 1
    bed.team.change(f"reboot {home}")
    expect_guests_on(bed, home)
    journals = "".join(node.run(f"journalctl --since @{started}") for node in others)
    for vmid in (PLAIN_CT, HA_CT):
        assert f":vzstart:{vmid}:" in journals, f"container {vmid} did not run on another node meanwhile"


def _rollout(bed: Testbed) -> None:
    for node in bed.nodes:
        node.planned_boots += 1
    bed.team.wait_until_allowed("reboot --all")
    bed.team.change("reboot --all --soak 10s")
    expect_guests_on(bed, bed.nodes[2])


def _poweroff(bed: Testbed) -> None:
    bed.team.change("poweroff --all")
    assert not any(on_each(bed.nodes, Node.responds)), "a node still responds"
    if not bed.inventory.has("bmc"):
        time.sleep(_SHUTDOWN_S)
    for node in bed.nodes:
        if node.bmc:
            node.planned_boots += 1
        else:
            node.power_on()
    bed.team.change("return --all")
    bed.wait_for_ha(bed.nodes[2])
    expect_guests_on(bed, bed.nodes[2])


def _replication(bed: Testbed) -> None:
    source, target, _ = bed.nodes
    job = bed.create_replicated_container(source, target)
    for action in ("disable", "enable"):
        bed.team.change(f"replication {action} {job}")
        settings = json.loads(source.run(f"pvesh get /cluster/replication/{job} --output-format json"))
        assert bool(settings.get("disable")) == (action == "disable"), f"job {job} was not {action}d"
    bed.destroy_replicated_container(source)


def _recovery(bed: Testbed) -> None:
    *survivors, dead = bed.nodes
    died = time.time()
    dead.cut_power()
    bed.team.change_by_button(f"recover {dead}", since=died)
    assert bed.nodes_running(PLAIN_CT, survivors), f"container {PLAIN_CT} was not recovered"
    _wait_for_ha_recovery(bed, survivors)
    bed.return_dead_node(dead, since=died)
    bed.wait_for_ha(dead)
    expect_guests_on(bed, dead)


def _ha_fence(bed: Testbed) -> None:
    *survivors, fenced = bed.nodes
    fenced.cut_power()
    _wait_for_ha_recovery(bed, survivors)
    fenced.power_on()
    fenced.wait_until_ready()
    fence = f"{fenced} was fenced"
    bed.team.wait_until_allowed(f"return {fenced}")
    for line in ("diagnose", f"guest migrate {HA_CT} {fenced} --dry-run"):
        bed.team.expect_reply(line, fence)
    bed.team.change(f"return {fenced}", fence)
    bed.wait_for_ha(fenced)
    expect_guests_on(bed, fenced)


def _wait_for_ha_recovery(bed: Testbed, survivors: list[Node]) -> None:
    failure = f"HA did not recover container {HA_CT}"
    until(lambda: bed.nodes_running(HA_CT, survivors) or None, lambda: failure, _HA_RECOVERY_TIMEOUT_S)


SCENARIOS = (
    Scenario(_replication, Stage.CLUSTER, "`replication disable` and `enable`", needs=("zfs_pool",)),
    Scenario(_migrate, Stage.GUESTS, "`ha add`; `guest migrate`, in and outside HA"),
    Scenario(_maintenance, Stage.GUESTS, "`maintenance enter` and `leave`"),
    Scenario(_reboot, Stage.GUESTS, "`reboot` of the node with the containers"),
    Scenario(_rollout, Stage.GUESTS, "`reboot --all`"),
    Scenario(_poweroff, Stage.GUESTS, "`poweroff --all` and `return --all`", needs=("power",)),
    Scenario(_recovery, Stage.GUESTS, "A dead node's `recover` and `return` buttons, with HA", needs=("power",)),
    Scenario(_ha_fence, Stage.GUESTS, "Cards that send a guest back to a node show its fence", needs=("power",)),
)
