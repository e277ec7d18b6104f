"""The directory shared as /etc/pve by all nodes with the same authkey."""

import hashlib
import os
import shutil

from .corosync_conf import lists_this_node
from .files import AUTHKEY, DB, LAB, read
from .locks import lab_lock


def cluster_folder() -> str:
    with open(AUTHKEY, "rb") as file:
        return f"{LAB}/shared/{hashlib.sha256(file.read()).hexdigest()[:16]}"


def begin(folder: str) -> None:
    """Initialize the shared directory from the first node's copy."""
    lock = lab_lock("shared")
    if not os.path.exists(f"{folder}/corosync.conf"):
        shutil.copytree(DB, folder, symlinks=True, dirs_exist_ok=True)
    os.close(lock)


def is_listed_in(folder: str) -> bool | None:
    """Return whether corosync.conf lists this node, or None while the file is being written."""
    text = read(f"{folder}/corosync.conf")
    return lists_this_node(text) if text else None
