"""Neither a container's reboot nor a request to HA cuts a guest's power."""

from dataclasses import replace

import pytest

from bot.cluster.operations.guests import scripts
from bot.cluster.operations.outage.record import Outage
from bot.cluster.operations.outage.steps import up_steps
from bot.core.action import Severity
from bot.core.run_result import NEVER_RAN_KEY
from bot.demo.cluster.handlers import ha
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.guests import NFS, GuestSpec
from bot.demo.cluster.model.state import Power
from bot.demo.cluster.output.files import guests
from tests.actions.patch_day.harness import PatchDay, codes
from tests.support.rollout_harness import three_nodes

pytestmark = pytest.mark.integration
VM, CONTAINER, OTHER = 201, 202, 203
SIDS = {VM: "vm:201", CONTAINER: "ct:202"}


def cluster(*lines, hung=()):
    specs = (
        GuestSpec(VM, "qemu", "web", "pve02", storage=NFS),
        GuestSpec(CONTAINER, "lxc", "proxy", "pve02", storage=NFS),
        GuestSpec(OTHER, "lxc", "dns", "pve03", storage=NFS),
    )
    day = PatchDay(three_nodes(guests=specs))
    for line in lines:
        assert day.run(line).level is Severity.GOOD
    day.change(hung_guests=frozenset(hung))
    return day


def runs(day, vmid):
    return next(runs for id_, _, _, runs in guests(day.cluster.situation, "pve01") if id_ == vmid)


def ha_state(day, vmid):
    return ha.services(day.cluster.situation, "pve01").get(SIDS[vmid], ("", ""))[1]


def offers(report):
    return [finding.command for finding in report.findings if "--force" in finding.command]


@pytest.mark.parametrize("earlier", [(), ("ha add 202",)], ids=["plain", "ha"])
@pytest.mark.parametrize("names", ["202", "203,202"])
def test_hung_container_survives_its_reboot(earlier, names):
    day = cluster(*earlier, hung=[CONTAINER])
    plan = day.plan(f"guest reboot {names}")
    assert not offers(plan)
    assert all(step.key_commands == (scripts.SHUTDOWN_COMMAND, scripts.START_COMMAND) for step in plan.steps)
    (offer,) = offers(day.run(f"guest reboot {names}"))
    assert (runs(day, CONTAINER), ha_state(day, CONTAINER)) == (True, "started" if earlier else "")
    assert offer == "guest shutdown 202 --force"
    assert day.run(offer).level is Severity.GOOD


@pytest.mark.parametrize("earlier", [(), ("ha add 202",), ("ha add 202", "ha disarm --mode ignore")])
def test_healthy_container_reboots(earlier):
    day = cluster(*earlier)
    (step,) = day.plan("guest reboot 202").steps
    assert step.argv[3] == (scripts.HA_RESTART_NAME if len(earlier) == 1 else scripts.RESTART_NAME)
    assert day.run("guest reboot 202").level is Severity.GOOD


STOPS = pytest.mark.parametrize(
    ("earlier", "line"),
    [
        (["ha add {}"], "ha set {} --state stopped"),
        (["ha add {} --state ignored"], "ha set {} --state stopped"),
        ([], "ha add {} --state stopped"),
    ],
    ids=["started", "ignored", "new"],
)


@STOPS
@pytest.mark.parametrize("vmid", SIDS)
def test_hung_guest_survives_a_request_to_stop(earlier, line, vmid):
    day = cluster(*(each.format(vmid) for each in earlier), hung=[vmid])
    before = ha_state(day, vmid)
    (offer,) = offers(day.run(line.format(vmid)))
    assert (runs(day, vmid), ha_state(day, vmid)) == (True, before)
    assert day.run(offer).level is Severity.GOOD
    assert not runs(day, vmid)


@STOPS
@pytest.mark.parametrize("vmid", SIDS)
def test_healthy_guest_stops(earlier, line, vmid):
    day = cluster(*(each.format(vmid) for each in earlier))
    assert day.run(line.format(vmid)).level is Severity.GOOD
    assert (runs(day, vmid), ha_state(day, vmid)) == (False, "stopped")


@pytest.mark.parametrize(
    "line",
    [
        "ha set 202 --state stopped",
        *(f"guest {verb} {ids}" for verb in ("reboot", "shutdown") for ids in ("202", "202,201")),
    ],
)
def test_force_is_not_offered_if_the_shutdown_never_ran(line):
    day = cluster("ha add 202")
    plan = day.plan(line)
    refused = replace(plan, preconditions={**plan.preconditions, NEVER_RAN_KEY: True})
    assert offers(day.processor.reporter.failure_report(plan, None, 0))
    assert not offers(day.processor.reporter.failure_report(refused, None, 0))


def test_ha_set_runs_the_step_of_guest_shutdown():
    day = cluster("ha add 201")
    (by_ha,), (by_guest,) = day.plan("ha set 201 --state stopped").steps, day.plan("guest shutdown 201").steps
    assert (by_ha.on, by_ha.argv) == (by_guest.on, by_guest.argv)


def test_stopped_guest_is_added_without_a_shutdown():
    (step,) = cluster("guest shutdown 201").plan("ha add 201 --state stopped").steps
    assert step.argv[:2] == ("ha-manager", "add")


def test_guest_of_a_dead_node_needs_no_shutdown():
    day = cluster("ha add 201")
    day.cluster.change(lambda state: state.with_power("pve02", Power.OFF))
    (step,) = day.plan("ha set 201 --state stopped").steps
    assert step.argv[:2] == ("ha-manager", "set")


def test_disarmed_ha_holds_a_vm_only_in_mode_freeze():
    frozen = cluster("ha add 201", "ha add 202", "ha disarm")
    assert frozen.blockers("ha set 201 --state stopped") == ["ha.holds-guest"]
    assert frozen.plan("ha set 202 --state stopped").steps[0].argv[:2] == ("ha-manager", "set")

    ignoring = cluster("ha add 201", "ha disarm --mode ignore")
    ignoring.run("ha set 201 --state stopped")
    assert not runs(ignoring, VM)


@pytest.mark.parametrize("way_out", ["guest shutdown 201", "ha set 201 --state started"])
def test_arming_waits_for_a_vm_that_ha_would_stop(way_out):
    day = cluster("ha add 201 --state stopped", "ha disarm --mode ignore", "guest start 201")
    assert day.blockers("ha arm") == ["ha.arming-stops-guest"]
    day.run(way_out)
    assert day.run("ha arm").level is Severity.GOOD


@pytest.mark.parametrize("line", ["ha", "diagnose", "guests {}", "guest reboot {}", "evacuate {1}"])
def test_no_report_suggests_ha_set_for_a_vm_that_runs_in_error(line):
    day = cluster("ha add 201")
    manager = replace(day.cluster.situation.pve_of("pve01").ha, errors=("vm:201",))
    day.cluster.change(lambda state: pmxcfs.write(state, "pve01", ha=manager))
    report = day.ask(line.format(201, day.cluster.situation.layout.guest(201).node)).report
    texts = [*report.next, *(finding.fix for finding in report.findings if finding.fix)]
    advice = " ".join([*(text.render("en") for text in texts), *(finding.command for finding in report.findings)])
    assert "ha set" not in advice
    assert "ha remove vm:201" in advice


def test_error_of_a_running_guest_is_cleared_only_for_a_container():
    day = cluster("ha add 201", "ha add 202")
    manager = replace(day.cluster.situation.pve_of("pve01").ha, errors=tuple(SIDS.values()))
    day.cluster.change(lambda state: pmxcfs.write(state, "pve01", ha=manager))
    assert "ha.clearing-stops-guest" in codes(day.plan("ha set 202 --state started"))
    assert day.blockers("ha set 201 --state started") == ["ha.clearing-powers-off"]
    for line in ("ha remove 201", "ha add 201"):
        assert day.run(line).level is Severity.GOOD
        assert runs(day, VM)


@pytest.mark.parametrize("is_hung", [False, True])
def test_return_shuts_down_a_vm_that_booted_against_its_requested_state(is_hung):
    day = PatchDay(three_nodes(guests=(GuestSpec(VM, "qemu", "web", "pve02", storage=NFS, onboot=True),)))
    day.run("ha add 201 --state stopped")
    outage = Outage.of(day.plan("poweroff --all").preconditions)
    day.run("ha disarm --mode ignore")
    day.run("guest start 201")
    day.change(hung_guests=frozenset([VM] if is_hung else []))
    *_, shutdown, arm, _wait = up_steps(outage, outage.boot_ids, None)
    assert arm.argv[-1] == "arm-ha"
    assert (day.run_step(shutdown), runs(day, VM)) == (not is_hung, is_hung)
