"""The buttons in a guest's details. They follow from its state; the command's own checks run when one is pressed."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from bot.actions.guests.facts import Facts, ListedGuest
from bot.core.action import Finding
from bot.core.attachments import NavButton
from bot.core.i18n import Text

# In any other state, HA is working on the guest or has given up.
_SETTLED_HA_STATES = {"running": {"", "ignored", "started"}, "stopped": {"", "ignored", "stopped", "disabled"}}


def details_line(guest: ListedGuest, facts: Facts) -> str:
    """Return the command that shows the guest. A standalone host has VMIDs of its own."""
    is_ambiguous = guest.source != facts.member and len(facts.members.by_node) > 1
    return f"guests {guest.id} --node {guest.node}" if is_ambiguous else f"guests {guest.id}"


def change_buttons(
    guest: ListedGuest, everyone: Sequence[ListedGuest], facts: Facts, findings: Sequence[Finding]
) -> tuple[NavButton, ...]:
    has_second_copy = any(finding.code.startswith("guest.runs-") for finding in findings)
    is_id_shared = sum(other.id == guest.id for other in everyone) > 1  # on standalone hosts
    word = guest.name.lower() if is_id_shared else str(guest.id)
    if has_second_copy or not word or not _can_change(guest, facts):
        return ()
    offered = {finding.command for finding in findings}
    names = _fitting_subcommands(guest, facts)
    buttons = (NavButton(_LABELS[name], f"guest {name} {word}", has_form=name == "migrate") for name in names)
    return tuple(button for button in buttons if button.line not in offered)


def _can_change(guest: ListedGuest, facts: Facts) -> bool:
    if guest.is_template or guest.ha_state not in _SETTLED_HA_STATES.get(guest.state, ()):
        return False
    if guest.node in facts.base.standalone_hosts:
        return True
    manager = facts.ha.by_node.get(guest.source)
    if guest.ha_state not in {"", "ignored"} and manager and manager.disarm:
        return False
    best = facts.base.views.best
    return best is not None and best.quorate and not facts.is_offline(guest.node)


def _fitting_subcommands(guest: ListedGuest, facts: Facts) -> Iterator[str]:
    """Leave `unlock` to the finding about a stale backup lock."""
    is_running = guest.state == "running"
    if not is_running and guest.lock in {"", "suspended"}:
        yield "start"
    if guest.lock:
        return
    must_keep_running = is_running and guest.id in facts.protected
    members = facts.base.views.ring
    if guest.node in members and len(members) > 1 and not (must_keep_running and guest.kind == "lxc"):
        yield "migrate"
    if is_running and not must_keep_running:
        yield from ("reboot", "shutdown")


_LABELS = {
    "start": Text("Start", context="button"),
    "migrate": Text("Migrate…"),
    "reboot": Text("Reboot", context="button"),
    "shutdown": Text("Shut down", context="button"),
}
