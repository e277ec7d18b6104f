"""Take a typed line to a report, a refusal or a plan.

`pipeline` decides who may ask, and `responder` answers. The processor binds both, and the stages after approval, to one
configuration.
"""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, replace
from functools import partial

from bot.commands.cluster import Cluster
from bot.commands.delegation.answer import DelegateAnswers
from bot.commands.delegation.guests import PooledGuest
from bot.commands.phrases.matcher import has_word_as_name, interpret
from bot.commands.pipeline import CommandPipeline
from bot.commands.plans.builder import PlanBuilder
from bot.commands.plans.proposer import Proposer, ReportMarker
from bot.commands.plans.replanner import Replanner
from bot.commands.plans.stored_commands import StoredCommands
from bot.commands.reads.collectors import CollectorFactory
from bot.commands.replies.advisor import Advisor
from bot.commands.replies.button_check import is_for_later, is_way_out
from bot.commands.replies.run_reporter import LocalExecutor, RunReporter
from bot.commands.request_history import RequestHistory
from bot.commands.responder import CollectorHook, CommandResponder, ReportCompleter
from bot.commands.result import Response
from bot.commands.rollout.window import is_rollout
from bot.commands.syntax.parser import Command
from bot.commands.syntax.resolver import resolve
from bot.core.action import Report
from bot.core.i18n import UserError
from bot.core.identity import User
from bot.core.menus import Menu, MenuSpec
from bot.core.names import ClusterName


@dataclass(frozen=True, kw_only=True)
class CommandProcessor(CommandPipeline[Cluster]):
    """The entry point for commands. It adds reading and planning to the pipeline, and overrides none of its decisions.

    Attributes:
        history: The bot's earlier requests.
        now_us: The clock against which a rollout's times are resolved.
        zone_of: Returns the name of the time zone in which a user's times are read.
        local_executors: The executors of the plans of `local_handlers`, which have no cluster and no steps.
        complete_report: Adds to the report of a read the stored faults that count towards its verdict.
        mark_snoozes: Adds snoozes and acknowledgements to the report of a read.
        known_guests: Returns the names of a cluster's guests by VMID, as last observed. It asks no node.
        known_silent: Returns the nodes that did not respond to a recent poll. It asks no node.
    """

    history: RequestHistory
    now_us: Callable[[], int]
    zone_of: Callable[[User], str]
    local_executors: Mapping[str, LocalExecutor]
    complete_report: ReportCompleter
    mark_snoozes: ReportMarker
    known_guests: Callable[[ClusterName], Mapping[int, str]]
    known_silent: Callable[[ClusterName], Collection[str]]

    def process(self, line: str, who: User, channel: str | None = None, track: CollectorHook | None = None) -> Response:
        """Process a command line. Refusals are returned as responses; any exception is a bug."""
        return self.run(line, who, channel, lambda processor: processor._build_responder(track))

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

    def read_own_guests(self, user: User, cluster: ClusterName) -> list[PooledGuest]:
        """Ask the cluster which guests are delegated to the user. Raise `UserError` if it does not answer."""
        return self._delegate_answers.read_own_guests(user, self.clusters[cluster])

    def check_window(self, command: Command, user: User, channel: str | None) -> None:
        """Raise `UserError` if the command is a rollout whose times would be refused."""
        if is_rollout(command):
            cluster = self.chooser.choose(command.cluster, channel, user)
            self._build_responder(None).pin_window(command, cluster, user)

    def load_menus(self, spec: MenuSpec, begun: Command, cluster: ClusterName) -> Mapping[str, Menu]:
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

    # The stages

    def _build_responder(self, track: CollectorHook | None) -> CommandResponder:
        return CommandResponder(
            pipeline=self,
            collectors=self._collectors,
            proposer=self._proposer,
            delegate_answers=self._delegate_answers,
            now_us=self.now_us,
            zone_of=self.zone_of,
            complete_report=self.complete_report,
            mark=self._mark,
            track=track,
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

    def _mark(self, command: Command, cluster: ClusterName, report: Report) -> Report:
        report = self.history.mark(command, cluster, report)
        return self.mark_snoozes(command, cluster, report)
