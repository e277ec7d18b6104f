"""The linter's entry point. It exists because `corosync -t` accepts many broken files."""

from collections.abc import Iterator
from functools import lru_cache

from bot.cluster.conf.lint import links, nodes, quorum, totem, values
from bot.cluster.conf.lint.issue import LintIssue, LintRule
from bot.cluster.conf.parser import ConfSyntaxError, Section, parse
from bot.core.action import Severity
from bot.core.i18n import Text
from bot.core.names import NodeName

RULES: tuple[LintRule, ...] = (
    *values.RULES,
    *totem.RULES,
    *nodes.RULES,
    *links.RULES,
    *quorum.RULES,
)
MESSAGE_MODULES = (values, totem, nodes, links, quorum)
_ORDER = (Severity.BAD, Severity.UNKNOWN, Severity.WARNING, Severity.NOTE, Severity.GOOD)


def lint(text: str, local: NodeName | None = None) -> tuple[LintIssue, ...]:
    """Return the issues in `text`, by severity and then line. `local` is the node that holds the file."""
    if text.startswith("\ufeff"):
        return (LintIssue("byte-order-mark", 1, Severity.BAD, BOM, BOM_FIX), *lint(text.lstrip("\ufeff"), local))
    try:
        root, names, issues = _run_rules(text)
    except ConfSyntaxError as bad:
        return (LintIssue("syntax", bad.line, Severity.BAD, bad.why.with_code("conf.syntax-error"), SYNTAX_FIX),)
    all_issues = [*issues, *(_check_local_node(root, names, local) if local else ())]
    return tuple(sorted(all_issues, key=lambda issue: (_ORDER.index(issue.level), issue.line)))


@lru_cache(maxsize=8)
def _run_rules(text: str) -> tuple[Section, frozenset[str], tuple[LintIssue, ...]]:
    """List the nodes and run the node-independent rules. The result is cached because nodes usually share one file."""
    root = parse(text)
    names = frozenset(node.get("name") for node in root.sections("nodelist", "node"))
    return root, names, tuple(issue for rule in RULES for issue in rule(root))


def worst_issue_severity(flaws: tuple[LintIssue, ...]) -> Severity:
    return flaws[0].level if flaws else Severity.GOOD


def _check_local_node(root: Section, names: frozenset[str], local: NodeName) -> Iterator[LintIssue]:
    if names and local not in names:
        line = next((section.line for section in root.sections("nodelist")), 0)
        yield LintIssue("local-node", line, Severity.BAD, NOT_LISTED.format(node=local), NOT_LISTED_FIX)


SYNTAX_FIX = Text("Correct that line, or corosync rejects the whole file")
NOT_LISTED = Text(
    "{node} is missing from its own nodelist: corosync cannot start there", code="conf.local-node-missing"
)
NOT_LISTED_FIX = Text("If the node was removed, separate it properly; if its host name changed, change it back")
BOM = Text(
    "the file starts with a byte-order mark, which corosync reads as part of the first line",
    code="conf.byte-order-mark",
)
BOM_FIX = Text("Save it as UTF-8 without BOM")
ENGINE_CODES = ("conf.syntax-error", NOT_LISTED.code, BOM.code)
