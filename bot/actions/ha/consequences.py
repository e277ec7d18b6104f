"""What approvers must know of each of HA's verbs: downtime, watchdogs, what is no longer recovered."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from bot.action import Finding, Level
from bot.actions.ha.adding import state as asked_state
from bot.actions.ha.facts import Adding, Disarming, Facts, OfService, Setting
from bot.actions.ha.service import Args
from bot.cluster.ha import DISARMED, FENCE, RECOVERY, Ha
from bot.cluster.votes_without import as_votes
from bot.text import Text, counted

FEW = 3  # ha-manager.adoc: fewer nodes have no reliable quorum
SHUTDOWN_S = 60  # pve-ha-manager 5.2.0, HA/Resources/PVEVM.pm; PVECT.pm does not pass forceStop


def add(args: Adding, facts: Facts) -> Iterator[Finding]:
    sid, guest, state = facts.name(args.sid), facts.guest(args.sid), asked_state(args)
    if guest is None:
        return
    # A new stopped service passes through request_stop, which activates the LRM (5.2.0, Tools.pm, count_active_services).
    if state != "ignored":
        yield from _arms(guest.node, facts)
    if state == "started" and not guest.runs:
        yield Finding(Level.WARNING, STARTS.fill(sid=sid, node=guest.node))
    elif state == "stopped" and guest.runs:
        yield from _stops(sid, guest.node)
    yield from _bound(args, facts)
    if len(facts.nodes) < FEW:
        yield Finding(Level.WARNING, TOO_FEW.fill(count=len(facts.nodes)))


def _stops(sid: str, node: str) -> Iterator[Finding]:
    yield Finding(Level.WARNING, STOPS.fill(sid=sid, node=node))
    if sid.startswith("vm:"):
        yield Finding(Level.WARNING, FORCED_STOP.fill(sid=sid, seconds=SHUTDOWN_S))


def _arms(node: str, facts: Facts) -> Iterator[Finding]:
    """What watches over *node* from then on, and how many failures away that is."""
    best = facts.views.best
    if node in facts.armed or best is None:
        return
    votes = as_votes(best)
    text = FIRST if not facts.armed else ARMS
    yield Finding(Level.WARNING, text.fill(node=node, seconds=Ha.WATCHDOG_S, failures=_more(votes.survives)))


def _more(failures: int) -> Text:
    return counted(failures, en=("more failure", "more failures"), fr=("panne de plus", "pannes de plus"))


def _bound(args: Adding, facts: Facts) -> Iterator[Finding]:
    """What keeps the guest from being recovered elsewhere."""
    file, resources, guest = facts.file.any, facts.resources.any, facts.guest(args.sid)
    if file is None or resources is None or guest is None:
        return
    sid = facts.name(args.sid)
    shared = {storage for (_, storage), room in resources.rooms.items() if room.is_shared}
    if local := [storage for storage in file.storages if storage not in shared]:
        yield Finding(Level.WARNING, LOCAL.fill(sid=sid, storages=", ".join(local), node=guest.node))
    if file.devices:
        yield Finding(Level.WARNING, DEVICES.fill(sid=sid, devices=", ".join(file.devices), node=guest.node))
    if file.lock:
        yield Finding(Level.WARNING, LOCKED.fill(sid=sid, lock=file.lock))


def remove(args: OfService, facts: Facts) -> Iterator[Finding]:
    yield Finding(Level.NOTE, UNPROTECTED.fill(sid=facts.name(args.sid)))
    if rules := facts.rules_of(args.sid):
        yield from _rule_changes(facts.name(args.sid), rules, facts)
    yield from _released(args, facts)


def _rule_changes(sid: str, names: tuple[str, ...], facts: Facts) -> Iterator[Finding]:
    """See delete_service_from_config in HA/Config.pm of pve-ha-manager 5.2.0."""
    text = {True: FORGETS, False: STAYS_IN_RULES, None: RULES_UNKNOWN}[facts.purges_rules]
    yield Finding(Level.WARNING, text.fill(sid=sid, rules=", ".join(names)))
    if facts.purges_rules and facts.bound:
        members = {rule.name: rule.resources for rule in facts.bound.rules}
        members |= {rule.name: rule.resources for rule in facts.bound.affinities}
        if emptied := [name for name in names if members[name] == (sid,)]:
            yield Finding(Level.WARNING, DELETES_RULES.fill(rules=", ".join(emptied)))


def set_(args: Setting, facts: Facts) -> Iterator[Finding]:
    sid, seen = facts.name(args.sid), facts.seen(args.sid)
    guest = facts.guest(args.sid)  # an ignored service is not in manager_status
    node = seen[0] if seen else guest.node if guest else "?"
    if args.state == "started":
        yield Finding(Level.NOTE, STARTS.fill(sid=sid, node=node))
        yield from _arms(node, facts) if seen or guest else ()
    elif args.state == "stopped":
        yield from _stops(sid, node)
        yield from _arms(node, facts) if guest and not seen else ()
    else:
        yield Finding(Level.NOTE, UNPROTECTED.fill(sid=sid))
        yield from _released(args, facts)


def _released(args: Args, facts: Facts) -> Iterator[Finding]:
    """Where it is the last there: also for one that is stopped HA keeps the watchdog (LRM.pm)."""
    seen, placed = facts.seen(args.sid), facts.state.services if facts.state else {}
    if seen and [sid for sid, (node, _) in placed.items() if node == seen[0]] == [facts.name(args.sid)]:
        yield Finding(Level.NOTE, RELEASES.fill(node=seen[0]))


def disarm(args: Disarming, facts: Facts) -> Iterator[Finding]:
    running = [
        sid for sid, (_, state) in (facts.state.services if facts.state else {}).items() if state not in Ha.AT_REST
    ]
    yield Finding(Level.WARNING, NOTHING_RECOVERED.fill(services=", ".join(sorted(running)) or "–"))
    # pve-ha-manager 5.2.0, Manager.pm, handle_disarm
    if waiting := [sid for sid in sorted(running) if facts.state and facts.state.shown(sid) in {FENCE, RECOVERY}]:
        yield Finding(Level.WARNING, DISARM_DEFERRED.fill(services=", ".join(waiting)))
    if facts.state and args.mode == "ignore" and (armed := replace(facts.state, disarm=DISARMED).armed):
        yield Finding(Level.WARNING, KEEPS.fill(nodes=", ".join(sorted(armed))), ask="ha disarm")
    yield Finding(Level.NOTE, ARM_AGAIN)


def arm(facts: Facts) -> Iterator[Finding]:
    best = facts.views.best
    if best is not None:
        yield Finding(Level.NOTE, RESETS.fill(seconds=Ha.WATCHDOG_S, failures=_more(as_votes(best).survives)))


FIRST = Text(
    code="ha.arms-first-watchdog",
    en="This arms the first HA watchdog: from then on {node} resets itself {seconds} s after it has lost the quorum. The cluster "
    "survives {failures} before that",
    fr="Cela arme le premier watchdog HA : dès lors {node} se réinitialise {seconds} s après avoir perdu le quorum. Le cluster "
    "survit à {failures} avant cela",
)
ARMS = Text(
    code="ha.arms-watchdog",
    en="From then on {node} too resets itself {seconds} s after it has lost the quorum; the cluster survives {failures} "
    "before that",
    fr="Dès lors {node} aussi se réinitialise {seconds} s après avoir perdu le quorum ; le cluster survit à {failures} "
    "avant cela",
)
STARTS = Text(
    code="ha.starts-guest",
    en="HA starts {sid} on {node} if it does not run",
    fr="La HA démarre {sid} sur {node} s'il ne tourne pas",
)
STOPS = Text(
    code="ha.stops-guest",
    en="HA shuts {sid} down on {node}: it is away until somebody has it started again; HA still moves it if the node fails",
    fr="La HA arrête {sid} sur {node} : absent jusqu'à ce que quelqu'un le fasse redémarrer ; la HA le déplace encore si le nœud tombe",
)
LOCAL = Text(
    code="ha.local-disks",
    en="{sid} has disks on {storages}, which no other node has: if {node} fails, HA can start it nowhere, unless they are replicated",
    fr="{sid} a des disques sur {storages}, qu'aucun autre nœud n'a : si {node} tombe, la HA ne peut le démarrer nulle part, sauf réplication",
)
DEVICES = Text(
    code="ha.local-devices",
    en="{sid} uses devices of {node} ({devices}): HA can start it only where there are the same",
    fr="{sid} utilise des périphériques de {node} ({devices}) : la HA ne peut le démarrer que là où il y a les mêmes",
)
LOCKED = Text(
    code="ha.guest-locked",
    en="{sid} is locked ({lock}): HA waits until that is over",
    fr="{sid} est verrouillé ({lock}) : la HA attend que cela finisse",
)
TOO_FEW = Text(
    code="ha.too-few-nodes",
    en="With {count} nodes HA cannot rely on the quorum: it wants three at least",
    fr="Avec {count} nœuds la HA ne peut compter sur le quorum : il en faut trois au moins",
)
UNPROTECTED = Text(
    code="ha.guest-unprotected",
    en="{sid} stays as it is, running or not; if its node fails, nobody starts it elsewhere",
    fr="{sid} reste en l'état, en marche ou non ; si son nœud tombe, personne ne le démarre ailleurs",
)
FORGETS = Text(
    code="ha.removed-from-rules",
    en="{sid} is also taken out of HA's rules: {rules}",
    fr="{sid} est aussi retiré des règles de la HA : {rules}",
)
RELEASES = Text(
    code="ha.releases-watchdog",
    en="It is the last that HA has on {node}: ten minutes later its watchdog is let go",
    fr="C'est le dernier que la HA ait sur {node} : dix minutes après, son watchdog est lâché",
)
NOTHING_RECOVERED = Text(
    code="ha.disables-recovery",
    en="While HA is disarmed, nothing is recovered: {services}",
    fr="Tant que la HA est désarmée, rien n'est récupéré : {services}",
)
KEEPS = Text(
    code="ha.watchdog-kept",
    en="In maintenance, and with services still there: {nodes}. In mode `ignore` the watchdog stays armed there; in mode `freeze`, which is "
    "the usual one, it does not",
    fr="En maintenance, et avec encore des services : {nodes}. En mode `ignore` le watchdog y reste armé ; en mode `freeze`, le mode "
    "habituel, non",
)
ARM_AGAIN = Text(
    code="ha.disarm-persists",
    en="It stays so, also over reboots, until somebody arms it again; the bot reminds of it",
    fr="Cela reste ainsi, même après un redémarrage, jusqu'à ce que quelqu'un la réarme ; le bot le rappelle",
)
RESETS = Text(
    code="ha.enables-fencing",
    en="From then on nodes with services reset themselves {seconds} s after they have lost the quorum; the cluster survives {failures} "
    "before that",
    fr="Dès lors les nœuds ayant des services se réinitialisent {seconds} s après avoir perdu le quorum ; le cluster survit à {failures} "
    "avant cela",
)
FORCED_STOP = Text(
    code="ha.forced-stop",
    en="If {sid} has not shut down after {seconds} s, HA powers it off by force. Unsaved data is lost",
    fr="Si {sid} ne s'est pas arrêtée après {seconds} s, la HA l'éteint de force. Les données non enregistrées sont perdues",
)
STAYS_IN_RULES = Text(
    code="ha.stays-in-rules",
    en="{sid} stays in these HA rules: {rules}. Before pve-ha-manager 5.0.7, you must edit them yourself",
    fr="{sid} reste dans ces règles HA : {rules}. Avant pve-ha-manager 5.0.7, vous devez les modifier vous-même",
)
RULES_UNKNOWN = Text(
    code="ha.rule-cleanup-unknown",
    en="The pve-ha-manager version is unknown. From 5.0.7, {sid} is also removed from these rules, and empty ones are deleted: {rules}",
    fr="La version de pve-ha-manager est inconnue. Depuis 5.0.7, {sid} est aussi retiré de ces règles, supprimées si vides : {rules}",
)
DELETES_RULES = Text(
    code="ha.deletes-rules",
    en="HA rules left without resources are deleted: {rules}",
    fr="Les règles HA qui n'ont plus de ressource sont supprimées : {rules}",
)
DISARM_DEFERRED = Text(
    code="ha.disarm-deferred",
    en="HA finishes disarming only after it has recovered {services}",
    fr="La HA ne termine son désarmement qu'après avoir récupéré {services}",
)
