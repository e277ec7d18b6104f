"""Whoever may not see the requests of a cluster decides nothing about them, whatever place is open."""

from __future__ import annotations

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from bot import policy
from bot.act import Deed
from bot.action import Risk
from bot.command_line import parse
from bot.demand import ANYONE, REQUESTER, Demand, Slot, missing, sees
from bot.demand_words import groups
from bot.names import ClusterName
from bot.people import Who
from bot.policy import Rule
from bot.request import Move, Request, State
from bot.requests_action import ACTION
from bot.text import Refused
from tests.asking import ALICE, BOB, CAROL, plan, request, who
from tests.deciding import GLASS, decided, refusal

OWNED = Demand((Slot(ANYONE),), seen_by=(("storage",),))
HERS = Demand((Slot(REQUESTER),), seen_by=(("storage",),))
# Who could, and in which state, were it not closed to them.
COULD: dict[Deed, tuple[Who, Request]] = {
    Deed.APPROVE: (BOB, request(demand=OWNED)),
    Deed.DENY: (BOB, request(demand=OWNED)),
    Deed.EXPLAIN: (BOB, request(demand=OWNED, state=State.DENIED, ended_by="bob")),
    Deed.STOP: (BOB, request(demand=OWNED, state=State.RUNNING, made=plan(steps=2))),
    Deed.DID: (BOB, request(demand=OWNED, state=State.INDETERMINATE)),
    Deed.DID_NOT: (BOB, request(demand=OWNED, state=State.INDETERMINATE)),
    Deed.BREAK_GLASS: (ALICE, request(demand=OWNED)),
    Deed.REVIEW: (BOB, request(demand=OWNED, state=State.SUCCEEDED, by_glass=True)),
}


@pytest.mark.parametrize("deed", [deed for deed in Deed if deed is not Deed.CANCEL])
def test_nobody_does_anything_to_a_request_that_is_closed_to_them(deed: Deed) -> None:
    person, asked = COULD[deed]
    said = refusal(deed, person, asked, glass=GLASS, reason="fire")
    assert said == "Request abc-1 is closed to you: only members of storage decide about it"
    owner = replace(person, groups=person.groups | {"storage"})
    assert decided(deed, owner, asked, glass=GLASS, reason="fire")


@pytest.mark.parametrize(("deed", "state"), [(Deed.APPROVE, State.PENDING), (Deed.STOP, State.APPROVED)])
def test_who_asked_and_sees_it_no_more_takes_it_back_and_does_nothing_else(deed: Deed, state: State) -> None:
    asked = request(demand=HERS, state=state)
    assert "closed to you" in refusal(deed, ALICE, asked)
    moved = decided(Deed.CANCEL, ALICE, asked).moved
    assert moved is not None
    assert moved.move is Move.CANCEL


def test_that_slack_does_not_say_who_is_in_the_group_is_said_as_such() -> None:
    person = replace(BOB, unknown_groups={"storage": "ratelimited", "net": "ratelimited"})
    said = refusal(Deed.DENY, person, request(demand=OWNED))
    assert "Slack does not say who they are (ratelimited)" in said


def test_an_open_place_is_filled_only_by_who_sees_the_request() -> None:
    owner = who("dan", "storage")
    assert missing(OWNED, [BOB, CAROL], "alice") == (Slot(ANYONE),)
    assert missing(OWNED, [BOB, owner], "alice") == ()
    both = replace(OWNED, seen_by=(("ops", "storage"), ("net",)))
    assert missing(both, [BOB, CAROL, owner], "alice") == (Slot(ANYONE),)
    assert missing(both, [who("eve", "ops", "net")], "alice") == ()


def test_the_card_says_to_whom_it_is_kept() -> None:
    assert groups(OWNED).to("en") == "any full member but the requester (only members of: storage)"
    assert groups(HERS).to("en") == "the requester"
    both = replace(OWNED, slots=(Slot("ops", 2),), seen_by=(("net", "ops"), ("storage",)))
    assert groups(both).to("fr") == "2 parmi\u00a0: ops (seulement des membres de\u00a0: net / ops et storage)"


NAMES = ("ops", "net", "storage")
CLUSTERS = ("pve-prod", "pve-test")
some = st.frozensets
rules = st.lists(
    st.builds(
        Rule,
        actions=some(st.sampled_from(["requests", "status", "expected"]), max_size=2),
        clusters=some(st.sampled_from(CLUSTERS), max_size=1),
        risks=some(st.sampled_from(Risk), max_size=2),
        groups=some(st.sampled_from(NAMES), max_size=2),
    ),
    max_size=3,
)


@given(rules, some(st.sampled_from(NAMES)), st.sampled_from(CLUSTERS))
def test_who_is_shown_no_requests_of_a_cluster_is_who_decides_none(
    made: list[Rule], own: frozenset[str], cluster: str
) -> None:
    person, command = who("dan", *own), parse("requests", {ACTION.name: ACTION})
    try:
        policy.require(person, command, ClusterName(cluster), made)
        is_shown = True
    except Refused:
        is_shown = False
    assert sees(person, policy.demand(command, ClusterName(cluster), made)) is is_shown


def test_taking_events_out_is_closed_by_a_rule_for_all_clusters_only() -> None:
    """It has what its requester may read, and nothing of the others."""
    command = parse("requests", {ACTION.name: ACTION})
    own = Rule(clusters=frozenset({"pve-prod"}), groups=frozenset({"storage"}))
    everywhere = Rule(groups=frozenset({"ops"}))
    assert policy.demand(command, None, [own, everywhere]).seen_by == (("ops",),)
