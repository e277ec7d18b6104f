"""The snooze of a node or a cluster is announced, and shown wherever the overview is."""

import pytest

from bot.config.schema import ClusterTable
from bot.core.units import MINUTE_US
from tests.slack.fleet_harness import Fleet, watched
from tests.slack.harness import OPS
from tests.slack.overview_posts_helpers import GENERAL, public, start, tick

pytestmark = pytest.mark.integration
LIMIT = "but not a Problem that begins after"


@pytest.mark.parametrize(
    ("target", "named"), [("pve01", "pve01"), ("pve01,pve02", "pve01, pve02"), ("all", "the whole cluster")]
)
async def test_wide_snooze_is_announced_once_in_the_watch_channel(slack, target, named):
    Fleet(slack, {"paris": watched(GENERAL, alerts=OPS)}).poll("paris")
    async with slack.open():
        for _ in range(2):
            await slack.send_command(f"snooze {target} --reason '<!channel> BIOS'", channel=GENERAL)
    (post,) = slack.messages(OPS)
    assert f"paris: alice snoozed {named} until" in post["text"]
    assert "<!channel>" not in post["text"]
    assert (LIMIT in str(post["blocks"]), LIMIT in str(slack.messages(GENERAL)[-1])) == (target != "all",) * 2
    for message in (post, slack.messages(GENERAL)[-1]):
        assert ("a dead node with guests alerts" in str(message)) is (target == "all")
    assert public(slack, GENERAL) == []


async def test_prolonged_snooze_is_announced_again(slack):
    Fleet(slack, {"paris": watched(OPS)}).poll("paris")
    async with slack.open():
        await slack.send_command("snooze pve01 --reason BIOS --duration 1h")
        await slack.send_command("snooze pve01 --reason BIOS --duration 7d")
        slack.later_us += 10 * MINUTE_US
        await slack.send_command("snooze pve01 --reason BIOS --duration 7d")
    assert len(public(slack)) == 3


@pytest.mark.parametrize(
    ("table", "line"),
    [
        (watched(OPS), "snooze cert.expiring --reason ordered"),
        (watched(OPS), "ack pve04"),
        (ClusterTable(nodes=(), channels={OPS}), "snooze all --reason BIOS"),
    ],
)
async def test_other_marks_are_not_announced(slack, table, line):
    Fleet(slack, {"paris": table}).poll("paris")
    async with slack.open():
        await slack.send_command(line)
    assert "by alice until" in slack.messages()[-1]["text"]
    assert public(slack) == []


async def test_home_tab_and_daily_post_show_the_snooze(slack):
    fleet, posts = start(slack)
    fleet.poll("paris")
    async with slack.open():
        await slack.send_command("snooze all --reason BIOS")
    assert await tick(slack, posts) == 2
    for shown in (public(slack)[-1], str(fleet.render_home("en"))):
        assert "Alerts for the whole cluster" in shown
