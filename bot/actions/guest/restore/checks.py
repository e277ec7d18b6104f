"""The refusals of `guest restore`, and its warnings about the VMID and the place."""

from collections.abc import Iterator
from dataclasses import replace

from bot.actions.guest import checks as guest_checks
from bot.actions.guest import copies
from bot.actions.guest.restore import card
from bot.actions.guest.restore.choice import Restore, restore_of
from bot.actions.guest.restore.facts import RESTORING_LOCK, Args, Facts, Mode, Vmid
from bot.actions.guest.restore.reads import list_shared_storages
from bot.actions.guest.restore.report import REMOVE_INCOMPLETE
from bot.actions.guest.start import IN_MAINTENANCE, LOW_MEMORY
from bot.cluster.backups.facts import Location
from bot.cluster.ha.status import MAINTENANCE
from bot.cluster.health.changes import Dependencies, check_dependencies
from bot.cluster.operations.evacuate.checks import STATUS
from bot.cluster.operations.guests.steps import TOOLS
from bot.cluster.placement.capacity import Intake
from bot.cluster.quorum.second_copy import find_sign_of_copy
from bot.cluster.room import Verdict
from bot.core import overrides
from bot.core.action import Finding, Severity, blocker, inconclusive_blocker
from bot.core.alternatives import Alternative
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts, suggest
from bot.core.introspect import format_line
from bot.core.names import NodeName, abbreviate
from bot.core.wording.sizes import format_bytes

_MAX_REASONS = 5


def check(args: Args, facts: Facts) -> list[Finding]:
    restore = restore_of(args, facts)
    for find_refusals in (_check_cluster, _check_backup, _check_original, _check_vmid, _check_nodes):
        if refusals := [*find_refusals(restore)]:
            return refusals
    findings = [*_check_room(restore), *_check_start(restore)]
    findings += _check_return(restore) if restore.mode is Mode.RETURN else _note_unlisted_volumes(restore)
    if not any(finding.blocks for finding in overrides.apply(findings, args.accept)):
        findings = [*card.describe(restore), *findings]
        place = restore.place
        needs = Dependencies(place.node, storages=(place.storage,), targets=(place.node,))
        findings += check_dependencies(facts.health, needs, said=findings)
    return overrides.with_offer(findings, "guest restore", args)


def list_other_places(args: Args, _facts: Facts) -> Iterator[Alternative]:
    """Keep as much as possible of the place that was named. Left to itself, the bot has already chosen the best."""
    if args.node and args.storage:
        yield Alternative(_OTHER_STORAGE.format(node=args.node), replace(args, storage=None))
    if args.node or args.storage:
        yield Alternative(_OTHER_PLACE, replace(args, node=None, storage=None))


def _check_cluster(restore: Restore) -> Iterator[Finding]:
    facts, best = restore.facts, restore.views.best
    if best and not best.quorate:
        yield blocker(guest_checks.NO_QUORUM.format(votes=best.total, needed=best.needed), STATUS)
        return
    # Without one of these, a VMID could look unused or clean.
    backups = facts.backups
    for fact in (backups.index, facts.traces, facts.pools, facts.services, facts.replication, backups.job_files):
        if backups.from_member(fact) is None:
            yield inconclusive_blocker(_UNREAD.format(why=next(iter(fact.errors.values()), _NO_NODE)), STATUS)
            return


def _check_backup(restore: Restore) -> Iterator[Finding]:
    points, point = restore.points, restore.found_point
    choose = _CHOOSE.format(vmid=str(points.vmid))
    if points.unlisted and not points.points:
        yield blocker(_NOT_ALL_LISTED.format(guest=points.label), _LIST_AGAIN)
        yield from card.warn_of_unlisted(points)
    elif point is None:
        earlier = restore.facts.rechecked_restore
        volume = earlier.backup if earlier else restore.args.backup
        text = _UNKNOWN_BACKUP if volume else _NO_GOOD_BACKUP if points.points else _NO_BACKUP
        yield blocker(text.format(guest=points.label, volume=str(volume)), choose if points.points else None)
        yield from card.warn_of_unlisted(points)
    elif not point.is_restorable:
        yield blocker(_UNUSABLE.format(volume=point.volume, why=point.flaws[0].text), choose)
    elif point.config is None:
        text = _UNREADABLE.format(volume=point.volume, why=point.config_error or _NO_NODE)
        yield blocker(text, join_texts((_NEEDS_KEY, choose), ". ") if point.archive.is_encrypted else choose)


def _check_original(restore: Restore) -> Iterator[Finding]:
    """Keep the repeat of an interrupted return from turning into a copy. On a dead node, the card leads to `recover`."""
    original = restore.points.guest
    if original is None or original.lock != RESTORING_LOCK or restore.args.as_:
        return
    if original.node in restore.facts.backups.readers:
        values = {"vmid": str(original.id), "node": original.node, "tool": TOOLS[original.kind]}
        yield blocker(_INCOMPLETE.format(**values), REMOVE_INCOMPLETE.format(**values))


def _check_vmid(restore: Restore) -> Iterator[Finding]:
    vmid, vmids = restore.vmid, restore.vmids
    if not vmid:
        yield blocker(_NO_VMID, _NAME_VMID)
    elif owner := restore.facts.backups.guests.get(vmid):
        yield blocker(_IN_USE.format(vmid=str(vmid), node=owner.node), _offer_clean_vmid(restore))
    elif vmids.traces.is_rejected(vmid):
        yield blocker(_REJECTED.format(vmid=str(vmid)), _offer_clean_vmid(restore))
    elif restore.mode is Mode.COPY and (leftovers := vmids.left_of(vmid)):
        listed = join_texts((leftover.value for leftover in leftovers), ", ")
        yield blocker(_LEFTOVERS.format(vmid=str(vmid), leftovers=listed), _offer_clean_vmid(restore))


def _offer_clean_vmid(restore: Restore) -> Text | None:
    clean = restore.vmids.find_clean()
    if clean is None:
        return None
    # A copy gets its default VMID anew, in case another request takes this one first.
    is_copy_by_default = restore.points.guest is not None
    line = format_line("guest restore", replace(restore.args, as_=None if is_copy_by_default else Vmid(str(clean))))
    return _COPY_INSTEAD.format(line=suggest(line))


def _check_nodes(restore: Restore) -> Iterator[Finding]:
    if not restore.places:
        reasons = filter(None, map(restore.node_obstacle, restore.nodes[:_MAX_REASONS]))
        yield blocker(_NO_PLACE.format(guest=restore.label, why=join_texts(reasons, "; ")))


def _check_room(restore: Restore) -> Iterator[Finding]:
    room = restore.place.room
    if room.verdict is Verdict.NO_ROOM:
        is_chosen = restore.args.node or restore.args.storage
        advice = [room.advise(), *([_CHOOSE_PLACE] if is_chosen else [])]
        if room.pool and not room.pool.has_failed and room.needed > 2 * restore.point.archive.size:
            advice.insert(0, _UPPER_BOUND.format(size=format_bytes(restore.point.archive.size)))
        yield blocker(_NO_ROOM.format(why=room.describe()), join_texts(advice, ". "), override=overrides.SPACE)
    elif room.verdict is Verdict.TIGHT:
        yield Finding(Severity.WARNING, _TIGHT.format(why=room.describe()))
    elif room.verdict is Verdict.UNKNOWN:
        yield Finding(Severity.WARNING, _ROOM_UNKNOWN.format(why=room.describe()))


def _check_start(restore: Restore) -> Iterator[Finding]:
    """Only warn: the data can be restored all the same, and the start has checks of its own."""
    place, facts = restore.place, restore.facts
    if restore.config.is_template:
        return
    if place.start_gaps:
        why = join_texts(place.start_gaps, "; ")
        yield Finding(
            Severity.WARNING, guest_checks.MAY_NOT_START.format(guest=restore.label, why=why), _FIX_BEFORE_START
        )
    if restore.mode is Mode.COPY:
        return
    values = {"guest": restore.label, "node": place.node}
    memory, free = restore.config.needs.memory, Intake(facts.model, place.node).free_memory
    if memory > free:
        yield Finding(Severity.WARNING, LOW_MEMORY.format(**values, free=format_bytes(free), most=format_bytes(memory)))
    manager = facts.ha_facts.state
    if manager and manager.nodes.get(place.node) == MAINTENANCE:
        yield Finding(Severity.WARNING, IN_MAINTENANCE.format(**values))


def _check_return(restore: Restore) -> Iterator[Finding]:
    facts, vmid = restore.facts, restore.vmid
    yield from _check_not_running(restore)
    # HA would start the guest while it is being restored, or on a node without its disks.
    for sid in (f"vm:{vmid}", f"ct:{vmid}"):
        if sid in facts.ha_config.by_sid:
            yield guest_checks.offer(blocker(_HA_LEFT.format(sid=sid)), f"ha remove {sid}")
    if jobs := [job.id for job in facts.model.replication.jobs if job.guest == vmid and job.will_run]:
        refusal = blocker(_JOBS_LEFT.format(jobs=", ".join(jobs)))
        yield guest_checks.offer(refusal, f"replication disable {','.join(jobs)}")


def _check_not_running(restore: Restore) -> Iterator[Finding]:
    """Look for the guest's process: a node that was only cut off keeps running it without a configuration."""
    facts, vmid, target = restore.facts, restore.vmid, restore.place.node
    views = replace(restore.views, bmc=facts.power_states)
    abandoned_on = [*map(NodeName, restore.vmids.traces.abandoned.get(vmid, ()))]
    members = (target,) if views.is_unjoined(target) else (*views.ids, *views.removed_nodes)
    for node in dict.fromkeys((*members, *abandoned_on)):
        values = {"guest": restore.label, "node": node}
        verdict = views.verdict(node)
        if process := facts.processes.by_node.get(node):
            if process.is_running:
                yield blocker(_STILL_RUNS.format(**values), _STOP_IT)
            continue
        sign = _ABANDONED_THERE if node in abandoned_on else find_sign_of_copy(views, vmid, node)
        if sign is None or verdict.is_off:
            continue
        if verdict.is_running or verdict.is_on_but_silent:
            text = _MAY_RUN.format(**values, why=sign)
            yield blocker(text, copies.STOP_THERE.format(node=node), override=overrides.UNCHECKED)
        else:
            yield Finding(Severity.WARNING, _MUST_BE_OFF.format(**values))


def _note_unlisted_volumes(restore: Restore) -> Iterator[Finding]:
    """Name the places that may hold leftovers of the copy's VMID. On an offline node, they are out of its reach."""
    facts = restore.facts
    listed: set[str] = set()
    for shared in facts.shared_volumes.by_node.values():
        listed |= shared.storages
    places = [Location(id_) for id_ in list_shared_storages(facts) if id_ not in listed]
    places += [place for place in facts.backups.unlisted if place.node in {"", *facts.backups.readers}]
    if names := sorted({*map(str, places), *facts.local_volumes.errors}):
        yield Finding(Severity.WARNING, _NOT_LISTED.format(vmid=str(restore.vmid), places=abbreviate(names)))


_UNREAD = Text("Cannot tell which VMIDs are in use: {why}", code="restore.vmids-unread")
_NO_NODE = Text("no node has answered")
_NO_BACKUP = Text("No backup of {guest} was found", code="restore.no-backup")
_NOT_ALL_LISTED = Text(
    "The backups of {guest} are unknown, because not every storage could be listed", code="restore.backups-unknown"
)
_LIST_AGAIN = Text("If a storage was only slow, try again")
_NO_GOOD_BACKUP = Text(
    "None of the backups of {guest} is known to be its own and intact", code="restore.no-good-backup"
)
_UNKNOWN_BACKUP = Text("{volume} is not among the backups of {guest}", code="restore.unknown-backup")
_CHOOSE = Text("Choose a backup: {suggestion}").suggest("backups {vmid}")
_UNUSABLE = Text("{volume} cannot be restored: {why}", code="restore.unusable-backup")
_UNREADABLE = Text("Cannot read the configuration in {volume}: {why}", code="restore.unreadable-backup")
_NEEDS_KEY = Text("An encrypted backup needs its key on the storage")
_INCOMPLETE = Text(
    "Guest {vmid} on {node} is still being created or restored, or was left incomplete",
    code="restore.original-incomplete",
)
_NO_VMID = Text("The range of next-id in datacenter.cfg has no unused VMID", code="restore.no-vmid")
_NAME_VMID = Text("Widen the range, or name a VMID with --as")
_IN_USE = Text(
    "VMID {vmid} belongs to a guest on {node}, and a restore never overwrites one", code="restore.vmid-in-use"
)
_REJECTED = Text(
    "The option next-id in datacenter.cfg forbids VMID {vmid} for a new guest", code="restore.vmid-rejected"
)
_LEFTOVERS = Text(
    "The copy would inherit what an earlier guest has left under VMID {vmid}: {leftovers}",
    code="restore.vmid-leftovers",
)
_COPY_INSTEAD = Text("To restore an isolated copy under an unused VMID: {line}")
_NOT_LISTED = Text(
    "Not checked: whether an earlier guest {vmid} has left volumes or backups on {places}",
    code="restore.leftovers-unknown",
)
_NO_PLACE = Text("No node can receive {guest}. {why}", code="restore.no-place")
_NO_ROOM = Text("There is no room for the restore: {why}", code="restore.no-space", traits=FindingTrait.NEVER_MERGED)
_UPPER_BOUND = Text("The disks count with their full size. The backup itself has {size}")
_CHOOSE_PLACE = Text("--node and --storage choose another place")
_OTHER_STORAGE = Text("a restore to another storage on {node}")
_OTHER_PLACE = Text("a restore to the node and storage that the bot chooses")
_TIGHT = Text("There is little room for the restore: {why}", code="restore.crowds-storage")
_ROOM_UNKNOWN = Text("Not checked: the room for the restore. {why}", code="restore.space-unknown")
_FIX_BEFORE_START = Text("Choose another node with --node, or correct this before the start")
_HA_LEFT = Text(
    "{sid} is still an HA resource, so HA could start the guest before its restore has ended",
    code="restore.ha-resource-left",
)
_JOBS_LEFT = Text(
    "Replication ({jobs}) would run for the restored guest, and delete or overwrite its older disks on the target",
    code="restore.replication-left",
)
_STILL_RUNS = Text(
    "{guest} has no configuration, but is still running on {node}, with newer data than any backup",
    code="restore.still-running",
    traits=FindingTrait.SECOND_COPY,
)
_STOP_IT = Text("Save what you need, then shut it down from inside the guest")
_ABANDONED_THERE = Text("It was abandoned on that node")
_MAY_RUN = Text(
    "{guest} may still be running on {node}, with the same addresses and newer data. {why}",
    code="restore.may-still-run",
)
_MUST_BE_OFF = Text(
    "Approve only if {node} is powered off. Otherwise {guest} may still run there, with the same addresses",
    code="restore.old-node-unverified",
)
