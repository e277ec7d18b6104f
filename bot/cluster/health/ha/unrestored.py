"""Report the HA states that an interrupted step has left behind, from the record of open measures."""

from collections.abc import Iterator
from dataclasses import replace

from bot.cluster.changes.ha_overwrites import find_exposed_node
from bot.cluster.ha.config import IGNORED
from bot.cluster.ha.selection import HaScheduler
from bot.cluster.measures import TemporaryHaState
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import Finding, Severity, Subject, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, suggest
from bot.core.overrides import UNCHECKED
from bot.core.wording.evidence_links import guest_report, link_evidence
from bot.core.wording.guest_label import guest_label


def check_unrestored(views: ClusterViews, ha: HaScheduler, *, takes_commands: bool) -> Iterator[Finding]:
    for entry in views.measures.ha_states:
        if entry.state:
            yield describe_unrestored(entry, views, ha, takes_commands=takes_commands)


def describe_unrestored(
    entry: TemporaryHaState, views: ClusterViews, ha: HaScheduler, *, takes_commands: bool
) -> Finding:
    """Give the next step towards the state that the request wanted. `takes_commands` means that HA has a master."""
    text = NOT_RESTORED.format(
        sid=entry.sid,
        name=f" ({entry.name})" if entry.name else "",
        state=entry.state,
        id=entry.origin.request,
        effect=_UNPROTECTED if entry.state == IGNORED else _KEPT_OFF,
    )
    finding = Finding(Severity.WARNING, text, subject=Subject(guests=(entry.guest,)))
    is_standalone = views.is_unjoined(entry.node)
    if entry.held_by:
        advice = _AWAIT_REQUEST if entry.is_step_running else _RESOLVE_FIRST
        return replace(finding, fix=advice.format(id=entry.held_by), command=f"requests {entry.held_by}")
    if not is_standalone and not views.online(entry.node):
        advice = _AWAIT_NODE.format(node=entry.node)
    elif entry.lock == "rollback":
        advice = _REPAIR_FIRST
    elif entry.lock:
        advice = _AWAIT_UNLOCK.format(lock=entry.lock)
    elif not entry.status:
        advice = _STATUS_UNKNOWN
    elif _restored_state(entry) == "started" and (holder := find_exposed_node(entry.sid, entry.node, views, ha)):
        advice = _SETTLE_DISKS_FIRST.format(node=holder)
    elif is_standalone or takes_commands:
        return _with_repair(finding, entry, is_standalone=is_standalone)
    else:
        advice = _AWAIT_MASTER
    return link_evidence(replace(finding, fix=advice), guest_report(entry.guest, entry.node if is_standalone else ""))


def _restored_state(entry: TemporaryHaState) -> str:
    """Never stop a guest that runs, and never start one that its request was to shut down."""
    return "stopped" if entry.status == "stopped" and not entry.should_run else "started"


def _with_repair(finding: Finding, entry: TemporaryHaState, *, is_standalone: bool) -> Finding:
    is_stopped = entry.status == "stopped"
    state = _restored_state(entry)
    restore = f"ha set {entry.sid} --state {state}"
    if entry.is_half_rolled_back and is_stopped:
        repeat = f"guest rollback {entry.guest} {entry.snapshot}"
        fix = _REPEAT.format(
            repeat=suggest(repeat), restore=suggest(f"{restore} --accept {UNCHECKED}", has_button=False)
        )
        return replace(finding, fix=fix, command=repeat)
    if is_standalone:  # `ha set` needs a cluster
        return replace(finding, fix=_RESTORE_BY_HAND.format(node=entry.node, sid=entry.sid, state=state))
    advice = _START if is_stopped and entry.should_run else _HAND_BACK
    return replace(finding, fix=advice.format(restore=suggest(restore)), command=restore)


def check_half_rollback(views: ClusterViews, vmid: int) -> Iterator[Finding]:
    """Refuse a start on disks from different times. The lock that showed the danger is gone by then."""
    entry = views.measures.ha_state_of(vmid)
    if entry and entry.is_half_rolled_back:
        text = _HALF_ROLLED_BACK.format(guest=_label(entry), name=entry.snapshot)
        repeat = f"guest rollback {entry.guest} {entry.snapshot}"
        yield blocker(text, _REPEAT_FIRST.format(repeat=suggest(repeat)), repeat, override=UNCHECKED)


def _label(entry: TemporaryHaState) -> str:
    kind = entry.sid.partition(":")[0].upper()
    return f"{kind} {guest_label(entry.guest, entry.name)}"


NOT_RESTORED = Text(
    "Request {id} did not finish, and left HA resource {sid}{name} in state {state}. {effect}",
    code="ha.service-not-restored",
    traits=FindingTrait.ABOUT_HA_RESOURCE
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_GUESTS
    | FindingTrait.SHOWN_TO_DELEGATES,
)
_UNPROTECTED = Text("HA does not restart or recover the guest")
_KEPT_OFF = Text("HA keeps the guest off")
_AWAIT_REQUEST = Text("Request {id} is working on the guest")
_RESOLVE_FIRST = Text("The outcome of request {id} is unknown. Resolve it first: {suggestion}").suggest("requests {id}")
_AWAIT_NODE = Text("Bring {node} back or recover its guests before you restore the state")
_AWAIT_UNLOCK = Text("Restore the state once the guest is no longer locked ({lock})")
_AWAIT_MASTER = Text("Restore the state once HA has quorum and a master")
_SETTLE_DISKS_FIRST = Text(
    "HA could move the guest onto its newer disks on {node}. Restore the state once those are saved and overwritten"
)
_STATUS_UNKNOWN = Text("Check the guest's status and lock before you restore the state")
_REPAIR_FIRST = Text("Do not start the guest until its rollback has been repaired and repeated")
_REPEAT = Text(
    "Its disks may be partly rolled back, so repeat the rollback: {repeat}. If you have done that by hand: {restore}"
)
_REPEAT_FIRST = Text("Repeat the rollback first: {repeat}")
_RESTORE_BY_HAND = Text("On {node}, run `ha-manager set {sid} --state {state}`")
_START = Text("To have HA start the guest again: {restore}")
_HAND_BACK = Text("To hand the guest back to HA as it is: {restore}")
_HALF_ROLLED_BACK = Text(
    "The rollback of {guest} to {name} did not finish. Unless it was repeated by hand, the disks may be partly "
    "rolled back",
    code="guest.half-rolled-back",
    traits=FindingTrait.ABOUT_GUEST
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_GUESTS
    | FindingTrait.SHOWN_TO_DELEGATES,
)
