"""A phrase gets an OK only from a report that answers it, and is never offered a change that it did not ask for."""

from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from bot.commands.cluster import Cluster
from bot.commands.phrases import coverage, rules, vocabulary
from bot.commands.phrases.answer import answer_line, answer_script_line
from bot.commands.phrases.matcher import interpret
from bot.commands.syntax.known_names import KnownNames
from bot.core.action import Report, Severity
from bot.core.i18n import verbatim
from bot.demo.cluster.model.guests import GuestSpec
from bot.demo.cluster.model.layout import Layout
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.simulated import SimulatedCluster
from tests.commands.phrase_helpers import demo_processor
from tests.support.builders import ALICE
from tests.support.simulated_nodes import SimulatedNodes

_LINES = (Path(__file__).parents[1] / "data" / "answers.txt").read_text(encoding="utf-8").splitlines()
PHRASES = [tuple(line.split(" => ")) for line in _LINES if line and not line.startswith("#")]
HERE = "C0OPS"
GUESTS = {100: "wiki", 101: "db", 102: "build", 200: "proxy", 201: "firewall", 202: "test", 300: "backup"}
WATCHED = {"pve-prod": GUESTS, "east": {900: "kiwi", 901: "master"}}
READS = (
    *("overview", "status", "diagnose", "nodes", "storage", "ceph", "backups", "replication", "tasks", "updates"),
    *("certs", "links", "ha", "history", "impact"),
)


@pytest.fixture(scope="module")
def real():
    """The channel's cluster has guests that are named like words. Any read of the other cluster raises."""
    guests = tuple(GuestSpec(vmid, "qemu", name, node=f"pve0{vmid // 100}") for vmid, name in GUESTS.items())
    nodes = SimulatedNodes(SimulatedCluster(ClusterState(Layout(guests=guests))))
    prod = replace(nodes.as_cluster("pve-prod"), channels=frozenset({HERE}))
    east = Cluster("east", SimpleNamespace(names=("east1",)), hosts={"east1": "east1.example.org"})
    return replace(demo_processor(), clusters={"pve-prod": prod, "east": east}, known_guests=WATCHED.__getitem__)


@pytest.fixture(scope="module")
def healthy(real):
    """Every report but `guests` finds nothing wrong, so only the phrase can withhold its OK."""
    return replace(
        real,
        local_handlers={
            **real.local_handlers,
            **dict.fromkeys(READS, lambda *_: Report(Severity.GOOD, verbatim("fine"))),
        },
    )


def describe(answer):
    if answer.action == "guest" and "--dry-run" not in answer.line:
        return f"change {answer.line}"
    if answer.report is None:
        message = answer.refusal.render("en")
        is_offer = message.startswith("Nothing was run.") or answer.is_incomplete
        return f"offer {'; '.join(answer.offers) or answer.line}" if is_offer else f"say {message}"
    if answer.report.level is Severity.GOOD:
        return f"ok {answer.line}"
    return f"note {answer.line}: {answer.report.headline.render('en')}"


@pytest.mark.parametrize(("phrase", "expected"), PHRASES)
def test_model_labelled_phrase(healthy, phrase, expected):
    answer = answer_line(healthy, phrase, ALICE, HERE)
    start, _, part = expected.partition(" ~ ")
    if part:
        assert describe(answer).startswith(f"{start}:" if " " in start else start)
        assert part in describe(answer)
        assert not [line for line in answer.offers if line not in {"guests", "nodes", "requests", "help"}]
    else:
        assert describe(answer) == expected


def test_reports_list_only_known_concepts():
    listed = " ".join((coverage._WORDING, *coverage._ANSWERS.values(), *coverage._LIMITS, *coverage._IN_GUEST))
    assert set(listed.split()) <= {*vocabulary.VERBS, *vocabulary.TOPICS, *vocabulary.MOODS, "via_bmc"}


def test_every_read_with_a_verdict_says_what_it_answers():
    reads = {rule.read.split()[0] for rule in (*rules.ALWAYS, *rules.READS) if rule.read}
    unlisted = {action for action in reads if not coverage.name_report(action)}
    assert unlisted == {
        *("ack", "audit", "corosync", "expected", "help", "history", "impact", "logs", "pmxcfs", "requests", "snooze")
    }


@pytest.mark.parametrize(
    ("phrase", "line"),
    [
        ("who stopped proxy?", "history what:power node:proxy"),
        ("is storage ok?", "nodes storage"),
        ("take build out for maintenance", "maintenance enter build"),
        ("restart proxy and build", "reboot proxy,build"),
    ],
)
def test_name_of_a_node_beats_a_word(real, phrase, line):
    known = KnownNames({"lab": dict.fromkeys(("proxy", "storage", "build"), "")}, "lab")
    meaning = interpret(phrase, real.actions, known)
    assert (*meaning.reads, *meaning.offers, *meaning.unused) == (line,)


def test_report_on_one_cluster_says_that_it_is_not_everything(real):
    answer = answer_line(real, "is everything replicated?", ALICE, HERE)
    assert answer.report.headline.render("en") == "This covers only pve-prod, not every cluster."
    assert answer.offers == ("replication --cluster east",)


def test_change_to_everything_names_its_cluster(real):
    answer = answer_line(real, "update everything", ALICE, HERE)
    assert answer.refusal.render("en").endswith("This covers only pve-prod, not every cluster.")
    assert answer.offers == ("update --all",)


@pytest.mark.parametrize(
    ("phrase", "line"),
    [("who stopped build?", "history 102 --cluster pve-prod"), ("who stopped 101?", "history 101 --cluster pve-prod")],
)
def test_guest_is_found_without_the_watch(healthy, phrase, line):
    assert answer_line(replace(healthy, known_guests=lambda _cluster: {}), phrase, ALICE, HERE).line == line


def test_watch_saves_the_lookup_of_names(healthy):
    assert answer_line(healthy, "disk space", ALICE, HERE).outputs == ()


def test_shell_says_what_is_not_read(healthy):
    assert "does not read SMART" in answer_script_line(healthy, "are any disks failing?", ALICE, HERE).refusal.render(
        "en"
    )
