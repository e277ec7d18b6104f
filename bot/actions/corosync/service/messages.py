"""Messages shared by `corosync start`, `stop` and `restart`: fixes, fact names and column titles."""

from bot.core.i18n import Text, verbatim
from bot.core.names import NodeName


def log_command(node: NodeName) -> Text:
    return verbatim(f"/pve-cluster corosync log {node}")


def start_command(node: NodeName) -> Text:
    return verbatim(f"/pve-cluster corosync start --node {node}")


def restart_command(node: NodeName) -> Text:
    return verbatim(f"/pve-cluster corosync restart --node {node}")


STATUS, LINKS = verbatim("/pve-cluster status"), verbatim("/pve-cluster links status")
FIX_CONNECTION = Text(
    en="Restore the bot's connection to the node first",
    fr="Rétablissez d'abord la connexion du bot au nœud",
)
CHECK_CONFIG = Text(en="Check the nodes in config.toml", fr="Vérifiez les nœuds dans config.toml")
CONFIGURE = Text(
    en="Add {node} to the nodes of this cluster in config.toml",
    fr="Ajoutez {node} aux nœuds de ce cluster dans config.toml",
)
UNMASK = Text(
    en="If the mask is no longer needed, run on {node}: systemctl unmask --runtime corosync; systemctl unmask corosync",
    fr="Si le masquage n'est plus utile, exécutez sur {node} : systemctl unmask --runtime corosync; systemctl "
    "unmask corosync",
)
RELOAD = verbatim("/pve-cluster corosync reload")
RESTORE_SETTING = Text(
    en="Manually restore the running value in corosync.conf and raise config_version. Or, if a brief loss of "
    "quorum is acceptable, run on all nodes at once: systemctl restart corosync",
    fr="Rétablissez manuellement la valeur active dans corosync.conf et augmentez config_version. Ou, si une "
    "brève perte de quorum est acceptable, exécutez sur tous les nœuds à la fois : systemctl restart corosync",
)
LINT = Text(en="For details: /pve-cluster corosync lint", fr="Pour les détails : /pve-cluster corosync lint")
RETRY = Text(en="Try again when the node responds", fr="Réessayez lorsque le nœud répondra")
TO_START = Text(
    en="To start it: /pve-cluster corosync start --node {node}",
    fr="Pour le démarrer : /pve-cluster corosync start --node {node}",
)
FACT_UNIT = Text(en="the corosync service", fr="le service corosync")
FACT_FILE = Text(en="whether corosync would start", fr="si corosync démarrerait")
FACT_FILES = Text(
    en="corosync.conf and its lock",
    fr="corosync.conf et son verrou",
)
FACT_LOADED = Text(en="the running config", fr="la configuration active")
FACT_RING = Text(en="the membership", fr="la liste des membres")
FACT_WRITES = Text(en="whether /etc/pve is writable", fr="si /etc/pve est accessible en écriture")
FACT_WATCHDOG = Text(en="the HA watchdog", fr="le watchdog HA")
FACT_SERVICES = Text(en="the HA resources", fr="les ressources HA")
NODE = Text(en="Node", fr="Nœud")
UNIT_COLUMN = Text(en="corosync", fr="corosync")
QUORATE = Text(en="Quorum", fr="Quorum")
MEMBERS = Text(en="Members", fr="Membres")
PMXCFS_COLUMN = Text(en="/etc/pve", fr="/etc/pve")
WRITABLE, READ_ONLY = Text(en="writable", fr="inscriptible"), Text(en="read-only", fr="lecture seule")
YES, NO = Text(en="yes", fr="oui"), Text(en="no", fr="non")
STATE_UNKNOWN = Text(en="The current cluster state is unknown", fr="L'état actuel du cluster est inconnu")
LOST_QUORUM = Text(
    code="corosync.service-quorum-lost",
    en="Quorum is lost: {present} {present:vote|votes} present, {needed} needed",
    fr="Le quorum est perdu : {present} voix, quorum à {needed}",
)
