"""The checks, plan and result of a declared command. None of them needs quorum."""

import re
import shlex
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from fnmatch import fnmatchcase
from functools import cache, partial
from itertools import pairwise
from typing import cast

from bot.actions.run.arguments import Args, build_args, describe_usage
from bot.actions.run.declaration import check_declaration
from bot.actions.run.target import Invocation, find_guest_node, list_quorate
from bot.cluster.changes.guards import build_guard, require_hostname
from bot.cluster.changes.guest_guards import require_guest
from bot.cluster.host.clock import Clock
from bot.cluster.pve.guests.index import GuestEntry, GuestIndex
from bot.cluster.quorum.quorumtool import Quorum
from bot.core.action import (
    NOT_QUERIED,
    AnySubcommand,
    ApprovedPreconditions,
    Change,
    Finding,
    FollowupReads,
    Json,
    PerNode,
    ProtectedGuests,
    Report,
    Severity,
    Step,
    Subcommand,
    blocker,
)
from bot.core.declared_command import DeclaredCommand, DeclaredParameter, fill_in
from bot.core.finding_traits import FindingTrait
from bot.core.guest_selector import GuestSelector, guest_type, resolve_guest
from bot.core.i18n import Text, UserError, verbatim
from bot.core.names import NodeName
from bot.core.reads import StagedReads
from bot.core.wording.guest_label import guest_label

_GUEST_KINDS = {"vm": {"qemu"}, "container": {"lxc"}, "any": {"qemu", "lxc"}}
_GUEST_TOOL = re.compile(r"\b(?:qm|pct|vzdump|ha-manager|lxc-[a-z]+) .*")
_VMID_OPTIONS = frozenset({"--vmid", "-vmid", "--name", "-n"})
_PREFIXED_VMID = re.compile(r"(?:\b(?:vm|ct):|/(?:qemu|lxc)/|pve-container@)(\d+)\b")

_FENCING_SERVICES = ("corosync", "pve-cluster", "pmxcfs", "pve-ha-crm", "pve-ha-lrm", "watchdog-mux", "networking")
_INTERRUPTION = re.compile(r"(?:[a-z-]+-|cond)?restart|stop|freeze|force-reload|p?kill|killall")
_PROGRAM_FOLDER = re.compile(r"(?:/usr)?/s?bin/|/etc/init\.d/")


@dataclass(frozen=True)
class _Facts:
    """`clocks` shows that the node responds, even if /etc/pve or corosync is what needs the repair."""

    clocks: PerNode[Clock]
    protected: ProtectedGuests
    approved: ApprovedPreconditions
    index: PerNode[GuestIndex] = NOT_QUERIED
    listings: PerNode[GuestIndex] = NOT_QUERIED


@dataclass(frozen=True, kw_only=True)
class _GuestFacts(_Facts):
    quorum: PerNode[Quorum]


@cache
def build_subcommand[T](command: DeclaredCommand) -> AnySubcommand:
    def located(function: Callable[[DeclaredCommand, Invocation, _Facts], T]) -> Callable[[Args, _Facts], T]:
        return lambda args, facts: function(command, _locate(command, args, facts), facts)

    return Subcommand(
        name=command.name,
        summary=verbatim(command.description),
        args=build_args(command),
        facts=_GuestFacts if command.takes_guest else _Facts,
        on=lambda args: None if command.takes_guest else (args.node,),
        followup_reads=partial(_reads, command),
        report=lambda _args, _before, after: report_result(after.approved),
        change=Change(
            summary=located(_summarize),
            check=partial(_locate_and_check, command),
            plan=located(_plan),
            preconditions=located(_preconditions),
            guests=located(_find_guests),
            undo=lambda _args, _facts: _NO_UNDO,
            confirm=located(_confirmation_word),
            declaration=command.digest,
        ),
    )


def _locate(command: DeclaredCommand, args: Args, facts: _Facts) -> Invocation:
    node = args.node or find_guest_node(command, args, facts.listings, cast("_GuestFacts", facts).quorum)
    return Invocation(node, args.values)


def _locate_and_check(command: DeclaredCommand, args: Args, facts: _Facts) -> list[Finding]:
    try:
        invocation = _locate(command, args, facts)
    except UserError as error:
        return [_refuse_unknown_guest(error)]
    return _check(command, invocation, facts)


def _refuse_unknown_guest(error: UserError) -> Finding:
    """As a finding, it also supersedes a request whose guest is gone."""
    return blocker(error.text.with_code("run.guest-not-found"))


def _confirmation_word(command: DeclaredCommand, args: Invocation, facts: _Facts) -> str:
    return args.node if _fencing_services(command, args, facts) else ""


def _reads(command: DeclaredCommand, args: Args, facts: _Facts) -> FollowupReads:
    """Without a node, first ask one quorate node and every other host where the guest is."""
    if not isinstance(facts, _GuestFacts):
        return {}
    if args.node:
        return _guest_reads(args.node, facts)

    def read_located(listed: _GuestFacts) -> FollowupReads:
        try:
            return _guest_reads(_locate(command, args, listed).node, listed)
        except UserError:  # the check reports it
            return {}

    sources = facts.clocks.by_node.keys() - list_quorate(facts.quorum)[1:]
    return StagedReads({"listings": dict.fromkeys(sorted(sources), GuestIndex.ARGV)}, read_located)


def _guest_reads(node: NodeName, facts: _GuestFacts) -> FollowupReads:
    """Also ask a quorate node, because one without quorum still lists the guests that were recovered from it."""
    if node not in facts.clocks.by_node:
        return {}
    nodes = [node]
    quorate = list_quorate(facts.quorum)
    if node not in quorate:
        nodes += quorate[:1]
    return {"index": dict.fromkeys(nodes, GuestIndex.ARGV)}


def _guests(command: DeclaredCommand, args: Invocation, facts: _Facts) -> dict[DeclaredParameter, GuestEntry]:
    """Look up the guest parameters. Raise `UserError` for an unknown or ambiguous guest."""
    guests = {}
    for parameter, value in zip(command.parameters, args.values, strict=True):
        if parameter.guest:
            guests[parameter] = resolve_guest(GuestSelector(value), facts.index.by_node[args.node].by_id.values())
    return guests


def _values(command: DeclaredCommand, args: Invocation, facts: _Facts) -> dict[str, str]:
    values = {"node": str(args.node)}
    guests = _guests(command, args, facts)
    for parameter, value in zip(command.parameters, args.values, strict=True):
        values[parameter.name] = str(guests[parameter].id if parameter.guest else value)
    return values


def _label(guest: GuestEntry) -> str:
    return f"{guest_type(guest.kind)} {guest_label(guest.id, guest.name)}"


def _summarize(command: DeclaredCommand, args: Invocation, facts: _Facts) -> Text:
    guests = _guests(command, args, facts)
    words = [command.name]
    for parameter, value in zip(command.parameters, args.values, strict=True):
        words.append(f"({_label(guests[parameter])})" if parameter.guest else value)
    return _SUMMARY.format(command=" ".join(words), node=args.node)


def _check(command: DeclaredCommand, args: Invocation, facts: _Facts) -> list[Finding]:
    mistakes = list(check_declaration(command))
    if any(mistake.blocks for mistake in mistakes):
        return mistakes
    if refusals := _check_targets(command, args, facts):
        return refusals
    findings = []
    if services := _fencing_services(command, args, facts):
        findings.append(Finding(Severity.WARNING, _CAN_FENCE.format(services=", ".join(services), node=args.node)))
    findings += [*mistakes, Finding(Severity.WARNING, _TEAM_DEFINED.format(seconds=command.timeout_s))]
    if not command.check:
        findings.append(Finding(Severity.NOTE, _NO_CHECK))
    return findings


def _check_targets(command: DeclaredCommand, args: Invocation, facts: _Facts) -> list[Finding]:
    node = args.node
    if why := facts.clocks.errors.get(node):
        return [blocker(_NO_RESPONSE.format(node=node, why=why))]
    if node not in facts.clocks.by_node:
        return [blocker(_UNKNOWN_NODE.format(node=node), _ORDER.format(usage=describe_usage(command)))]
    if facts.index.errors:
        return [blocker(_GUESTS_UNREAD.format(node=other, why=why)) for other, why in facts.index.errors.items()]
    try:
        return list(_check_guests(command, args, facts))
    except UserError as error:
        return [_refuse_unknown_guest(error)]


def _fencing_services(command: DeclaredCommand, args: Invocation, facts: _Facts) -> list[str]:
    values = _values(command, args, facts)
    return find_fencing_services(fill_in(command.argv, values)) or find_fencing_services(fill_in(command.check, values))


def _check_guests(command: DeclaredCommand, args: Invocation, facts: _Facts) -> Iterator[Finding]:
    values = _values(command, args, facts)
    vmids = _find_vmids(fill_in(command.argv, values)) | _find_vmids(fill_in(command.check, values))
    for parameter, guest in _guests(command, args, facts).items():
        vmids.add(guest.id)
        homes = {index.by_id.get(guest.id, guest).node for index in facts.index.by_node.values()}
        for home in sorted(homes - {args.node}):
            yield blocker(_ELSEWHERE.format(guest=_label(guest), home=home, node=args.node))
        if guest.kind not in _GUEST_KINDS[parameter.guest]:
            yield blocker(_WRONG_TYPE.format(name=command.name, guest=_label(guest)))
    for vmid in sorted(vmids & facts.protected):
        yield blocker(_PROTECTED.format(id=vmid))


def _find_guests(command: DeclaredCommand, args: Invocation, facts: _Facts) -> set[int]:
    named = {guest.id for guest in _guests(command, args, facts).values()}
    return named | _find_vmids(fill_in(command.argv, _values(command, args, facts)))


def _find_vmids(argv: tuple[str, ...]) -> set[int]:
    """Return the VMIDs given to Proxmox's tools and units. They may be written out, or be a choice or an integer."""
    line = " ".join(argv)
    vmids = set(map(int, _PREFIXED_VMID.findall(line)))
    if call := _GUEST_TOOL.search(line):
        for previous, word in pairwise(re.findall(r"[\w./=:-]+", call[0])):
            is_option_value = re.fullmatch(r"--?\w[\w-]*", previous) and previous not in _VMID_OPTIONS
            if word.isdecimal() and not is_option_value:
                vmids.add(int(word))
    return vmids


def _plan(command: DeclaredCommand, args: Invocation, facts: _Facts) -> tuple[Step, ...]:
    values = _values(command, args, facts)

    def build_step(title: Text, declared_argv: tuple[str, ...], *conditions: str) -> Step:
        argv = fill_in(declared_argv, values)
        guard = build_guard(require_hostname(args.node), *conditions)
        # Without a key command, a card would not show a shell script.
        return Step(args.node, title, argv, guard, command.timeout_s, key_commands=(shlex.join(argv),))

    same_guests = [require_guest(guest, _label(guest)) for guest in _guests(command, args, facts).values()]
    steps = [build_step(verbatim(command.description), command.argv, *same_guests)]
    if command.check:
        steps.append(build_step(_CHECK_STEP, command.check))
    return tuple(steps)


def _preconditions(command: DeclaredCommand, args: Invocation, _facts: _Facts) -> dict[str, Json]:
    return {"node": args.node, "command": command.name, "has_check": bool(command.check), "declaration": command.digest}


def report_result(approved: Mapping[str, Json]) -> Report:
    """Report that all steps succeeded. This needs only the plan's preconditions: the declaration may be gone by now."""
    name = str(approved["command"])
    node = str(approved["node"])
    data: dict[str, Json] = {"command": name, "node": node, "exit": 0, "checked": approved["has_check"]}
    if approved["has_check"]:
        return Report(Severity.GOOD, _CHECKED.format(name=name, node=node), data=data)
    return Report(Severity.NOTE, _EXITED.format(name=name, node=node), data=data)


def find_fencing_services(argv: tuple[str, ...]) -> list[str]:
    """Match words in any order, because a script gets its verb or its service as a later argument."""
    words = set(re.findall(r"[\w./@*?$-]+", _PROGRAM_FOLDER.sub(" ", " ".join(argv))))
    stops_now = "--now" in words and not words.isdisjoint({"disable", "mask"})
    if not stops_now and not any(map(_INTERRUPTION.fullmatch, words)):
        return []
    patterns = [word.removesuffix(".service") for word in words if word != "*" or word in argv]
    return [service for service in _FENCING_SERVICES if any(fnmatchcase(service, pattern) for pattern in patterns)]


_SUMMARY = Text("Run {command} on {node}")
_CHECK_STEP = Text("Run the command's check")
_NO_UNDO = Text("The bot does not know how to undo this command")
_TEAM_DEFINED = Text(
    "Your team defined this command, and the bot cannot predict its effect. It runs as root, and is killed after "
    "{seconds} s",
    code="run.team-defined",
)
_CAN_FENCE = Text(
    "Stopping or restarting {services} can fence {node}: if HA is armed, the node resets with all its guests. "
    "The bot has not checked HA or quorum",
    code="run.can-fence",
)
_ORDER = Text("The node comes first: `{usage}`")
_NO_CHECK = Text("The command has no check, so the result reports only its exit code", code="run.no-check")
_NO_RESPONSE = Text(
    "Cannot run a command on {node}: {why}", code="run.node-unreachable", traits=FindingTrait.NODE_ABSENT
)
_UNKNOWN_NODE = Text("{node} is not a configured node of this cluster", code="run.node-unknown")
_GUESTS_UNREAD = Text("Cannot read the list of guests on {node}: {why}", code="run.guests-unknown")
_ELSEWHERE = Text("{guest} is on {home}, not on {node}", code="run.guest-elsewhere")
_WRONG_TYPE = Text("{name} does not take this type of guest: {guest}", code="run.guest-type")
_PROTECTED = Text("Guest {id} is in protected_guests, and the command could stop it", code="run.guest-protected")
_CHECKED = Text("{name} ran on {node}, and its check succeeded")
_EXITED = Text("{name} exited with code 0 on {node}. Its effect was not checked")
