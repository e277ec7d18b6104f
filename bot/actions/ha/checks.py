"""MERGED

What forbids to tell HA anything, and each of its verbs.

What forbids to tell HA anything, whatever it is: nobody to tell, nobody who says how it stands.

What approvers must know of each of HA's verbs: downtime, watchdogs, what is no longer recovered.

What forbids each of HA's verbs, all of it at once.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from bot.actions.ha import messages
from bot.actions.ha.add import requested_state
from bot.actions.ha.args import ServiceId
from bot.actions.ha.facts import AddArgs, DisarmArgs, Facts, RemoveArgs, SetArgs
from bot.actions.ha.steps import DEFAULT_STATE, ResourceArgs
from bot.cluster.ha import checks
from bot.cluster.ha.checks import CLEAR_ERROR
from bot.cluster.ha.facts import service_id
from bot.cluster.ha.status import DISARMED, ERROR, FENCE, RECOVERY, Ha
from bot.cluster.quorum.votes import as_votes
from bot.core.action import Finding, NoArgs, PerNode, Severity, blocker
from bot.core.i18n import Text, pluralize

NO_VIEW = Text(
    code="ha.no-corosync",
    en="On no node that answers does corosync run: nobody can say how the cluster stands",
    fr="Corosync ne tourne sur aucun nœud qui répond : personne ne peut dire où en est le cluster",
)
NO_QUORUM = Text(
    code="ha.quorum-required",
    en="There is no quorum ({present} of {needed} votes needed): HA can be told nothing",
    fr="Il n'y a pas de quorum ({present} voix sur {needed} nécessaires) : on ne peut rien dire à la HA",
)
NO_TELLER = Text(
    code="ha.no-writable-node",
    en="No node of the ring can be told: on none that answers does /etc/pve take writes",
    fr="Aucun nœud de l'anneau ne peut recevoir l'ordre : /etc/pve n'accepte d'écriture sur aucun de ceux qui répondent",
)
NOT_KNOWN = Text(
    code="ha.facts-missing",
    en="No node says {what}, so nothing is done on a guess",
    fr="Aucun nœud ne dit {what} ; rien n'est fait au jugé",
)
NO_SUCH_GUEST = Text(
    code="ha.unknown-guest", en="This cluster has no guest {id}", fr="Ce cluster n'a pas de machine {id}"
)
WRONG_KIND = Text(code="ha.wrong-guest-type", en="{typed} is {is_}", fr="{typed} est {is_}")
TEMPLATE = Text(
    code="ha.guest-is-template",
    en="{sid} is a template: it never runs, so there is nothing to keep running",
    fr="{sid} est un modèle : il ne tourne jamais, il n'y a rien à faire tourner",
)
ALREADY = Text(
    code="ha.already-managed",
    en="HA looks after {sid} already, and keeps it {state}",
    fr="La HA s'occupe déjà de {sid} et le garde {state}",
)
NOT_MANAGED = Text(code="ha.not-managed", en="HA does not look after {sid}", fr="La HA ne s'occupe pas de {sid}")
SAME = Text(code="ha.state-unchanged", en="HA keeps {sid} {state} already", fr="La HA garde déjà {sid} {state}")
IN_ERROR = Text(
    code="ha.error-not-cleared",
    en="{sid} is in error: HA does nothing with it until somebody has mended and cleared it",
    fr="{sid} est en erreur : la HA n'y touche plus avant que quelqu'un l'ait réparé et remis à zéro",
)
TOO_OLD = Text(
    code="ha.disarm-unsupported",
    en="{nodes}: this pve-ha-manager cannot be disarmed as a whole, which came with 5.1.3",
    fr="{nodes} : ce pve-ha-manager ne sait pas désarmer l'ensemble, ce qui est venu avec 5.1.3",
)
NOT_USED = Text(
    code="ha.nothing-to-disarm",
    en="HA looks after nothing: no watchdog is armed, so there is nothing to disarm",
    fr="La HA ne s'occupe de rien : aucun watchdog n'est armé, il n'y a rien à désarmer",
)
DISARMED_ALREADY = Text(code="ha.already-disarmed", en="HA is {state} already", fr="La HA est déjà {state}")
NOT_DISARMED = Text(code="ha.not-disarmed", en="HA is not disarmed", fr="La HA n'est pas désarmée")


def check_prerequisites(facts: Facts, *asked: tuple[PerNode[Any], Text]) -> list[Finding]:
    """Without these nothing else can be said. *asked*: what else must be known, and how it is called."""
    best = facts.views.best
    if best is None:
        return [blocker(NO_VIEW, facts.start_advice)]
    if not best.quorate:
        return [blocker(NO_QUORUM.format(present=best.total, needed=best.needed), checks.RESTORE_QUORUM)]
    if facts.executor is None:
        return [blocker(NO_TELLER, checks.READ_ONLY_FIX)]
    always = ((facts.ha, checks.STATE_LABEL), (facts.services, checks.SERVICES_LABEL))
    return [*_require_facts(*always, *asked)]


def _require_facts(*asked: tuple[PerNode[Any], Text]) -> Iterator[Finding]:
    yield from (blocker(NOT_KNOWN.format(what=what), checks.RETRY_LATER) for each, what in asked if each.any is None)


def warn_disarmed(facts: Facts) -> Iterator[Finding]:
    if facts.state is not None and facts.state.disarm:
        yield Finding(
            Severity.WARNING,
            DISARMED_WARNING.format(state=facts.state.disarm),
            ask="ha arm" if facts.accepts_commands else "",
        )


DISARMED_WARNING = Text(
    code="ha.disarmed",
    en="HA is {state}: it neither recovers nor moves anything until it is armed again",
    fr="La HA est {state} : elle ne récupère ni ne déplace rien tant qu'elle n'est pas réarmée",
)


MIN_NODES = 3  # ha-manager.adoc: fewer nodes have no reliable quorum
SHUTDOWN_S = 60  # pve-ha-manager 5.2.0, HA/Resources/PVEVM.pm; PVECT.pm does not pass forceStop


def add_impact(args: AddArgs, facts: Facts) -> Iterator[Finding]:
    sid, guest, state = facts.full_sid(args.sid), facts.guest(args.sid), requested_state(args)
    if guest is None:
        return
    # A new stopped service passes through request_stop, which activates the LRM (5.2.0, Tools.pm, count_active_services).
    if state != "ignored":
        yield from warn_watchdog_armed(guest.node, facts)
    if state == "started" and not guest.is_running:
        yield Finding(Severity.WARNING, STARTS.format(sid=sid, node=guest.node))
    elif state == "stopped" and guest.is_running:
        yield from warn_shutdown(sid, guest.node)
    yield from _recovery_warnings(args, facts)
    if len(facts.nodes) < MIN_NODES:
        yield Finding(Severity.WARNING, TOO_FEW.format(count=len(facts.nodes)))


def warn_shutdown(sid: str, node: str) -> Iterator[Finding]:
    yield Finding(Severity.WARNING, STOPS.format(sid=sid, node=node))
    if sid.startswith("vm:"):
        yield Finding(Severity.WARNING, FORCED_STOP.format(sid=sid, seconds=SHUTDOWN_S))


def warn_watchdog_armed(node: str, facts: Facts) -> Iterator[Finding]:
    """What watches over *node* from then on, and how many failures away that is."""
    best = facts.views.best
    if node in facts.armed or best is None:
        return
    votes = as_votes(best)
    text = ARMS_FIRST_WATCHDOG if not facts.armed else ARMS_WATCHDOG
    yield Finding(
        Severity.WARNING, text.format(node=node, seconds=Ha.WATCHDOG_S, failures=failure_count(votes.survives))
    )


def failure_count(failures: int) -> Text:
    return pluralize(failures, en=("more failure", "more failures"), fr=("panne de plus", "pannes de plus"))


def _recovery_warnings(args: AddArgs, facts: Facts) -> Iterator[Finding]:
    """What keeps the guest from being recovered elsewhere."""
    file, resources, guest = facts.file.any, facts.resources.any, facts.guest(args.sid)
    if file is None or resources is None or guest is None:
        return
    sid = facts.full_sid(args.sid)
    shared = {storage for (_, storage), room in resources.rooms.items() if room.is_shared}
    if local := [storage for storage in file.storages if storage not in shared]:
        yield Finding(Severity.WARNING, LOCAL_DISKS.format(sid=sid, storages=", ".join(local), node=guest.node))
    if file.devices:
        yield Finding(Severity.WARNING, DEVICES.format(sid=sid, devices=", ".join(file.devices), node=guest.node))
    if file.lock:
        yield Finding(Severity.WARNING, LOCKED.format(sid=sid, lock=file.lock))


def remove_impact(args: RemoveArgs, facts: Facts) -> Iterator[Finding]:
    yield Finding(Severity.NOTE, UNPROTECTED.format(sid=facts.full_sid(args.sid)))
    if rules := facts.rules_of(args.sid):
        yield from _rule_changes(facts.full_sid(args.sid), rules, facts)
    yield from watchdog_release_note(args, facts)


def _rule_changes(sid: str, names: tuple[str, ...], facts: Facts) -> Iterator[Finding]:
    """See delete_service_from_config in HA/Config.pm of pve-ha-manager 5.2.0."""
    text = {True: LEAVES_RULES, False: STAYS_IN_RULES, None: RULES_UNKNOWN}[facts.purges_rules]
    yield Finding(Severity.WARNING, text.format(sid=sid, rules=", ".join(names)))
    if facts.purges_rules and facts.rule_config:
        members = {rule.name: rule.resources for rule in facts.rule_config.rules}
        members |= {rule.name: rule.resources for rule in facts.rule_config.affinities}
        if emptied := [name for name in names if members[name] == (sid,)]:
            yield Finding(Severity.WARNING, DELETES_RULES.format(rules=", ".join(emptied)))


def set_impact(args: SetArgs, facts: Facts) -> Iterator[Finding]:
    sid, seen = facts.full_sid(args.sid), facts.service_status(args.sid)
    guest = facts.guest(args.sid)  # an ignored service is not in manager_status
    node = seen[0] if seen else guest.node if guest else "?"
    if args.state == "started":
        yield Finding(Severity.NOTE, STARTS.format(sid=sid, node=node))
        yield from warn_watchdog_armed(node, facts) if seen or guest else ()
    elif args.state == "stopped":
        yield from warn_shutdown(sid, node)
        yield from warn_watchdog_armed(node, facts) if guest and not seen else ()
    else:
        yield Finding(Severity.NOTE, UNPROTECTED.format(sid=sid))
        yield from watchdog_release_note(args, facts)


def watchdog_release_note(args: ResourceArgs, facts: Facts) -> Iterator[Finding]:
    """Where it is the last there: also for one that is stopped HA keeps the watchdog (LRM.pm)."""
    seen, placed = facts.service_status(args.sid), facts.state.services if facts.state else {}
    if seen and [sid for sid, (node, _) in placed.items() if node == seen[0]] == [facts.full_sid(args.sid)]:
        yield Finding(Severity.NOTE, RELEASES_WATCHDOG.format(node=seen[0]))


def disarm_impact(args: DisarmArgs, facts: Facts) -> Iterator[Finding]:
    running = [
        sid for sid, (_, state) in (facts.state.services if facts.state else {}).items() if state not in Ha.AT_REST
    ]
    yield Finding(Severity.WARNING, NOTHING_RECOVERED.format(services=", ".join(sorted(running)) or "–"))
    # pve-ha-manager 5.2.0, Manager.pm, handle_disarm
    if waiting := [
        sid for sid in sorted(running) if facts.state and facts.state.display_state(sid) in {FENCE, RECOVERY}
    ]:
        yield Finding(Severity.WARNING, DISARM_DEFERRED.format(services=", ".join(waiting)))
    if facts.state and args.mode == "ignore" and (armed := replace(facts.state, disarm=DISARMED).armed):
        yield Finding(Severity.WARNING, WATCHDOG_STAYS_ARMED.format(nodes=", ".join(sorted(armed))), ask="ha disarm")
    yield Finding(Severity.NOTE, ARM_AGAIN)


def arm_impact(facts: Facts) -> Iterator[Finding]:
    best = facts.views.best
    if best is not None:
        yield Finding(
            Severity.NOTE, SELF_FENCING.format(seconds=Ha.WATCHDOG_S, failures=failure_count(as_votes(best).survives))
        )


ARMS_FIRST_WATCHDOG = Text(
    code="ha.arms-first-watchdog",
    en="This arms the first HA watchdog: from then on {node} resets itself {seconds} s after it has lost the quorum. The cluster "
    "survives {failures} before that",
    fr="Cela arme le premier watchdog HA : dès lors {node} se réinitialise {seconds} s après avoir perdu le quorum. Le cluster "
    "survit à {failures} avant cela",
)
ARMS_WATCHDOG = Text(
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
LOCAL_DISKS = Text(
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
LEAVES_RULES = Text(
    code="ha.removed-from-rules",
    en="{sid} is also taken out of HA's rules: {rules}",
    fr="{sid} est aussi retiré des règles de la HA : {rules}",
)
RELEASES_WATCHDOG = Text(
    code="ha.releases-watchdog",
    en="It is the last that HA has on {node}: ten minutes later its watchdog is let go",
    fr="C'est le dernier que la HA ait sur {node} : dix minutes après, son watchdog est lâché",
)
NOTHING_RECOVERED = Text(
    code="ha.disables-recovery",
    en="While HA is disarmed, nothing is recovered: {services}",
    fr="Tant que la HA est désarmée, rien n'est récupéré : {services}",
)
WATCHDOG_STAYS_ARMED = Text(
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
SELF_FENCING = Text(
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


def check_add(args: AddArgs, facts: Facts) -> list[Finding]:
    known = ((facts.resources, checks.GUESTS_LABEL), (facts.file, messages.FACT_FILE))
    if bad := check_prerequisites(facts, *known) or [
        *facts.require_master(),
        *facts.offerable(_check_guest(args, facts)),
    ]:
        return bad
    return [*warn_disarmed(facts), *add_impact(args, facts)]


def check_remove(args: RemoveArgs, facts: Facts) -> list[Finding]:
    known = ((facts.resources, checks.GUESTS_LABEL), (facts.rules, messages.FACT_RULES))
    if bad := check_prerequisites(facts, *known) or [*check_managed(args, facts)]:
        return bad
    return [*warn_no_master(facts), *warn_disarmed(facts), *remove_impact(args, facts)]


def check_set(args: SetArgs, facts: Facts) -> list[Finding]:
    if bad := check_prerequisites(facts, (facts.resources, checks.GUESTS_LABEL)) or [*check_managed(args, facts)]:
        return bad
    told, seen, sid = facts.resource_config(args.sid), facts.service_status(args.sid), facts.full_sid(args.sid)
    # Only `disabled` is accepted then (pve-ha-manager 5.2.0, API2/HA/Resources.pm, check_service_state).
    if seen and seen[1] == ERROR:
        return [blocker(IN_ERROR.format(sid=sid), CLEAR_ERROR.format(sid=sid, node=seen[0]))]
    if told and told.state == args.state:
        return [blocker(SAME.format(sid=sid, state=told.state))]
    if args.state != "ignored" and (bad := [*facts.require_master()]):
        return bad
    return [*warn_no_master(facts), *warn_disarmed(facts), *set_impact(args, facts)]


def warn_no_master(facts: Facts) -> Iterator[Finding]:
    """Taking a guest out of HA stays possible without a master: it is how one regains manual control."""
    if problem := facts.master_problem:
        yield replace(problem, level=Severity.WARNING)


def check_disarm(args: DisarmArgs, facts: Facts) -> list[Finding]:
    if bad := check_prerequisites(facts, (facts.ha_package, checks.PACKAGE_LABEL)):
        return bad
    bad = [*facts.require_master(), *check_disarm_supported(facts), *facts.offerable(_check_armed(facts))]
    return bad or [*disarm_impact(args, facts)]


def check_arm(_args: NoArgs, facts: Facts) -> list[Finding]:
    if bad := check_prerequisites(facts, (facts.ha_package, checks.PACKAGE_LABEL)):
        return bad
    is_disarmed = facts.state is not None and bool(facts.state.disarm)
    bad = [*facts.require_master(), *check_disarm_supported(facts), *([] if is_disarmed else [blocker(NOT_DISARMED)])]
    return bad or [*arm_impact(facts)]


def _check_guest(args: AddArgs, facts: Facts) -> Iterator[Finding]:
    """The wrong kind has the button of the right one only where that would not be refused in its turn."""
    guest = facts.guest(args.sid)
    if guest is None:
        yield blocker(NO_SUCH_GUEST.format(id=args.sid.id))
        return
    sid = service_id(guest)
    others = [*_check_eligible(args, facts, ServiceId(sid))]
    if args.sid.kind and sid != args.sid:
        yield blocker(WRONG_KIND.format(typed=args.sid, is_=sid), ask="" if others else f"ha add {sid}")
    yield from others


def _check_eligible(args: AddArgs, facts: Facts, sid: ServiceId) -> Iterator[Finding]:
    if facts.file.any and facts.file.any.is_template:
        yield blocker(TEMPLATE.format(sid=sid))
    if told := facts.resource_config(sid):
        state, seen = args.state or DEFAULT_STATE, facts.service_status(sid)
        can_set = state != told.state and not (seen and seen[1] == ERROR)
        yield blocker(ALREADY.format(sid=sid, state=told.state), ask=f"ha set {sid} --state {state}" if can_set else "")


def _check_armed(facts: Facts) -> Iterator[Finding]:
    state = facts.state
    if state and state.disarm:
        yield blocker(DISARMED_ALREADY.format(state=state.disarm), ask="ha arm")
    if not (state and state.services) and not facts.armed:
        yield blocker(NOT_USED)


def check_managed(args: ResourceArgs, facts: Facts) -> Iterator[Finding]:
    if facts.resource_config(args.sid) is None:
        known = ", ".join(sorted(facts.resource_config.by_sid)) if facts.resource_config else ""
        fix: Text | None = MANAGED_SERVICES.format(services=known) if known else None
        yield blocker(NOT_MANAGED.format(sid=facts.full_sid(args.sid)), fix)


def check_disarm_supported(facts: Facts) -> Iterator[Finding]:
    """Each node has a watchdog to let go of, and each may be the manager that takes the command."""
    online = {node: one for node, one in facts.ha_package.by_node.items() if facts.views.online(node)}
    if old := [node for node, one in online.items() if not one.can_disarm]:
        yield blocker(TOO_OLD.format(nodes=", ".join(old)), messages.UPGRADE)


MANAGED_SERVICES = Text(en="It looks after {services}", fr="Elle s'occupe de {services}")
