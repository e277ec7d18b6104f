"""The Perl tools of Proxmox VE that a change waits for, besides the commands that make the change.

`python -m benchmarks.tools` lists them by phase.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace

from benchmarks.figure import Figure
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.guests import NFS, GuestSpec
from bot.demo.cluster.model.pve import GuestSnapshot
from bot.demo.cluster.model.state import ClusterState, Layout
from bot.demo.cluster.workloads import with_shared_disks
from tests.support.tool_counter import Round, list_rounds

_VM, _CT, _HA_VM, _HA_CT, _OTHER_VM = 100, 101, 102, 103, 104
_SINGLE = {"VM": (_VM,), "container": (_CT,), "HA VM": (_HA_VM,), "HA container": (_HA_CT,)}
_SINGLE_AND_LIST = {**_SINGLE, "list": (_VM, _CT, _OTHER_VM)}
# Without a recent poll, a change that can lose data lists the backups on each storage for its card, side by side.
_LISTINGS = 4
# The guests that each subcommand is tried on, and the most tools, which is also the most rounds.
GUEST_CASES = {
    "start": (_SINGLE_AND_LIST, 1),
    "shutdown": (_SINGLE_AND_LIST, 2),
    "reboot": (_SINGLE_AND_LIST, 0),
    "migrate": (_SINGLE_AND_LIST, 3),
    "resume": ({"VM": (_VM,), "HA VM": (_HA_VM,), "list": (_VM, _OTHER_VM)}, 0),
    "thaw": ({"VM": (_VM,), "HA VM": (_HA_VM,), "list": (_VM, _OTHER_VM)}, 0),
    "unlock": (_SINGLE, 0),
    "snapshot": (_SINGLE_AND_LIST, 0),
    "rollback": (_SINGLE, 5),  # one listing of backups for each storage, and one to find the card's backup again
    "delsnapshot": (_SINGLE, _LISTINGS),
    "backup": (_SINGLE_AND_LIST, 5),
    "restore": (_SINGLE, 25),  # the listings of backups, the configs in three backups, and the target's checks
}
_SNAPSHOT, _TAKE_SNAPSHOT = "first", ("rollback", "delsnapshot")
_NODE_LIMITS = {"reboot": 11, "update": 15}
_FORCED_CASES = {"shutdown": _SINGLE, "reboot": {"VM": (_VM,), "HA VM": (_HA_VM,)}}


@dataclass(frozen=True)
class Case:
    name: str
    line: str
    limit: int

    def list_rounds(self) -> list[Round]:
        return list_rounds(_cluster(self.line), self.line)

    def figures(self) -> list[Figure]:
        rounds = self.list_rounds()
        extra = [each for each in rounds if not each.changes]
        note = f"besides {len(rounds) - len(extra)} for the change"
        return [
            Figure(f"{self.name}: Perl tools", sum(len(each.tools) for each in extra), "tools", self.limit, note),
            Figure(f"{self.name}: rounds of Perl tools", len(extra), "rounds", self.limit),
        ]


def cases() -> Iterator[Case]:
    for subcommand, (guests, limit) in GUEST_CASES.items():
        for kind, vmids in guests.items():
            line = f"guest {subcommand} {','.join(map(str, vmids))} {_SNAPSHOT if subcommand in _TAKE_SNAPSHOT else ''}"
            yield Case(f"guest {subcommand}, {kind}", line.rstrip(), limit)
    for subcommand, guests in _FORCED_CASES.items():
        for kind, (vmid,) in guests.items():
            yield Case(f"guest {subcommand} --force, {kind}", f"guest {subcommand} {vmid} --force", _LISTINGS)
    for command, limit in _NODE_LIMITS.items():
        yield Case(command, f"{command} pve02", limit)


def run() -> Iterator[Figure]:
    for case in cases():
        yield from case.figures()


def _cluster(line: str) -> ClusterState:
    """Return three nodes with the guests on pve02, in the state that the command needs."""
    runs = not line.startswith("guest start")
    kinds = {_VM: "qemu", _CT: "lxc", _HA_VM: "qemu", _HA_CT: "lxc", _OTHER_VM: "qemu"}
    guests = tuple(GuestSpec(vmid, kind, f"guest{vmid}", "pve02", runs, NFS) for vmid, kind in kinds.items())
    layout = with_shared_disks(Layout(nodes=("pve01", "pve02", "pve03"), has_qdevice=False, guests=guests))
    if "snapshot" in line or "rollback" in line:
        layout = replace(layout, guests=tuple(replace(guest, storage="local-lvm") for guest in layout.guests))
    wanted = "started" if runs else "stopped"
    resources = f"vm: {_HA_VM}\n\tstate {wanted}\n\nct: {_HA_CT}\n\tstate {wanted}\n\n"
    state = ClusterState(replace(layout, files=(*layout.files, ("ha/resources.cfg", resources))))
    if line.startswith("guest unlock"):
        return pmxcfs.write(state, "pve02", locks=tuple((vmid, "backup") for vmid in kinds))
    if line.startswith("guest resume"):
        return replace(state, paused_guests=tuple((vmid, "io-error") for vmid in (_VM, _HA_VM, _OTHER_VM)))
    if line.startswith("guest thaw"):
        return replace(state, unthawed_guests=frozenset({_VM, _HA_VM, _OTHER_VM}))
    if line.endswith(_SNAPSHOT):
        return pmxcfs.write(state, "pve02", snapshots=tuple(GuestSnapshot(vmid, _SNAPSHOT, 1) for vmid in kinds))
    return state


def _print_tools() -> None:
    for case in cases():
        print(f"{case.name}: {case.line}")
        for each in case.list_rounds():
            print(f"  {each.phase:<9} {'*' if each.changes else ' '} {' | '.join(each.tools)}")


if __name__ == "__main__":
    _print_tools()
