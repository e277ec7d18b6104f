"""Direct messages and mentions are answered as slash commands are. Every other message leaves no trace."""

import asyncio
import json
from dataclasses import replace

import pytest
from sqlalchemy import func, select
from structlog.testing import capture_logs

from bot.approvals.messages import MESSAGE, InboundCommand
from bot.approvals.request import State, Trigger
from bot.core.events import EventType
from bot.core.i18n import verbatim
from bot.core.identity import Account
from bot.core.progress import WORKING
from bot.demo.slack.people import BOT, PARTNER, SLACKBOT
from bot.demo.slack.workspace import Message
from bot.services.interim_messages import InterimMessages
from bot.services.monitoring.incidents import Incident
from bot.store import SqlLedger, SqlSnapshotRepository
from bot.store.db.tables import inbox
from tests.slack.message_events import MENTION, message_event
from tests.slack.private_bot import (
    CHANNEL,
    ELSEWHERE,
    EXTERNAL,
    GUEST,
    OPERATOR,
    OUTSIDER,
    READER,
    init_config,
    open_bot,
)

DIRECT, SHARED, ALERTS = "D0ALICE", "C0PARTNER", "C0OPS"
TWO_CLUSTERS = f"""
default = true
watch = {{ channel = "{ALERTS}" }}

[clusters.pve-new]
channels = ["C0NEW"]
nodes = [{{ name = "new01", host = "127.0.0.2", port = 9 }}, {{ name = "new02", host = "127.0.0.2", port = 9 }}]
watch = {{ channel = "{ALERTS}" }}
"""


@pytest.fixture
async def bot(local_slack, tmp_path):
    async with open_bot(local_slack, tmp_path, init_config(local_slack, TWO_CLUSTERS)) as opened:
        yield opened


async def deliver(bot, body):
    """Return the messages that the bot posts because of an event."""
    before = len(bot.slack.workspace.messages)
    await bot.send(body)
    return bot.slack.workspace.messages[before:]


async def mention(bot, line, user=OPERATOR, channel=CHANNEL, **fields):
    return await deliver(bot, message_event(user, channel, f"{MENTION} {line}", **fields))


def start_thread(bot, channel=CHANNEL, parent=None):
    """Return the ts of a message with a reply. Slack shows private messages only in such a thread."""
    workspace = bot.slack.workspace

    def post():
        ts = parent or workspace.post_as_bot(channel, {"text": "parent"}).ts
        workspace.post(Message(channel, workspace.new_ts(), OPERATOR, "reply", thread_ts=ts))
        return ts

    return bot.slack.on_loop(post)


def start_alert_thread(bot, cluster, *, is_replaced=False):
    ts = start_thread(bot, ALERTS)
    snapshots = SqlSnapshotRepository(bot.parts.services.requests.engine, bot.parts.services.handler.now_us)
    alert = Incident(1, (), verbatim("quorate"), "9.9" if is_replaced else ts, earlier=(ts,) if is_replaced else ())
    lease = snapshots.take(cluster, 0)
    snapshots.keep(replace(lease, memory=replace(lease.memory, incidents=(alert,))))
    snapshots.release(lease)
    return ts


def events(bot, kind):
    ledger = SqlLedger(bot.parts.services.requests.engine, bot.parts.services.handler.now_us)
    return [json.loads(row.body) for row in ledger.page() if row.kind == kind]


def received_lines(bot):
    return [event["detail"]["line"] for event in events(bot, EventType.COMMAND_RECEIVED)]


def count_stored(bot):
    with bot.parts.services.requests.engine.connect() as connection:
        return connection.execute(select(func.count()).select_from(inbox)).scalar_one()


def requests(bot):
    return bot.parts.services.requests.find(set(State))


def button_lines(message):
    rows = [block["elements"] for block in message.blocks if block["type"] == "actions"]
    return {button["action_id"]: button.get("value") for row in rows for button in row}


async def test_mention_gets_the_reply_and_the_audit_event_of_a_slash_command(bot):
    await bot.type(OPERATOR, "corosync lint")
    typed = bot.slack.workspace.messages[-1]
    (reply,) = await mention(bot, "corosync lint")
    assert reply.text == typed.text
    assert (reply.ephemeral_to, reply.thread_ts) == (OPERATOR, None)
    slash, message = events(bot, EventType.COMMAND_ANSWERED)
    for event in (slash, message):
        event["detail"] = {key: event["detail"][key] for key in ("line", "via", "channel", "name", "said")}
    assert all(slash[key] == message[key] for key in ("actor", "cluster", "action", "outcome", "detail"))


@pytest.mark.parametrize("subtype", [None, "thread_broadcast"])
async def test_mention_in_a_thread_is_answered_privately_there(bot, subtype):
    thread = start_thread(bot)
    (reply,) = await mention(bot, "links", thread_ts=thread, subtype=subtype)
    assert (reply.channel, reply.thread_ts, reply.ephemeral_to) == (CHANNEL, thread, OPERATOR)


async def test_direct_message_gets_an_answer_that_stays(bot):
    thread = start_thread(bot, DIRECT)
    for fields in ({}, {"thread_ts": thread}):
        (reply,) = await deliver(bot, message_event(OPERATOR, DIRECT, "links", **fields))
        assert (reply.channel, reply.thread_ts, reply.ephemeral_to) == (DIRECT, fields.get("thread_ts"), None)


@pytest.mark.parametrize("channel", [CHANNEL, DIRECT])
async def test_interim_messages_are_private_and_in_the_thread(bot, channel):
    thread = start_thread(bot, channel)
    worker = bot.parts.inbox_worker
    account = Account("T0LOCAL", OPERATOR)
    command = InboundCommand(f"{MESSAGE}1", "status", account, "slack", 0, channel, thread=thread)
    interim = InterimMessages(command, worker._write_interim, worker.send_progress)
    await asyncio.to_thread(interim.notify, WORKING)
    await bot.parts.delivery.send_due()
    notice = bot.slack.workspace.messages[-1]
    assert (notice.channel, notice.thread_ts, notice.ephemeral_to) == (channel, thread, OPERATOR)


async def test_public_option_posts_the_report_and_its_file_in_the_thread(bot):
    thread = start_thread(bot)
    (listing,) = await mention(bot, "history --public", thread_ts=thread)
    assert (listing.thread_ts, listing.ephemeral_to) == (thread, None)
    replies = await mention(bot, "audit chart --public", thread_ts=thread)
    assert [(reply.channel, reply.thread_ts) for reply in replies if reply.files] == [(CHANNEL, thread)]


async def test_member_in_a_shared_channel_gets_only_private_replies(bot):
    for line in ("links", "history --public", "guest reboot 100"):
        body = message_event(OPERATOR, SHARED, f"{MENTION} {line}") | {
            "is_ext_shared_channel": True,
            "team_id": PARTNER,
        }
        replies = [reply for reply in await deliver(bot, body) if reply.channel == SHARED]
        assert {reply.ephemeral_to for reply in replies} == {OPERATOR}
    assert [request.channel for request in requests(bot)] == [CHANNEL]


async def test_text_is_recorded_as_it_was_typed(bot):
    lines = {
        f"{MENTION}\xa0help": "help",
        f"Hey {MENTION}, help": "help",
        "<@U0PVEBOT|pve-cluster-bot>: help": "help",
        MENTION: "",
        f"{MENTION} Hello!": "",
        f"{MENTION} `/pve-cluster help nodes`": "help nodes",
        f"{MENTION} ```\nhelp\n```": "help",
        f"{MENTION} history": "history",
        f"{MENTION} is <http://pve01.example.com|pve01.example.com> up?": "is pve01.example.com up?",
        f"{MENTION} history who:<@U0ALICE>": "history who:@U0ALICE",
    }
    for text in lines:
        await bot.send(message_event(OPERATOR, CHANNEL, text))
    assert received_lines(bot) == [*lines.values()]
    assert events(bot, EventType.COMMAND_REFUSED) == []


@pytest.mark.parametrize(
    ("typed", "reason"),
    [
        (
            "“disk &amp; RAM &lt; 5%, see <https://example.com/1|T-1>”",
            "disk & RAM < 5%, see T-1 (https://example.com/1)",
        ),
        ('"write &amp;amp; here"', "write &amp; here"),
    ],
)
async def test_mention_creates_a_request_whose_reason_has_no_markup(bot, typed, reason):
    await mention(bot, f"guest reboot 100 —reason {typed}")
    (request,) = requests(bot)
    assert (request.state, request.reason, request.requester.user) == (State.PENDING, reason, OPERATOR)


async def test_other_messages_leave_no_trace(bot):
    text = f"{MENTION} guest reboot 100 --reason confidential"
    ignored = [
        message_event(OPERATOR, CHANNEL, text, bot_id="B0OTHER"),
        message_event(OPERATOR, CHANNEL, text, edited={"user": OPERATOR, "ts": "1.2"}),
        message_event(OPERATOR, CHANNEL, text, type="message", channel_type="channel"),
        message_event(OPERATOR, CHANNEL, f"{MENTION} thanks!"),
        message_event("U0PVEBOT", DIRECT, text, bot_id="B0PVEBOT"),
        message_event(SLACKBOT, DIRECT, text),
        message_event(None, DIRECT, None, subtype="message_changed", message={"user": OPERATOR, "text": text}),
        message_event(None, DIRECT, None, subtype="message_deleted", previous_message={"text": text}),
        *(message_event(OPERATOR, DIRECT, text, subtype=kind) for kind in ("file_share", "me_message", "bot_message")),
        message_event(EXTERNAL, SHARED, text, user_team=PARTNER) | {"is_ext_shared_channel": True},
        message_event(EXTERNAL, SHARED, f"ask {text}") | {"is_ext_shared_channel": True},
        message_event(EXTERNAL, "D0ERIN", text, team=PARTNER),
    ]
    with capture_logs() as logged:
        for body in ignored:
            assert await deliver(bot, body) == [], body
    assert (count_stored(bot), received_lines(bot), logged) == (0, [], [])


async def test_talking_about_the_bot_gets_a_private_hint_and_is_not_stored(bot):
    order = f"{MENTION} guest reboot 100"
    for text in (
        f"I typed {order}",
        f"&gt; {order}",
        f"`{order}`",
        f"<@U0BOB> {order}",
        f"{MENTION}'s guest reboot 100",
    ):
        (hint,) = await deliver(bot, message_event(OPERATOR, CHANNEL, text))
        assert hint.ephemeral_to == OPERATOR
        assert "start your message with its mention" in hint.text
    assert count_stored(bot) == 0


async def test_description_creates_no_request(bot):
    descriptions = (
        "rebooted pve01 last night",
        "can reboot vm 100",
        "will reboot vm 100",
        "reboots vm 100",
        "snapshots qemu100",
        "a redémarré la vm 100",
        "guest reboot 100 worked",
        "guest reboot 100\nis what I typed",
        "snapshot qemu100 failed",
        "&gt; guest reboot 100",
        "or <@U0BOB> snapshot qemu100",
    )
    for line in descriptions:
        assert await mention(bot, line)
        assert requests(bot) == [], line


async def say(bot, how, text):
    """Return the bot's private replies to a slash command, a direct message or a mention."""
    before = len(bot.slack.workspace.messages)
    if how == "slash":
        await bot.type(OPERATOR, text)
    elif how == "direct":
        await bot.send(message_event(OPERATOR, DIRECT, text))
    else:
        await mention(bot, text)
    return [one for one in bot.slack.workspace.messages[before:] if one.ephemeral_to or one.channel == DIRECT]


@pytest.mark.parametrize("how", ["slash", "direct", "mention"])
@pytest.mark.parametrize(
    ("text", "line", "named"),
    [
        ("guest reboot 100 --reason it hangs\n&gt; try --force", "guest reboot 100 --reason 'it hangs'", "try --force"),
        ("guest shutdown 100,~101~", "guest shutdown 100", "“101”"),
    ],
)
async def test_quoted_and_struck_text_gives_no_arguments_and_is_named(bot, how, text, line, named):
    replies = await say(bot, how, text)
    assert [request.plan.line for request in requests(bot)] == [line]
    assert any(named in reply.text for reply in replies)


@pytest.mark.parametrize("how", ["slash", "direct", "mention"])
async def test_struck_command_runs_nothing(bot, how):
    (reply,) = await say(bot, how, "~guest shutdown 100~")
    assert "“guest shutdown 100”" in reply.text
    assert (requests(bot), events(bot, EventType.COMMAND_ANSWERED)) == ([], [])


@pytest.mark.parametrize("how", ["slash", "direct"])
@pytest.mark.parametrize(
    ("first", "offer"),
    [
        ("guest reboot 100", "guest reboot 100"),
        ("reboot vm 100", "guest reboot 100"),
        ("snooze pve01 --duration 1h --reason disk", "snooze pve01 --duration 1h --reason disk"),
    ],
)
async def test_change_with_further_lines_is_only_offered(bot, how, first, offer):
    (reply,) = await say(bot, how, f"{first}\n--dry-run")
    assert "“--dry-run”" in reply.text
    assert button_lines(reply) == {"ask": offer}
    assert (requests(bot), events(bot, EventType.COMMAND_ANSWERED)) == ([], [])


async def test_change_with_further_lines_is_not_offered_to_a_reader(bot):
    (reply,) = await mention(bot, "guest reboot 100\nit hangs", READER)
    assert button_lines(reply) == {}


async def test_read_with_further_lines_is_answered_without_them(bot):
    (reply,) = await say(bot, "direct", "nodes\n--cluster pve-new")
    assert "“--cluster pve-new”" in reply.text
    assert events(bot, EventType.COMMAND_ANSWERED)[-1]["cluster"] == "pve-prod"


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("`guest reboot 100 --reason hung`\nthanks!", "hung"),
        ("```guest reboot 100\n  --reason hung```", "hung"),
        ('guest reboot 100 --reason "it hangs\nsince ~9~ or so"', "it hangs since ~9~ or so"),
        ("guest reboot 100 --reason load &gt; 9 for ~5 min of ~10", "load > 9 for ~5 min of ~10"),
    ],
)
async def test_code_and_reasons_lose_nothing(bot, text, reason):
    replies = await say(bot, "direct", text)
    assert [request.reason for request in requests(bot)] == [reason]
    assert not any("Left out" in reply.text for reply in replies)


async def test_mention_by_the_bot_id_addresses_the_bot(bot):
    for text in (f"<@{BOT}> help", "<@B0OTHER> help", f"&gt; earlier\n{MENTION} help"):
        await bot.send(message_event(OPERATOR, DIRECT, text))
    await bot.send(message_event(OPERATOR, CHANNEL, f"<@{BOT}> help"))
    assert received_lines(bot) == ["help", "@B0OTHER help", "help", "help"]


async def test_one_message_is_answered_once(bot):
    body = message_event(OPERATOR, DIRECT, f"{MENTION} help")
    as_mention = {**body, "event_id": "Ev0", "event": {**body["event"], "type": "app_mention"}}
    assert [len(await deliver(bot, delivery)) for delivery in (body, body, as_mention)] == [1, 0, 0]
    assert received_lines(bot) == ["help"]


async def test_delivery_to_another_process_is_not_answered_again(local_slack, tmp_path):
    body = message_event(OPERATOR, CHANNEL, f"{MENTION} help")
    for expected in (1, 0):
        async with open_bot(local_slack, tmp_path, init_config(local_slack)) as started:
            assert len(await deliver(started, body)) == expected


async def test_late_message_runs_nothing(bot):
    body = message_event(OPERATOR, CHANNEL, f"{MENTION} guest reboot 100")
    body["event"]["ts"] = f"{float(body['event']['ts']) - 11 * 60:.6f}"
    (notice,) = await deliver(bot, body)
    assert "over 10 minutes late" in notice.text
    assert count_stored(bot) == 0


@pytest.mark.parametrize("user", [GUEST, OUTSIDER])
async def test_refusals_are_those_of_a_slash_command(bot, user):
    channel = CHANNEL if user == GUEST else ELSEWHERE
    for line in ("nodes", "is pve01 up?", "guest reboot 100", "wizard"):
        await bot.type(user, line, channel)
        typed = bot.slack.workspace.messages[-1]
        (reply,) = await mention(bot, line, user, channel)
        assert (reply.text, reply.ephemeral_to) == (typed.text, user)
    assert events(bot, EventType.COMMAND_ANSWERED) == []


@pytest.mark.parametrize(("line", "action_id"), [("wizard", "ask"), ("corosync edit", "ask"), ("reboot", "fill")])
async def test_command_with_a_form_gets_a_button_that_opens_it(bot, line, action_id):
    reply = (await mention(bot, line))[-1]
    assert button_lines(reply)[action_id] == line
    assert "views.open" in await bot.send(bot.press(OPERATOR, action_id, line))


@pytest.mark.parametrize("is_replaced", [False, True])
async def test_alert_thread_means_the_cluster_of_the_alert(bot, is_replaced):
    await asyncio.to_thread(bot.parts.services.overview.monitor.refresh, "pve-new")
    thread = start_alert_thread(bot, "pve-new", is_replaced=is_replaced)
    clusters = {
        "nodes": "pve-new",
        "how much memory is free?": "pve-new",
        "ack": "pve-new",
        "snooze": "pve-new",
        "snooze new01 --duration 1h --reason new memory": "pve-new",
        "nodes pve-prod": "pve-prod",
        "nodes --cluster pve-prod": "pve-prod",
        "is pve-prod ok?": "pve-prod",
        "overview": None,
    }
    for line in clusters:
        await mention(bot, line, channel=ALERTS, thread_ts=thread)
    assert [event.get("cluster") for event in events(bot, EventType.COMMAND_ANSWERED)] == [*clusters.values()]
    (reply,) = await mention(bot, "reboot", channel=ALERTS, thread_ts=thread)
    assert button_lines(reply)["fill"] == "reboot --cluster pve-new"


async def test_thread_of_a_forgotten_alert_asks_instead_of_using_the_default_cluster(bot):
    thread = start_thread(bot, ALERTS)
    (reply,) = await mention(bot, "guest reboot 100", channel=ALERTS, thread_ts=thread)
    assert "Which cluster?" in reply.text
    offers = [block["elements"][0]["value"] for block in reply.blocks if block["type"] == "actions"]
    assert offers == ["guest reboot 100 --cluster pve-prod", "guest reboot 100 --cluster pve-new"]
    assert requests(bot) == []

    (refusal,) = await mention(bot, "nodes", GUEST, ALERTS, thread_ts=thread)
    assert "no access" in refusal.text
    assert "pve-new" not in refusal.text


async def test_thread_of_a_card_in_a_direct_conversation_means_its_cluster(bot):
    await bot.request("updates refresh --cluster pve-new")
    card = next(one for one in bot.slack.workspace.messages if one.channel == DIRECT)
    thread = start_thread(bot, DIRECT, card.ts)
    await bot.send(message_event(OPERATOR, DIRECT, "nodes", thread_ts=thread))
    assert events(bot, EventType.COMMAND_ANSWERED)[-1]["cluster"] == "pve-new"


def answered_cluster(bot):
    return events(bot, EventType.COMMAND_ANSWERED)[-1]["cluster"]


def offered_clusters(reply):
    assert "Which cluster?" in reply.text
    return {block["elements"][0]["value"].rpartition(" ")[2] for block in reply.blocks if block["type"] == "actions"}


async def reply_under(bot, parent, line):
    """Write in the thread of a message, and return the bot's answer."""
    start_thread(bot, parent.channel, parent.ts)
    return (await mention(bot, line, channel=parent.channel, thread_ts=parent.ts))[-1]


async def test_thread_of_a_result_in_a_direct_conversation_means_its_cluster(bot):
    request = await bot.request("updates refresh --cluster pve-new")
    before = len(bot.slack.workspace.messages)
    bot.update(request, Trigger.EXPIRE)
    await bot.parts.delivery.send_due()
    (result,) = (one for one in bot.slack.workspace.messages[before:] if one.channel == DIRECT and not one.thread_ts)
    for line in ("nodes", "how much memory is free?"):
        await reply_under(bot, result, line)
        assert answered_cluster(bot) == "pve-new"
    assert button_lines(await reply_under(bot, result, "reboot"))["fill"] == "reboot --cluster pve-new"


@pytest.mark.parametrize("cluster", ["pve-prod", "pve-new"])
async def test_history_in_a_thread_is_that_of_its_cluster(bot, cluster):
    (parent,) = await mention(bot, f"nodes --cluster {cluster}", channel=DIRECT)
    for line in ("what happened?", "history", "history since:today"):
        await reply_under(bot, parent, line)
        assert answered_cluster(bot) == cluster


async def test_threads_of_a_question_and_of_its_answer_mean_its_cluster(bot):
    question = bot.slack.on_loop(lambda: bot.slack.workspace.post_as_bot(DIRECT, {"text": "stands for it"}))
    (answer,) = await deliver(bot, message_event(OPERATOR, DIRECT, "nodes --cluster pve-new", ts=question.ts))
    for parent in (question, answer):
        await reply_under(bot, parent, "nodes pve-prod")
        await reply_under(bot, parent, "nodes")
        assert answered_cluster(bot) == "pve-new"


@pytest.mark.parametrize("line", ["history --public", "snooze new01 --duration 1h --reason disk"])
async def test_thread_of_a_public_report_or_notice_means_its_cluster(local_slack, tmp_path, line):
    config = init_config(local_slack, f"{TWO_CLUSTERS}workspace_reads = true\n")
    async with open_bot(local_slack, tmp_path, config) as bot:
        posted = await mention(bot, f"{line} --cluster pve-new")
        (parent,) = (one for one in posted if not one.ephemeral_to)
        await reply_under(bot, parent, "nodes")
        assert answered_cluster(bot) == "pve-new"


async def test_unknown_thread_in_a_direct_conversation_asks(bot):
    thread = start_thread(bot, DIRECT)
    for line in ("nodes", "guest reboot 100"):
        (reply,) = await mention(bot, line, channel=DIRECT, thread_ts=thread)
        assert offered_clusters(reply) == {"pve-prod", "pve-new"}


async def test_unknown_thread_in_a_direct_conversation_means_the_users_only_cluster(bot):
    channels = bot.slack.workspace.channels
    for id_ in ("C0NEW", ALERTS):
        channels[id_] = replace(channels[id_], members=channels[id_].members - {READER})
    await mention(bot, "nodes", READER, "D0CAROL", thread_ts=start_thread(bot, "D0CAROL"))
    assert answered_cluster(bot) == "pve-prod"


async def test_unknown_thread_elsewhere_takes_the_default_only_for_a_read(bot):
    thread = start_thread(bot, ELSEWHERE)
    await mention(bot, "nodes", channel=ELSEWHERE, thread_ts=thread)
    assert answered_cluster(bot) == "pve-prod"
    for line in ("guest reboot 100", "reboot vm 100", "reboot", "snooze pve01 --duration 1h --reason disk"):
        (reply,) = await mention(bot, line, channel=ELSEWHERE, thread_ts=thread)
        assert offered_clusters(reply) == {"pve-prod", "pve-new"}, line
    assert requests(bot) == []


async def test_thread_in_a_clusters_channel_means_it_until_the_user_asks_about_another(bot):
    thread = start_thread(bot)
    await mention(bot, "nodes --cluster pve-new", thread_ts=thread)
    (reply,) = await mention(bot, "guest reboot 100", thread_ts=thread)
    assert offered_clusters(reply) == {"pve-prod", "pve-new"}
    await mention(bot, "nodes", READER, thread_ts=thread)
    assert answered_cluster(bot) == "pve-prod"

    await mention(bot, "guest reboot 100", thread_ts=start_thread(bot))
    assert [request.cluster for request in requests(bot)] == ["pve-prod"]
