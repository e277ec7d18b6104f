"""A fault that any report can show reaches the summaries, unless tests/data/report_findings.toml gives a reason."""

from collections import Counter

from bot.cluster.corosync.log_messages import COROSYNC_MESSAGES
from bot.cluster.health import registry, verdict
from bot.core.action import Finding, Report, Severity
from bot.core.i18n import Text
from tests.support.report_findings import LIST, FaultScan, counted, load_list, scan_checks, scan_reports

FAULT, NOTE, HEADLINE = (Text(en=name, fr=name, code=f"sample.{name}") for name in ("fault", "note", "headline"))


def sample_report():
    return Report(Severity.WARNING, HEADLINE, findings=(Finding(Severity.WARNING, FAULT), Finding(Severity.NOTE, NOTE)))


def codes_of_reports():
    return [code for name in ("left_out", "restated", "no_fault") for code in load_list()[name]]


def test_every_fault_of_a_report_is_counted_or_has_a_reason():
    known = {*counted(), *codes_of_reports(), *load_list()["advice"]}
    unknown = {code: place for code, place in scan_reports().items() if code not in known}
    assert unknown == {}, f"have a health check yield these, or give a reason in {LIST}"


def test_list_has_no_stale_or_repeated_code():
    assert sorted(set(codes_of_reports()) - (scan_reports().keys() - counted())) == []
    assert [code for code, count in Counter(codes_of_reports()).items() if count > 1] == []


def test_all_advice_has_a_reason():
    logged = {message.meaning.code for message in COROSYNC_MESSAGES if message.level is not Severity.NOTE}
    notes = {message.meaning.code for message in COROSYNC_MESSAGES} - logged
    named = {code for check in registry.CHECKS for code in check.advice} - notes
    assert set(load_list()["advice"]) == set(filter(verdict.is_advice, scan_checks() | logged | named))


def test_scan_finds_a_new_fault():
    assert FaultScan("tests").run(sample_report).keys() == {FAULT.code}
