"""Copy the cluster's corosync.conf to the local one and trigger a reload."""

import time

from .command import warn
from .corosync_conf import nodes_of, parse, version_of
from .files import CONF, LAB, LOCAL_CONF, NODE, read, write
from .kept import FileCache
from .programs import run
from .settings import setting

SEEN = f"{LAB}/seen"  # each node's current config version


class LocalConf:
    def __init__(self, kept: FileCache) -> None:
        self.kept, self.handled = kept, ""

    def follow(self, online: set[int]) -> None:
        text, own = (self.kept([path], read, path) for path in (CONF, LOCAL_CONF))
        if text in ("", own, self.handled):
            return
        self.handled = text
        new = version_of(text)
        if not new:
            warn("[dcdb] crit: unable to parse cluster config_version")
        elif new < version_of(own):
            warn("[dcdb] notice: local corosync.conf is newer")
        else:
            write(LOCAL_CONF, text, 0o644)
            warn(f"[dcdb] notice: wrote new corosync config '{LOCAL_CONF}' (version = {new})")
            write(f"{SEEN}/{NODE}", str(new))
            names = {int(node["nodeid"]): node["name"] for node in nodes_of(parse(text))}
            _reload([names[id_] for id_ in sorted(online) if id_ in names], new)


def _reload(nodes: list[str], version: int) -> None:
    """Reload from the first online node, once all nodes have the new file."""
    if nodes[:1] != [NODE]:
        return
    for _ in range(30):
        if all(int(read(f"{SEEN}/{node}") or 0) >= version for node in nodes):
            break
        time.sleep(0.1)
    time.sleep(setting("reload_delay", 1.0))
    if code := run("corosync-cfgtool", "-R").returncode:
        warn(f"[dcdb] crit: corosync-cfgtool -R failed with exit code {code}")
