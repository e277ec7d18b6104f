"""Stored text is recognized in the wording of every release, however the message reads today."""

import pytest

from bot.approvals.rollout_outcomes import _SOAK_NOT_PASSED
from bot.cluster.ha.checks import AWAIT_FENCING
from bot.cluster.health.nodes.power import START_NODE
from bot.cluster.operations.reboot import leftovers, phases
from bot.core.bmc import NOT_NEEDED
from bot.core.i18n import Text, join_texts, literal, verbatim
from bot.core.legacy import sentences as table
from bot.services.execution.step_monitor import POLL_FAILED

CURRENT = {
    table.REBOOT_PHASE: phases.REBOOT,
    table.RECOVERY_PHASE: phases.RECOVER,
    table.SOAK_NOT_PASSED: _SOAK_NOT_PASSED,
    table.NODE_NOT_BACK: leftovers.OFFLINE,
    table.POWER_UNCHANGED: NOT_NEEDED,
    table.STEP_UNREADABLE: POLL_FAILED,
    table.FENCING_ADVICE: AWAIT_FENCING,
    table.POWER_ON_ADVICE: START_NODE,
}
FENCING = "Fencing pve02 and recovery normally take two to three minutes. {}. Follow it with /pve-cluster ha status"
# As the releases stored them. Do not edit these to make a test pass.
RELEASED = [
    (table.REBOOT_PHASE, "Reboot once"),
    (table.RECOVERY_PHASE, "Wait for recovery"),
    (table.SOAK_NOT_PASSED, "pve02 did not pass its soak. A link is down\nEvidence: {}"),
    (table.NODE_NOT_BACK, "pve02 is unreachable or has dropped out of the cluster"),
    (table.POWER_UNCHANGED, "No request was needed"),
    (table.POWER_UNCHANGED, "Aucune requête n'était nécessaire"),
    (table.FENCING_ADVICE, FENCING.format("Do not start the guests by hand")),
    (table.FENCING_ADVICE, FENCING.format("Do not start or move the guests by hand")),
    (table.POWER_ON_ADVICE, "To start it: /pve-cluster power on pve02"),
]
REWORDED = Text("Reworded for {node}", "Reformulé pour {node}").format(node="pve02")


def test_table_has_each_current_wording():
    assert {*CURRENT} == {entry for entry in vars(table).values() if isinstance(entry, table._StoredSentence)}
    for sentence, message in CURRENT.items():
        suggestion = message.values.get("suggestion")
        wording = message.en.replace("{suggestion}", f"/pve-cluster {suggestion.template}" if suggestion else "")
        assert wording in sentence.wordings, "append the new wording, so that later releases recognize it"
    assert NOT_NEEDED.render("fr") in table.POWER_UNCHANGED.wordings


@pytest.mark.parametrize(("sentence", "words"), RELEASED)
def test_released_wording_survives_a_rewording(sentence, words):
    assert [other for other in CURRENT if other.matches(literal(words, words), REWORDED)] == [sentence]


def test_new_wording_is_recognized_in_both_languages():
    assert table.POWER_UNCHANGED.starts("Reworded for pve02. It is off", REWORDED)
    assert table.POWER_UNCHANGED.starts("Reformulé pour pve02. Il est éteint", REWORDED)
    assert not table.POWER_UNCHANGED.starts("The BMC said: No request was needed", REWORDED)


def test_sentence_about_another_node_does_not_match():
    why = verbatim("pve03 did not pass its soak. pve02 is unreachable or has dropped out of the cluster")
    assert not table.SOAK_NOT_PASSED.matches(why, REWORDED)
    assert table.NODE_NOT_BACK.occurs_in(why, REWORDED)
    assert not table.NODE_NOT_BACK.occurs_in(why, REWORDED.format(node="pve03"))


def test_live_text_is_recognized_by_its_parts():
    composed = join_texts([verbatim("First"), REWORDED.format(extra=1)], ". ")
    assert composed.includes(REWORDED)
    assert not composed.includes(REWORDED.format(node="pve03"))
    assert not verbatim(REWORDED.render("en")).includes(REWORDED)
    assert not verbatim("Other").format(hidden=REWORDED).includes(REWORDED)
