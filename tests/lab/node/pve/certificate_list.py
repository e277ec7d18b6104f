"""A node's certificates in API format."""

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
    output = dict(line.partition("=")[::2] for line in text.splitlines())
    return {
        "filename": os.path.basename(path),
        "fingerprint": fingerprint(pem),
        "subject": output["subject"].strip(),
        "issuer": output["issuer"].strip(),
        "notbefore": _seconds(output["notBefore"]),
        "notafter": _seconds(output["notAfter"]),
        "san": re.findall(r"(?:DNS|IP Address):([^,\n]+)", text),
        "pem": pem,
        "public-key-type": "id-ecPublicKey",
        "public-key-bits": 256,
    }


def _seconds(date: str) -> int:
    """Convert an OpenSSL date to Unix time."""
    return calendar.timegm(time.strptime(date, "%b %d %H:%M:%S %Y GMT"))
