"""Check for certificates that expire, are unusable or not served, have the wrong names or are not yet valid."""

from collections.abc import Iterator

from bot.cluster.certs import ca_checks, checks, faults
from bot.cluster.certs.checks import check_certificates
from bot.cluster.certs.facts import NODE, Certificates
from bot.cluster.health.declaration import Alert, InRollout, InStatus, Topic, codes_in, declare, unread
from bot.cluster.health.evidence import with_evidence
from bot.cluster.health.facts import Facts
from bot.cluster.health.nodes.renewals import explain_expiry, failed_orders
from bot.cluster.health.task_reads import tasks_of
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName


def check(facts: Facts) -> Iterator[Finding]:
    by_node = facts.certificates.by_node
    findings = check_certificates(by_node, facts.acme, members=facts.members)
    yield from explain_expiry(findings, failed_orders(tasks_of(facts), by_node))
    for node, certs in by_node.items():
        yield from _check_served(facts, node, certs)
        yield from _check_not_before(node, certs)
        yield from _check_names(facts, node, certs)


def _check_served(facts: Facts, node: NodeName, certs: Certificates) -> Iterator[Finding]:
    """Compare the certificate served on port 8006 with the node's files."""
    served = facts.served.by_node.get(node)
    if served is None or certs.served is None:
        return
    if not served.fingerprint:
        yield with_evidence(
            Finding(Severity.BAD, NOT_SERVED.format(node=node), START.format(node=node), subject=Subject((node,))),
            ERROR_EVIDENCE.format(node=node, why=served.why),
        )
    elif served.fingerprint != certs.served.fingerprint and not faults.describe_fault(certs, certs.served.file):
        values = {"node": node, "shown": served.fingerprint, "file": certs.served.file, "own": certs.served.fingerprint}
        yield with_evidence(
            Finding(
                Severity.WARNING, STALE_SERVED.format(node=node), RELOAD.format(node=node), subject=Subject((node,))
            ),
            FINGERPRINTS.format(**values),
        )


def _check_not_before(node: NodeName, certs: Certificates) -> Iterator[Finding]:
    for certificate in certs.by_file.values():
        ahead_us = certificate.not_before_us - certs.asked_at_us
        if ahead_us > 0:
            values = {"node": node, "file": certificate.file, "minutes": -(-ahead_us // 60_000_000)}
            yield Finding(
                Severity.BAD, NOT_YET_VALID.format(**values), CLOCKS.format(node=node), subject=Subject((node,))
            )


def _check_names(facts: Facts, node: NodeName, certs: Certificates) -> Iterator[Finding]:
    """Check the names in pve-ssl.pem. Those in a custom certificate are the administrator's choice."""
    node_cert, address = certs.by_file.get(NODE), facts.own_name.by_node.get(node)
    if node_cert is None or address is None or address.address is None or certs.served is not node_cert:
        return
    missing = [name for name in (node, address.address) if name not in node_cert.names]
    if missing and node_cert.names and not certs.is_external:
        values = {"node": node, "missing": ", ".join(missing)}
        finding = Finding(
            Severity.WARNING,
            NAME_MISSING.format(**values),
            RENEW,
            command=f"certs renew --node {node}",
            subject=Subject((node,)),
        )
        yield with_evidence(finding, NAMES.format(node=node, names=", ".join(node_cert.names)))


NOT_SERVED = Text(
    "{node} serves no certificate on port 8006: the web interface and the API are down",
    code="cert.not-served",
    traits=FindingTrait.CAUSED_BY_SHUTDOWN,
)
START = Text("On {node}: {log_command}; systemctl restart pveproxy").suggest_log("systemctl status pveproxy")
ERROR_EVIDENCE = Text("{node}, at its own address: {why}")
STALE_SERVED = Text(
    "{node} serves an outdated certificate: pveproxy was not reloaded after the last renewal",
    code="cert.served-differs",
)
RELOAD = Text("Run {suggestion}, or on the node: systemctl reload-or-restart pveproxy").suggest(
    "daemon restart pveproxy --node {node}"
)
FINGERPRINTS = Text("{node}: serves {shown}; {file} is {own}")
NOT_YET_VALID = Text(
    "{node}: {file} is not valid for another {minutes} min by the bot's clock: the issuer's clock was ahead",
    code="cert.not-yet-valid",
)
CLOCKS = Text("Compare the clocks: on {node}, timedatectl and chronyc tracking")
NAME_MISSING = Text(
    "{node}: pve-ssl.pem does not cover {missing}: the name or address changed after it was issued",
    code="cert.name-missing",
)
NAMES = Text("{node}: the certificate covers {names}")
RENEW = Text("Renew the certificate; its fingerprint will change")

ENDS = "ends"
_FILE = ("node", "file")
CHECK = declare(
    "certificates",
    check,
    Topic(
        "certificates",
        Text("certificates"),
        lambda facts: (facts.certificates, facts.acme),
        unknown=lambda facts: unread(facts, facts.certificates),
    ),
    Topic("web", Text("certificate on port 8006"), lambda facts: (facts.served,)),
    status=InStatus.CAUSES,
    rollout=InRollout.HALT,
    traits=FindingTrait.MINOR,
    command="certs status",
    alerts=(
        Alert(
            ENDS,
            {_FILE: (checks.EXPIRING,), ("file",): (checks.CA_EXPIRING,)},
            topic="certificates",
            is_cluster_wide=True,
            worse="expired",
            only_if=lambda finding: finding.level is Severity.BAD,
            can_wait=True,
            resolved=(
                Text("{node}: {file} is no longer about to expire"),
                Text("The cluster CA ({file}) is no longer about to expire"),
            ),
        ),
        Alert(
            "expired",
            {_FILE: (checks.EXPIRED,), ("file",): (checks.CA_EXPIRED,)},
            topic="certificates",
            is_cluster_wide=True,
            resolved=(
                Text("{node} no longer has an expired {file}"),
                Text("The cluster CA ({file}) is no longer expired"),
            ),
        ),
        Alert(
            "web-certificate",
            {("node",): (faults.UNUSABLE, checks.NONE_SERVED)},
            topic="certificates",
            resolved=Text("{node} no longer has a certificate or key that stops pveproxy"),
        ),
        Alert(
            "unusable",
            {_FILE: (faults.NODE_UNUSABLE, faults.CUSTOM_IGNORED)},
            topic="certificates",
            can_wait=True,
            resolved=Text("{node} no longer has an unusable {file} beside the certificate that pveproxy loads"),
        ),
        Alert(
            "cluster-ca",
            {(): (checks.CA_BROKEN, checks.CA_MISSING, faults.CA_KEY_UNUSABLE)},
            topic="certificates",
            is_cluster_wide=True,
            can_wait=True,
            resolved=Text("The cluster CA no longer has a missing or unusable file"),
        ),
    ),
    without_alert=(NOT_SERVED.code, STALE_SERVED.code, NOT_YET_VALID.code, NAME_MISSING.code),
    passes_on=codes_in(checks, ca_checks, faults),
)
