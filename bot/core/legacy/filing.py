"""The nodes and guests of a plan up to 0.11.0, which did not store them. Its line and its commands tell.

The names here are as stored plans spell them, so they must not follow later renames.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Any

from bot.core.filing import Filing

_NODE_ACTIONS = frozenset(
    {"evacuate", "maintenance", "power", "poweroff", "reboot", "recover", "remove", "reset", "return", "update", "run"}
)
# These change the whole cluster, but their plans do not name its nodes.
_VERBS_WITHOUT_NODES = {
    "ha": ("arm", "disarm"),
    "expected": ("set",),
    "certs": ("acme account register", "acme plugin add"),
}
HINTS_WITHOUT_NODES = tuple(f'"verb":"{verb}"' for verbs in _VERBS_WITHOUT_NODES.values() for verb in verbs)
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
_GUEST_IN_SUMMARY = re.compile(r"\((?:VM|CT) ([0-9]{3,9})\b")  # the value of a guest parameter of `run`
type _Plan = Mapping[str, Any]


def infer_filing(plan: _Plan, switched_nodes: list[str]) -> Filing:
    """File a plan's JSON document. `switched_nodes` are those whose power its steps switch."""
    rests_on = plan["rests_on"]
    arguments = list(_arguments(plan))
    guests = _guests(plan, arguments)
    nodes = _nodes(plan, arguments)
    others = {*switched_nodes, *_affected_guests(plan), *map(str, plan.get("guests", ()))}
    for part in (rests_on, *rests_on.get(_LIST_KEY, ())):
        others.update(part[key] for key in _NODE_KEYS if isinstance(part.get(key), str))
    others.update(node for step in plan["steps"] for node in step.get("disrupts", ()))
    others.update(word for option, word in arguments if option == "--to" or option in _GUEST_OPTIONS)
    if not nodes and not guests:  # otherwise a step's node may be just where the command was run
        others.update(_cluster_nodes(plan))
    others.difference_update(nodes, map(str, guests), [""])
    vmids = set(filter(str.isdecimal, others))
    other_guests = tuple(sorted(map(int, vmids)))
    return Filing(nodes=nodes, guests=guests, other_nodes=tuple(sorted(others - vmids)), other_guests=other_guests)


def concerns_unnamed_nodes(plan: _Plan) -> bool:
    return plan["verb"] in _VERBS_WITHOUT_NODES.get(plan["action"], ())


def _cluster_nodes(plan: _Plan) -> Iterator[str]:
    """Yield the nodes that a change to the whole cluster names, also in the corosync.conf that it writes."""
    for key in _MEMBER_KEYS:
        yield from map(str, plan["rests_on"].get(key) or ())
    for step in plan["steps"]:
        yield step["on"]
        for word in step["argv"]:
            if "nodelist {" in word:
                yield from _CONF_NODE.findall(word)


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
    if plan["action"] == "run":
        named = map(int, _GUEST_IN_SUMMARY.findall(plan["words"]["en"]))
        return tuple(sorted({*named, *plan.get("guests", ())}))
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
