"""remove NODE where most nodes are dead for good: the shorter list takes the quorum away, and the same step brings it back.

It is one step on the node, not two of the bot's: where HA is armed, what is left has 60 s until it resets itself.
"""

from __future__ import annotations

from bot.action import Finding, Level
from bot.actions.remove import standing
from bot.actions.remove.facts import Removal
from bot.cluster import ha_standing
from bot.cluster.conf_change import HELD_S, LOCK
from bot.cluster.ha import Ha
from bot.cluster.qdevice_votes import SUSPEND_LINES
from bot.names import NodeName
from bot.text import Text

NAME = "delnode-and-expect"
QDEVICE_NAME = "delnode-suspend-and-expect"
_WAIT_S = 30
EXTRA_S = 2 * _WAIT_S  # beyond `pvecm delnode`: the reload, then the lock

# Comments would be shown on the card as commands; why each line stands here:
# while     set before the reload, the number would be gone with it
# sleep 1   each node of a ring counts anew for itself, and the last word holds
# own_lock  quorum goes before pvecm can release its lock. The lock is ours only if it was taken after this step began
#           and no later than our write, which must still be the latest. pmxcfs blocks that write for 1 s, so the next
#           holder's lock is newer (pve-cluster 9.1.6: Cluster.pm, cfs_lock; dcdb.c, dcdb_sync_corosync_conf)
# rmdir     is retried: pmxcfs rejected writes for 4 s after quorum returned (recorded on Proxmox VE 9.2)
_SCRIPT = f"""set -eu
conf=/etc/pve/corosync.conf lock={LOCK}
version() {{ awk '$1 == "config_version:" {{ print $2 }}' "$conf"; }}
own_lock() {{
  taken=$(stat -c %Y "$lock" 2>/dev/null) && [ "$taken" -ge "$started" ] &&
    [ "$taken" -le "$(stat -c %Y "$conf")" ] && [ "$(version)" = "$next_version" ]
}}
started=$(date +%s) next_version=$(($(version) + 1))
pvecm delnode "$1"
deadline=$(($(date +%s) + {_WAIT_S}))
while corosync-quorumtool -s | grep -q '^Quorate: *Yes'; do
  [ "$(date +%s)" -lt "$deadline" ] || {{ echo "pve-cluster-bot: after {_WAIT_S} s corosync has not taken the new list" >&2; exit 1; }}
  sleep 1
done
sleep 1
pvecm expected "$2"
deadline=$(($(date +%s) + {_WAIT_S}))
while own_lock; do
  if rmdir "$lock" 2>/dev/null; then
    echo "pve-cluster-bot: released the lock left by pvecm delnode"
    break
  fi
  if [ "$(date +%s)" -ge "$deadline" ]; then
    echo "pve-cluster-bot: could not release $lock in {_WAIT_S} s; it blocks changes for up to {HELD_S} s" >&2
    break
  fi
  sleep 1
done
"""


def argv(node: NodeName, n: int, *, suspend_qdevice: bool = False) -> tuple[str, ...]:
    if suspend_qdevice:
        script = _SCRIPT.replace("pvecm expected", f"{SUSPEND_LINES}pvecm expected")
        return ("sh", "-c", script, QDEVICE_NAME, node, str(n))
    return ("sh", "-c", _SCRIPT, NAME, node, str(n))


def recovery_command(removal: Removal) -> str:
    """Return the shell line that restores quorum after the reload."""
    suspend = SUSPEND_LINES.splitlines() if standing.suspends_qdevice(removal) else []
    return "; ".join([*suspend, f"pvecm expected {standing.lowered(removal)}"])


def consequences(removal: Removal) -> list[Finding]:
    """What its approvers must know of it."""
    n = standing.lowered(removal)
    if n is None:
        return []
    by_hand = BY_HAND.fill(executor=removal.executor, command=recovery_command(removal))
    armed = sorted(ha_standing.armed(removal.facts.ha, removal.facts.lrm, removal.facts.clocks) & removal.ring.keys())
    reset = [Finding(Level.WARNING, RESET.fill(nodes=", ".join(armed), seconds=Ha.WATCHDOG_S))] if armed else []
    device = [Finding(Level.WARNING, SUSPENDS_QDEVICE)] if standing.suspends_qdevice(removal) else []
    return [Finding(Level.WARNING, WITHOUT_QUORUM.fill(node=removal.node, n=n), by_hand), *device, *reset]


WITHOUT_QUORUM = Text(
    code="remove.quorum-interrupted",
    en="Most nodes are gone: without {node} in the list the quorum is lost for some seconds, until the same step has set the "
    "expected votes to {n}",
    fr="La plupart des nœuds manquent : sans {node} dans la liste, le quorum est perdu quelques secondes, jusqu'à ce que la même "
    "étape ait réglé les voix attendues à {n}",
)
BY_HAND = Text(
    en="If it stops in between, at once on {executor}: {command}",
    fr="Si elle s'arrête entre les deux, aussitôt sur {executor} : {command}",
)
RESET = Text(
    code="remove.watchdog-armed",
    en="HA is armed on {nodes}: should the quorum stay away for {seconds} s, they reset themselves",
    fr="La HA est armée sur {nodes} : si le quorum reste perdu {seconds} s, ils se réinitialisent",
)
SUSPENDS_QDEVICE = Text(
    code="remove.suspends-qdevice",
    en="The step suspends the QDevice's votes again after the reload. A missing node that still runs and reaches the QDevice "
    "can form a second quorate partition",
    fr="L'étape suspend de nouveau les voix du QDevice après le rechargement. Un nœud absent qui tourne encore et joint le QDevice "
    "peut former une seconde partition avec quorum",
)
