"""Messages shared by `corosync start`, `stop` and `restart`: fixes, fact names and column titles."""

from bot.core.i18n import Text, suggest
from bot.core.names import NodeName


def log_command(node: NodeName) -> Text:
    return suggest(f"corosync log {node}")


def start_command(node: NodeName) -> Text:
    return suggest(f"corosync start --node {node}")


def restart_command(node: NodeName) -> Text:
    return suggest(f"corosync restart --node {node}")


STATUS, LINKS = suggest("status"), suggest("links status")
FIX_CONNECTION = Text("Restore the bot's connection to the node first")
CHECK_CONFIG = Text("Check the nodes in config.toml")
UNMASK = Text(
    "If the mask is no longer needed, run on {node}: systemctl unmask --runtime corosync; systemctl unmask corosync"
)
RELOAD = suggest("corosync reload")
RESTORE_SETTING = Text(
    "Manually restore the running value in corosync.conf and raise config_version. Or, if a loss of quorum is "
    "acceptable, disarm HA, then run on all nodes at once: systemctl restart corosync"
)
LINT = Text("For details: {suggestion}").suggest("corosync lint")
RETRY = Text("Try again when the node responds")
TO_START = Text("To start it: {suggestion}").suggest("corosync start --node {node}")
FACT_UNIT = Text("the corosync service")
FACT_FILE = Text("whether corosync would start")
FACT_FILES = Text("corosync.conf and its lock")
FACT_LOADED = Text("the running config")
FACT_RING = Text("the membership")
FACT_WRITES = Text("whether /etc/pve is writable")
FACT_WATCHDOG = Text("the HA watchdog")
FACT_SERVICES = Text("the HA resources")
NODE = Text("Node")
UNIT_COLUMN = Text("corosync")
QUORATE = Text("Quorum")
MEMBERS = Text("Members")
PMXCFS_COLUMN = Text("/etc/pve")
WRITABLE, READ_ONLY = Text("writable"), Text("read-only")
YES, NO = Text("yes"), Text("no")
STATE_UNKNOWN = Text("The current cluster state is unknown")
LOST_QUORUM = Text(
    "Quorum is lost: {present} {present:vote|votes} present, {needed} needed", code="corosync.service-quorum-lost"
)
NO_VIEW = Text("corosync is not running on any reachable node", code="corosync.restart-no-membership")
NO_QUORUM = Text(
    "The cluster has no quorum: {present} {present:vote|votes} present, {needed} needed",
    code="corosync.restart-no-quorum",
)
PMXCFS_READ_ONLY = Text(
    "/etc/pve is read-only on {node}, although corosync is quorate", code="corosync.restart-pmxcfs-read-only"
)
