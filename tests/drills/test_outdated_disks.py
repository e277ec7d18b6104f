"""A guest that HA has started on an old volume stays a Problem, and its newer disks stay, until somebody decides."""

import re
from dataclasses import replace

import pytest

from bot.cluster.overwrites import SAVE_FIRST
from bot.cluster.pve.guests.needs import GuestConfigs
from bot.cluster.pve.storage.local_volumes import LocalVolumes
from bot.cluster.pve.storage.storages import Storages
from bot.core.action import CommandResult, Severity
from bot.core.units import SECOND_US
from bot.demo.cluster.model import pmxcfs
from tests.drills.drill import play
from tests.drills.helpers import RUN, blockers, write_files

OUTDATED = "recovery.outdated-disks"
ONE_JOB = "local: 202-0\n\ttarget pve01\n\tsource pve02\n"
# HA recovers VM 202 on pve03.
FAILURE = "unplug pve02; wait 180"
BOOT = "boot pve02; wait 5"


def go_on(drill, script):
    for event in script.split("; "):
        drill.play(event)
    return drill


def with_leftover(jobs=f"{ONE_JOB}\tdisable 1\n", age_s=7200):
    """Delete the job to pve03 with --force, which leaves its volume there. `jobs` remain from the failure on."""
    drill = play("3 ha replication routine; wait 60")
    write_files(drill, {"replication.cfg": ONE_JOB})
    go_on(drill, f"wait {age_s}")
    write_files(drill, {"replication.cfg": jobs})
    return drill


def findings(drill, line):
    drill.play(f"type {line}")
    return {finding.code: finding for finding in drill.answer.report.findings}


def holders(drill):
    problem = findings(drill, "status").get(OUTDATED)
    return problem.text.values["holders"] if problem else ""


@pytest.mark.parametrize("script", [FAILURE, f"{FAILURE}; watch; {BOOT}", f"{FAILURE}; {BOOT}"])
def test_every_report_shows_the_problem_whether_the_old_node_is_up_or_not(script):
    drill = go_on(with_leftover(), script)
    for line in ("status", "diagnose", "guests", "guests 202", "replication 202", "impact pve01"):
        problem = findings(drill, line)[OUTDATED]
        assert (drill.answer.report.level, problem.subject.guests) == (Severity.BAD, (202,)), line
    assert holders(drill) == "pve02, pve01"
    drill.play("review")


@pytest.mark.parametrize("script", [FAILURE, f"{FAILURE}; type replication disable 202-1; {RUN}; {BOOT}"])
def test_guest_on_a_current_replica_is_no_problem(script):
    drill = go_on(play("3 ha replication; wait 7200"), script)
    assert not {OUTDATED, "recovery.disks-not-checked"} & findings(drill, "status").keys()


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("guest migrate 202 pve01", "placement.runs-disabled-job"),
        ("guest migrate 202 pve02", "placement.leaves-newer-disks"),
        ("replication enable 202-0", "replication.enable-overwrites"),
    ],
)
def test_change_that_replaces_the_newer_disks_needs_accept(line, code):
    drill = go_on(with_leftover(), f"{FAILURE}; watch; {BOOT}")
    go_on(drill, f"type guest shutdown 202; {RUN}")  # a replicated VM migrates live only to its replica
    assert blockers(drill, line) == [code]
    assert blockers(drill, f"{line} --accept replication") == []
    assert drill.request.plan.statement


def test_plain_return_leaves_the_guest_and_its_newer_disks():
    drill = go_on(with_leftover(), f"{FAILURE}; watch; {BOOT}; type return pve02; {RUN}")
    assert drill.site.hosts_of(202) == ["pve03"]
    assert drill.site.hosts_of(201) == ["pve02"]
    assert holders(drill) == "pve02, pve01"
    assert blockers(drill, "return pve02") == ["return.nothing-to-do"]


@pytest.mark.parametrize("option", ["", " --no-migrate"])
def test_each_nodes_data_is_given_up_by_its_own_return(option):
    drill = go_on(with_leftover(), f"{FAILURE}; watch; {BOOT}; type return pve02 --accept replication{option}")
    assert drill.request.plan.statement
    go_on(drill, RUN)
    assert holders(drill) == "pve01"
    go_on(drill, f"type return pve01 --accept replication; {RUN}")
    assert holders(drill) == ""
    assert "recovery.disks-overwritten" not in findings(drill, "status")


def test_recover_from_an_overdue_replica_is_recorded_like_a_recovery_by_ha():
    drill = play(f"3 replication bmcs; wait 60; type replication disable 200-0; {RUN}; wait 9000; unplug pve02")
    go_on(drill, f"type recover pve02; {RUN}")
    assert holders(drill) == "pve02"
    go_on(drill, f"type return pve02; {RUN}")
    assert holders(drill) == "pve02"
    go_on(drill, f"type return pve02 --accept replication; {RUN}")
    assert (holders(drill), drill.site.hosts_of(200)) == ("", ["pve02"])


def test_recent_leftover_is_no_replica():
    assert holders(go_on(with_leftover(age_s=1000), FAILURE)) == "pve02, pve01"


def test_guest_without_any_job_is_recorded_too():
    drill = go_on(with_leftover(jobs=""), f"{FAILURE}; watch; {BOOT}")
    assert holders(drill) == "pve02, pve01"
    assert blockers(drill, "guest migrate 202 pve01") == ["placement.leaves-newer-disks"]


def test_accepting_another_risk_of_the_guest_gives_up_nothing():
    drill = go_on(with_leftover(), f"{FAILURE}; watch; {BOOT}; type ha remove 202; {RUN}")
    go_on(drill, f"type ha add 202 --accept replication; {RUN}")
    assert holders(drill) == "pve02, pve01"


def test_nothing_advises_a_job_to_the_newer_disks():
    drill = go_on(with_leftover(), f"{FAILURE}; watch; {BOOT}")
    assert "ha.disks-not-everywhere" not in findings(drill, "diagnose")
    go_on(drill, f"type ha remove 202; {RUN}")
    assert findings(drill, "ha add 202")["ha.target-without-disks"].fix == SAVE_FIRST


def test_problem_offers_to_disable_a_job_that_would_overwrite_the_replica():
    drill = go_on(with_leftover(), f"{FAILURE}; watch")
    jobs = dict(drill.site.state.pve_of("pve01").files)["replication.cfg"]
    write_files(drill, {"replication.cfg": jobs.replace("\tdisable 1\n", "")})
    assert findings(drill, "status")[OUTDATED].command == "replication disable 202-0"


def test_problem_stays_after_a_job_has_overwritten_the_replica_unseen():
    drill = with_leftover(ONE_JOB)
    drill.play("unplug pve02")
    go_on(drill, "wait 180; wait 120")
    assert ("202-0", "pve03") in {(sync.job, sync.source) for sync in drill.site.state.disks.syncs}
    assert holders(drill) == "pve02"


def move_config(drill, node):
    homes = {**dict(drill.site.state.pve_of("pve01").homes), 202: node}
    drill.site.cluster.change(lambda state: pmxcfs.write(state, "pve01", homes=tuple(sorted(homes.items()))))


def test_config_that_is_moved_to_the_newest_disks_ends_the_problem():
    drill = go_on(
        with_leftover(), f"{FAILURE}; watch; {BOOT}; type ha remove 202; {RUN}; type guest shutdown 202; {RUN}"
    )
    move_config(drill, "pve02")
    assert holders(drill) == ""


def edit_read(drill, monkeypatch, argv, change):
    send = drill.site.ssh.send

    def send_edited(call, *args, **options):
        result = send(call, *args, **options)
        is_edited = call.argv[: len(argv)] == argv and isinstance(result, CommandResult)
        return replace(result, stdout=change(result.stdout)) if is_edited else result

    monkeypatch.setattr(drill.site.ssh, "send", send_edited)


def test_migration_that_renames_the_copy_leaves_the_problem(monkeypatch):
    drill = go_on(
        with_leftover(), f"{FAILURE}; watch; {BOOT}; type ha remove 202; {RUN}; type guest shutdown 202; {RUN}"
    )
    move_config(drill, "pve02")
    edit_read(drill, monkeypatch, GuestConfigs.COMMAND, lambda text: text.replace("vm-202-disk-0", "vm-202-disk-1"))
    assert holders(drill) == "pve02, pve01"
    assert blockers(drill, "guest migrate 202 pve01") == ["placement.runs-disabled-job"]


def test_restore_ends_the_problem(monkeypatch):
    drill = go_on(with_leftover(), f"{FAILURE}; watch; {BOOT}; wait 300")
    now_s = str(drill.site.clock() // SECOND_US)
    edit_read(drill, monkeypatch, LocalVolumes.ARGV, lambda text: re.sub(r"(?m)^\d+", now_s, text))
    assert holders(drill) == ""


def test_volumes_that_cannot_be_listed_are_judged_later(monkeypatch):
    drill = go_on(with_leftover(), FAILURE)
    edit_read(drill, monkeypatch, LocalVolumes.ARGV, lambda _: "")
    assert findings(drill, "status")["recovery.disks-not-checked"].level is Severity.UNKNOWN
    monkeypatch.undo()
    assert holders(drill) == "pve02, pve01"


STRICT = "node-affinity: home\n\tresources vm:202\n\tnodes pve01,pve02\n\tstrict 1\n"
HANDOVERS = [("ha remove 202", "ha add 202"), ("ha set 202 --state ignored", "ha set 202 --state started")]


@pytest.mark.parametrize(("release", "handover"), HANDOVERS)
def test_guest_is_not_handed_to_ha_without_a_replica_on_every_node(release, handover):
    drill = go_on(with_leftover(ONE_JOB), f"type {release}; {RUN}")
    assert blockers(drill, handover) == ["ha.target-without-disks"]
    assert drill.answer.report.findings[0].text.values["nodes"] == "pve03"
    assert blockers(drill, f"{handover} --accept replication") == []


@pytest.mark.parametrize(("release", "handover"), HANDOVERS)
@pytest.mark.parametrize("vmid", ["201", "202"], ids=["shared", "replicated"])
def test_guest_with_its_disks_everywhere_is_handed_to_ha(release, handover, vmid):
    drill = play(f"3 ha replication; wait 60; type {release.replace('202', vmid)}; {RUN}")
    assert blockers(drill, handover.replace("202", vmid)) == []
    assert "ha.disks-not-everywhere" not in findings(drill, "diagnose")


def test_guest_is_not_handed_to_ha_while_the_storages_are_unread(monkeypatch):
    drill = play(f"3 ha replication; type ha remove 202; {RUN}")
    edit_read(drill, monkeypatch, Storages.ARGV, lambda _: "\tcontent images\n")
    assert "ha.storages-unread" in blockers(drill, "ha add 202")


def test_advised_way_through_a_strict_rule_needs_no_override():
    drill = go_on(with_leftover(ONE_JOB), f"type ha remove 202; {RUN}; type ha add 202 --state ignored; {RUN}")
    write_files(drill, {"ha/rules.cfg": STRICT})
    assert blockers(drill, "ha set 202 --state started") == []


@pytest.mark.parametrize(
    ("rules", "is_named"), [("", True), (STRICT.replace("strict 1", "strict 0"), True), (STRICT, False)]
)
def test_diagnose_names_the_resources_that_ha_may_move_away_from_their_disks(rules, is_named):
    drill = with_leftover(ONE_JOB)
    write_files(drill, {"ha/rules.cfg": rules})
    warning = findings(drill, "diagnose").get("ha.disks-not-everywhere")
    assert (warning and warning.text.values["resources"]) == ("vm:202 (pve03)" if is_named else None)
