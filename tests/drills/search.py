"""Run seeded batches of drills with Hypothesis, and shrink the scripts of those that fail."""

from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, field
from random import Random

import hypothesis
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, rule, run_state_machine_as_test

from tests.drills.drill import Drill, play
from tests.drills.generator import Turn, choose_cluster
from tests.drills.oracle import DrillFailedError, LimitReachedError

BATCH = 10  # in a longer run, Hypothesis mostly varies earlier examples, which repeats their slow first turns
_TURNS = 4
_SETTINGS = hypothesis.settings(
    max_examples=BATCH,
    stateful_step_count=_TURNS + 1,
    phases=[hypothesis.Phase.generate],
    deadline=None,
    database=None,
    suppress_health_check=list(hypothesis.HealthCheck),
)
# Unlike integers, booleans are not drawn from the constants of whichever modules happen to be loaded.
_DICE = st.tuples(*[st.booleans()] * 16)


@dataclass(frozen=True)
class Failure:
    harm: str
    message: str
    script: str


@dataclass
class Results:
    scripts: list[str] = field(default_factory=list)
    failures: list[Failure] = field(default_factory=list)
    statistics: Counter = field(default_factory=Counter)


class OutageMachine(RuleBasedStateMachine):
    """Records a failure instead of raising it, so that one run finds every kind."""

    def __init__(self, seed, results, until=()):
        super().__init__()
        self.seed = seed
        self.results = results
        self.drill = None
        self.is_over = any(failure.harm in until for failure in results.failures)

    @initialize(dice=_DICE)
    def build_cluster(self, dice):
        if not self.is_over:
            self.drill = Drill(choose_cluster(self._roll(dice)))

    @rule(dice=_DICE)
    def take_turn(self, dice):
        self._judge(lambda: Turn(self.drill, self._roll(dice)).play())

    def teardown(self):
        if self.drill:
            self._judge(lambda: self.drill.play("wait 300"))  # HA and replication act late
            self.results.scripts.append("; ".join(self.drill.script))
            self.results.statistics += self.drill.statistics

    def _roll(self, dice):
        """Spread Hypothesis's draws evenly. It prefers simple values, which would defeat the weights."""
        self.seed = Random(f"{self.seed} {dice}").getrandbits(64)
        return Random(self.seed)

    def _judge(self, act):
        if self.is_over:
            return
        try:
            act()
        except LimitReachedError as limit:
            self.is_over = True
            self.results.statistics["documented limits", str(limit)] += 1
        except Exception as error:  # noqa: BLE001 - a crash is a finding too, and needs its script
            self.is_over = True
            harm = error.harm if isinstance(error, DrillFailedError) else type(error).__name__
            self.results.failures.append(Failure(harm, str(error), "; ".join(self.drill.script)))


def run_batch(seed, until=()):
    """Run the drills of a seed, but none after one has ended in a harm that `until` names."""
    results = Results()
    run_state_machine_as_test(hypothesis.seed(seed)(lambda: OutageMachine(seed, results, until)), settings=_SETTINGS)
    return results


def shrink(failure):
    """Drop each request, then each event, that the failure does not need. That takes about one replay per event."""
    events = failure.script.split("; ")
    for size in (3, 1):
        for start in range(len(events) - size, 0, -1):
            shorter = events[:start] + events[start + size :]
            is_whole = size == 1 or events[start + 1 : start + 2] == ["approve"]
            if is_whole and _fails_alike("; ".join(shorter), failure):
                events = shorter
    return "; ".join(events)


def _fails_alike(script, failure):
    with suppress(Exception):
        try:
            play(script)
        except DrillFailedError as error:
            return error.harm == failure.harm
    return False
