"""Answer a delegate, who may learn only about their own guests."""

from collections.abc import Callable
from dataclasses import dataclass, replace

from bot.approvals.other_guests import OwnGuests
from bot.commands.cluster import Cluster
from bot.commands.delegation.access import DelegateAccess, read_own_guests
from bot.commands.delegation.guests import PooledGuest
from bot.commands.reads.gather import FactCollector
from bot.commands.result import Response
from bot.core.delegation import find_grant
from bot.core.identity import User
from bot.core.supplied_facts import VisibleGuests


@dataclass(frozen=True)
class DelegateAnswers:
    """Builds the answers to commands that only a delegation opens."""

    access: DelegateAccess

    def read_own_guests(self, user: User, cluster: Cluster) -> list[PooledGuest]:
        """Ask the cluster which guests are delegated to the user. Raise `UserError` if it does not answer."""
        grant = find_grant(user, cluster.name, self.access.delegations)
        return read_own_guests(FactCollector(cluster.nodes), grant)

    def answer(
        self, user: User, cluster: Cluster, collector: FactCollector, respond: Callable[[FactCollector], Response]
    ) -> Response:
        """Respond without the preliminary result, the evidence and the advice, which are about whole nodes."""
        guests = self.read_own_guests(user, cluster)
        collector.visible_guests = VisibleGuests(frozenset((guest.node, guest.id) for guest in guests))
        return replace(respond(collector), own_guests=OwnGuests.of(guests))

    def screen(self, response: Response, user: User) -> Response:
        """Withhold from a finished answer what a delegate may not see. Other users' answers pass unchanged."""
        return self.access.screen(response, user)
