"""The refusal messages of `evacuate` and the drain, including those of the placement model."""

from bot.core.delegate_findings import READ_FAILED, for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text

NO_SUCH_NODE = Text(
    "Cluster {cluster} has no node “{node}”. Nodes: {known}",
    code="evacuate.unknown-node",
    traits=FindingTrait.UNKNOWN_NODE | FindingTrait.SHOWN_TO_DELEGATES,
)
NODE_OFFLINE = Text(
    "{node} is offline or does not respond. Its guests can only be recovered, not migrated",
    code="evacuate.node-offline",
    traits=FindingTrait.NODE_ABSENT | FindingTrait.SHOWN_TO_DELEGATES,
)
NO_QUORUM = Text(
    "Guests cannot migrate without quorum ({votes} of {needed} required votes)",
    code="evacuate.no-quorum",
    traits=FindingTrait.NO_QUORUM | FindingTrait.SHOWN_TO_DELEGATES,
)
READ_ONLY = Text(
    "/etc/pve is still read-only on {node}, although corosync is quorate",
    code="evacuate.pmxcfs-read-only",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
NOT_KNOWN = for_delegates(
    Text("Cannot read {what} on {node}: {why}", code="evacuate.read-failed", traits=FindingTrait.READ_FAILED),
    READ_FAILED,
)
NO_SUCH_TARGET = Text(
    "Target {target} must be another node of {cluster}",
    code="evacuate.unknown-target",
    traits=FindingTrait.UNKNOWN_NODE | FindingTrait.SHOWN_TO_DELEGATES,
)
TARGET_NOT_ONLINE = Text(
    "Target {target} is offline",
    code="evacuate.target-offline",
    traits=FindingTrait.NODE_ABSENT | FindingTrait.SHOWN_TO_DELEGATES,
)
TARGET_IN_MAINTENANCE = Text(
    "Target {target} is in maintenance", code="evacuate.target-in-maintenance", traits=FindingTrait.SHOWN_TO_DELEGATES
)
NO_TARGETS = Text(
    "No other node can take the guests of {node}", code="evacuate.no-targets", traits=FindingTrait.SHOWN_TO_DELEGATES
)
NO_SUCH_GUEST = Text("--keep lists guests that are not on {node}: {guests}", code="evacuate.unknown-guest")
NO_GUESTS = Text("{node} has no guests to migrate", code="evacuate.no-guests")

# Refusals about guests: {guests} lists each guest with its details.
HA_DISARMED = Text(
    "HA is disarmed and cannot migrate {guests}", code="evacuate.ha-disarmed", traits=FindingTrait.SHOWN_TO_DELEGATES
)
HA_ERROR = Text(
    "HA cannot migrate these guests in their current state: {guests}",
    code="evacuate.ha-service-state",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
HA_MOVES = Text(
    "HA is already migrating {guests}",
    code="evacuate.ha-migrating",
    traits=FindingTrait.OTHER_WORK | FindingTrait.SHOWN_TO_DELEGATES,
)
HA_PINNED = for_delegates(
    Text(
        "HA rules allow no other available node, so these guests stay on {node} during maintenance: {guests}",
        code="evacuate.ha-pinned",
    ),
    Text("HA rules allow no other available node"),
)
KEPT_TOGETHER = Text(
    "HA affinity rules would migrate guests listed in --keep along with {guests}", code="evacuate.ha-affinity"
)
HA_FAILS_BACK = Text(
    "HA rules prefer {node}, so these guests would fail back: {guests}",
    code="evacuate.ha-failback",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
NO_ELIGIBLE_TARGET = for_delegates(
    Text("No eligible target for {guests}", code="evacuate.no-eligible-target", traits=FindingTrait.SHOWN_TO_DELEGATES),
    Text("No eligible target has room for the guest's disks"),
)
NOT_TO_TARGETS = Text("Cannot migrate to {targets}: {guests}").with_code(NO_ELIGIBLE_TARGET.code)
