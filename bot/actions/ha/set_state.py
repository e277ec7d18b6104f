"""ha set SID --state STATE: HA starts, stops or leaves alone a guest that it looks after."""

from __future__ import annotations

from bot.actions.ha import steps
from bot.actions.ha.facts import Facts, SetArgs
from bot.core.action import Step
from bot.core.i18n import Text

rests_on, votes = steps.resource_preconditions, steps.predict_votes


def words(args: SetArgs, facts: Facts) -> Text:
    return SUMMARY.format(sid=facts.full_sid(args.sid), cluster=facts.views.name, state=args.state)


def plan(args: SetArgs, facts: Facts) -> tuple[Step, ...]:
    title = SET.format(state=args.state)
    return (steps.resource_step(args, facts, title, "set", facts.full_sid(args.sid), "--state", str(args.state)),)


def undo(args: SetArgs, facts: Facts) -> Text:
    told = facts.resource_config(args.sid)
    before = told.state if told else steps.DEFAULT_STATE
    if before in {"started", "stopped", "ignored"}:
        return steps.undo_command(f"ha set {facts.full_sid(args.sid)} --state {before}")
    return steps.manual_undo("set", facts.full_sid(args.sid), "--state", before)


SUMMARY = Text(
    en="Have HA of the cluster {cluster} keep {sid} {state}",
    fr="Faire garder {sid} {state} par la HA du cluster {cluster}",
)
SET = Text(en="Tell HA that {sid} shall be {state}", fr="Dire à la HA que {sid} doit être {state}")
