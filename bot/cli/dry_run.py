"""Print a dry run: first the outline that its card would show, then the full plan."""

from dataclasses import replace

from bot.cli.output import print_line, print_report
from bot.commands.plans.outline import format_outline
from bot.commands.plans.summary import describe_quorum
from bot.core.action import CodeBlock, Report, Severity
from bot.core.i18n import Language, Text, verbatim
from bot.core.plan import Plan
from bot.slack.views.dry_run import lead_findings
from bot.slack.views.request_summary import render_diff


def print_dry_run(report: Report, plan: Plan, language: Language) -> None:
    """Print every finding and script of `report`. Findings that the outline merges or omits follow it."""
    plan = replace(plan, findings=report.findings)
    leading = lead_findings(plan, language)
    quorum = ((_EFFECT, describe_quorum(plan.before, plan.after, plan.findings)),) if plan.before and plan.after else ()
    pairs = (*quorum, *report.pairs)
    outline = (*_changed_lines(plan, language), *format_outline(plan))
    print_report(replace(report, findings=leading, findings_first=True, pairs=pairs, code=outline), language)
    others = tuple(finding for finding in report.findings if finding not in leading)
    if others or report.code:
        print_line("")
        print_report(Report(Severity.NOTE, _FULL_PLAN, findings=others, code=report.code), language)


def _changed_lines(plan: Plan, language: Language) -> tuple[CodeBlock, ...]:
    """Return the first changes to corosync.conf, if any."""
    title, _, lines = "\n".join(block.text for block in render_diff(plan, language, is_abridged=True)).partition("\n")
    return (CodeBlock(verbatim(title), lines),) if lines else ()


_EFFECT = Text("Effect")
_FULL_PLAN = Text("Full plan")
