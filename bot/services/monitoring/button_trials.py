"""Withdraw the commands of a snapshot that would be refused, so that no alert, overview or Home tab offers them."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from functools import partial

from bot.cluster.changes.return_offers import overwrite_command
from bot.cluster.node_verdict import NodeVerdict
from bot.core.action import Report, Severity
from bot.core.down_guests import replace_refused
from bot.core.i18n import verbatim
from bot.core.names import NodeName
from bot.core.units import MINUTE_US
from bot.services.execution.stopping import refine_or_keep
from bot.services.monitoring.snapshot import HealthIssue, HealthSnapshot
from bot.services.monitoring.stored_findings import StoredFinding

_VALID_US = 5 * MINUTE_US  # a lasting fault must not cost the reads of a plan at every poll
_TIMEOUT_S = 5

ButtonFilter = Callable[[Report, str], Report]
"""Return the report without the buttons that the named cluster would refuse."""


@dataclass(frozen=True)
class _Trial:
    at_us: int = 0
    situation: frozenset[tuple[str, str]] = frozenset()  # the code and command of each fault
    refused: frozenset[str] = frozenset()


@dataclass
class ButtonTrials:
    """Remembers each cluster's last trial, and repeats it when that is old or the faults have changed."""

    without_refused: ButtonFilter = lambda report, _cluster: report
    _trials: dict[str, _Trial] = field(default_factory=dict, init=False)

    def apply(
        self, cluster: str, snapshot: HealthSnapshot, verdicts: Mapping[NodeName, NodeVerdict], *, is_changing: bool
    ) -> HealthSnapshot:
        """Return the snapshot without its refused commands. No trial waits for a node that `verdicts` has as silent.

        While a run is changing the cluster, the last trial stands, because the faults change from step to step.
        """
        faults: list[HealthIssue | StoredFinding] = [*snapshot.troubles, *snapshot.quiet_faults, *snapshot.slow_faults]
        commands = [fault.command for fault in faults if fault.command]
        overwrites = {node: overwrite_command(node) for node in snapshot.newer_disks}  # only alerts offer these
        lines = tuple(dict.fromkeys([*commands, *overwrites.values()]))
        situation = frozenset((fault.code, fault.command) for fault in faults)
        trial = self._trials.get(cluster, _Trial())
        is_current = trial.situation == situation and 0 <= snapshot.at_us - trial.at_us < _VALID_US
        if not (is_current or is_changing):
            offer = Report(Severity.NOTE, verbatim(cluster), commands=lines, verdicts=verdicts)
            trial = _Trial(snapshot.at_us, situation, self._find_refused(cluster, offer))
            self._trials[cluster] = trial
        return replace(
            snapshot,
            troubles=_withdraw(snapshot.troubles, trial.refused),
            quiet_faults=_withdraw(snapshot.quiet_faults, trial.refused),
            slow_faults=_withdraw(snapshot.slow_faults, trial.refused),
            refused_overwrites=tuple(node for node, line in overwrites.items() if line in trial.refused),
        )

    def _find_refused(self, cluster: str, offer: Report) -> frozenset[str]:
        if not offer.commands:
            return frozenset()
        checked = refine_or_keep(partial(self.without_refused, offer, cluster), offer, _TIMEOUT_S)
        return frozenset(offer.commands).difference(checked.commands)


def _withdraw[Fault: (HealthIssue, StoredFinding)](
    faults: tuple[Fault, ...], refused: frozenset[str]
) -> tuple[Fault, ...]:
    return tuple(
        replace(fault, command=replace_refused(fault)) if fault.command in refused else fault for fault in faults
    )
