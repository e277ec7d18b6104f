"""A headline names the cause of its severity, and its finding is shown once."""

from dataclasses import replace

import pytest

from bot.cli.output import print_report
from bot.cluster.health.evidence import with_evidence
from bot.cluster.health.headlines import lead_with_cause
from bot.core.action import Finding, Report, Severity
from bot.core.i18n import join_texts, verbatim
from bot.demo.cluster import SimulatedCluster
from bot.slack.outbound.replies import render_report
from tests.support.in_process import run
from tests.support.simulated_nodes import SimulatedNodes

LOW = Finding(Severity.WARNING, verbatim("disk low").with_code("disk.root-low"))
FULL = Finding(Severity.BAD, verbatim("disk full").with_code("disk.root-full"), verbatim("free it"), command="nodes")


@pytest.mark.parametrize("language", ["en", "fr"])
def test_cause_is_shown_once_with_its_evidence_snooze_fix_and_command(language, capsys):
    full = with_evidence(FULL, verbatim("df output"))
    report = lead_with_cause(Report(Severity.BAD, verbatim("has quorum"), findings=(LOW, full)))
    assert (report.headline, report.findings) == (FULL.text, (LOW, full))
    snoozed = replace(full, text=join_texts((full.text, verbatim("snoozed")), "\n").with_code(full.code))
    report = replace(report, findings=(LOW, snoozed))
    print_report(report, language)
    for text in (capsys.readouterr().out, "\n".join(block.text for block in render_report(report, language, ""))):
        expected = ["disk full", "free it", "nodes", "df output", "snoozed", "has quorum", "disk low"]
        assert [text.count(words) for words in expected] == [1] * len(expected)
        assert sorted(expected, key=text.index) == expected


def test_summary_is_the_headline_again_without_the_cause():
    report = lead_with_cause(Report(Severity.BAD, verbatim("has quorum"), findings=(FULL,)))
    report = lead_with_cause(replace(report, level=Severity.GOOD, findings=()))
    assert (report.headline, report.summary) == (verbatim("has quorum"), None)


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("status", "node.offline"),
        ("certs", "cert.expiring"),
        ("storage", "listing.node-offline"),
    ],
)
def test_report_leads_with_its_cause(line, code):
    result = run(SimulatedNodes(SimulatedCluster()), line)
    assert result.report.headline.code == code
    assert result.text.count(result.report.headline.render("en")) == 1
    assert result.report.summary.render("en") in result.text
