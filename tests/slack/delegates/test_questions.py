"""A delegate's questions about a guest are answered from its details and its history."""

import time
from dataclasses import replace

import pytest

from bot.commands.phrases.answer import answer_line
from bot.core.identity import Account
from bot.demo.cluster.model.guest_starts import run_start_task
from tests.slack.delegates.helpers import DELEGATE, FOREIGN, TEAMMATE, ask, open_delegated_bot, request
from tests.slack.private_bot import ELSEWHERE, OPERATOR

QUESTIONS = {
    "why does {} not start?": "guests",
    "pourquoi {} ne démarre pas ?": "guests",
    "did the backup of {} fail?": "guests",
    "why did HA restart {}?": "guests",
    "who rebooted {}?": "history",
    "qui a arrêté {} hier ?": "history",
    "what happened to {} last week?": "history",
    "who migrated {} to pve02?": "history",
}


@pytest.fixture
async def bot(local_slack, tmp_path):
    async with open_delegated_bot(local_slack, tmp_path) as opened:
        yield opened


def answer(bot, line, user=DELEGATE):
    handler = bot.parts.services.handler
    return answer_line(handler.workflow, line, handler.directory.who(Account("T0LOCAL", user)), ELSEWHERE)


async def test_questions_about_an_own_guest_are_answered(bot):
    for question, action in QUESTIONS.items():
        response = answer(bot, question.format("shop-web"))
        assert (response.refusal, response.action) == (None, action), question
    assert answer(bot, "why does shop-web not start?", OPERATOR).action == "tasks"
    assert answer(bot, "tasks 100").refusal.code == "policy.private"


async def test_the_first_failed_start_is_explained(bot):
    cluster = bot.parts.services.handler.workflow.clusters["pve-prod"].nodes.cluster
    cluster.change(lambda state: replace(state, unstartable=frozenset({(101, "pve01"), (7731, "pve03")})))
    cluster.change(lambda state: run_start_task(state, 101, "pve01", time.time())[1])
    cluster.change(lambda state: run_start_task(state, 7731, "pve03", time.time())[1])
    reply = await ask(bot, "why does shop-worker not start?")
    assert "hookscript error" in reply
    assert "tasks log" not in reply
    assert not FOREIGN.search(reply)
    assert "qmstart" not in await ask(bot, "why does shop-web not start?")


async def test_a_foreign_guest_is_answered_like_a_missing_one(bot):
    def render(question, word):
        response = answer(bot, question.format(word))
        text = response.refusal or response.report.headline
        return str((text.render("en"), response.offers, response.unused, response.line)).replace(word, "WORD")

    await request(bot, "guest reboot 7721", OPERATOR)
    for question in QUESTIONS:
        for foreign, missing in (("vm 7721", "vm 7729"), ("ledgerdb", "ledgerdv")):
            number, other = foreign.split()[-1], missing.split()[-1]
            shown = render(question, foreign).replace(number, "WORD")
            assert shown == render(question, missing).replace(other, "WORD"), question


async def test_history_applies_its_filters(bot):
    reboot = await request(bot, "guest reboot 100", TEAMMATE)
    await bot.send(bot.press(DELEGATE, "approve", f"{reboot.id} {reboot.plan_hash}"))
    await request(bot, "guest start 101")
    await request(bot, "guest migrate 100 pve02", OPERATOR)
    expected = {
        "who rebooted shop-web?": ["Reboot"],
        "history 100 since:1h": ["Migrate", "Reboot"],
        "history until:yesterday": [],
        "history requester:me": ["Start"],
        "history requester:tess approver:me": ["Reboot"],
        "history requester:nobody": [],
        "history --mine": ["Start", "Reboot"],
        "who migrated shop-web to pve02?": ["Migrate"],
    }
    for line, changes in expected.items():
        assert [title.render("en").split()[1] for title, _ in answer(bot, line).report.pairs] == changes, line
    assert "made in Proxmox VE or by HA" in await ask(bot, "who rebooted shop-cache?")
    for line in ("who rebooted pve01?", "history text:payroll", "history what:incident"):
        assert answer(bot, line).refusal, line


async def test_history_does_not_call_too_few_votes_an_approval(local_slack, tmp_path):
    rule = '[[policy]]\nactions = ["guest reboot"]\napprovals = [{ group = "operators", count = 2 }]\n'
    async with open_delegated_bot(local_slack, tmp_path, rule) as bot:
        reboot = await request(bot, "guest reboot 100")
        await bot.send(bot.press(OPERATOR, "approve", f"{reboot.id} {reboot.plan_hash}"))
        assert "not approved: only" in await ask(bot, "history 100")


async def test_outside_changes_are_refused_instead_of_listing_requests(bot):
    for line in ("history --outside", "history 101 --outside"):
        assert answer(bot, line).refusal.code == "delegation.no-outside-changes"
