"""Process a command from start to finish, and re-evaluate approved plans before and after they run."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any, cast

from bot.actions.run import report_result
from bot.approvals.request import Request
from bot.approvals.requirements import (
    NO_ACCESS,
    ApprovalRequirements,
    ReadOnlyRequirements,
    RedeclaredRequirements,
    UnsecuredRequirements,
    describe_approvers,
    require_reason_and_ticket,
)
from bot.cluster.health.headlines import lead_with_cause
from bot.cluster.health.reads import blame_reader
from bot.cluster.host.clock import Clock
from bot.cluster.operations.outage.record import POWERED_OFF_KEY
from bot.cluster.operations.rollout.child import ChildFacts
from bot.cluster.operations.rollout.command import RolloutChange
from bot.cluster.pve.web_interface import WebInterface
from bot.cluster.work import NO_WORK, Work
from bot.commands import policy
from bot.commands.at_rest import at_rest
from bot.commands.earlier_changes import with_approved_power_state
from bot.commands.phrases.matcher import has_word_as_name, interpret
from bot.commands.plans import broken_nodes, planner, routine
from bot.commands.plans.backup_overlap import with_backup_overlap
from bot.commands.plans.cut_evidence import with_cut_evidence
from bot.commands.plans.receiver_health import with_receiver_health
from bot.commands.plans.snapshot_conflicts import with_snapshot_conflicts
from bot.commands.reads.gather import (
    BACKGROUND,
    ApiReader,
    BmcClient,
    FactCollector,
    HostKeyStore,
    LoadedMeasures,
    NodeReader,
    SlowReader,
    StepExecutor,
)
from bot.commands.replies.approval_summary import ClusterPolicy
from bot.commands.replies.button_check import ButtonCheck
from bot.commands.replies.everyday_help import everyday_help
from bot.commands.replies.help import help_report
from bot.commands.replies.recent_evidence import with_evidence
from bot.commands.replies.reinstalled_nodes import explain_reinstalled, find_suspects
from bot.commands.replies.suggestions import add_suggestions
from bot.commands.replies.way_out import add_way_out, find_silent_subject, point_to_impact
from bot.commands.result import LocalChange, Proposal, ReplanResult, Response
from bot.commands.rollout.child import ChildPlanner, with_newer_packages
from bot.commands.rollout.effects import RolloutSchedule, with_rollout_effects
from bot.commands.rollout.plan import with_scope
from bot.commands.rollout.window import is_rollout, pin_window, pinned_line
from bot.commands.syntax import link_owner, parser
from bot.commands.syntax.parser import Command
from bot.commands.syntax.resolver import KnownNames, UnresolvedNodeError, resolve
from bot.commands.verdicts import Halt, Ready, Skip, Wait
from bot.core.action import (
    NOT_QUERIED,
    ROOT_PASSWORD,
    Action,
    BackupExemptions,
    Finding,
    Json,
    NodeUnreachableError,
    PerNode,
    Report,
    RequestOrigin,
    Severity,
    Step,
    blocker,
)
from bot.core.bmc import powered_on
from bot.core.declared_command import RUN_ACTION
from bot.core.enrollment import enroll_new_host, for_cluster
from bot.core.i18n import Text, UserError, join_texts
from bot.core.identity import MembershipStatus, User
from bot.core.introspect import field_types
from bot.core.legacy.plans import actions_for_line
from bot.core.menus import Menu, MenuSpec
from bot.core.names import ClusterName, NodeName
from bot.core.plan import Host, Plan
from bot.core.secure_setup import SecureSetup
from bot.core.step_ticket import START_WITHIN_S
from bot.core.traits import Trait
from bot.core.units import SECOND_US

TRANSIT_MARGIN_S = 10  # a ticket must still be valid after this long in transit


@dataclass(frozen=True)
class Cluster:
    """A configured cluster and the connections to it.

    Attributes:
        channels: The Slack channels in which this cluster is the default.
        api: An optional second way to check whether a node is alive.
        executor: The step executor; None if the cluster is read-only.
        secrets: References, by name, to the secrets that steps may read from stdin.
        is_default: Whether it is the default in all other channels.
        beside: External hosts that `nodes` and `executor` can also reach.
        hosts: The SSH host of each node, which users may type instead of its name.
        protected_guests: The VMIDs of guests that must never be stopped.
        cache: The slow reads that commands and the health watch share.
        bmcs: The nodes' BMCs, if any is configured.
        load_measures: Loads the record of its open measures.
        load_dismissals: Loads who dismissed which failed tasks and stopped guests.
        load_work: Loads the bot's own runs in it.
        web_url: The address of its web interface, if one is configured.
    """

    name: ClusterName
    nodes: NodeReader
    channels: frozenset[str] = frozenset()
    api: ApiReader | None = None
    executor: StepExecutor | None = None
    secrets: Mapping[str, str] = field(default_factory=dict)
    is_default: bool = False
    beside: tuple[NodeName, ...] = ()
    hosts: Mapping[str, str] = field(default_factory=dict)
    protected_guests: frozenset[int] = frozenset()
    backup_exemptions: BackupExemptions = field(default_factory=BackupExemptions)
    cache: SlowReader | None = None
    bmcs: BmcClient | None = None
    load_measures: Callable[[], LoadedMeasures] | None = None
    load_dismissals: Callable[[], Mapping[str, Text]] = field(default=dict, kw_only=True)
    load_work: Callable[[int | None], Work] = field(default=lambda _read_us: NO_WORK, kw_only=True)
    web_url: str = field(default="", kw_only=True)

    @property
    def web_interface(self) -> WebInterface:
        return WebInterface(self.name, {node: self.hosts.get(node, node) for node in self.nodes.names}, self.web_url)

    def background_collector(self) -> FactCollector:
        """Return a collector for the health watch, which starts slow reads but never waits for them."""
        return FactCollector(
            self.nodes,
            protected=self.protected_guests,
            backup_exemptions=self.backup_exemptions,
            cache=self.cache,
            cache_policy=BACKGROUND,
            bmcs=self.bmcs,
            load_measures=self.load_measures,
            load_dismissals=self.load_dismissals,
            load_work=self.load_work,
        )


@dataclass(frozen=True)
class _Observation:
    """Gathered facts, with the cluster and collector they came from."""

    cluster: Cluster
    look: FactCollector
    facts: Any


PlanFactory = Callable[[ApprovalRequirements, tuple[Finding, ...]], Plan]
LocalHandler = Callable[[Command, User, str | None], Report | Text | LocalChange]
"""Answer from the bot's own data, given the user and channel. A `Text` is the reply to an interaction."""
LocalExecutor = Callable[[Plan], Report]
"""Execute an approved plan that involves no cluster, and report the result."""
CollectorHook = Callable[[FactCollector, Callable[[FactCollector], Response]], FactCollector]
"""Given a read's collector and a function that responds from any collector, return the collector to use."""


@dataclass(frozen=True)
class CommandProcessor:
    """The entry point for commands, bound to one configuration.

    Attributes:
        own: Handlers, by action name, for actions that query no node, and by "ACTION SUBCOMMAND" for single subcommands.
        carried_out: Executors for those actions' plans, which have no cluster and no steps.
        mark: Adds snoozes and acknowledgements to the report of a read.
        now_us: The clock against which a rollout's times are resolved. Only rollouts need it.
        zone_of: Returns the name of the time zone in which a user's times are read.
        outage_of: Returns the cluster's `poweroff --all` that has not been undone, if any.
        power_offs_of: Returns the nodes that the bot has powered off, with what it stored of each.
        precheck: Raises `UserError` for a command that the caller does not accept, before it has any effect.
        is_read_only: Whether every change to a cluster is refused.
        shell_only: The people without a Slack account. They cannot confirm, so none of their requests is routine.
        known_guests: Returns the names of a cluster's guests by VMID, as last observed. It asks no node.
        known_silent: Returns the nodes that did not respond to a recent poll. It asks no node.
        schedule_of: Returns a cluster's approved rollouts.
        setup: Whether the config has an audit key, and how to complete it.
    """

    clusters: Mapping[ClusterName, Cluster]
    actions: Mapping[str, Action]
    rules: Sequence[policy.Rule] = ()
    own: Mapping[str, LocalHandler] = field(default_factory=dict)
    carried_out: Mapping[str, LocalExecutor] = field(default_factory=dict)
    mark: Callable[[Command, ClusterName, Report], Report] = lambda _command, _cluster, report: report
    now_us: Callable[[], int] | None = None
    zone_of: Callable[[User], str] = lambda user: user.zone or "UTC"
    outage_of: Callable[[ClusterName], Request | None] = lambda _cluster: None
    precheck: Callable[[Command], None] = lambda _command: None
    is_read_only: bool = False
    power_offs_of: Callable[[ClusterName], dict[str, Json]] = lambda _cluster: {}
    shell_only: frozenset[str] = frozenset()
    known_guests: Callable[[ClusterName], Mapping[int, str]] = lambda _cluster: {}
    schedule_of: Callable[[ClusterName], RolloutSchedule] = lambda _cluster: RolloutSchedule()
    known_silent: Callable[[ClusterName], Collection[str]] = lambda _cluster: ()
    setup: SecureSetup = field(default_factory=SecureSetup)

    def process(self, line: str, who: User, channel: str | None = None, track: CollectorHook | None = None) -> Response:
        """Process a command line. Refusals are returned as responses; any exception is a bug."""
        if who.person in self.shell_only:
            rules = [replace(rule, self_confirm_routine=False) for rule in self.rules]
            return replace(self, rules=rules, shell_only=frozenset()).process(line, who, channel, track)
        try:
            resolved = self._with_node(resolve(line, self.actions, self.known_names(channel)), who, channel)
            command = parser.parse(resolved, self.actions)
        except UnresolvedNodeError as unresolved:
            return Response(line, refusal=self._node_candidates(unresolved, who, channel))
        except UserError as refused:
            return Response(
                line, refusal=refused.text, is_incomplete=isinstance(refused, parser.IncompleteCommandError)
            )
        where = self.cluster_name(command, channel)
        base = Response(line, action=command.action.name, verb=command.verb.name, cluster=where)
        if command.action.name in self.own:
            base = replace(base, logged_cluster=self._local_cluster(command, channel))
        elif where and not policy.has_any_access(who, where, self.rules):  # a reply names its `cluster`
            base = replace(base, cluster=None, logged_cluster=where)
        # The resolved line names nodes, which unauthorized users must not learn.
        if resolved != line and policy.is_authorized(who, command, where, self.rules):
            base = replace(base, line=resolved, is_resolved=True)
        try:
            response = self._dispatch(base, command, who, channel, track)
        except UserError as refused:
            return _refusal(base, refused)
        report = response.report
        if report is None:
            return response
        if where and channel and not policy.is_open_to_channel(command.action.name, where, channel, self.rules):
            response = replace(response, is_private=True)
        report = replace(report, findings=self._name_cluster_in_fixes(report.findings, where))
        return replace(response, report=self._with_buttons(report, command, where))

    def _with_buttons(self, report: Report, command: Command, cluster: ClusterName | None) -> Report:
        return add_suggestions(report, self.actions, self.rules, cluster, source=command.action.name)

    def _with_node(self, line: str, user: User, channel: str | None) -> str:
        """Add `--node` if link addresses identify it. The line is stored, so an approved request keeps its target."""
        try:
            parser.parse(line, self.actions)
        except parser.IncompleteCommandError as incomplete:
            if not link_owner.lacks_only_node(incomplete.begun):
                raise
            cluster = self._authorized_cluster(incomplete.begun, user, channel)
            try:
                return f"{line} --node {link_owner.find_owner(incomplete.begun, FactCollector(cluster.nodes))}"
            except UserError as error:
                raise UserError(self._name_cluster(error.text, cluster.name)) from error
        return line

    def _authorize(self, user: User, command: Command, cluster: ClusterName | None) -> None:
        is_change = command.verb.change is not None and command.action.name not in self.own
        is_off = self.is_read_only and is_change
        if is_off and not command.dry_run and user.standing in policy.ALLOWED_STATUSES:
            raise UserError(planner.READ_ONLY_SETUP)
        is_request = is_change and not command.dry_run and user.standing is not MembershipStatus.UNMAPPED
        if is_request and (gap := self._find_setup_gap(command, cluster)):
            policy.require_access(user, command, cluster, self.rules)
            raise UserError(gap)
        if is_off and user.standing in {MembershipStatus.OPERATOR, MembershipStatus.UNMAPPED}:
            # A trial without Slack has no operators, and a shell user holds the bot's key anyway.
            policy.authorize_as_read(user, command, cluster, self.rules)
        else:
            policy.authorize(user, command, cluster, self.rules)

    def _find_setup_gap(self, command: Command, cluster: ClusterName | None) -> Text | None:
        if policy.lacks_requesters(command, cluster, self.rules):
            return _NO_REQUESTERS.format(action=command.action.name, fix=self.setup.fix)
        return None if self.setup.has_audit_key else _NO_AUDIT_KEY.format(fix=self.setup.fix)

    def _authorized_cluster(self, command: Command, user: User, channel: str | None) -> Cluster:
        self._authorize(user, command, None)
        cluster = self.cluster_for(command.cluster, channel, user)
        self._authorize(user, command, cluster.name)
        return cluster

    def _name_cluster(self, text: Text, cluster: ClusterName | None) -> Text:
        """Complete the text's `init` commands, which need the cluster's name if there are several."""
        return for_cluster(text, cluster) if cluster and len(self.clusters) > 1 else text

    def _name_cluster_in_fixes(self, findings: Iterable[Finding], cluster: ClusterName | None) -> tuple[Finding, ...]:
        return tuple(replace(each, fix=each.fix and self._name_cluster(each.fix, cluster)) for each in findings)

    def resolve_line(self, line: str, channel: str | None) -> str:
        """Return the line as `process` reads it, or an empty line, which opens no form, if it is refused."""
        known = self.known_names(channel)
        try:
            is_phrase = has_word_as_name(line, self.actions, known) and interpret(line, self.actions, known)
            return "" if is_phrase else resolve(line, self.actions, known)
        except UserError:
            return ""

    def known_names(self, channel: str | None) -> KnownNames:
        """Return the names of the clusters and nodes, with the channel's cluster as the default."""
        hosts = {
            name: {node: cluster.hosts.get(node, "") for node in cluster.nodes.names}
            for name, cluster in self.clusters.items()
        }
        return KnownNames(hosts, self.default_cluster(channel))

    def default_cluster(self, channel: str | None) -> ClusterName | None:
        return self._find_cluster(None, channel)

    def _node_candidates(self, error: UnresolvedNodeError, user: User, channel: str | None) -> Text:
        try:
            cluster = self._authorized_cluster(error.command, user, channel)
        except UserError as refused:
            return refused.text
        text = NODE_CANDIDATES.format(problem=error.text, cluster=cluster.name, known=", ".join(cluster.nodes.names))
        if not error.command.has(Trait.TAKES_NEW_HOSTS):
            return text
        return join_texts((text, self._name_cluster(enroll_new_host(error.word), cluster.name)), ". ")

    def _dispatch(
        self, base: Response, command: Command, user: User, channel: str | None, track: CollectorHook | None
    ) -> Response:
        self._authorize(user, command, None)
        self.precheck(command)
        if handler := self.own.get(command.action.name) or self.own.get(f"{command.action.name} {command.verb.name}"):
            return self._local_response(base, command, handler(command, user, channel))
        if command.action.name == "help":
            return replace(base, report=self._help(command, user, channel))
        if field_types(command.verb.facts) == {}:
            facts = command.verb.facts()
            return replace(base, report=command.verb.report(command.args, facts, facts))
        cluster = self.cluster_for(command.cluster, channel, user)
        self._authorize(user, command, cluster.name)
        if is_rollout(command):
            command = self._pin_window(command, cluster, user)
            base = replace(base, line=pinned_line(command), is_resolved=False)
        if command.has(Trait.USES_READER_ZONE) and not command.args.zone:
            command = replace(command, args=replace(command.args, zone=self.zone_of(user)))
        collector = self._collector(cluster, command)
        if command.verb.change:
            collector.origin = RequestOrigin(user.name, command.reason, command.ticket, self.zone_of(user))
        else:  # a plan's findings go to the channel
            collector.shows_hook_output = self.may_read_logs(user, cluster.name)
        answer_from = partial(self._gather_and_respond, base, command, cluster)
        if track and command.verb.change is None:
            collector = track(collector, answer_from)
        response = with_evidence(answer_from(collector), collector, lambda line: self._may_run(line, user, cluster))
        response = replace(response, may_quote_hooks=bool(collector.quoted_hooks))
        return self._with_way_out(response, command, user, cluster, collector)

    def _help(self, command: Command, user: User, channel: str | None) -> Report:
        is_in_slack = user.standing is MembershipStatus.MEMBER
        if is_in_slack and command.args.topic is None:
            return everyday_help(self.actions)
        applied = ClusterPolicy(self.rules, command.cluster or self.default_cluster(channel))
        return help_report(self.actions, command.args.topic, applied)

    def _with_way_out(
        self, response: Response, command: Command, user: User, cluster: Cluster, collector: FactCollector
    ) -> Response:
        """Complete a read or a refusal that is about a silent or reinstalled node. No other costs a further read."""
        report = response.report
        if report is None or (command.verb.change and not response.blocked):
            return response
        if (suspects := find_suspects(command, report, collector)) and self._may_run("status", user, cluster):
            all_nodes = self._button_check(cluster, replace(collector, nodes=cluster.nodes, is_for_change=False))
            report = explain_reinstalled(command, report, suspects, all_nodes.collector)
            response = replace(response, report=report, outputs=tuple(collector.seen))
        node = find_silent_subject(command.args, report, collector)
        if node is None or not self._may_run("status", user, cluster):  # the verdict is part of `status`
            return response
        report = self._with_buttons(report, command, cluster.name)
        if cluster.bmcs is None:
            is_needless = command.has(Trait.HANDLES_SILENT_NODE) or command.has(Trait.TAKES_NEW_HOSTS)
            return response if is_needless else replace(response, report=point_to_impact(report, node))
        collector = replace(
            collector, nodes=cluster.nodes, api=cluster.api, cache=cluster.cache, cache_policy=BACKGROUND
        )
        try:
            report = add_way_out(report, node, self._button_check(cluster, collector, user))
        except UserError:
            return response
        findings = tuple(finding for finding in report.findings if not _repeats(finding, command))
        return replace(response, report=replace(report, findings=findings), outputs=tuple(collector.seen))

    def _may_run(self, line: str, user: User, cluster: Cluster) -> bool:
        try:
            self._authorize(user, parser.parse(line, self.actions), cluster.name)
        except UserError:
            return False
        return True

    def without_refused_buttons(self, report: Report, cluster_name: str, unchecked: Collection[str] = ()) -> Report:
        """Check the report's buttons, except those of the `unchecked` actions. This is too slow for every `status`."""
        cluster = self.clusters.get(ClusterName(cluster_name))
        if cluster is None:
            return report
        return self._button_check(cluster, FactCollector(cluster.nodes)).drop_refused(report, unchecked)

    def _button_check(self, cluster: Cluster, collector: FactCollector, user: User | None = None) -> ButtonCheck:
        """With a `user`, a line passes only if they can request it."""

        def parse_change(line: str) -> Command | None:
            command = parser.parse(line, self.actions)
            if user:
                self._authorize(user, command, cluster.name)
            if command.verb.change is None or command.action.name in self.own:
                return None
            if user and cluster.executor is None:
                raise UserError(READ_ONLY_CLUSTER.format(cluster=cluster.name))
            return command

        return ButtonCheck(collector, parse_change, partial(self._collector, cluster))

    def load_menu(self, spec: MenuSpec, begun: Command, cluster: ClusterName) -> Menu:
        """Read what a form offers. The caller authorizes the user. Raise `UserError` if the facts are unavailable."""
        collector = self._collector(self.clusters[cluster], begun)
        return spec.build(begun.args, collector.gather(begun.verb.facts, partial(spec.followup_reads, begun.args)))

    def check_window(self, command: Command, user: User, channel: str | None) -> None:
        """Raise `UserError` if the command is a rollout whose times would be refused."""
        if is_rollout(command):
            self._pin_window(command, self.cluster_for(command.cluster, channel, user), user)

    def _pin_window(self, command: Command, cluster: Cluster, user: User) -> Command:
        requirements = policy.requirements_for(command, cluster.name, self.rules)
        return pin_window(command, requirements, len(cluster.nodes.names), self._now_us(), self.zone_of(user))

    def _now_us(self) -> int:
        if self.now_us is None:
            raise TypeError("a processor without a clock cannot plan a rollout")
        return self.now_us()

    def _gather_and_respond(
        self, base: Response, command: Command, cluster: Cluster, collector: FactCollector
    ) -> Response:
        try:
            observation = _Observation(cluster, collector, _gather(collector, command))
            response = self._respond(base, command, observation)
            if response.report and (verdicts := collector.verdicts(observation.facts)):
                response = replace(response, report=replace(response.report, verdicts=verdicts))
        except UserError as refused:
            response = _refusal(base, refused)
        if response.report and collector.reader_errors:
            response = replace(response, report=_with_reader_errors(response.report, collector.reader_errors))
        return replace(response, outputs=tuple(collector.seen))

    def _local_response(self, base: Response, command: Command, result: Report | Text | LocalChange) -> Response:
        if isinstance(result, LocalChange):
            make_plan = partial(planner.build_plan, command, "", result.line, result.facts)
            return self._propose(base, command, result.facts, make_plan)
        return replace(base, report=result) if isinstance(result, Report) else replace(base, said=result)

    def _respond(self, base: Response, command: Command, observation: _Observation) -> Response:
        if command.verb.change is not None:
            facts = at_rest(command, observation.facts, observation.look.work)
            observation = replace(observation, facts=facts)
        if isinstance(command.verb.change, RolloutChange):
            observation = replace(observation, facts=command.verb.change.prepare(command.args, observation.facts))
        if command.verb.change is not None:
            make_plan = partial(self._build_plan, command, observation, base.line)
            return self._propose(base, command, observation.facts, make_plan, observation)
        report = command.verb.report(command.args, observation.facts, observation.facts)
        if command.has(Trait.BUTTONS_NAME_CLUSTER):
            report = _name_cluster_in_buttons(report, observation.cluster.name)
        return replace(base, report=self.mark(command, observation.cluster.name, report))

    def _propose(
        self,
        base: Response,
        command: Command,
        facts: Any,
        make_plan: PlanFactory,
        observation: _Observation | None = None,
    ) -> Response:
        cluster = observation.cluster.name if observation else None
        requirements = policy.requirements_for(command, cluster, self.rules)
        require_reason_and_ticket(requirements, command.reason, command.ticket)
        findings = self._name_cluster_in_fixes(planner.run_checks(command, facts), cluster)
        if _has_blocker(findings):
            if observation:
                findings = broken_nodes.with_causes(command, findings, observation.look.fitness)
            return replace(base, report=planner.blocked_report(command, findings), blocked=True)
        plan = make_plan(requirements, findings)
        if _has_blocker(plan.findings):
            return replace(base, report=planner.blocked_report(command, plan.findings), blocked=True)
        if cluster:
            plan = with_backup_overlap(plan, partial(self.schedule_of, cluster))
            plan = with_snapshot_conflicts(plan, partial(self.schedule_of, cluster))
        plan = self._judge_routine(plan, command, facts)
        requirements = self._plan_requirements(plan, command)
        if observation and cluster:
            plan = with_receiver_health(plan, command, facts, observation.look, partial(self.mark, command, cluster))
            plan = with_cut_evidence(plan, self.clusters[cluster].bmcs, self.clusters[cluster].load_measures)
            plan = with_rollout_effects(plan, requirements, self.schedule_of(cluster), facts, observation.look)
        if command.dry_run:
            return replace(base, report=planner.dry_run_report(plan, describe_approvers(requirements)))
        return replace(base, proposal=Proposal(plan, requirements, command.reason, command.ticket))

    def _judge_routine(self, plan: Plan, command: Command, facts: Any) -> Plan:
        """Record in the plan whether it is routine, if that decides who approves it."""
        requirements = partial(policy.requirements_for, command, _cluster_of(plan), self.rules)
        if requirements(is_routine=True) == requirements(is_routine=False):
            return plan
        return routine.with_verdict(plan, command, facts)

    def _plan_requirements(self, plan: Plan, command: Command) -> ApprovalRequirements:
        return policy.requirements_for(command, _cluster_of(plan), self.rules, is_routine=routine.is_routine(plan))

    def cluster_name(self, command: Command, channel: str | None) -> ClusterName | None:
        """Return the cluster to record in the ledger, even if the command is refused."""
        if command.action.name in self.own or field_types(command.verb.facts) == {}:
            return None
        return self._find_cluster(command.cluster, channel)

    def _local_cluster(self, command: Command, channel: str | None) -> ClusterName | None:
        """Return the cluster of a command that is answered from the bot's own data, unless it concerns all."""
        if command.cluster is None and command.has(Trait.CONCERNS_ONE_CLUSTER):
            return self.default_cluster(channel)
        return command.cluster if command.cluster in self.clusters else None

    def _build_plan(
        self,
        command: Command,
        observation: _Observation,
        line: str,
        requirements: ApprovalRequirements,
        findings: tuple[Finding, ...],
    ) -> Plan:
        """Build the plan, and add secret references, host keys from live connections and the checks of its nodes.

        Raises:
            NodeUnreachableError: A step's node cannot be reached.
        """
        cluster = observation.cluster
        if cluster.executor is None:
            raise UserError(READ_ONLY_CLUSTER.format(cluster=cluster.name))
        plan = planner.build_plan(command, cluster.name, line, observation.facts, requirements, findings)
        unfit = tuple(broken_nodes.check_steps(command, plan.steps, findings, observation.look.fitness))
        if any(finding.blocks for finding in unfit):  # the notes describe a run, and their advice needs the node too
            plan = replace(plan, findings=tuple(kept for kept in plan.findings if kept.level is not Severity.NOTE))
        plan = replace(plan, findings=(*unfit, *plan.findings))
        if is_rollout(command):
            plan = with_scope(plan, observation.facts, cluster.executor.host, self._now_us())
            return replace(plan, findings=(*check_clocks(observation.look, plan.hosts), *plan.findings))
        steps = tuple(_with_secret(step, cluster) for step in plan.steps)
        hosts = self._hosts(observation, steps)
        clocks = check_clocks(observation.look, [node for node in hosts if node not in powered_on(steps)])
        return replace(plan, steps=steps, hosts=hosts, findings=(*clocks, *plan.findings))

    def replan(self, approved: Plan, requirements: ApprovalRequirements) -> ReplanResult:
        """Gather fresh facts and plan the command again.

        Raises:
            UserError: The facts are unavailable, or only a lock or task of the bot's own run is in the way.
        """
        if not approved.cluster:
            return ReplanResult(None, approved)
        if approved.parent:
            return self._children(approved).replan(approved, requirements)
        command, cluster = self._parse(approved), self.clusters[ClusterName(approved.cluster)]
        collector = replace(self._collector(cluster, command), rechecked=approved.preconditions)
        facts = _gather(collector, command)
        result = self._plan_again(approved, requirements, command, _Observation(cluster, collector, facts))
        later_facts = at_rest(command, facts, collector.work)
        if later_facts is facts or planner.stale_reason(approved, result.plan) is None:
            return result
        later = self._plan_again(approved, requirements, command, _Observation(cluster, collector, later_facts))
        if planner.stale_reason(approved, later.plan) is None:
            raise UserError(_BEHIND_OWN_WORK)
        return later

    def _plan_again(
        self, approved: Plan, requirements: ApprovalRequirements, command: Command, observation: _Observation
    ) -> ReplanResult:
        cluster = observation.cluster
        facts = observation.facts
        findings = planner.run_checks(command, facts)
        if _has_blocker(findings):
            return ReplanResult(facts, replace(approved, findings=findings))
        plan = self._build_plan(command, observation, approved.line, requirements, findings)
        if routine.is_routine(approved):
            plan = with_backup_overlap(plan, partial(self.schedule_of, cluster.name))
            plan = with_snapshot_conflicts(plan, partial(self.schedule_of, cluster.name))
            plan = routine.with_verdict(plan, command, facts)
            plan = with_rollout_effects(plan, requirements, self.schedule_of(cluster.name), facts, observation.look)
        return ReplanResult(facts, with_approved_power_state(approved, plan))

    def plan_child(
        self, parent: Plan, parent_id: str, position: int, requirements: ApprovalRequirements
    ) -> Ready | Skip | Wait | Halt:
        """Plan a rollout's node. The caller checks with `scope_violations` that its turn has come."""
        return self._children(parent).plan(parent, parent_id, position, requirements)

    def check_soak(self, child: Plan, boot_id: str) -> Wait | Halt | None:
        """Return None if the child's node is still well. `boot_id` is the node's at the child's last step."""
        return self._children(child).check_soak(child, boot_id)

    def recheck_rollout(self, parent: Plan, requirements: ApprovalRequirements) -> Wait | Halt | None:
        """Return why a rollout would not get through all its nodes now, apart from backups and other passing work."""
        return self._children(parent).recheck(parent, requirements)

    def is_window_open_on_nodes(self, parent: Plan) -> bool:
        """Return whether the clock of every node that answers is before the end of a rollout's window."""
        return self._children(parent).is_window_open(parent)

    def _children(self, plan: Plan) -> ChildPlanner:
        def cluster() -> Cluster:
            if plan.cluster not in self.clusters:
                raise UserError(_CLUSTER_REMOVED.format(name=plan.cluster))
            return self.clusters[ClusterName(plan.cluster)]

        return ChildPlanner(
            partial(parser.parse, actions=self.actions),
            lambda command: self._collector(cluster(), command),
            lambda command, look, facts, *rest: self._build_plan(command, _Observation(cluster(), look, facts), *rest),
        )

    def final_report(self, approved: Plan, before: Any) -> Report:
        """Report on an executed plan from fresh facts. `before` is None if the earlier facts were lost.

        A plan without a cluster is executed by this call.
        """
        if not approved.cluster:
            return self.carried_out[approved.action](approved)
        if approved.action == RUN_ACTION:  # a reload during the run may have removed the command
            return report_result(approved.preconditions)
        command, cluster = self._parse(approved), self.clusters[ClusterName(approved.cluster)]
        after = _gather(self._collector(cluster, command, approved), command, is_child=bool(approved.parent))
        report = command.verb.report(command.args, after if before is None else before, after)
        if approved.parent:
            report = with_newer_packages(report, approved, after)
        return self._with_buttons(cluster.web_interface.link_result(report, approved), command, cluster.name)

    def failure_report(self, approved: Plan, before: Any, number: int) -> Report | None:
        """Describe the state left by unsuccessful step `number`; return None if the action has no such report."""
        command, cluster = self._parse(approved), self.clusters[ClusterName(approved.cluster)]
        left = planner.change_of(command).failure_report
        if left is None:
            return None
        after = _gather(self._collector(cluster, command, approved), command)
        report = left(command.args, after if before is None else before, after, number)
        report = cluster.web_interface.link_result(report, approved)
        return self._with_buttons(planner.with_last_step(report, approved, number), command, cluster.name)

    def watch_s(self, approved: Plan) -> int:
        """Return how long to check for drift after the run; 0 if the command or cluster no longer exists."""
        command = self._parse_if_valid(approved)
        return planner.change_of(command).watch_s if command else 0

    def drift_report(self, approved: Plan) -> Report | None:
        """Report if the change no longer holds, else return None. Raise `UserError` if facts are unavailable."""
        command, cluster = self._parse(approved), self.clusters[ClusterName(approved.cluster)]
        change, args = planner.change_of(command), command.args
        followups = change.watch_followup_reads or (
            lambda args, facts, _rests_on: command.verb.followup_reads(args, facts)
        )
        collector = self._collector(cluster, command, approved)
        result = change.watch(
            args, collector.gather(command.verb.facts, lambda facts: followups(args, facts, approved.preconditions))
        )
        return self._with_buttons(result, command, cluster.name) if result else None

    def reminder_key(self, approved: Plan) -> str | None:
        """Return the plan's reminder key; None if it has none, or its command or cluster no longer exists."""
        command = self._parse_if_valid(approved)
        spec = planner.change_of(command).reminder if command else None
        return spec.of(command.args) if command and spec else None

    def reminder_report(self, approved: Plan) -> Report | None:
        """Return the reminder, or None if the condition has ended. Raise `UserError` if facts are unavailable."""
        command, cluster = self._parse(approved), self.clusters[ClusterName(approved.cluster)]
        spec = planner.change_of(command).reminder
        if spec is None:
            return None
        facts = self._collector(cluster, command, approved).gather(command.verb.facts, spec.followup_reads)
        result = spec.remind(command.args, facts)
        return self._with_buttons(result, command, cluster.name) if result else None

    def current_requirements(self, approved: Plan) -> ApprovalRequirements | None:
        """Return the requirements under the current policy; None if the command or cluster no longer exists."""
        command = self._parse_if_valid(approved)
        if command is None:
            return None
        current = self._plan_requirements(approved, command)
        if command.verb.change and command.verb.change.declaration != approved.preconditions.get("declaration", ""):
            return RedeclaredRequirements(**vars(current))
        if approved.cluster and self.is_read_only:
            return ReadOnlyRequirements(**vars(current))
        if approved.cluster and self._find_setup_gap(command, _cluster_of(approved)):
            return UnsecuredRequirements(**vars(current))
        return current

    def authorize_line(self, who: User, line: str, cluster: str) -> None:
        """Raise `UserError` unless the user could type the line for the cluster, or for none if that is empty."""
        self._authorize(who, parser.parse(line, self.actions), ClusterName(cluster) if cluster else None)

    def may_read_logs(self, who: User, cluster: str) -> bool:
        """Return whether the user may use `logs` on the cluster, and so see step output."""
        try:
            policy.require_logs(who, cluster, self.rules)
        except UserError:
            return False
        return True

    def may_ask(self, who: User, approved: Plan) -> bool:
        """Return whether the current policy lets the user request the plan; True if its command or cluster is gone."""
        command = self._parse_if_valid(approved)
        return command is None or policy.is_authorized(who, command, _cluster_of(approved), self.rules)

    def channel_of(self, approved: Plan, here: str | None) -> str:
        """Choose one of the cluster's channels for the card, preferring `here`. Raise `UserError` if it has none."""
        candidates = [cluster for name, cluster in self.clusters.items() if approved.cluster in {name, ""}]
        channels = frozenset[str]().union(*(cluster.channels for cluster in candidates))
        if not channels:
            raise UserError(NO_CHANNEL.format(cluster=approved.cluster))
        return here if here is not None and here in channels else min(channels)

    def settle_s(self, approved: Plan) -> int:
        """Return how long the cluster may take to settle; 0 if the command or cluster no longer exists."""
        command = self._parse_if_valid(approved)
        if command is None:
            return 0
        change = planner.change_of(command)
        has_bmcs = approved.cluster and self.clusters[ClusterName(approved.cluster)].bmcs
        return max(change.settle_s, change.bmc_settle_s if has_bmcs else 0)

    def _parse(self, approved: Plan) -> Command:
        return parser.parse(approved.line, actions_for_line(approved, self.actions))

    def _parse_if_valid(self, approved: Plan) -> Command | None:
        """Parse the plan's command line; return None if the command or cluster no longer exists."""
        try:
            return self._parse(approved) if approved.cluster in {"", *self.clusters} else None
        except UserError:
            return None

    def _collector(self, cluster: Cluster, command: Command, approved: Plan | None = None) -> FactCollector:
        others = tuple(name for name in self.clusters if name != cluster.name)
        nodes, preconditions = command.verb.on(command.args), approved.preconditions if approved else {}
        return FactCollector(
            cluster.nodes,
            cluster.api,
            nodes,
            cluster.beside,
            others,
            approved=preconditions,
            protected=cluster.protected_guests,
            missing_secrets=frozenset({ROOT_PASSWORD}).difference(cluster.secrets),
            backup_exemptions=cluster.backup_exemptions,
            cache=cluster.cache if command.verb.change is None else None,
            outage=partial(self._outage, cluster, command),
            bmcs=cluster.bmcs,
            load_measures=cluster.load_measures,
            load_dismissals=cluster.load_dismissals,
            load_work=cluster.load_work,
            is_for_change=command.verb.change is not None,
        )

    def _outage(self, cluster: Cluster, command: Command) -> dict[str, Json]:
        request = self.outage_of(cluster.name)
        outage: dict[str, Json] = {**request.plan.preconditions, "request": request.id} if request else {}
        if cluster.bmcs and getattr(command.verb.facts, "POWERS_ON", False):
            outage[POWERED_OFF_KEY] = self.power_offs_of(cluster.name)
        return outage

    def _hosts(self, observation: _Observation, steps: Sequence[Step]) -> dict[NodeName, Host]:
        """Return the logins and host keys. `return --all` awaits nodes that are off, as their power-off saw them."""
        executor, facts = cast("StepExecutor", observation.cluster.executor), observation.facts
        outage = self.outage_of(observation.cluster.name) if getattr(facts, "AWAITS_NODES", False) else None
        awaited = (
            {node: host for node, host in outage.plan.hosts.items() if facts.is_unreachable(node)} if outage else {}
        )
        nodes = sorted({NodeName(node) for step in steps if (node := step.guard_on if step.on_bmc else step.on)})
        off = {node: cast("HostKeyStore", executor).trusted_host(node) for node in powered_on(steps) if node in nodes}
        return {node: off.get(node) or awaited.get(node) or executor.host(node) for node in nodes}

    def cluster_for(self, name: ClusterName | None, channel: str | None, user: User) -> Cluster:
        """Return the named cluster, else the channel's, else the default, else the only one.

        Raises:
            UserError: The name is unknown or the choice is ambiguous. It lists only the user's own clusters.
        """
        if chosen := self._find_cluster(name, channel):
            return self.clusters[chosen]
        candidates = self._list_candidates(channel) if name is None else self.clusters
        known = ", ".join(each for each in candidates if policy.has_any_access(user, each, self.rules))
        if self.clusters and not known:
            raise UserError(NO_ACCESS)
        raise UserError((WHICH_CLUSTER if name is None else NO_SUCH_CLUSTER).format(name=name, known=known))

    def _find_cluster(self, name: ClusterName | None, channel: str | None) -> ClusterName | None:
        if name is not None:
            return name if name in self.clusters else None
        candidates = self._list_candidates(channel)
        return candidates[0] if len(candidates) == 1 else None

    def _list_candidates(self, channel: str | None) -> list[ClusterName]:
        of_channel = [name for name, cluster in self.clusters.items() if channel in cluster.channels]
        defaults = [name for name, cluster in self.clusters.items() if cluster.is_default]
        return of_channel or defaults or list(self.clusters)


def _cluster_of(approved: Plan) -> ClusterName | None:
    return ClusterName(approved.cluster) if approved.cluster else None


def _with_secret(step: Step, cluster: Cluster) -> Step:
    """Replace the step's secret name with its configured reference, or raise `UserError` if there is none."""
    if not step.secret:
        return step
    if step.secret not in cluster.secrets:
        raise UserError(NO_SECRET.format(name=step.secret, cluster=cluster.name))
    return replace(step, secret=cluster.secrets[step.secret])


def _with_reader_errors(report: Report, errors: Mapping[NodeName, Text]) -> Report:
    """Keep a report from being OK, whether or not its action shows the reads that failed."""
    report = replace(report, findings=blame_reader(report.findings, errors))
    if report.level in {Severity.GOOD, Severity.NOTE}:
        return lead_with_cause(replace(report, level=Severity.UNKNOWN))
    return report


def _name_cluster_in_buttons(report: Report, cluster: ClusterName) -> Report:
    buttons = (replace(button, line=f"{button.line} --cluster {cluster}") for button in report.buttons)
    return replace(report, buttons=tuple(buttons))


def _repeats(finding: Finding, command: Command) -> bool:
    """Return whether a way out only points to the command that is being answered."""
    return finding.code == f"remedy.{command.verb.name}" and command.verb.change is None


def _has_blocker(findings: Sequence[Finding]) -> bool:
    return any(finding.blocks for finding in findings)


def _gather(collector: FactCollector, command: Command, *, is_child: bool = False) -> Any:
    facts = ChildFacts if is_child else command.verb.facts
    return collector.gather(facts, partial(command.verb.followup_reads, command.args))


def _refusal(base: Response, refused: UserError) -> Response:
    return replace(base, refusal=refused.text, unknown=isinstance(refused, NodeUnreachableError))


_MAX_AHEAD_US = (START_WITHIN_S - TRANSIT_MARGIN_S) * SECOND_US


@dataclass(frozen=True)
class ClockFacts:
    clocks: PerNode[Clock] = NOT_QUERIED


def check_clocks(look: FactCollector, nodes: Iterable[NodeName]) -> tuple[Finding, ...]:
    """Return a blocker for each node whose clock is so far ahead that it would reject every ticket as expired.

    An unreadable clock does not block, because the node still checks the deadline before each step.
    A clock that the command has already found to be within the limit, whatever the error, is not read again.
    """
    cleared = {node for node, clock in look.clocks.by_node.items() if clock.offset_us + clock.error_us < _MAX_AHEAD_US}
    reads = {node: Clock.ARGV for node in nodes if node not in cleared}
    facts: ClockFacts = look.gather(ClockFacts, lambda _none: {"clocks": reads})
    return tuple(_clock_finding(node, clock) for node, clock in facts.clocks.by_node.items() if _is_ahead(clock))


def _is_ahead(clock: Clock) -> bool:
    return clock.offset_us - clock.error_us >= _MAX_AHEAD_US


def _clock_finding(node: NodeName, clock: Clock) -> Finding:
    text = CLOCK_AHEAD.format(node=node, seconds=f"{clock.offset_us / SECOND_US:.0f}", limit=START_WITHIN_S)
    return blocker(text, SET_CLOCK.format(node=node))


NODE_CANDIDATES = Text("{problem}. Nodes of {cluster}: {known}")
NO_SUCH_CLUSTER = Text("Unknown cluster “{name}”. Configured clusters: {known}")
_CLUSTER_REMOVED = Text("Cluster {name} is no longer configured")
WHICH_CLUSTER = Text("Which cluster? Add --cluster with one of: {known}")
NO_CHANNEL = Text("Cluster {cluster} has no channel for approvals. Add one to its `channels` in the config.")
NO_SECRET = Text("This command needs {name} in [clusters.{cluster}]. Add it to the config.")
READ_ONLY_CLUSTER = Text("Cluster {cluster} is read-only")
_BEHIND_OWN_WORK = Text("Waiting for an earlier request to release its guests", code="request.behind-own-work")
_NO_REQUESTERS = Text(
    "“{action}” is refused until a policy names who may request it. Reads and --dry-run still work. {fix}",
    code="policy.no-requesters",
)
_NO_AUDIT_KEY = Text(
    "Changes are refused until the audit log has a key, because approvals could be forged without one. "
    "Reads and --dry-run still work. {fix}",
    code="policy.no-audit-key",
)


CLOCK_AHEAD = Text(
    "The clock of {node} is {seconds} s ahead of the bot's. Steps expire after {limit} s, so the node would "
    "reject them.",
    code="node.clock-ahead-of-bot",
)
SET_CLOCK = Text("On both {node} and the bot's host, run: chronyc tracking; systemctl restart chrony")
