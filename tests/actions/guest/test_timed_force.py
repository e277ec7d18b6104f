"""The plans of `--force --timeout` on the simulated cluster."""

from dataclasses import replace

import pytest

from bot.approvals.routine import is_routine
from bot.commands.plans.step_commands import main_commands
from bot.core.claims import ClaimType
from bot.slack.views.finding_order import rank_risk
from tests.actions.guest.commands_helpers import HA, STANDALONE, ask, status
from tests.actions.patch_day.harness import PLAIN, PatchDay
from tests.support.in_process import OPT_IN_RULES

pytestmark = pytest.mark.integration


@pytest.mark.parametrize("state", [PLAIN, HA, STANDALONE])
@pytest.mark.parametrize(
    ("line", "commands"),
    [
        ("shutdown 100", ["qm shutdown 100 --timeout 60 --forceStop 0", "qm stop 100"]),
        ("reboot 100", ["qm shutdown 100 --timeout 60 --forceStop 0", "qm stop 100", "qm start 100"]),
        ("reboot 102", ["pct shutdown 102 --timeout 28 --forceStop 0", "pct stop 102", "pct start 102"]),
    ],
)
def test_the_plan_leads_with_the_loss_and_is_never_routine(state, line, commands):
    day = PatchDay(state)
    day.processor = replace(day.processor, rules=tuple(replace(r, self_confirm_routine=True) for r in OPT_IN_RULES))
    plan = day.plan(f"guest {line} --force --timeout 60")
    assert plan.summary.render("en").endswith("by force after 60 s")
    assert [*main_commands(plan.steps[0])] == commands
    assert min(plan.findings, key=rank_risk).code == "guest.timed-force-loses-data"
    assert plan.preconditions["guest_pid"]
    assert plan.claims.type is ClaimType.CLEAN_STOP
    assert not is_routine(plan)


@pytest.mark.parametrize("subcommand", ["shutdown", "reboot"])
def test_a_list_warns_once_and_says_that_it_forces(subcommand):
    plan = PatchDay().plan(f"guest {subcommand} 100,102 --force --timeout 60")
    assert plan.summary.render("en").endswith("by force after 60 s")
    assert [finding.code for finding in plan.findings].count("guest.timed-force-loses-data") == 1


@pytest.mark.parametrize("subcommand", ["shutdown", "reboot"])
def test_a_protected_or_paused_guest_is_refused(subcommand):
    line = f"guest {subcommand} 100 --force --timeout 60"
    assert "guests.protected-shutdown" in ask(line, protected_guests=frozenset({100})).codes
    assert ask(line, PLAIN, status("io-error")).answer.proposal is None
