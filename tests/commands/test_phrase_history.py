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


ROLE_QUESTIONS = {
    "what did carol approve today?": "approver:carol since:today",
    "what did bob request yesterday?": "requester:bob since:yesterday until:yesterday",
    "what did bob ask for": "requester:bob",
    "what did I approve today?": "approver:me since:today",
    "what have I requested today": "requester:me since:today",
    "what has carol approved on pve02?": "approver:carol node:pve02",
    "what did carol approve for qemu101?": "101 approver:carol",
    "what did Carol Smith approve?": 'approver:"Carol Smith"',
    "what did sam approve today": "approver:sam since:today",  # also short for `samedi`
    "what did qemu101 approve": "approver:qemu101",  # a guest may have its owner's name
    "which requests did carol approve?": "approver:carol",
    "did carol approve the reboot of pve02?": "what:reboot approver:carol node:pve02",
    "reboots approved by @carol": "what:reboot approver:carol",
    "updates approved by carol": "what:update approver:carol",
    "changes requested by bob and approved by carol": "requester:bob approver:carol",
    "carol's approvals": "approver:carol",
    "bob's requests": "requester:bob",
    "qu'a approuvé carol aujourd'hui ?": 'approver:carol since:"aujourd\'hui"',
    "qu'est-ce qu'alice a approuvé hier ?": "approver:alice since:hier until:hier",
    "qu'a demandé bob ?": "requester:bob",
    "qu'ai-je approuvé ?": "approver:me",
    "qu'est-ce que j'ai demandé ?": "requester:me",
    "quelles demandes carol a-t-elle validées ?": "approver:carol",
    "changements approuvés par zoé": 'approver:"zoé"',
    "les demandes de bob": "requester:bob",
}


@pytest.mark.parametrize(("phrase", "arguments"), ROLE_QUESTIONS.items())
def test_question_about_a_role_filters_by_it(phrase, arguments):
    processor = demo_processor()
    assert outcome(phrase, processor) == f"run history {arguments}"
    assert unused_words(phrase, processor) == []


def test_export_of_a_role_is_offered():
    assert outcome("export the changes approved by carol") == "offer history export approver:carol"


@pytest.mark.parametrize(
    ("phrase", "word"),
    [("what was not approved by carol", "not"), ("what snapshots did bob request?", "snapshots")],
)
def test_words_that_a_role_does_not_answer_are_named(phrase, word):
    assert unused_words(phrase, demo_processor()) == [word]


@pytest.mark.parametrize(
    "phrase",
    [
        "reboot pve02 as requested by bob",
        "carol approved it, reboot pve02",
        "redémarre pve02, demandé par bob",
        "what is waiting to be approved by carol",
        "qu'est-ce qui doit être approuvé par moi ?",
        "has carol approved my request?",
        "did carol approve 62w7tc2bxa?",
        "who approved the reboot",
        "qui a approuvé hier ?",
        "what did carol not approve?",
        "has pve02 requested a reboot?",
        "today's requests",
        "demandes de redémarrage",
        "my requests",
    ],
)
def test_other_phrases_get_no_role(phrase):
    answer = outcome(phrase)
    assert "requester:" not in answer
    assert "approver:" not in answer
