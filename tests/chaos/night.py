"""A scheduled rollout with the real plans, guards and clocks on the simulated cluster, interruptible at each point."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from bot.approvals.request import Progress, Request, State
from bot.cluster.packages.scripts import DOWNLOAD_ARGV
from bot.core.step_ticket import StepOutcome, StepTicket, interpret_status
from bot.core.units import SECOND_US
from bot.demo.cluster.handlers import ha
from bot.demo.cluster.model.defects import Defects
from bot.demo.cluster.model.guests import NFS, GuestSpec
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.simulated import SimulatedCluster
from bot.services.clock import monotonic_us, now_us, system_time_us
from bot.services.execution.cluster_support import support_for
from tests.model.host_clock import HostClock
from tests.model.snapshots import Snapshots
from tests.support.rollout_harness import Bot, Nodes, RolloutHarness, three_nodes

HOUR_S, SOAK_S, STEP_S = 3600, 900, 10
NODES, SPARE = ("pve01", "pve02"), "pve03"
OPTIONS = f'{",".join(NODES)} --at "in 2h" --until "in 12h" --soak {SOAK_S // 60}m'
_GUESTS = {100: "pve01", 200: "pve02", **dict.fromkeys(range(300, 303), SPARE)}
_UNMANAGED = 200
_MAX_ROUNDS = 100


class Point(NamedTuple):
    """A moment of the rollout. `turn` counts the nodes that are done."""

    turn: int
    name: str


class Change(NamedTuple):
    """A step that passed its guard and ran, in the turn of `node`, at the true time `at_us`."""

    node: str
    ticket: StepTicket
    at_us: int
    during_backup: bool


Disturbance = Callable[["Night"], object]


class _ProcessExit(BaseException):
    """Ends the bot's process. No handler in the bot catches it."""


@dataclass
class _Observed:
    """A repository that reports the points which lie inside a pass or a run."""

    target: Any
    reach: Callable[[str], None]

    def __getattr__(self, name: str) -> Any:
        return getattr(self.target, name)

    def add_child(self, *args: Any) -> Request | None:
        self.reach("planned")
        return self.target.add_child(*args)

    def change(self, *args: Any) -> Request:
        request = self.target.change(*args)
        if request.parent_id and request.state is State.RUNNING:
            begun = [step for step in request.steps if step.progress is not Progress.TODO]
            if not begun:
                self.reach("claimed")
            elif begun[-1].progress is Progress.STARTED:  # recorded, but not yet sent
                self.reach(f"step {begun[-1].number}")
        return request


def _cluster() -> ClusterState:
    """HA drains the first node, and the bot drains the second."""
    layout = three_nodes().layout
    guests = tuple(GuestSpec(id_, "qemu", f"vm{id_}", node, storage=NFS) for id_, node in _GUESTS.items())
    resources = "".join(f"vm: {id_}\n\tstate started\n\n" for id_ in _GUESTS if id_ != _UNMANAGED)
    return ClusterState(replace(layout, guests=guests, files=(*layout.files, (ha.RESOURCES, resources))))


class Night(RolloutHarness):
    """One approved rollout. The nodes keep true time.

    Attributes:
        points: The points that were reached, in order.
        allowed: Once the rollout was stopped, the tickets that had been recorded as started by then.
        may_halt: Whether a disturbance has excused the rollout from finishing.
        ending: The rollout's last state and reason, once `run` has returned.
    """

    def __init__(self, clock: HostClock, snapshots: Snapshots, action: str = "reboot") -> None:
        super().__init__(clock.wall.engine, clock=clock)
        self.snapshots, self.empty = snapshots, snapshots.take()
        self.cluster = SimulatedCluster(_cluster(), lambda: clock.true_us / SECOND_US, Defects(), pace=0)
        self.nodes = Nodes(self.cluster, system_time_us)
        self._send, self.nodes.start = self.nodes.start, self._start
        self.points: list[Point] = []
        self.changes: list[Change] = []
        self.allowed: set[str] | None = None
        self.turn, self.may_halt, self.ending = 0, False, ""
        self._due: list[tuple[Point, Disturbance]] = []
        self._timers: list[tuple[int, Disturbance]] = []
        self._after_end: list[Disturbance] = []
        self._while_down: Disturbance = lambda _night: None
        self.restart()
        self.id = self.approved(f"{action} {OPTIONS}")
        self.scope = self.parent.plan.scope

    @property
    def parent(self) -> Request:
        return self.get(self.id)

    @property
    def touched(self) -> set[str]:
        """The nodes whose drain has begun or is over."""
        return {change.node for change in self.changes}

    def new_bot(self) -> Bot:
        """Give each part the clock that it has in production."""
        self.clock.start_process()
        bot = super().new_bot()
        stored = replace(bot.requests, now_us=now_us)
        workflow = replace(bot.runner.workflow, now_us=system_time_us)
        shared = {"requests": _Observed(stored, self._reach), "workflow": workflow}
        monitor = replace(bot.runner.step_monitor, now_us=monotonic_us, sleep=self._sleep)
        return Bot(
            stored,
            bot.handler,
            replace(bot.approvals, requests=stored),
            replace(bot.runner, step_monitor=monitor, sleep=self._sleep, build_support=support_for(workflow), **shared),
            replace(bot.rollouts, **shared),
            replace(bot.timers, requests=stored),
        )

    def run(self, disturbances: Iterable[tuple[Point, Disturbance]] = ()) -> None:
        """Run until nothing is left to do. Each disturbance strikes once, when its point is first reached."""
        self._due, pause_s = [*disturbances], 0
        for _ in range(_MAX_ROUNDS):
            try:
                parent, line = self.parent, self.bot.requests.line()
                if parent.is_open or any(entry.state is not State.INDETERMINATE for entry in line):
                    pause_s = 0 if self._work(parent) else min(pause_s * 4 or 300, HOUR_S)
                    self._idle(pause_s)
                elif self._after_end:
                    self._after_end.pop(0)(self)
                else:
                    self.ending = self._describe()
                    return
            except _ProcessExit:
                self.clock.end_process()
                self._while_down(self)
                self.restart()
        raise AssertionError(f"the rollout is stuck: {self._describe()}")

    def later(self, seconds: int, disturbance: Disturbance) -> None:
        """Let a disturbance strike once that much true time has passed, unless the rollout has ended."""
        self._timers.append((self.clock.true_us + seconds * SECOND_US, disturbance))

    def after_end(self, disturbance: Disturbance) -> None:
        self._after_end.append(disturbance)

    def kill(self, while_down: Disturbance = lambda _night: None) -> None:
        """End the bot's process here. The next one starts after `while_down`."""
        self._while_down = while_down
        raise _ProcessExit

    def _describe(self) -> str:
        parent = self.parent
        return f"{parent.state}: {parent.why and parent.why.render('en')}"

    def _work(self, parent: Request) -> bool:
        """Make one pass of the rollout task and the dispatcher. Return whether a node was finished."""
        self._reach(self._phase(parent))
        self.advance()
        if not self.bot.requests.line():
            return False
        self._reach("created")
        self.dispatch()
        turn, self.turn = self.turn, sum(child.state is State.SUCCEEDED for child in self.children(self.id))
        if self.turn > turn:
            self.advance()  # the real task makes a pass every second
        return self.turn > turn

    def _phase(self, parent: Request) -> str:
        if parent.state is State.APPROVED:
            return "approved"
        if self.clock.true_us < self.scope.start_us:
            return "scheduled"
        is_soaking = self.changes and self.clock.true_us < self.changes[-1].at_us + SOAK_S * SECOND_US
        return "soaking" if is_soaking else "due"

    def _reach(self, name: str) -> None:
        point = Point(self.turn, name)
        if point not in self.points:
            self.points.append(point)
        for entry in [entry for entry in self._due if entry[0] == point]:
            self._due.remove(entry)
            entry[1](self)

    def _idle(self, seconds: float) -> None:
        self.clock.advance(seconds)
        for entry in [entry for entry in self._timers if entry[0] <= self.clock.true_us]:
            self._timers.remove(entry)
            entry[1](self)

    def _sleep(self, seconds: float) -> None:
        """Probe less often during a backup, since each probe starts a shell."""
        self._idle(seconds * 150 if self.cluster.situation.tasks else seconds)

    def _start(self, ticket: StepTicket) -> str:
        if self.clock.true_us > ticket.not_after_s * SECOND_US:  # as the unit does on a real node (step_unit.py)
            ticket = replace(ticket, guard="echo too late >&2; exit 1")
        before, during_backup = self.nodes.trace(ticket), bool(self.cluster.situation.tasks)
        error = self._send(ticket)
        outcome = interpret_status(self.nodes.trace(ticket), before.boot_id).fate
        if ticket.argv[: len(DOWNLOAD_ARGV)] == DOWNLOAD_ARGV:
            pass  # it only fills apt's cache, so a node that is planned again repeats it
        elif not before.spent and outcome not in {StepOutcome.REFUSED, StepOutcome.NEVER}:
            self.changes.append(Change(NODES[self.turn], ticket, self.clock.true_us, during_backup))
        elif during_backup and NODES[self.turn] in self.touched:
            self.may_halt = True  # it began between a wait and this guard, too late to plan the node again
        self.clock.advance(STEP_S)
        return error
