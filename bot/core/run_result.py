"""The level and worst finding of a run's report, which every message about its outcome repeats.

The state alone does not give them: a run that succeeded can report a danger. They are stored in the run's last event.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from bot.core.action import Finding, Json, Report, Severity
from bot.core.finding_traits import FindingTrait, declare_traits
from bot.core.i18n import Text, literal, per_language
from bot.core.names import truncate

RESULT_KEY = "result"  # in the event's detail
STOPPED_KEY = "stopped"  # in the data of a report whose tasks a person's Stop has cut short
UNSENT_KEY = "is_step_unsent"  # among the preconditions for a failure report, if the run ended between two steps
NEVER_RAN_KEY = "has_step_never_run"  # likewise, if its last step was refused or did not start
UNREPEATABLE_KEY = "unrepeatable"  # in the data of a report, if the same command would now be refused
TASK_FAILED = "guest.task-failed"
_WORST_FIRST = (Severity.BAD, Severity.WARNING, Severity.UNKNOWN, Severity.NOTE, Severity.GOOD)
_ALARMING = frozenset({Severity.BAD, Severity.WARNING, Severity.UNKNOWN})
_MAX_LENGTH = 400
# The codes of a failure report's headline, which says in what state the run has left its own nodes or guests.
_LEFT_PROBLEM = "request.left-problem"
_LEFT_STATE = "request.left-state"
declare_traits(_LEFT_PROBLEM, FindingTrait.SHOWN_TO_DELEGATES)
declare_traits(_LEFT_STATE, FindingTrait.SHOWN_TO_DELEGATES)


@dataclass(frozen=True)
class RunResult:
    """A report's level, and its worst finding unless all are notes.

    `is_unverified` marks a run whose tasks are not known to have failed, but whose result could not be read.
    `cause` quotes a guest's failed task, if `finding` gives the state in which that left the guest.
    `is_repeatable` is false if the same command would have been refused afterwards.
    """

    level: Severity
    finding: Finding | None = None
    is_unverified: bool = field(default=False, kw_only=True)
    cause: Text | None = field(default=None, kw_only=True)
    is_repeatable: bool = field(default=True, kw_only=True)

    def to_json(self) -> Json:
        mark: dict[str, Json] = {"unverified": True} if self.is_unverified else {}
        if not self.is_repeatable:
            mark[UNREPEATABLE_KEY] = True
        if self.cause:
            mark["cause"] = {"en": self.cause.render("en"), "fr": self.cause.render("fr")}
        if self.finding is None:
            return {"level": str(self.level), "finding": None, **mark}
        text = self.finding.text
        finding: Json = {
            "level": str(self.finding.level),
            "code": self.finding.code,
            "en": text.render("en"),
            "fr": text.render("fr"),
        }
        return {"level": str(self.level), "finding": finding, **mark}


def read_result(detail: Mapping[str, Any]) -> RunResult | None:
    """Return the result in an event's detail, if any. A corrupt event is for verification to name."""
    try:
        stored = detail[RESULT_KEY]
        level, finding = Severity(stored["level"]), stored["finding"]
        result = RunResult(
            level,
            is_unverified=stored.get("unverified") is True,
            cause=literal(**stored["cause"]) if "cause" in stored else None,
            is_repeatable=UNREPEATABLE_KEY not in stored,
        )
        if finding is None:
            return result
        text = literal(finding["en"], finding["fr"]).with_code(finding["code"])
        return replace(result, finding=Finding(Severity(finding["level"]), text))
    except ValueError, TypeError, LookupError, AttributeError:
        return None


def summarize_report(report: Report) -> RunResult | None:
    """Return None for a report that has nothing to warn of."""
    finding = find_worst(report.findings)
    if finding is None and report.level not in _ALARMING:
        return None
    return _build_result(report, finding)


def summarize_failure(report: Report) -> RunResult | None:
    """Count the headline as a finding, because the reason for the failure names only a step."""
    worst = find_worst(report.findings)
    if report.level is Severity.BAD and not (worst and worst.level is Severity.BAD):
        code = _LEFT_PROBLEM
    elif report.level is Severity.WARNING and (worst is None or worst.code == TASK_FAILED):
        code = _LEFT_STATE
    else:
        return summarize_report(report)
    result = _build_result(report, Finding(report.level, report.headline.with_code(code)))
    return replace(result, cause=_first_line(worst).text) if worst and worst.code == TASK_FAILED else result


def _build_result(report: Report, finding: Finding | None) -> RunResult:
    lead = _first_line(finding) if finding else None
    return RunResult(report.level, lead, is_repeatable=UNREPEATABLE_KEY not in report.data)


def find_worst(findings: Iterable[Finding]) -> Finding | None:
    """Return the first of the most severe findings, unless it is only a note."""
    alarming = (finding for finding in findings if finding.level in _ALARMING)
    return min(alarming, key=lambda finding: _WORST_FIRST.index(finding.level), default=None)


def worst_level(*levels: Severity) -> Severity:
    return min(levels, key=_WORST_FIRST.index)


def _first_line(finding: Finding) -> Finding:
    """Drop the evidence below it: that quotes the nodes, whose output the audit log keeps only as a hash."""
    text = per_language(lambda language: truncate(finding.text.render(language).partition("\n")[0], _MAX_LENGTH))
    return Finding(finding.level, text.with_code(finding.code))
