"""Sharing of a private report with the channel in which it was requested."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from bot.approvals.messages import InboundCommand, OutboundMessage
from bot.commands import policy
from bot.commands.phrases.other_clusters import points_elsewhere
from bot.commands.processor import CommandProcessor
from bot.commands.result import Response
from bot.commands.syntax import parser
from bot.core.action import Risk
from bot.core.i18n import Text, UserError
from bot.core.identity import User
from bot.core.names import ClusterName
from bot.core.times.parsing import format_timestamp
from bot.services.overview.action import NAME as OVERVIEW


def is_shareable(answer: Response) -> bool:
    """Return whether the response is a private report read from a cluster. The bot's own records have no cluster."""
    if answer.is_private or answer.may_quote_hooks or points_elsewhere(answer) or "logs" in answer.includes:
        return False
    key = (answer.action or "", answer.subcommand or "")
    is_read = policy.RISKS.get(key) is Risk.READ and key not in policy.PRIVATE_READS
    is_of_clusters = bool(answer.cluster) or answer.action == OVERVIEW
    return is_read and is_of_clusters and answer.report is not None and not answer.report.is_public


@dataclass(frozen=True)
class ReportSharing:
    """Decides whether a user may share a report that they were sent.

    Attributes:
        find: Returns the copy that was stored with the reply, by its ID.
        require_internal: Raises `UserError` if a channel is shared with another organization.
        render_overview: Renders an `overview` command for a user and a channel, or raises `UserError`.
    """

    workflow: CommandProcessor
    find: Callable[[str], Mapping[str, Any] | None]
    require_internal: Callable[[str], None]
    render_overview: Callable[[str, User, str], Sequence[OutboundMessage]] | None = None

    def share(self, asked: InboundCommand, who: User) -> Response:
        """Return the stored report for posting, or a refusal. The nodes are not read again."""
        copy = self.find(asked.shares)
        if copy is None or (copy["user"], copy["channel"]) != (asked.account.user, asked.channel):
            return Response(asked.line, refusal=EXPIRED)
        subject = {"action": copy["action"], "subcommand": copy["verb"], "cluster": copy["cluster"]}
        messages = copy["messages"]
        moment = copy["moment"]
        try:
            if copy["action"] == OVERVIEW and not copy["cluster"]:
                subject["logged_cluster"] = parser.parse(copy["line"], self.workflow.actions).cluster
                messages = self._narrow_overview(who, copy["line"], copy["channel"])
                moment = format_timestamp(asked.at_us)
            else:
                for line in (copy["line"], *copy.get("includes", ())):
                    self._authorize(who, line, ClusterName(copy["cluster"]), copy["channel"])
        except UserError as refused:
            return Response(asked.line, refusal=refused.text, **subject)
        attribution = SHARED_BY.format(name=who.name, moment=moment)
        return Response(asked.line, message=attribution, shared=tuple(messages), **subject)

    def _narrow_overview(self, who: User, line: str, channel: str) -> list[Mapping[str, Any]]:
        """Render it again, because the user's copy also shows the clusters of other channels."""
        if self.render_overview is None:
            raise UserError(EXPIRED)
        self.require_internal(channel)
        return [message.payload for message in self.render_overview(line, who, channel)]

    def _authorize(self, who: User, line: str, name: ClusterName, channel: str) -> None:
        """Apply today's policy. What only some groups may read goes only to the cluster's own channels."""
        rules, cluster = self.workflow.rules, self.workflow.chooser.choose(name, None, who)
        command = parser.parse(line, self.workflow.actions)
        policy.authorize(who, command, name, rules)
        groups = policy.requester_groups(command.action.name, command.subcommand.name, name, rules)
        if groups and channel not in cluster.channels:
            raise UserError(RESTRICTED.format(groups=", ".join(sorted(groups)), cluster=name))
        if not policy.is_open_to_channel(command.action.name, name, channel, rules):
            raise UserError(_PRIVATE_CLUSTER.format(cluster=name))
        self.require_internal(channel)


SHARED_BY = Text("Shared by {name} · report of {moment}")
EXPIRED = Text("This report is no longer stored. Run the command again, then share the new report.")
RESTRICTED = Text("This report is restricted to {groups}, so it can be shared only in the channels of {cluster}.")
_PRIVATE_CLUSTER = Text("{cluster} is private, so its reports can be shared only in its own channels.")
