"""An argument of a change is either refused or reaches the plan unchanged, with nothing injected.

Each token of a step or guard must come from the example's plan or be a plain word.
"""

import re
import shlex
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cache

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from bot.cluster.conf.parser import ConfSyntaxError, parse
from bot.commands.syntax.parser import parse as parse_line
from bot.commands.syntax.usage import options
from bot.core.action import Step
from bot.core.i18n import UserError
from tests.actions.registry_helpers import ACTIONS, EXAMPLES

KEEPERS = ("remove", "qdevice", "certs", "corosync", "links", "maintenance", "ha", "evacuate", "build")
OURS = [one for one in EXAMPLES if one.line.split()[0] in KEEPERS]
WORD = r"[A-Za-z0-9_/][A-Za-z0-9._:,=@/+-]*"
PLAIN = re.compile(rf'{WORD}|"[a-z]+":"{WORD}"')  # the second: of a step's JSON
LINE_OF_A_FILE = re.compile(r"[A-Za-z0-9_-]+: [^{}#\x00-\x1f]*|[a-z]+ \{|\}|")
SLOTS = {"--fingerprint", *(f"--acmedomain{number}" for number in range(6))}
odd = st.text(max_size=12) | st.sampled_from(
    [
        *(
            "$(reboot)",
            "a;b",
            "`id`",
            "a b",
            "'",
            '"',
            "\\",
            "a\nb",
            "a\x00b",
            "${X}",
            "%n",
            "|",
            "&",
            ">x",
            "<",
            "*",
            "~",
        ),
        *(
            "--force",
            "-f",
            "--",
            "../x",
            "/etc/passwd",
            "é",
            "",
            "0",
            "1e3",
            "=",
            ",",
            ":",
            "{",
            "}",
            "#",
            "pve09",
            "-1",
        ),
    ]
)


@dataclass(frozen=True)
class Mutation:
    """A mutation of a command line that replaces a word, inserts text into one, or appends one."""

    at: int
    cut: int
    new: str
    is_whole: bool
    is_quoted: bool

    def typed(self, line: str) -> str:
        words = line.split()
        at = 1 + self.at % len(words)
        old = "" if self.is_whole or at == len(words) else words[at]
        words[at : at + 1] = [old[: self.cut] + self.new + old[self.cut :]]
        return " ".join(map(shlex.quote, words)) if self.is_quoted else " ".join(words)


slips = st.builds(Mutation, st.integers(0, 11), st.integers(0, 12), odd, st.booleans(), st.booleans())


NUMBERS = re.compile(r"[0-9][0-9.]*")


def words_of(steps: Iterable[Step]) -> Iterator[str]:
    for step in steps:
        yield step.on
        yield from step.argv
        yield from shlex.split(step.guard)


@cache
def known_words(number: int) -> set[str]:
    example = OURS[number]
    known = {*words_of(example.change.plan(example.command.args, example.facts)), *SLOTS}
    known |= {option.option for option in options(example.command.subcommand)}
    known |= {NUMBERS.sub("0", word) for word in known}  # what a guard says, of another address, link, node or time
    return known


def assert_plain(word: str, known: set[str]) -> None:
    if "\n" not in word:
        assert PLAIN.fullmatch(word), word
        return
    try:
        parse(word)
    except ConfSyntaxError:
        pytest.fail(f"neither a word nor a file: {word!r}")
    before = {line for text in known for line in text.splitlines()}
    odd_ = [line for line in word.splitlines() if line not in before and not LINE_OF_A_FILE.fullmatch(line.strip())]
    assert not odd_, odd_


@pytest.mark.parametrize("number", range(len(OURS)), ids=[one.line for one in OURS])
@settings(max_examples=80, deadline=None, suppress_health_check=[HealthCheck.too_slow, HealthCheck.filter_too_much])
@given(slip=slips)
def test_plan_words_come_only_from_grammar_or_node_output(number: int, slip: Mutation) -> None:
    example, known = OURS[number], known_words(number)
    try:
        command = parse_line(slip.typed(example.line), ACTIONS)
    except UserError:
        return
    subcommand, change = command.subcommand, command.subcommand.change
    if (
        subcommand is not example.command.subcommand
        or change is None
        or subcommand.on(command.args) != subcommand.on(example.command.args)
    ):
        return  # on a node that was not asked here; one that nobody has is refused before anything is asked
    if any(found.blocks for found in change.check(command.args, example.facts)):
        return
    for word in words_of(change.plan(command.args, example.facts)):
        if known.isdisjoint({word, NUMBERS.sub("0", word)}):
            assert_plain(word, known)
