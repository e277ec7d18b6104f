"""The effects of the subcommands of `guest` up to 0.11.0, whose plans did not store them."""

from bot.core.parsed_command import GuestEffect

_EFFECTS = {
    "start": GuestEffect.STARTS,
    "resume": GuestEffect.STARTS,
    "shutdown": GuestEffect.STOPS,
    "reboot": GuestEffect.RESTARTS,
    "rollback": GuestEffect.RESTARTS,
    "migrate": GuestEffect.MOVES,
    "snapshot": GuestEffect.USES_DISKS,
    "delsnapshot": GuestEffect.USES_DISKS,
    "backup": GuestEffect.USES_DISKS,
    "unlock": GuestEffect.CHANGES_CONFIG,
}


def find_guest_effect(action: str, subcommand: str) -> GuestEffect:
    if action != "guest":
        return GuestEffect.UNDECLARED
    return _EFFECTS.get(subcommand, GuestEffect.UNDECLARED)
