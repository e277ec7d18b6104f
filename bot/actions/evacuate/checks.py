"""Checks for `evacuate`: reasons to refuse it, and the impact shown to approvers."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from bot.actions.evacuate import refusals
from bot.actions.evacuate.facts import Args, Evacuation, Facts, Guest
from bot.actions.evacuate.messages import format_gib, format_guests, guest_count
from bot.actions.evacuate.obstacles import affinity_group, guest_obstacles, would_fail_back
from bot.actions.evacuate.placement import MAX_GUESTS, Placement, place_guests
from bot.actions.evacuate.transfer import UNKNOWN_SIZE_H, copied_disks, has_replica, unsized_disks
from bot.cluster.pve.args import GuestIds
from bot.cluster.pve.resources import LXC
from bot.core.action import Finding, Severity, blocker
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.names import NodeName

_BlockedGuest = tuple[Text, Guest, str | Text]


def check_memory(plan: Placement) -> Iterator[Finding]:
    """Refuse if a target's free memory is below the configured memory of the running guests it receives."""
    for target in plan.evac.targets:
        if plan.free_bytes(target) < 0:
            room = plan.evac.resources.nodes[target]
            needed, free = format_gib(plan.needed_bytes(target)), format_gib(max(0, room.memory - room.used))
            yield blocker(refusals.TOO_LITTLE_MEMORY.format(target=target, needed=needed, free=free), FREE_MEMORY)


def headroom_findings(plan: Placement) -> Iterator[Finding]:
    """Describe the guests that each target receives and its remaining capacity."""
    for target in plan.evac.targets:
        if coming := plan.arriving(target):
            yield _headroom(plan, target, len(coming))


def _headroom(plan: Placement, target: NodeName, count: int) -> Finding:
    room, residents = (
        plan.evac.resources.nodes[target],
        [resident for resident in plan.evac.resources.on(target) if resident.is_running],
    )
    coming = [guest for guest in plan.arriving(target) if guest.runs]
    promised = sum(resident.memory for resident in residents) + sum(guest.memory for guest in coming)
    cpus = sum(resident.cpus for resident in residents) + sum(guest.resource.cpus for guest in coming if guest.resource)
    text = OVERCOMMITTED if promised > room.memory else HEADROOM
    filled = text.format(
        target=target,
        guests=guest_count(count),
        left=format_gib(plan.free_bytes(target)),
        memory=format_gib(room.memory),
        promised=format_gib(promised),
        given=cpus,
        cpus=room.cpus,
    )
    return Finding(Severity.WARNING if promised > room.memory else Severity.NOTE, filled)


def describe_impact(plan: Placement) -> Iterator[Finding]:
    evac = plan.evac
    moving = [guest for guest, _ in plan.moves]
    if evac.kept:
        yield Finding(Severity.WARNING, KEPT_GUESTS.format(node=evac.node, guests=format_guests(evac.kept)))
    if len(evac.leaving) > MAX_GUESTS:
        yield Finding(Severity.WARNING, TOO_MANY_GUESTS.format(count=len(evac.leaving), most=len(moving)))
    if restarting := [guest for guest in moving if guest.kind == LXC and guest.runs]:
        yield Finding(Severity.WARNING, DOWNTIME.format(guests=format_guests(restarting)))
    if wanting := [guest for guest in moving if guest.conditions.wants]:
        found = [f"{guest.label} ({', '.join(guest.conditions.wants)})" for guest in wanting]
        yield Finding(Severity.WARNING, NEEDS_DEVICE.format(guests=", ".join(found)))
    if stopped := [guest for guest in moving if not guest.runs]:
        yield Finding(Severity.NOTE, STOPPED.format(guests=format_guests(stopped)))
    yield from _disk_copy_warnings(plan)
    yield from _unverified_warnings(plan)
    yield from _warn_older_target(plan)
    if turned := [guest for guest in moving if any(job.guest == guest.id for job in evac.replication.jobs)]:
        yield Finding(Severity.NOTE, REPLICATION_REVERSES.format(guests=format_guests(turned), node=evac.node))
    if by_ha := [guest for guest in moving if guest.is_ha]:
        yield Finding(Severity.NOTE, BY_HA.format(guests=format_guests(by_ha)))


def _disk_copy_warnings(plan: Placement) -> Iterator[Finding]:
    evac = plan.evac
    sizes = {guest.id: sum(disk.size for disk in copied_disks(evac, guest, target)) for guest, target in plan.moves}
    if copied := [guest for guest, _ in plan.moves if sizes[guest.id]]:
        yield Finding(
            Severity.WARNING, DISKS_COPIED.format(guests=format_guests(copied), size=format_gib(sum(sizes.values())))
        )
    for target in evac.targets:
        for storage, size in plan.overfilled(target, count_thin=True).items():
            free = format_gib(evac.resources.rooms[target, storage].free)
            text = THIN_OVERCOMMITTED.format(storage=storage, target=target, free=free, size=format_gib(size))
            yield Finding(Severity.WARNING, text, CHECK_USAGE)


def _unverified_warnings(plan: Placement) -> Iterator[Finding]:
    evac = plan.evac
    if unsized := [disk.volume for guest, _ in plan.moves for disk in unsized_disks(evac, guest)]:
        yield Finding(Severity.WARNING, UNKNOWN_SIZE.format(disks=", ".join(unsized), hours=UNKNOWN_SIZE_H))
    replicated = [guest for guest, target in plan.moves if has_replica(evac, guest, target)]
    if replicated and evac.settings.synced is None:
        text = REPLICA_UNVERIFIED.format(guests=format_guests(replicated))
        yield Finding(Severity.WARNING, text, CHECK_REPLICATION.format(node=evac.node))
    if reason := evac.facts.settings.silent.get(evac.node):
        yield Finding(Severity.NOTE, SETTINGS_UNREAD.format(why=reason))


def _warn_older_target(plan: Placement) -> Iterator[Finding]:
    found = [(guest, target) for guest, target in plan.moves if guest.migrates_live and plan.evac.is_older(target)]
    if older := [f"{guest.label} ({target})" for guest, target in found]:
        yield Finding(Severity.WARNING, OLDER_TARGET.format(node=plan.evac.node, guests=", ".join(older)), UPGRADE)


def suggest_maintenance(evac: Evacuation) -> Iterator[Finding]:
    """Suggest maintenance mode, without which guests may be placed on the node again."""
    is_requested = evac.in_maintenance(evac.node) or evac.node in evac.ha.asked
    if not is_requested and evac.ha_takes_commands and evac.targets:
        ask = f"maintenance enter {evac.node}"
        yield Finding(Severity.NOTE, NOT_IN_MAINTENANCE.format(node=evac.node), RUN_FIRST.format(line=ask), ask=ask)


def check(args: Args, facts: Facts) -> list[Finding]:
    evac = facts.of(args)
    if evac.node not in evac.views.ids and evac.views.ids:
        known = ", ".join(evac.views.ids)
        return [
            blocker(refusals.NO_SUCH_NODE.format(cluster=evac.views.name, node=evac.node, known=known)),
            *_check_args(evac),
        ]
    if evac.node not in evac.views.ring:
        return [
            blocker(refusals.NODE_OFFLINE.format(node=evac.node), DIAGNOSE.format(node=evac.node)),
            *_check_args(evac),
        ]
    cluster = [*_check_writable(evac), *_require_facts(evac)]
    if cluster:
        return [*cluster, *_check_args(evac)]
    return [
        *_check_args(evac),
        *_check_targets(evac),
        *(_check_guests(evac) if evac.leaving else [_nothing_to_move(evac)]),
    ]


def _check_writable(evac: Evacuation) -> Iterator[Finding]:
    own = evac.facts.members.by_node.get(evac.node)
    if not evac.view.quorate:
        yield blocker(refusals.NO_QUORUM.format(votes=evac.view.total, needed=evac.view.needed), STATUS)
    elif own is None or not own.quorate:
        yield blocker(refusals.READ_ONLY.format(node=evac.node), WAIT)


def _require_facts(evac: Evacuation) -> Iterator[Finding]:
    """Refuse the evacuation if a required fact could not be read from the node."""
    facts = evac.facts
    required = (
        (facts.resources, WHICH_GUESTS),
        (facts.conditions, WHICH_OBSTACLES),
        (facts.conf, WHICH_NODES),
        (facts.ha, WHERE_SERVICES),
        (facts.services, WHICH_SERVICES),
        (facts.rules, WHICH_RULES),
        (facts.storages, WHICH_STORAGES),
        (facts.replication, WHICH_JOBS),
    )
    for each, what in required:
        if evac.node in each.silent:
            yield blocker(refusals.NOT_KNOWN.format(node=evac.node, what=what, why=each.silent[evac.node]))


def _check_args(evac: Evacuation) -> Iterator[Finding]:
    """Check that `--to` and `--keep` name existing nodes and guests, even if migration is blocked."""
    for target in evac.args.to.names if evac.args.to else ():
        if not _is_other_member(evac, target):
            yield blocker(refusals.NO_SUCH_TARGET.format(target=target, cluster=evac.views.name))
    own = {guest.id for guest in evac.guests}
    unknown = [str(id_) for id_ in (evac.args.keep.ids if evac.args.keep else ()) if id_ not in own]
    if unknown and evac.node in evac.facts.conditions.by_node:
        yield blocker(refusals.NO_SUCH_GUEST.format(node=evac.node, guests=", ".join(unknown)))


def _check_targets(evac: Evacuation) -> Iterator[Finding]:
    for target in evac.args.to.names if evac.args.to else ():
        if _is_other_member(evac, target):
            yield from _check_target(evac, target)
    if not evac.targets and not evac.args.to:
        yield blocker(refusals.NO_TARGETS.format(node=evac.node), START_ONE)


def _is_other_member(evac: Evacuation, target: NodeName) -> bool:
    return target in evac.views.ids and target != evac.node


def _check_target(evac: Evacuation, target: NodeName) -> Iterator[Finding]:
    if evac.in_maintenance(target):
        yield blocker(refusals.TARGET_IN_MAINTENANCE.format(target=target), LEAVE.format(target=target))
    if not evac.is_online(target):
        yield blocker(refusals.TARGET_NOT_ONLINE.format(target=target), STATUS)


def _nothing_to_move(evac: Evacuation) -> Finding:
    return blocker(refusals.NO_GUESTS.format(node=evac.node))


def _check_guests(evac: Evacuation) -> list[Finding]:
    plan = place_guests(evac)
    stuck = [*_immovable_guests(evac), *_failing_back_guests(plan), *(_unplaced_guests(plan) if evac.targets else ())]
    blockers = [_blocked_finding(evac, text, found) for text, found in _group_by_reason(stuck)]
    staying = [guest for _, guest, _ in stuck]
    if evac.ha_master_problem and (managed := [guest for guest in evac.leaving if guest.is_ha]):
        blockers.append(replace(evac.ha_master_problem, blocks=True))
        staying += managed
    return [
        *blockers,
        *check_memory(plan),
        *_suggest_keep(evac, staying),
        *describe_impact(plan),
        *headroom_findings(plan),
        *suggest_maintenance(evac),
    ]


def _immovable_guests(evac: Evacuation) -> Iterator[_BlockedGuest]:
    for guest in evac.leaving:
        yield from ((text, guest, what) for text, what in guest_obstacles(evac, guest))


def _failing_back_guests(plan: Placement) -> Iterator[_BlockedGuest]:
    for guest, target in plan.moves:
        if plan.evac.ha_takes_commands and would_fail_back(plan.evac, guest, target):
            yield refusals.HA_FAILS_BACK, guest, ""


def _unplaced_guests(plan: Placement) -> Iterator[_BlockedGuest]:
    for guest in plan.evac.leaving:
        if guest.id in plan.without:
            yield refusals.NO_ELIGIBLE_TARGET, guest, join_texts(plan.without[guest.id], "; ")


def _group_by_reason(stuck: list[_BlockedGuest]) -> Iterator[tuple[Text, list[_BlockedGuest]]]:
    """Group blocked guests by refusal, so that a hundred guests produce only a few findings."""
    for code in dict.fromkeys(entry[0].code for entry in stuck):
        found = [entry for entry in stuck if entry[0].code == code]
        yield found[0][0], found


def _blocked_finding(evac: Evacuation, text: Text, found: list[_BlockedGuest]) -> Finding:
    named = [
        DETAIL.format(guest=verbatim(guest.label), why=reason) if reason else verbatim(guest.label)
        for _, guest, reason in found
    ]
    return blocker(text.format(node=evac.node, guests=join_texts(named, ", ")), FIXES[text.code].format(node=evac.node))


def _suggest_keep(evac: Evacuation, stuck: list[Guest]) -> Iterator[Finding]:
    """Suggest a command that migrates the other guests and shows approvers which ones stay."""
    stay = {partner.id for guest in (*evac.kept, *stuck) for partner in affinity_group(evac, guest)}
    if stuck and len(stay) < len(evac.guests):
        ids = ",".join(map(str, sorted(stay)))
        to = f" --to {evac.args.to}" if evac.args.to else ""
        line = f"evacuate {evac.node}{to} --keep {ids}"
        rest = evac.facts.of(replace(evac.args, keep=GuestIds(ids)))
        if any(_check_targets(rest)) or any(check_memory(place_guests(rest))):
            return  # that command would be refused too
        yield Finding(Severity.NOTE, OTHERS_CAN_MOVE.format(node=evac.node), COMMAND.format(line=line), ask=line)


FREE_MEMORY = Text(
    en="Stop some guests, add targets with --to, or exclude guests with --keep",
    fr="Arrêtez des invités, ajoutez des cibles avec --to ou excluez des invités avec --keep",
)
HEADROOM = Text(
    code="evacuate.target-capacity",
    en="{target} gets {guests} and has {left} of {memory} left (allocated: {promised}, {given} of {cpus} CPUs)",
    fr="{target} reçoit {guests} et garde {left} libres sur {memory} (alloués : {promised}, {given} CPU sur {cpus})",
)
OVERCOMMITTED = Text(
    code="evacuate.memory-overcommitted",
    en="{target} gets {guests} and is overcommitted: {promised} of {memory} allocated ({left} free at current "
    "usage; {given} of {cpus} CPUs)",
    fr="{target} reçoit {guests} et sera en surallocation : {promised} sur {memory} ({left} libres à l'usage "
    "actuel ; {given} CPU sur {cpus})",
)

KEPT_GUESTS = Text(
    code="evacuate.guests-remain",
    en="These guests stay on {node} and stop if it shuts down: {guests}",
    fr="Ces invités restent sur {node} et s'arrêteront avec lui : {guests}",
)
TOO_MANY_GUESTS = Text(
    code="evacuate.guest-limit",
    en="This request migrates only {most} of {count} guests. Run it again for the rest",
    fr="Cette demande ne migre que {most} invités sur {count}. Relancez-la pour les autres",
)
DOWNTIME = Text(
    code="evacuate.container-restart",
    en="Containers restart and are down while they migrate: {guests}",
    fr="Les conteneurs redémarrent et sont indisponibles pendant la migration : {guests}",
)
NEEDS_DEVICE = Text(
    code="evacuate.device-required",
    en="These guests start only if the target has the same device: {guests}",
    fr="Ces invités ne démarrent que si la cible a le même périphérique : {guests}",
)
STOPPED = Text(
    code="evacuate.offline-migration",
    en="Stopped guests migrate offline: {guests}",
    fr="Les invités arrêtés migrent à froid : {guests}",
)
DISKS_COPIED = Text(
    code="evacuate.disks-copied",
    en="Local disks ({size}) are copied over the network: {guests}",
    fr="Les disques locaux ({size}) sont copiés par le réseau : {guests}",
)
UNKNOWN_SIZE = Text(
    code="evacuate.disk-size-unknown",
    en="These local disks of unknown size also migrate: {disks}. Free space for them was not checked; each such guest is allowed {hours} h more",
    fr="Ces disques locaux de taille inconnue migrent aussi : {disks}. L'espace nécessaire n'a pas été vérifié ; chaque invité concerné "
    "dispose de {hours} h de plus",
)
THIN_OVERCOMMITTED = Text(
    code="evacuate.storage-overcommitted",
    en="Storage {storage} on {target} has {free} free and receives disks of up to {size}. It fills up if the thin volumes hold too much data",
    fr="Le stockage {storage} de {target} a {free} de libre et reçoit jusqu'à {size} de disques. Il sera saturé si les volumes à allocation "
    "dynamique contiennent trop de données",
)
CHECK_USAGE = Text(
    en="Check their actual usage before approving", fr="Vérifiez leur occupation réelle avant d'approuver"
)
REPLICA_UNVERIFIED = Text(
    code="evacuate.replica-not-checked",
    en="The replication state is unavailable. Without a replica on the target, these guests' disks are copied in full: {guests}",
    fr="L'état de la réplication est indisponible. Sans réplique sur la cible, les disques de ces invités sont copiés en entier : {guests}",
)
CHECK_REPLICATION = Text(en="On {node}: pvesr status", fr="Sur {node} : pvesr status")
SETTINGS_UNREAD = Text(
    code="evacuate.settings-not-checked",
    en="Not checked: bandwidth limits, replication state and containers' unused volumes. {why}",
    fr="Non vérifiés : limites de bande passante, état de la réplication et volumes inutilisés des conteneurs. {why}",
)
OLDER_TARGET = Text(
    code="evacuate.older-target",
    en="Live migration from {node} to an older Proxmox VE may fail and stop the evacuation: {guests}",
    fr="La migration à chaud de {node} vers un Proxmox VE plus ancien peut échouer et arrêter l'évacuation : {guests}",
)
UPGRADE = Text(
    en="Upgrade the targets first, or stop the guests to migrate them offline",
    fr="Mettez d'abord les cibles à jour, ou arrêtez les invités pour les migrer à froid",
)
REPLICATION_REVERSES = Text(
    code="evacuate.replication-reversed",
    en="These guests migrate to their replication target, then replicate back to {node}: {guests}",
    fr="Ces invités migrent vers leur cible de réplication, puis sont répliqués vers {node} : {guests}",
)
BY_HA = Text(
    code="evacuate.ha-managed",
    en="HA migrates these guests, and each step waits for it: {guests}",
    fr="La HA migre ces invités et chaque étape attend la fin de la migration : {guests}",
)
NOT_IN_MAINTENANCE = Text(
    code="evacuate.not-in-maintenance",
    en="{node} is not in maintenance: HA or an admin may start guests on it again",
    fr="{node} n'est pas en maintenance : la HA ou un administrateur peut y redémarrer des invités",
)
RUN_FIRST = Text(en="First: /pve-cluster {line}", fr="D'abord : /pve-cluster {line}")

STATUS = Text(en="Check /pve-cluster status", fr="Consultez /pve-cluster status")
DIAGNOSE = Text(
    en="Find the cause with /pve-cluster diagnose. If {node} is dead, HA recovers its services; start the other guests elsewhere "
    "by hand once it is known to be off",
    fr="Cherchez la cause avec /pve-cluster diagnose. Si {node} est en panne, la HA reprend ses services ; relancez les autres invités "
    "ailleurs à la main une fois son arrêt confirmé",
)
WAIT = Text(en="This is normal for about 10 s after startup", fr="C'est normal pendant environ 10 s après le démarrage")
LEAVE = Text(en="/pve-cluster maintenance leave {target}", fr="/pve-cluster maintenance leave {target}")
START_ONE = Text(en="Bring another node online first", fr="Remettez d'abord un autre nœud en ligne")
OTHERS_CAN_MOVE = Text(
    code="evacuate.partial-possible",
    en="The other guests can migrate if these stay on {node}",
    fr="Les autres invités peuvent migrer si ceux-ci restent sur {node}",
)
COMMAND = Text(en="/pve-cluster {line}", fr="/pve-cluster {line}")
DETAIL = Text(en="{guest} ({why})", fr="{guest} ({why})")
WHICH_GUESTS = Text(en="the guest list", fr="la liste des invités")
WHICH_OBSTACLES = Text(en="the migration preconditions", fr="les préconditions de migration")
WHICH_NODES = Text(en="the node list", fr="la liste des nœuds")
WHERE_SERVICES = Text(en="the HA status", fr="l'état de la HA")
WHICH_SERVICES = Text(en="the HA resources", fr="les ressources HA")
WHICH_RULES = Text(en="the HA rules", fr="les règles HA")
WHICH_STORAGES = Text(en="the storage config", fr="la configuration du stockage")
WHICH_JOBS = Text(en="the replication jobs", fr="les tâches de réplication")
FIXES = {
    refusals.HIBERNATED.code: Text(
        en="Resume the VM with qm start ID, or leave it on {node} with --keep",
        fr="Réveillez la VM avec qm start ID, ou laissez-la sur {node} avec --keep",
    ),
    refusals.CDROM_IN_SNAPSHOT.code: Text(
        en="Delete the snapshot with qm delsnapshot ID NAME, or leave the VM on {node} with --keep",
        fr="Supprimez l'instantané avec qm delsnapshot ID NOM, ou laissez la VM sur {node} avec --keep",
    ),
    refusals.HA_PINNED.code: Text(
        en="Change the rule to allow another node, or leave the guest on {node} with --keep",
        fr="Modifiez la règle pour autoriser un autre nœud, ou laissez l'invité sur {node} avec --keep",
    ),
    refusals.LOCKED.code: Text(
        en="Wait for the task to finish. If no task is running, clear the stale lock on the node with qm unlock ID "
        "or pct unlock ID",
        fr="Attendez la fin de la tâche. Si aucune n'est en cours, levez le verrou sur le nœud avec qm unlock ID ou "
        "pct unlock ID",
    ),
    refusals.PRECONDITIONS_UNKNOWN.code: Text(
        en="On the node: pvesh get /nodes/NODE/qemu/ID/migrate (containers: lxc)",
        fr="Sur le nœud : pvesh get /nodes/NODE/qemu/ID/migrate (conteneurs : lxc)",
    ),
    refusals.STATE_UNKNOWN.code: Text(
        en="On the node: systemctl status pvestatd", fr="Sur le nœud : systemctl status pvestatd"
    ),
    refusals.DEVICES.code: Text(
        en="Remove the devices, use resource mappings, or stop the guest and exclude it with --keep",
        fr="Retirez les périphériques, utilisez des mappages de ressources, ou arrêtez l'invité et excluez-le avec "
        "--keep",
    ),
    refusals.MOUNTS.code: Text(
        en="Remove the mount points, or mark them shared=1 if every node has them",
        fr="Retirez les points de montage, ou marquez-les shared=1 s'ils existent sur chaque nœud",
    ),
    refusals.LOCAL_CDROM.code: Text(
        en="Eject the image: qm set ID --ide2 none,media=cdrom (adjust the drive name)",
        fr="Éjectez l'image : qm set ID --ide2 none,media=cdrom (adaptez le nom du lecteur)",
    ),
    refusals.SNAPSHOTS.code: Text(
        en="Stop the guest if its storage migrates snapshots offline (ZFS, Btrfs, qcow2 without volume chains), move "
        "the disks to shared storage, or delete the snapshots",
        fr="Arrêtez l'invité si son stockage migre les instantanés à froid (ZFS, Btrfs, qcow2 sans chaînes de "
        "volumes), déplacez les disques sur un stockage partagé ou supprimez les instantanés",
    ),
    refusals.CLONES.code: Text(
        en="Make a full clone, or move the disks to shared storage",
        fr="Créez un clone intégral ou déplacez les disques sur un stockage partagé",
    ),
    refusals.HA_DISARMED.code: Text(en="Rearm HA: /pve-cluster ha arm", fr="Réarmez la HA : /pve-cluster ha arm"),
    refusals.HA_ERROR.code: Text(en="Check /pve-cluster ha status", fr="Consultez /pve-cluster ha status"),
    refusals.HA_MOVES.code: Text(
        en="Try again when the migration has finished", fr="Réessayez une fois la migration terminée"
    ),
    refusals.KEPT_TOGETHER.code: Text(
        en="Keep all of these guests or none, or disable the rule temporarily: ha-manager rules set "
        "resource-affinity RULE --disable 1",
        fr="Gardez tous ces invités ou aucun, ou désactivez temporairement la règle : ha-manager rules set "
        "resource-affinity RULE --disable 1",
    ),
    refusals.HA_FAILS_BACK.code: Text(
        en="Have HA migrate them and keep them off the node: /pve-cluster maintenance enter {node}",
        fr="Pour que la HA les migre sans les ramener : /pve-cluster maintenance enter {node}",
    ),
    refusals.NO_ELIGIBLE_TARGET.code: Text(
        en="Choose other targets with --to, or exclude the guests with --keep",
        fr="Choisissez d'autres cibles avec --to ou excluez les invités avec --keep",
    ),
}
