"""Changes of every type, and the table of docs/adr/0026-claims.md, written without `conflicts()`."""

from collections.abc import Collection
from dataclasses import dataclass

from bot.core.claims import Claims, ClaimType, GuestStep

_GUEST_KINDS = {"guest", "clean-stop", "force"}


def home_of(vmid: int) -> str:
    return f"pve0{vmid // 100}"


@dataclass(frozen=True)
class SampleChange:
    """What a change really does.

    Attributes:
        kind: The value of a `ClaimType`, or "exclusive".
        vmids: The guest of each step. For an emergency or a node's update, the guests that it moves.
        node: The node that is absent, or is updated.
        fills: The node on which its guests take memory.
        partner: A guest that HA moves along.
    """

    kind: str
    vmids: tuple[int, ...] = ()
    node: str = ""
    fills: str = ""
    storage: str = ""
    partner: int = 0

    @property
    def is_guest_work(self) -> bool:
        return self.kind in _GUEST_KINDS

    @property
    def is_urgent(self) -> bool:
        return self.kind in {"force", "emergency"}

    @property
    def guests(self) -> set[int]:
        return {*self.vmids, self.partner} - {0}

    @property
    def step_nodes(self) -> list[str]:
        if self.is_guest_work:
            return [home_of(vmid) for vmid in self.vmids]
        return [self.node if self.kind == "node" else "pve01"] * 2

    @property
    def nodes(self) -> set[str]:
        return {*self.step_nodes, self.fills} - {""} if self.is_guest_work else {self.node}

    @property
    def claims(self) -> Claims | None:
        if self.kind == "exclusive":
            return None
        related = frozenset({str(self.partner)} if self.partner else ())
        steps = (GuestStep(number, home_of(vmid), str(vmid), related) for number, vmid in enumerate(self.vmids))
        return Claims(
            ClaimType(self.kind),
            guests=frozenset(map(str, self.guests)),
            nodes=frozenset(self.nodes),
            arrivals=frozenset((self.fills, vmid) for vmid in self.vmids if self.fills),
            resources=frozenset({self.storage} - {""}),
            steps=tuple(steps) if self.is_guest_work else (),
        )


CHANGES = {
    "snapshot-101": SampleChange("guest", (101,)),
    "snapshot-301": SampleChange("guest", (301,)),
    "snapshot-list": SampleChange("guest", (202, 302)),
    "save-ram-102": SampleChange("guest", (102,), storage="nfs"),
    "save-ram-303": SampleChange("guest", (303,), storage="nfs"),
    "start-103": SampleChange("guest", (103,), fills="pve01"),
    "start-104": SampleChange("guest", (104,), fills="pve01"),
    "migrate-105": SampleChange("guest", (105,), fills="pve02", partner=301),
    "restore-106": SampleChange("guest", (106,), storage="nfs"),  # it holds only the VMID that it creates
    "restore-206": SampleChange("guest", (206,)),  # small beside its storage's free space
    "shutdown-list": SampleChange("clean-stop", (101, 201)),
    "force-101": SampleChange("force", (101,)),
    "force-201": SampleChange("force", (201,)),
    "force-301": SampleChange("force", (301,)),
    "recover": SampleChange("emergency", (105, 201, 202), node="pve02"),  # the config of 105 has just arrived there
    "expected": SampleChange("emergency", node="pve02"),
    "update": SampleChange("node", (301, 302, 303), node="pve03"),
    "corosync": SampleChange("exclusive"),
}


def must_wait(new: SampleChange, running: SampleChange, unfinished: Collection[int]) -> bool:
    """Return the table's entry. `unfinished` numbers the steps of the running change that are or may become active."""
    shares_guest = bool(new.guests & running.guests)
    busy = {vmid for number, vmid in enumerate(running.vmids) if number in unfinished}
    match running.kind, new.kind:
        case (("guest" | "force"), "force") if busy:
            return bool({*busy, running.partner} & new.guests)
        case "clean-stop", "force" if busy:  # a list hands over the guests that it is not working on
            return bool(busy & new.guests)
        case (("guest" | "clean-stop" | "force"), ("guest" | "clean-stop" | "force")):
            shares_memory = new.fills and new.fills == running.fills
            shares_storage = new.storage and new.storage == running.storage
            return bool(shares_guest or shares_memory or shares_storage)
        case (("guest" | "clean-stop" | "force"), "emergency"):
            return any(home_of(vmid) != new.node for vmid in busy & new.guests)
        case (("node" | "emergency"), "force"):
            return shares_guest or running.node in new.nodes
    return True


def must_stop(new: SampleChange, running: SampleChange, unfinished: Collection[int]) -> bool:
    """Return whether the new change has to record a Stop on the running one."""
    if (running.kind, new.kind) == ("clean-stop", "force"):
        return any(running.vmids[number] in new.guests for number in unfinished)
    if (running.kind, new.kind) == ("guest", "force"):  # only a list that has yet to reach the guest
        waiting = sorted(unfinished)[1:]
        return any(running.vmids[number] in new.guests for number in waiting)
    return new.kind == "emergency" and running.is_guest_work and new.node in running.nodes
