"""Explain a delegated run that has ended because one of its guests has left the delegation."""

from dataclasses import replace

from bot.approvals.delegation_record import record_of
from bot.commands.delegation.binding import check_guests
from bot.commands.delegation.guests import read_guests
from bot.commands.reads.gather import FactCollector
from bot.commands.replies.suggestions import keep_buttons
from bot.core.action import Finding, Report, Severity, Subject
from bot.core.i18n import Text
from bot.core.plan import Plan
from bot.core.run_result import UNREPEATABLE_KEY, worst_level


def with_departures(report: Report, plan: Plan, collector: FactCollector) -> Report:
    """Lead a failure report with the guests that have lost their pool or tag, and offer no command for those.

    Raises:
        UserError: The pools and tags are unavailable.
    """
    record = record_of(plan)
    if record is None:
        return report
    known = read_guests(collector)
    departures = []
    departed = set()
    for guest in record.guests:
        for refusal in check_guests(replace(record, guests=(guest,)), known):
            departures.append(Finding(Severity.WARNING, refusal.text, subject=Subject(guests=(guest.vmid,))))
            departed.add(guest.vmid)
    if not departures:
        return report

    def spares_departed(line: str) -> bool:
        command = report.parsed_commands.get(line)
        return command is not None and departed.isdisjoint(command.guests)

    def is_sound(advice: Text) -> bool:
        return all(spares_departed(line) for line, _button in advice.suggestions())

    findings = []
    for finding in report.findings:
        findings.append(replace(finding, fix=None) if finding.fix and not is_sound(finding.fix) else finding)
    explained = replace(
        report,
        level=worst_level(report.level, Severity.WARNING),
        findings=(*departures, *findings),
        next=tuple(filter(is_sound, report.next)),
        data={**report.data, UNREPEATABLE_KEY: True},
    )
    return keep_buttons(explained, spares_departed)
