"""Forced stops, snapshots, rollbacks and backups through the real runner, and the harm that the oracle sees in them."""

from dataclasses import replace
from unittest.mock import patch

import pytest

from bot.actions.guest.snapshots import rollback
from bot.approvals.request import State
from bot.demo.cluster.handlers import ha
from tests.drills.drill import play
from tests.drills.oracle import DrillFailedError
from tests.drills.routine import RoutinePromise
from tests.drills.site import Site

RUN = "approve; run"
CLUSTER = "3 ha replication snapshots"
FAILOVER = f"{CLUSTER} bmcs; wait 900; watch; unplug pve02; wait 240; watch"
TAKEN = "3 replication ram-snapshots; wait 900; watch; split pve02; wait 300; take 200 pve01; watch"


def codes(drill):
    return {finding.code for finding in drill.request.plan.findings}


@pytest.mark.parametrize(("line", "hosts"), [("shutdown 202", []), ("reboot 202", ["pve02"])])
def test_a_hung_guest_is_forced_from_the_result_of_the_clean_attempt(line, hosts):
    drill = play(f"3 ha; hang 202; type guest {line}; {RUN}; press guest {line} --force; {RUN}; wait 180")
    assert (drill.request.plan.line, drill.request.state) == (f"guest {line} --force", State.SUCCEEDED)
    assert drill.site.hosts_of(202) == hosts
    assert ha.services(drill.site.state, "pve01")["vm:202"][1] == ("started" if hosts else "stopped")


def test_a_paused_vm_is_resumed_alone_from_its_alert():
    drill = play(f"3 ha routine; wait 900; pause 202; watch; press guest resume 202; {RUN}")
    assert (drill.request.state, drill.is_self_confirmed, drill.site.state.paused_guests) == (State.SUCCEEDED, True, ())


def test_a_frozen_vm_is_thawed_alone_from_its_alert():
    drill = play(f"3 ha routine; wait 900; fail-thaw 202; watch; watch; press guest thaw 202; {RUN}")
    assert (drill.request.state, drill.is_self_confirmed) == (State.SUCCEEDED, True)
    assert not drill.site.state.unthawed_guests


def test_a_thaw_passes_the_shutdown_that_is_stuck_on_it():
    drill = play(f"3; fail-thaw 200; hang 200; type guest shutdown 200; approve; hold; type guest thaw 200; {RUN}")
    assert (drill.request.plan.line, drill.request.state) == ("guest thaw 200", State.SUCCEEDED)


@pytest.mark.parametrize("fault", ["freeze pve01 pve02", "freeze pve01 pve03", "unplug pve02"])
def test_alert_withdraws_resume_without_the_node_or_quorum(fault):
    drill = play(f"3; pause 200; watch; {fault}; watch")
    assert "guest resume 200" in drill.buttons
    assert "guest resume 200" not in drill.fresh


def test_alert_offers_resume_again_with_quorum():
    drill = play("3; pause 200; watch; split pve02; watch; reconnect; watch")
    assert "guest resume 200" in drill.fresh


def test_a_vm_that_was_taken_from_a_silent_node_is_not_resumed():
    drill = play(
        "3; watch; unplug pve02; wait 400; watch; move 200 pve01; unlock 200; pause 200; type guest resume 200"
    )
    assert [finding.code for finding in drill.answer.report.findings if finding.blocks] == ["guest.may-run-elsewhere"]


def test_only_the_snapshot_and_the_backup_are_confirmed_alone():
    drill = play(f"{CLUSTER} routine; wait 900")
    alone = []
    for line in ("backup 202", "snapshot 202 new", "rollback 202 new", "delsnapshot 202 new", "reboot 202 --force"):
        for event in (f"type guest {line}", "approve", "run"):
            drill.play(event)
        assert (drill.request.plan.line, drill.request.state) == (f"guest {line}", State.SUCCEEDED)
        alone.append(drill.is_self_confirmed)
    assert alone == [True, True, False, False, False]


def test_a_rollback_keeps_the_newer_disks_of_a_returned_node():
    drill = play(
        f"{FAILOVER}; type return pve02 --keep-disks --no-migrate; {RUN}; type guest rollback 202 before; {RUN}"
    )
    assert drill.request.state is State.SUCCEEDED
    assert "guest.rollback-replica-stale" in codes(drill)
    assert drill.site.state.disks.has_unique_writes(202, "pve02")


def test_the_oracle_blames_a_rollback_that_replicates_over_newer_disks():
    script = f"{FAILOVER}; boot pve02; type guest rollback 202 before; {RUN}"
    assert play(script).site.state.disks.has_unique_writes(202, "pve02")
    with (
        patch.object(rollback._Rollback, "find_sync_obstacle", return_value=None),
        pytest.raises(DrillFailedError, match="newest disk lost"),
    ):
        play(script)


def test_the_oracle_notices_a_replica_that_was_not_rolled_back():
    def only_wait(_job, _label, node, _guard):
        return rollback.steps.running_check(node, [], 60)

    with patch.object(rollback, "sync_job_step", only_wait), pytest.raises(DrillFailedError, match="false OK"):
        play(f"{CLUSTER}; wait 960; type guest rollback 202 before; wait 10; {RUN}")


def test_the_oracle_blames_a_rollback_that_starts_a_second_copy():
    script = f"{TAKEN}; type guest rollback 200 before; {RUN}"
    assert play(script).site.hosts_of(200) == ["pve02"]
    with (
        patch.object(rollback.shared, "warn_of_copies", return_value=()),
        pytest.raises(DrillFailedError, match="guest runs twice"),
    ):
        play(script)


@pytest.mark.parametrize(
    ("before", "command", "breaches"),
    [
        ("", "snapshot-guest qm 200 new -", []),
        ("", "delete-snapshot qm 200 before", [("deletes a snapshot of", 200)]),
        ("", "roll-back-guest qm 200 before running running -", [("restarts", 200)]),
        ("", "force-guest-off qm 200 20000 none", [("stops", 200)]),
        ("shut-down-guest qm 200 60", "roll-back-guest qm 200 before stopped stopped -", [("overwrites", 200)]),
    ],
)
def test_the_routine_promise_covers_snapshots(before, command, breaches):
    site = Site(CLUSTER)
    if before:
        site.inject(f"console pve02 sh -c - {before}")
    promise = RoutinePromise(site)
    site.inject(f"console pve02 sh -c - {command}")
    assert promise.find_breaches() == breaches


def test_a_pool_that_fills_after_the_approval_supersedes_the_rollback():
    drill = play("3")
    layout = drill.site.state.layout
    guests = tuple(replace(guest, storage="local-lvm") for guest in layout.guests)
    drill.site.cluster.change(lambda state: replace(state, layout=replace(layout, guests=guests)))
    for event in ("type guest snapshot 200 first", "approve", "run", "type guest rollback 200 first", "approve"):
        drill.play(event)
    drill.play("fill 0 pve02")
    drill.play("run")
    assert (drill.request.state, drill.site.state.missing_volumes) == (State.SUPERSEDED, frozenset())
