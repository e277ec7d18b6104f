"""Rendering of a request's card: status, plan, votes, progress and buttons."""

import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from bot.approvals.labels import with_severity
from bot.approvals.lost_step import describe_guest_lock
from bot.approvals.messages import InteractionType
from bot.approvals.outcomes import describe_outcome, find_worst_finding, has_task_report, with_level
from bot.approvals.repository import QueueEntry
from bot.approvals.request import Progress, Request, State, StepRun, Verdict
from bot.approvals.requirements import describe_approvers, missing_approvals
from bot.approvals.routine import is_routine
from bot.approvals.stop_reply import is_at_restore, is_at_timed_force
from bot.approvals.timers import last_deadline_us
from bot.approvals.waiting import waits_for_requester
from bot.cluster.changes.approved_guests import LIST_KEY
from bot.cluster.ha import live_status
from bot.cluster.operations.maintenance.scripts import FAILED_MIGRATIONS
from bot.cluster.pve.storage.space import ON_NODES
from bot.commands.plans.summary import group_steps
from bot.commands.rollout.status import is_scheduled, label_state
from bot.core.action import Cell, Finding, Severity
from bot.core.i18n import Language, Text, join_texts
from bot.core.identity import MembershipStatus, User
from bot.core.plan import Plan
from bot.core.step_ticket import NODE_STATE_DIR, ticket_id, unit_name
from bot.core.times.parsing import format_timestamp
from bot.core.units import SECOND_US
from bot.services.buttons import ButtonGate
from bot.services.command_replies import TOO_LONG
from bot.services.execution.step_monitor import reports_silence
from bot.services.waits import snapshot_freeze
from bot.services.waits.status import OtherChange, QueueStatus
from bot.services.waits.wording import expiry_rows, queue_rows, start_limit_rows
from bot.slack.views import block_kit
from bot.slack.views.block_kit import Block, Object
from bot.slack.views.break_glass import break_glass_rows
from bot.slack.views.cannot_tell import CANNOT_TELL
from bot.slack.views.modals import CONFIRM, fits_in_modal
from bot.slack.views.notification import shorten
from bot.slack.views.phases import find_phases, render_phase_progress, render_phases
from bot.slack.views.plan import plan_text, render_plan
from bot.slack.views.power_cut import is_power_cut, render_power_cut
from bot.slack.views.pressable import AGAIN_ACTION_ID, PLAN_ACTION_ID, keep_pressable, may_press
from bot.slack.views.progress import OUTPUT_MAX, render_progress, render_progress_without_output
from bot.slack.views.queue import render_advice, render_way_out
from bot.slack.views.request_summary import (
    MINUTE_FORMAT,
    cut_seconds,
    describe_change,
    explanation_rows,
    length,
    render_byline,
    render_diff,
    render_effects,
    render_first_risks,
    render_key_steps,
    render_lasting_risks,
    render_notes,
    render_reference,
    render_risks,
    render_stakes,
    render_steps,
    render_undo,
    render_work,
    request_button,
    summarize_outcome,
    undo_matters,
    with_date_format,
)
from bot.slack.views.result import may_repeat, may_undo, render_next_steps, render_overtaken
from bot.slack.views.rollout_card import activity_rows, render_downtime, render_nodes, render_scope
from bot.slack.views.rollout_report import find_worst_of_rollout
from bot.slack.views.task_progress import describe_task_progress

TARGET_LENGTH = 1_100  # characters, without the buttons; notes are shown only while the card stays below it
PHASED_LENGTH = 1_650  # the card of a plan with phases shows commands only while it stays below this
CROWDED_EXCESS = 400  # this far above the target, optional advice is omitted too
CARD_OUTPUT_MAX, CARD_STEPS_MAX = 400, 2  # the full plan shows more
_BEFORE_RUN = frozenset({State.PENDING, State.APPROVED})
_AFTER_RUN = frozenset({State.SUCCEEDED, State.FAILED, State.ABORTED, State.INDETERMINATE, State.RECONCILED})


def render_header(
    request: Request,
    now_us: int,
    language: Language,
    ahead: QueueEntry | None,
    *,
    children: Sequence[Request],
    rollout_ahead: Request | None,
    queue: QueueStatus | None,
) -> list[Block]:
    """Render the rows above the plan. Without `queue`, the request `ahead` is named only by its ID."""
    queue = queue or QueueStatus(now_us, (OtherChange(ahead),) if ahead else ())
    mark, state = label_state(request, now_us)
    title = TITLE.format(mark=mark, state=state, words=_lead_with_progress(request, now_us))
    rows = explanation_rows(request)
    rows += [(PART_OF, request.parent_id)] if request.parent_id else []
    outcome = None if request.state is State.ACTIVE else summarize_outcome(request)
    rows += [(OUTCOME, with_level(request, outcome))] if outcome else []
    rows += [
        *activity_rows(request, children, now_us),
        *_running_rows(request),
        *_stop_rows(request),
        *_timeout_rows(request, now_us),
    ]
    timing = (*_deadlines(request, now_us, queue), *queue_rows(request, queue), *start_limit_rows(request, queue))
    deadlines = _to_the_minute(block_kit.pairs(timing, language))
    exceptions = block_kit.pairs((*break_glass_rows(request), *_investigation_rows(request)), language)
    details = [*render_byline(request, language), *block_kit.pairs(tuple(rows), language), *deadlines, *exceptions]
    worst = find_worst_of_rollout(request, children) if children else find_worst_finding(request)
    lead = render_overtaken(request, language) + (block_kit.finding(worst, language) if worst else [])
    if worst and children and not request.overtaken_by:
        lead += block_kit.suggestion_button(worst, request.cluster, language)
    for finding in snapshot_freeze.check_run(request, now_us):
        details += block_kit.finding(finding, language)
    details += [*render_advice(request, queue, language), *render_way_out(request, queue, language)]
    if rollout_ahead and not rollout_ahead.stop_by:  # in a row of its own, where its action ID is unique
        stop = _render_button(rollout_ahead, InteractionType.STOP, STOP_ROLLOUT, "danger", language)
        details.append(Block({"type": "actions", "elements": [stop]}, ""))
    is_waiting = request.state in _BEFORE_RUN or (request.state is State.ACTIVE and not children)
    stakes = render_stakes(request.plan, language) if is_waiting else []
    return block_kit.merge_rich_text([*block_kit.title(title, language), *stakes, *lead, *details])


def _lead_with_progress(request: Request, now_us: int) -> Text:
    progress = describe_task_progress(request)
    return join_texts((progress, request.plan.summary), " · ") if progress else describe_change(request, now_us)


def _to_the_minute(blocks: list[Block]) -> list[Block]:
    return with_date_format(blocks, MINUTE_FORMAT)


def summary(request: Request, language: Language, now_us: int | None = None) -> str:
    """Return the escaped notification text: change, state, cluster, requester and deadline."""
    words = shorten(block_kit.escape(describe_change(request, now_us).render(language)), 110)
    mark, state = label_state(request, now_us)
    title = TITLE.format(mark=mark, state=state, words=words).render(language)
    facts = [request.cluster, shorten(block_kit.escape(request.name), 30), request.id]
    if request.state is State.PENDING:
        facts.append(REVIEW_BY.format(moment=cut_seconds(format_timestamp(request.approve_by_us))).render(language))
    if worst := find_worst_finding(request):
        facts.insert(0, shorten(block_kit.escape(with_severity(worst.level, worst.text).render(language)), 160))
    return shorten(block_kit.clean(" · ".join([title, *filter(None, facts)])))


def render_footer(request: Request, language: Language, approvers: Text | None, *, shows_output: bool) -> list[Block]:
    is_alone = request.requirements.needs_only_requester and not request.is_break_glass
    verdicts = {**_VERDICTS, Verdict.APPROVE: _CONFIRMED_BY} if is_alone else _VERDICTS
    rows: list[tuple[Text, Cell]] = [
        (verdicts[vote.verdict], _vote(vote.name, vote.at_us, vote.statement)) for vote in request.votes
    ]
    if waits_for_requester(request):
        rows.append((_CAN_CONFIRM, _ALONE.format(name=request.name)))
    elif request.state in {State.PENDING, State.INDETERMINATE} or request.waits_for_review:
        rows.append(_approvers_row(request, approvers))
    people = _to_the_minute(block_kit.pairs(tuple(rows), language))
    if _is_plain_success(request) or has_task_report(request):
        return [*people, render_reference(request, language)]
    # The output of a failure explains it, so it gets more room.
    output_max = OUTPUT_MAX if request.state in {State.FAILED, State.INDETERMINATE} else CARD_OUTPUT_MAX
    limits = (1, CARD_OUTPUT_MAX) if find_phases(request.plan) else (CARD_STEPS_MAX, output_max)
    if request.is_background:  # its tasks run side by side
        limits = (sum(step.wait for step in request.plan.steps), output_max)
    if shows_output:
        progress = render_progress(request, language, *limits, quoted=describe_outcome(request))
    else:
        progress = render_progress_without_output(request, language, limits[0], _OUTPUT_IN_PLAN)
    return [*people, *block_kit.merge_rich_text(progress), render_reference(request, language)]


def _approvers_row(request: Request, names: Text | None) -> tuple[Text, Cell]:
    """Say in one line which approvals are missing, and who can give them."""
    label, needed = NEEDS, describe_approvers(request.requirements)
    is_begun = request.state is State.PENDING and request.votes_for(Verdict.APPROVE)
    if is_begun and (missing := still_needed(request)):
        label, needed = STILL_NEEDED, missing
    return label, join_texts((needed, names), " — ") if names else needed


def _is_plain_success(request: Request) -> bool:
    """Return whether a change to guests left nothing to warn of. Its steps' output then only repeats the outcome."""
    return request.state is State.SUCCEEDED and request.result is None and request.plan.action == "guest"


def still_needed(request: Request) -> Text | None:
    """Describe the missing approvals, based on the recorded votes."""
    voters = [
        User(v.account, v.person, v.name, MembershipStatus.MEMBER, "en", v.groups)
        for v in request.votes_for(Verdict.APPROVE)
    ]
    empty = missing_approvals(request.requirements, voters, request.person)
    return describe_approvers(request.requirements.with_quotas(empty)) if empty else None


def _deadlines(request: Request, now_us: int, queue: QueueStatus) -> list[tuple[Text, Cell]]:
    if request.state is State.PENDING:
        return [*expiry_rows(request), *_hours(request)]
    if request.state is State.APPROVED and request.execute_by_us and not request.plan.scope:
        waits = (request.not_before_us or 0) > now_us
        begins = [(NOT_BEFORE, format_timestamp(request.not_before_us or 0))] if waits else []
        expires_us = last_deadline_us(request) if queue.ahead else request.execute_by_us
        return [*begins, (EXECUTE_BY, format_timestamp(expires_us)), *_hours(request)]
    return []


def _running_rows(request: Request) -> list[tuple[Text, Cell]]:
    """Describe the running step and its start time."""
    if request.state is not State.RUNNING:
        return []
    begun = (step for step in request.steps if step.progress is Progress.STARTED)
    of = len(request.steps)
    return [
        (
            NOW,
            SINCE.format(
                number=s.number + 1, of=of, node=request.plan.steps[s.number].on, moment=format_timestamp(s.started_us)
            ),
        )
        for s in begun
        if s.started_us
    ]


def _stop_rows(request: Request) -> list[tuple[Text, Cell]]:
    """Say that Stop was pressed, because its button is gone."""
    if request.state is not State.RUNNING or not request.stop_by:
        return []
    if request.is_background or is_at_restore(request):
        return [(_STOPPING, _STOPPING_TASKS.format(name=request.stop_by))]
    if is_at_timed_force(request):
        return [(_STOPPING, _STOPPING_FORCE.format(name=request.stop_by))]
    effect = _STOPPING_WAIT if request.stops_at_once else _STOPPING_STEPS
    return [(_STOPPING, effect.format(name=request.stop_by))]


def _timeout_rows(request: Request, now_us: int) -> list[tuple[Text, Cell]]:
    """Say when the current wait gives up, or that a step that is never killed is overdue."""
    run = request.current_step
    if request.state is not State.RUNNING or run is None or not run.started_us:
        return []
    if request.is_background:
        return [] if request.stop_by else [(_MEANWHILE, _CLUSTER_FREE)]
    step = request.plan.steps[run.number]
    due_us = run.started_us + step.timeout_s * SECOND_US
    if step.wait:
        return [(WAITS_UNTIL, format_timestamp(due_us))]
    return [(OVERDUE_SINCE, format_timestamp(due_us))] if not step.kill_on_timeout and now_us >= due_us else []


def _investigation_rows(request: Request) -> list[tuple[Text, Cell]]:
    """Point to the evidence on the nodes for resolving an unknown outcome."""
    if request.state is not State.INDETERMINATE:
        return []
    begun = [step for step in request.steps if step.progress in {Progress.STARTED, Progress.UNKNOWN}]
    lock = describe_guest_lock(request) or CLUSTER_LOCKED
    return [(LOCKED, lock), *((LOOK_AT, _evidence_location(request, step)) for step in begun)]


def _evidence_location(request: Request, step: StepRun) -> Text:
    id_ = ticket_id(request.id, step.number)
    return EVIDENCE_LOCATION.format(
        node=request.plan.steps[step.number].on, unit=unit_name(id_), folder=NODE_STATE_DIR, id=id_
    )


def _hours(request: Request) -> list[tuple[Text, Cell]]:
    return [(HOURS, hours) for hours in request.requirements.hours]


def _vote(name: str, at_us: int, statement: str) -> str:
    return f"{name} · {format_timestamp(at_us)}" + (f" · {statement}" if statement else "")


TITLE = Text("{mark} {words} — {state}")
OUTCOME = Text("Outcome")
EXECUTE_BY = Text("Expires unless started by")
NOT_BEFORE = Text("Earliest start")
HOURS = Text("Allowed hours")
REVIEW_BY = Text("expires {moment}")
NOW = Text("Now")
SINCE = Text("step {number} of {of} on {node}, since {moment}")
_MEANWHILE = Text("Meanwhile")
_CLUSTER_FREE = Text("other changes can run, except on these guests")
_STOPPING = Text("Stopping")
_STOPPING_TASKS = Text("{name} has asked to stop the task")
_STOPPING_WAIT = Text("{name} has asked to stop waiting")
_STOPPING_FORCE = Text("{name} has asked to cancel the power cut")
_STOPPING_STEPS = Text("{name} has asked to stop after this step")
WAITS_UNTIL = Text("Wait times out")
OVERDUE_SINCE = Text("Overdue since")
PART_OF = Text("Part of rollout")
LOCKED = Text("Locked")
CLUSTER_LOCKED = Text("no other change can run on this cluster until the outcome is confirmed below")
LOOK_AT = Text("Check")
EVIDENCE_LOCATION = Text(
    "on {node}: `systemctl status {unit}`, and {id}.result, .spent, .out and .err in {folder} (see docs/approvals.md)"
)
NEEDS = Text("Approvers")
_CAN_CONFIRM = Text("Can confirm")
_CONFIRMED_BY = Text("Confirmed by")
_ALONE = Text("{name}, without a second person")
STILL_NEEDED = Text("Still needed")
_VERDICTS: Mapping[Verdict, Text] = {
    Verdict.APPROVE: Text("Approved by"),
    Verdict.DID: Text("Confirmed as run by"),
    Verdict.DID_NOT: Text("Confirmed as not run by"),
    Verdict.CANNOT_TELL: Text("Could not tell"),
}


PLAN_BLOCKS_MAX, PLAN_MAX = 30, 5_500  # a whole message holds 50 blocks and about 13,000 characters
_READ_SCRIPTS = {
    live_status.COMMAND: "ha-manager status",
    shlex.join(ON_NODES): "pvesm status",
    shlex.join(FAILED_MIGRATIONS): "pvenode task list",
}


@dataclass(frozen=True)
class RenderedCard:
    """A card's notification text and blocks. `plan_file` holds the full plan if it is long, otherwise ""."""

    text: str
    blocks: list[Object]
    plan_file: str = ""


def render_card(
    request: Request,
    now_us: int,
    language: Language,
    *,
    gate: ButtonGate | None = None,
    ahead: QueueEntry | None = None,
    children: Sequence[Request] = (),
    rollout_ahead: Request | None = None,
    approvers: Text | None = None,
    queue: QueueStatus | None = None,
    shows_output: bool = True,
) -> RenderedCard:
    """Render a card. `queue` has the changes that it waits for or stops, and takes precedence over `ahead`.

    One click approves only a routine plan, or a short one whose steps are all on the card.
    `children` are those of a rollout, and
    `rollout_ahead` is the rollout that `ahead` belongs to.
    `approvers` names the people whose approval is awaited. `shows_output` is false unless every reader may use `logs`.
    Without a `gate`, the buttons are those of a shared card, by the request's own terms.
    """
    gate = gate or ButtonGate(at_us=now_us)
    gate = gate if gate.stored else gate.about(request)
    request = _with_reader_undo(request, gate)
    plan = request.plan
    top = render_header(request, now_us, language, ahead, children=children, rollout_ahead=rollout_ahead, queue=queue)
    top += render_next_steps(request, language)
    top = keep_pressable(top, gate, _list_others(queue, rollout_ahead))
    bottom = render_footer(request, language, approvers, shows_output=shows_output)
    top += [] if fits_in_modal(request) else block_kit.finding(Finding(Severity.BAD, TOO_LONG), language)
    used, has_phases = length([*top, *bottom]), bool(find_phases(plan))
    if plan.scope:
        body = _render_rollout_body(request, children, language, PHASED_LENGTH - used)
    elif request.state in _AFTER_RUN and plan.steps:  # the warnings of an audit export, which has none, remain true
        body = _render_finished_body(request, language)
    elif is_power_cut(plan) and all(step.progress is Progress.TODO for step in request.steps):
        body = render_power_cut(plan, language, with_undo=may_undo(request))
    elif has_phases:
        body = _render_phased_body(request, language, PHASED_LENGTH - used)
    else:
        body = _render_body(request, language, TARGET_LENGTH - used)
    # Depends only on the plan, so the card stays consistent in every state.
    is_short = _fits(render_plan(_without_read_scripts(plan), language))
    shows_steps = is_short and not any(group.is_abridged for group in group_steps(plan))
    is_complete = _fits(body) and (shows_steps or is_routine(plan))
    buttons = render_buttons(
        request,
        language,
        gate,
        is_short=is_complete and not has_phases,
        names_others=bool(queue and (queue.ahead or queue.overruled)),
    )
    if not _fits(body):
        body = [] if request.state in _AFTER_RUN else _render_oversized(plan, language)
    shown = [*top, *body, *bottom]
    return _assemble(summary(request, language, now_us), shown, buttons, "" if is_short else plan_text(plan, language))


def _with_reader_undo(request: Request, gate: ButtonGate) -> Request:
    undo = gate.restate(request.plan.undo, request.cluster)
    if undo is request.plan.undo:
        return request
    return replace(request, plan_text=replace(request.plan, undo=undo).text)


def _list_others(queue: QueueStatus | None, rollout_ahead: Request | None) -> list[Request]:
    """Return the other requests for which the card can have a button."""
    others = [rollout_ahead, *(other.request for other in (queue.ahead if queue else ()))]
    return [other for other in others if other]


def _render_rollout_body(request: Request, children: Sequence[Request], language: Language, room: int) -> list[Block]:
    """Render the scope and risks until the first node starts, and from then on the nodes' progress."""
    plan = request.plan
    if plan.scope and children:
        downtime = render_downtime(plan, language) if request.is_open else []
        nodes = render_nodes(request, plan.scope, children, language)
        return block_kit.merge_rich_text([*nodes, *downtime, *render_lasting_risks(plan, language)])
    downtime, work, effects = (
        render_downtime(plan, language),
        render_work(plan, language, is_abridged=True),
        render_effects(plan, language, with_undo=may_undo(request)),
    )
    room -= length([*downtime, *work, *effects])
    risks = render_first_risks(plan, language, room)
    notes = render_notes(plan, language, (room - length(risks)) // 2) if request.state is State.PENDING else []
    return block_kit.merge_rich_text([*downtime, *risks, *work, *notes, *effects])


def _render_body(request: Request, language: Language, room: int) -> list[Block]:
    """Render the plan's summary. Notes and advice give way to `room`, and notes go once it starts."""
    plan = request.plan
    is_waiting = request.state in _BEFORE_RUN
    risks = render_risks(plan, language)
    effects = render_diff(plan, language, is_abridged=True)
    effects += render_effects(plan, language, with_undo=may_undo(request) and undo_matters(plan))
    # The progress of a run refers to its steps by number.
    steps = render_steps(plan, language) if request.state is State.RUNNING else render_key_steps(plan, language)
    if length([*risks, *effects, *steps]) > room + CROWDED_EXCESS:
        risks = render_risks(plan, language, is_crowded=True)
    notes = render_notes(plan, language, room - length([*risks, *effects, *steps])) if is_waiting else []
    return [*block_kit.merge_rich_text([*risks, *notes]), *block_kit.merge_rich_text(effects), *steps]


def _render_finished_body(request: Request, language: Language) -> list[Block]:
    """Render what was done. The plan's votes and warnings were predictions, so they are left to the full plan."""
    plan, has_phases = request.plan, bool(find_phases(request.plan))
    undo = render_undo(plan, language) if may_undo(request) else []
    record = [
        *render_lasting_risks(plan, language),
        *render_diff(plan, language, is_abridged=True, is_over=True),
        *undo,
    ]
    steps = render_phase_progress(request, language) if has_phases else render_steps(plan, language)
    return [*block_kit.merge_rich_text(record), *steps]


def _render_phased_body(request: Request, language: Language, room: int) -> list[Block]:
    """Render risks, effects and phases. Once the run starts, its progress takes the place of the risks."""
    plan = request.plan
    effects = block_kit.merge_rich_text(render_effects(plan, language, with_undo=may_undo(request)))
    if any(step.progress is not Progress.TODO for step in request.steps):
        return [*render_lasting_risks(plan, language), *effects, *render_phase_progress(request, language)]
    risks = render_risks(plan, language)
    room -= length([*risks, *effects])
    notes = render_notes(plan, language, room // 3)
    phases = render_phases(plan, language, room - length(notes))
    return [*block_kit.merge_rich_text([*risks, *notes]), *effects, *phases]


def _without_read_scripts(plan: Plan) -> Plan:
    """Return the plan for judging its length. Each read-only script counts as the one command that it stands for."""

    def shorten(script: str) -> str:
        for read, command in _READ_SCRIPTS.items():
            script = script.replace(read, command)
        return script

    steps = (replace(step, argv=tuple(map(shorten, step.argv)), guard=shorten(step.guard)) for step in plan.steps)
    return replace(plan, steps=tuple(steps))


def _fits(plan: list[Block]) -> bool:
    return len(plan) <= PLAN_BLOCKS_MAX and sum(part.size for part in plan) <= PLAN_MAX


def _render_oversized(plan: Plan, language: Language) -> list[Block]:
    """Render what Slack has room for, risks first, below a warning that the rest is in the approval form."""
    blocks = block_kit.merge_rich_text(
        [*render_scope(plan, language), *render_risks(plan, language), *render_effects(plan, language)]
    )
    while not _fits(blocks):
        blocks.pop()
    return [*block_kit.finding(Finding(Severity.WARNING, IN_FILE), language), *blocks]


def _assemble(text: str, shown: list[Block], buttons: list[Object], plan_file: str = "") -> RenderedCard:
    blocks = [part.block for part in shown] + ([{"type": "actions", "elements": [*buttons]}] if buttons else [])
    return RenderedCard(text, blocks, plan_file)


def _list_buttons(request: Request) -> list[tuple[str, Text, str]]:
    """Leave out Request again where the report offers the rest.

    A rollout's line has times that have passed and nodes that are done. An interrupted list has guests that are done,
    or that an emergency has taken over.
    """
    is_list = LIST_KEY in request.plan.preconditions and request.plan.subcommand != "backup"
    is_interrupted = is_list and (request.may_have_begun or request.was_stopped)
    can_repeat = may_repeat(request) and not (request.plan.scope or request.parent_id or is_interrupted)
    return [button for button in _BUTTONS_BY_STATE.get(request.state, ()) if can_repeat or button != ASK_AGAIN]


def render_buttons(
    request: Request, language: Language, gate: ButtonGate, *, is_short: bool, names_others: bool = False
) -> list[Object]:
    """Render those of the current state's buttons that the gate allows. `is_short` allows approval without the form."""
    if request.state is State.PENDING:
        is_short = is_short and not (request.plan.scope or request.parent_id)
        buttons = _list_pending_buttons(request, gate, is_short=is_short)
    else:
        buttons = _list_later_buttons(request, names_others=names_others)
    is_waiting = request.state is not State.PENDING and is_scheduled(request, gate.at_us)
    allowed = [button for button in buttons if may_press(button[0], request, gate)]
    return [_render_button(request, *button, language, is_waiting=is_waiting) for button in allowed]


def _list_later_buttons(request: Request, *, names_others: bool) -> list[tuple[str, Text, str]]:
    buttons = _list_buttons(request)
    if request.state is State.ACTIVE:
        buttons = [] if request.stop_by else [(InteractionType.STOP, STOP_ROLLOUT, "danger")]
    if request.state is State.APPROVED and names_others:
        buttons[0] = (InteractionType.STOP, _STOP_THIS, "danger")
    if request.state is State.RUNNING:
        stop = _label_stop(request)
        buttons = [(InteractionType.STOP, stop, "danger")] if stop else []
    if request.waits_for_review:
        buttons.append((InteractionType.REVIEW, REVIEWED, "primary"))
    return [*buttons, (PLAN_ACTION_ID, FULL_PLAN, "")]


def _list_pending_buttons(request: Request, gate: ButtonGate, *, is_short: bool) -> list[tuple[str, Text, str]]:
    """Leave out the buttons that would only repeat another: to its requester, Deny is the same as Cancel."""
    is_alone = waits_for_requester(request)
    is_own = gate.is_for(request.person)
    buttons: list[tuple[str, Text, str]] = [_CANCEL_OWN] if is_alone or is_own else [_DENY, CANCEL]
    if not fits_in_modal(request):
        return buttons

    buttons.insert(0, _choose_vote_button(request, is_short=is_short))
    if is_own or gate.reader is None:  # an approver would remind themselves
        buttons.append((InteractionType.REMIND, _REMIND, ""))
    buttons.append((PLAN_ACTION_ID, FULL_PLAN, ""))
    # If nobody else's approval is needed, break-glass could only skip a wait.
    if request.requirements.hours or request.requirements.cooldown_s or not is_alone:
        buttons.append(("form/break_glass", BREAK_GLASS, "danger"))
    return buttons


def _choose_vote_button(request: Request, *, is_short: bool) -> tuple[str, Text, str]:
    is_alone = waits_for_requester(request)
    if request.plan.confirm or request.plan.statement or not is_short:
        return "form/approve", _REVIEW_AND_CONFIRM if is_alone else REVIEW, "primary"
    return InteractionType.APPROVE, CONFIRM if is_alone else APPROVE, "primary"


def _label_stop(request: Request) -> Text | None:
    """Name what Stop would do to a run now, or return None if it would do nothing."""
    run = request.current_step
    if request.stop_by:
        return None
    if request.stops_at_once:
        has_more = request.is_background or (run is not None and _has_further_change(request, run.number))
        return STOP_NOW if has_more else _STOP_WAITING
    if run is None:
        return None
    return _label_stop_at_command(request, run)


def _label_stop_at_command(request: Request, run: StepRun) -> Text | None:
    if is_at_timed_force(request) and not reports_silence(run.output):
        return _STOP_BEFORE_FORCE
    if is_at_restore(request) and not reports_silence(run.output):
        return STOP_NOW
    if request.is_unstarted or _has_further_change(request, run.number):
        return _STOP_BEFORE_NEXT
    if request.plan.steps[run.number].on_bmc:  # the bot may still be trying to reach it
        return STOP_NOW
    # The last change cannot be interrupted, but the bot can give up on a node that no longer answers.
    is_away = request.plan.absence_s(run.number) or reports_silence(run.output)
    return _STOP_WAITING if is_away else None


def _has_further_change(request: Request, number: int) -> bool:
    """Ignore the steps that only complete a change to one guest, such as the replication after its rollback."""
    plan = request.plan
    is_one_guest = plan.action == "guest" and LIST_KEY not in plan.preconditions
    has_begun = any(not step.wait for step in plan.steps[: number + 1])
    return request.has_change_after(number) and not (is_one_guest and has_begun)


def _render_button(
    request: Request, action_id: str, label: Text, style: str, language: Language, *, is_waiting: bool = False
) -> Object:
    """Render a button. Slack asks for confirmation before it sends a rollout's Stop."""
    button = request_button(request, action_id, label.render(language), style)
    if action_id != InteractionType.STOP or request.plan.scope is None:
        return button
    texts = {
        "title": _CONFIRM_STOP.format(id=request.id),
        "text": _WILL_NOT_START if is_waiting else _STOP_IS_FINAL,
        "confirm": STOP_ROLLOUT,
        "deny": _GO_BACK,
    }
    dialog: Object = {key: block_kit.plain(text.render(language)) for key, text in texts.items()}
    return button | {"confirm": dialog | {"style": "danger"}}


IN_FILE = Text(
    "This card is incomplete: the plan is too long for a Slack message. Read all risks and steps in the "
    "approval form or the full plan.",
    code="request.plan-attached",
)
APPROVE = Text("Approve")
REVIEW = Text("Review and approve")
_REVIEW_AND_CONFIRM = Text("Review and confirm")
_REMIND = Text("Remind")
FULL_PLAN = Text("Full plan")
BREAK_GLASS = Text("Break-glass…")
REVIEWED = Text("Mark as reviewed")
_STOP_THIS = Text("Stop this request")
STOP_NOW = Text("Stop now")
_STOP_WAITING = Text("Stop waiting")
_STOP_BEFORE_NEXT = Text("Stop before the next step")
_STOP_BEFORE_FORCE = Text("Stop before the power cut")
STOP_ROLLOUT = Text("Stop the rollout")
_CONFIRM_STOP = Text("Stop rollout {id}?")
_STOP_IS_FINAL = Text(
    "No other node will start. A node in progress stops before its next step and may stay drained. "
    "The remaining nodes will need a new request and approval."
)
_WILL_NOT_START = Text("The scheduled rollout will not start. Running it later will need a new request and approval.")
_OUTPUT_IN_PLAN = Text("The output is under Full plan, for people who may use logs")
_GO_BACK = Text("Go back")
CANCEL = (InteractionType.CANCEL, Text("Cancel my request"), "")
_CANCEL_OWN = (InteractionType.CANCEL, Text("Cancel"), "")
_DENY = (InteractionType.DENY, Text("Deny"), "danger")
ASK_AGAIN = (AGAIN_ACTION_ID, Text("Request again"), "")
_BUTTONS_BY_STATE: Mapping[State, tuple[tuple[str, Text, str], ...]] = {
    State.APPROVED: (
        (InteractionType.STOP, Text("Stop"), "danger"),
        CANCEL,
    ),
    State.DENIED: (("form/explain", Text("Add a reason…"), ""),),
    State.EXPIRED: (ASK_AGAIN,),
    State.SUPERSEDED: (ASK_AGAIN,),
    State.FAILED: (ASK_AGAIN,),
    State.ABORTED: (ASK_AGAIN,),
    State.INDETERMINATE: (
        (InteractionType.DID, Text("The step ran"), ""),
        (InteractionType.DID_NOT, Text("The step did not run"), ""),
        (InteractionType.CANNOT_TELL, CANNOT_TELL, ""),
    ),
}
