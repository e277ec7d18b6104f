"""Messages shared by the `certs` subcommands, mostly fixes for refusals."""

from __future__ import annotations

from bot.core.i18n import Text, pluralize


def node_count(n: int) -> Text:
    return pluralize(n, en=("node", "nodes"), fr=("nœud", "nœuds"))


CHECK_CONFIG = Text(en="Check the nodes in config.toml", fr="Vérifiez les nœuds dans config.toml")
CONFIGURE = Text(
    en="Add it to the nodes in config.toml, or name the nodes one by one with --node",
    fr="Ajoutez-le aux nœuds dans config.toml, ou nommez les nœuds un à un avec --node",
)
FIX_CONNECTION = Text(en="Repair the bot's way to it first", fr="Réparez d'abord l'accès du bot")
ONE_BY_ONE = Text(
    en="Repair the bot's way to it, or name the other nodes one by one with --node",
    fr="Réparez l'accès du bot, ou nommez les autres nœuds un à un avec --node",
)
MANUAL_FIX = Text(
    en="By hand, on {node}: pvecm updatecerts --force; systemctl reload-or-restart pveproxy",
    fr="À la main, sur {node} : pvecm updatecerts --force ; systemctl reload-or-restart pveproxy",
)
START_COROSYNC = Text(en="Look why: /pve-cluster corosync log", fr="Voyez pourquoi : /pve-cluster corosync log")
STATUS = Text(en="Look at /pve-cluster status first", fr="Regardez d'abord /pve-cluster status")
WAIT = Text(
    en="That is normal for some seconds after a start: ask again. If it stays, on {node}: journalctl -u pve-cluster; df "
    "/var/lib/pve-cluster",
    fr="C'est normal quelques secondes après un démarrage : redemandez. Si cela dure, sur {node} : journalctl -u pve-cluster ; df "
    "/var/lib/pve-cluster",
)
RETRY = Text(en="Ask again as soon as it answers", fr="Redemandez dès qu'il répond")
RESTART = Text(
    code="cert.restart-pveproxy",
    en="On {node}: systemctl restart pveproxy; if it does not come up: journalctl -u pveproxy -n 50",
    fr="Sur {node} : systemctl restart pveproxy ; s'il ne démarre pas : journalctl -u pveproxy -n 50",
)
CHECK_LATER = Text(
    code="cert.check-later",
    en="As soon as it answers: /pve-cluster certs. Nothing is done twice",
    fr="Dès qu'il répond : /pve-cluster certs. Rien n'est fait deux fois",
)
NONE = Text(en="none", fr="aucun")
FACT_CA = Text(en="whether its CA is whole", fr="si sa CA est entière")
FACT_CERTIFICATES = Text(en="which certificates it has", fr="quels certificats il a")
FACT_FILES = Text(en="when its files were written", fr="quand ses fichiers ont été écrits")
FACT_RING = Text(en="whether corosync runs", fr="si corosync tourne")
FACT_WRITES = Text(en="whether /etc/pve takes writes", fr="si /etc/pve accepte des écritures")
