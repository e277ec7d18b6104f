"""The labels of the topics that the health checks cover, and findings for those that could not be checked."""

from collections.abc import Collection, Iterator, Mapping

from bot.cluster.health.reads import Reads, reader_finding
from bot.cluster.health.registry import TOPICS
from bot.core.action import Finding, Severity, Subject
from bot.core.delegate_findings import READ_FAILED, for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName
from bot.core.silence import is_reader_error

CHECKS: Mapping[str, Text] = {key: topic.label for key, topic in TOPICS.items()}
"""The label of each topic, as the checks declare it."""
SUDO_REFUSED = "ssh.sudo-refused"


def not_checked(reads: Reads, skip: Collection[NodeName] = (), level: Severity = Severity.NOTE) -> Iterator[Finding]:
    """Report failed reads at `level`, except on the nodes in `skip`. Reads that sudo refuses are grouped into notes."""
    refused: dict[tuple[NodeName, ...], list[str]] = {}
    without_reader: dict[NodeName, Text] = {}
    affected: dict[str, None] = {}
    failed: dict[tuple[NodeName, str], Finding] = {}
    for check, facts in reads.items():
        errors = [(node, reason) for fact in facts for node, reason in fact.errors.items() if node not in skip]
        if nodes := sorted({node for node, reason in errors if reason.code == SUDO_REFUSED}):
            refused.setdefault(tuple(nodes), []).append(check)
        for node, reason in errors:
            if is_reader_error(reason):
                without_reader[node], affected[check] = reason, None
            elif reason.code != SUDO_REFUSED:
                text = FAILED.format(node=node, check=CHECKS[check], why=reason)
                finding = Finding(Severity.NOTE if TOPICS[check].is_minor else level, text, subject=Subject((node,)))
                failed.setdefault((node, reason.render("en")), finding)
    yield from failed.values()
    if without_reader:
        yield reader_finding(without_reader, check_names(affected))
    for where, checks in refused.items():
        text = REFUSED.format(nodes=", ".join(where), checks=check_names(checks))
        yield Finding(Severity.NOTE, text, ALLOW, subject=Subject(where))


def check_names(checks: Collection[str]) -> Text:
    return join_texts((CHECKS[check] for check in checks), ", ")


FAILED = for_delegates(
    Text("{node}: {check} not checked: {why}", code="node.check-failed", traits=FindingTrait.NOT_CHECKED), READ_FAILED
)
REFUSED = Text(
    "{nodes}: not checked, because sudo does not allow the commands: {checks}",
    code="node.not-checked",
    traits=FindingTrait.NOT_CHECKED | FindingTrait.SHOWN_TO_DELEGATES,
)
ALLOW = Text("`pve-cluster-bot check` names the command that sets up a read-only login with every check")
