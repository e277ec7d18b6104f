"""Relate the failed ACME orders and renewals to the certificates that they were to replace."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace

from bot.cluster._failures.findings import quote_failures
from bot.cluster._failures.tasks import CERTIFICATE, FailureFacts, TaskFailure
from bot.cluster.certs.checks import ACME_FIX, SOON_DAYS
from bot.cluster.certs.facts import CUSTOM, Certificates
from bot.cluster.health.evidence import with_sentence
from bot.core.action import Finding
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.units import SECOND_US


def failed_orders(tasks: FailureFacts, by_node: Mapping[NodeName, Certificates]) -> list[TaskFailure]:
    orders = (failure for failure in tasks.unresolved if failure.operation == CERTIFICATE)
    return [failure for failure in orders if not is_replaced(failure, by_node.get(failure.node))]


def is_replaced(failure: TaskFailure, certificates: Certificates | None) -> bool:
    """Return whether the certificate was replaced or removed since. Doing so by hand leaves no task."""
    if certificates is None:
        return False
    custom = certificates.by_file.get(CUSTOM)
    if custom and custom.not_before_us > failure.task.started_s * SECOND_US:
        return True
    return failure.task.type == "acmerenew" and (custom is None or certificates.days_left(custom) > SOON_DAYS)


def explain_expiry(findings: Iterable[Finding], failures: Iterable[TaskFailure]) -> Iterator[Finding]:
    """Replace the advice to order again with the reason why the last order failed."""
    by_node = {failure.node: failure for failure in failures}
    for finding in findings:
        advises_order = finding.fix is not None and finding.fix.is_from(ACME_FIX)
        if advises_order and (failure := by_node.get(finding.subject.nodes[0])):
            yield replace(
                with_sentence(finding, quote_failures([failure])), fix=REPAIR_FIRST, command="certs acme list"
            )
        else:
            yield finding


REPAIR_FIRST = Text("A new order uses the same account, domains and plugin, so fix that error first")
