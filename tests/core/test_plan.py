"""Plan serialization and hashing."""

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from bot.core.action import Finding, Risk, Severity, Step, Votes
from bot.core.i18n import Text, literal, verbatim
from bot.core.names import NodeName
from bot.core.plan import Host, Plan, hash_plan, parse_plan
from tests.support.builders import PVE01, make_plan

words = st.text(st.characters(codec="utf-8"), max_size=20)
numbers = st.integers(0, 10**6)
texts = st.builds(literal, words, words) | words.map(verbatim)
nodes = st.sampled_from(["pve01", "pve02"]).map(NodeName)
json = st.recursive(
    st.none() | st.booleans() | numbers | words,
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(words, inner, max_size=3),
    max_leaves=6,
)
steps = st.builds(Step, nodes, texts, st.lists(words, min_size=1, max_size=4).map(tuple), words, numbers, words, words)
votes = st.none() | st.builds(Votes, numbers, numbers, numbers, st.booleans(), numbers)
plans = st.builds(
    Plan,
    cluster=words,
    line=words,
    action=words,
    subcommand=words,
    risk=st.sampled_from(Risk),
    summary=texts,
    steps=st.lists(steps, max_size=3).map(tuple),
    undo=texts,
    preconditions=st.dictionaries(words, json, max_size=4),
    hosts=st.dictionaries(nodes, st.builds(Host, words, words)),
    findings=st.lists(
        st.builds(Finding, st.sampled_from(Severity), texts, st.none() | texts, st.booleans()), max_size=2
    ).map(tuple),
    before=votes,
    after=votes,
    confirm=words,
    statement=st.none() | texts,
)


@given(plans)
def test_a_stored_plan_is_read_back_to_the_same_bytes(made: Plan) -> None:
    again = parse_plan(made.text)
    assert again.text == made.text
    assert hash_plan(again.text) == hash_plan(made.text)


def test_a_step_without_a_marker_has_the_bytes_it_always_had() -> None:
    assert "marker" not in make_plan().text


@given(plans)
def test_step_commands_round_trip(made: Plan) -> None:
    again = parse_plan(made.text)
    assert [(s.on, s.argv, s.guard, s.timeout_s, s.secret, s.marker) for s in again.steps] == [
        (s.on, s.argv, s.guard, s.timeout_s, s.secret, s.marker) for s in made.steps
    ]
    assert (again.hosts, again.preconditions, again.before, again.after) == (
        made.hosts,
        made.preconditions,
        made.before,
        made.after,
    )


@given(plans)
def test_a_stored_plan_reads_alike_in_each_language(made: Plan) -> None:
    again = parse_plan(made.text)
    for language in ("en", "fr"):
        assert again.summary.render(language) == made.summary.render(language)
        assert again.undo.render(language) == made.undo.render(language)


STEP = make_plan().steps[0]


@pytest.mark.parametrize(
    "other",
    [
        replace(make_plan(), cluster="pve-test"),
        replace(make_plan(), line="expected set 2"),
        replace(make_plan(), risk=Risk.CHANGE),
        replace(make_plan(), steps=()),
        replace(make_plan(), steps=(replace(STEP, argv=("pvecm expected", "1")),)),
        replace(make_plan(), steps=(replace(STEP, guard="false\n"),)),
        replace(make_plan(), steps=(replace(STEP, timeout_s=61),)),
        replace(make_plan(), steps=(replace(STEP, on=NodeName("pve02")),)),
        replace(make_plan(), steps=(replace(STEP, secret="peer"),)),
        replace(make_plan(), hosts={PVE01: Host("root@192.0.2.1:22", "SHA256:two")}),
        replace(make_plan(), preconditions={**make_plan().preconditions, "config_version": 8}),
        replace(make_plan(), findings=()),
        replace(make_plan(), before=None),
        replace(make_plan(), confirm="pve01"),
        replace(make_plan(), statement=verbatim("How do you know?")),
        replace(make_plan(), summary=Text(en="Expect {n}", fr="Attendre {n}").format(n=2)),
    ],
)
def test_any_difference_changes_the_hash(other: Plan) -> None:
    assert hash_plan(other.text) != hash_plan(make_plan().text)


def test_serialized_plan_includes_both_languages() -> None:
    assert "Expect 1" in make_plan().text
    assert "Attendre 1" in make_plan().text


def test_the_order_of_facts_and_hosts_does_not_count() -> None:
    turned = replace(make_plan(), preconditions=dict(sorted(make_plan().preconditions.items(), reverse=True)))
    assert turned.text == make_plan().text


def test_a_plan_of_another_version_is_not_read() -> None:
    with pytest.raises(ValueError, match="unsupported plan version"):
        parse_plan(make_plan().text.replace('"v":1', '"v":2'))
