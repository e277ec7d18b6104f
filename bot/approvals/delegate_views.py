"""Build the plan, the request and the result that a delegate reads. They are only for display.

Each is made of the fields that are listed here, so one that is added to a plan or a report stays hidden.
`bot.core.delegate_findings` decides on the findings and the other messages.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import lru_cache

from bot.approvals import outcomes, timers
from bot.approvals.next_steps import NextStep
from bot.approvals.own_guests import OwnGuests, names_other_guests, screen_plan_findings
from bot.approvals.request import TRANSITIONS, Progress, Request, State, StepRun
from bot.core.action import Finding, Report, Severity, Step, Subject
from bot.core.claims import Claims, GuestStep, vmid_of
from bot.core.delegate_findings import WITHHELD, read_text, screen_findings, screen_text
from bot.core.i18n import Text, verbatim
from bot.core.parsed_command import ParsedCommand
from bot.core.plan import Plan, parse_plan
from bot.core.run_result import RunResult

GUEST_ACTIONS = frozenset({"guest", "guests"})  # the only ones that a delegation opens for a guest
# In these states, the reason is what a person has said or done.
_EXPLAINED_BY_PERSON = frozenset({State.APPROVED, State.DENIED, State.CANCELLED})


def screen_plan(plan: Plan) -> Plan:
    """Return a `guest` plan without the nodes' logins, host keys, votes and memory. It no longer matches its hash."""
    own = OwnGuests.of_plan(plan).vmids
    steps = plan.steps
    if names_other_guests(plan):
        steps = tuple(map(_withhold_step, steps))
    statement = plan.statement
    if statement and plan.effects.reaches_beyond(own):
        statement = WITHHELD
    return Plan(
        cluster=plan.cluster,
        line=plan.line,
        action=plan.action,
        subcommand=plan.subcommand,
        risk=plan.risk,
        summary=plan.summary,
        steps=steps,
        undo=plan.undo,
        preconditions=plan.preconditions,  # views look guests up in them, and show none
        findings=screen_plan_findings(plan),
        confirm=plan.confirm,
        statement=statement,
        claims=plan.claims and _screen_claims(plan.claims, own),
        guests=plan.guests & own,
        profiles=tuple(profile for profile in plan.profiles if profile.vmid in own),
        accepted=plan.accepted,
        command=plan.command,
    )


@lru_cache(maxsize=128)  # a list or a Home tab shows the same requests again and again
def _screen_plan_text(plan_text: str) -> str:
    return screen_plan(parse_plan(plan_text)).text


def _withhold_step(step: Step) -> Step:
    return Step(step.on, _WITHHELD_STEP, ("…",), timeout_s=step.timeout_s, wait=step.wait)


def _screen_claims(claims: Claims, own: frozenset[int]) -> Claims:
    steps = [GuestStep(step.number, step.node, step.guest) for step in claims.steps if vmid_of(step.guest) in own]
    return Claims(
        claims.type,
        guests=frozenset(key for key in claims.guests if vmid_of(key) in own),
        nodes=frozenset(step.node for step in steps),
        arrivals=frozenset((node, vmid) for node, vmid in claims.arrivals if vmid in own),
        steps=tuple(steps),
        pools=claims.pools,
    )


def screen_request(request: Request) -> Request:
    """Return the request without the output of its steps. Its reason quotes the error of the step that failed."""
    plan = request.plan
    screened = replace(request, plan_text=_screen_plan_text(request.plan_text), result=None)
    next_steps: tuple[NextStep, ...] = ()
    if not names_other_guests(plan):
        next_steps = tuple(step for step in request.next_steps if _is_for_own_guests(step.parsed, plan))
    return replace(
        screened,
        why=_explain(request, screened),
        steps=tuple(replace(step, output="") for step in request.steps),
        result=request.result and _screen_result(request.result, plan),
        next_steps=next_steps,
    )


def screen_list_entry(request: Request) -> Request:
    """Return only what a list of requests shows: the summary and the result. That is far cheaper than a whole view."""
    plan = request.plan
    outline = Plan(plan.cluster, plan.line, plan.action, plan.subcommand, plan.risk, plan.summary, (), verbatim(""), {})
    return replace(
        request,
        plan_text=outline.text,
        why=None,
        steps=tuple(replace(step, output="") for step in request.steps),
        result=request.result and _screen_result(request.result, plan),
        next_steps=(),
    )


def _explain(request: Request, screened: Request) -> Text | None:
    """Return the stored reason if its code allows that. Otherwise say what the state and the steps tell."""
    if request.why is None or request.state in _EXPLAINED_BY_PERSON:
        return request.why
    stored = read_text(request.why, OwnGuests.of_plan(request.plan).vmids)
    is_result = request.state is State.SUCCEEDED or request.may_have_begun
    if is_result and names_other_guests(request.plan):
        stored = None  # a result tells of all the plan's guests
    return stored or _explain_step(request, screened) or _explain_state(request)


def _explain_state(request: Request) -> Text | None:
    if request.was_stopped:
        return _STOPPED.format(name=request.stop_by)
    if request.state is State.EXPIRED:
        return timers.describe_missed_start(request) if request.approved_us else timers.NOT_APPROVED
    if request.state is State.FAILED and request.result and request.result.level is Severity.UNKNOWN:
        return outcomes.NOT_CONFIRMED.format(what=WITHHELD)
    return None if request.state in {State.RUNNING, State.SUCCEEDED} else WITHHELD


def _explain_step(request: Request, screened: Request) -> Text | None:
    """Word the end of the run's last step again, from the plan that the delegate reads."""
    run = request.current_step
    if run is None or outcomes.has_task_report(request):
        return None
    transition = outcomes.transition_for_step(screened, run)
    if transition is None or TRANSITIONS[State.RUNNING][transition.move] is not request.state:
        return None
    if not _may_quote(request, run):
        return transition.why
    return outcomes.describe_outcome(replace(screened, why=transition.why))


def _may_quote(request: Request, run: StepRun) -> bool:
    """Return whether the step's error is about the team's guests. A hook's output is never part of it."""
    plan = request.plan
    if plan.claims is None or names_other_guests(plan):
        return False
    own = OwnGuests.of_plan(plan).vmids
    for step in plan.claims.steps:
        if step.number == run.number and not own.issuperset(map(vmid_of, step.related)):
            return False  # HA's refusal names the partner that is in the way
    if run.progress is Progress.REFUSED:
        # A guard would name the new pool of a guest that has left. Since 0.12.0, the result says whether one has.
        is_checked = request.why is not None and request.why.code == outcomes.STEP_REFUSED.code
        return is_checked and request.result is not None and request.result.is_repeatable
    return run.progress is Progress.FAILED


def _screen_result(result: RunResult, plan: Plan) -> RunResult:
    findings = _screen_result_findings([result.finding] if result.finding else [], plan)
    return RunResult(
        result.level,
        next(iter(findings), None),
        is_unverified=result.is_unverified,
        cause=None if names_other_guests(plan) else result.cause,  # a failed task of one of the plan's guests
        is_repeatable=result.is_repeatable,
    )


def screen_outcome(report: Report, plan: Plan) -> Report:
    """Return a report on a run as a delegate may read it."""
    own_lines = {line for line, command in report.parsed_commands.items() if _is_for_own_guests(command, plan)}

    def can_follow(advice: Text) -> bool:
        lines = {line for line, _button in advice.suggestions()}
        return bool(lines) and lines <= own_lines

    findings = []
    for finding in _screen_result_findings(report.findings, plan):
        is_unwanted = bool(finding.command) and finding.command not in own_lines
        findings.append(replace(finding, fix=None, command="") if is_unwanted else finding)
    if names_other_guests(plan):
        return Report(report.level, WITHHELD, findings=tuple(findings))
    return Report(
        report.level,
        screen_text(report.headline, OwnGuests.of_plan(plan).vmids),
        findings=tuple(findings),
        next=tuple(filter(can_follow, report.next)),
        commands=tuple(line for line in report.commands if line in own_lines),
    )


def _screen_result_findings(findings: Sequence[Finding], plan: Plan) -> tuple[Finding, ...]:
    """Take a finding without guests in its subject to be about all those of the plan. A stored one has no subject."""
    effects = plan.effects
    involved = tuple(sorted(effects.guests | effects.other_guests))
    attributed = []
    for finding in findings:
        subject = Subject(finding.subject.nodes, finding.subject.guests or involved)
        attributed.append(replace(finding, subject=subject))
    return screen_findings(attributed, OwnGuests.of_plan(plan).vmids)


def _is_for_own_guests(command: ParsedCommand | None, plan: Plan) -> bool:
    """Return whether a command shows or changes only the plan's guests. None stands for one that was not parsed."""
    if command is None or command.action not in GUEST_ACTIONS:
        return False
    return bool(command.guests) and command.guests <= OwnGuests.of_plan(plan).vmids


_WITHHELD_STEP = Text("A step that only an operator can read")
_STOPPED = Text("Stopped by {name}")
