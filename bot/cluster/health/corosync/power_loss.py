"""Report a cluster whose nodes are all off without a plan."""

from collections.abc import Iterator

from bot.cluster.health.facts import Facts
from bot.core.action import Finding, Severity
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.wording.counts import all_nodes


def check_power_loss(facts: Facts) -> Iterator[Finding]:
    """Only the BMCs tell this from a fault of the bot's own network, so each of them must confirm it."""
    views = facts.views
    nodes = facts.nodes
    is_off = len(nodes) > 1 and all(views.verdict(node).is_off for node in nodes)
    is_planned = {entry.node for entry in views.measures.power_offs}.issuperset(nodes)
    if is_off and not is_planned:
        yield Finding(Severity.BAD, NO_POWER.format(nodes=all_nodes(len(nodes))), _CHECK_SUPPLY)


NO_POWER = Text(
    "The whole cluster is down: {nodes} are powered off, according to their BMCs",
    code="cluster.no-power",
    traits=FindingTrait.IMPACT_WHOLE_CLUSTER,
)
_CHECK_SUPPLY = Text("No guest is running. Check the power supply before you start the nodes")
