"""A node dies in the middle of a step, and an emergency follows."""

from dataclasses import replace

from tests.acceptance.cleanup import SHARED_STORAGE
from tests.acceptance.guest_checks import expect_boots
from tests.acceptance.hosts import Node, on_each
from tests.acceptance.hung_snapshot_scenarios import begin_hung_snapshot, clear_snapshot_lock, create_linux_vm
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import PLAIN_VM, SHARED_CT, Stage, Testbed
from tests.acceptance.vms import create_vm
from tests.demo.request_cards import Card, until

_UNKNOWN = "in an unknown state"
_GIVE_UP_S = 240
_OVERRIDE = "/run/systemd/system/pvestatd.service.d"  # lost with the power


def _dead_mid_snapshot(bed: Testbed) -> None:
    survivor, second, home = bed.nodes
    vm = create_linux_vm(bed)
    bed.create_container(home, SHARED_CT, SHARED_STORAGE)
    snapshot = begin_hung_snapshot(bed, vm)
    on_each([second, home], Node.cut_power)
    snapshot.becomes(_UNKNOWN, _GIVE_UP_S)

    survivor.wait_for_members(1)
    bed.team.wait_until_allowed("expected 1")
    bed.team.change("expected 1")
    line = f"recover {home} --start all"
    bed.team.wait_until_allowed(line)
    result = bed.team.attempt_change(line, "done")
    assert snapshot.state == _UNKNOWN, f"the snapshot was settled without an answer\n{snapshot.text}"
    assert bed.nodes_running(SHARED_CT, [survivor]), f"container {SHARED_CT} was not recovered"
    vm = replace(vm, node=survivor)
    assert vm.read_status() == "stopped", f"the locked {vm} was started"

    _settle(bed, snapshot)
    clear_snapshot_lock(bed, vm, result)
    bed.team.change(f"guest start {vm.vmid}")
    vm.expect_markers("saved")
    vm.destroy()

    for node in (second, home):
        _return(bed, node)
    bed.destroy_container(home, SHARED_CT)


def _frozen_mid_shutdown(bed: Testbed) -> None:
    """The BMC reports the node as on, so the shutdown is still running when the recovery is approved."""
    first, home, third = bed.nodes
    bed.add_shared_storage()
    vm = bed.vms[PLAIN_VM] = create_vm(home, PLAIN_VM, SHARED_STORAGE, obeys_acpi=False)
    shutdown = bed.team.begin_change(f"guest shutdown {PLAIN_VM} --timeout 1800")
    home.wait_for(f"pgrep -f '^task UPID:.*:qmshutdown:{PLAIN_VM}:'")
    _freeze(home, first)

    line = f"recover {home} --fence --start all"
    bed.team.wait_until_allowed(line)
    assert shutdown.state == "running", f"the shutdown ended without a Stop\n{shutdown.text}"
    bed.team.change(line, "Will stop", shutdown.request_id)
    (host,) = vm.running_on([first, third])
    expect_boots(vm, host, vm.planned_boots + 1)

    shutdown.becomes(_UNKNOWN, _GIVE_UP_S)
    _settle(bed, shutdown)
    assert "--force" not in "\n".join(shutdown.thread), f"the bot offers to force off the recovered {vm}"
    _return(bed, home)
    assert vm.running_on(bed.nodes) == [home], f"{vm} does not run on {home} alone"
    expect_boots(vm, home, vm.planned_boots)
    home.run(f"qm stop {PLAIN_VM}; qm destroy {PLAIN_VM}")
    del bed.vms[PLAIN_VM]


def _frozen_mid_restart(bed: Testbed) -> None:
    """The restart holds the whole cluster. Only the buttons of the recovery's own card lead past it."""
    first, home, third = bed.nodes
    bed.add_shared_storage()
    bed.create_container(home, SHARED_CT, SHARED_STORAGE)
    home.run(f"""# delay the next start of pvestatd
mkdir -p {_OVERRIDE}
printf '[Service]\\nExecStartPre=sleep 599\\nTimeoutStartSec=600\\n' >{_OVERRIDE}/acceptance.conf
systemctl daemon-reload""")
    restart = bed.team.begin_change(f"daemon restart pvestatd --node {home}")
    home.wait_for("pgrep -fx 'sleep 599'")
    _freeze(home, first)

    line = f"recover {home} --fence"
    bed.team.wait_until_allowed(line)
    recovery = bed.team.begin_change(line, "Will wait behind", restart.request_id, "Stop the change ahead")
    bed.team.stop_from(recovery)
    until(lambda: "cannot_tell" in recovery.buttons or None, lambda: recovery.text, _GIVE_UP_S)
    assert recovery.state == "approved and queued", f"the recovery did not wait\n{recovery.text}"
    bed.team.answer_cannot_tell(recovery, "Its console hangs")
    bed.team.await_success(line, recovery)
    _await_may_have_run(restart)
    assert bed.nodes_running(SHARED_CT, [first, third]), f"container {SHARED_CT} was not recovered"

    _return(bed, home)
    bed.destroy_container(home, SHARED_CT)


def _freeze(node: Node, witness: Node) -> None:
    node.run("sync")  # keep the journal, from which the boots are counted
    node.freeze()
    witness.wait_for_members(2)


def _settle(bed: Testbed, card: Card) -> None:
    """The BMC proves that the step is over, so one tap is enough."""
    bed.team.answer_cannot_tell(card)
    _await_may_have_run(card)


def _await_may_have_run(card: Card) -> None:
    until(lambda: "may have run" in card.text or None, lambda: card.text, _GIVE_UP_S)


def _return(bed: Testbed, node: Node) -> None:
    node.planned_boots += 1
    bed.team.wait_until_allowed(f"return {node}")
    bed.team.change(f"return {node}")


SCENARIOS = (
    Scenario(
        _dead_mid_snapshot,
        Stage.CLUSTER,
        "`expected 1` and `recover` pass a snapshot whose node has died; the repair of its lock",
        needs=("power", "bmc", "vms", "linux_image"),
    ),
    Scenario(
        _frozen_mid_shutdown,
        Stage.CLUSTER,
        "`recover --fence` stops and passes a guest's shutdown on a frozen node",
        needs=("power", "freeze", "bmc", "vms"),
    ),
    Scenario(
        _frozen_mid_restart,
        Stage.CLUSTER,
        "Stop and *Cannot tell* on the card of a `recover` that waits behind a frozen node's run",
        needs=("power", "freeze", "bmc"),
    ),
)
