"""What follows from putting a node into maintenance: what moves, what does not, what that costs, what is left of the quorum."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from bot.action import Finding, Level
from bot.actions.maintenance.room import Room, may_run
from bot.cluster.ha_sight import sid_of
from bot.cluster.resources import Resource
from bot.cluster.votes_without import as_votes, votes_without
from bot.text import Text, counted

_GIB = 1024**3
_NAMED = 12  # of very many only so many are named


def of(room: Room) -> Iterator[Finding]:
    yield from _moves(room)
    yield from _stays(room)
    yield from _ties(room)
    yield from _memory(room)
    yield from _quorum(room)
    yield Finding(Level.NOTE, UNTIL.fill(node=room.node))


def _moves(room: Room) -> Iterator[Finding]:
    facts = room.facts
    if facts.wanted is not None and not facts.wanted.by_sid:
        fix, ask = (evacuate(room), f"evacuate {room.node}") if room.staying() else (None, "")
        yield Finding(Level.WARNING, NO_SERVICES, fix, ask=ask)
        return
    if not room.leaving:
        yield Finding(Level.NOTE, NOTHING_MOVES.fill(node=room.node))
        return
    one_way = facts.not_returning(room.node, room.leaving)
    allowed = {node for sid in room.leaving for node in room.allowed(sid)}
    others = ", ".join(node for node in room.others if node in allowed)
    if returning := [sid for sid in room.leaving if sid not in one_way]:
        yield Finding(Level.NOTE, MOVES.fill(services=named(returning), others=others))
    if one_way:
        yield Finding(Level.NOTE, ONE_WAY.fill(services=with_reasons(one_way), others=others))
    if containers := [sid for sid in room.leaving if sid.startswith("ct:")]:
        yield Finding(Level.WARNING, DOWNTIME.fill(services=named(containers)))


def _stays(room: Room) -> Iterator[Finding]:
    """Running guests that HA does not know go off with the node; what is stopped only cannot be started meanwhile."""
    there = room.staying()
    running = [described(guest) for guest in there if may_run(guest)]
    if running:
        fix = evacuate(room)
        yield Finding(
            Level.WARNING, STAY.fill(node=room.node, guests=named(running)), fix, ask=f"evacuate {evacuate_args(room)}"
        )
    if idle := len(there) - len(running):
        yield Finding(Level.NOTE, IDLE.fill(guests=counted(idle, en=GUESTS_EN, fr=GUESTS_FR), node=room.node))


def _ties(room: Room) -> Iterator[Finding]:
    if stuck := room.stuck():
        yield pinned(room, stuck)
    if tied := room.tied():
        yield Finding(Level.WARNING, DEVICES.fill(services=_with(tied)), BY_HAND)
    if disks := room.local_disks():
        yield Finding(Level.WARNING, LOCAL_DISKS.fill(services=_with(disks)))
    if unsaid := room.unsaid():
        yield Finding(
            Level.UNKNOWN, TIES_UNKNOWN.fill(services=named([*unsaid]), why=next(iter(unsaid.values())) or "–")
        )


def pinned(room: Room, sids: tuple[str, ...]) -> Finding:
    rules = sorted({name for sid in sids for name in room.pinned_by(sid)})
    return Finding(Level.WARNING, STUCK.fill(services=named(sids), node=room.node, rules=named(rules)), RULES)


def stay_away(reasons: Mapping[str, str], node: str) -> Iterator[Finding]:
    if reasons:
        yield Finding(Level.NOTE, STAY_AWAY.fill(services=with_reasons(reasons), node=node))


def with_reasons(reasons: Mapping[str, str]) -> str:
    return named([f"{sid} ({why})" for sid, why in reasons.items()])


def _with(found: Mapping[str, tuple[str, ...]]) -> str:
    return named([f"{sid} ({', '.join(what)})" for sid, what in found.items()])


def _memory(room: Room) -> Iterator[Finding]:
    if not room.leaving:
        return
    if mute := room.mute():
        yield Finding(Level.UNKNOWN, MEMORY_UNKNOWN.fill(nodes=", ".join(mute)))
        return
    amounts = {"needed": room.needed / _GIB, "free": room.free / _GIB, "others": ", ".join(room.others)}
    if large := room.too_large():
        yield Finding(Level.WARNING, TOO_LARGE.fill(services=named(large)), MAKE_ROOM)
    if room.needed > room.free:
        yield Finding(Level.WARNING, TOO_LITTLE.fill(**amounts), MAKE_ROOM)
    elif not large:
        yield Finding(Level.NOTE, ENOUGH.fill(**amounts))


def _quorum(room: Room) -> Iterator[Finding]:
    """The node stays a voter; it is meant to be switched off, though."""
    best, after = room.facts.views.best, votes_without(room.facts.views, room.node)
    if best is None or after is None:
        return
    now = as_votes(best)
    numbers = {"node": room.node, "now": now.present, "after": after.present, "needed": after.needed}
    if after.quorate:
        yield Finding(Level.NOTE, KEEPS.fill(failures=_more(after.survives), **numbers))
    else:
        yield Finding(Level.WARNING, LOSES.fill(**numbers), NOT_OFF)


def _more(failures: int) -> Text:
    return counted(failures, en=("more may fail",) * 2, fr=("panne encore possible", "pannes encore possibles"))


def evacuate(room: Room) -> Text:
    return EVACUATE.fill(node=evacuate_args(room))


def evacuate_args(room: Room) -> str:
    """`evacuate` is refused unless pinned services are kept."""
    keep = ",".join(sid.partition(":")[2] for sid in room.stuck())
    return f"{room.node} --keep {keep}" if keep else room.node


def named(what: tuple[str, ...] | list[str]) -> str:
    more = f" … (+{len(what) - _NAMED})" if len(what) > _NAMED else ""
    return ", ".join(what[:_NAMED]) + more


def described(guest: Resource) -> str:
    return f"{sid_of(guest)} {guest.name}".rstrip()


GUESTS_EN, GUESTS_FR = ("guest", "guests"), ("machine", "machines")
NO_SERVICES = Text(
    code="maintenance.no-services",
    en="HA has no services here at all: maintenance would move nothing",
    fr="La HA n'a aucun service ici : la maintenance ne déplacerait rien",
)
NOTHING_MOVES = Text(
    code="maintenance.nothing-moves",
    en="HA has nothing on {node} that it would move",
    fr="La HA n'a rien sur {node} qu'elle déplacerait",
)
MOVES = Text(
    code="maintenance.services-move",
    en="HA moves these away by itself, and back when the maintenance ends: {services}; to {others}",
    fr="La HA déplace elle-même ceux-ci, et les ramène à la fin de la maintenance : {services} ; vers {others}",
)
DOWNTIME = Text(
    code="maintenance.restarts-containers",
    en="Containers cannot move while they run: each is shut down, moved and started again, both ways: {services}",
    fr="Les conteneurs ne se déplacent pas en marche : chacun est arrêté, déplacé et redémarré, à l'aller et au retour : {services}",
)
STAY = Text(
    code="maintenance.running-guests-stay",
    en="These run on {node}, and HA does not move them: {guests}",
    fr="Celles-ci tournent sur {node}, et la HA ne les déplace pas : {guests}",
)
IDLE = Text(
    code="maintenance.stopped-guests-stay",
    en="Stopped guests and templates stay on {node}: {guests}",
    fr="Les machines arrêtées et les modèles restent sur {node} : {guests}",
)
EVACUATE = Text(
    en="What HA does not move: /pve-cluster evacuate {node}, or by hand, or shut down before the node is",
    fr="Ce que la HA ne déplace pas : /pve-cluster evacuate {node}, ou à la main, ou arrêter avant le nœud",
)
STUCK = Text(
    code="maintenance.services-pinned",
    en="HA's rules ({rules}) leave these no other node, so they stay on {node} and run: {services}",
    fr="Les règles de la HA ({rules}) ne laissent aucun autre nœud à ceux-ci, qui restent et tournent sur {node} : {services}",
)
RULES = Text(
    en="Widen the rule or group meanwhile, or shut them down: ha-manager rules list (groupconfig before Proxmox VE 9)",
    fr="Élargissez la règle ou le groupe entre-temps, ou arrêtez-les : ha-manager rules list (groupconfig avant Proxmox VE 9)",
)
DEVICES = Text(
    code="maintenance.local-devices",
    en="These have something of their node itself, and may not move while they run: {services}",
    fr="Ceux-ci ont quelque chose du nœud lui-même, et peuvent ne pas se déplacer en marche : {services}",
)
BY_HAND = Text(
    en="HA tries, and leaves them there when it fails: shut them down, or map the device on other nodes",
    fr="La HA essaie, et les laisse là en cas d'échec : arrêtez-les, ou mappez le périphérique sur d'autres nœuds",
)
LOCAL_DISKS = Text(
    code="maintenance.local-disks",
    en="These have disks that only their node has, which are copied over the network: that takes long: {services}",
    fr="Ceux-ci ont des disques que seul leur nœud a, copiés par le réseau : cela prend du temps : {services}",
)
TIES_UNKNOWN = Text(
    code="maintenance.preconditions-unknown",
    en="Whether disks or devices tie these to their node is not known: {services} ({why})",
    fr="On ne sait pas si des disques ou périphériques lient ceux-ci à leur nœud : {services} ({why})",
)
MEMORY_UNKNOWN = Text(
    code="maintenance.memory-unknown",
    en="How much memory is free is not known of {nodes}",
    fr="La mémoire libre n'est pas connue de {nodes}",
)
TOO_LARGE = Text(
    code="maintenance.guest-too-large",
    en="No node that may take them has that much memory free: {services}",
    fr="Aucun nœud possible n'a autant de mémoire libre : {services}",
)
TOO_LITTLE = Text(
    code="maintenance.memory-insufficient",
    en="What moves may take {needed} GiB of memory, and {others} together have {free} GiB free: HA does not look at that",
    fr="Ce qui se déplace peut prendre {needed} Gio de mémoire, et {others} en ont ensemble {free} de libres : la HA n'y regarde pas",
)
MAKE_ROOM = Text(
    en="Shut guests down that can wait, here or there", fr="Arrêtez des machines qui peuvent attendre, ici ou là"
)
ENOUGH = Text(
    code="maintenance.memory-sufficient",
    en="What moves may take {needed} GiB of memory; {others} together have {free} GiB free",
    fr="Ce qui se déplace peut prendre {needed} Gio de mémoire ; {others} en ont ensemble {free} de libres",
)
KEEPS = Text(
    code="maintenance.quorum-kept",
    en="Maintenance costs no vote. If {node} is then switched off: {now} → {after} {after:vote|votes}, {needed} needed, {failures}",
    fr="La maintenance ne coûte pas de voix. Si {node} est ensuite éteint : {now} → {after} voix, il en faut {needed}, {failures}",
)
LOSES = Text(
    code="maintenance.quorum-at-risk",
    en="If {node} is then switched off, the quorum is lost: {now} → {after} {after:vote|votes}, {needed} needed",
    fr="Si {node} est ensuite éteint, le quorum est perdu : {now} → {after} voix, il en faut {needed}",
)
NOT_OFF = Text(
    en="Bring other nodes back before it goes off: /pve-cluster status",
    fr="Ramenez d'autres nœuds avant de l'éteindre : /pve-cluster status",
)
UNTIL = Text(
    code="maintenance.persists",
    en="It lasts, also over a reboot of {node}, until somebody ends it: you will be reminded in this thread",
    fr="Elle dure, même après un redémarrage de {node}, jusqu'à ce que quelqu'un y mette fin : un rappel viendra dans ce fil",
)
ONE_WAY = Text(
    code="maintenance.services-move-one-way",
    en="HA moves these services to {others}. Their options or rules keep them there after the maintenance: {services}",
    fr="La HA déplace ces services vers {others}. Leurs options ou règles les y maintiennent après la maintenance : {services}",
)
STAY_AWAY = Text(
    code="maintenance.services-stay-away",
    en="These services stay where they are. Their state, options or rules keep HA from moving them back to {node}: {services}",
    fr="Ces services restent en place. Leur état, leurs options ou leurs règles empêchent leur retour sur {node} : {services}",
)
