"""Checks and refusals shared by all certificate changes."""

from collections.abc import Iterator, Sequence
from typing import Any

from bot.actions.certs import messages
from bot.actions.certs.facts import Facts
from bot.cluster.certs import ca_checks
from bot.cluster.certs.ca import FILES
from bot.cluster.quorum.views import format_by_value
from bot.core.action import Finding, PerNode, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName


def check_nodes(nodes: Sequence[NodeName], facts: Facts, reach: Text = messages.FIX_CONNECTION) -> Iterator[Finding]:
    """Check that `pvecm updatecerts` can run on each node."""
    for node in nodes:
        yield from _check_node(node, facts, reach)


def check_cluster(facts: Facts) -> Iterator[Finding]:
    """Check that the queried nodes belong to one cluster and include all its members."""
    cluster_names = {node: identity.cluster for node, identity in facts.identity.by_node.items() if identity.conf}
    if len(set(cluster_names.values())) > 1:
        yield blocker(OTHER_CLUSTER.format(views=format_by_value(cluster_names)), messages.CHECK_CONFIG)
        return
    for member in sorted(facts.member_names - {*facts.nodes}):
        yield blocker(NOT_CONFIGURED.format(node=member), messages.CONFIGURE)


def check_ca_intact(facts: Facts) -> Iterator[Finding]:
    """Check that the CA is intact, because `pvecm updatecerts` would otherwise create a new one."""
    for node, authority in facts.authority.by_node.items():
        if node in facts.members.by_node and not facts.members.by_node[node].mounted:
            continue  # every file looks missing there; `check_nodes` refuses such a node
        missing = ", ".join(file for file in FILES if file not in authority.files)
        if missing:
            yield blocker(NO_CA.format(missing=missing), ca_checks.RENEW_CA)
            return
    yield from ca_checks.check_ca_valid(facts.certificates.by_node.values())


def check_ca_key(facts: Facts) -> Iterator[Finding]:
    """Check that the CA's key can sign. `check_ca_intact` reports a missing one."""
    if all(authority.is_complete for authority in facts.authority.by_node.values()):
        yield from ca_checks.check_ca_key(facts.certificates.by_node.values())


def check_ca_expiry(facts: Facts) -> Iterator[Finding]:
    """Check that the CA remains valid long enough to sign certificates."""
    yield from ca_checks.check_ca_expiry(facts.certificates.by_node.values())


def _check_node(node: NodeName, facts: Facts, reach: Text) -> Iterator[Finding]:
    if node not in facts.identity.by_node:
        yield blocker(UNREACHABLE.format(node=node, why=facts.identity.errors[node]), reach)
        return
    identity = facts.identity.by_node[node]
    if identity.host != node:
        yield blocker(OTHER_HOST.format(node=node, host=identity.host), messages.CHECK_CONFIG)
    if identity.conf is None:
        yield blocker(NO_CLUSTER.format(node=node), messages.MANUAL_FIX.format(node=node))
        return
    yield from _check_quorum(node, facts)
    yield from _check_writable(node, facts)
    yield from require_fact(node, facts.authority, messages.FACT_CA)
    yield from require_fact(node, facts.digest, messages.FACT_CA)
    yield from require_fact(node, facts.certificates, messages.FACT_CERTIFICATES)
    yield from require_fact(node, facts.files, messages.FACT_FILES)


def _check_quorum(node: NodeName, facts: Facts) -> Iterator[Finding]:
    view = facts.view(node)
    if node in facts.quorum.by_node and view is None:
        yield blocker(NO_COROSYNC.format(node=node), messages.START_COROSYNC)
    elif view is not None and not view.quorate:
        yield blocker(NO_QUORUM.format(node=node), messages.STATUS)
    yield from require_fact(node, facts.quorum, messages.FACT_RING)


def _check_writable(node: NodeName, facts: Facts) -> Iterator[Finding]:
    """Check that /etc/pve is writable. A node without quorum is reported separately."""
    view, writes = facts.view(node), facts.writable.by_node.get(node)
    if view is not None and view.quorate and writes is not None and not writes.writable:
        yield blocker(READ_ONLY.format(node=node), messages.WAIT.format(node=node))
    yield from require_fact(node, facts.writable, messages.FACT_WRITES)


def require_fact(node: NodeName, asked: PerNode[Any], what: Text) -> Iterator[Finding]:
    """Refuse the change if a required fact could not be read from the node."""
    if node in asked.errors:
        yield blocker(NOT_KNOWN.format(node=node, what=what, why=asked.errors[node]), messages.RETRY)


UNREACHABLE = Text("{node} does not respond: {why}", code="cert.node-unreachable", traits=FindingTrait.NODE_ABSENT)
NOT_KNOWN = Text("Cannot read {what} on {node}: {why}", code="cert.read-failed")
OTHER_HOST = Text("The host configured as {node} has hostname {host}", code="cert.hostname-mismatch")
NO_CLUSTER = Text("{node} is not in a cluster", code="cert.no-cluster")
OTHER_CLUSTER = Text("The nodes belong to different clusters: {views}", code="cert.cluster-mismatch")
NOT_CONFIGURED = Text("{node} is a member of the cluster, but not in config.toml", code="cert.node-not-configured")
NODE_OFFLINE = Text(
    "{node} is offline and would keep a certificate from the old CA",
    code="cert.node-offline",
    traits=FindingTrait.NODE_ABSENT,
)
NO_COROSYNC = Text("corosync is not running on {node}", code="cert.corosync-stopped")
NO_QUORUM = Text(
    "{node} has no quorum: updatecerts would wait 80 s and exit with code 4",
    code="cert.no-quorum",
    traits=FindingTrait.NO_QUORUM,
)
READ_ONLY = Text("/etc/pve is read-only on {node}", code="cert.pmxcfs-read-only")
NO_CA = Text(
    "The cluster CA is incomplete (missing: {missing}). updatecerts would create a new CA that does not match "
    "the other nodes' certificates",
    code="cert.ca-incomplete",
)
