"""Who can read a cluster under the config that `init` writes, and under older ones."""

import asyncio
import re
from dataclasses import dataclass, replace
from itertools import product

import pytest

from bot.approvals.request import Progress, State, StepRun, Trigger
from bot.cluster.pve.tasks.history import TaskLogs
from bot.commands.replies.help import declared_examples
from bot.core.action import CommandResult
from bot.core.events import Event, EventType
from bot.demo.cluster.model.guest_starts import start_guest
from bot.services.clock import now_us
from bot.store import SqlLedger
from tests.slack.private_bot import (
    CHANNEL,
    ELSEWHERE,
    OPERATOR,
    OTHER_OPERATOR,
    OUTSIDER,
    READER,
    init_config,
    open_bot,
)
from tests.support.simulated_nodes import SimulatedNodes

OF_THE_CLUSTER = re.compile(r"pve0[1-4]|10\.0\.\d+\.\d+|\bvm-?\d{3}")
NO_ACCESS = "no access to this cluster"
NORA = f'[groups.others]\npeople = ["T0LOCAL/{OUTSIDER}"]\n'
SECOND_CLUSTER = f'[clusters.lab]\nchannels = ["{ELSEWHERE}"]\nnodes = [{{ name = "new01", host = "127.0.0.1" }}]\n'
PHRASES = (
    "is everything ok",
    "where is vm 100",
    "who stopped 100",
    "nodes pve",
    "nodes 1",
    "reboot",
    "guest clone 100",
)
PASSWORD = "hunter2-from-a-hook"


@pytest.fixture
def start(local_slack, tmp_path):
    def start(extra="", *, without=()):
        text = init_config(local_slack, extra)
        for pattern in without:
            text = re.sub(pattern, "", text, flags=re.MULTILINE)
        return open_bot(local_slack, tmp_path, text)

    return start


def list_lines(bot):
    """Return every subcommand, with arguments where the help has an example."""
    lines = []
    for name, action in bot.parts.services.handler.workflow.actions.items():
        lines += [name if name == verb.name else f"{name} {verb.name}" for verb in action.subcommands]
        lines += declared_examples(action)
    return [line for line in dict.fromkeys(lines) if not line.startswith("help")]


async def test_outsider_learns_nothing_from_any_command(start):
    async with start() as bot:
        request = await bot.request("remove pve04")
        services = bot.parts.services
        await asyncio.to_thread(services.overview.monitor.refresh, "pve-prod")
        asked = len(services.handler.workflow.clusters["pve-prod"].nodes.asked)
        for line in (*list_lines(bot), f"requests {request.id}", f"audit request {request.id}", *PHRASES):
            sent = await bot.type(OUTSIDER, line, ELSEWHERE)
            assert set(OF_THE_CLUSTER.findall(sent)) <= set(OF_THE_CLUSTER.findall(line)), (line, sent)
        assert len(services.handler.workflow.clusters["pve-prod"].nodes.asked) == asked
        assert NO_ACCESS not in await bot.type(OUTSIDER, "help", ELSEWHERE)


async def test_member_of_one_channel_learns_nothing_of_another_cluster(start):
    async with start(SECOND_CLUSTER) as bot:
        request = await bot.request("remove pve04")
        await asyncio.to_thread(bot.parts.services.overview.monitor.refresh, "pve-prod")
        await bot.type(OPERATOR, "snooze pve04 --duration 1h --reason dead")
        prod = bot.parts.services.handler.workflow.clusters["pve-prod"]
        asked = len(prod.nodes.asked)
        lines = ["requests", "history", "audit", "audit what:request", "snooze list", "ack list"]
        lines += [f"{line} --cluster pve-prod" for line in (*lines, "status", "overview", "reboot", "nodes pve")]
        for line in (*lines, f"requests {request.id}", f"audit request {request.id}", "audit show 4", "history pve"):
            sent = await bot.type(OUTSIDER, line, ELSEWHERE)
            assert not OF_THE_CLUSTER.search(sent), (line, sent)
        assert len(prod.nodes.asked) == asked
        assert "new01" in await bot.type(OUTSIDER, "nodes", ELSEWHERE)


@pytest.mark.parametrize("setting", ["", "default = true\n"], ids=["no default", "the default"])
async def test_reader_is_not_told_the_name_of_another_cluster(start, setting):
    async with start(SECOND_CLUSTER.replace("lab", "zebra").replace(ELSEWHERE, "C0SECRET") + setting) as bot:
        await bot.type(OPERATOR, "nodes --cluster zebra")
        await bot.type(OPERATOR, "maintenance enter new01 --cluster zebra")
        mistyped = [f"{line} --cluster zebr" for line in ("status", "overview", "history", "audit", "reboot", "ack")]
        mistyped += ["snooze list --cluster x", "tasks dismiss 1 --cluster x", "history zebr", "audit cluster:zebr"]
        lines = (*list_lines(bot), *PHRASES, *mistyped, "help", "help guest", "nodes new01", "status of all clusters")
        told = {}
        for line, channel in product(lines, (CHANNEL, "D0CAROL")):
            sent = await bot.type(READER, line, channel)
            if "zebra" in sent:
                told[line, channel] = sent[max(0, sent.index("zebra") - 150) : sent.index("zebra") + 60]
        home = {"type": "app_home_opened", "user": READER, "tab": "home"}
        shown = await bot.send({"type": "event_callback", "team_id": "T0LOCAL", "event": home})
        assert not told, "\n".join(map(str, told.items()))
        assert "pve-prod" in shown
        assert "zebra" not in shown
        assert "zebra" in await bot.type(OPERATOR, "status --cluster x")


@pytest.mark.parametrize("user", [OPERATOR, OTHER_OPERATOR, READER])
async def test_operators_and_the_channel_read_from_anywhere(start, user):
    async with start() as bot:
        await bot.request("remove pve04")
        for line in ("nodes", "requests", "history"):
            assert "pve04" in await bot.type(user, line, ELSEWHERE), line


@pytest.mark.parametrize(
    ("extra", "readable"),
    [
        ("", []),
        ("workspace_reads = true\n", ["nodes", "storage", "audit"]),
        (f'[clusters.pve-prod.watch]\nchannel = "{ELSEWHERE}"\n', ["nodes", "storage", "audit"]),
        (NORA + '[[policy]]\nactions = ["ha"]\napprovals = [{ group = "others" }]', ["nodes", "storage", "audit"]),
        (NORA + '[[policy]]\nactions = ["storage"]\ngroups = ["others"]', ["storage"]),
        (NORA + '[audit.reading.groups]\nothers = "all"', ["audit"]),
        (NORA + '[audit.reading.groups]\nothers = "own"', []),
        (NORA + SECOND_CLUSTER + '[[policy]]\nclusters = ["lab"]\ngroups = ["others"]', []),
        ('[[policy]]\nrisks = ["destructive"]\napprovals = [{ group = "*" }]', []),
        ('[audit.reading]\neverybody = "all"', []),
    ],
)
async def test_only_a_rule_or_a_setting_gives_access(start, extra, readable):
    async with start(extra) as bot:
        await bot.type(OPERATOR, "nodes pve01")
        lines = {"nodes": "nodes", "storage": "storage", "audit": "audit what:command"}
        sent = {name: await bot.type(OUTSIDER, f"{line} --cluster pve-prod") for name, line in lines.items()}
    assert [name for name, reply in sent.items() if OF_THE_CLUSTER.search(reply)] == readable


async def test_events_of_a_removed_cluster_stay_with_the_operators(start):
    async with start() as bot:
        event = Event(EventType.COMMAND_ANSWERED, "T0LOCAL/U0BOB", "gone", "nodes", detail={"line": "nodes old01"})
        SqlLedger(bot.parts.services.requests.engine, now_us).record(event)
        assert "old01" in await bot.type(OPERATOR, "audit what:command")
        assert "old01" not in await bot.type(READER, "audit what:command")


async def test_vote_needs_todays_membership_of_the_channel(start, local_slack):
    async with start(without=[r"^approvals.*\n"]) as bot:
        request = await bot.request("ha add 100")
        assert "pve01" in await bot.type(READER, "nodes")  # the membership is now cached
        channels = local_slack.workspace.channels
        before = channels[CHANNEL]
        click = f"{request.id} {request.plan_hash}"
        channels[CHANNEL] = replace(before, members=before.members - {READER})
        assert NO_ACCESS in await bot.send(bot.press(READER, "approve", click))
        channels[CHANNEL] = before
        await bot.send(bot.press(READER, "approve", click))
        assert bot.parts.services.requests.get(request.id).state is State.APPROVED


async def test_unreadable_channel_refuses_its_members_and_costs_operators_nothing(start, local_slack):
    local_slack.web_api.errors["conversations.members"] = "internal_error"
    async with start() as bot:
        assert "pve01" in await bot.type(OPERATOR, "nodes")
        assert bot.lookups("conversations.members") == []
        reply = await bot.type(READER, "nodes")
        assert "internal_error" in reply
        assert not OF_THE_CLUSTER.search(reply)


async def test_reports_are_posted_only_in_the_clusters_channel(start):
    async with start(SECOND_CLUSTER) as bot:
        await bot.request("remove pve04")
        assert '"share"' in await bot.type(OPERATOR, "nodes")
        assert '"share"' not in await bot.type(OPERATOR, "nodes --cluster pve-prod", ELSEWHERE)
        assert "pve04" in await bot.type(OPERATOR, "history --public")
        assert "pve04" not in await bot.type(OPERATOR, "history --public", ELSEWHERE)


async def test_task_log_needs_the_permission_for_logs(start):
    async with start() as bot:
        assert "“logs” is for members of: operators" in await bot.type(READER, "tasks log pve01-3fa9c2d1")
        assert "does not list the task" in await bot.type(OPERATOR, "tasks log pve01-3fa9c2d1")
        assert "for members" not in await bot.type(READER, "tasks")


@dataclass
class NodesWithHook(SimulatedNodes):
    """The log of each failed start has what the hook printed ahead of its error."""

    def _answer(self, call):
        if call.argv[: len(TaskLogs.COMMAND)] != TaskLogs.COMMAND:
            return super()._answer(call)
        error = "hookscript error for 101 on pre-start: command '/var/lib/vz/snippets/hook.sh 101 pre-start' failed"
        lines = (f"-cannot log in with {PASSWORD}", f":TASK ERROR: {error}: exit code 1")
        paths = call.argv[len(TaskLogs.COMMAND) :]
        return CommandResult(call.node, 0, "".join(f"{path}{line}\n" for path in paths for line in lines))


async def test_hook_output_is_quoted_only_to_those_who_may_use_logs(start):
    async with start() as bot:
        clusters = bot.parts.services.handler.workflow.clusters
        nodes = clusters["pve-prod"].nodes
        nodes.__class__ = NodesWithHook
        home = nodes.cluster.situation.layout.guest(101).node
        nodes.cluster.change(lambda state: replace(state, unstartable=frozenset({(101, home)})))
        for _ in range(2):
            nodes.cluster.change(lambda state: start_guest(state, 101, home, now_us() / 1e6)[1])
        await asyncio.to_thread(bot.parts.services.overview.monitor.refresh, "pve-prod")
        for line in ("tasks", "tasks 101", "diagnose", "guests 101"):
            for_operator = await bot.type(OPERATOR, line)
            assert PASSWORD in for_operator, line
            assert '"share"' not in for_operator, line
            for_reader = await bot.type(READER, line)
            assert "hookscript error" in for_reader, line
            assert PASSWORD not in for_reader, line
        for line in ("overview", "status", "guest start 101"):
            assert PASSWORD not in await bot.type(OPERATOR if "start" in line else READER, line), line
        assert PASSWORD not in repr(SqlLedger(bot.parts.services.requests.engine, now_us).page())


@pytest.mark.parametrize("is_open", [False, True])
async def test_step_output_needs_the_permission_for_logs(start, local_slack, is_open):
    rule = '[[policy]]\nactions = ["logs"]\nreason = true' if is_open else ""
    without = [r'^\[\[policy\]\]\nactions = \["logs"\]\ngroups.*\n'] if is_open else []
    async with start(rule, without=without) as bot:
        request = await bot.request("ha add 100")
        bot.update(request, Trigger.APPROVE)
        bot.update(request, Trigger.CLAIM)
        bot.update(request, step=StepRun(0, Progress.STARTED))
        bot.update(request, step=StepRun(0, Progress.FAILED, exit=1, output=f"{PASSWORD}\nok\nERROR: no such disk\n"))
        bot.update(request, Trigger.FAIL)
        (event,) = SqlLedger(bot.parts.services.requests.engine, now_us).page(kind=EventType.RUN_FINISHED)
        for user in (OPERATOR, READER):
            may_read = is_open or user == OPERATOR
            assert (PASSWORD in await bot.type(user, f"audit show {event.seq}")) is may_read
            assert (PASSWORD in await bot.send(bot.press(user, "form/plan", request.id))) is may_read
        assert (PASSWORD in await bot.type(OPERATOR, f"audit show {event.seq} --public")) is is_open
        card = await bot.type(READER, f"requests {request.id}")
        assert "no such disk" in card
        assert (PASSWORD in card) is is_open


@pytest.mark.parametrize(
    ("without", "code"),
    [
        ([r"^key = .file:audit.*\n", r"^(file|sign_promptly) =.*\n"], "the audit log has a key"),
        ([r"^\[\[policy\]\]\n(.+\n)+"], "a policy names who may request it"),
    ],
)
async def test_changes_wait_for_a_key_and_a_rule(start, without, code):
    async with start(without=without) as bot:
        for line in ("ha add 100", "maintenance enter pve02", "updates refresh", "guest start 100"):
            reply = await bot.type(OPERATOR, line)
            assert code in reply, line
            assert "pve-cluster-bot init --secure`" in reply
        assert NO_ACCESS in await bot.type(OUTSIDER, "ha add 100")
        assert "pve01" in await bot.type(OPERATOR, "nodes")
        assert "Dry run" in await bot.type(OPERATOR, "ha add 100 --dry-run")
        assert bot.parts.services.requests.find(set(State)) == []


async def test_request_from_before_the_upgrade_is_superseded_without_a_key(start):
    async with start() as bot:
        request = await bot.request("ha add 100")
    async with start(without=[r"^key = .file:audit.*\n", r"^(file|sign_promptly) =.*\n"]) as bot:
        await bot.send(bot.press(OTHER_OPERATOR, "approve", f"{request.id} {request.plan_hash}"))
        assert bot.parts.services.requests.get(request.id).state is State.SUPERSEDED
