"""Forced stops and resets. The VMs ignore their power button."""

from tests.acceptance.guest_checks import expect_boots, expect_ha_state, without_ha_failure
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import HA_CT, HA_VM, PLAIN_CT, PLAIN_VM, Stage, Testbed

_VMS = (PLAIN_VM, HA_VM)
_SHUTDOWN_TIMEOUT_S = 1800  # so that Proxmox VE does not stop the VMs itself


def _force_off(bed: Testbed) -> None:
    node = bed.nodes[2]
    with without_ha_failure(bed):
        bed.team.change(f"guest shutdown {PLAIN_VM},{HA_VM},{PLAIN_CT},{HA_CT} --force", "Unsaved data")
        for vmid in (PLAIN_CT, HA_CT):
            assert not bed.nodes_running(vmid), f"container {vmid} still runs"
        expect_ha_state(node, f"ct:{HA_CT}", "stopped")
        _expect_stopped_vms(bed)
        node.run(f"ha-manager set ct:{HA_CT} --state started; pct start {PLAIN_CT}")
        _start_vms(bed)

        _begin_shutdowns(bed)
        for vmid in _VMS:
            bed.team.change(f"guest shutdown {vmid} --force")
        _expect_stopped_vms(bed)
        _start_vms(bed)


def _force_reset(bed: Testbed) -> None:
    with without_ha_failure(bed):
        _reset_vms(bed)
        _begin_shutdowns(bed)
        _reset_vms(bed)


def _reset_vms(bed: Testbed) -> None:
    node = bed.nodes[2]
    bed.team.change(f"guest reboot {PLAIN_VM},{HA_VM} --force", "Unsaved data")
    expect_ha_state(node, f"vm:{HA_VM}", "started")
    for vmid in _VMS:
        expect_boots(bed.vms[vmid], node, bed.vms[vmid].planned_boots + 1)
        node.wait_for(f"! {_has_pending_shutdown(vmid)}", 10)


def _begin_shutdowns(bed: Testbed) -> None:
    node = bed.nodes[2]
    node.run(f"ha-manager crm-command stop vm:{HA_VM} {_SHUTDOWN_TIMEOUT_S}")
    node.run(f"setsid -f qm shutdown {PLAIN_VM} --timeout {_SHUTDOWN_TIMEOUT_S} >/dev/null 2>&1")
    for vmid in _VMS:
        node.wait_for(_has_pending_shutdown(vmid))
    for vmid in _VMS:
        bed.vms[vmid].wait_for_write(node)


def _has_pending_shutdown(vmid: int) -> str:
    return f"pgrep -f '^task UPID:.*:qmshutdown:{vmid}:'"


def _expect_stopped_vms(bed: Testbed) -> None:
    expect_ha_state(bed.nodes[2], f"vm:{HA_VM}", "stopped")
    for vmid in _VMS:
        assert not bed.vms[vmid].running_on(bed.nodes), f"VM {vmid} still runs"


def _start_vms(bed: Testbed) -> None:
    node = bed.nodes[2]
    node.run(f"ha-manager set vm:{HA_VM} --state started; qm start {PLAIN_VM}")
    for vmid in _VMS:
        expect_boots(bed.vms[vmid], node, bed.vms[vmid].planned_boots + 1)
    expect_ha_state(node, f"vm:{HA_VM}", "started")


SCENARIOS = (
    Scenario(
        _force_off,
        Stage.MIXED,
        "`guest shutdown --force` of containers and hung VMs, in and outside HA; the VMs also with a shutdown pending",
        needs=("vms",),
    ),
    Scenario(
        _force_reset,
        Stage.MIXED,
        "`guest reboot --force` of VMs, in and outside HA, also with a shutdown pending",
        needs=("vms",),
    ),
)
