"""The pmxcfs stand-in, which mounts /etc/pve, synchronizes corosync.conf and runs HA.

With quorum, /etc/pve is the cluster's shared directory. Without quorum, it is the node's last copy, read-only. On a
standalone node, it is that copy, writable.
"""

import ctypes
import os
import select
import signal
import sys

from .base_files import make_base_files
from .cluster_folder import begin, cluster_folder, is_listed_in
from .conf_change import drop_expired_lock
from .crm import Crm
from .files import AUTHKEY, DB, RUN, read, write
from .guest_processes import GuestProcesses
from .kept import FileCache
from .local_conf import LocalConf
from .lrm import Lrm
from .members import PID, is_read_only
from .mounts import PveMount
from .own_copy import LocalCopy
from .published import FILES, StatusFiles
from .quorum import Quorum

PR_SET_NAME = 15  # prctl(2)
PAUSE_S = 0.25


def _is_ha_paused() -> bool:
    """HA runs in this process. A test can start a placeholder for the real daemon, which SIGSTOP then pauses."""
    pid = read("/run/pve-ha-lrm.pid").strip()
    return bool(pid) and "State:\tT" in read(f"/proc/{pid}/status")


class Daemon:
    def __init__(self, *, is_local: bool) -> None:
        self.is_local, self.kept = is_local, FileCache()
        self.quorum, self.shown, self.copy = Quorum(), PveMount(), LocalCopy()
        self.local_conf, self.published = LocalConf(self.kept), StatusFiles(self.kept, self.quorum, is_local=is_local)
        self.crm, self.lrm = Crm(), Lrm()
        self.processes = GuestProcesses()

    def serve(self, done: int) -> None:
        """Run until SIGTERM. Write a byte to descriptor `done` once /etc/pve is mounted."""
        ctypes.CDLL(None).prctl(PR_SET_NAME, b"pmxcfs", 0, 0, 0)  # what `killall pmxcfs` looks for
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
        os.makedirs(RUN, exist_ok=True)
        try:
            self._begin()
            os.write(done, b"1")
            os.close(done)
            while True:
                self._turn()
                select.select([] if self.quorum.file is None else [self.quorum.file], [], [], PAUSE_S)
        finally:
            for path in filter(os.path.exists, (PID, *FILES)):
                os.unlink(path)
            self.shown.hide()

    def _begin(self) -> None:
        self.shown.hide()
        make_base_files(DB)
        self.shown.show(DB, is_writable=self.is_local)
        self.published.follow()
        write(PID, f"{os.getpid()}\n")

    def _turn(self) -> None:
        if not self.is_local:
            self.quorum.follow()
            self._choose()
            if self.shown.source != DB:
                drop_expired_lock()
                self.local_conf.follow(self.quorum.online)
                self.copy.follow(self.shown.source)
        self.published.follow()
        self.processes.follow(self.published.guests)
        if _is_ha_paused():
            return
        if self.is_local or (self.quorum.is_quorate and not is_read_only()):
            if self.is_local or self.published.is_first:
                self.crm.turn()
            self.lrm.turn()

    def _choose(self) -> None:
        """Mount the shared directory if this node is quorate and listed, else the local copy."""
        if not self.quorum.is_quorate or not os.path.exists(AUTHKEY):
            if self.shown.source != DB and is_listed_in(self.shown.source):
                self.copy.take(self.shown.source)  # the last state this node saw: not its own removal
            self.shown.show(DB, is_writable=False)
            return
        folder = self.kept([AUTHKEY], cluster_folder)
        if not os.path.exists(f"{folder}/corosync.conf"):
            begin(folder)
        is_listed = self.kept([f"{folder}/corosync.conf"], is_listed_in, folder)
        if is_listed:
            if self.shown.source != folder:
                make_base_files(folder)
            if not self.shown.is_writable:
                self.published.follow()  # whoever can write must also find the quorum in .members
            self.shown.show(folder, is_writable=True)
        elif is_listed is not None:  # removed from the cluster but forced quorate: use the local copy
            self.shown.show(DB, is_writable=True)
