"""A guest that has only a backup: from the offer to give it up, through its restore, to its old node's return."""

from dataclasses import replace

import pytest

from bot.cluster.measures import NO_MEASURES
from bot.core.action import Severity
from bot.demo.cluster.handlers.replication import replication_jobs
from tests.drills.drill import play
from tests.drills.helpers import RUN, blockers, write_files
from tests.drills.return_helpers import disabled_jobs, measures, run

ABANDON = "recover pve02 --abandon 203"
GIVEN_UP = f"3 local bmcs; unplug pve02; type {ABANDON}; {RUN}"
RESTORE_AND_START = f"press guest restore 203; {RUN}; press guest start 203; {RUN}"
BOOT = "boot pve02; wait 400"
OLD_VOLUME = "local-lvm:subvol-203-disk-0"


def go_on(drill, script):
    for event in script.split("; "):
        drill.play(event)
    return drill


def status(drill):
    drill.play("type status --all")
    return {finding.code: finding for finding in drill.answer.report.findings}


def offers(drill, line):
    drill.fresh = {}
    drill.play(f"type {line}")
    return list(drill.fresh)


@pytest.mark.parametrize(
    ("fault", "line"),
    [
        ("3 local bmcs; freeze pve02", "recover pve02 --fence --abandon 203"),
        ("3 local; unplug pve02", ABANDON),
    ],
)
def test_buttons_lead_from_the_alert_to_the_start(fault, line):
    drill = play(f"{fault}; watch; press impact pve02; press {line}; {RUN}; {RESTORE_AND_START}")
    assert all(drill.site.hosts_of(vmid) for vmid in (200, 203))
    assert not {"recovery.guest-not-restored", "guest.left-down"} & status(drill).keys()


def test_result_and_refusal_of_a_plain_recovery_offer_to_give_the_rest_up():
    drill = play(f"3 local bmcs; unplug pve02; type recover pve02; {RUN}")
    assert ABANDON in drill.fresh
    assert ABANDON in offers(drill, "recover pve02")


def test_guest_without_a_backup_is_never_offered():
    drill = play("3 local bmcs")
    write_files(drill, {"jobs.cfg": ""})
    drill.play("unplug pve02")
    assert not [
        line for report in ("impact pve02", "recover pve02") for line in offers(drill, report) if "abandon" in line
    ]


def test_guest_stays_visible_until_it_runs():
    drill = play(f"{GIVEN_UP}; watch; wait 300; watch")
    assert drill.fresh["guest restore 203"] == "the alert"
    assert "guest restore 203" in offers(drill, "status")
    go_on(drill, f"press guest restore 203; {RUN}; wait 60")
    assert status(drill)["guest.left-down"].level is Severity.BAD
    assert "guest start 203" in offers(drill, "status")


def test_guest_that_is_no_longer_needed_can_be_dismissed():
    drill = play(f"{GIVEN_UP}; type guests dismiss 203")
    assert "recovery.guest-not-restored" not in status(drill)


def test_node_that_returns_before_the_restore_has_the_better_disks():
    drill = play(f"{GIVEN_UP}; {BOOT}")
    advice = status(drill)["recovery.guest-not-restored"].fix.render("en")
    assert "`mv /etc/pve/nodes/pve02/lxc/203.conf.abandoned /etc/pve/nodes/pve02/lxc/203.conf`" in advice
    assert "guest restore 203" not in offers(drill, "status")


def test_old_volumes_outlast_the_return_and_are_named_until_deleted():
    drill = play(f"{GIVEN_UP}; {RESTORE_AND_START}; {BOOT}")
    (host,) = drill.site.hosts_of(203)
    assert "recovery.old-volumes" in run(drill, "return pve02")
    assert drill.site.hosts_of(203) == [host] != ["pve02"]
    go_on(drill, "wait 400; review")
    note = status(drill)["recovery.old-volumes"]
    assert drill.answer.report.level is Severity.GOOD
    assert note.fix.render("en").endswith(f"on pve02 and on no other node: `pvesm free {OLD_VOLUME}`")
    assert "mv " not in note.fix.render("en")

    drill.site.cluster.change(lambda state: replace(state, disks=replace(state.disks, left=())))
    assert "recovery.old-volumes" not in status(drill)
    assert measures(drill) == NO_MEASURES


def test_nothing_resumes_the_job_of_a_restored_guest_unasked():
    drill = play(f"3 replication bmcs; unplug pve02; type recover pve02 --abandon 200; {RUN}")
    go_on(drill, f"press guest restore 200; {RUN}; press guest start 200; {RUN}")
    run(drill, "return pve02")
    go_on(drill, "wait 400")
    assert "200-0" in disabled_jobs(drill)
    assert blockers(drill, "return pve02")
    (job,) = (job for job in replication_jobs(drill.site.state, "pve01") if job.guest == 200)
    target = job.target_from(*drill.site.hosts_of(200))
    assert "placement.runs-disabled-job" in blockers(drill, f"guest migrate 200 {target}")
    assert blockers(drill, "replication enable 200-0") == ["replication.enable-overwrites"]
    assert "pve02" not in drill.site.hosts_of(200)


def test_guest_that_ha_has_moved_without_its_disks_is_restored_under_its_vmid():
    drill = play("3 local bmcs")
    write_files(drill, {"ha/resources.cfg": "ct: 203\n\tstate started\n"})
    go_on(drill, f"wait 60; unplug pve02; wait 400; watch; press impact pve02; press ha remove ct:203; {RUN}")
    assert "impact pve02" in drill.fresh
    assert "recovery.guest-without-disks" in status(drill)
    go_on(drill, f"press impact pve02; press {ABANDON}; {RUN}; {RESTORE_AND_START}")
    assert drill.site.hosts_of(203)


def test_consent_to_overwrite_old_disks_names_the_writes_since_the_backup():
    restored = f"type guest restore 200 --node pve01; {RUN}; type guest start 200; {RUN}"
    drill = play(f"3 replication bmcs; wait 900; unplug pve02; type recover pve02 --abandon 200; {RUN}; {restored}")
    go_on(drill, f"type return pve02; {RUN}; type return pve02 --accept replication")
    losses = [finding.text.render("en") for finding in drill.answer.proposal.plan.findings if finding.question]
    assert losses
    assert all("since the backup from which it was restored" in loss for loss in losses)


def test_guest_whose_node_dies_during_its_restore_can_be_given_up_again():
    restoring = "type guest restore 203 --node pve03 --storage nfs; approve; hold"
    drill = play(f"5 bmcs local; die pve02; type {ABANDON}; {RUN}; {restoring}; unplug pve03; watch; cannot-tell")
    assert "recover pve03 --abandon 203" in offers(drill, "impact pve03")
    go_on(drill, f"press recover pve03 --abandon 203; {RUN}; {RESTORE_AND_START}")
    assert drill.site.hosts_of(203)
