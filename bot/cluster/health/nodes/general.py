"""Check name resolution, clock skew, host keys and leftovers of removed nodes, and declare `node_health`'s check."""

from collections.abc import Iterator
from ipaddress import ip_address

from bot.cluster.health import margins, node_health
from bot.cluster.health.declaration import (
    NODE,
    Alert,
    InRollout,
    InStatus,
    Topic,
    declare,
    node_fault_keys,
    unread,
    without_ha_view,
)
from bot.cluster.health.evidence import with_evidence
from bot.cluster.health.facts import Facts
from bot.cluster.health.nodes.stuck_sync import SYNC_STUCK, check_sync
from bot.cluster.health.nodes.watchdog_reset import WATCHDOG_READ, announce_resets
from bot.cluster.health.pinned_host_keys import STALE, stale_keys
from bot.cluster.health.pmxcfs import hosts_fix
from bot.cluster.host.network.addresses import Addresses
from bot.cluster.host.network.resolver import NAME_LOOPBACK, NAME_NOT_LOCAL, NAME_UNKNOWN, OwnName
from bot.cluster.host.services import CRM
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName
from bot.core.units import SECOND_US

MAX_CLOCK_SKEW_US = 1_000_000  # pvecm.adoc requires synchronized clocks; Proxmox VE's notes say within 1 s


def check_names(facts: Facts) -> Iterator[Finding]:
    for node in facts.nodes:
        yield from _check_hostname(facts, node)


def check_clocks(facts: Facts) -> Iterator[Finding]:
    """Compare each clock with the bot's. If all nodes are off by the same amount, that is one fault."""
    clocks = facts.clocks.by_node
    off = {
        node: clocks[node].offset_us for node in sorted(clocks) if clocks[node].is_off_by_more_than(MAX_CLOCK_SKEW_US)
    }
    if len(off) == len(clocks) > 1 and max(off.values()) - min(off.values()) <= MAX_CLOCK_SKEW_US:
        yield _clock_finding(tuple(off), min(off.values(), key=abs), BOT_CLOCK_FIX)
    else:
        yield from (_clock_finding((node,), offset_us, CLOCK_FIX) for node, offset_us in off.items())


def check_nodes(facts: Facts) -> Iterator[Finding]:
    yield from check_sync(facts)
    yield from announce_resets(facts, facts.health.findings(facts.resources))


def check_host_keys(facts: Facts) -> Iterator[Finding]:
    return stale_keys(facts.views, facts.pinned_keys, facts.host_keys)


def check_leftovers(facts: Facts) -> Iterator[Finding]:
    yield from _check_stale_node_dirs(facts)
    yield from _check_orphaned_jobs(facts)


def _check_hostname(facts: Facts, node: NodeName) -> Iterator[Finding]:
    """Check that the hostname resolves to a local address. A running pmxcfs is unaffected until it restarts."""
    own_name, here = facts.own_name.by_node.get(node), facts.addresses.by_node.get(node)
    if own_name is None:
        return
    for text, address in _resolution_errors(own_name, here):
        fix = hosts_fix(facts, node)
        level = Severity.BAD if own_name.address is None else Severity.WARNING
        yield with_evidence(
            Finding(level, text.format(node=node, address=address), fix, subject=Subject((node,))), HOSTNAME_EVIDENCE
        )


def _resolution_errors(own_name: OwnName, here: Addresses | None) -> Iterator[tuple[Text, str]]:
    if not own_name.addresses:
        yield NAME_UNKNOWN, ""
    for address in own_name.addresses:
        if ip_address(address).is_loopback:
            yield NAME_LOOPBACK, address
        elif here is not None and not here.has(address):
            yield NAME_NOT_LOCAL, address


def _clock_finding(nodes: tuple[NodeName, ...], offset_us: int, fix: Text) -> Finding:
    values = {"node": ", ".join(nodes), "seconds": abs(offset_us) / SECOND_US}
    text = (AHEAD if offset_us > 0 else BEHIND).format(**values)
    return Finding(Severity.WARNING, text, fix.format(**values), subject=Subject(nodes))


def _check_stale_node_dirs(facts: Facts) -> Iterator[Finding]:
    """Report the directories of removed nodes, which the web interface keeps showing."""
    conf, ring = facts.views.file, facts.views.ring
    dirs = next((folders for node, folders in facts.folders.by_node.items() if node in ring), None)
    in_use = {members.me for node, members in facts.members.by_node.items() if node in ring}
    for name in sorted(dirs.by_node.keys() - conf.nodes.keys() - in_use) if dirs and conf else ():
        yield Finding(Severity.WARNING, STALE_NODE_DIR.format(name=name), command=_cleanup_command(facts, name))


def _check_orphaned_jobs(facts: Facts) -> Iterator[Finding]:
    """Report replication jobs to removed nodes. They remain after the node's directory is deleted by hand."""
    conf, ring = facts.views.file, facts.views.ring
    replication = next((config for node, config in facts.replication.by_node.items() if node in ring), None)
    jobs = [job for job in replication.jobs if job.target not in conf.nodes] if replication and conf else []
    for name in sorted({job.target for job in jobs}):
        ids = ", ".join(job.id for job in jobs if job.target == name)
        yield Finding(
            Severity.WARNING, ORPHANED_JOBS.format(name=name, jobs=ids), command=_cleanup_command(facts, name)
        )


def _cleanup_command(facts: Facts, name: str) -> str:
    best = facts.views.best
    return f"remove {name} --cleanup" if best and best.quorate and _is_node_name(name) else ""


def _is_node_name(name: str) -> bool:
    try:
        NodeName(name)
    except UserError:
        return False
    return True


def _node_topic(key: str, label: Text) -> Topic:
    return Topic(key, label, lambda facts: facts.health.reads[key])


HOSTNAME_EVIDENCE = Text("pmxcfs and joins resolve the host name to find the node's address")
AHEAD = Text(
    "The clock of {node} is {seconds} s ahead of the bot's: certificate checks, logins and joins may fail",
    code="node.clock-ahead",
    traits=FindingTrait.MINOR,
)
BEHIND = Text(
    "The clock of {node} is {seconds} s behind the bot's: certificate checks, logins and joins may fail",
    code="node.clock-behind",
    traits=FindingTrait.MINOR,
)
CLOCK_FIX = Text(
    "On {node}: chronyc tracking, then repair the time source. If the node has HA resources, disarm HA before systemctl "
    "restart chrony: a clock that jumps forward by a minute triggers the watchdog"
)
BOT_CLOCK_FIX = Text("The nodes agree with each other, so check the clock of the bot's host first: timedatectl")
STALE_NODE_DIR = Text(
    "/etc/pve/nodes/{name} is left over from a removed node, which still appears in the web interface",
    code="node.leftover-directory",
    traits=FindingTrait.MINOR,
)
ORPHANED_JOBS = Text(
    "Replication jobs target {name}, which is not a cluster member: {jobs}. The web interface cannot remove them",
    code="node.leftover-replication",
    traits=FindingTrait.DATA_RISK,
)

NAMES_CHECK = declare(
    "names",
    check_names,
    Topic("names", Text("host name resolution"), lambda facts: (facts.own_name,)),
    status=InStatus.CAUSES,
    rollout=InRollout.HALT,
    is_on_cards=True,
    without_alert=(NAME_UNKNOWN.code, NAME_LOOPBACK.code, NAME_NOT_LOCAL.code),
)
CLOCKS_CHECK = declare(
    "clocks",
    check_clocks,
    Topic("clocks", Text("clocks"), lambda facts: (facts.clocks,)),
    status=InStatus.STORED,
    rollout=InRollout.WAIT,
    without_alert=(AHEAD.code, BEHIND.code),
)
NODES_CHECK = declare(
    "nodes",
    check_nodes,
    _node_topic("daemons", Text("Proxmox VE daemons")),
    _node_topic("metrics", Text("node status updates")),
    _node_topic("disk", Text("root disk space")),
    _node_topic("inodes", Text("root disk inodes")),
    _node_topic("pmxcfs", Text("pmxcfs log")),
    reads=(WATCHDOG_READ,),
    status=InStatus.ALL,
    rollout=InRollout.HALT,
    rollout_for=dict.fromkeys((node_health.METRICS_STALE.code, node_health.METRICS_MISSING.code), InRollout.WAIT),
    is_on_cards=True,
    alerts=(
        Alert(
            "pmxcfs",
            {NODE: (node_health.WRITE_FAILED, node_health.PMXCFS_ERROR)},
            topic="pmxcfs",
            resolved=Text("The recent log of pmxcfs on {node} shows no unresolved error"),
        ),
        Alert(
            "pmxcfs-sync",
            {(): (SYNC_STUCK,)},
            topic="pmxcfs",
            resolved=Text("pmxcfs is no longer waiting for a synchronization"),
        ),
        Alert(
            "daemons",
            {("node", "unit"): (node_health.DAEMON_DOWN,)},
            topic="daemons",
            explained_by=lambda parts: ["ha-master"] if parts[1] == CRM else [],
            resolved=Text("{unit} on {node} is no longer reported as stopped"),
        ),
        Alert(
            "metrics",
            {NODE: (node_health.METRICS_STALE, node_health.METRICS_MISSING)},
            topic="metrics",
            explained_by=node_fault_keys,
            resolved=Text("pvestatd on {node} publishes its status"),
        ),
        Alert(
            "disk",
            {NODE: (node_health.DISK_LOW,)},
            topic="disk",
            worse="disk-full",
            near_limit=margins.disks_near_low,
            resolved=Text("The root disk of {node} has enough free space"),
        ),
        Alert(
            "disk-full",
            {NODE: (node_health.DISK_FULL,)},
            topic="disk",
            near_limit=margins.disks_near_full,
            resolved=Text("The root disk of {node} is no longer full"),
        ),
        Alert(
            "inodes",
            {NODE: (node_health.INODES_LOW,)},
            topic="inodes",
            worse="inodes-full",
            near_limit=margins.inodes_near_low,
            resolved=Text("The root disk of {node} has enough free inodes"),
        ),
        Alert(
            "inodes-full",
            {NODE: (node_health.INODES_FULL,)},
            topic="inodes",
            near_limit=margins.inodes_near_full,
            resolved=Text("The root disk of {node} has free inodes again"),
        ),
    ),
)
HOST_KEYS_CHECK = declare(
    "host-keys",
    check_host_keys,
    Topic(
        "host-keys",
        Text("SSH host keys"),
        lambda facts: (facts.host_keys, facts.pinned_keys),
        unknown=lambda facts: (*unread(facts, facts.host_keys, facts.pinned_keys), *without_ha_view(facts)),
    ),
    status=InStatus.STORED,
    rollout=InRollout.HALT,
    is_on_cards=True,
    alerts=(
        Alert("host-keys", {NODE: (STALE,)}, resolved=Text("The pinned SSH host key of {node} is no longer stale")),
    ),
)
LEFTOVERS_CHECK = declare(
    "leftovers",
    check_leftovers,
    Topic("leftovers", Text("leftovers of removed nodes"), lambda facts: (facts.folders, facts.replication)),
    status=InStatus.STORED,
    rollout=InRollout.HALT,
    without_alert=(STALE_NODE_DIR.code, ORPHANED_JOBS.code),
)
