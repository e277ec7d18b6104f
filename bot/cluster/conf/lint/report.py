"""The report of `corosync lint`."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from bot.cluster.conf.files import ConfCopies, LocalConf, SharedConf, check_copies, config_version
from bot.cluster.conf.lint.engine import lint
from bot.cluster.conf.lint.issue import LintIssue
from bot.cluster.parsing.results import no_answer_finding, worst_severity
from bot.core.action import Finding, Json, NoArgs, PerNode, Report, Severity, Table
from bot.core.i18n import Text, verbatim


@dataclass(frozen=True)
class LintFacts:
    shared: PerNode[SharedConf]
    local: PerNode[LocalConf]


def report(_args: NoArgs, facts: LintFacts, _after: LintFacts) -> Report:
    copies = ConfCopies(facts.shared, facts.local)
    by_digest = {name: _lint_copy(copies, name, text) for name, text in copies.texts.items()}
    found = (*check_copies(copies), *(no_answer_finding(node, reason) for node, reason in facts.shared.silent.items()))
    issues = tuple(issue for each in by_digest.values() for issue in each)
    return Report(
        level=_level(copies, issues, found),
        headline=_headline(copies, issues),
        findings=found,
        tables=tuple(issue_table(each, _title(copies, name)) for name, each in by_digest.items() if each),
        next=(verbatim("/pve-cluster corosync show"),) if copies.texts else (),
        data={
            "files": [
                {
                    "digest": name,
                    "version": config_version(copies.texts[name]),
                    "flaws": [issue_to_json(f) for f in each],
                }
                for name, each in by_digest.items()
            ],
            "silent": {node: reason.render("en") for node, reason in facts.shared.silent.items()},
        },
    )


def issue_table(flaws: Sequence[LintIssue], title: Text | None = None) -> Table:
    """Build a table with one row per issue. `conf lint` prints it too."""
    rows = tuple((LEVELS[issue.level], str(issue.line or "–"), issue.rule, issue.what, issue.fix) for issue in flaws)
    return Table((LEVEL, LINE, RULE, WHY, FIX), rows, title)


def issue_to_json(flaw: LintIssue) -> dict[str, Json]:
    return {
        "code": flaw.what.code,
        "rule": flaw.rule,
        "line": flaw.line,
        "level": flaw.level.value,
        "severity": flaw.level.value,
        "message": flaw.what.render("en"),
        "what": flaw.what.render("en"),
        "fix": flaw.fix.render("en"),
    }


def summarize_issues(flaws: Sequence[LintIssue]) -> Text:
    bad = sum(issue.level is Severity.BAD for issue in flaws)
    warnings = sum(issue.level is Severity.WARNING for issue in flaws)
    if bad:
        errors = Text(en="{n} {n:error|errors}", fr="{n} {n:erreur|erreurs}").format(n=bad)
        text = BROKEN if any(issue.prevents_start for issue in flaws) else RUNS
        return text.format(bad=errors, warnings=_warnings(warnings))
    return WARNED.format(warnings=_warnings(warnings)) if warnings else NOTED if flaws else CLEAN


def _warnings(n: int) -> Text:
    return Text(en="{n} {n:warning|warnings}", fr="{n} {n:avertissement|avertissements}").format(n=n)


def _lint_copy(copies: ConfCopies, name: str, text: str) -> tuple[LintIssue, ...]:
    """Lint one distinct file for each node that has it, since any of them may be missing from its node list."""
    found = [issue for node in copies.nodes_with(name) for issue in lint(text, node)]
    unique = {(issue.rule, issue.line, issue.what.render("en")): issue for issue in found}
    return tuple(unique.values())


def _headline(copies: ConfCopies, issues: tuple[LintIssue, ...]) -> Text:
    if not copies.answering:
        return NO_RESPONSE
    return summarize_issues(issues) if copies.texts else NO_FILE


def _level(copies: ConfCopies, issues: tuple[LintIssue, ...], found: tuple[Finding, ...]) -> Severity:
    if copies.answering and not copies.texts:
        return Severity.NOTE
    levels = [*(issue.level for issue in issues), *(finding.level for finding in found)]
    return worst_severity(levels, answered=bool(copies.answering))


def _title(copies: ConfCopies, name: str) -> Text:
    return TABLE_TITLE.format(nodes=", ".join(copies.nodes_with(name)))


LEVELS = {
    Severity.BAD: Text(en="broken", fr="cassé"),
    Severity.WARNING: Text(en="risky", fr="risqué"),
    Severity.NOTE: Text(en="note", fr="note"),
    Severity.UNKNOWN: Text(en="unknown", fr="inconnu"),
    Severity.GOOD: Text(en="good", fr="bon"),
}
LEVEL = Text(en="Verdict", fr="Verdict")
LINE = Text(en="Line", fr="Ligne")
RULE = Text(en="Rule", fr="Règle")
WHY = Text(en="Why", fr="Pourquoi")
FIX = Text(en="Fix", fr="Remède")
TABLE_TITLE = Text(en="/etc/pve/corosync.conf on {nodes}", fr="/etc/pve/corosync.conf sur {nodes}")
CLEAN = Text(en="No problems found in corosync.conf", fr="Aucun problème détecté dans corosync.conf")
NOTED = Text(en="The file is valid, with notes", fr="Le fichier est valide, avec des remarques")
WARNED = Text(
    en="The file works, but is risky: {warnings}",
    fr="Le fichier marche mais présente des risques : {warnings}",
)
BROKEN = Text(
    en="The file is invalid: {bad}, {warnings}. Fix it before restarting anything",
    fr="Le fichier est invalide : {bad}, {warnings}. Corrigez-le avant tout redémarrage",
)
RUNS = Text(
    en="corosync can run with this file, but it needs correcting: {bad}, {warnings}",
    fr="corosync peut tourner avec ce fichier, mais il est à corriger : {bad}, {warnings}",
)
NO_RESPONSE = Text(
    en="No node responded: cannot read corosync.conf", fr="Aucun nœud n'a répondu : impossible de lire corosync.conf"
)
NO_FILE = Text(
    en="No /etc/pve/corosync.conf on any node: the nodes are standalone, or pmxcfs is not running",
    fr="Aucun nœud n'a de /etc/pve/corosync.conf : ils sont autonomes ou pmxcfs est arrêté",
)
