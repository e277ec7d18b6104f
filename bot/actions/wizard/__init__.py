"""`/pve-cluster wizard`: list the hosts and networks available for a new cluster.

The Slack adapter turns this report into a form that ends in a `build` command.
"""

from __future__ import annotations

from dataclasses import dataclass

from bot.actions.wizard.networks import DEFAULT_LINK_COUNT, SharedNetwork, shared_networks
from bot.cluster.host.addresses import Addresses
from bot.cluster.host.identity import Identity
from bot.cluster.host.resolver import OwnName
from bot.cluster.parsing.results import no_answer_finding
from bot.cluster.pve.members import Members
from bot.core.action import Action, Json, NoArgs, PerNode, Report, Severity, Subcommand, Table
from bot.core.i18n import Text

HOSTS, NETWORKS, UNREACHABLE = "hosts", "networks", "silent"


@dataclass(frozen=True)
class Facts:
    identity: PerNode[Identity]
    members: PerNode[Members]
    addresses: PerNode[Addresses]
    own_name: PerNode[OwnName]


def report(_args: NoArgs, facts: Facts, _after: Facts) -> Report:
    """List the shared networks. The report's `data` holds the choices for the form."""
    found = shared_networks(facts.addresses, facts.own_name)
    unreachable = tuple(no_answer_finding(node, reason) for node, reason in sorted(facts.identity.silent.items()))
    data: dict[str, Json] = {HOSTS: _host_clusters(facts), NETWORKS: [_network_data(each) for each in found]}
    data[UNREACHABLE] = [*sorted(facts.identity.silent)]
    if not found:
        level = Severity.BAD if facts.addresses.by_node else Severity.UNKNOWN
        return Report(
            level, NO_NETWORK if facts.addresses.by_node else NO_NODE_ANSWERED, findings=unreachable, data=data
        )
    return Report(
        Severity.NOTE,
        OPENS,
        findings=unreachable,
        tables=(_table(found),),
        next=(_build_command(found[:DEFAULT_LINK_COUNT]),),
        data=data,
    )


def _host_clusters(facts: Facts) -> dict[str, Json]:
    """Map each reachable host to its cluster's name, or to "" if it is standalone."""
    lists = facts.members.by_node
    return {node: lists[node].cluster if node in lists else own.cluster for node, own in facts.identity.by_node.items()}


def _network_data(each: SharedNetwork) -> dict[str, Json]:
    return {
        "network": str(each.network),
        "is_management": each.is_management,
        "addresses": {str(node): ip for node, ip in each.addresses.items()},
        "interfaces": {str(node): name for node, name in each.interfaces.items()},
    }


def _table(found: tuple[SharedNetwork, ...]) -> Table:
    rows = tuple(
        (str(each.network), MANAGEMENT if each.is_management else DEDICATED, _format_addresses(each)) for each in found
    )
    return Table((NETWORK, KIND, ADDRESSES), rows)


def _format_addresses(each: SharedNetwork) -> str:
    return ", ".join(f"{node} {ip} ({each.interfaces.get(node, '?')})" for node, ip in each.addresses.items())


def _build_command(best: tuple[SharedNetwork, ...]) -> Text:
    """Suggest a `build` command for the hosts that have an address in all the given networks."""
    hosts = [node for node in best[0].addresses if all(node in each.addresses for each in best)]
    arguments = " ".join(f"{node}={','.join(each.addresses[node] for each in best)}" for node in hosts)
    return BUILD_COMMAND.format(hosts=arguments)


OPENS = Text(
    en="Slack opens a form that leads to a new cluster. Elsewhere, build does the same",
    fr="Slack ouvre un formulaire qui mène à un nouveau cluster. Ailleurs, build fait de même",
)
NO_NETWORK = Text(
    en="The hosts that answer have no network in common, so no cluster can be made of them",
    fr="Les hôtes qui répondent n'ont aucun réseau en commun : on ne peut pas en faire un cluster",
)
NO_NODE_ANSWERED = Text(
    en="No host says which addresses it has, so nobody can say what a cluster could be made of",
    fr="Aucun hôte ne dit quelles adresses il a : on ne peut pas dire de quoi faire un cluster",
)
BUILD_COMMAND = Text(en="/pve-cluster build NAME {hosts}", fr="/pve-cluster build NOM {hosts}")
NETWORK = Text(en="Network", fr="Réseau")
KIND = Text(en="Used for", fr="Sert à")
ADDRESSES = Text(en="Addresses", fr="Adresses")
MANAGEMENT = Text(en="management", fr="la gestion")
DEDICATED = Text(en="free for corosync", fr="libre pour corosync")
SUMMARY = Text(en="Lead through a new cluster, step by step", fr="Guider pas à pas vers un nouveau cluster")
ACTION = Action(
    name="wizard",
    summary=SUMMARY,
    verbs=(Subcommand(name="wizard", summary=SUMMARY, args=NoArgs, facts=Facts, report=report),),
    help=Text(
        en="Opens a form: which hosts, over which networks, what stands in the way and how to mend it, and in the end the `build` line "
        "that asks for approval. What you chose is kept: typed again, it goes on where you were, also after a failure.",
        fr="Ouvre un formulaire : quels hôtes, par quels réseaux, ce qui gêne et comment y remédier, et à la fin la ligne `build` "
        "qui demande l'approbation. Vos choix sont gardés : retapé, il reprend où vous en étiez, aussi après un échec.",
    ),
)
