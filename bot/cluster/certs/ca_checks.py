"""Blockers for a CA that cannot sign: neither `pvecm updatecerts` nor a join would issue a certificate."""

from collections.abc import Iterable, Iterator

from bot.cluster.certs import faults
from bot.cluster.certs.checks import CA_SIGNS_DAYS, format_days
from bot.cluster.certs.facts import CA, Certificates
from bot.core.action import Finding, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text

MIN_CA_DAYS = CA_SIGNS_DAYS


def check_ca_valid(seen: Iterable[Certificates]) -> Iterator[Finding]:
    reason = next((each.broken_ca for each in seen if each.broken_ca), "")
    if reason:
        yield blocker(CA_BROKEN.format(why=reason), RENEW_CA)


def check_ca_key(seen: Iterable[Certificates]) -> Iterator[Finding]:
    fault = next(filter(None, map(faults.describe_ca_key_fault, seen)), None)
    if fault:
        yield blocker(faults.CA_KEY_UNUSABLE.format(fault=fault), RENEW_CA)


def check_ca_expiry(seen: Iterable[Certificates]) -> Iterator[Finding]:
    left = min((each.days_left(each.by_file[CA]) for each in seen if CA in each.by_file), default=MIN_CA_DAYS)
    if left < MIN_CA_DAYS:
        yield blocker((CA_EXPIRED if left < 0 else CA_EXPIRING).format(days=format_days(abs(left))), RENEW_CA)


CA_BROKEN = Text(
    "The cluster CA is not a valid certificate, and Proxmox VE does not repair it: {why}",
    code="cert.signing-ca-invalid",
)
CA_EXPIRING = Text(
    "The cluster CA expires in {days}. Proxmox VE signs no certificates in its last 14 days",
    code="cert.signing-ca-expiring",
    traits=FindingTrait.NOT_BROKEN_YET,
)
CA_EXPIRED = Text("The cluster CA expired {days} ago and cannot sign certificates", code="cert.signing-ca-expired")
RENEW_CA = Text("Replace the CA and all node certificates: {suggestion}").suggest("certs renew-ca")
