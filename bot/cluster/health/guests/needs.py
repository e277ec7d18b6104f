"""Check that each node has KVM and its guests' host paths. `status` reports the failed start that follows otherwise."""

from collections.abc import Iterator

from bot.cluster.health.declaration import InRollout, InStatus, Read, Topic, declare
from bot.cluster.health.facts import Facts
from bot.cluster.health.task_reads import tasks_of
from bot.cluster.host.guest_support import GuestSupport, explain_missing_kvm
from bot.cluster.host.hardware import Processor
from bot.cluster.placement.start_needs import ENABLE_KVM, PROVIDE_PATH, describe_paths
from bot.cluster.pve.resources import QEMU
from bot.cluster.pve.tasks.operations import START
from bot.cluster.pve.usage import ClusterUsage
from bot.core.action import Finding, Severity, Subject
from bot.core.delegate_findings import for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.guest_selector import guest_type
from bot.core.i18n import Text
from bot.core.names import NodeName, abbreviate

_MAX_LISTED = 10


def _check(facts: Facts) -> Iterator[Finding]:
    for node, support in sorted(facts.read(GuestSupport).by_node.items()):
        if usage := facts.usage_by_node.get(node):
            yield from _check_kvm(facts, node, support, usage)
            yield from _check_paths(facts, node, support, usage)


def _check_kvm(facts: Facts, node: NodeName, support: GuestSupport, usage: ClusterUsage) -> Iterator[Finding]:
    """Warn only if one of the node's VMs, or one of HA's, needs KVM. It may be meant for containers only."""
    why = explain_missing_kvm(support, facts.read(Processor).by_node.get(node))
    if why is None:
        return
    vmids = sorted(vmid for vmid, guest in usage.guests.items() if guest.kind == QEMU and support.needs_kvm(vmid))
    residents = [vmid for vmid in vmids if usage.guests[vmid].node == node]
    if residents:
        text, affected = _NO_KVM, residents
    elif arrivals := [vmid for vmid in vmids if _may_ha_choose(facts, f"vm:{vmid}", node)]:
        text, affected = _NO_KVM_FOR_HA, arrivals
    else:
        if vmids:
            yield Finding(Severity.NOTE, _CONTAINERS_ONLY.format(node=node, why=why), subject=Subject((node,)))
        return
    guests = abbreviate([f"VM {vmid}" for vmid in affected], _MAX_LISTED)
    subject = Subject((node,), tuple(affected))
    yield Finding(Severity.WARNING, text.format(node=node, why=why, guests=guests), ENABLE_KVM, subject=subject)


def _may_ha_choose(facts: Facts, sid: str, node: NodeName) -> bool:
    if not facts.scheduler.config.manages(sid):
        return False
    rule = facts.scheduler.node_rule(sid)
    return rule is None or rule.allows(node)


def _check_paths(facts: Facts, node: NodeName, support: GuestSupport, usage: ClusterUsage) -> Iterator[Finding]:
    residents = [vmid for vmid in sorted(support.gaps) if vmid in usage.guests and usage.guests[vmid].node == node]
    if not residents:
        return
    failed = {failure.vmid for failure in tasks_of(facts).unresolved if failure.operation == START}
    resources = facts.from_member(facts.resources, node)
    for vmid in residents:
        kind = guest_type(usage.guests[vmid].kind)
        sid = f"{kind.lower()}:{vmid}"
        is_running = usage.current_state(vmid) == "running"
        if resources and resources.manages(sid):  # HA ignores `onboot`
            should_run = resources.by_sid[sid].wants_start
        else:
            should_run = vmid in support.onboot
        if not (is_running or should_run or vmid in failed):
            continue
        values = {"kind": kind, "vmid": vmid, "node": node}
        subject = Subject((node,), (vmid,))
        missing = support.missing_paths(vmid)
        if not missing:
            text = _PATH_UNKNOWN.format(**values, paths=describe_paths(support.gaps[vmid]))
            yield Finding(Severity.NOTE, text, subject=subject)
        elif vmid in failed or vmid not in support.hooked:
            text = (_NO_RESTART if is_running else _NO_START).format(**values, paths=describe_paths(missing))
            is_temporary = any(gap.path.startswith(("/run/", "/tmp/", "/dev/shm/")) for gap in missing)  # noqa: S108
            fix = _CREATE_AT_BOOT.format(fix=PROVIDE_PATH) if is_temporary else PROVIDE_PATH
            yield Finding(Severity.WARNING, text, fix, subject=subject)


_NO_KVM = for_delegates(
    Text("{node} has no hardware virtualization (KVM), because {why}. {guests} cannot start there", code="node.no-kvm"),
    Text("{nodes} has no hardware virtualization (KVM), so {n:VM|VMs} {vmids} cannot start there"),
)
_NO_KVM_FOR_HA = Text(
    "{node} has no hardware virtualization (KVM), because {why}. HA may still move {guests} there"
).with_code(_NO_KVM.code)
_CONTAINERS_ONLY = Text(
    "{node} has no hardware virtualization (KVM), because {why}. It cannot take over the other nodes' VMs",
    code="node.containers-only",
)
_NO_START = Text(
    "{kind} {vmid} cannot start on {node}: {paths}",
    code="guest.host-path-missing",
    traits=FindingTrait.ABOUT_GUEST
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_GUESTS
    | FindingTrait.SHOWN_TO_DELEGATES,
)
_NO_RESTART = Text("{kind} {vmid} runs on {node}, but cannot start there again: {paths}").with_code(_NO_START.code)
_PATH_UNKNOWN = Text(
    "{kind} {vmid} on {node}: {paths}. Its mount may hang",
    code="guest.host-path-not-checked",
    traits=FindingTrait.ABOUT_GUEST
    | FindingTrait.NOT_CHECKED
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_GUESTS
    | FindingTrait.SHOWN_TO_DELEGATES,
)
_CREATE_AT_BOOT = Text("{fix}. A path under /run, /tmp or /dev/shm is lost at boot, unless tmpfiles.d creates it")
CHECK = declare(
    "guest-needs",
    _check,
    # The processor only explains a missing /dev/kvm, and its read fails on arm64.
    Topic("guest-needs", Text("KVM and guests' host paths"), lambda facts: (facts.read(GuestSupport),), is_minor=True),
    status=InStatus.STORED,
    rollout=InRollout.IGNORE,
    reads=(Read(GuestSupport), Read(Processor)),
    without_alert=(_NO_KVM.code, _CONTAINERS_ONLY.code, _NO_START.code, _PATH_UNKNOWN.code),
)
