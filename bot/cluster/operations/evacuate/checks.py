"""Checks for `evacuate`: reasons to refuse it, and the impact shown to approvers."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Any

from bot.cluster.fitness import Part
from bot.cluster.ha.checks import advise_for_running, check_service_errors
from bot.cluster.ha.left_disks import with_left_disks
from bot.cluster.health.changes import Dependencies, check_dependencies
from bot.cluster.operations.evacuate import refusals
from bot.cluster.operations.evacuate.facts import Args, Evacuation, Facts, Guest
from bot.cluster.operations.evacuate.messages import format_guests, guest_count
from bot.cluster.operations.evacuate.obstacles import affinity_group, guest_obstacles, would_fail_back
from bot.cluster.operations.evacuate.placement import MAX_GUESTS, Placement, place_guests
from bot.cluster.placement import checks as fit
from bot.cluster.placement import space, volumes
from bot.cluster.placement.messages import DETAIL
from bot.cluster.placement.obstacles import can_migrate_snapshots_offline
from bot.cluster.placement.refusals import (
    CDROM_IN_SNAPSHOT,
    CLONES,
    DEVICES,
    FAILED,
    HIBERNATED,
    LOCAL_CDROM,
    LOCKED,
    MOUNTS,
    PRECONDITIONS_UNKNOWN,
    SNAPSHOTS,
    STATE_UNKNOWN,
)
from bot.cluster.placement.transfer import UNKNOWN_SIZE_H, copied_disks, has_replica, inflates, unsized_disks
from bot.cluster.pve.args import GuestIds
from bot.cluster.pve.guests import protected
from bot.cluster.pve.guests.needs import format_volumes
from bot.cluster.pve.resources import LXC
from bot.core import overrides
from bot.core.action import Finding, Severity, Subject, blocker
from bot.core.alternatives import Alternative
from bot.core.delegate_findings import READ_FAILED, for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.names import NodeName, format_list
from bot.core.wording.sizes import format_bytes

_BlockedGuest = tuple[Text, Guest, str | Text]


def check_memory(plan: Placement) -> Iterator[Finding]:
    """Refuse if a target has less memory free than the running guests that it receives are expected to use."""
    for target in plan.receivers:
        yield from (replace(finding, fix=FREE_MEMORY) for finding in fit.check_memory(plan.intake(target)))


def headroom_findings(plan: Placement) -> Iterator[Finding]:
    """Describe the guests that each target receives and its remaining capacity."""
    for target in plan.receivers:
        headroom = _headroom(plan, target, len(plan.arriving(target)))
        yield headroom
        if headroom.level is Severity.NOTE:
            yield from fit.check_memory_limits(plan.intake(target))


def _headroom(plan: Placement, target: NodeName, count: int) -> Finding:
    room, residents = (
        plan.evac.resources.nodes[target],
        [resident for resident in plan.evac.model.residents(target) if resident.is_running],
    )
    coming = [guest for guest in plan.arriving(target) if guest.runs]
    promised = plan.evac.model.allocated_memory(target) + sum(guest.memory for guest in coming)
    cpus = sum(resident.cpus for resident in residents) + sum(guest.resource.cpus for guest in coming if guest.resource)
    text = OVERCOMMITTED if promised > room.memory else HEADROOM
    filled = text.format(
        target=target,
        guests=guest_count(count),
        left=format_bytes(max(0, plan.free_bytes(target))),
        memory=format_bytes(room.memory),
        promised=format_bytes(promised),
        given=cpus,
        cpus=room.cpus,
    )
    return Finding(Severity.WARNING if promised > room.memory else Severity.NOTE, filled)


def describe_impact(plan: Placement) -> Iterator[Finding]:
    evac = plan.evac
    moving = [guest for guest, _ in plan.moves]
    if evac.kept:
        yield Finding(Severity.WARNING, KEPT_GUESTS.format(node=evac.node, guests=format_guests(evac.kept)))
    if len(evac.leaving) > MAX_GUESTS:
        yield Finding(Severity.WARNING, TOO_MANY_GUESTS.format(count=len(evac.leaving), most=len(moving)))
    if restarting := [guest.label for guest in moving if guest.kind == LXC and guest.runs]:
        yield Finding(Severity.WARNING, DOWNTIME.format(guests=format_list(restarting)))
    if wanting := [guest for guest in moving if guest.conditions.wants]:
        labels = [f"{guest.label} ({', '.join(guest.conditions.wants)})" for guest in wanting]
        yield Finding(Severity.WARNING, NEEDS_DEVICE.format(guests=", ".join(labels)), subject=_about(wanting))
    if stopped := [guest for guest in moving if not guest.runs]:
        yield Finding(Severity.NOTE, STOPPED.format(guests=format_guests(stopped)))
    yield from _disk_copy_warnings(plan)
    yield from _unverified_warnings(plan)
    yield from _risk_warnings(plan)
    if turned := [guest for guest, target in plan.moves if target in evac.model.replication_targets(guest)]:
        yield Finding(Severity.NOTE, REPLICATION_REVERSES.format(guests=format_guests(turned), node=evac.node))
    if by_ha := [guest for guest in moving if guest.is_ha]:
        yield Finding(Severity.NOTE, BY_HA.format(guests=format_guests(by_ha)))


def _disk_copy_warnings(plan: Placement) -> Iterator[Finding]:
    evac = plan.evac
    sizes = {
        guest.id: sum(disk.size for disk in copied_disks(evac.model, guest, target)) for guest, target in plan.moves
    }
    if copied := [guest for guest, _ in plan.moves if sizes[guest.id]]:
        yield Finding(
            Severity.WARNING, DISKS_COPIED.format(guests=format_guests(copied), size=format_bytes(sum(sizes.values())))
        )
    if inflating := [guest for guest, target in plan.moves if _has_inflating_disk(evac, guest, target)]:
        guests = format_guests(inflating)
        yield Finding(
            Severity.WARNING, _DISKS_INFLATE.format(guests=guests), _ENABLE_DISCARD, subject=_about(inflating)
        )
    yield from space.warn_of_space(evac.model, plan.arrivals)


def _has_inflating_disk(evac: Evacuation, guest: Guest, target: NodeName) -> bool:
    disks = copied_disks(evac.model, guest, target)
    return any(disk.holds_data and inflates(evac.model, guest, disk) for disk in disks)


def _unverified_warnings(plan: Placement) -> Iterator[Finding]:
    evac = plan.evac
    if unsized := [(guest, disk.volume) for guest, _ in plan.moves for disk in unsized_disks(evac.model, guest)]:
        disks, subject = format_volumes(volume for _, volume in unsized), _about(guest for guest, _ in unsized)
        yield Finding(Severity.WARNING, UNKNOWN_SIZE.format(disks=disks, hours=UNKNOWN_SIZE_H), subject=subject)
    replicated = [guest for guest, target in plan.moves if has_replica(evac.model, guest, target)]
    if replicated and evac.settings.synced is None:
        text = REPLICA_UNVERIFIED.format(guests=format_guests(replicated))
        yield Finding(Severity.WARNING, text, CHECK_REPLICATION.format(node=evac.node))
    if reason := evac.facts.settings.errors.get(evac.node):
        yield Finding(Severity.NOTE, SETTINGS_UNREAD.format(why=reason))


def _about(guests: Iterable[Guest]) -> Subject:
    return Subject(guests=tuple(dict.fromkeys(guest.id for guest in guests)))


def _risk_warnings(plan: Placement) -> Iterator[Finding]:
    evac = plan.evac
    moves = [(guest, evac.node, target) for guest, _ in plan.moves for target in plan.destinations[guest.id]]
    yield from fit.check_moves(evac.model, moves, ha_chooses=evac.by_maintenance)
    yield from fit.check_balancer(evac.model)


def suggest_maintenance(evac: Evacuation) -> Iterator[Finding]:
    """Suggest maintenance mode, without which guests may be placed on the node again."""
    is_requested = evac.in_maintenance(evac.node) or evac.node in evac.ha.asked
    if not is_requested and evac.ha_takes_commands and evac.targets:
        ask = f"maintenance enter {evac.node}"
        yield Finding(Severity.NOTE, NOT_IN_MAINTENANCE.format(node=evac.node), RUN_FIRST.format(line=ask), command=ask)


def check(args: Args, facts: Facts) -> list[Finding]:
    evac = facts.of(args)
    if findings := check_source(evac):
        return findings
    plan = place_guests(evac)
    findings = [
        *check_args(evac),
        *check_targets(evac),
        *(_check_guests(plan) if evac.leaving else [_nothing_to_move(evac)]),
    ]
    leaving = tuple(guest.id for guest in evac.leaving)
    needs = Dependencies(evac.node, guests=leaving, storages=plan.storages, targets=args.to.names if args.to else ())
    findings += check_dependencies(facts.health, needs, said=findings)
    return overrides.with_offer(findings, "evacuate", args)


def check_source(evac: Evacuation) -> list[Finding]:
    """Check that the node is a quorate member and gave all facts. The other checks depend on this."""
    if evac.node not in evac.views.ids and evac.views.ids:
        known = ", ".join(evac.views.ids)
        return [
            blocker(refusals.NO_SUCH_NODE.format(cluster=evac.views.name, node=evac.node, known=known)),
            *check_args(evac),
        ]
    if evac.views.is_unjoined(evac.node):
        return [blocker(refusals.NO_TARGETS.format(node=evac.node)), *check_args(evac)]
    if evac.node not in evac.views.ring:
        is_down = evac.views.ring and evac.views.verdict(evac.node).is_silent
        fix = _SEE_IMPACT.format(node=evac.node) if is_down else DIAGNOSE
        return [blocker(refusals.NODE_OFFLINE.format(node=evac.node), fix), *check_args(evac)]
    broken = [*evac.views.fitness.without(Part.SYNC).check_source(evac.node, by_ha=False)]
    cluster = broken or [*_check_writable(evac), *_require_facts(evac)]
    return [*cluster, *check_args(evac)] if cluster else []


def _check_writable(evac: Evacuation) -> Iterator[Finding]:
    members = evac.facts.members.by_node.get(evac.node)
    if not evac.view.quorate:
        yield blocker(refusals.NO_QUORUM.format(votes=evac.view.total, needed=evac.view.needed), STATUS)
    elif members is None or not members.quorate:
        yield blocker(refusals.READ_ONLY.format(node=evac.node), WAIT)


def _require_facts(evac: Evacuation) -> Iterator[Finding]:
    """Refuse the evacuation if a required fact could not be read from the node."""
    facts = evac.facts
    required = (
        (facts.resources, WHICH_GUESTS),
        (facts.conditions, WHICH_OBSTACLES),
        (facts.conf, WHICH_NODES),
        (facts.ha, WHERE_SERVICES),
        (facts.services, WHICH_SERVICES),
        (facts.rules, WHICH_RULES),
        (facts.storages, WHICH_STORAGES),
        (facts.replication, WHICH_JOBS),
    )
    for each, what in required:
        if evac.node in each.errors:
            yield blocker(refusals.NOT_KNOWN.format(node=evac.node, what=what, why=each.errors[evac.node]))


def check_args(evac: Evacuation) -> Iterator[Finding]:
    """Check that `--to` and `--keep` name existing nodes and guests, even if migration is blocked."""
    for target in evac.args.to.names if evac.args.to else ():
        if not _is_other_member(evac, target):
            yield blocker(refusals.NO_SUCH_TARGET.format(target=target, cluster=evac.views.name))
    own_ids = {guest.id for guest in evac.guests}
    unknown = [str(id_) for id_ in (evac.args.keep.ids if evac.args.keep else ()) if id_ not in own_ids]
    if unknown and evac.node in evac.facts.conditions.by_node:
        yield blocker(refusals.NO_SUCH_GUEST.format(node=evac.node, guests=", ".join(unknown)))


def check_targets(evac: Evacuation) -> Iterator[Finding]:
    for target in evac.args.to.names if evac.args.to else ():
        if _is_other_member(evac, target):
            yield from _check_target(evac, target)
    if not evac.targets and not evac.args.to:
        yield blocker(refusals.NO_TARGETS.format(node=evac.node), START_ONE)


def _is_other_member(evac: Evacuation, target: NodeName) -> bool:
    return target in evac.views.ids and target != evac.node


def _check_target(evac: Evacuation, target: NodeName) -> Iterator[Finding]:
    if evac.in_maintenance(target):
        yield blocker(refusals.TARGET_IN_MAINTENANCE.format(target=target), LEAVE.format(target=target))
    if not evac.is_online(target):
        yield blocker(refusals.TARGET_NOT_ONLINE.format(target=target), STATUS)


def _nothing_to_move(evac: Evacuation) -> Finding:
    return blocker(refusals.NO_GUESTS.format(node=evac.node))


def _check_guests(plan: Placement) -> list[Finding]:
    evac = plan.evac
    stuck = [*blocked_guests(plan), *_failing_back_guests(plan)]
    blockers = blocked_findings(evac, stuck)
    accepted = plan.cramped if overrides.accepts(evac.args.accept, overrides.SPACE) else {}
    staying = [guest for _, guest, _ in stuck if guest.id not in accepted]
    ha_problem = evac.ha_master_problem or next(evac.views.fitness.check_source(evac.node, by_ha=True), None)
    if ha_problem and (managed := [guest for guest in evac.leaving if guest.is_ha]):
        blockers.append(replace(ha_problem, blocks=True))
        staying += managed
    if not overrides.accepts(evac.args.accept, overrides.REPLICATION):
        staying += plan.overwriting
    return [
        *blockers,
        *check_memory(plan),
        *_suggest_keep(evac, staying),
        *describe_impact(plan),
        *headroom_findings(plan),
        *suggest_maintenance(evac),
    ]


def blocked_guests(plan: Placement) -> list[_BlockedGuest]:
    """Return (refusal, guest, detail) for the guests that cannot migrate or have no target."""
    return [*_immovable_guests(plan.evac), *(_unplaced_guests(plan) if plan.evac.targets else ())]


def blocked_findings(evac: Evacuation, stuck: list[_BlockedGuest]) -> list[Finding]:
    """Return one refusal for each reason. One for lack of space rests on an estimate, so it can be overridden."""
    unplaced = [entry for entry in stuck if entry[0].code == refusals.NO_ELIGIBLE_TARGET.code]
    cramped = place_guests(evac).cramped if unplaced else {}
    lacks_only_space = all(guest.id in cramped for _, guest, _ in unplaced)
    findings = (_blocked_finding(evac, text, entries) for text, entries in _group_by_reason(stuck))
    return [
        replace(finding, override=overrides.SPACE)
        if lacks_only_space and finding.code == refusals.NO_ELIGIBLE_TARGET.code
        else finding
        for finding in findings
    ]


def _immovable_guests(evac: Evacuation) -> Iterator[_BlockedGuest]:
    for guest in evac.leaving:
        yield from ((text, guest, what) for text, what in guest_obstacles(evac, guest))


def _failing_back_guests(plan: Placement) -> Iterator[_BlockedGuest]:
    for guest, target in plan.moves:
        if plan.evac.ha_takes_commands and would_fail_back(plan.evac, guest, target):
            yield refusals.HA_FAILS_BACK, guest, ""


def _unplaced_guests(plan: Placement) -> Iterator[_BlockedGuest]:
    for guest in plan.evac.leaving:
        if reasons := plan.without.get(guest.id) or plan.cramped.get(guest.id):
            yield refusals.NO_ELIGIBLE_TARGET, guest, join_texts(reasons, "; ")


def _group_by_reason(stuck: list[_BlockedGuest]) -> Iterator[tuple[Text, list[_BlockedGuest]]]:
    """Group blocked guests by refusal, so that a hundred guests produce only a few findings."""
    for code in dict.fromkeys(entry[0].code for entry in stuck):
        group = [entry for entry in stuck if entry[0].code == code]
        yield group[0][0], group


def _blocked_finding(evac: Evacuation, text: Text, blocked: list[_BlockedGuest]) -> Finding:
    named = [
        DETAIL.format(guest=verbatim(guest.label), why=reason) if reason else verbatim(guest.label)
        for _, guest, reason in blocked
    ]
    guests = [guest for _, guest, _ in blocked]
    advice = FIXES[text.code]
    if text.code == SNAPSHOTS.code and all(can_migrate_snapshots_offline(evac.model, guest) for guest in guests):
        advice = _STOP_FOR_SNAPSHOTS
    if text.code == refusals.NO_ELIGIBLE_TARGET.code and evac.args.to:  # other nodes may well be eligible
        text = refusals.NOT_TO_TARGETS.format(targets=", ".join(evac.args.to.names))
    fix = advice.format(
        node=evac.node,
        id=str(guests[0].id) if len(guests) == 1 else "ID",
        kind=guests[0].kind if len(guests) == 1 else "TYPE",
    )
    refusal = blocker(text.format(node=evac.node, guests=join_texts(named, ", ")), fix)
    if text.code == refusals.HA_ERROR.code:
        for error in check_service_errors(evac.ha, evac.services):
            if guests[0].id in error.subject.guests:
                advised = advise_for_running(error, evac.model.resources.running_vmids)
                advised = with_left_disks(advised, evac.views, guests[0].sid)
                return replace(refusal, fix=advised.fix, command=advised.command)
    return refusal


def _suggest_keep(evac: Evacuation, stuck: list[Guest]) -> Iterator[Finding]:
    """Suggest a command that migrates the other guests and shows approvers which ones stay."""
    stay = {partner.id for guest in (*evac.kept, *stuck) for partner in affinity_group(evac, guest)}
    if stuck and len(stay) < len(evac.guests):
        ids = ",".join(map(str, sorted(stay)))
        to = f" --to {evac.args.to}" if evac.args.to else ""
        line = f"evacuate {evac.node}{to} --keep {ids}"
        rest = evac.facts.of(replace(evac.args, keep=GuestIds(ids)))
        if any(check_targets(rest)) or any(check_memory(place_guests(rest))):
            return  # that command would be refused too
        yield Finding(Severity.NOTE, OTHERS_CAN_MOVE.format(node=evac.node), COMMAND.format(line=line), command=line)


def list_other_targets(args: Any, _facts: object) -> Iterator[Alternative]:
    """Offer a drain that is not restricted by `--to`."""
    if args.to:
        yield Alternative(OTHER_TARGETS, replace(args, to=None))


OTHER_TARGETS = Text("a migration to the nodes that the bot chooses")
_STOP_FOR_SNAPSHOTS = Text(
    "These snapshots can migrate only offline. Shut the guest down first, move the disks to shared storage, or "
    "delete the snapshots"
)
FREE_MEMORY = Text("Stop some guests, or exclude them with --keep. If you gave --to, name more targets")
HEADROOM = Text(
    "{target} gets {guests} and has {left} of {memory} left (allocated: {promised}, {given} of {cpus} CPUs)",
    code="evacuate.target-capacity",
    traits=FindingTrait.DESCRIBES_RUN | FindingTrait.INFORMATIONAL,
)
OVERCOMMITTED = for_delegates(
    Text(
        "{target} gets {guests} and is overcommitted: {promised} of {memory} allocated ({left} free at current "
        "usage; {given} of {cpus} CPUs)",
        code="evacuate.memory-overcommitted",
        traits=FindingTrait.DESCRIBES_RUN,
    ),
    Text("The target's memory is overcommitted after the migration"),
)

KEPT_GUESTS = Text("These guests stay on {node} and stop if it shuts down: {guests}", code="evacuate.guests-remain")
TOO_MANY_GUESTS = Text(
    "This request migrates only {most} of {count} guests. Run it again for the rest", code="evacuate.guest-limit"
)
DOWNTIME = Text(
    "Containers restart and are down while they migrate: {guests}",
    code="evacuate.container-restart",
    traits=FindingTrait.DESCRIBES_RUN | FindingTrait.DOWNTIME | FindingTrait.SHOWN_TO_DELEGATES,
)
NEEDS_DEVICE = Text(
    "These containers use devices or paths of their node. If the target lacks them, they fail to start or run without them: {guests}",
    code="evacuate.device-required",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
STOPPED = Text(
    "Stopped guests migrate offline: {guests}",
    code="evacuate.offline-migration",
    traits=FindingTrait.DESCRIBES_RUN | FindingTrait.SHOWN_TO_DELEGATES,
)
_DISKS_INFLATE = Text(
    "Thin disks without discard take up their full size after a live migration, and stay that large: {guests}",
    code="evacuate.disks-inflate",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_ENABLE_DISCARD = Text("To keep them thin, turn on Discard for each disk and reboot the VM through Proxmox VE first")
DISKS_COPIED = Text(
    "Local disks ({size}) are copied over the network: {guests}",
    code="evacuate.disks-copied",
    traits=FindingTrait.DESCRIBES_RUN | FindingTrait.SHOWN_TO_DELEGATES,
)
UNKNOWN_SIZE = Text(
    "These local disks of unknown size also migrate: {disks}. Free space for them was not checked; each such guest is allowed {hours} h more",
    code="evacuate.disk-size-unknown",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
REPLICA_UNVERIFIED = Text(
    "The replication state is unavailable. Without a replica on the target, these guests' disks are copied in full: {guests}",
    code="evacuate.replica-not-checked",
    traits=FindingTrait.SETTLES | FindingTrait.NOT_CHECKED | FindingTrait.SHOWN_TO_DELEGATES,
)
CHECK_REPLICATION = Text("On {node}: pvesr status")
SETTINGS_UNREAD = for_delegates(
    Text(
        "Not checked: bandwidth limits, replication state and containers' unused volumes. {why}",
        code="evacuate.settings-not-checked",
        traits=FindingTrait.CAUTION | FindingTrait.NOT_CHECKED,
    ),
    READ_FAILED,
)
REPLICATION_REVERSES = Text(
    "These guests migrate to their replication target, then replicate back to {node}: {guests}",
    code="evacuate.replication-reversed",
    traits=FindingTrait.DESCRIBES_RUN | FindingTrait.SHOWN_TO_DELEGATES,
)
BY_HA = Text(
    "HA migrates these guests, and each step waits for it: {guests}",
    code="evacuate.ha-managed",
    traits=FindingTrait.DESCRIBES_RUN | FindingTrait.SHOWN_TO_DELEGATES,
)
NOT_IN_MAINTENANCE = Text(
    "{node} is not in maintenance: HA or an admin may start guests on it again",
    code="evacuate.not-in-maintenance",
    traits=FindingTrait.CAUTION,
)
RUN_FIRST = Text("First: {suggestion}").suggest("{line:words}")

STATUS = Text("Check {suggestion}").suggest("status")
DIAGNOSE = Text("Find the cause: {suggestion}").suggest("diagnose")
_SEE_IMPACT = Text("To recover the guests of {node}: {suggestion}").suggest("impact {node}")
WAIT = Text("This is normal for about 10 s after startup")
LEAVE = Text("{suggestion}").suggest("maintenance leave {target}")
START_ONE = Text("Bring another node online first")
OTHERS_CAN_MOVE = Text("The other guests can migrate if these stay on {node}", code="evacuate.partial-possible")
COMMAND = Text("{suggestion}").suggest("{line:words}")
WHICH_GUESTS = Text("the guest list")
WHICH_OBSTACLES = Text("the migration preconditions")
WHICH_NODES = Text("the node list")
WHERE_SERVICES = Text("the HA status")
WHICH_SERVICES = Text("the HA resources")
WHICH_RULES = Text("the HA rules")
WHICH_STORAGES = Text("the storage config")
WHICH_JOBS = Text("the replication jobs")
FIXES = {
    **volumes.FIXES,
    protected.RESTART.code: protected.UNPROTECT,
    HIBERNATED.code: Text("Resume the VM with qm start {id}, or leave it on {node} with --keep"),
    CDROM_IN_SNAPSHOT.code: Text(
        "Delete the snapshot with qm delsnapshot {id} NAME, or leave the VM on {node} with --keep"
    ),
    refusals.HA_PINNED.code: Text("Change the rule to allow another node, or leave the guest on {node} with --keep"),
    LOCKED.code: Text(
        "Wait for the task to finish: {suggestion}. `guest unlock {id}` clears a stale backup lock. For another lock, "
        "only if no task is running on any node, on {node}: qm unlock {id} (containers: pct unlock {id})"
    ).suggest("tasks"),
    PRECONDITIONS_UNKNOWN.code: Text("On {node}: pvesh get /nodes/{node}/{kind}/{id}/migrate"),
    FAILED.code: Text("Fix the cause first, which for io-error is often a full storage: {suggestion}").suggest(
        "diagnose"
    ),
    STATE_UNKNOWN.code: Text(
        "A new guest has no status for about 10 seconds. If the status stays unknown, on the node: {log_command}"
    ).suggest_log("systemctl status pvestatd"),
    DEVICES.code: Text("Remove the devices, use resource mappings, or stop the guest and exclude it with --keep"),
    MOUNTS.code: Text("Remove the mount points, or mark them shared=1 if every node has them"),
    LOCAL_CDROM.code: Text("Eject the image in the VM's Hardware panel"),
    SNAPSHOTS.code: Text("Delete the snapshots, or move the disks to shared storage"),
    CLONES.code: Text("Make a full clone, or move the disks to shared storage"),
    refusals.HA_DISARMED.code: Text("Rearm HA: {suggestion}").suggest("ha arm"),
    refusals.HA_ERROR.code: Text("Check {suggestion}").suggest("ha status"),
    refusals.HA_MOVES.code: Text("Try again when the migration has finished"),
    refusals.KEPT_TOGETHER.code: Text(
        "Keep all of these guests or none, or disable the rule temporarily in Datacenter > HA > Affinity Rules"
    ),
    refusals.HA_FAILS_BACK.code: Text("Have HA migrate them and keep them off the node: {suggestion}").suggest(
        "maintenance enter {node}"
    ),
    refusals.NO_ELIGIBLE_TARGET.code: Text(
        "Fix this on one node, or exclude the guests with --keep. If you gave --to, name more targets"
    ),
}
