"""The reads behind the health checks, and what is reported if the read-only login's reader cannot run them."""

from collections.abc import Mapping, Sequence
from typing import Any

from bot.core.action import Finding, PerNode, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName

Reads = Mapping[str, Sequence[PerNode[Any]]]
"""The facts that each topic needs, by its key."""

NO_ANSWERS: PerNode[Any] = PerNode({}, {})
"""The default of an optional facts field. Unlike with `NOT_QUERIED`, the fact is still read from every node."""


def reader_finding(errors: Mapping[NodeName, Text], checks: Text | None = None) -> Finding:
    """Report the nodes with a reader error. One command updates them all, so the first error gives the advice."""
    nodes = tuple(sorted(errors))
    text = NO_READER.format(nodes=", ".join(nodes), checks=checks or _SOME)
    return Finding(Severity.UNKNOWN, text, errors[nodes[0]], subject=Subject(nodes))


NO_READER = Text(
    "{nodes}: not checked, because the reader is missing or outdated: {checks}",
    code="node.reader-outdated",
    traits=FindingTrait.ABOUT_MEMBERSHIP | FindingTrait.SHOWN_TO_DELEGATES,
)
_SOME = Text("some reads failed")
