"""The migrations that the simulated HA manager starts by itself: failback, affinity and load balancing."""

from dataclasses import replace

from bot.demo.cluster.handlers import ha
from bot.demo.cluster.handlers.guests.api import move_by_ha
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.guests import MEMORY
from bot.demo.cluster.model.ha_rules import HaPlacement
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.output.files import guests

_ROUND_S = 10
_MAX_ROUNDS = 12  # after a long pause
_CONFIG_FILES = frozenset({"ha/rules.cfg", "ha/groups.cfg", "datacenter.cfg"})


class HaRounds:
    """Like the real manager, this keeps its count of unbalanced rounds only in memory. It also notes what is stopped."""

    def __init__(self, clock: float) -> None:
        self._last_round = int(clock // _ROUND_S)
        self._unbalanced_rounds = 0
        self._stopped: set[str] = set()

    def run(self, state: ClusterState, clock: float) -> ClusterState:
        """Run the rounds that have become due."""
        due = int(clock // _ROUND_S) - self._last_round
        self._last_round += due
        master = _active_master(state)
        if master is None or _CONFIG_FILES.isdisjoint(dict(state.pve_of(master).files)):
            return state
        for _ in range(min(due, _MAX_ROUNDS)):
            state = self._balance(state, master, clock)
            for sid, target in _select_nodes(ha.current_placement(state, master), self._stopped).items():
                state = _migrate(state, master, sid, target, clock)
            self._stopped.clear()
        self._stopped.update(sid for sid, (_, wanted) in ha.services(state, master).items() if wanted != "started")
        return state

    def _balance(self, state: ClusterState, master: str, clock: float) -> ClusterState:
        """Take the memory of a node's running guests for its load."""
        placement = ha.current_placement(state, master)
        if not placement.balances:
            return state
        loads = dict.fromkeys(placement.online, 0)
        sizes = {}
        for vmid, node, kind, runs in guests(state, master):
            sizes[f"{ha.KINDS[kind]}:{vmid}"] = MEMORY[kind] * runs
            if node in loads:
                loads[node] += MEMORY[kind] * runs
        move = placement.balancing_move(loads, sizes)
        self._unbalanced_rounds = self._unbalanced_rounds + 1 if move else 0
        if move is None or self._unbalanced_rounds < placement.hold_rounds:
            return state
        self._unbalanced_rounds = 0
        leader, target = move
        for sid in ha.list_movers(state, master, leader, target):
            state = _migrate(state, master, sid, target, clock)
        return state


def _select_nodes(placement: HaPlacement, were_stopped: set[str]) -> dict[str, str]:
    """Return the moves of one round. The manager handles the services in sorted order until none changes (manage).

    A service that was stopped counts from its turn in the first pass, and looks for a node only in the next. So the
    services that are already running give way to it.
    """
    starting = were_stopped & placement.started.keys()
    moving: dict[str, str] = {}
    while True:
        before = len(starting), len(moving)
        for sid in sorted(placement.started.keys() - moving.keys()):
            if sid in starting:
                starting.remove(sid)
                continue
            started = {other: node for other, node in placement.started.items() if other not in starting}
            if target := replace(placement, started=started, moving=moving).failback_target(sid):
                moving[sid] = target
        if (len(starting), len(moving)) == before:
            return moving


def _active_master(state: ClusterState) -> str | None:
    member = next(filter(state.is_quorate, state.layout.nodes), None)
    master = ha.find_master(state, member) if member else None
    return master if master and not state.pve_of(master).ha.disarm else None


def _migrate(state: ClusterState, master: str, sid: str, target: str, clock: float) -> ClusterState:
    source = ha.services(state, master)[sid][0]
    ends_work = all(node in state.members(master) and state.has_pmxcfs(node) for node in (source, target))
    if source == target or not (ends_work and state.has_lrm(source) and state.can_write(master, clock)):
        return state
    if sid in ha.find_retries(state, master):  # a rule's migration fails like that of the drain
        return state
    _, state = move_by_ha(sid, target, state, master, clock)
    manager = state.pve_of(master).ha
    return pmxcfs.write(state, master, ha=replace(manager, own_moves=(*manager.own_moves, (clock, sid, target))))
