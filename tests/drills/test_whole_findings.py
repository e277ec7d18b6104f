"""A finding has the same text and advice in every report, refusal and result."""

import pytest

from tests.drills.drill import play
from tests.drills.helpers import RUN

pytestmark = pytest.mark.integration

WITHOUT_DISKS = (
    f"5 ha replication bmcs; type ha add 200 --accept replication; {RUN}; outdated-conf pve01; wait 180; "
    "unplug pve02; wait 360"
)
LEFT = "200 guest200 to pve03 without its disks, which are still on pve02"
ABOUT_THE_GUEST = (
    "ha",
    "status --all",
    "diagnose --all",
    "guests 200",
    "guest start 200",
    "ha set 200 --state started",
)
OFF = "is powered off, according to its BMC"


def ask(drill, line):
    drill.play(f"type {line}")
    findings = drill.answer.report.findings
    return "\n".join(text.render("en") for finding in findings for text in (finding.text, finding.fix) if text)


def test_disks_on_an_absent_node_are_named_everywhere():
    drill = play(WITHOUT_DISKS)
    for line in ABOUT_THE_GUEST:
        text = ask(drill, line)
        assert LEFT in text, line
        assert "Bring pve02 back" in text, line
        assert "ha set vm:200" not in text, line


def test_way_back_is_given_everywhere_once_the_node_has_rejoined():
    drill = play(f"{WITHOUT_DISKS}; type return pve02 --accept replication; {RUN}")
    for line in ABOUT_THE_GUEST:
        text = ask(drill, line)
        assert LEFT in text, line
        assert "/etc/pve/nodes/pve02/qemu-server/" in text, line
        assert "rollback" not in text, line


def test_recovered_guest_that_fails_on_shared_storage_keeps_the_usual_advice():
    text = ask(play("3 ha bmcs; unstartable 201 pve01 pve03; unplug pve02; wait 360"), "ha")
    assert "ha set ct:201 --state started" in text
    assert "without its disks" not in text


@pytest.mark.parametrize("line", ["reset pve03", "links", "qdevice", "updates", "tasks", "certs", "ceph"])
def test_no_report_blames_ssh_for_a_node_that_is_off(line):
    drill = play("3 bmcs; unplug pve03; wait 60")
    assert "sshd" not in ask(drill, line)


def test_report_states_the_power_only_if_a_bmc_does():
    assert OFF in ask(play("3 bmcs; unplug pve03; wait 60"), "updates")
    assert OFF not in ask(play("3; unplug pve03; wait 60"), "updates")


def test_result_leads_with_the_node_that_lost_power():
    drill = play("3 bmcs; type corosync restart; approve; run 1 unplug pve03")
    assert f"pve03 {OFF}" == drill.request.result.finding.text.render("en")


def test_plan_and_dry_run_state_the_power():
    drill = play("3 bmcs; unplug pve03; wait 60")
    assert OFF in ask(drill, "pmxcfs backup --dry-run")
    drill.play("type updates refresh")
    assert any(OFF in finding.text.render("en") for finding in drill.request.plan.findings)
    drill.play("approve")
    drill.play("run")
    assert drill.request.steps[0].started_us


@pytest.mark.parametrize("line", ["links status", "storage", "replication", "status"])
@pytest.mark.parametrize(
    ("events", "level"),
    [("wait 1", "warning"), ("unplug pve01", "bad"), ("boot pve02; wait 180; watch; unplug pve02", "bad")],
)
def test_planned_power_off_is_a_warning_in_every_report(line, events, level):
    drill = play(f"5 replication bmcs; type poweroff pve02; {RUN}; {events}; wait 180; type {line}")
    assert drill.answer.report.level == level
