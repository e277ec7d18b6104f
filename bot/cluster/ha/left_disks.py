"""The finding about a guest that HA has moved without its local disks. Every report and refusal shows this one."""

from dataclasses import replace

from bot.cluster.quorum.views import ClusterViews
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.wording.guest_label import guest_label

_SYMPTOMS = frozenset({"ha.service-error", "guest.volume-missing"})


def describe_left_disks(views: ClusterViews, sid: str) -> Finding | None:
    """Advise the move only once the disks' node is a member. HA would take the guest from an absent node again."""
    number = sid.rpartition(":")[2]
    entry = views.measures.without_disks(int(number)) if number.isdecimal() else None
    if entry is None:
        return None
    holder = entry.disk_holder
    finding = Finding(
        Severity.BAD,
        _LEFT.format(sid=sid, guest=guest_label(entry.guest, entry.name), node=entry.target, holder=holder),
        subject=Subject((entry.target,), (entry.guest,)),
    )
    if holder in views.ring:
        return replace(finding, fix=advise_config_move(sid, holder, is_managed=not entry.is_released))
    return replace(finding, fix=_BRING_BACK.format(holder=holder), command=f"impact {holder}")


def with_left_disks(finding: Finding, views: ClusterViews, sid: str) -> Finding:
    """Replace the text and advice of an HA error or a missing disk, if this is its cause. It keeps its code."""
    cause = describe_left_disks(views, sid) if finding.code in _SYMPTOMS else None
    if cause is None:
        return finding
    return replace(finding, text=cause.text.with_code(finding.code), fix=cause.fix, command=cause.command)


def advise_config_move(sid: str, holder: str, *, is_managed: bool = True) -> Text:
    """Say how to move an HA guest to the node that has its disks. A migration needs them on the source."""
    kind, _, vmid = sid.partition(":")
    text = _MOVE_CONFIG if is_managed else _MOVE_RELEASED
    return text.format(sid=sid, id=vmid, folder="lxc" if kind == "ct" else "qemu-server", holder=holder)


_LEFT = Text(
    "HA moved {guest} to {node} without its disks, which are still on {holder}. It cannot start or migrate",
    code="ha.service-error",
    traits=FindingTrait.ABOUT_HA_RESOURCE
    | FindingTrait.ONLY_FOR_ITS_GUESTS
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_GUESTS
    | FindingTrait.SHOWN_TO_DELEGATES,
)
_BRING_BACK = Text("Bring {holder} back. If it is lost, the guest needs a replica, or a backup for `guest restore`")
_MOVE_RELEASED = Text("On a member, run `mv /etc/pve/nodes/*/{folder}/{id}.conf /etc/pve/nodes/{holder}/{folder}/`")
_MOVE_CONFIG = Text(
    "On a member, run `ha-manager set {sid} --state disabled`, which stops the guest. Once `ha status` shows that, run "
    "`mv /etc/pve/nodes/*/{folder}/{id}.conf /etc/pve/nodes/{holder}/{folder}/`, then "
    "`ha-manager set {sid} --state started`"
)
