"""Decide when to give up on a step whose node does not respond: after a Stop, or once its BMC reports it off."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from bot.core.backoff import backoff_s
from bot.core.bmc import BmcError, Power, powered_on
from bot.core.errors import BotError
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.node_access import BmcClient
from bot.core.plan import Plan
from bot.core.silence import is_silence
from bot.core.step_intents import RebootNode
from bot.core.units import SECOND_US
from bot.services.execution.stopping import StopCheck, read_unless_stopped

_FIRST_READ_S = 5  # a single lost connection is no reason to ask
_READ_EVERY_S = 30
_RETRY_MAX_S = 300


class NodeOffError(BotError):
    """The BMC reports that the step's node is off, which the plan does not expect."""


def expects_power_off(plan: Plan, number: int) -> bool:
    """Return whether the step's node may be off as planned. Some BMCs also report that during a reboot."""
    step = plan.steps[number]
    is_announced = step.on in step.disrupts if step.wait else plan.absence_s(number) > 0
    for at in range(number, -1, -1):
        earlier = plan.steps[at]
        switches_power = earlier.on_bmc or earlier.until_silent or isinstance(earlier.intent, RebootNode)
        if (earlier.on == step.on and switches_power) or step.on in powered_on([earlier]):
            return True
        has_come_back = at < number and earlier.on == step.on and earlier.wait and step.on in earlier.disrupts
        if has_come_back:
            return False
    return is_announced


@dataclass
class PowerWatch:
    """Ask a node's BMC at intervals, and only while the node does not respond. Without `bmcs`, it asks nothing."""

    node: NodeName
    bmcs: BmcClient | None
    now_us: Callable[[], int]
    _due_us: int | None = None
    _failures: int = 0

    def note_poll(self, *, has_responded: bool) -> None:
        if has_responded:
            self._due_us = None
        elif self._due_us is None:
            self._due_us = self.now_us() + _FIRST_READ_S * SECOND_US

    def check(self, check_stop: StopCheck = lambda: None) -> None:
        """Raise `NodeOffError` if the BMC is due to be asked, and reports that the node is off."""
        is_due = self._due_us is not None and self.now_us() >= self._due_us
        if not (is_due and self.bmcs and self.node in self.bmcs.configured):
            return
        read = partial(self.bmcs.power, self.node, self.bmcs.configured[self.node])
        try:
            if read_unless_stopped(read, check_stop) is Power.OFF:
                raise NodeOffError
            self._failures = 0
        except BmcError:
            self._failures += 1
        pause_s = backoff_s(self._failures, first_s=_READ_EVERY_S, max_s=_RETRY_MAX_S)
        self._due_us = self.now_us() + round(pause_s * SECOND_US)


@dataclass
class StopGate:
    """Hold back a Stop during a command, until its node is lost and the command can no longer start.

    Attributes:
        silent_s: How long the node must be silent, so that a dropped connection does not cost the step's result.
        grace_s: The same for any other error, such as the refused logins during a join.
        heard_us: When the node last responded.
        may_start_until_us: Until when a delayed ticket could still start, allowing for the node's clock.
    """

    check_stop: StopCheck
    now_us: Callable[[], int]
    silent_s: float
    grace_s: float
    heard_us: int
    may_start_until_us: int
    _error: Text | None = None

    def note_poll(self, error: Text | None, *, is_spent: bool) -> None:
        self._error = error
        if error is None:
            self.heard_us = self.now_us()
        if is_spent:
            self.may_start_until_us = self.now_us()

    def check(self) -> None:
        """Raise `RunStoppedError` if a Stop can take effect now."""
        if self._error is None:
            return
        limit_s = self.silent_s if is_silence(self._error) else self.grace_s
        if self.now_us() >= max(self.heard_us + limit_s * SECOND_US, self.may_start_until_us):
            self.check_stop()
