"""Read what `history` shows from a stored plan, which any release may have written."""

import json
from collections.abc import Collection, Iterator
from dataclasses import dataclass, field, replace
from typing import Any, TypedDict

from msgspec import DecodeError
from msgspec.json import Decoder

from bot.core.filing import Filing
from bot.core.i18n import Text, literal
from bot.core.legacy.filing import HINTS_WITHOUT_NODES, concerns_unnamed_nodes, infer_filing
from bot.core.legacy.steps import intent_of_stored
from bot.core.step_intents import RebootNode, StepIntent, WakeOnLan
from bot.ledger.history import BREAK_GLASS, CHANGE, POWER, REBOOT, RUN, HistoryQuery

# As stored plans spell them, so these must not follow later renames.
_STEP_HINTS = {REBOOT: (REBOOT,), POWER: ('"on_bmc"', '"until_silent"', '"wakeonlan"', '"action":"guest"')}


class _Step(TypedDict, total=False):
    on: Any
    argv: Any
    declares: Any
    key_commands: Any
    disrupts: Any
    wait: Any
    on_bmc: Any
    until_silent: Any


class _Plan(TypedDict, total=False):
    """The keys that an outline needs. The decoder skips all others, such as guards and findings."""

    action: Any
    verb: Any
    line: Any
    words: Any
    hosts: Any
    rests_on: Any
    scope: Any
    parent: Any
    guests: Any
    filing: Any
    steps: list[_Step]


_DECODER = Decoder(_Plan)


@dataclass(frozen=True)
class PlanOutline:
    """The fields of a `HistoryRow` that come from the plan, and the numbers of the steps that reboot a node."""

    summary: Text
    action: str = ""
    subcommand: str = ""
    line: str = ""
    filing: Filing = field(default_factory=Filing)
    reboot_steps: tuple[int, ...] = ()
    is_skip: bool = False  # a rollout found its node done
    is_rollout: bool = False
    power_steps: tuple[tuple[int, str], ...] = ()  # the number of each step that switches power, and its node
    concerns_unnamed_nodes: bool = False  # an earlier release's change to the whole cluster

    @property
    def involves(self) -> frozenset[str]:
        filing = self.filing
        names = (*filing.nodes, *filing.guests, *filing.other_nodes, *filing.other_guests)
        return frozenset(str(name).lower() for name in names)

    def with_members(self, members: Collection[str]) -> PlanOutline:
        other_nodes = tuple(sorted({*self.filing.other_nodes, *members}))
        return replace(self, filing=replace(self.filing, other_nodes=other_nodes))


def outline_plan(text: str) -> PlanOutline:
    """Outline a plan without decoding all of it. A corrupt plan must not hide its row."""
    try:
        return _outline(_decode(text))
    except ValueError, TypeError, LookupError, AttributeError, RecursionError:
        return PlanOutline(UNREADABLE)


def may_match(text: str, query: HistoryQuery) -> bool:
    """Rule out most plans by their text alone, which is several times faster than decoding them."""
    is_any_action = query.what in {"", BREAK_GLASS, CHANGE, RUN}
    has_step = any(hint in text for hint in _STEP_HINTS.get(query.what, ()))
    has_action = is_any_action or f'"action":"{query.what}"' in text or has_step
    node = query.audit.node.lower()
    if not has_action or query.guest not in text:
        return False
    if node in text or node in text.lower():
        return True
    return bool(query.configured_nodes) and any(hint in text for hint in HINTS_WITHOUT_NODES)


def _decode(text: str) -> _Plan:
    try:
        plan = _DECODER.decode(text)
    except DecodeError:  # msgspec rejects lone surrogates, which a node's output can leave in a plan
        plan = json.loads(text)
    return plan


def _outline(plan: _Plan) -> PlanOutline:
    steps = plan["steps"]
    intents = [*map(intent_of_stored, steps)]
    switches = list(_power_steps(steps, intents))
    is_filed = "filing" in plan
    return PlanOutline(
        literal(plan["words"]["en"], plan["words"]["fr"]),
        str(plan["action"]),
        str(plan["verb"]),
        str(plan["line"]),
        Filing.from_json(plan["filing"]) if is_filed else infer_filing(plan, [node for _, node in switches]),
        tuple(number for number, intent in enumerate(intents) if isinstance(intent, RebootNode)),
        is_skip="parent" in plan and not steps,
        is_rollout="scope" in plan,
        power_steps=tuple((number, node.lower()) for number, node in switches),
        concerns_unnamed_nodes=not is_filed and concerns_unnamed_nodes(plan),
    )


def _power_steps(steps: list[_Step], intents: list[StepIntent | None]) -> Iterator[tuple[int, str]]:
    for number, (step, intent) in enumerate(zip(steps, intents, strict=True)):
        if step.get("wait"):
            continue
        if step.get("on_bmc") or step.get("until_silent"):
            yield number, step["on"]
        elif isinstance(intent, WakeOnLan):
            yield number, intent.node


UNREADABLE = Text("The stored plan is unreadable. Check the audit log with `audit verify`.")
