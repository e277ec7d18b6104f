"""Time to a new card and to a counted vote in a busy workspace, with the whole bot on the local Slack.

20 requests are pending, each with 11 cards. The policy names 8 user groups. Each Web API call takes 300 ms, and rate
tiers are enforced. Each case starts after a quiet minute, so the bot's caches are cold.
"""

import asyncio
import logging
import secrets
import tempfile
import time
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

import structlog

from benchmarks.figure import Figure
from bot.app import server
from bot.app.factories import database
from bot.config.loader import Config, parse
from bot.demo.cluster.model.state import ClusterState, Layout
from bot.demo.cluster.simulated import SimulatedCluster
from bot.demo.cluster.workloads import with_shared_disks
from bot.demo.nodes import SimulatedNodes
from bot.demo.slack.people import BOT_USER, Channel, Group, Person
from bot.demo.slack.server import LocalSlack
from bot.demo.slack.workspace import Message

CHANNEL = "C0OPS"
STAFF = tuple(f"U0STAFF{number:03}" for number in range(120))
APPROVERS, PENDING, GROUPS = 10, 20, 8
LATENCY_S, QUIET_S, LIMIT_S, TIMEOUT_S = 0.3, 61, 3, 180
READING_S = 2  # the card confirms a vote, and changes at most this often
SMALL, LARGE = "guest snapshot 100 load{}", "certs update"  # the bot would merge equal requests


def run() -> list[Figure]:
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.WARNING))
    with (
        tempfile.TemporaryDirectory() as folder,
        closing(
            SimulatedNodes.start(Path(folder), SimulatedCluster(ClusterState(with_shared_disks(Layout()))))
        ) as nodes,
        LocalSlack(tiers=False) as slack,
    ):
        _populate(slack)
        config = _config(slack, nodes, Path(folder))
        database.upgrade(config)
        return asyncio.run(_serve_and_measure(config, slack))


def _populate(slack: LocalSlack) -> None:
    workspace = slack.workspace
    workspace.people.update({user: Person(user, user, user) for user in STAFF})
    workspace.channels[CHANNEL] = Channel(CHANNEL, "ops", frozenset({*STAFF, BOT_USER}), is_private=True)
    for number in range(GROUPS):
        id_ = f"S0GROUP{number}"
        workspace.groups[id_] = Group(id_, id_, id_, STAFF if number == 1 else STAFF[:APPROVERS])


def _config(slack: LocalSlack, nodes: SimulatedNodes, folder: Path) -> Config:
    (folder / "bot_token").write_text(slack.bot_token)
    (folder / "app_token").write_text(slack.app_token)
    (folder / "audit.key").write_text(secrets.token_hex(32))
    listed = [{"name": node, "host": "127.0.0.1", "port": endpoint.port} for node, endpoint in nodes.endpoints.items()]
    document = {
        "slack": {"bot_token": "file:bot_token", "app_token": "file:app_token", "base_url": f"{slack.url}/api/"},
        "http": {"port": 0},
        "audit": {"key": "file:audit.key"},
        "clusters": {"pve-prod": {"nodes": listed, "channels": [CHANNEL]}},
        "groups": {f"g{number}": {"usergroups": [f"S0GROUP{number}"]} for number in range(GROUPS)},
        "policy": [  # two approvals, so that the measured vote starts no run
            {"actions": ["guest"], "approvals": [{"group": "g0", "count": 2}]},
            {"actions": ["certs"], "approvals": [{"group": "g1", "count": 2}]},
            {"risks": ["change", "destructive"], "groups": ["g1"]},
            {"actions": ["remove"], "groups": [f"g{number}" for number in range(2, GROUPS)]},
        ],
    }
    return parse(document, folder)


async def _serve_and_measure(config: Config, slack: LocalSlack) -> list[Figure]:
    ready = asyncio.Event()
    bot = asyncio.create_task(server.serve(config, lambda _port: ready.set()))
    try:
        await asyncio.wait_for(ready.wait(), TIMEOUT_S)
        return await asyncio.to_thread(_measure, slack)
    finally:
        bot.cancel()
        await asyncio.gather(bot, return_exceptions=True)


def _measure(slack: LocalSlack) -> list[Figure]:
    for number, user in enumerate(STAFF[APPROVERS : APPROVERS + PENDING]):
        _file(slack, user, SMALL.format(number))
    _wait(slack, lambda: len(_cards(slack)) >= PENDING * (APPROVERS + 1))
    slack.web_api.tiers, slack.web_api.latency_s = True, LATENCY_S
    figures = []
    for line, size, voter in ((SMALL.format(PENDING), APPROVERS, STAFF[0]), (LARGE, len(STAFF), STAFF[60])):
        time.sleep(QUIET_S)
        times = {"command to card": _file(slack, STAFF[-1], line), "click to vote confirmed": _vote(slack, voter)}
        note = f"{len(slack.web_api.throttled)} calls throttled"
        figures += [
            Figure(f"Slack load: {name}, {size} approvers", took, "s", LIMIT_S, note) for name, took in times.items()
        ]
    return figures


def _file(slack: LocalSlack, user: str, line: str) -> float:
    before, started = len(_cards(slack, CHANNEL)), time.perf_counter()
    slack.run(slack.acts.slash(user, CHANNEL, line, 0))
    _wait(slack, lambda: len(_cards(slack, CHANNEL)) > before)
    return time.perf_counter() - started


def _vote(slack: LocalSlack, user: str) -> float:
    time.sleep(READING_S)
    card, started = _cards(slack, CHANNEL)[-1], time.perf_counter()
    slack.run(slack.acts.click(user, {"channel": CHANNEL, "ts": card.ts}, "approve", None, 0))
    _wait(slack, lambda: "Approved by" in str(_cards(slack, CHANNEL)[-1].blocks))
    return time.perf_counter() - started


def _cards(slack: LocalSlack, channel: str = "") -> list[Message]:
    posted = (
        message
        for message in list(slack.workspace.messages)
        if channel in {"", message.channel} and not message.ephemeral_to
    )
    return [
        message
        for message in posted
        if not message.thread_ts and any(block["type"] == "actions" for block in message.blocks)
    ]


def _wait(slack: LocalSlack, condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + TIMEOUT_S
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"last message: {[message.text for message in slack.workspace.messages[-1:]]}")
        time.sleep(0.02)
