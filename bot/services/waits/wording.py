"""Describe a request's place in the queue, in the same words on its card, in its form and in the shell."""

from collections.abc import Callable, Sequence

from bot.approvals.labels import STATE_LABELS
from bot.approvals.queue import MAX_ORDINARY_RUNS
from bot.approvals.request import Progress, Request, State
from bot.approvals.timers import first_start_us
from bot.commands.earlier_changes import warn_of_superseding
from bot.config.schema import DEFAULT_REQUIREMENTS
from bot.core.action import Cell, Finding, Severity
from bot.core.claims import ClaimType
from bot.core.i18n import Text, join_texts
from bot.core.times.parsing import format_timestamp
from bot.core.times.spans import format_exact, format_rough
from bot.core.times.windows import next_closing_us, windows_open_at
from bot.core.units import MINUTE_S, MINUTE_US, SECOND_US
from bot.services.waits.failed_attempts import is_wait
from bot.services.waits.status import MAX_NAMED, OtherChange, QueueStatus
from bot.services.waits.way_out import describe_way_out


def queue_rows(request: Request, status: QueueStatus) -> list[tuple[Text, Cell]]:
    """Name what the request waits for, and all the changes that it will stop."""
    label = _WOULD_WAIT if request.state is State.PENDING else _QUEUED_BEHIND
    blockers = status.blockers
    rows: list[tuple[Text, Cell]] = []
    if status.is_at_limit:
        rows.append((label, _AT_LIMIT.format(n=MAX_ORDINARY_RUNS, change=_describe(blockers[0], status.at_us))))
    elif blockers:
        rows.append((label, _describe_blocker(blockers[0], status.at_us)))
        rows += [(_ALSO, _describe_blocker(other, status.at_us)) for other in blockers[1:MAX_NAMED]]
        if len(blockers) > MAX_NAMED:
            rows.append((_ALSO, _MORE.format(n=len(blockers) - MAX_NAMED)))
    rows += _passed_rows(request, status, name_change)
    if delay := _describe_delay(request, status):
        rows.append((_NOT_STARTED, delay))
    return rows + [(_OVERRULES, _describe_overruled(request, other, status)) for other in status.overruled]


def _describe_delay(request: Request, status: QueueStatus) -> Text | None:
    """Say what holds up an approved request, apart from other changes and its cooldown."""
    if request.state is not State.APPROVED or request.is_rollout or not status.at_us:
        return None
    if status.suspension:
        return status.suspension
    start_us = first_start_us(request)
    if start_us > max(status.at_us, request.not_before_us or 0):
        return _HOURS_BEGIN.format(moment=format_timestamp(start_us))
    if status.last_failure and is_wait(status.last_failure):
        return status.last_failure
    if status.last_failure:
        return _RETRYING.format(error=status.last_failure)
    is_overdue = status.at_us >= start_us + MINUTE_US
    return _AWAITS_WORKER if is_overdue and not status.ahead else None


def start_limit_rows(request: Request, status: QueueStatus) -> list[tuple[Text, Cell]]:
    """State the longest wait if a change is ahead, or a limit that the policy has set. The full plan has the default."""
    max_wait_s = request.requirements.max_wait_s
    if request.state is not State.PENDING or request.is_rollout:
        return []
    has_to_wait = _has_to_wait(request, status)
    if not max_wait_s:  # behind another change, `queue_findings` warns of the limit
        is_shortened = request.requirements.execute_within_s != DEFAULT_REQUIREMENTS.execute_within_s
        return [(_STARTS_WITHIN, describe_start_limit(request))] if is_shortened and not has_to_wait else []
    closing_us = _find_closing_us(request, status.at_us)
    if not (has_to_wait or closing_us):
        return []
    limit = format_exact(max_wait_s) if has_to_wait else describe_start_limit(request)
    if closing_us:
        until = _UNTIL_HOURS_END.format(moment=format_timestamp(closing_us))
        limit = until if has_to_wait else _ONLY_UNTIL.format(limit=limit, until=until)
    return [(_LONGEST_WAIT, _THEN_EXPIRES.format(limit=limit)) if has_to_wait else (_STARTS_WITHIN, limit)]


def expiry_rows(request: Request) -> list[tuple[Text, Cell]]:
    """State when a pending request expires, if that is sooner than usual."""
    usual_us = request.created_us + DEFAULT_REQUIREMENTS.approve_within_s * SECOND_US
    if request.state is not State.PENDING or request.approve_by_us == usual_us:
        return []
    return [(EXPIRES, format_timestamp(request.approve_by_us))]


def _find_closing_us(request: Request, at_us: int) -> int | None:
    """Return when the allowed hours end, if that would cut the wait short after the earliest possible approval."""
    requirements = request.requirements
    approved_us = windows_open_at(requirements.hours, max(at_us, request.created_us), request.approve_by_us)
    not_before_us = approved_us + requirements.cooldown_s * SECOND_US
    bound_us = not_before_us + requirements.max_wait_s * SECOND_US
    closing_us = next_closing_us(requirements.hours, not_before_us, bound_us)
    return closing_us if closing_us < bound_us else None


def describe_start_limit(request: Request) -> Text:
    requirements = request.requirements
    usual = format_exact(requirements.execute_within_s)
    if not requirements.max_wait_s or request.parent_id:
        return usual
    return _BOTH_LIMITS.format(usual=usual, longest=format_exact(requirements.max_wait_s))


def queue_findings(request: Request, status: QueueStatus) -> list[Finding]:
    """Warn of a deadline that may not cover the wait, and show an urgent request its way out."""
    findings = describe_way_out(request, status)
    findings += warn_of_superseding(request.plan, (other.request for other in status.blockers if other.request))
    if _has_to_wait(request, status) and not request.requirements.max_wait_s and not request.parent_id:
        findings.append(Finding(Severity.WARNING, _MAY_EXPIRE.format(limit=describe_start_limit(request))))
    return findings


def queue_lines(request: Request, status: QueueStatus) -> list[Text]:
    """Describe the wait as plain lines, of which there are none if nothing conflicts."""
    rows = queue_rows(request, status)
    if status.ahead:
        rows += start_limit_rows(request, status)
    lines = [_LINE.format(label=label, value=value) for label, value in rows]
    for finding in queue_findings(request, status):
        lines += filter(None, (finding.text, finding.fix))
    return lines


def name_change(other: OtherChange) -> Text:
    request = other.request
    if request is None:
        return _UNNAMED.format(id=other.entry.id)
    text = _NAMED_CHILD if other.rollout else _NAMED
    return text.format(words=request.plan.summary, name=request.name, id=request.id, rollout=request.parent_id)


def _is_forced(request: Request) -> bool:
    return request.plan.claims is not None and request.plan.claims.type is ClaimType.FORCE


def _has_to_wait(request: Request, status: QueueStatus) -> bool:
    """Leave out a forced stop's takeover, which takes seconds."""
    return bool(status.blockers if _is_forced(request) else status.ahead)


def _describe_blocker(other: OtherChange, at_us: int) -> Text:
    if other.is_corrupt:
        return _CORRUPT.format(id=other.entry.id)
    change = _describe(other, at_us)
    return _RESOLVE.format(change=change, id=other.entry.id) if other.entry.state is State.INDETERMINATE else change


def _describe(other: OtherChange, at_us: int) -> Text:
    request = other.request
    state = STATE_LABELS[other.entry.state]
    if request is None:
        return join_texts((name_change(other), state), ", ")
    started_us = request.steps[0].started_us if request.steps else None
    since_us = started_us or request.approved_us or request.created_us
    age = _format_age((at_us - since_us) // SECOND_US)
    if other.entry.state is State.INDETERMINATE:
        return _UNKNOWN.format(words=request.plan.summary, name=request.name, age=age, id=request.id, state=state)
    # Slack's rate limit can delay the update of an age, but the time stays true.
    return _SINCE.format(change=name_change(other), state=state, age=age, moment=format_timestamp(since_us))


def _describe_overruled(request: Request, other: OtherChange, status: QueueStatus) -> Text:
    parts = [_describe(other, status.at_us)]
    if other in status.ahead and not _is_forced(request):
        parts.append(_STEP_ENDS_FIRST)
    if guests := _remaining_guests(request, other):
        parts.append(_SKIPPED.format(n=len(guests), guests=", ".join(guests)))
    return join_texts(parts, ". ")


def _remaining_guests(request: Request, other: OtherChange) -> Sequence[str]:
    """Return the guests of a list that its run has not reached, other than those that are forced instead."""
    listed = other.request.plan.claims if other.request else None
    if other.request is None or listed is None:
        return ()
    unsent = {run.number for run in other.request.steps if run.progress is Progress.TODO}
    excluded = {step.guest for step in listed.steps if step.number not in unsent}
    if request.plan.claims and _is_forced(request):
        excluded |= request.plan.claims.guests
    return [*dict.fromkeys(step.guest for step in listed.steps if step.guest not in excluded)]


def _format_age(age_s: int) -> Text:
    if age_s < MINUTE_S:
        return _UNDER_A_MINUTE
    return format_rough(age_s)


def _passed_rows(request: Request, status: QueueStatus, name: Callable[[OtherChange], Text]) -> list[tuple[Text, Cell]]:
    """List every earlier change that an emergency passes. Beyond the first few, their IDs have to do."""
    is_forecast = request.state in {State.PENDING, State.APPROVED}
    label = _WILL_PASS if is_forecast else _PASSED
    rows: list[tuple[Text, Cell]] = []
    for other in status.passed[:MAX_NAMED]:
        is_dropped = is_forecast and other.entry.may_undo(request.plan)
        rows.append((label, _TO_BE_SUPERSEDED.format(change=name(other)) if is_dropped else name(other)))
    if rest := [other.entry.id for other in status.passed[MAX_NAMED:]]:
        rows.append((label, _OTHERS.format(n=len(rest), ids=", ".join(rest[:_MAX_IDS]))))
    return rows


EXPIRES = Text("Expires")
_WOULD_WAIT = Text("Will wait behind")
_QUEUED_BEHIND = Text("Queued behind")
_ALSO = Text("And behind")
_OVERRULES = Text("Will stop")
_LONGEST_WAIT = Text("Longest wait")
_STARTS_WITHIN = Text("Start limit")
_NOT_STARTED = Text("Not started yet")
_HOURS_BEGIN = Text("The allowed hours begin at {moment}")
_RETRYING = Text("The bot keeps trying until the request expires. Its last attempt failed: {error}")
_AWAITS_WORKER = Text("Nothing is ahead. The request waits for a free worker, or for the checks before its run")
_UNTIL_HOURS_END = Text("until the allowed hours end at {moment}")
_ONLY_UNTIL = Text("{limit}, but only {until}")
_LINE = Text("{label}: {value}")
_UNNAMED = Text("request {id}")
_NAMED = Text("“{words}” by {name} ({id})")
_NAMED_CHILD = Text("“{words}” by {name}, in rollout {rollout}")
_SINCE = Text("{change}, {state} for {age}, since {moment}")
_UNKNOWN = Text("“{words}” by {name}, started {age} ago: request {id}, {state}")
_RESOLVE = Text("{change}. Resolve it first: {suggestion}").suggest("requests {id}")
_CORRUPT = Text("request {id}, which cannot be read. Ask the bot's administrator to run `pve-cluster-bot check`")
_AT_LIMIT = Text("{n} changes, the most that run at once, until one ends. The oldest: {change}")
_MORE = Text("{n} more {n:request|requests}")
_STEP_ENDS_FIRST = Text("Its current step has to end first")
_SKIPPED = Text("It will skip {n:guest|guests} {guests}")
_THEN_EXPIRES = Text("{limit}, then the request expires")
_BOTH_LIMITS = Text("{usual}, or {longest} in a queue")
_MAY_EXPIRE = Text(
    "This request may expire first: the policy gives it {limit} to start once approved", code="request.may-expire"
)
_UNDER_A_MINUTE = Text("under a minute")


_MAX_IDS = 20
_WILL_PASS = Text("Will go ahead of")
_PASSED = Text("Went ahead of")
_TO_BE_SUPERSEDED = Text("{change}, which will be superseded because it could start the guest again")
_OTHERS = Text("{n} more earlier {n:request|requests}: {ids}")
