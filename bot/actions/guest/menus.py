"""The snapshots, targets and storages that the forms of `guest` offer."""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import cast

from bot.actions.guest import checks
from bot.actions.guest.backup import facts as backup
from bot.actions.guest.facts import Args, Facts, MigrateArgs, Selected, select
from bot.actions.guest.lists.parts import facts_of, keyed_field, name_guest
from bot.actions.guest.snapshots.facts import UNLISTED, GuestWithSnapshots, check_snapshots_read
from bot.actions.guest.snapshots.rollback import is_incomplete
from bot.actions.guest.snapshots.selection import SnapshotChoice
from bot.cluster.pve.guests.snapshots import GuestSnapshots, Snapshot, SnapshotName
from bot.cluster.pve.storage.backup_server import ServerSpace
from bot.cluster.pve.storage.snapshot_support import find_newer_blockers
from bot.cluster.pve.storage.space import StorageSpace
from bot.cluster.room import Verdict, Write
from bot.core.action import AnySubcommand, Change, Finding, FollowupReads
from bot.core.delegate_findings import screen_findings
from bot.core.guest_selector import GuestList
from bot.core.i18n import Text, UserError, join_texts, verbatim
from bot.core.menus import MAX_CHOICES, Menu, MenuSpec, TypedArguments
from bot.core.names import NodeName, truncate
from bot.core.overrides import SPACE, accepts
from bot.core.times.ages import format_age
from bot.core.wording.guest_label import guest_label
from bot.core.wording.sizes import format_bytes

_MAX_REASONS = 3


def _first_guest(typed: TypedArguments) -> Args:
    return Args(GuestList(typed["guest"]).selectors[0])


def _snapshot_reads(typed: TypedArguments, facts: Facts) -> FollowupReads:
    guest = select(_first_guest(typed), facts)
    return {"snapshots": {guest.node: GuestSnapshots.argv(guest.id)}} if guest.is_reachable else {}


def _require_reachable(guest: Selected) -> None:
    if not guest.is_reachable:
        raise UserError(checks.check_node(guest)[0].text)


def _select_snapshots(args: Args, facts: Facts) -> GuestWithSnapshots:
    """Raise `UserError` if the guest's snapshots are unknown."""
    subject = GuestWithSnapshots.select(args, facts)
    _require_reachable(subject.guest)
    for refusal in check_snapshots_read(subject):
        raise UserError(refusal.text)
    return subject


def _label_snapshots(subject: GuestWithSnapshots, snapshots: Iterable[Snapshot]) -> dict[str, Text]:
    labels = {}
    for snapshot in snapshots:
        age = format_age(subject.listed.asked_at_s - snapshot.taken_s)
        labels[snapshot.name] = join_texts((verbatim(snapshot.name), age), " · ")
    return labels


def _deletable_reads(typed: TypedArguments, facts: Facts) -> FollowupReads:
    guests = [select(Args(selector), facts) for selector in typed["guest"].selectors]
    reachable = (guest for guest in guests if guest.is_reachable)
    return {keyed_field("snapshots", guest): {guest.node: GuestSnapshots.argv(guest.id)} for guest in reachable}


def _read_each_guest(typed: TypedArguments, facts: Facts) -> tuple[list[GuestWithSnapshots], list[Selected]]:
    """Return the guests whose snapshots are known, and the others. Raise `UserError` if none is known."""
    subjects, unread, errors = [], [], []
    seen = set()
    for selector in typed["guest"].selectors:
        guest = select(Args(selector), facts)
        if guest.entry in seen:  # by both its VMID and its name
            continue
        seen.add(guest.entry)
        try:
            subjects.append(_select_snapshots(Args(selector), facts_of(guest, facts)))
        except UserError as error:
            unread.append(guest)
            errors.append(error)
    if not subjects:
        raise errors[0]
    return subjects, unread


def _list_deletable(typed: TypedArguments, facts: Facts) -> dict[str, Menu]:
    """Offer the snapshots of every guest. Of too many, offer those that were typed, and the oldest."""
    subjects, unread = _read_each_guest(typed, facts)
    listed = [*(subject.guest.entry for subject in subjects), *(guest.entry for guest in unread)]
    choices = typed["snapshot"].choices if "snapshot" in typed else ()
    labels, times, selected = {}, {}, []
    unmatched = list(choices)
    for subject in subjects:
        owner = name_guest(subject.guest) if len(listed) > 1 else None
        for name, label in _label_snapshots(subject, reversed(subject.listed.snapshots)).items():
            value = str(SnapshotChoice(SnapshotName(name), owner))
            labels[value] = join_texts((verbatim(_shorten(subject.guest)), label), " · ") if owner else label
            times[value] = subject.find(name).taken_s
            if matches := [
                each for each in choices if each.name == name and each.applies_to(subject.guest.entry, listed)
            ]:
                selected.append(value)
                unmatched = [choice for choice in unmatched if choice not in matches]

    hints = [_NOT_FOUND.format(names=", ".join(map(str, unmatched)))] if unmatched else []
    if unread:
        hints.append(UNLISTED.format(guest=", ".join(guest.label for guest in unread)))
    hints += [_NO_SNAPSHOTS.format(guest=each.guest.label) for each in subjects if not each.listed.snapshots]
    shown = sorted(labels, key=lambda value: (value not in selected, times[value]))[:MAX_CHOICES]
    if len(shown) < len(labels):
        hints.insert(0, _ONLY_OLDEST.format(shown=len(shown), n=len(labels)))
    menu = _build_menu({value: label for value, label in labels.items() if value in shown}, join_reasons(hints))
    return {"snapshot": replace(menu, selected=tuple(value for value in selected if value in shown))}


def _shorten(guest: Selected) -> str:
    """Leave room for the snapshot's name, which can take 40 of an option's 75 characters."""
    return guest_label(guest.id, truncate(guest.entry.name, 16))


def _list_rollback_points(typed: TypedArguments, facts: Facts) -> dict[str, Menu]:
    subject = _select_snapshots(_first_guest(typed), facts)
    if not subject.listed.snapshots:
        return {"snapshot": _build_menu({}, _NO_SNAPSHOTS.format(guest=subject.guest.label))}
    possible, reasons = [], []
    for snapshot in reversed(subject.listed.snapshots):
        if is_incomplete(subject, snapshot):
            reasons.append(_INCOMPLETE.format(name=snapshot.name))
        elif find_newer_blockers(subject.listed, snapshot, subject.storages):
            reasons.append(_NOT_NEWEST)
        else:
            possible.append(snapshot)
    return {"snapshot": _build_menu(_label_snapshots(subject, possible), join_reasons(reasons))}


def with_target_menu(migrate: AnySubcommand) -> AnySubcommand:
    """Offer the nodes that pass the checks of `migrate` itself. Its reads are the same for every target."""
    change = cast("Change[MigrateArgs, Facts]", migrate.change)

    def parse(typed: TypedArguments) -> MigrateArgs:
        return MigrateArgs(typed["guest"], accept=typed.get("accept"))

    def list_targets(typed: TypedArguments, facts: Facts) -> dict[str, Menu]:
        guests = [select(Args(selector), facts) for selector in typed["guest"].selectors]
        homes = {guest.node for guest in guests}
        labels, refusals = {}, []
        for node in sorted(guests[0].views.ids):
            if homes == {node}:
                continue
            refusal = _first_refusal(change.check(replace(parse(typed), node=NodeName(node)), facts))
            if refusal:
                refusals.append(refusal)
            else:
                labels[str(node)] = verbatim(node)
        hint = join_reasons(refusal.text for refusal in refusals)
        screened = screen_findings(refusals, {guest.id for guest in guests})
        # Several guests may fit only if they go to different nodes.
        can_choose = bool(labels) or _first_refusal(change.check(parse(typed), facts)) is None
        delegate_hint = join_reasons(refusal.text for refusal in screened)
        return {"node": Menu(labels, hint, delegate_hint, BOT_CHOOSES if can_choose else None)}

    def followup_reads(typed: TypedArguments, facts: Facts) -> FollowupReads:
        return migrate.followup_reads(parse(typed), facts)

    return replace(migrate, menu=MenuSpec(build=list_targets, followup_reads=followup_reads))


def _first_refusal(findings: Iterable[Finding]) -> Finding | None:
    return next((finding for finding in findings if finding.blocks), None)


def _storage_reads(typed: TypedArguments, facts: backup.Facts) -> FollowupReads:
    tasks = backup.plan_backups(backup.Args(typed["guest"]), facts)
    reachable = [task for task in tasks if task.guests[0].is_reachable]
    servers = {}
    for task in reachable:
        active = task.active_storages or {}
        if ids := [id_ for id_, storage in task.usable_storages.items() if storage.type == "pbs" and id_ in active]:
            servers[task.node] = ServerSpace.argv(ids)
    return {"space": {task.node: StorageSpace.ARGV for task in reachable}, "servers": servers}


def _list_storages(typed: TypedArguments, facts: backup.Facts) -> dict[str, Menu]:
    """Offer the storages that have room for backups on every node concerned, with the first node's free space."""
    tasks = backup.plan_backups(backup.Args(typed["guest"]), facts)
    first, *others = map(_label_storages, tasks)
    labels = {id_: label for id_, label in first.items() if all(id_ in storages for storages in others)}
    reasons = []
    for room in tasks[0].pools.judge([Write(task.node, id_, 0) for task in tasks for id_ in labels]):
        if room.verdict is Verdict.NO_ROOM and not accepts(typed.get("accept"), SPACE):
            reasons.append(room.describe())
            labels = {id_: label for id_, label in labels.items() if id_ not in room.storages}
    menu = _build_menu(labels, join_reasons(reasons) or (None if labels else _NO_STORAGE))
    return {"storage": replace(menu, if_empty=_JOBS_STORAGE)}


def _label_storages(task: backup.NodeBackup) -> Mapping[str, Text]:
    _require_reachable(task.guests[0])
    active = task.active_storages  # if pvestatd has published nothing, that does not stop a backup
    labels = {}
    for id_ in task.usable_storages if active is None else active:
        if id_ in task.usable_storages:
            pool = task.pools.find(task.node, id_)
            labels[id_] = FREE_STORAGE.format(storage=id_, free=format_bytes(pool.free)) if pool else verbatim(id_)
    return labels


def _build_menu(labels: Mapping[str, Text], hint: Text | None) -> Menu:
    """Build a menu whose hint is about the guest's own snapshots, or about storages."""
    return Menu(labels, hint, delegate_hint=hint)


def join_reasons(reasons: Iterable[Text]) -> Text | None:
    distinct = [*{reason.render("en"): reason for reason in reasons}.values()]
    more = [verbatim("…")] if len(distinct) > _MAX_REASONS else []
    return join_texts([*distinct[:_MAX_REASONS], *more], "\n") if distinct else None


BOT_CHOOSES = Text("Leave empty to let the bot choose.")
_JOBS_STORAGE = Text("Leave empty to use the storage of the guest's backup job.")
_NO_SNAPSHOTS = Text("{guest} has no snapshots")
_NOT_FOUND = Text("Not found: {names}")
_ONLY_OLDEST = Text("Showing the oldest {shown} of {n} snapshots")
_INCOMPLETE = Text("Snapshot {name} is incomplete")
_NOT_NEWEST = Text("Older snapshots are not listed: this storage rolls back only to the newest")
_NO_STORAGE = Text("No active storage holds backups")
FREE_STORAGE = Text("{storage} · {free} free")

ROLLBACK_POINTS = MenuSpec(build=_list_rollback_points, followup_reads=_snapshot_reads)
SNAPSHOTS = MenuSpec(build=_list_deletable, followup_reads=_deletable_reads)
STORAGES = MenuSpec(build=_list_storages, followup_reads=_storage_reads)
