"""The buttons in a guest's details. They follow from its state; the command's own checks run when one is pressed."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from bot.actions.guests.busy import can_follow, is_shutting_down, settle
from bot.actions.guests.facts import Facts, ListedGuest
from bot.cluster.backups.facts import BackupFacts
from bot.cluster.fitness import Part
from bot.cluster.health.guests.down import without_start
from bot.cluster.health.storage.snapshot_room import SnapshotDisks
from bot.cluster.placement import damaged_disks
from bot.cluster.pve.guests.snapshots import GuestSnapshots, Snapshot
from bot.cluster.pve.guests.volumes import CURRENT, GuestVolumes, VolumeKind, VolumeState
from bot.cluster.pve.storage.snapshot_support import find_unsupported_volumes, has_tpm_in_chain
from bot.cluster.pve.tasks.history import BACKUP
from bot.cluster.pve.usage import FAILED_STATES, RESUMABLE_STATES
from bot.cluster.quorum.second_copy import find_sign_of_copy
from bot.cluster.room import Pools, Verdict, Write
from bot.cluster.task_failures.rollbacks import find_failed_rollbacks, may_be_only_copy
from bot.core.action import Finding
from bot.core.attachments import NavButton
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.wording.guest_buttons import BACK_UP, FORCE_OFF, RESUME, SNAPSHOT, START

_HALTED_STATES = RESUMABLE_STATES | FAILED_STATES
_START_OBSTACLES = frozenset(
    {"guest.cannot-start", "guest.volume-missing", "guest.host-path-missing", damaged_disks.CODE}
)
# In any other state, HA is working on the guest or has given up.
_SETTLED_HA_STATES = {
    **dict.fromkeys(("running", *_HALTED_STATES), frozenset({"", "ignored", "started"})),
    "stopped": frozenset({"", "ignored", "stopped", "disabled"}),
}


def details_line(guest: ListedGuest, facts: Facts) -> str:
    """Return the command that shows the guest. A standalone host has VMIDs of its own."""
    is_ambiguous = guest.source != facts.member and len(facts.members.by_node) > 1
    return f"guests {guest.id} --node {guest.node}" if is_ambiguous else f"guests {guest.id}"


def without_ruled_out_start(findings: Sequence[Finding]) -> Sequence[Finding]:
    """Withdraw a finding's offer of a start if the guest lacks something, which only its details have read."""
    if _START_OBSTACLES.isdisjoint(finding.code for finding in findings):
        return findings
    return [without_start(finding) for finding in findings]


def change_buttons(
    guest: ListedGuest, everyone: Sequence[ListedGuest], facts: Facts, findings: Sequence[Finding]
) -> tuple[NavButton, ...]:
    """Return the changes that fit the guest. Behind the bot's own changes, they are those that can queue."""
    work = facts.base.views.work
    buttons = _list_buttons(settle(guest, work), everyone, facts, findings)
    if guest.state in FAILED_STATES:  # a forced stop waits for no turn
        return buttons
    queuing = [button for button in buttons if can_follow(button.line.split()[1], guest, work)]
    if buttons and is_shutting_down(guest, work) and not guest.lock and not _must_keep_running(guest, facts):
        queuing.append(NavButton(FORCE_OFF, f"guest shutdown {_name_in_command(guest, everyone)} --force"))
    return tuple(queuing)


def _name_in_command(guest: ListedGuest, everyone: Sequence[ListedGuest]) -> str:
    is_id_shared = sum(other.id == guest.id for other in everyone) > 1  # on standalone hosts
    return guest.name.lower() if is_id_shared else str(guest.id)


def _list_buttons(
    guest: ListedGuest, everyone: Sequence[ListedGuest], facts: Facts, findings: Sequence[Finding]
) -> tuple[NavButton, ...]:
    has_second_copy = any(finding.has(FindingTrait.SECOND_COPY) for finding in findings)
    is_frozen = any(finding.code in {"guest.frozen", "guest.thaw-failed"} for finding in findings)
    word = _name_in_command(guest, everyone)
    if has_second_copy or is_frozen or not word or not _can_change(guest, facts):
        return ()
    offered = {finding.command for finding in findings}
    if guest.state in _HALTED_STATES:
        buttons = [*_resume_buttons(guest, word), *_force_buttons(guest, word, facts)]
    else:
        names = _fitting_subcommands(guest, facts)
        buttons = [NavButton(_LABELS[name], f"guest {name} {word}", has_form=name != "start") for name in names]
        if not guest.lock:
            buttons += (*_backup_buttons(guest, word, facts), *_snapshot_buttons(guest, word, facts))
    codes = {finding.code for finding in findings}
    if "guest.volume-missing" in codes:  # the rollback shows the repair
        buttons = [button for button in buttons if button.line.startswith("guest rollback")]
    elif not _START_OBSTACLES.isdisjoint(codes):
        buttons = [button for button in buttons if not button.line.startswith("guest start")]
    if _may_have_copy(guest, facts):  # whether that refuses a change depends on reads that the details do not make
        buttons = [replace(button, is_doubtful=not button.has_form) for button in buttons]
    return tuple(button for button in buttons if button.line not in offered)


def _may_have_copy(guest: ListedGuest, facts: Facts) -> bool:
    views = facts.base.views
    return any(find_sign_of_copy(views, guest.id, node) for node in views.quorum.errors)


def _can_change(guest: ListedGuest, facts: Facts) -> bool:
    if guest.is_template or guest.ha_state not in _SETTLED_HA_STATES.get(guest.state, ()):
        return False
    views = facts.base.views
    if views.fitness.without(Part.SYNC).source_fault(guest.node, by_ha=False):
        return False
    if guest.node in facts.base.standalone_hosts:
        return True
    manager = facts.ha.by_node.get(guest.source)
    if guest.ha_state not in {"", "ignored"} and manager and manager.disarm:
        return False
    is_quorate = views.best is not None and views.best.quorate
    return is_quorate and guest.node in views.ring and not facts.is_offline(guest.node)


def _fitting_subcommands(guest: ListedGuest, facts: Facts) -> Iterator[str]:
    """Leave `unlock` to the finding about a stale backup lock."""
    is_running = guest.state == "running"
    if not is_running and guest.lock in {"", "suspended"}:
        yield "start"
    if guest.lock:
        return
    must_keep_running = _must_keep_running(guest, facts)
    members = facts.base.views.ring
    if guest.node in members and len(members) > 1 and not (must_keep_running and guest.kind == "lxc"):
        yield "migrate"
    if is_running and not must_keep_running:
        yield from ("reboot", "shutdown")


def _must_keep_running(guest: ListedGuest, facts: Facts) -> bool:
    return guest.state != "stopped" and guest.id in facts.protected


def _resume_buttons(guest: ListedGuest, word: str) -> Iterator[NavButton]:
    """Leave a disk error to its finding, which knows whether the storage works again."""
    if guest.state in RESUMABLE_STATES - FAILED_STATES and not guest.lock:
        yield NavButton(RESUME, f"guest resume {word}")


def _force_buttons(guest: ListedGuest, word: str, facts: Facts) -> Iterator[NavButton]:
    """Offer what ends a VM that QEMU reports as halted: it ignores its power button."""
    if guest.state in FAILED_STATES and not guest.lock and not _must_keep_running(guest, facts):
        yield NavButton(FORCE_OFF, f"guest shutdown {word} --force")


def _can_snapshot(guest: ListedGuest, facts: Facts) -> bool:
    listed, storages = facts.guest_snapshots.by_node.get(guest.source), facts.storages.by_node.get(guest.source)
    return listed is not None and storages is not None and not find_unsupported_volumes(listed, storages)


def _snapshot_buttons(guest: ListedGuest, word: str, facts: Facts) -> Iterator[NavButton]:
    """Propose the newest snapshot for a rollback, since ZFS allows no other, and the oldest for deletion."""
    listed = facts.guest_snapshots.by_node.get(guest.source)
    if listed is None:
        return
    current = SnapshotDisks(NodeName(guest.node), listed.current.disks, facts.pools_of(guest.source))
    if _can_snapshot(guest, facts) and not current.find_shortages(current.snapshot_writes()):
        yield NavButton(SNAPSHOT, f"guest snapshot {word}")
    if not listed.snapshots:
        return
    oldest, newest = listed.snapshots[0], listed.snapshots[-1]
    if _can_roll_back(guest, facts, newest):
        yield NavButton(_ROLL_BACK, f"guest rollback {word} {newest.name}", has_form=True)
    if _can_delete(guest, facts, listed, oldest):
        yield NavButton(_DELETE_SNAPSHOT, f"guest delsnapshot {word} {oldest.name}", has_form=True)


def _can_roll_back(guest: ListedGuest, facts: Facts, snapshot: Snapshot) -> bool:
    """Keep the button for a lost disk on a full pool: the refusal shows the repair."""
    if snapshot.state or snapshot.name == "vzdump":  # a container's backup leaves that one behind
        return False
    node = NodeName(guest.node)
    disks = SnapshotDisks(node, snapshot.settings.disks, facts.pools_of(guest.source))
    lost = facts.guest_volumes.by_node.get(node, GuestVolumes()).find(CURRENT, VolumeKind.DISK, VolumeState.MISSING)
    return not _must_keep_running(guest, facts) and (bool(lost) or not disks.find_shortages(disks.rollback_writes()))


def _can_delete(guest: ListedGuest, facts: Facts, listed: GuestSnapshots, snapshot: Snapshot) -> bool:
    node, pools, disks = NodeName(guest.node), facts.pools_of(guest.source), snapshot.settings.disks
    if snapshot.state or SnapshotDisks(node, disks, pools).find_deletion_shortages(
        listed.volumes_beside(snapshot.name)
    ):
        return False
    rollback = find_failed_rollbacks(facts.failures, facts.base.views.ids, node).get(guest.id)
    if rollback and may_be_only_copy(rollback, snapshot.taken_s, disks, pools.storages):
        return False
    is_top = listed.current.options.get("parent") == snapshot.name
    return not (is_top and guest.state != "stopped" and has_tpm_in_chain(disks, pools.storages))


def _backup_buttons(guest: ListedGuest, word: str, facts: Facts) -> Iterator[NavButton]:
    """Open the form unless the guest's job names a storage that is available and has room."""
    tasks = facts.tasks.by_node.get(NodeName(guest.node))
    is_node_busy = tasks is not None and any(task.type == BACKUP for task in tasks.running)
    may_be_suspended = guest.kind == "lxc" and not _can_snapshot(guest, facts)
    backups = facts.backups_of(guest.source)
    if is_node_busy or backups.jobs is None or (may_be_suspended and _must_keep_running(guest, facts)):
        return
    pools = facts.pools_of(guest.source)
    available = [id_ for id_ in _available_storages(backups, guest.node) if _has_room(pools, guest.node, id_)]
    jobs = [job for job in backups.jobs if job.node in {"", guest.node} and job.selects(guest.id, guest.pool)]
    jobs.sort(key=lambda job: not job.is_enabled)
    if jobs and jobs[0].storage in available:
        yield NavButton(BACK_UP, f"guest backup {word}")
    elif available:
        yield NavButton(_BACK_UP_TO, f"guest backup {word} --storage {available[0]}", has_form=True)


def _has_room(pools: Pools, node: str, storage: str) -> bool:
    (room,) = pools.judge([Write(NodeName(node), storage, 0)])
    return room.verdict is not Verdict.NO_ROOM


def _available_storages(backups: BackupFacts, node: str) -> list[str]:
    """Return the node's active storages for backups, the shared ones first."""
    active = backups.usage.active_storages(node) or {}
    locations = [location for location in backups.listers if location.node in {"", node} and location.storage in active]
    return [location.storage for location in sorted(locations, key=lambda location: bool(location.node))]


_ROLL_BACK, _DELETE_SNAPSHOT, _BACK_UP_TO = Text("Roll back…"), Text("Delete snapshot…"), Text("Back up…")
_LABELS = {
    "start": START,
    "migrate": Text("Migrate…"),
    "reboot": Text("Reboot…"),
    "shutdown": Text("Shut down…"),
}
