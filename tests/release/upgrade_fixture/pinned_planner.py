"""Run the CLI with a planner that returns given steps and preconditions, whatever the actions produce today.

PINNED_PLANS holds a JSON list of stored plans. Checks, plan comparison and execution are not patched.
"""

import json
import os
from dataclasses import replace

from bot.cli import main
from bot.commands.plans import planner as commands_planner
from bot.core import plan


def pin_plans(texts: list[str]) -> None:
    pinned = {stored.action: stored for stored in map(plan.parse_plan, texts)}
    live_planner = commands_planner.build_plan

    def planner(*args: object, **kwargs: object) -> plan.Plan:
        live = live_planner(*args, **kwargs)
        return replace(live, steps=pinned[live.action].steps, preconditions=pinned[live.action].preconditions)

    commands_planner.build_plan = planner


if __name__ == "__main__":
    pin_plans(json.loads(os.environ["PINNED_PLANS"]))
    main()
