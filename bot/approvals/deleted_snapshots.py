"""Find the request that took a snapshot which a run has deleted. Its result and its Undo no longer hold."""

from typing import Any

from bot.approvals.request import NEVER_RAN, Request
from bot.core.plan import Plan


def list_deleted(request: Request) -> list[Any]:
    """Return the stored preconditions of each snapshot whose deletion has begun. Each has one step."""
    if (request.plan.action, request.plan.subcommand) != ("guest", "delsnapshot"):
        return []
    begun = {run.number for run in request.steps if run.progress not in NEVER_RAN}
    return [stored for number, stored in enumerate(_list_snapshots(request.plan)) if number in begun]


def has_taken(request: Request, deleted: list[Any]) -> bool:
    if (request.plan.action, request.plan.subcommand) != ("guest", "snapshot"):
        return False
    taken = {_identify(stored) for stored in _list_snapshots(request.plan)}
    return not taken.isdisjoint(map(_identify, deleted))


def _list_snapshots(plan: Plan) -> list[Any]:
    stored: Any = plan.preconditions
    return list(stored.get("guest_list", [stored]))


def _identify(stored: Any) -> tuple[object, ...]:
    """Name the node only outside a cluster, where hosts can share a VMID. A member's guest may have migrated since."""
    host = "" if stored.get("cluster") else stored.get("guest_node")
    return host, stored.get("vmid"), stored.get("snapshot")
