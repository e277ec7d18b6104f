"""Map the ways a run can end to a state transition and an explanation."""

from dataclasses import replace

from bot.approvals.labels import is_done_with_warning, with_severity
from bot.approvals.next_steps import choose_next_steps
from bot.approvals.request import Progress, Request, State, StepRun, Transition, Trigger
from bot.approvals.step_output import first_error, last_message, quotable_output
from bot.approvals.timers import transition_for_missed_start
from bot.core.action import NOT_YET, Finding, Report, Severity
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.output.failure_cause import without_label
from bot.core.probe_arguments import RESTORE_STOPPED_MARK
from bot.core.result_facts import collect_facts
from bot.core.run_result import STOPPED_KEY, RunResult, summarize_failure, summarize_report
from bot.core.step_intents import RestoreGuest
from bot.core.step_ticket import NODE_STATE_DIR, TOO_LATE, ticket_id
from bot.core.timed_force import is_cancellable_force, was_force_cancelled

_ERROR_START = 60  # characters that identify an error; either quote of it may be cut short


def transition_for_step(request: Request, ended: StepRun) -> Transition | None:
    """Return the transition that ends the run if this step did not succeed, else None."""
    plan = request.plan
    step = plan.steps[ended.number]
    if step.wait and ended.progress is Progress.FAILED and ended.exit is None:
        if request.stop_by:
            return Transition(Trigger.ABORT, WAIT_STOPPED.format(name=request.stop_by, number=ended.number + 1))
        why = WAIT_TIMED_OUT.format(number=ended.number + 1, seconds=step.timeout_s, title=step.title)
        return Transition(Trigger.FAIL, _mention_later_steps(why, request, ended))
    if ended.progress is Progress.UNKNOWN and request.stop_by and plan.absence_s(ended.number):
        # The node is away as planned, which is the same situation as a Stop during the wait that follows.
        return Transition(Trigger.ABORT, WAIT_STOPPED.format(name=request.stop_by, number=ended.number + 1))
    if stopped := _describe_stopped_command(request, ended):
        return Transition(Trigger.ABORT, _mention_later_steps(stopped, request, ended))
    values = {"number": ended.number + 1, "node": step.on, "exit": ended.exit, "title": step.title}
    moves = {
        Progress.FAILED: (Trigger.FAIL, _failure_message(ended)),
        Progress.REFUSED: (Trigger.ABORT, _STEP_TOO_LATE if TOO_LATE in ended.output else STEP_REFUSED),
        Progress.NEVER: (Trigger.ABORT, STEP_NOT_STARTED),
        Progress.UNKNOWN: (Trigger.LOSE, STEP_UNKNOWN),
    }
    if step.wait and ended.exit == NOT_YET:
        moves[Progress.FAILED] = (Trigger.FAIL, _WAIT_POWERED_OFF)
    if request.stop_by and is_cancellable_force(step):
        doubts = (_MAY_STILL_FORCE.format(**values), STEP_UNKNOWN.format(**values))
        moves[Progress.UNKNOWN] = (Trigger.LOSE, join_texts(doubts, " "))
    if step.on_bmc:
        moves |= {Progress.FAILED: (Trigger.FAIL, _BMC_UNCONFIRMED), Progress.REFUSED: (Trigger.ABORT, _BMC_REFUSED)}
    if ended.progress not in moves:
        return None
    move, text = moves[ended.progress]
    why = text.format(**values)
    return Transition(move, _mention_later_steps(why, request, ended) if move is Trigger.FAIL else why)


def _describe_stopped_command(request: Request, ended: StepRun) -> Text | None:
    """Return the reason if the step's node confirms that the command failed because of a Stop."""
    step = request.plan.steps[ended.number]
    if not request.stop_by or ended.progress is not Progress.FAILED:
        return None
    if is_cancellable_force(step) and was_force_cancelled(ended.output):
        return _FORCE_CANCELLED.format(name=request.stop_by)
    if isinstance(step.intent, RestoreGuest) and RESTORE_STOPPED_MARK in ended.output.splitlines():
        return _RESTORE_STOPPED.format(name=request.stop_by)
    return None


def _mention_later_steps(why: Text, request: Request, ended: StepRun) -> Text:
    return join_texts((why, _NO_LATER_STEP), " ") if request.has_change_after(ended.number) else why


def transition_for_handover(request: Request, ended: StepRun, forced: Request) -> Transition:
    """End a clean shutdown or reboot whose step gave way to a forced request."""
    title = request.plan.steps[ended.number].title
    why = _OVERRULED.format(title=title, name=forced.name, line=forced.plan.line, id=forced.id)
    return Transition(Trigger.ABORT, _mention_later_steps(why, request, ended))


def describe_outcome(request: Request) -> Text | None:
    """Return why the request ended, with the error of its step and, if that is another, of its Proxmox task."""
    outcome = _describe_end(request)
    cause = request.result.cause if request.result else None
    if outcome is None or cause is None:
        return outcome
    error = cause.render("en").partition("“")[2][:_ERROR_START]
    return outcome if error.rstrip("”") in outcome.render("en") else join_texts((outcome, cause), "\n")


def _describe_end(request: Request) -> Text | None:
    """Return why the request ended, with the error of the step that ended it.

    The error is not part of `why`, because the ledger records that, and keeps only a hash of node output.
    """
    run = request.current_step
    if request.why is None or run is None or run.progress in {Progress.TODO, Progress.STARTED}:
        return request.why
    if has_task_report(request):  # it gives each guest's error
        return request.why
    if request.plan.steps[run.number].on_bmc and run.output:
        return join_texts((request.why, verbatim(run.output)), "\n")
    is_command = run.progress is Progress.FAILED and not request.plan.steps[run.number].wait
    if is_command and request.was_stopped:  # the error is that of the handover, or of the cancelled force
        return request.why
    output = quotable_output(request.plan.steps[run.number], run)
    if is_command and (error := first_error(output)):
        return FIRST_ERROR.format(why=request.why, line=without_label(error))
    last = last_message(output)
    return LAST_OUTPUT.format(why=request.why, line=last) if last else request.why


def has_task_report(request: Request) -> bool:
    """Return whether the run started all its Proxmox tasks, and has ended with the report on them."""
    run = request.current_step
    has_started_all = run is None or request.plan.steps[run.number].wait
    return request.is_background and has_started_all and request.result is not None and not request.is_open


def _failure_message(ended: StepRun) -> Text:
    if ended.exit is None:
        return STEP_TOO_SLOW
    return STEP_FAILED if ended.exit else STEP_MARKER_MISSING


def transition_for_report(report: Report) -> Transition:
    """Return the transition for the final report. A result that could not be confirmed counts as a failure."""
    why = NOT_CONFIRMED.format(what=report.headline) if report.level is Severity.UNKNOWN else report.headline
    move = Trigger.FAIL if report.level in {Severity.BAD, Severity.UNKNOWN} else Trigger.SUCCEED
    return _with_report(Transition(move, why, result=summarize_report(report)), report)


def report_finished_tasks(unread: Report) -> Report:
    """Return the report for tasks that have all ended well, although the cluster could not be read afterwards."""
    warning = Finding(Severity.WARNING, unread.headline.with_code("request.result-unread"))
    return Report(Severity.WARNING, _TASKS_FINISHED, findings=(warning, *unread.findings))


def transition_for_tasks(request: Request, report: Report) -> Transition:
    """Return the transition for a run whose Proxmox tasks have ended. A Stop that came too late changes nothing."""
    if report.is_final and report.level is Severity.BAD:  # the tasks did their work, but left a guest frozen
        return _with_report(Transition(Trigger.SUCCEED, report.headline, result=summarize_report(report)), report)
    if request.stop_by and (report.level in {Severity.BAD, Severity.UNKNOWN} or report.data.get(STOPPED_KEY)):
        why = _TASKS_STOPPED.format(name=request.stop_by, what=report.headline)
        stopped = Transition(Trigger.ABORT, why, result=summarize_report(report) or RunResult(report.level))
        return _with_report(stopped, report)
    if report.level is Severity.UNKNOWN and (result := summarize_report(report)):
        # Not `Trigger.LOSE`, which would lock the cluster: no step is in doubt.
        unverified = Transition(Trigger.FAIL, report.headline, result=replace(result, is_unverified=True))
        return _with_report(unverified, report)
    return transition_for_report(report)


def with_failure_report(transition: Transition, report: Report | None) -> Transition:
    """Add the report on what a failed or stopped run has left."""
    return _with_report(replace(transition, result=summarize_failure(report)), report) if report else transition


def _with_report(transition: Transition, report: Report) -> Transition:
    """Add the report's facts, for the audit log, and its next steps."""
    transition = replace(transition, facts=collect_facts(report))
    if transition.move is Trigger.LOSE:  # the first step is to settle the outcome
        return transition
    steps = choose_next_steps(report, has_succeeded=transition.move is Trigger.SUCCEED)
    return replace(transition, fields={**transition.fields, "next_steps": steps}) if steps else transition


def find_worst_finding(request: Request) -> Finding | None:
    """Return the worst finding of the run's report, unless the reason why it ended says the same."""
    finding = request.result.finding if request.result else None
    is_repeated = finding and request.why and finding.text.render("en") in request.why.render("en")
    return None if is_repeated else finding


def with_level(request: Request, outcome: Text) -> Text:
    """Mark the outcome of a success whose report is a warning or a Problem."""
    if request.result and is_done_with_warning(request.state, request.result):
        return with_severity(request.result.level, outcome)
    return outcome


def with_result(request: Request, outcome: Text) -> Text:
    """Add the report's level and worst finding to the outcome, for a view that does not show the report."""
    finding = find_worst_finding(request)
    worst = [with_severity(finding.level, finding.text)] if finding else []
    return join_texts([with_level(request, outcome), *worst], "\n")


def transition_for_unstarted(request: Request, why: Text, approved: Trigger = Trigger.SUPERSEDE) -> Transition:
    """End a request before its first step: abort it if it is claimed, else use the `approved` trigger."""
    return Transition(Trigger.ABORT if request.state is State.RUNNING else approved, why)


def transition_for_orphan(request: Request, at_us: int) -> Transition | None:
    """End a claimed but unstarted run if it was stopped or missed its deadline; otherwise return None."""
    if request.state is not State.RUNNING or not request.is_unstarted:
        return None
    if request.stop_by:
        return transition_for_unstarted(request, stopped_message(request, 0))
    return transition_for_missed_start(request) if at_us >= (request.execute_by_us or 0) else None


def stopped_message(request: Request, number: int) -> Text:
    """Explain that the run was stopped before step `number` (counted from 0)."""
    if number and number == len(request.steps):
        return CHECK_STOPPED.format(name=request.stop_by)
    return STOPPED.format(name=request.stop_by, number=number + 1)


def overdue_message(request: Request, number: int) -> Text:
    """Explain that a step that is never killed has exceeded its timeout."""
    step, output = request.plan.steps[number], f"{NODE_STATE_DIR}/{ticket_id(request.id, number)}.out"
    return OVERDUE.format(number=number + 1, node=step.on, seconds=step.timeout_s, file=output)


def transition_for_removed_cluster(request: Request) -> Transition:
    """End a run whose cluster was removed from the configuration."""
    begun = next((step for step in request.steps if step.progress is Progress.STARTED), None)
    if begun is not None and not request.plan.steps[begun.number].wait:
        node = request.plan.steps[begun.number].on
        return Transition(
            Trigger.LOSE, CLUSTER_REMOVED_MID_STEP.format(cluster=request.cluster, number=begun.number + 1, node=node)
        )
    done = sum(step.progress is Progress.DONE for step in request.steps)
    return Transition(Trigger.ABORT, CLUSTER_REMOVED.format(cluster=request.cluster, done=done, all=len(request.steps)))


FIRST_ERROR = Text("{why}\nFirst error: {line}")
LAST_OUTPUT = Text("{why}\nLast output: {line}")
STEP_FAILED = Text("{title}: step {number} on {node} failed with exit code {exit}.")
STEP_MARKER_MISSING = Text("{title}: step {number} on {node} exited with code {exit} but did not report success.")
STEP_TOO_SLOW = Text("{title}: step {number} on {node} was killed or timed out.")
STEP_REFUSED = Text(
    "{title}: {node} refused step {number}, so it never ran. A precondition failed.", code="request.step-refused"
)
_STEP_TOO_LATE = Text(
    "{title}: {node} refused step {number}, so it never ran. It arrived too late, or the node's clock is ahead."
)
_BMC_UNCONFIRMED = Text("{title}: the BMC did not confirm step {number}.")
_BMC_REFUSED = Text("{title}: step {number} was refused, and did not change the power of {node}.")
STEP_NOT_STARTED = Text(
    "Step {number} was not started on {node} and can no longer run. Fix the cause, then submit the request again."
)
STEP_UNKNOWN = Text(
    "The bot cannot tell whether step {number} ran on {node}. It follows the step again as soon as {node} can show its "
    "status. Otherwise, check the node and answer on the card, or press “Cannot tell” if it is down."
)
STOPPED = Text(
    "Stopped by {name} before step {number}", code="request.stopped-before-step", traits=FindingTrait.SHOWN_TO_DELEGATES
)
CLUSTER_REMOVED_MID_STEP = Text(
    "{cluster} is no longer configured, so the bot cannot tell whether step {number} ran. Check {node}, then "
    "confirm on the card."
)
CLUSTER_REMOVED = Text(
    "{cluster} is no longer configured: {done} of {all} {all:step|steps} ran, and no other was started"
)
NOT_CONFIRMED = Text("Marked as failed because the result could not be verified. {what}")
WAIT_STOPPED = Text("Stopped by {name} while waiting at step {number}")
WAIT_TIMED_OUT = Text("Step {number} timed out after {seconds} s: {title}.")
_WAIT_POWERED_OFF = Text("{title}: the BMC reports that {node} is off, so the wait at step {number} has ended.")
_OVERRULED = Text(
    "{title}: stopped for `{line}` by {name} ({id}). If that request does not run, the guest may still shut down."
)
_FORCE_CANCELLED = Text("Stopped by {name} before the power cut. The guest may still shut down.")
_RESTORE_STOPPED = Text("Stopped by {name} before the restore was complete.")
_MAY_STILL_FORCE = Text("Unless {node} has confirmed the Stop in the thread, the guest may still be forced off.")
_NO_LATER_STEP = Text("No later step was started.")
_TASKS_FINISHED = Text("vzdump finished the backup")
_TASKS_STOPPED = Text("Stopped by {name}. {what}")
CHECK_STOPPED = Text("Stopped by {name} after the last step, before the result was verified")
OVERDUE = Text(
    "Step {number} on {node} is still running after {seconds} s. The bot does not kill it. Check {file} on the node.",
    code="request.step-overdue",
)
