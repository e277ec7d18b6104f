"""Run scenarios in turn, audit each, and leave the hosts standalone."""

import time
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path

from tests.acceptance.audits import audit, read_baseline
from tests.acceptance.hosts import Node, on_each
from tests.acceptance.results import FAILED, PASSED, SKIPPED, Result, mask, save_failure
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import Testbed


class Runner:
    def __init__(self, bed: Testbed, folder: Path) -> None:
        self._bed = bed
        self._folder = folder
        self._stop_reason = ""

    def run(self, scenarios: Sequence[Scenario]) -> list[Result]:
        results = []
        for number, scenario in enumerate(scenarios, 1):
            self._bed.progress(f"== {scenario.name} ({number} of {len(scenarios)})")
            if reason := self._skip_reason(scenario):
                result = Result(scenario.name, scenario.covers, SKIPPED, reason)
            else:
                result = self._attempt(scenario.name, scenario.covers, partial(self._play, scenario))
            self._bed.progress(f"== {scenario.name} {result}")
            results.append(result)
        return [*results, self._attempt("cleanup", "The hosts are standalone again", self._bed.clean_up)]

    def _skip_reason(self, scenario: Scenario) -> str:
        for key in scenario.needs:
            if not self._bed.inventory.has(key):
                return f"the inventory lacks `{key}`"
        return self._stop_reason

    def _play(self, scenario: Scenario) -> str | None:
        bed = self._bed
        try:
            bed.prepare(scenario.stage)
        except Exception:
            self._stop_reason = f"the hosts could not be prepared for {scenario.name}"
            raise
        baselines = on_each(bed.nodes, read_baseline)
        figures = scenario.run(bed)
        on_each(bed.nodes, Node.wait_until_ready)
        violations = audit(bed, baselines)
        assert not violations, "; ".join(violations)
        return figures

    def _attempt(self, name: str, covers: str, action: Callable[[], str | None]) -> Result:
        started = time.monotonic()
        try:
            figures = action()
        except (Exception, KeyboardInterrupt) as error:  # noqa: BLE001 - any failure must lead to the cleanup
            took_s = time.monotonic() - started
            reason = mask(str(error), self._bed.inventory).partition("\n")[0] or type(error).__name__
            if isinstance(error, KeyboardInterrupt):
                reason = self._stop_reason = "interrupted"
            self._bed.stage = None
            save_failure(self._bed, error, self._folder / name, took_s)
            return Result(name, covers, FAILED, reason, took_s)
        return Result(name, covers, PASSED, figures or "", time.monotonic() - started)
