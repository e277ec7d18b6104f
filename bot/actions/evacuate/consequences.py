"""What approvers must know of an evacuation that nothing forbids."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Level
from bot.actions.evacuate.facts import Evacuation
from bot.actions.evacuate.spread import MOST, Spread
from bot.actions.evacuate.told import gib, names
from bot.actions.evacuate.transfer import UNKNOWN_SIZE_H, copied_disks, has_replica, unsized_disks
from bot.cluster.resources import LXC
from bot.text import Text


def consequences(plan: Spread) -> Iterator[Finding]:
    evac = plan.evac
    moving = [guest for guest, _ in plan.moves]
    if evac.kept:
        yield Finding(Level.WARNING, STAYS.fill(node=evac.node, guests=names(evac.kept)))
    if len(evac.leaving) > MOST:
        yield Finding(Level.WARNING, NOT_ALL.fill(count=len(evac.leaving), most=len(moving)))
    if restarting := [guest for guest in moving if guest.kind == LXC and guest.runs]:
        yield Finding(Level.WARNING, DOWNTIME.fill(guests=names(restarting)))
    if wanting := [guest for guest in moving if guest.conditions.wants]:
        found = [f"{guest.named} ({', '.join(guest.conditions.wants)})" for guest in wanting]
        yield Finding(Level.WARNING, WANTS.fill(guests=", ".join(found)))
    if stopped := [guest for guest in moving if not guest.runs]:
        yield Finding(Level.NOTE, STOPPED.fill(guests=names(stopped)))
    yield from _copies(plan)
    yield from _unverified(plan)
    yield from _to_older(plan)
    if turned := [guest for guest in moving if any(job.guest == guest.id for job in evac.replication.jobs)]:
        yield Finding(Level.NOTE, TURNS.fill(guests=names(turned), node=evac.node))
    if by_ha := [guest for guest in moving if guest.is_ha]:
        yield Finding(Level.NOTE, BY_HA.fill(guests=names(by_ha)))


def _copies(plan: Spread) -> Iterator[Finding]:
    evac = plan.evac
    sizes = {guest.id: sum(disk.size for disk in copied_disks(evac, guest, target)) for guest, target in plan.moves}
    if copied := [guest for guest, _ in plan.moves if sizes[guest.id]]:
        yield Finding(Level.WARNING, COPIES.fill(guests=names(copied), size=gib(sum(sizes.values()))))
    for target in evac.targets:
        for storage, size in plan.overfilled(target, count_thin=True).items():
            free = gib(evac.resources.rooms[target, storage].free)
            text = THIN_OVERCOMMITTED.fill(storage=storage, target=target, free=free, size=gib(size))
            yield Finding(Level.WARNING, text, CHECK_USAGE)


def _unverified(plan: Spread) -> Iterator[Finding]:
    evac = plan.evac
    if unsized := [disk.volume for guest, _ in plan.moves for disk in unsized_disks(evac, guest)]:
        yield Finding(Level.WARNING, UNKNOWN_SIZE.fill(disks=", ".join(unsized), hours=UNKNOWN_SIZE_H))
    replicated = [guest for guest, target in plan.moves if has_replica(evac, guest, target)]
    if replicated and evac.settings.synced is None:
        text = REPLICA_UNVERIFIED.fill(guests=names(replicated))
        yield Finding(Level.WARNING, text, CHECK_REPLICATION.fill(node=evac.node))
    if why := evac.facts.settings.silent.get(evac.node):
        yield Finding(Level.NOTE, SETTINGS_UNREAD.fill(why=why))


def _to_older(plan: Spread) -> Iterator[Finding]:
    found = [(guest, target) for guest, target in plan.moves if guest.goes_live and plan.evac.is_older(target)]
    if older := [f"{guest.named} ({target})" for guest, target in found]:
        yield Finding(Level.WARNING, TO_OLDER.fill(node=plan.evac.node, guests=", ".join(older)), UPGRADE)


def maintenance(evac: Evacuation) -> Iterator[Finding]:
    """An empty node does not stay empty by itself."""
    is_requested = evac.in_maintenance(evac.node) or evac.node in evac.ha.asked
    if not is_requested and evac.ha_takes_commands and evac.targets:
        ask = f"maintenance enter {evac.node}"
        yield Finding(Level.NOTE, NOT_IN_MAINTENANCE.fill(node=evac.node), FIRST.fill(line=ask), ask=ask)


STAYS = Text(
    code="evacuate.guests-remain",
    en="These stay on {node}, and go down with it: {guests}",
    fr="Celles-ci restent sur {node}, et s'arrêtent avec lui : {guests}",
)
NOT_ALL = Text(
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
WANTS = Text(
    code="evacuate.device-required",
    en="These start there only if that node has such a device too: {guests}",
    fr="Ceux-ci n'y démarrent que si ce nœud a aussi un tel périphérique : {guests}",
)
STOPPED = Text(
    code="evacuate.offline-migration",
    en="These are stopped, and are moved as they are: {guests}",
    fr="Celles-ci sont arrêtées, et déplacées telles quelles : {guests}",
)
COPIES = Text(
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
TO_OLDER = Text(
    code="evacuate.older-target",
    en="These go to an older Proxmox VE than that of {node} while they run. That may fail, and then ends it there: {guests}",
    fr="Celles-ci vont en marche vers un Proxmox VE plus ancien que celui de {node}. Cela peut échouer, et tout s'arrête là : {guests}",
)
UPGRADE = Text(
    en="Upgrade those nodes first, or stop the guests, which then move offline",
    fr="Mettez d'abord ces nœuds à jour, ou arrêtez ces machines, qui partent alors à l'arrêt",
)
TURNS = Text(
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
FIRST = Text(en="First: /pve-cluster {line}", fr="D'abord : /pve-cluster {line}")
