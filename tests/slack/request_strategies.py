"""Hypothesis strategies for requests with markup-like values, and helpers to inspect rendered cards."""

import re
import shlex
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from hypothesis import settings
from hypothesis import strategies as st

from bot.approvals.request import Progress, Request, State, StepRun, Verdict, Vote
from bot.approvals.requirements import ANYONE, ApprovalRequirements, ApproverQuota
from bot.commands.plans.formatting import abridge_packages, package_changes
from bot.core.action import Finding, Severity, Step, Votes
from bot.core.i18n import Language, verbatim
from bot.core.identity import Account
from bot.core.names import NodeName
from bot.core.plan import Host, Plan
from bot.slack.views.block_kit import clean
from tests.support.builders import NOON_US, make_plan, make_request

LANGUAGES: tuple[Language, ...] = ("en", "fr")


MANY = settings(max_examples=150, deadline=None)


MARKUP = [
    "<!channel>",
    "<@U0ALICE>",
    "<http://x|y>",
    "*b*",
    "_i_",
    "~s~",
    "`c`",
    "&amp;",
    "```",
    "$HOME",
    "\u202e",
    "x",
]


WORDS = st.text(max_size=60) | st.sampled_from(MARKUP)


LONG_WORDS = WORDS | st.text(min_size=1, max_size=5).map(lambda word: word * 900)


NAMES_ = st.sampled_from([NodeName("pve01"), NodeName("pve02")])


TEXTS = WORDS.map(lambda words: verbatim(words or "x"))


STEPS = st.builds(
    Step,
    on=NAMES_,
    title=TEXTS,
    argv=st.lists(LONG_WORDS, min_size=1, max_size=5).map(tuple),
    guard=LONG_WORDS,
    timeout_s=st.integers(1, 600),
    secret=st.sampled_from(["", "env:ROOT_PASSWORD"]),
)


FINDINGS = st.builds(Finding, level=st.sampled_from(Severity), text=TEXTS, fix=st.none() | TEXTS)


VOTES = st.builds(
    Votes,
    present=st.integers(0, 99),
    expected=st.integers(0, 99),
    needed=st.integers(0, 99),
    quorate=st.booleans(),
    survives=st.integers(0, 9),
)


PLANS = st.builds(
    replace,
    st.just(make_plan()),
    summary=TEXTS,
    line=WORDS,
    steps=st.lists(STEPS, min_size=1, max_size=25).map(tuple),
    undo=TEXTS,
    hosts=st.just({NodeName(n): Host(f"root@{n}:22", f"SHA256:of-{n}") for n in ("pve01", "pve02")}),
    findings=st.lists(FINDINGS, max_size=8).map(tuple),
    before=VOTES,
    after=VOTES,
    confirm=st.sampled_from(["", "pve01"]),
    statement=st.none() | TEXTS,
)


CAST_VOTES = st.builds(
    Vote,
    verdict=st.sampled_from(Verdict),
    account=st.just(Account("T1", "UBOB")),
    person=st.uuids().map(str),
    name=WORDS,
    plan_hash=st.just("0" * 64),
    at_us=st.just(NOON_US),
    via=st.just("button"),
    statement=WORDS,
)


@st.composite
def requests(draws: st.DrawFn) -> Request:
    made: Plan = draws(PLANS)
    ran = [
        StepRun(number, draws(st.sampled_from(Progress)), output=draws(LONG_WORDS)) for number in range(len(made.steps))
    ]
    state = draws(st.sampled_from(State))
    return make_request(
        made=made,
        state=state,
        requirements=ApprovalRequirements(
            (ApproverQuota(ANYONE), ApproverQuota("ops", 2)), hours=("Mon-Fri 08:00-18:00 UTC",)
        ),
        reason=draws(WORDS),
        ticket=draws(WORDS),
        name=draws(WORDS),
        votes=tuple(draws(st.lists(CAST_VOTES, max_size=4))),
        steps=tuple(ran),
        why=None if state is State.ACTIVE else draws(st.none() | TEXTS),  # activation has no reason
        execute_by_us=NOON_US + 900_000_000,
        is_break_glass=draws(st.booleans()),
    )


def all_text(value: Any) -> str:
    """Concatenate all text in the blocks."""
    if isinstance(value, dict):
        own = value.get("text") if isinstance(value.get("text"), str) else value.get("fallback")
        return (own or "") + "".join(all_text(one) for key, one in value.items() if key != "text" or not own)
    return "".join(all_text(one) for one in value) if isinstance(value, list) else ""


def normalize(words: str) -> str:
    """Remove what rendering may change: whitespace, backticks and unsafe characters."""
    return re.sub(r"[\s`]", "", clean(words))


def missing_scripts(made: Plan, shown: str) -> list[str]:
    """Return the commands and guards that are not fully present in the normalized text `shown`."""
    steps = abridge_packages(made)
    commands, guards = [shlex.join(step.argv) for step in steps], [step.guard.strip("\n") for step in steps]
    unlisted = [change.line for change in package_changes(made) if normalize(change.line) not in shown]
    return [*unlisted, *_missing(commands, shown), *_missing(guards, shown)]


def _missing(scripts: list[str], shown: str) -> Iterator[str]:
    """Yield the scripts that appear neither in full nor as differences from an earlier, complete one."""
    whole: list[list[str]] = []
    for script in scripts:
        lines = script.split("\n")
        if normalize(script) in shown:
            whole.append(lines)
        elif not any(len(other) == len(lines) and _differences_shown(shown, lines, other) for other in whole):
            yield script


def _differences_shown(shown: str, lines: list[str], other: list[str]) -> bool:
    return all(normalize(own) in shown for own, theirs in zip(lines, other, strict=True) if own != theirs)
