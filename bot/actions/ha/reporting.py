"""MERGED

HA's services, and its part on each node, in rows.

What is told after one of HA's verbs: what HA was told, and whether it has done it. `ha-manager` itself only queues.
"""

from __future__ import annotations

from bot.actions.ha import messages
from bot.actions.ha.add import requested_state
from bot.actions.ha.facts import AddArgs, DisarmArgs, Facts, RemoveArgs, SetArgs
from bot.cluster.ha.status import DISARMED, ERROR, Ha
from bot.core.action import Cell, Finding, Json, NoArgs, Report, Severity, Table
from bot.core.i18n import Text

NONE = "–"


def service_table(facts: Facts) -> Table:
    columns = (SERVICE, NAME, NODE, STATE, REQUESTED, RULES)
    return Table(columns, tuple(_service_row(sid, facts) for sid in service_ids(facts)), SERVICES)


def service_ids(facts: Facts) -> tuple[str, ...]:
    """What HA was told of, and what it still has."""
    told = facts.resource_config.by_sid if facts.resource_config else {}
    seen = facts.state.services if facts.state else {}
    return tuple(sorted({*told, *seen}, key=lambda sid: (sid[:2], int(sid[3:]) if sid[3:].isdecimal() else 0)))


def _service_row(sid: str, facts: Facts) -> tuple[Cell, ...]:
    told = facts.resource_config.by_sid.get(sid) if facts.resource_config else None
    ha = facts.state or Ha()
    node, _ = ha.services.get(sid, (NONE, NONE))
    named = facts.rule_config.names_for_service(sid) if facts.rule_config else ()
    group = [told.group] if told and told.group else []
    asked, rules = told.state if told else NONE, ", ".join((*named, *group)) or NONE
    return sid, _guest_name(sid, facts), node, ha.display_state(sid) or NONE, asked, rules


def _guest_name(sid: str, facts: Facts) -> str:
    guests = facts.resources.any.guests if facts.resources.any else {}
    number = sid[3:]
    guest = guests.get(int(number)) if number.isdecimal() else None
    return guest.name if guest and guest.name else NONE


def node_table(facts: Facts) -> Table:
    columns = (NODE, RING, LRM, WATCHDOG, COUNT)
    return Table(columns, tuple(_node_row(node, facts) for node in facts.nodes))


def _node_row(node: str, facts: Facts) -> tuple[Cell, ...]:
    lrms, state = facts.lrm_statuses, facts.state
    own = lrms.by_node.get(node) if lrms else None
    mute = lrms is not None and own is not None and lrms.is_stale(node)
    says: Cell = LRM_STALE if mute else f"{own.mode or '?'}, {own.state}" if own else NONE
    here = sum(place == node for place, _ in (state.services if state else {}).values())
    online = facts.views.online(next(one for one in facts.nodes if one == node))
    ring: Cell = UNKNOWN if online is None else YES if online else NO
    return node, ring, says, YES if node in facts.armed else NO, str(here)


def report_data(facts: Facts) -> dict[str, Json]:
    ha, told = facts.state or Ha(), facts.resource_config.by_sid if facts.resource_config else {}
    return {
        "services": {
            sid: {
                "node": ha.services[sid][0] if sid in ha.services else None,
                "state": ha.display_state(sid) or None,
                "asked": told[sid].state if sid in told else None,
            }
            for sid in service_ids(facts)
        },
        "armed": [*sorted(facts.armed)],
        "disarm": facts.state.disarm if facts.state else None,
        "master": facts.state.master if facts.state else None,
    }


SERVICES = Text(en="Services", fr="Services")
SERVICE, NAME = Text(en="Service", fr="Service"), Text(en="Name", fr="Nom")
NODE, STATE = Text(en="Node", fr="Nœud"), Text(en="State", fr="État")
REQUESTED, RULES = Text(en="Asked for", fr="Demandé"), Text(en="Rules", fr="Règles")
RING, LRM = Text(en="Ring", fr="Anneau"), Text(en="HA there", fr="HA sur place")
WATCHDOG, COUNT = Text(en="Watchdog", fr="Watchdog"), Text(en="Services", fr="Services")
YES, NO, UNKNOWN = Text(en="yes", fr="oui"), Text(en="no", fr="non"), Text(en="unknown", fr="inconnu")
LRM_STALE = Text(en="silent for over a minute", fr="muette depuis plus d'une minute")


SETTLE_S = 180  # its manager acts every 10 s, the LRM too, and a guest has 60 s to shut down
IGNORED = "ignored"


def report_add(args: AddArgs, _before: Facts, after: Facts) -> Report:
    sid = after.full_sid(args.sid)
    level, text = state_outcome(after, args, requested_state(args))
    return build_report(after, level, text.format(sid=sid, state=requested_state(args)))


def report_set(args: SetArgs, _before: Facts, after: Facts) -> Report:
    level, text = state_outcome(after, args, str(args.state))
    return build_report(after, level, text.format(sid=after.full_sid(args.sid), state=args.state))


def state_outcome(after: Facts, args: AddArgs | SetArgs, state: str) -> tuple[Severity, Text]:
    told = after.resource_config(args.sid)
    if after.resource_config is None or after.state is None:
        return Severity.UNKNOWN, messages.STATE_UNKNOWN
    if told is None or told.state != state:
        return Severity.BAD, STATE_NOT_REQUESTED
    shown = after.state.display_state(after.full_sid(args.sid))
    if shown == ERROR:
        return Severity.BAD, FAILED
    is_so = shown == state or (state == IGNORED and not shown)
    return (Severity.GOOD, STATE_REACHED) if is_so else (Severity.WARNING, STATE_PENDING)


def report_remove(args: RemoveArgs, _before: Facts, after: Facts) -> Report:
    level, text = _removal_outcome(args, after)
    return build_report(after, level, text.format(sid=after.full_sid(args.sid)))


def _removal_outcome(args: RemoveArgs, after: Facts) -> tuple[Severity, Text]:
    if after.resource_config is None or after.state is None:
        return Severity.UNKNOWN, messages.STATE_UNKNOWN
    if after.resource_config(args.sid) is not None:
        return Severity.BAD, STILL_MANAGED
    return (Severity.WARNING, REMOVAL_PENDING) if after.service_status(args.sid) else (Severity.GOOD, REMOVED)


def report_disarm(_args: DisarmArgs, _before: Facts, after: Facts) -> Report:
    if after.state is None:
        return build_report(after, Severity.UNKNOWN, messages.STATE_UNKNOWN)
    if after.state.disarm == DISARMED:
        armed = ", ".join(sorted(after.armed))
        level, text = (Severity.WARNING, PARTLY_DISARMED.format(nodes=armed)) if armed else (Severity.GOOD, IS_DISARMED)
        return build_report(after, level, text, Finding(Severity.WARNING, STAYS_DISARMED, ask="ha arm"))
    return build_report(after, Severity.WARNING, DISARM_PENDING if after.state.disarm else STILL_ARMED)


def report_arm(_args: NoArgs, _before: Facts, after: Facts) -> Report:
    if after.state is None:
        return build_report(after, Severity.UNKNOWN, messages.STATE_UNKNOWN)
    return (
        build_report(after, Severity.WARNING, STILL_DISARMED)
        if after.state.disarm
        else build_report(after, Severity.GOOD, IS_ARMED)
    )


def as_failure_report(report: Report) -> Report:
    """After a step that did not succeed: what HA was told all the same it does."""
    level = Severity.WARNING if report.level is Severity.GOOD else report.level
    return Report(
        level,
        report.headline,
        findings=(Finding(Severity.NOTE, MAY_STILL_APPLY), *report.findings),
        tables=report.tables,
        next=report.next,
        data=report.data,
    )


def build_report(after: Facts, level: Severity, headline: Text, *findings: Finding) -> Report:
    if problem := after.master_problem:
        findings = (problem, *after.offerable(findings))
    return Report(
        level,
        headline,
        findings=findings,
        tables=(service_table(after),),
        next=(messages.STATUS,),
        data=report_data(after),
    )


STATE_REACHED = Text(en="HA keeps {sid} {state}", fr="La HA garde {sid} {state}")
STATE_PENDING = Text(
    en="HA was told that {sid} shall be {state}, and has not done it yet",
    fr="La HA sait que {sid} doit être {state}, et ne l'a pas encore fait",
)
STATE_NOT_REQUESTED = Text(
    en="HA was not told that {sid} shall be {state}", fr="La HA n'a pas appris que {sid} doit être {state}"
)
FAILED = Text(
    en="HA was told that {sid} shall be {state}, and gave up: it is in error",
    fr="La HA sait que {sid} doit être {state}, et a renoncé : il est en erreur",
)
REMOVED = Text(en="HA no longer looks after {sid}", fr="La HA ne s'occupe plus de {sid}")
REMOVAL_PENDING = Text(
    en="HA was told to let go of {sid}, and has not done it yet",
    fr="La HA doit lâcher {sid}, et ne l'a pas encore fait",
)
STILL_MANAGED = Text(en="HA still looks after {sid}", fr="La HA s'occupe toujours de {sid}")
IS_DISARMED = Text(
    en="HA is disarmed: no node resets itself, and nothing is recovered",
    fr="La HA est désarmée : aucun nœud ne se réinitialise, rien n'est récupéré",
)
PARTLY_DISARMED = Text(
    en="HA is disarmed, but its watchdog is still armed on {nodes}",
    fr="La HA est désarmée, mais son watchdog est encore armé sur {nodes}",
)
STAYS_DISARMED = Text(
    code="ha.rearm-needed",
    en="It stays so until somebody arms it again",
    fr="Cela reste ainsi jusqu'à ce que quelqu'un la réarme",
)
DISARM_PENDING = Text(en="HA is on its way to being disarmed", fr="La HA est en train d'être désarmée")
STILL_ARMED = Text(en="HA is still armed", fr="La HA est encore armée")
IS_ARMED = Text(en="HA is armed", fr="La HA est armée")
STILL_DISARMED = Text(en="HA is still disarmed", fr="La HA est encore désarmée")
MAY_STILL_APPLY = Text(
    code="ha.request-may-apply",
    en="HA does what it was told, also when the command broke off after that: what it is told now is below",
    fr="La HA fait ce qu'on lui a dit, même si la commande s'est interrompue après : ce qu'elle sait est ci-dessous",
)
