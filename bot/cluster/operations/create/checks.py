"""Checks for creating a cluster, and the notes for approvers."""

from collections.abc import Iterator, Mapping
from typing import Any

from bot.cluster.host.leftovers import KEY
from bot.cluster.host.network import name_repair
from bot.cluster.host.repair_advice import START_PMXCFS_FIRST
from bot.cluster.links import preflight
from bot.cluster.links.args import host_to_enroll, links_from_args
from bot.cluster.operations.create.facts import Args, Facts, link_addresses, planned_links
from bot.cluster.quorum.views import format_by_value
from bot.core.action import Finding, PerNode, Severity, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.wording.enrollment import enroll_new_host
from bot.core.wording.suggestion import Suggestion

# corosync does not need accurate clocks, but 1 s is the recommended limit. Above 300 s, Proxmox VE rejects another
# host's ticket as issued in the future (AccessControl.pm, verify_ticket), so no node could join.
CLOCK_WARNS_S, CLOCK_BLOCKS_S = 1, 300
_US = 1_000_000


def check(args: Args, facts: Facts) -> list[Finding]:
    node = args.node
    if node not in facts.nodes:
        return [
            blocker(NO_SUCH_NODE.format(node=node, known=", ".join(facts.nodes)), enroll_new_host(host_to_enroll(args)))
        ]
    if node not in facts.identity.by_node:
        reason = facts.identity.errors[node]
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
    if node in queried.errors:
        yield blocker(READ_FAILED.format(node=node, what=what, why=queried.errors[node]), RETRY)


def _check_identity(node: NodeName, facts: Facts) -> Iterator[Finding]:
    identity = facts.identity.by_node[node]
    if identity.host != node:
        fix = name_repair.fix_hostname(node, identity, facts.guests.by_node.get(node), facts.own_name.by_node.get(node))
        yield blocker(HOSTNAME_MISMATCH.format(node=node, host=identity.host), fix or CHECK_CONFIG)


def _check_standalone(node: NodeName, facts: Facts) -> Iterator[Finding]:
    cluster, members = facts.cluster_of(node), facts.members.by_node.get(node)
    if cluster:
        yield blocker(ALREADY_MEMBER.format(node=node, cluster=cluster), JOIN_OR_RESET.format(node=node))
        return
    yield from _check_leftovers(node, facts)
    if facts.view(node):
        yield blocker(RUNNING.format(node=node), STOP_COROSYNC.format(node=node))
    if members is not None and not members.mounted:
        yield blocker(NOT_MOUNTED.format(node=node), START_PMXCFS_FIRST.format(node=node))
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
    own_name, addresses = facts.own_name.by_node.get(node), facts.addresses.by_node.get(node)
    fix = name_repair.fix_hosts(node, own_name, addresses)
    if own_name is not None and not own_name.addresses:
        yield blocker(UNRESOLVED.format(node=node), fix)
    elif own_name is not None and (
        own_name.address is None or (addresses is not None and not addresses.has(own_name.address))
    ):
        yield blocker(HOSTNAME_NOT_LOCAL.format(node=node, addresses=", ".join(own_name.addresses)), fix)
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
        elif other in facts.identity.errors:
            reason = facts.identity.errors[other]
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
    own_clock = facts.clock.by_node.get(node)
    if own_clock is None:
        return
    if own_clock.is_off_by_more_than(CLOCK_BLOCKS_S * _US):
        fix = SET_CLOCK.format(limit=CLOCK_BLOCKS_S, node=node)
        yield blocker(CLOCK.format(node=node, seconds=abs(own_clock.offset_us) / _US), fix)
    elif own_clock.is_off_by_more_than(CLOCK_WARNS_S * _US):
        yield _clock_warning(node, BOT, own_clock.offset_us)
    for other, clock in sorted(facts.clock.by_node.items()):
        apart = clock.offset_us - own_clock.offset_us
        if abs(apart) - clock.error_us - own_clock.error_us > CLOCK_WARNS_S * _US:
            yield _clock_warning(other, node, apart)


def _clock_warning(node: NodeName, other: object, offset_us: int) -> Finding:
    text = CLOCK_OFF.format(node=node, other=other, seconds=abs(offset_us) / _US)
    return Finding(Severity.WARNING, text, SET_CLOCKS)


def _check_versions(node: NodeName, facts: Facts) -> Iterator[Finding]:
    pve = {each: package.version for each, package in sorted(facts.pve.by_node.items())}
    corosync = {each: package.version for each, package in sorted(facts.corosync.by_node.items())}
    yield from _version_warning(pve, PVE_DIFFERS)
    yield from _version_warning(corosync, COROSYNC_DIFFERS)
    own_corosync = facts.corosync.by_node.get(node)
    if own_corosync is not None and own_corosync.has_stale_rejoin_bug:
        yield Finding(Severity.NOTE, OLD_COROSYNC.format(node=node, version=own_corosync.version), UPDATE)


def _version_warning(versions: Mapping[NodeName, str], text: Text) -> Iterator[Finding]:
    if len(set(versions.values())) > 1:
        yield Finding(Severity.WARNING, text.format(versions=format_by_value(versions)), UPDATE)


def _notes(args: Args, facts: Facts) -> Iterator[Finding]:
    local_guests = facts.guests.by_node.get(args.node)
    ids = local_guests.on(args.node) if local_guests else ()
    if ids:
        guests = Text("{n} {n:guest|guests}").format(n=len(ids))
        yield Finding(Severity.NOTE, GUESTS.format(node=args.node, guests=guests))
    yield Finding(Severity.NOTE, NAME_PERMANENT.format(name=args.name))


NO_SUCH_NODE = Text(
    "This cluster has no node “{node}” in config.toml. Nodes: {known}",
    code="create.unknown-node",
    traits=FindingTrait.UNKNOWN_NODE,
)
UNREACHABLE = Text("{node} does not respond: {why}", code="create.node-unreachable", traits=FindingTrait.NODE_ABSENT)
READ_FAILED = Text("Cannot read {what} on {node}: {why}", code="create.read-failed")
HOSTNAME_MISMATCH = Text("The host configured as {node} is named {host}", code="create.hostname-mismatch")
ALREADY_MEMBER = Text("{node} is already in cluster {cluster}", code="create.already-member")
LEFTOVERS = Text("{node} has leftover cluster files: {files}", code="create.leftover-files")
RUNNING = Text("corosync is running on {node}, which is not in a cluster", code="create.corosync-running")
NOT_MOUNTED = Text("/etc/pve is not mounted on {node}", code="create.pmxcfs-not-mounted")
READ_ONLY = Text("/etc/pve is read-only on {node}", code="create.pmxcfs-read-only")
UNRESOLVED = Text("{node} cannot resolve its hostname", code="create.hostname-unresolved")
HOSTNAME_NOT_LOCAL = Text(
    "{node} resolves its hostname to {addresses}, where other nodes cannot reach it", code="create.hostname-not-local"
)
NO_LINK0 = Text(
    "Link 0 is missing (given: {links}): corosync identifies a node by that address", code="create.link0-missing"
)
CLOCK = Text("The clock on {node} differs from the bot's by {seconds} s", code="create.clock-skew")
PEER_IN_CLUSTER = Text(
    "{other}, configured alongside {node}, is already in cluster {cluster}", code="create.peer-in-cluster"
)
NAME_CONFIGURED = Text("config.toml already has another cluster named {name}", code="create.name-configured")
NAME_TAKEN = Text("Cluster {cluster} already exists on {other}", code="create.name-taken")

# Suggested fixes

CHECK_CONFIG = Text("Check the nodes in config.toml")
REPAIR_ACCESS = Text("Restore the bot's access to {node} first")
RETRY = Text("Try again once the node responds")
JOIN_OR_RESET = (
    Text("To add nodes: {suggestion}. To separate {node}: {reset_command}")
    .suggest("join")
    .format(reset_command=Suggestion("reset {node}", has_button=False))
)
RESET_FIRST = Text("To back up and delete them: {suggestion}").suggest("reset {node}")
MOVE_KEY = Text("On {node}, if no cluster needs it any more: mv {key} {key}.old")
STOP_COROSYNC = Text("On {node}: systemctl stop corosync")
SEE_PMXCFS = Text("Check on {node}: {log_command}; df /var/lib/pve-cluster").suggest_log("journalctl -u pve-cluster")
BEGIN_WITH_0 = Text("Use --link0 for the first link")
SET_CLOCK = Text(
    "Above {limit} s, tickets and new certificates can be rejected, so no node could join. On {node}: "
    "systemctl restart chrony; chronyc tracking"
)
JOIN_INSTEAD = Text("Join the existing cluster instead: {suggestion}").suggest("join {address} --node {node}")
ANOTHER_NAME = Text("Choose a unique name: it cannot be changed later")
FACT_MEMBERSHIP = Text("the cluster membership")
FACT_LEFTOVERS = Text("the list of cluster files")
FACT_RING = Text("the corosync state")
FACT_WRITES = Text("the permissions of /etc/pve")
FACT_HOST_NAME = Text("the hostname's address")
FACT_ADDRESSES = Text("the network addresses")
FACT_CLOCK = Text("the clock")

# Warnings and notes
CLOCK_OFF = Text("The clocks of {node} and {other} differ by {seconds} s", code="create.peer-clock-skew")
BOT = Text("the bot")
SET_CLOCKS = Text("Use the same time servers on both: chronyc tracking")
PEER_UNREACHABLE = Text(
    "{node} does not respond and was not checked as a future member: {why}",
    code="create.peer-unreachable",
    traits=FindingTrait.NODE_ABSENT,
)
PVE_DIFFERS = Text("Proxmox VE versions differ: {versions}", code="create.pve-version-mismatch")
COROSYNC_DIFFERS = Text("corosync versions differ: {versions}", code="create.corosync-version-mismatch")
UPDATE = Text("Update all nodes before the first join")
OLD_COROSYNC = Text(
    "{node} has corosync {version}: before 3.1.10-pve3, a node returning with an outdated corosync.conf can "
    "hang /etc/pve on all nodes and, with HA, get them fenced",
    code="create.corosync-outdated",
    traits=FindingTrait.CAUTION | FindingTrait.OPTIONAL_ADVICE,
)
GUESTS = Text(
    "{node} keeps its {guests}, without interruption. Nodes that join later must have none.", code="create.guests-kept"
)
NAME_PERMANENT = Text(
    "The name {name} can never be changed and must be unique on the network",
    code="create.name-permanent",
    traits=FindingTrait.CAUTION,
)
PRIORITY_0 = Text(
    "pvecm ignores priority 0, so link {link} gets the default priority of 1", code="create.zero-priority-ignored"
)
