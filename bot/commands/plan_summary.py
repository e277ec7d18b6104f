"""Summarize a plan for approvers: its main commands, its preconditions and its effect on quorum."""

from __future__ import annotations

import re
import shlex
from collections.abc import Sequence
from dataclasses import dataclass

from bot.commands.step_commands import main_commands
from bot.core.action import Step, Votes
from bot.core.i18n import Text, join_texts
from bot.core.plan import Plan
from bot.core.preconditions import Description, describe

UNFOLDED_MAX = 400  # characters of titles and commands; beyond that, repeated steps are folded
COMMAND_MAX = 240
LISTED_MAX = 4
_WORD = re.compile(r"[\w-]+")
_IPV6_OR_NUMBER = re.compile(r"(?:[0-9a-f]*:){2,}[0-9a-f]*|\d+")


@dataclass(frozen=True)
class StepGroup:
    """Steps whose main commands differ only in node names and numbers. `numbers` count from 1."""

    numbers: tuple[int, ...]
    steps: tuple[Step, ...]

    @property
    def commands(self) -> tuple[str, ...]:
        """The first step's main commands, shortened if they are very long."""
        return tuple(
            command if len(command) <= COMMAND_MAX else f"{command[:COMMAND_MAX]} …"
            for command in main_commands(self.steps[0])
        )

    @property
    def is_abridged(self) -> bool:
        return len(self.steps) > 1 or not self.commands or self.commands != main_commands(self.steps[0])

    @property
    def repeats(self) -> Text | None:
        """A description of the steps after the first."""
        nodes = list(dict.fromkeys(step.on for step in self.steps[1:]))
        return SIMILAR.format(n=len(self.steps) - 1, nodes=_abridge(nodes)) if nodes else None


def group_steps(plan: Plan) -> list[StepGroup]:
    """Fold the repeated steps of a long plan. Every distinct kind of command keeps a group of its own."""
    size = sum(len(step.title.render("en")) + sum(map(len, main_commands(step))) for step in plan.steps)
    # Nodes that only appear as arguments, such as migration targets, are listed among the approved facts.
    listed = {str(item) for value in plan.rests_on.values() if isinstance(value, list) for item in value}
    names = listed | {step.on for step in plan.steps}
    groups: dict[object, dict[int, Step]] = {}
    for number, step in enumerate(plan.steps, 1):
        groups.setdefault(_shape(step, names) if size > UNFOLDED_MAX else number, {})[number] = step
    return [StepGroup(tuple(group), tuple(group.values())) for group in groups.values()]


def _shape(step: Step, names: set[str]) -> str:
    commands = "\n".join(main_commands(step)) or shlex.join(step.argv)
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


def describe_quorum(before: Votes, after: Votes) -> Text:
    """Say whether quorum is kept, with the votes and the remaining margin."""
    votes = VOTES.format(present=before.present, expected=before.expected)
    if (before.present, before.expected) != (after.present, after.expected):
        votes = VOTES_CHANGE.format(before=votes, present=after.present, expected=after.expected)
    if not after.quorate:
        return (LOST if before.quorate else STILL_LOST).format(votes=votes, needed=after.needed)
    margin = MARGIN.format(n=after.survives) if after.survives else NO_MARGIN
    return (KEPT if before.quorate else GAINED).format(votes=votes, margin=margin)


SIMILAR = Text(
    en="+ {n} similar {n:step|steps} on {nodes}", fr="+ {n} {n:étape similaire|étapes similaires} sur {nodes}"
)
VOTES = Text(en="{present} of {expected} {expected:vote|votes}", fr="{present} voix sur {expected}")
VOTES_CHANGE = Text(en="{before} → {present} of {expected}", fr="{before} → {present} sur {expected}")
KEPT = Text(en="Quorum is kept: {votes}. {margin}", fr="Le quorum est conservé : {votes}. {margin}")
GAINED = Text(
    en="The cluster becomes quorate: {votes}. {margin}", fr="Le cluster obtient le quorum : {votes}. {margin}"
)
LOST = Text(
    en="⛔ Quorum is lost: {votes}, {needed} needed.", fr="⛔ Le quorum est perdu : {votes}, il en faut {needed}."
)
STILL_LOST = Text(
    en="Still no quorum: {votes}, {needed} needed.", fr="Toujours pas de quorum : {votes}, il en faut {needed}."
)
MARGIN = Text(en="Tolerates {n} more {n:failure|failures}.", fr="Tolère encore {n} {n:panne|pannes}.")
NO_MARGIN = Text(en="Tolerates no more failures.", fr="Ne tolère plus aucune panne.")
