"""Run seeded drills, and shrink the scripts of those that fail."""

from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import dropwhile
from random import Random

from tests.drills.cached_database import cached_reads
from tests.drills.drill import play
from tests.drills.generator import Generator
from tests.drills.oracle import DrillFailedError, LimitReachedError

BATCH = 10


@dataclass(frozen=True)
class Failure:
    harm: str
    message: str
    script: str
    number: int = 0


@dataclass
class Results:
    scripts: list[str] = field(default_factory=list)
    failures: list[Failure] = field(default_factory=list)
    excused: list[tuple[str, str]] = field(default_factory=list)  # the limit and the script
    statistics: Counter = field(default_factory=Counter)


def run_drills(numbers, *, with_review):
    """Run the drill that each number seeds. Failures are recorded, not raised, so that one run finds every kind."""
    results = Results()
    for number in numbers:
        generator = Generator(Random(number), has_readers=with_review)
        drill = generator.drill
        try:
            generator.play()
            if with_review:
                generator.review()
        except LimitReachedError as limit:
            drill.statistics["documented limits", str(limit)] += 1
            results.excused.append((str(limit), "; ".join(drill.script)))
        except Exception as error:  # noqa: BLE001 - a crash is a finding too, and needs its script
            harm = error.harm if isinstance(error, DrillFailedError) else type(error).__name__
            results.failures.append(Failure(harm, str(error), "; ".join(drill.script), number))
        drill.held.kill_workers()
        results.scripts.append("; ".join(drill.script))
        results.statistics += drill.statistics
    return results


def run_batch(seed):
    with cached_reads():
        return run_drills(range(seed * BATCH, (seed + 1) * BATCH), with_review=True)


def shrink(failure):
    """Drop each request, then each event, that the failure does not need. That takes about one replay per event."""
    events = failure.script.split("; ")
    for start in range(len(events) - 1, 0, -1):
        if events[start].startswith(("type", "press", "delegate")):
            rest = dropwhile(
                lambda event: event.startswith(("wait", "look", "approve", "run", "hold")), events[start + 1 :]
            )
            shorter = [*events[:start], *rest]
            if ends_in_harm("; ".join(shorter), failure.harm):
                events = shorter
    for start in range(len(events) - 1, 0, -1):
        shorter = events[:start] + events[start + 1 :]
        is_request = events[start].startswith(("type", "press", "delegate", "approve", "run", "hold"))
        if not is_request and ends_in_harm("; ".join(shorter), failure.harm):
            events = shorter
    return "; ".join(events)


def ends_in_harm(script, harm):
    with suppress(Exception):
        try:
            play(script)
        except DrillFailedError as error:
            return error.harm == harm
    return False
