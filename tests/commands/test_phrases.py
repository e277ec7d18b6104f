"""Lines that are not commands: reads are run, and changes are offered, unless the order is exact."""

from dataclasses import replace
from pathlib import Path

import pytest

from bot.commands.phrases import rules, vocabulary
from bot.commands.phrases.answer import answer_line, answer_script_line
from bot.commands.policy import Rule
from bot.commands.syntax import parser
from tests.commands.phrase_helpers import demo_processor, outcome
from tests.support.builders import ALICE

_LINES = (Path(__file__).parents[1] / "data" / "phrases.txt").read_text(encoding="utf-8").splitlines()
PHRASES = [tuple(line.split(" => ")) for line in _LINES if not line.startswith("#")]


@pytest.fixture(scope="module")
def processor():
    return demo_processor()


@pytest.mark.integration
@pytest.mark.parametrize(("phrase", "expected"), PHRASES)
def test_model_labelled_phrase(processor, phrase, expected):
    found = outcome(phrase, processor)
    if expected.startswith("say "):
        assert found.startswith("say ")
        assert expected.removeprefix("say ") in found
    else:
        assert found == expected


@pytest.mark.parametrize(
    "line",
    [
        "status",
        "nodes pve09",
        "nodes pve09.example.com",
        "diagnose join new05",
        "maintenance enter pve09",
        "reboot",
        "reboot pve09",
        "expected abc",
        "guests nosuch",
        "create prod",
        "corosync log --lnies 5",
        "corosync set tokn=5000",
        "help quroum",
        "zzzzqqq",
        "audit who:",
        "audit show 0",
        'nodes "pve01',
        "nodes 😀",
        "pvecm updatecerts --node pve01 --force",
        "qm migrate 101 pve02 --online 0",
        "status; reboot pve02",
        "health $(id)",
        "reboot\u202e pve02",
        "health of pve02 --cluster nosuch",
        "reboot pve02 " * 100,
        *(f"guest snapshot 200 {name}" for name in ("2027-01-05", "1abc", "before.upgrade", "a", "a" * 41, "après")),
        "guest rollback 200 2027-01-05",
        "qm snapshot 200 1abc",
        "guest migrate 100 pve_02",
    ],
)
def test_commands_and_their_errors_are_unchanged(processor, line):
    typed, strict = answer_line(processor, line, ALICE), processor.process(line, ALICE)
    assert (typed.line, typed.refusal, typed.action, typed.offers) == (strict.line, strict.refusal, strict.action, ())


@pytest.mark.parametrize("name", ["2027-01-05", "1abc", "before.upgrade", "a"])
def test_order_with_an_invalid_name_gets_the_naming_rule(processor, name):
    typed = answer_line(processor, f"snapshot 200 {name}", ALICE)
    assert (typed.refusal, typed.offers) == (processor.process(f"guest snapshot 200 {name}", ALICE).refusal, ())


def test_long_phrase_names_the_limit(processor):
    assert answer_line(processor, "health " * 100, ALICE).refusal.values == {"n": 700, "limit": 300}


@pytest.mark.parametrize("word", ["resume", "remote", "rest", "rebuild", "preset", "restore", "réinstaller", "rebut"])
def test_a_different_word_never_offers_a_destructive_command(processor, word):
    offered = {line.split()[0] for line in answer_line(processor, f"{word} pve02", ALICE).offers}
    assert offered.isdisjoint({"reset", "remove", "evacuate", "build", "reboot"})


def test_rules_use_known_concepts():
    known = {*vocabulary.VERBS, *vocabulary.TOPICS, *vocabulary.MOODS, "object", "via_bmc", "dead_node", "yes_or_no"}
    known |= {"take_snapshot", "take_backup", "off_and_on", "culprit"}
    terms = " ".join(rule.when for rule in (*rules.ALWAYS, *rules.CHANGES, *rules.READS))
    assert {term for term in terms.replace("!", "").replace("|", " ").split() if not term.isupper()} <= known


def test_offered_button_creates_the_request(processor):
    offered = answer_line(processor, "bounce pveproxy on pve01", ALICE)
    assert offered.proposal is None
    assert answer_line(processor, offered.offers[0], ALICE).proposal.plan.line == "daemon restart pveproxy --node pve01"


def test_read_shows_what_was_understood(processor):
    assert "/pve-cluster nodes pve02" in answer_line(processor, "is pve2 up?", ALICE).understood.render("en")


def test_read_of_several_nodes_offers_the_others(processor):
    answer = answer_line(processor, "logs of pve01 and pve02", ALICE)
    assert (answer.line, answer.offers) == ("logs pve01", ("logs pve02",))


@pytest.mark.parametrize("phrase", ["pve2", "restart node 2", "where is qemu101", "can I reboot pve2?"])
def test_unauthorized_user_learns_nothing(phrase):
    answer = answer_line(demo_processor([Rule(groups=frozenset({"nobody"}))]), phrase, ALICE)
    assert "members of: nobody" in answer.refusal.render("en")
    assert (answer.line, answer.offers, answer.outputs, answer.understood) == (phrase, (), (), None)


def test_question_falls_back_to_a_read_without_the_right_to_change():
    restricted = demo_processor([Rule(actions=frozenset({"reboot"}), groups=frozenset({"nobody"}))])
    assert outcome("can I reboot pve02?", restricted) == "run impact pve02"


def test_disabled_action_is_explained_and_not_offered():
    answer = answer_line(demo_processor(()), "restart 101", ALICE)
    assert not answer.offers
    assert "[[policy]]" in answer.refusal.render("en")


def test_node_of_another_cluster_selects_that_cluster(processor):
    prod = processor.clusters["pve-prod"]
    other = replace(prod, name="other", nodes=type("Nodes", (), {"names": ("lab1",)})(), is_default=True)
    both = replace(processor, clusters={"other": other, "pve-prod": prod})
    assert outcome("restart pve02", both) == "offer reboot pve02 --cluster pve-prod"


def test_word_taken_for_a_name_opens_no_form(processor):
    assert processor.resolve_line("create vm", None) == ""
    assert processor.resolve_line("create prod", None) == "create prod"


def test_script_gets_a_refusal_with_the_suggestion(processor):
    answer = answer_script_line(processor, "health", ALICE)
    assert (answer.report, answer.outputs) == (None, ())
    assert answer.refusal.render("en").endswith("pve-cluster-bot do status")


def test_declared_keywords_select_a_third_party_action(processor):
    read, change = (processor.actions[name].subcommands[0] for name in ("nodes", "reboot"))
    subcommands = (replace(read, name="show"), replace(change, name="calibrate", keywords=("recalibrate",)))
    ups = replace(processor.actions["nodes"], name="ups", subcommands=subcommands, keywords=("battery", "onduleur"))
    extended = replace(processor, actions={**processor.actions, "ups": ups})
    assert outcome("état des onduleurs de pve02 ?", extended) == "run ups show pve02"
    assert outcome("recalibrate the battery of pve02", extended) == "offer ups calibrate pve02"
    assert parser.parse("ups calibrate pve02", extended.actions).subcommand.change
