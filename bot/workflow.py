"""The one path of every command: who, what, look, report. Defines the ports through which it has effects."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from bot import command_line, in_time, policy, propose
from bot.action import Action, Finding, Report, Step, Unreachable
from bot.answer import Again, Answer, Proposal, Wanted
from bot.command_line import Command
from bot.demand import Demand
from bot.demand_words import groups, require_words
from bot.hints import hints
from bot.look import Api, Hands, Look, Nodes
from bot.names import ClusterName, NodeName
from bot.offers import offered
from bot.people import Who
from bot.plan import Plan
from bot.text import Refused, Text


@dataclass(frozen=True)
class Cluster:
    """A configured cluster: its name here, its nodes, the channels where it is the default.

    *is_default*: it also is where the channel says nothing.
    *hands*: what can change it; None where nothing may. *api*: a second way to see whether a node lives.
    *secrets*: what steps may read from their standard input, a reference by each name.
    *beside*: hosts that are none of its nodes, and that *nodes* and *hands* reach as well.
    """

    name: ClusterName
    nodes: Nodes
    channels: frozenset[str] = frozenset()
    api: Api | None = None
    hands: Hands | None = None
    secrets: Mapping[str, str] = field(default_factory=dict)
    is_default: bool = False
    beside: tuple[NodeName, ...] = ()


@dataclass(frozen=True)
class _Sight:
    """A cluster, how it is looked at, and what was seen."""

    cluster: Cluster
    look: Look
    facts: Any


Planned = Callable[[Demand], Plan]
Own = Callable[[Command, Who, str | None], Report | Text | Wanted]
"""Answers from what the bot itself keeps, given who asks and in which channel; a sentence is what became of an act."""
CarryOut = Callable[[Plan], Report]
"""Does what was approved of an own action, and tells it."""
Track = Callable[[Look, Callable[[Look], Answer]], Look]
"""Given a read's `Look` and a function that answers from any `Look`, return the `Look` to use."""


@dataclass(frozen=True)
class Workflow:
    """Everything a command needs that does not change while the bot runs. *own*: the actions that ask no node; a plan of
    theirs has no cluster, and no steps: it is *carried_out*.
    """

    clusters: Mapping[ClusterName, Cluster]
    actions: Mapping[str, Action]
    rules: Sequence[policy.Rule] = ()
    own: Mapping[str, Own] = field(default_factory=dict)
    carried_out: Mapping[str, CarryOut] = field(default_factory=dict)

    def answer(self, line: str, who: Who, channel: str | None = None, track: Track | None = None) -> Answer:
        """Do what *who* typed in *channel*. A refusal is an answer; any exception is a bug."""
        try:
            command = command_line.parse(line, self.actions)
        except Refused as refused:
            return Answer(line, refusal=refused.text, is_incomplete=isinstance(refused, command_line.Incomplete))
        where = self._where(command, channel)
        named = Answer(line, action=command.action.name, verb=command.verb.name, cluster=where)
        try:
            answered = self._answer(named, command, who, channel, track)
        except Refused as refused:
            return _refused(named, refused)
        return replace(answered, report=offered(answered.report, self.actions)) if answered.report else answered

    def _answer(self, named: Answer, command: Command, who: Who, channel: str | None, track: Track | None) -> Answer:
        policy.require(who, command, None, self.rules)
        if command.action.name in self.own:
            return self._own(named, command, self.own[command.action.name](command, who, channel))
        if hints(command.verb.facts) == {}:
            facts = command.verb.facts()
            return replace(named, report=command.verb.report(command.args, facts, facts))
        cluster = self.cluster_for(command.cluster, channel)
        policy.require(who, command, cluster.name, self.rules)
        look = self._look(cluster, command)
        answer_from = partial(self._answer_from, named, command, cluster)
        if track and command.verb.change is None:
            look = track(look, answer_from)
        return answer_from(look)

    def _answer_from(self, named: Answer, command: Command, cluster: Cluster, look: Look) -> Answer:
        try:
            sight = _Sight(cluster, look, _gathered(look, command))
            answered = self._told(named, command, sight)
        except Refused as refused:
            answered = _refused(named, refused)
        return replace(answered, outputs=tuple(look.seen))

    def _own(self, named: Answer, command: Command, told: Report | Text | Wanted) -> Answer:
        if isinstance(told, Wanted):
            planned = partial(propose.plan, command, "", told.line, told.facts)
            return self._proposed(named, command, told.facts, planned)
        return replace(named, report=told) if isinstance(told, Report) else replace(named, said=told)

    def _told(self, named: Answer, command: Command, sight: _Sight) -> Answer:
        if command.verb.change is not None:
            planned = partial(self._planned, command, sight, named.line)
            return self._proposed(named, command, sight.facts, planned, sight.cluster.name)
        return replace(named, report=command.verb.report(command.args, sight.facts, sight.facts))

    def _proposed(
        self, named: Answer, command: Command, facts: Any, planned: Planned, cluster: ClusterName | None = None
    ) -> Answer:
        demand = policy.demand(command, cluster, self.rules)
        require_words(demand, command.reason, command.ticket)
        found = propose.findings(command, facts)
        if _forbid(found):
            return replace(named, report=propose.blocked(command, found), blocked=True)
        made = planned(demand)
        if _forbid(made.findings):
            return replace(named, report=propose.blocked(command, made.findings), blocked=True)
        if command.dry_run:
            return replace(named, report=propose.dry_run(made, groups(demand)))
        return replace(named, proposal=Proposal(made, demand, command.reason, command.ticket))

    def _where(self, command: Command, channel: str | None) -> ClusterName | None:
        """The cluster that the command is about, for the ledger, also when it is refused."""
        if command.action.name in self.own or hints(command.verb.facts) == {}:
            return None
        try:
            return self.cluster_for(command.cluster, channel).name
        except Refused:
            return None

    def _planned(self, command: Command, sight: _Sight, line: str, demand: Demand) -> Plan:
        """With the hosts of its steps, each on a connection that stands, and what forbids steps there whatever they do.
        Raise `Unreachable` if one has no connection.
        """
        cluster = sight.cluster
        if cluster.hands is None:
            raise Refused(NO_HANDS.fill(cluster=cluster.name))
        made = propose.plan(command, cluster.name, line, sight.facts, demand)
        steps = tuple(_with_secret(step, cluster) for step in made.steps)
        hosts = {node: cluster.hands.host(node) for node in sorted({step.on for step in steps})}
        return replace(made, steps=steps, hosts=hosts, findings=(*in_time.ahead(sight.look, hosts), *made.findings))

    def look_again(self, approved: Plan, demand: Demand) -> Again:
        """Look at the same things now. Raise `Refused` if they cannot be seen."""
        if not approved.cluster:
            return Again(None, approved)
        command, cluster = self._command(approved), self.clusters[ClusterName(approved.cluster)]
        look = self._look(cluster, command)
        facts = _gathered(look, command)
        found = propose.findings(command, facts)
        if _forbid(found):
            return Again(facts, replace(approved, findings=found))
        return Again(facts, self._planned(command, _Sight(cluster, look, facts), approved.line, demand))

    def told(self, approved: Plan, before: Any) -> Report:
        """What is to be told of *approved*, as the cluster is seen now; *before* None: that look was lost."""
        if not approved.cluster:
            return self.carried_out[approved.action](approved)
        command, cluster = self._command(approved), self.clusters[ClusterName(approved.cluster)]
        after = _gathered(self._look(cluster, command), command)
        return offered(command.verb.report(command.args, after if before is None else before, after), self.actions)

    def left(self, approved: Plan, before: Any, number: int) -> Report | None:
        """What is left when the step of that number did not succeed; None if the action has nothing to say of that."""
        command, cluster = self._command(approved), self.clusters[ClusterName(approved.cluster)]
        left = propose.changes(command).left
        if left is None:
            return None
        after = _gathered(self._look(cluster, command), command)
        return offered(left(command.args, after if before is None else before, after, number), self.actions)

    def watch_s(self, approved: Plan) -> int:
        """How long after its end it is watched; 0 also if there is no such command or cluster any more."""
        command = self._command_now(approved)
        return propose.changes(command).watch_s if command else 0

    def watched(self, approved: Plan) -> Report | None:
        """What is wrong with what *approved* did, as the cluster is seen now. Raise `Refused` if it cannot be seen."""
        command, cluster = self._command(approved), self.clusters[ClusterName(approved.cluster)]
        change, args = propose.changes(command), command.args
        again = change.watch_further or (lambda args, facts, _rests_on: command.verb.further(args, facts))
        look = self._look(cluster, command)
        told = change.watch(args, look.gather(command.verb.facts, lambda facts: again(args, facts, approved.rests_on)))
        return offered(told, self.actions) if told else None

    def lasts(self, approved: Plan) -> str | None:
        """What it did that people are reminded of; None if that is nothing, or nobody knows the command or cluster any more."""
        command = self._command_now(approved)
        lasts = propose.changes(command).lasts if command else None
        return lasts.of(command.args) if command and lasts else None

    def reminder(self, approved: Plan) -> Report | None:
        """What is told of it as the cluster is seen now; None: it is over. Raise `Refused` if that cannot be seen."""
        command, cluster = self._command(approved), self.clusters[ClusterName(approved.cluster)]
        lasts = propose.changes(command).lasts
        told = lasts.remind(command.args, self._look(cluster, command).gather(command.verb.facts)) if lasts else None
        return offered(told, self.actions) if told else None

    def demand_now(self, approved: Plan) -> Demand | None:
        """What the rules of now want for it; None if there is no such command or cluster any more."""
        command = self._command_now(approved)
        return policy.demand(command, _cluster_of(approved), self.rules) if command else None

    def may_ask(self, who: Who, approved: Plan) -> bool:
        """Whether the rules of now let *who* ask for it; of what there is no more they say nothing."""
        command = self._command_now(approved)
        return command is None or policy.allows(who, command, _cluster_of(approved), self.rules)

    def channel_of(self, approved: Plan, here: str | None) -> str:
        """Where its card is shown: where it was asked, if that is one of its cluster's channels. Raise `Refused`."""
        of_it = [cluster for name, cluster in self.clusters.items() if approved.cluster in {name, ""}]
        channels = frozenset[str]().union(*(cluster.channels for cluster in of_it))
        if not channels:
            raise Refused(NO_CHANNEL.fill(cluster=approved.cluster))
        return here if here is not None and here in channels else min(channels)

    def settle_s(self, approved: Plan) -> int:
        """How long it may take to come to rest; 0 also if there is no such command or cluster any more."""
        command = self._command_now(approved)
        return propose.changes(command).settle_s if command else 0

    def _command(self, approved: Plan) -> Command:
        return command_line.parse(approved.line, self.actions)

    def _command_now(self, approved: Plan) -> Command | None:
        """None if there is no such command or cluster any more."""
        try:
            return self._command(approved) if approved.cluster in {"", *self.clusters} else None
        except Refused:
            return None

    def _look(self, cluster: Cluster, command: Command) -> Look:
        others = tuple(name for name in self.clusters if name != cluster.name)
        return Look(cluster.nodes, cluster.api, command.verb.on(command.args), cluster.beside, others)

    def cluster_for(self, name: ClusterName | None, channel: str | None) -> Cluster:
        """The one named, else the channel's, else the default, else the only one. Raise `Refused` if that is none or several."""
        if name is not None:
            if name not in self.clusters:
                raise Refused(NO_SUCH_CLUSTER.fill(name=name, known=", ".join(self.clusters)))
            return self.clusters[name]
        known = list(self.clusters.values())
        here = [c for c in known if channel in c.channels] or [c for c in known if c.is_default] or known
        if len(here) != 1:
            raise Refused(WHICH_CLUSTER.fill(known=", ".join(c.name for c in here)))
        return here[0]


def _cluster_of(approved: Plan) -> ClusterName | None:
    return ClusterName(approved.cluster) if approved.cluster else None


def _with_secret(step: Step, cluster: Cluster) -> Step:
    """Its secret by the reference that stands in the configuration. Raise `Refused` if none does."""
    if not step.secret:
        return step
    if step.secret not in cluster.secrets:
        raise Refused(NO_SECRET.fill(name=step.secret, cluster=cluster.name))
    return replace(step, secret=cluster.secrets[step.secret])


def _forbid(found: Sequence[Finding]) -> bool:
    return any(finding.blocks for finding in found)


def _gathered(look: Look, command: Command) -> Any:
    return look.gather(command.verb.facts, partial(command.verb.further, command.args))


def _refused(named: Answer, refused: Refused) -> Answer:
    return replace(named, refusal=refused.text, unknown=isinstance(refused, Unreachable))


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
NO_HANDS = Text(
    en="Nothing here may change the cluster {cluster}: it is only read",
    fr="Rien ici ne peut changer le cluster {cluster} : il est seulement lu",
)
