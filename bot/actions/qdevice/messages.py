"""Suggested fixes and fact descriptions shared by the `qdevice` subcommands."""

from __future__ import annotations

from bot.core.i18n import Text

START_COROSYNC = Text(
    en="Start corosync on one of them: /pve-cluster status", fr="Démarrez corosync sur l'un d'eux : /pve-cluster status"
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
    en="Restore the quorum first: /pve-cluster expected", fr="Rétablissez d'abord le quorum : /pve-cluster expected"
)
RETRY = Text(
    en="During a change that lasts seconds: ask again. If it stays: /pve-cluster status",
    fr="Pendant un changement, cela dure quelques secondes : redemandez. Si cela dure : /pve-cluster status",
)
WAIT = Text(en="That takes about 10 s: ask again", fr="Cela prend une dizaine de secondes : redemandez")
EXPIRES = Text(
    en="Wait until that `pvecm` is done; what a dead one left expires after {seconds} s",
    fr="Attendez la fin de ce `pvecm` ; ce qu'un `pvecm` mort a laissé expire après {seconds} s",
)
FINISH = Text(
    en="Ask who prepares it, or remove it: rm {path}", fr="Demandez qui le prépare, ou supprimez-le : rm {path}"
)
REPAIR_SSH = Text(
    en="On {executor}: ssh root@{address}. If the host key is unknown: pvecm updatecerts, on both nodes",
    fr="Sur {executor} : ssh root@{address}. Si la clé d'hôte est inconnue : pvecm updatecerts, sur les deux nœuds",
)
NO_ADDRESS = Text(
    en="/etc/pve/.members lists no address of it", fr="/etc/pve/.members ne donne aucune adresse pour lui"
)
GIVE_ADDRESS = Text(
    en="On {node}: its name must lead to its own address (/etc/hosts); then systemctl restart pve-cluster",
    fr="Sur {node} : son nom doit mener à sa propre adresse (/etc/hosts) ; puis systemctl restart pve-cluster",
)
REMOVE_FIRST = Text(
    en="To set it up elsewhere: /pve-cluster qdevice remove, then this",
    fr="Pour l'installer ailleurs : /pve-cluster qdevice remove, puis ceci",
)
UNDO_HALF = Text(
    en="If the QDevice only lost qnetd: /pve-cluster qdevice status. To undo it: /pve-cluster qdevice remove",
    fr="Si le QDevice a seulement perdu qnetd : /pve-cluster qdevice status. Pour l'annuler : /pve-cluster qdevice remove",
)
UNDO_LEFTOVERS = Text(
    en="To undo it: /pve-cluster qdevice remove. To set up over it: --force",
    fr="Pour l'annuler : /pve-cluster qdevice remove. Pour installer par-dessus : --force",
)
FORCE = Text(en="If that is wanted: --force", fr="Si c'est voulu : --force")
DROP_MODE = Text(en="Take {key} out of the section quorum first", fr="Ôtez d'abord {key} de la section quorum")
MOVE_OUT = Text(en="Name a host outside the cluster", fr="Nommez un hôte hors du cluster")
OTHER_NETWORK = Text(
    en="pvecm itself does nothing with --network: leave it out, or name the network of the nodes and the QDevice",
    fr="pvecm lui-même n'en fait rien : retirez --network, ou nommez le réseau des nœuds et du QDevice",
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
    en="On {executor}, as a person, once: ssh-copy-id -i /root/.ssh/id_rsa root@{address}",
    fr="Sur {executor}, par une personne, une fois : ssh-copy-id -i /root/.ssh/id_rsa root@{address}",
)
ADD_LOGIN = Text(
    en="Add [clusters.<name>.qnetd] to config.toml, with its host key in known_hosts; or do without",
    fr="Ajoutez [clusters.<nom>.qnetd] à config.toml, avec sa clé d'hôte dans known_hosts ; ou faites sans",
)
REPAIR_LOGIN = Text(
    en="Repair the bot's way to {host}: pve-cluster-bot check",
    fr="Réparez l'accès du bot à {host} : pve-cluster-bot check",
)
OR_PREPARE = Text(
    en="{fix}. Or --prepare does it, with [clusters.<name>.qnetd] in config.toml",
    fr="{fix}. Ou --prepare le fait, avec [clusters.<nom>.qnetd] dans config.toml",
)
REPAIR_DPKG = Text(
    en="On {host}: dpkg --configure -a; then apt-get -f install",
    fr="Sur {host} : dpkg --configure -a ; puis apt-get -f install",
)
TRY_APT = Text(en="To see it, on {host}: apt-get check", fr="Pour le voir, sur {host} : apt-get check")
ADD_REPOSITORY = Text(
    en="On {host}: apt-get update. A node has it from a repository of Proxmox VE (without a subscription: pve-no-subscription), "
    "the other host from Debian's own",
    fr="Sur {host} : apt-get update. Un nœud l'a d'un dépôt de Proxmox VE (sans abonnement : pve-no-subscription), l'autre hôte "
    "de ceux de Debian",
)
UPGRADE_FIRST = Text(
    en="Update {host} in its own time, as updates are done there; then this",
    fr="Mettez {host} à jour à son heure, comme les mises à jour s'y font ; puis ceci",
)
WITHOUT_SERVER = Text(
    en="Leave qnetd there: /pve-cluster qdevice remove", fr="Laissez qnetd là-bas : /pve-cluster qdevice remove"
)
DROP_SIGNED = Text(
    en="Without --server it stays. Of a cluster that is no more, on {host}: rm /etc/corosync/qnetd/nssdb/cluster-NAME.crt",
    fr="Sans --server il reste. D'un cluster qui n'est plus, sur {host} : rm /etc/corosync/qnetd/nssdb/cluster-NOM.crt",
)
MANUAL_FIX = Text(
    en="Without --server; then look on {host} what needs it: apt-get -s remove corosync-qnetd",
    fr="Sans --server ; puis voyez sur {host} ce qui en dépend : apt-get -s remove corosync-qnetd",
)
RENAME = Text(
    en="Use another qnetd for one of the two, or find out which cluster that is: corosync-qnetd-tool -l -v",
    fr="Prenez un autre qnetd pour l'un des deux, ou voyez quel cluster c'est : corosync-qnetd-tool -l -v",
)
STATUS = Text(en="To look: /pve-cluster qdevice status", fr="Pour regarder : /pve-cluster qdevice status")
FACT_RING = Text(en="who is in the ring (node IDs)", fr="les membres de l'anneau (ID des nœuds)")
EXPECTED = Text(en="the expected votes", fr="les voix attendues")
VERSION = Text(en="the version of corosync.conf", fr="la version de corosync.conf")
CLUSTER = Text(en="the name of the cluster", fr="le nom du cluster")
FACT_QUORUM = Text(en="what corosync says of the quorum", fr="ce que corosync dit du quorum")
FACT_MEMBERS = Text(en="what /etc/pve/.members says", fr="ce que dit /etc/pve/.members")
FACT_CONF = Text(en="what is in corosync.conf", fr="ce qu'il y a dans corosync.conf")
FACT_DAEMON = Text(en="whether corosync-qdevice runs there", fr="si corosync-qdevice y tourne")
FACT_STORE = Text(en="whether it has certificates of a QDevice", fr="s'il a des certificats d'un QDevice")
FACT_CHANGE = Text(en="whether corosync.conf is being changed", fr="si corosync.conf est en cours de changement")
FACT_ADDRESSES = Text(en="which addresses it has", fr="quelles adresses il a")
FACT_KEY = Text(en="which SSH key root has there", fr="quelle clé SSH root y a")
FACT_REACHABILITY = Text(en="what it reaches of the QDevice's host", fr="ce qu'il atteint de l'hôte du QDevice")
FACT_QNETD = Text(en="whether qnetd runs there", fr="si qnetd y tourne")
FACT_HOST_KEYS = Text(en="which SSH host keys it has", fr="quelles clés d'hôte SSH il a")
FACT_LOGINS = Text(en="whom it lets in for a while", fr="qui il laisse entrer un moment")
FACT_CERTIFICATES = Text(en="whose certificates it has signed", fr="de qui il a signé les certificats")
FACT_APT = Text(en="what apt would do there", fr="ce qu'apt y ferait")
FACT_TRUST = Text(en="where its root can log in", fr="où son root peut se connecter")
