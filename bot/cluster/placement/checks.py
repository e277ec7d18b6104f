"""The findings that every command which moves guests shares."""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from bot.cluster.ha.arrivals import find_balanced
from bot.cluster.measures import NewerDisk
from bot.cluster.overwrites import with_loss
from bot.cluster.placement import compatibility, refusals, risks, space, start_needs, volumes
from bot.cluster.placement.capacity import Intake
from bot.cluster.placement.failed_targets import check_earlier_moves
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.ha_moves import warn_of_balanced_overwrites
from bot.cluster.placement.messages import DETAIL, format_guests
from bot.cluster.placement.model import ClusterModel
from bot.cluster.placement.obstacles import host_obstacle, identity_obstacle, migration_obstacle
from bot.cluster.placement.transfer import inflates
from bot.core.action import Finding, Severity, Subject, blocker
from bot.core.delegate_findings import READ_FAILED, for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.names import NodeName, format_list
from bot.core.overrides import MEMORY, REPLICATION
from bot.core.wording.sizes import format_bytes

Move = tuple[Guest, NodeName, NodeName]
"""A guest, the node that it leaves and a node that it may go to."""

_MAX_DETAILS = 3
_OVS_DATAPATH = "ovs-system"  # the interface that a node with Open vSwitch bridges has


def check_moves(
    model: ClusterModel, moves: Sequence[Move], *, skip: Sequence[Text] = (), ha_chooses: bool = False
) -> Iterator[Finding]:
    """Warn of each kind of risk once, except those in `skip`, and say what could not be checked.

    A move that may overwrite newer disks, or take a running guest down or off its network, is refused unless the
    requester accepts that. One that would take a volume from another guest, or end on a node without KVM or a host
    path that the guest needs, is always refused.
    `ha_chooses`: whether the moves of HA guests are only those that HA may choose from.
    """
    details_by_risk: dict[tuple[str, str], dict[int, list[Text]]] = {}
    texts: dict[str, Text] = {}
    sources: dict[str, set[NodeName]] = {}
    losses: dict[str, list[NewerDisk]] = {}
    for guest, source, target in moves:
        for text, detail in risks.find_risks(model, guest, source, target):
            if text.code in risks.DATA_LOSS_CODES:
                losses.setdefault(text.code, []).append(model.disk_at_risk(guest, target))
            if text not in skip and text is not risks.FAULTY_TARGET:
                texts[text.code] = text
                sources.setdefault(text.code, set()).add(source)
                override = risks.outage_override(model, guest, target, text)
                details = details_by_risk.setdefault((text.code, override), {}).setdefault(guest.id, [])
                if (
                    len(details) <= _MAX_DETAILS
                    and (reason := _detail(detail, target, ha_chooses=ha_chooses and guest.is_ha)) not in details
                ):
                    details.append(reason)
    guests = [*{guest.id: guest for guest, _, _ in moves}.values()]
    labels = {guest.id: guest.label for guest in guests}
    for (code, override), by_guest in details_by_risk.items():
        named = join_texts((DETAIL.format(guest=labels[id_], why=_some(why)) for id_, why in by_guest.items()), ", ")
        text = texts[code].format(node=", ".join(sorted(sources[code])), guests=named)
        finding = Finding(Severity.WARNING, text, risks.FIXES[code], subject=Subject(guests=tuple(by_guest)))
        if code in losses:
            finding = with_loss(replace(finding, level=Severity.BAD, blocks=True, override=REPLICATION), losses[code])
        elif override:
            is_ha_choice = ha_chooses and any(guest.is_ha for guest in guests if guest.id in by_guest)
            fix = _OR_HA_RULE.format(fix=finding.fix) if is_ha_choice else finding.fix
            finding = replace(finding, level=Severity.BAD, fix=fix, blocks=True, override=override)
        yield finding
    yield from _check_start_needs(model, moves)
    yield from _check_hardware(model, moves, ha_chooses=ha_chooses)
    yield from _check_connections(model, moves)
    yield from _check_failures(model, moves)
    yield from _check_borrowers(model, guests)
    yield from _unchecked(model, moves)
    yield from _note_unread_disks(model, moves)
    yield from note_unread_options(model, {target for _, _, target in moves})


def _check_start_needs(model: ClusterModel, moves: Sequence[Move]) -> Iterator[Finding]:
    targets: dict[int, set[NodeName]] = {}
    for guest, _, target in moves:
        targets.setdefault(guest.id, set()).add(target)
    for guest in {guest.id: guest for guest, _, _ in moves}.values():
        yield from start_needs.refuse_arrivals(model, guest, targets[guest.id])


def _check_connections(model: ClusterModel, moves: Sequence[Move]) -> Iterator[Finding]:
    """HA does not pass --with-conntrack-state (pve-ha-manager 5.2.0, Resources/PVEVM.pm: migrate)."""
    exposed = {}
    for guest, source, target in moves:
        is_filtered = guest.migrates_live and guest.needs.has_firewall
        if is_filtered and (guest.is_ha or not model.keeps_connections(guest, source, target)):
            exposed[guest.id] = guest
    firewall = model.facts.firewall
    if exposed and firewall.errors:
        yield Finding(Severity.NOTE, _FIREWALL_UNREAD.format(guests=format_guests(exposed.values())))
    elif firewall.any and (vmids := sorted(firewall.any.vmids.intersection(exposed))):
        text = DROPS_CONNECTIONS.format(guests=format_guests(exposed[vmid] for vmid in vmids))
        yield Finding(Severity.WARNING, text, subject=Subject(guests=tuple(vmids)))


def _check_failures(model: ClusterModel, moves: Sequence[Move]) -> Iterator[Finding]:
    targets: dict[int, set[str]] = {}
    for guest, _, target in moves:
        targets.setdefault(guest.id, set()).add(target)
    return check_earlier_moves(model.facts.failures, model.facts.failed_targets, targets)


def _check_borrowers(model: ClusterModel, guests: Sequence[Guest]) -> Iterator[Finding]:
    """Refuse to take a volume from another guest."""
    for guest in guests:
        if borrowers := volumes.describe_borrowers(model, guest):
            text = volumes.IN_USE.format(guests=DETAIL.format(guest=guest.label, why=borrowers))
            yield replace(blocker(text, volumes.FIXES[text.code]), subject=Subject(guests=(guest.id,)))


def _note_unread_disks(model: ClusterModel, moves: Sequence[Move]) -> Iterator[Finding]:
    unread = {
        guest.id: guest
        for guest, source, target in moves
        if model.disk_evidence.is_unread(source, target) and target in model.replication_targets(guest)
    }
    if unread:
        why = next(iter(model.disk_evidence.states.errors.values()))
        yield Finding(Severity.NOTE, _DISKS_UNREAD.format(guests=format_guests(unread.values()), why=why))


def note_unread_options(model: ClusterModel, targets: Collection[NodeName]) -> Iterator[Finding]:
    """Say if the guests' raw options, or the targets' Open vSwitch ports, KVM or host paths, could not be read."""
    facts = model.facts
    yield from start_needs.note_unread(model, targets)
    if targets and (why := next(iter(facts.raw_options.errors.values()), None)):
        yield Finding(Severity.NOTE, _RAW_OPTIONS_UNREAD.format(why=why))
    unread = []
    for node in sorted(facts.ovs.errors.keys() & targets):
        interfaces = facts.interfaces.by_node.get(node)
        if interfaces and _OVS_DATAPATH in interfaces.names:
            unread.append(node)
    if unread:
        yield Finding(Severity.NOTE, _OVS_UNREAD.format(nodes=", ".join(unread), why=facts.ovs.errors[unread[0]]))


def _check_hardware(model: ClusterModel, moves: Sequence[Move], *, ha_chooses: bool) -> Iterator[Finding]:
    """Warn once for each faulty target. It is the subject, so a rollout goes on whichever guests it receives."""
    targets = sorted({target for _, _, target in moves})
    for node in targets:
        if why := risks.hardware_faults(model, node):
            guests = {guest.id: guest for guest, _, target in moves if target == node}.values()
            if ha_chooses and any(guest.is_ha for guest in guests):
                why = _HA_MAY_CHOOSE.format(why=why, target=node)
            text = risks.FAULTY_TARGET.format(guests=format_guests(guests), why=why)
            yield Finding(Severity.WARNING, text, risks.FIXES[text.code], subject=Subject((node,)))
    yield from note_unread_hardware(model, targets)


def note_unread_hardware(model: ClusterModel, targets: Iterable[NodeName]) -> Iterator[Finding]:
    """Name the targets whose kernel log could not be read, or only in part."""
    logs = model.facts.kernel_logs
    faultless = {node: log for node, log in logs.by_node.items() if not log.hardware_faults}
    partial = {node for node, log in faultless.items() if not log.is_complete}
    if unread := sorted({*logs.errors, *partial}.intersection(targets)):
        yield Finding(Severity.NOTE, _HARDWARE_UNREAD.format(nodes=", ".join(unread)))


def _detail(detail: str | Text, target: NodeName, *, ha_chooses: bool) -> Text:
    if isinstance(detail, str):
        return verbatim(detail)
    return _HA_MAY_CHOOSE.format(why=detail, target=target) if ha_chooses else detail


def _some(details: Sequence[Text]) -> Text:
    return join_texts([*details[:_MAX_DETAILS], *(verbatim("…") for _ in details[_MAX_DETAILS:])], "; ")


def _unchecked(model: ClusterModel, moves: Sequence[Move]) -> Iterator[Finding]:
    """Name the guests for which a read failed that would have mattered."""
    facts = model.facts
    unchecked = {
        guest.id: guest
        for guest, source, target in moves
        if (not guest.is_known and facts.configs.errors)
        or (guest.needs.bridges and target in facts.interfaces.errors)
        or (guest.needs.cpu and not {source, target}.isdisjoint(facts.processors.errors))
        or (guest.needs.mappings and facts.mappings.errors)
    }
    if unchecked:
        failed = (facts.configs.errors, facts.interfaces.errors, facts.processors.errors, facts.mappings.errors)
        why = next(reason for silent in failed for reason in silent.values())
        yield Finding(Severity.NOTE, NOT_CHECKED.format(guests=format_guests(unchecked.values()), why=why))
    reads = (facts.bridges.errors, facts.qemu.errors, facts.pins.errors)
    if why_not := next((reason for silent in reads for reason in silent.values()), None):
        uncompared = {
            guest.id: guest
            for guest, _, target in moves
            if compatibility.is_unchecked(model, guest, target, is_live=guest.migrates_live)
        }
        if uncompared:
            yield Finding(Severity.NOTE, _NOT_COMPARED.format(guests=format_guests(uncompared.values()), why=why_not))


def unfit_candidates(model: ClusterModel, guest: Guest, candidates: Iterable[NodeName]) -> list[Text]:
    """Return the obstacle on each node that HA may choose although the guest cannot migrate there."""
    return [*filter(None, (migration_obstacle(model, guest, node) for node in candidates))]


def describe_obstacles(found: Iterable[tuple[Guest, Sequence[Text]]]) -> Text:
    named = (
        DETAIL.format(guest=verbatim(guest.label), why=join_texts(why[:_MAX_DETAILS], "; ")) for guest, why in found
    )
    return join_texts(named, ", ")


def check_balancer(model: ClusterModel, without: Collection[str] = (), *, arms: bool = False) -> Iterator[Finding]:
    """Name the guests that a change of the load can make HA move. The load of guests outside HA counts too."""
    ha = model.ha
    if not (model.rebalances or ha.balancer_unread) or (ha.status.disarm and not arms):
        return
    sids = [sid for sid in find_balanced(ha) if sid not in without]
    containers = [model.label_of(sid) for sid in sids if sid.startswith("ct:")]
    vms = [model.label_of(sid) for sid in sids if not sid.startswith("ct:")]
    if not model.rebalances:
        if containers:
            yield Finding(Severity.WARNING, _BALANCER_UNREAD.format(why=ha.balancer_unread or ""))
        return
    yield from warn_of_balanced_overwrites(model, sids)
    if containers:
        yield Finding(Severity.WARNING, _REBALANCES_CONTAINERS.format(guests=format_list(containers)), PAUSE_BALANCER)
    if vms:
        yield Finding(Severity.WARNING, REBALANCES.format(guests=format_list(vms)), PAUSE_BALANCER)


def check_memory(intake: Intake) -> Iterator[Finding]:
    """Refuse if the node has less free than the guests are expected to use."""
    if intake.expected_memory > intake.free_memory:
        needed, free = format_bytes(intake.expected_memory), format_bytes(intake.free_memory)
        text = refusals.TOO_LITTLE_MEMORY.format(target=intake.node, needed=needed, free=free)
        arriving = intake.model.arriving_memory(intake.node)
        yield blocker(text, _RESERVED.format(size=format_bytes(arriving)) if arriving else None, override=MEMORY)


def _check_memory_back(intake: Intake) -> Iterator[Finding]:
    """Refuse only on the guests' present use, without the usual margin: they have run on this node before."""
    returning = [guest for guest in intake.guests if guest.runs and guest.node != intake.node]
    used = sum(guest.resource.used for guest in returning if guest.resource)
    for refusal in check_memory(intake):
        if used > intake.free_memory:
            yield replace(refusal, subject=Subject((intake.node,), tuple(guest.id for guest in returning)))
        else:
            yield Finding(Severity.WARNING, refusal.text)


def check_memory_limits(intake: Intake) -> Iterator[Finding]:
    """Warn if the guests fit only as long as they do not use all their memory."""
    if intake.expected_memory <= intake.free_memory < intake.memory_limits:
        sizes = {"needed": intake.expected_memory, "limits": intake.memory_limits, "free": intake.free_memory}
        text = MEMORY_LIMITS.format(target=intake.node, **{name: format_bytes(size) for name, size in sizes.items()})
        yield Finding(Severity.WARNING, text)


def check_return(
    model: ClusterModel,
    node: NodeName,
    vmids: Iterable[int],
    via: Mapping[int, Sequence[NodeName]] | None = None,
    *,
    versions: bool,
) -> list[Finding]:
    """Check that guests fit on `node`. One that is there now is taken to leave first, for the nodes in `via`.

    Only a lack of space or memory and the refusals of `check_moves`
    block, since they do harm. The rest warns. Versions are compared only if `versions` is set, since the caller
    may be about to update `node`.
    """
    guests = tuple(filter(None, map(model.guest, sorted(set(vmids)))))
    if node not in model.resources.nodes:  # it reports neither storages nor memory
        return []
    intake, away = Intake(model, node, guests), [guest for guest in guests if guest.node != node]
    is_inflating = any(inflates(model, guest, disk) for guest in guests for disk in model.local_disks(guest))
    findings = [*space.refuse_shortages(model, {node: guests}, NO_SPACE_BACK, _USE_DISCARD if is_inflating else None)]
    findings += _check_memory_back(intake)
    unfit = []
    for guest in guests:
        sources = (via or {}).get(guest.id, (guest.node,)) if versions else ()
        too_old = (identity_obstacle(model, guest, source, node) for source in sources)
        if why := (host_obstacle(model, guest, node) if guest.node != node else None) or next(
            filter(None, too_old), None
        ):
            unfit.append((guest, [why]))
    if unfit:
        findings.append(Finding(Severity.WARNING, CANNOT_RETURN.format(guests=describe_obstacles(unfit))))
    for guest in away:
        for text, detail in volumes.volume_obstacles(model, guest):
            warning = text.format(guests=DETAIL.format(guest=guest.label, why=detail))
            findings.append(Finding(Severity.WARNING, warning, volumes.FIXES[text.code]))
    # A round trip has the same risks both ways, and the way out has named them.
    moves = [(guest, source, node) for guest in away for source in (via or {}).get(guest.id, (NodeName(guest.node),))]
    return [
        *findings,
        *check_memory_limits(intake),
        *space.warn_of_space(model, {node: guests}),
        *check_moves(
            model, moves, skip=() if versions else (risks.OLDER_TARGET, risks.MAY_REJECT_CONFIG, risks.OLDER_QEMU)
        ),
    ]


_OR_HA_RULE = Text("{fix}. Or keep the guests off that node with a strict HA rule or a restricted group")
NOT_CHECKED = for_delegates(
    Text(
        "Not checked: whether the targets have the storages, bridges, processor and devices for {guests}. {why}",
        code="placement.not-checked",
        traits=FindingTrait.NOT_CHECKED,
    ),
    READ_FAILED,
)
_NOT_COMPARED = for_delegates(
    Text(
        "Not checked: whether the targets have the VLANs and the QEMU version for {guests}. {why}",
        code="placement.not-compared",
    ),
    READ_FAILED,
)
_HARDWARE_UNREAD = Text(
    "Not checked: hardware faults on {nodes}. See {suggestion}",
    code="placement.hardware-not-checked",
    traits=FindingTrait.NOT_CHECKED | FindingTrait.SHOWN_TO_DELEGATES,
).suggest("status")
_RAW_OPTIONS_UNREAD = for_delegates(
    Text(
        "Not checked: devices, mounts and CPU types in the guests' lxc and args options. {why}",
        code="placement.raw-options-not-checked",
        traits=FindingTrait.NOT_CHECKED,
    ),
    READ_FAILED,
)
_OVS_UNREAD = for_delegates(
    Text(
        "Not checked: the VLANs of Open vSwitch on {nodes}. {why}",
        code="placement.ovs-not-checked",
        traits=FindingTrait.NOT_CHECKED,
    ),
    READ_FAILED,
)
_DISKS_UNREAD = for_delegates(
    Text(
        "Not checked: whether the targets hold newer disks of {guests}. {why}",
        code="placement.disks-not-checked",
        traits=FindingTrait.NOT_CHECKED,
    ),
    READ_FAILED,
)
UNCHECKED_CODES = frozenset(
    text.code
    for text in (
        NOT_CHECKED,
        _NOT_COMPARED,
        _HARDWARE_UNREAD,
        _RAW_OPTIONS_UNREAD,
        _OVS_UNREAD,
        _DISKS_UNREAD,
        start_needs.NOT_CHECKED,
    )
)
_HA_MAY_CHOOSE = Text("{why}, and HA may choose {target}")
REBALANCES = Text(
    "HA's load balancer may migrate these VMs live, during and after the run: {guests}",
    code="placement.ha-rebalances",
    traits=FindingTrait.MOVES_GUESTS,
)
_REBALANCES_CONTAINERS = Text(
    "HA's load balancer may move these containers during and after the run, which restarts them: {guests}",
    code="placement.ha-rebalances-containers",
    traits=FindingTrait.MOVES_GUESTS | FindingTrait.DOWNTIME,
)
_BALANCER_UNREAD = Text(
    "Not checked: whether HA's load balancer is on, which would restart containers. {why}",
    code="placement.balancer-not-checked",
    traits=FindingTrait.MOVES_GUESTS | FindingTrait.NOT_CHECKED,
)
PAUSE_BALANCER = Text(
    "To prevent this, turn off auto-rebalance for those resources in Datacenter > HA (Proxmox VE 9.2), or "
    "ha-auto-rebalance in Datacenter > Options > Cluster Resource Scheduling"
)
DROPS_CONNECTIONS = Text(
    "These firewalled VMs may lose their open connections, because only a migration outside HA on Proxmox VE 9 or "
    "later carries the firewall's state over: {guests}",
    code="placement.drops-connections",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_FIREWALL_UNREAD = Text(
    "Not checked: whether the firewall filters these VMs. If so, they may lose their open connections: {guests}",
    code="placement.firewall-not-checked",
    traits=FindingTrait.NOT_CHECKED | FindingTrait.SHOWN_TO_DELEGATES,
)
MEMORY_LIMITS = for_delegates(
    Text(
        "{target} has {free} of memory free. The arriving guests need about {needed} now, but may use up to {limits}",
        code="placement.memory-limits",
    ),
    Text("The node may not have enough free memory if the guests use all of theirs"),
)
NO_SPACE_BACK = Text("{target} has no room for the return of {guests}: {why}", code="placement.return-no-space")
_USE_DISCARD = Text("With discard=on, a thin disk stays thin in a live migration")
CANNOT_RETURN = Text("As things stand, these guests cannot migrate back: {guests}", code="placement.cannot-return")
_RESERVED = Text("Unfinished requests have reserved {size} for the guests that they start or migrate there")
