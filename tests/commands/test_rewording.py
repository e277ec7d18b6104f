"""Rewording every message changes no decision: not who may ask, who approves, or whether an approved plan runs."""

import codecs
from contextlib import contextmanager
from dataclasses import replace
from functools import cache
from string import Formatter
from unittest.mock import patch

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from bot.approvals.routine import is_routine
from bot.approvals.staleness import stale_reason
from bot.core.i18n import Text
from bot.core.plan import parse_plan
from bot.demo.cluster.model.defects import NONE
from bot.demo.cluster.model.state import Power
from bot.demo.cluster.simulated import SimulatedCluster
from tests.actions.guest.ha_effects_helpers import BALANCER
from tests.support.delegated_cluster import ALONE, DELEGATION, OPERATORS_RULE, POOLED, configured, member_of, with_files
from tests.support.in_process import build_processor
from tests.support.simulated_nodes import SimulatedNodes

pytestmark = pytest.mark.integration

CONFIG = OPERATORS_RULE + "self_confirm_routine = true\n" + DELEGATION + ALONE
DEV, OPERATOR = "devs", "operators"
IN_HA = {"ha/resources.cfg": "vm: 100\n\nct: 102\n\nvm: 300\n\n"}
TOGETHER = "resource-affinity: pair\n\tresources vm:100,vm:300\n\taffinity positive\n"
STATES = {
    "healthy": POOLED,
    "one off": POOLED.with_power("pve03", Power.OFF),
    "affinity": with_files(POOLED, IN_HA | {"ha/rules.cfg": TOGETHER}),
    "balancer": with_files(POOLED, IN_HA | {"datacenter.cfg": BALANCER}),
}
CASES = (
    ("healthy", DEV, "guest reboot 100"),
    ("healthy", DEV, "guest reboot 100 --force"),
    ("healthy", DEV, "guest snapshot 100 base2027"),
    ("healthy", DEV, "guest migrate 102 pve02"),
    ("healthy", DEV, "guest start 101 --accept memory"),
    ("healthy", DEV, "guest start 100"),
    ("healthy", DEV, "guest reboot 300"),
    ("healthy", DEV, "reboot pve01"),
    ("healthy", OPERATOR, "guest migrate 100 pve02"),
    ("healthy", OPERATOR, "pmxcfs backup"),
    ("one off", DEV, "guest start 101"),
    ("one off", OPERATOR, "reboot pve01"),
    ("affinity", DEV, "guest migrate 100 pve02"),
    ("affinity", OPERATOR, "maintenance enter pve02"),
    ("balancer", DEV, "guest shutdown 200"),
)
# What a pattern could take for a guest, a command or a verdict.
PHRASES = ("VM 300", "vm:301", "subvol-302-disk-0", "4711", "`guest reboot db`", "--force", "routine", "not checked")
SPELLINGS = {
    "same": str,
    "none": lambda _words: " ",
    "rot13": lambda words: codecs.encode(words, "rot13"),
    "reversed": lambda words: words[::-1],
}


@contextmanager
def reworded(spelling, phrases):
    """Change the words of every template, and keep its placeholders."""
    render = Text.render

    def reword(template):
        parts = list(Formatter().parse(template))
        if not any(character.isalpha() for words, *_ in parts for character in words):
            return template  # it only joins or quotes values
        pieces = [f"{phrase} " for phrase in phrases]
        for words, name, spec, _ in parts:
            pieces.append(SPELLINGS[spelling](words).replace("{", "").replace("}", ""))
            if name:
                pieces.append(f"{{{name}:{spec}}}" if spec else f"{{{name}}}")
        return "".join(pieces)

    def render_reworded(text, language):
        if text.is_literal:  # it has been rendered before
            return render(text, language)
        return render(replace(text, en=reword(text.en), fr=reword(text.fr)), language)

    with patch.object(Text, "render", render_reworded):
        yield


def processor_for(state):
    cluster = SimulatedCluster(STATES[state], defects=NONE, pace=0)
    return configured(build_processor(SimulatedNodes(cluster), clock=lambda: 1_800_000_000_000_000), CONFIG)


def recheck(state, stored):
    """Return what today's code decides about a stored request."""
    plan_text, requirements = stored
    processor = processor_for(state)
    plan = parse_plan(plan_text)
    reason = stale_reason(plan, processor.replanner.replan(plan, requirements).plan)
    return processor.current_requirements(plan), reason and reason.code


def decide(state, group, line):
    """Return what is decided about a command, and its request as it would be stored."""
    answer = processor_for(state).process(line, member_of(group))
    if answer.proposal is None:
        findings = answer.report.findings if answer.report else ()
        return (answer.refusal and answer.refusal.code, [finding.code for finding in findings if finding.blocks]), None
    plan, requirements = answer.proposal.plan, answer.proposal.requirements
    effects = replace(plan.effects, claims=None)
    return (requirements, is_routine(plan), effects, plan.confirm), (plan.text, requirements)


@cache
def decide_as_worded(case):
    decision, stored = decide(*case)
    return decision, stored, stored and recheck(case[0], stored)


@settings(max_examples=3, deadline=None)
@given(st.sampled_from(sorted(SPELLINGS)), st.lists(st.sampled_from(PHRASES), min_size=1, unique=True))
@example("none", [])
@example("rot13", list(PHRASES))
def test_rewording_changes_no_decision(spelling, phrases):
    for case in CASES:
        decision, stored, rechecked = decide_as_worded(case)
        with reworded(spelling, phrases):
            assert decide(*case)[0] == decision, case
            if stored:  # as after an upgrade that rewords the messages
                assert recheck(case[0], stored) == rechecked, case


def test_the_cases_reach_each_kind_of_decision():
    approvers = set()
    for case in CASES:
        _, stored, _ = decide_as_worded(case)
        approvers.add(stored[1].slots[0].groups if stored else None)
    assert approvers == {None, ("@requester",), ("operators", "devs"), ("operators",)}


def test_rewording_reaches_the_plan():
    with reworded("rot13", ["VM 300"]):
        _, (plan_text, _) = decide(*CASES[0])
    assert parse_plan(plan_text).summary.render("en").startswith("VM 300 Erobbg")
