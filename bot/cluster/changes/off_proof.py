"""What a change needs of a node that must be off: its BMC's confirmation or, without one, the approver's statement."""

from collections.abc import Iterable, Iterator

from bot.cluster.changes.power import confirm_off_step
from bot.cluster.node_verdict import NodeState, NodeVerdict
from bot.core import overrides
from bot.core.action import Finding, Severity, Step, blocker
from bot.core.bmc import Bmcs
from bot.core.finding_traits import FindingTrait, declare_traits
from bot.core.i18n import Text
from bot.core.names import NodeName


def check_power(verdict: NodeVerdict, fix: Text | None = None) -> Iterator[Finding]:
    """Show the BMC's reading of a silent node, and refuse if the node is on. `fix` replaces the usual advice."""
    evidence = verdict.describe()
    if verdict.is_off:
        yield Finding(Severity.NOTE, evidence.with_code("node.verified-off"))
    elif verdict.is_on_but_silent:
        advice = fix or _POWER_OFF_FIRST.format(node=verdict.node, command=verdict.next_command)
        yield blocker(_MAY_RUN_GUESTS.format(evidence=evidence), advice, override=overrides.POWERED_ON)
    elif verdict.state is NodeState.UNKNOWN and verdict.bmc_error:
        yield Finding(Severity.WARNING, evidence.with_code("node.power-unknown"))


def confirm_off_steps(verdicts: Iterable[NodeVerdict], bmcs: Bmcs) -> tuple[Step, ...]:
    """Ask the BMCs again. Put these steps directly before the one that relies on them."""
    return tuple(confirm_off_step(verdict.node, bmcs[verdict.node]) for verdict in verdicts if verdict.is_off)


def unverified_nodes(verdicts: Iterable[NodeVerdict]) -> list[NodeName]:
    """Return the nodes for which the approver has to vouch."""
    return [verdict.node for verdict in verdicts if not verdict.is_off]


def ask_about_accepted(verdicts: Iterable[NodeVerdict]) -> Text | None:
    """Return the approver's question if `--accept` let a node pass that is on. Nobody could state that it is off."""
    unverified = [verdict for verdict in verdicts if not verdict.is_off]
    powered = [verdict.node for verdict in unverified if verdict.state is not NodeState.UNKNOWN]
    if not powered:
        return None
    return _ATTEST_HARMLESS.format(powered=", ".join(powered), nodes=", ".join(unverified_nodes(unverified)))


_MAY_RUN_GUESTS = Text("{evidence}. It may still be running its guests", code="node.on-but-silent")
_POWER_OFF_FIRST = Text("Reconnect {node} or power it off, then try again. Next: {suggestion}").suggest(
    "{command:words}"
)
_ATTEST_HARMLESS = Text(
    "Still powered on: {powered}. How do you know that neither guests nor corosync run, or will start, on {nodes}?"
)
declare_traits("node.verified-off", FindingTrait.CAUTION)
