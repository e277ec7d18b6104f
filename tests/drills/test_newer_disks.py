"""No command moves a recovered guest onto the newer disks on its old node, or lets HA do so, unless that is accepted."""

import re
from dataclasses import replace

import pytest

from bot.approvals.requirements import ANYONE
from bot.approvals.staleness import stale_reason
from bot.demo.cluster.model.disks import DiskSync
from bot.slack.views.request_summary import render_first_risks
from tests.drills.drill import play
from tests.drills.helpers import HA_OVERWRITES, PREFERS_OLD_NODE, RUN, blockers, write_files

OVERWRITES = "placement.overwrites-newer-disks"
# HA recovers VM 202 on pve03. Its job to pve02 is then 202-1.
RECOVERED = "3 ha replication; unplug pve02; wait 180"
RETURN = "boot pve02; wait 5"
RETURNED = f"{RECOVERED}; {RETURN}"
DISABLE = f"type replication disable 202-1; {RUN}"
RECOVERED_BY_BOT = f"3 replication; unplug pve02; type recover pve02 --accept replication; {RUN}"
HANDOVERS = [
    ("ha set 202 --state ignored", "ha set 202 --state started"),
    ("ha remove 202", "ha add 202"),
    ("ha disarm", "ha arm"),
    ("guest shutdown 202", "guest start 202"),
]


def play_after_sync(script):
    """Let the job overwrite the old disks, without the oracle ending the drill, and go on."""
    drill = play(f"{RECOVERED}; watch; {RETURN}")
    drill.site.clock.advance(120)
    disks = drill.site.state.disks
    assert disks.overwritten
    drill.site.cluster.change(lambda state: replace(state, disks=replace(disks, overwritten=())))
    for event in script.split("; "):
        drill.play(event)
    return drill


def assert_needs_accept(drill, line, code):
    assert blockers(drill, line) == [code]
    assert "--accept replication" in drill.shown
    assert blockers(drill, f"{line} --accept replication") == []
    assert_is_decision(drill, code)


def assert_is_decision(drill, code):
    """Require a second person, a typed word and a statement. Return what even the shortest card says."""
    plan = drill.request.plan
    assert [quota.group for quota in drill.request.requirements.slots] == [ANYONE]
    assert plan.confirm
    assert "newer data saved" in plan.statement.render("en")
    text = next(finding.text.render("en") for finding in plan.findings if finding.code == code)
    assert re.search(r"Guest (\d+) guest\1 loses", text)
    assert any(" loses " in block.text for block in render_first_risks(plan, "en", room=0))
    return text


def test_approver_sees_the_period_before_and_after_the_node_returns():
    period = "(2027-01-15 12:00:00 UTC) and the failure of pve02 (last seen 2027-01-15 12:00:40 UTC)"
    drill = play("3 replication bmcs; wait 40; freeze pve02; wait 120; type recover pve02 --fence --accept replication")
    assert period in assert_is_decision(drill, "recover.replication-reverses")
    for event in ("approve", "run", "type power on pve02 --accept replication"):
        drill.play(event)
    assert period in assert_is_decision(drill, "replication.overwrites-on-return")
    for event in f"type replication disable 200-0; {RUN}; {RETURN}".split("; "):
        drill.play(event)
    drill.play("type replication enable 200-0 --accept replication")
    assert period in assert_is_decision(drill, "replication.enable-overwrites")


def test_request_of_a_release_that_only_warned_stays_valid():
    plan = play("3 replication bmcs; freeze pve02; type recover pve02 --fence --accept replication").request.plan
    warnings = tuple(replace(finding, question=None) for finding in plan.findings)
    assert stale_reason(replace(plan, statement=None, findings=warnings), plan) is None
    assert stale_reason(replace(plan, statement=None, findings=()), plan)


@pytest.mark.parametrize(("poll", "end"), [("watch", "last seen 2027-01-15 12:00:00 UTC"), ("wait 1", "time unknown")])
def test_period_after_a_recovery_by_ha_ignores_syncs_from_the_new_node(poll, end):
    drill = play(f"{RECOVERED}; {poll}; {RETURN}; type guest migrate 202 pve02 --accept replication")
    assert f"(2027-01-15 12:00:00 UTC) and the failure of pve02 ({end})" in assert_is_decision(drill, OVERWRITES)


@pytest.mark.parametrize(
    "line",
    [
        "guest migrate 202 pve02",
        "evacuate pve03 --to pve02",
        "maintenance enter pve03",
        "reboot pve03",
        "update pve03",
        "poweroff pve03",
        "reboot pve03,pve01",
        "return pve02 --guests 202",
    ],
)
def test_move_to_the_old_node_needs_accept(line):
    assert_needs_accept(play(RETURNED), line, OVERWRITES)


def test_leaving_maintenance_needs_accept_if_a_rule_draws_the_guest_back():
    drill = play(f"{RETURNED}; console pve01 ha-manager crm-command node-maintenance enable pve02")
    write_files(drill, PREFERS_OLD_NODE)
    assert_needs_accept(drill, "maintenance leave pve02", OVERWRITES)


def test_another_target_is_preferred():
    assert play(f"{RETURNED}; type guest migrate 202").request.plan.preconditions["target"] == "pve01"
    assert play(f"{RETURNED}; type evacuate pve03; {RUN}").site.hosts_of(202) == ["pve01"]


def test_return_after_a_sync_is_not_refused():
    assert play_after_sync(f"type guest migrate 202 pve02; {RUN}").site.hosts_of(202) == ["pve02"]


def test_return_after_a_migration_is_not_refused():
    drill = play(f"3 ha replication; type guest migrate 202 pve03; {RUN}; type guest migrate 202 pve02; {RUN}")
    assert drill.request.plan.preconditions["target"] == "pve02"
    assert drill.site.hosts_of(202) == ["pve02"]


def test_refusal_that_rests_on_the_record_names_the_request():
    drill = play(f"{RECOVERED_BY_BOT}; wait 120; {RETURN}")
    drill.site.cluster.change(lambda state: replace(state, disks=replace(state.disks, syncs=())))  # no snapshots
    assert blockers(drill, "guest migrate 200 pve02") == [OVERWRITES]
    assert drill.request_id in drill.answer.report.findings[0].text.render("en")


def test_enable_does_not_trust_a_state_from_before_the_recovery():
    drill = play(f"3 replication; unplug pve02; type recover pve02; {RUN}; wait 120")
    outdated = DiskSync("200-0", "pve01", "pve02", 1)
    drill.site.cluster.change(lambda state: replace(state, disks=state.disks.with_sync(outdated)))
    assert blockers(drill, "replication enable 200-0") == ["replication.enable-overwrites"]
    assert drill.request_id in drill.answer.report.findings[0].text.render("en")


def test_removal_warns_of_the_newer_disks():
    drill = play(f"{RECOVERED_BY_BOT}; type remove pve02 --delete-replication")
    assert "replication.newer-disks-remain" in [finding.code for finding in drill.request.plan.findings]


def test_reset_warns_of_the_newer_disks():
    drill = play(f"{RECOVERED_BY_BOT}; {RETURN}; type reset pve02 --dry-run")
    assert "replication.newer-disks-remain" in [finding.code for finding in drill.answer.report.findings]


def test_advice_for_removing_an_online_node_keeps_its_newer_disks():
    assert "pvesr delete 200-0 --keep" in play(f"{RECOVERED_BY_BOT}; {RETURN}; type remove pve02").shown


def test_job_that_never_ran_is_not_refused():
    drill = play("3 replication")
    write_files(drill, {"replication.cfg": "local: 200-1\n\ttarget pve03\n\tsource pve02\n"})
    assert blockers(drill, "guest migrate 200 pve03") == []
    assert "200-1" not in [sync.job for sync in drill.site.state.disks.syncs]


@pytest.mark.parametrize(("release", "handover"), HANDOVERS)
def test_failback_needs_accept(release, handover):
    drill = play(f"{RECOVERED}; {DISABLE}; {RETURN}; wait 120; type {release}; {RUN}")
    assert blockers(drill, handover) == []
    drill.play("cancel")
    write_files(drill, PREFERS_OLD_NODE)
    assert_needs_accept(drill, handover, "placement.ha-overwrites-newer-disks")


@pytest.mark.parametrize(("release", "handover"), HANDOVERS)
def test_failback_after_a_sync_is_not_refused(release, handover):
    drill = play_after_sync(f"{DISABLE}; type {release}; {RUN}")
    write_files(drill, PREFERS_OLD_NODE)
    assert blockers(drill, handover) == []


@pytest.mark.parametrize(
    ("events", "state", "codes"),
    [
        (RETURN, "started", [HA_OVERWRITES]),
        (RETURN, "stopped", []),
        (DISABLE, "started", [HA_OVERWRITES]),
        ("wait 5", "started", []),  # the job overwrites the offline node's disks with or without HA
    ],
)
def test_failback_is_refused_only_if_it_adds_harm(events, state, codes):
    drill = play(f"{RECOVERED}; type ha remove 202; {RUN}; {events}")
    write_files(drill, PREFERS_OLD_NODE)
    assert blockers(drill, f"ha add 202 --state {state}") == codes


@pytest.mark.parametrize(
    ("files", "codes"),
    [
        ({"datacenter.cfg": "crs: ha-rebalance-on-start=1\n"}, [HA_OVERWRITES]),
        ({"datacenter.cfg": "crs: ha=dynamic,ha-auto-rebalance=1\n"}, [HA_OVERWRITES]),
        (PREFERS_OLD_NODE | {"ha/resources.cfg": "vm: 202\n\tstate stopped\n\tfailback 0\n"}, []),
    ],
)
def test_ha_options_decide_whether_a_start_moves_the_guest(files, codes):
    drill = play(f"{RECOVERED}; {DISABLE}; {RETURN}; type ha set 202 --state stopped; {RUN}")
    write_files(drill, files)
    assert blockers(drill, "ha set 202 --state started") == codes


def test_a_rollback_does_not_start_a_guest_that_ha_would_migrate_onto_its_newer_disks():
    drill = play(f"{RECOVERED}; {DISABLE}; type guest snapshot 202 live --ram; {RUN}; type guest shutdown 202; {RUN}")
    assert blockers(drill, "guest rollback 202 live") == []
    write_files(drill, PREFERS_OLD_NODE)
    assert blockers(drill, "guest rollback 202 live") == [HA_OVERWRITES]
