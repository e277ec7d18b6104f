"""Get from a stored plan back to its command and cluster, either of which may have left the configuration."""

from collections.abc import Mapping
from dataclasses import dataclass

from bot.commands.cluster import Cluster
from bot.commands.pipeline import parse_stored
from bot.commands.syntax import parser
from bot.commands.syntax.parser import Command
from bot.core.action import Action
from bot.core.legacy.plans import actions_for_line
from bot.core.names import ClusterName
from bot.core.plan import Plan


@dataclass(frozen=True)
class StoredCommands:
    """Reads stored plans under the current configuration."""

    actions: Mapping[str, Action]
    clusters: Mapping[ClusterName, Cluster]

    def parse(self, plan: Plan) -> Command:
        """Parse the plan's command line. Raise `UserError` if the command no longer exists."""
        return parser.parse(plan.line, actions_for_line(plan, self.actions))

    def parse_if_valid(self, plan: Plan) -> Command | None:
        """Parse the plan's command line, or return None if the command or cluster no longer exists."""
        return parse_stored(plan, self.actions, self.clusters)

    def cluster_of(self, plan: Plan) -> Cluster:
        return self.clusters[ClusterName(plan.cluster)]
