"""The runs that go on beside a drill's other events. Each has a thread, but only one thread runs at a time."""

from dataclasses import dataclass

from bot.approvals.request import State
from bot.core.plan import Plan
from tests.drills.held_step import HeldStep
from tests.drills.oracle import Run
from tests.model.stepping import IDLE, SteppedWorker

_REPORT_POLLS = 2  # these are seconds apart, so they must not each cost a minute of the drill


@dataclass
class HeldRun:
    """`title` is part of the title of the step to hold, and `judged` is what the oracle keeps of the run."""

    id: str
    plan: Plan
    title: str
    step: HeldStep
    worker: SteppedWorker
    judged: Run


class HeldRuns:
    """`current` is the run whose thread has the turn, and `steps` has every step that was held, by request."""

    def __init__(self, drill):
        self.runs = []
        self.steps = {}
        self.current = None
        self._drill = drill

    @property
    def ids(self):
        return {run.id for run in self.runs}

    def start(self, request, title):
        worker = SteppedWorker(lambda _worker: self._drill.deployment.bot.runner.run(request.id))
        run = HeldRun(request.id, request.plan, title, HeldStep(self._drill.site), worker, Run())
        self.runs.append(run)
        self.steps[run.id] = run.step
        self._give_turn(run, must_run=True)

    def before_step(self, step):
        run = self.current
        if run.step.ticket is None and not (step.wait or step.on_bmc) and run.title in step.title.render("en"):
            self._drill.site.ssh.next_hold = run.step

    def pause(self):
        """In place of a sleep, give the turn back to the drill. Return False unless a held run is sleeping."""
        if self.current is None or self.current.step.ticket is None:
            return False
        self.current.worker.wait("sleep")
        return True

    def poll(self):
        """Let each node work on its held step, and each runner look once."""
        for run in list(self.runs):
            self._give_turn(run, must_run=self._is_running(run))

    def release(self):
        for run in self.runs:
            run.step.is_released = True
        self.poll()

    def kill_workers(self):
        """The next poll takes the runs over, as a new process does."""
        for run in self.runs:
            run.worker.kill()

    def _is_running(self, run):
        return run.worker.at != IDLE or self._drill.deployment.get(run.id).state is State.RUNNING

    def _give_turn(self, run, *, must_run):
        self.current = run
        with self._drill.oracle.during_turn_of(run.judged):
            if run.step.ticket:
                run.step.advance()
            if must_run:
                run.worker.go()
            for _ in range(_REPORT_POLLS):
                if run.worker.at != IDLE and not run.step.is_active:
                    run.worker.go()
        self.current = self._drill.site.ssh.next_hold = None
        if not (run.step.is_active or self._is_running(run)):
            self.runs.remove(run)
