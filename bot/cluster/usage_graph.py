"""The report of `--graph`: a guest's or a node's last day, in words and as a picture."""

import json
import math
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from statistics import fmean

from bot.cluster.pve.rrd_history import MINUTES, RrdHistory, Series, merge_peaks, merge_series
from bot.core.action import Finding, Json, PerNode, Report, Severity
from bot.core.attachments import COMMENT, Attachment, NavButton, picture_attachment
from bot.core.delegate_findings import READ_FAILED, for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Language, Text, join_texts, per_language
from bot.core.silence import is_reader_error
from bot.core.times.ages import format_age
from bot.core.times.spans import format_duration
from bot.core.units import MINUTE_S

_PERCENT = ((0.01, Text("{percent}%"), Text("%")),)
_SIZES = ((1 << 20, Text("{n} MiB"), Text("MiB")), (1 << 30, Text("{n} GiB"), Text("GiB")))
_RATES = ((1 << 10, Text("{n} KiB/s"), Text("KiB/s")), (1 << 20, Text("{n} MiB/s"), Text("MiB/s")))
_Unit = tuple[float, Text, Text]
"""Its size, the format of a value, and its symbol."""
_LEAST_TOP = 4  # in units, so that an idle line stays flat


@dataclass(frozen=True)
class _Resource:
    """One panel. `lines` has each line's legend, if any, by Proxmox VE's name, and `limits` the names of its maximum."""

    label: Text
    units: tuple[_Unit, ...]
    lines: dict[str, Text | None]
    limits: tuple[str, ...] = ()


_RESOURCES = (
    _Resource(Text("CPU"), _PERCENT, {"cpu": None, "iowait": Text("I/O delay")}),
    _Resource(Text("Memory"), _SIZES, {"mem": None, "memused": None}, ("maxmem", "memtotal")),
    _Resource(Text("Network"), _RATES, {"netin": Text("received"), "netout": Text("sent")}),
    _Resource(Text("Disk"), _RATES, {"diskread": Text("read", context="disk"), "diskwrite": Text("written")}),
)


@dataclass(frozen=True)
class _Line:
    """One of Proxmox VE's values. `averages` has at least one, and `peaks` is as in `RrdHistory`."""

    averages: Series
    peaks: Series

    @cached_property
    def peak(self) -> float:
        return max(_recorded(self.averages + self.peaks))

    @property
    def minutes_behind(self) -> int:
        """The number of minutes without a value at the end."""
        return _count_leading_gap(self.averages[::-1])

    @property
    def current(self) -> float | None:
        return self.averages[-1 - self.minutes_behind] if self.minutes_behind <= _MARGIN_MINUTES else None


@dataclass(frozen=True)
class _Panel:
    resource: _Resource
    lines: dict[str, _Line]
    limit: float

    @property
    def top(self) -> float:
        return max(self.limit, *(line.peak for line in self.lines.values()))


def graph_button(line: str) -> NavButton:
    """Return the button that adds `--graph` to the command `line`."""
    return NavButton(_GRAPH, f"{line} --graph")


def report_graph(subject: str, line: str, history: PerNode[RrdHistory]) -> Report:
    """Report on `subject`, whose details the command `line` shows. `history` has one or more members' copies."""
    back = (NavButton(_DETAILS, line),)  # in Slack, this reply replaces the details
    if not history.by_node:
        # The processor explains an outdated reader.
        errors = [(node, why) for node, why in history.errors.items() if not is_reader_error(why)]
        findings = tuple(Finding(Severity.NOTE, _NOT_READ.format(node=node, why=why)) for node, why in errors)
        headline = _NOT_CHECKED.format(subject=subject)
        return Report(Severity.UNKNOWN, headline, findings=findings, data={"graph": None}, buttons=back)
    copies = sorted(history.by_node.values(), key=lambda copy: not copy.by_name)
    panels = list(_build_panels(copies))
    if not panels:
        return Report(Severity.NOTE, _NO_DATA.format(subject=subject), data={"graph": {}}, buttons=back)
    headline = _HEADLINE.format(subject=subject)
    lines = {name: each for panel in panels for name, each in panel.lines.items()}
    leading = next(iter(lines.values()))  # the CPU, which is recorded whenever anything runs
    findings = tuple(_describe_limits(leading))
    pairs = [pair for panel in panels for pair in _summarize(panel)]
    if gap_minutes := _count_gap_minutes(leading):
        pairs.append((_GAPS, format_duration(gap_minutes * MINUTE_S)))
    figures = (_PAIR.format(name=name, value=value) for name, value in pairs)
    alt = join_texts((headline, *(finding.text for finding in findings), *figures), ". ")
    return Report(
        Severity.NOTE,
        headline,
        tuple(pairs),
        findings=findings,
        findings_first=True,
        data={
            "graph": {name: _to_json(name, each) for name, each in lines.items()},
            "now": {name: _round(name, each.current) for name, each in lines.items()},
        },
        buttons=back,
        attachment=_picture(subject, panels, alt, COMMENT.format(headline=headline, line=f"{line} --graph")),
    )


def _build_panels(copies: list[RrdHistory]) -> Iterator[_Panel]:
    for resource in _RESOURCES:
        merged = {name: _Line(merge_series(copies, name), merge_peaks(copies, name)) for name in resource.lines}
        lines = {name: line for name, line in merged.items() if _recorded(line.averages)}
        limits = [value for name in resource.limits for value in _recorded(merge_series(copies, name))]
        if lines:
            yield _Panel(resource, lines, max(limits, default=0))


def _recorded(series: Series) -> list[float]:
    return [value for value in series if value is not None]


def _count_leading_gap(series: Series) -> int:
    return next(minute for minute, value in enumerate(series) if value is not None)


def _count_gap_minutes(line: _Line) -> int:
    """Leave out what is no gap: the read's margin at the start, and the minute that is being written at the end."""
    ends = (_count_leading_gap(line.averages), line.minutes_behind)
    return line.averages.count(None) - sum(minutes for minutes in ends if minutes <= _MARGIN_MINUTES)


def _describe_limits(line: _Line) -> Iterator[Finding]:
    if line.minutes_behind > _MARGIN_MINUTES:
        yield Finding(Severity.NOTE, _ENDS_EARLY.format(duration=format_duration(line.minutes_behind * MINUTE_S)))


def _summarize(panel: _Panel) -> Iterator[tuple[Text, Text]]:
    for name, line in panel.lines.items():
        values = _recorded(line.averages)
        summary = _SUMMARY.format(mean=_format(fmean(values), panel), peak=_format(line.peak, panel))
        legend = panel.resource.lines[name]
        if legend is None and line.peak not in {min(values), line.current}:
            summary = _add_peak_time(summary, line)
        if line.current is not None:
            summary = _WITH_CURRENT.format(current=_format(line.current, panel), summary=summary)
        yield join_texts(filter(None, (panel.resource.label, legend)), ", "), summary


def _add_peak_time(summary: Text, line: _Line) -> Text:
    """Date the last peak. If only its half hour is known, give the middle of that."""
    minute = max(minute for minute in range(MINUTES) if line.peak in {line.averages[minute], line.peaks[minute]})
    minutes_ago = MINUTES - 1 - minute
    if line.peaks[minute] is None:
        return _PEAK_TIME.format(summary=summary, age=format_age(60 * minutes_ago))
    return _ROUGH_PEAK_TIME.format(summary=summary, age=format_age(60 * (minutes_ago + 15)))


def _unit_for(value: float, panel: _Panel, least: int = 1) -> _Unit:
    smallest, *larger = panel.resource.units
    return next((unit for unit in larger if value >= least * unit[0]), smallest)


def _format(value: float, panel: _Panel) -> Text:
    size, text, _ = _unit_for(value, panel)
    return text.format(n=value / size, percent=round(value / size))


def _to_json(name: str, line: _Line) -> Json:
    values = _recorded(line.averages)
    return {"average": _round(name, fmean(values)), "peak": _round(name, line.peak), "minutes": len(values)}


def _round(name: str, value: float | None) -> int | None:
    factor = 100 if name in {"cpu", "iowait"} else 1
    return None if value is None else round(factor * value)


def _picture(subject: str, panels: list[_Panel], alt: Text, comment: Text) -> Attachment:
    has_peaks = any(_recorded(line.peaks) for panel in panels for line in panel.lines.values())

    def specify(language: Language) -> str:
        times = [_HOURS_BEFORE.format(n=hours) for hours in (24, 18, 12, 6)]
        chart = {
            "picture": "history",
            "title": subject,
            "span": (_SPAN_WITH_PEAKS if has_peaks else _SPAN).render(language),
            "times": [text.render(language) for text in (*times, _NOW)],
            "panels": [_specify_panel(panel, language) for panel in panels],
        }
        return json.dumps(chart, ensure_ascii=False, separators=(",", ":"))

    return picture_attachment(per_language(specify), alt, comment)


def _specify_panel(panel: _Panel, language: Language) -> dict[str, object]:
    size, _, symbol = _unit_for(panel.top, panel, _LEAST_TOP)
    lines = []
    for name, line in panel.lines.items():
        legend = panel.resource.lines[name]
        drawn = {"name": legend.render(language) if legend else "", "values": _scale(line.averages, size)}
        if _recorded(line.peaks):
            drawn["peaks"] = _scale(line.peaks, size)
        lines.append(drawn)
    return {
        "name": f"{panel.resource.label.render(language)} ({symbol.render(language)})",
        "top": max(_LEAST_TOP, math.ceil(panel.top / size)),
        "lines": lines,
    }


def _scale(series: Series, size: float) -> list[float | None]:
    return [None if value is None else round(value / size, 2) for value in series]


_MARGIN_MINUTES = 2
_GRAPH, _DETAILS = Text("Graph"), Text("Details")
_HEADLINE = Text("{subject}: the last 24 hours")
_NO_DATA = Text("Proxmox VE has no statistics of {subject} for the last 24 hours")
_NOT_CHECKED = Text("The statistics of {subject} were not checked")
_NOT_READ = for_delegates(
    Text("{node}: statistics not checked: {why}", code="graph.not-checked", traits=FindingTrait.NOT_CHECKED),
    READ_FAILED,
)
_SUMMARY = Text("average {mean}, peak {peak}")
_WITH_CURRENT = Text("now {current}, {summary}")
_PEAK_TIME = Text("{summary} ({age})")
_ROUGH_PEAK_TIME = Text("{summary} (about {age})")
_ENDS_EARLY = Text("No data for the last {duration}", code="graph.ends-early", traits=FindingTrait.SHOWN_TO_DELEGATES)
_PAIR = Text("{name}: {value}")
_GAPS = Text("Without data")
_SPAN = Text("Last 24 hours. Grey: no data")
_SPAN_WITH_PEAKS = Text("Last 24 hours. Pale: peaks. Grey: no data")
_HOURS_BEFORE, _NOW = Text("\N{MINUS SIGN}{n} h"), Text("now")
