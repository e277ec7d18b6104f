"""Refuse a restore from a doubtful source, onto a machine that is not the listed node, or over newer settings."""

from collections.abc import Iterator

from bot.actions.corosync.restore.facts import Comparison, RestoreFacts
from bot.actions.corosync.service import start
from bot.actions.corosync.service.replication import StartArgs
from bot.cluster.changes.conf_refusals import HAS_KEY
from bot.cluster.conf.diff import changed_keys
from bot.cluster.conf.files import config_version
from bot.cluster.conf.parser import mask_secret_key
from bot.cluster.host.identity import CONF
from bot.cluster.host.leftovers import KEY
from bot.cluster.operations.corosync_service import checks, messages
from bot.cluster.operations.corosync_service.facts import Args
from bot.cluster.quorum.fingerprints import COMPARE_COPIES, check_shared_copy
from bot.cluster.quorum.outdated import refuse_outdated
from bot.core import overrides
from bot.core.action import Finding, Severity, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text


def check(args: StartArgs, facts: RestoreFacts) -> list[Finding]:
    comparison = Comparison(args.node, facts)
    findings: list[Finding] = []
    # Each stage relies on what the earlier ones have established.
    for stage in (_check_node, _check_quorum, _check_source, _check_identity, _check_files, _check_join):
        findings += stage(comparison)
        if any(finding.blocks and not finding.override for finding in findings):
            break
    return overrides.with_offer(findings, "corosync restore", args)


def _check_node(comparison: Comparison) -> Iterator[Finding]:
    node = comparison.node
    facts = comparison.facts
    listed = comparison.conf.nodes if comparison.conf_sources else facts.ids
    if listed and node not in listed and node in facts.nodes:
        yield blocker(_NOT_LISTED.format(node=node), _JOIN_ANEW)
    elif node not in facts.nodes:
        yield from [*checks.check_member(node, facts)] or checks.check_host(node, facts)
    elif node in facts.unit.errors and node in facts.identity.errors:
        yield from checks.check_host(node, facts)
    elif unread := [*checks.require_conf_facts(node, facts.files, facts.local, facts.unit, facts.quorum)]:
        yield from unread
    elif comparison.files.host != node:
        yield blocker(checks.OTHER_HOST.format(node=node, host=comparison.files.host), messages.CHECK_CONFIG)


def _check_quorum(comparison: Comparison) -> Iterator[Finding]:
    views = comparison.facts.views
    best = views.best
    if best is None or not best.quorate:
        yield _refuse_without_quorum(comparison)
        return
    if any(view.quorate and view.member_ids != best.member_ids for view in views.by_node.values()):
        yield blocker(_TWO_QUORUMS, _DIAGNOSE, "diagnose")
    elif views.forced:
        # If only this node is missing, as in a cluster of two, no unseen node can have a newer config.
        override = overrides.QUORUM if views.missing() == (comparison.node,) else ""
        yield blocker(_FORCED.format(nodes=", ".join(views.ring)), _DIAGNOSE, override=override)
    if change := views.measures.missed_by(best.member_ids):
        yield refuse_outdated(views.names_of(best.member_ids), change, views)


def _refuse_without_quorum(comparison: Comparison) -> Finding:
    """Give the manual repair if quorum lacks only this node, as in a cluster of two, and nothing speaks against it."""
    node = comparison.node
    facts = comparison.facts
    files = comparison.files
    peers = [peer for peer in facts.ids if peer != node]
    reference = facts.files.by_node.get(peers[0]) if len(peers) == 1 and facts.runs(peers[0]) else None
    if reference is None or facts.views.measures.missed or facts.views.measures.unread:
        return blocker(_NO_QUORUM, _DIAGNOSE, "diagnose")
    is_same_cluster = bool(files.shared) and files.ca == reference.ca
    is_behind = files.version < reference.version or files.shared == reference.shared
    hashes = {CONF: (files.conf, reference.conf), KEY: (files.authkey, reference.authkey)}
    paths = [path for path, (old, new) in hashes.items() if new and old != new]
    if not (is_same_cluster and is_behind and paths):
        return blocker(_NO_QUORUM, _DIAGNOSE, "diagnose")
    return blocker(_NO_QUORUM, _COPY_FROM_PEER.format(node=node, peer=peers[0], paths=", ".join(paths)))


def _check_source(comparison: Comparison) -> Iterator[Finding]:
    facts = comparison.facts
    if len({comparison.members[source].shared for source in comparison.conf_sources}) != 1:
        for member in facts.views.ring:
            yield from checks.require_conf_facts(member, facts.files, facts.local, facts.loaded)
        yield blocker(_NO_SOURCE, COMPARE_COPIES, "corosync show")
    elif comparison.authkey is None:
        yield blocker(_KEYS_DIFFER.format(nodes=", ".join(comparison.members)), _COMPARE_KEYS)


def _check_identity(comparison: Comparison) -> Iterator[Finding]:
    """Require proof that this machine is the listed node. A new machine or another cluster can have the same name."""
    node = comparison.node
    files = comparison.files
    reference = comparison.reference
    if comparison.is_member:
        return
    has_same_key = bool(files.authkey) and files.authkey == comparison.authkey
    has_same_ca = bool(files.ca) and files.ca == reference.ca
    if not files.shared:
        yield blocker(_STANDALONE.format(node=node), _JOIN_ANEW)
    elif files.cluster != reference.cluster or not (has_same_key or has_same_ca):
        yield blocker(_OTHER_CLUSTER.format(node=node, cluster=files.cluster), messages.CHECK_CONFIG)
    elif _is_replaced(comparison):
        yield blocker(_REPLACED.format(node=node), messages.CHECK_CONFIG)
    elif comparison.facts.is_writable(node):
        yield blocker(_LOCAL_MODE.format(node=node), _DIAGNOSE, "diagnose")


def _is_replaced(comparison: Comparison) -> bool:
    """Return whether the cluster knows another machine by the node's name."""
    node = comparison.node
    host_key = comparison.reference.known_hosts.get(node)
    if host_key and host_key not in comparison.files.host_keys:
        return True
    conf = comparison.facts.conf.by_node.get(node)
    if conf and (node not in conf.nodes or conf.nodes[node].id != comparison.conf.nodes[node].id):
        return True
    return comparison.facts.in_ring(node)


def _check_files(comparison: Comparison) -> Iterator[Finding]:
    node = comparison.node
    if diverged := [*_check_shared_copies(comparison)]:
        yield from diverged
    elif not comparison.paths and comparison.facts.runs(node):
        yield blocker(_NOTHING_DIFFERS.format(node=node), _DIAGNOSE, "diagnose")
    elif not comparison.paths:
        fix = messages.TO_START.format(node=node)
        yield blocker(_NOTHING_DIFFERS.format(node=node), fix, f"corosync start --node {node}")
    elif CONF in comparison.paths:
        yield from _check_local_copy(comparison)
    if comparison.needs_secrets and not comparison.address:
        probe = comparison.facts.logins.by_node.get(node)
        errors = [attempt.said for attempt in probe.tried.values() if attempt.said] if probe else []
        text = _NO_LOGIN.format(node=node, why=errors[0] if errors else _NO_ANSWER)
        yield blocker(text, _COPY_BY_HAND.format(node=node, paths=", ".join(comparison.paths)))


def _check_shared_copies(comparison: Comparison) -> Iterator[Finding]:
    for node, files in comparison.facts.files.by_node.items():
        if node in comparison.conf.nodes:
            yield from check_shared_copy(node, files, comparison.reference)


def _check_local_copy(comparison: Comparison) -> Iterator[Finding]:
    node = comparison.node
    current = comparison.conf.version
    version = config_version(comparison.facts.local.by_node[node].text)
    if mask_secret_key(comparison.text) != comparison.text:
        yield blocker(HAS_KEY)
    if version is not None and version > current:
        text = _NEWER.format(node=node, version=version, current=current)
        yield blocker(text, COMPARE_COPIES, override=overrides.NEWER_CONFIG)
    identity = comparison.facts.identity.by_node.get(node)
    if version is not None and identity and identity.conf:
        keys = ", ".join(".".join(path) for path in changed_keys(identity.conf.root, comparison.conf.root))
        if keys:
            level = Severity.NOTE if version < current else Severity.WARNING
            yield Finding(level, _REPLACES.format(node=node, version=version, current=current, keys=keys))


def _check_join(comparison: Comparison) -> Iterator[Finding]:
    node = comparison.node
    if comparison.is_member:
        yield from checks.check_no_pending_change(comparison.facts)
        yield Finding(Severity.NOTE, _STAYS_MEMBER.format(node=node))
        return
    yield from start.check(Args(node=node), comparison.restored)
    if comparison.facts.runs(node):
        yield Finding(Severity.NOTE, _RESTARTS.format(node=node))


_NOT_LISTED = Text(
    "The cluster's corosync.conf does not list {node}. A restore never readmits a removed node",
    code="corosync.restore-not-listed",
)
_NO_QUORUM = Text("No quorate member responds, so there is nothing to restore from", code="corosync.restore-no-quorum")
_TWO_QUORUMS = Text(
    "Two partitions are quorate, so it is unclear which has the cluster's files", code="corosync.restore-two-quorums"
)
_FORCED = Text("Quorum is forced on {nodes}, so the files there may be outdated", code="corosync.restore-forced-source")
_NO_SOURCE = Text(
    "The other members have no common corosync.conf that matches both /etc/pve and the version that they run",
    code="corosync.restore-no-source",
)
_KEYS_DIFFER = Text(
    "The authkey files of {nodes} differ, and it is unknown which one corosync uses",
    code="corosync.restore-keys-differ",
)
_STANDALONE = Text(
    "No corosync.conf was found in the pmxcfs database of {node}. It may have been reinstalled or reset",
    code="corosync.restore-standalone",
    traits=FindingTrait.WRONG_IF_REINSTALLED,
)
_OTHER_CLUSTER = Text(
    "{node} belongs to another cluster, named {cluster}: either the name, or both its authkey and its CA differ",
    code="corosync.restore-other-cluster",
)
_REPLACED = Text(
    "The cluster knows another machine as {node}: its SSH host key or node ID differs, or it is already a member",
    code="corosync.restore-other-machine",
)
_LOCAL_MODE = Text(
    "/etc/pve is writable on {node} without quorum, as under `pmxcfs -l`. Its changes could replace the cluster's",
    code="corosync.restore-local-mode",
)
_NEWER = Text(
    "corosync.conf on {node} (version {version}) is newer than the cluster's (version {current})",
    code="corosync.restore-newer-config",
)
_NOTHING_DIFFERS = Text(
    "No member has a better corosync.conf, authkey or QDevice certificate than {node}",
    code="corosync.restore-nothing-differs",
)
_NO_LOGIN = Text("{node} cannot fetch the files from a member over SSH: {why}", code="corosync.restore-no-login")
_NO_ANSWER = Text("no member that has them responds")
_REPLACES = Text(
    "Version {current} of corosync.conf replaces version {version} on {node}. It differs in: {keys}",
    code="corosync.restore-settings",
)
_STAYS_MEMBER = Text("{node} stays a member: corosync is not restarted", code="corosync.restore-stays-member")
_RESTARTS = Text(
    "corosync runs on {node} without quorum, and is restarted. Guests keep running", code="corosync.restore-restarts"
)

_JOIN_ANEW = Text("It has to join as a new node: {suggestion}").suggest("help join")
_DIAGNOSE = Text("Find the cause: {suggestion}").suggest("diagnose")
_COMPARE_KEYS = Text("Compare /etc/corosync/authkey with a backup before you restart corosync on any node")
_COPY_FROM_PEER = Text(
    "These files differ: {paths}. If {peer} has the right ones, back up those of {node} and copy them over, then run "
    "on {node}: systemctl restart corosync"
)
_COPY_BY_HAND = Text("Repair root's SSH login from {node} to a member, or copy these yourself: {paths}")
