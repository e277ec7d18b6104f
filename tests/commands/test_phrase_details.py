"""A phrase keeps its time, targets and exceptions, or the reply names the words that were not used."""

from dataclasses import replace

import pytest

from bot.commands.phrases.answer import answer_line, answer_script_line
from bot.commands.phrases.matcher import interpret
from bot.commands.syntax.known_names import KnownNames
from bot.core.action import Finding, Report, Severity
from bot.core.i18n import UserError, suggest, verbatim
from tests.commands.phrase_helpers import demo_processor, outcome, unused_words
from tests.support.builders import ALICE


@pytest.fixture(scope="module")
def processor():
    return demo_processor()


def _interpret(processor, phrase):
    return interpret(phrase, processor.actions, processor.chooser.known_names(None))


@pytest.mark.parametrize(
    ("phrase", "line"),
    [
        ("reboot pve02 at 2am", "reboot pve02 --at 2am"),
        ("at 2am reboot node 2", "reboot pve02 --at 2am"),
        ("tomorrow reboot pve02 at 2am", 'reboot pve02 --at "tomorrow at 2am"'),
        ("patch everything tonight at 2", 'update --all --at "tonight at 2"'),
        ("mets à jour tous les noeuds samedi à 22h", 'update --all --at "samedi à 22h"'),
        ("redémarre pve02 à 2h", 'reboot pve02 --at "à 2h"'),
        ("reboot pve02 between 22:00 and 05:00", 'reboot pve02 --at "between 22:00 and 05:00"'),
        ("upgrade pve02 in 2 hours", 'update pve02 --at "in 2 hours"'),
        ("pve02 crashed, reboot it at 2am", "reboot pve02 --at 2am"),
        ("schedule a reboot of pve02 at 2am", "reboot pve02 --at 2am"),
        ("restart pve02 --at 2am", "reboot pve02 --at 2am"),
        ("restart pve02 at 2am --reason new kernel", "reboot pve02 --at 2am --reason 'new kernel'"),
        ("reboot pve02 as soon as possible", "reboot pve02"),
        ("resume vm 100", "guest resume 100"),
        ("unpause 100", "guest resume 100"),
        ("redémarre pve02 tout de suite", "reboot pve02"),
        ("patch pve01, pve02 and pve03 at midnight", "update pve01,pve02,pve03 --at midnight"),
        ("update all nodes one at a time", "update --all"),
        ("update all except pve03, pve04", "update pve01,pve02"),
        ("reboot everything but pve01 at midnight", "reboot pve02,pve03,pve04 --at midnight"),
        ("mets à jour tous les nœuds sauf pve03", "update pve01,pve02,pve04"),
        ("reboot pve02 instead of pve01", "reboot pve02"),
        ("redémarre pve02 au lieu de pve01", "reboot pve02"),
        ("reboot pve01, not pve02", "reboot pve01"),
        ("mets à jour pve01 sans redémarrer", "update pve01 --no-reboot"),
        ("drain pve02 except 101", "evacuate pve02 --keep 101"),
        ("evacuate pve02 to pve01 and pve03", "evacuate pve02 --to pve01,pve03"),
        ("snooze pve03 for two hours", 'snooze pve03 --duration "two hours"'),
        ("snooze pve01 and pve03 for 2h", "snooze pve01,pve03 --duration 2h"),
        ("snooze the cluster for 2h", "snooze all --duration 2h"),
        ("silence pve03 pendant 2h --reason disk", "snooze pve03 --duration 2h --reason disk"),
        ("who rebooted vm 101 yesterday", "history 101 what:reboot since:yesterday until:yesterday"),
        ("what happened on monday", "history since:monday until:monday"),
        ("what happened since yesterday", "history since:yesterday"),
        ("what happened in the last 2 days", 'history since:"last 2 days"'),
        ("historique de pve02 depuis lundi", "history node:pve02 since:lundi"),
    ],
)
def test_every_word_is_kept(processor, phrase, line):
    meaning = _interpret(processor, phrase)
    assert ((*meaning.reads, *meaning.offers), meaning.unused, meaning.note) == ((line,), (), None)


@pytest.mark.parametrize("order", ["reboot pve02", "guest reboot 101", "mets tout à jour"])
@pytest.mark.parametrize(
    "time",
    [
        "later",
        "this weekend",
        "after the backup",
        "when the backup is done",
        "ce soir",
        "tout à l'heure",
        "tous les dimanches",
        "every sunday at 2am",
        "not before 2am",
        "for 2h",
        "in 2:30",
        "at 230",
        "at dawn",
        "tomorow",
        "à l'aube",
        "0200",
    ],
)
def test_unusable_time_is_named_and_nothing_is_offered(processor, order, time):
    meaning = _interpret(processor, f"{order} {time}")
    assert (meaning.reads, meaning.offers) == ((), ())
    assert f"“{time}”" in meaning.note.render("en")


@pytest.mark.parametrize(
    ("phrase", "named"),
    [
        ("restart vm 101 at 2am", "at 2am"),
        ("restart pveproxy tonight", "tonight"),
        ("reboot tomorrow", "tomorrow"),
        ("once pve01 is back, reboot pve02", "once pve01 is back"),
        ("reboot pve02 at 2", "“2”"),
        ("reboot pve02 on 2027-03-01 at 02:00", "2027-03-01"),
        ("restart 101 --at 2am", "--at"),
        ("restart pve02 tomorrow --at 2am", "tomorrow"),
        ("snooze pve03 for 45 days", "45 days"),
        ("snooze pve03 tonight", "tonight"),
        ("silence pve03 --duration 45d", "45d"),
        ("update pve01 through pve04", "every node from pve01 to pve04"),
        ("mets à jour de pve01 à pve03", "every node from pve01 to pve03"),
        ("update all except pve09", "except pve09"),
        ("update all nodes, leave pve03 alone", "pve03"),
        ("reboot pve02 without migrating", "without migrating"),
        ("move 101 anywhere but pve03", "but pve03"),
        ("kill 101 tonight", "cannot take “tonight”"),
        ("pve02 crashed at 2am, reboot it", "when something happened"),
        ("at 2am pve02 froze so reboot it", "when something happened"),
        ("reboot pve02, it ran out of memory and failed twice at 2am", "when something happened"),
        ("pve02 a planté à 2h, redémarre-le", "when something happened"),
        ("schedule a reboot of pve02", "“schedule” is not a start time"),
        ("planifie un redémarrage de pve02", "“planifie” is not a start time"),
    ],
)
def test_refusal_has_no_button_or_form(processor, phrase, named):
    answer = answer_line(processor, phrase, ALICE)
    assert (answer.offers, answer.proposal, answer.is_incomplete) == ((), None, False)
    assert named in answer.refusal.render("en")


@pytest.mark.parametrize("line", ["snooze pve03 for two hours", "ack pve03 2h", "reboot tonight"])
def test_time_taken_for_a_name_opens_no_form(processor, line):
    assert processor.resolve_line(line, None) == ""


@pytest.mark.parametrize(
    ("phrase", "unused"),
    [
        ("list stopped vms", ()),
        ("are all vms running?", ("running",)),
        ("show running containers on pve02", ("containers",)),
        ("what did alice do", ("alice",)),
        ("what happened before monday", ("before monday",)),
        ("errors on pve02", ("pve02",)),
        ("health --reason x", ("--reason x",)),
        ("move 101 to pve09", ("pve09",)),
        ("stop 101 and start 102", ("start 102",)),
        ("unlock 100 101 102 200 201", ("201",)),
    ],
)
def test_unused_words(processor, phrase, unused):
    assert _interpret(processor, phrase).unused == unused


@pytest.mark.parametrize("phrase", ["what did alice do", "start 101 for alice", "restart 101 alice"])
def test_slack_and_the_shell_name_unused_words(processor, phrase):
    assert unused_words(phrase, processor) == ["alice"]
    assert answer_script_line(processor, phrase, ALICE).refusal.render("en").endswith("not used: “alice”")


def test_snooze_with_a_reason_keeps_its_duration(processor):
    def refuse(*_):
        raise UserError(verbatim("no such problem"))

    answer = answer_line(
        replace(processor, local_handlers={"snooze": refuse}), "snooze pve01 for 2 hours --reason disk", ALICE
    )
    assert answer.offers == ('snooze pve01 --duration "2 hours" --reason disk',)


def test_second_order_does_not_lend_its_guest_to_the_first(processor):
    assert _interpret(processor, "stop 101 and start 102").offers == ("guest shutdown 101",)


def test_node_named_like_a_month_is_no_time(processor):
    known = KnownNames({"lab": {"mars": "", "june": ""}}, "lab")
    assert interpret("restart mars and june at 2am", processor.actions, known).offers == ("reboot mars,june --at 2am",)


def test_question_with_a_bad_time_does_not_fall_back_to_a_read(processor):
    assert outcome("can I reboot pve02 at 2?", processor).startswith("say “2”")


@pytest.mark.parametrize(("phrase", "commands"), [("any updates?", ["update --all"]), ("update tonight", [])])
def test_report_offers_no_change_if_a_time_was_not_used(processor, phrase, commands):
    finding = Finding(Severity.NOTE, verbatim("due"), command="reboot pve01")
    report = Report(Severity.NOTE, verbatim("updates"), findings=(finding,), next=(suggest("update --all"),))
    shown = answer_line(replace(processor, local_handlers={"updates": lambda *_: report}), phrase, ALICE).report
    assert list(shown.commands) == commands
    assert bool(shown.findings[0].command) == bool(commands)


@pytest.mark.parametrize("answer", [answer_line, answer_script_line])
@pytest.mark.parametrize(
    "line",
    [
        "snooze pve03 --duration 45d",
        "snooze pve03 --reason disk --duration 45d",
        "mute pve03 -duration 45d",
        "pve-prod ack pve03 --duration 45d",
        "reboot pve02 --reason disk --soak 45d",
        "ceph --all=45d",
    ],
)
def test_bad_option_value_is_not_retried_as_a_phrase(processor, answer, line):
    typed = answer(processor, line, ALICE)
    assert (typed.refusal, typed.offers, typed.report) == (processor.process(line, ALICE).refusal, (), None)
    assert typed.refusal is not None


def test_everything_else_is_not_silently_everything(processor):
    assert unused_words("reboot everything else", processor) == ["else"]
