"""The steps that switch a node's power."""

from bot.core.action import Step
from bot.core.bmc import Bmc, BmcCommand, Power
from bot.core.i18n import Text
from bot.core.names import NodeName

_SWITCH_S = 120  # more than START_WITHIN_S, so that a takeover outlasts a stalled worker's request
_CONFIRM_S = 60


def power_on_step(node: NodeName, bmc: Bmc) -> Step:
    """Build a step that ends when the BMC reports that the node is on. It sends nothing if the node already is."""
    command = BmcCommand(Power.ON, bmc)
    title = _POWER_ON.format(node=node)
    return Step(node, title, command.argv(), timeout_s=_SWITCH_S, on_bmc=True, declares=command.intent)


def power_off_step(node: NodeName, bmc: Bmc, *, boot_id: str = "", guard: str = "", guard_on: str = "") -> Step:
    """Build a step that cuts the power, and ends when the BMC reports that the node is off.

    It is refused if the node responds in another boot than `boot_id`, or if `guard` fails on the member `guard_on`.
    """
    command = BmcCommand(Power.OFF, bmc, boot_id)
    return Step(
        node,
        _POWER_OFF.format(node=node),
        command.argv(),
        guard,
        _SWITCH_S,
        disrupts=(node,),
        on_bmc=True,
        guard_on=guard_on,
        declares=command.intent,
    )


def confirm_off_step(node: NodeName, bmc: Bmc) -> Step:
    """Build a wait that fails unless the BMC reports that the node is off."""
    command = BmcCommand(Power.OFF, bmc)
    title = _CONFIRM_OFF.format(node=node)
    argv = command.argv(is_wait=True)
    return Step(node, title, argv, timeout_s=_CONFIRM_S, wait=True, on_bmc=True, declares=command.intent)


_POWER_ON = Text("Power on {node} through its BMC")
_POWER_OFF = Text("Cut the power of {node} through its BMC, and verify it")
_CONFIRM_OFF = Text("Confirm that {node} is still off")
