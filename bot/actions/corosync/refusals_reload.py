"""What forbids `corosync reload`, beside what forbids any change of corosync.conf."""

from bot.actions.corosync.service.refusals import APART
from bot.cluster.rewrite_refusals import (
    CHANGING,
    COPIES_DIFFER,
    MIXED_COROSYNC,
    NO_CLUSTER,
    NO_QUORUM,
    NOT_ALL_THERE,
    NOT_CONFIGURED,
    SILENT,
)
from bot.text import Text

__all__ = [
    "APART",
    "BROKEN",
    "CHANGING",
    "COPIES_DIFFER",
    "FLAWED",
    "MIXED_COROSYNC",
    "NOT_ALL_THERE",
    "NOT_CONFIGURED",
    "NOT_KNOWN",
    "NO_CLUSTER",
    "NO_QUORUM",
    "OLDER",
    "SILENT",
]
FLAWED = Text(
    code="corosync.reload-conf-invalid",
    en="The file is broken, and every node would load it: {rule}, {what}",
    fr="Le fichier est cassé, et chaque nœud le chargerait : {rule}, {what}",
)
BROKEN = Text(
    code="corosync.reload-conf-rejected",
    en="corosync on {node} refuses the file that lies there: {why}",
    fr="corosync sur {node} refuse le fichier qui y est : {why}",
)
OLDER = Text(
    code="corosync.reload-conf-outdated",
    en="{node} runs version {loaded}, and its file is older: version {version}",
    fr="{node} utilise la version {loaded}, et son fichier est plus ancien : version {version}",
)
NOT_KNOWN = Text(
    code="corosync.reload-conf-untested",
    en="{node} does not say whether its file would do: {why}",
    fr="{node} ne dit pas si son fichier conviendrait : {why}",
)
