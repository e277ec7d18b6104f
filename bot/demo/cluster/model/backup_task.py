"""A simulated vzdump task."""

from dataclasses import dataclass, field

from bot.demo.cluster.model.guests import GuestSpec


@dataclass(frozen=True)
class GuestImage:
    """What a backup holds: the guest's configuration, and the `DiskCopy.writes` of its disk."""

    guest: GuestSpec
    writes: frozenset[int] = frozenset({0})


@dataclass(frozen=True)
class VzdumpTask:
    """`percent` counts 100 for each guest. `error` is why the task ended early. `updated_s` is its last progress."""

    node: str
    storage: str
    vmids: tuple[int, ...]
    started_s: int
    number: int
    percent: int = 0
    error: str = ""
    updated_s: int = field(default=0, kw_only=True)
    is_protected: bool = field(default=False, kw_only=True)
    fails_thaw: bool = field(default=False, kw_only=True)  # the task still ends OK
    images: tuple[GuestImage, ...] = field(default=(), kw_only=True)  # a guest without one is saved as it is now

    @property
    def id(self) -> str:
        return str(self.vmids[0]) if len(self.vmids) == 1 else ""

    @property
    def upid(self) -> str:
        return f"UPID:{self.node}:{5000 + self.number:08X}:000709C9:{self.started_s:08X}:vzdump:{self.id}:root@pam:"

    @property
    def finished(self) -> tuple[int, ...]:
        return self.vmids[: self.percent // 100]

    @property
    def current(self) -> int | None:
        """The guest whose turn it is, or was when the task was interrupted."""
        return next(iter(self.vmids[self.percent // 100 :]), None)

    @property
    def is_running(self) -> bool:
        return self.current is not None and not self.error
