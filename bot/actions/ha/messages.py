"""Messages shared by the `ha` subcommands."""

from bot.core.i18n import Text, verbatim


def slash_command(line: str) -> Text:
    return verbatim(f"/pve-cluster {line}")


STATUS = slash_command("ha status")
UPGRADE = Text(
    "On each of these nodes: apt update && apt full-upgrade. Until then, use maintenance enter NODE, one node at a time"
)
FACT_RULES = Text("the HA rules")
FACT_FILE = Text("the guest config")
STATE_UNKNOWN = Text("Cannot read the HA status from any node")
