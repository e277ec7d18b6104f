"""Scenarios with running VMs, one under HA and one outside it. The audits count their boots."""

import time

from tests.acceptance import apt_repository
from tests.acceptance.audits import check_vm
from tests.acceptance.cleanup import SHARED_STORAGE
from tests.acceptance.hosts import Node
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import HA_VM, PLAIN_VM, Stage, Testbed
from tests.acceptance.vms import Vm, create_vm

_SHARED_VM = 99909


def _expect_vm_on(bed: Testbed, vm: Vm, node: Node) -> None:
    running = vm.running_on(bed.nodes)
    assert running == [node], f"{vm} runs on {running} instead of {node}"


def expect_vms_on(bed: Testbed, node: Node) -> None:
    for vm in bed.vms.values():
        _expect_vm_on(bed, vm, node)


def _live_migration(bed: Testbed) -> None:
    _, other, home = bed.nodes
    for target in (other, home):
        bed.team.change(f"guest migrate {HA_VM} {target}")
        _expect_vm_on(bed, bed.vms[HA_VM], target)

    bed.add_shared_storage()  # the other VMs may be on Ceph
    vm = create_vm(home, _SHARED_VM, SHARED_STORAGE)
    bed.team.wait_until_allowed(f"guest migrate {vm.vmid} {other}")  # pvestatd has yet to report the VM
    bed.team.change(f"guest migrate {vm.vmid} {other}")
    _expect_vm_on(bed, vm, other)
    violations = list(check_vm(vm, bed.nodes))
    assert not violations, "; ".join(violations)
    other.run(f"qm shutdown {vm.vmid}; qm destroy {vm.vmid}")


def _guest_lists(bed: Testbed) -> None:
    _, other, home = bed.nodes
    both = f"{PLAIN_VM},{HA_VM}"
    started = time.time()
    bed.team.change_alone(f"guest migrate {both} {other}")
    expect_vms_on(bed, other)

    bed.team.change(f"guest shutdown {PLAIN_VM}, {HA_VM}")
    for vm in bed.vms.values():
        assert not vm.running_on(bed.nodes), f"{vm} still runs"
    bed.team.change_alone(f"guest start {both}")
    _count_boots(bed, other)
    bed.team.change(f"guest reboot {both}")
    _count_boots(bed, other)

    other.run(f"qm set {PLAIN_VM} --name listed; qm migrate {PLAIN_VM} {bed.nodes[0]} --online")
    bed.team.wait_until_allowed(f"guest migrate {both} {home}")
    bed.team.change_alone(f"guest migrate {HA_VM},listed {home}")
    expect_vms_on(bed, home)
    bed.team.expect_reply(f"history {PLAIN_VM}", "Migrate", "Shut down", "Start", "Reboot")
    bed.team.expect_no_alert_about([str(PLAIN_VM), str(HA_VM)], since=started)


def _count_boots(bed: Testbed, node: Node) -> None:
    for vm in bed.vms.values():
        vm.planned_boots += 1
        assert vm.wait_for_write(node).boots == vm.planned_boots, f"{vm} did not boot exactly once"


def _just_started(bed: Testbed) -> None:
    _, other, home = bed.nodes
    vm = bed.vms[PLAIN_VM]
    home.run(f"qm shutdown {vm.vmid}; qm migrate {vm.vmid} {other}")
    _await_published(other, vm, "stopped")
    other.run("systemctl kill --signal STOP pvestatd")
    try:
        other.run(f"qm start {vm.vmid}")
        vm.planned_boots += 1
        with bed.team.pending_change(f"return {home} --guests {vm.vmid}"):
            _await_published(other, vm, "stopped")
            other.run("systemctl kill --signal CONT pvestatd")
            _await_published(other, vm, "running")
    finally:
        other.run("systemctl kill --signal CONT pvestatd")
    expect_vms_on(bed, home)


def _await_published(node: Node, vm: Vm, status: str) -> None:
    node.wait_for(f"grep -aq '/{vm.vmid}:[^:]*:[^:]*:{status}:' /etc/pve/.rrd")


def _update(bed: Testbed) -> None:
    home = bed.nodes[2]
    apt_repository.create(home)
    bed.team.change_alone(f"updates refresh --node {home}")
    reply = bed.team.ask(f"updates --node {home}")
    assert apt_repository.PACKAGE in reply, f"`updates` does not list the package\n{reply}"

    invocations = _read_invocations(home)
    started = home.run("date +%s")
    bed.team.change(f"update {home} --no-reboot")
    assert home.run(f"dpkg-query -W {apt_repository.PACKAGE}").split()[1] == "2", "the package was not upgraded"
    assert invocations.isdisjoint(_read_invocations(home)), "the package did not restart every service"
    journal = home.run(f"journalctl --since @{started}")
    for vmid in (PLAIN_VM, HA_VM):
        assert f":qmigrate:{vmid}:" in journal, f"VM {vmid} did not leave {home} meanwhile"
    expect_vms_on(bed, home)
    apt_repository.remove(home)


def _read_invocations(node: Node) -> set[str]:
    return set(node.run(f"systemctl show --value -p InvocationID {' '.join(apt_repository.RESTARTED_UNITS)}").split())


SCENARIOS = (
    Scenario(_live_migration, Stage.VMS, "`guest migrate` of running VMs, in and outside HA", needs=("vms",)),
    Scenario(
        _guest_lists,
        Stage.VMS,
        "Two VMs in one request: `guest migrate` and `start` by one person, `shutdown` and `reboot`",
        needs=("vms",),
    ),
    Scenario(_just_started, Stage.VMS, "`return` of a VM that pvestatd still reports as stopped", needs=("vms",)),
    Scenario(
        _update,
        Stage.VMS,
        "`updates refresh`; `update` with a package that restarts the cluster's services, with HA armed",
        needs=("vms", "test_repository"),
    ),
)
