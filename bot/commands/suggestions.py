"""Derive buttons from the /pve-cluster commands mentioned in a report's fixes and next steps.

Actions only have to write the sentence, and users do not have to retype the command.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import replace

from bot.commands._log_advice import logs_for_advice, logs_for_finding
from bot.commands.parser import SLASH, parse
from bot.commands.policy import OPT_IN_ACTIONS, RISKS, Rule, governing_actions, is_enabled, risk_of
from bot.core.action import Action, Finding, Report, Risk
from bot.core.i18n import Text, UserError
from bot.core.names import ClusterName
from bot.core.overrides import CAN_ACCEPT

_COMMAND = re.compile(rf"(?P<backtick>`?){SLASH} (?P<line>(?:[^,;:()!?“”\n]|[,:](?=\S))*)")
_PLACEHOLDER = re.compile(r"[A-Z…{]")  # NODE, KEY=VALUE…: for the user to fill in
_PATCHING = frozenset({"update", "updates", "reboot", "poweroff", "return"})
_FURTHER_LOGS_MAX = 3
_CARRIED_MAX = 1_500  # a button's value holds 2,000 characters


def add_suggestions(
    report: Report,
    actions: Mapping[str, Action],
    rules: Sequence[Rule] | None = None,
    cluster: ClusterName | None = None,
) -> Report:
    """Fill in `Report.commands`, and `Finding.command` where it is empty. Omit commands that `rules` leave off."""

    def if_enabled(line: str) -> str:
        return line if rules is None or _is_line_enabled(line, actions, rules, cluster) else ""

    suggested = (_with_suggestion(found, actions) for found in report.findings)
    findings = tuple(replace(found, command=if_enabled(found.command)) for found in suggested)
    steps = dict.fromkeys(if_enabled(extract_command(step, actions)) for step in report.next)
    has_button = {"", *(found.command for found in findings)}
    report = replace(report, findings=findings, commands=tuple(line for line in steps if line not in has_button))
    return _with_log_buttons(report) if rules and is_enabled("logs", Risk.READ, cluster, rules) else report


def _with_log_buttons(report: Report) -> Report:
    """Offer `logs` for shell advice. If a finding already has a button, this one goes to the end of the report."""
    findings = tuple(replace(each, command=each.command or logs_for_finding(each)) for each in report.findings)
    has_button = {"", *report.commands, *(finding.command for finding in findings)}
    advised = dict.fromkeys((*map(logs_for_finding, findings), *map(logs_for_advice, report.next)))
    further = [line for line in advised if line not in has_button]
    return replace(report, findings=findings, commands=(*report.commands, *further[:_FURTHER_LOGS_MAX]))


def _is_line_enabled(
    line: str, actions: Mapping[str, Action], rules: Sequence[Rule], cluster: ClusterName | None
) -> bool:
    is_opt_in = line.partition(" ")[0] in OPT_IN_ACTIONS or "--fence" in line.split()
    if not is_opt_in or not _is_command(line, actions):
        return True
    command = parse(line, actions)
    return all(is_enabled(action, risk_of(command), cluster, rules) for action in governing_actions(command))


def carry_reason_and_ticket(report: Report, action: str, reason: str, ticket: str) -> Report:
    """Add a request's reason and ticket to the buttons that continue its job, such as the next node's update."""
    given = (("--ticket", ticket), ("--reason", reason))
    options = "".join(f" {name}={shlex.quote(value)}" for name, value in given if value)
    related = _PATCHING if action in _PATCHING else {action}

    def carried(line: str) -> str:
        name, subcommand, *_ = [*line.split(), "", ""]
        risk = RISKS.get((name, subcommand), RISKS.get((name, name), Risk.READ))
        fits = len(line + options) <= _CARRIED_MAX
        return line + options if name in related and risk is not Risk.READ and fits else line

    findings = tuple(replace(found, command=carried(found.command)) for found in report.findings)
    return replace(report, findings=findings, commands=tuple(map(carried, report.commands)))


def _with_suggestion(found: Finding, actions: Mapping[str, Action]) -> Finding:
    if found.command or found.fix is None or found.code == CAN_ACCEPT.code:  # an override has to be typed
        return found
    return replace(found, command=extract_command(found.fix, actions))


def extract_command(fix: Text, actions: Mapping[str, Action]) -> str:
    """Return the first command in the text, without /pve-cluster; empty if there is none or it is incomplete.

    A command in backticks has a condition that the user must check first, so it gets no button.
    """
    mention = _COMMAND.search(fix.render("en"))
    if mention is None or mention["backtick"]:
        return ""
    return _longest_command(mention["line"].split(), actions)


def _longest_command(tokens: list[str], actions: Mapping[str, Action]) -> str:
    """Return the longest prefix that is a command, ignoring any prose or full stop after it."""
    for count in range(len(tokens), 0, -1):
        line = " ".join(tokens[:count]).rstrip(".")
        if _is_command(line, actions):
            return "" if _is_incomplete(tokens[:count], tokens[count:], actions) else line
    return ""


def _is_incomplete(tokens: list[str], after: list[str], actions: Mapping[str, Action]) -> bool:
    """Return whether the following tokens belong to the command and need the user to complete them."""
    if not after or tokens[-1].endswith("."):
        return False
    subcommands = (
        {subcommand.name.split()[0] for subcommand in actions[tokens[0]].subcommands} if len(tokens) == 1 else set()
    )
    return after[0].rstrip(".") in subcommands or _PLACEHOLDER.search(after[0]) is not None


def _is_command(line: str, actions: Mapping[str, Action]) -> bool:
    if _PLACEHOLDER.search(line):
        return False
    try:
        return parse(line, actions).action.name == line.split(maxsplit=1)[0]
    except UserError:
        return False
