"""Track membership and quorum through libquorum events instead of polling."""

import ctypes as c
import os
import time

from .settings import setting

CURRENT_AND_CHANGES = 3  # quorum.h
DISPATCH_ALL = 2
OK, TRY_AGAIN = 1, 6
HOLD = "/run/lab-quorum-hold"  # while a test keeps this file, the daemon does not connect
NOTIFY = c.CFUNCTYPE(None, c.c_uint64, c.c_uint32, c.c_uint64, c.c_uint32, c.POINTER(c.c_uint32))


class Quorum:
    """A libquorum connection. `file` becomes readable on an event, and is None while disconnected."""

    def __init__(self) -> None:
        self.is_quorate, self.was_seen = False, False
        self.online: set[int] = set()
        self.file: int | None = None
        self.tried_at, self.handle = 0.0, c.c_uint64()
        self.callback = NOTIFY(self._changed)

    def follow(self) -> None:
        if self.file is None and not self._connects():
            return
        if self.lib.quorum_dispatch(self.handle, DISPATCH_ALL) not in (OK, TRY_AGAIN):
            self.lib.quorum_finalize(self.handle)
            self.file, self.is_quorate = None, False  # keep the last member list, like pmxcfs

    def _connects(self) -> bool:
        if time.monotonic() - self.tried_at < setting("quorum_retry", 2.0):  # pmxcfs: about 5 s
            return False
        if os.path.exists(HOLD):
            return False
        self.tried_at, self.lib = time.monotonic(), c.CDLL("libquorum.so.5")
        callbacks, kind, file = (NOTIFY * 1)(self.callback), c.c_uint32(), c.c_int()
        if self.lib.quorum_initialize(c.byref(self.handle), callbacks, c.byref(kind)) != OK:
            return False
        self.lib.quorum_trackstart(self.handle, c.c_uint(CURRENT_AND_CHANGES))
        self.lib.quorum_fd_get(self.handle, c.byref(file))
        self.file, self.was_seen = file.value, True
        return True

    def _changed(self, _, is_quorate: int, __, count: int, ids) -> None:
        self.is_quorate, self.online = bool(is_quorate), set(ids[:count])
