"""Checks of `reset`, and the notes for approvers."""

from __future__ import annotations

from typing import Any

from bot.actions.reset import stale
from bot.actions.reset.facts import Args, Facts
from bot.cluster.host.identity import Identity
from bot.cluster.quorum.views import ClusterViews
from bot.cluster.quorum.votes import votes_needed
from bot.core.action import Finding, PerNode, Severity, blocker
from bot.core.i18n import Text
from bot.core.names import NodeName


def check(args: Args, facts: Facts) -> list[Finding]:
    node = args.node
    if node not in facts.nodes:
        return [blocker(NO_SUCH_NODE.format(node=node, known=", ".join(facts.nodes)))]
    if node not in facts.identity.by_node:
        return [
            blocker(UNREACHABLE.format(node=node, why=facts.identity.silent[node]), REPAIR_ACCESS.format(node=node))
        ]
    if facts.is_standalone(node):
        return [blocker(ALREADY_STANDALONE.format(node=node))]
    return [
        *_check_identity(node, facts.identity_of(node), facts.other_views(node)),
        *_check_guests(node, facts),
        *_check_mounts(node, facts),
        *_check_ha_services(node, facts),
        *_check_membership(node, facts),
        *_describe_impact(node, facts),
    ]


def _check_identity(node: NodeName, identity: Identity, rest: ClusterViews) -> list[Finding]:
    """Verify the hostname and cluster. Resetting the wrong host would take out a member."""
    found = (
        [blocker(HOSTNAME_MISMATCH.format(node=node, host=identity.host), CHECK_CONFIG)]
        if identity.host != node
        else []
    )
    if identity.conf is None:
        return [*found, blocker(PARTLY_SEPARATED.format(node=node), MANUAL_FIX)]
    if rest.name and identity.cluster != rest.name:
        found.append(blocker(OTHER_CLUSTER.format(node=node, own=identity.cluster, rest=rest.name), CHECK_CONFIG))
    return found


def _authoritative_nodes(node: NodeName, facts: Facts) -> tuple[NodeName, ...]:
    """Return the nodes whose /etc/pve is consulted: this one and the quorate members, or all without quorum."""
    return (node, *(stale.quorate_members(node, facts) or facts.nodes))


def _is_quorate_member(node: NodeName, facts: Facts) -> bool:
    view = facts.view(node)
    return view is not None and view.quorate and len(view.members) > 1


def _check_guests(node: NodeName, facts: Facts) -> list[Finding]:
    own, moved, sources = facts.guests.by_node.get(node), stale.guests(node, facts), _authoritative_nodes(node, facts)
    placed = {id_ for name, each in facts.guests.by_node.items() if name in sources for id_ in each.on(node)}
    ids = ", ".join(map(str, sorted(placed - moved.keys())))
    fix = MOVE_AWAY if _is_quorate_member(node, facts) else RECOVER_GUESTS
    found = [blocker(GUESTS.format(node=node, ids=ids), fix.format(node=node))] if ids else []
    if moved:
        found.append(_moved_guests(node, facts, moved))
    if own is not None and not own.mounted:
        found.append(blocker(NO_PMXCFS.format(node=node), START_PMXCFS.format(node=node)))
    return found + _require_fact(node, facts.guests, FACT_GUESTS)


def _moved_guests(node: NodeName, facts: Facts, moved: dict[int, str]) -> Finding:
    """Refuse early if pvestatd reports a running guest. The guard checks the processes themselves."""
    states = facts.guest_states.by_node.get(node)
    guests = ", ".join(f"{id_} ({owner})" for id_, owner in moved.items())
    if states and (count := states.on(node).running):
        return blocker(RUNNING.format(node=node, count=count, guests=guests), STOP_GUESTS.format(node=node))
    return Finding(Severity.WARNING, STALE_GUESTS.format(node=node, guests=guests))


def _check_mounts(node: NodeName, facts: Facts) -> list[Finding]:
    own, detached = facts.mounts.by_node.get(node), stale.storages(node, facts)
    kept = [mount for mount in own.shared if mount.target not in detached] if own else []
    shared = ", ".join(f"{mount.target} ({mount.type})" for mount in kept)
    found = [blocker(SHARED.format(node=node, mounts=shared), DETACH.format(node=node))] if shared else []
    if detached:
        found.append(Finding(Severity.WARNING, STALE_STORAGES.format(node=node, storages=", ".join(detached.values()))))
    return found + _require_fact(node, facts.mounts, FACT_MOUNTS)


def _check_ha_services(node: NodeName, facts: Facts) -> list[Finding]:
    placed = ", ".join(
        sorted(stale.services_on(node, facts, *_authoritative_nodes(node, facts)) - stale.services(node, facts))
    )
    fix = MOVE_SERVICES.format(node=node) if _is_quorate_member(node, facts) else AWAIT_RECOVERY
    found = [blocker(SERVICES.format(node=node, services=placed), fix)] if placed else []
    return found + _require_fact(node, facts.ha, FACT_SERVICES)


def _check_membership(node: NodeName, facts: Facts) -> list[Finding]:
    view, best = facts.view(node), facts.other_views(node).best
    # A replacement node may have been given the ID of a removed one.
    is_reused = any(id_ == facts.node_id(node) for name, id_ in facts.other_views(node).ids.items() if name != node)
    is_member = best is not None and facts.node_id(node) in best.member_ids and not is_reused
    if _is_only_node(node, facts):
        found = [Finding(Severity.WARNING, LAST_NODE.format(node=node, cluster=facts.identity_of(node).cluster))]
    elif (view and view.quorate) or (best and best.quorate and is_member):
        found = [blocker(HEALTHY.format(node=node), USE_REMOVE.format(node=node))]
    elif view and len(view.members) > 1:
        found = [blocker(IN_RING.format(node=node, count=len(view.members) - 1), RESTORE)]
    else:
        found = []
    if best and best.quorate and is_member:
        left = best.total - next(member.votes for member in best.members if member.id == facts.node_id(node))
        if left < votes_needed(best.expected):
            votes = Text(en="{n} {n:vote|votes}", fr="{n} voix").format(n=left)
            found.append(blocker(LOSES_QUORUM.format(node=node, left=votes, needed=votes_needed(best.expected))))
    return found + _require_fact(node, facts.quorum, FACT_RING)


def _is_only_node(node: NodeName, facts: Facts) -> bool:
    """Return whether the cluster has no other node, in which case `reset` undoes `create`."""
    conf = facts.identity_of(node).conf
    return conf is not None and set(conf.nodes) == {node} and not facts.other_views(node).ids


def _require_fact(node: NodeName, queried: PerNode[Any], what: Text) -> list[Finding]:
    """Refuse if the fact could not be read on the node."""
    return (
        [blocker(READ_FAILED.format(node=node, what=what, why=queried.silent[node]))] if node in queried.silent else []
    )


def _kept_storages(node: NodeName, facts: Facts) -> Finding:
    """Name the shared storages that stay usable. Block storage has no mount that would refuse the reset."""
    config, detached = facts.storages.by_node.get(node), stale.storages(node, facts).values()
    shared = [
        id_
        for id_, storage in (config.by_id.items() if config else ())
        if storage.is_shared and not storage.is_disabled and id_ not in detached
        if not storage.nodes or node in storage.nodes
    ]
    if not shared or _is_only_node(node, facts):
        return Finding(Severity.NOTE, STORAGES.format(node=node))
    return Finding(
        Severity.WARNING, SHARED_KEPT.format(node=node, storages=", ".join(shared)), DISABLE.format(node=node)
    )


def _describe_impact(node: NodeName, facts: Facts) -> list[Finding]:
    rest = facts.other_views(node)
    found = [
        Finding(Severity.NOTE, BACKUP),
        Finding(Severity.WARNING, CLUSTER_DATA_DELETED),
        _kept_storages(node, facts),
        Finding(Severity.NOTE, PAUSED.format(node=node)),
    ]
    if not rest.by_node:
        return [Finding(Severity.WARNING, CLUSTER_UNREACHABLE.format(node=node)), *found]
    if rest.best is not None and not rest.best.quorate:
        found.insert(0, Finding(Severity.WARNING, REST_WITHOUT_QUORUM.format(node=node)))
    if node in rest.ids:
        found.append(Finding(Severity.NOTE, STILL_LISTED.format(node=node)))
    return found


NO_SUCH_NODE = Text(
    code="reset.unknown-node",
    en="This cluster has no node “{node}”. Nodes: {known}",
    fr="Ce cluster n'a pas de nœud « {node} ». Nœuds : {known}",
)
UNREACHABLE = Text(
    code="reset.node-unreachable", en="{node} does not respond: {why}", fr="{node} ne répond pas : {why}"
)
REPAIR_ACCESS = Text(
    en="Restore the bot's access to {node} first",
    fr="Rétablissez d'abord l'accès du bot à {node}",
)
ALREADY_STANDALONE = Text(
    code="reset.already-standalone",
    en="{node} is already standalone",
    fr="{node} est déjà autonome",
)
HOSTNAME_MISMATCH = Text(
    code="reset.hostname-mismatch",
    en="The host configured as {node} is named {host}",
    fr="L'hôte configuré comme {node} s'appelle {host}",
)
CHECK_CONFIG = Text(en="Check the nodes in config.toml", fr="Vérifiez les nœuds dans config.toml")
PARTLY_SEPARATED = Text(
    code="reset.partly-separated",
    en="{node} is partly separated: it has no /etc/corosync/corosync.conf but is not standalone",
    fr="{node} est partiellement séparé : il n'a plus /etc/corosync/corosync.conf, sans être autonome",
)
MANUAL_FIX = Text(
    en="Finish manually: see `reset` in the bot's manual",
    fr="Terminez à la main : voir `reset` dans le manuel du bot",
)
OTHER_CLUSTER = Text(
    code="reset.cluster-mismatch",
    en="{node} belongs to the cluster {own}, the others to {rest}",
    fr="{node} appartient au cluster {own}, les autres à {rest}",
)
GUESTS = Text(code="reset.has-guests", en="{node} has guests: {ids}", fr="{node} a des machines : {ids}")
MOVE_AWAY = Text(
    en="Migrate them first: /pve-cluster evacuate {node}", fr="Migrez-les d'abord : /pve-cluster evacuate {node}"
)
RECOVER_GUESTS = Text(
    en="No quorate member reports them on another node. Stop them on {node}, then restore them or move their configuration "
    "files to another node of the quorate cluster. If they are no longer needed, reinstall {node}",
    fr="Aucun membre ayant le quorum ne les signale sur un autre nœud. Arrêtez-les sur {node}, puis restaurez-les ou déplacez leurs "
    "fichiers de configuration vers un autre nœud du cluster qui a le quorum. Si elles ne servent plus, réinstallez {node}",
)
STALE_GUESTS = Text(
    code="reset.stale-guests",
    en="{node} has outdated configuration files for guests that are now on other nodes: {guests}. The files are backed up and "
    "deleted on {node} only. No disk is deleted, but local disks may hold data that was never replicated: "
    "save it before {node} joins again",
    fr="{node} a des fichiers de configuration périmés pour des machines désormais sur d'autres nœuds : {guests}. Ces fichiers "
    "sont sauvegardés puis supprimés sur {node} uniquement. Aucun disque n'est supprimé, mais les disques locaux "
    "peuvent contenir des données jamais répliquées : sauvegardez-les avant de réintégrer {node}",
)
RUNNING = Text(
    code="reset.guests-running",
    en="{node} reports {count} running {count:guest|guests}. These are on other nodes now and may be running twice: {guests}",
    fr="{node} signale {count} {count:machine|machines} en marche. Celles-ci sont désormais sur d'autres nœuds et tournent "
    "peut-être en double : {guests}",
)
STOP_GUESTS = Text(
    en="Stop the guests on {node} or reboot it, then try again",
    fr="Arrêtez les machines sur {node} ou redémarrez-le, puis réessayez",
)
STALE_STORAGES = Text(
    code="reset.storage-detached",
    en="{node} still mounts the cluster's shared storage: {storages}. The plan disables and unmounts it on {node} only",
    fr="{node} monte encore le stockage partagé du cluster : {storages}. Le plan le désactive et le démonte sur {node} uniquement",
)
AWAIT_RECOVERY = Text(
    en="Wait until the quorate cluster has recovered them on another node: /pve-cluster ha status",
    fr="Attendez que le cluster qui a le quorum les ait repris sur un autre nœud : /pve-cluster ha status",
)
NO_PMXCFS = Text(
    code="reset.pmxcfs-not-mounted",
    en="/etc/pve is not mounted on {node}, so its guests cannot be listed",
    fr="/etc/pve n'est pas monté sur {node} : impossible de lister ses invités",
)
START_PMXCFS = Text(
    en="On {node}: systemctl start pve-cluster, then try again",
    fr="Sur {node} : systemctl start pve-cluster, puis réessayez",
)
SHARED = Text(
    code="reset.shared-storage-mounted",
    en="{node} has shared storage mounted: {mounts}",
    fr="{node} a du stockage partagé monté : {mounts}",
)
DETACH = Text(
    en="Two clusters sharing a storage can destroy each other's disks. Remove {node} from the storage's node "
    "list, then unmount it there",
    fr="Deux clusters partageant un stockage peuvent détruire leurs disques. Retirez {node} des nœuds du "
    "stockage, puis démontez celui-ci sur ce nœud",
)
SERVICES = Text(
    code="reset.has-ha-services",
    en="{node} has HA resources: {services}",
    fr="{node} a des ressources HA : {services}",
)
MOVE_SERVICES = Text(
    en="Migrate them while the node is a member: /pve-cluster maintenance enter {node}. Removing them from HA "
    "would leave them unprotected",
    fr="Migrez-les tant que le nœud est membre : /pve-cluster maintenance enter {node}. Les retirer de la HA les "
    "laisserait sans protection",
)
LAST_NODE = Text(
    code="reset.last-node",
    en="{node} is the last node: cluster {cluster} will cease to exist",
    fr="{node} est le dernier nœud : le cluster {cluster} cessera d'exister",
)
HEALTHY = Text(
    code="reset.quorate-member",
    en="{node} is a healthy member of a quorate cluster",
    fr="{node} est un membre sain d'un cluster qui a le quorum",
)
USE_REMOVE = Text(
    en="To remove it permanently, power it off, then run `remove {node}`. Only stuck or removed nodes can be reset",
    fr="Pour le retirer définitivement, éteignez-le, puis lancez `remove {node}`. Seul un nœud bloqué ou retiré "
    "peut être réinitialisé",
)
IN_RING = Text(
    code="reset.inquorate-member",
    en="{node} is in an inquorate partition with {count} other {count:node|nodes}: its vote helps restore quorum",
    fr="{node} est dans une partition sans quorum avec {count} {count:autre nœud|autres nœuds} : sa voix compte "
    "pour le rétablir",
)
RESTORE = Text(
    en="Restore quorum first: /pve-cluster expected", fr="Rétablissez d'abord le quorum : /pve-cluster expected"
)
LOSES_QUORUM = Text(
    code="reset.would-lose-quorum",
    en="Without {node} the cluster loses quorum: {left} left, {needed} needed",
    fr="Sans {node}, le cluster perd le quorum : {left} sur {needed} requises",
)
READ_FAILED = Text(
    code="reset.read-failed",
    en="Cannot read {what} on {node}: {why}",
    fr="Impossible de lire {what} sur {node} : {why}",
)
FACT_GUESTS = Text(en="the guest list", fr="la liste des invités")
FACT_MOUNTS = Text(en="the mounts", fr="les montages")
FACT_SERVICES = Text(en="the HA resources", fr="les ressources HA")
FACT_RING = Text(en="the corosync state", fr="l'état de corosync")
BACKUP = Text(
    code="reset.backup",
    en="/etc/pve, /etc/corosync and the pmxcfs database are backed up on the node first; the output shows the path",
    fr="/etc/pve, /etc/corosync et la base pmxcfs sont d'abord sauvegardés sur le nœud ; la sortie indique le chemin",
)
CLUSTER_DATA_DELETED = Text(
    code="reset.cluster-data-deleted",
    en="The node's copies of other nodes' guest configs and of the HA config are deleted, so that it cannot "
    "start those guests",
    fr="Les copies locales des configurations HA et des invités des autres nœuds sont supprimées, pour que ce "
    "nœud ne les démarre pas",
)
STORAGES = Text(
    code="reset.storage-config-kept",
    en="{node} keeps its storage.cfg: remove shared storages before creating guests there",
    fr="{node} conserve son storage.cfg : retirez les stockages partagés avant d'y créer des invités",
)
SHARED_KEPT = Text(
    code="reset.shared-storage-kept",
    en="{node} keeps access to the cluster's shared storage: {storages}. Creating, destroying or backing up guests on {node} "
    "can then destroy the cluster's disks or backups",
    fr="{node} garde l'accès au stockage partagé du cluster : {storages}. Créer, détruire ou sauvegarder des machines sur {node} "
    "peut alors détruire des disques ou des sauvegardes du cluster",
)
DISABLE = Text(
    en="After the reset, join {node} again, or run `pvesm set ID --disable 1` there for each storage",
    fr="Après la séparation, réintégrez {node} au cluster, ou lancez-y `pvesm set ID --disable 1` pour chaque stockage",
)
PAUSED = Text(
    code="reset.services-paused",
    en="HA, scheduled jobs and guest autostart are paused on {node} during the step, and new SSH logins as root fail. "
    "The step does not start while the node's HA watchdog is armed",
    fr="La HA, les tâches planifiées et le démarrage automatique des machines sont suspendus sur {node} pendant l'étape, et les "
    "nouvelles connexions SSH de root échouent. L'étape ne démarre pas tant que le watchdog HA du nœud est armé",
)
CLUSTER_UNREACHABLE = Text(
    code="reset.cluster-unreachable",
    en="No other node reported its state: {node} may hold the last copy of the cluster's /etc/pve",
    fr="Aucun autre nœud n'a indiqué son état : {node} détient peut-être la dernière copie de /etc/pve",
)
REST_WITHOUT_QUORUM = Text(
    code="reset.cluster-not-quorate",
    en="The other nodes have no quorum, which is needed to remove {node} afterwards",
    fr="Les autres nœuds n'ont pas le quorum, nécessaire pour retirer {node} ensuite",
)
STILL_LISTED = Text(
    code="reset.still-listed",
    en="The cluster still lists {node} and expects its vote. Afterwards, power it off and run /pve-cluster "
    "remove {node}",
    fr="Le cluster référence encore {node} et attend sa voix. Ensuite, éteignez-le et lancez /pve-cluster remove "
    "{node}",
)
