"""The report of `--graph`: a guest's or a node's last day, in words and as a picture."""

from __future__ import annotations

import json
import math
from collections.abc import Iterator
from dataclasses import dataclass
from statistics import fmean

from bot.cluster.health.reads import is_reader_error
from bot.cluster.pve.rrd_history import MINUTES, RrdHistory, Series, merge_series
from bot.core.action import Finding, Json, PerNode, Report, Severity
from bot.core.ages import format_age
from bot.core.attachments import COMMENT, Attachment, NavButton, picture_attachment
from bot.core.i18n import Language, Text, join_texts, per_language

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
class _Panel:
    resource: _Resource
    series: dict[str, Series]
    limit: float

    @property
    def top(self) -> float:
        return max(self.limit, *(max(_recorded(series)) for series in self.series.values()))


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
    panels = list(_build_panels(list(history.by_node.values())))
    if not panels:
        return Report(Severity.NOTE, _NO_DATA.format(subject=subject), data={"graph": {}}, buttons=back)
    headline = _HEADLINE.format(subject=subject)
    pairs = [pair for panel in panels for pair in _summarize(panel)]
    if gap_minutes := next(iter(panels[0].series.values())).count(None) - _lag_minutes(panels[0]):
        pairs.append((_GAPS, _DURATION.format(hours=gap_minutes // 60, minutes=gap_minutes % 60)))
    alt = join_texts((headline, *(_PAIR.format(name=name, value=value) for name, value in pairs)), ". ")
    return Report(
        Severity.NOTE,
        headline,
        tuple(pairs),
        data={"graph": {name: _to_json(name, series) for panel in panels for name, series in panel.series.items()}},
        buttons=back,
        attachment=_picture(subject, panels, alt, COMMENT.format(headline=headline, line=f"{line} --graph")),
    )


def _build_panels(copies: list[RrdHistory]) -> Iterator[_Panel]:
    for resource in _RESOURCES:
        merged = {name: merge_series(copies, name) for name in resource.lines}
        series = {name: values for name, values in merged.items() if _recorded(values)}
        limits = [value for name in resource.limits for value in _recorded(merge_series(copies, name))]
        if series:
            yield _Panel(resource, series, max(limits, default=0))


def _recorded(series: Series) -> list[float]:
    return [value for value in series if value is not None]


def _lag_minutes(panel: _Panel) -> int:
    """Count the missing values at both ends that are no gap, but the read's margin and the unfinished interval."""
    series = next(iter(panel.series.values()))
    minutes = [minute for minute, value in enumerate(series) if value is not None]
    before, after = minutes[0], MINUTES - 1 - minutes[-1]
    return (before if before <= _MARGIN_MINUTES else 0) + (after if after <= _LONGEST_STEP_MINUTES else 0)


def _summarize(panel: _Panel) -> Iterator[tuple[Text, Text]]:
    for name, series in panel.series.items():
        values = _recorded(series)
        peak = max(values)
        minutes_ago = series[::-1].index(peak)
        summary = _SUMMARY.format(mean=_format(fmean(values), panel), peak=_format(peak, panel))
        legend = panel.resource.lines[name]
        if legend is None and peak > min(values):
            summary = _PEAK_TIME.format(summary=summary, age=format_age(60 * minutes_ago))
        yield join_texts(filter(None, (panel.resource.label, legend)), ", "), summary


def _unit_for(value: float, panel: _Panel, least: int = 1) -> _Unit:
    smallest, *larger = panel.resource.units
    return next((unit for unit in larger if value >= least * unit[0]), smallest)


def _format(value: float, panel: _Panel) -> Text:
    size, text, _ = _unit_for(value, panel)
    return text.format(n=value / size, percent=round(value / size))


def _to_json(name: str, series: Series) -> Json:
    factor = 100 if name in {"cpu", "iowait"} else 1
    values = _recorded(series)
    return {"average": round(factor * fmean(values)), "peak": round(factor * max(values)), "minutes": len(values)}


def _picture(subject: str, panels: list[_Panel], alt: Text, comment: Text) -> Attachment:
    def specify(language: Language) -> str:
        times = [_HOURS_BEFORE.format(n=hours) for hours in (24, 18, 12, 6)]
        chart = {
            "picture": "history",
            "title": subject,
            "span": _SPAN.render(language),
            "times": [text.render(language) for text in (*times, _NOW)],
            "panels": [_specify_panel(panel, language) for panel in panels],
        }
        return json.dumps(chart, ensure_ascii=False, separators=(",", ":"))

    return picture_attachment(per_language(specify), alt, comment)


def _specify_panel(panel: _Panel, language: Language) -> dict[str, object]:
    size, _, symbol = _unit_for(panel.top, panel, _LEAST_TOP)
    lines = []
    for name, series in panel.series.items():
        legend = panel.resource.lines[name]
        values = [None if value is None else round(value / size, 2) for value in series]
        lines.append({"name": legend.render(language) if legend else "", "values": values})
    return {
        "name": f"{panel.resource.label.render(language)} ({symbol.render(language)})",
        "top": max(_LEAST_TOP, math.ceil(panel.top / size)),
        "lines": lines,
    }


_MARGIN_MINUTES, _LONGEST_STEP_MINUTES = 2, 30
_GRAPH, _DETAILS = Text("Graph"), Text("Details")
_HEADLINE = Text("{subject}: the last 24 hours")
_NO_DATA = Text("Proxmox VE has no statistics of {subject} for the last 24 hours")
_NOT_CHECKED = Text("The statistics of {subject} were not checked")
_NOT_READ = Text("{node}: statistics not checked: {why}", code="graph.not-checked")
_SUMMARY = Text("average {mean}, peak {peak}")
_PEAK_TIME = Text("{summary} ({age})")
_PAIR = Text("{name}: {value}")
_GAPS, _DURATION = Text("Without data"), Text("{hours} h {minutes} min")
_SPAN = Text("Last 24 hours. Grey: no data")
_HOURS_BEFORE, _NOW = Text("\N{MINUS SIGN}{n} h"), Text("now")
