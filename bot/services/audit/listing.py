"""Render a page of ledger events, or a single event. No I/O."""

import json
import shlex
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import tzinfo

from bot.approvals.step_output import tail
from bot.commands.plans.formatting import format_diff
from bot.commands.policy import describe_closed
from bot.core.action import Cell, CodeBlock, Finding, Json, Report, Severity, Table
from bot.core.attachments import NavButton
from bot.core.events import EventType, read_text_detail
from bot.core.i18n import Language, Text, join_texts, per_language, verbatim
from bot.core.names import ClusterName, truncate
from bot.core.result_facts import FACTS_KEY
from bot.core.times.parsing import local_time
from bot.ledger.holders import Holders, name_at, recorded_name
from bot.ledger.labels import EVENT_DESCRIPTIONS
from bot.ledger.outside import OUTSIDE_KINDS
from bot.ledger.query import AuditQuery, Entry, Page
from bot.services.audit import result_rows
from bot.services.audit.event_paragraphs import (
    describe_attempt,
    describe_click,
    describe_origin,
    list_distinct,
    open_button,
    title_run,
)
from bot.services.audit.step_outline import outline_plan
from bot.services.audit.steps import RecordedPlan, read_plan, read_step

MAX_COUNT = 1000
MAX_DETAIL_LENGTH = 120
MAX_OUTPUT_LENGTH = 2_000
_MAX_STEP_LENGTH = 200  # a title and a command, or a change and its Proxmox account


@dataclass(frozen=True)
class DisplayContext:
    """The viewer's time zone (None for the system's), who held the accounts when, and plans by request ID."""

    zone: tzinfo | None
    holders: Holders
    plans: Mapping[str, RecordedPlan] = field(default_factory=dict, kw_only=True)

    def time(self, at_us: int) -> str:
        try:
            return local_time(at_us, self.zone).strftime("%Y-%m-%d %H:%M:%S")
        except ValueError, ArithmeticError, OSError, TypeError:  # corrupt timestamp
            return str(at_us)

    def name(self, entry: Entry) -> str:
        """Return the person behind an event at its time, or else its account."""
        name = recorded_name(entry.actor, entry.detail) or name_at(self.holders, entry.actor, entry.at_us)
        return name or entry.actor

    def details(self, entry: Entry) -> Text:
        """Summarize an event for a row of a list."""
        plan = self.plans.get(entry.request_id or "")
        is_long = "argv" in entry.detail or entry.kind in OUTSIDE_KINDS
        longest = _MAX_STEP_LENGTH if is_long else MAX_DETAIL_LENGTH
        return per_language(
            lambda language: " ".join(summarize_detail(entry, longest, plan=plan, language=language).split())
        )


def page_report(
    page: Page, count: int | None, again: str, reader: DisplayContext, *, runs: Sequence[Sequence[Entry]]
) -> Report:
    """Build the report for one page.

    `count` is the number of matches (above `MAX_COUNT` if capped), or None on later pages.
    `again` is the command line that the navigation buttons repeat.
    With `runs`, each becomes a paragraph with a button, instead of a table row.
    """
    shown = str(count) if count is not None and count <= MAX_COUNT else f"{MAX_COUNT}+"
    shown += "+" if page.looked_back_us is not None else ""
    headline = EVENTS.format(count=shown) if count is not None else OLDER_ONES.format(span=_span(page, reader))
    columns = (SEQ, WHEN.format(zone=zone_name(reader.zone)), WHO, WHAT, CLUSTER, REQUEST, OUTCOME, DETAILS_COLUMN)
    if runs:
        headline = _IN_ZONE.format(headline=headline, zone=zone_name(reader.zone))
    has_table = bool(page.entries) and not runs
    row_buttons = {number: button for number, run in enumerate(runs) if (button := open_button(run))}
    hints = [SEE_EVENT] if has_table else []
    hints += [_SEE_READS] if len(row_buttons) < len(runs) else []
    return Report(
        Severity.NOTE,
        headline if page.entries else NOTHING,
        findings=tuple(_search_limit_note(page, reader)),
        pairs=tuple(_paragraph(run, reader) for run in runs),
        tables=(Table(columns, tuple(_row(entry, reader) for entry in page.entries)),) if has_table else (),
        pair_buttons=row_buttons,
        next=tuple(hints),
        buttons=tuple(_nav_buttons(page, again)),
        data={"events": [event_data(entry) for entry in page.entries], "older": page.older, "newer": page.newer},
    )


def note_access_limit(report: Report, query: AuditQuery) -> Report:
    """Say what the reader's level leaves out. That follows from the level alone: a count would reveal hidden events."""
    access = query.reach
    is_own = bool(query.actors) and query.actors <= access.accounts
    if access.is_all or is_own or query.cluster in access.clusters | access.but:
        return report
    note = _ONLY_CLUSTERS if access.clusters and not query.cluster else _ONLY_OWN
    return replace(report, findings=(*report.findings, Finding(Severity.NOTE, note)))


def note_hidden_clusters(report: Report, closed: Mapping[ClusterName, Text], *, withholds: bool) -> Report:
    return replace(report, findings=(*report.findings, *describe_hidden_clusters(closed, withholds=withholds)))


def describe_hidden_clusters(closed: Mapping[ClusterName, Text], *, withholds: bool) -> list[Finding]:
    """Note the clusters that are `closed` to the user. Those that a public reply `withholds` stay unnamed."""
    notes = describe_closed(closed, NOT_SHOWN, _PRIVATE)
    return [*notes, Finding(Severity.NOTE, _WITHHELD)] if withholds else notes


def event_report(
    entry: Entry, problem: str | None, reader: DisplayContext, printed: str | None, *, is_full: bool
) -> Report:
    """Build the report for one event. `printed` is the output of the step that it ends.

    A step or a plan is only outlined, unless `is_full`.
    """
    step = read_step(entry.detail, reader.plans.get(entry.request_id or ""))
    recorded = read_plan(entry.detail) if entry.kind == EventType.REQUEST_CREATED else None
    pairs: list[tuple[Text, Cell]] = [
        (WHEN.format(zone=zone_name(reader.zone)), reader.time(entry.at_us)),
        (WHO, _format_actor(entry, reader)),
        (WHAT, _event_label(entry.kind)),
    ]
    more = ((CLUSTER, entry.cluster), (ACTION, entry.action), (REQUEST, entry.request_id), (OUTCOME, entry.outcome))
    pairs += [(label, value) for label, value in more if value]
    if step:
        pairs.append((_STEP, step.as_lines()))
    if recorded:
        pairs.append((_PLAN, join_texts([recorded.plan.summary, *outline_plan(recorded.plan)], "\n")))
    facts = result_rows.event_rows(entry)
    pairs += facts
    pairs += [(CHAIN, INTACT)] if problem is None else []
    outlined = "argv" if step else "plan" if entry.kind == EventType.REQUEST_CREATED else ""
    is_abridged = outlined in entry.detail and not is_full
    shown = {**entry.detail, outlined: "…"} if is_abridged or step else entry.detail
    if facts:
        shown = {**shown, FACTS_KEY: "…"}
    detail = json.dumps(shown, indent=2, ensure_ascii=False) if shown else entry.body
    findings = [Finding(Severity.BAD, ALTERED.format(seq=entry.seq, problem=problem))] if problem else []
    findings += [Finding(Severity.NOTE, ERASED)] if printed == "" and has_output(entry) else []
    history = (SEE_HISTORY.format(id=entry.request_id),) if entry.request_id else ()
    return Report(
        Severity.BAD if problem or (step and step.differs) else Severity.NOTE,
        EVENT.format(seq=entry.seq, kind=entry.kind),
        tuple(pairs),
        findings=tuple(findings),
        code=(
            *(format_diff(recorded.plan) if recorded else ()),
            *_exact_command(entry, is_full=is_full),
            *_output_tail(printed or "", entry.seq),
            CodeBlock(DETAIL, detail),
        ),
        next=history,
        buttons=(NavButton(_EXACT_SCRIPT if step else _EXACT_PLAN, f"audit show {entry.seq} --view full"),)
        if is_abridged
        else (),
        data={**event_data(entry), "hash": entry.hash, "prev_hash": entry.prev_hash, "problem": problem},
    )


def _exact_command(entry: Entry, *, is_full: bool) -> Iterable[CodeBlock]:
    argv = entry.detail.get("argv")
    if is_full and isinstance(argv, list):
        yield CodeBlock(_EXACT_SCRIPT, shlex.join(map(str, argv)))


def summarize_detail(entry: Entry, longest: int, *, plan: RecordedPlan | None, language: Language) -> str:
    """Summarize an event's step, exit code and reasons in at most `longest` characters. The `plan` names the step."""
    detail = entry.detail
    if isinstance(resolution := detail.get("resolution"), dict):
        return truncate(str(resolution.get(language, "")), longest)  # `seen` is the problem that has ended
    if entry.kind == EventType.REQUEST_CREATED and (created := read_plan(detail)):
        return truncate(created.plan.summary.render(language), longest)
    ended = f"exit {detail['exit']}" if detail.get("exit") is not None else ""
    step = read_step(detail, plan)
    ran = truncate(step.as_row().render(language), longest - len(f" · {ended}")) if step else ""
    keys = ("line", "what", "statement", "reason", "why", "seen")
    texts = [read_text_detail(detail, key) for key in keys]
    if "deed" in detail:
        texts.insert(0, describe_attempt(entry))
    words = [text.render(language) for text in texts if text]
    return truncate(" · ".join(filter(None, [ran, ended, *words])), longest)


def has_output(entry: Entry) -> bool:
    """Return whether the event ends a step that produced output."""
    output = entry.detail.get("output")
    return isinstance(output, dict) and bool(output.get("digest") and output.get("bytes"))


def _output_tail(printed: str, seq: int) -> Iterable[CodeBlock]:
    shown = tail(printed, MAX_OUTPUT_LENGTH)
    before = len(printed) - len(shown)
    if printed:
        yield CodeBlock(OUTPUT_TRUNCATED.format(count=before, seq=seq) if before else OUTPUT, shown)


def _format_actor(entry: Entry, reader: DisplayContext) -> str:
    name = reader.name(entry)
    return name if name == entry.actor else f"{name} ({entry.actor})"


def event_data(entry: Entry) -> dict[str, Json]:
    """Return the event as JSON, with the keys of its stored body."""
    return {
        "seq": entry.seq,
        "at_us": entry.at_us,
        "kind": entry.kind,
        "actor": entry.actor,
        "cluster": entry.cluster,
        "action": entry.action,
        "request_id": entry.request_id,
        "outcome": entry.outcome,
        "detail": dict(entry.detail),
    }


def zone_name(zone: tzinfo | None) -> Text:
    return verbatim(str(zone)) if zone is not None else HERE


def _row(entry: Entry, reader: DisplayContext) -> tuple[Cell, ...]:
    return (
        str(entry.seq),
        reader.time(entry.at_us),
        reader.name(entry),
        entry.kind,
        entry.cluster or "",
        entry.request_id or "",
        entry.outcome or "",
        reader.details(entry),
    )


def _paragraph(run: Sequence[Entry], reader: DisplayContext) -> tuple[Text, Cell]:
    if len(run) > 1:
        details = verbatim(list_distinct(entry.action for entry in run))
    else:
        details = describe_click(run[0]) or reader.details(run[0])
    origin = describe_origin(run, map(reader.name, run), reader.time(run[0].at_us)[:16])
    lines = [line for line in (details, origin) if line.render("en")]
    return title_run(run), join_texts([*lines, verbatim("")], "\n")  # a blank line separates the rows


def _nav_buttons(page: Page, again: str) -> Iterable[NavButton]:
    if page.newer is not None:
        yield NavButton(NEWER, f"{again} --after {page.newer}")
    if page.older is not None:
        yield NavButton(OLDER, f"{again} --before {page.older}")
    yield NavButton(FILTER, again, has_form=True)


def _span(page: Page, reader: DisplayContext) -> str:
    if not page.entries:
        return ""
    return f"{reader.time(page.entries[-1].at_us)} – {reader.time(page.entries[0].at_us)}"


def _search_limit_note(page: Page, reader: DisplayContext) -> Iterable[Finding]:
    if page.looked_back_us is not None:
        yield Finding(Severity.NOTE, SEARCH_LIMITED.format(time=reader.time(page.looked_back_us)))


def _event_label(kind: str) -> Text:
    meaning = EVENT_DESCRIPTIONS.get(kind)
    return MEANS.format(kind=kind, meaning=meaning) if meaning else verbatim(kind)


EVENTS = Text("Events: {count}, newest first")
OLDER_ONES = Text("Events for {span}")
NOTHING = Text("No matching events", code="audit.no-events")
EVENT = Text("Event {seq}: {kind}")
MEANS = Text("{kind}: {meaning}")
HERE = Text("local time")
SEQ = Text("No.")
WHEN = Text("When ({zone})")
WHO = Text("Who")
WHAT = Text("What")
CLUSTER = Text("Cluster")
ACTION = Text("Action")
REQUEST = Text("Request")
OUTCOME = Text("Outcome")
DETAILS_COLUMN = Text("Details")
DETAIL = Text("Recorded data")
_STEP = Text("Step")
_PLAN = Text("Plan")
_EXACT_SCRIPT = Text("Exact command")
_EXACT_PLAN = Text("Stored plan")
OUTPUT = Text("Output")
OUTPUT_TRUNCATED = Text(
    "Output (first {count} characters omitted). For the full output, run on the bot's server: pve-cluster-bot "
    "audit show {seq} --output"
)
ERASED = Text("The output was erased. The request's history shows by whom and why.", code="audit.output-erased")
CHAIN = Text("Integrity")
INTACT = Text("intact")
ALTERED = Text("Event {seq} has been altered: {problem}", code="audit.event-altered")
SEE_HISTORY = Text("Request history: {suggestion}").suggest("audit request {id}")
SEE_EVENT = Text("Event details: /pve-cluster audit show NUMBER. Request history: /pve-cluster audit request ID")
_IN_ZONE = Text("{headline} ({zone})")
_SEE_READS = Text("With a filter, reads are listed one by one: {suggestion}").suggest("audit what:command")
OLDER = Text("Older")
NEWER = Text("Newer")
FILTER = Text("Filter…")
SEARCH_LIMITED = Text(
    "Searched back to {time}. For earlier events, press “Older” or use since: and until:", code="audit.scan-limit"
)
_ONLY_OWN = Text(
    "Read access limits this to your own events. It is set by [audit.reading] in the config.", code="audit.only-own"
)
_ONLY_CLUSTERS = Text(
    "Read access leaves out others' events without a cluster, such as typed commands, some refusals and config changes",
    code="audit.only-clusters",
)
_WITHHELD = Text(
    "Restricted clusters are left out, because --public shows them only in their own channels",
    code="audit.restricted-left-out",
)
NOT_SHOWN = Text("Events for {cluster} are hidden. {why}", code="audit.cluster-hidden")
_PRIVATE = Text("Clusters to which you have no access are left out").with_code(NOT_SHOWN.code)
