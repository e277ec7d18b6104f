"""A guest that stops by itself alerts once, and one that is meant to be off does not."""

import json
import time
from dataclasses import replace

import pytest

from bot.cluster.health.declaration import Observed
from bot.cluster.pve.guests.sightings import GuestSightings
from bot.commands.policy import Rule
from bot.core.action import Risk, Severity
from bot.core.i18n import verbatim
from bot.core.units import MINUTE_US
from bot.demo.cluster.model.guest_starts import start_guest, stop_guests
from bot.demo.guest_faults import fail_thaw
from bot.services.monitoring.incidents import MonitorState
from bot.services.monitoring.snapshot import HealthIssue, HealthSnapshot
from bot.services.monitoring.stopped_guests import follow_guests
from bot.store import SqlLedger
from tests.actions.guest.commands_helpers import EditedNodes
from tests.services.monitoring.health_monitor_helpers import PROD
from tests.services.monitoring.snooze_handler_helpers import ALICE, BOB
from tests.services.monitoring.stopped_guests_helpers import Watch

pytestmark = pytest.mark.integration

MAIL = "guest-stopped new02 120"
STOPPED = "guest.stopped-without-task"


@pytest.fixture
def watch(engine):
    watch = Watch(engine)
    watch.looks(1)
    return watch


def test_killed_guest_alerts_once_after_five_minutes(watch):
    watch.kill(120)
    watch.looks(5)
    assert watch.told == {}
    watch.looks(1)
    assert watch.told == {"1.0": [MAIL]}
    assert "shut down from inside" in watch.messages["1.0"]["text"]
    assert watch.buttons()["Start 120"] == "guest start 120 --cluster pve-prod"
    assert watch.buttons()["Meant to be off"] == "guests dismiss 120 --cluster pve-prod"

    watch.write(locks=((120, "backup"),))  # the nightly backup
    watch.looks(3)
    watch.write(locks=())
    watch.looks(7)
    assert watch.told["1.0"] == [MAIL]
    assert [keys for keys in watch.told.values() if MAIL in keys] == [[MAIL]]

    watch.start(120)
    watch.looks()
    assert "Guest 120 is running again on new02" in watch.messages["1.0"]["text"]


def test_guests_that_stop_together_share_one_alert_and_have_their_own_buttons(watch):
    watch.kill(120, 132)
    watch.looks(6)
    assert len(watch.told) == 1
    assert watch.buttons()["Start 2 guests"] == "guest start 120,132 --cluster pve-prod"
    assert watch.buttons()["Start 132"] == "guest start 132 --cluster pve-prod"
    assert watch.run(watch.buttons()["Meant to be off: 120"]).report.data == {"dismissed": [120]}
    watch.looks(2)
    assert (watch.buttons()["Meant to be off"], "Start 120" in watch.buttons()) == (
        "guests dismiss 132 --cluster pve-prod",
        False,
    )


@pytest.mark.parametrize("nodes", [("new02",), ("new01", "new03")])
def test_start_is_withdrawn_without_the_node_or_quorum(watch, nodes):
    watch.kill(120)
    watch.looks(6)
    for node in nodes:
        watch.cluster.power(node, "off")
    watch.looks(1)
    assert "Start 120" not in watch.buttons()


def test_start_is_not_offered_where_the_policy_lacks_it(watch):
    watch.rules = ()
    watch.kill(120)
    watch.looks(6)
    assert [line.split()[0] for line in watch.buttons().values()] == ["guests", "diagnose", "ack", "snooze"]


def test_short_stop_and_stop_by_a_task_raise_nothing(watch):
    watch.kill(120)
    watch.looks(4)
    watch.start(120)
    watch.looks(1)
    watch.cluster.change(lambda state: stop_guests(state, [120], "new02"))
    watch.looks(7)
    assert (watch.told, STOPPED in watch.levels("diagnose")) == ({}, False)


def test_guest_that_was_off_before_the_watch_is_listed_and_alerts_only_after_it_has_run(engine):
    watch = Watch(engine)
    watch.kill(120)
    watch.looks(7)
    assert watch.told == {}
    assert [issue.about for issue in watch.bot().snapshots.last()[PROD].troubles] == [MAIL]

    watch.start(120)
    watch.looks(1)
    watch.kill(120)
    watch.looks(6)
    assert watch.told == {"1.0": [MAIL]}


@pytest.mark.parametrize(("judged_us", "ago_s", "expected"), [(1, 20, True), (1, 9000, False), (0, 20, False)])
def test_guest_that_ran_only_between_two_polls_is_followed(judged_us, ago_s, expected):
    observed = Observed({}, None, None, guests=GuestSightings(ended_ago_s={"new02 120": ago_s}))
    issue = HealthIssue(MAIL, Severity.WARNING, verbatim("down"))
    current = HealthSnapshot(MINUTE_US, {}, (issue,), observed=observed)
    assert bool(follow_guests(MonitorState(judged_us), current)) == expected


def test_dismissal_is_audited_and_holds_until_the_guest_runs(watch):
    watch.kill(120)
    watch.looks(6)
    assert watch.run('guests dismiss mail --reason "moved to the cloud"').report.data == {"dismissed": [120]}
    watch.looks(8)
    assert watch.told == {"1.0": []}
    assert "is meant to be off. Dismissed by alice" in watch.messages["1.0"]["text"]
    assert watch.run("status").report.level in {Severity.GOOD, Severity.NOTE}
    for line in ("diagnose", "guests 120"):
        assert (watch.levels(line)["guest.meant-to-be-off"], STOPPED in watch.levels(line)) == (Severity.NOTE, False)

    watch.at_us += 120 * MINUTE_US
    watch.start(120)
    watch.looks(1)
    watch.kill(120)
    watch.looks(6)
    assert watch.told["2.0"] == [MAIL]
    rows = [row for row in SqlLedger(watch.engine, watch.now_us).page() if row.kind.startswith("guest.")]
    dismissed, ended = (json.loads(row.body) for row in rows)
    assert (dismissed["detail"]["guests"], dismissed["detail"]["reason"]) == ([120], "moved to the cloud")
    assert (ended["kind"], ended["actor"], ended["detail"]["guests"]) == ("guest.undismissed", "bot", [120])


def test_status_that_lags_behind_a_backup_ends_no_dismissal(watch):
    watch.kill(120)
    watch.run("guests dismiss 120")
    nodes = EditedNodes(watch.cluster)
    nodes.edits = [(".rrd", "mail:stopped", "mail:running")]
    watch.at_us += MINUTE_US
    replace(watch.bot(), clusters={PROD: nodes.as_cluster()}).watch(PROD)
    watch.looks(7)
    assert (watch.told, STOPPED in watch.levels("diagnose")) == ({}, False)


def test_dismissal_names_what_it_skips_and_follows_the_rules_for_snoozes(watch):
    watch.kill(120)
    assert "nothing to dismiss. State: running" in watch.run("guests dismiss 131").refusal.render("en")
    assert [*watch.levels("guests dismiss 120,131")] == ["guest.nothing-to-dismiss"]
    watch.rules = (Rule(actions=frozenset({"snooze"}), risks=frozenset({Risk.CHANGE}), groups=frozenset({"ops"})),)
    assert watch.run("guests dismiss 120", BOB).refusal
    assert watch.run("guests dismiss 120", ALICE).report


def test_failed_starts_alert_once_and_are_dismissed_one_by_one(watch):
    homes = {120: "new02", 132: "new03"}
    watch.cluster.change(lambda state: replace(state, unstartable=frozenset(homes.items())))
    for vmid, node in homes.items():
        watch.cluster.change(lambda state, vmid=vmid, node=node: start_guest(state, vmid, node, 0)[1])
    watch.looks(3)
    assert watch.told == {"1.0": ["start-failed new02 120", "start-failed new03 132"]}
    assert watch.buttons()["Start 120"] == "guest start 120 --cluster pve-prod"
    assert watch.run(watch.buttons()["Meant to be off: 120"]).report.data == {"dismissed": [120]}
    watch.looks(3)
    assert watch.told == {"1.0": ["start-failed new03 132"]}
    assert watch.levels("guests 120")["guest.meant-to-be-off"] is Severity.NOTE


def test_failed_thaw_alerts_once_until_the_vm_is_thawed(watch):
    watch.cluster.change(lambda state: fail_thaw(state, 120, time.time()))
    watch.looks(4)
    assert watch.told == {"1.0": ["guest-frozen new02 120"]}
    assert watch.buttons()["Thaw 120"].startswith("guest thaw 120")
    watch.cluster.change(lambda state: replace(state, unthawed_guests=frozenset()))
    watch.looks(2)
    assert "Guest 120 is no longer reported as frozen" in watch.messages["1.0"]["text"]
