"""Node file paths, and whole-file reads and writes."""

import os

NODE = os.uname().nodename
LAB = "/pvelab"  # the lab's own directory, the same in every node
PVE = "/etc/pve"
CONF = f"{PVE}/corosync.conf"
LOCAL_CONF = "/etc/corosync/corosync.conf"
AUTHKEY = "/etc/corosync/authkey"
STATE = "/var/lib/pve-cluster"
DB = f"{STATE}/db"  # this node's own copy of /etc/pve
RUN = "/run/pve-cluster"


def read(path: str, default: str = "") -> str:
    try:
        with open(path) as file:
            return file.read()
    except OSError:
        return default


def write(path: str, text: str | bytes, mode: int = 0o640) -> None:
    """Write a file atomically. In /etc/pve, the rename is also how daemons notice the change."""
    os.makedirs(os.path.dirname(path), exist_ok=True)
    new = f"{path}.tmp.{os.getpid()}"
    with open(new, "wb") as file:
        file.write(text if isinstance(text, bytes) else text.encode())
    os.chmod(new, mode)
    if path.startswith(PVE):
        import grp

        os.chown(new, 0, grp.getgrnam("www-data").gr_gid)
    os.rename(new, path)


def load(path: str, default=None):
    text = read(path)
    if not text:
        return default
    import json

    return json.loads(text)


def save(path: str, value, mode: int = 0o640) -> None:
    import json

    write(path, json.dumps(value, sort_keys=True) + "\n", mode)
