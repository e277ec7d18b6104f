"""Try out the commands behind buttons, so that none is offered in a state that refuses it.

An action knows too little about the commands that it suggests, so their own checks decide.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial

from bot.cluster.health.guests.down import without_start
from bot.cluster.operations.rollout.command import RolloutChange
from bot.commands.cluster_access import NodeReader
from bot.commands.plans.broken_nodes import check_steps
from bot.commands.plans.parsed_commands import reduce_command
from bot.commands.plans.planner import change_of, run_checks
from bot.commands.reads.gather import FactCollector
from bot.commands.replies.button_commands import parse_button
from bot.commands.replies.suggestions import keep_buttons
from bot.commands.syntax.parser import Command
from bot.core.action import CommandResult, NodeUnreachableError, RemoteCommand, Report
from bot.core.bmc import powered_on
from bot.core.down_guests import replace_refused
from bot.core.i18n import UserError
from bot.core.names import NodeName
from bot.core.traits import Trait

# After a run, these buttons are the way on once the node has settled, been repaired or been powered on.
FOR_LATER = frozenset({"evacuate", "maintenance", "poweroff", "reboot", "return", "update", "updates"})
_MAX_CHECKED = 5  # each check reads from the nodes


@dataclass
class _CachingReader:
    """Makes each read once for all trials, and does not wait for a silent node again."""

    nodes: NodeReader
    silent: Mapping[NodeName, NodeUnreachableError]
    answers: dict[RemoteCommand, CommandResult | NodeUnreachableError] = field(default_factory=dict)

    @property
    def names(self) -> tuple[NodeName, ...]:
        return self.nodes.names

    def ask(self, calls: Sequence[RemoteCommand]) -> list[CommandResult | NodeUnreachableError]:
        new_calls = [call for call in calls if call.node not in self.silent and call not in self.answers]
        self.answers.update(zip(new_calls, self.nodes.ask(new_calls), strict=True))
        return [self.silent.get(call.node) or self.answers[call] for call in calls]


class ButtonCheck:
    """Runs the checks of the buttons of one reply, on shared reads.

    Args:
        collector: Supplies the nodes and the cache, and records the reads.
        parse: Returns a line's command, or None if it has no checks on a cluster. Raises `UserError` to reject it.
        collector_for: Returns the collector that a command would get if it were typed.
    """

    def __init__(
        self,
        collector: FactCollector,
        parse: Callable[[str], Command | None],
        collector_for: Callable[[Command], FactCollector],
    ) -> None:
        self.silent_nodes = collector.silent_nodes()
        reader = _CachingReader(collector.nodes, self.silent_nodes)
        self.collector = replace(collector, nodes=reader, on=None, replays_reads=True)
        self._parse = parse
        self._collector_for = collector_for
        self._is_refused: dict[str, bool] = {}

    def passes(self, line: str, *, if_unknown: bool = False) -> bool:
        """Return whether the line passes its checks, or `if_unknown` if they cannot be run."""
        try:
            command = self._parse(line)
            if command is None:
                return True
            if line not in self._is_refused:
                self._is_refused[line] = self._has_blocker(command)
        except UserError:
            return if_unknown
        return not self._is_refused[line]

    def drop_refused(self, report: Report, is_trusted: Callable[[str], bool]) -> Report:
        """Remove the buttons that are known to be refused, but try no trusted one. The advice around them stays."""
        refused = set()
        for line in _list_buttons(report):
            if len(self._is_refused) >= _MAX_CHECKED:
                break
            if not is_trusted(line) and not self.passes(line, if_unknown=True):
                refused.add(line)
        findings = tuple(
            replace(without_start(finding), command=replace_refused(finding)) if finding.command in refused else finding
            for finding in report.findings
        )
        return keep_buttons(replace(report, findings=findings), lambda line: line not in refused)

    def _has_blocker(self, command: Command) -> bool:
        shared = self.collector
        collector = replace(
            self._collector_for(command),
            nodes=shared.nodes,
            seen=shared.seen,
            cache=shared.cache,
            cache_policy=shared.cache_policy,
            replays_reads=True,
        )
        if command.action.name == "recover":  # as in a recheck, skip the backup listing that only its card shows
            collector = replace(collector, rechecked={"node": command.args.node})
        facts = collector.gather(command.subcommand.facts, partial(command.subcommand.followup_reads, command.args))
        if isinstance(command.subcommand.change, RolloutChange):
            facts = command.subcommand.change.prepare(command.args, facts)
        findings = run_checks(command, facts)
        if any(finding.blocks for finding in findings):
            return True
        if collector.fitness.faults or collector.fitness.hang:
            steps = change_of(command).plan(command.args, facts)
            if any(finding.blocks for finding in check_steps(command, steps, findings, collector.fitness)):
                return True
        return _needs_silent_node(command, facts, collector.silent_nodes())


def is_for_later(line: str) -> bool:
    command = parse_button(line)
    return command is not None and command.action.name in FOR_LATER


def is_way_out(line: str, silent_nodes: Collection[NodeName]) -> bool:
    """Return whether the line deals with a silent node or its missing vote. The node's verdict has chosen those."""
    command = parse_button(line)
    if command is None:
        return False
    if command.action.name == "expected":
        return bool(silent_nodes)
    arguments = reduce_command(command, "", {}).arguments.values()
    return any(node in words for node in silent_nodes for words in arguments)


def _list_buttons(report: Report) -> list[str]:
    """Return the lines to try, the most prominent first."""
    lines = [finding.command for finding in report.findings if finding.command]
    lines += report.commands
    lines += [button.line for button in report.buttons if button.is_doubtful]
    return lines


def _needs_silent_node(command: Command, facts: object, silent_nodes: Collection[NodeName]) -> bool:
    """Return whether the plan would be refused because the bot cannot log in to the node of a step."""
    if not silent_nodes or command.has(Trait.AWAITS_NODES):
        return False
    steps = change_of(command).plan(command.args, facts)
    logins = {step.guard_on if step.on_bmc else step.on for step in steps}
    return not logins.difference(powered_on(steps)).isdisjoint(silent_nodes)
