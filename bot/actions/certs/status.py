"""`certs status`: show each node's certificates, their expiry dates and which one pveproxy serves."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime

from bot.actions.certs.messages import node_count
from bot.cluster.certs import faults
from bot.cluster.certs.acme import NodeAcme
from bot.cluster.certs.checks import acme_queries, check_certificates, format_days
from bot.cluster.certs.facts import Certificate, Certificates
from bot.cluster.health import failed_tasks
from bot.cluster.health.coverage import not_checked
from bot.cluster.health.headlines import lead_with_cause
from bot.cluster.health.nodes.renewals import explain_expiry, failed_orders
from bot.cluster.host.repair_advice import FIND_PMXCFS_REPAIR
from bot.cluster.parsing.results import absent_hosts, no_answer_finding, worst_severity
from bot.cluster.pve.members import Members
from bot.cluster.task_failures.findings import describe_failures, select_persistent
from bot.cluster.task_failures.tasks import FailureFacts
from bot.core.action import NOT_QUERIED, Finding, FollowupReads, Json, NoArgs, PerNode, Report, Severity, Table
from bot.core.i18n import Text, suggest, verbatim
from bot.core.names import NodeName


@dataclass(frozen=True)
class Facts:
    certificates: PerNode[Certificates]
    acme: PerNode[NodeAcme] = NOT_QUERIED
    members: PerNode[Members] = NOT_QUERIED
    failures: FailureFacts = field(default_factory=FailureFacts, kw_only=True)


def followup_facts(_args: NoArgs, facts: Facts) -> FollowupReads:
    by_node = facts.certificates.by_node
    return {
        "acme": acme_queries(by_node),
        "members": dict.fromkeys(by_node, Members.ARGV),
        **facts.failures.followup_reads(),
    }


def report(_args: NoArgs, facts: Facts, _after: Facts) -> Report:
    by_node = facts.certificates.by_node
    unmounted = [node for node, state in facts.members.by_node.items() if not state.mounted]
    listed = {node for members in facts.members.by_node.values() for node in members.nodes}
    absent = absent_hosts(facts.certificates, listed)
    unread = {**facts.members.errors, **facts.certificates.errors}
    findings = (
        *_check_certificates(facts),
        *(
            Finding(Severity.WARNING, NOT_MOUNTED.format(node=node), FIND_PMXCFS_REPAIR.format(node=node))
            for node in unmounted
        ),
        *(no_answer_finding(node, reason) for node, reason in unread.items() if node not in absent),
    )
    is_only_unmounted = {finding.code for finding in findings} == {NOT_MOUNTED.code}
    level = worst_severity((finding.level for finding in findings), answered=bool(by_node))
    result = Report(
        level,
        NOT_CHECKED.format(nodes=", ".join(unmounted)) if is_only_unmounted else _headline(level, by_node),
        pairs=_list_unchecked_keys(by_node),
        findings=findings,
        tables=(_table(by_node), _fingerprints(by_node)) if by_node else (),
        next=(suggest("nodes"), suggest("help certs")),
        data={
            "nodes": {node: [_data(c, certs) for c in certs.by_file.values()] for node, certs in by_node.items()},
            "silent": {node: reason.render("en") for node, reason in facts.certificates.errors.items()},
        },
    )
    return lead_with_cause(result) if by_node and not is_only_unmounted else result


def _check_certificates(facts: Facts) -> list[Finding]:
    by_node = facts.certificates.by_node
    orders = failed_orders(facts.failures, by_node)
    findings = [
        *explain_expiry(check_certificates(by_node, facts.acme, facts.members), orders),
        *describe_failures(select_persistent(orders)),
    ]
    tasks = facts.failures.on([node for node, acme in facts.acme.by_node.items() if acme.plugin_of])
    return [*failed_tasks.without_restated(findings), *not_checked({failed_tasks.TOPIC: (tasks.history, tasks.logs)})]


def _list_unchecked_keys(by_node: Mapping[NodeName, Certificates]) -> tuple[tuple[Text, Text], ...]:
    nodes = [node for node, certs in by_node.items() if certs.by_file.keys() - certs.key_states.keys()]
    return ((_KEYS_NOT_CHECKED, verbatim(", ".join(nodes))),) if nodes else ()


def _headline(level: Severity, by_node: Mapping[NodeName, Certificates]) -> Text:
    if level is Severity.UNKNOWN:
        return NO_NODE_ANSWERED
    if level is not Severity.GOOD:
        return NOT_ALL_GOOD.format(nodes=node_count(len(by_node)))
    left = [certs.days_left(c) for certs in by_node.values() for c in certs.by_file.values()]
    return ALL_GOOD.format(days=format_days(min(left, default=0)), nodes=node_count(len(by_node)))


def _table(by_node: Mapping[NodeName, Certificates]) -> Table:
    rows = tuple(
        (
            node,
            SERVED.format(file=certificate.file) if _is_served(certificate, certs) else certificate.file,
            str(certs.days_left(certificate)),
            format_date(certificate.not_after_us),
            certificate.issuer,
        )
        for node, certs in by_node.items()
        for certificate in certs.by_file.values()
    )
    return Table((NODE, FILE, DAYS, UNTIL, ISSUER), rows, minor_columns=2)


def _is_served(certificate: Certificate, certs: Certificates) -> bool:
    return certificate.file == faults.loaded_file(certs) and not faults.describe_fault(certs, certificate.file)


def _fingerprints(by_node: Mapping[NodeName, Certificates]) -> Table:
    rows = tuple((node, certs.served.fingerprint) for node, certs in by_node.items() if certs.served)
    return Table((NODE, FINGERPRINT), rows, JOIN_FINGERPRINTS)


def _data(certificate: Certificate, certs: Certificates) -> Json:
    return {
        "file": certificate.file,
        "subject": certificate.subject,
        "issuer": certificate.issuer,
        "not_after_us": certificate.not_after_us,
        "days_left": certs.days_left(certificate),
        "fingerprint": certificate.fingerprint,
        "names": [*certificate.names],
        "served": _is_served(certificate, certs),
    }


def format_date(at_us: int) -> str:
    return datetime.fromtimestamp(at_us / 1_000_000, tz=UTC).strftime("%Y-%m-%d")


ALL_GOOD = Text("All certificates are valid; the first expires in {days} ({nodes})")
NOT_ALL_GOOD = Text("Certificates read on {nodes}")
NOT_CHECKED = Text("Certificates not checked on {nodes}")
_KEYS_NOT_CHECKED = Text("Private keys not checked")
NOT_MOUNTED = Text(
    "/etc/pve is not mounted on {node}, so its certificates cannot be read", code="cert.pmxcfs-not-mounted"
)
NO_NODE_ANSWERED = Text("Cannot read the certificates: no node responded")
NODE = Text("Node")
FILE = Text("File")
ISSUER = Text("Issuer")
UNTIL = Text("Expires (UTC)")
DAYS = Text("Days left")
SERVED = Text("{file} (served)")
FINGERPRINT = Text("SHA-256 fingerprint")
JOIN_FINGERPRINTS = Text("Fingerprints for pvecm add --fingerprint, by existing member")
