"""Checks for expiring, missing, unusable and wrongly signed certificates, and for mismatched CAs."""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from bot.cluster.certs import faults
from bot.cluster.certs.acme import NodeAcme
from bot.cluster.certs.ca import KEY
from bot.cluster.certs.facts import CA, CUSTOM, NODE, Certificate, Certificates
from bot.cluster.pve.members import Members
from bot.core.action import NOT_QUERIED, Finding, PerNode, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.units import DAY_US, HOUR_US

# Proxmox VE renews node certificates 14 days before expiry, but its daily timer (pveupdate) can run up to 29 h later.
SOON_DAYS, URGENT_DAYS = 30, 12
_TIMER_GAP_US = 29 * HOUR_US
CA_SIGNS_DAYS = 14  # a CA with less time left signs nothing (gen_pve_ssl_cert, Setup.pm)
_RENEW_CA = "certs renew-ca"


def check_certificates(
    by_node: Mapping[NodeName, Certificates], acme: PerNode[NodeAcme], members: PerNode[Members]
) -> Iterator[Finding]:
    """Yield the certificate problems of all nodes.

    `acme` holds the answers to `acme_queries`. Without `members`, the nodes are assumed to form one quorate cluster.
    Nodes where /etc/pve is not mounted are skipped: the caller reports that cause.
    """
    clusters: dict[str, dict[NodeName, Certificates]] = {}
    for node, certs in by_node.items():
        state = members.by_node.get(node)
        if state is None or state.mounted:
            yield from (_with_usable_fix(each, node, certs, state) for each in _check_node(node, certs, acme))
            if state is not None and not state.cluster:
                yield from _check_standalone_ca(node, certs)
            else:
                clusters.setdefault(state.cluster if state else "", {})[node] = certs
    reported: list[Finding] = []
    for name, nodes in clusters.items():
        all_online = all(_sees_all_online(members.by_node.get(node)) for node in nodes)
        for each in _check_cas(nodes, is_one_cluster=bool(name) or members is NOT_QUERIED):
            if all(each.text != earlier.text for earlier in reported):
                is_possible = all_online or each.code == DIFFERENT_CA.code
                reported.append(each if is_possible else replace(each, fix=ALL_NODES_FIRST, command=""))
    yield from reported


def _sees_all_online(state: Members | None) -> bool:
    return state is None or (state.quorate and all(peer.online for peer in state.nodes.values()))


def _check_node(node: NodeName, certs: Certificates, acme: PerNode[NodeAcme]) -> Iterator[Finding]:
    settings = acme.by_node.get(node)
    is_ordered = settings is not None and bool(settings.plugin_of)
    yield from _check_files(node, certs, is_ordered=is_ordered)
    for certificate in certs.by_file.values():
        if certificate.file != CA:
            yield from check_expiry(node, certificate, certs, is_ordered=is_ordered)
    ask = f"certs renew --node {node}"
    if certs.signed is False:
        yield Finding(
            Severity.BAD,
            UNSIGNED.format(node=node),
            UNSIGNED_FIX.format(node=node),
            command=ask,
            subject=Subject((node,)),
        )


def _check_files(node: NodeName, certs: Certificates, *, is_ordered: bool) -> Iterator[Finding]:
    """Report the node's unusable certificates and keys, each with the command that replaces it."""
    for file in (CUSTOM, NODE):
        fault = faults.describe_fault(certs, file)
        if fault is None:
            continue
        command = f"certs renew --node {node}"
        fix = _REPLACE if file == NODE else _FALL_BACK
        if file == CUSTOM and is_ordered:
            command = f"certs acme order --node {node} --force"
            fix = _ORDER_AGAIN
        if file != faults.loaded_file(certs):
            text = faults.NODE_UNUSABLE if file == NODE else faults.CUSTOM_IGNORED
        elif file in certs.by_file or file in certs.unusable:
            text = faults.UNUSABLE
        else:
            text = NONE_SERVED
            fix = NONE_SERVED_FIX
        text = text.format(node=node, file=file, fault=fault)
        yield Finding(Severity.BAD, text, fix.format(node=node), command=command, subject=Subject((node,)))


def _with_usable_fix(finding: Finding, node: NodeName, certs: Certificates, state: Members | None) -> Finding:
    """Replace a suggested renewal that the bot would refuse, or that would replace a custom certificate.

    The bot renews certificates only on a quorate member, and pve-ssl.pem only while the CA can sign.
    """
    is_custom = finding.text.values.get("file") == CUSTOM
    is_unusable = "fault" in finding.text.values
    is_standalone = state is not None and not state.cluster
    installation = None if is_custom else faults.advise_installing(node, certs)
    if state is not None and state.cluster and not state.quorate:
        fix = QUORUM_FIRST
    elif installation and not is_unusable:
        fix = installation
    elif is_standalone and is_custom:
        fix = _STANDALONE_FALL_BACK if is_unusable else STANDALONE_CUSTOM_FIX
    elif finding.command.startswith("certs renew") and not _can_sign(certs):
        if is_unusable and not is_standalone and _sees_all_online(state):
            return replace(finding, fix=_REPLACE_WITH_CA, command=_RENEW_CA)
        fix = CA_FIRST
    elif is_standalone:
        fix = installation or (_STANDALONE_KEY_FIX if faults.has_damaged_node_key(certs) else STANDALONE_FIX)
    else:
        return finding
    return replace(finding, fix=fix.format(node=node), command="")


def _can_sign(certs: Certificates) -> bool:
    return faults.describe_fault(certs, CA) is None and certs.days_left(certs.by_file[CA]) >= CA_SIGNS_DAYS


def _check_standalone_ca(node: NodeName, certs: Certificates) -> Iterator[Finding]:
    fix = _STANDALONE_CA_KEY_FIX if certs.key_states.get(CA) in {"empty", "invalid"} else STANDALONE_CA_FIX
    for each in _check_cas({node: certs}, is_one_cluster=False):
        text = ON_NODE.format(**{**each.text.values, "node": node, "problem": each.text}).with_code(each.code)
        yield replace(each, text=text, fix=fix.format(node=node), command="", subject=Subject((node,)))


def acme_queries(by_node: Mapping[NodeName, Certificates]) -> dict[NodeName, tuple[str, ...]]:
    """Return the commands that read the ACME settings of nodes with a custom certificate."""
    return {node: NodeAcme.ARGV for node, certs in by_node.items() if CUSTOM in certs.by_file}


def check_expiry(
    node: NodeName, certificate: Certificate, found: Certificates, *, is_ordered: bool = False
) -> Iterator[Finding]:
    """Report a certificate that has expired or expires soon.

    The CA is reported for the whole cluster, with its own fix. `is_ordered` means that the node has ACME domains.
    """
    days_left, left_us = found.days_left(certificate), certificate.not_after_us - found.asked_at_us
    soon_us, urgent_us = _thresholds_us(certificate)
    if left_us < soon_us:
        expired, ending = (CA_EXPIRED, CA_EXPIRING) if certificate.file == CA else (EXPIRED, EXPIRING)
        level = Severity.BAD if left_us < urgent_us else Severity.WARNING
        text = (expired if days_left < 0 else ending).format(
            node=node, file=certificate.file, days=format_days(abs(days_left)) if days_left else _UNDER_A_DAY
        )
        ask = f"certs renew --node {node}" if certificate.file == NODE else ""
        fix = ACME_FIX if certificate.file == CUSTOM and is_ordered else FIXES[certificate.file]
        subject = Subject() if certificate.file == CA else Subject((node,))
        yield Finding(level, text, fix.format(node=node), command=ask, subject=subject)


def _thresholds_us(certificate: Certificate) -> tuple[int, int]:
    """Return the remaining validity below which a certificate is a warning, and a problem.

    A custom certificate is reported once a daily renewal must have failed. Since pve-manager 9.2.25, an ACME renewal is
    due by the lifetime, at least three days before expiry; earlier versions renew 30 days before. The shares are those
    of pve-common 9.2.15 (Certificate.pm: get_cert_renew_lead_time).
    """
    soon_us, urgent_us = SOON_DAYS * DAY_US, URGENT_DAYS * DAY_US
    if certificate.file != CUSTOM:
        return soon_us, urgent_us
    lifetime_us = max(0, certificate.not_after_us - certificate.not_before_us)
    share_us = lifetime_us // (2 if lifetime_us < 10 * DAY_US else 3)
    due_us = min(lifetime_us, max(share_us, 3 * DAY_US))
    soon_us = min(soon_us, max(due_us - _TIMER_GAP_US, lifetime_us // 6))  # the latter: too short for a daily timer
    return soon_us, min(urgent_us, max(due_us * URGENT_DAYS // SOON_DAYS, 2 * DAY_US))


def _check_cas(by_node: Mapping[NodeName, Certificates], *, is_one_cluster: bool) -> Iterator[Finding]:
    """Check the CA of each node. It is one shared file, so different CAs mean different clusters."""
    broken = next((certs.broken_ca for certs in by_node.values() if certs.broken_ca), "")
    if broken:
        yield Finding(Severity.BAD, CA_BROKEN.format(why=broken), CA_FIX, command=_RENEW_CA)
    key_fault = next(filter(None, map(faults.describe_ca_key_fault, by_node.values())), None)
    if key_fault:
        yield Finding(Severity.BAD, faults.CA_KEY_UNUSABLE.format(fault=key_fault), CA_MISSING_FIX, command=_RENEW_CA)
    missing = [node for node, certs in by_node.items() if CA not in certs.by_file and not certs.broken_ca]
    if missing:
        yield Finding(
            Severity.BAD,
            CA_MISSING.format(file=CA, nodes=", ".join(missing)),
            CA_MISSING_FIX,
            command=_RENEW_CA,
            subject=Subject(tuple(missing)),
        )
    seen = {certs.by_file[CA].fingerprint for certs in by_node.values() if CA in certs.by_file}
    if is_one_cluster and len(seen) > 1:
        yield Finding(Severity.BAD, DIFFERENT_CA, DIFFERENT_CA_FIX)
    by_fingerprint = {
        certs.by_file[CA].fingerprint: (node, certs) for node, certs in by_node.items() if CA in certs.by_file
    }
    for node, certs in by_fingerprint.values():
        yield from check_expiry(node, certs.by_file[CA], certs)


def format_days(n: int) -> Text:
    return DAY_COUNT.format(n=n)


EXPIRED = Text("{node}: {file} expired {days} ago", code="cert.expired")
EXPIRING = Text("{node}: {file} expires in {days}", code="cert.expiring", traits=FindingTrait.NOT_BROKEN_YET)
CA_EXPIRED = Text("The cluster CA ({file}) expired {days} ago", code="cert.ca-expired")
CA_EXPIRING = Text(
    "The cluster CA ({file}) expires in {days}", code="cert.ca-expiring", traits=FindingTrait.NOT_BROKEN_YET
)
CA_BROKEN = Text("The cluster CA is not a valid certificate: {why}", code="cert.ca-invalid")
NODE_CERT_FIX = Text("{suggestion}. If active, pve-daily-update.timer renews it 14 days before expiry").suggest(
    "certs renew --node {node}"
)
CUSTOM_FIX = Text(
    "Renew it with its issuer: pvecm never touches pveproxy-ssl.pem. To use ACME: /pve-cluster certs acme "
    "domain DOMAIN… --node {node}"
)
ACME_FIX = (
    Text("{suggestion}. To see why it was not renewed, on {node}: {log_command}")
    .suggest("certs acme order --node {node} --force")
    .suggest_log("journalctl -u pve-daily-update")
)
CA_FIX = Text(
    "Run {suggestion}. Every fingerprint changes. Only pve-manager 9.2.25 and later renew the CA automatically"
).suggest("certs renew-ca")
FIXES = {CA: CA_FIX, CUSTOM: CUSTOM_FIX, NODE: NODE_CERT_FIX}
NONE_SERVED = Text("{node} has no certificate for its web server", code="cert.missing")
NONE_SERVED_FIX = Text("With quorum: {suggestion}").suggest("certs renew --node {node}")
UNSIGNED = Text("{node}: pve-ssl.pem is not signed by the current cluster CA", code="cert.not-signed-by-ca")
UNSIGNED_FIX = Text("{suggestion}").suggest("certs renew --node {node}")
DIFFERENT_CA = Text("The nodes have different CAs: /etc/pve is out of sync", code="cert.ca-mismatch")
DIFFERENT_CA_FIX = Text("Check {suggestion} first").suggest("status")
CA_MISSING = Text("The CA certificate /etc/pve/{file} is missing on {nodes}", code="cert.ca-missing")
CA_MISSING_FIX = Text(
    "Restore the file from a backup, or create a new CA, which changes every fingerprint: {suggestion}"
).suggest("certs renew-ca")
ON_NODE = Text("{node} (standalone): {problem}")
CA_FIRST = Text("Fix the CA first: it cannot sign a new certificate")
QUORUM_FIRST = Text("Restore quorum on {node}, then renew the certificate")
ALL_NODES_FIRST = Text("Bring all nodes online, then renew the CA")
STANDALONE_FIX = Text("On {node}: pvecm updatecerts --force; systemctl reload-or-restart pveproxy")
STANDALONE_CUSTOM_FIX = Text("Upload or order a new certificate in the web interface of {node}").with_web_link()
STANDALONE_CA_FIX = Text(
    "On {node}, move /etc/pve/pve-root-ca.pem aside if it exists, then run: pvecm updatecerts --force; "
    "systemctl reload-or-restart pveproxy"
)
_REPLACE = Text("Issue a new certificate: {suggestion}").suggest("certs renew --node {node}")
_REPLACE_WITH_CA = Text("The cluster CA cannot sign a new certificate, so replace both: {suggestion}").suggest(
    "certs renew-ca"
)
_FALL_BACK = Text("Archive the custom certificate and serve a new pve-ssl.pem: {suggestion}").suggest(
    "certs renew --node {node}"
)
_ORDER_AGAIN = Text("Order it again: {suggestion}").suggest("certs acme order --node {node} --force")
_STANDALONE_FALL_BACK = Text(
    "On {node}, move /etc/pve/local/pveproxy-ssl.pem aside, then run: systemctl reload-or-restart pveproxy"
)
_MOVE_KEY = Text(
    "On {node}, move {path} aside, then run: pvecm updatecerts --force; systemctl reload-or-restart pveproxy"
)
_STANDALONE_KEY_FIX = _MOVE_KEY.format(path=f"/etc/pve/local/{faults.NODE_KEY}")
_STANDALONE_CA_KEY_FIX = _MOVE_KEY.format(path=KEY)
_UNDER_A_DAY = Text("less than a day")
DAY_COUNT = Text("{n} {n:day|days}")
