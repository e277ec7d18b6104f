"""The buttons of a finding whose fix, and of a next step that, names a command of ours: the first that can be asked for as it stands. Pure.

So a sentence that says what to do is enough, and no finding tells people to type what the bot can be asked for.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace

from bot.commands.parser import SLASH, parse
from bot.core.action import Action, Finding, Report
from bot.core.i18n import Text, UserError

_COMMAND = re.compile(rf"{SLASH} ((?:[^,;:()!?“”\n]|[,:](?=\S))*)")
_PLACEHOLDER = re.compile(r"[A-Z…{]")  # NODE, KEY=VALUE…: to be filled in by whoever types it


def add_suggestions(report: Report, actions: Mapping[str, Action]) -> Report:
    """*report*, each finding with the command that its fix names, where it has none yet; and those of its next steps."""
    findings = tuple(_with_suggestion(found, actions) for found in report.findings)
    steps = dict.fromkeys(extract_command(step, actions) for step in report.next)
    has_button = {"", *(found.ask for found in findings)}
    return replace(report, findings=findings, asks=tuple(line for line in steps if line not in has_button))


def _with_suggestion(found: Finding, actions: Mapping[str, Action]) -> Finding:
    if found.ask or found.fix is None:
        return found
    return replace(found, ask=extract_command(found.fix, actions))


def extract_command(fix: Text, actions: Mapping[str, Action]) -> str:
    """The first command of *fix* as it is typed after /pve-cluster; "" where there is none, or it is not whole."""
    found = _COMMAND.search(fix.render("en"))
    return _longest_command(found[1].split(), actions) if found else ""


def _longest_command(typed: list[str], actions: Mapping[str, Action]) -> str:
    """What of *typed* is a command: prose may follow it, and a sentence may end with it."""
    for count in range(len(typed), 0, -1):
        line = " ".join(typed[:count]).rstrip(".")
        if _is_command(line, actions):
            return "" if _is_incomplete(typed[:count], typed[count:], actions) else line
    return ""


def _is_incomplete(typed: list[str], after: list[str], actions: Mapping[str, Action]) -> bool:
    """Whether what follows is still of the command, and is for a person to complete."""
    if not after or typed[-1].endswith("."):
        return False
    verbs = {verb.name.split()[0] for verb in actions[typed[0]].verbs} if len(typed) == 1 else set()
    return after[0].rstrip(".") in verbs or _PLACEHOLDER.search(after[0]) is not None


def _is_command(line: str, actions: Mapping[str, Action]) -> bool:
    if _PLACEHOLDER.search(line):
        return False
    try:
        return parse(line, actions).action.name == line.split(maxsplit=1)[0]
    except UserError:
        return False
