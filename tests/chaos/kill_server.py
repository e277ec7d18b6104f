"""Crash the real `serve` between approval and report, restart it, and check the outcome."""

import json
import signal
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from sqlalchemy import ColumnElement, Engine, func, select

from bot.approvals.labels import STATE_LABELS
from bot.approvals.request import OPEN, Request, State
from bot.core.units import MINUTE_US
from bot.demo.slack.server import LocalSlack
from bot.services.clock import now_us
from bot.store import SqlRequestRepository, open_engine
from bot.store.db.engine import read_tx
from bot.store.db.tables import card, inbox, outbox
from tests.chaos.crash_injector import CrashPoint
from tests.chaos.crash_points import around
from tests.chaos.kill_worker import assert_recorded_once
from tests.chaos.target_cluster import HELD, SURVIVOR, TargetCluster
from tests.cli.server import RunningServer, secrets, slack_table, start_server, tables
from tests.cli.shell import Shell
from tests.connectors.ssh.sshd import until
from tests.demo.demo_process import Demo, Site
from tests.demo.request_cards import Card, submit_request
from tests.support.deadlines import scaled
from tests.support.secured_config import secure

LINE = "expected 1"
NODES = (HELD, SURVIVOR, HELD)  # where the steps run: hold corosync, set expected votes, release
# Updates of a three-step request: 1 vote, 2 claim, 3, 5, 7 step starts, 4, 6, 8 step ends, 9 report.
# Messages: the outcome in the thread and to the requester, in either order.
POINTS = (
    *around("put", 1),
    CrashPoint("take", 1, "after"),
    *around("change", 1),
    *around("finish", 1),
    *around("ask", 1),
    *around("change", 2),
    CrashPoint("boot_id", 1, "after"),
    *around("change", 3),
    *around("start", 1),
    *around("trace", 1),
    *around("change", 4, 5),
    *around("start", 2),
    *around("change", 6, 7),
    *around("start", 3),
    *around("change", 8, 9),
    *around("sent", 1, 2),
)
NEVER_STARTED = {
    CrashPoint("change", 3, "after"): 0,
    CrashPoint("start", 1, "before"): 0,
    CrashPoint("change", 5, "after"): 1,
    CrashPoint("start", 2, "before"): 1,
    CrashPoint("change", 7, "after"): 2,
    CrashPoint("start", 3, "before"): 2,
}
CARDS = 3  # the channel and two approvers, one of whom reads French
EXIT_TIMEOUT_S = scaled(15)
SETTLE_TIMEOUT_S = scaled(45)  # a takeover on PostgreSQL needs 20 s without a heartbeat


@dataclass(frozen=True)
class ServerEnvironment:
    """The Slack simulator, nodes and database, which outlive the bot."""

    shell: Shell
    slack: LocalSlack
    ground: TargetCluster
    engine: Engine
    transport: str

    def hears(self, bot: RunningServer) -> None:
        if self.transport == "http":
            self.slack.connect_http(f"http://127.0.0.1:{bot.port}/slack/events")

    def request(self) -> Request:
        """Return the only request."""
        (found,) = SqlRequestRepository(self.engine, now_us).find(tuple(State))
        return found

    def cards(self, demo: Site) -> list[Card]:
        """Return the cards recorded in the database, without the messages that follow a result."""
        with read_tx(self.engine) as connection:
            rows = connection.execute(select(card).where(~card.c.place.contains("/")))
            return [Card(demo, row.ts, row.channel) for row in rows]

    def is_quiet(self) -> bool:
        """Return whether no command, message or card update is pending, apart from the expiry of a result's buttons."""
        is_due = card.c.due_us < now_us() + 5 * MINUTE_US  # a reply with buttons is checked again after ten
        return self._no_rows_match(inbox.c.done_us.is_(None), outbox.c.done_us.is_(None), is_due)

    def is_answered(self) -> bool:
        """Return whether all messages are delivered."""
        return self._no_rows_match(outbox.c.done_us.is_(None))

    def is_thread_answered(self) -> bool:
        """Return whether all messages in the card's thread are marked as sent."""
        return self._no_rows_match(outbox.c.done_us.is_(None) & outbox.c.to.contains("#"))

    def _no_rows_match(self, *waits: ColumnElement[bool]) -> bool:
        with read_tx(self.engine) as connection:
            return not any(
                connection.execute(select(func.count()).where(condition)).scalar_one() for condition in waits
            )


def check_server_crash(
    point: CrashPoint, folder: Path, url: str, target: TargetCluster, transport: str = "socket"
) -> None:
    """Assert that each step ran once, and that Slack, the database and the ledger agree.

    `folder` holds the cluster's SSH keys.
    """
    with server_environment(folder, url, target, transport) as environment:
        shown, form = _approve_and_crash(environment, point)
        # A message that was delivered but not yet marked as sent is repeated.
        may_repeat = point.port == "sent" and not environment.is_thread_answered()
        with start_server(environment.shell) as second:
            environment.hears(second)
            if form:  # resubmit, as a user would after an error
                assert shown.send(form, "U0BOB", environment.ground.cluster)["ack"]["ok"]
            until(lambda: environment.request().state not in OPEN and environment.is_quiet(), SETTLE_TIMEOUT_S)
            _assert_ended(environment, point, shown, may_repeat=may_repeat)
            shut_down(second)


@contextmanager
def server_environment(folder: Path, url: str, target: TargetCluster, transport: str) -> Iterator[ServerEnvironment]:
    with LocalSlack() as slack:
        shell = Shell(folder, secrets(slack)).configure(
            slack_table(slack, transport), DATABASE, secure(folder), tables(target.ports)
        )
        (folder / "url").write_text(url)
        # Let the demo helpers drive this Slack simulator.
        (folder / "demo.json").write_text(json.dumps({"url": slack.url, "token": slack.sim_token}))
        engine = open_engine(url)
        try:
            yield ServerEnvironment(shell, slack, target, engine, transport)
        finally:
            engine.dispose()


def _approve_and_crash(environment: ServerEnvironment, point: CrashPoint) -> tuple[Card, str]:
    """Return Alice's card, and Bob's form if its submission was not acknowledged."""
    with start_server(environment.shell, "tests.chaos.crashing_bot", str(point)) as first:
        environment.hears(first)
        shown = submit_request(Demo(environment.shell.folder, first.process), LINE)
        until(environment.is_answered)
        form = shown.open_form("U0BOB")
        is_taken = shown.send(form, "U0BOB", environment.ground.cluster)["ack"]["ok"]
        assert first.process.wait(EXIT_TIMEOUT_S) == -signal.SIGKILL, "it was not killed: there is no such point"
    return shown, "" if is_taken else form


def _assert_ended(environment: ServerEnvironment, point: CrashPoint, shown: Card, *, may_repeat: bool) -> None:
    request, ran = environment.request(), NEVER_STARTED.get(point, len(NODES))
    assert request.state is (State.ABORTED if point in NEVER_STARTED else State.SUCCEEDED), request.why
    tickets = [f"{request.id}-{number}" for number in range(ran)]
    assert environment.ground.sent(request.id) == tickets
    assert environment.ground.ran(request.id) == dict(zip(tickets, NODES, strict=False))
    assert_recorded_once(environment.engine, request)
    states, name = [posted.state for posted in environment.cards(shown.demo)], STATE_LABELS[request.state]
    assert len(states) == CARDS
    assert {*states} <= {name.en, name.fr}
    reports = [message for message in shown.thread if REPORTS[request.state] in message]
    assert len(reports) == 1 or (may_repeat and len(reports) == 2), shown.thread


def shut_down(bot: RunningServer) -> None:
    bot.process.send_signal(signal.SIGTERM)
    assert bot.process.wait(EXIT_TIMEOUT_S) == 0


DATABASE = '[database]\nurl = "file:url"'
REPORTS = {State.SUCCEEDED: "Quorum: 1 vote of 1 expected", State.ABORTED: STATE_LABELS[State.ABORTED].en}
