"""Compare all reports and summaries with each other and with the simulator, and try their buttons."""

from bot.core.action import Severity
from bot.slack.outbound.replies import render_report
from tests.drills.deployment import find_buttons
from tests.drills.oracle import DrillFailedError
from tests.support.report_findings import left_out

SUMMARIES = ("status", "overview", "diagnose")
REPORTS = (
    "backups",
    "ceph",
    "certs status",
    "corosync lint",
    "expected",
    "guests",
    "ha status",
    "links status",
    "maintenance status",
    "nodes",
    "power status",
    "qdevice status",
    "replication",
    "storage",
    "tasks",
    "updates",
)
NOT_REVIEWED = {
    "judges a failure that has not happened, unless it is asked about a node that is off": ("impact impact",),
    "shows a part of `diagnose`": ("diagnose join", "diagnose quorum", "diagnose corosync", "diagnose certs"),
    "lists or quotes, and judges nothing": (
        "certs acme list",
        "certs backup",
        "corosync log",
        "corosync show",
        "logs logs",
        "pmxcfs list",
        "run list",
        "tasks log",
    ),
    "is no report": ("corosync edit", "guests dismiss", "tasks dismiss", "wizard wizard"),
}
# A report that cannot tell is not green, but may hide anything.
_RANKS = {Severity.GOOD: 0, Severity.NOTE: 0, Severity.UNKNOWN: 1, Severity.WARNING: 1, Severity.BAD: 2}


class Review:
    """No time passes and no request is filed, so that every answer is about the same state."""

    def __init__(self, drill, log):
        self._drill = drill
        self._log = log
        self._reports = {}
        self._buttons = dict(drill.fresh)  # those of the alerts

    def run(self):
        deployment = self._drill.deployment
        down = self._drill.oracle.find_down_guests()
        self._drill.site.ssh.repeats_answers = True
        deployment.refresh_hourly_facts()
        self._add("Home", deployment.home())
        for line in (*SUMMARIES, *REPORTS, *self._list_details(down)):
            if report := deployment.ask(line).report:
                self._add(line, report)
        summaries = {name: self._reports[name].level for name in (*SUMMARIES, "Home")}
        summaries["the watch"] = deployment.watch_level()
        self._check_levels(summaries, down)
        self._try_buttons()

    def _list_details(self, down):
        """Ask about one guest that is down, and one node that is off."""
        site = self._drill.site
        members = {
            name
            for node in site.nodes
            if site.is_up(node) and (conf := site.state.conf_of(node))
            for name in conf.names
        }
        lost = [node for node in sorted(members) if not site.is_up(node)]
        return [*(f"guests {vmid}" for vmid in down[:1]), *(f"impact {node}" for node in lost[:1])]

    def _add(self, name, report):
        self._reports[name] = report
        blocks = render_report(report, "en", "")
        self._log(f"  {name}: {report.level}")
        for block in blocks:
            self._log(f"    {block.text}")
        for line in find_buttons([block.block for block in blocks]):
            self._log(f"    [{line}]")
            self._buttons.setdefault(line, f"`{name}`")

    def _check_levels(self, summaries, down):
        self._drill.statistics["reviews by status", str(summaries["status"])] += 1
        if down and (green := [name for name, level in summaries.items() if not _RANKS[level]]):
            raise DrillFailedError("green with a guest down", f"{', '.join(green)} with {down}")
        for source, report in self._reports.items():
            for level, code in _list_verdicts(report):
                if greener := [name for name in summaries if _is_greener(summaries[name], level)]:
                    raise DrillFailedError("greener summary", f"{', '.join(greener)} than `{source}`: {level} {code}")

    def _try_buttons(self):
        """A dismissal takes effect at once, so it comes last."""
        lines = sorted(self._buttons.keys() - self._reports.keys(), key=lambda line: (" dismiss" in line, line))
        for line in lines:
            self._drill.try_button(line, self._buttons[line])


def _list_verdicts(report):
    """Return the level and code of each finding, and of a headline that is worse, unless it is declared as left out."""
    if report.level is Severity.UNKNOWN:  # a failed read can be a Problem for the change that needs it
        return [(report.level, report.headline.render("en"))]
    findings = [*report.findings, *(finding for section in report.sections for finding in section.findings)]
    verdicts = [(finding.level, finding.code or finding.text.render("en")) for finding in findings]
    if all(_RANKS[level] < _RANKS[report.level] for level, _ in verdicts):
        verdicts.append((report.level, report.headline.code or report.headline.render("en")))
    return [(level, code) for level, code in verdicts if code not in left_out()]


def _is_greener(summary, report):
    return summary is not Severity.UNKNOWN and _RANKS[summary] < _RANKS[report]
