"""Maintain the cluster's authorized_keys and known_hosts."""

import os

from .addresses import own_ip
from .files import NODE, PVE, read, write

AUTHORIZED, SHARED = "/root/.ssh/authorized_keys", f"{PVE}/priv/authorized_keys"
KNOWN, SHARED_KNOWN = "/etc/ssh/ssh_known_hosts", f"{PVE}/priv/known_hosts"


def merge_keys() -> None:
    """Merge the node's authorized_keys into /etc/pve and replace the file with a symlink."""
    own = "" if os.path.islink(AUTHORIZED) else read(AUTHORIZED)
    lines = [line for text in (read(SHARED), own, read("/root/.ssh/id_rsa.pub")) for line in text.splitlines()]
    write(SHARED, "".join(f"{line}\n" for line in _deduplicate(lines)), 0o600)
    if not os.path.islink(AUTHORIZED):
        if os.path.exists(AUTHORIZED):
            os.unlink(AUTHORIZED)
        os.symlink(SHARED, AUTHORIZED)
    write(f"{PVE}/nodes/{NODE}/ssh_known_hosts", f"{NODE} {_host_key()}\n")


def _deduplicate(lines: list[str]) -> list[str]:
    """Drop duplicate RSA and DSA keys that have a one-word comment, keeping every other line."""
    seen, kept = set(), []
    for line in lines:
        key = _key(line)
        if key not in seen:
            kept.append(line)
        if key:
            seen.add(key)
    return kept


def _key(line: str) -> str | None:
    """Return KEY from a line ending in `ssh-rsa KEY COMMENT`, without the slow import of `re`."""
    words = line.split()
    if len(words) < 3 or words[-3] not in ("ssh-rsa", "ssh-dsa") or line.startswith("#") or line[-1].isspace():
        return None
    return words[-2]


def link_known_hosts() -> None:
    """Link the system-wide known hosts into /etc/pve, as `create` and `add` do."""
    if not os.path.exists(SHARED_KNOWN):
        write(SHARED_KNOWN, f"{NODE} {_host_key()}\n{own_ip()} {_host_key()}\n", 0o600)
    if not os.path.lexists(KNOWN):
        os.symlink(SHARED_KNOWN, KNOWN)


def _host_key() -> str:
    return " ".join(read("/etc/ssh/ssh_host_ed25519_key.pub").split()[:2])
