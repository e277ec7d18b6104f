"""The overview in a channel and on the Home tab."""

import json
from dataclasses import replace
from threading import Barrier

import pytest

from bot.app.factories.overview_posts import build_outside_history, build_overview_posts
from bot.approvals.messages import InboundCommand
from bot.commands.policy import Rule
from bot.core.i18n import verbatim
from bot.core.units import MINUTE_US, SECOND_US
from bot.demo.slack.kit.lint import lint_blocks
from bot.slack.views import home_data
from tests.slack.fleet_harness import ALICE, Fleet, watched
from tests.slack.harness import OPS
from tests.slack.overview_posts_helpers import GENERAL, HOUR_US, public, start, tick
from tests.support.builders import make_request
from tests.support.gates import shared_gate
from tests.support.outside_changes import as_event, task

pytestmark = pytest.mark.integration


async def test_channel_gets_one_post_a_day_with_its_own_clusters(slack):
    tables = {"paris": watched(OPS), "lyon": watched(GENERAL, alerts=OPS), "oslo": watched(GENERAL, daily=None)}
    fleet, posts = start(slack, late_us=-MINUTE_US, **tables)
    fleet.poll(*tables)
    assert await tick(slack, posts) == 0
    assert await tick(slack, posts, MINUTE_US) == 1
    assert await tick(slack, fleet.start_daily_posts()) == 1
    (post,) = public(slack)
    assert [name for name in tables if name in post] == ["paris", "lyon"]
    assert "pve04 is offline" in post
    assert not any(mention in post for mention in ("<@", "<!", "user_id", "usergroup"))
    assert public(slack, GENERAL) == []
    assert await tick(slack, posts, 23 * HOUR_US) == 1
    assert await tick(slack, posts, HOUR_US) == 2


async def test_each_time_of_a_shared_channel_has_one_post(slack):
    _, posts = start(slack, paris=watched(OPS), lyon=watched(OPS, daily="10:00 UTC"))
    assert [await tick(slack, posts, HOUR_US) for _ in range(3)] == [1, 2, 2]


async def test_racing_replicas_post_once(slack):
    fleet, posts = start(slack)
    posts += fleet.start_daily_posts()
    slack.later_us += HOUR_US
    messages = posts[0].render()
    barrier = Barrier(2, timeout=60)

    def render():
        barrier.wait()
        return messages

    for post in posts:
        post.render = render
    list(slack.pool.map(lambda post: post.queue_if_due(), posts))
    assert await tick(slack, []) == 1


@pytest.mark.parametrize(("hours", "count"), [(3, 1), (13, 0)])
async def test_missed_post_follows_the_first_poll_unless_too_late(slack, hours, count):
    fleet, posts = start(slack, late_us=hours * HOUR_US)
    assert await tick(slack, posts) == 0
    fleet.poll("paris")
    assert await tick(slack, posts) == count


def poll_with_unknown_backups(fleet, count):
    fleet.poll("paris")
    snapshot = fleet.snapshots.last()["paris"]
    figures = replace(snapshot.figures, backups={**snapshot.figures.backups, "unknown": count})
    fleet.keep("paris", replace(snapshot, figures=figures, at_us=fleet.slack.now_us()))


@pytest.mark.parametrize(
    ("late_us", "running_us"), [(HOUR_US, 0), (-3 * MINUTE_US, 3 * MINUTE_US), (-HOUR_US, HOUR_US)]
)
async def test_post_waits_for_the_backup_listings(slack, late_us, running_us):
    fleet, posts = start(slack, late_us=late_us)
    slack.later_us += running_us
    poll_with_unknown_backups(fleet, 12)
    assert await tick(slack, posts, MINUTE_US) == 0
    poll_with_unknown_backups(fleet, 0)
    assert await tick(slack, posts) == 1
    assert "12 unknown" not in public(slack)[0]


async def test_post_does_not_wait_for_ever(slack):
    fleet, posts = start(slack)
    for pause_us, count in ((5 * MINUTE_US, 0), (MINUTE_US, 1)):
        slack.later_us += pause_us
        poll_with_unknown_backups(fleet, 12)
        assert await tick(slack, posts) == count
    assert "12 unknown" in public(slack)[0]


@pytest.mark.parametrize("hours", [1, 48])
async def test_slack_outage_ends_with_one_post(slack, hours):
    _, posts = start(slack)
    slack.fault("web_api_down")
    assert await tick(slack, posts, HOUR_US) == 0
    slack.fault("web_api_down", on=False)
    assert await tick(slack, posts, hours * HOUR_US) == 1


async def test_nothing_is_posted_in_an_external_channel(slack):
    fleet, posts = start(slack)
    fleet.poll("paris")
    async with slack.open():
        await slack.send_command("overview")
        slack.channel(OPS, is_ext_shared=True)
        assert "another organization" in await slack.told("U0ALICE", "share", slack.messages()[-1])
    assert await tick(slack, posts) == 0


@pytest.mark.parametrize("own_channel", [OPS, GENERAL])
async def test_restricted_cluster_shows_only_its_alerts_outside_its_channels(slack, own_channel):
    rules = (Rule(clusters=frozenset({"paris"}), groups=frozenset({"ops"})),)
    fleet, posts = start(slack, rules=rules, paris=watched(own_channel, alerts=OPS))
    fleet.poll("paris")
    await tick(slack, posts)
    (post,) = public(slack)
    assert "pve04 is offline" in post
    assert {part in post for part in ("CPU", "updates")} == {own_channel == OPS}


@pytest.mark.parametrize(
    ("line", "channel", "restricted", "shown"),
    [
        ("overview", OPS, "audit", ["paris", "lyon"]),
        ("overview", OPS, "status", ["paris"]),
        ("overview", OPS, "overview", ["paris"]),
        ("overview --cluster paris", OPS, "audit", ["paris"]),
        ("overview --cluster oslo", OPS, "audit", []),
        ("overview", "C0RANDOM", "audit", []),
    ],
)
async def test_share_shows_only_the_channels_clusters(slack, line, channel, restricted, shown):
    tables = {"paris": watched(OPS), "lyon": watched(GENERAL, alerts=OPS), "oslo": watched(GENERAL)}
    Fleet(slack, tables, (Rule(actions=frozenset({restricted}), groups=frozenset({"ops"})),)).poll(*tables)
    async with slack.open():
        await slack.send_command(line, channel=channel)
        await slack.told("U0ALICE", "share", slack.messages(channel)[-1])
    assert [name for name in tables if name in str(public(slack, channel))] == shown
    assert ("no cluster that you can share" in slack.messages(channel)[-1]["text"]) == (not shown)


def test_fullest_home_tab_leads_to_every_broken_cluster(slack):
    tables = {f"site-{number:02}": watched(OPS) for number in range(60)}
    fleet = Fleet(slack, tables)
    fleet.poll(*tables)
    offer = (home_data.ActionableRequest(make_request(), shared_gate()),)
    blocks = fleet.render_home(
        "fr",
        waiting=offer * home_data.WAITING_MAX,
        rollouts=offer * home_data.ROLLOUTS_MAX,
        mine=offer * home_data.OWN_REQUESTS_MAX,
        activity=((verbatim("change"), "x" * 900),) * home_data.EVENTS_MAX,
    )["blocks"]
    assert lint_blocks(blocks, "home") == []
    assert [name for name in tables if f"--cluster {name}" not in str(blocks)] == []


@pytest.mark.parametrize("count", [12, 30])
@pytest.mark.parametrize("language", ["en", "fr"])
def test_many_troubled_clusters_fit_one_post_with_all_their_faults(slack, language, count):
    tables = {f"site-{number:02}": watched(OPS) for number in range(count)}
    fleet = Fleet(slack, tables)
    fleet.poll(*tables)
    outside = build_outside_history(fleet.config, slack.engine)
    (post,) = build_overview_posts(fleet.config, fleet.overview, slack.now_us).render_daily(OPS, language, outside)
    blocks = json.dumps(post.payload["blocks"], ensure_ascii=False)
    assert lint_blocks(post.payload["blocks"], "message") == []
    assert len(blocks) < 12_000
    assert blocks.count("pve04") == blocks.count("pveproxy-ssl.pem") == count


def test_home_tab_shows_a_request_once(slack):
    fleet = Fleet(slack, {"paris": watched(OPS)})
    fleet.poll("paris")
    command = InboundCommand(
        key="k", account=ALICE, line="remove pve04", via="slack", channel=OPS, at_us=slack.now_us()
    )
    handled = fleet.services.handler.handle(command)
    fleet.services.requests.file(handled.filing, handled.event)
    assert str(fleet.render_home("en")).count("Remove pve04") == 1


async def test_daily_post_counts_outside_changes_without_changing_its_verdict(slack):
    fleet = Fleet(slack, {"paris": watched(OPS)})
    fleet.poll("paris")
    posts = build_overview_posts(fleet.config, fleet.overview, slack.now_us)
    outside = build_outside_history(fleet.config, slack.engine)
    (before,) = posts.render_daily(OPS, "en", outside)
    slack.ledger.record(as_event("paris", task(slack.now_us() // SECOND_US)))
    (after,) = posts.render_daily(OPS, "en", outside)
    assert after.payload["blocks"][0] == before.payload["blocks"][0]
    assert "1 change outside the bot" in json.dumps(after.payload["blocks"])
    assert "history --outside since:" in json.dumps(after.payload["blocks"])
