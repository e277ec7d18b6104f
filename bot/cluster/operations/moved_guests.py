"""The guests that a stored plan migrates."""

from typing import Any

from bot.cluster.changes.approved_guests import ApprovedGuests
from bot.cluster.operations.reboot.facts import RECORD_KEY
from bot.cluster.pve.run_record import RunRecord
from bot.core.action import Step
from bot.core.plan import Plan
from bot.core.step_intents import MigrateByHa, MigrateGuest


def find_moved_guests(plan: Plan, *, with_maintenance: bool = True) -> set[int]:
    """Look at the preconditions too: no step names the guests that HA moves of its own accord.

    Maintenance mode moves only running guests, so leave it out to ask about a stopped one.
    """
    stored: Any = plan.preconditions
    names = [*stored.get("guests_to_return", ())]
    for step in plan.steps:
        names += _migrated_by(step)
    if plan.action == "guest":
        for guest in ApprovedGuests.from_stored(stored).guests:
            names += guest.partners
    if RECORD_KEY in stored and plan.action != "return":  # whose record is that of an earlier run
        names += RunRecord.from_json(stored["node"], stored[RECORD_KEY]).moved
    if plan.action == "maintenance" and with_maintenance:
        names += stored["services" if plan.subcommand == "enter" else "back"]
    numbers = (str(name).rpartition(":")[2] for name in names)
    return {int(number) for number in numbers if number.isdecimal()}


def _migrated_by(step: Step) -> list[str]:
    match step.intent:
        case MigrateGuest(vmid):
            return [str(vmid)]
        case MigrateByHa(sids):
            return [*sids]
    return []
