"""Messages shared by the `maintenance` subcommands: fixes, fact names and column titles."""

from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, suggest
from bot.core.names import NodeName


def enter_command(node: NodeName) -> str:
    return f"maintenance enter {node}"


def leave_command(node: NodeName) -> str:
    return f"maintenance leave {node}"


def slash_command(line: str) -> Text:
    return suggest(line)


STATUS = suggest("maintenance")
UPGRADE = Text("Migrate the guests manually, or update these nodes one at a time: {suggestion}").suggest("help update")
ARM = Text("If HA no longer needs to be disarmed: {suggestion}").suggest("ha arm")
FACT_MANAGERS = Text("the LRM status")
MASTER = Text(
    "The HA master is {node}. If it goes offline, another node takes over within two minutes",
    code="maintenance.ha-master",
)
LRM_STALE = Text(
    "pve-ha-lrm on {nodes} has not updated its status for over a minute: it is stopped, or the clocks differ",
    code="maintenance.lrm-stale",
    traits=FindingTrait.SETTLES,
)
CHECK_LRM = Text("On these nodes: {log_command}").suggest_log("systemctl status pve-ha-lrm pve-ha-crm")
NODE = Text("Node")
RING = Text("Online")
HA_STATE = Text("HA state")
MAINTENANCE = Text("Maintenance")
SERVICES = Text("HA resources")
RETURNING = Text("Due to return")
YES, NO, UNKNOWN = Text("yes"), Text("no"), Text("unknown")
ENTERING = Text("entering")
LEAVING = Text("leaving or shutting down")
