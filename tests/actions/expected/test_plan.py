"""`expected N`: the plan, its guards and the report."""

import subprocess
from pathlib import Path
from typing import Any

import pytest

from bot.actions import load_actions
from bot.actions.expected import ACTION, set_votes
from bot.actions.expected.facts import Args, Facts
from bot.approvals.requirements import describe_approvers
from bot.commands.plans import planner
from bot.commands.policy import requirements_for
from bot.commands.reads.gather import FactCollector
from bot.commands.syntax.parser import parse
from bot.core.action import Finding, Severity, Votes
from bot.core.i18n import verbatim
from bot.core.names import ClusterName, Number
from tests.actions.expected.helpers import CONF, GONE, IDS, UNREACHABLE, VIEW, gather_facts, make_plan
from tests.support.recorded_nodes import RecordedNodes, members, stopped

# Plan


CONF_LINE = "cat /etc/pve/corosync.conf | sed -n 's/[[:space:]]*$//; s/^[[:space:]]*%s:[[:space:]]*//p' | tail -n 1"
GUARD = rf"""set -eu
is() {{ [ "$2" = "$3" ] || {{ echo "$1: $2; approved: $3" >&2; exit 1; }}; }}
is 'host name' "$(hostname | cut -d. -f1)" pve01
is cluster "$({CONF_LINE % "cluster_name"})" pve-lab
is 'version of corosync.conf' "$({CONF_LINE % "config_version"})" 1
said=$(corosync-quorumtool -siH) || [ "$?" -eq 2 ]
is quorate "$(printf '%s\n' "$said" | sed -n 's/^Quorate: *//p')" No
is 'votes present' "$(printf '%s\n' "$said" | sed -n 's/^Total votes: *//p')" 2
is 'votes expected' "$(printf '%s\n' "$said" | sed -n 's/^Expected votes: *//p')" 5
is ring "$(printf '%s\n' "$said" | sed -n 's/^ *\(0x[0-9a-f]*\) .*/\1/p' | grep -v 0x00000000 | sort | xargs echo)" '0x00000001 0x00000002'
"""


def test_the_plan_is_one_command_under_a_guard_that_names_the_approved_facts() -> None:
    made = make_plan("expected 2", gather_facts())
    (step,) = made.steps
    assert (step.on, step.argv, step.timeout_s) == ("pve01", ("pvecm", "expected", "2"), 30)
    assert step.guard == GUARD


def test_preconditions_cover_ring_votes_and_missing_nodes() -> None:
    made = make_plan("expected 2", gather_facts({**UNREACHABLE, **stopped("pve05")}))
    assert made.preconditions == {
        "cluster": made.preconditions["cluster"],
        "config_version": made.preconditions["config_version"],
        "ring": [1, 2],
        "votes": 2,
        "expected": 5,
        "quorate": False,
        "absent": {"pve03": "silent", "pve04": "silent", "pve05": "stopped"},
    }
    assert made.preconditions["cluster"]
    assert isinstance(made.preconditions["config_version"], int)


def test_the_votes_before_and_after_are_corosyncs_own() -> None:
    made = make_plan("expected 2", gather_facts())
    assert (made.before, made.after) == (
        Votes(present=2, expected=5, needed=3, quorate=False, survives=0),
        Votes(present=2, expected=2, needed=2, quorate=True, survives=0),
    )


def test_approver_types_cluster_name_and_attests_unreachable_nodes() -> None:
    made = make_plan("expected 2", gather_facts({**UNREACHABLE, **stopped("pve05")}))
    assert made.confirm == made.preconditions["cluster"]
    assert made.statement is not None
    assert (made.statement.render("en"), made.statement.render("fr")) == (
        "How do you know that these nodes are powered off: pve03, pve04?",
        "Comment savez-vous que ces nœuds sont éteints\u00a0: pve03, pve04\u00a0?",
    )
    assert make_plan("expected 2", gather_facts({**UNREACHABLE, **stopped(*GONE)})).statement is None


def test_stopped_corosync_is_masked_then_unmasked() -> None:
    made = make_plan("expected 2", gather_facts({**UNREACHABLE, **stopped("pve05")}))
    assert [(step.on, step.argv) for step in made.steps] == [
        ("pve05", ("systemctl", "mask", "--runtime", "corosync")),
        ("pve01", ("pvecm", "expected", "2")),
        ("pve05", ("systemctl", "unmask", "--runtime", "corosync")),
    ]
    assert "corosync runs" in made.steps[0].guard
    assert "run on pve05: systemctl unmask --runtime corosync" in made.undo.render("en")
    assert "unmask" not in make_plan("expected 2", gather_facts()).undo.render("en")


def test_dry_run_shows_plan_and_requirements_without_a_request() -> None:
    made = make_plan("expected 2 --dry-run", gather_facts())
    command = parse("expected 2 --dry-run", load_actions())
    assert command.dry_run
    shown = planner.dry_run_report(made, describe_approvers(requirements_for(command, ClusterName("pve-lab"), ())))
    assert shown.headline.render("en").startswith("Dry run, no request created: Set the expected votes of")
    assert shown.data["steps"] == [{"on": "pve01", "argv": ["pvecm", "expected", "2"]}]


# The guard, run by a real shell on a node's recorded answers


def run_guard(facts: Facts, tmp_path: Path, **files: Any) -> tuple[int, str]:
    """Run the guard with the tool output in `files`; return its exit code and message."""
    tool_outputs: dict[str, tuple[str, int]] = {
        "hostname": ("pve01.lab.test\n", 0),
        "cat": (CONF, 0),
        "corosync-quorumtool": (VIEW.stdout, VIEW.exit),
        **files,
    }
    for name, (text, code) in tool_outputs.items():
        (tmp_path / f"{name}.txt").write_text(text)
        tool = tmp_path / name
        tool.write_text(
            f"#!/bin/sh\nwhile read -r line; do printf '%s\\n' \"$line\"; done <{tmp_path}/{name}.txt\nexit {code}\n"
        )
        tool.chmod(0o755)
    guard = make_plan("expected 2", facts).steps[0].guard
    ran = subprocess.run(
        ["/bin/sh", "-c", guard], env={"PATH": f"{tmp_path}:/usr/bin:/bin"}, capture_output=True, text=True, check=False
    )
    return ran.returncode, ran.stderr.strip()


def test_guard_accepts_approved_state(tmp_path: Path) -> None:
    assert run_guard(gather_facts(), tmp_path) == (0, "")


@pytest.mark.parametrize(
    ("tool", "old", "new", "why"),
    [
        ("hostname", "pve01.", "pve07.", "host name: pve07; approved: pve01"),
        ("cat", "cluster_name: ", "cluster_name: x", "cluster: x"),
        ("cat", "config_version: ", "config_version: 9", "version of corosync.conf: 9"),
        ("corosync-quorumtool", "Total votes:      2", "Total votes:      3", "votes present: 3; approved: 2"),
        ("corosync-quorumtool", "Expected votes:   5", "Expected votes:   4", "votes expected: 4; approved: 5"),
        ("corosync-quorumtool", "Quorate:          No", "Quorate:          Yes", "quorate: Yes; approved: No"),
        (
            "corosync-quorumtool",
            "0x00000002   ",
            "0x00000003   ",
            "ring: 0x00000001 0x00000003; approved: 0x00000001 0x00000002",
        ),
    ],
)
def test_guard_refuses_changed_state_with_reason(tmp_path: Path, tool: str, old: str, new: str, why: str) -> None:
    tool_outputs = {
        "hostname": ("pve01.lab.test\n", 0),
        "cat": (CONF, 0),
        "corosync-quorumtool": (VIEW.stdout, VIEW.exit),
    }
    text, code = tool_outputs[tool]
    assert old in text
    exit_, output = run_guard(gather_facts(), tmp_path, **{tool: (text.replace(old, new), code)})
    assert exit_ == 1
    assert output.startswith(why)


def test_the_guard_refuses_where_corosync_has_stopped(tmp_path: Path) -> None:
    assert run_guard(gather_facts(), tmp_path, **{"corosync-quorumtool": ("", 1)})[0] == 1


# The report


def test_report_lists_deviations_from_expected_state() -> None:
    args, before = Args(Number("2")), gather_facts()
    assert set_votes.report(args, before, before).level is Severity.BAD
    forced = RecordedNodes("expected-forced", UNREACHABLE, GONE)
    after = FactCollector(forced).gather(Facts)
    report = set_votes.report(args, before, after)
    assert (report.level, report.data["quorate"], report.data["expected"]) == (Severity.GOOD, True, 2)
    nothing = gather_facts({(node, "*"): verbatim("off") for node in IDS})
    assert set_votes.report(args, before, nothing).level is Severity.UNKNOWN


def test_quorum_with_a_file_system_that_is_still_read_only_is_not_yet_good() -> None:
    late = {(node, "cat /etc/pve/.members"): members(node, IDS, quorate=False) for node in ("pve01", "pve02")}
    after = FactCollector(RecordedNodes("expected-forced", {**UNREACHABLE, **late}, GONE)).gather(Facts)
    report = set_votes.report(Args(Number("2")), gather_facts(), after)
    assert (report.level, "still read-only" in report.headline.render("en")) == (Severity.WARNING, True)


def test_number_after_expected_selects_set() -> None:
    command = parse("expected 2", {"expected": ACTION})
    assert (command.subcommand.name, command.args) == ("set", Args(Number("2")))
    assert parse("expected", {"expected": ACTION}).subcommand.change is None


def test_findings_that_block_come_first() -> None:
    all_: tuple[Finding, ...] = planner.run_checks(parse("expected 1", load_actions()), gather_facts())
    assert [one.blocks for one in all_] == sorted((one.blocks for one in all_), reverse=True)
