"""Create the cluster CA and node certificates."""

import os
import time

from .addresses import own_ip
from .command import CommandError
from .files import NODE, PVE, RUN, read, write
from .programs import run
from .settings import setting

CA = (f"{PVE}/pve-root-ca.pem", f"{PVE}/priv/pve-root-ca.key")  # the certificate, its key
OWN = f"{PVE}/nodes/{NODE}/pve-ssl.pem"
_CURVE = ("-pkeyopt", "ec_paramgen_curve:P-256")
_TWO_WEEKS_S = 14 * 86400


def make_root_ca() -> bool:
    """Create the CA if its certificate or key is missing, and return whether it was created."""
    if all(map(os.path.exists, CA)):
        return False
    make_ca(CA, f"/CN=Proxmox Virtual Environment/OU={os.urandom(16).hex()}/O=PVE Cluster Manager CA", days=3650)
    return True


def make_ca(ca: tuple[str, str], subject: str, *, days: int) -> None:
    pem, key = ca
    valid = ("-days", str(days), "-subj", subject)
    openssl("req", "-x509", "-newkey", "ec", *_CURVE, "-nodes", *valid, "-keyout", key, "-out", pem)


def make_own() -> None:
    if run("openssl", "x509", "-in", CA[0], "-noout", "-checkend", str(_TWO_WEEKS_S)).returncode:
        raise CommandError("CA expires in less than 2 weeks, unable to generate certificate.")
    name = f"{NODE}.{setting('domain')}"
    names = f"IP:127.0.0.1,IP:::1,IP:{own_ip()},DNS:localhost,DNS:{NODE},DNS:{name}"
    make(OWN, CA, f"/OU=PVE Cluster Node/O=Proxmox Virtual Environment/CN={name}", names, days=730)


def make(pem: str, ca: tuple[str, str], subject: str, names: str, *, days: int) -> None:
    """Issue the certificate `pem`, creating its key if needed."""
    key, new = pem.replace(".pem", ".key"), f"{RUN}/cert.{os.getpid()}"
    write(f"{new}.ext", f"subjectAltName={names}\n")
    if not os.path.exists(key):
        openssl("genpkey", "-algorithm", "EC", *_CURVE, "-out", f"{new}.key")
        write(key, read(f"{new}.key"))
    openssl("req", "-new", "-key", key, "-subj", subject, "-out", f"{new}.csr")
    signer = ("-CA", ca[0], "-CAkey", ca[1], "-set_serial", str(time.time_ns()), "-days", str(days))
    openssl("x509", "-req", "-in", f"{new}.csr", *signer, "-extfile", f"{new}.ext", "-out", f"{new}.pem")
    write(pem, read(f"{new}.pem"))
    for end in ("ext", "key", "csr", "pem"):
        if os.path.exists(f"{new}.{end}"):
            os.unlink(f"{new}.{end}")


def openssl(*words: str):
    done = run("openssl", *words)
    if done.returncode:
        raise CommandError(f"openssl {words[0]} failed: {done.stdout.strip()}")
    return done.stdout


def fingerprint(pem: str) -> str:
    import base64

    body = pem.partition("-----BEGIN CERTIFICATE-----")[2].partition("-----END")[0]
    return fingerprint_of(base64.b64decode(body))


def fingerprint_of(der: bytes) -> str:
    import hashlib

    return hashlib.sha256(der).digest().hex(":").upper()
