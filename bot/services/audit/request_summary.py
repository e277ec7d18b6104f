"""Answer a reviewer's questions about a request: who asked, who approved what, what ran and how it ended. No I/O."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from bot.approvals.labels import with_severity
from bot.approvals.request import REVIEW_WAIVED, State, Verdict
from bot.commands.plans.formatting import format_diff
from bot.commands.rollout.format import describe_downtime, guest_labels, list_nodes
from bot.core.action import Cell, Finding, Report, Severity
from bot.core.attachments import NavButton
from bot.core.events import EventType
from bot.core.i18n import Language, Text, join_texts, per_language, verbatim
from bot.core.plan import Plan
from bot.ledger.query import Entry
from bot.services.audit import result_rows
from bot.services.audit import timeline as history
from bot.services.audit.listing import CLUSTER, OUTCOME, WHEN, DisplayContext, has_output, zone_name
from bot.services.audit.request_views import base_report, list_findings, plan_buttons, timeline_button
from bot.services.audit.step_outline import outline_plan, outline_run
from bot.services.audit.trail import Trail, step_number
lazy from bot.approvals.routine import is_routine
lazy from bot.cluster.health.headlines import states
lazy from bot.commands.plans.summary import fold_findings

_Row = tuple[Text, Cell]
_MAX_NODE_BUTTONS = 6  # a row has at most ten navigation buttons
_MAX_EVENTS_PER_KIND = 3
_RISK_ICONS = {Severity.BAD: "⛔", Severity.WARNING: "⚠️", Severity.UNKNOWN: "❔"}
# These are expected, or other rows state them. Any other kind is listed, also one that a later release adds.
_ORDINARY_KINDS = frozenset(
    {
        EventType.REQUEST_CREATED,
        EventType.REQUEST_REMINDED,
        EventType.REQUEST_APPROVED,
        EventType.REQUEST_ACTIVATED,
        EventType.RUN_CLAIMED,
        EventType.RUN_STARTED,
        EventType.RUN_FINISHED,
        EventType.BREAKGLASS_OPENED,
        EventType.BREAKGLASS_REVIEWED,
    }
)


@dataclass(frozen=True)
class Relatives:
    """A child's rollout, or a rollout's children in order. `hidden` counts the children that the user may not read."""

    rollout: Trail | None = None
    children: Sequence[Trail] = ()
    hidden: int = 0

    @property
    def events(self) -> list[Entry]:
        trails = [self.rollout] if self.rollout else self.children
        return [entry for trail in trails for entry in trail.events]


def summary_report(trail: Trail, relatives: Relatives, problems: Mapping[int, str], reader: DisplayContext) -> Report:
    """Build the report. `problems` describes the altered events, also those of the `relatives`."""
    references = _reference_rows(trail, reader)
    rows = [
        *_request_rows(trail, reader),
        *(_risk_rows(trail.plan) if trail.plan else ()),
        *_approval_rows(trail, relatives.rollout, reader),
        *_work_rows(trail, relatives),
        (_NOTABLE, _as_block(_list_notable(trail, relatives.children, reader))),
        (OUTCOME, _describe_outcome(trail)),
        *result_rows.request_rows(reversed(trail.events)),
        *references,
    ]
    title = trail.plan.summary if trail.plan else history.OF.format(id=trail.id)
    report = base_report(trail, _with_state(title, trail), problems)
    deviations = [finding for child in relatives.children for finding in child.find_deviations()]
    return replace(
        report,
        level=Severity.BAD if deviations else report.level,
        pairs=tuple(row for row in rows if row[1]),
        small_pairs=(tuple(label for label, _ in references),),
        findings=(*deviations, *report.findings),
        code=format_diff(trail.plan) if trail.plan else (),
        buttons=(timeline_button(trail), *plan_buttons(trail), *_output_buttons(trail), *_family_buttons(relatives)),
    )


def _with_state(title: Text, trail: Trail) -> Text:
    return join_texts((title, trail.state_label), " — ") if trail.state_label else title


def _request_rows(trail: Trail, reader: DisplayContext) -> list[_Row]:
    if trail.created is None:
        return []
    name, reason = reader.name(trail.created), history.quote(trail.created, "reason")
    request = history.BECAUSE.format(told=name, why=reason) if reason else _NO_REASON.format(name=name)
    return [(_REQUESTED_BY, request)]


def _reference_rows(trail: Trail, reader: DisplayContext) -> list[_Row]:
    first = trail.events[0]
    notes = sum(finding.level is Severity.NOTE for finding in list_findings(trail.plan)) if trail.plan else 0
    return [
        (CLUSTER, first.cluster or ""),
        (WHEN.format(zone=zone_name(reader.zone)), _format_minute(first, reader)),
        (history.TICKET, history.quote(first, "ticket") or ""),
        (_NOTES, str(notes or "")),
    ]


def _risk_rows(plan: Plan) -> list[_Row]:
    """List the plan's warnings. No person saw those of a rollout's child, which the bot checked against the scope."""
    accepted = replace(plan, findings=tuple(finding for finding in plan.findings if finding.override))
    others = [finding for finding in plan.findings if not finding.override]
    if plan.scope:
        others = [*describe_downtime(plan.scope, guest_labels(plan)), *others]
    warnings = _list_risks(replace(plan, findings=tuple(others)))
    label = _NODE_WARNINGS if plan.parent else _WARNINGS
    return [
        (_ACCEPTED, _as_block(_list_risks(accepted))),
        (label, _as_block(warnings) or _NONE),
    ]


def _list_risks(plan: Plan) -> list[Text]:
    def format_lines(language: Language) -> str:
        risks = [risk for level in _RISK_ICONS for risk in fold_findings(plan, level, language)]
        return "\n".join(_format_risk(risk, language) for risk in risks)

    return [per_language(format_lines)] if any(finding.level in _RISK_ICONS for finding in plan.findings) else []


def _format_risk(risk: Finding, language: Language) -> str:
    """Leave the evidence below the first line, and the advice, to the full plan."""
    first_line, _, evidence = risk.text.render(language).partition("\n")
    return f"{_RISK_ICONS[risk.level]} {first_line}{' […]' if evidence else ''}"


def _approval_rows(trail: Trail, rollout: Trail | None, reader: DisplayContext) -> list[_Row]:
    if trail.plan and trail.plan.parent:
        votes = [_describe_vote(vote, trail, reader) for vote in rollout.approvals] if rollout else []
        return [(history.PART_OF, trail.plan.parent.parent_id), (_ROLLOUT_APPROVED_BY, _one_per_line(votes))]
    confirmations = [_describe_vote(vote, trail, reader) for vote in trail.approvals if trail.is_confirmation(vote)]
    if trail.is_confirmed_alone:
        remarks = [_AS_ROUTINE] if trail.plan and is_routine(trail.plan) else []
        return [(_CONFIRMED_ALONE, join_texts((*confirmations, *remarks), ", "))]
    votes = [_describe_vote(vote, trail, reader) for vote in trail.approvals if not trail.is_confirmation(vote)]
    if uses := trail.of_kind(EventType.BREAKGLASS_OPENED):
        # Its vote is the last one, because it approves the request at once.
        bypass = _BYPASSED.format(
            vote=votes.pop() if votes else reader.name(uses[0]),
            reason=history.quote(uses[0], "reason") or "",
            review=_describe_review(trail, reader),
        )
        return [(_APPROVED_BY, _one_per_line(votes)), (_BREAK_GLASS, bypass)]
    if trail.created and not trail.of_kind(EventType.REQUEST_APPROVED):
        votes = [*votes, _TOO_FEW] if votes else [_NOBODY]
    return [(_CONFIRMED_BY, _one_per_line(confirmations)), (_APPROVED_BY, _one_per_line(votes))]


def _describe_vote(vote: Entry, trail: Trail, reader: DisplayContext) -> Text:
    """Show the date only if it is not that of the request."""
    date = _format_minute(trail.events[0], reader).partition(" ")[0]
    text = verbatim(f"{reader.name(vote)}, {_format_minute(vote, reader).removeprefix(f'{date} ')}")
    if typed := history.quote(vote, "typed"):
        text = history.TYPING.format(told=text, typed=typed)
    if statement := history.quote(vote, "statement"):
        text = history.SAYING.format(told=text, statement=statement)
    return text


def _describe_review(trail: Trail, reader: DisplayContext) -> Text:
    if reviews := trail.of_kind(EventType.BREAKGLASS_REVIEWED):
        return _REVIEWED_BY.format(name=reader.name(reviews[0]))
    fields = trail.last_transition.detail.get("set") if trail.last_transition else None
    return _NO_REVIEW if isinstance(fields, dict) and fields.get("reviewed_by") == REVIEW_WAIVED else _UNREVIEWED


def _work_rows(trail: Trail, relatives: Relatives) -> list[_Row]:
    if trail.plan and trail.plan.scope:
        nodes = [str(work.node) for work in trail.plan.scope.nodes]
        return [(_NODES, _as_block(_list_children(nodes, relatives)))]
    if steps := outline_run(trail):
        return [(_STEPS, _as_block(steps))]
    return [(_PLANNED, _as_block(outline_plan(trail.plan)))] if trail.plan else []


def _list_children(nodes: Sequence[str], relatives: Relatives) -> list[Text]:
    lines = []
    for child in relatives.children:
        title = child.plan.summary if child.plan else verbatim("?")
        line = join_texts((verbatim("•"), _with_state(title, child)), " ")
        has_button = child in relatives.children[-_MAX_NODE_BUTTONS:]
        lines.append(line if has_button else join_texts((line, verbatim(child.id)), " · "))
        if child.result and child.result.finding:
            lines.append(with_severity(child.result.finding.level, child.result.finding.text))
    if relatives.hidden:
        return [*lines, _HIDDEN_CHILDREN.format(n=relatives.hidden)]
    started = {_node_of(child) for child in relatives.children}
    unstarted = [node for node in nodes if node not in started]
    return [*lines, _UNSTARTED.format(nodes=list_nodes(unstarted))] if unstarted else lines


def _node_of(child: Trail) -> str:
    return child.plan.parent.effects.node if child.plan and child.plan.parent else child.id


def _list_notable(trail: Trail, children: Sequence[Trail], reader: DisplayContext) -> list[Text]:
    lines = _describe_notable(trail, reader)
    for child in children:
        node = verbatim(_node_of(child))
        lines += [join_texts((node, line), " · ") for line in _describe_notable(child, reader)]
    return [join_texts((verbatim("•"), line), " ") for line in lines]


def _describe_notable(trail: Trail, reader: DisplayContext) -> list[Text]:
    """Describe the newest distinct events of each kind, so that many of one kind cannot bury another.

    Refusals are counted for each person, so that everyone who was refused is named.
    """
    groups: dict[tuple[str, ...], dict[str, tuple[int, Text]]] = defaultdict(dict)
    for entry in reversed(trail.events):
        if _is_notable(entry, trail):
            sentence = history.describe_event(entry, trail, reader)
            person = (entry.actor, reader.name(entry)) if entry.kind == EventType.VOTE_REFUSED else ()
            groups[entry.kind, *person].setdefault(sentence.render("en"), (entry.seq, sentence))
    shown: dict[int, Text] = {}
    for sentences in groups.values():
        shown.update([*sentences.values()][:_MAX_EVENTS_PER_KIND])
    omitted = sum(_is_notable(entry, trail) for entry in trail.events) - len(shown)
    return [shown[seq] for seq in sorted(shown)] + ([_MORE_EVENTS.format(n=omitted)] if omitted else [])


def _is_notable(entry: Entry, trail: Trail) -> bool:
    if entry.kind == EventType.VOTE_RECORDED:
        return entry.outcome != Verdict.APPROVE
    if entry.kind == EventType.REQUEST_RECHECKED:
        return entry.outcome != "ok"
    return entry.kind not in _ORDINARY_KINDS and entry is not trail.last_transition


def _describe_outcome(trail: Trail) -> Cell:
    """Return why the request ended, which after a run is what the bot observed, and the worst finding."""
    if trail.last_transition is None or trail.state in {State.APPROVED, State.ACTIVE, State.RUNNING}:
        return ""
    why = history.quote(trail.last_transition, "why")
    lines = [why] if why else []
    finding = trail.result.finding if trail.result else None
    if finding and not states(why or verbatim(""), finding.text):
        lines.append(with_severity(finding.level, finding.text))
    return _one_per_line(lines)


def _output_buttons(trail: Trail) -> Iterator[NavButton]:
    """Offer the output of the first failed start, or else of the last failed step. The ledger's reason quotes neither."""
    failures = [entry for entry, _ in trail.steps if not trail.has_succeeded(entry) and has_output(entry)]
    if failures:
        cause = next((entry for entry in failures if entry.seq in trail.failed_starts), failures[-1])
        yield NavButton(_STEP_OUTPUT.format(step=step_number(cause)), f"audit show {cause.seq}")


def _family_buttons(relatives: Relatives) -> Iterator[NavButton]:
    if relatives.rollout:
        yield NavButton(_ROLLOUT, f"audit request {relatives.rollout.id}")
    for child in relatives.children[-_MAX_NODE_BUTTONS:]:  # a rollout ends with the node that failed
        yield NavButton(verbatim(_node_of(child)), f"audit request {child.id}")


def _format_minute(entry: Entry, reader: DisplayContext) -> str:
    return reader.time(entry.at_us).rsplit(":", 1)[0]


def _one_per_line(lines: Sequence[Text]) -> Cell:
    return join_texts(lines, "\n") if lines else ""


def _as_block(lines: Sequence[Text]) -> Cell:
    """Start the lines below their label."""
    return _one_per_line([verbatim(""), *lines]) if lines else ""


_REQUESTED_BY = Text("Requested by")
_NO_REASON = Text("{name}, without a reason")
_ACCEPTED = Text("Risks accepted")
_WARNINGS = Text("Warnings shown")
_NODE_WARNINGS = Text("Warnings for this node")
_NONE = Text("no warning")
_NOTES = Text("Notes in the full plan")
_APPROVED_BY = Text("Approved by")
_ROLLOUT_APPROVED_BY = Text("Rollout approved by")
_CONFIRMED_BY = Text("Confirmed by")
_CONFIRMED_ALONE = Text("Confirmed alone by")
_AS_ROUTINE = Text("as a routine change")
_NOBODY = Text("nobody")
_TOO_FEW = Text("(not enough approvals)")
_BREAK_GLASS = Text("Break-glass")
_BYPASSED = Text("⚠️ {vote}\nApproval was bypassed: “{reason}” ({review})")
_REVIEWED_BY = Text("reviewed by {name}")
_UNREVIEWED = Text("awaiting review")
_NO_REVIEW = Text("nothing ran, so it needs no review")
_STEPS = Text("What ran")
_PLANNED = Text("Planned, but not started")
_NODES = Text("Nodes")
_HIDDEN_CHILDREN = Text("{n} {n:run is|runs are} hidden by [audit.reading] in the config")
_UNSTARTED = Text("Not started: {nodes}")
_NOTABLE = Text("Also recorded")
_MORE_EVENTS = Text("{n} similar {n:event|events} in the timeline")
_STEP_OUTPUT = Text("Output of step {step}")
_ROLLOUT = Text("Rollout")
