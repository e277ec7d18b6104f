"""Several guests in one request, on the simulated cluster."""

from dataclasses import replace

import pytest

from bot.approvals.routine import is_routine, with_verdict
from bot.approvals.staleness import stale_reason
from bot.cluster.pve.resources import Resources
from bot.core.action import Severity
from bot.core.plan import parse_plan
from bot.demo.cluster.model.state import Power
from bot.store.ledger.history_plans import outline_plan
from tests.actions.guest.commands_helpers import (
    HA,
    HA_RESOURCES,
    ONE_OFF,
    STANDALONE,
    TOGETHER,
    ask,
    in_ha,
    locked,
    written,
)
from tests.actions.patch_day.harness import PLAIN, PatchDay, codes, rendered

pytestmark = pytest.mark.integration

GIB = 1024**3
APART_FILES = {
    HA_RESOURCES: "vm: 100\n\nvm: 200\n\n",
    "ha/rules.cfg": "resource-affinity: apart\n\tresources vm:100,vm:200\n\taffinity negative\n",
}
APART = written(files=tuple({**dict(PLAIN.pve_of("pve01").files), **APART_FILES}.items()))


def planned(plan, key="vmid"):
    return [guest[key] for guest in plan.preconditions["guest_list"]]


@pytest.fixture
def set_memory(monkeypatch):
    """Set the GiB that nodes have free, and that guests use."""
    parse = Resources.parse

    def apply(free, used):
        def edited(output):
            resources = parse(output)
            nodes = dict(resources.nodes)
            guests = dict(resources.guests)
            for node, size in free.items():
                nodes[node] = replace(nodes[node], used=nodes[node].memory - size * GIB)
            for vmid, size in used.items():
                guests[vmid] = replace(guests[vmid], memory=size * GIB, used=size * GIB)
            return replace(resources, nodes=nodes, guests=guests)

        monkeypatch.setattr(Resources, "parse", edited)

    return apply


@pytest.mark.parametrize(
    ("line", "state", "vmids"),
    [
        ("migrate 102,qemu200,100 pve03", HA, [102, 200, 100]),
        ("migrate 100, 200", PLAIN, [100, 200]),
        ("migrate 'qemu100, 200' pve03", PLAIN, [100, 200]),
        ("migrate 100,qemu100,300 pve03", PLAIN, [100]),
        ("start 201,100,101", in_ha("vm:101", "stopped"), [201, 101]),
        ("shutdown 100, ct:102 ,101,200", HA, [100, 102, 200]),
        ("shutdown 100,102", STANDALONE, [100, 102]),
        ("reboot 200,100,102", PLAIN, [200, 100, 102]),
    ],
)
def test_each_guest_that_needs_it_is_changed_once_in_the_order_typed(line, state, vmids):
    day = PatchDay(state)
    proposal = day.ask(f"guest {line}").proposal
    plan = parse_plan(proposal.plan.text)
    assert planned(plan) == vmids
    assert stale_reason(plan, day.processor.replanner.replan(plan, proposal.requirements).plan) is None
    assert day.processor.reporter.final_report(plan, None).level is Severity.BAD
    assert all(map(day.run_step, plan.steps)), day.output
    assert rendered(day.processor.reporter.final_report(plan, None)).level is Severity.GOOD


def test_a_list_has_the_steps_and_guards_of_its_guests():
    alone = [step for vmid in (100, 202) for step in ask(f"guest migrate {vmid} pve03", HA).plan.steps]
    assert list(ask("guest migrate 100,202 pve03", HA).plan.steps) == alone


@pytest.mark.parametrize(
    ("line", "state", "blockers"),
    [
        ("start 100,200", PLAIN, ["guest.already-running"] * 2),
        ("reboot 100,101", PLAIN, ["guest.not-running"]),
        ("shutdown 100,102", locked(102, "backup"), ["guest.stale-lock"]),
        ("migrate 100,300 pve02", ONE_OFF, ["guest.node-offline"]),
        ("migrate 100,200 pve09", PLAIN, ["evacuate.unknown-target"]),
        ("migrate 100,102", STANDALONE, ["guest.standalone"]),
    ],
)
def test_one_refused_guest_refuses_the_list(line, state, blockers):
    assert PatchDay(state).blockers(f"guest {line}") == blockers


@pytest.mark.parametrize(
    ("guests", "code"),
    [
        ("100,999", "guest.unknown-id"),
        ("100,", "guest.invalid-selector"),
        (",".join(map(str, range(100, 131))), "guest.list-too-long"),
    ],
)
def test_a_bad_list_is_refused(guests, code):
    assert PatchDay().ask(f"guest reboot {guests}").refusal.code == code


def test_guests_that_fit_only_singly_are_refused_together(set_memory):
    set_memory({"pve03": 6}, {100: 4, 200: 4})
    assert ask("guest migrate 200 pve03").plan
    refused = ask("guest migrate 100,200 pve03")
    assert [finding.override for finding in refused.report.findings if finding.blocks] == ["memory"]
    assert "guest migrate 100,200 pve03 --accept memory" in refused.text
    assert ask("guest migrate 100,200 pve03 --accept memory").plan


def test_the_largest_guest_goes_first_if_nothing_else_fits(set_memory):
    set_memory({"pve02": 9, "pve03": 3}, {100: 2, 102: 8})
    plan = ask("guest migrate 100,102").plan
    assert (planned(plan), planned(plan, "target")) == ([102, 100], ["pve02", "pve03"])


def test_starts_add_up_on_each_node(set_memory):
    set_memory({"pve01": 6, "pve02": 6}, {100: 4, 101: 4, 201: 4})
    state = written(power=((100, False),))
    assert "guest.low-memory-together" in ask("guest start 100,101", state).codes
    assert "guest.low-memory-together" not in ask("guest start 100,201", state).codes


def test_guests_that_ha_keeps_apart_get_different_targets():
    assert ask("guest migrate 200 pve03", APART).plan
    assert "excluded by HA rule apart" in ask("guest migrate 100,200 pve03", APART).text
    assert planned(ask("guest migrate 100,200", APART).plan, "target") == ["pve03", "pve01"]


def test_guests_that_ha_keeps_together_migrate_once():
    plan = ask("guest migrate 100,102 pve03", TOGETHER).plan
    assert plan.steps == ask("guest migrate 100 pve03", TOGETHER).plan.steps
    assert outline_plan(plan.text).filing.guests == (100, 102)


def test_a_shared_warning_is_stated_once_with_every_name():
    plan = ask("guest shutdown 100,101,200").plan
    (warning,) = [finding.text.render("en") for finding in plan.findings if finding.code == "guest.shutdown-downtime"]
    assert [name in warning for name in ("qemu100", "qemu101", "qemu200")] == [True, False, True]
    assert "guest.skipped" in codes(plan)


@pytest.mark.parametrize(
    ("line", "fault", "commands"),
    [
        (
            "reboot 100,102,200 --timeout 9",
            lambda state: state,
            ["reboot 102,200 --timeout 9", "reboot 200 --timeout 9"],
        ),
        ("reboot 100,102,200", lambda state: written(state, power=((102, False),)), ["reboot 200"]),
        ("migrate 100,102,200 pve03", lambda state: written(state, locks=((102, "migrate"),)), ["migrate 200 pve03"]),
        ("migrate 100,200 pve03", lambda state: state.with_power("pve03", Power.OFF), ["migrate 200"]),
    ],
)
def test_a_failure_offers_a_working_command_for_what_is_left(line, fault, commands):
    day = PatchDay()
    plan = day.plan(f"guest {line}")
    assert day.run_step(plan.steps[0])
    day.cluster.change(fault)
    report = rendered(day.processor.reporter.failure_report(plan, None, 1))
    assert list(report.commands) == [f"guest {command}" for command in commands]
    assert day.run(report.commands[0]).level is Severity.GOOD


def test_a_guest_that_changes_after_the_request_is_named():
    day = PatchDay()
    plan = day.plan("guest reboot 100,200")
    day.run("guest reboot 200")
    assert "for guest 200, the guest has restarted" in stale_reason(plan, day.plan(plan.line)).render("en")


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("migrate 100,200 pve03", True),
        ("migrate 100,302 pve03", True),
        ("migrate 100,202 pve03", False),
        ("migrate 101,200 pve03", False),
        ("start 101,201", True),
    ],
)
def test_a_list_is_routine_only_if_each_part_is(line, expected):
    day = PatchDay(HA)
    plan = day.plan(f"guest {line}")
    assert is_routine(with_verdict(plan, None)) == expected


def test_a_list_that_needs_several_rounds_of_reads_misses_no_guest():
    vmids = list(range(100, 108))
    state = replace(PLAIN, layout=replace(PLAIN.layout, guests_per_node=8))
    stopped = written(state, power=tuple((vmid, False) for vmid in vmids))
    plan = ask(f"guest start {','.join(map(str, vmids))}", stopped).plan
    assert planned(plan, "guest_status") == ["stopped"] * 8
    assert "guest.copy-not-checked" not in codes(plan)


def test_history_finds_a_list_by_each_guest_and_node():
    outline = outline_plan(ask("guest shutdown lxc102,qemu200").plan.text)
    assert outline.involves == {"102", "200", "pve01", "pve02"}


def test_the_result_explains_a_guest_that_is_not_done_and_one_that_is_gone():
    day = PatchDay()
    plan = day.plan("guest shutdown 100,102")
    day.change(layout=replace(PLAIN.layout, guests_per_node=1))
    assert {"guest.not-done", "guest.not-listed"} <= codes(rendered(day.processor.reporter.final_report(plan, None)))


@pytest.mark.parametrize(
    "later",
    [
        written(HA, ha=replace(HA.pve_of("pve01").ha, disarm="freeze")),
        ONE_OFF.with_power("pve02", Power.OFF),
    ],
    ids=["HA disarmed", "no quorum"],
)
def test_a_failure_offers_no_command_that_would_be_refused(later):
    plan = PatchDay(HA).plan("guest shutdown 100,102")
    report = rendered(PatchDay(later).processor.reporter.failure_report(plan, None, 0))
    assert report.commands
    assert not [command for command in report.commands if "100" in command]


@pytest.mark.parametrize("subcommand", ["shutdown", "reboot"])
def test_a_guest_whose_turn_never_came_gets_no_offer_of_force(subcommand):
    day = PatchDay()
    plan = day.plan(f"guest {subcommand} 200,100")
    day.cluster.change(lambda state: state.with_power("pve02", Power.OFF).with_power("pve03", Power.OFF))
    report = rendered(day.processor.reporter.failure_report(plan, None, 0))
    texts = [finding.text.render("en") for finding in report.findings]
    assert "VM 100 qemu100 is running on pve01" in texts
    assert [text for text in texts if "has not shut down" in text or "did not restart" in text] == []
