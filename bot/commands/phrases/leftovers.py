"""Find the words of a phrase that a command does not use. Every word is used, filler, or reported."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Sequence

from bot.commands.phrases import rules
from bot.commands.phrases.lexicon import concepts_of, split_parts, split_words
from bot.commands.phrases.qualifiers import PUNCTUATION
from bot.commands.phrases.reading import Reading, Term
from bot.commands.phrases.rules import PhraseRule
from bot.commands.phrases.vocabulary import VERBS

# How a request is worded, and what every command is about.
_WORDING = frozenset(
    ["ask", "polite", "whatif", "howto", "why", "need", "who", "when", "status", "cluster", "node", "daemon"]
)
# A report on one subject answers all of these. A list or a change would have to filter by them.
_ANSWERED_BY_REPORT = frozenset(["all", "problem", "down", "past", "not", "where", "progress", "verify", "load"])
# With a named node or guest, these only describe it: `vm 101 is down, restart it`.
_ABOUT_NAMED = frozenset({"guest", "down", "problem", "fleet"})
# No concepts, because they must not make an order or a complaint look understood.
_IN_TASK_ROWS = frozenset({"started", "destroyed", "created", "paused", "suspended", "resumed", "opened", "ouvert"})
_LISTS = frozenset({"guests", "history", "audit", "requests"})
# What a command covers although its rules do not ask for it.
_IMPLIED = {
    "guests": "guest all where lock load config consumes",
    "history": "history past all fleet",
    "audit": "history past all log fleet",
    "requests": "request approve all past progress fleet",
    "overview": "guest storage backup update updates restart compute spare task quorum alert mine",
    "backups": "guest task run",
    "replication": "guest task",
    "tasks": "guest history",
    "updates": "install",
    "update": "updates install version in_turn restart",
    "reboot": "in_turn",
    "evacuate": "guest all down migrate elsewhere",
    "recover": "guest all down back elsewhere",
    "power": "bmc via_bmc mains back force power_state",
    "return": "guest all back migrate start",
    "ha": "guest",
    "ceph": "storage slow",
    "corosync": "config",
    "maintenance": "run",
    "daemon": "down problem",
    "nodes": "restart stop start back least consumes",
    "status": "mains back",
    "guest": "guest",
    "snooze": "alert problem all enter",
    "ack": "alert problem all",
}


def find_unused(reading: Reading, rule: PhraseRule, lines: Sequence[str]) -> tuple[str, ...]:
    """Return, as typed, the runs of words that are neither in the rule's condition nor in the lines."""
    arguments = {word for line in lines for word in re.split(r"[ ,:]", line)}
    is_named = any(term.value in arguments for term in reading.terms if term.value) and "--node" not in arguments
    arguments |= {part for name in reading.values.get("STORAGE", ()) if name in arguments for part in split_parts(name)}
    covered = _covered_concepts(rule, lines[0]) | (_ABOUT_NAMED if is_named else set())
    if not VERBS.keys().isdisjoint(reading.concepts) and not reading.has("why"):
        covered.discard("not")
    unused = [term for term in reading.terms if not _is_used(term, covered, arguments, reading)]
    return _as_typed(reading.text, [term.words for term in unused])


def _covered_concepts(rule: PhraseRule, line: str) -> set[str]:
    action = line.split(maxsplit=1)[0]
    covered = {*_WORDING, *rule_concepts(rule, line)}
    if action == "history" and "what:" not in line:
        is_in_task_rows = "GUEST" in _terms(rule)
        return covered if is_in_task_rows else covered - VERBS.keys()
    if "scheduled" in covered:
        return covered | {"update", "updates", "restart", "rollout", "maintenance", "task", "history", "work"}
    if "what:power" in line:
        return covered | {"stopped", "via_bmc"}
    if rule.offers or action in _LISTS:
        return covered
    return covered | _ANSWERED_BY_REPORT | _CONCEPTS_BY_READ[action]


def rule_concepts(rule: PhraseRule, line: str) -> set[str]:
    """Return the concepts that a rule asks for, and those that its command implies."""
    concepts = {*_terms(rule), *_IMPLIED.get(line.split(maxsplit=1)[0], "").split()}
    return concepts | {"elsewhere"} if "migrate" in concepts else concepts


def _terms(rule: PhraseRule) -> set[str]:
    return {one for term in rule.when.split() if not term.startswith("!") for one in term.split("|")}


def _index_reads() -> dict[str, set[str]]:
    index: dict[str, set[str]] = defaultdict(set)
    for rule in (*rules.ALWAYS, *rules.READS):
        index[rule.read.partition(" ")[0]] |= _terms(rule) - VERBS.keys()
    return index


_CONCEPTS_BY_READ = _index_reads()


def _is_used(term: Term, covered: set[str], arguments: set[str], reading: Reading) -> bool:
    if term.value:
        return term.value in arguments
    if reading.has("STORAGE") and arguments.issuperset(term.words):
        return True
    if "--state" in arguments and not term.concepts.isdisjoint({"running", "stopped"}):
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
