"""Checks for creating a cluster, and the notes for approvers."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from bot.cluster.changes.create.facts import Args, Facts, link_addresses, planned_links
from bot.cluster.host.leftovers import KEY
from bot.cluster.links import preflight
from bot.cluster.links.args import links_from_args
from bot.cluster.quorum.views import format_by_value
from bot.core.action import Finding, PerNode, Severity, blocker
from bot.core.i18n import Text, pluralize
from bot.core.names import NodeName

# corosync does not need accurate clocks, but 1 s is the recommended limit. Above 300 s, Proxmox VE rejects another
# host's ticket as issued in the future (AccessControl.pm, verify_ticket), so no node could join.
CLOCK_WARNS_S, CLOCK_BLOCKS_S = 1, 300
_US = 1_000_000


def check(args: Args, facts: Facts) -> list[Finding]:
    node = args.node
    if node not in facts.nodes:
        return [blocker(NO_SUCH_NODE.format(node=node, known=", ".join(facts.nodes)), CHECK_CONFIG)]
    if node not in facts.identity.by_node:
        reason = facts.identity.silent[node]
        return [blocker(UNREACHABLE.format(node=node, why=reason), REPAIR_ACCESS.format(node=node))]
    return [
        *_check_identity(node, facts),
        *_check_standalone(node, facts),
        *_check_hostname(node, facts),
        *_check_cluster_name(args, facts),
        *_check_peers(args, facts),
        *_check_links(args, facts),
        *_check_clocks(node, facts),
        *_check_versions(node, facts),
        *_notes(args, facts),
    ]


def _require_fact(node: NodeName, queried: PerNode[Any], what: Text) -> Iterator[Finding]:
    """Refuse if the fact could not be read on the node."""
    if node in queried.silent:
        yield blocker(READ_FAILED.format(node=node, what=what, why=queried.silent[node]), RETRY)


def _check_identity(node: NodeName, facts: Facts) -> Iterator[Finding]:
    host = facts.identity.by_node[node].host
    if host != node:
        yield blocker(HOSTNAME_MISMATCH.format(node=node, host=host), CHECK_CONFIG)


def _check_standalone(node: NodeName, facts: Facts) -> Iterator[Finding]:
    cluster, members = facts.cluster_of(node), facts.members.by_node.get(node)
    if cluster:
        yield blocker(ALREADY_MEMBER.format(node=node, cluster=cluster), JOIN_OR_RESET.format(node=node))
        return
    yield from _check_leftovers(node, facts)
    if facts.view(node):
        yield blocker(RUNNING.format(node=node), STOP_COROSYNC.format(node=node))
    if members is not None and not members.mounted:
        yield blocker(NOT_MOUNTED.format(node=node), START_PMXCFS.format(node=node))
    elif node in facts.writable.by_node and not facts.writable.by_node[node].writable:
        yield blocker(READ_ONLY.format(node=node), SEE_PMXCFS.format(node=node))
    yield from _require_fact(node, facts.members, FACT_MEMBERSHIP)
    yield from _require_fact(node, facts.leftovers, FACT_LEFTOVERS)
    yield from _require_fact(node, facts.quorum, FACT_RING)
    yield from _require_fact(node, facts.writable, FACT_WRITES)


def _check_leftovers(node: NodeName, facts: Facts) -> Iterator[Finding]:
    """Refuse files of an earlier cluster. A lone authkey needs a manual fix: `reset` sees a standalone node."""
    files = facts.leftovers.by_node[node].files if node in facts.leftovers.by_node else ()
    fix = MOVE_KEY.format(node=node, key=KEY) if files == (KEY,) else RESET_FIRST.format(node=node)
    if files:
        yield blocker(LEFTOVERS.format(node=node, files=", ".join(files)), fix)


def _check_hostname(node: NodeName, facts: Facts) -> Iterator[Finding]:
    """Require a hostname that resolves to a local address. pvecm (Cluster.pm) and the certificates need it."""
    own, addresses = facts.own_name.by_node.get(node), facts.addresses.by_node.get(node)
    fix = HOSTS.format(node=node, address=ADDRESS_PLACEHOLDER)
    if own is not None and not own.addresses:
        yield blocker(UNRESOLVED.format(node=node), fix)
    elif own is not None and (own.address is None or (addresses is not None and not addresses.has(own.address))):
        yield blocker(HOSTNAME_NOT_LOCAL.format(node=node, addresses=", ".join(own.addresses)), fix)
    yield from _require_fact(node, facts.own_name, FACT_HOST_NAME)


def _check_cluster_name(args: Args, facts: Facts) -> Iterator[Finding]:
    """Require a unique name: pvecm.adoc demands it within a network, and users identify clusters by it."""
    if args.name in facts.elsewhere:
        yield blocker(NAME_CONFIGURED.format(name=args.name), ANOTHER_NAME)


def _check_peers(args: Args, facts: Facts) -> Iterator[Finding]:
    for other in facts.others(args.node):
        cluster = facts.cluster_of(other)
        fix = JOIN_INSTEAD.format(node=args.node, address=facts.hostname_address(other) or other)
        if cluster and cluster == args.name:
            yield blocker(NAME_TAKEN.format(cluster=cluster, other=other), fix)
        elif cluster:
            yield blocker(PEER_IN_CLUSTER.format(cluster=cluster, other=other, node=args.node), fix)
        elif other in facts.identity.silent:
            reason = facts.identity.silent[other]
            yield Finding(Severity.WARNING, PEER_UNREACHABLE.format(node=other, why=reason))


def _check_links(args: Args, facts: Facts) -> Iterator[Finding]:
    yield from _require_fact(args.node, facts.addresses, FACT_ADDRESSES)
    typed, network = link_addresses(args, facts), planned_links(args, facts)
    # Without link 0, corosync 3.1.7 exits with "No valid name found for local host" and /etc/pve stays read-only.
    if typed and 0 not in typed:
        yield blocker(NO_LINK0.format(links=", ".join(map(str, typed))), BEGIN_WITH_0)
    bad = preflight.check_link_addresses(network, facts.addresses) if links_from_args(args) else []
    yield from bad
    if typed and not bad:
        yield from preflight.suggest_link_order(network, facts.addresses)
        yield from preflight.check_planned_links(network, facts.addresses, facts.paths)
    for link, address in typed.items():
        if address.priority == 0:
            yield Finding(Severity.NOTE, PRIORITY_0.format(link=link))


def _check_clocks(node: NodeName, facts: Facts) -> Iterator[Finding]:
    yield from _require_fact(node, facts.clock, FACT_CLOCK)
    own = facts.clock.by_node.get(node)
    if own is None:
        return
    if own.is_off_by_more_than(CLOCK_BLOCKS_S * _US):
        fix = SET_CLOCK.format(limit=CLOCK_BLOCKS_S, node=node)
        yield blocker(CLOCK.format(node=node, seconds=abs(own.offset_us) / _US), fix)
    elif own.is_off_by_more_than(CLOCK_WARNS_S * _US):
        yield _clock_warning(node, BOT, own.offset_us)
    for other, clock in sorted(facts.clock.by_node.items()):
        apart = clock.offset_us - own.offset_us
        if abs(apart) - clock.error_us - own.error_us > CLOCK_WARNS_S * _US:
            yield _clock_warning(other, node, apart)


def _clock_warning(node: NodeName, other: object, offset_us: int) -> Finding:
    text = CLOCK_OFF.format(node=node, other=other, seconds=abs(offset_us) / _US)
    return Finding(Severity.WARNING, text, SET_CLOCKS)


def _check_versions(node: NodeName, facts: Facts) -> Iterator[Finding]:
    pve = {each: own.version for each, own in sorted(facts.pve.by_node.items())}
    corosync = {each: own.version for each, own in sorted(facts.corosync.by_node.items())}
    yield from _version_warning(pve, PVE_DIFFERS)
    yield from _version_warning(corosync, COROSYNC_DIFFERS)
    own = facts.corosync.by_node.get(node)
    if own is not None and own.has_stale_rejoin_bug:
        yield Finding(Severity.NOTE, OLD_COROSYNC.format(node=node, version=own.version), UPDATE)


def _version_warning(versions: Mapping[NodeName, str], text: Text) -> Iterator[Finding]:
    if len(set(versions.values())) > 1:
        yield Finding(Severity.WARNING, text.format(versions=format_by_value(versions)), UPDATE)


def _notes(args: Args, facts: Facts) -> Iterator[Finding]:
    own = facts.guests.by_node.get(args.node)
    ids = own.on(args.node) if own else ()
    if ids:
        guests = pluralize(len(ids), en=("guest", "guests"), fr=("machine", "machines"))
        yield Finding(Severity.NOTE, GUESTS.format(node=args.node, guests=guests))
    yield Finding(Severity.NOTE, NAME_PERMANENT.format(name=args.name))


NO_SUCH_NODE = Text(
    code="create.unknown-node",
    en="This cluster has no node “{node}” in config.toml: it has {known}",
    fr="Ce cluster n'a pas de nœud « {node} » dans config.toml : il a {known}",
)
UNREACHABLE = Text(
    code="create.node-unreachable", en="{node} does not answer: {why}", fr="{node} ne répond pas : {why}"
)
READ_FAILED = Text(
    code="create.read-failed", en="{node} does not say {what}: {why}", fr="{node} ne dit pas {what} : {why}"
)
HOSTNAME_MISMATCH = Text(
    code="create.hostname-mismatch",
    en="The host that answers as {node} is named {host}",
    fr="L'hôte qui répond comme {node} s'appelle {host}",
)
ALREADY_MEMBER = Text(
    code="create.already-member",
    en="{node} is in the cluster {cluster} already",
    fr="{node} est déjà dans le cluster {cluster}",
)
LEFTOVERS = Text(
    code="create.leftover-files",
    en="{node} is in no cluster, but has left of one: {files}",
    fr="{node} n'est dans aucun cluster, mais garde d'un autre : {files}",
)
RUNNING = Text(
    code="create.corosync-running",
    en="corosync runs on {node}, which is in no cluster",
    fr="corosync tourne sur {node}, qui n'est dans aucun cluster",
)
NOT_MOUNTED = Text(
    code="create.pmxcfs-not-mounted", en="/etc/pve is not mounted on {node}", fr="/etc/pve n'est pas monté sur {node}"
)
READ_ONLY = Text(
    code="create.pmxcfs-read-only",
    en="/etc/pve takes no writes on {node}",
    fr="/etc/pve n'accepte pas d'écriture sur {node}",
)
UNRESOLVED = Text(
    code="create.hostname-unresolved",
    en="{node} does not know its own host name",
    fr="{node} ne résout pas son propre nom d'hôte",
)
HOSTNAME_NOT_LOCAL = Text(
    code="create.hostname-not-local",
    en="On {node} its own host name means {addresses}, and none of that is an address by which others reach it",
    fr="Sur {node} son propre nom d'hôte désigne {addresses}, et rien de cela n'est une adresse où les autres l'atteignent",
)
NO_LINK0 = Text(
    code="create.link0-missing",
    en="There is no link 0 among the links {links}: corosync knows a node by its address there",
    fr="Il n'y a pas de lien 0 parmi les liens {links} : corosync reconnaît un nœud à son adresse là",
)
LOOPBACK, NOT_LOCAL, TWICE = preflight.LOOPBACK, preflight.NOT_LOCAL, preflight.DUPLICATE_ADDRESS
CLOCK = Text(
    code="create.clock-skew",
    en="The clock of {node} is {seconds} s off the bot's",
    fr="L'horloge de {node} diffère de {seconds} s de celle du bot",
)
PEER_IN_CLUSTER = Text(
    code="create.peer-in-cluster",
    en="{other}, which is to be in the same cluster as {node}, is in the cluster {cluster} already",
    fr="{other}, qui doit être dans le même cluster que {node}, est déjà dans le cluster {cluster}",
)
NAME_CONFIGURED = Text(
    code="create.name-configured",
    en="The configuration has another cluster of the name {name}",
    fr="La configuration a un autre cluster du nom de {name}",
)
NAME_TAKEN = Text(
    code="create.name-taken",
    en="There is a cluster {cluster} already: {other} is in it",
    fr="Il y a déjà un cluster {cluster} : {other} en fait partie",
)

# Suggested fixes

CHECK_CONFIG = Text(en="Check the nodes in config.toml", fr="Vérifiez les nœuds dans config.toml")
REPAIR_ACCESS = Text(
    en="Repair the bot's way to {node} first: all of this runs on it",
    fr="Réparez d'abord l'accès du bot à {node} : tout se passe sur lui",
)
RETRY = Text(en="Ask again as soon as it answers", fr="Redemandez dès qu'il répond")
JOIN_OR_RESET = Text(
    en="To bring other nodes into it: /pve-cluster join. To take {node} out of it: /pve-cluster reset {node}",
    fr="Pour y faire entrer d'autres nœuds : /pve-cluster join. Pour en sortir {node} : /pve-cluster reset {node}",
)
RESET_FIRST = Text(
    en="To take it away, with a copy kept: /pve-cluster reset {node}",
    fr="Pour l'ôter, en gardant une copie : /pve-cluster reset {node}",
)
MOVE_KEY = Text(
    en="On {node}, if no cluster needs it any more: mv {key} {key}.old",
    fr="Sur {node}, si plus aucun cluster n'en a besoin : mv {key} {key}.old",
)
STOP_COROSYNC = Text(en="On {node}: systemctl stop corosync", fr="Sur {node} : systemctl stop corosync")
START_PMXCFS = Text(
    en="On {node}: systemctl start pve-cluster, then ask again",
    fr="Sur {node} : systemctl start pve-cluster, puis redemandez",
)
SEE_PMXCFS = Text(
    en="On {node}, see why: journalctl -u pve-cluster; df /var/lib/pve-cluster",
    fr="Sur {node}, voyez pourquoi : journalctl -u pve-cluster ; df /var/lib/pve-cluster",
)
HOSTS = Text(
    en="In /etc/hosts of {node}, one line, and none with 127.0.1.1: {address} {node}.example.com {node}",
    fr="Dans /etc/hosts de {node}, une ligne, et aucune avec 127.0.1.1 : {address} {node}.example.com {node}",
)
ADDRESS_PLACEHOLDER = Text(en="ITS-ADDRESS", fr="SON-ADRESSE")
BEGIN_WITH_0 = Text(en="Name the first one --link0", fr="Appelez le premier --link0")
SET_CLOCK = Text(
    en="Above {limit} s Proxmox VE takes no ticket of another host, and a new certificate may not be valid yet: no node could "
    "join. On {node}: systemctl restart chrony; chronyc tracking",
    fr="Au-delà de {limit} s Proxmox VE n'accepte aucun ticket d'un autre hôte, et un certificat neuf peut ne pas encore valoir : "
    "aucun nœud ne pourrait rejoindre. Sur {node} : systemctl restart chrony ; chronyc tracking",
)
JOIN_INSTEAD = Text(
    en="A node comes into a cluster that is there by joining: /pve-cluster join {address} --node {node}",
    fr="Un nœud entre dans un cluster existant en le rejoignant : /pve-cluster join {address} --node {node}",
)
ANOTHER_NAME = Text(
    en="Take a name that none of them has: it can never be changed",
    fr="Prenez un nom qu'aucun n'a : il ne peut plus changer",
)
FACT_MEMBERSHIP = Text(en="whether it is in a cluster", fr="s'il est dans un cluster")
FACT_LEFTOVERS = Text(en="what it has left of a cluster", fr="ce qu'il garde d'un cluster")
FACT_RING = Text(en="whether corosync runs", fr="si corosync tourne")
FACT_WRITES = Text(en="whether /etc/pve takes writes", fr="si /etc/pve accepte des écritures")
FACT_HOST_NAME = Text(en="what its own host name means", fr="ce que désigne son propre nom d'hôte")
FACT_ADDRESSES = Text(en="which addresses it has", fr="quelles adresses il a")
FACT_CLOCK = Text(en="what time it is there", fr="quelle heure il y est")

# Warnings and notes
CLOCK_OFF = Text(
    code="create.peer-clock-skew",
    en="The clock of {node} is {seconds} s off that of {other}",
    fr="L'horloge de {node} diffère de {seconds} s de celle de {other}",
)
BOT = Text(en="the bot", fr="ce bot")
SET_CLOCKS = Text(
    en="Let both follow the same time servers: chronyc tracking",
    fr="Faites suivre les mêmes serveurs de temps : chronyc tracking",
)
PEER_UNREACHABLE = Text(
    code="create.peer-unreachable",
    en="{node} does not answer, so whether it can join later is unknown: {why}",
    fr="{node} ne répond pas, on ne sait donc pas s'il pourra rejoindre : {why}",
)
PVE_DIFFERS = Text(
    code="create.pve-version-mismatch",
    en="The nodes do not have the same Proxmox VE: {versions}",
    fr="Les nœuds n'ont pas le même Proxmox VE : {versions}",
)
COROSYNC_DIFFERS = Text(
    code="create.corosync-version-mismatch",
    en="The nodes do not have the same corosync: {versions}",
    fr="Les nœuds n'ont pas le même corosync : {versions}",
)
UPDATE = Text(
    en="Bring all of them up to date before the second one joins",
    fr="Mettez-les tous à jour avant que le deuxième rejoigne",
)
OLD_COROSYNC = Text(
    code="create.corosync-outdated",
    en="{node} has corosync {version}: before 3.1.10-pve3 one node that comes back with an outdated corosync.conf can hang "
    "/etc/pve on all of them, and with HA they all reset",
    fr="{node} a corosync {version} : avant 3.1.10-pve3, un nœud qui revient avec un corosync.conf périmé peut figer /etc/pve "
    "sur tous, et avec la HA tous redémarrent",
)
GUESTS = Text(
    code="create.guests-kept",
    en="{node} has {guests}: they stay and go on running. Nodes that join later must have none",
    fr="{node} a {guests} : elles restent et continuent de tourner. Les nœuds qui rejoignent ensuite ne doivent pas en avoir",
)
NAME_PERMANENT = Text(
    code="create.name-permanent",
    en="The name {name} can never be changed, and must be the only one of its kind on the network",
    fr="Le nom {name} ne pourra jamais changer, et doit être seul de son genre sur le réseau",
)
PRIORITY_0 = Text(
    code="create.zero-priority-ignored",
    en="pvecm drops the priority 0 of link {link}: it gets corosync's own, 1",
    fr="pvecm ignore la priorité 0 du lien {link} : il a celle de corosync, 1",
)
