"""ha remove SID: HA keeps its hands off a guest from then on."""

from __future__ import annotations

from shlex import join

from bot.action import Step
from bot.actions.ha import service
from bot.actions.ha.facts import Facts, OfService
from bot.actions.ha.typed import State
from bot.cluster.ha_resources import HaResource
from bot.text import Text

rests_on, votes = service.rests_on, service.votes


def words(args: OfService, facts: Facts) -> Text:
    return WORDS.fill(sid=facts.name(args.sid), cluster=facts.views.name)


def plan(args: OfService, facts: Facts) -> tuple[Step, ...]:
    return (service.step(args, facts, REMOVE, "remove", facts.name(args.sid)),)


def undo(args: OfService, facts: Facts) -> Text:
    line = _added(facts.name(args.sid), facts.told(args.sid) or HaResource(service.UNTOLD))
    rules = facts.rules_of(args.sid)
    return UNDO.fill(line=line, rules=", ".join(rules)) if rules and facts.purges_rules is not False else line


def _added(name: str, told: HaResource) -> Text:
    """As it was, whole: by hand where `ha add` has no word for something."""
    options = (word for key, value in told.settings.items() for word in (f"--{key}", value))
    words = ("add", name, "--state", told.state, *options)
    is_ours = told.state in State.SHOWN.split("|") and told.settings.keys() <= {"max_restart", "max_relocate"}
    return service.back(join(("ha", *words))) if is_ours else service.by_hand(*words)


WORDS = Text(
    en="Have HA of the cluster {cluster} no longer look after {sid}",
    fr="Ne plus faire surveiller {sid} par la HA du cluster {cluster}",
)
REMOVE = Text(
    en="Tell HA to let go of {sid}: the guest stays as it is",
    fr="Dire à la HA de lâcher {sid} : la machine reste en l'état",
)
UNDO = Text(
    en="{line}; it is put back into its rules by hand: {rules}",
    fr="{line} ; ses règles se remettent à la main : {rules}",
)
