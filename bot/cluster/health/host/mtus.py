"""Compare the nodes' MTUs on the networks of Ceph, migrations, replication and storages.

corosync measures its own links, so `bot.cluster.links.checks` judges those.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from ipaddress import ip_network
from typing import Any

from bot.cluster.health.declaration import EVERYWHERE, Alert, InRollout, InStatus, Read, Topic, declare, members, unread
from bot.cluster.health.facts import Facts
from bot.cluster.host.network.addresses import Addresses, Interface, Network
from bot.cluster.links.preflight import MTU_FIX
from bot.cluster.links.state import most_common_mtu
from bot.cluster.pve.networks import ConfiguredNetworks
from bot.cluster.pve.storage.storages import Storages
from bot.cluster.pveceph.conf import hosts_of
from bot.core.action import Finding, PerNode, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName, abbreviate

_SERVER_OPTIONS = ("server", "portal", "monhost")
_MAX_USES = 4


@dataclass(frozen=True)
class _Use:
    """Traffic to these addresses, from `nodes` or else from all nodes."""

    label: Text
    networks: tuple[Network, ...]
    nodes: tuple[NodeName, ...] = ()


def migration_nodes_of(finding: Finding) -> tuple[NodeName, ...]:
    """Return the nodes that migrate guests over the subnet of a `MTU_DIFFERS` finding."""
    nodes = finding.text.values.get("migration_nodes")
    return nodes if isinstance(nodes, tuple) else ()


def _check(facts: Facts) -> Iterator[Finding]:
    addresses = {node: ends for node, ends in facts.addresses.by_node.items() if node in facts.views.ids}
    return _compare(addresses, _find_uses(facts))


def _reads(facts: Facts) -> tuple[PerNode[Any], ...]:
    if not facts.views.ids:
        return ()
    networks = facts.read(ConfiguredNetworks)
    return (networks, facts.addresses) if _find_uses(facts) else (networks,)


def _find_uses(facts: Facts) -> list[_Use]:
    networks = facts.from_member(facts.read(ConfiguredNetworks)) or ConfiguredNetworks()
    uses = [
        *_ceph_uses(networks),
        _Use(_MIGRATION, networks.migration),
        _Use(_REPLICATION, networks.replication),
        *_storage_uses(facts.from_member(facts.storages) or Storages()),
    ]
    return [use for use in uses if use.networks]


def _ceph_uses(networks: ConfiguredNetworks) -> Iterator[_Use]:
    yield _Use(_CEPH_PUBLIC, networks.ceph_public)
    yield _Use(_CEPH_CLUSTER, networks.ceph_cluster)


def _storage_uses(storages: Storages) -> Iterator[_Use]:
    for storage_id, storage in storages.by_id.items():
        servers = []
        for host in hosts_of(" ".join(storage.options.get(key, "") for key in _SERVER_OPTIONS)):
            try:
                servers.append(ip_network(host))
            except ValueError:  # a name, which only the nodes can resolve
                continue
        if not storage.is_disabled:
            yield _Use(_STORAGE.format(storage=storage_id), tuple(servers), storage.nodes)


def _compare(addresses: Mapping[NodeName, Addresses], uses: list[_Use]) -> Iterator[Finding]:
    """Yield one finding per subnet. A router between two subnets reports a smaller MTU to the sender."""
    if not uses:
        return
    subnets: dict[Network, dict[NodeName, Interface]] = {}
    for node, interfaces in sorted(addresses.items()):
        for subnet, interface in interfaces.narrowest_interfaces().items():
            subnets.setdefault(subnet, {})[node] = interface
    for subnet, ends in subnets.items():
        affected = []
        users: dict[NodeName, Interface] = {}
        for use in uses:
            own_ends = {node: end for node, end in ends.items() if node in (use.nodes or ends)}
            if _overlaps(subnet, use.networks) and len({end.mtu for end in own_ends.values()}) > 1:
                affected.append(use.label)
                users |= own_ends
        if affected:
            yield _describe(subnet, users, affected)


def _overlaps(subnet: Network, networks: Iterable[Network]) -> bool:
    return any(network.version == subnet.version and network.overlaps(subnet) for network in networks)


def _describe(subnet: Network, ends: Mapping[NodeName, Interface], uses: list[Text]) -> Finding:
    usual = most_common_mtu([end.mtu for end in ends.values()])
    odd = {node: end for node, end in ends.items() if end.mtu != usual}
    others = [node for node in ends if node not in odd]
    listed = [_END.format(node=node, mtu=end.mtu, interface=end.name) for node, end in odd.items()]
    text = MTU_DIFFERS.format(
        subnet=str(subnet),
        uses=join_texts(uses[:_MAX_USES], ", "),
        odd=join_texts(listed, ", "),
        others=abbreviate(others),
        n=len(others),
        usual=usual,
        carries_ceph=_CEPH_PUBLIC in uses or _CEPH_CLUSTER in uses,
        migration_nodes=tuple(ends) if _MIGRATION in uses else (),
    )
    return Finding(Severity.WARNING, text, MTU_FIX, subject=Subject(tuple(odd)))


def _unknown(facts: Facts) -> Iterator[str]:
    """Require every member: the difference also vanishes if those that agree are not read."""
    if members(facts).intersection(unread(facts, facts.addresses, facts.read(ConfiguredNetworks), facts.storages)):
        yield EVERYWHERE


_CEPH_PUBLIC = Text("Ceph's public network")
_CEPH_CLUSTER = Text("Ceph's cluster network")
_MIGRATION = Text("the migration network")
_REPLICATION = Text("the replication network")
_STORAGE = Text("the network of storage {storage}")
_END = Text("{node} has MTU {mtu} on {interface}")
MTU_DIFFERS = Text(
    "{odd}, but {others} {n:has|have} {usual} on {subnet} ({uses}). Large packets can be lost there, which stalls "
    "transfers",
    code="network.mtu-differs",
    traits=FindingTrait.ABOUT_NETWORK | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_REDUNDANCY,
)
CHECK = declare(
    "mtus",
    _check,
    Topic(
        "mtus",
        Text("MTUs for Ceph, migrations and storages"),
        _reads,
        unknown=_unknown,
    ),
    reads=(Read(ConfiguredNetworks),),
    status=InStatus.ALL,
    rollout=InRollout.HALT,
    alerts=(
        Alert(
            "network-mtu",
            {("subnet",): (MTU_DIFFERS,)},
            resolved=Text("The nodes no longer have different MTUs on {subnet}"),
        ),
    ),
)
