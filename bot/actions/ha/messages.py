"""Messages shared by the `ha` subcommands."""

from bot.core.i18n import Text, verbatim


def slash_command(line: str) -> Text:
    return verbatim(f"/pve-cluster {line}")


STATUS = slash_command("ha status")
UPGRADE = Text(
    en="On each of them: apt update && apt full-upgrade. Until then: maintenance enter NODE, one node at a time",
    fr="Sur chacun d'eux : apt update && apt full-upgrade. D'ici là : maintenance enter NŒUD, un nœud à la fois",
)
FACT_RULES = Text(en="which rules HA has", fr="quelles règles a la HA")
FACT_FILE = Text(en="where the guest's disks are", fr="où sont les disques de la machine")
STATE_UNKNOWN = Text(en="No node says now what HA does", fr="Aucun nœud ne dit maintenant ce que fait la HA")
