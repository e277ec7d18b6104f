"""What a poll tells the health watch about the guests, so that it alerts only on those that it has seen running."""

from collections.abc import Iterator

from bot.cluster.health.facts import Facts
from bot.cluster.health.guests.should_resume import PausedGuest, list_paused
from bot.cluster.health.guests.should_run import list_candidates
from bot.cluster.host.logs.kernel_log import KernelLog
from bot.cluster.pve.guests.exits import GuestExits
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.guests.sightings import GuestSightings, guest_name
from bot.cluster.pve.tasks.history import TaskHistory
from bot.core.names import NodeName


def sight_guests(facts: Facts, unchecked_nodes: set[str]) -> GuestSightings:
    exits = facts.read(GuestExits)
    ended_ago_s = {}
    dismissed = {}
    interrupted = set()
    for guest in list_candidates(facts, exits, facts.read(KernelLog)):
        name = guest_name(guest.node, guest.vmid)
        ended_ago_s[name] = guest.now_s - guest.last_ran_s
        if note := guest.dismissal:
            dismissed[name] = note
        if guest.unmet_goal:
            interrupted.add(name)
    for paused in _list_paused(facts):
        if note := paused.dismissal:
            dismissed[guest_name(paused.node, paused.vmid)] = note
    return GuestSightings(
        checked_nodes=frozenset(node for node in exits.by_node if node not in unchecked_nodes),
        running=frozenset(guest_name(node, vmid) for node, vmid, state in _list_states(facts) if state == "running"),
        undecided=frozenset(guest_name(*parts) for parts in list_undecided(facts)),
        ended_ago_s=ended_ago_s,
        dismissed=dismissed,
        interrupted=frozenset(interrupted),
    )


def list_undecided(facts: Facts) -> Iterator[tuple[str, str]]:
    """Yield the node and VMID of each guest that is neither running nor plainly stopped or paused."""
    plainly_paused = {(guest.node, guest.vmid) for guest in _list_paused(facts) if not guest.is_busy}
    for node, vmid, state in _list_states(facts):
        if state not in {"running", "stopped"} and (node, vmid) not in plainly_paused:
            yield node, str(vmid)
    for guest in list_candidates(facts, facts.read(GuestExits), facts.read(KernelLog)):
        if guest.is_busy:
            yield guest.node, str(guest.vmid)


def _list_paused(facts: Facts) -> Iterator[PausedGuest]:
    return list_paused(facts, facts.read(GuestExits), facts.read(GuestIndex), facts.read(TaskHistory))


def _list_states(facts: Facts) -> Iterator[tuple[NodeName, int, str]]:
    """Yield each guest's node, VMID and state, which is "" if it proves nothing."""
    for node, usage in facts.usage_by_node.items():
        index = facts.from_member(facts.read(GuestIndex), node) or GuestIndex()
        processes = facts.processes.by_node.get(node)
        for vmid, guest in usage.guests.items():
            if guest.node != node:
                continue
            entry = index.by_id.get(vmid)
            state = usage.current_state(vmid)
            # A backup starts QEMU for a stopped VM, which can be published as running until just after its end.
            is_outdated = processes is not None and (state == "stopped") == (vmid in processes.kinds)
            is_in_doubt = is_outdated or bool(entry and entry.lock and state != "stopped")
            yield node, vmid, "" if is_in_doubt else state
