"""How to go on with a guest that the dead node left locked."""

from __future__ import annotations

from bot.actions.recover import scripts
from bot.cluster.measures import OpenMeasures
from bot.cluster.placement.guest import Guest
from bot.core.claims import guest_key
from bot.core.i18n import Text, join_texts


def advise_on_lock(guest: Guest, lock: str, measures: OpenMeasures) -> Text:
    """Give the repair for a guest that has moved. The request that set the lock holds the guest until it ends."""
    advice = _ADVICE.get(lock, _OTHER).format(tool=scripts.tool(guest), vmid=str(guest.id), node=guest.node, lock=lock)
    holders = [run.request for run in measures.guest_runs if guest_key(guest.id) in run.claims.guests]
    return join_texts([*(_SETTLE_FIRST.format(id=id_) for id_ in holders), advice], ". ")


# Without --force, the deletion of an unfinished snapshot fails and locks the guest again (seen with qemu-server 9.2.6).
_SNAPSHOT = Text(
    "The guest is locked ({lock}). On {node}, run `{tool} unlock {vmid}`, and delete the unfinished snapshot with "
    "`{tool} delsnapshot {vmid} NAME --force`. Then start the guest"
)
_ADVICE = {
    "snapshot": _SNAPSHOT,
    "snapshot-delete": Text(
        "The guest is locked ({lock}). Check its disks, which a merge may have left half changed. Then, on {node}, "
        "run `{tool} unlock {vmid}` and delete the snapshot again"
    ),
    "rollback": Text(
        "The guest is locked ({lock}), and its disks may be partly rolled back. On {node}, run `{tool} unlock {vmid}`. "
        "Then repeat the rollback, before you start the guest"
    ),
    "migrate": Text(
        "The guest is locked ({lock}). Make sure that the migration has left no process of it on any node. Then run "
        "`{tool} unlock {vmid}` on {node}, and start the guest"
    ),
}
_OTHER = Text("The guest is locked ({lock}). Check its disks and tasks in Proxmox VE before you unlock it")
_SETTLE_FIRST = Text("Request {id} still holds the guest. Settle it first: {suggestion}").suggest("requests {id}")
