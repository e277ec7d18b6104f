"""Checks and cleanup steps shared by `qdevice setup` and `qdevice remove`."""

from collections.abc import Iterator, Mapping
from typing import Any

from bot.actions.qdevice import messages
from bot.actions.qdevice.facts import QdeviceState
from bot.cluster.changes import guards
from bot.cluster.changes.conf_lock import HELD_MIN, LOCK, STAGING_PATH, ConfChange
from bot.cluster.quorum.qdevice import TRANSFER_FILES
from bot.cluster.quorum.views import format_by_value
from bot.core.action import Finding, PerNode, Step, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.preconditions import precondition

QDEVICE_DIR = "/etc/corosync/qdevice"
CLEANUP_NAME = "undo-qdevice"
CLEANUP_TIMEOUT_S = 120  # systemd waits 90 s for the daemon (observed)
# Where the package is missing there is no daemon to stop.
CLEANUP_SCRIPT = f"""set -eu
if systemctl cat corosync-qdevice >/dev/null 2>&1; then
  systemctl disable --now corosync-qdevice
fi
if systemctl is-failed --quiet corosync-qdevice; then
  systemctl reset-failed corosync-qdevice
fi
rm -rf {QDEVICE_DIR}
rm -f {" ".join(TRANSFER_FILES)}
echo "pve-cluster-bot: removed {QDEVICE_DIR}"
"""
_NO_DEVICE = """! cat /etc/pve/corosync.conf | grep -qE '^[[:space:]]*device[[:space:]]*[{]' \\
  || { echo "a QDevice is configured" >&2; exit 1; }"""


def check_prerequisites(standing: QdeviceState) -> list[Finding]:
    """Refuse if the quorum state or corosync.conf is unknown. All other checks need both."""
    if not standing.ring:
        return [blocker(QUORUM_UNKNOWN, messages.START_COROSYNC)]
    conf, node = standing.facts.conf, standing.executor
    if standing.conf is None:
        return [blocker(CONF_UNREADABLE.format(node=node, why=conf.errors[node]), messages.RETRY)]
    return []


def check_cluster(standing: QdeviceState) -> Iterator[Finding]:
    """Require a quorate, consistent cluster with all nodes online, as pvecm does."""
    yield from _check_configured(standing)
    yield from _check_online(standing)
    yield from _check_quorum(standing)
    yield from _check_agreement(standing)
    yield from _check_conf_idle(standing)
    facts = standing.facts
    queried: tuple[tuple[PerNode[Any], Text], ...] = (
        (facts.quorum, messages.FACT_QUORUM),
        (facts.members, messages.FACT_MEMBERS),
        (facts.conf, messages.FACT_CONF),
        (facts.daemon, messages.FACT_DAEMON),
        (facts.store, messages.FACT_STORE),
    )
    for each, what in queried:
        yield from require_fact(standing, each, what)


def require_fact(standing: QdeviceState, asked: PerNode[Any], what: Text) -> Iterator[Finding]:
    """Refuse if a fact could not be read. Offline and unconfigured nodes are reported separately."""
    for node, reason in asked.errors.items():
        is_repeated = asked is not standing.facts.quorum and reason == standing.facts.quorum.errors.get(node)
        if node in standing.nodes and node not in standing.offline and not is_repeated:
            yield blocker(READ_FAILED.format(node=node, what=what, why=reason), messages.RETRY)


def check_node_ssh(standing: QdeviceState) -> Iterator[Finding]:
    """Require root's SSH login from the executor to every node. pvecm also logs in to the executor itself."""
    executor = standing.executor
    yield from require_fact(standing, standing.facts.trust, messages.FACT_TRUST)
    trust = standing.facts.trust.by_node.get(executor)
    for address, node in standing.ssh_addresses.items():
        if trust is not None and not trust.can_log_in(address) and node not in standing.offline:
            output = trust.tried[address].said if address in trust.tried else ""
            values = {"executor": executor, "node": node, "address": address}
            yield blocker(NODE_SSH_FAILED.format(said=output or "?", **values), messages.REPAIR_SSH.format(**values))
    yield from _check_addresses_listed(standing)


def _check_addresses_listed(standing: QdeviceState) -> Iterator[Finding]:
    """Require every node's address in /etc/pve/.members; without it pvecm fails halfway."""
    if not standing.facts.members.by_node:
        return
    for node in standing.nodes:
        if node not in standing.offline and node not in standing.ssh_addresses.values():
            values = {"executor": standing.executor, "node": node, "address": "?"}
            yield blocker(
                NODE_SSH_FAILED.format(said=messages.NO_ADDRESS, **values), messages.GIVE_ADDRESS.format(node=node)
            )


def _check_configured(standing: QdeviceState) -> Iterator[Finding]:
    quorum, lists = standing.facts.quorum, standing.facts.members.by_node
    for node in standing.nodes:
        if node not in quorum.by_node and node not in quorum.errors:
            yield blocker(NOT_CONFIGURED.format(node=node), standing.views.enrollment_fix(node))
        if node in lists and lists[node].me and lists[node].me != node:
            yield blocker(HOSTNAME_MISMATCH.format(node=node, host=lists[node].me), messages.CHECK_CONFIG)


def _check_online(standing: QdeviceState) -> Iterator[Finding]:
    for node in standing.offline:
        yield blocker(OFFLINE.format(node=node), messages.BRING_ONLINE.format(node=node))


def _check_quorum(standing: QdeviceState) -> Iterator[Finding]:
    view = standing.view
    if not view.quorate:
        values = {"present": view.total, "expected": view.expected, "needed": view.needed}
        yield blocker(NO_QUORUM.format(**values), messages.RESTORE)
        return
    # Every member takes part, and the executor is chosen to avoid one whose pmxcfs is not in sync.
    for node, members in standing.facts.members.by_node.items():
        if node in standing.ring and not members.quorate:
            yield blocker(READ_ONLY.format(node=node), messages.WAIT)


def _check_agreement(standing: QdeviceState) -> Iterator[Finding]:
    """Refuse if the nodes disagree. A node of another cluster may differ only in the cluster name."""
    ring, confs = standing.ring, standing.facts.conf.by_node
    compared: tuple[tuple[Text, Mapping[NodeName, object]], ...] = (
        (messages.CLUSTER, {node: conf.name for node, conf in confs.items()}),
        (messages.VERSION, {node: conf.version for node, conf in confs.items()}),
        (messages.FACT_RING, {node: ",".join(map(str, sorted(view.member_ids))) for node, view in ring.items()}),
        (messages.EXPECTED, {node: view.expected for node, view in ring.items()}),
    )
    for what, values in compared:
        if len(set(values.values())) > 1:
            yield blocker(DISAGREE.format(what=what, views=format_by_value(values)), messages.RETRY)


def _check_conf_idle(standing: QdeviceState) -> Iterator[Finding]:
    yield from require_fact(standing, standing.facts.change, messages.FACT_CHANGE)
    yield from conf_change_refusals(standing.facts.change.by_node.get(standing.executor))


def conf_change_refusals(found: ConfChange | None) -> Iterator[Finding]:
    if found is not None and found.locked:
        yield blocker(CHANGING.format(path=LOCK), messages.EXPIRES.format(seconds=HELD_MIN * 60))
    if found is not None and found.prepared:
        yield blocker(CHANGING.format(path=STAGING_PATH), messages.FINISH.format(path=STAGING_PATH))


def cleanup_steps(standing: QdeviceState) -> tuple[Step, ...]:
    """Return the steps that undo, on each affected node, a setup that failed before it changed corosync.conf."""
    nodes = sorted({*standing.leftovers, *standing.running_daemons, *standing.failed_daemons})
    return tuple(_cleanup_step(standing, node) for node in nodes)


def steps_after_removal(standing: QdeviceState) -> tuple[Step, ...]:
    """Return the steps that clean up after `pvecm qdevice remove`.

    pvecm changes corosync.conf before it stops the daemons. They exit and restart meanwhile, and stay failed
    wherever they reach systemd's start limit (observed with pve-cluster 9.1.6).
    """
    return tuple(_cleanup_step(standing, node, conf_changes=1) for node in sorted(standing.nodes))


def _cleanup_step(standing: QdeviceState, node: NodeName, *, conf_changes: int = 0) -> Step:
    conf = standing.conf
    lines = (
        guards.require_hostname(node),
        *(guards.require_conf(conf.name, conf.version + conf_changes) if conf else ()),
        precondition(NO_QDEVICE, _NO_DEVICE),
    )
    return Step(
        node,
        CLEANUP_TITLE.format(node=node),
        ("sh", "-c", CLEANUP_SCRIPT, CLEANUP_NAME),
        guards.build_guard(*lines),
        CLEANUP_TIMEOUT_S,
        key_commands=("systemctl disable --now corosync-qdevice", f"rm -rf {QDEVICE_DIR}"),
    )


QUORUM_UNKNOWN = Text(
    "corosync is not running on any reachable node, so the membership is unknown", code="qdevice.no-quorum-status"
)
CONF_UNREADABLE = Text("Cannot read /etc/pve/corosync.conf on {node}: {why}", code="qdevice.conf-unreadable")
NOT_CONFIGURED = Text(
    "{node} is a cluster member but is missing from the bot's config", code="qdevice.node-not-configured"
)
HOSTNAME_MISMATCH = Text("The host configured as {node} is named {host}", code="qdevice.hostname-mismatch")
OFFLINE = Text(
    "{node} is offline, and pvecm changes a QDevice only while all nodes are online",
    code="qdevice.node-offline",
    traits=FindingTrait.NODE_ABSENT,
)
NO_QUORUM = Text(
    "The cluster has no quorum: {present} of {expected} votes, {needed} needed",
    code="qdevice.no-quorum",
    traits=FindingTrait.NO_QUORUM,
)
DISAGREE = Text("The nodes do not agree on {what}: {views}", code="qdevice.nodes-disagree")
READ_ONLY = Text("/etc/pve is still read-only on {node}, although corosync is quorate", code="qdevice.pmxcfs-read-only")
CHANGING = Text("Another change to corosync.conf is in progress: {path} exists", code="qdevice.conf-change-in-progress")
READ_FAILED = Text("Cannot check {what} on {node}: {why}", code="qdevice.node-read-failed")
NODE_SSH_FAILED = Text(
    "pvecm needs passwordless root SSH from {executor} to {node} ({address}), which failed: {said}",
    code="qdevice.node-ssh-failed",
)

CLEANUP_TITLE = Text("Remove QDevice leftovers from {node}")

NO_QDEVICE = Text("no QDevice is configured")
