"""Turn the commands that a report suggests into its buttons. docs/development/suggestions.md has the whole path."""

import re
import shlex
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from bot.cluster.backups.archive_config import VOLUME
from bot.commands.policy import BUILT_IN_ACTIONS, Rule, governing_actions, is_enabled, risk_of
from bot.commands.replies.button_commands import parse_button
from bot.commands.replies.log_advice import logs_for_advice, logs_for_finding
from bot.commands.syntax.parser import parse
from bot.core.action import Action, Finding, Report, Risk
from bot.core.attachments import NavButton
from bot.core.i18n import Text, UserError
from bot.core.names import ClusterName
from bot.core.overrides import CAN_ACCEPT
from bot.core.wording.slash_command import is_command_name

_COMMAND = re.compile(r"(?P<backtick>`?)(?P<name>/[\w-]+) (?=(?P<line>(?:[^,;:()!?“”\n]|[,:](?=\S))*))")
_PLACEHOLDER = re.compile(r"[A-Z…{]")  # NODE, KEY=VALUE…: for the user to fill in
_BACKUP_VOLUME = re.compile(VOLUME)  # on Proxmox Backup Server, its time has capitals
_PATCHING = frozenset({"update", "updates", "reboot", "poweroff", "return"})
_FURTHER_LOGS_MAX = 3
_CARRIED_MAX = 1_500  # a button's value holds 2,000 characters


def add_suggestions(
    report: Report,
    actions: Mapping[str, Action],
    rules: Sequence[Rule] | None = None,
    cluster: ClusterName | None = None,
    *,
    source: str = "",
) -> Report:
    """Fill in `Report.commands`, and `Finding.command` where it is empty. Omit commands that `rules` leave off.

    `source` names the action that wrote the report. The bot's own actions suggest commands only as values, so nothing
    that they quote can become a button. The prose of any other is searched too.
    """
    findings = tuple(_with_suggestion(finding, actions, source) for finding in report.findings)
    steps = dict.fromkeys(button_of(step, actions, source) for step in report.next)
    has_button = {"", *(finding.command for finding in findings)}
    report = replace(report, findings=findings, commands=tuple(line for line in steps if line not in has_button))
    if rules is None:
        return report
    report = keep_buttons(report, lambda line: _is_line_enabled(line, actions, rules, cluster))
    buttons = tuple(_with_cluster(button, cluster) for button in report.buttons)
    pair_buttons = {number: _with_cluster(button, cluster) for number, button in report.pair_buttons.items()}
    report = replace(report, buttons=buttons, pair_buttons=pair_buttons)
    if rules and is_enabled("logs", Risk.READ, cluster, rules):
        return _with_log_buttons(report, reads_prose=source not in BUILT_IN_ACTIONS)
    return report


def button_of(advice: Text, actions: Mapping[str, Action], source: str) -> str:
    """Return the button for advice from the action `source`, or "". A later command depends on the first."""
    for _, button in advice.suggestions():
        return button if button and _is_command(button, actions) else ""
    return "" if source in BUILT_IN_ACTIONS else extract_command(advice, actions)


def list_buttons(report: Report) -> list[str]:
    """Return the commands of a report's buttons, the most prominent first."""
    lines = [finding.command for finding in report.findings if finding.command]
    return [*lines, *report.commands, *(button.line for button in (*report.buttons, *report.pair_buttons.values()))]


def keep_buttons(report: Report, is_wanted: Callable[[str], bool]) -> Report:
    """Remove the other buttons. The advice around them stays."""
    findings = []
    for finding in report.findings:
        is_unwanted = bool(finding.command) and not is_wanted(finding.command)
        findings.append(replace(finding, command="") if is_unwanted else finding)
    buttons = tuple(button for button in report.buttons if not _is_change(button) or is_wanted(button.line))
    return replace(
        report, findings=tuple(findings), commands=tuple(filter(is_wanted, report.commands)), buttons=buttons
    )


def _is_change(button: NavButton) -> bool:
    """Tell the buttons in a guest's details, which are suggestions too, from those for paging."""
    command = parse_button(button.line)
    return command is not None and command.subcommand.change is not None


def _with_cluster(button: NavButton, cluster: ClusterName | None) -> NavButton:
    command = parse_button(button.line)
    if cluster and command and command.subcommand.change and command.cluster is None:
        return replace(button, line=f"{button.line} --cluster {cluster}")
    return button


def _with_log_buttons(report: Report, *, reads_prose: bool) -> Report:
    """Offer `logs` for shell advice. If a finding already has a button, this one goes to the end of the report."""
    findings = []
    advised = []
    for finding in report.findings:
        line = logs_for_finding(finding, reads_prose=reads_prose)
        advised.append(line)
        findings.append(replace(finding, command=finding.command or line))
    advised += [logs_for_advice(step, reads_prose=reads_prose) for step in report.next]
    has_button = {"", *report.commands, *(finding.command for finding in findings)}
    further = [line for line in dict.fromkeys(advised) if line not in has_button]
    return replace(report, findings=tuple(findings), commands=(*report.commands, *further[:_FURTHER_LOGS_MAX]))


def _is_line_enabled(
    line: str, actions: Mapping[str, Action], rules: Sequence[Rule], cluster: ClusterName | None
) -> bool:
    if not _is_command(line, actions):
        return True
    command = parse(line, actions)
    return all(is_enabled(action, risk_of(command), cluster, rules) for action in governing_actions(command))


def carry_reason_and_ticket(report: Report, action: str, reason: str, ticket: str) -> Report:
    """Add a request's reason and ticket to the buttons that continue its job, such as the next node's update."""
    given = (("--ticket", ticket), ("--reason", reason))
    options = "".join(f" {name}={shlex.quote(value)}" for name, value in given if value)
    related = _PATCHING if action in _PATCHING else {action}

    def carried(line: str) -> str:
        command = parse_button(line) if options and len(line + options) <= _CARRIED_MAX else None
        is_same_job = command is not None and command.action.name in related and command.subcommand.change
        return line + options if is_same_job else line

    findings = tuple(replace(finding, command=carried(finding.command)) for finding in report.findings)
    return replace(report, findings=findings, commands=tuple(map(carried, report.commands)))


def _with_suggestion(finding: Finding, actions: Mapping[str, Action], source: str) -> Finding:
    if finding.command or finding.fix is None or finding.code == CAN_ACCEPT.code:  # an override has to be typed
        return finding
    return replace(finding, command=button_of(finding.fix, actions, source))


def extract_command(fix: Text, actions: Mapping[str, Action]) -> str:
    """Return the first command in the text, without /pve-cluster; empty if there is none or it is incomplete.

    This is only for texts without a `Suggestion`: stored ones, and those of other people's actions.
    A command in backticks has a condition that the user must check first, so it gets no button.
    """
    mentions = _COMMAND.finditer(fix.render("en"))
    mention = next((match for match in mentions if is_command_name(match["name"])), None)
    if mention is None or mention["backtick"]:
        return ""
    return _longest_command(mention["line"].split(), actions)


def list_commands(text: Text, actions: Mapping[str, Action]) -> list[str]:
    """Return every command that a text names. A stored one, such as a plan's Undo, has only their words."""
    lines = [line for line, _button in text.suggestions()]
    if lines:
        return lines
    for mention in _COMMAND.finditer(text.render("en")):
        if is_command_name(mention["name"]):
            lines.append(_longest_command(mention["line"].partition("`")[0].split(), actions))
    return [line for line in lines if line]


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
    if _PLACEHOLDER.search(_BACKUP_VOLUME.sub("", line)):
        return False
    try:
        return parse(line, actions).action.name == line.split(maxsplit=1)[0]
    except UserError:
        return False
