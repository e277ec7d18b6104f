"""Render a request's timeline: one sentence per event. No I/O."""

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from bot.approvals.labels import with_severity
from bot.approvals.repository import BOT
from bot.approvals.request import Verdict
from bot.core.action import Cell, Report
from bot.core.events import EventType, read_text_detail
from bot.core.i18n import Text, join_texts, per_language, verbatim
from bot.core.names import truncate
from bot.core.times.spans import format_elapsed
from bot.ledger.query import Entry
from bot.services.audit.event_paragraphs import name_interaction
from bot.services.audit.listing import CLUSTER, MAX_DETAIL_LENGTH, DisplayContext, has_output, zone_name
from bot.services.audit.request_views import base_report, list_work, plan_buttons, summary_button
from bot.services.audit.steps import RecordedPlan, read_plan, read_step
from bot.services.audit.trail import Trail

MAX_TEXT_LENGTH = 600  # per quotation; the event has the full text
_PACKED_FILE = re.compile(r"^((?:/\S+ )?corosync replace) z[\w-]+")  # unreadable; the diff shows what it changes


def history_report(
    request: str,
    events: Sequence[Entry],
    problems: Mapping[int, str],
    reader: DisplayContext,
    *,
    is_cut_short: bool,
) -> Report:
    """Build the report from a request's ordered, non-empty events. `problems` describes the altered ones."""
    trail = Trail(request, events, is_cut_short)
    plan = trail.plan
    headline = HEADLINE.format(id=request, words=plan.summary) if plan else OF.format(id=request)
    return replace(
        base_report(trail, headline, problems),
        pairs=(*_summary_fields(trail, reader), *_timeline(trail, reader)),
        code=list_work(plan) if plan else (),
        next=(EACH.format(id=request), *_output_hints(events)),
        buttons=(summary_button(trail), *plan_buttons(trail)),
    )


def _output_hints(history: Sequence[Entry]) -> list[Text]:
    """Return a hint on how to read the steps' output, if there is any."""
    seqs = [str(entry.seq) for entry in history if has_output(entry)]
    return [SEE_OUTPUT.format(seqs=truncate(", ".join(seqs), MAX_DETAIL_LENGTH))] if seqs else []


def _summary_fields(trail: Trail, reader: DisplayContext) -> list[tuple[Text, Cell]]:
    history = trail.events
    plan = trail.plan
    first, last = history[0], history[-1]
    people = dict.fromkeys(reader.name(entry) for entry in history if entry.actor != BOT)
    ticket = first.detail.get("ticket")
    pairs: list[tuple[Text, Cell]] = [(CLUSTER, first.cluster)] if first.cluster else []
    pairs += [(PARTICIPANTS, ", ".join(people))] if people else []
    pairs += [(COMMAND, _PACKED_FILE.sub(r"\1 …", plan.line))] if plan else []
    pairs += [(PART_OF, plan.parent.parent_id)] if plan and plan.parent else []
    pairs += [(TICKET, str(ticket))] if ticket else []
    span = BEGAN_ENDED.format(
        begun=reader.time(first.at_us), took=format_elapsed(last.at_us - first.at_us), zone=zone_name(reader.zone)
    )
    pairs += [(BEGUN, span)]
    if trail.state_label is None:
        return pairs
    lines = [trail.state_label]
    if trail.result and trail.result.finding:
        lines.append(with_severity(trail.result.finding.level, trail.result.finding.text))
    return [*pairs, (OUTCOME, join_texts(lines, "\n"))]


def _timeline(trail: Trail, reader: DisplayContext) -> list[tuple[Text, Cell]]:
    """Return a line per event, showing the date only when it changes."""
    lines: list[tuple[Text, Cell]] = []
    day = ""
    for entry in trail.events:
        date, _, time = reader.time(entry.at_us).partition(" ")
        moment = verbatim(time if date == day and time else f"{date} {time}".strip())
        lines.append((moment, describe_event(entry, trail, reader)))
        day = date
    return lines


def describe_event(entry: Entry, trail: Trail, reader: DisplayContext) -> Text:
    """Describe one of a request's events in one sentence, with its actor and any stated reason."""
    if entry.kind == EventType.RUN_STARTED:
        return _started(entry, trail.recorded_plan)
    if entry.kind == EventType.REQUEST_APPROVED and trail.is_confirmed_alone:
        return _CONFIRMED_ALONE
    if entry.kind == EventType.VOTE_RECORDED:
        text = _voted(entry, trail)
    elif describe := SENTENCES.get(entry.kind):
        text = describe(entry)
    else:
        text = OTHER.format(kind=entry.kind, outcome=entry.outcome or "")
    who = THE_BOT if entry.actor == BOT else verbatim(reader.name(entry))
    return _with_actor(text, who)


def _with_actor(text: Text, who: Text) -> Text:
    """Fill in `{who}`, including in nested texts."""
    values = {
        name: _with_actor(value, who) if isinstance(value, Text) else value for name, value in text.values.items()
    }
    return replace(text, values={**values, "who": who})


def _created(entry: Entry) -> Text:
    if parent := _detail_text(entry, "parent_id"):
        recorded = read_plan(entry.detail)
        link = recorded.plan.parent if recorded else None
        position = link.position if link else _detail_number(entry, "position")
        return PLANNED.format(number=position + 1, id=parent)
    return _with_reason(CREATED, entry, "reason")


def _waited(entry: Entry) -> Text:
    if behind := _detail_text(entry, "behind"):
        return _EXTENDED.format(behind=behind)
    if reason := quote(entry, "error") or quote(entry, "why"):
        return BECAUSE.format(told=WAITED, why=reason)
    fields = entry.detail.get("set")
    why = fields.get("why") if isinstance(fields, dict) else None
    return BECAUSE.format(told=WAITED, why=truncate(str(why), MAX_TEXT_LENGTH)) if why else CONTINUED


def _voted(entry: Entry, trail: Trail) -> Text:
    is_confirmation = entry.outcome == Verdict.APPROVE and trail.is_confirmation(entry)
    template = _CONFIRMED if is_confirmation else VOTED.get(entry.outcome or "", VOTED_OTHERWISE)
    text = template.format(via=_via(entry))
    typed, statement = _detail_text(entry, "typed"), _detail_text(entry, "statement")
    text = TYPING.format(told=text, typed=typed) if typed else text
    return SAYING.format(told=text, statement=statement) if statement else text


def _not_counted(entry: Entry) -> Text:
    interaction = name_interaction(entry)
    return NOT_COUNTED.format(deed=interaction, via=_via(entry), why=quote(entry, "why") or "")


def _started(entry: Entry, plan: RecordedPlan | None) -> Text:
    step = read_step(entry.detail, plan)
    argv = entry.detail.get("argv")
    words = [*map(str, argv)] if isinstance(argv, list) else []
    is_for_bmc = len(words) > 2 and words[0] == "bmc" and "://" in words[2]  # see `BmcCommand.argv`
    return (_STARTED_ON_BMC if is_for_bmc else STARTED).format(
        step=_detail_number(entry, "step") + 1,
        node=_detail_text(entry, "node"),
        command=step.as_lines() if step else "",
    )


def _finished(entry: Entry) -> Text:
    step, node = _detail_number(entry, "step") + 1, _detail_text(entry, "node")
    text = ENDED.get(entry.outcome or "", ENDED_OTHERWISE).format(step=step, node=node, outcome=entry.outcome or "")
    if entry.detail.get("exit") is None:
        return text
    took = format_elapsed(_detail_number(entry, "took_us"))
    return WITH_EXIT.format(told=text, exit=entry.detail["exit"], took=took)


def _claimed(entry: Entry) -> Text:
    if entry.detail.get("why"):  # only the claim that resumes a run with an unknown outcome has a reason
        return _with_reason(_RESUMED, entry, "why")
    passed = entry.detail.get("passed")
    if isinstance(passed, list):
        return _CLAIMED_AHEAD.format(ids=truncate(", ".join(map(str, passed)), MAX_TEXT_LENGTH))
    return _CLAIMED


def _template(text: Text, key: str = "why") -> Callable[[Entry], Text]:
    return lambda entry: _with_reason(text, entry, key)


def _with_reason(text: Text, entry: Entry, key: str) -> Text:
    why = quote(entry, key)
    return BECAUSE.format(told=text, why=why) if why else text


def quote(entry: Entry, key: str) -> Text | None:
    """Return a recorded text on one line, so that it cannot pass for another row."""
    text = read_text_detail(entry.detail, key)
    return per_language(lambda language: _one_line(text.render(language))) if text else None


def _detail_text(entry: Entry, key: str) -> str:
    return _one_line(str(entry.detail.get(key) or ""))


def _one_line(words: str) -> str:
    return truncate(" ".join(words.split()), MAX_TEXT_LENGTH)


def _detail_number(entry: Entry, key: str) -> int:
    value = entry.detail.get(key)
    return value if isinstance(value, int) else 0


def _via(entry: Entry) -> Text:
    return VIAS.get(str(entry.detail.get("via")), verbatim(""))


THE_BOT = Text("The bot")
OTHER = Text("{who}: {kind} ({outcome})")
BECAUSE = Text("{told}: “{why}”")
CREATED = Text("{who} created the request")
PLANNED = Text("The bot planned this run as node {number} of rollout {id}, which {who} requested")
_EXTENDED = Text("The deadline was extended during the wait behind request {behind}")
_CLAIMED = Text("{who} rechecked the plan and started the run")
_CLAIMED_AHEAD = Text("{who} rechecked the plan and started the run, ahead of {ids}")
_RESUMED = Text("{who} resumed the run")
WAITED = Text("The rollout had to wait")
CONTINUED = Text("The rollout continued")
VOTED: Mapping[str, Text] = {
    "approve": Text("{who} approved it{via}"),
    "did": Text("{who} confirmed{via} that the step ran"),
    "did_not": Text("{who} confirmed{via} that the step did not run"),
    "unsure": Text("{who} answered{via} that they cannot tell whether the step ran"),
}
_CONFIRMED = Text("{who} confirmed it{via}")
_CONFIRMED_ALONE = Text("The request was confirmed alone")
VOTED_OTHERWISE = Text("{who} voted{via}")
TYPING = Text("{told}, typing “{typed}”")
SAYING = Text("{told}, and stated: “{statement}”")
NOT_COUNTED = Text("{who} tried to {deed}{via} and was refused: “{why}”")
STARTED = Text("Step {step} was sent to {node}: {command}")
_STARTED_ON_BMC = Text("Step {step} was sent to the BMC of {node}: {command}")
ENDED: Mapping[str, Text] = {
    "done": Text("Step {step} succeeded"),
    "failed": Text("Step {step} failed"),
    "refused": Text("Step {step} did not run on {node}: a precondition failed"),
    "never": Text("Step {step} never ran on {node} and can no longer start"),
    "unknown": Text("The outcome of step {step} on {node} is unknown"),
}
ENDED_OTHERWISE = Text("Step {step} ended on {node}: {outcome}")
WITH_EXIT = Text("{told} (exit {exit}, after {took})")
VIAS: Mapping[str, Text] = {
    "button": Text(" on the card"),
    "modal": Text(" in the form"),
    "slash": Text(" with a command"),
    "cli": Text(" from the CLI"),
}
SENTENCES: Mapping[str, Callable[[Entry], Text]] = {
    EventType.REQUEST_CREATED: _created,
    EventType.VOTE_REFUSED: _not_counted,
    EventType.RUN_FINISHED: _finished,
    EventType.REQUEST_APPROVED: _template(Text("The request was approved")),
    EventType.REQUEST_ACTIVATED: _template(Text("The rollout became active")),
    EventType.REQUEST_RECHECKED: _template(Text("{who} checked the rollout before its start"), "seen"),
    EventType.REQUEST_WAITING: _waited,
    EventType.REQUEST_DENIED: _template(Text("{who} denied the request")),
    EventType.REQUEST_EXPLAINED: _template(Text("{who} added a reason"), "reason"),
    EventType.REQUEST_CANCELLED: _template(Text("{who} cancelled the request")),
    EventType.REQUEST_EXPIRED: _template(Text("The request expired")),
    EventType.REQUEST_SUPERSEDED: _template(Text("The request was superseded")),
    EventType.REQUEST_REMINDED: _template(Text("{who} reminded the approvers")),
    EventType.REQUEST_ESCALATED: _template(Text("{who} escalated the request")),
    EventType.RUN_CLAIMED: _claimed,
    EventType.RUN_STOPPING: _template(Text("{who} asked to stop the run"), "reason"),
    EventType.RUN_SUCCEEDED: _template(Text("The run succeeded")),
    EventType.RUN_FAILED: _template(Text("The run failed")),
    EventType.RUN_ABORTED: _template(Text("The run was aborted")),
    EventType.RUN_INDETERMINATE: _template(Text("The outcome of the run was unknown")),
    EventType.RUN_RECONCILED: _template(Text("The request was resolved manually")),
    EventType.RUN_UNDONE: _template(Text("{who} found a problem in a follow-up check"), "seen"),
    EventType.RUN_CLEARED: _template(Text("{who} found that the problem has ended")),
    EventType.RUN_REMINDED: _template(
        Text("{who} sent a reminder that the change is still active"),
        "seen",
    ),
    EventType.RUN_OVER: _template(
        Text("{who} found that the change is no longer active"),
        "seen",
    ),
    EventType.OUTPUT_ERASED: _template(Text("{who} erased the step output")),
    EventType.BREAKGLASS_OPENED: _template(
        Text("{who} used break-glass to bypass approval"),
        "reason",
    ),
    EventType.BREAKGLASS_REVIEWED: _template(Text("{who} reviewed the use of break-glass"), "reason"),
}


HEADLINE = Text("History of request {id}: {words}")
OF = Text("History of request {id}")
PARTICIPANTS = Text("Participants")
COMMAND = Text("Command")
PART_OF = Text("Part of rollout")
TICKET = Text("Ticket")
BEGUN = Text("Started")
BEGAN_ENDED = Text("{begun} ({zone}), took {took}")
OUTCOME = Text("Outcome")
SEE_OUTPUT = Text("Step output: /pve-cluster audit show NUMBER, with one of these numbers: {seqs}")
EACH = Text("All events: {suggestion}").suggest("audit request:{id}")
