"""Ask the pipeline which offered commands it would admit for one user. `services.buttons` puts the question for views."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial

from bot.commands.cluster import Cluster
from bot.commands.delegation.admission import KnownGuest
from bot.commands.pipeline import CommandPipeline
from bot.commands.syntax import parser
from bot.commands.syntax.parser import Command
from bot.core.i18n import UserError
from bot.core.identity import User
from bot.core.names import ClusterName

GuestSource = Callable[[ClusterName], Sequence[KnownGuest]]
"""Return a cluster's guests with their pools and tags. It is called only if a delegation decides."""


@dataclass(frozen=True)
class CommandRights:
    """One user's rights in one conversation, which chooses the cluster for a command that names none.

    Without `find_guests`, a delegation counts for any guest.
    """

    pipeline: CommandPipeline[Cluster]
    user: User
    channel: str | None
    find_guests: GuestSource | None

    def may_run(self, line: str, cluster: str = "") -> bool | None:
        """Return None for a line that is no command as it stands, such as one with a placeholder."""
        try:
            command = parser.parse(line, self.pipeline.actions)
        except parser.IncompleteCommandError as incomplete:  # its form asks for the rest
            return self._is_admitted(incomplete.begun, cluster, is_complete=False)
        except UserError:
            return None
        return self._is_admitted(command, cluster, is_complete=True)

    def needs_guests(self, line: str, cluster: ClusterName) -> bool:
        """Return whether only a delegation lets the user request the command, for some guests."""
        try:
            return not self.pipeline.gatekeeper.admit(self.user, parser.parse(line, self.pipeline.actions), cluster)
        except UserError:
            return False

    def _is_admitted(self, command: Command, default_cluster: str, *, is_complete: bool) -> bool:
        if default_cluster and command.cluster is None:
            command = replace(command, cluster=ClusterName(default_cluster))
        pipeline = self.pipeline.for_user(self.user)
        cluster = pipeline.chooser.find(command.cluster, self.channel)
        read_guests = partial(self.find_guests, cluster) if self.find_guests and cluster and is_complete else None
        try:
            pipeline.admit_offered(self.user, command, cluster, read_guests)
        except UserError:
            return False
        return True
