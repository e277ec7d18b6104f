"""Which changes wait for a backup that has released its cluster, because they would meet its locks or its tasks."""

from dataclasses import dataclass

from bot.core.action import Step
from bot.core.claims import Claims, ClaimType, guest_key
from bot.core.plan import Plan
from bot.core.step_intents import AddToHa, RemoveFromHa, SetHaState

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
        if claims and claims.type is ClaimType.THAW:
            return cls()  # a backup goes on after a failed thaw, and the step itself tests whether it needs the freeze
        if plan.action == "guest" and claims:
            is_backup = plan.subcommand == "backup"  # vzdump runs one task at a time on a node
            return cls(claims.guests, claims.nodes if is_backup else frozenset())
        leaves_guest_alone = plan.action == "ha" and any(map(_releases_from_ha, plan.steps))
        return cls(frozenset() if leaves_guest_alone else frozenset(map(guest_key, plan.guests)))

    def includes(self, backup: Claims | None) -> bool:
        """Return whether the plan waits for a backup, whose claims list only the steps of its unfinished tasks."""
        steps = backup.steps if backup else ()
        return any(self.is_for_all or step.node in self.nodes or step.guest in self.guests for step in steps)


def _releases_from_ha(step: Step) -> bool:
    match step.intent:
        case RemoveFromHa() | AddToHa(state="ignored") | SetHaState(state="ignored"):
            return True
    return False
