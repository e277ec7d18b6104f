"""One of two real `serve` processes gets SIGSTOP inside a write, while it holds the audit log's lock."""

import signal
import time
from contextlib import contextmanager
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import urlopen

import pytest

from bot.approvals.request import OPEN, State
from bot.core.events import EventType
from bot.services.clock import now_us
from bot.store import SqlLedger
from tests.chaos.kill_server import LINE, NODES, server_environment, shut_down
from tests.chaos.kill_worker import assert_recorded_once
from tests.chaos.target_cluster import simulated_target
from tests.cli.server import start_server
from tests.connectors.ssh.sshd import until
from tests.demo.demo_process import Site
from tests.demo.request_cards import messages, submit_request
from tests.store.pgbouncer import pooled

pytestmark = [
    pytest.mark.postgres,
    pytest.mark.real_deadlines("ack"),
    pytest.mark.parametrize("empty_url", ["postgres"], indirect=True),
]
ANSWER_S = 30


def readyz(bot):
    try:
        response = urlopen(f"http://127.0.0.1:{bot.port}/readyz", timeout=ANSWER_S)
    except HTTPError as error:
        response = error
    with response:
        return response.status, response.read().decode()


def is_frozen(bot):
    return "T (stopped)" in Path(f"/proc/{bot.process.pid}/status").read_text()


@contextmanager
def two_bots(folder, url, point):
    """Whichever bot reaches `point` first freezes there."""
    program = ("tests.chaos.freezing_bot", point, str(folder / "frozen"))
    with (
        simulated_target(folder) as target,
        server_environment(folder, url, target, "http") as world,
        start_server(world.shell, *program) as first,
        start_server(world.shell, *program) as second,
    ):
        world.hears(first)
        yield world, (first, second)


def send_status(site, user):
    return site.sim("slash", user=user, channel="C0OPS", text="status", wait_s=0)["ack"]


def answers(site, user):
    return [one for one in messages(site) if one.get("ephemeral_to") == user and "quor" in str(one).lower()]


def survive_freeze(world, site, bots, waiting):
    """Check that the stall is reported and that `waiting` users get answers in time. Return (frozen, healthy)."""
    until(lambda: any(map(is_frozen, bots)), 60)
    frozen_at = time.monotonic()
    healthy, frozen = sorted(bots, key=is_frozen)
    world.hears(healthy)
    assert send_status(site, "U0CAROL")["ok"]
    until(lambda: "stalled" in readyz(healthy)[1], 5)
    assert readyz(healthy)[0] == 503
    for user in waiting:
        until(lambda user=user: bool(answers(site, user)), ANSWER_S)
    assert time.monotonic() - frozen_at < ANSWER_S
    until(lambda: readyz(healthy)[0] == 200)
    return frozen, healthy


def test_commands_are_answered_once_and_the_thawed_bot_works_again(tmp_path, url):
    site, users = Site(tmp_path), ("U0CAROL", "U0ALICE")
    with two_bots(tmp_path, url, f"{EventType.COMMAND_ANSWERED}/batch") as (world, bots):
        send_status(site, "U0ALICE")
        frozen, healthy = survive_freeze(world, site, bots, users)
        frozen.process.send_signal(signal.SIGCONT)
        shut_down(healthy)
        until(lambda: readyz(frozen)[0] == 200)
        assert len(SqlLedger(world.engine, now_us).page(kind=EventType.COMMAND_ANSWERED)) == len(users)
        world.hears(frozen)
        approve_a_change(world, site)
        require_run_once(world)
        shut_down(frozen)


def test_a_run_is_taken_over_and_no_step_repeats_behind_pgbouncer(tmp_path, url):
    site = Site(tmp_path)
    with pooled(url, "transaction") as pool, two_bots(tmp_path, pool, EventType.RUN_FINISHED) as (world, bots):
        approve_a_change(world, site)
        frozen, _ = survive_freeze(world, site, bots, ["U0CAROL"])
        require_run_once(world)
        frozen.process.send_signal(signal.SIGCONT)
        until(lambda: readyz(frozen)[0] == 200)
        shut_down(frozen)
        require_run_once(world)
    assert "Traceback" not in (tmp_path / "serve.log").read_text()


def approve_a_change(world, site):
    card = submit_request(site, LINE)
    card.send(card.open_form("U0BOB"), "U0BOB", world.ground.cluster)


def require_run_once(world):
    until(lambda: world.request().state not in OPEN, 60)
    request = world.request()
    assert request.state is State.SUCCEEDED, request.why
    assert world.ground.sent(request.id) == [f"{request.id}-{step}" for step in range(len(NODES))]
    assert_recorded_once(world.engine, request)
