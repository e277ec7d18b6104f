"""What forbids `corosync start`."""

from bot.actions.corosync.service.refusals import (
    APART,
    BROKEN,
    CHANGING,
    FLAWED,
    MASKED,
    NO_SUCH_NODE,
    NOT_CONFIGURED,
    NOT_KNOWN,
    OTHER_HOST,
    OTHER_LOADED,
    OTHER_SOCKET,
    SILENT,
)
from bot.text import Text

__all__ = [
    "APART",
    "BROKEN",
    "CHANGING",
    "FLAWED",
    "MASKED",
    "NOT_CONFIGURED",
    "NOT_KNOWN",
    "NO_CONF",
    "NO_SUCH_NODE",
    "OTHER_CLUSTER",
    "OTHER_FILE",
    "OTHER_HOST",
    "OTHER_LOADED",
    "OTHER_SOCKET",
    "RUNS",
    "SILENT",
]
RUNS = Text(
    code="corosync.start-already-running", en="corosync runs on {node} already", fr="corosync tourne déjà sur {node}"
)
NO_CONF = Text(
    code="corosync.start-conf-missing",
    en="{node} has no /etc/corosync/corosync.conf: it is in no cluster, and corosync does not start without one",
    fr="{node} n'a pas de /etc/corosync/corosync.conf : il n'est dans aucun cluster, et corosync ne démarre pas sans",
)
OTHER_CLUSTER = Text(
    code="corosync.start-cluster-mismatch",
    en="The file of {node} is of the cluster {own}, that of the others of {rest}",
    fr="Le fichier de {node} est du cluster {own}, celui des autres de {rest}",
)
OTHER_FILE = Text(
    code="corosync.start-conf-mismatch",
    en="The file of {node} (version {own}) is not the one with which the others run (version {rest}): started so, it stops by itself at "
    "best, and hangs /etc/pve on all nodes at worst",
    fr="Le fichier de {node} (version {own}) n'est pas celui des autres (version {rest}) : démarré ainsi, il s'arrête de lui-même au "
    "mieux, et bloque /etc/pve sur tous les nœuds au pire",
)
