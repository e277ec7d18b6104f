"""A private view has only the buttons that its reader may press, and a shared one those that somebody may."""

import json
from dataclasses import replace

from bot.approvals.repository import Card
from bot.approvals.request import Trigger
from bot.core.identity import Account
from bot.demo.slack.people import Person
from bot.slack.outbound.button_screen import ButtonScreen
from bot.slack.views.block_kit import command_button
from tests.slack.delegates.helpers import DELEGATE, TEAMMATE, ask, open_delegated_bot, request
from tests.slack.private_bot import CHANNEL, OPERATOR, READER

ALONE = """
[[delegation]]
groups = ["devs"]
tags = ["qa"]
actions = ["guest reboot"]
confirm_alone = ["guest reboot"]
"""
# The testers may start a guest, but none of the pool.
ONLY_SNAPSHOTS = """
[groups.testers]
people = ["T0LOCAL/U0TIM"]

[[delegation]]
groups = ["testers"]
pools = ["dev"]
actions = ["guest snapshot"]

[[delegation]]
groups = ["testers"]
tags = ["qa"]
actions = ["guest start"]
"""


def card(bot, shown, place):
    return bot.parts.card_sync._render(Card(shown.id, place), bot.parts.services.requests.get(shown.id)).blocks


def buttons(bot, shown, place):
    rows = [block["elements"] for block in card(bot, shown, place) if block["type"] == "actions"]
    return [button["action_id"].removeprefix("form/") for row in rows for button in row]


async def test_each_copy_of_a_card_has_its_readers_buttons(local_slack, tmp_path):
    async with open_delegated_bot(local_slack, tmp_path, ALONE) as bot:
        reboot = await request(bot, "guest reboot 100")
        assert buttons(bot, reboot, DELEGATE) == ["cancel", "remind", "plan"]
        assert buttons(bot, reboot, TEAMMATE) == buttons(bot, reboot, OPERATOR) == ["approve", "deny", "plan"]
        assert buttons(bot, reboot, CHANNEL) == ["approve", "deny", "cancel", "remind", "plan"]

        await bot.send(bot.press(OPERATOR, "deny", f"{reboot.id} {reboot.plan_hash}"))
        assert buttons(bot, reboot, DELEGATE) == ["plan"]
        assert buttons(bot, reboot, OPERATOR) == buttons(bot, reboot, CHANNEL) == ["explain", "plan"]

        alone = await request(bot, "guest reboot 103")
        assert buttons(bot, alone, DELEGATE) == ["approve", "cancel", "plan"]
        assert buttons(bot, alone, TEAMMATE) == ["plan"]

        of_operator = await bot.request("guest shutdown 100")
        assert "break_glass" in buttons(bot, of_operator, CHANNEL)
        assert "break_glass" not in buttons(bot, of_operator, READER)


async def test_alert_keeps_only_the_changes_that_somebody_may_request(local_slack, tmp_path):
    async with open_delegated_bot(local_slack, tmp_path) as bot:
        services = bot.parts.services
        configured = services.handler.buttons
        without_operators = [rule for rule in configured.workflow.rules if not rule.groups]
        delegates_only = replace(configured, workflow=replace(configured.workflow, rules=without_operators))
        start, reboot = (
            command_button(line, "pve-prod", "en")[0].block for line in ("guest start 101", "reboot pve01")
        )
        for gates, kept in ((configured, [start, reboot]), (delegates_only, [start])):
            screen = ButtonScreen(gates, services.requests, lambda: 0)
            assert screen.apply_shared({"blocks": [start, reboot]})["blocks"] == kept


async def test_only_an_operator_is_offered_meant_to_be_off(local_slack, tmp_path):
    async with open_delegated_bot(local_slack, tmp_path) as bot:
        handler = bot.parts.services.handler
        for user, is_offered in ((OPERATOR, True), (DELEGATE, False)):
            gate = handler.buttons.gate_for_account(Account("T0LOCAL", user), 0)
            assert gate.may_run("guests dismiss 101 --cluster pve-prod") is is_offered


async def test_replies_and_undo_name_only_what_is_delegated(local_slack, tmp_path):
    tester = "U0TIM"
    local_slack.on_loop(lambda: local_slack.workspace.people.update({tester: Person(tester, "tim", "Tim")}))
    async with open_delegated_bot(local_slack, tmp_path, ONLY_SNAPSHOTS) as bot:
        assert "'value': 'status" not in await ask(bot, "help")
        assert "'value': 'status" in await ask(bot, "help", OPERATOR)

        # The reader sees the whole cluster, and may change only the team's guests.
        assert "'value': 'guest reboot 100" in await ask(bot, "guests 100", READER)
        assert "'value': 'guest " not in await ask(bot, "guests 7711", READER)

        details = await ask(bot, "guests 101", tester)
        assert "'value': 'guest snapshot 101" in details
        assert "'value': 'guest start" not in details

        snapshot = await request(bot, "guest snapshot 101 first", tester)
        await bot.send(bot.press(OPERATOR, "approve", f"{snapshot.id} {snapshot.plan_hash}"))
        bot.update(snapshot, Trigger.CLAIM)
        bot.update(snapshot, Trigger.SUCCEED)
        assert "guest delsnapshot 101 first" in json.dumps(card(bot, snapshot, CHANNEL))
        assert "delsnapshot" not in json.dumps(card(bot, snapshot, tester))
        assert "Ask an operator" in json.dumps(card(bot, snapshot, tester))
