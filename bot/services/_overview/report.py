"""Lay out the overview: the worst clusters in full, and the others as a line or a count."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property

from bot.approvals.labels import with_severity
from bot.cluster.health.evidence import ORDER
from bot.cluster.health.listing import format_bytes
from bot.cluster.packages.overview import PENDING, REBOOT_DUE, UNKNOWN
from bot.core._bars import format_bar
from bot.core.action import Cell, Finding, Report, Section, Severity, Table
from bot.core.ages import format_age
from bot.core.attachments import NavButton
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.timeparse import format_timestamp
from bot.services._overview.action import NAME
from bot.services._overview.data import cluster_data
from bot.services._overview.findings import HEALTHY, is_standalone, is_unread, list_findings
from bot.services._overview.snoozes import list_wide_snoozes
from bot.services._overview.state import ClusterState, cpu_percent, memory_percent, sum_guests, sum_usage
from bot.services.monitoring._figures import NodeFigures, find_fullest

_MAX_IN_FULL = 5
_MAX_HEALTHY_LINES = 8


@dataclass(frozen=True)
class _Entry:
    state: ClusterState
    findings: list[Finding]

    @property
    def level(self) -> Severity:
        return self.findings[0].level

    @property
    def is_quiet(self) -> bool:
        return self.level in HEALTHY and len(self.findings) == 1

    @property
    def rank(self) -> tuple[bool, bool, int, bool, str]:
        """A cluster that does not answer may be down, so it comes before any warning."""
        is_silent = self.state.snapshot is not None and is_unread(self.state)
        return self.level is not Severity.BAD, not is_silent, ORDER.index(self.level), self.is_quiet, self.state.name

    @cached_property
    def buttons(self) -> tuple[NavButton, ...]:
        lines = [finding.command for finding in self.findings if finding.command]
        if self.level is Severity.BAD and self.state.may_run("diagnose"):
            lines.insert(1, "diagnose")
        if is_standalone(self.state) and self.state.may_run("wizard"):
            lines.append("wizard")
        return tuple(_button(line, self.state.name) for line in dict.fromkeys(lines))


def build_report(states: Sequence[ClusterState], *, with_nodes: bool, is_kept: bool) -> Report:
    """State times instead of ages if the report `is_kept`, since it is then read later."""
    entries = sorted(map(_build_entry, states), key=lambda entry: entry.rank)
    in_full = entries
    if len(entries) > _MAX_IN_FULL:
        in_full = [entry for entry in entries[:_MAX_IN_FULL] if entry.level not in HEALTHY]
    sections = [_full_section(entry, with_nodes=with_nodes, is_kept=is_kept) for entry in in_full]
    sections += _short_sections(entries[len(in_full) :], is_kept=is_kept)
    level, headline = _verdict(entries)
    clusters = [
        cluster_data(entry.state, entry.findings, [button.line for button in entry.buttons]) for entry in entries
    ]
    return Report(
        level,
        headline,
        tables=tuple(_node_table(state) for state in states if with_nodes and state.figures.responding),
        data={"clusters": clusters},
        sections=tuple(sections),
    )


def _build_entry(state: ClusterState) -> _Entry:
    """Put wide snoozes before the other notes. The problems that they cover do not repeat them."""
    narrow = [snooze for snooze in state.snoozes if not snooze.is_wide]
    findings = list_findings(replace(state, snoozes=narrow))
    notes_start = max(1, sum(finding.level not in HEALTHY for finding in findings))
    findings[notes_start:notes_start] = list_wide_snoozes(state)
    return _Entry(state, findings)


def _verdict(entries: Sequence[_Entry]) -> tuple[Severity, Text]:
    if not entries:
        return Severity.NOTE, _NO_CLUSTER
    troubled = [entry for entry in entries if entry.level not in HEALTHY]
    if len(troubled) == 1:
        return troubled[0].level, _ONE_TROUBLED.format(cluster=troubled[0].state.name)
    if troubled:
        return troubled[0].level, _TROUBLED.format(n=len(troubled), total=len(entries))
    if len(entries) == 1:
        return Severity.GOOD, _ONE_HEALTHY.format(cluster=entries[0].state.name)
    return Severity.GOOD, _HEALTHY.format(n=len(entries))


def _button(line: str, cluster: str) -> NavButton:
    label = _LABELS.get(line, verbatim(line))
    if line.startswith("requests "):
        label = _REVIEW.format(id=line.removeprefix("requests "))
    return NavButton(label, f"{line} --cluster {cluster}")


def _join(*texts: Text) -> Text:
    return join_texts(texts, " · ")


def _title(entry: _Entry) -> Text:
    return _join(verbatim(entry.state.name), with_severity(entry.level, entry.findings[0].text))


def _full_section(entry: _Entry, *, with_nodes: bool, is_kept: bool) -> Section:
    state = entry.state
    has_details = state.figures.responding and not with_nodes
    return Section(
        level=entry.level,
        title=_title(entry),
        findings=tuple(entry.findings[1:]),
        lines=(_count_up(state), *_draw_bars(state)) if state.figures.responding else (),
        footer=_describe_ages([state], is_kept=is_kept),
        buttons=(*entry.buttons, _button(NAME, state.name)) if has_details else entry.buttons,
        cluster=state.name,
    )


def _short_sections(entries: Sequence[_Entry], *, is_kept: bool) -> list[Section]:
    quiet = [entry.state.name for entry in entries if entry.is_quiet]
    counted = quiet if len(quiet) > _MAX_HEALTHY_LINES else []
    sections = [_short_section(entry) for entry in entries if entry.state.name not in counted]
    if counted:
        title = _join(_HEALTHY.format(n=len(counted)), verbatim(", ".join(counted)))
        sections.append(Section(level=Severity.GOOD, title=title, is_short=True))
    if sections:
        footer = _describe_ages([entry.state for entry in entries], is_kept=is_kept)
        sections[-1] = replace(sections[-1], footer=footer)
    return sections


def _short_section(entry: _Entry) -> Section:
    """Its one button leads to the only thing that needs attention, or else to the whole cluster."""
    name = entry.state.name
    title = _join(_title(entry), *(finding.text for finding in list_wide_snoozes(entry.state)))
    if entry.level in HEALTHY:
        notes = [finding.text for finding in entry.findings[1:]] or [_count_up(entry.state)]
        title = _join(verbatim(name), *notes)
    # A healthy cluster's button shows only its name, so it must not request a change.
    has_fix = any(finding.command not in _LABELS for finding in entry.findings if finding.command)
    needs_details = len(entry.buttons) > 1 or (entry.level is Severity.GOOD and has_fix)
    buttons = (_button(NAME, name),) if needs_details else entry.buttons
    return Section(level=entry.level, title=title, buttons=buttons, cluster=name, is_short=True)


def _count_up(state: ClusterState) -> Text:
    online = state.online_count
    text = _NODES_UP.format(up="?" if online is None else online, n=len(state.figures.nodes))
    guests = sum_guests(state.figures.nodes)
    if guests and state.may_run("guests"):
        return _join(text, _GUESTS_UP.format(up=guests["running"], n=guests["total"]))
    return text


def _draw_bars(state: ClusterState) -> Iterator[Text]:
    """Put each bar first, so that they line up in a proportional font."""
    usage = sum_usage(state.figures.nodes)
    if usage and state.may_run("nodes"):
        yield _CPU_BAR.format(bar=format_bar(cpu_percent(usage)))
        free = format_bytes(max(0, usage.memory_total - usage.memory_used))
        yield _MEMORY_BAR.format(bar=format_bar(memory_percent(usage)), free=free)
    storage = find_fullest(node.storage for node in state.figures.nodes)
    if storage and state.may_run("storage"):
        name = f"{storage.id} ({storage.node})" if storage.node else storage.id
        yield _STORAGE_BAR.format(bar=format_bar(storage.percent), storage=name)


def _describe_ages(states: Sequence[ClusterState], *, is_kept: bool) -> Text | None:
    """State those of the oldest observations."""

    def describe(times_us: list[int]) -> Text:
        if is_kept:
            return verbatim(format_timestamp(min(times_us)))
        age_s = states[0].age_s(min(times_us))
        return _SECONDS_AGO.format(n=age_s) if age_s < 60 else format_age(age_s)

    polls_us = [state.snapshot.at_us for state in states if state.snapshot]
    if not polls_us:
        return None
    text = _CHECKED.format(when=describe(polls_us))
    shown = [state for state in states if not is_unread(state) and (state.may_run("updates") or state.may_run("tasks"))]
    slow_us = [state.slow.at_us for state in shown if state.current_slow.at_us]
    return _join(text, _SLOW_CHECKED.format(when=describe(slow_us))) if slow_us else text


def _node_table(state: ClusterState) -> Table:
    shown = [index for index, (_, source) in enumerate(_COLUMNS) if state.may_run(source)]
    rows = []
    for node in sorted(state.figures.nodes, key=lambda node: bool(node.is_online)):
        cells = _node_cells(state, node)
        rows.append(tuple(cells[index] for index in shown))
    return Table(tuple(_COLUMNS[index][0] for index in shown), tuple(rows))


def _node_cells(state: ClusterState, node: NodeFigures) -> tuple[Cell, ...]:
    notes = [verbatim(node.name)]
    if not node.is_online:
        notes.append(UNKNOWN if node.is_online is None else _OFFLINE)
    elif state.may_run("updates"):
        if count := state.current_slow.updates.get(node.name):
            notes.append(PENDING.format(n=count))
        if state.current_slow.reboots.get(node.name):
            notes.append(REBOOT_DUE)
    guests = node.guests
    return (
        _join(*notes),
        f"{'?' if guests['unknown'] else guests['running']}/{guests['total']}" if guests else "?",
        _describe_usage(state, node),
    )


def _describe_usage(state: ClusterState, node: NodeFigures) -> Cell:
    """Share one cell, because five columns do not fit a phone."""
    percents = []
    if node.usage and state.may_run("nodes"):
        percents += [(Text("CPU"), cpu_percent(node.usage)), (Text("RAM"), memory_percent(node.usage))]
    if node.storage and state.may_run("storage"):
        percents.append((Text("Storage"), node.storage.percent))
    parts = [join_texts((label, verbatim(f"{percent}%")), "\N{NO-BREAK SPACE}") for label, percent in percents]
    return join_texts(parts, " ") if parts else "?"


_NO_CLUSTER = Text("No cluster to show")
_ONE_TROUBLED = Text("{cluster} needs attention")
_TROUBLED = Text("{n} of {total} clusters need attention")
_ONE_HEALTHY = Text("{cluster} is healthy")
_HEALTHY = Text("{n} clusters are healthy")
_NODES_UP = Text("{up}/{n} {n:node|nodes} online")
_GUESTS_UP = Text("{up}/{n} {n:guest|guests} running")
_CPU_BAR = Text("{bar} CPU")
_MEMORY_BAR = Text("{bar} memory, {free} free")
_STORAGE_BAR = Text("{bar} storage {storage}")
_SECONDS_AGO = Text("{n} s ago")
_CHECKED = Text("Checked: {when}")
_SLOW_CHECKED = Text("updates and tasks: {when}")
_REVIEW = Text("Review {id}")
_OFFLINE = Text("offline")
_COLUMNS = (
    (Text("Node"), NAME),
    (Text("Guests"), "guests"),
    (Text("In use"), NAME),
)
_LABELS = {
    NAME: Text("Details"),
    "status": Text("Status"),
    "diagnose": Text("Diagnose"),
    "links status": Text("Links"),
    "certs status": Text("Certificates"),
    "nodes": Text("Nodes"),
    "guests": Text("Guests"),
    "storage": Text("Storage"),
    "backups": Text("Backups"),
    "tasks": Text("Tasks"),
    "updates": Text("Updates"),
    "requests": Text("Requests"),
    "snooze": Text("Snoozes"),
}
