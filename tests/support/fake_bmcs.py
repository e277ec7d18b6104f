"""A `BmcClient` in memory. tests/connectors/bmc tests the real one."""

from dataclasses import dataclass, field, replace

from bot.core.action import PerNode
from bot.core.bmc import Bmc, BmcError, BmcState, Power
from bot.core.i18n import literal

TIMEOUT = literal("The BMC did not respond", "Le BMC n'a pas répondu").with_code("bmc.timeout")


def bmc_of(node):
    return Bmc(f"https://{node}-bmc:443/redfish/v1/Systems/1", f"serial:SN-{node}")


@dataclass
class FakeBmcs:
    """`states` holds a `Power`, a `BmcState` or the `Text` of an error for each node that has a BMC."""

    states: dict
    asked: list = field(default_factory=list)
    sent: list = field(default_factory=list)
    on_switch: object = None  # called with the node and the power state, instead of switching

    @property
    def configured(self):
        return {node: bmc_of(node) for node in self.states}

    def start_reads(self, reads, *, is_fresh):
        self.asked.extend(reads)
        found = {node: self._state(node, what) for node, what in reads.items()}
        by_node = {node: state for node, state in found.items() if isinstance(state, BmcState)}
        return lambda: PerNode(by_node, {node: error for node, error in found.items() if node not in by_node})

    def power(self, node, bmc):
        assert bmc == bmc_of(node)
        state = self._state(node, BmcState.POWER)
        if not isinstance(state, BmcState):
            raise BmcError(state)
        return state.power

    def switch(self, node, bmc, power, before_sending):
        if self.power(node, bmc) is power:
            return False
        before_sending()
        self.sent.append((node, power))
        (self.on_switch or self.states.__setitem__)(node, power)
        return True

    def _state(self, node, what):
        state = self.states[node]
        if isinstance(state, Power):
            return BmcState(state)
        is_brief = isinstance(state, BmcState) and what == BmcState.POWER
        return replace(state, faults=None, events=None) if is_brief else state
