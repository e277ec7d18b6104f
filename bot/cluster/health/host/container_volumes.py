"""Report containers whose file system has errors. The host mounts their volumes, so only its kernel knows."""

from collections.abc import Iterator

from bot.cluster.health.declaration import NODE, Alert, InRollout, InStatus, Read, Topic, declare
from bot.cluster.health.evidence import with_evidence
from bot.cluster.health.facts import Facts
from bot.cluster.health.host.kernel_log import fault_evidence
from bot.cluster.host.logs.kernel_log import KernelLog
from bot.core.action import Finding, PerNode, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName


def find_damaged_containers(facts: Facts, logs: PerNode[KernelLog]) -> Iterator[Finding]:
    for node, log in sorted(logs.by_node.items()):
        for volume in log.damaged_volumes:
            if not _may_be_container_on(facts, node, volume.vmid):
                continue
            values = {"node": node, "vmid": volume.vmid, "volume": volume.name}
            text = (_READ_ONLY if volume.was_made_read_only else _ERRORS).format(**values)
            level = Severity.BAD if volume.fault.is_severe else Severity.WARNING
            finding = Finding(level, text, _REPAIR.format(**values), subject=Subject((node,), (volume.vmid,)))
            yield with_evidence(finding, fault_evidence(node, volume.fault))


def _may_be_container_on(facts: Facts, node: NodeName, vmid: int) -> bool:
    # The log outlives a container that was moved or destroyed, and a VM's disk can take over its device number.
    usage = facts.usage_by_node.get(node)
    if usage is None or not usage.guests:
        return True
    guest = usage.guests.get(vmid)
    return guest is not None and guest.kind == "lxc" and guest.node == node


_ERRORS = Text(
    "The file system of CT {vmid} on {node} has errors ({volume})",
    code="guest.file-system-errors",
    traits=FindingTrait.ABOUT_GUEST
    | FindingTrait.DATA_RISK
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_GUESTS
    | FindingTrait.SHOWN_TO_DELEGATES,
)
_READ_ONLY = Text("The file system of CT {vmid} on {node} has errors and was made read-only ({volume})").with_code(
    _ERRORS.code
)
_REPAIR = Text(
    "Check that its storage is healthy and not full, and that it has a backup. Shut it down, run `pct fsck {vmid}` on "
    "{node}, and start it. If {volume} is not its root disk, add the mount point, as in `--device mp0`"
)
CHECK = declare(
    "container-volumes",
    lambda facts: find_damaged_containers(facts, facts.read(KernelLog)),
    Topic("container-volumes", Text("containers' file systems"), lambda facts: (facts.read(KernelLog),)),
    reads=(Read(KernelLog),),
    status=InStatus.ALL,
    rollout=InRollout.IGNORE,
    alerts=(
        Alert(
            "container-volume",
            {(*NODE, "vmid"): (_ERRORS,)},
            resolved=Text("{node} no longer reports file system errors for CT {vmid}"),
        ),
    ),
)
