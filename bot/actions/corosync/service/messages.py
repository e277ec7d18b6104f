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
    en="Repair the bot's way to it first: all of this runs there",
    fr="Réparez d'abord l'accès du bot : tout se passe là",
)
CHECK_CONFIG = Text(en="Check the nodes in config.toml", fr="Vérifiez les nœuds dans config.toml")
CONFIGURE = Text(
    en="Add {node} to the nodes of this cluster in config.toml",
    fr="Ajoutez {node} aux nœuds de ce cluster dans config.toml",
)
UNMASK = Text(
    en="If nobody wants it so any more, on {node}: systemctl unmask --runtime corosync; systemctl unmask corosync",
    fr="Si plus personne ne le veut ainsi, sur {node} : systemctl unmask --runtime corosync ; systemctl unmask corosync",
)
RELOAD = verbatim("/pve-cluster corosync reload")
RESTORE_SETTING = Text(
    en="Put what is in force back into the file, by hand and with a greater config_version; or, where all may lose the quorum for "
    "a moment, on all nodes at once: systemctl restart corosync",
    fr="Remettez dans le fichier ce qui est en vigueur, à la main et avec un config_version plus grand ; ou, si tous peuvent perdre "
    "le quorum un instant, sur tous les nœuds à la fois : systemctl restart corosync",
)
LINT = Text(en="What is wrong with it: /pve-cluster corosync lint", fr="Ce qui ne va pas : /pve-cluster corosync lint")
RETRY = Text(en="Ask again once it answers", fr="Redemandez quand il répondra")
TO_START = Text(
    en="To start it: /pve-cluster corosync start --node {node}",
    fr="Pour le démarrer : /pve-cluster corosync start --node {node}",
)
FACT_UNIT = Text(en="whether corosync runs there", fr="si corosync y tourne")
FACT_FILE = Text(en="whether corosync would start there", fr="si corosync y démarrerait")
FACT_FILES = Text(
    en="which corosync.conf it has, and whether somebody is changing it",
    fr="quel corosync.conf il a, et si quelqu'un le modifie",
)
FACT_LOADED = Text(en="with what it runs", fr="avec quoi il tourne")
FACT_RING = Text(en="which ring it is in", fr="dans quel anneau il est")
FACT_WRITES = Text(en="whether its /etc/pve takes writes", fr="si son /etc/pve accepte les écritures")
FACT_WATCHDOG = Text(en="whether HA holds its watchdog", fr="si la HA tient son watchdog")
FACT_SERVICES = Text(en="which services HA has there", fr="quels services la HA y a")
NODE = Text(en="Node", fr="Nœud")
UNIT_COLUMN = Text(en="corosync", fr="corosync")
QUORATE = Text(en="Quorum", fr="Quorum")
MEMBERS = Text(en="Members", fr="Membres")
PMXCFS_COLUMN = Text(en="/etc/pve", fr="/etc/pve")
WRITABLE, READ_ONLY = Text(en="writable", fr="inscriptible"), Text(en="read-only", fr="lecture seule")
YES, NO = Text(en="yes", fr="oui"), Text(en="no", fr="non")
STATE_UNKNOWN = Text(
    en="No node can say how the cluster is now", fr="Aucun nœud ne peut dire comment va le cluster maintenant"
)
LOST_QUORUM = Text(
    code="corosync.service-quorum-lost",
    en="The quorum is lost: {present} of {needed} votes needed {present:is|are} present",
    fr="Le quorum est perdu : {present} voix {present:présente|présentes} sur {needed} nécessaires",
)
