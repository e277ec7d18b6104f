"""What forbids `corosync restart`."""

from bot.actions.corosync.service.refusals import (
    APART,
    BROKEN,
    CHANGING,
    COPIES_DIFFER,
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
    "COPIES_DIFFER",
    "FLAWED",
    "MASKED",
    "NOT_ALL_THERE",
    "NOT_CONFIGURED",
    "NOT_KNOWN",
    "NOT_RUNNING",
    "NO_QUORUM",
    "NO_SUCH_NODE",
    "NO_VIEW",
    "OTHER_HOST",
    "OTHER_LOADED",
    "OTHER_SOCKET",
    "READ_ONLY",
    "SILENT",
    "TOO_FEW",
]
NO_VIEW = Text(
    code="corosync.restart-no-membership",
    en="On no node that answers does corosync run: there is no ring to look at",
    fr="Corosync ne tourne sur aucun nœud qui répond : il n'y a pas d'anneau à regarder",
)
NOT_RUNNING = Text(
    code="corosync.restart-not-running", en="corosync does not run on {node}", fr="corosync ne tourne pas sur {node}"
)
NOT_ALL_THERE = Text(
    code="corosync.restart-node-offline",
    en="{nodes} is not in the ring: until it is back, no other node may leave it",
    fr="{nodes} n'est pas dans l'anneau : avant son retour, aucun autre nœud ne doit le quitter",
)
NO_QUORUM = Text(
    code="corosync.restart-no-quorum",
    en="There is no quorum: {present} of {needed} votes needed {present:is|are} present",
    fr="Il n'y a pas de quorum : {present} voix {present:présente|présentes} sur {needed} nécessaires",
)
TOO_FEW = Text(
    code="corosync.restart-loses-quorum",
    en="While corosync restarts on {node} the others have {left} {left:vote|votes}, and {needed} are needed: all would lose the quorum",
    fr="Pendant le redémarrage de corosync sur {node}, les autres ont {left} voix, et il en faut {needed} : tous perdraient le quorum",
)
READ_ONLY = Text(
    code="corosync.restart-pmxcfs-read-only",
    en="/etc/pve is read-only on {node}, although corosync is quorate",
    fr="/etc/pve est en lecture seule sur {node}, alors que corosync a le quorum",
)
