"""Read what `history` shows from a stored plan, which any release may have written."""

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, TypedDict

from msgspec import DecodeError
from msgspec.json import Decoder

from bot.core.i18n import Text, literal
from bot.core.legacy.steps import intent_of_stored
from bot.core.step_intents import RebootNode, StepIntent, WakeOnLan
from bot.ledger.history import BREAK_GLASS, CHANGE, POWER, REBOOT, RUN, HistoryQuery

# As stored plans spell them, so these must not follow later renames.
_STEP_HINTS = {REBOOT: (REBOOT,), POWER: ('"on_bmc"', '"until_silent"', '"wakeonlan"', '"action":"guest"')}
_NODE_ACTIONS = frozenset(
    {"evacuate", "maintenance", "power", "poweroff", "reboot", "recover", "remove", "reset", "return", "update"}
)
# These change the whole cluster, but their plans do not name its nodes.
_VERBS_WITHOUT_NODES = {
    "ha": ("arm", "disarm"),
    "expected": ("set",),
    "certs": ("acme account register", "acme plugin add"),
}
_HINTS_WITHOUT_NODES = tuple(f'"verb":"{verb}"' for verbs in _VERBS_WITHOUT_NODES.values() for verb in verbs)
_MEMBER_KEYS = ("nodes", "loaded")  # in the preconditions of a change to the whole cluster
_CONF_NODE = re.compile(r"^\s*name:\s*(\S+)", re.MULTILINE)
_NODE_KEYS = ("node", "guest_node", "target")
_LIST_KEY = "guest_list"
_GUEST_OPTIONS = frozenset({"--guests", "--shutdown"})
_FREE_TEXT_OPTIONS = frozenset({"--reason", "--ticket"})
_FLAGS = frozenset(
    {"--ceph", "--cleanup", "--delete-replication", "--drain", "--fence", "--force", "--no-reboot", "--reboot"}
)
_WORD = re.compile(r"""(?:"[^"]*"|(?<!\w)'[^']*'|“[^”]*”|\S)+""")
_HA_RESOURCE = re.compile(r"(?:vm:|ct:)?([0-9]{3,9})")
_GUEST_IN_COMMAND = re.compile(
    r"(?:\b(?:qm|pct)[ :](?:[a-z]+ )?|\b(?:vm|ct):|/qemu/|/qemu-server/|/lxc/)([0-9]{3,9})\b"
)
_GUEST_HINT = re.compile(r"qm|pct|vm:|ct:|/qemu|/lxc/")
# The preconditions that hold VMIDs, HA resources, replication jobs or config files, as values or as keys.
_GUEST_KEYS = (
    *("guests", "guests_running", "guests_to_return", "guests_to_start", "moves_along"),
    *("back", "service", "services", "folder", "jobs_to_stop", "replication"),
)
_STORED_GUEST = re.compile(r"(?:vm:|ct:|.*\b(?:qemu-server|lxc)/)?([0-9]{3,9})(?:-[0-9]+|\.conf)?")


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
    steps: list[_Step]


_DECODER = Decoder(_Plan)


@dataclass(frozen=True)
class PlanOutline:
    """The fields of a `HistoryRow` that come from the plan, and the numbers of the steps that reboot a node."""

    summary: Text
    action: str = ""
    subcommand: str = ""
    line: str = ""
    nodes: tuple[str, ...] = ()
    guests: tuple[int, ...] = ()
    involves: frozenset[str] = frozenset()
    reboot_steps: tuple[int, ...] = ()
    is_skip: bool = False  # a rollout found its node done
    is_rollout: bool = False
    power_steps: tuple[tuple[int, str], ...] = ()  # the number of each step that switches power, and its node

    @property
    def concerns_unnamed_nodes(self) -> bool:
        return self.subcommand in _VERBS_WITHOUT_NODES.get(self.action, ())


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
    return bool(query.node_clusters) and any(hint in text for hint in _HINTS_WITHOUT_NODES)


def _decode(text: str) -> _Plan:
    try:
        plan = _DECODER.decode(text)
    except DecodeError:  # msgspec rejects lone surrogates, which a node's output can leave in a plan
        plan = json.loads(text)
    return plan


def _outline(plan: _Plan) -> PlanOutline:
    steps, rests_on = plan["steps"], plan["rests_on"]
    arguments = list(_arguments(plan))
    guests = _guests(plan, arguments)
    nodes = _nodes(plan, arguments)
    involves = {*nodes, *map(str, guests), *_affected_guests(plan)}
    intents = [*map(intent_of_stored, steps)]
    power_steps = tuple(_power_steps(steps, intents))
    involves.update(node for _, node in power_steps)
    for part in (rests_on, *rests_on.get(_LIST_KEY, ())):
        involves.update(part[key] for key in _NODE_KEYS if isinstance(part.get(key), str))
    involves.update(node for step in steps for node in step.get("disrupts", ()))
    involves.update(word for option, word in arguments if option == "--to" or option in _GUEST_OPTIONS)
    if not nodes and not guests:  # otherwise a step's node may be just where the command was run
        involves.update(_cluster_nodes(plan))
    return PlanOutline(
        literal(plan["words"]["en"], plan["words"]["fr"]),
        str(plan["action"]),
        str(plan["verb"]),
        str(plan["line"]),
        nodes,
        guests,
        frozenset(name.lower() for name in involves),
        tuple(number for number, intent in enumerate(intents) if isinstance(intent, RebootNode)),
        is_skip="parent" in plan and not steps,
        is_rollout="scope" in plan,
        power_steps=power_steps,
    )


def _cluster_nodes(plan: _Plan) -> Iterator[str]:
    """Yield the nodes that a change to the whole cluster names, also in the corosync.conf that it writes."""
    for key in _MEMBER_KEYS:
        yield from map(str, plan["rests_on"].get(key) or ())
    for step in plan["steps"]:
        yield step["on"]
        for word in step["argv"]:
            if "nodelist {" in word:
                yield from _CONF_NODE.findall(word)


def _power_steps(steps: list[_Step], intents: list[StepIntent | None]) -> Iterator[tuple[int, str]]:
    for number, (step, intent) in enumerate(zip(steps, intents, strict=True)):
        if step.get("wait"):
            continue
        if step.get("on_bmc") or step.get("until_silent"):
            yield number, step["on"].lower()
        elif isinstance(intent, WakeOnLan):
            yield number, intent.node.lower()


def _arguments(plan: _Plan) -> Iterator[tuple[str, str]]:
    """Yield each word of the command line with the option that it belongs to, or "". Lists are split."""
    option = ""
    for word in _WORD.findall(plan["line"].removeprefix("/pve-cluster"))[1:]:
        value = word
        if word.startswith("--"):
            option, _, value = word.partition("=")
            option = "" if option in _FLAGS else option
        if value and option not in _FREE_TEXT_OPTIONS:
            yield from ((option, part.partition("=")[0]) for part in value.strip("'\"").split(","))
            option = ""


def _nodes(plan: _Plan, arguments: list[tuple[str, str]]) -> tuple[str, ...]:
    if "scope" in plan:
        return tuple(str(work["node"]) for work in plan["scope"]["nodes"])
    if "parent" in plan:
        return (str(plan["parent"]["effects"]["work"]["node"]),)
    if named := [word for option, word in arguments if option == "--node"]:
        return tuple(named)
    if (plan["action"], plan["verb"]) == ("links", "add"):  # it names every node, but runs on one
        return ()
    plain = [word for option, word in arguments if not option]
    if plan["action"] in _NODE_ACTIONS:
        node = plan["rests_on"].get("node")
        return (node,) if isinstance(node, str) else tuple(plain[-1:])
    return tuple(dict.fromkeys(word for word in plain if word in plan["hosts"]))


def _guests(plan: _Plan, arguments: list[tuple[str, str]]) -> tuple[int, ...]:
    if isinstance(vmid := plan["rests_on"].get("vmid"), int):
        return (vmid,)
    if listed := plan["rests_on"].get(_LIST_KEY):
        return tuple(int(vmid) for guest in listed for vmid in (guest["vmid"], *guest.get("moves_along", ())))
    if plan["action"] == "recover":
        recovered = (plan["rests_on"].get(key) for key in ("targets", "guests_to_abandon"))
        return tuple(sorted({int(vmid) for stored in recovered for vmid in _vmids(stored)}))
    resources = (_HA_RESOURCE.fullmatch(word) for option, word in arguments if not option and plan["action"] == "ha")
    return tuple(int(match[1]) for match in resources if match)


def _affected_guests(plan: _Plan) -> Iterator[str]:
    """Yield the VMIDs that the steps act on, or that HA moves because of them."""
    rests_on = plan["rests_on"]
    for stored in (*map(rests_on.get, _GUEST_KEYS), *rests_on.get("missing_nodes", {}).values()):
        if stored:
            yield from _vmids(stored)
    for key, state in rests_on.items():
        # A drain also records the stopped guests that it leaves alone.
        if key.startswith("guest ") and (plan["action"] == "evacuate" or state.get("runs")):
            yield key.removeprefix("guest ")
    for step in plan["steps"]:
        argv = step["argv"]
        words = argv[3:] if argv[:2] == ["sh", "-c"] else argv  # scripts get their guests as arguments
        for command in (*step.get("key_commands", ()), " ".join(words)):
            if _GUEST_HINT.search(command):  # the full pattern is slow on long package lists
                yield from _GUEST_IN_COMMAND.findall(command)


def _vmids(stored: object) -> Iterator[str]:
    for item in stored if isinstance(stored, list | dict) else [stored]:
        if match := _STORED_GUEST.fullmatch(str(item)):
            yield match[1]


UNREADABLE = Text("The stored plan is unreadable. Check the audit log with `audit verify`.")
