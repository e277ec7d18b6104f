"""Take a typed line to a report, a refusal or a plan.

`CommandProcessor.process` parses the line, checks the policy, gathers the facts and hands them to the action.
The stages have their own modules, and the processor's properties bind them to one configuration.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial

from bot.approvals.requirements import ApprovalRequirements
from bot.commands import policy
from bot.commands.cluster import Cluster
from bot.commands.cluster_choice import ClusterChooser
from bot.commands.delegation.access import DelegateAccess
from bot.commands.delegation.admission import Admission, admit_guests
from bot.commands.delegation.answer import DelegateAnswers
from bot.commands.delegation.guests import PooledGuest, read_guests
from bot.commands.gatekeeper import Gatekeeper
from bot.commands.phrases.matcher import has_word_as_name, interpret
from bot.commands.plans.builder import PlanBuilder
from bot.commands.plans.proposer import Proposer, ReportMarker
from bot.commands.plans.replanner import Replanner
from bot.commands.plans.stored_commands import StoredCommands
from bot.commands.reads.collectors import CollectorFactory, Observation, gather_facts
from bot.commands.reads.gather import FactCollector
from bot.commands.replies.advisor import Advisor
from bot.commands.replies.approval_summary import ClusterPolicy
from bot.commands.replies.button_check import is_for_later, is_way_out
from bot.commands.replies.everyday_help import everyday_help
from bot.commands.replies.help import help_report
from bot.commands.replies.outdated_reader import blame_reader
from bot.commands.replies.recent_evidence import with_evidence
from bot.commands.replies.run_reporter import LocalExecutor, RunReporter
from bot.commands.replies.suggestions import add_suggestions
from bot.commands.request_history import RequestHistory
from bot.commands.result import LocalChange, Response
from bot.commands.rollout.window import is_rollout, pin_window, pinned_line
from bot.commands.syntax import link_owner, parser
from bot.commands.syntax.parser import Command
from bot.commands.syntax.resolver import UnresolvedNodeError, resolve
from bot.core.action import Action, NodeUnreachableError, Report
from bot.core.delegation import Delegation
from bot.core.i18n import Text, UserError, join_texts
from bot.core.identity import MembershipStatus, User
from bot.core.introspect import field_types
from bot.core.menus import Menu, MenuSpec
from bot.core.names import ClusterName
from bot.core.plan import Plan
from bot.core.secure_setup import SecureSetup
from bot.core.supplied_facts import RequestOrigin
from bot.core.traits import Trait
from bot.core.wording.enrollment import enroll_new_host

LocalHandler = Callable[[Command, User, str | None], Report | Text | LocalChange]
"""Answer from the bot's own data, given the user and channel. A `Text` is the reply to an interaction."""
CollectorHook = Callable[[FactCollector, Callable[[FactCollector], Response]], FactCollector]
"""Given a read's collector and a function that responds from any collector, return the collector to use."""
ReportCompleter = Callable[[Command, Observation, User, Report], Report]

_NODE_CANDIDATES = Text("{problem}. Nodes of {cluster}: {known}")


@dataclass(frozen=True, kw_only=True)
class CommandProcessor:
    """The entry point for commands, bound to one configuration.

    Attributes:
        delegations: What teams may do to their own guests, although `rules` exclude them.
        history: The bot's earlier requests.
        setup: Whether the config has an audit key, and how to complete it.
        is_read_only: Whether every change to a cluster is refused.
        shell_only: The people without a Slack account. They cannot confirm, so none of their requests is routine.
        now_us: The clock against which a rollout's times are resolved.
        zone_of: Returns the name of the time zone in which a user's times are read.
        local_handlers: The handlers of the commands that query no node, by "ACTION" or "ACTION SUBCOMMAND".
        local_executors: The executors of those actions' plans, which have no cluster and no steps.
        complete_report: Adds to the report of a read the stored faults that count towards its verdict.
        mark_snoozes: Adds snoozes and acknowledgements to the report of a read.
        precheck: Raises `UserError` for a command that the caller does not accept, before it has any effect.
        known_guests: Returns the names of a cluster's guests by VMID, as last observed. It asks no node.
        known_silent: Returns the nodes that did not respond to a recent poll. It asks no node.
        allows_open_rules: Whether `rules` may lack `policy.DENY_BY_DEFAULT`, which opens the bot to everyone.
        preferred_clusters: Set by `for_user`.
    """

    clusters: Mapping[ClusterName, Cluster]
    actions: Mapping[str, Action]
    rules: Sequence[policy.Rule]
    delegations: Sequence[Delegation] = ()
    history: RequestHistory
    setup: SecureSetup
    is_read_only: bool
    shell_only: frozenset[str]
    now_us: Callable[[], int]
    zone_of: Callable[[User], str]
    local_handlers: Mapping[str, LocalHandler]
    local_executors: Mapping[str, LocalExecutor]
    complete_report: ReportCompleter
    mark_snoozes: ReportMarker
    precheck: Callable[[Command], None]
    known_guests: Callable[[ClusterName], Mapping[int, str]]
    known_silent: Callable[[ClusterName], Collection[str]]
    allows_open_rules: bool = False
    preferred_clusters: frozenset[ClusterName] = frozenset()

    def __post_init__(self) -> None:
        if policy.DENY_BY_DEFAULT not in self.rules and not self.allows_open_rules:
            raise ValueError("rules without DENY_BY_DEFAULT would give everyone access")

    def for_user(self, user: User) -> CommandProcessor:
        """Return the processor that chooses the cluster for this user, which differs only for a delegate."""
        preferred = self.chooser.list_preferred(user)
        return self if preferred == self.preferred_clusters else replace(self, preferred_clusters=preferred)

    # From a line to a response

    def process(self, line: str, who: User, channel: str | None = None, track: CollectorHook | None = None) -> Response:
        """Process a command line. Refusals are returned as responses; any exception is a bug."""
        if who.person in self.shell_only:
            rules = [replace(rule, self_confirm_routine=False) for rule in self.rules]
            delegations = [replace(delegation, confirm_alone=frozenset()) for delegation in self.delegations]
            unconfirmable = replace(self, rules=rules, delegations=delegations, shell_only=frozenset())
            return unconfirmable.process(line, who, channel, track)

        response = self.for_user(who)._process(line, who, channel, track)
        return replace(response, refusal=response.refusal and self.chooser.adapt_refusal(response.refusal, who))

    def _process(self, line: str, who: User, channel: str | None, track: CollectorHook | None) -> Response:
        try:
            resolved = resolve(line, self.actions, self.chooser.known_names(channel))
            resolved = self._with_link_owner(resolved, who, channel)
            command = parser.parse(resolved, self.actions)
        except UnresolvedNodeError as unresolved:
            return Response(line, refusal=self._list_node_candidates(unresolved, who, channel))
        except parser.IncompleteCommandError as incomplete:
            return Response(line, refusal=incomplete.text, is_incomplete=True)
        except UserError as refused:
            return Response(line, refusal=refused.text)

        response = self._start_response(line, resolved, command, who, channel)
        try:
            response = self._dispatch(response, command, who, channel, track)
        except UserError as refused:
            return _refuse(response, refused)
        return self._delegate_answers.screen(self._finish_response(response, command, channel), who)

    def _with_link_owner(self, line: str, user: User, channel: str | None) -> str:
        """Add `--node` if link addresses identify it. The line is stored, so an approved request keeps its target."""
        try:
            parser.parse(line, self.actions)
        except parser.IncompleteCommandError as incomplete:
            if not link_owner.lacks_only_node(incomplete.begun):
                raise
            begun = incomplete.begun
        else:
            return line

        cluster = self._choose_authorized_cluster(begun, user, channel)
        try:
            owner = link_owner.find_owner(begun, FactCollector(cluster.nodes))
        except UserError as error:
            raise UserError(self.chooser.name_in_text(error.text, cluster.name)) from error
        return f"{line} --node {owner}"

    def _list_node_candidates(self, error: UnresolvedNodeError, user: User, channel: str | None) -> Text:
        try:
            cluster = self._choose_authorized_cluster(error.command, user, channel)
        except UserError as refused:
            return refused.text
        text = _NODE_CANDIDATES.format(problem=error.text, cluster=cluster.name, known=", ".join(cluster.nodes.names))
        if not error.command.has(Trait.TAKES_NEW_HOSTS):
            return text
        advice = self.chooser.name_in_text(enroll_new_host(error.word), cluster.name)
        return join_texts((text, advice), ". ")

    def _choose_authorized_cluster(self, command: Command, user: User, channel: str | None) -> Cluster:
        self._admit(user, command, None)
        cluster = self.chooser.choose(command.cluster, channel, user)
        self._admit(user, command, cluster.name)
        return cluster

    def _admit(self, user: User, command: Command, cluster: ClusterName | None) -> None:
        if command.subcommand.change or not self.delegates.opens(user, command, cluster):
            self.gatekeeper.admit(user, command, cluster)

    def _start_response(self, line: str, resolved: str, command: Command, user: User, channel: str | None) -> Response:
        """Say what was asked. Only an authorized user learns the names of the cluster and its nodes."""
        cluster = self.cluster_name(command, channel)
        response = Response(line, action=command.action.name, subcommand=command.subcommand.name, cluster=cluster)
        if command.action.name in self.local_handlers:
            response = replace(response, logged_cluster=self._find_local_cluster(command, channel))
        elif cluster and not self.chooser.is_known_to(user, cluster):
            response = replace(response, cluster=None, logged_cluster=cluster)
        if resolved != line and self.delegates.is_authorized(user, command, cluster):
            response = replace(response, line=resolved, is_resolved=True)
        return response

    def _find_local_cluster(self, command: Command, channel: str | None) -> ClusterName | None:
        """Return the cluster of a command that is answered from the bot's own data, unless it concerns all."""
        if command.cluster is None and not command.has(Trait.CONCERNS_ONE_CLUSTER):
            return None
        return self.chooser.find(command.cluster, channel)

    def _dispatch(
        self, response: Response, command: Command, user: User, channel: str | None, track: CollectorHook | None
    ) -> Response:
        self._admit(user, command, None)
        self.precheck(command)

        handler = self._find_local_handler(command)
        if handler:
            return self._answer_locally(response, command, handler(command, user, channel))
        if command.action.name == "help":
            return replace(response, report=self._build_help(command, user, channel))
        if not _reads_facts(command):
            no_facts = command.subcommand.facts()
            return replace(response, report=command.subcommand.report(command.args, no_facts, no_facts))

        cluster = self.chooser.choose(command.cluster, channel, user)
        self._admit(user, command, cluster.name)
        if self.delegates.opens(user, command, cluster.name) and self.delegates.find_limit(user, cluster.name):
            return self._answer_delegate(response, command, user, cluster)
        return self._answer_from_cluster(response, command, user, cluster, track)

    def _find_local_handler(self, command: Command) -> LocalHandler | None:
        action = command.action.name
        return self.local_handlers.get(action) or self.local_handlers.get(f"{action} {command.subcommand.name}")

    def _answer_locally(self, response: Response, command: Command, result: Report | Text | LocalChange) -> Response:
        if isinstance(result, LocalChange):
            return self._proposer.propose_local(response, command, result)
        if isinstance(result, Report):
            return replace(response, report=result)
        return replace(response, message=result)

    def _build_help(self, command: Command, user: User, channel: str | None) -> Report:
        is_in_slack = user.standing is MembershipStatus.MEMBER
        if is_in_slack and command.args.topic is None:
            return everyday_help(self.actions)
        cluster = command.cluster or self.chooser.find(None, channel)
        return help_report(self.actions, command.args, ClusterPolicy(self.rules, cluster))

    def _answer_from_cluster(
        self, response: Response, command: Command, user: User, cluster: Cluster, track: CollectorHook | None
    ) -> Response:
        if is_rollout(command):
            command = self._pin_window(command, cluster, user)
            response = replace(response, line=pinned_line(command), is_resolved=False)
        if command.has(Trait.USES_READER_ZONE) and not command.args.zone:
            command = replace(command, args=replace(command.args, zone=self.zone_of(user)))

        respond = partial(self._gather_and_respond, response, command, user, cluster)
        collector = self._collectors.build(cluster, command)
        if command.subcommand.change:
            collector.origin = RequestOrigin(user.name, command.reason, command.ticket, self.zone_of(user))
        else:
            # Only a read may quote a hook script: a plan's findings go to the channel.
            collector.shows_hook_output = self.may_read_logs(user, cluster.name)
            if track:
                collector = track(collector, respond)

        response = respond(collector)
        response = with_evidence(response, collector, lambda line: self.gatekeeper.may_run(user, line, cluster.name))
        response = replace(response, may_quote_hooks=bool(collector.quoted_hooks))
        return self._advisor(cluster).complete(response, command, user, collector)

    def _answer_delegate(self, response: Response, command: Command, user: User, cluster: Cluster) -> Response:
        collector = self._collectors.build(cluster, command)
        collector.origin = RequestOrigin(user.name, command.reason, command.ticket, self.zone_of(user))
        respond = partial(self._gather_and_respond, response, command, user, cluster)
        return self._delegate_answers.answer(user, cluster, collector, respond)

    def _pin_window(self, command: Command, cluster: Cluster, user: User) -> Command:
        requirements = policy.requirements_for(command, cluster.name, self.rules)
        return pin_window(command, requirements, len(cluster.nodes.names), self.now_us(), self.zone_of(user))

    def _gather_and_respond(
        self, response: Response, command: Command, user: User, cluster: Cluster, collector: FactCollector
    ) -> Response:
        try:
            admission = self._admit_guests(user, command, cluster.name, collector)
            if admission and (pinned := admission.pin_guests(command)) != command:
                command = pinned
                response = replace(response, line=pinned_line(command), is_resolved=False)
            observation = Observation(cluster, collector, gather_facts(collector, command))
            response = self._respond(response, command, user, observation, admission)
        except UserError as refused:
            response = _refuse(response, refused)
        response = replace(response, outputs=tuple(collector.seen))
        return blame_reader(response, collector.reader_errors)

    def _admit_guests(
        self, user: User, command: Command, cluster: ClusterName, collector: FactCollector
    ) -> Admission | None:
        """Return the delegation that covers the command. Raise `UserError` if there is none, and the user needs one."""
        if not self.gatekeeper.is_delegated(user, command, cluster):
            return None
        is_optional = self.gatekeeper.admit(user, command, cluster)
        try:
            guests = read_guests(collector)
            return admit_guests(user, command, cluster, guests, self.delegations, is_optional=is_optional)
        except UserError:
            if is_optional:
                return None
            raise

    def _respond(
        self, response: Response, command: Command, user: User, observation: Observation, admission: Admission | None
    ) -> Response:
        if command.subcommand.change:
            response = self._proposer.propose(response, command, observation, admission)
        else:
            response = replace(response, report=self._build_report(command, user, observation))
        if response.report is None:
            return response

        verdicts = observation.collector.verdicts(observation.facts)
        if verdicts:
            response = replace(response, report=replace(response.report, verdicts=verdicts))
        return response

    def _build_report(self, command: Command, user: User, observation: Observation) -> Report:
        cluster = observation.cluster.name
        report = command.subcommand.report(command.args, observation.facts, observation.facts)
        if command.has(Trait.BUTTONS_NAME_CLUSTER):
            buttons = [replace(button, line=f"{button.line} --cluster {cluster}") for button in report.buttons]
            report = replace(report, buttons=tuple(buttons))
        report = self.complete_report(command, observation, user, report)
        return self._mark(command, cluster, report)

    def _mark(self, command: Command, cluster: ClusterName, report: Report) -> Report:
        report = self.history.mark(command, cluster, report)
        return self.mark_snoozes(command, cluster, report)

    def _finish_response(self, response: Response, command: Command, channel: str | None) -> Response:
        """Add a report's buttons, and keep it out of a channel that has no access to the cluster."""
        report = response.report
        if report is None:
            return response
        action = command.action.name
        cluster = self.cluster_name(command, channel)
        if cluster and channel and not policy.is_open_to_channel(action, cluster, channel, self.rules):
            response = replace(response, is_private=True)
        report = replace(report, findings=self.chooser.name_in_fixes(report.findings, cluster))
        return replace(response, report=add_suggestions(report, self.actions, self.rules, cluster, source=action))

    # For forms, phrases and buttons, which use single stages

    def resolve_line(self, line: str, channel: str | None) -> str:
        """Return the line as `process` reads it, or an empty line, which opens no form, if it is refused."""
        known = self.chooser.known_names(channel)
        try:
            if has_word_as_name(line, self.actions, known) and interpret(line, self.actions, known):
                return ""  # it is a phrase
            return resolve(line, self.actions, known)
        except UserError:
            return ""

    def cluster_name(self, command: Command, channel: str | None) -> ClusterName | None:
        """Return the cluster to record in the ledger, even if the command is refused."""
        if command.action.name in self.local_handlers or not _reads_facts(command):
            return None
        return self.chooser.find(command.cluster, channel)

    def authorize_line(self, who: User, line: str, cluster: str) -> None:
        """Raise `UserError` unless the user could type the line for the cluster, or for none if that is empty."""
        command = parser.parse(line, self.actions)
        self.gatekeeper.authorize(who, command, ClusterName(cluster) if cluster else None)

    def may_read_logs(self, who: User, cluster: str) -> bool:
        """Return whether the user may use `logs` on the cluster, and so see step output."""
        try:
            policy.require_logs(who, cluster, self.rules)
        except UserError:
            return False
        return True

    def read_own_guests(self, user: User, cluster: ClusterName) -> list[PooledGuest]:
        """Ask the cluster which guests are delegated to the user. Raise `UserError` if it does not answer."""
        return self._delegate_answers.read_own_guests(user, self.clusters[cluster])

    def check_window(self, command: Command, user: User, channel: str | None) -> None:
        """Raise `UserError` if the command is a rollout whose times would be refused."""
        if is_rollout(command):
            self._pin_window(command, self.chooser.choose(command.cluster, channel, user), user)

    def load_menu(self, spec: MenuSpec, begun: Command, cluster: ClusterName) -> Menu:
        """Read what a form offers. The caller authorizes the user. Raise `UserError` if the facts are unavailable."""
        collector = self._collectors.build(self.clusters[cluster], begun)
        facts = collector.gather(begun.subcommand.facts, partial(spec.followup_reads, begun.args))
        return spec.build(begun.args, facts)

    def without_refused_buttons(self, report: Report, cluster_name: str) -> Report:
        """Check the report's buttons. This is too slow for every read."""
        cluster = self.clusters.get(ClusterName(cluster_name))
        if cluster is None:
            return report
        return self._advisor(cluster).without_refused_buttons(report, lambda _line: False)

    def without_refused_summary_buttons(self, report: Report, cluster_name: str) -> Report:
        """Check a summary's buttons, except the way out of an outage, whose slow checks would delay the news of it."""
        cluster = self.clusters.get(ClusterName(cluster_name))
        if cluster is None:
            return report
        is_trusted = partial(is_way_out, silent_nodes=report.verdicts.keys())
        return self._advisor(cluster).without_refused_buttons(report, is_trusted)

    def without_refused_result_buttons(self, report: Report, cluster_name: str, request_id: str) -> Report:
        """Check the buttons of a run's result. They are pressed after its end, which may not be stored yet."""
        cluster = self.clusters.get(ClusterName(cluster_name))
        if cluster is None:
            return report
        load_work = cluster.load_work
        afterwards = replace(cluster, load_work=lambda read_us: load_work(read_us).after_end_of(request_id))
        return self._advisor(afterwards).without_refused_buttons(report, is_for_later)

    # The current policy for a stored plan

    def current_requirements(self, approved: Plan) -> ApprovalRequirements | None:
        """Return the requirements under the current policy; None if the command or cluster no longer exists."""
        command = self._stored_commands.parse_if_valid(approved)
        if command is None:
            return None
        return self.gatekeeper.current_requirements(approved, command)

    def may_ask(self, who: User, approved: Plan) -> bool:
        """Return whether the current policy lets the user request the plan; True if its command or cluster is gone."""
        command = self._stored_commands.parse_if_valid(approved)
        if command is None:
            return True
        return self.gatekeeper.may_ask(who, command, approved)

    # The stages

    @property
    def chooser(self) -> ClusterChooser:
        return ClusterChooser(self.clusters, self.rules, self.delegations, self.preferred_clusters)

    @property
    def delegates(self) -> DelegateAccess:
        return DelegateAccess(self.actions, self.rules, self.delegations)

    @property
    def gatekeeper(self) -> Gatekeeper:
        return Gatekeeper(
            self.actions, self.rules, self.delegations, self.local_handlers.keys(), self.is_read_only, self.setup
        )

    @property
    def replanner(self) -> Replanner:
        return Replanner(self._stored_commands, self._collectors, PlanBuilder(self.history, self.now_us))

    @property
    def reporter(self) -> RunReporter:
        return RunReporter(self._stored_commands, self._collectors, self.rules, self.local_executors)

    @property
    def _delegate_answers(self) -> DelegateAnswers:
        return DelegateAnswers(self.delegates)

    @property
    def _proposer(self) -> Proposer:
        return Proposer(self.rules, self.delegations, self.chooser, PlanBuilder(self.history, self.now_us), self._mark)

    @property
    def _collectors(self) -> CollectorFactory:
        return CollectorFactory(self.clusters.keys(), self.history)

    @property
    def _stored_commands(self) -> StoredCommands:
        return StoredCommands(self.actions, self.clusters)

    def _advisor(self, cluster: Cluster) -> Advisor:
        return Advisor(cluster, self.gatekeeper, self._collectors)


def _reads_facts(command: Command) -> bool:
    return bool(field_types(command.subcommand.facts))


def _refuse(response: Response, refused: UserError) -> Response:
    return replace(response, refusal=refused.text, unknown=isinstance(refused, NodeUnreachableError))
