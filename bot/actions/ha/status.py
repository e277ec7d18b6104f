"""ha status: who decides, which watchdogs are armed, each service, and what is wrong."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Level, NoArgs, Report
from bot.actions.ha import words
from bot.actions.ha.facts import Facts
from bot.actions.ha.standing import disarmed
from bot.actions.ha.table import data, nodes, services, sids
from bot.cluster.ha import ERROR, Ha
from bot.cluster.silence import silent
from bot.cluster.worst import worst_of
from bot.text import Text, counted


def report(_args: NoArgs, facts: Facts, _after: Facts) -> Report:
    if facts.views.best is None or facts.state is None or facts.wanted is None:
        unheard = tuple(silent(*one) for one in facts.quorum.silent.items())
        return Report(
            Level.UNKNOWN, words.NOT_SEEN, findings=unheard, next=(words.typed("status"),), data={"services": None}
        )
    if not sids(facts):
        return _unused(facts)
    found = (*_quorum(facts), *facts.health, *disarmed(facts), *facts.offerable((*_services(facts), *_nodes(facts))))
    guests = counted(len(sids(facts)), en=("guest", "guests"), fr=("machine", "machines"))
    armed = ", ".join(sorted(facts.armed)) or "–"
    text = LOOKS_AFTER
    if any(one.level is Level.BAD for one in found):
        text = NO_MASTER if facts.master_problem else DEGRADED
    headline = text.fill(guests=guests, master=facts.state.master or "?", armed=armed)
    return Report(
        worst_of(one.level for one in found),
        headline,
        findings=found,
        tables=(services(facts), nodes(facts)),
        data=data(facts),
    )


def _unused(facts: Facts) -> Report:
    """An LRM keeps its watchdog for 60 idle rounds after its last service (pve-ha-manager 5.2.0, LRM.pm, work)."""
    found = [*facts.health, *disarmed(facts)]
    if facts.armed:
        text = STILL_ARMED.fill(nodes=", ".join(sorted(facts.armed)), seconds=Ha.WATCHDOG_S)
        found = [*_quorum(facts), *found, Finding(Level.NOTE, text)]
    elif facts.managers is None:
        found.append(Finding(Level.UNKNOWN, LRM_UNKNOWN))
    headline = NO_GUESTS if facts.armed or facts.managers is None else UNUSED
    level = Level.BAD if any(one.level is Level.BAD for one in found) else Level.NOTE
    return Report(level, headline, findings=tuple(found), next=(ADD,), data=data(facts))


def _quorum(facts: Facts) -> Iterator[Finding]:
    best = facts.views.best
    if best is not None and not best.quorate:
        yield Finding(
            Level.BAD,
            NO_QUORUM.fill(nodes=", ".join(sorted(facts.armed)) or "–", seconds=Ha.WATCHDOG_S),
            ask="diagnose quorum",
        )


def _services(facts: Facts) -> Iterator[Finding]:
    for sid, one in (facts.wanted.by_sid if facts.wanted else {}).items():
        if one.state == "disabled" and not (facts.state and facts.state.shown(sid) == ERROR):
            yield Finding(Level.WARNING, IS_DISABLED.fill(sid=sid), ask=f"ha set {sid} --state started")
        if _has_no_guest(sid, facts):
            yield Finding(Level.WARNING, NO_GUEST.fill(sid=sid), ask=f"ha remove {sid}")


def _has_no_guest(sid: str, facts: Facts) -> bool:
    known, number = facts.resources.any, sid[3:]
    return known is not None and number.isdecimal() and int(number) not in known.guests


def _nodes(facts: Facts) -> Iterator[Finding]:
    if facts.managers is None:
        yield Finding(Level.UNKNOWN, LRM_UNKNOWN)
        return
    for node in facts.nodes:
        if facts.managers.in_maintenance(node):
            ask = f"maintenance leave {node}" if facts.state and node in facts.state.asked else ""
            yield Finding(Level.WARNING, IN_MAINTENANCE.fill(node=node), ask=ask)


UNUSED = Text(
    en="HA looks after nothing: no guest is started elsewhere when its node fails, and no watchdog is armed",
    fr="La HA ne s'occupe de rien : aucune machine n'est redémarrée ailleurs si son nœud tombe, aucun watchdog n'est armé",
)
ADD = words.typed("help ha")
LOOKS_AFTER = Text(
    en="HA looks after {guests}; {master} decides; watchdogs armed on {armed}",
    fr="La HA s'occupe de {guests} ; {master} décide ; watchdogs armés sur {armed}",
)
NO_QUORUM = Text(
    code="ha.no-quorum",
    en="There is no quorum: HA does nothing, and {nodes} reset themselves {seconds} s after they lost it",
    fr="Il n'y a pas de quorum : la HA ne fait rien, et {nodes} se réinitialisent {seconds} s après l'avoir perdu",
)
IS_DISABLED = Text(
    code="ha.service-disabled",
    en="{sid} is disabled: HA stopped it, and does not recover it",
    fr="{sid} est désactivé : la HA l'a arrêté et ne le récupère pas",
)
NO_GUEST = Text(
    code="ha.guest-missing",
    en="HA is to look after {sid}, and there is no such guest",
    fr="La HA doit s'occuper de {sid}, et cette machine n'existe pas",
)
IN_MAINTENANCE = Text(
    code="ha.node-in-maintenance",
    en="{node} is in maintenance: HA places nothing there",
    fr="{node} est en maintenance : la HA n'y place rien",
)
NO_MASTER = Text(
    en="HA is not protecting {guests}: there is no active master",
    fr="La HA ne protège pas {guests} : aucun maître n'est actif",
)
DEGRADED = Text(
    en="HA is degraded. It manages {guests}. Master: {master}. Watchdogs armed on {armed}",
    fr="La HA est dégradée. Elle gère {guests}. Maître : {master}. Watchdogs armés sur {armed}",
)
NO_GUESTS = Text(en="HA manages no guests", fr="La HA ne gère aucune machine")
STILL_ARMED = Text(
    code="ha.watchdog-still-armed",
    en="The watchdog stays armed on {nodes} for about ten minutes after the last service was removed. Until then, losing quorum "
    "for {seconds} s resets the node",
    fr="Le watchdog reste armé sur {nodes} environ dix minutes après le retrait du dernier service. D'ici là, une perte de quorum "
    "de {seconds} s réinitialise le nœud",
)
LRM_UNKNOWN = Text(
    code="ha.lrm-not-checked",
    en="The LRMs and their watchdogs were not checked: no node returned lrm_status",
    fr="Les LRM et leurs watchdogs n'ont pas été vérifiés : aucun nœud n'a renvoyé lrm_status",
)
