"""`ha add SID`: put a guest under HA management."""

from collections.abc import Iterator

from bot.actions.ha import failback, messages, shutdown, steps, takeover
from bot.actions.ha.args import ServiceId
from bot.actions.ha.checks import (
    ALREADY_MANAGED,
    NO_SUCH_GUEST,
    STARTS,
    STOPS,
    TEMPLATE,
    WRONG_KIND,
    check_prerequisites,
    check_protected,
    warn_disarmed,
    warn_watchdog_armed,
)
from bot.actions.ha.facts import AddArgs, Facts
from bot.actions.ha.reporting import build_report, state_outcome, with_damage
from bot.actions.ha.steps import DEFAULT_STATE
from bot.cluster.ha import checks
from bot.cluster.ha.facts import service_id
from bot.cluster.ha.status import ERROR
from bot.cluster.pve.guests.needs import GuestNeeds
from bot.core import overrides
from bot.core.action import Finding, Report, Severity, Step, blocker
from bot.core.i18n import Text
from bot.core.step_intents import AddToHa

MIN_NODES = 3  # ha-manager.adoc: fewer nodes have no reliable quorum


def summarize(args: AddArgs, facts: Facts) -> Text:
    return SUMMARY.format(sid=facts.full_sid(args.sid), cluster=facts.views.name, state=requested_state(args))


def plan(args: AddArgs, facts: Facts) -> tuple[Step, ...]:
    given = (("--max_restart", args.max_restart), ("--max_relocate", args.max_relocate))
    options = [word for name, value in given if value is not None for word in (name, str(int(value)))]
    intent = AddToHa(facts.full_sid(args.sid), requested_state(args))
    words = ("add", intent.sid, "--state", intent.state, *options)
    request = steps.resource_step(args, facts, ADD, *words, declares=intent)
    return (*takeover.confirm_steps(args, facts), *shutdown.plan(args, facts, request))


def requested_state(args: AddArgs) -> str:
    return str(args.state or steps.DEFAULT_STATE)


def describe_undo(args: AddArgs, facts: Facts) -> Text:
    return steps.undo_command(f"ha remove {facts.full_sid(args.sid)}")


def describe_impact(args: AddArgs, facts: Facts) -> Iterator[Finding]:
    sid, guest, state = facts.full_sid(args.sid), facts.guest(args.sid), requested_state(args)
    if guest is None:
        return
    # A new stopped service passes through request_stop, which activates the LRM (5.2.0, Tools.pm, count_active_services).
    if state != "ignored":
        yield from warn_watchdog_armed(guest.node, facts)
    if state == "started" and not guest.is_running and guest.node not in facts.views.missing():
        yield Finding(Severity.WARNING, STARTS.format(sid=sid, node=guest.node))
    elif state == "stopped" and guest.is_running:
        yield Finding(Severity.WARNING, STOPS.format(sid=sid, node=guest.node))
    yield from _recovery_warnings(args, facts)
    if len(facts.nodes) < MIN_NODES:
        yield Finding(Severity.WARNING, TOO_FEW.format(count=len(facts.nodes)))


def _recovery_warnings(args: AddArgs, facts: Facts) -> Iterator[Finding]:
    """Warn about anything that prevents recovering the guest on another node."""
    file, resources, guest = facts.file.any, facts.resources.any, facts.guest(args.sid)
    if file is None or resources is None or guest is None:
        return
    sid = facts.full_sid(args.sid)
    shared = {storage for (_, storage), room in resources.rooms.items() if room.is_shared}
    if local := [storage for storage in file.storages if storage not in shared]:
        yield Finding(Severity.WARNING, LOCAL_DISKS.format(sid=sid, storages=", ".join(local), node=guest.node))
    if file.devices:
        yield Finding(Severity.WARNING, DEVICES.format(sid=sid, devices=", ".join(file.devices), node=guest.node))
    yield from _warn_of_local_files(sid, guest.node, file.needs, shared)
    elsewhere = {storage for node, storage in resources.rooms if node != guest.node}
    if confined := sorted({disk.storage for disk in file.needs.disks} & (shared - elsewhere)):
        yield Finding(Severity.WARNING, _CONFINED.format(sid=sid, storages=", ".join(confined), node=guest.node))
    if file.lock:
        yield Finding(Severity.WARNING, LOCKED.format(sid=sid, lock=file.lock))


def _warn_of_local_files(sid: str, node: str, needs: GuestNeeds, shared_storages: set[str]) -> Iterator[Finding]:
    local = [disk for disk in needs.disks if not disk.is_shared and disk.storage not in shared_storages]
    inserted = [disk.volume for disk in local if disk.is_cdrom and (disk.is_attached or not disk.in_snapshot)]
    in_snapshots = [disk.volume for disk in local if disk.in_snapshot and not disk.is_attached]
    if needs.mounts:
        yield Finding(Severity.WARNING, _MOUNTS.format(sid=sid, node=node, names=", ".join(needs.mounts)))
    if inserted:
        yield Finding(Severity.WARNING, _CDROM.format(sid=sid, node=node, names=", ".join(inserted)))
    if in_snapshots:
        yield Finding(Severity.WARNING, _IN_SNAPSHOTS.format(sid=sid, node=node, names=", ".join(in_snapshots)))


def check(args: AddArgs, facts: Facts) -> list[Finding]:
    known = ((facts.resources, checks.GUESTS_LABEL), (facts.file, messages.FACT_FILE))
    if bad := check_prerequisites(facts, *known) or [
        *facts.require_master(),
        *facts.offerable(_check_guest(args, facts)),
    ]:
        return bad
    stopping = [*shutdown.check(args, facts)]
    if bad := [finding for finding in stopping if finding.blocks]:
        return bad
    moves = [*takeover.check(args, facts), *failback.check_resource(args, facts)]
    return overrides.with_offer(
        [*moves, *warn_disarmed(facts), *stopping, *describe_impact(args, facts)], "ha add", args
    )


def _check_guest(args: AddArgs, facts: Facts) -> Iterator[Finding]:
    """Check that the guest can be added. For a wrong type prefix, suggest a command only if it would be accepted."""
    guest = facts.guest(args.sid)
    if guest is None:
        yield blocker(NO_SUCH_GUEST.format(id=args.sid.id))
        return
    sid = service_id(guest)
    others = [*_check_eligible(args, facts, ServiceId(sid))]
    if args.sid.kind and sid != args.sid:
        yield blocker(WRONG_KIND.format(typed=args.sid, is_=sid), command="" if others else f"ha add {sid}")
    yield from others


def _check_eligible(args: AddArgs, facts: Facts, sid: ServiceId) -> Iterator[Finding]:
    yield from check_protected(sid, requested_state(args), facts)
    if facts.file.any and facts.file.any.is_template:
        yield blocker(TEMPLATE.format(sid=sid))
    if config := facts.service_config(sid):
        state, status = args.state or DEFAULT_STATE, facts.service_status(sid)
        can_set = state != config.state and not (status and status[1] == ERROR)
        yield blocker(
            ALREADY_MANAGED.format(sid=sid, state=config.state),
            command=f"ha set {sid} --state {state}" if can_set else "",
        )


def report(args: AddArgs, _before: Facts, after: Facts) -> Report:
    sid = after.full_sid(args.sid)
    level, text = state_outcome(after, args, requested_state(args))
    return with_damage(build_report(after, level, text.format(sid=sid, state=requested_state(args))), after, args.sid)


SUMMARY = Text("Add {sid} to HA on {cluster} with state {state}")
ADD = Text("Add HA resource {sid}")
LOCAL_DISKS = Text(
    "{sid} has local disks on {storages}. If {node} fails, HA can start it only from a replica, without its last writes",
    code="ha.local-disks",
)
DEVICES = Text(
    "{sid} uses devices of {node} ({devices}). HA can only start it on nodes with the same devices",
    code="ha.local-devices",
)
_MOUNTS = Text(
    "{sid} mounts paths of {node}: {names}. HA cannot migrate it, and can recover it only on nodes with the same paths",
    code="ha.local-mounts",
)
_CDROM = Text(
    "{sid} uses a CD that is local to {node}: {names}. Until it is ejected, HA cannot migrate the VM and may fail to recover it",
    code="ha.local-cdrom",
)
_IN_SNAPSHOTS = Text(
    "Snapshots of {sid} refer to volumes that are local to {node}: {names}. HA may be unable to migrate it",
    code="ha.local-snapshot-volumes",
)
_CONFINED = Text(
    "{sid} has volumes on {storages}, which only {node} may use. HA may be unable to migrate or recover it",
    code="ha.storage-on-one-node",
)
LOCKED = Text("{sid} is locked ({lock}). HA waits until it is unlocked", code="ha.guest-locked")
TOO_FEW = Text("HA needs at least 3 nodes for reliable quorum; this cluster has {count}", code="ha.too-few-nodes")
