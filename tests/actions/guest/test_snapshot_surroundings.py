"""What HA, the other nodes and failed reads mean for a snapshot, a rollback and a deletion."""

from dataclasses import replace

import pytest

from bot.actions.guest import scripts
from bot.cluster.pve.guests.snapshots import GuestSnapshots
from bot.cluster.pve.guests.volumes import GuestVolumes
from bot.cluster.pve.pools import ZfsPools
from bot.cluster.pve.storage.snapshot_support import VolumeSnapshots
from bot.cluster.pve.storage.storages import Storages
from bot.core.action import NodeUnreachableError
from bot.core.i18n import verbatim
from bot.demo.cluster.model.pve import GuestSnapshot
from tests.actions.guest import ha_effects_helpers as effects
from tests.actions.guest.commands_helpers import HA, ask, ha_state, written
from tests.actions.guest.force_helpers import FROZEN, IN_ERROR
from tests.actions.guest.refusal_cases import HA_STOPPED
from tests.actions.guest.rollback_cases import ROLLBACK
from tests.actions.guest.rollback_settings_helpers import ACCEPTED, ISO
from tests.actions.guest.snapshots_helpers import cluster, edit_answers, findings
from tests.actions.guest.storage_node import TAKEN_S, Setup, StorageNode
from tests.actions.patch_day.harness import PLAIN, rendered
from tests.cluster.ha import recorded_ha
from tests.support.simulated_nodes import SimulatedNodes


def with_snapshot(state, vmid, *, has_ram=False):
    return written(state, snapshots=(GuestSnapshot(vmid, "first", TAKEN_S, has_ram=has_ram),))


def with_ha(state, **fields):
    return written(state, ha=replace(state.pve_of("pve01").ha, **fields))


def fail_read(monkeypatch, command, code=""):
    send = SimulatedNodes.ask

    def failing(nodes, calls):
        error = NodeUnreachableError(verbatim("no answer").with_code(code))
        answers = zip(calls, send(nodes, calls), strict=True)
        return [error if call.argv == command else answer for call, answer in answers]

    monkeypatch.setattr(SimulatedNodes, "ask", failing)


@pytest.mark.parametrize("line", ["snapshot 101", "rollback 101 first", "delsnapshot 101 first"])
def test_a_stopped_guest_may_run_on_another_node(line):
    state = with_snapshot(PLAIN, 101)
    running = ask(f"guest {line}", state, (scripts.PROCESS_NAME, "absent", "running"))
    assert running.finding("guest.runs-elsewhere").blocks
    unread = ask(f"guest {line}", state, (scripts.PROCESS_NAME, "absent", "?"))
    assert not unread.refused
    assert "guest.may-run-elsewhere" in unread.alarms


@pytest.mark.parametrize("line", ["snapshot dns", "rollback dns first", "delsnapshot dns first"])
def test_the_card_shows_the_health_of_the_guests_storage(monkeypatch, line):
    day = cluster("guest snapshot dns first")
    edit_answers(monkeypatch, ZfsPools.ARGV, "ONLINE", "DEGRADED")
    assert "storage.zfs-degraded" in findings(day.plan(f"guest {line}"))


@pytest.mark.parametrize(
    "command",
    [GuestSnapshots.argv(102), Storages.ARGV, VolumeSnapshots.argv(["tank/subvol-102-disk-0"])],
    ids=["snapshots", "storages", "zfs"],
)
def test_a_failed_read_refuses_a_rollback(monkeypatch, command):
    day = cluster("guest snapshot dns first")
    fail_read(monkeypatch, command)
    assert day.blockers("guest rollback dns first") == ["evacuate.read-failed"]


def test_an_outdated_reader_says_that_the_volumes_are_not_checked(monkeypatch):
    day = cluster("guest snapshot web first")
    fail_read(monkeypatch, GuestVolumes.argv(100, "first"), "ssh.sudo-reader-outdated")
    assert "guest.volumes-not-checked" in findings(day.plan(ROLLBACK))


@pytest.mark.parametrize(
    ("vmid", "state", "edits", "code"),
    [
        (100, FROZEN, [], "guest.ha-disarmed"),
        (100, IN_ERROR, [], "guest.ha-error"),
        (100, HA, [ha_state("migrate")], "guest.ha-busy"),
        (101, with_ha(HA_STOPPED, disarm="freeze"), [], "guest.ha-disarmed"),
    ],
)
def test_a_rollback_that_stops_or_starts_the_guest_needs_ha(vmid, state, edits, code):
    result = ask(f"guest rollback {vmid} first", with_snapshot(state, vmid, has_ram=True), *edits)
    assert result.finding(code).blocks


@pytest.mark.parametrize(
    ("ha", "has_ram", "code"),
    [({"errors": ("vm:101",)}, False, "guest.stays-in-ha-error"), ({"disarm": "ignore"}, True, "guest.ha-will-stop")],
)
def test_the_rollback_of_a_stopped_guest_says_that_ha_keeps_it_down(ha, has_ram, code):
    result = ask("guest rollback 101 first", with_snapshot(with_ha(HA_STOPPED, **ha), 101, has_ram=has_ram))
    assert not result.refused
    assert code in result.alarms


def test_a_rollback_without_a_start_says_that_arming_ha_starts_the_guest(tmp_path, monkeypatch):
    day = StorageNode(tmp_path, monkeypatch, Setup(saved=ISO))
    day.run("ha add 100 --accept replication")
    day.cluster.change(lambda state: with_ha(state, disarm="ignore"))
    assert "guest.ha-will-start" in findings(day.plan(ACCEPTED))


@pytest.mark.parametrize(
    ("case", "code"),
    [(effects.CONFLICT, effects.RESTARTS), (effects.APART | {"crs": effects.BALANCER}, effects.BALANCED_CONTAINERS)],
)
def test_a_rollback_that_starts_the_guest_names_what_ha_may_restart(monkeypatch, case, code):
    state = with_snapshot(recorded_ha._cluster_state(case), 202, has_ram=True)
    monkeypatch.setattr(recorded_ha, "_cluster_state", lambda _case: state)
    assert code in effects.texts(effects.plan("guest rollback 202 first", case))


def test_a_failed_rollback_says_how_it_left_the_ha_resource():
    day = cluster("guest snapshot web first", "ha add 100 --accept replication")
    plan = day.plan(ROLLBACK)
    day.run("guest shutdown web")
    report = rendered(day.processor.reporter.failure_report(plan, None, 0))
    assert findings(report)["guest.rollback-left-stopped"].command == "guest start 100"

    day.cluster.change(lambda state: with_ha(state, errors=("vm:100",)))
    assert "guest.ha-error" in findings(rendered(day.processor.reporter.failure_report(plan, None, 0)))
