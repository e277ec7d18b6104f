"""`/pve-cluster wizard`: list the hosts and networks available for a new cluster.

The Slack adapter turns this report into a form that ends in a `build` command.
"""

from dataclasses import dataclass

from bot.actions.wizard.networks import DEFAULT_LINK_COUNT, SharedNetwork, shared_networks
from bot.cluster.host.identity import Identity
from bot.cluster.host.network.addresses import Addresses
from bot.cluster.host.network.resolver import OwnName
from bot.cluster.parsing.results import no_answer_finding
from bot.cluster.pve.members import Members
from bot.core.action import Action, Finding, Json, NoArgs, PerNode, Report, Severity, Subcommand, Table
from bot.core.i18n import Text
from bot.core.traits import Trait
from bot.core.wording.enrollment import ONE_HOST, RUN_INIT

HOSTS, NETWORKS, UNREACHABLE = "hosts", "networks", "silent"
IS_COMPLETE = "is_complete"


@dataclass(frozen=True)
class Facts:
    identity: PerNode[Identity]
    members: PerNode[Members]
    addresses: PerNode[Addresses]
    own_name: PerNode[OwnName]


def report(_args: NoArgs, facts: Facts, _after: Facts) -> Report:
    """List the shared networks. The report's `data` holds the choices for the form."""
    networks = shared_networks(facts.addresses, facts.own_name)
    unreachable = tuple(no_answer_finding(node, reason) for node, reason in sorted(facts.identity.errors.items()))
    data: dict[str, Json] = {HOSTS: _host_clusters(facts), NETWORKS: [_network_data(each) for each in networks]}
    data[UNREACHABLE] = [*sorted(facts.identity.errors)]
    cluster = _find_complete_cluster(facts)
    data[IS_COMPLETE] = bool(cluster)
    if cluster:
        return Report(
            Severity.NOTE, _COMPLETE.format(cluster=cluster), findings=unreachable, next=(RUN_INIT,), data=data
        )
    if not networks:
        level = Severity.BAD if facts.addresses.by_node else Severity.UNKNOWN
        return Report(
            level, NO_NETWORK if facts.addresses.by_node else NO_NODE_ANSWERED, findings=unreachable, data=data
        )
    return Report(
        Severity.NOTE,
        OPENS,
        findings=(*unreachable, *_warn_one_host(facts)),
        tables=(_table(networks),),
        next=(_build_command(networks[:DEFAULT_LINK_COUNT]),),
        data=data,
    )


def _find_complete_cluster(facts: Facts) -> str:
    """Return the name of the cluster that every enrolled host belongs to, if there is one with several nodes."""
    hosts = {*facts.identity.by_node, *facts.identity.errors}
    names = {members.cluster for members in facts.members.by_node.values()}
    if len(names) != 1 or len(hosts) == 1:
        return ""
    is_complete = all(hosts.issubset(members.nodes) for members in facts.members.by_node.values())
    return names.pop() if is_complete else ""


def _warn_one_host(facts: Facts) -> tuple[Finding, ...]:
    hosts = [*facts.identity.by_node, *facts.identity.errors]
    return (Finding(Severity.WARNING, ONE_HOST.format(host=hosts[0]), RUN_INIT),) if len(hosts) == 1 else ()


def _host_clusters(facts: Facts) -> dict[str, Json]:
    """Map each reachable host to its cluster's name, or to "" if it is standalone."""
    lists = facts.members.by_node
    return {
        node: lists[node].cluster if node in lists else identity.cluster
        for node, identity in facts.identity.by_node.items()
    }


def _network_data(each: SharedNetwork) -> dict[str, Json]:
    return {
        "network": str(each.network),
        "is_management": each.is_management,
        "addresses": {str(node): ip for node, ip in each.addresses.items()},
        "interfaces": {str(node): name for node, name in each.interfaces.items()},
    }


def _table(networks: tuple[SharedNetwork, ...]) -> Table:
    rows = tuple(
        (str(each.network), MANAGEMENT if each.is_management else DEDICATED, _format_addresses(each))
        for each in networks
    )
    return Table((NETWORK, KIND, ADDRESSES), rows)


def _format_addresses(each: SharedNetwork) -> str:
    return ", ".join(f"{node} {ip} ({each.interfaces.get(node, '?')})" for node, ip in each.addresses.items())


def _build_command(best: tuple[SharedNetwork, ...]) -> Text:
    """Suggest a `build` command for the hosts that have an address in all the given networks."""
    hosts = [node for node in best[0].addresses if all(node in each.addresses for each in best)]
    arguments = " ".join(f"{node}={','.join(each.addresses[node] for each in best)}" for node in hosts)
    return BUILD_COMMAND.format(hosts=arguments)


OPENS = Text("The wizard opens a form in Slack. Elsewhere, use `build`")
_COMPLETE = Text("Every enrolled host is already a member of {cluster}. To add a node, enroll it first")
NO_NETWORK = Text("Cannot build a cluster: the reachable hosts have no network in common")
NO_NODE_ANSWERED = Text("No host reported its network addresses")
BUILD_COMMAND = Text("/pve-cluster build NAME {hosts}")
NETWORK = Text("Network")
KIND = Text("Used for")
ADDRESSES = Text("Addresses")
MANAGEMENT = Text("management", context="within a sentence")
DEDICATED = Text("free for corosync")
SUMMARY = Text("Set up a new cluster step by step")
ACTION = Action(
    name="wizard",
    group="membership",
    summary=SUMMARY,
    subcommands=(
        Subcommand(
            name="wizard",
            summary=SUMMARY,
            examples=("wizard", "wizard --cluster pve-new"),
            traits=Trait.OPENS_FORM,
            args=NoArgs,
            facts=Facts,
            report=report,
        ),
    ),
    help=Text(
        "Opens a form to choose hosts and networks, review the checks and submit a `build` request.\n"
        "\n"
        "Your choices are saved. Run it again to resume, even after a failure."
    ),
)
