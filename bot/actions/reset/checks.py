"""Checks of `reset`, and the notes for approvers."""

from typing import Any

from bot.actions.reset import stale
from bot.actions.reset.facts import Args, Facts
from bot.cluster.host.identity import Identity
from bot.cluster.host.repair_advice import START_PMXCFS_FIRST
from bot.cluster.operations.join import lockout
from bot.cluster.placement.newer_disks import warn_of_recorded
from bot.cluster.quorum.views import ClusterViews
from bot.cluster.quorum.votes import votes_needed
from bot.core.action import Finding, PerNode, Severity, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName
from bot.core.silence import is_silence


def check(args: Args, facts: Facts) -> list[Finding]:
    node = args.node
    if node not in facts.nodes:
        return [blocker(NO_SUCH_NODE.format(node=node, known=", ".join(facts.nodes)))]
    if node not in facts.identity.by_node:
        return [_unreachable(node, facts)]
    if facts.is_standalone(node):
        return [blocker(ALREADY_STANDALONE.format(node=node))]
    return [
        *_check_identity(node, facts.identity_of(node), facts.views_without(node)),
        *_check_guests(node, facts),
        *_check_mounts(node, facts),
        *_check_ha_services(node, facts),
        *_check_membership(node, facts),
        *warn_of_recorded(facts.measures.newer_disks, node),
        *_describe_impact(node, facts),
    ]


def _unreachable(node: NodeName, facts: Facts) -> Finding:
    why = facts.identity.errors[node]
    may_be_locked_out = why.code == "ssh.login-refused" and not facts.views_without(node).online(node)
    fix = lockout.restore_login(node, facts.keys) if may_be_locked_out else None
    text = UNREACHABLE.format(node=node, why=why)
    if is_silence(why):
        text = join_texts((text, _NO_HARDWARE_RESET), ". ").format(node=node).with_code(text.code)
        rest = facts.views_without(node)
        if not rest.online(node):
            is_removed = bool(rest.ids) and node not in rest.ids
            fix = (_BOOT_ISOLATED if is_removed else _REMOVE_INSTEAD).format(node=node)
    return blocker(text, fix or REPAIR_ACCESS.format(node=node))


def _check_identity(node: NodeName, identity: Identity, rest: ClusterViews) -> list[Finding]:
    """Verify the hostname and cluster. Resetting the wrong host would take out a member."""
    findings = (
        [blocker(HOSTNAME_MISMATCH.format(node=node, host=identity.host), CHECK_CONFIG)]
        if identity.host != node
        else []
    )
    if identity.conf is None:
        return [*findings, blocker(PARTLY_SEPARATED.format(node=node), MANUAL_FIX)]
    if rest.name and identity.cluster != rest.name:
        findings.append(blocker(OTHER_CLUSTER.format(node=node, own=identity.cluster, rest=rest.name), CHECK_CONFIG))
    return findings


def _authoritative_nodes(node: NodeName, facts: Facts) -> tuple[NodeName, ...]:
    """Return the nodes whose /etc/pve is consulted: this one and the quorate members, or all without quorum."""
    return (node, *(stale.quorate_members(node, facts) or facts.nodes))


def _is_quorate_member(node: NodeName, facts: Facts) -> bool:
    view = facts.view(node)
    return view is not None and view.quorate and len(view.members) > 1


def _check_guests(node: NodeName, facts: Facts) -> list[Finding]:
    guests, moved, sources = (
        facts.guests.by_node.get(node),
        stale.guests(node, facts),
        _authoritative_nodes(node, facts),
    )
    placed = {id_ for name, each in facts.guests.by_node.items() if name in sources for id_ in each.on(node)}
    ids = ", ".join(map(str, sorted(placed - moved.keys())))
    findings = [blocker(GUESTS.format(node=node, ids=ids), _guests_fix(node, facts).format(node=node))] if ids else []
    if moved:
        findings.append(_moved_guests(node, facts, moved))
    if guests is not None and not guests.mounted and not facts.is_empty(node):
        findings.append(blocker(NO_PMXCFS.format(node=node), START_PMXCFS_FIRST.format(node=node)))
    return findings + _require_fact(node, facts.guests, FACT_GUESTS)


def _is_rest_quorate(node: NodeName, facts: Facts) -> bool:
    best = facts.views_without(node).best
    return best is not None and best.quorate


def _guests_fix(node: NodeName, facts: Facts) -> Text:
    if _is_quorate_member(node, facts):
        return MOVE_AWAY
    if _is_only_node(node, facts):
        return BACK_UP_GUESTS
    if not _is_rest_quorate(node, facts):
        return KEEP_RUNNING
    return RECOVER_GUESTS if node in facts.views_without(node).ids else RESTORE_GUESTS


def _moved_guests(node: NodeName, facts: Facts, moved: dict[int, str]) -> Finding:
    """Refuse early if pvestatd reports a running guest. The guard checks the processes themselves."""
    states = facts.guest_states.by_node.get(node)
    guests = ", ".join(f"{id_} ({owner})" for id_, owner in moved.items())
    if states and (count := states.on(node).running):
        containers = facts.guests.by_node[node].containers
        commands = "; ".join(f"{'pct' if id_ in containers else 'qm'} stop {id_}" for id_ in moved)
        fix = STOP_GUESTS.format(node=node, commands=commands)
        return blocker(RUNNING.format(node=node, count=count, guests=guests), fix)
    return Finding(Severity.WARNING, STALE_GUESTS.format(node=node, guests=guests))


def _check_mounts(node: NodeName, facts: Facts) -> list[Finding]:
    mounts, detached = facts.mounts.by_node.get(node), stale.storages(node, facts)
    kept = [mount for mount in mounts.shared if mount.target not in detached] if mounts else []
    shared = ", ".join(f"{mount.target} ({mount.type})" for mount in kept)
    findings = [blocker(SHARED.format(node=node, mounts=shared), DETACH.format(node=node))] if shared else []
    if detached:
        findings.append(
            Finding(Severity.WARNING, STALE_STORAGES.format(node=node, storages=", ".join(detached.values())))
        )
    return findings + _require_fact(node, facts.mounts, FACT_MOUNTS)


def _check_ha_services(node: NodeName, facts: Facts) -> list[Finding]:
    placed = ", ".join(
        sorted(stale.services_on(node, facts, *_authoritative_nodes(node, facts)) - stale.services(node, facts))
    )
    fix = MOVE_SERVICES.format(node=node) if _is_quorate_member(node, facts) else AWAIT_RECOVERY
    if not _is_quorate_member(node, facts) and not _is_rest_quorate(node, facts):
        fix = KEEP_RUNNING.format(node=node)
    findings = [blocker(SERVICES.format(node=node, services=placed), fix)] if placed else []
    return findings + _require_fact(node, facts.ha, FACT_SERVICES)


def _check_membership(node: NodeName, facts: Facts) -> list[Finding]:
    view, best = facts.view(node), facts.views_without(node).best
    # A replacement node may have been given the ID of a removed one.
    is_reused = any(id_ == facts.node_id(node) for name, id_ in facts.views_without(node).ids.items() if name != node)
    is_member = best is not None and facts.node_id(node) in best.member_ids and not is_reused
    if _is_only_node(node, facts):
        findings = [Finding(Severity.WARNING, LAST_NODE.format(node=node, cluster=facts.identity_of(node).cluster))]
    elif (view and view.quorate) or (best and best.quorate and is_member):
        findings = [blocker(HEALTHY.format(node=node), _member_fix(node, facts, is_member=is_member).format(node=node))]
    elif view and len(view.members) > 1:
        findings = [blocker(IN_RING.format(node=node, count=len(view.members) - 1), RESTORE)]
    else:
        findings = []
    if best and best.quorate and is_member:
        left = best.total - next(member.votes for member in best.members if member.id == facts.node_id(node))
        if left < votes_needed(best.expected):
            votes = Text("{n} {n:vote|votes}").format(n=left)
            findings.append(blocker(LOSES_QUORUM.format(node=node, left=votes, needed=votes_needed(best.expected))))
    return findings + _require_fact(node, facts.quorum, FACT_RING)


def _member_fix(node: NodeName, facts: Facts, *, is_member: bool) -> Text:
    """Advise on a node that has quorum or belongs to a quorate partition."""
    if is_member or _is_quorate_member(node, facts):
        return USE_REMOVE
    if not _is_rest_quorate(node, facts):
        return KEEP_RUNNING
    own, theirs = facts.identity_of(node).conf, facts.views_without(node).file
    is_offshoot = own and theirs and own.name == theirs.name and own.version <= theirs.version
    return SECOND_QUORUM if is_offshoot else COMPARE


def _is_only_node(node: NodeName, facts: Facts) -> bool:
    """Return whether the cluster has no other node, in which case `reset` undoes `create`."""
    conf = facts.identity_of(node).conf
    return conf is not None and set(conf.nodes) == {node} and not facts.views_without(node).ids


def _require_fact(node: NodeName, queried: PerNode[Any], what: Text) -> list[Finding]:
    """Refuse if the fact could not be read on the node."""
    return (
        [blocker(READ_FAILED.format(node=node, what=what, why=queried.errors[node]))] if node in queried.errors else []
    )


def _kept_storages(node: NodeName, facts: Facts) -> Finding:
    """Name the shared storages that stay usable. Block storage has no mount that would refuse the reset."""
    detached = stale.storages(node, facts).values()
    shared = [id_ for id_ in stale.shared_storages(node, facts) if id_ not in detached]
    if not shared or _is_only_node(node, facts):
        return Finding(Severity.NOTE, STORAGES.format(node=node))
    return Finding(
        Severity.WARNING, SHARED_KEPT.format(node=node, storages=", ".join(shared)), DISABLE.format(node=node)
    )


def _describe_contents(node: NodeName, facts: Facts) -> list[Finding]:
    """Say what the node's /etc/pve holds afterwards."""
    if facts.is_empty(node):
        return [Finding(Severity.NOTE, EMPTY.format(node=node))]
    secrets = Finding(Severity.WARNING, SECRETS_KEPT.format(node=node), DISABLE_JOBS.format(node=node))
    return [
        Finding(Severity.WARNING, CLUSTER_DATA_DELETED),
        _kept_storages(node, facts),
        *([] if _is_only_node(node, facts) else [secrets]),
    ]


def _describe_impact(node: NodeName, facts: Facts) -> list[Finding]:
    rest = facts.views_without(node)
    findings = [
        Finding(Severity.NOTE, BACKUP),
        *_describe_contents(node, facts),
        Finding(Severity.NOTE, PAUSED.format(node=node)),
    ]
    if not rest.by_node:
        return [Finding(Severity.WARNING, CLUSTER_UNREACHABLE.format(node=node)), *findings]
    if rest.best is not None and not rest.best.quorate:
        findings.insert(0, Finding(Severity.WARNING, REST_WITHOUT_QUORUM.format(node=node)))
    if node in rest.ids:
        findings.append(Finding(Severity.NOTE, STILL_LISTED.format(node=node)))
    return findings


NO_SUCH_NODE = Text(
    "This cluster has no node “{node}”. Nodes: {known}", code="reset.unknown-node", traits=FindingTrait.UNKNOWN_NODE
)
UNREACHABLE = Text("{node} does not respond: {why}", code="reset.node-unreachable", traits=FindingTrait.NODE_ABSENT)
_NO_HARDWARE_RESET = Text("`reset` is no hardware reset: it makes a running node standalone")
REPAIR_ACCESS = Text("Restore the bot's access to {node} first")
_REMOVE_INSTEAD = Text("{node} must run for that. To take a node that is off out of the cluster, use `remove`")
_BOOT_ISOLATED = Text(
    "If {node} is off, do not boot it on the cluster's networks: reinstall it, or cut it off from the other nodes first"
)
ALREADY_STANDALONE = Text("{node} is already standalone", code="reset.already-standalone")
HOSTNAME_MISMATCH = Text("The host configured as {node} is named {host}", code="reset.hostname-mismatch")
CHECK_CONFIG = Text("Check the nodes in config.toml")
PARTLY_SEPARATED = Text(
    "{node} is partly separated: it has no /etc/corosync/corosync.conf but is not standalone",
    code="reset.partly-separated",
)
MANUAL_FIX = Text("Finish manually: see `reset` in the bot's manual")
OTHER_CLUSTER = Text("{node} belongs to the cluster {own}, the others to {rest}", code="reset.cluster-mismatch")
GUESTS = Text("{node} has guests: {ids}", code="reset.has-guests")
MOVE_AWAY = Text("Migrate them first: {suggestion}").suggest("evacuate {node}")
RECOVER_GUESTS = Text(
    "No quorate member reports them on another node. Reconnect {node} and migrate them. Or power it off, and "
    "`remove {node} --dry-run` says how to recover each guest"
)
RESTORE_GUESTS = Text(
    "No quorate member reports them on another node. If the cluster still has their configs, power off {node}, and "
    "`remove {node} --cleanup --dry-run` says how to recover them. If you abandoned them, restore them in the cluster "
    "with `guest restore ID` and try again. Otherwise save the data that you need and reinstall {node}"
)
BACK_UP_GUESTS = Text("Back the guests up and remove them first, or keep {node} as a cluster of one")
KEEP_RUNNING = Text(
    "No other node reports quorum, so {node} may hold the only live copy of the cluster's /etc/pve and guests. "
    "Keep it running, and bring the other nodes back or `remove` them"
)
COMPARE = Text("Find out which side is current first: {suggestion}").suggest("status")
SECOND_QUORUM = Text(
    "{node} has a quorum of its own beside the cluster's, so guests can run twice. Cut its power. "
    "It boots without quorum and can then be reset"
)
STALE_GUESTS = Text(
    "{node} has outdated configuration files for guests that are now on other nodes: {guests}. The files are backed up and "
    "deleted on {node} only. No disk is deleted, but local disks may hold data that was never replicated: "
    "save it before {node} joins again",
    code="reset.stale-guests",
)
RUNNING = Text(
    "{node} reports {count} running {count:guest|guests}. These are on other nodes now and may be running twice: {guests}",
    code="reset.guests-running",
)
# A clean shutdown writes to the disks that the other copy uses. `qm stop` hands an HA guest to HA, which needs quorum.
STOP_GUESTS = Text(
    "Stop them at once, without a shutdown, and only on {node}: {commands}. If that fails, as it does for HA guests, "
    "cut the power of {node} and boot it again: without quorum it starts no guest. Then try again"
)
STALE_STORAGES = Text(
    "{node} still uses the cluster's shared storage: {storages}. The plan disables and unmounts it on {node} only",
    code="reset.storage-detached",
)
AWAIT_RECOVERY = Text("Wait until the quorate cluster has recovered them on another node: {suggestion}").suggest(
    "ha status"
)
NO_PMXCFS = Text("/etc/pve is not mounted on {node}, so its guests cannot be listed", code="reset.pmxcfs-not-mounted")
SHARED = Text("{node} has shared storage mounted: {mounts}", code="reset.shared-storage-mounted")
DETACH = Text(
    "Two clusters sharing a storage can destroy each other's disks. Remove {node} from the storage's node "
    "list, then unmount it there"
)
SERVICES = Text("{node} has HA resources: {services}", code="reset.has-ha-services")
MOVE_SERVICES = Text(
    "Migrate them while the node is a member: {suggestion}. Removing them from HA would leave them unprotected"
).suggest("maintenance enter {node}")
LAST_NODE = Text("{node} is the last node: cluster {cluster} will cease to exist", code="reset.last-node")
HEALTHY = Text("{node} is a healthy member of a quorate cluster", code="reset.quorate-member")
USE_REMOVE = Text(
    "Only stuck or removed nodes can be reset. To remove it permanently, run `remove {node}`, which says what to do first"
)
IN_RING = Text(
    "{node} is in an inquorate partition with {count} other {count:node|nodes}: its vote helps restore quorum",
    code="reset.inquorate-member",
)
RESTORE = Text("Restore quorum first: {suggestion}").suggest("expected")
LOSES_QUORUM = Text(
    "Without {node} the cluster loses quorum: {left} left, {needed} needed", code="reset.would-lose-quorum"
)
READ_FAILED = Text("Cannot read {what} on {node}: {why}", code="reset.read-failed")
FACT_GUESTS = Text("the guest list")
FACT_MOUNTS = Text("the mounts")
FACT_SERVICES = Text("the HA resources")
FACT_RING = Text("the corosync state")
BACKUP = Text(
    "/etc/pve, /etc/corosync and the pmxcfs database are backed up on the node first; the output shows the path",
    code="reset.backup",
)
CLUSTER_DATA_DELETED = Text(
    "The node's copies of other nodes' guest configs and of the HA config are deleted, so that it cannot "
    "start those guests",
    code="reset.cluster-data-deleted",
    traits=FindingTrait.LOSES_DATA,
)
EMPTY = Text(
    "A failed join has emptied /etc/pve on {node}. The reset creates new certificates and restores the bot's login. "
    "Its former users, storages and SSH keys remain only in /var/lib/pve-cluster/backup",
    code="reset.empty-after-join",
)
SECRETS_KEPT = Text(
    "{node} keeps the cluster's CA key, ticket key, users, API tokens, storage passwords and backup jobs",
    code="reset.secrets-kept",
)
DISABLE_JOBS = Text("Unless {node} joins again, disable its backup jobs, and reinstall it before giving it away")
STORAGES = Text(
    "{node} keeps its storage.cfg: remove shared storages before creating guests there",
    code="reset.storage-config-kept",
    traits=FindingTrait.CAUTION,
)
SHARED_KEPT = Text(
    "{node} keeps access to the cluster's shared storage: {storages}. Creating, destroying or backing up guests on {node} "
    "can then destroy the cluster's disks or backups",
    code="reset.shared-storage-kept",
)
DISABLE = Text("After the reset, join {node} again, or run `pvesm set ID --disable 1` there for each storage")
PAUSED = Text(
    "HA, scheduled jobs and guest autostart are paused on {node} during the step, and new SSH logins as root fail. "
    "The step does not start while the node's HA watchdog is armed",
    code="reset.services-paused",
    traits=FindingTrait.CAUTION,
)
CLUSTER_UNREACHABLE = Text(
    "No other node reported its state: {node} may hold the last copy of the cluster's /etc/pve",
    code="reset.cluster-unreachable",
    traits=FindingTrait.NODE_ABSENT,
)
REST_WITHOUT_QUORUM = Text(
    "The other nodes have no quorum, which is needed to remove {node} afterwards", code="reset.cluster-not-quorate"
)
STILL_LISTED = Text(
    "The cluster still lists {node} and expects its vote. Afterwards, power it off and run {suggestion}",
    code="reset.still-listed",
    traits=FindingTrait.CAUTION,
).suggest("remove {node}")
