"""Questions about who did something to a guest."""

import pytest

from tests.commands.phrase_helpers import demo_processor, outcome, unused_words

ENGLISH = ("stopped", "started", "shut down", "powered off", "migrated", "deleted", "destroyed", "created", "restored")
FRENCH = ("arrêté", "démarré", "éteint", "migré", "déplacé", "supprimé", "détruit")
QUESTIONS = {
    **{f"who {verb} vm 101?": "101" for verb in ENGLISH},
    **{f"qui a {verb} la vm 101 ?": "101" for verb in FRENCH},
    "who started qemu101": "101",
    "who moved 101 to pve02": "101 node:pve02",
    "who opened a shell on pve02?": "node:pve02",
}


@pytest.mark.parametrize(("phrase", "arguments"), QUESTIONS.items())
def test_question_runs_history(phrase, arguments):
    processor = demo_processor()
    assert outcome(phrase, processor) == f"run history {arguments}"
    assert unused_words(phrase, processor) == []
