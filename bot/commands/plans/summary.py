"""Summarize a plan for approvers: its main commands, its preconditions and its effect on quorum."""

import re
import shlex
from collections.abc import Sequence
from dataclasses import dataclass, replace

from bot.commands.plans.step_commands import changed_files, is_scripted, main_commands
from bot.commands.plans.whole_commands import whole_commands
from bot.core.action import Finding, Severity, Step, Votes
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Language, Text, join_texts, verbatim
from bot.core.plan import Plan
from bot.core.preconditions import Description, describe
from bot.core.step_intents import AwaitHa

UNFOLDED_MAX = 300  # characters of titles and commands; beyond that, repeated steps are folded
COMMAND_MAX = 240
LISTED_MAX = 4
SHORT_FINDING = 100  # characters
_WORD = re.compile(r"[\w-]+")
_VALUE = re.compile(r"([\w-]+(?:[.,:]\d+)*)")
_IPV6_OR_NUMBER = re.compile(r"(?:[0-9a-f]*:){2,}[0-9a-f]*|\d+")


@dataclass(frozen=True)
class StepGroup:
    """Steps whose scripts and main commands differ only in node names and numbers. `numbers` count from 1."""

    numbers: tuple[int, ...]
    steps: tuple[Step, ...]

    @property
    def commands(self) -> tuple[str, ...]:
        """The first step's main commands. They are never cut: if one is too long, all are left to the full plan."""
        commands = whole_commands(self.steps[0])
        return commands if all(len(command) <= COMMAND_MAX for command in commands) else ()

    @property
    def label(self) -> str:
        """The number as in the full plan: `4`, or `4–6`. If other steps lie between, `further_steps` has the rest."""
        return f"{self.numbers[0]}–{self.numbers[-1]}" if self._is_range else str(self.numbers[0])

    @property
    def _is_range(self) -> bool:
        return 1 < len(self.numbers) == self.numbers[-1] - self.numbers[0] + 1

    @property
    def is_abridged(self) -> bool:
        """Whether the card leaves something out. The title of a wait for HA says all that it does."""
        intent = self.steps[0].intent
        only_reads_ha = isinstance(intent, AwaitHa) and intent.is_cheap
        return len(self.steps) > 1 or not (self.commands or only_reads_ha)

    @property
    def repeats(self) -> Text | None:
        """The count of the steps after the first, and their nodes."""
        nodes = list(dict.fromkeys(step.on for step in self.steps[1:]))
        return SIMILAR.format(n=len(self.steps) - 1, nodes=_abridge(nodes)) if nodes else None

    @property
    def further_steps(self) -> Text | None:
        """The steps after the first, for a numbered list, which must have no gap. A few are named one by one."""
        if self._is_range or not self.repeats:
            return self.repeats
        numbers = self.numbers[1:]
        if len(numbers) >= LISTED_MAX:
            return _NUMBERED.format(repeats=self.repeats, numbers=_abridge([str(number) for number in numbers]))
        named = zip(numbers, self.steps[1:], strict=True)
        return join_texts([_FURTHER_STEP.format(number=number, title=step.title) for number, step in named], "\n")


def group_steps(plan: Plan, *, fold_above: int = 0) -> list[StepGroup]:
    """Fold the repeated steps of a long plan within each phase. Every kind of command keeps its own group.

    A plan of at most `fold_above` steps is never folded.
    """
    size = sum(len(step.title.render("en")) + sum(map(len, main_commands(step))) for step in plan.steps)
    is_long = size > UNFOLDED_MAX and len(plan.steps) > fold_above
    names = _node_names(plan)
    groups: dict[object, dict[int, Step]] = {}
    for number, step in enumerate(plan.steps, 1):
        phase = step.phase.render("en") if step.phase else None
        groups.setdefault((phase, _shape(step, names)) if is_long else number, {})[number] = step
    return [StepGroup(tuple(group), tuple(group.values())) for group in groups.values()]


def _node_names(plan: Plan) -> set[str]:
    # Nodes that only appear as arguments, such as migration targets, are listed among the approved facts.
    listed = {str(item) for value in plan.preconditions.values() if isinstance(value, list) for item in value}
    return listed | {step.on for step in plan.steps}


def fold_findings(plan: Plan, level: Severity, language: Language) -> list[Finding]:
    """Return the findings of one severity in one language, merging those that differ only in nodes and numbers.

    Problems and overrides are merged only if nothing is lost.
    """
    names = _node_names(plan)
    groups: dict[object, list[Finding]] = {}
    for finding in plan.findings:
        if finding.level is level:
            parts = (_words(text, language) for text in (finding.text, finding.fix) if text)
            shape = tuple(
                tuple(None if word in names else re.sub(r"\d+", "0", word) for word in words) for words in parts
            )
            groups.setdefault((finding.code, finding.override, shape), []).append(finding)
    return [finding for group in groups.values() for finding in _merge(group, language)]


def _merge(group: list[Finding], language: Language) -> list[Finding]:
    """Keep whole sentences, so that their grammar and commands hold."""
    first = group[0]
    if first.has(FindingTrait.NEVER_MERGED) or first.question:
        return group
    text = _columns([finding.text for finding in group], language)
    fix = _columns([finding.fix for finding in group if finding.fix], language)
    varying = {column for column in (*text, *fix) if len(column) > 1}
    is_many = len(group) > LISTED_MAX
    may_abridge = is_many and first.level is not Severity.BAD and not first.override
    if len(varying) > 1 and is_many:
        return _keep_extremes(group, language) if may_abridge else group
    if len(varying) > 1:
        return _pair_values(group, text, fix, language)
    if not (varying or is_many):
        return group
    merged = _first_and_others(text, is_abridged=may_abridge)
    if may_abridge:
        merged = REPEATED.format(text=merged, n=len(group))
    merged_fix = _first_and_others(fix, is_abridged=may_abridge) if fix else None
    return [replace(first, text=merged.with_code(first.code), fix=merged_fix)]


def _pair_values(
    group: list[Finding], text: list[tuple[str, ...]], fix: list[tuple[str, ...]], language: Language
) -> list[Finding]:
    """Merge a few long findings that differ in two values, such as a node and its address."""
    varying = list(dict.fromkeys(column for column in text if len(column) > 1))
    is_paired = [len(column) for column in varying] == [len(group), len(group)]
    is_long = len(group[0].text.render(language)) > SHORT_FINDING
    if not (is_paired and is_long) or any(len(column) > 1 for column in fix):
        return group
    _, *others = (f"{name} ({value})" for name, value in zip(*varying, strict=True))
    merged = _LIKEWISE.format(text=group[0].text, others=", ".join(others))
    return [replace(group[0], text=merged.with_code(group[0].code))]


def _keep_extremes(group: list[Finding], language: Language) -> list[Finding]:
    """Keep the findings with the lowest and the highest value of each number, and count all."""
    positions = set()
    for column in zip(*(_words(finding.text, language) for finding in group), strict=True):
        if column[0][:1].isdigit():
            positions.add(column.index(min(column, key=_numeric_order)))
            positions.add(column.index(max(column, key=_numeric_order)))
    if len(positions) == len(group):
        return group
    *shown, last = (group[position] for position in sorted(positions or {0}))
    return [*shown, replace(last, text=REPEATED.format(text=last.text, n=len(group)).with_code(last.code))]


def _words(text: Text, language: Language) -> list[str]:
    return _VALUE.split(text.render(language))


def _numeric_order(word: str) -> tuple[int, str]:
    return len(word), word


def _columns(texts: list[Text], language: Language) -> list[tuple[str, ...]]:
    """Return the distinct words at each position. Many are sorted numerically, so that abridging keeps the extremes."""
    columns = zip(*(_words(text, language) for text in texts), strict=True)
    if len(texts) <= LISTED_MAX:
        return [tuple(dict.fromkeys(column)) for column in columns]
    return [tuple(sorted(set(column), key=_numeric_order)) for column in columns]


def _first_and_others(columns: list[tuple[str, ...]], *, is_abridged: bool) -> Text:
    """Return the first sentence, followed by the other values of the one word that varies."""
    sentence = verbatim("".join(column[0] for column in columns))
    others = max(columns, key=len)[1:]
    if not others:
        return sentence
    return _LIKEWISE.format(text=sentence, others=_abridge(others) if is_abridged else ", ".join(others))


def _shape(step: Step, names: set[str]) -> str:
    shown = (*main_commands(step), *changed_files(step))
    # Scripts with opposite effects, such as granting and revoking a login, can share their key commands and files.
    script = step.argv[2:3] if is_scripted(step) else ()
    commands = "\n".join((*script, *shown)) if shown else shlex.join(step.argv[:2] if step.on_bmc else step.argv)
    return _IPV6_OR_NUMBER.sub("#", _WORD.sub(lambda word: "#" if word[0] in names else word[0], commands))


def _abridge(names: Sequence[str]) -> str:
    return ", ".join(names if len(names) <= LISTED_MAX else [*names[:2], "…", names[-1]])


def describe_preconditions(steps: Sequence[Step]) -> Text | None:
    """List each condition of the steps' guards once, or return None if there are no guards."""
    kinds: dict[str, dict[str, Description]] = {}
    for step in steps:
        for item in describe(step.guard):
            kinds.setdefault((item.general or item.words).render("en"), {})[item.words.render("en")] = item
    clauses = [
        first.general if others and first.general else first.words
        for first, *others in (variants.values() for variants in kinds.values())
    ]
    return join_texts(clauses, ", ") if clauses else None


def describe_quorum(before: Votes, after: Votes, findings: Sequence[Finding]) -> Text:
    """Say whether quorum is kept, with the votes and the remaining margin. The plan's `findings` may announce a gap."""
    votes = VOTES.format(present=before.present, expected=before.expected)
    if not before.expected:  # no cluster yet
        votes = VOTES.format(present=after.present, expected=after.expected)
    elif (before.present, before.expected) != (after.present, after.expected):
        votes = VOTES_CHANGE.format(before=votes, present=after.present, expected=after.expected)
    if not after.quorate:
        return (LOST if before.quorate else STILL_LOST).format(votes=votes, needed=after.needed)
    margin = MARGIN.format(n=after.survives) if after.survives else NO_MARGIN
    if not before.quorate:
        return GAINED.format(votes=votes, margin=margin)
    has_gap = any(finding.has(FindingTrait.QUORUM_GAP) for finding in findings)
    return (_REGAINED if has_gap else KEPT).format(votes=votes, margin=margin)


SIMILAR = Text("+ {n} similar {n:step|steps} on {nodes}")
_NUMBERED = Text("{repeats} (steps {numbers})")
_FURTHER_STEP = Text("Likewise in step {number}: {title}")
VOTES = Text("{present} of {expected} {expected:vote|votes}")
VOTES_CHANGE = Text("{before} → {present} of {expected}")
KEPT = Text("Quorum is kept: {votes}. {margin}")
_REGAINED = Text("Quorum returns afterwards: {votes}. {margin}")
GAINED = Text("The cluster becomes quorate: {votes}. {margin}")
LOST = Text("⛔ Quorum is lost: {votes}, {needed} needed.")
STILL_LOST = Text("Still no quorum: {votes}, {needed} needed.")
MARGIN = Text("Tolerates {n} more {n:failure|failures}.")
NO_MARGIN = Text("Tolerates no more failures.")
REPEATED = Text("{text} (all {n} in the full plan)")
_LIKEWISE = Text("{text}; likewise for {others}")
