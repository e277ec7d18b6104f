"""ha add SID: HA looks after a guest from then on."""

from __future__ import annotations

from bot.actions.ha import steps
from bot.actions.ha.facts import AddArgs, Facts
from bot.core.action import Step
from bot.core.i18n import Text

rests_on, votes = steps.resource_preconditions, steps.predict_votes


def words(args: AddArgs, facts: Facts) -> Text:
    return SUMMARY.format(sid=facts.full_sid(args.sid), cluster=facts.views.name, state=requested_state(args))


def plan(args: AddArgs, facts: Facts) -> tuple[Step, ...]:
    given = (("--max_restart", args.max_restart), ("--max_relocate", args.max_relocate))
    options = [word for name, value in given if value is not None for word in (name, str(int(value)))]
    return (
        steps.resource_step(
            args, facts, ADD, "add", facts.full_sid(args.sid), "--state", requested_state(args), *options
        ),
    )


def requested_state(args: AddArgs) -> str:
    return str(args.state or steps.DEFAULT_STATE)


def undo(args: AddArgs, facts: Facts) -> Text:
    return steps.undo_command(f"ha remove {facts.full_sid(args.sid)}")


SUMMARY = Text(
    en="Have HA of the cluster {cluster} keep {sid} {state}",
    fr="Faire garder {sid} {state} par la HA du cluster {cluster}",
)
ADD = Text(en="Tell HA to look after {sid}", fr="Dire à la HA de s'occuper de {sid}")
