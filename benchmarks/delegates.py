"""The CPU time of a delegate's Home tab and `requests`, against an operator's, with 1,000 guests and a long queue.

The bot has the config that `init` writes. Each time covers the lookups, the database and the rendering for Slack.
"""

import asyncio
import re
import tempfile
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from itertools import pairwise
from pathlib import Path
from unittest.mock import patch

from sqlalchemy import insert, update

from benchmarks.figure import Figure
from benchmarks.timing import measure
from bot.approvals.messages import InboundCommand
from bot.approvals.request import Request, State
from bot.core.identity import Account
from bot.core.plan import hash_plan
from bot.demo.cluster.model.guests import NFS, GuestSpec
from bot.demo.cluster.model.state import ClusterState, Layout
from bot.demo.cluster.simulated import SimulatedCluster
from bot.demo.cluster.workloads import with_shared_disks
from bot.services.clock import now_us
from bot.slack.handlers.app_home import calendar_of
from bot.slack.outbound.replies import build_replies
from bot.slack.views.home import render_home
from bot.store.db.engine import write_tx
from bot.store.db.tables import request, request_step
from bot.store.repositories.requests import encode_request, encode_step
from tests.demo.slack.helpers import running_slack
from tests.slack import private_bot
from tests.slack.private_bot import ELSEWHERE, OPERATOR, OTHER_OPERATOR, OUTSIDER, READER, PrivateBot

GUESTS, QUEUES, PENDING, ROUNDS = 1_000, (100, 1_000), 10, 5
TARGET = 1.5
_DELEGATE, _TEAMMATE = OUTSIDER, READER  # only the second is in the cluster's channel
_OWN, _FOREIGN = range(7_000, 7_000 + GUESTS // 2), range(8_000, 8_000 + GUESTS // 2)
_CONFIG = f"""
[groups.devs]
people = ["T0LOCAL/{_DELEGATE}", "T0LOCAL/{_TEAMMATE}"]

[[delegation]]
groups = ["devs"]
pools = ["dev"]
actions = ["guest reboot"]
"""


def run() -> list[Figure]:
    with running_slack(tiers=False) as slack, tempfile.TemporaryDirectory() as folder:

        async def compare() -> list[Figure]:
            async with private_bot.open_bot(slack, Path(folder), private_bot.init_config(slack, _CONFIG)) as bot:
                return await asyncio.to_thread(list, _compare(bot))

        with patch.object(private_bot, "_simulate", lambda _name: _simulate()):
            return asyncio.run(compare())


def _simulate() -> SimulatedCluster:
    nodes = ("pve01", "pve02", "pve03")
    guests = []
    for vmid in (*_OWN, *_FOREIGN):
        pool = "dev" if vmid in _OWN else "finance"
        guests.append(GuestSpec(vmid, "qemu", f"vm{vmid}", nodes[vmid % 3], pool=pool, storage=NFS))
    layout = Layout(nodes=nodes, has_qdevice=False, guests_per_node=0)
    pools = f"pool:dev::{','.join(map(str, _OWN))}::\npool:finance::{','.join(map(str, _FOREIGN))}::\n"
    files = dict(with_shared_disks(layout).files) | {"user.cfg": pools}
    return SimulatedCluster(ClusterState(replace(layout, guests=tuple(guests), files=tuple(files.items()))))


def _compare(bot: PrivateBot) -> Iterator[Figure]:
    bot.parts.services.overview.monitor.refresh("pve-prod")
    for whose, user, vmids in (("foreign", OTHER_OPERATOR, _FOREIGN), ("own", _TEAMMATE, _OWN)):
        _cancel_all(bot)
        model = bot.parts.services.handler.handle(_command(user, f"guest reboot {vmids[0]}")).filing.request
        for stored, count in pairwise((-PENDING, *QUEUES)):
            _store(bot, [_copy(model, number, vmids) for number in range(stored + PENDING, count + PENDING)])
            for name, show in (("Home", _show_home), ("requests", _list_requests)):
                if (model.name in show(bot, _DELEGATE)) != (whose == "own") or model.name not in show(bot, OPERATOR):
                    raise RuntimeError(f"{name} does not show what its reader may see")
                delegate, operator = measure(partial(show, bot, _DELEGATE), partial(show, bot, OPERATOR), rounds=ROUNDS)
                note = f"{delegate.cpu_s * 1000:.0f} ms against {operator.cpu_s * 1000:.0f} ms"
                yield Figure(
                    f"delegate: {name}, {count} {whose} queued", delegate.cpu_s / operator.cpu_s, "x", TARGET, note
                )


def _copy(model: Request, number: int, vmids: range) -> Request:
    """Give a real plan another guest. The newest few requests are pending, and the others queued."""
    text = re.sub(rf"(?<!\d){vmids[0]}(?!\d)", str(vmids[number % len(vmids)]), model.plan_text)
    created_us = model.created_us - number
    pending = replace(model, id=f"{model.id}{number}", plan_text=text, plan_hash=hash_plan(text), created_us=created_us)
    if number < PENDING:
        return pending
    window = {"approved_us": created_us, "not_before_us": created_us, "execute_by_us": model.approve_by_us}
    return replace(pending, state=State.APPROVED, **window)


def _cancel_all(bot: PrivateBot) -> None:
    with write_tx(bot.parts.services.requests.engine) as connection:
        connection.execute(update(request).values(state=State.CANCELLED, ended_us=now_us()))


def _store(bot: PrivateBot, requests: list[Request]) -> None:
    with write_tx(bot.parts.services.requests.engine) as connection:
        for stored in requests:
            connection.execute(insert(request), {**encode_request(stored), "is_shared": True})
            connection.execute(insert(request_step), [encode_step(stored.id, step) for step in stored.steps])


def _command(user: str, line: str) -> InboundCommand:
    return InboundCommand("key", line, Account("T0LOCAL", user), "slack", now_us(), ELSEWHERE)


def _list_requests(bot: PrivateBot, user: str) -> str:
    asked = _command(user, "requests")
    handled = bot.parts.services.handler.handle(asked)
    return str(build_replies(handled.answer, asked, handled.who))


def _show_home(bot: PrivateBot, user: str) -> str:
    data = bot.parts.homes.source.load_home(Account("T0LOCAL", user))
    return str(render_home(data, calendar_of(data.who, now_us()), "en"))
