"""Which changes wait for a backup that has released its cluster, because they would meet its locks or its tasks."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from bot.core.claims import Claims, ClaimType
from bot.core.plan import Plan

FORCE_WAITS = "guest.force-awaits-backup"


@dataclass(frozen=True)
class BackupWaits:
    """The backups that a plan cannot run beside: those of these guests, those on these nodes, or all."""

    guests: frozenset[str] = frozenset()
    nodes: frozenset[str] = frozenset()
    is_for_all: bool = False

    @classmethod
    def of(cls, plan: Plan) -> BackupWaits:
        claims = plan.claims
        if plan.action == "poweroff" or (claims and claims.type is ClaimType.NODE):
            return cls(is_for_all=True)  # a backup may write to the node that stops
        if claims and claims.type is ClaimType.FORCE and all(finding.code != FORCE_WAITS for finding in plan.findings):
            return cls()  # vzdump locks one guest at a time, and has not got to these or is done with them
        if plan.action == "guest" and claims:
            is_backup = plan.verb == "backup"  # vzdump runs one task at a time on a node
            return cls(claims.guests, claims.nodes if is_backup else frozenset())
        if plan.action == "evacuate":
            return cls(nodes=frozenset({str(plan.preconditions.get("node"))}))
        return cls(frozenset(str(name).rpartition(":")[2] for name in _name_guests(plan)))

    def includes(self, backup: Claims | None) -> bool:
        """Return whether the plan waits for a backup, whose claims list only the steps of its unfinished tasks."""
        steps = backup.steps if backup else ()
        return any(self.is_for_all or step.node in self.nodes or step.guest in self.guests for step in steps)


def _name_guests(plan: Plan) -> list[str | int]:
    """Return the VMIDs or HA service IDs of the guests that a plan without claims moves, starts or stops."""
    stored: Any = plan.preconditions
    match plan.action, plan.verb:
        case "ha", "add" | "set" if "ignored" not in plan.line:
            return [stored.get("service", "")]
        case "maintenance", "enter":
            return [*stored.get("services", ())]
        case ("maintenance", "leave") | ("return", _):
            return [*stored.get("back", ()), *stored.get("guests_to_return", ())]
    return []
