"""The commands and guards of a plan's steps as people read them: a long script that recurs is whole once, then only its own lines. Pure."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from bot.core.action import CodeBlock, Step
from bot.core.i18n import Text, per_language

MIN_ABBREVIATED_LENGTH = 300  # characters; a shorter script is whole wherever it stands
MIN_SCRIPT_TO_DIFF_RATIO = 3  # a script of which more than a third is its own is whole


@dataclass(frozen=True)
class ScriptDiff:
    """A script that is the one of *step*, but for its *own* lines by their number. Both count from 1."""

    step: int
    own: Mapping[int, str]

    @property
    def size(self) -> int:
        return sum(map(len, self.own.values()))


def format_steps(steps: Sequence[Step], where: Callable[[int, Step], Text]) -> list[tuple[CodeBlock, ...]]:
    """Of each step its command, entitled by *where*; and its guard if it has one."""
    commands = _code_blocks([shlex.join(step.argv) for step in steps], [where(*one) for one in enumerate(steps, 1)])
    guards = _code_blocks([step.guard.strip("\n") for step in steps], [GUARD] * len(steps))
    return [
        (command, guard) if step.guard else (command,)
        for step, command, guard in zip(steps, commands, guards, strict=True)
    ]


def find_repeats(scripts: Sequence[str]) -> list[ScriptDiff | None]:
    """Of each what it repeats, which is whole itself; None where it must be whole."""
    whole: dict[int, list[str]] = {}
    found: list[ScriptDiff | None] = []
    for number, script in enumerate(scripts, 1):
        lines = script.split("\n")
        near = [_diff_lines(lines, step, other) for step, other in whole.items() if len(other) == len(lines)]
        nearest = min(near, key=lambda one: one.size, default=None)
        found.append(nearest if nearest and nearest.size * MIN_SCRIPT_TO_DIFF_RATIO <= len(script) else None)
        if found[-1] is None and len(script) >= MIN_ABBREVIATED_LENGTH:
            whole[number] = lines
    return found


def _diff_lines(lines: list[str], step: int, other: list[str]) -> ScriptDiff:
    both = enumerate(zip(lines, other, strict=True), 1)
    return ScriptDiff(step, {number: own for number, (own, theirs) in both if own != theirs})


def _code_blocks(scripts: list[str], titles: list[Text]) -> list[CodeBlock]:
    return [_code_block(*one) for one in zip(titles, scripts, find_repeats(scripts), strict=True)]


def _code_block(title: Text, script: str, like: ScriptDiff | None) -> CodeBlock:
    if like is None:
        return CodeBlock(title, script)
    text = SAME_EXCEPT_LINES if like.own else SAME_AS_STEP
    own = [LINE.format(number=number, line=line) for number, line in like.own.items()]
    return CodeBlock(
        text.format(title=title, step=like.step),
        per_language(lambda language: "\n".join(o.render(language) for o in own)),
    )


GUARD = Text(
    en="Only if this holds on the node at that moment", fr="Seulement si ceci est vrai sur le nœud à ce moment"
)
SAME_AS_STEP = Text(en="{title}: the same as in step {step}", fr="{title} : comme à l'étape {step}")
SAME_EXCEPT_LINES = Text(
    en="{title}: the same as in step {step}, but for these lines",
    fr="{title} : comme à l'étape {step}, sauf ces lignes",
)
LINE = Text(en="line {number}: {line}", fr="ligne {number} : {line}")
