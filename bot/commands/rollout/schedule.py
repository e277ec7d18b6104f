"""Decide whether a rollout fits among a cluster's others, and suggest the request that would."""

import shlex
from collections.abc import Sequence
from itertools import takewhile
from zoneinfo import ZoneInfo

from bot.approvals.repository import RequestRepository
from bot.approvals.request import Request, State
from bot.approvals.rollout_outcomes import node_of
from bot.cluster.operations.rollout.args import When
from bot.cluster.packages.transaction import PackageChange
from bot.commands.rollout.format import list_nodes
from bot.commands.rollout.window import MAX_DAYS
from bot.commands.syntax.tokenizer import tokenize
from bot.core.action import Finding, Severity
from bot.core.i18n import Text, UserError, join_texts
from bot.core.rollout import NodeScope, Scope
from bot.core.times.parsing import local_time
from bot.core.times.windows import windows_close_at
from bot.core.units import DAY_US, MINUTE_US, SECOND_US

_MAX_OPEN = 1_000
_USABLE_US = 30 * MINUTE_US  # no shorter window is suggested
_SEARCH_STEP_US = 15 * MINUTE_US
_MAX_AHEAD_US = MAX_DAYS * DAY_US
_CONTEXT_OPTIONS = frozenset({"--cluster", "--ticket", "--reason"})  # they end a rollout's line


def find_schedule(requests: RequestRepository, cluster: str) -> list[Request]:
    """Return the cluster's approved rollouts in the order of their windows."""
    approved = requests.find((State.APPROVED, State.ACTIVE), cluster=cluster, limit=_MAX_OPEN)
    return sorted((request for request in approved if request.is_rollout), key=_start_us)


def require_free_window(requests: RequestRepository, rollout: Request) -> None:
    """Raise `UserError` if a new rollout conflicts with an approved one."""
    conflict = find_conflict(requests, rollout, find_schedule(requests, rollout.cluster))
    if conflict:
        _, why = conflict
        raise UserError(why)


def find_conflict(
    requests: RequestRepository, rollout: Request, others: Sequence[Request]
) -> tuple[Request, Text] | None:
    """Return the first of `others` that rules out the rollout, and why. A held one never runs, so it does not count."""
    rivals = [other for other in others if not requests.find_holding_rollout(other)]
    scope = _scope(rollout)
    # These come first, because another window would not help.
    for other in rivals:
        if nodes := _outdated_nodes(requests, rollout, other):
            return other, _SAME_NODES.format(id=other.id, window=_format_window(other), nodes=list_nodes(nodes))
    for other in rivals:
        if _overlaps(other, scope.start_us, scope.until_us):
            overlap = _OVERLAP.format(id=other.id, words=other.plan.summary, window=_format_window(other))
            advice = _suggest_window(requests, rollout, rivals) or _NO_WINDOW.format(id=other.id)
            return other, join_texts((overlap, advice), ". ").with_code(overlap.code)
    return None


def replaces(rollout: Request, held: Request) -> bool:
    """Return whether the rollout requests a held one's work again, for the same time."""
    scope = _scope(rollout)
    shared = {work.node for work in scope.nodes} & {work.node for work in _scope(held).nodes}
    return scope.action == held.plan.action and bool(shared) and _overlaps(held, scope.start_us, scope.until_us)


def find_skipped_nodes(first: Scope, second: Scope) -> list[str]:
    """Return the nodes on which the first rollout does all of the second one's work."""
    first_work = {work.node: work for work in first.nodes}
    nodes: list[str] = []
    for work in second.nodes:
        earlier = first_work.get(work.node)
        # With another boot ID, the second plan was made after the first rollout's reboot.
        if earlier and earlier.boot_id == work.boot_id and _covers(earlier, work):
            nodes.append(work.node)
    return nodes


def describe_waits(listed: Sequence[Request]) -> list[Finding]:
    """Say why listed rollouts are held or waiting, which their state does not show."""
    waiting = [request for request in listed if request.state is State.ACTIVE and request.why]
    return [Finding(Severity.NOTE, _WAITING.format(id=request.id, why=request.why)) for request in waiting]


def describe_hold(halted_id: str) -> Text:
    return HELD.format(id=halted_id)


def describe_release(held: Request, now_us: int) -> Text:
    return _RELEASE.format(line=_with_context(held, release_line(held, now_us)))


def release_line(held: Request, now_us: int) -> str:
    """Return the request for what is left of a held rollout's window, without its cluster, reason and ticket."""
    scope = _scope(held)
    line = _line_for_window(held, scope.start_us, scope.until_us, now_us)
    words = line.split()
    # The halted rollout may have rebooted some of these nodes.
    if (scope.action == "reboot" or "--reboot" in words) and "--if-boot" not in words:
        line += " --if-boot " + ",".join(work.boot_id[:8] for work in scope.nodes)
    return line


def _outdated_nodes(requests: RequestRepository, rollout: Request, other: Request, start_us: int = 0) -> list[str]:
    """Return the nodes at which the later of two rollouts would halt because the earlier one succeeded."""
    goes_first = (start_us or _start_us(rollout)) < _start_us(other)
    other_work: dict[str, NodeScope] = {work.node: work for work in _scope(other).nodes}
    for child in requests.children(other.id):
        if child.state is State.SUCCEEDED and (child.ended_us or 0) <= rollout.created_us:
            other_work.pop(node_of(child), None)  # the new plan already has its result
    nodes: list[str] = []
    for work in _scope(rollout).nodes:
        rival = other_work.get(work.node)
        if rival is None or rival.boot_id != work.boot_id:
            continue
        first, second = (work, rival) if goes_first else (rival, work)
        if _outdates(first, second):
            nodes.append(work.node)
    return nodes


def _covers(first: NodeScope, second: NodeScope) -> bool:
    return set(second.packages) <= set(first.packages) and (first.reboots or not second.reboots)


def _outdates(first: NodeScope, second: NodeScope) -> bool:
    """Return whether `first` changes the boot, kernel or packages that `second` pins, yet leaves it work to do."""
    if _covers(first, second):
        return False  # the node is skipped
    changes = [PackageChange.from_line(line) for line in first.packages]
    if first.reboots or (second.kernel and any(change.kernel for change in changes)):
        return True
    later_names = {PackageChange.from_line(line).name for line in second.packages}
    return any(change.name in later_names for change in changes)


def _suggest_window(requests: RequestRepository, rollout: Request, rivals: Sequence[Request]) -> Text | None:
    """Keep the start if an earlier end is enough. Otherwise take the next free window within the policy's hours."""
    scope = _scope(rollout)
    now_us = requests.clock_us()
    wanted_us = max(scope.start_us, now_us)
    ready_us = now_us + rollout.requirements.cooldown_s * SECOND_US
    later_us = max(wanted_us, now_us + _USABLE_US)  # a start that is about to pass could not be requested
    later_starts = range(later_us - later_us % _SEARCH_STEP_US, now_us + _MAX_AHEAD_US, _SEARCH_STEP_US)[1:]
    for start_us in (wanted_us, *later_starts):
        until_us = start_us + scope.until_us - scope.start_us
        for other in rivals:
            if _overlaps(other, start_us, until_us):
                until_us = max(start_us, _start_us(other))
        until_us = windows_close_at(rollout.requirements.start_hours, start_us, until_us)
        if until_us - max(start_us, ready_us) < min(_USABLE_US, scope.until_us - scope.start_us):
            continue
        if any(_outdated_nodes(requests, rollout, other, start_us) for other in rivals):
            return None
        line = _with_context(rollout, _line_for_window(rollout, start_us, until_us, now_us))
        return (_END_EARLIER if start_us == wanted_us else _START_LATER).format(line=line)
    return None


def _line_for_window(rollout: Request, start_us: int, until_us: int, now_us: int) -> str:
    words, _ = _split_line(rollout)
    for option in ("--at", "--until"):
        if option in words:
            index = words.index(option)
            del words[index : index + 2]
    zone = ZoneInfo(_scope(rollout).zone)
    if start_us > now_us:
        words += ["--at", When.at(start_us, zone)]
    return shlex.join([*words, "--until", When.at(until_us, zone)])


def _with_context(rollout: Request, line: str) -> str:
    _, context = _split_line(rollout)
    return f"{line} {shlex.join(context)}".rstrip()


def _split_line(rollout: Request) -> tuple[list[str], list[str]]:
    words = list(tokenize(rollout.plan.line))
    command = list(takewhile(lambda word: word not in _CONTEXT_OPTIONS, words))
    return command, words[len(command) :]


def _overlaps(rollout: Request, start_us: int, until_us: int) -> bool:
    scope = _scope(rollout)
    return start_us < scope.until_us and scope.start_us < until_us


def _format_window(rollout: Request) -> str:
    scope = _scope(rollout)
    zone = ZoneInfo(scope.zone)
    start = local_time(scope.start_us, zone)
    until = local_time(scope.until_us, zone)
    return f"{start:%Y-%m-%d %H:%M} – {until:%Y-%m-%d %H:%M} {scope.zone}"


def _start_us(rollout: Request) -> int:
    return _scope(rollout).start_us


def _scope(rollout: Request) -> Scope:
    if rollout.plan.scope is None:
        raise TypeError("not a rollout")
    return rollout.plan.scope


HELD = Text("Held, because rollout {id} did not finish", code="rollout.held")
_WAITING = Text("Rollout {id}: {why}", code="rollout.waiting")
_RELEASE = Text(
    "Resolve the cause in that rollout's report, then release this one with a new approval: {suggestion}"
).suggest("{line:words}")
_OVERLAP = Text("This window overlaps that of rollout {id} ({words}): {window}", code="rollout.overlap")
_END_EARLIER = Text("End this one before it: {suggestion}").suggest("{line:words}")
_START_LATER = Text("Wait until it has ended, or take the next free window: {suggestion}").suggest("{line:words}")
_NO_WINDOW = Text("Choose an earlier window, wait until it has ended, or stop it on its card: {suggestion}").suggest(
    "requests {id}"
)
_SAME_NODES = Text(
    "Rollout {id} ({window}) has other work on {nodes}. The later rollout would halt there, because its approval names "
    "the current boot, kernel and packages. Choose other nodes, wait until {id} has ended, or stop it on its card: "
    "{suggestion}",
    code="rollout.same-nodes",
).suggest("requests {id}")
