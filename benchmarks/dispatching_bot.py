"""A bot with its real dispatcher, on simulated nodes with 30 ms round trips. As a program, a `turns.worker`."""

import gc
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import replace
from pathlib import Path
from uuid import uuid4

from bot import store
from bot.app.factories.approvals import ApprovalServices, build_approval_services
from bot.app.logs import log_to_stderr
from bot.approvals.messages import InboundCommand, Interaction, InteractionType
from bot.approvals.request import Request, State
from bot.commands.cluster import Cluster
from bot.core.action import CommandResult, NodeUnreachableError, RemoteCommand
from bot.core.step_ticket import StepStatus, StepTicket, ticket_id
from bot.demo.cluster.model.defects import NONE
from bot.demo.cluster.simulated import SimulatedCluster
from bot.services.clock import now_us
from tests.app.dispatch.directory import OpenDirectory
from tests.app.dispatch.harness import ALICE, BOB
from tests.app.dispatch.worker import WorkerSpec
from tests.drills.clusters import build_cluster
from tests.support.in_process import ACTIONS, OPT_IN_RULES
from tests.support.processors import make_processor
from tests.support.rollout_harness import CHANNEL, CLUSTER, Nodes

_ROUND_TRIP_S = 0.03
_TIMEOUT_S = 60
_REST_S = 0.3  # for the follow-up of the previous run


class _TimedNodes(Nodes):
    """`began_s` has the time at which each step arrived. The `held` ticket is reported as running."""

    def __init__(self) -> None:
        super().__init__(SimulatedCluster(build_cluster("3 stopped"), defects=NONE, pace=0), now_us)
        self.began_s: dict[str, float] = {}
        self.held = ""

    def ask(self, calls: Sequence[RemoteCommand]) -> list[CommandResult | NodeUnreachableError]:
        time.sleep(_ROUND_TRIP_S)
        return super().ask(calls)

    def start(self, ticket: StepTicket) -> str:
        self.began_s[ticket.id] = time.perf_counter()
        return "" if ticket.id == self.held else super().start(ticket)

    def trace(self, ticket: StepTicket) -> StepStatus:
        status = super().trace(ticket)
        return replace(status, spent=True, is_active=True) if ticket.id == self.held else status


class DispatchingBot:
    def __init__(self, services: ApprovalServices, nodes: _TimedNodes) -> None:
        self.nodes = nodes
        self._services = services

    def time_to_begin(self, line: str) -> float:
        """Run a change, and return the seconds from its approval to its first step."""
        request = self._submit(line)
        time.sleep(_REST_S)
        approved_s = time.perf_counter()
        self._approve(request)
        self._await_success(request)
        return self.nodes.began_s[ticket_id(request.id, 0)] - approved_s

    def run(self, line: str) -> float:
        """Run a change, and return the seconds from the command to the stored result."""
        typed_us = now_us()
        request = self._submit(line)
        self._approve(request)
        return (self._await_success(request).ended_us - typed_us) / 1e6

    @contextmanager
    def holding(self, line: str) -> Iterator[None]:
        """Keep a change in its first step for good, and check that the block has not disturbed it."""
        request = self._submit(line)
        ticket = self.nodes.held = ticket_id(request.id, 0)
        self._approve(request)
        _wait_until(lambda: ticket in self.nodes.began_s, request)
        yield
        current = self._services.requests.get(request.id)
        if current.state is not State.RUNNING or current.stop_by:
            raise RuntimeError(f"`{line}` did not keep running")

    def _submit(self, line: str) -> Request:
        handled = self._services.handler.handle(InboundCommand(uuid4().hex, line, ALICE, "slack", now_us(), CHANNEL))
        if handled.filing is None:
            raise RuntimeError(f"`{line}` gave no plan: {handled.answer.refusal or handled.answer.report.findings}")
        self._services.requests.file(handled.filing, handled.event)
        return handled.filing.request

    def _approve(self, request: Request) -> None:
        vote = Interaction(
            InteractionType.APPROVE, request.id, "modal", request.plan_hash, request.plan.confirm, "It has no power"
        )
        self._services.approvals.handle(vote, ALICE if request.requirements.needs_only_requester else BOB)
        self._services.dispatcher.wake()

    def _await_success(self, request: Request) -> Request:
        _wait_until(lambda: ticket_id(request.id, 0) in self.nodes.began_s, request)  # without load on the database
        _wait_until(lambda: not self._services.requests.get(request.id).is_open, request)
        ended = self._services.requests.get(request.id)
        if ended.state is not State.SUCCEEDED:
            raise RuntimeError(f"`{request.plan.line}` is {ended.state}: {ended.why}")
        return ended


def _wait_until(condition: Callable[[], object], request: Request) -> None:
    deadline_s = time.monotonic() + _TIMEOUT_S
    while not condition():
        if time.monotonic() > deadline_s:
            raise TimeoutError(f"`{request.plan.line}` makes no progress")
        time.sleep(0.05)


@contextmanager
def dispatching_bot(url: str = "") -> Iterator[DispatchingBot]:
    """Start a bot on a new cluster. Without the URL of an empty database, it uses SQLite."""
    with tempfile.TemporaryDirectory() as folder:
        url = url or f"sqlite:///{folder}/bot.db"
        Path(folder, "url").write_text(url)
        store.upgrade(url, now_us)
        engine = store.open_checked_engine(url)
        nodes = _TimedNodes()
        clusters = {CLUSTER: Cluster(CLUSTER, nodes, frozenset({CHANNEL}), executor=nodes)}
        config = WorkerSpec(Path(folder), url, ("a",)).config
        services = build_approval_services(
            config,
            engine,
            clusters,
            lambda history: make_processor(clusters, ACTIONS, OPT_IN_RULES, history=history),
            OpenDirectory(),
            origin=None,
        )
        with closing(services.dispatcher):
            services.dispatcher.start()
            yield DispatchingBot(services, nodes)
        engine.dispose()


def _serve_turns(url: str) -> None:
    """Time each `guest start` on standard input, and shut the guest down again."""
    log_to_stderr()
    gc.freeze()  # as `serve` does after its imports
    with dispatching_bot(url) as bot:
        for line in map(str.strip, sys.stdin):
            began_cpu_s = time.process_time()
            wall_s = bot.run(line)
            cpu_s = time.process_time() - began_cpu_s
            bot.run(line.replace("start", "shutdown"))
            time.sleep(_REST_S)
            print(cpu_s, wall_s, 0, flush=True)


if __name__ == "__main__":
    _serve_turns(sys.argv[1])
