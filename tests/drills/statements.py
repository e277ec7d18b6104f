"""The approver's knowledge: they can look at the machines, and never state what is false."""

import re

from bot.commands.syntax.parser import parse
from tests.support.in_process import ACTIONS

_ABOUT_DATA = "newer data saved"
_LOSING_GUESTS = re.compile(r"Guests? ([\w, ]+?) loses? ")


def is_true(statement, site):
    """Return whether the approver can answer all questions of the statement. An unknown one fails the drill."""
    questions = re.split(r"(?<=\?) (?=.*\?)", statement.render("en"))
    return all(_can_answer(question, site) for question in questions)


def _can_answer(question, site):
    question = re.sub("“.*?”", "", question)  # the title of a step may name other nodes
    nodes = [node for node in site.nodes if node in question]
    if "have failed, and are not working" in question or "proves the failure" in question:
        return not any(map(site.is_up, nodes))
    if "How do you know" in question and " off" in question:
        return not any(map(site.state.has_power, nodes))
    if "cluster network of" in question:
        return all(map(site.is_cabled_to_quorum, nodes))
    if _ABOUT_DATA in question:
        return not site.needs_data
    assert "acceptable" in question, f"the approver does not know this question: {question}"
    return True


def warns_of_running_copy(plan, site):
    """Return whether the card asks the approver to look for a copy of a guest that does run."""
    warnings = (finding.text.render("en") for finding in plan.findings if finding.code == "guest.may-run-elsewhere")
    return any(site.hosts_of(int(warning.split()[1])) for warning in warnings)


def accepts(plan, risk):
    accepted = getattr(parse(plan.line, ACTIONS).args, "accept", None)
    return accepted is not None and risk in accepted.risks


def guests_asked_about(plan):
    """Return the guests that the card names as losing data, if the approver has to confirm that and answer for it."""
    if not (plan.confirm and plan.statement and _ABOUT_DATA in plan.statement.render("en")):
        return set()
    card = " ".join(finding.text.render("en") for finding in plan.findings if finding.question)
    return {int(label.split()[0]) for labels in _LOSING_GUESTS.findall(card) for label in labels.split(", ")}
