"""Guests that have only a backup: the offer to give them up, what the plan keeps about them, and their restore."""

from collections.abc import Iterator, Sequence
from typing import Any

from bot.actions.recover.facts import ABANDONED_DETAILS
from bot.actions.recover.recovery import Recovery
from bot.cluster.changes.abandoned_guests import LEAVE_HA_FIRST, RESTORE, advise_abandoning
from bot.cluster.impact.verdicts import can_replace_disks
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.messages import format_guests
from bot.core.action import Finding, Json, Severity, Subject
from bot.core.i18n import Text
from bot.core.wording.guest_label import guest_label

_RESTORE_BUTTONS_MAX = 4


def offer_abandoning(recovery: Recovery, lost: Sequence[Guest]) -> Iterator[Finding]:
    """Offer to give up those of the guests with lost disks that a backup can bring back."""
    node = recovery.node
    restorable = [guest for guest in lost if _is_restorable(recovery, guest)]
    # A restore refuses the VMID of an HA resource, even of an ignored one.
    for guest in restorable:
        if guest.is_in_ha:
            advice = LEAVE_HA_FIRST.format(node=node, sid=guest.sid)
            yield Finding(Severity.NOTE, _REPAIR_OR_RESTORE.format(guests=guest.label), advice)
    if free := [guest for guest in restorable if not guest.is_in_ha]:
        vmids = {guest.id for guest in (*free, *recovery.abandoned)}
        advice = advise_abandoning(node, vmids, fence=recovery.args.fence and not recovery.facts.verdict(node).is_off)
        yield Finding(Severity.NOTE, _REPAIR_OR_RESTORE.format(guests=format_guests(free)), advice)
    if others := [guest for guest in lost if guest not in restorable]:
        yield Finding(Severity.NOTE, _REPAIR.format(node=node, guests=format_guests(others)))


def _is_restorable(recovery: Recovery, guest: Guest) -> bool:
    options = recovery.options[guest.id]
    is_kept = bool(options.surviving) or guest.id in recovery.facts.protected or recovery.is_off_as_planned
    return not is_kept and can_replace_disks(recovery.backup_of(guest), guest, options.lost)


def describe_for_record(recovery: Recovery) -> Json:
    """Return what the cluster forgets with each abandoned guest. A recheck lists no backups, so it keeps the plan's."""
    facts = recovery.facts
    if facts.rechecked:
        return facts.rechecked.get(ABANDONED_DETAILS)
    details: dict[str, Json] = {}
    for guest in recovery.abandoned:
        latest = recovery.backup_of(guest)
        volumes = {disk.volume for disk in facts.model.local_disks(guest) if not disk.volume.startswith("/")}
        details[str(guest.id)] = {
            "kind": guest.kind,
            "name": recovery.entry(guest).name,
            "volumes": [*sorted(volumes)],
            "should_run": recovery.may_have_run(guest),
            "may_have_backup": bool(latest.backup or latest.unknown),
        }
    return details


def offer_restores(recovery: Recovery, vmids: Sequence[int]) -> Iterator[Finding]:
    """Lead from each guest that the run has given up to its restore."""
    details: Any = recovery.facts.approved.get(ABANDONED_DETAILS, {})
    awaited = [vmid for vmid in vmids if details.get(str(vmid), {}).get("may_have_backup", True)]
    labels = {vmid: guest_label(vmid, details.get(str(vmid), {}).get("name", "")) for vmid in awaited}
    for vmid in awaited[:_RESTORE_BUTTONS_MAX]:
        text = _AWAITS_RESTORE.format(guest=labels[vmid])
        yield Finding(Severity.WARNING, text, RESTORE.format(vmid=str(vmid)), subject=Subject(guests=(vmid,)))
    if others := awaited[_RESTORE_BUTTONS_MAX:]:
        text = _ALSO_AWAITED.format(guests=", ".join(labels[vmid] for vmid in others))
        yield Finding(Severity.WARNING, text, _SEE_STATUS)


_REPAIR_OR_RESTORE = Text(
    "A restore can bring back {guests}, without anything written since the last backup",
    code="recover.repair-or-restore",
)
_REPAIR = Text(
    "These guests come back if you repair {node}, which cannot be removed while it has guests: {guests}",
    code="recover.needs-repair",
)
_AWAITS_RESTORE = Text("{guest} is gone until you restore it", code="recover.awaits-restore")
_ALSO_AWAITED = Text("These guests are gone too: {guests}").with_code(_AWAITS_RESTORE.code)
_SEE_STATUS = Text("To restore each of them: {suggestion}").suggest("status")
