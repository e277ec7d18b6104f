"""Find the words of a phrase that a command does not use. Every word is used, filler, or reported."""

import re
from collections.abc import Iterable, Sequence

from bot.commands.phrases import rules
from bot.commands.phrases.coverage import describe_limit, is_answered, name_report
from bot.commands.phrases.lexicon import concepts_of, split_parts, split_words
from bot.commands.phrases.qualifiers import PUNCTUATION
from bot.commands.phrases.reading import Reading, Term
from bot.commands.phrases.rules import PhraseRule
from bot.commands.phrases.vocabulary import VERBS
from bot.core.i18n import Text

# How a request is worded, and what every command is about.
_WORDING = frozenset(
    ["ask", "polite", "whatif", "howto", "why", "need", "who", "when", "status", "cluster", "node", "daemon"]
)
# A read without a verdict, such as a log, covers all of these. A list or a change would have to filter by them.
_ANSWERED_BY_REPORT = frozenset(["all", "problem", "down", "past", "not", "where", "progress", "verify", "load"])
# With a named node or guest, these only describe it: `vm 101 is down, restart it`.
_ABOUT_NAMED = frozenset({"guest", "down", "problem", "fleet"})
# No concepts, because they must not make an order or a complaint look understood.
_IN_TASK_ROWS = frozenset({"started", "destroyed", "created", "paused", "suspended", "resumed", "opened", "ouvert"})
_FOR_CHANGED = frozenset(
    {
        "made",
        "done",
        "edited",
        "modified",
        "change",
        "modifie",
        "modification",
        "modifications",
        "fait",
        "faits",
        "faites",
    }
)
_LISTS = frozenset({"guests", "history", "audit", "requests"})
# What a command covers although its rules do not ask for it.
_IMPLIED = {
    "guests": "guest all where lock",
    "history": "history past all fleet",
    "audit": "history past all log fleet",
    "requests": "request approve all past progress fleet",
    "backups": "guest task run",
    "updates": "install",
    "impact": "impact whatif guest",
    "logs": "log version dmesg pmxcfs",
    "update": "updates install version in_turn restart",
    "reboot": "in_turn",
    "evacuate": "guest all down migrate elsewhere",
    "recover": "guest all down back elsewhere",
    "power": "bmc via_bmc mains back force power_state",
    "return": "guest all back migrate start",
    "ha": "guest",
    "corosync": "corosync config log quorum link",
    "maintenance": "run",
    "daemon": "down problem",
    "guest": "guest",
    "snooze": "alert problem all enter",
    "ack": "alert problem all",
}


def find_unused(reading: Reading, rule: PhraseRule, lines: Sequence[str]) -> tuple[str, ...]:
    """Return, as typed, the runs of words that the lines do not answer, except those that `find_limits` explains."""
    report = _verdict_report(rule, lines)
    terms = _find_leftovers(reading, rule, lines)
    return _as_typed(
        reading.text, [term.words for term in terms if not (report and describe_limit(term, report, reading))]
    )


def find_limits(reading: Reading, rule: PhraseRule, lines: Sequence[str]) -> tuple[Text, ...]:
    """Return what the phrase asks about and the bot does not read."""
    report = _verdict_report(rule, lines)
    limits: list[Text] = []
    for term in _find_leftovers(reading, rule, lines) if report else ():
        limit = describe_limit(term, report, reading)
        if limit and limit not in limits:
            limits.append(limit)
    return tuple(limits)


def _verdict_report(rule: PhraseRule, lines: Sequence[str]) -> str:
    return "" if rule.offers else name_report(lines[0])


def _find_leftovers(reading: Reading, rule: PhraseRule, lines: Sequence[str]) -> list[Term]:
    arguments = {word for line in lines for word in re.split(r"[ ,:]", line)}
    is_named = any(term.value in arguments for term in reading.terms if term.value) and "--node" not in arguments
    arguments |= {part for name in reading.values.get("STORAGE", ()) if name in arguments for part in split_parts(name)}
    report = _verdict_report(rule, lines)
    if report:
        covered = set() if rule in rules.READS else _terms(rule) & VERBS.keys()
    else:
        covered = _covered_concepts(rule, lines[0]) | (_ABOUT_NAMED if is_named else set())
    is_negated = not VERBS.keys().isdisjoint(reading.concepts) and not reading.has("why")
    if is_negated:
        covered.discard("not")
    leftovers = []
    for term in reading.terms:
        if _is_used(term, covered, arguments, reading):
            continue
        is_filter = report in {"guests", "busiest"} and _is_filter(term, reading)
        if not report or is_filter or (is_negated and "not" in term.concepts) or not is_answered(term, report, reading):
            leftovers.append(term)
    return leftovers


def _is_filter(term: Term, reading: Reading) -> bool:
    """Return whether a word selects guests. The whole list shows what runs where, but is no answer to `are all…`."""
    asks_what_runs = "where" in term.concepts and not any(map(reading.has, ("all", "yes_or_no")))
    return "subset" in term.concepts and not asks_what_runs


def _covered_concepts(rule: PhraseRule, line: str) -> set[str]:
    action = line.split(maxsplit=1)[0]
    covered = {*_WORDING, *rule_concepts(rule, line)}
    if action == "history" and "what:" not in line and not rule.offers:
        is_in_task_rows = "GUEST" in _terms(rule)
        return covered if is_in_task_rows else covered - VERBS.keys()
    if not covered.isdisjoint({"UNDO", "LEAVING"}):
        return covered | {"stop", "leave", "cancel", "remove", "stopped", "return", "back", "migrate", "enter"}
    if "scheduled" in covered:
        return covered | {"update", "updates", "restart", "rollout", "maintenance", "task", "history", "work"}
    if "what:power" in line:
        return covered | {"stopped", "via_bmc"}
    if rule.offers or action in _LISTS:
        return covered
    return covered | _ANSWERED_BY_REPORT


def rule_concepts(rule: PhraseRule, line: str) -> set[str]:
    """Return the concepts that a rule asks for, and those that its command implies."""
    concepts = {*_terms(rule), *_IMPLIED.get(line.split(maxsplit=1)[0], "").split()}
    return concepts | {"elsewhere"} if "migrate" in concepts else concepts


def _terms(rule: PhraseRule) -> set[str]:
    return {alternative for term in rule.when.split() if not term.startswith("!") for alternative in term.split("|")}


def _is_used(term: Term, covered: set[str], arguments: set[str], reading: Reading) -> bool:
    if term.value:
        return term.value in arguments
    is_display_option = term.words == ("h",)  # as in `df -h`
    if is_display_option or (reading.has("STORAGE") and arguments.issuperset(term.words)):
        return True
    is_state = "--state" in arguments and not term.concepts.isdisjoint({"running", "stopped"})
    is_outside_change = "--outside" in arguments and _FOR_CHANGED.issuperset(term.words)
    if is_state or is_outside_change:
        return True
    if "history" in arguments and _IN_TASK_ROWS.issuperset(term.words):
        return reading.has("GUEST") or reading.has("console")
    if "subset" in term.concepts and "guests" in arguments and not reading.has("GUEST"):
        return False
    return not covered.isdisjoint(term.concepts)


def _as_typed(text: str, expressions: Iterable[Sequence[str]]) -> tuple[str, ...]:
    """Return the tokens that hold the expressions. Neighbours are joined, along with the filler between them."""
    tokens = text.split()
    parts = [(part, at) for at, token in enumerate(tokens) for word in split_words(token) for part in split_parts(word)]
    words = [part for part, _ in parts]
    marked = {
        at
        for expression in expressions
        for start in range(len(parts))
        if words[start : start + len(expression)] == list(expression)
        for _, at in parts[start : start + len(expression)]
    }
    runs: list[range] = []
    for at in sorted(marked):
        between = split_words(" ".join(tokens[runs[-1].stop : at])) if runs else []
        if runs and all(concepts_of(word) == frozenset() for word in between):
            runs[-1] = range(runs[-1].start, at + 1)
        else:
            runs.append(range(at, at + 1))
    return tuple(" ".join(tokens[run.start : run.stop]).strip(PUNCTUATION) for run in runs)
