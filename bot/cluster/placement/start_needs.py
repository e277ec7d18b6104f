"""Whether a node has KVM and the host paths for a guest. Neither a migration nor HA checks that before the start."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from bot.cluster.host.guest_support import PathGap
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.model import ClusterModel
from bot.cluster.pve.resources import QEMU
from bot.core.action import Finding, Severity, Subject
from bot.core.delegate_findings import READ_FAILED, for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.names import NodeName

_MAX_PATHS = 3


def start_obstacle(model: ClusterModel, guest: Guest, node: NodeName, *, is_live: bool = False) -> Text | None:
    """Return why the guest cannot start on `node`. `is_live`: whether it arrives running, without its pending changes."""
    support = model.facts.support.by_node.get(node)
    if support is None:
        return None
    if node in model.missing_kvm and guest.kind == QEMU and support.needs_kvm(guest.id, is_live=is_live):
        return _NO_KVM.format(target=node, why=model.missing_kvm[node])
    if guest.id in support.gaps and guest.id not in support.hooked and (missing := support.missing_paths(guest.id)):
        return _ON_NODE.format(target=node, paths=describe_paths(missing))
    return None


def arrival_obstacle(model: ClusterModel, guest: Guest, target: NodeName) -> Text | None:
    """Like `start_obstacle`, for a migration. A stopped guest that no node can start loses nothing by moving."""
    obstacle = start_obstacle(model, guest, target, is_live=guest.migrates_live)
    if obstacle is None or guest.runs:
        return obstacle
    nodes = {*model.facts.support.by_node, *model.facts.support.errors}
    return None if all(start_obstacle(model, guest, node) for node in nodes) else obstacle


def start_doubt(model: ClusterModel, guest: Guest, node: NodeName) -> Text | None:
    """Return why the guest may fail to start on `node`, where that is not certain."""
    support = model.facts.support.by_node.get(node)
    if support is None:  # so whether the VM has `kvm: 0` is unknown
        why = model.missing_kvm.get(node) if guest.kind == QEMU else None
        is_known_elsewhere = any(other not in model.missing_kvm for other in model.facts.processors.by_node)
        return _NO_KVM.format(target=node, why=why) if why and is_known_elsewhere else None
    gaps = support.gaps.get(guest.id, ())
    if not gaps:
        return None
    text = _UNLESS_HOOK if guest.id in support.hooked and support.missing_paths(guest.id) else _ON_NODE
    return text.format(target=node, paths=describe_paths(gaps))


def check_start(model: ClusterModel, guest: Guest, label: str) -> Iterator[Finding]:
    """Refuse to start or restart a guest on its own node if that must fail."""
    node = NodeName(guest.node)
    subject = Subject((node,), (guest.id,))
    if obstacle := start_obstacle(model, guest, node):
        yield replace(refuse_start(label, obstacle, _fix_for(obstacle)), subject=subject)
    elif doubt := start_doubt(model, guest, node):
        yield replace(doubt_start(label, doubt), subject=subject)
    yield from note_unread(model, [node])


def refuse_start(label: str, why: Text, fix: Text | None = None) -> Finding:
    return Finding(Severity.BAD, CANNOT_START.format(guest=label, why=why), fix, blocks=True)


def doubt_start(label: str, why: Text) -> Finding:
    return Finding(Severity.WARNING, _MAY_NOT_START.format(guest=label, why=why))


def refuse_arrivals(model: ClusterModel, guest: Guest, targets: Collection[NodeName]) -> Iterator[Finding]:
    """Refuse to let HA or a return move the guest to a node where it cannot start."""
    obstacles = [*filter(None, (arrival_obstacle(model, guest, target) for target in sorted(targets)))]
    if not obstacles:
        return
    text = _MAY_ARRIVE.format(guest=guest.label, why=join_texts(obstacles[:_MAX_PATHS], "; "))
    fix = _fix_for(obstacles[0])
    if guest.is_ha:
        fix = _OR_HA_RULE.format(fix=fix, sid=guest.sid)
    yield Finding(Severity.BAD, text, fix, blocks=True, subject=Subject(guests=(guest.id,)))


def note_unread(model: ClusterModel, nodes: Collection[NodeName]) -> Iterator[Finding]:
    errors = model.facts.support.errors
    if unread := sorted(errors.keys() & nodes):
        yield Finding(Severity.NOTE, NOT_CHECKED.format(nodes=", ".join(unread), why=errors[unread[0]]))


def describe_paths(gaps: Sequence[PathGap]) -> Text:
    texts = [gap.text for gap in gaps[:_MAX_PATHS]]
    if len(gaps) > _MAX_PATHS:
        texts.append(verbatim("…"))
    return join_texts(texts, ", ")


def _fix_for(obstacle: Text) -> Text:
    return ENABLE_KVM if obstacle.is_from(_NO_KVM) else PROVIDE_PATH


_NO_KVM = Text("{target}: no hardware virtualization (KVM), because {why}")
_ON_NODE = Text("{target}: {paths}")
_UNLESS_HOOK = Text("{target}: {paths}, unless the guest's hook script provides that")
CANNOT_START = Text("{guest} cannot start. {why}", code="guest.cannot-start", traits=FindingTrait.SHOWN_TO_DELEGATES)
_MAY_NOT_START = Text(
    "{guest} may lack what it needs to start. {why}",
    code="guest.start-in-doubt",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_MAY_ARRIVE = Text(
    "{guest} may be moved to a node that cannot run it. {why}",
    code="placement.cannot-run",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
NOT_CHECKED = for_delegates(
    Text(
        "Not checked: hardware virtualization and the guests' host paths on {nodes}. {why}",
        code="placement.needs-not-checked",
        traits=FindingTrait.NOT_CHECKED,
    ),
    READ_FAILED,
)
ENABLE_KVM = Text(
    "Enable Intel VT-x or AMD-V in the node's firmware, or nested virtualization if the node is a VM. "
    "If it is enabled, load the module kvm_intel or kvm_amd"
)
PROVIDE_PATH = Text("Mount, attach or create the path on that node, or remove the option from the guest")
_OR_HA_RULE = Text("{fix}. Or keep {sid} off that node with a strict HA rule or a restricted group")
