"""The labels of the topics that the health checks cover, and findings for those that could not be checked."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from bot.core.action import Finding, PerNode, Severity, Subject
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName

if TYPE_CHECKING:
    from bot.cluster.health.declaration import Topic

Reads = Mapping[str, Sequence[PerNode[Any]]]
"""The facts that each check needs, by its key in `CHECKS`."""

NO_ANSWERS: PerNode[Any] = PerNode({}, {})
"""The default of an optional facts field. Unlike with `NOT_QUERIED`, the fact is still read from every node."""

SUDO_REFUSED = "ssh.sudo-refused"
_READER_ERRORS = "ssh.sudo-reader-"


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
                finding = Finding(Severity.NOTE if _topics()[check].is_minor else level, text, subject=Subject((node,)))
                failed.setdefault((node, reason.render("en")), finding)
    yield from failed.values()
    if without_reader:
        yield reader_finding(without_reader, check_names(affected))
    for where, checks in refused.items():
        text = REFUSED.format(nodes=", ".join(where), checks=check_names(checks))
        yield Finding(Severity.NOTE, text, ALLOW, subject=Subject(where))


def is_reader_error(error: Text) -> bool:
    """Return whether a read failed because the read-only login's reader is missing or outdated."""
    return error.code.startswith(_READER_ERRORS)


def reader_finding(errors: Mapping[NodeName, Text], checks: Text | None = None) -> Finding:
    """Report the nodes with a reader error. One command updates them all, so the first error gives the advice."""
    nodes = tuple(sorted(errors))
    text = NO_READER.format(nodes=", ".join(nodes), checks=checks or _SOME)
    return Finding(Severity.UNKNOWN, text, errors[nodes[0]], subject=Subject(nodes))


def check_names(checks: Collection[str]) -> Text:
    return join_texts((CHECKS[check] for check in checks), ", ")


class _Labels(Mapping[str, Text]):
    def __getitem__(self, key: str) -> Text:
        return _topics()[key].label

    def __iter__(self) -> Iterator[str]:
        return iter(_topics())

    def __len__(self) -> int:
        return len(_topics())


def _topics() -> Mapping[str, Topic]:
    from bot.cluster.health.registry import TOPICS  # its checks import this module

    return TOPICS


CHECKS: Mapping[str, Text] = _Labels()
"""The label of each topic, as the checks declare it."""
FAILED = Text("{node}: {check} not checked: {why}", code="node.check-failed")
REFUSED = Text("{nodes}: not checked, because sudo does not allow the commands: {checks}", code="node.not-checked")
ALLOW = Text("`pve-cluster-bot check` names the command that sets up a read-only login with every check")
NO_READER = Text(
    "{nodes}: not checked, because the reader is missing or outdated: {checks}", code="node.reader-outdated"
)
_SOME = Text("some reads failed")
