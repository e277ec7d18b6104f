"""MERGED

What forbids `maintenance leave`.

What forbids `maintenance leave`, all of it at once, and what who asks must know.

maintenance leave NODE: HA may use NODE again, and moves back what it moved away.
"""

from __future__ import annotations

from collections.abc import Iterator

from bot.actions.maintenance import checks, messages, steps
from bot.actions.maintenance.checks import ASLEEP, NO_QUORUM, NO_SUCH_NODE, NO_TELLER, NO_VIEW, NOT_KNOWN, TOO_OLD
from bot.actions.maintenance.facts import Args, Facts
from bot.actions.maintenance.impact import format_list, no_failback_note
from bot.core.action import Finding, Json, Severity, Step, blocker
from bot.core.i18n import Text

__all__ = [
    "ASLEEP",
    "NOT_IN",
    "NOT_KNOWN",
    "NO_QUORUM",
    "NO_SUCH_NODE",
    "NO_TELLER",
    "NO_VIEW",
    "TOO_OLD",
]
NOT_IN = Text(code="maintenance.not-enabled", en="{node} is not in maintenance", fr="{node} n'est pas en maintenance")


def check(args: Args, facts: Facts) -> list[Finding]:
    if bad := checks.check_prerequisites(args, facts):
        return bad
    found = [*checks.check_ha_ready(args, facts), *_check_requested(args, facts)]
    return found if any(one.blocks for one in found) else [*found, *checks.manager_notes(facts), *_impact(args, facts)]


def _check_requested(args: Args, facts: Facts) -> Iterator[Finding]:
    if facts.state is not None and not facts.is_requested(args.node):
        yield blocker(NOT_IN.format(node=args.node), SHUTDOWN_POLICY if facts.is_in_maintenance(args.node) else None)


def _impact(args: Args, facts: Facts) -> Iterator[Finding]:
    node, back = args.node, facts.returning_services(args.node)
    if not facts.views.online(node):
        yield Finding(Severity.WARNING, NODE_OFFLINE.format(node=node))
    if facts.state is not None and facts.state.disarm:
        yield Finding(Severity.WARNING, DISARMED.format(state=facts.state.disarm), messages.ARM)
    staying = facts.staying_away(node)
    yield from no_failback_note(staying, node)
    if back:
        yield Finding(Severity.NOTE, WILL_RETURN.format(services=format_list(back), node=node))
    elif not staying:
        yield Finding(Severity.NOTE, NOTHING_RETURNS)
    if containers := [sid for sid in back if sid.startswith("ct:")]:
        yield Finding(Severity.WARNING, DOWNTIME.format(services=format_list(containers)))


SHUTDOWN_POLICY = Text(
    en="HA moves its services away because it shuts down (policy `migrate`): that ends by itself when it is back",
    fr="La HA en déplace les services parce qu'il s'arrête (politique `migrate`) : cela finit de soi-même à son retour",
)
NODE_OFFLINE = Text(
    code="maintenance.leave-deferred",
    en="{node} is not in the ring: it is taken out as soon as it is back, and nothing moves before",
    fr="{node} n'est pas dans l'anneau : il en sort dès son retour, et rien ne bouge avant",
)
DISARMED = Text(
    code="maintenance.return-deferred",
    en="HA is {state}: nothing moves back before it is armed again",
    fr="La HA est {state} : rien ne revient avant qu'elle soit réarmée",
)
WILL_RETURN = Text(
    code="maintenance.services-return",
    en="HA moves these back to {node} by itself: {services}",
    fr="La HA ramène elle-même ceux-ci sur {node} : {services}",
)
NOTHING_RETURNS = Text(
    code="maintenance.nothing-returns",
    en="HA has nothing that it moved away from there: nothing moves back, but it may be chosen again",
    fr="La HA n'a rien qu'elle en ait déplacé : rien ne revient, mais il peut de nouveau être choisi",
)
DOWNTIME = Text(
    code="maintenance.return-restarts-containers",
    en="Containers are shut down, moved and started again: {services}",
    fr="Les conteneurs sont arrêtés, déplacés et redémarrés : {services}",
)


predict_votes = steps.predict_votes


def summarize(args: Args, facts: Facts) -> Text:
    return SUMMARY.format(node=args.node, cluster=facts.views.name)


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    """There is nothing to wait for while the node is off, or HA disarmed: what was told is done later."""
    told = steps.request_step(args, facts, steps.LEAVE, REQUEST_TITLE)
    if not facts.views.online(args.node) or (facts.state and facts.state.disarm):
        return (told,)
    return told, steps.wait_step(args, facts, steps.LEAVE, facts.returning_services(args.node))


def preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    return {**steps.preconditions(args, facts), "back": [*facts.returning_services(args.node)]}


def describe_undo(args: Args, _facts: Facts) -> Text:
    return steps.undo_command(messages.enter_command(args.node))


SUMMARY = Text(
    en="Take {node}, of {cluster}, out of HA's maintenance mode",
    fr="Sortir {node}, de {cluster}, du mode maintenance de la HA",
)
REQUEST_TITLE = Text(
    en="Tell HA that the maintenance of {node} is over",
    fr="Dire à la HA que la maintenance de {node} est finie",
)
