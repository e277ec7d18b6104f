"""Check for guests that run on a node other than the one that has their configuration."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from bot.cluster.health.declaration import (
    EVERYWHERE,
    Alert,
    InRollout,
    InStatus,
    Topic,
    declare,
    members,
    without_ha_view,
)
from bot.cluster.health.facts import Facts
from bot.cluster.pve.guests.processes import GuestProcesses
from bot.cluster.pve.resources import LXC
from bot.core.action import Finding, Severity, Subject
from bot.core.delegate_findings import for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName, abbreviate

_MAX_LISTED = 12


@dataclass(frozen=True)
class StrayCopy:
    """A guest that runs on `node`, while the main partition has its configuration on `owner`."""

    vmid: int
    kind: str
    node: NodeName
    owner: str
    runs_twice: bool


def check(facts: Facts) -> Iterator[Finding]:
    """Yield up to two findings per node. `outsiders` gives the advice for a removed node."""
    views = facts.views
    groups: dict[tuple[NodeName, bool], list[StrayCopy]] = {}
    for copy in stray_copies(facts):
        groups.setdefault((copy.node, copy.runs_twice), []).append(copy)
    for (node, runs_twice), copies in groups.items():
        places = abbreviate([f"{copy.vmid} ({copy.owner})" for copy in copies], _MAX_LISTED)
        values = {"node": node, "n": len(copies), "guests": places, "commands": _kill_commands(copies)}
        owners = sorted(member for member in views.ids if any(copy.owner == member for copy in copies))
        subject = Subject((node, *owners), tuple(copy.vmid for copy in copies))
        if runs_twice:
            fix = None if node in views.removed_nodes else STOP_COPIES.format(**values)
            yield Finding(Severity.BAD, RUNS_TWICE.format(**values), fix, subject=subject)
        elif node not in views.removed_nodes and views.best and views.best.quorate:
            yield Finding(Severity.BAD, MISPLACED.format(**values), _SHUT_DOWN.format(**values), subject=subject)


def stray_copies(facts: Facts) -> Iterator[StrayCopy]:
    """Yield the copies that two rounds of reads agree on, and that no migration explains."""
    for node in sorted({*facts.views.ids, *facts.views.removed_nodes}):
        for vmid, kind in sorted(running_on(facts, node).items()):
            guest = facts.cluster_usage.guests.get(vmid)
            if guest is None or guest.node == node or not _is_confirmed(facts, node, vmid, guest.node):
                continue
            runs_twice = _runs_elsewhere(facts, node, vmid, guest.node)
            if runs_twice or node in facts.processes.by_node:
                yield StrayCopy(vmid, kind, node, guest.node, runs_twice)


def is_conclusive(facts: Facts) -> bool:
    """Return whether every member was compared with the configurations, and no suspected copy is left undecided."""
    confirmed = {(copy.node, copy.vmid) for copy in stray_copies(facts)}
    return (
        facts.processes.errors.keys().isdisjoint(facts.views.ids)
        and bool(facts.cluster_usage.asked_at_s)
        and confirmed.issuperset(facts.suspected_copies)
    )


def running_on(facts: Facts, node: NodeName) -> dict[int, str]:
    """Return the type of each guest that runs on the node.

    If its processes are unknown, a node outside the main partition still tells: pvestatd publishes locally without quorum.
    """
    if node in facts.processes.by_node:
        return dict(facts.processes.by_node[node].kinds)
    metrics = None if facts.views.online(node) else facts.metrics.by_node.get(node)
    guests = metrics.usage.guests.items() if metrics and metrics.usage else ()
    return {vmid: guest.kind for vmid, guest in guests if guest.node == node and guest.state == "running"}


def _is_confirmed(facts: Facts, node: NodeName, vmid: int, owner: str) -> bool:
    """Rule out a live migration, also one that ended between two reads. It needs both nodes to be members."""
    if not facts.views.online(node):
        return True
    again, index = facts.processes_again.by_node, facts.guest_index.any
    if index is None or vmid not in again.get(node, GuestProcesses()).kinds:
        return False
    entry = index.by_id.get(vmid)
    if entry is None or entry.node != owner:
        return False
    # The lock lasts from before the target's process starts until after the source's ends (QemuMigrate.pm).
    ends = [processes for name, processes in again.items() if name in {node, owner}]
    may_have_target = len(ends) < 2 or any(vmid in processes.incoming for processes in ends)
    return not (entry.lock == "migrate" and entry.kind != LXC and may_have_target)


def _runs_elsewhere(facts: Facts, node: NodeName, vmid: int, owner: str) -> bool:
    """Go by the processes, and by the status that the owner publishes only if its processes are unknown."""
    processes = {**facts.processes.by_node, **facts.processes_again.by_node}
    members = {str(name): running for name, running in processes.items() if name != node and name in facts.views.ids}
    if any(vmid in running.kinds for running in members.values()):
        return True
    return owner not in members and facts.cluster_usage.current_state(vmid) == "running"


def _kill_commands(copies: Sequence[StrayCopy]) -> str:
    """`qm stop` and `pct stop` need the configuration, and for an HA resource they stop the guest on its owner."""
    commands = [
        f"lxc-stop --kill -n {copy.vmid}" if copy.kind == LXC else f"systemctl kill --signal=KILL {copy.vmid}.scope"
        for copy in copies
    ]
    return "; ".join(commands[:_MAX_LISTED]) + ("; …" if len(commands) > _MAX_LISTED else "")


def _unknown(facts: Facts) -> Iterator[str]:
    if members(facts) & facts.metrics.errors.keys() or not is_conclusive(facts):
        yield EVERYWHERE
    yield from without_ha_view(facts)


RUNS_TWICE = for_delegates(
    Text(
        "{n} {n:guest runs|guests run} twice, on {node} and on the node with the config, which corrupts disks on shared "
        "storage: {guests}",
        code="guest.runs-twice",
        traits=FindingTrait.IMPACT_WHOLE_CLUSTER,
    ),
    Text(
        "A process of {n:guest|guests} {vmids} runs on another node than the one with the config. A second copy corrupts disks on shared storage"
    ),
)
STOP_COPIES = Text(
    "Kill the copies on {node} now, without a shutdown that would write to their disks: `{commands}`. Do not use qm "
    "stop or pct stop: HA would stop the other copy. Then check the guests' file systems"
)
MISPLACED = for_delegates(
    Text(
        "{n} {n:guest runs|guests run} on {node}, but the config is on another node, where a start would make a second "
        "copy: {guests}",
        code="guest.runs-without-config",
        traits=FindingTrait.IMPACT_CONFIGURATION,
    ),
    Text(
        "A process of {n:guest|guests} {vmids} runs on another node than the one with the config. A second copy corrupts disks on shared storage"
    ),
)
_SHUT_DOWN = Text(
    "Shut down each copy from inside the guest before it is started elsewhere; qm and pct cannot reach it. As a last "
    "resort, kill it on {node}: `{commands}`"
)

CHECK = declare(
    "guest-copies",
    check,
    Topic(
        "processes",
        Text("guests that run twice"),
        lambda facts: (facts.processes, facts.processes_again, facts.guest_index),
    ),
    status=InStatus.ALL,
    rollout=InRollout.HALT,
    traits=FindingTrait.ABOUT_GUEST
    | FindingTrait.SECOND_COPY
    | FindingTrait.DATA_RISK
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_GUESTS,
    is_on_cards=True,
    alerts=(
        Alert("twice", {(): (RUNS_TWICE,)}, unknown=_unknown, resolved=Text("No guest runs twice")),
        Alert(
            "misplaced",
            {(): (MISPLACED,)},
            unknown=_unknown,
            resolved=Text("No guest runs only on a node that lacks its config"),
        ),
    ),
)
