"""Messages shared by the `ha` subcommands."""

from bot.core.i18n import Text, suggest


def slash_command(line: str) -> Text:
    return suggest(line)


STATUS = slash_command("ha status")
UPGRADE = Text(
    "Update these nodes one at a time: {suggestion}. Until then, use maintenance enter NODE, one node at a time"
).suggest("help update")
NEEDS_PVE_9 = Text(
    "That version needs Proxmox VE 9, so an ordinary update of {nodes} does not bring it. To work on one node, use "
    "maintenance enter NODE. To release all watchdogs, while the cluster is quorate, stop pve-ha-lrm on each node in turn, "
    "then pve-ha-crm; start both again afterwards"
)
FACT_RULES = Text("the HA rules")
FACT_FILE = Text("the guest config")
STATE_UNKNOWN = Text("Cannot read the HA status from any node")
