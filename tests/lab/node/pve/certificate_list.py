"""The certificates of a node, as the API tells them."""

import calendar
import os
import re
import time

from .certificates import CA, OWN, fingerprint, openssl
from .files import NODE, PVE, read

SHOWN = ("-noout", "-subject", "-issuer", "-startdate", "-enddate", "-ext", "subjectAltName", "-nameopt", "compat")


def own_certificates():
    return [_describe(path) for path in (CA[0], OWN, f"{PVE}/nodes/{NODE}/pveproxy-ssl.pem") if os.path.exists(path)]


def _describe(path: str):
    pem, text = read(path), openssl("x509", "-in", path, *SHOWN)
    said = dict(line.partition("=")[::2] for line in text.splitlines())
    return {
        "filename": os.path.basename(path),
        "fingerprint": fingerprint(pem),
        "subject": said["subject"].strip(),
        "issuer": said["issuer"].strip(),
        "notbefore": _seconds(said["notBefore"]),
        "notafter": _seconds(said["notAfter"]),
        "san": re.findall(r"(?:DNS|IP Address):([^,\n]+)", text),
        "pem": pem,
        "public-key-type": "id-ecPublicKey",
        "public-key-bits": 256,
    }


def _seconds(date: str) -> int:
    """Since 1970."""
    return calendar.timegm(time.strptime(date, "%b %d %H:%M:%S %Y GMT"))
