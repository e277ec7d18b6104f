"""Only a request that is fully understood leads to a disruptive change. Other phrases get the read that fits."""

from dataclasses import replace
from pathlib import Path

import pytest

from bot.commands.phrases.answer import answer_line, answer_script_line
from bot.commands.phrases.grammar import is_disruptive
from bot.commands.phrases.matcher import interpret
from bot.core.action import Finding, Report, Severity
from bot.core.i18n import suggest, verbatim
from bot.slack.outbound.replies import _render_response
from tests.commands.phrase_helpers import demo_processor
from tests.support.builders import ALICE

_LINES = (Path(__file__).parents[1] / "data" / "requests.txt").read_text(encoding="utf-8").splitlines()
PHRASES = [tuple(line.split(" => ")) for line in _LINES if not line.startswith("#")]


@pytest.fixture(scope="module")
def processor():
    return demo_processor()


def _interpret(processor, phrase):
    return interpret(phrase, processor.actions, processor.chooser.known_names(None), lambda _cluster: ())


@pytest.mark.parametrize("phrase", [phrase for phrase, offer in PHRASES if offer == "-"])
def test_no_disruptive_change_without_a_clear_request(processor, phrase):
    meaning = _interpret(processor, phrase)
    lines = filter(None, (*meaning.reads, *meaning.offers, meaning.order)) if meaning else ()
    assert [line for line in lines if is_disruptive(line, processor.actions)] == []
    assert meaning or not processor.process(phrase, ALICE).is_incomplete


@pytest.mark.parametrize(("phrase", "offer"), [pair for pair in PHRASES if pair[1] != "-"])
def test_request_is_offered(processor, phrase, offer):
    assert _interpret(processor, phrase).offers == (offer,)


@pytest.mark.parametrize(
    "phrase",
    [
        "guest migrate 100-105 to pve03",
        "guest suspend 100",
        "ha migrate 100 pve02",
        "replication disable 100 102",
        "corosync restore pve01 pve02",
        "links remove 0,1 pve01",
        "updates repair pve01,pve02",
        "expected 1 2 pve01",
        "recover 100,102",
        "move foo to pve03",
        "upgrade ceph",
        "reboot all nodes anon",
    ],
)
def test_a_change_that_is_not_understood_runs_no_read(processor, phrase):
    answer = answer_line(processor, phrase, ALICE)
    assert answer.refusal
    assert (answer.report, answer.proposal) == (None, None)


@pytest.mark.parametrize("phrase", ["guest reboot failed", "update status", "reboot loop on pve2", "restore quorum"])
def test_a_verb_alone_does_not_withhold_a_read(processor, phrase):
    assert _interpret(processor, phrase).reads


@pytest.mark.parametrize(
    ("phrase", "offer"),
    [
        ("guest migrate 100 102 pve03", "guest migrate 100,102 pve03"),
        ("shut down vm 100 and ct 102", "guest shutdown 100,102"),
        ("start the vms, pve2 is down", "recover pve02"),
    ],
)
def test_several_guests_get_one_offer(processor, phrase, offer):
    assert _interpret(processor, phrase).offers == (offer,)


def test_a_hard_reset_is_a_power_cycle_and_not_a_cluster_reset(processor):
    assert _interpret(processor, "hard reset pve3").offers == ("power cycle pve03",)


def test_shell_suggests_no_change_for_a_description(processor):
    assert answer_script_line(processor, "pve2 keeps rebooting", ALICE).refusal.render("en").endswith("do nodes pve02")


@pytest.mark.parametrize(
    ("phrase", "line", "lead"),
    [
        ("pve3 is down", "nodes pve03", "pve03 responds, and last started"),
        ("pve3 est en panne", "nodes pve03", "pve03 responds"),
        ("pve2 reboot loop", "nodes pve02", "pve02 responds"),
        ("pve2 is back up", "nodes pve02", "pve02 responds"),
        ("power is back, restart everything", "status", "No restart is offered"),
        ("le courant est revenu, relance tout", "status", "No restart is offered"),
        ("reboot pve2 anon", "impact pve02", "No change is offered, because “anon”"),
        ("postpone the update to saturday 2am", "requests", "A scheduled rollout cannot be changed"),
        ("skip pve3 in tonight's update", "requests", "A scheduled rollout cannot be changed"),
        ("décale la mise à jour à samedi", "requests", "A scheduled rollout cannot be changed"),
        ("shut down all vms on pve2", "guests --node pve02", "Name the guests"),
        ("start all stopped vms on pve2", "guests --node pve02 --state stopped", "Name the guests"),
        ("éteins tout, coupure de courant dans 20 min", "help poweroff", "poweroff:"),
    ],
)
def test_report_leads_with_the_answer(processor, phrase, line, lead):
    answer = answer_line(processor, phrase, ALICE)
    assert (answer.line, answer.offers) == (line, ())
    assert answer.report.headline.render("en").startswith(lead)


@pytest.mark.parametrize(
    ("uptime_s", "code", "ending"),
    [
        (600, "node.unclean-restart", "It had not shut down cleanly."),
        (600, "other", "No sign of an unclean restart was found."),
        (600, "node.not-checked", "ago."),
        (30 * 86_400, "other", "ago."),
        (None, "nodes.no-answer", "pve02 does not respond. For the cause, run /pve-cluster diagnose"),
    ],
)
def test_restart_is_described_only_as_far_as_known(processor, uptime_s, code, ending):
    finding = Finding(Severity.NOTE, verbatim("found").with_code(code))
    data = {"nodes": [{"name": "pve02", "uptime_s": uptime_s}]}
    report = Report(Severity.NOTE, verbatim("verdict"), findings=(finding,), data=data)
    answer = answer_line(replace(processor, local_handlers={"nodes": lambda *_: report}), "pve2 keeps rebooting", ALICE)
    assert answer.report.headline.render("en").endswith(ending)


def test_report_on_a_description_has_no_disruptive_button(processor):
    finding = Finding(Severity.NOTE, verbatim("due"), command="reboot pve01")
    steps = (suggest("update pve01"), suggest("status"))
    report = Report(Severity.NOTE, verbatim("updates"), findings=(finding,), next=steps)
    shown = answer_line(
        replace(processor, local_handlers={"updates": lambda *_: report}), "pve1 is updating", ALICE
    ).report
    assert (shown.commands, shown.next, shown.findings[0].command) == (("status",), steps[1:], "")


@pytest.mark.parametrize("phrase", ["clone 101", "delete the backup of 101", "don't reboot pve1"])
def test_polite_refusal_is_no_problem(processor, phrase):
    assert "💬" in _render_response(answer_line(processor, phrase, ALICE), None, "en")[0].text


@pytest.mark.parametrize(
    ("phrase", "order"),
    [
        ("drain pve03, I need to swap a dimm", "evacuate pve03"),
        ("évacue pve03 pour remplacer la carte réseau", "evacuate pve03"),
        ("shut down pve03 so I can replace a fan", "poweroff pve03"),
    ],
)
def test_order_with_a_remark_is_named_without_a_button(processor, phrase, order):
    answer = answer_line(processor, phrase, ALICE)
    assert answer.report.headline.render("en").endswith(f"/pve-cluster {order}")
    assert order not in (*answer.offers, *answer.report.commands)


@pytest.mark.parametrize(
    ("phrase", "level"),
    [
        ("where is vm 100?", Severity.GOOD),
        ("vm 100 has no network", Severity.NOTE),
        ("vm 100 is frozen", Severity.NOTE),
        ("restart 100 anon", Severity.NOTE),
    ],
)
def test_only_a_full_answer_is_ok(processor, phrase, level):
    assert answer_line(processor, phrase, ALICE).report.level is level


def test_dry_run_warns_of_unused_words(processor):
    finding = answer_line(processor, "can I restart vm 100 at 2am?", ALICE).report.findings[-1]
    assert (finding.code, finding.level) == ("phrase.unused-words", Severity.WARNING)


@pytest.mark.parametrize("state", ["running", "stopped"])
def test_guests_are_filtered_by_state(processor, state):
    guests = answer_line(processor, f"show me {state} vms", ALICE).report.data["guests"]
    assert {guest["state"] for guest in guests} == {state}
