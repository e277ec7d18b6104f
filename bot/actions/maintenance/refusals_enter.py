"""What forbids `maintenance enter`."""

from bot.actions.maintenance.refusals import (
    ASLEEP,
    DISARMED,
    NO_QUORUM,
    NO_SUCH_NODE,
    NO_TELLER,
    NO_VIEW,
    NOT_KNOWN,
    TOO_OLD,
)
from bot.text import Text

__all__ = [
    "ALREADY",
    "ASLEEP",
    "DISARMED",
    "FENCED",
    "NOBODY_ELSE",
    "NOT_KNOWN",
    "NO_QUORUM",
    "NO_SUCH_NODE",
    "NO_TELLER",
    "NO_VIEW",
    "OFFLINE",
    "TOO_OLD",
]
OFFLINE = Text(
    code="maintenance.node-offline",
    en="{node} is not in the ring: nothing can be moved away from it, and HA recovers its services by itself",
    fr="{node} n'est pas dans l'anneau : rien ne peut en être déplacé, et la HA récupère ses services d'elle-même",
)
FENCED = Text(
    code="maintenance.node-unavailable",
    en="HA takes {node} for “{state}”, not for online: it would not go into maintenance",
    fr="La HA tient {node} pour « {state} », pas en ligne : il n'entrerait pas en maintenance",
)
ALREADY = Text(
    code="maintenance.already-enabled",
    en="{node} is in maintenance already, or about to be",
    fr="{node} est déjà en maintenance, ou en train d'y entrer",
)
NOBODY_ELSE = Text(
    code="maintenance.no-target",
    en="No other node could take its services: {others}",
    fr="Aucun autre nœud ne pourrait prendre ses services : {others}",
)
