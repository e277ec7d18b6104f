"""ha remove SID: HA keeps its hands off a guest from then on."""

from __future__ import annotations

from shlex import join

from bot.actions.ha import steps
from bot.actions.ha.args import RequestedState
from bot.actions.ha.facts import Facts, RemoveArgs
from bot.cluster.ha.config import HaResource
from bot.core.action import Step
from bot.core.i18n import Text

rests_on, votes = steps.resource_preconditions, steps.predict_votes


def words(args: RemoveArgs, facts: Facts) -> Text:
    return SUMMARY.format(sid=facts.full_sid(args.sid), cluster=facts.views.name)


def plan(args: RemoveArgs, facts: Facts) -> tuple[Step, ...]:
    return (steps.resource_step(args, facts, REMOVE, "remove", facts.full_sid(args.sid)),)


def undo(args: RemoveArgs, facts: Facts) -> Text:
    line = _add_command(facts.full_sid(args.sid), facts.resource_config(args.sid) or HaResource(steps.DEFAULT_STATE))
    rules = facts.rules_of(args.sid)
    return UNDO.format(line=line, rules=", ".join(rules)) if rules and facts.purges_rules is not False else line


def _add_command(name: str, told: HaResource) -> Text:
    """As it was, whole: by hand where `ha add` has no word for something."""
    options = (word for key, value in told.settings.items() for word in (f"--{key}", value))
    words = ("add", name, "--state", told.state, *options)
    is_ours = told.state in RequestedState.SHOWN.split("|") and told.settings.keys() <= {"max_restart", "max_relocate"}
    return steps.undo_command(join(("ha", *words))) if is_ours else steps.manual_undo(*words)


SUMMARY = Text(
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
