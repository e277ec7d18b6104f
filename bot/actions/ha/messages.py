"""Messages shared by the `ha` subcommands."""

from bot.core.i18n import Text, verbatim


def slash_command(line: str) -> Text:
    return verbatim(f"/pve-cluster {line}")


STATUS = slash_command("ha status")
UPGRADE = Text(
    en="On each of these nodes: apt update && apt full-upgrade. Until then, use maintenance enter NODE, one node "
    "at a time",
    fr="Sur chacun de ces nœuds : apt update && apt full-upgrade. D'ici là, utilisez maintenance enter NODE, un "
    "nœud à la fois",
)
FACT_RULES = Text(en="the HA rules", fr="les règles HA")
FACT_FILE = Text(en="the guest config", fr="la configuration de l'invité")
STATE_UNKNOWN = Text(en="Cannot read the HA status from any node", fr="Aucun nœud ne permet de lire l'état de la HA")
