"""The certificate served on port 8006."""

import os

from .files import NODE, PVE, read, write

LOADED = "/run/pveproxy-shows.pem"


def certificate_of(node: str) -> str:
    """Return the path of the node's custom certificate if it has one, else of the cluster-signed one."""
    own = f"{PVE}/nodes/{node}/pveproxy-ssl.pem"
    return own if os.path.exists(own) else f"{PVE}/nodes/{node}/pve-ssl.pem"


def load() -> None:
    """Snapshot the certificate and key, as pveproxy does on start or reload."""
    pem = certificate_of(NODE)
    if os.path.exists(pem):
        write(LOADED, read(pem) + read(pem.replace(".pem", ".key")), 0o600)
