"""What keeps a cluster's CA from signing: `updatecerts` then makes no certificate, and a node that joins gets none."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from bot.action import Finding, no
from bot.cluster.certificate_findings import CA_SIGNS_DAYS, days
from bot.cluster.certificates import CA, Certificates
from bot.text import Text

TOO_LATE_DAYS = CA_SIGNS_DAYS


def broken(seen: Iterable[Certificates]) -> Iterator[Finding]:
    why = next((each.broken_ca for each in seen if each.broken_ca), "")
    if why:
        yield no(CA_BROKEN.fill(why=why), RENEW_CA)


def ending(seen: Iterable[Certificates]) -> Iterator[Finding]:
    left = min((each.days_left(each.by_file[CA]) for each in seen if CA in each.by_file), default=TOO_LATE_DAYS)
    if left < TOO_LATE_DAYS:
        yield no((CA_EXPIRED if left < 0 else CA_ENDING).fill(days=days(abs(left))), RENEW_CA)


CA_BROKEN = Text(
    code="cert.signing-ca-invalid",
    en="The cluster's CA is no certificate, and Proxmox VE leaves it as it is: {why}",
    fr="La CA du cluster n'est pas un certificat, et Proxmox VE la laisse telle quelle : {why}",
)
CA_ENDING = Text(
    code="cert.signing-ca-expiring",
    en="The cluster's CA ends in {days}: with less than 14 days left Proxmox VE makes no certificate of it",
    fr="La CA du cluster expire dans {days} : à moins de 14 jours Proxmox VE n'en fait plus de certificat",
)
CA_EXPIRED = Text(
    code="cert.signing-ca-expired",
    en="The cluster's CA expired {days} ago: Proxmox VE makes no certificate of it",
    fr="La CA du cluster a expiré il y a {days} : Proxmox VE n'en fait plus de certificat",
)
RENEW_CA = Text(
    en="A new CA, and with it all certificates: /pve-cluster certs renew-ca",
    fr="Une nouvelle CA, et avec elle tous les certificats : /pve-cluster certs renew-ca",
)
