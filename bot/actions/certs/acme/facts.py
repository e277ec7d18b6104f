"""What everything about ACME looks at: beside the certificates, the accounts, the plugins, and each node's names."""

from __future__ import annotations

from dataclasses import dataclass

from bot.actions.certs.facts import Facts as OfCertificates
from bot.cluster.certs.acme import AcmeAccounts, AcmePlugins, NodeAcme
from bot.core.action import Json, PerNode
from bot.core.names import NodeName


@dataclass(frozen=True, kw_only=True)
class Facts(OfCertificates):
    accounts: PerNode[AcmeAccounts]
    plugins: PerNode[AcmePlugins]
    acme: PerNode[NodeAcme]

    @property
    def account_names(self) -> frozenset[str]:
        """By all that answer: all see the same /etc/pve, or the rest refuses."""
        return frozenset(name for found in self.accounts.by_node.values() for name in found.names)

    @property
    def api_of(self) -> dict[str, str]:
        return {name: api for found in self.plugins.by_node.values() for name, api in found.api_of.items()}

    @property
    def executor(self) -> NodeName:
        """On which something is done that is the whole cluster's: a member that answers. `check` refuses if none does."""
        return min((node for node in self.queried_members if node in self.identity.by_node), default=self.nodes[0])


def acme_preconditions(node: NodeName, facts: Facts, **more: Json) -> dict[str, Json]:
    return {
        "cluster": facts.identity.by_node[node].cluster,
        "config_version": facts.version(node),
        "node": node,
        "accounts": [*sorted(facts.account_names)],
        "plugins": [*sorted(facts.api_of)],
        **more,
    }
