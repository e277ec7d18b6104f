"""Answer the commands that `pipeline` has admitted: gather the facts, then have the action report or plan."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial

from bot.commands import policy
from bot.commands.cluster import Cluster
from bot.commands.delegation.admission import Admission
from bot.commands.delegation.answer import DelegateAnswers
from bot.commands.delegation.guests import PooledGuest, read_guests
from bot.commands.pipeline import CommandPipeline, refuse
from bot.commands.plans.alternatives import with_alternative
from bot.commands.plans.proposer import Proposer, ReportMarker
from bot.commands.reads.collectors import CollectorFactory, Observation, gather_facts
from bot.commands.reads.gather import FactCollector
from bot.commands.replies.advisor import Advisor
from bot.commands.replies.approval_summary import ClusterPolicy
from bot.commands.replies.command_rights import CommandRights
from bot.commands.replies.everyday_help import everyday_help
from bot.commands.replies.help import help_report
from bot.commands.replies.node_problems import explain_absence, find_subject_node
from bot.commands.replies.outdated_reader import blame_reader
from bot.commands.replies.recent_evidence import with_evidence
from bot.commands.replies.suggestions import add_suggestions
from bot.commands.result import LocalChange, Response
from bot.commands.rollout.window import is_rollout, pin_window, pinned_line
from bot.commands.syntax import link_owner, parser
from bot.commands.syntax.parser import Command
from bot.commands.syntax.resolver import UnresolvedNodeError, resolve
from bot.core.action import Report
from bot.core.i18n import Text, UserError, join_texts
from bot.core.identity import MembershipStatus, User
from bot.core.names import ClusterName
from bot.core.supplied_facts import RequestOrigin
from bot.core.traits import Trait
from bot.core.wording.enrollment import enroll_new_host

Respond = Callable[[FactCollector], Response]
CollectorHook = Callable[[FactCollector, Respond], FactCollector]
"""Given a read's collector and a function that responds from any collector, return the collector to use."""
ReportCompleter = Callable[[Command, Observation, User, Report], Report]

_NODE_CANDIDATES = Text("{problem}. Nodes of {cluster}: {known}")


@dataclass(frozen=True, kw_only=True)
class CommandResponder:
    """The implementation of `pipeline.Responder`."""

    pipeline: CommandPipeline[Cluster]
    collectors: CollectorFactory
    proposer: Proposer
    delegate_answers: DelegateAnswers
    now_us: Callable[[], int]
    zone_of: Callable[[User], str]
    complete_report: ReportCompleter
    mark: ReportMarker
    track: CollectorHook | None

    def resolve(self, line: str, channel: str | None, authorize: Callable[[Command], Cluster]) -> str:
        try:
            resolved = resolve(line, self.pipeline.actions, self.pipeline.chooser.known_names(channel))
        except UnresolvedNodeError as error:
            raise UserError(self._list_node_candidates(error, authorize(error.command))) from error
        return self._with_link_owner(resolved, authorize)

    def _list_node_candidates(self, error: UnresolvedNodeError, cluster: Cluster) -> Text:
        text = _NODE_CANDIDATES.format(problem=error.text, cluster=cluster.name, known=", ".join(cluster.nodes.names))
        if not error.command.has(Trait.TAKES_NEW_HOSTS):
            return text
        advice = self.pipeline.chooser.name_in_text(enroll_new_host(error.word), cluster.name)
        return join_texts((text, advice), ". ")

    def _with_link_owner(self, line: str, authorize: Callable[[Command], Cluster]) -> str:
        """Add `--node` if link addresses identify it. The line is stored, so an approved request keeps its target."""
        try:
            parser.parse(line, self.pipeline.actions)
        except parser.IncompleteCommandError as incomplete:
            if not link_owner.lacks_only_node(incomplete.begun):
                raise
            begun = incomplete.begun
        else:
            return line

        cluster = authorize(begun)
        try:
            owner = link_owner.find_owner(begun, FactCollector(cluster.nodes))
        except UserError as error:
            raise UserError(self.pipeline.chooser.name_in_text(error.text, cluster.name)) from error
        return f"{line} --node {owner}"

    def answer_locally(self, response: Response, command: Command, result: Report | Text | LocalChange) -> Response:
        if isinstance(result, LocalChange):
            return self.proposer.propose_local(response, command, result)
        if isinstance(result, Report):
            return replace(response, report=result)
        return replace(response, message=result)

    def answer_without_facts(self, response: Response, command: Command, user: User, channel: str | None) -> Response:
        if command.action.name == "help":
            return replace(response, report=self._build_help(command, user, channel))
        no_facts = command.subcommand.facts()
        return replace(response, report=command.subcommand.report(command.args, no_facts, no_facts))

    def _build_help(self, command: Command, user: User, channel: str | None) -> Report:
        is_in_slack = user.standing is MembershipStatus.MEMBER
        if is_in_slack and command.args.topic is None:
            return everyday_help(self.pipeline.actions)
        cluster = command.cluster or self.pipeline.chooser.find(None, channel)
        return help_report(self.pipeline.actions, command.args, ClusterPolicy(self.pipeline.rules, cluster))

    def open_session(
        self, response: Response, command: Command, user: User, cluster: Cluster, *, is_limited: bool
    ) -> _Session:
        if is_rollout(command):
            command = self.pin_window(command, cluster, user)
            response = replace(response, line=pinned_line(command), is_resolved=False)
        if command.has(Trait.USES_READER_ZONE) and not command.args.zone:
            command = replace(command, args=replace(command.args, zone=self.zone_of(user)))

        collector = self.collectors.build(cluster, command)
        if command.subcommand.change or is_limited:
            collector.origin = RequestOrigin(user.name, command.reason, command.ticket, self.zone_of(user))
        else:
            # Only a read may quote a hook script: a plan's findings go to the channel.
            collector.shows_hook_output = self.pipeline.may_read_logs(user, cluster.name)
        return _Session(self, response, command, user, cluster, collector, is_limited)

    def pin_window(self, command: Command, cluster: Cluster, user: User) -> Command:
        """Resolve a rollout's times. Raise `UserError` if they are invalid, or outside the policy's hours."""
        requirements = policy.requirements_for(command, cluster.name, self.pipeline.rules)
        return pin_window(command, requirements, len(cluster.nodes.names), self.now_us(), self.zone_of(user))

    def finish(self, response: Response, command: Command, user: User, cluster: ClusterName | None) -> Response:
        if (report := response.report) is not None:
            report = replace(report, findings=self.pipeline.chooser.name_in_fixes(report.findings, cluster))
            action = command.action.name
            report = add_suggestions(report, self.pipeline.actions, self.pipeline.rules, cluster, source=action)
            response = replace(response, report=report)
        rights = CommandRights(self.pipeline, user, None, lambda _cluster: response.delegated_guests)
        return self.delegate_answers.screen(response, rights)


@dataclass(frozen=True)
class _Session:
    """The implementation of `pipeline.ClusterSession`."""

    responder: CommandResponder
    response: Response
    command: Command
    user: User
    cluster: Cluster
    collector: FactCollector
    is_limited: bool

    def read_guests(self) -> list[PooledGuest]:
        return read_guests(self.collector)

    def refuse(self, error: UserError) -> Response:
        return self._complete(partial(_with_reads, refuse(self.response, error)))

    def answer(self, admission: Admission | None) -> Response:
        return self._complete(partial(self._gather_and_respond, admission))

    def _complete(self, respond: Respond) -> Response:
        """Respond, and add the evidence and advice that the user may see."""
        collector = self.collector
        if self.is_limited:
            return self.responder.delegate_answers.answer(self.user, self.cluster, collector, respond)
        if self.responder.track and self.command.subcommand.change is None:
            collector = self.responder.track(collector, respond)

        gatekeeper = self.responder.pipeline.gatekeeper
        response = respond(collector)
        response = with_evidence(response, collector, partial(gatekeeper.may_run, self.user, cluster=self.cluster.name))
        response = replace(response, may_quote_hooks=bool(collector.quoted_hooks))
        advisor = Advisor(self.cluster, gatekeeper, self.responder.collectors)
        return advisor.complete(response, self.command, self.user, collector)

    def _gather_and_respond(self, admission: Admission | None, collector: FactCollector) -> Response:
        response = self.response
        command = admission.pin_guests(self.command) if admission else self.command
        if command != self.command:
            response = replace(response, line=pinned_line(command), is_resolved=False)
        try:
            observation = Observation(self.cluster, collector, gather_facts(collector, command))
            response = self._respond(response, command, observation, admission)
        except UserError as error:
            response = refuse(response, error)
        return _with_reads(response, collector)

    def _respond(
        self, response: Response, command: Command, observation: Observation, admission: Admission | None
    ) -> Response:
        if command.subcommand.change:
            response = self.responder.proposer.propose(response, command, self.user, observation, admission)
            if response.blocked:
                response = self._with_alternative(response, command, observation)
        else:
            response = replace(response, report=self._build_report(command, observation))
        if response.report is None:
            return response

        verdicts = observation.collector.verdicts(observation.facts)
        if verdicts:
            response = replace(response, report=replace(response.report, verdicts=verdicts))
        return response

    def _with_alternative(self, refusal: Response, command: Command, observation: Observation) -> Response:
        requirements = policy.requirements_for(command, self.cluster.name, self.responder.pipeline.rules)
        return with_alternative(refusal, command, observation, self.responder.proposer.builder, requirements)

    def _build_report(self, command: Command, observation: Observation) -> Report:
        cluster = self.cluster.name
        report = command.subcommand.report(command.args, observation.facts, observation.facts)
        if command.has(Trait.BUTTONS_NAME_CLUSTER):
            buttons = [replace(button, line=f"{button.line} --cluster {cluster}") for button in report.buttons]
            report = replace(report, buttons=tuple(buttons))
        if node := find_subject_node(command, observation, report):
            may_run_status = self.responder.pipeline.gatekeeper.may_run(self.user, "status", cluster)
            report = explain_absence(report, node, observation, may_run_status=may_run_status)
        report = self.responder.complete_report(command, observation, self.user, report)
        return self.responder.mark(command, cluster, report)


def _with_reads(response: Response, collector: FactCollector) -> Response:
    response = replace(response, outputs=tuple(collector.seen))
    return blame_reader(response, collector.reader_errors)
