"""Scenarios with running VMs on Ceph. The audits count their boots, and look for flags that stayed behind."""

import time

from tests.acceptance import ceph
from tests.acceptance.hosts import Node
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import HA_VM, PLAIN_VM, Stage, Testbed
from tests.acceptance.vm_scenarios import expect_vms_on
from tests.demo.request_cards import until

_HA_RECOVERY_TIMEOUT_S = 420


def _ceph_reboot(bed: Testbed) -> None:
    first, _, home = bed.nodes
    osd = ceph.find_osd(home)
    bed.team.wait_until_allowed(f"reboot {home}")
    home.planned_boots += 1
    bed.team.change(f"reboot {home}")
    expect_vms_on(bed, home)
    down_epoch = _read_osd(first, osd)["down_at"]
    assert "noout" in _read_osd(first, osd, down_epoch)["state"], f"osd.{osd} went down without noout"


def _ceph_osd_down(bed: Testbed) -> None:
    first, node, home = bed.nodes
    osd = ceph.find_osd(node)
    ceph.prevent_osd_start(node)
    stopped_at = time.time()
    node.run(f"ceph osd set noout; systemctl stop ceph-osd@{osd}")
    first.wait_for("ceph health detail | grep -q PG_DEGRADED")
    _expect_osd_warning("`status`", bed.team.ask("status"), osd, node)
    bed.team.expect_refusal(f"reboot {home}", "Ceph")
    _expect_osd_warning("the alert", bed.team.read_alert(f"osd.{osd}", stopped_at), osd, node)

    node.planned_boots += 1
    bed.team.change(f"reboot {node}")
    assert not _read_osd(first, osd)["up"], f"osd.{osd} has started"
    _expect_osd_warning("the result of `reboot`", bed.team.last_result, osd, node)
    assert "noout" in ceph.query(first, "osd dump")["flags_set"], "the bot has cleared the administrator's noout"
    ceph.repair_osd(node)
    first.run("ceph osd unset noout")


def _ceph_osd_lost(bed: Testbed) -> None:
    first, node, _ = bed.nodes
    osd = ceph.find_osd(node)
    ceph.prevent_osd_start(node)
    bed.team.wait_until_allowed(f"reboot {node}")
    node.planned_boots += 1
    bed.team.stop_change_at(f"reboot {node}", f"not up: osd.{osd}")
    bed.team.change(f"return {node}")
    assert not _read_osd(first, osd)["up"], f"osd.{osd} has started"
    _expect_osd_warning("the result of `return`", bed.team.last_result, osd, node)
    ceph.repair_osd(node)


def _ceph_recovery(bed: Testbed) -> None:
    *survivors, dead = bed.nodes
    died = time.time()
    dead.cut_power()
    bed.team.change_by_button(f"recover {dead}", since=died)
    assert not bed.vms[PLAIN_VM].running_on(survivors), f"VM {PLAIN_VM} has started, although it lacks `onboot`"
    result = bed.team.last_result
    assert result.startswith("⚠️"), f"`recover` does not warn that VM {PLAIN_VM} is off\n{result}"
    bed.team.change_by_button(f"guest start {PLAIN_VM}", since=died)
    failure = f"HA did not recover VM {HA_VM}"
    until(lambda: bed.vms[HA_VM].running_on(survivors) or None, lambda: failure, _HA_RECOVERY_TIMEOUT_S)
    for vm in bed.vms.values():
        vm.planned_boots += 1
        vm.wait_for_write(survivors[0])  # the dead node's RBD lock must be broken

    bed.return_dead_node(dead, since=died)
    expect_vms_on(bed, dead)
    ceph.wait_until_clean(dead)


def _read_osd(node: Node, osd: int, epoch: int | None = None) -> dict:
    osd_map = ceph.query(node, "osd dump" if epoch is None else f"osd dump {epoch}")
    return next(entry for entry in osd_map["osds"] if entry["osd"] == osd)


def _expect_osd_warning(subject: str, text: str, osd: int, node: Node) -> None:
    assert text.startswith(("⚠️", "⛔")), f"{subject} does not warn while osd.{osd} is down\n{text}"
    is_named = any(f"osd.{osd}" in line and node.name in line for line in text.splitlines())
    assert is_named, f"{subject} does not name osd.{osd} with {node}\n{text}"


_NEEDS = ("vms", "ceph_disk")
SCENARIOS = (
    Scenario(_ceph_reboot, Stage.VMS, "`reboot` of the node with the VMs, under noout", _NEEDS),
    Scenario(_ceph_osd_down, Stage.VMS, "An OSD down under noout: `status`, the alert, `reboot` of its node", _NEEDS),
    Scenario(_ceph_osd_lost, Stage.VMS, "An OSD that does not survive `reboot`: Stop, then `return` warns", _NEEDS),
    Scenario(_ceph_recovery, Stage.VMS, "A dead node's buttons, with VMs on Ceph", (*_NEEDS, "power")),
)
