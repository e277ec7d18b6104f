"""No command lets a disk be copied into a pool without room, whether the bot or HA makes the migration."""

import shlex
from dataclasses import replace

import pytest

from bot.approvals.request import State
from bot.approvals.routine import is_routine, with_verdict
from bot.cluster.ha import live_status
from bot.cluster.operations.disk_copies import AT_REST_NAME, CHECK_NAME
from bot.cluster.operations.evacuate.scripts import request_migration
from bot.core.action import NOT_YET, Severity, Step
from bot.core.i18n import verbatim
from bot.demo.cluster.guard import run_guard
from bot.demo.cluster.model.guests import NFS, GuestSpec
from bot.demo.cluster.program import ProcessOutput
from bot.demo.cluster.workloads import with_shared_disks
from tests.actions.patch_day.guest_outcomes_helpers import guest
from tests.actions.patch_day.harness import codes
from tests.actions.patch_day.room_helpers import PROXY, before, cluster, leave_free, set_rules
from tests.support.rollout_harness import RolloutHarness, three_nodes

pytestmark = pytest.mark.integration

HA_NO_SPACE, NO_WAY_BACK, NO_TARGET = (
    "placement.ha-no-space",
    "placement.return-no-space",
    "evacuate.no-eligible-target",
)
TIGHT = "placement.storage-tight"
DRAINS = ("maintenance enter pve01", "reboot pve01", "poweroff pve01", "update pve01 --reboot")
STARTS = ("guest start 100", "ha set 100 --state started", "ha add 100 --accept replication")
CACHE = replace(PROXY, id=101, name="cache")
WEB = GuestSpec(102, "qemu", "web", "pve01", storage="local-lvm")


def damaged(day):
    return day.cluster.situation.damaged_disks


def counts_as_routine(plan):
    return is_routine(with_verdict(plan, None))


@pytest.mark.parametrize("line", DRAINS)
def test_one_full_target_that_ha_may_choose_refuses_the_drain(line):
    assert cluster(PROXY, pve03=1).blockers(line) == [HA_NO_SPACE]


@pytest.mark.parametrize("line", DRAINS[:2])
def test_guests_must_fit_together(line):
    assert not cluster(PROXY, pve02=12, pve03=12).ask(line).blocked
    assert set(cluster(PROXY, CACHE, pve02=12, pve03=12).blockers(line)) == {HA_NO_SPACE}


@pytest.mark.parametrize("line", DRAINS[:2])
def test_what_ha_cannot_copy_there_is_no_reason_to_refuse(line):
    strict = "node-affinity: near\n\tresources ct:100\n\tnodes pve01,pve02\n\tstrict 1\n"
    for day in (cluster(replace(PROXY, storage=NFS), pve02=0, pve03=0), cluster(PROXY, rules=strict, pve03=1)):
        day.run(line)
        assert "ERROR" not in day.output
        assert guest(day, 100) == ("pve02" if "enter" in line else "pve01", True)
        assert not damaged(day)


def test_a_target_that_is_off_is_not_measured():
    day = cluster(PROXY, pve03=1)
    day.cluster.power("pve03", "off")
    day.run("maintenance enter pve01")
    assert guest(day, 100) == ("pve02", True)


def test_a_drain_with_room_goes_there_and_back():
    day = cluster(PROXY, WEB, pve01=50, pve02=60, pve03=60)
    assert day.run("reboot pve01").level is Severity.GOOD, day.output
    assert (guest(day, 100), guest(day, 102), damaged(day)) == (("pve01", True), ("pve01", True), ())


def test_the_offered_shutdown_works():
    day = cluster(PROXY, pve02=1, pve03=1)
    (offer,) = (
        finding.command for finding in day.ask("reboot pve01").report.findings if "--shutdown" in finding.command
    )
    assert day.run(offer).level is Severity.GOOD, day.output
    assert not damaged(day)


@pytest.mark.parametrize("line", DRAINS[:2])
def test_a_target_that_fills_after_the_approval_stops_the_run(line):
    day = cluster(PROXY)
    day.run(line, before("enable", lambda: leave_free(day, pve03=1)))
    assert "no room for guest 100: local-lvm on pve03" in day.output
    assert (guest(day, 100), day.cluster.situation.pve_of("pve01").ha.asked) == (("pve01", True), ())


@pytest.mark.parametrize(("by_ha", "word"), [(True, "disable"), (False, "return-guest")])
def test_a_home_that_fills_meanwhile_stops_the_way_back(by_ha, word):
    day = cluster(PROXY, by_ha=by_ha)
    report = day.run("reboot pve01", before(word, lambda: leave_free(day, pve01=1)))
    assert NO_WAY_BACK in codes(report)
    assert not report.commands
    assert "no room for guest 100: local-lvm on pve01" in day.output
    assert day.blockers("return pve01") == [NO_WAY_BACK]
    if by_ha:
        assert day.blockers("maintenance leave pve01") == [NO_WAY_BACK]
        assert day.blockers("return pve01 --skip 100") == [NO_WAY_BACK]
    leave_free(day, pve01=30)
    assert day.run("return pve01").level is Severity.GOOD, day.output
    assert (guest(day, 100), damaged(day)) == (("pve01", True), ())


def test_leaving_maintenance_measures_again():
    day = cluster(PROXY)
    day.run("maintenance enter pve01")
    day.run("maintenance leave pve01", before("disable", lambda: leave_free(day, pve01=1)))
    assert "no room for guest 100" in day.output
    assert not damaged(day)


def test_a_full_home_refuses_a_reboot_but_not_the_maintenance_that_may_enlarge_it():
    day = cluster(PROXY, pve01=1)
    assert day.blockers("reboot pve01") == [NO_WAY_BACK]
    assert "maintenance.no-room-to-return" in codes(day.plan("maintenance enter pve01"))


def test_refused_drain_names_the_endangered_guests_in_and_outside_ha():
    day = cluster(PROXY, CACHE, by_ha=False)
    day.run("ha add 100 --accept replication")
    leave_free(day, pve02=1, pve03=1)
    findings = day.ask("reboot pve01").report.findings
    [warning] = [finding for finding in findings if finding.code == "placement.copy-may-destroy"]
    assert sorted(warning.subject.guests) == [100, 101]


@pytest.mark.parametrize("line", [*DRAINS[:2], "evacuate pve01", "guest migrate 100"])
def test_an_accepted_copy_that_fills_the_pool_fails_the_run(line):
    day = cluster(PROXY, pve02=1, pve03=1)
    assert "placement.copy-may-destroy" in codes(day.ask(line).report)
    assert "placement.copy-may-destroy" in codes(day.plan(f"{line} --accept space"))
    report = day.run(f"{line} --accept space")
    assert [vmid for vmid, _ in damaged(day)] == [100]
    assert "the disks of guest 100 may be damaged" in day.output
    assert "guest.copied-to-full-pool" in codes(report)


def test_an_override_covers_only_the_pools_on_the_card():
    day = cluster(PROXY, pve02=1)
    day.run("maintenance enter pve01 --accept space", before("enable", lambda: leave_free(day, pve03=1)))
    assert "local-lvm on pve03" in day.output
    assert "on pve02" not in day.output


def test_a_live_migration_that_inflates_keeps_the_reserve():
    assert cluster(WEB, by_ha=False, pve02=32.1).blockers("guest migrate 102 pve02") == [NO_TARGET]
    tight, roomy = (cluster(WEB, by_ha=False, pve02=gib).plan("guest migrate 102 pve02") for gib in (40, 60))
    assert (TIGHT in codes(tight), counts_as_routine(tight)) == (True, False)
    assert ("evacuate.disks-inflate" in codes(roomy), counts_as_routine(roomy)) == (True, True)


def test_the_bot_prefers_a_target_that_stays_below_90_percent():
    assert cluster(WEB, by_ha=False, pve02=40).plan("guest migrate 102").preconditions["target"] == "pve03"


def test_a_list_adds_up():
    day = cluster(PROXY, CACHE, by_ha=False, pve02=12)
    assert day.ask("guest migrate 100,101 pve02").blocked
    assert not day.ask("guest migrate 100 pve02").blocked


@pytest.mark.parametrize("line", ["guest start 100", "ha set 100 --state started"])
@pytest.mark.parametrize(("gib", "is_refused"), [(1, True), (30, False)])
def test_a_start_after_which_ha_moves_the_guest_needs_room(line, gib, is_refused):
    day = cluster(PROXY)
    day.run("guest shutdown 100")
    set_rules(day, "node-affinity: far\n\tresources ct:100\n\tnodes pve02:2,pve01:1\n")
    leave_free(day, pve02=gib)
    assert (day.blockers(line) == [HA_NO_SPACE]) if is_refused else not day.ask(line).blocked


@pytest.mark.parametrize("line", STARTS)
@pytest.mark.parametrize("gib", [1, 30])
def test_a_start_after_which_ha_moves_the_guest_measures_again(line, gib):
    day = cluster(PROXY, by_ha="add" not in line)
    day.run("guest shutdown 100")
    set_rules(day, "node-affinity: far\n\tresources ct:100\n\tnodes pve02:2,pve01:1\n")
    day.run(line, lambda _step: leave_free(day, pve02=gib))
    assert ("no room for guest 100: local-lvm on pve02" in day.output) is (gib == 1)
    assert (guest(day, 100)[1], damaged(day)) == (gib > 1, ())


def start_with_move(line, *, gib, broken=()):
    """The simulator's HA follows no rule by itself, so this makes its move, after the last guard."""
    day = cluster(PROXY, by_ha="add" not in line)
    day.run("guest shutdown 100")
    set_rules(day, "node-affinity: far\n\tresources ct:100\n\tnodes pve02:2,pve01:1\n")

    def move():
        leave_free(day, pve02=gib)
        day.change(unstartable=frozenset((100, node) for node in broken))
        assert day.run_step(Step("pve01", verbatim("Move"), request_migration("pve02", ["ct:100"])))

    return day, day.run(line, before(AT_REST_NAME, move))


@pytest.mark.parametrize("line", STARTS)
@pytest.mark.parametrize("gib", [1, 30])
def test_a_pool_that_fills_during_the_move_after_a_start_fails_the_run(line, gib):
    day, report = start_with_move(line, gib=gib)
    assert guest(day, 100) == ("pve02", True)
    assert ("the disks of guest 100 may be damaged" in day.output) is (gib == 1)
    assert ("guest.copied-to-full-pool" in codes(report)) is (gib == 1)
    assert (report.level is Severity.GOOD) is (gib > 1)


@pytest.mark.parametrize("line", STARTS)
@pytest.mark.parametrize("gib", [1, 30])
def test_a_relocation_into_a_full_pool_after_a_failed_start_fails_the_run(line, gib):
    day = cluster(PROXY, by_ha="add" not in line, pve02=gib)
    day.run("guest shutdown 100")
    day.change(unstartable=frozenset({(100, "pve01")}))
    report = day.run(line)
    assert guest(day, 100) == ("pve02", True)
    assert report.level is (Severity.BAD if gib == 1 else Severity.GOOD)
    assert ("guest.copied-to-full-pool" in codes(report)) is (gib == 1)


@pytest.mark.parametrize("line", STARTS)
def test_a_start_that_ha_gives_up_after_the_move_is_not_advised_again(line):
    _, report = start_with_move(line, gib=1, broken=("pve01", "pve02", "pve03"))
    assert "guest.copied-to-full-pool" in codes(report)
    assert not any("ha set" in finding.fix.render("en") for finding in report.findings if finding.fix)


@pytest.mark.parametrize(
    ("state", "exit_code"),
    [
        *((state, NOT_YET) for state in ("queued", "starting", "request_start_balance", "relocate", "migrate")),
        *((state, 0) for state in ("started", "stopped", "error")),
    ],
)
def test_the_pools_are_checked_only_once_ha_is_at_rest(state, exit_code):
    day = cluster(PROXY, by_ha=False, rules="node-affinity: far\n\tresources ct:100\n\tnodes pve02:2,pve01:1\n")
    *_, wait, check = day.plan("ha add 100 --accept replication").steps
    assert CHECK_NAME in check.argv
    status = ProcessOutput(f"service ct:100 (pve01, {state})\nservice vm:300 (pve03, migrate)\n")
    assert run_guard(shlex.join(wait.argv), {live_status.ARGV: status}, 30).exit == exit_code


@pytest.mark.parametrize(("storage", "nodes"), [(NFS, "pve02:2,pve01:1"), ("local-lvm", "pve01:2,pve02:1")])
def test_a_start_that_copies_nothing_waits_for_no_move(storage, nodes):
    rules = f"node-affinity: far\n\tresources ct:100\n\tnodes {nodes}\n"
    assert (
        len(
            cluster(replace(PROXY, storage=storage), by_ha=False, rules=rules)
            .plan("ha add 100 --accept replication")
            .steps
        )
        == 1
    )


def rollout(engine, **free_gib):
    state = replace(three_nodes(), pve=cluster(PROXY).cluster.situation.pve)
    harness = RolloutHarness(engine, replace(state, layout=replace(with_shared_disks(state.layout), guests=(PROXY,))))
    leave_free(harness, **free_gib)
    return harness


def test_a_rollout_is_refused_without_room(engine):
    with pytest.raises(AssertionError, match="HA may copy the disks of 100"):
        rollout(engine, pve02=1, pve03=1).submit("update --all --reboot")


@pytest.mark.parametrize(("gib", "state"), [(30, State.SUCCEEDED), (1, State.FAILED)])
def test_a_rollout_measures_at_each_node(engine, gib, state):
    harness = rollout(engine)
    id_ = harness.approved("update --all --reboot")
    leave_free(harness, pve02=gib, pve03=gib)
    assert harness.run_to_end(id_).state is state
    assert (guest(harness, 100), damaged(harness)) == (("pve01", True), ())


def test_halted_rollout_says_how_to_make_room(engine):
    harness = rollout(engine)
    id_ = harness.approved("update --all --reboot")
    leave_free(harness, pve02=1, pve03=1)
    assert "run on pve02: `lvextend" in harness.run_to_end(id_).why.render("en").splitlines()[-1]
