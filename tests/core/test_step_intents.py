"""A step's intent: what it declares, how a plan stores that, and what the steps of earlier releases mean."""

import json
from dataclasses import replace

import pytest

from bot.approvals.backup_waits import BackupWaits
from bot.core import step_intents as intents
from bot.core.action import Step
from bot.core.i18n import verbatim
from bot.core.legacy.steps import intent_of_stored
from bot.core.plan import parse_plan
from bot.core.step_intents import MigrationMode
from tests.support.builders import make_plan

LIVE = intents.MigrateGuest(100, MigrationMode.LIVE)
MIGRATE = Step("pve01", verbatim("step"), ("qm", "migrate", "100", "pve02", "--online"))


def plan_with(step):
    return replace(make_plan(), steps=(step,))


def test_declared_intent_does_not_depend_on_the_command():
    assert (
        replace(MIGRATE, argv=("/usr/sbin/qm", "migrate", "--online=1", "100", "pve02"), declares=LIVE).intent == LIVE
    )


def test_plan_stores_only_a_declared_intent():
    (undeclared,) = json.loads(plan_with(MIGRATE).text)["steps"]
    (declared,) = json.loads(plan_with(replace(MIGRATE, declares=LIVE)).text)["steps"]
    assert declared == undeclared | {"declares": {"type": "migrate-guest", "vmid": 100, "mode": "live"}}
    assert "declares" not in undeclared
    assert intent_of_stored(declared) == intent_of_stored(undeclared) == LIVE


@pytest.mark.parametrize(("known", "unknown"), [('"migrate-guest"', '"clone-guest"'), ('"mode":', '"speed":1,"mode":')])
def test_plan_with_a_later_releases_intent_is_refused(known, unknown):
    text = plan_with(replace(MIGRATE, declares=LIVE)).text
    with pytest.raises(ValueError, match=r"clone-guest|speed"):
        parse_plan(text.replace(known, unknown))


@pytest.mark.parametrize(
    ("command", "intent"),
    [
        ("pct migrate 102 pve02 --restart", intents.MigrateGuest(102, MigrationMode.RESTART)),
        ("sh -c : migrate-replicated qm 100 pve02", intents.MigrateGuest(100, MigrationMode.OFFLINE)),
        ("sh -c : record-and-run /run.json {} qm migrate 100 pve02 --online", LIVE),
        ("sh -c : start-stopped-guests qm:200:0 pct:202:30", intents.StartGuests((200, 202))),
        ("sh -c cancel-force shut-down-or-force pct 102 28 60 9 started none", intents.TimedForce(102, restarts=True)),
        ("sh -c : shut-down-or-force qm 100 60 60 9 stopped vm:100", intents.TimedForce(100, "vm:100", False, False)),
        ("sh -c : force-guest-off qm 100 9 vm:100", intents.ForceOff("vm:100", can_hand_over=False)),
        ("sh -c hand-over reset-vm 100 9 none started", intents.ResetVm("vm:100")),
        ("sh -c : wait-maintenance pve02 in vm:100", intents.AwaitHa(("vm:100",), source="pve02", is_cheap=False)),
        ("sh -c : recover-without-disks /etc/pve/nodes/pve02/lxc/202.conf", intents.RecoverGuest(202, True)),
        ("sh -c : snapshot-guest-with-ram qm 100 before text", intents.SnapshotGuest(100, saves_ram=True)),
        ("pvenode wakeonlan pve02", intents.WakeOnLan("pve02")),
        # Commands that a team may declare:
        ("qm start 100", intents.SwitchGuests()),
        ("qm migrate --online 100 pve02", intents.SwitchGuests()),
        ("pvecm expected many", None),
        ("bmc power-on host id", None),
        ("sh -c :", None),
    ],
)
def test_undeclared_step_is_read_from_its_command(command, intent):
    assert replace(MIGRATE, argv=tuple(command.split())).intent == intent


@pytest.mark.parametrize(("state", "guests"), [("ignored", set()), ("stopped", {"100"})])
def test_ha_change_waits_for_a_backup_by_its_state_not_its_line(state, guests):
    step = replace(MIGRATE, argv=("ha-manager",), declares=intents.SetHaState("vm:100", state))
    plan = replace(plan_with(step), action="ha", subcommand="set", line="ha set ignored-db", guests=frozenset({100}))
    assert BackupWaits.of(plan).guests == guests
