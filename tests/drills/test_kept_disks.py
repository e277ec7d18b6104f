"""Plain `recover` and `return` keep newer disks. Only `--accept replication` gives them up."""

from dataclasses import replace

import pytest

from bot.approvals.request import State
from bot.approvals.staleness import stale_reason
from bot.cluster.measures import NO_MEASURES
from bot.slack.outbound.replies import render_report
from bot.slack.views.refusal_forms import render_accept_button
from tests.drills.deployment import find_buttons
from tests.drills.drill import play
from tests.drills.helpers import RUN, blockers, erase_disks, write_files
from tests.drills.normal_state import find_leftovers
from tests.drills.open_measures_helpers import go_on
from tests.drills.return_helpers import OVERWRITE, OVERWRITES, at_home, disabled_jobs, measures, run

RECOVERED = f"3 replication bmcs; unplug pve02; type recover pve02; {RUN}"


def has_newer_disks(drill):
    return drill.site.state.disks.has_unique_writes(200, "pve02")


def test_node_that_boots_by_itself_after_a_plain_recover_keeps_its_disks():
    drill = play(f"{RECOVERED}; boot pve02; wait 1800")
    assert (has_newer_disks(drill), disabled_jobs(drill)) == (True, ["200-0"])


def test_buttons_keep_the_disks_first_and_then_lead_back_to_normal():
    drill = play(f"{RECOVERED}; press return pve02; {RUN}")
    assert (drill.request.state, drill.request.plan.statement) == (State.SUCCEEDED, None)
    assert list(drill.fresh) == ["replication", OVERWRITE]
    go_on(drill, "wait 1800; type return pve02")
    assert (has_newer_disks(drill), list(drill.fresh)) == (True, ["replication", OVERWRITE])
    go_on(drill, f"press {OVERWRITE}; {RUN}; watch")
    assert find_leftovers(drill) == []


@pytest.mark.parametrize(
    ("script", "line", "flag"),
    [
        ("3 replication bmcs; unplug pve02", "recover pve02", "--disable-replication"),
        (RECOVERED, "return pve02", "--keep-disks"),
        (f"3 replication bmcs; type poweroff pve02; {RUN}", "return pve02", "--keep-disks"),
    ],
)
def test_flag_names_the_default_and_contradicts_accept(script, line, flag):
    drill = play(script)
    plain, flagged = (go_on(drill, f"type {line} {words} --dry-run").answer.report.plan for words in ("", flag))
    assert replace(flagged, line=plain.line, command=plain.command).text == plain.text
    assert blockers(drill, f"{line} {flag} --accept replication") == [f"{line.split()[0]}.options-conflict"]


@pytest.mark.parametrize(
    ("script", "line"), [("3 replication bmcs; unplug pve02", "recover pve02"), (RECOVERED, "return pve02")]
)
def test_plain_request_that_an_older_release_planned_to_overwrite_is_superseded(script, line):
    drill = play(script)
    older = replace(go_on(drill, f"type {line} --accept replication").request.plan, line=line)
    replanned = drill.deployment.bot.runner.workflow.replanner.replan(older, drill.request.requirements)
    assert stale_reason(older, replanned.plan)


def test_return_after_a_clean_power_off_leaves_no_job_disabled():
    drill = play(f"3 ha replication bmcs; wait 900; type poweroff pve02; {RUN}; wait 900")
    assert OVERWRITES not in run(drill, "return pve02")
    assert (at_home(drill), disabled_jobs(drill), measures(drill)) == ([200, 201, 202], [], NO_MEASURES)


def test_return_resumes_the_job_of_a_node_whose_disks_were_erased():
    drill = play(f"{RECOVERED}; boot pve02; wait 120")
    erase_disks(drill, "pve02")
    assert OVERWRITES not in run(go_on(drill, "watch"), "return pve02")
    assert (at_home(drill), disabled_jobs(drill)) == ([200], [])


@pytest.mark.parametrize("option", ["", "--accept replication"])
def test_return_keeps_the_disks_of_a_guest_that_was_recovered_after_a_power_off(option):
    drill = play(f"3 replication bmcs; wait 900; type poweroff pve02 --shutdown 200; {RUN}")
    run(drill, f"recover pve02 {option}")
    run(drill, "return pve02")
    drill.play("wait 1800")
    assert (has_newer_disks(drill), disabled_jobs(drill)) == (True, ["200-0"])


def test_retry_of_an_accepted_overwrite_is_not_the_first_button():
    drill = play(f"{RECOVERED}; type {OVERWRITE}; approve; run 2 unplug pve02")
    assert [line for line in drill.fresh if line.startswith(("replication", "return"))] == ["replication", OVERWRITE]


def test_override_of_a_migration_is_not_the_first_button():
    drill = play(f"{RECOVERED}; boot pve02; wait 120; type guest migrate 200 pve02")
    override = render_accept_button(drill.answer, "en")
    blocks = [part.block for part in render_report(drill.answer.report, "en", "", override)]
    assert override[0].block in blocks
    assert find_buttons(blocks[: blocks.index(override[0].block)]) == ["replication"]


def test_ha_takes_a_replicated_guest_from_a_dead_node_only_once_its_job_is_disabled():
    drill = play("3 ha replication bmcs; unplug pve02; wait 180")
    write_files(drill, {"ha/rules.cfg": "node-affinity: own\n\tresources vm:200\n\tnodes pve01,pve02\n\tstrict 1\n"})
    assert blockers(drill, "ha add 200") == ["replication.overwrites-on-return"]
    go_on(drill, f"press replication disable 200-0; {RUN}")
    assert blockers(drill, "ha add 200") == []


@pytest.mark.parametrize("event", ["wait 1; type status", "wait 1; type expected", "watch"])
def test_forced_quorum_offers_no_return_that_ha_makes_unsafe(event):
    drill = play(f"2 ha replication bmcs node-rule; unplug pve02; type expected 1; {RUN}")
    assert "return pve02" not in drill.fresh
    go_on(drill, f"wait 240; {event}")
    assert "return pve02" not in drill.fresh
    assert "power status pve02" in drill.fresh
