"""What forbids `corosync stop`."""

from bot.actions.corosync.service.refusals import (
    CHANGING,
    NO_SUCH_NODE,
    NOT_CONFIGURED,
    NOT_KNOWN,
    OTHER_HOST,
    SILENT,
)
from bot.text import Text

__all__ = [
    "ALREADY_STOPPED",
    "CHANGING",
    "LOSES_QUORUM",
    "NOT_CONFIGURED",
    "NOT_KNOWN",
    "NO_SUCH_NODE",
    "OTHER_HOST",
    "SERVICES",
    "SILENT",
    "WATCHDOG",
]
ALREADY_STOPPED = Text(
    code="corosync.stop-already-stopped",
    en="corosync does not run on {node} already",
    fr="corosync ne tourne déjà pas sur {node}",
)
LOSES_QUORUM = Text(
    code="corosync.stop-loses-quorum",
    en="Without {node} the others lose the quorum: {left} {left:vote|votes} would be left, and {needed} are needed",
    fr="Sans {node} les autres perdent le quorum : il resterait {left} voix, et il en faut {needed}",
)
SERVICES = Text(
    code="corosync.stop-ha-services",
    en="HA has services on {node} ({services}): without corosync it is reset by its watchdog after {seconds} s, with all its guests",
    fr="La HA a des services sur {node} ({services}) : sans corosync son watchdog le réinitialise après {seconds} s, avec toutes ses machines",
)
WATCHDOG = Text(
    code="corosync.stop-watchdog-active",
    en="HA still holds the watchdog of {node}, though it runs nothing there: without corosync that resets the node after {seconds} s, with "
    "all its guests",
    fr="La HA tient encore le watchdog de {node}, bien qu'elle n'y fasse rien tourner : sans corosync il réinitialise le nœud après "
    "{seconds} s, avec toutes ses machines",
)
