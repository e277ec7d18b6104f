"""pvestatd reports a guest as stopped for up to 10 s after its start. A card must not depend on that."""

import pytest

from bot.approvals.request import State
from bot.approvals.staleness import stale_reason
from bot.demo.cluster.model.guests import NFS, GuestSpec
from tests.actions.patch_day.guest_outcomes_helpers import edit_rows
from tests.actions.patch_day.harness import PatchDay
from tests.drills.drill import play
from tests.drills.open_measures_helpers import go_on
from tests.support.rollout_harness import three_nodes

pytestmark = pytest.mark.integration
VM, CONTAINER = 201, 202


def cluster(*lines):
    guests = (
        GuestSpec(VM, "qemu", "web", "pve02", storage=NFS),
        GuestSpec(CONTAINER, "lxc", "proxy", "pve02", storage=NFS),
    )
    day = PatchDay(three_nodes(guests=guests))
    for line in lines:
        day.run(line)
    return day


def publish(day, **fields):
    """Change the published rows of both guests, until the returned function is called."""
    return edit_rows(day, lambda _node, row: row | fields if row.get("vmid") in {VM, CONTAINER} else row)


@pytest.mark.parametrize(
    ("earlier", "line"),
    [
        (["evacuate pve02"], "return pve02 --guests 201,202"),
        (["ha add 202", "evacuate pve02"], "return pve02 --guests 201,202"),
        ([], "reboot pve02"),
        ([], "poweroff pve02"),
        ([], "poweroff --all"),
        ([], "maintenance enter pve02"),
        (["ha add 202"], "maintenance enter pve02"),
        ([], "ha add 201"),
        ([], "ha add 201 --state stopped"),
    ],
)
def test_card_counts_a_guest_that_has_just_started(earlier, line):
    day = cluster(*earlier)
    catch_up = publish(day, status="stopped")
    early = day.ask(line).proposal
    catch_up()
    later = day.processor.replanner.replan(early.plan, early.requirements).plan
    assert early.plan.findings == later.findings
    assert stale_reason(early.plan, later) is None


def test_return_after_a_recovery_counts_a_guest_that_has_just_started():
    drill = play("3 ha bmcs; unplug pve02; type recover pve02 --start all; approve; run; wait 180")
    catch_up = edit_rows(drill.site, lambda _node, row: row | {"status": "stopped"} if "vmid" in row else row)
    drill.play("type return pve02")
    catch_up()
    preconditions = drill.request.plan.preconditions
    assert list(preconditions["guests_running"]) == list(preconditions["guests_to_return"]) != []
    go_on(drill, "approve; run")
    assert drill.request.state is State.SUCCEEDED


def test_impact_counts_a_guest_that_has_just_started():
    day = cluster()
    expected = day.ask("impact pve02").report.data
    publish(day, status="stopped")
    assert day.ask("impact pve02").report.data == expected


def test_process_of_a_backup_is_no_start():
    day = cluster("evacuate pve02")
    publish(day, status="stopped", lock="backup")
    assert day.plan("return pve02 --guests 201,202").preconditions["guests_running"] == []
