"""What forbids `evacuate NODE`: all of it at once; and what its approvers must know."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from bot.action import Finding, Level, no
from bot.actions.evacuate import capacity, refusals
from bot.actions.evacuate.consequences import consequences, maintenance
from bot.actions.evacuate.facts import Args, Evacuation, Facts, Guest
from bot.actions.evacuate.obstacles import hindrances, returns, together
from bot.actions.evacuate.spread import Spread, spread
from bot.actions.evacuate.typed import GuestNumbers
from bot.names import NodeName
from bot.text import Text, same


def check(args: Args, facts: Facts) -> list[Finding]:
    evac = facts.of(args)
    if evac.node not in evac.views.ids and evac.views.ids:
        known = ", ".join(evac.views.ids)
        return [no(refusals.NO_SUCH_NODE.fill(cluster=evac.views.name, node=evac.node, known=known)), *_misnamed(evac)]
    if evac.node not in evac.views.ring:
        return [no(refusals.NOT_IN_THE_RING.fill(node=evac.node), START.fill(node=evac.node)), *_misnamed(evac)]
    cluster = [*_writable(evac), *_unknown(evac)]
    if cluster:
        return [*cluster, *_misnamed(evac)]
    return [*_misnamed(evac), *_targets(evac), *(_guests(evac) if evac.leaving else [_nothing(evac)])]


def _writable(evac: Evacuation) -> Iterator[Finding]:
    own = evac.facts.members.by_node.get(evac.node)
    if not evac.view.quorate:
        yield no(refusals.NO_QUORUM.fill(votes=evac.view.total, needed=evac.view.needed), STATUS)
    elif own is None or not own.quorate:
        yield no(refusals.READ_ONLY.fill(node=evac.node), WAIT)


def _unknown(evac: Evacuation) -> Iterator[Finding]:
    """No answer is no answer: nothing is moved on a guess."""
    facts = evac.facts
    asked = (
        (facts.resources, WHICH_GUESTS),
        (facts.conditions, WHAT_HINDERS),
        (facts.conf, WHICH_NODES),
        (facts.ha, WHERE_SERVICES),
        (facts.services, WHICH_SERVICES),
        (facts.rules, WHICH_RULES),
        (facts.storages, WHICH_STORAGES),
        (facts.replication, WHICH_JOBS),
    )
    for each, what in asked:
        if evac.node in each.silent:
            yield no(refusals.NOT_KNOWN.fill(node=evac.node, what=what, why=each.silent[evac.node]))


def _misnamed(evac: Evacuation) -> Iterator[Finding]:
    """What was typed and names nothing: that can be said also where nothing can be moved now."""
    for target in evac.args.to.names if evac.args.to else ():
        if not _is_other(evac, target):
            yield no(refusals.NO_SUCH_TARGET.fill(target=target, cluster=evac.views.name))
    own = {guest.id for guest in evac.guests}
    strange = [str(id_) for id_ in (evac.args.keep.ids if evac.args.keep else ()) if id_ not in own]
    if strange and evac.node in evac.facts.conditions.by_node:
        yield no(refusals.NO_SUCH_GUEST.fill(node=evac.node, guests=", ".join(strange)))


def _targets(evac: Evacuation) -> Iterator[Finding]:
    for target in evac.args.to.names if evac.args.to else ():
        if _is_other(evac, target):
            yield from _target(evac, target)
    if not evac.targets and not evac.args.to:
        yield no(refusals.NO_TARGETS.fill(node=evac.node), START_ONE)


def _is_other(evac: Evacuation, target: NodeName) -> bool:
    return target in evac.views.ids and target != evac.node


def _target(evac: Evacuation, target: NodeName) -> Iterator[Finding]:
    if evac.in_maintenance(target):
        yield no(refusals.TARGET_IN_MAINTENANCE.fill(target=target), LEAVE.fill(target=target))
    if not evac.is_there(target):
        yield no(refusals.TARGET_NOT_ONLINE.fill(target=target), STATUS)


def _nothing(evac: Evacuation) -> Finding:
    return no(refusals.NOTHING.fill(node=evac.node))


def _guests(evac: Evacuation) -> list[Finding]:
    plan = spread(evac)
    stuck = [*_hindered(evac), *_brought_back(plan), *(_without_place(plan) if evac.targets else ())]
    forbids = [_stuck(evac, text, found) for text, found in _grouped(stuck)]
    staying = [guest for _, guest, _ in stuck]
    if evac.ha_master_problem and (managed := [guest for guest in evac.leaving if guest.is_ha]):
        forbids.append(replace(evac.ha_master_problem, blocks=True))
        staying += managed
    return [
        *forbids,
        *capacity.check(plan),
        *_way_out(evac, staying),
        *consequences(plan),
        *capacity.told(plan),
        *maintenance(evac),
    ]


_Stuck = tuple[Text, Guest, str | Text]


def _hindered(evac: Evacuation) -> Iterator[_Stuck]:
    for guest in evac.leaving:
        yield from ((text, guest, what) for text, what in hindrances(evac, guest))


def _brought_back(plan: Spread) -> Iterator[_Stuck]:
    for guest, target in plan.moves:
        if plan.evac.ha_takes_commands and returns(plan.evac, guest, target):
            yield refusals.HA_BRINGS_BACK, guest, ""


def _without_place(plan: Spread) -> Iterator[_Stuck]:
    for guest in plan.evac.leaving:
        if guest.id in plan.without:
            yield refusals.NO_PLACE, guest, _in_a_row(plan.without[guest.id], en="; ", fr=" ; ")


def _grouped(stuck: list[_Stuck]) -> Iterator[tuple[Text, list[_Stuck]]]:
    """By what is in the way, so that a hundred guests make a few sentences."""
    for code in dict.fromkeys(one[0].code for one in stuck):
        found = [one for one in stuck if one[0].code == code]
        yield found[0][0], found


def _stuck(evac: Evacuation, text: Text, found: list[_Stuck]) -> Finding:
    named = [DETAIL.fill(guest=same(guest.named), why=why) if why else same(guest.named) for _, guest, why in found]
    return no(text.fill(node=evac.node, guests=_in_a_row(named)), FIXES[text.code].fill(node=evac.node))


def _in_a_row(texts: Sequence[Text], *, en: str = ", ", fr: str = ", ") -> Text:
    """One after the other, flat: a Text in a Text for each of hundreds of guests is more than Python nests."""
    names = [f"{{one{number}}}" for number in range(len(texts))]
    values = {f"one{number}": one for number, one in enumerate(texts)}
    return Text(en.join(names), fr.join(names)).fill(**values)


def _way_out(evac: Evacuation, stuck: list[Guest]) -> Iterator[Finding]:
    """To move all others: whoever approves that sees which stay."""
    stay = {one.id for guest in (*evac.kept, *stuck) for one in together(evac, guest)}
    if stuck and len(stay) < len(evac.guests):
        ids = ",".join(map(str, sorted(stay)))
        to = f" --to {evac.args.to}" if evac.args.to else ""
        line = f"evacuate {evac.node}{to} --keep {ids}"
        rest = evac.facts.of(replace(evac.args, keep=GuestNumbers(ids)))
        if any(_targets(rest)) or any(capacity.check(spread(rest))):
            return  # that command would be refused too
        yield Finding(Level.NOTE, OTHERS.fill(node=evac.node), TYPE.fill(line=line), ask=line)


STATUS = Text(en="See: /pve-cluster status", fr="Voir : /pve-cluster status")
START = Text(
    en="Find the cause with /pve-cluster diagnose. If {node} is dead, HA recovers its services; start the other guests elsewhere "
    "by hand once it is known to be off",
    fr="Cherchez la cause avec /pve-cluster diagnose. Si {node} est en panne, la HA reprend ses services ; relancez les autres machines "
    "ailleurs à la main une fois son arrêt confirmé",
)
WAIT = Text(en="That is normal for about 10 s after a start", fr="C'est normal environ 10 s après un démarrage")
LEAVE = Text(en="/pve-cluster maintenance leave {target}", fr="/pve-cluster maintenance leave {target}")
START_ONE = Text(en="Bring another node online first", fr="Remettez d'abord un autre nœud en ligne")
OTHERS = Text(
    code="evacuate.partial-possible",
    en="All others on {node} can be moved, if these stay there",
    fr="Toutes les autres de {node} peuvent partir, si celles-ci restent",
)
TYPE = Text(en="/pve-cluster {line}", fr="/pve-cluster {line}")
DETAIL = Text(en="{guest} ({why})", fr="{guest} ({why})")
WHICH_GUESTS = Text(en="which guests run where", fr="quelles machines tournent où")
WHAT_HINDERS = Text(en="what stands in the way of its guests", fr="ce qui retient ses machines")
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
    refusals.CANNOT_TELL.code: Text(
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
    refusals.HA_BRINGS_BACK.code: Text(
        en="/pve-cluster maintenance enter {node}: HA then moves them itself, and keeps them away",
        fr="/pve-cluster maintenance enter {node} : la HA les déplace alors elle-même, et les tient à l'écart",
    ),
    refusals.NO_PLACE.code: Text(
        en="Give other targets with --to, or let them stay with --keep",
        fr="Donnez d'autres cibles avec --to, ou laissez-les avec --keep",
    ),
}
