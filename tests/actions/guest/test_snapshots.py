"""`guest snapshot`, `rollback` and `delsnapshot` on the simulator."""

from dataclasses import replace

import pytest

from bot.cluster.pve.guests.snapshots import GuestSnapshots
from bot.cluster.pve.storage.snapshot_support import VolumeSnapshots
from bot.core.action import Severity
from bot.core.plan import Risk
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.state import Power
from bot.slack.views.request_summary import render_risks
from tests.actions.guest.snapshots_helpers import (
    JOB,
    cluster,
    edit_answers,
    edit_snapshots,
    findings,
    is_routine,
    snapshots,
    staleness,
)

PINS = "guest.snapshot-pins-guest"


def test_a_snapshot_has_a_dated_name_and_says_who_wanted_it_and_why():
    day = cluster("guest snapshot web --reason \"café; $(reboot) 'x'\"")
    (snapshot,) = day.cluster.situation.pve_of("pve01").snapshots
    assert (snapshot.name[:7], len(snapshot.name)) == ("snap-20", len("snap-20270101-1200"))
    assert snapshot.description.lower() == "requested by alice through pve-cluster-bot: café; $(reboot) 'x'"


@pytest.mark.parametrize("guests", ["web", "web,dns"])
def test_the_default_name_and_the_description_outlast_the_approval(monkeypatch, guests):
    day = cluster()
    proposal = day.ask(f"guest snapshot {guests} --reason upgrade").proposal
    parse = GuestSnapshots.parse
    monkeypatch.setattr(GuestSnapshots, "parse", lambda output: replace(parse(output), asked_at_s=2_000_000_000))
    assert staleness(day, proposal) is None


def test_default_names_do_not_collide():
    assert len({*snapshots(cluster("guest snapshot web", "guest snapshot web"))}) == 2


def test_a_list_gets_one_snapshot_each():
    assert snapshots(cluster("guest snapshot web,dns,cold before")) == [
        (100, "before"),
        (102, "before"),
        (101, "before"),
    ]


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("snapshot raw", "guest.snapshot-unsupported"),
        ("snapshot web,raw", "guest.snapshot-unsupported"),
        ("snapshot web first", "guest.snapshot-exists"),
        ("snapshot web Current", "guest.snapshot-reserved"),
        ("snapshot dns --ram", "guest.container-ram"),
        ("rollback web second", "guest.unknown-snapshot"),
        ("rollback dns first", "guest.no-snapshots"),
        ("delsnapshot web First", "guest.unknown-snapshot"),
    ],
)
def test_refusals(line, code):
    assert cluster("guest snapshot web first").blockers(f"guest {line}") == [code]


@pytest.mark.parametrize("name", ["2027-01-01", "a", "a.b", "a" * 41])
def test_an_invalid_name_is_explained(name):
    assert "is not a snapshot name" in cluster().ask(f"guest snapshot web {name}").refusal.render("en")


@pytest.mark.parametrize("line", ["snapshot web next", "rollback web first", "delsnapshot web first"])
def test_a_locked_guest_is_refused(line):
    day = cluster("guest snapshot web first")
    day.cluster.change(lambda state: pmxcfs.write(state, "pve01", locks=((100, "migrate"),)))
    assert day.blockers(f"guest {line}") == ["guest.locked"]


@pytest.mark.parametrize(
    ("arguments", "codes", "expected"),
    [
        ("web", {"guest.snapshot-pause", PINS}, True),
        ("dns", {"guest.snapshot-freeze"}, True),
        ("zvol", {"guest.snapshot-pause", "guest.snapshot-no-live-migration"}, True),
        ("cold --ram", {"guest.no-ram", PINS}, True),
        ("web --ram", {"guest.snapshot-ram", PINS}, False),
    ],
)
def test_what_is_routine(arguments, codes, expected):
    plan = cluster().plan(f"guest snapshot {arguments}")
    assert ({code for code in findings(plan) if code.startswith("guest.")}, is_routine(plan)) == (codes, expected)


def test_an_internal_qcow2_snapshot_of_a_running_vm_needs_approval(monkeypatch):
    edit_answers(monkeypatch, GuestSnapshots.argv(103), ".raw", ".qcow2")
    plan = cluster().plan("guest snapshot raw")
    assert "guest.snapshot-blocks" in findings(plan)
    assert not is_routine(plan)


@pytest.mark.parametrize("subcommand", ["rollback", "delsnapshot"])
def test_a_plan_is_bound_to_that_very_snapshot(subcommand):
    day = cluster("guest snapshot web first")
    proposal = day.ask(f"guest {subcommand} web first").proposal
    assert (proposal.plan.risk, staleness(day, proposal)) == (Risk.DESTRUCTIVE, None)
    edit_snapshots(day, taken_s=1)
    assert "replaced by another" in staleness(day, proposal).render("en")
    assert not day.run_step(proposal.plan.steps[0])
    assert "time of snapshot first" in day.output


def test_the_card_of_a_rollback_leads_with_what_is_lost(monkeypatch):
    day = cluster("guest snapshot web first")
    edit_answers(monkeypatch, GuestSnapshots.argv(100), "[first]\n", "[first]\nchanged: cipassword memory\n")
    lines = [block.text for block in render_risks(day.plan("guest rollback web first"), "en")]
    card = "\n".join(lines)
    assert "is lost" in lines[0]
    assert card.index("backup") < card.index("revert: cipassword, memory") < card.index("is stopped at once")


@pytest.mark.parametrize("in_ha", [False, True])
@pytest.mark.parametrize(("guest", "status"), [("web", "running"), ("cold", "stopped"), ("dns", "running")])
def test_a_guest_ends_as_it_was(guest, status, in_ha):
    day = cluster(f"guest snapshot {guest} first")
    vmid = snapshots(day)[0][0]
    if in_ha:
        day.run(f"ha add {vmid} --accept replication --state {'started' if status == 'running' else 'stopped'}")
    report = day.run(f"guest rollback {guest} first")
    assert (report.level, report.data["status"]) == (Severity.GOOD, status), day.output


def test_a_snapshot_with_ram_starts_a_stopped_vm_and_says_so():
    day = cluster("guest snapshot web first --ram", "guest shutdown web")
    assert "guest.rollback-starts" in findings(day.plan("guest rollback web first"))
    assert day.run("guest rollback web first").data["status"] == "running"


def test_a_rollback_that_did_nothing_is_no_success():
    day = cluster("guest snapshot web first")
    assert day.processor.reporter.final_report(day.plan("guest rollback web first"), None).level is Severity.BAD


def test_a_protected_guest_is_not_stopped_by_a_rollback():
    day = cluster("guest snapshot web first")
    clusters = {name: replace(each, protected_guests=frozenset({100})) for name, each in day.processor.clusters.items()}
    day.processor = replace(day.processor, clusters=clusters)
    assert day.blockers("guest rollback web first") == ["guests.protected-shutdown"]


def test_only_zfs_refuses_a_rollback_past_a_newer_snapshot():
    day = cluster("guest snapshot web,dns first", "guest snapshot web,dns second")
    assert day.blockers("guest rollback dns first") == ["guest.newer-snapshots"]
    assert day.run("guest rollback web first").level is Severity.GOOD
    assert len(snapshots(day)) == 4


def test_a_snapshot_of_other_software_prevents_a_rollback_on_zfs(monkeypatch):
    day = cluster("guest snapshot dns first")
    dataset = "tank/subvol-102-disk-0"
    edit_answers(monkeypatch, VolumeSnapshots.argv([dataset]), "@first\n", f"@first\n{dataset}@autosnap_hourly\n")
    assert day.blockers("guest rollback dns first") == ["guest.newer-snapshots"]


def test_a_replicated_guest_is_replicated_afterwards():
    day = cluster("guest snapshot dns first", replication=JOB)
    assert day.plan("guest rollback dns first").steps[-1].argv[3:] == ("sync-job", "102-0", "pve02")
    assert day.run("guest rollback dns first").level is Severity.GOOD, day.output


@pytest.mark.parametrize("is_disabled", [True, False], ids=["disabled", "target off"])
def test_a_job_that_cannot_run_is_named_instead(is_disabled):
    day = cluster(
        "guest snapshot dns first", replication=JOB.replace("\n\n", "\n\tdisable\n\n") if is_disabled else JOB
    )
    if not is_disabled:
        day.cluster.change(lambda state: state.with_power("pve02", Power.OFF))
    plan = day.plan("guest rollback dns first")
    assert "guest.rollback-replica-stale" in findings(plan)
    assert not any("sync-job" in step.argv for step in plan.steps)


def test_a_snapshot_that_replication_needs_is_kept(monkeypatch):
    day = cluster("guest snapshot dns first", replication=JOB)
    assert day.plan("guest delsnapshot dns first")
    edit_answers(monkeypatch, VolumeSnapshots.argv(["tank/subvol-102-disk-0"]), "__replicate_102-0", "other")
    assert day.blockers("guest delsnapshot dns first") == ["guest.snapshot-needed"]


def test_only_the_named_snapshot_is_deleted():
    day = cluster("guest snapshot web,dns first", "guest snapshot web second", "guest delsnapshot web first")
    assert snapshots(day) == [(102, "first"), (100, "second")]


def test_a_guest_that_does_not_start_after_its_rollback_leaves_a_stale_replica():
    day = cluster("guest snapshot dns first", replication=JOB)
    day.change(unstartable=frozenset({(102, "pve01")}))
    report = day.run("guest rollback dns first")
    assert "is rolled back to first, but has status stopped" in report.headline.render("en")
    assert "guest.rollback-not-replicated" in findings(report)
