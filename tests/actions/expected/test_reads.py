"""`expected` and `qdevice status` on recorded output."""

import json

import pytest

from bot.actions.expected import show as expected
from bot.actions.qdevice import status as qdevice
from bot.commands.reads.gather import FactCollector
from bot.core.action import NoArgs, Report, Severity
from bot.core.i18n import verbatim
from tests.support.recorded_nodes import SITUATIONS, RecordedNodes, stopped


def asked(action, nodes: RecordedNodes) -> Report:
    facts = FactCollector(nodes).gather(action.Facts)
    seen: Report = action.report(NoArgs(), facts, facts)
    return seen


def findings_text(seen: Report) -> str:
    return "\n".join(finding.text.render("en") for finding in seen.findings)


@pytest.mark.parametrize("situation", SITUATIONS)
@pytest.mark.parametrize("action", [expected, qdevice], ids=["expected", "qdevice"])
def test_every_recorded_situation_gets_an_answer_in_both_languages(situation: str, action) -> None:
    seen = asked(action, RecordedNodes(situation))
    assert seen.headline.render("en") != seen.headline.render("fr")
    assert json.loads(json.dumps(seen.data)) == seen.data


def test_with_quorum_nothing_is_proposed() -> None:
    seen = asked(expected, RecordedNodes("healthy-3"))
    assert seen.level is Severity.GOOD
    assert seen.data["proposal"] is None


def test_without_quorum_the_votes_present_are_proposed_with_the_danger() -> None:
    others = ("pve03", "pve04", "pve05")
    seen = asked(expected, RecordedNodes("no-quorum", stopped(*others), others))
    assert (seen.data["proposal"], seen.level) == (2, Severity.BAD)
    assert "can start guests twice" in findings_text(seen)


def test_proposal_is_conditional_while_unreachable_nodes_may_be_quorate() -> None:
    others = ("pve03", "pve04", "pve05")
    seen = asked(expected, RecordedNodes("no-quorum", {(node, "*"): verbatim("timed out") for node in others}, others))
    assert (seen.level, seen.data["proposal"], seen.data["quorate"]) == (Severity.UNKNOWN, 2, None)
    assert seen.data["only_if_off"] == [*others]
    assert seen.headline.render("en") == (
        "No quorum on pve01, pve02; the state of pve03, pve04, pve05 is unknown. As a last resort, only if they are all powered off: expected 2"
    )
    assert seen.headline.render("fr").endswith(
        "En dernier recours, seulement s'ils sont tous éteints\u00a0: expected 2"
    )


def test_qdevice_that_may_vote_elsewhere_is_not_reported_as_down() -> None:
    silent = {("pve02", "*"): verbatim("timed out")}
    seen = asked(qdevice, RecordedNodes("two-node-qdevice-node-and-qnetd-down", silent, ("pve02",)))
    assert seen.level is Severity.UNKNOWN


def test_one_vote_uses_singular() -> None:
    assert "provides 1 vote" in asked(qdevice, RecordedNodes("two-node-qdevice-healthy")).headline.render("en")
    alone = asked(expected, RecordedNodes("dual-link-both-links-down", stopped("pve01", "pve03")))
    assert alone.headline.render("en").startswith("No quorum: 1 vote of 2 needed")


def test_suspending_the_qdevice_is_not_offered_while_the_missing_node_answers() -> None:
    seen = asked(expected, RecordedNodes("two-node-qdevice-node-and-qnetd-down", stopped("pve02"), ("pve02",)))
    assert (seen.data["proposal"], seen.level) == (None, Severity.BAD)
    assert (seen.findings[0].code, seen.findings[0].command) == ("qdevice.blocks-quorum", "")


def test_the_table_says_what_corosync_would_answer() -> None:
    rows = asked(expected, RecordedNodes("healthy-3")).data["outcomes"]
    assert isinstance(rows, list)
    accepted = [row["n"] for row in rows if isinstance(row, dict) and row["accepted"]]
    assert accepted == [3, 4, 5]


def test_working_qdevice_is_ok() -> None:
    seen = asked(qdevice, RecordedNodes("two-node-qdevice-healthy"))
    assert (seen.level, seen.data["votes"]) == (Severity.GOOD, 1)


def test_an_unreachable_qnetd_is_named_by_node_and_state() -> None:
    seen = asked(qdevice, RecordedNodes("two-node-qdevice-qnetd-down"))
    assert "pve01, pve02 have no connection to qnetd on 198.18.0.250:5403 (Connect failed)" in findings_text(seen)
    assert seen.level is Severity.WARNING


def test_a_daemon_that_does_not_run_is_named() -> None:
    seen = asked(qdevice, RecordedNodes("two-node-qdevice-recovered"))
    assert "corosync-qdevice is not running on pve02" in findings_text(seen)


@pytest.mark.parametrize(
    ("situation", "level", "expected_text"),
    [("two-node-healthy-no-qdevice", Severity.WARNING, "recommended"), ("healthy-3", Severity.NOTE, "not advised")],
)
def test_advice_without_a_qdevice_depends_on_the_number_of_nodes(
    situation: str, level: Severity, expected_text: str
) -> None:
    seen = asked(qdevice, RecordedNodes(situation))
    assert seen.level is level
    assert expected_text in findings_text(seen)
