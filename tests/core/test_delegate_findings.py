"""A finding reaches a delegate by its code and its subject, whatever its words."""

from dataclasses import replace

import pytest

from bot.core import overrides
from bot.core.action import Finding, Severity, Subject, as_context, blocker
from bot.core.delegate_findings import WITHHELD, for_delegates, screen_findings, screen_text
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text

OWN = {100, 101}
SHOWN = Text("Snapshot base-2027 of ticket 4711", code="sample.shown", traits=FindingTrait.SHOWN_TO_DELEGATES)
REWORDED = for_delegates(Text("pve01 has 12 GiB free", code="sample.reworded"), Text("No room for {vmids}"))
UNDECLARED = Text("Nothing that looks like a guest", code="sample.undeclared")


def about(text, *vmids, level=Severity.WARNING):
    return Finding(level, text, Text("Some advice"), command="guests 100", subject=Subject(("pve01",), vmids))


def test_a_declared_finding_about_own_guests_is_intact():
    findings = (about(SHOWN, 100, 101), about(SHOWN))
    assert screen_findings(findings, OWN) == findings


@pytest.mark.parametrize("finding", [about(UNDECLARED, 100), about(SHOWN, 100, 200), about(REWORDED, 100, 200)])
def test_any_other_risk_keeps_only_its_level(finding):
    assert screen_findings([finding, finding], OWN) == (Finding(Severity.WARNING, WITHHELD),)
    assert screen_findings([replace(finding, level=Severity.BAD, blocks=True)], OWN) == (blocker(WITHHELD),)
    assert screen_findings([replace(finding, level=Severity.NOTE)], OWN) == ()


@pytest.mark.parametrize("text", [SHOWN, REWORDED, UNDECLARED])
def test_a_neighbors_fault_leaves_no_trace_unless_it_blocks(text):
    (fault,) = as_context([about(text, 200, level=Severity.BAD)])
    assert screen_findings([fault], OWN) == ()
    assert [finding.blocks for finding in screen_findings([replace(fault, blocks=True)], OWN)] == [True]


def test_the_wording_for_delegates_has_only_their_guests_and_no_advice():
    (finding,) = screen_findings(as_context([about(REWORDED, 100, 200)]), OWN)
    assert (finding.code, finding.text.render("en")) == (REWORDED.code, "No room for 100")
    assert (finding.fix, finding.command, finding.subject.guests) == (None, "", (100,))


def test_an_undeclared_health_fault_is_reduced_to_its_nodes():
    (finding,) = screen_findings(as_context([about(UNDECLARED)]), OWN)
    assert (finding.code, finding.level, finding.text.values) == (
        "delegation.node-fault",
        Severity.WARNING,
        {"nodes": "pve01"},
    )


@pytest.mark.parametrize("text", [REWORDED, UNDECLARED])
def test_an_override_stays_visible(text):
    refusal = replace(about(text, 100), blocks=True, override=overrides.MEMORY)
    (finding,) = screen_findings(overrides.apply([refusal], overrides.AcceptedRisks("memory")), OWN)
    assert finding.text.is_from(overrides.ACCEPTED)
    assert not finding.text.includes(text)


def test_a_message_needs_a_declared_code():
    assert screen_text(SHOWN) == SHOWN
    assert screen_text(UNDECLARED) == screen_text(SHOWN.with_code("")) == WITHHELD
