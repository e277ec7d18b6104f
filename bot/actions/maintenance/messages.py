"""Messages shared by the `maintenance` subcommands: fixes, fact names and column titles."""

from bot.core.i18n import Text, verbatim
from bot.core.names import NodeName


def enter_command(node: NodeName) -> str:
    return f"maintenance enter {node}"


def leave_command(node: NodeName) -> str:
    return f"maintenance leave {node}"


def slash_command(line: str) -> Text:
    return verbatim(f"/pve-cluster {line}")


STATUS = verbatim("/pve-cluster maintenance")
UPGRADE = Text(
    en="Run apt update && apt full-upgrade on these nodes, or migrate the guests manually",
    fr="Lancez apt update && apt full-upgrade sur ces nœuds, ou migrez les invités manuellement",
)
ARM = Text(
    en="If HA no longer needs to be disarmed: /pve-cluster ha arm",
    fr="Si la HA n'a plus à rester désarmée : /pve-cluster ha arm",
)
FACT_MANAGERS = Text(en="the LRM status", fr="l'état des LRM")
MASTER = Text(
    code="maintenance.ha-master",
    en="The HA master is {node}. If it goes offline, another node takes over within two minutes",
    fr="Le maître HA est {node}. S'il s'arrête, un autre nœud prend le relais sous deux minutes",
)
LRM_STALE = Text(
    code="maintenance.lrm-stale",
    en="pve-ha-lrm on {nodes} has not updated its status for over a minute: it is stopped, or the clocks differ",
    fr="pve-ha-lrm sur {nodes} n'a pas actualisé son état depuis plus d'une minute : il est arrêté ou les "
    "horloges divergent",
)
CHECK_LRM = Text(
    en="On these nodes: systemctl status pve-ha-lrm pve-ha-crm",
    fr="Sur ces nœuds : systemctl status pve-ha-lrm pve-ha-crm",
)
NODE = Text(en="Node", fr="Nœud")
RING = Text(en="Online", fr="En ligne")
HA_STATE = Text(en="HA state", fr="État HA")
MAINTENANCE = Text(en="Maintenance", fr="Maintenance")
SERVICES = Text(en="HA resources", fr="Ressources HA")
RETURNING = Text(en="Due to return", fr="Retour prévu")
YES, NO, UNKNOWN = Text(en="yes", fr="oui"), Text(en="no", fr="non"), Text(en="unknown", fr="inconnu")
ENTERING = Text(en="entering", fr="activation en cours")
LEAVING = Text(en="leaving or shutting down", fr="sortie ou arrêt en cours")
