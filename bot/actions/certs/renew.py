"""`certs renew --node NODE`: sign a new pve-ssl.pem with the cluster CA and reload pveproxy."""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace

from bot.actions.certs import archive, checks, messages, steps
from bot.actions.certs.facts import Facts, current_votes
from bot.actions.certs.status import format_date
from bot.actions.certs.update import describe_renewed_ca
from bot.cluster.certs import faults
from bot.cluster.certs.facts import CUSTOM, NODE
from bot.core.action import Cell, Finding, Json, Report, Severity, Step, Table, Votes
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, suggest
from bot.core.names import NodeName

SETTLE_S = 20  # the pveproxy reload returns before all workers are replaced


@dataclass(frozen=True)
class Args:
    node: NodeName = field(kw_only=True)


def nodes_to_query(args: Args) -> tuple[NodeName, ...]:
    return (args.node,)


def check(args: Args, facts: Facts) -> list[Finding]:
    return [
        *checks.check_nodes((args.node,), facts),
        *checks.check_ca_intact(facts),
        *checks.check_ca_key(facts),
        *checks.check_ca_expiry(facts),
        *archive.warn_archived(args.node, facts),
        *warn_custom_certificate(args.node, facts),
        *_notes(args.node, facts),
    ]


def warn_custom_certificate(node: NodeName, facts: Facts) -> Iterator[Finding]:
    """Warn about a custom certificate, which pveproxy prefers and `pvecm updatecerts` never changes."""
    custom = facts.certificate(node, CUSTOM)
    if custom and not facts.fault(node, CUSTOM):
        has_successor = faults.advise_installing(node, facts.certificates.by_node[node]) is not None
        yield Finding(
            Severity.WARNING,
            CUSTOM_UNCHANGED.format(node=node, issuer=custom.issuer, until=format_date(custom.not_after_us)),
            None if has_successor else RENEW_CUSTOM.format(node=node),
        )


def _notes(node: NodeName, facts: Facts) -> Iterator[Finding]:
    if not facts.certificate(node, CUSTOM) or facts.fault(node, CUSTOM):
        yield Finding(Severity.WARNING, FINGERPRINT_CHANGES.format(node=node), SEE_FINGERPRINT)
    yield Finding(Severity.NOTE, SESSIONS_INTERRUPTED.format(node=node))
    yield Finding(Severity.NOTE, LIFETIME)
    yield Finding(Severity.NOTE, messages.MAY_RENEW_CA)
    if facts.fingerprint(node) and not facts.serves_current_certificate(node):
        yield Finding(Severity.NOTE, STALE_SERVED.format(node=node))


def summarize(args: Args, facts: Facts) -> Text:
    certificate = facts.certificate(args.node)
    until = format_date(certificate.not_after_us) if certificate else messages.NONE
    return SUMMARY.format(node=args.node, until=until)


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    return *archive.archive_steps(args.node, facts), steps.renew(args.node, facts), steps.reload(args.node)


def preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    node = args.node
    return {
        "cluster": facts.identity.by_node[node].cluster,
        "config_version": facts.version(node),
        "node": node,
        "certificate": facts.fingerprint(node),
        "custom": facts.fingerprint(node, CUSTOM),
    }


def predict_votes(args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    now = current_votes(facts, args.node)
    return now, now


def describe_undo(_args: Args, _facts: Facts) -> Text:
    return archive.describe_archive(_args.node, _facts) or UNDO


def report(args: Args, before: Facts, after: Facts) -> Report:
    level, text = _outcome(args.node, before, after)
    return _build_report(args.node, before, after, level, text)


def _outcome(node: NodeName, before: Facts, after: Facts) -> tuple[Severity, Text]:
    if node not in after.certificates.by_node or node not in after.served.by_node:
        return Severity.UNKNOWN, NODE_STATE_UNKNOWN
    if not was_renewed(node, before, after):
        return Severity.BAD, NOT_RENEWED
    if after.serves_current_certificate(node):
        return Severity.GOOD, RENEWED_CUSTOM_SERVED if after.fingerprint(node, CUSTOM) else RENEWED
    return Severity.BAD, OLD_SERVED if after.served_fingerprint(node) else NOT_SERVED


def failure_report(args: Args, before: Facts, after: Facts, _number: int) -> Report:
    level, text = _outcome(args.node, before, after)
    if level is Severity.GOOD:
        level, text = Severity.WARNING, DONE_DESPITE_ERROR
    return _build_report(args.node, before, after, level, text)


def _build_report(node: NodeName, before: Facts, after: Facts, level: Severity, text: Text) -> Report:
    fix = FIXES.get(text.code)
    if fix is RETRY and _have_files_changed(node, before, after):
        fix = _RETRY_AFTER_CHANGE
    findings = (Finding(Severity.NOTE, fix.format(node=node)),) if fix else ()
    data: dict[str, Json] = {
        "before": before.fingerprint(node),
        "after": after.fingerprint(node),
        "served": after.served_fingerprint(node),
        "custom": bool(after.fingerprint(node, CUSTOM)),
    }
    tables = (certificate_table((node,), before, after),)
    return Report(
        level,
        text.format(node=node),
        findings=(*findings, *describe_renewed_ca((node,), before, after)),
        tables=tables,
        next=(suggest("certs"),),
        data=data,
    )


def _have_files_changed(node: NodeName, before: Facts, after: Facts) -> bool:
    earlier = before.certificates.by_node[node]
    return replace(after.certificates.by_node[node], asked_at_us=earlier.asked_at_us) != earlier


def was_renewed(node: NodeName, before: Facts, after: Facts) -> bool:
    return after.fingerprint(node) not in {"", before.fingerprint(node)}


def certificate_table(nodes: tuple[NodeName, ...], before: Facts, after: Facts) -> Table:
    """Tabulate the old, new and served certificates with their validity and fingerprints."""
    rows = [row for node in nodes for row in _rows(node, before, after)]
    return Table((NODE_COLUMN, CERTIFICATE, VALIDITY, FINGERPRINT), tuple(rows))


def _rows(node: NodeName, before: Facts, after: Facts) -> Iterator[tuple[Cell, ...]]:
    for when, facts in ((BEFORE, before), (NOW, after)):
        for file in (NODE, CUSTOM):
            certificate = facts.certificate(node, file)
            if certificate:
                yield (
                    node,
                    when.format(file=file),
                    f"{format_date(certificate.not_before_us)} – {format_date(certificate.not_after_us)}",
                    certificate.fingerprint,
                )
    if node in after.served.by_node:
        yield node, SERVED, "", after.served_fingerprint(node) or after.served.by_node[node].why or "—"


SUMMARY = Text("Renew pve-ssl.pem on {node} (current expiry: {until})")
CUSTOM_UNCHANGED = Text(
    "{node} keeps serving pveproxy-ssl.pem (issuer {issuer}, expires {until}), which this does not renew",
    code="cert.custom-kept",
)
RENEW_CUSTOM = Text("Renew it with its issuer. For ACME: `certs acme order --node {node} --force`")
FINGERPRINT_CHANGES = Text(
    "The fingerprint of {node} changes. Update clients that pin it (Proxmox Backup Server, Datacenter "
    "Manager, Terraform, this bot's [clusters.NAME.api])",
    code="cert.fingerprint-changes",
)
SEE_FINGERPRINT = Text("Get the new fingerprint with {suggestion}").suggest("certs")
SESSIONS_INTERRUPTED = Text(
    "Web sessions and API calls on {node} are briefly interrupted. Guests and corosync are not affected",
    code="cert.sessions-interrupted",
    traits=FindingTrait.DOWNTIME | FindingTrait.CAUTION,
)
LIFETIME = Text(
    "The new certificate is valid for 2 years, or until 2 days before the CA expires. pve-daily-update.timer "
    "renews it 14 days before expiry",
    code="cert.validity-period",
    traits=FindingTrait.INFORMATIONAL,
)
STALE_SERVED = Text("pveproxy on {node} is not serving the installed certificate", code="cert.served-mismatch")
UNDO = Text("This cannot be undone: the old certificate is not kept")
RENEWED = Text("{node} has a new certificate and serves it on port 8006")
RENEWED_CUSTOM_SERVED = Text("{node} has a new pve-ssl.pem; port 8006 still serves pveproxy-ssl.pem")
NOT_RENEWED = Text("{node} has no new certificate", code="cert.renew-failed")
OLD_SERVED = Text("{node} has a new certificate, but port 8006 serves a different one", code="cert.renew-old-served")
NOT_SERVED = Text("{node} has a new certificate, but port 8006 serves none", code="cert.renew-not-served")
NODE_STATE_UNKNOWN = Text("Cannot read the certificate of {node}", code="cert.renew-unverified")
DONE_DESPITE_ERROR = Text(
    "The step did not finish cleanly, but {node} has a new certificate and port 8006 serves the expected one"
)
RETRY = Text("Nothing was changed. Fix the cause, then run {suggestion}", code="cert.retry-renewal").suggest(
    "certs renew --node {node}"
)
_RETRY_AFTER_CHANGE = Text(
    "Certificate files on {node} were already changed, so pveproxy may stop answering. Fix the cause, then run "
    "{suggestion}",
    code="cert.finish-renewal",
).suggest("certs renew --node {node}")
FIXES = {
    NOT_RENEWED.code: RETRY,
    OLD_SERVED.code: messages.RESTART,
    NOT_SERVED.code: messages.RESTART,
    NODE_STATE_UNKNOWN.code: messages.CHECK_LATER,
}
NODE_COLUMN = Text("Node")
CERTIFICATE = Text("Certificate")
VALIDITY = Text("Validity (UTC)")
FINGERPRINT = Text("SHA-256 fingerprint")
BEFORE = Text("{file} before")
NOW = Text("{file} now")
SERVED = Text("port 8006")
