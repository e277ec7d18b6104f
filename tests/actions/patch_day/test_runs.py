"""Whole runs of `update`, `reboot` and `return` that succeed, and requests that are refused."""

from dataclasses import replace
from itertools import groupby

import pytest

from bot.approvals.staleness import stale_reason
from bot.cluster.operations.reboot import phases
from bot.core.action import Severity
from bot.demo.cluster.model.packages import NEW_KERNEL, PVE, published_updates
from tests.actions.patch_day.harness import NODES, PLAIN, PatchDay, codes, with_ha_and_ceph

pytestmark = pytest.mark.integration

EVERYTHING = frozenset(change.name for change in published_updates(PVE))


def phases_of(plan):
    return [phase for phase, _ in groupby(step.phase for step in plan.steps)]


def test_three_nodes_in_turn_by_following_the_buttons():
    """kubereboot/kured#63: a node was left drained. PegaProx/project-pegaprox#185: no progress was shown."""
    day, asks = with_ha_and_ceph(), ("update pve01",)
    initial = day.service_state()
    for done, node in enumerate(NODES, 1):
        assert asks == (f"update {node}",)
        boots = {name: day.boot_id(name) for name in NODES}
        report = day.run(asks[0])
        assert report.level is Severity.GOOD, day.output
        assert [name for name in NODES if day.boot_id(name) != boots[name]] == [node]
        assert day.cluster.situation.packages_of(node).running == NEW_KERNEL
        assert day.service_state() == initial
        assert report.data["nodes_done"] == [*NODES[:done]]
        asks = report.commands
    assert asks == ()


def test_order_of_steps():
    plan = with_ha_and_ceph().plan("update pve02")
    commands = [" ".join(step.argv[3:4] if step.argv[0] == "sh" else step.argv[:4]) for step in plan.steps]
    expected = [
        "write-run-record",
        "ha-manager crm-command node-maintenance enable",
        "ceph osd set-group noout",
        "arm-reboot",
        "wait-boot",
        "wait-ready",
        "ceph-daemons-up",
        "ceph osd unset-group noout",
        "ceph-clean",
        "ha-manager crm-command node-maintenance disable",
        "remove-run-record",
    ]
    assert [command for command in commands if command in expected] == expected
    assert phases_of(plan)[:5] == [phases.PREPARE, phases.DRAIN, phases.INSTALL, phases.RECHECK, phases.REBOOT]


def test_nothing_to_install_means_no_drain():
    """adminsyspro/proxcenter-ui#211; PegaProx/project-pegaprox#694: firmware may still need a reboot on demand."""
    day = PatchDay()
    day.change_packages("pve02", updated=EVERYTHING, running=NEW_KERNEL)
    assert day.blockers("update pve02") == ["update.nothing-to-install"]
    assert phases.REBOOT in phases_of(day.plan("reboot pve02"))
    assert phases.REBOOT in phases_of(day.plan("update pve02 --reboot"))


def test_a_node_that_only_needs_a_reboot_is_not_skipped():
    """PegaProx/project-pegaprox#22."""
    day = PatchDay()
    day.change_packages("pve02", updated=EVERYTHING)
    planned = phases_of(day.plan("update pve02"))
    assert phases.REBOOT in planned
    assert phases.INSTALL not in planned
    assert day.run("update pve01").commands == ("reboot pve02",)


def test_a_node_that_never_rebooted_is_not_reported_as_back():
    """PegaProx/project-pegaprox#715."""
    day = PatchDay()
    report = day.processor.reporter.final_report(day.plan("reboot pve02"), None)
    assert (report.level, report.commands) == (Severity.UNKNOWN, ())


def test_no_reboot():
    day = PatchDay()
    boot = day.boot_id("pve02")
    assert "update.reboot-skipped" in codes(day.plan("update pve02 --no-reboot"))
    report = day.run("update pve02 --no-reboot")
    assert (report.level, report.data["nodes_done"], day.boot_id("pve02")) == (Severity.GOOD, [], boot)


def test_an_operators_maintenance_and_noout_stay():
    day = with_ha_and_ceph()
    day.run("maintenance enter pve02")
    day.change(noout=frozenset({2}))
    initial = day.service_state()
    report = day.run("reboot pve02")
    assert day.service_state() == initial
    assert "reboot.own-maintenance" in codes(report)
    assert [finding.command for finding in report.findings] == ["maintenance leave pve02"]
    assert report.commands == ()


def test_a_standalone_host_is_updated_once_its_guests_may_shut_down():
    day = PatchDay(replace(PLAIN, layout=replace(PLAIN.layout, standalone=True)))
    initial, boot = day.service_state(), day.boot_id("pve01")
    assert day.blockers("update pve01") == ["reboot.standalone"]
    [ask] = [finding.command for finding in day.ask("update pve01").report.findings if finding.command]
    assert day.run(ask).level is Severity.GOOD, day.output
    assert (day.service_state(), day.boot_id("pve01") == boot) == (initial, False)


def test_the_button_after_evacuate_brings_the_guests_back():
    day = PatchDay()
    initial = day.service_state()
    report = day.run("evacuate pve02")
    (ask,) = (ask for ask in (*report.commands, *(one.command for one in report.findings)) if ask.startswith("return"))
    assert day.run(ask).level is Severity.GOOD
    assert day.service_state() == initial


def test_only_relevant_changes_supersede_a_request():
    day = with_ha_and_ceph()
    proposal = day.ask("update pve02").proposal

    def why():
        return stale_reason(proposal.plan, day.processor.replanner.replan(proposal.plan, proposal.requirements).plan)

    day.run("updates refresh")
    day.change(tasks=(("pve02", "vncproxy", "200"),))
    for power in ("off", "on"):
        day.cluster.power("pve03", power)
    assert why() is None
    for power in ("off", "on"):
        day.cluster.power("pve02", power)
    assert "the node has rebooted" in why().render("en")


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("reboot pve09", "reboot.no-such-node"),
        ("update pve09", "reboot.no-such-node"),
        ("return pve09", "reboot.no-such-node"),
        ("reboot pve02 --minutes 721", "reboot.invalid-minutes"),
        ("update pve02 --reboot --no-reboot", "update.flag-conflict"),
        ("return pve02", "return.no-run"),
        ("return pve02 --guests 999", "return.no-such-guests"),
        ("return pve02 --guests 200", "return.already-back"),
    ],
)
def test_refusals(line, code):
    assert PatchDay().blockers(line) == [code]


@pytest.mark.parametrize("down", [("pve02",), ("pve01", "pve03"), NODES])
@pytest.mark.parametrize("line", ["reboot pve02", "update pve02", "return pve02 --guests 100"])
def test_outages_are_refused(line, down):
    day = with_ha_and_ceph()
    for node in down:
        day.cluster.power(node, "off")
    assert day.blockers(line)


def test_the_reboot_guard_looks_for_guests_after_its_slow_checks():
    """A migration that ended between `qm list` and the task list would be seen by neither."""
    (guard,) = (step.guard for step in with_ha_and_ceph().plan("reboot pve02").steps if "arm-reboot" in step.argv)
    checks = ["ok-to-stop", "/cluster/tasks", "dpkg-query", "qm list", "corosync-quorumtool"]
    assert sorted(checks, key=guard.index) == checks
