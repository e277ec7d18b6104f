"""MERGED

Whether the nodes of a plan's steps would start them at all: by its own clock a node starts nothing later than a ticket says.

The one path of every command: who, what, look, report. Defines the ports through which it has effects.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from bot.approvals.requirements import ApprovalRequirements, describe_approvers, require_reason_and_ticket
from bot.cluster.host.clock import Clock
from bot.commands import parser, planner, policy
from bot.commands.gather import ApiReader, FactCollector, NodeReader, StepExecutor
from bot.commands.parser import Command
from bot.commands.result import LocalChange, Proposal, ReplanResult, Response
from bot.commands.suggestions import add_suggestions
from bot.core.action import NOT_QUERIED, Action, Finding, NodeUnreachableError, PerNode, Report, Step, blocker
from bot.core.i18n import Text, UserError
from bot.core.identity import User
from bot.core.introspect import field_types
from bot.core.names import ClusterName, NodeName
from bot.core.plan import Plan
from bot.core.step_ticket import START_WITHIN_S
from bot.core.units import SECOND_US

TRANSIT_MARGIN_S = 10  # what is on its way for that long must still be in time


@dataclass(frozen=True)
class ClockFacts:
    clocks: PerNode[Clock] = NOT_QUERIED


def check_clocks(look: FactCollector, nodes: Iterable[NodeName]) -> tuple[Finding, ...]:
    """A blocking finding for each of *nodes* whose clock is so far ahead that it would refuse every step as too late.

    A node that does not say it forbids nothing: its own look at the clock still comes before each step.
    """
    asked: ClockFacts = look.gather(ClockFacts, lambda _none: {"clocks": dict.fromkeys(nodes, Clock.ARGV)})
    return tuple(_clock_finding(node, own) for node, own in asked.clocks.by_node.items() if _is_ahead(own))


def _is_ahead(own: Clock) -> bool:
    return own.offset_us - own.error_us >= (START_WITHIN_S - TRANSIT_MARGIN_S) * SECOND_US


def _clock_finding(node: NodeName, own: Clock) -> Finding:
    text = CLOCK_AHEAD.format(node=node, seconds=f"{own.offset_us / SECOND_US:.0f}", limit=START_WITHIN_S)
    return blocker(text, SET_CLOCK.format(node=node))


CLOCK_AHEAD = Text(
    code="node.clock-ahead-of-bot",
    en="The clock of {node} is {seconds} s ahead of the bot's: there every step would be too late, for {limit} s is what it has",
    fr="L'horloge de {node} avance de {seconds} s sur celle du bot : là, chaque étape arriverait trop tard, car elle a {limit} s",
)
SET_CLOCK = Text(
    en="On {node}, and on the bot's own host, for either may be wrong: chronyc tracking; systemctl restart chrony",
    fr="Sur {node}, et sur l'hôte du bot, car les deux peuvent se tromper : chronyc tracking ; systemctl restart chrony",
)


@dataclass(frozen=True)
class Cluster:
    """A configured cluster: its name here, its nodes, the channels where it is the default.

    *is_default*: it also is where the channel says nothing.
    *hands*: what can change it; None where nothing may. *api*: a second way to see whether a node lives.
    *secrets*: what steps may read from their standard input, a reference by each name.
    *beside*: hosts that are none of its nodes, and that *nodes* and *hands* reach as well.
    """

    name: ClusterName
    nodes: NodeReader
    channels: frozenset[str] = frozenset()
    api: ApiReader | None = None
    hands: StepExecutor | None = None
    secrets: Mapping[str, str] = field(default_factory=dict)
    is_default: bool = False
    beside: tuple[NodeName, ...] = ()


@dataclass(frozen=True)
class _Observation:
    """A cluster, how it is looked at, and what was seen."""

    cluster: Cluster
    look: FactCollector
    facts: Any


PlanFactory = Callable[[ApprovalRequirements], Plan]
LocalHandler = Callable[[Command, User, str | None], Report | Text | LocalChange]
"""Answers from what the bot itself keeps, given who asks and in which channel; a sentence is what became of an act."""
LocalExecutor = Callable[[Plan], Report]
"""Does what was approved of an own action, and tells it."""
CollectorHook = Callable[[FactCollector, Callable[[FactCollector], Response]], FactCollector]
"""Given a read's `Look` and a function that answers from any `Look`, return the `Look` to use."""


@dataclass(frozen=True)
class CommandProcessor:
    """Everything a command needs that does not change while the bot runs. *own*: the actions that ask no node; a plan of
    theirs has no cluster, and no steps: it is *carried_out*.
    """

    clusters: Mapping[ClusterName, Cluster]
    actions: Mapping[str, Action]
    rules: Sequence[policy.Rule] = ()
    own: Mapping[str, LocalHandler] = field(default_factory=dict)
    carried_out: Mapping[str, LocalExecutor] = field(default_factory=dict)

    def process(self, line: str, who: User, channel: str | None = None, track: CollectorHook | None = None) -> Response:
        """Do what *who* typed in *channel*. A refusal is an answer; any exception is a bug."""
        try:
            command = parser.parse(line, self.actions)
        except UserError as refused:
            return Response(
                line, refusal=refused.text, is_incomplete=isinstance(refused, parser.IncompleteCommandError)
            )
        where = self._cluster_name(command, channel)
        named = Response(line, action=command.action.name, verb=command.verb.name, cluster=where)
        try:
            answered = self._dispatch(named, command, who, channel, track)
        except UserError as refused:
            return _refusal(named, refused)
        return replace(answered, report=add_suggestions(answered.report, self.actions)) if answered.report else answered

    def _dispatch(
        self, named: Response, command: Command, who: User, channel: str | None, track: CollectorHook | None
    ) -> Response:
        policy.authorize(who, command, None, self.rules)
        if command.action.name in self.own:
            return self._local_response(named, command, self.own[command.action.name](command, who, channel))
        if field_types(command.verb.facts) == {}:
            facts = command.verb.facts()
            return replace(named, report=command.verb.report(command.args, facts, facts))
        cluster = self.cluster_for(command.cluster, channel)
        policy.authorize(who, command, cluster.name, self.rules)
        look = self._collector(cluster, command)
        answer_from = partial(self._gather_and_respond, named, command, cluster)
        if track and command.verb.change is None:
            look = track(look, answer_from)
        return answer_from(look)

    def _gather_and_respond(self, named: Response, command: Command, cluster: Cluster, look: FactCollector) -> Response:
        try:
            sight = _Observation(cluster, look, _gather(look, command))
            answered = self._respond(named, command, sight)
        except UserError as refused:
            answered = _refusal(named, refused)
        return replace(answered, outputs=tuple(look.seen))

    def _local_response(self, named: Response, command: Command, told: Report | Text | LocalChange) -> Response:
        if isinstance(told, LocalChange):
            planned = partial(planner.build_plan, command, "", told.line, told.facts)
            return self._propose(named, command, told.facts, planned)
        return replace(named, report=told) if isinstance(told, Report) else replace(named, said=told)

    def _respond(self, named: Response, command: Command, sight: _Observation) -> Response:
        if command.verb.change is not None:
            planned = partial(self._build_plan, command, sight, named.line)
            return self._propose(named, command, sight.facts, planned, sight.cluster.name)
        return replace(named, report=command.verb.report(command.args, sight.facts, sight.facts))

    def _propose(
        self, named: Response, command: Command, facts: Any, planned: PlanFactory, cluster: ClusterName | None = None
    ) -> Response:
        demand = policy.requirements_for(command, cluster, self.rules)
        require_reason_and_ticket(demand, command.reason, command.ticket)
        found = planner.run_checks(command, facts)
        if _has_blocker(found):
            return replace(named, report=planner.blocked_report(command, found), blocked=True)
        made = planned(demand)
        if _has_blocker(made.findings):
            return replace(named, report=planner.blocked_report(command, made.findings), blocked=True)
        if command.dry_run:
            return replace(named, report=planner.dry_run_report(made, describe_approvers(demand)))
        return replace(named, proposal=Proposal(made, demand, command.reason, command.ticket))

    def _cluster_name(self, command: Command, channel: str | None) -> ClusterName | None:
        """The cluster that the command is about, for the ledger, also when it is refused."""
        if command.action.name in self.own or field_types(command.verb.facts) == {}:
            return None
        try:
            return self.cluster_for(command.cluster, channel).name
        except UserError:
            return None

    def _build_plan(self, command: Command, sight: _Observation, line: str, demand: ApprovalRequirements) -> Plan:
        """With the hosts of its steps, each on a connection that stands, and what forbids steps there whatever they do.
        Raise `Unreachable` if one has no connection.
        """
        cluster = sight.cluster
        if cluster.hands is None:
            raise UserError(READ_ONLY_CLUSTER.format(cluster=cluster.name))
        made = planner.build_plan(command, cluster.name, line, sight.facts, demand)
        steps = tuple(_with_secret(step, cluster) for step in made.steps)
        hosts = {node: cluster.hands.host(node) for node in sorted({step.on for step in steps})}
        return replace(made, steps=steps, hosts=hosts, findings=(*check_clocks(sight.look, hosts), *made.findings))

    def replan(self, approved: Plan, demand: ApprovalRequirements) -> ReplanResult:
        """Look at the same things now. Raise `Refused` if they cannot be seen."""
        if not approved.cluster:
            return ReplanResult(None, approved)
        command, cluster = self._parse(approved), self.clusters[ClusterName(approved.cluster)]
        look = self._collector(cluster, command)
        facts = _gather(look, command)
        found = planner.run_checks(command, facts)
        if _has_blocker(found):
            return ReplanResult(facts, replace(approved, findings=found))
        return ReplanResult(facts, self._build_plan(command, _Observation(cluster, look, facts), approved.line, demand))

    def final_report(self, approved: Plan, before: Any) -> Report:
        """What is to be told of *approved*, as the cluster is seen now; *before* None: that look was lost."""
        if not approved.cluster:
            return self.carried_out[approved.action](approved)
        command, cluster = self._parse(approved), self.clusters[ClusterName(approved.cluster)]
        after = _gather(self._collector(cluster, command), command)
        return add_suggestions(
            command.verb.report(command.args, after if before is None else before, after), self.actions
        )

    def failure_report(self, approved: Plan, before: Any, number: int) -> Report | None:
        """What is left when the step of that number did not succeed; None if the action has nothing to say of that."""
        command, cluster = self._parse(approved), self.clusters[ClusterName(approved.cluster)]
        left = planner.change_of(command).left
        if left is None:
            return None
        after = _gather(self._collector(cluster, command), command)
        return add_suggestions(left(command.args, after if before is None else before, after, number), self.actions)

    def watch_s(self, approved: Plan) -> int:
        """How long after its end it is watched; 0 also if there is no such command or cluster any more."""
        command = self._parse_if_valid(approved)
        return planner.change_of(command).watch_s if command else 0

    def drift_report(self, approved: Plan) -> Report | None:
        """What is wrong with what *approved* did, as the cluster is seen now. Raise `Refused` if it cannot be seen."""
        command, cluster = self._parse(approved), self.clusters[ClusterName(approved.cluster)]
        change, args = planner.change_of(command), command.args
        again = change.watch_further or (lambda args, facts, _rests_on: command.verb.further(args, facts))
        look = self._collector(cluster, command)
        told = change.watch(args, look.gather(command.verb.facts, lambda facts: again(args, facts, approved.rests_on)))
        return add_suggestions(told, self.actions) if told else None

    def reminder_key(self, approved: Plan) -> str | None:
        """What it did that people are reminded of; None if that is nothing, or nobody knows the command or cluster any more."""
        command = self._parse_if_valid(approved)
        lasts = planner.change_of(command).lasts if command else None
        return lasts.of(command.args) if command and lasts else None

    def reminder_report(self, approved: Plan) -> Report | None:
        """What is told of it as the cluster is seen now; None: it is over. Raise `Refused` if that cannot be seen."""
        command, cluster = self._parse(approved), self.clusters[ClusterName(approved.cluster)]
        lasts = planner.change_of(command).lasts
        told = (
            lasts.remind(command.args, self._collector(cluster, command).gather(command.verb.facts)) if lasts else None
        )
        return add_suggestions(told, self.actions) if told else None

    def demand_now(self, approved: Plan) -> ApprovalRequirements | None:
        """What the rules of now want for it; None if there is no such command or cluster any more."""
        command = self._parse_if_valid(approved)
        return policy.requirements_for(command, _cluster_of(approved), self.rules) if command else None

    def may_ask(self, who: User, approved: Plan) -> bool:
        """Whether the rules of now let *who* ask for it; of what there is no more they say nothing."""
        command = self._parse_if_valid(approved)
        return command is None or policy.is_authorized(who, command, _cluster_of(approved), self.rules)

    def channel_of(self, approved: Plan, here: str | None) -> str:
        """Where its card is shown: where it was asked, if that is one of its cluster's channels. Raise `Refused`."""
        of_it = [cluster for name, cluster in self.clusters.items() if approved.cluster in {name, ""}]
        channels = frozenset[str]().union(*(cluster.channels for cluster in of_it))
        if not channels:
            raise UserError(NO_CHANNEL.format(cluster=approved.cluster))
        return here if here is not None and here in channels else min(channels)

    def settle_s(self, approved: Plan) -> int:
        """How long it may take to come to rest; 0 also if there is no such command or cluster any more."""
        command = self._parse_if_valid(approved)
        return planner.change_of(command).settle_s if command else 0

    def _parse(self, approved: Plan) -> Command:
        return parser.parse(approved.line, self.actions)

    def _parse_if_valid(self, approved: Plan) -> Command | None:
        """None if there is no such command or cluster any more."""
        try:
            return self._parse(approved) if approved.cluster in {"", *self.clusters} else None
        except UserError:
            return None

    def _collector(self, cluster: Cluster, command: Command) -> FactCollector:
        others = tuple(name for name in self.clusters if name != cluster.name)
        return FactCollector(cluster.nodes, cluster.api, command.verb.on(command.args), cluster.beside, others)

    def cluster_for(self, name: ClusterName | None, channel: str | None) -> Cluster:
        """The one named, else the channel's, else the default, else the only one. Raise `Refused` if that is none or several."""
        if name is not None:
            if name not in self.clusters:
                raise UserError(NO_SUCH_CLUSTER.format(name=name, known=", ".join(self.clusters)))
            return self.clusters[name]
        known = list(self.clusters.values())
        here = [c for c in known if channel in c.channels] or [c for c in known if c.is_default] or known
        if len(here) != 1:
            raise UserError(WHICH_CLUSTER.format(known=", ".join(c.name for c in here)))
        return here[0]


def _cluster_of(approved: Plan) -> ClusterName | None:
    return ClusterName(approved.cluster) if approved.cluster else None


def _with_secret(step: Step, cluster: Cluster) -> Step:
    """Its secret by the reference that stands in the configuration. Raise `Refused` if none does."""
    if not step.secret:
        return step
    if step.secret not in cluster.secrets:
        raise UserError(NO_SECRET.format(name=step.secret, cluster=cluster.name))
    return replace(step, secret=cluster.secrets[step.secret])


def _has_blocker(found: Sequence[Finding]) -> bool:
    return any(finding.blocks for finding in found)


def _gather(look: FactCollector, command: Command) -> Any:
    return look.gather(command.verb.facts, partial(command.verb.further, command.args))


def _refusal(named: Response, refused: UserError) -> Response:
    return replace(named, refusal=refused.text, unknown=isinstance(refused, NodeUnreachableError))


NO_SUCH_CLUSTER = Text(
    en="No cluster “{name}” is configured: I know {known}", fr="Aucun cluster « {name} » configuré : je connais {known}"
)
WHICH_CLUSTER = Text(
    en="Which cluster? Add --cluster with one of: {known}", fr="Quel cluster ? Ajoutez --cluster et l'un de : {known}"
)
NO_CHANNEL = Text(
    en="The cluster {cluster} has no channel where approval could be asked: add one to its `channels`",
    fr="Le cluster {cluster} n'a pas de canal où demander l'approbation : ajoutez-en un à ses `channels`",
)
NO_SECRET = Text(
    en="The configuration has no {name} in [clusters.{cluster}], which this needs",
    fr="La configuration n'a pas de {name} dans [clusters.{cluster}], dont ceci a besoin",
)
READ_ONLY_CLUSTER = Text(
    en="Nothing here may change the cluster {cluster}: it is only read",
    fr="Rien ici ne peut changer le cluster {cluster} : il est seulement lu",
)
