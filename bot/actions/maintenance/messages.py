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
    en="On each of them: apt update && apt full-upgrade, or move the guests by hand",
    fr="Sur chacun d'eux : apt update && apt full-upgrade, ou déplacez les machines à la main",
)
ARM = Text(
    en="When nobody wants it so any more: /pve-cluster ha arm",
    fr="Quand plus personne ne le veut ainsi : /pve-cluster ha arm",
)
FACT_MANAGERS = Text(en="how HA's part on each node is", fr="où en est la HA sur chaque nœud")
MASTER = Text(
    code="maintenance.ha-master",
    en="HA's manager decides on {node}; when that node goes off, another takes over within two minutes",
    fr="Le gestionnaire de la HA décide sur {node} ; si ce nœud s'éteint, un autre prend le relais en deux minutes",
)
LRM_STALE = Text(
    code="maintenance.lrm-stale",
    en="HA's part on {nodes} has written nothing for over a minute: it does not run there, or the clocks differ",
    fr="La HA sur {nodes} n'a rien écrit depuis plus d'une minute : elle n'y tourne pas, ou les horloges diffèrent",
)
CHECK_LRM = Text(
    en="There: systemctl status pve-ha-lrm pve-ha-crm", fr="Là-bas : systemctl status pve-ha-lrm pve-ha-crm"
)
NODE = Text(en="Node", fr="Nœud")
RING = Text(en="Ring", fr="Anneau")
HA_STATE = Text(en="HA says", fr="La HA dit")
MAINTENANCE = Text(en="Maintenance", fr="Maintenance")
SERVICES = Text(en="HA's services here", fr="Services HA ici")
RETURNING = Text(en="To come back", fr="À revenir")
YES, NO, UNKNOWN = Text(en="yes", fr="oui"), Text(en="no", fr="non"), Text(en="unknown", fr="inconnu")
ENTERING = Text(en="asked for, not yet in it", fr="demandée, pas encore effective")
LEAVING = Text(en="on its way out, or shutting down", fr="en train d'en sortir, ou de s'arrêter")
