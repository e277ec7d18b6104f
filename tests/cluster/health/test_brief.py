"""Which findings the brief form of a health report keeps."""

import pytest

from bot.cluster.health.brief import select_findings
from bot.core.action import Finding, Report, Severity
from bot.core.i18n import verbatim


@pytest.mark.parametrize("code", ["recovery.replication-disabled", "recovery.replication-unsynced"])
def test_unfinished_replication_is_shown_beyond_the_limit(code):
    warning = Finding(Severity.WARNING, verbatim("job 200-0").with_code(code))
    report = Report(Severity.WARNING, warning.text, findings=(warning,))
    assert select_findings(report, [warning], limit=0).shown == [(warning, [])]
