"""A read-only bot starts no change, whether new or requested earlier."""

from dataclasses import replace
from functools import partial
from unittest.mock import patch

import pytest

from bot.approvals.messages import InteractionType
from bot.approvals.request import State
from bot.approvals.staleness import READ_ONLY_SETUP
from bot.commands.policy import Rule
from bot.commands.replies.help import examples_of
from bot.commands.syntax.parser import parse
from bot.core.action import Risk
from bot.core.identity import MembershipStatus
from tests.support.builders import ALICE, BOB
from tests.support.in_process import ACTIONS
from tests.support.processors import make_processor
from tests.support.rollout_harness import RolloutHarness

pytestmark = pytest.mark.integration
CHANGE, ROLLOUT = "reboot pve03", "reboot pve01,pve02"
SHELL_USER = replace(ALICE, standing=MembershipStatus.UNMAPPED, groups=frozenset())


@pytest.fixture
def site(engine):
    harness = RolloutHarness(engine)
    yield harness
    harness.cluster.close()


def make_read_only(site):
    """Replace the bot without its sweep at startup, so that each later check is tested on its own."""
    with patch("tests.support.rollout_harness.make_processor", partial(make_processor, is_read_only=True)):
        site.bot = site.new_bot()
    return site.bot.handler.workflow


def assert_ended(site, id_, state=State.SUPERSEDED):
    request = site.get(id_)
    assert (request.state, request.why.render("en")) == (state, READ_ONLY_SETUP.render("en"))


def test_every_example_of_a_change_is_refused(site):
    processor = make_read_only(site)
    lines = [line.replace(" --dry-run", "") for action in ACTIONS.values() for line in examples_of(action)]
    refusals = {str(processor.process(line, ALICE).refusal) for line in lines if parse(line, ACTIONS).subcommand.change}
    assert refusals == {str(READ_ONLY_SETUP)}


@pytest.mark.parametrize("line", [CHANGE, ROLLOUT])
def test_a_dry_run_shows_its_plan(site, line):
    answer = make_read_only(site).process(f"{line} --dry-run", ALICE)
    assert (answer.report.plan.action, answer.proposal, site.nodes.started) == ("reboot", None, [])


def test_a_dry_run_counts_as_a_read_only_in_the_shell(site):
    line, rule = f"{CHANGE} --dry-run", Rule(groups=frozenset({"others"}))
    processor = replace(make_read_only(site), rules=[replace(rule, risks=frozenset({Risk.DESTRUCTIVE}))])
    assert processor.process(line, SHELL_USER).report.plan
    assert processor.process(line, ALICE).refusal
    assert replace(processor, rules=[rule]).process(line, SHELL_USER).refusal
    assert replace(processor, is_read_only=False).process(line, SHELL_USER).refusal


@pytest.mark.parametrize(("kind", "user"), [(InteractionType.APPROVE, BOB), (InteractionType.BREAK_GLASS, ALICE)])
def test_a_vote_supersedes_a_pending_request(site, kind, user):
    id_ = site.submit(CHANGE)
    make_read_only(site)
    assert site.act(kind, id_, user, "emergency") == READ_ONLY_SETUP.render("en")
    assert_ended(site, id_)


def test_a_reload_supersedes_a_pending_request(site):
    id_ = site.submit(CHANGE)
    make_read_only(site)
    site.bot.timers.supersede_on_policy_change()
    assert_ended(site, id_)


@pytest.mark.parametrize("line", [CHANGE, f'{ROLLOUT} --at "in 3h"'])
def test_an_approved_request_does_not_start(site, line):
    id_ = site.approved(line)
    site.advance()
    make_read_only(site)
    site.tick()
    assert_ended(site, id_)
    assert site.nodes.started == []


def test_a_planned_node_of_a_rollout_does_not_start(site):
    id_ = site.approved(ROLLOUT)
    site.advance()
    make_read_only(site)
    site.dispatch()
    assert_ended(site, site.children(id_)[0].id)
    assert site.nodes.started == []


def test_a_rollout_halts_before_its_next_node(site):
    id_ = site.approved(ROLLOUT)
    site.tick()
    make_read_only(site)
    site.run_to_end(id_)
    assert_ended(site, id_, State.FAILED)
    assert [child.state for child in site.children(id_)] == [State.SUCCEEDED]
