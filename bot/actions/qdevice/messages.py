"""Suggested fixes and fact descriptions shared by the `qdevice` subcommands."""

from __future__ import annotations

from bot.core.i18n import Text

START_COROSYNC = Text(
    en="Start corosync on a node first. See /pve-cluster status",
    fr="Démarrez d'abord corosync sur un nœud. Voir /pve-cluster status",
)
CONFIGURE = Text(
    en="Add {node} to the nodes of this cluster in config.toml",
    fr="Ajoutez {node} aux nœuds de ce cluster dans config.toml",
)
CHECK_CONFIG = Text(en="Check the nodes in config.toml", fr="Vérifiez les nœuds dans config.toml")
BRING_ONLINE = Text(
    en="Bring {node} back first. If it is gone for good, `remove {node}` works with a QDevice, given quorum and no guests on {node}",
    fr="Remettez d'abord {node} en service. S'il est perdu, `remove {node}` fonctionne avec un QDevice, s'il y a quorum et aucune machine sur {node}",
)
RESTORE = Text(
    en="Restore quorum first: /pve-cluster expected", fr="Rétablissez d'abord le quorum : /pve-cluster expected"
)
RETRY = Text(
    en="Try again in a few seconds. If this persists: /pve-cluster status",
    fr="Réessayez dans quelques secondes. Si cela persiste : /pve-cluster status",
)
WAIT = Text(en="Try again in about 10 s", fr="Réessayez dans environ 10 s")
EXPIRES = Text(
    en="Wait for `pvecm` to finish; a stale lock expires after {seconds} s",
    fr="Attendez la fin de `pvecm` ; un verrou abandonné expire après {seconds} s",
)
FINISH = Text(
    en="If no one is editing the file, remove it: rm {path}",
    fr="Si personne ne modifie ce fichier, supprimez-le : rm {path}",
)
REPAIR_SSH = Text(
    en="On {executor}: ssh root@{address}. If the host key is unknown: pvecm updatecerts, on both nodes",
    fr="Sur {executor} : ssh root@{address}. Si la clé d'hôte est inconnue : pvecm updatecerts, sur les deux nœuds",
)
NO_ADDRESS = Text(
    en="/etc/pve/.members lists no address for the node", fr="/etc/pve/.members n'indique aucune adresse pour ce nœud"
)
GIVE_ADDRESS = Text(
    en="On {node}, make the hostname resolve to the node's address in /etc/hosts, then run: systemctl restart "
    "pve-cluster",
    fr="Sur {node}, associez le nom d'hôte à l'adresse du nœud dans /etc/hosts, puis exécutez : systemctl "
    "restart pve-cluster",
)
REMOVE_FIRST = Text(
    en="To move the QDevice, remove it first: /pve-cluster qdevice remove",
    fr="Pour déplacer le QDevice, retirez-le d'abord : /pve-cluster qdevice remove",
)
UNDO_HALF = Text(
    en="Check the connection to qnetd: /pve-cluster qdevice status. To start over: /pve-cluster qdevice remove",
    fr="Vérifiez la connexion à qnetd : /pve-cluster qdevice status. Pour recommencer : /pve-cluster qdevice remove",
)
UNDO_LEFTOVERS = Text(
    en="Clean up with /pve-cluster qdevice remove, or add --force",
    fr="Nettoyez avec /pve-cluster qdevice remove, ou ajoutez --force",
)
FORCE = Text(en="To proceed anyway, add --force", fr="Pour continuer malgré tout, ajoutez --force")
DROP_MODE = Text(en="Remove {key} from the quorum section first", fr="Supprimez d'abord {key} de la section quorum")
MOVE_OUT = Text(en="Use a host outside the cluster", fr="Utilisez un hôte hors du cluster")
OTHER_NETWORK = Text(
    en="Omit --network (pvecm ignores it), or give the subnet shared by the nodes and the QDevice",
    fr="Omettez --network (pvecm l'ignore), ou indiquez le sous-réseau commun aux nœuds et au QDevice",
)
INSTALL = Text(en="On {node}: apt install corosync-qdevice", fr="Sur {node} : apt install corosync-qdevice")
OPEN_PORT = Text(
    en="On {address}: apt install corosync-qnetd; systemctl enable --now corosync-qnetd. Open TCP {port} from {node} to it",
    fr="Sur {address} : apt install corosync-qnetd ; systemctl enable --now corosync-qnetd. Ouvrez TCP {port} depuis {node}",
)
MAKE_KEY = Text(
    en="On {node}: ssh-keygen -t rsa -b 4096 -N '' -f /root/.ssh/id_rsa",
    fr="Sur {node} : ssh-keygen -t rsa -b 4096 -N '' -f /root/.ssh/id_rsa",
)
COPY_KEY = Text(
    en="Run once, interactively, on {executor}: ssh-copy-id -i /root/.ssh/id_rsa root@{address}",
    fr="Exécutez une fois, en interactif, sur {executor} : ssh-copy-id -i /root/.ssh/id_rsa root@{address}",
)
ADD_LOGIN = Text(
    en="Add [clusters.<name>.qnetd] to config.toml and the host key to known_hosts, or omit the option",
    fr="Ajoutez [clusters.<name>.qnetd] à config.toml et la clé d'hôte à known_hosts, ou omettez l'option",
)
REPAIR_LOGIN = Text(
    en="Check the bot's connection to {host}: pve-cluster-bot check",
    fr="Vérifiez la connexion du bot à {host} : pve-cluster-bot check",
)
OR_PREPARE = Text(
    en="{fix}. Or use --prepare, which needs [clusters.<name>.qnetd] in config.toml",
    fr="{fix}. Ou utilisez --prepare, qui exige [clusters.<name>.qnetd] dans config.toml",
)
REPAIR_DPKG = Text(
    en="On {host}: dpkg --configure -a; then apt-get -f install",
    fr="Sur {host} : dpkg --configure -a ; puis apt-get -f install",
)
TRY_APT = Text(
    en="For details, run on {host}: apt-get check", fr="Pour les détails, exécutez sur {host} : apt-get check"
)
ADD_REPOSITORY = Text(
    en="On {host}: apt-get update. Nodes need a Proxmox VE repository (pve-no-subscription if you have no "
    "subscription); the qnetd host uses Debian's.",
    fr="Sur {host} : apt-get update. Les nœuds ont besoin d'un dépôt Proxmox VE (pve-no-subscription sans "
    "abonnement) ; l'hôte qnetd utilise celui de Debian.",
)
UPGRADE_FIRST = Text(
    en="Upgrade {host} with your usual procedure, then try again",
    fr="Mettez {host} à jour selon votre procédure habituelle, puis réessayez",
)
WITHOUT_SERVER = Text(
    en="Keep qnetd installed: /pve-cluster qdevice remove", fr="Laissez qnetd installé : /pve-cluster qdevice remove"
)
DROP_SIGNED = Text(
    en="Omit --server to keep qnetd. If a cluster no longer exists, run on {host}: rm "
    "/etc/corosync/qnetd/nssdb/cluster-NAME.crt",
    fr="Omettez --server pour conserver qnetd. Si un cluster n'existe plus, exécutez sur {host} : rm "
    "/etc/corosync/qnetd/nssdb/cluster-NAME.crt",
)
MANUAL_FIX = Text(
    en="Omit --server, then check the dependencies on {host}: apt-get -s remove corosync-qnetd",
    fr="Omettez --server, puis vérifiez les dépendances sur {host} : apt-get -s remove corosync-qnetd",
)
RENAME = Text(
    en="Use a different qnetd host, or identify the other cluster: corosync-qnetd-tool -l -v",
    fr="Utilisez un autre hôte qnetd, ou identifiez l'autre cluster : corosync-qnetd-tool -l -v",
)
STATUS = Text(en="For details: /pve-cluster qdevice status", fr="Pour les détails : /pve-cluster qdevice status")
FACT_RING = Text(en="the membership (node IDs)", fr="la liste des membres (ID des nœuds)")
EXPECTED = Text(en="the expected votes", fr="les voix attendues")
VERSION = Text(en="the config version", fr="la version de la configuration")
CLUSTER = Text(en="the cluster name", fr="le nom du cluster")
FACT_QUORUM = Text(en="the quorum state", fr="l'état du quorum")
FACT_MEMBERS = Text(en="/etc/pve/.members", fr="/etc/pve/.members")
FACT_CONF = Text(en="corosync.conf", fr="corosync.conf")
FACT_DAEMON = Text(en="the corosync-qdevice service", fr="le service corosync-qdevice")
FACT_STORE = Text(en="the QDevice certificates", fr="les certificats du QDevice")
FACT_CHANGE = Text(en="the corosync.conf lock", fr="le verrou de corosync.conf")
FACT_ADDRESSES = Text(en="the IP addresses", fr="les adresses IP")
FACT_KEY = Text(en="root's SSH key", fr="la clé SSH de root")
FACT_REACHABILITY = Text(en="connectivity to the qnetd host", fr="la connectivité vers l'hôte qnetd")
FACT_QNETD = Text(en="the qnetd service", fr="le service qnetd")
FACT_HOST_KEYS = Text(en="the SSH host keys", fr="les clés d'hôte SSH")
FACT_LOGINS = Text(en="the temporary logins", fr="les accès temporaires")
FACT_CERTIFICATES = Text(en="the signed certificates", fr="les certificats signés")
FACT_APT = Text(en="apt's planned changes", fr="les modifications prévues par apt")
FACT_TRUST = Text(en="root's SSH access", fr="les accès SSH de root")
