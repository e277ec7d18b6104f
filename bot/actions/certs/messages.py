"""Messages shared by the `certs` subcommands, mostly fixes for refusals."""

from __future__ import annotations

from bot.core.i18n import Text


def node_count(n: int) -> Text:
    return NODE_COUNT.format(n=n)


CHECK_CONFIG = Text(en="Check the nodes in config.toml", fr="Vérifiez les nœuds dans config.toml")
CONFIGURE = Text(
    en="Add the node to config.toml, or select one node at a time with --node",
    fr="Ajoutez le nœud à config.toml, ou traitez un nœud à la fois avec --node",
)
FIX_CONNECTION = Text(
    en="Restore the bot's connection to the node first", fr="Rétablissez d'abord la connexion du bot au nœud"
)
ONE_BY_ONE = Text(
    en="Restore the bot's connection to the node, or select the others one at a time with --node",
    fr="Rétablissez la connexion du bot au nœud, ou traitez les autres un par un avec --node",
)
MANUAL_FIX = Text(
    en="On {node}: pvecm updatecerts --force; systemctl reload-or-restart pveproxy",
    fr="Sur {node} : pvecm updatecerts --force; systemctl reload-or-restart pveproxy",
)
START_COROSYNC = Text(en="Check /pve-cluster corosync log", fr="Consultez /pve-cluster corosync log")
STATUS = Text(en="Check /pve-cluster status first", fr="Consultez d'abord /pve-cluster status")
WAIT = Text(
    en="This is normal just after startup; try again. If it persists, on {node}: journalctl -u pve-cluster; df "
    "/var/lib/pve-cluster",
    fr="C'est normal juste après le démarrage ; réessayez. Si cela persiste, sur {node} : journalctl -u "
    "pve-cluster; df /var/lib/pve-cluster",
)
RETRY = Text(en="Try again when the node responds", fr="Réessayez quand le nœud répondra")
RESTART = Text(
    code="cert.restart-pveproxy",
    en="On {node}: systemctl restart pveproxy. If that fails: journalctl -u pveproxy -n 50",
    fr="Sur {node} : systemctl restart pveproxy. En cas d'échec : journalctl -u pveproxy -n 50",
)
CHECK_LATER = Text(
    code="cert.check-later",
    en="The step is not retried. When the node responds, check /pve-cluster certs",
    fr="L'étape ne sera pas relancée. Quand le nœud répondra, consultez /pve-cluster certs",
)
NONE = Text(en="none", fr="aucun")
FACT_CA = Text(en="the CA files", fr="les fichiers de la CA")
FACT_CERTIFICATES = Text(en="the certificates", fr="les certificats")
FACT_FILES = Text(en="the file timestamps", fr="les dates des fichiers")
FACT_RING = Text(en="the corosync status", fr="l'état de corosync")
FACT_WRITES = Text(en="the state of /etc/pve", fr="l'état de /etc/pve")
NODE_COUNT = Text(en="{n} {n:node|nodes}", fr="{n} {n:nœud|nœuds}")
