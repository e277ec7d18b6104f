"""remove NODE where most nodes are dead for good: the shorter list takes the quorum away, and the same step brings it back.

It is one step on the node, not two of the bot's: where HA is armed, what is left has 60 s until it resets itself.
"""

from __future__ import annotations

from bot.action import Finding, Level
from bot.actions.remove import standing
from bot.actions.remove.facts import Removal
from bot.cluster import ha_standing
from bot.cluster.ha import Ha
from bot.names import NodeName
from bot.text import Text

NAME = "delnode-and-expect"
_WAIT_S = 30

# Comments would be shown on the card as commands; why each line stands here:
# while     set before the reload, the number would be gone with it
# sleep 1   each node of a ring counts anew for itself, and the last word holds
_SCRIPT = f"""set -eu
pvecm delnode "$1"
waited=0
while corosync-quorumtool -s | grep -q '^Quorate: *Yes'; do
  [ "$waited" -lt {_WAIT_S} ] || {{ echo "pve-cluster-bot: after {_WAIT_S} s corosync has not taken the new list" >&2; exit 1; }}
  waited=$((waited + 1))
  sleep 1
done
sleep 1
pvecm expected "$2"
"""


def argv(node: NodeName, n: int) -> tuple[str, ...]:
    return ("sh", "-c", _SCRIPT, NAME, node, str(n))


def consequences(removal: Removal) -> list[Finding]:
    """What its approvers must know of it."""
    n = standing.lowered(removal)
    if n is None:
        return []
    by_hand = BY_HAND.fill(executor=removal.executor, n=n)
    armed = sorted(ha_standing.armed(removal.facts.ha, removal.facts.lrm) & removal.ring.keys())
    reset = [Finding(Level.WARNING, RESET.fill(nodes=", ".join(armed), seconds=Ha.WATCHDOG_S))] if armed else []
    return [Finding(Level.WARNING, WITHOUT_QUORUM.fill(node=removal.node, n=n), by_hand), *reset]


WITHOUT_QUORUM = Text(
    code="remove.quorum-interrupted",
    en="Most nodes are gone: without {node} in the list the quorum is lost for some seconds, until the same step has set the "
    "expected votes to {n}",
    fr="La plupart des nœuds manquent : sans {node} dans la liste, le quorum est perdu quelques secondes, jusqu'à ce que la même "
    "étape ait réglé les voix attendues à {n}",
)
BY_HAND = Text(
    en="If it stops in between, at once on {executor}: pvecm expected {n}",
    fr="Si elle s'arrête entre les deux, aussitôt sur {executor} : pvecm expected {n}",
)
RESET = Text(
    code="remove.watchdog-armed",
    en="HA is armed on {nodes}: should the quorum stay away for {seconds} s, they reset themselves",
    fr="La HA est armée sur {nodes} : si le quorum reste perdu {seconds} s, ils se réinitialisent",
)
