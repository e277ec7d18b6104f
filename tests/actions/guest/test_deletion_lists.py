"""`guest delsnapshot` with a list of guests, or of snapshots."""

from dataclasses import replace

import pytest

from bot.cluster.pve.guests.volumes import GuestVolumes
from bot.cluster.pve.storage.snapshot_support import VolumeSnapshots
from bot.core.action import Severity
from bot.demo.cluster.model import pmxcfs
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
from tests.support.builders import ALICE


def test_one_plan_deletes_that_snapshot_of_each_guest():
    day = cluster("guest snapshot web,dns,zvol first", "guest snapshot web second")
    plan = day.plan("guest delsnapshot web,dns first")
    assert [step.argv[-3:] for step in plan.steps] == [("qm", "100", "first"), ("pct", "102", "first")]
    assert [finding.code for finding in plan.findings].count("guest.deletes-snapshot") == 2
    assert not is_routine(plan)
    assert day.run("guest delsnapshot web,dns first").level is Severity.GOOD, day.output
    assert snapshots(day) == [(105, "first"), (100, "second")]


def test_guest_without_the_snapshot_is_skipped():
    day = cluster("guest snapshot web first")
    plan = day.plan("guest delsnapshot web,dns first")
    assert len(plan.steps) == 1
    assert "102" in findings(plan)["guest.skipped"].text.render("en")
    assert day.blockers("guest delsnapshot web,dns frist") == ["guest.unknown-snapshot", "guest.no-snapshots"]


def test_each_guest_keeps_the_check_of_its_replication(monkeypatch):
    day = cluster("guest snapshot dns,zvol first", replication=JOB)
    assert day.plan("guest delsnapshot dns,zvol first")
    edit_answers(monkeypatch, VolumeSnapshots.argv(["tank/subvol-102-disk-0"]), "__replicate_102-0", "other")
    assert day.blockers("guest delsnapshot dns,zvol first") == ["guest.snapshot-needed"]


def test_list_of_snapshots_offers_one_deletion_for_each_name():
    day = cluster("guest snapshot web,dns first", "guest snapshot web second")
    report = day.processor.process("guests --snapshots", ALICE, "").report
    lines = {button.line.partition(" --cluster")[0] for button in report.buttons if "delsnapshot" in button.line}
    assert lines == {"guest delsnapshot 100,102", "guest delsnapshot 100,102 first", "guest delsnapshot 100 second"}


@pytest.mark.parametrize(
    ("language", "label"), [("en", "100: delete …20270109-2005…"), ("fr", "100\xa0: supprimer …2005…")]
)
def test_label_keeps_the_guest_and_the_end_of_a_dated_name(language, label):
    report = cluster("guest snapshot web snap-20270109-2005").ask("guests --snapshots").report
    assert [button.label.render(language) for button in report.buttons] == [label]


@pytest.fixture(scope="module")
def prepared():
    return cluster(*(f"guest snapshot {words}" for words in ("web,dns s1", "web s2", "web s3", "zvol s4")))


@pytest.fixture
def day(prepared):
    return prepared.copy()


def deleted(plan):
    return [f"{step.argv[-2]}/{step.argv[-1]}" for step in plan.steps]


def english(texts):
    return [text.render("en") for text in texts]


def lock(day, vmid, name):
    day.cluster.change(lambda state: pmxcfs.write(state, "pve01", locks=((vmid, name),) if name else ()))


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ("web s3,s1", ["100/s1", "100/s3"]),
        ("web s3, s1, web/s1", ["100/s1", "100/s3"]),
        ("100,102 100/s2,dns/s1", ["100/s2", "102/s1"]),
        ("zvol,web s2,s4", ["105/s4", "100/s2"]),
        ("web,dns,zvol s1,vm:105/s4", ["100/s1", "102/s1", "105/s4"]),
    ],
)
def test_one_plan_deletes_exactly_the_chosen_snapshots_oldest_first(day, words, expected):
    before = {f"{vmid}/{name}" for vmid, name in snapshots(day)}
    assert deleted(day.plan(f"guest delsnapshot {words}")) == expected
    assert day.run(f"guest delsnapshot {words}").level is Severity.GOOD, day.output
    assert {f"{vmid}/{name}" for vmid, name in snapshots(day)} == before - set(expected)


def test_card_names_each_snapshot_that_goes_or_is_missing(day):
    plan = day.plan("guest delsnapshot web,dns s1,s2,s3")
    assert plan.summary.render("en") == "Delete 4 snapshots of VM 100 web, CT 102 dns on pve01"
    web, dns, skipped = (block.text for block in render_risks(plan, "en"))
    assert [name in web for name in ("VM 100", "s1 (", "s2 (", "s3 (")] == [True] * 4
    assert "CT 102 dns can no longer be rolled back to s1 (" in dns
    assert skipped.endswith("no such snapshot: CT 102 dns (s2, s3)")


@pytest.mark.parametrize("words", ["web s1,typo", "web typo,s1", "web,dns s1,typo", "web,dns s1,dns/s2"])
def test_name_that_matches_nothing_refuses_the_whole_request(day, words):
    assert set(day.blockers(f"guest delsnapshot {words}")) == {"guest.unknown-snapshot"}


@pytest.mark.parametrize(
    ("words", "error"),
    [
        ("web dns/s1", "does not name one of the guests"),
        ("web s1,,s2", "not a snapshot name"),
        ("web /s1", "not a VMID"),
        ("web " + ",".join(f"s{number}" for number in range(31)), "at most 30 snapshots"),
    ],
)
def test_bad_selection_is_explained(day, words, error):
    assert error in day.ask(f"guest delsnapshot {words}").refusal.render("en")


def test_request_is_filed_only_under_the_guests_that_were_chosen(day):
    assert day.plan("guest delsnapshot 100,102,105 100/s2,105/s4").filing.guests == (100, 105)


def test_disks_are_tested_for_each_snapshot(day, monkeypatch):
    fault = "s2\tdisk\tunlisted\tscsi0\tlocal-lvm:vm-100-disk-0\tpve/vm-100-disk-0\nend"
    edit_answers(monkeypatch, GuestVolumes.argv(100, "s2"), "end", fault)
    assert day.plan("guest delsnapshot web s1,s3")
    found = findings(day.ask("guest delsnapshot web s1,s2").report)
    refusal, offer = found["guest.snapshot-not-listed"], found["risk.can-accept"]
    assert refusal.blocks
    assert refusal.text.render("en").startswith("VM 100 web (s2):")
    assert "delsnapshot web s1,s2 --accept unchecked" in offer.fix.render("en")
    assert day.plan("guest delsnapshot web s1,s2 --accept unchecked")


def test_replication_is_checked_for_each_snapshot(monkeypatch):
    day = cluster("guest snapshot dns s1", "guest snapshot dns s2", replication=JOB)
    edit_answers(monkeypatch, VolumeSnapshots.argv(["tank/subvol-102-disk-0"]), "__replicate_102-0", "other")
    assert day.blockers("guest delsnapshot dns s1,s2") == ["guest.snapshot-needed"] * 2


def test_locked_guest_is_refused_once(day):
    lock(day, 100, "migrate")
    assert len(day.blockers("guest delsnapshot web s1,s2")) == 1


def test_replaced_snapshot_supersedes_the_plan(day):
    proposal = day.ask("guest delsnapshot web s1,s2").proposal
    assert staleness(day, proposal) is None
    edit_snapshots(day, taken_s=1_700_000_000)
    assert "replaced" in staleness(day, proposal).render("en")


def test_snapshot_replaced_during_the_run_is_kept_and_the_rest_is_offered(day):
    def replace_second(step):
        if step.argv[-1] == "s2":
            listed = day.cluster.situation.pve_of("pve01").snapshots
            edited = tuple(replace(each, taken_s=1) if each.name == "s2" else each for each in listed)
            day.cluster.change(lambda state: pmxcfs.write(state, "pve01", snapshots=edited))

    report = day.run("guest delsnapshot web,zvol s1,s2,s3,s4", replace_second)
    assert report.headline.render("en") == "1 of 4 done. Left: VM 100 web (s2, s3), VM 105 zvol (s4)"
    everything, without_failed = report.commands
    assert deleted(day.plan(everything)) == ["100/s2", "100/s3", "105/s4"]
    assert deleted(day.plan(without_failed)) == ["100/s3", "105/s4"]


@pytest.mark.parametrize(("name", "later"), [("snapshot-delete", "100 s3"), ("migrate", "100 s2,s3")])
def test_locked_guest_gets_its_rest_as_text_and_the_others_a_button(day, name, later):
    report = day.run(
        "guest delsnapshot web,zvol s1,s2,s3,s4", lambda step: lock(day, 100, name if step.argv[-1] == "s2" else "")
    )
    assert [line for line in report.commands if "delsnapshot" in line] == ["guest delsnapshot 105 s4"]
    assert f"continue with: /pve-cluster guest delsnapshot {later}" in english(report.next)[-1]
    assert [finding.code for finding in report.findings].count("guest.not-done") == 1


def test_undo_of_a_list_is_one_command_also_if_the_names_differ():
    day = cluster()
    undo = day.plan("guest snapshot web,dns same").undo
    assert undo.render("en") == "Run /pve-cluster guest delsnapshot 100,102 same"
    day.run("guest snapshot web")
    plan = day.plan("guest snapshot web,dns")
    line = plan.undo.render("en").removeprefix("Run /pve-cluster ")
    earlier = snapshots(day)
    assert all(day.run_step(step) for step in plan.steps)
    assert day.run(line).level is Severity.GOOD
    assert snapshots(day) == earlier
