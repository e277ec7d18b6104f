"""The brief form of a health report, for a phone."""

from collections.abc import Iterator
from typing import cast

from bot.cluster.changes.return_offers import OVERWRITES
from bot.cluster.health.brief import Selection, is_data_risk, needs_evidence, select_findings
from bot.cluster.health.evidence import ceph_check_of, evidence_of, without_evidence
from bot.cluster.health.headlines import split_lead
from bot.core.action import Brief, Finding, Json, Report, Severity
from bot.core.attachments import NavButton
from bot.core.down_guests import AWAITS_RESTORE, is_down_guest
from bot.core.i18n import Language, Text, literal
from bot.core.names import abbreviate
from bot.core.wording.slash_command import slash_command
from bot.slack.views import block_kit
from bot.slack.views.block_kit import Block
from bot.slack.views.button_labels import label_shows


def render_brief(report: Report, brief: Brief, language: Language, cluster: str) -> list[Block]:
    """Render the worst findings with their fixes first, count the others, and link to the full report."""
    lead, others = split_lead(report, language)
    selection = select_findings(report, others, brief.findings_max)
    is_terse = brief.findings_max is not None

    def advice(finding: Finding) -> list[Block]:
        button = block_kit.suggestion_button(finding, cluster, language)
        fix = f"→ {finding.fix.render(language)}" if finding.fix else ""
        if button and label_shows(
            finding.command, language
        ):  # the button completes a sentence that ends in its command
            fix = fix.removesuffix(f" {slash_command()} {finding.command}")
        return [*block_kit.paragraph("" if fix == "→" else fix), *button]

    def details(finding: Finding, lines: list[str]) -> list[Block]:
        omitted = _evidence_lines(finding, language) if is_terse and not needs_evidence(finding) else []
        return block_kit.paragraph("\n".join(line for line in lines if line not in omitted))

    blocks = block_kit.headline(report.level, report.headline, language)
    if lead:
        blocks += [*advice(lead.finding), *details(lead.finding, lead.details.split("\n"))]
    advised = {_kind(lead.finding)} if lead else set()
    for finding, alike in selection.shown:
        first, *rest = finding.text.render(language).split("\n")
        is_essential = is_data_risk(finding) or finding.code == OVERWRITES.code  # the only way to end its warning
        is_advised = not is_terse or not advised or (is_essential and _kind(finding) not in advised)
        advised.add(_kind(finding))
        title = Finding(finding.level, literal(first, first).with_code(finding.code))
        is_down = is_down_guest(finding) or finding.code == AWAITS_RESTORE
        buttons = block_kit.suggestion_button(finding, cluster, language) if is_down else []
        parts = [*block_kit.finding(title, language), *(advice(finding) if is_advised else buttons)]
        parts += details(finding, rest)
        blocks += block_kit.merge_rich_text(parts)
        blocks += block_kit.paragraph(_count_alike(alike).render(language)) if alike else []
    counts = [text.render(language) for text in _count_omitted(selection)]
    blocks += block_kit.paragraph("\n".join(counts))
    state = (*([report.summary] if report.summary else []), *brief.lines)
    blocks += block_kit.paragraph("\n".join(text.render(language) for text in state))
    blocks += [block_kit.context(text.render(language)) for text in brief.small_lines]
    if not is_terse:
        blocks += block_kit.pairs(report.pairs, language)
    rows: list[Block] = []
    for command in report.commands:
        rows += block_kit.command_button(command, cluster, language) if command in brief.commands else []
    full = NavButton(_FULL_REPORT, f"{brief.full} --cluster {cluster}" if cluster else brief.full)
    navigation = block_kit.navigation_buttons((full,) if is_terse or counts else (), language)
    if rows and navigation:
        return [*blocks, *rows[:-1], _join_rows(rows[-1], navigation[0])]
    return [*blocks, *rows, *navigation]


def _join_rows(first: Block, second: Block) -> Block:
    """Put two rows of buttons in one. Their action IDs must differ."""
    buttons = [*cast("list[Json]", first.block["elements"]), *cast("list[Json]", second.block["elements"])]
    return Block({"type": "actions", "elements": buttons}, f"{first.text} · {second.text}")


def _kind(finding: Finding) -> str:
    return ceph_check_of(finding) or finding.code


def _evidence_lines(finding: Finding, language: Language) -> list[str]:
    """Return the lines from the "Seen:" label to the last piece of evidence."""
    start = without_evidence(finding.text).render(language).count("\n") + 1
    evidence = [line.render(language) for line in evidence_of(finding.text)]
    count = sum(line.count("\n") + 1 for line in evidence) + (len(evidence) > 1)  # a list has its label on a line
    return finding.text.render(language).split("\n")[start : start + count]


def _count_alike(findings: list[Finding]) -> Text:
    nodes = sorted({node for finding in findings for node in finding.subject.nodes})
    return (_REPEATED_ON if nodes else _REPEATED).format(n=len(findings), nodes=abbreviate(nodes))


def _count_omitted(selection: Selection) -> Iterator[Text]:
    if selection.further:
        problems = sum(finding.level is Severity.BAD for finding in selection.further)
        yield from [_PROBLEMS.format(n=problems)] if problems else []
        yield from [_FURTHER.format(n=rest)] if (rest := len(selection.further) - problems) else []
    if selection.minor:
        yield _MINOR.format(n=len(selection.minor))


_FULL_REPORT = Text("Full report")
_REPEATED = Text("… and {n} more like the above")
_REPEATED_ON = Text("… and {n} more like the above, on {nodes}")
_FURTHER = Text("… and {n} other {n:finding|findings}")
_PROBLEMS = Text("… and {n} other {n:problem|problems}")
_MINOR = Text("… and {n} minor {n:finding|findings}")
