"""Checks for `evacuate`: reasons to refuse it, and the impact shown to approvers."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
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
from bot.core.i18n import Text, verbatim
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
            yield refusals.NO_ELIGIBLE_TARGET, guest, _join_texts(plan.without[guest.id], en="; ", fr=" ; ")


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
    return blocker(text.format(node=evac.node, guests=_join_texts(named)), FIXES[text.code].format(node=evac.node))


def _join_texts(texts: Sequence[Text], *, en: str = ", ", fr: str = ", ") -> Text:
    """Join texts without nesting them, which would exceed the recursion limit for hundreds of guests."""
    names = [f"{{one{number}}}" for number in range(len(texts))]
    values = {f"one{number}": text for number, text in enumerate(texts)}
    return Text(en.join(names), fr.join(names)).format(**values)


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
    en="Stop guests there or here, give more targets with --to, or let some stay with --keep",
    fr="Arrêtez des machines là-bas ou ici, donnez plus de cibles avec --to, ou laissez-en avec --keep",
)
HEADROOM = Text(
    code="evacuate.target-capacity",
    en="{target} gets {guests} and has {left} of {memory} left (its guests were promised {promised}, and {given} CPUs of {cpus})",
    fr="{target} reçoit {guests} et il lui reste {left} sur {memory} (ses machines se sont vu promettre {promised}, et {given} CPU "
    "sur {cpus})",
)
OVERCOMMITTED = Text(
    code="evacuate.memory-overcommitted",
    en="{target} gets {guests}, and its guests were then promised {promised} of {memory}: it does if they do not all take it "
    "({left} left by what they take now; {given} CPUs of {cpus})",
    fr="{target} reçoit {guests}, et ses machines se seront vu promettre {promised} sur {memory} : cela tient si toutes ne prennent "
    "pas tout ({left} restants d'après l'usage actuel ; {given} CPU sur {cpus})",
)

KEPT_GUESTS = Text(
    code="evacuate.guests-remain",
    en="These stay on {node}, and go down with it: {guests}",
    fr="Celles-ci restent sur {node}, et s'arrêtent avec lui : {guests}",
)
TOO_MANY_GUESTS = Text(
    code="evacuate.guest-limit",
    en="{count} guests are more than one request can show: this one moves {most}; ask again for the others when it is done",
    fr="{count} machines, c'est plus qu'une demande ne peut en montrer : celle-ci en déplace {most} ; redemandez ensuite pour les "
    "autres",
)
DOWNTIME = Text(
    code="evacuate.container-restart",
    en="Containers cannot move while they run. These stop here and start there, and are down meanwhile: {guests}",
    fr="Un conteneur ne se déplace pas sans arrêt. Ceux-ci s'arrêtent ici et démarrent là-bas, hors service entre-temps : {guests}",
)
NEEDS_DEVICE = Text(
    code="evacuate.device-required",
    en="These start there only if that node has such a device too: {guests}",
    fr="Ceux-ci n'y démarrent que si ce nœud a aussi un tel périphérique : {guests}",
)
STOPPED = Text(
    code="evacuate.offline-migration",
    en="These are stopped, and are moved as they are: {guests}",
    fr="Celles-ci sont arrêtées, et déplacées telles quelles : {guests}",
)
DISKS_COPIED = Text(
    code="evacuate.disks-copied",
    en="Their disks are on local storages and are copied over the network, {size} in all: {guests}",
    fr="Leurs disques sont sur des stockages locaux et sont copiés par le réseau, {size} en tout : {guests}",
)
UNKNOWN_SIZE = Text(
    code="evacuate.disk-size-unknown",
    en="These local disks of unknown size also migrate: {disks}. Free space for them was not checked; each such guest is allowed {hours} h more",
    fr="Ces disques locaux de taille inconnue migrent aussi : {disks}. L'espace nécessaire n'a pas été vérifié ; chaque machine concernée "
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
    fr="L'état de la réplication est indisponible. Sans réplique sur la cible, les disques de ces machines sont copiés en entier : {guests}",
)
CHECK_REPLICATION = Text(en="On {node}: pvesr status", fr="Sur {node} : pvesr status")
SETTINGS_UNREAD = Text(
    code="evacuate.settings-not-checked",
    en="Not checked: bandwidth limits, replication state and containers' unused volumes. {why}",
    fr="Non vérifiés : limites de bande passante, état de la réplication et volumes inutilisés des conteneurs. {why}",
)
OLDER_TARGET = Text(
    code="evacuate.older-target",
    en="These go to an older Proxmox VE than that of {node} while they run. That may fail, and then ends it there: {guests}",
    fr="Celles-ci vont en marche vers un Proxmox VE plus ancien que celui de {node}. Cela peut échouer, et tout s'arrête là : {guests}",
)
UPGRADE = Text(
    en="Upgrade those nodes first, or stop the guests, which then move offline",
    fr="Mettez d'abord ces nœuds à jour, ou arrêtez ces machines, qui partent alors à l'arrêt",
)
REPLICATION_REVERSES = Text(
    code="evacuate.replication-reversed",
    en="These are replicated: they go where their copy is, and are then replicated to {node}: {guests}",
    fr="Celles-ci sont répliquées : elles vont là où est leur copie, puis se répliquent vers {node} : {guests}",
)
BY_HA = Text(
    code="evacuate.ha-managed",
    en="HA looks after these: it moves them itself, and each step waits until it has: {guests}",
    fr="La HA s'occupe de celles-ci : elle les déplace elle-même, et chaque étape l'attend : {guests}",
)
NOT_IN_MAINTENANCE = Text(
    code="evacuate.not-in-maintenance",
    en="{node} is not in maintenance: HA and people may start guests there again",
    fr="{node} n'est pas en maintenance : la HA ou quelqu'un peut y redémarrer des machines",
)
RUN_FIRST = Text(en="First: /pve-cluster {line}", fr="D'abord : /pve-cluster {line}")

STATUS = Text(en="See: /pve-cluster status", fr="Voir : /pve-cluster status")
DIAGNOSE = Text(
    en="Find the cause with /pve-cluster diagnose. If {node} is dead, HA recovers its services; start the other guests elsewhere "
    "by hand once it is known to be off",
    fr="Cherchez la cause avec /pve-cluster diagnose. Si {node} est en panne, la HA reprend ses services ; relancez les autres machines "
    "ailleurs à la main une fois son arrêt confirmé",
)
WAIT = Text(en="That is normal for about 10 s after a start", fr="C'est normal environ 10 s après un démarrage")
LEAVE = Text(en="/pve-cluster maintenance leave {target}", fr="/pve-cluster maintenance leave {target}")
START_ONE = Text(en="Bring another node online first", fr="Remettez d'abord un autre nœud en ligne")
OTHERS_CAN_MOVE = Text(
    code="evacuate.partial-possible",
    en="All others on {node} can be moved, if these stay there",
    fr="Toutes les autres de {node} peuvent partir, si celles-ci restent",
)
COMMAND = Text(en="/pve-cluster {line}", fr="/pve-cluster {line}")
DETAIL = Text(en="{guest} ({why})", fr="{guest} ({why})")
WHICH_GUESTS = Text(en="which guests run where", fr="quelles machines tournent où")
WHICH_OBSTACLES = Text(en="what stands in the way of its guests", fr="ce qui retient ses machines")
WHICH_NODES = Text(en="which nodes there are", fr="quels nœuds existent")
WHERE_SERVICES = Text(en="where HA's services are", fr="où sont les services HA")
WHICH_SERVICES = Text(en="what HA looks after", fr="ce dont la HA s'occupe")
WHICH_RULES = Text(en="what HA's rules say", fr="ce que disent les règles HA")
WHICH_STORAGES = Text(en="which storages are where", fr="quels stockages sont où")
WHICH_JOBS = Text(en="what is replicated", fr="ce qui est répliqué")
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
        fr="Modifiez la règle pour autoriser un autre nœud, ou laissez la machine sur {node} avec --keep",
    ),
    refusals.LOCKED.code: Text(
        en="Wait for its end. Of a task that has died the lock stays: on the node, when nothing works on it any more, qm unlock ID "
        "or pct unlock ID",
        fr="Attendez la fin. D'une tâche morte le verrou reste : sur le nœud, quand plus rien n'y travaille, qm unlock ID ou pct "
        "unlock ID",
    ),
    refusals.PRECONDITIONS_UNKNOWN.code: Text(
        en="Ask it on the node: pvesh get /nodes/NODE/qemu/ID/migrate (containers: lxc)",
        fr="Demandez-le sur le nœud : pvesh get /nodes/NŒUD/qemu/ID/migrate (conteneurs : lxc)",
    ),
    refusals.STATE_UNKNOWN.code: Text(
        en="On the node: systemctl status pvestatd", fr="Sur le nœud : systemctl status pvestatd"
    ),
    refusals.DEVICES.code: Text(
        en="Take the devices out, map them to one of each node, or stop the guest there and let it stay",
        fr="Retirez ces périphériques, associez-les à un par nœud, ou arrêtez la machine et laissez-la",
    ),
    refusals.MOUNTS.code: Text(
        en="Take the mounts out, or mark them shared=1 if every node has them",
        fr="Retirez ces montages, ou marquez-les shared=1 si chaque nœud les possède",
    ),
    refusals.LOCAL_CDROM.code: Text(
        en="Eject it: qm set ID --ide2 none,media=cdrom (the drive that names the image)",
        fr="Éjectez-la : qm set ID --ide2 none,media=cdrom (le lecteur qui nomme l'image)",
    ),
    refusals.SNAPSHOTS.code: Text(
        en="Stop it if the storage takes them along (ZFS, Btrfs, qcow2 without volume chains), move the disks to a shared storage, or delete the snapshots",
        fr="Arrêtez-la si le stockage les emmène (ZFS, Btrfs, qcow2 sans chaîne de volumes), déplacez les disques sur un stockage partagé, ou supprimez les "
        "instantanés",
    ),
    refusals.CLONES.code: Text(
        en="Make it a full clone, or move its disks to a shared storage",
        fr="Faites-en un clone complet, ou déplacez ses disques sur un stockage partagé",
    ),
    refusals.HA_DISARMED.code: Text(en="Arm it again: /pve-cluster ha arm", fr="Réarmez-la : /pve-cluster ha arm"),
    refusals.HA_ERROR.code: Text(
        en="Look at it first: /pve-cluster ha status", fr="Regardez d'abord : /pve-cluster ha status"
    ),
    refusals.HA_MOVES.code: Text(
        en="Wait until it is done, then ask again", fr="Attendez que ce soit fini, puis redemandez"
    ),
    refusals.KEPT_TOGETHER.code: Text(
        en="Keep all of them or none, or disable the rule meanwhile: ha-manager rules set resource-affinity RULE --disable 1",
        fr="Gardez-les toutes ou aucune, ou désactivez la règle entre-temps : ha-manager rules set resource-affinity RÈGLE --disable 1",
    ),
    refusals.HA_FAILS_BACK.code: Text(
        en="/pve-cluster maintenance enter {node}: HA then moves them itself, and keeps them away",
        fr="/pve-cluster maintenance enter {node} : la HA les déplace alors elle-même, et les tient à l'écart",
    ),
    refusals.NO_ELIGIBLE_TARGET.code: Text(
        en="Give other targets with --to, or let them stay with --keep",
        fr="Donnez d'autres cibles avec --to, ou laissez-les avec --keep",
    ),
}
