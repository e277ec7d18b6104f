"""What forbids `corosync set` and `replace`, beside what forbids any change of corosync.conf."""

from bot.cluster.conf_edit import NO_SECTION, NO_VERSION
from bot.cluster.rewrite_refusals import (
    CHANGING,
    COPIES_DIFFER,
    FLAWED,
    HAS_KEY,
    MIXED_COROSYNC,
    NO_CLUSTER,
    NO_QUORUM,
    NOT_ALL_THERE,
    NOT_CONFIGURED,
    NOT_TRIED,
    NOTHING_CHANGES,
    OTHER_LOADED,
    REJECTED,
    SILENT,
)
from bot.text import Text

__all__ = [
    "CHANGING",
    "COPIES_DIFFER",
    "FLAWED",
    "FOR_GOOD",
    "HAS_KEY",
    "MIXED_COROSYNC",
    "NEEDS_RESTART",
    "NOTHING_CHANGES",
    "NOT_ALL_THERE",
    "NOT_CONFIGURED",
    "NOT_HERE",
    "NOT_TRIED",
    "NO_CLUSTER",
    "NO_QUORUM",
    "NO_SECTION",
    "NO_VERSION",
    "OTHER_LOADED",
    "REJECTED",
    "SILENT",
    "STALE",
]
FOR_GOOD = Text(
    code="conf.immutable-key",
    en="{key} holds from the start of corosync on: nodes with the old and with the new value do not talk to each other",
    fr="{key} vaut dès le démarrage de corosync : des nœuds avec l'ancienne et la nouvelle valeur ne se parlent pas",
)
NOT_HERE = Text(
    code="conf.managed-key",
    en="{key} is not set by hand: it says who is in the cluster, and whose vote counts",
    fr="{key} ne se règle pas à la main : il dit qui est dans le cluster, et quelles voix comptent",
)
NEEDS_RESTART = Text(
    code="conf.restart-required",
    en="{key} holds only from the next start of corosync on: written now, it changes nothing yet",
    fr="{key} ne vaut qu'au prochain démarrage de corosync : écrit maintenant, il ne change encore rien",
)
STALE = Text(
    code="conf.edit-stale",
    en="Somebody changed the file after this form was opened, and that would be lost: /pve-cluster corosync edit opens it anew",
    fr="Quelqu'un a changé le fichier après l'ouverture du formulaire, et ce serait perdu : /pve-cluster corosync edit le rouvre",
)
