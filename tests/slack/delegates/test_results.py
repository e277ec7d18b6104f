"""A delegate cannot open the thread with a run's report, and so gets one direct message about its end."""

import pytest

from bot.approvals.request import Trigger
from tests.slack.delegates.helpers import DELEGATE, TEAMMATE, open_delegated_bot, request

ALONE = """
[[delegation]]
groups = ["devs"]
tags = ["qa"]
actions = ["guest reboot"]
confirm_alone = ["guest reboot"]
"""


@pytest.mark.parametrize(("line", "approver"), [("guest reboot 100", TEAMMATE), ("guest reboot 103", DELEGATE)])
async def test_the_requester_is_told_once(local_slack, tmp_path, line, approver):
    async with open_delegated_bot(local_slack, tmp_path, ALONE) as bot:
        for end, state in ((Trigger.SUCCEED, "done"), (Trigger.FAIL, "failed")):
            pending = await request(bot, line)
            await bot.send(bot.press(approver, "approve", f"{pending.id} {pending.plan_hash}"))
            bot.update(pending, Trigger.CLAIM)
            before = len(bot.slack.web_api.calls)
            bot.update(pending, end)
            while await bot.parts.delivery.send_due():
                pass
            posts = [post for method, post in bot.slack.web_api.calls[before:] if method == "chat.postMessage"]
            (direct,) = (post for post in posts if post["channel"] in {DELEGATE, TEAMMATE})
            assert direct["channel"] == DELEGATE
            assert f"{pending.id}, {pending.plan.summary.render('en')} — {state}" in direct["text"]
