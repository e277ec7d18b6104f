"""Decide which cluster a command is meant for, and name it where a reply would be ambiguous."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Protocol

from bot.approvals.requirements import NO_ACCESS
from bot.commands import policy
from bot.commands.syntax.known_names import KnownNames
from bot.core.action import Finding
from bot.core.delegation import Delegation, find_grant
from bot.core.i18n import Text, UserError, join_texts
from bot.core.identity import User
from bot.core.names import ClusterName, NodeName
from bot.core.wording.enrollment import for_cluster

WHICH_CLUSTER = Text("Which cluster? Add --cluster with one of: {known}")
_NO_SUCH_CLUSTER = Text("Unknown cluster “{name}”. Configured clusters: {known}")
_NO_CHANNEL = Text("Cluster {cluster} has no channel for approvals. Add one to its `channels` in the config.")
_ONLY_OWN_GUESTS = Text("You have no access to this. Your team's guests are on {clusters}. Ask an operator for more.")
_LIST_OWN_GUESTS = Text("List your guests: {suggestion}").suggest("guests --cluster {cluster}")


class _Nodes(Protocol):
    @property
    def names(self) -> Sequence[NodeName]: ...


class ConfiguredCluster(Protocol):
    """What the choice needs to know of a `bot.commands.cluster.Cluster`."""

    @property
    def name(self) -> ClusterName: ...
    @property
    def channels(self) -> frozenset[str]: ...
    @property
    def is_default(self) -> bool: ...
    @property
    def nodes(self) -> _Nodes: ...
    @property
    def hosts(self) -> Mapping[str, str]: ...


@dataclass(frozen=True)
class ClusterChooser[C: ConfiguredCluster]:
    """Chooses among the configured clusters.

    Attributes:
        preferred: The clusters of the delegate for whom it chooses. They go before a default that is not theirs.
    """

    clusters: Mapping[ClusterName, C]
    rules: Sequence[policy.Rule]
    delegations: Sequence[Delegation]
    preferred: frozenset[ClusterName]

    def find(self, name: ClusterName | None, channel: str | None) -> ClusterName | None:
        """Return the named cluster, else the channel's, else the default, else the only one."""
        if name is not None:
            return name if name in self.clusters else None
        candidates = self._list_candidates(channel)
        return candidates[0] if len(candidates) == 1 else None

    def choose(self, name: ClusterName | None, channel: str | None, user: User) -> C:
        """Return the cluster that `find` selects.

        Raises:
            UserError: The name is unknown or the choice is ambiguous. It lists only the user's own clusters.
        """
        chosen = self.find(name, channel)
        if chosen:
            return self.clusters[chosen]

        candidates = self._list_candidates(channel) if name is None else list(self.clusters)
        visible = [candidate for candidate in candidates if self.is_known_to(user, candidate)]
        if self.clusters and not visible:
            raise UserError(NO_ACCESS)
        message = WHICH_CLUSTER if name is None else _NO_SUCH_CLUSTER
        raise UserError(message.format(name=name, known=", ".join(visible)))

    def is_known_to(self, user: User, cluster: ClusterName) -> bool:
        """Return whether the user may learn the cluster's name."""
        return policy.has_any_access(user, cluster, self.rules) or bool(find_grant(user, cluster, self.delegations))

    def list_preferred(self, user: User) -> frozenset[ClusterName]:
        """Return all clusters that a delegate knows, and none for anyone else."""
        if not self._list_delegated(user):
            return frozenset()
        return frozenset(name for name in self.clusters if self.is_known_to(user, name))

    def adapt_refusal(self, refusal: Text, user: User) -> Text:
        """Point a delegate to their guests. The usual advice names the private channel, which shows every guest."""
        if refusal.code != NO_ACCESS.code:
            return refusal
        delegated = self._list_delegated(user)
        if not delegated:
            return refusal
        lines = [_ONLY_OWN_GUESTS.format(clusters=", ".join(delegated))]
        lines += [_LIST_OWN_GUESTS.format(cluster=name) for name in delegated]
        return join_texts(lines, "\n").with_code(NO_ACCESS.code)

    def _list_delegated(self, user: User) -> list[ClusterName]:
        return [name for name in self.clusters if find_grant(user, name, self.delegations)]

    def _list_candidates(self, channel: str | None) -> list[ClusterName]:
        of_channel = [name for name, cluster in self.clusters.items() if channel in cluster.channels]
        candidates = of_channel or list(self.clusters)
        preferred = [name for name in candidates if name in self.preferred]
        if preferred:
            candidates = preferred
        if of_channel:
            return candidates
        defaults = [name for name in candidates if self.clusters[name].is_default]
        return defaults or candidates

    def known_names(self, channel: str | None) -> KnownNames:
        """Return the names of the clusters and nodes, with the channel's cluster as the default."""
        hosts = {}
        for name, cluster in self.clusters.items():
            hosts[name] = {node: cluster.hosts.get(node, "") for node in cluster.nodes.names}
        return KnownNames(hosts, self.find(None, channel))

    def choose_channel(self, cluster_name: str, preferred: str | None) -> str:
        """Choose the channel for a request's card. One without a cluster may go to the channel of any.

        Raises:
            UserError: The cluster has no channel.
        """
        channels: set[str] = set()
        for name, cluster in self.clusters.items():
            if not cluster_name or name == cluster_name:
                channels |= cluster.channels
        if not channels:
            raise UserError(_NO_CHANNEL.format(cluster=cluster_name))
        if preferred is not None and preferred in channels:
            return preferred
        return min(channels)

    def name_in_text(self, text: Text, cluster: ClusterName | None) -> Text:
        """Complete the text's `init` commands, which need the cluster's name if there are several."""
        if cluster and len(self.clusters) > 1:
            return for_cluster(text, cluster)
        return text

    def name_in_fixes(self, findings: Iterable[Finding], cluster: ClusterName | None) -> tuple[Finding, ...]:
        completed = []
        for finding in findings:
            fix = self.name_in_text(finding.fix, cluster) if finding.fix else None
            completed.append(replace(finding, fix=fix))
        return tuple(completed)
