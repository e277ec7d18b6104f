"""Complete a reply about a silent or reinstalled node with its cause and with commands that will work."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial

from bot.commands.cluster import Cluster
from bot.commands.gatekeeper import Gatekeeper
from bot.commands.reads.collectors import CollectorFactory
from bot.commands.reads.followups import BACKGROUND
from bot.commands.reads.gather import FactCollector
from bot.commands.replies.button_check import ButtonCheck
from bot.commands.replies.powered_off import restate_reply
from bot.commands.replies.reinstalled_nodes import explain_reinstalled, find_suspects
from bot.commands.replies.suggestions import add_suggestions
from bot.commands.replies.way_out import add_way_out, find_silent_subject, point_to_impact
from bot.commands.result import Response
from bot.commands.syntax import parser
from bot.commands.syntax.parser import Command
from bot.core.action import NodeUnreachableError, Report
from bot.core.i18n import UserError
from bot.core.identity import User
from bot.core.traits import Trait


@dataclass(frozen=True)
class Advisor:
    """Advises on one cluster. It tries the commands that it offers, which costs further reads."""

    cluster: Cluster
    gatekeeper: Gatekeeper
    collectors: CollectorFactory

    def complete(self, response: Response, command: Command, user: User, collector: FactCollector) -> Response:
        """Complete a read or a refusal. One that is about no silent or reinstalled node costs no read."""
        report = response.report
        is_dry_run = command.subcommand.change is not None and not response.blocked
        if report is None or is_dry_run:
            return response

        suspects = find_suspects(command, report, collector)
        if suspects and self._may_see_verdicts(user):
            all_nodes = replace(collector, nodes=self.cluster.nodes, is_for_change=False)
            report = explain_reinstalled(command, report, suspects, self._button_check(all_nodes, None).collector)
            response = replace(response, report=report, outputs=tuple(collector.seen))
        response = self._with_way_out(response, report, command, user, collector)
        if response.report and response.report.verdicts and self._may_see_verdicts(user):
            response = replace(response, report=restate_reply(response.report, collector))
        return response

    def without_refused_buttons(self, report: Report, is_trusted: Callable[[str], bool]) -> Report:
        """Drop the untrusted buttons that would be refused. A node that the report found silent is not asked again."""
        collector = self.cluster.passive_collector()
        for node, verdict in report.verdicts.items():
            if verdict.ssh_error:
                collector.read_errors[node] = NodeUnreachableError(verdict.ssh_error)
        return self._button_check(collector, None).drop_refused(report, is_trusted)

    def _with_way_out(
        self, response: Response, report: Report, command: Command, user: User, collector: FactCollector
    ) -> Response:
        node = find_silent_subject(command.args, report, collector)
        if node is None or not self._may_see_verdicts(user):
            return response

        cluster = self.cluster
        gatekeeper = self.gatekeeper
        report = add_suggestions(report, gatekeeper.actions, gatekeeper.rules, cluster.name, source=command.action.name)
        if cluster.bmcs is None:
            if command.has(Trait.HANDLES_SILENT_NODE) or command.has(Trait.TAKES_NEW_HOSTS):
                return response
            return replace(response, report=point_to_impact(report, node))

        collector = replace(
            collector, nodes=cluster.nodes, api=cluster.api, cache=cluster.cache, cache_policy=BACKGROUND
        )
        try:
            report = add_way_out(report, node, self._button_check(collector, user))
        except UserError:
            return response  # the reply is still right without it
        return replace(response, report=_without_self_reference(report, command), outputs=tuple(collector.seen))

    def _may_see_verdicts(self, user: User) -> bool:
        """Return whether the user may run `status`, of which a node's verdict is a part."""
        return self.gatekeeper.may_run(user, "status", self.cluster.name)

    def _button_check(self, collector: FactCollector, user: User | None) -> ButtonCheck:
        """With a `user`, a line passes only if they can request it."""

        def parse_change(line: str) -> Command | None:
            command = parser.parse(line, self.gatekeeper.actions)
            if user:
                self.gatekeeper.authorize(user, command, self.cluster.name)
            if not self.gatekeeper.changes_cluster(command):
                return None
            if user:
                self.cluster.require_executor()
            return command

        return ButtonCheck(collector, parse_change, partial(self.collectors.build, self.cluster))


def _without_self_reference(report: Report, command: Command) -> Report:
    """Drop a way out that only points to the read that is being answered."""
    if command.subcommand.change is not None:
        return report
    own_code = f"remedy.{command.subcommand.name}"
    return replace(report, findings=tuple(finding for finding in report.findings if finding.code != own_code))
