"""What to do about what a check of `join` found, in words; and how a finding is made of it."""

from __future__ import annotations

from typing import Any

from bot.action import EachNode, Finding, no
from bot.cluster.joining.refusals import NOT_KNOWN
from bot.names import NodeName
from bot.text import Text


def unknown(node: NodeName, asked: EachNode[Any], what: Text) -> list[Finding]:
    """No answer is no answer: nobody is joined on a guess."""
    if node not in asked.silent:
        return []
    return [no(NOT_KNOWN.fill(node=node, what=what, why=asked.silent[node]), LOOK_THERE.fill(node=node))]


LIST_IT = Text(
    en="Add it to the nodes of this cluster in config.toml, with its host key in known_hosts; it need be no member for that",
    fr="Ajoutez-le aux nœuds de ce cluster dans config.toml, avec sa clé d'hôte dans known_hosts ; pas besoin d'être membre",
)
LOOK_THERE = Text(
    en="Ask again; if it stays so, look why on {node}", fr="Redemandez ; si cela dure, voyez pourquoi sur {node}"
)
MAKE_HOST_KEYS = Text(en="On {host}: ssh-keygen -A", fr="Sur {host} : ssh-keygen -A")
REPAIR = Text(en="Repair the bot's way to {node} first", fr="Réparez d'abord l'accès du bot à {node}")
CHECK_CONFIG = Text(en="Check the nodes in config.toml", fr="Vérifiez les nœuds dans config.toml")
CREATE_FIRST = Text(
    en="/pve-cluster create NAME --node NODE makes one", fr="/pve-cluster create NOM --node NŒUD en fait un"
)
TYPE_ADDRESS = Text(
    en="Name it by an address that it has: /pve-cluster join IP --node {node}",
    fr="Nommez-le par une adresse qu'il a : /pve-cluster join IP --node {node}",
)
ANOTHER_MEMBER = Text(en="Repair it, or name another member", fr="Réparez-le, ou nommez un autre membre")
RESTORE = Text(
    code="join.restore-quorum",
    en="Restore the quorum first: /pve-cluster expected",
    fr="Rétablissez d'abord le quorum : /pve-cluster expected",
)
BRING_BACK = Text(
    en="Bring some of these back first, until {votes} votes are there: {nodes}. If they are gone for good, join {node} with "
    "--votes {alone}, remove them, then set its quorum_votes back to 1 (corosync edit)",
    fr="Ramenez d'abord certains de ceux-ci, jusqu'à {votes} voix : {nodes}. S'ils sont perdus pour de bon, joignez {node} avec "
    "--votes {alone}, retirez-les, puis remettez son quorum_votes à 1 (corosync edit)",
)
ASK_AGAIN = Text(
    en="During a change that lasts seconds: ask again. If it stays: /pve-cluster links status",
    fr="Pendant un changement, cela dure quelques secondes : redemandez. Si cela dure : /pve-cluster links status",
)
WAIT = Text(en="That takes about 10 s: ask again", fr="Cela prend une dizaine de secondes : redemandez")
REMOVE_OLD = Text(
    en="If that is an old one of the same name: power that one off, /pve-cluster remove {node} first. This one keeps its name: a host "
    "with guests or in a cluster cannot change it",
    fr="Si c'en est un ancien du même nom : éteignez celui-là, d'abord /pve-cluster remove {node}. Celui-ci garde son nom : un hôte "
    "avec des machines ou dans un cluster ne peut en changer",
)
IS_IN_IT = Text(
    en="It has that cluster's file already: /pve-cluster status. If it is stuck: /pve-cluster reset {node}. Its name cannot be changed",
    fr="Il a déjà le fichier de ce cluster : /pve-cluster status. S'il est bloqué : /pve-cluster reset {node}. Son nom ne peut changer",
)
OTHER_NAME = Text(
    en="If that is an old one of the same name: /pve-cluster remove {node} first. Else give the new host another name, on it: "
    "hostnamectl set-hostname NAME, and the same in /etc/hosts",
    fr="Si c'en est un ancien du même nom : d'abord /pve-cluster remove {node}. Sinon donnez un autre nom au nouvel hôte, sur "
    "lui : hostnamectl set-hostname NOM, et de même dans /etc/hosts",
)
ETC_HOSTS = Text(
    en="On {node}, in /etc/hosts: take the name out of every line with 127. (127.0.1.1 is Debian's) or ::1, and add: {line}",
    fr="Sur {node}, dans /etc/hosts : ôtez le nom de toute ligne en 127. (127.0.1.1 vient de Debian) ou ::1, et ajoutez : {line}",
)
MOVE_GUESTS = Text(
    en="A node must be empty to join: back them up elsewhere, remove them, and restore them afterwards",
    fr="Un nœud doit être vide pour rejoindre un cluster : sauvegardez-les ailleurs, supprimez-les, et restaurez-les ensuite",
)
START_PMXCFS = Text(
    en="On {node}: systemctl start pve-cluster, then ask again",
    fr="Sur {node} : systemctl start pve-cluster, puis redemandez",
)
RESET = Text(
    code="join.reset-node",
    en="If it is stuck in a cluster, or was removed from one: /pve-cluster reset {node}",
    fr="S'il est bloqué dans un cluster, ou en a été retiré : /pve-cluster reset {node}",
)
REMOVE_KEY = Text(
    en="Left by an older separation. On {node}: mv /etc/corosync/authkey /etc/corosync/authkey.old",
    fr="Reste d'une séparation antérieure. Sur {node} : mv /etc/corosync/authkey /etc/corosync/authkey.old",
)
STOP_COROSYNC = Text(
    en="On {node}: systemctl disable --now corosync", fr="Sur {node} : systemctl disable --now corosync"
)
UPGRADE = Text(
    en="Bring all of them to the same major version first", fr="Mettez d'abord tous à la même version majeure"
)
OPEN_PORT = Text(
    en="Open TCP {port} from {node} to {member} in the firewalls between them (Datacenter → Firewall, and outside)",
    fr="Ouvrez TCP {port} de {node} vers {member} dans les pare-feu entre eux (Datacenter → Firewall, et au-dehors)",
)
GIVE_LINK = Text(
    en="Give the node an address there, or name the address to use: --link{link} IP",
    fr="Donnez au nœud une adresse dans ce réseau, ou nommez celle à employer : --link{link} IP",
)
SAME_LINKS = Text(
    en="All nodes have the same links: leave this one out", fr="Tous les nœuds ont les mêmes liens : retirez celui-ci"
)
FREE_ADDRESS = Text(en="Two nodes cannot share one", fr="Deux nœuds ne peuvent la partager")
ONE_FOR_EACH = Text(
    en="One section for each link, `interface {{ linknumber: N }}`: /pve-cluster corosync edit",
    fr="Une section pour chaque lien, `interface {{ linknumber: N }}` : /pve-cluster corosync edit",
)
DEVICE_FIRST = Text(
    en="While all nodes are online: /pve-cluster qdevice remove. Then join, and set it up anew only if the number of nodes is "
    "even: /pve-cluster qdevice setup {host}",
    fr="Tous les nœuds étant en ligne : /pve-cluster qdevice remove. Puis joignez, et ne le remettez que si le nombre de nœuds "
    "est pair : /pve-cluster qdevice setup {host}",
)
ONLINE_FIRST = Text(
    en="Bring all nodes online, then run `qdevice remove` and join. Set up the QDevice again only if the node count is even",
    fr="Remettez tous les nœuds en ligne, puis lancez `qdevice remove` et ajoutez le nœud. Ne reconfigurez le QDevice que si "
    "le nombre de nœuds est pair",
)
ALREADY_MEMBER = Text(
    en="{node} is already a member of this cluster: /pve-cluster status",
    fr="{node} est déjà membre de ce cluster : /pve-cluster status",
)
OTHER_ID = Text(en="Leave --nodeid out: a free one is taken", fr="Retirez --nodeid : un libre sera pris")
SET_CLOCK = Text(
    en="On both: chronyc tracking; systemctl restart chrony",
    fr="Sur les deux : chronyc tracking ; systemctl restart chrony",
)
ADD_KEY = Text(
    en="On {member}, as one line at the end of /root/.ssh/authorized_keys: {key}",
    fr="Sur {member}, en une ligne à la fin de /root/.ssh/authorized_keys : {key}",
)
USE_SSH = Text(en="Join over SSH instead: add --use_ssh", fr="Joignez plutôt par SSH : ajoutez --use_ssh")
UPDATECERTS = Text(
    en="On {member}: pvecm updatecerts -f; systemctl restart pveproxy",
    fr="Sur {member} : pvecm updatecerts -f ; systemctl restart pveproxy",
)
LEAVE_OUT = Text(
    en="Leave --fingerprint out: the bot takes it from the cluster itself. It is the one of the node's certificate, not of the CA",
    fr="Retirez --fingerprint : le bot la prend dans le cluster même. C'est celle du certificat du nœud, pas de la CA",
)
SOMEBODY_BETWEEN = Text(
    en="Either pveproxy shows an old one (on {member}: systemctl restart pveproxy), or another host answers there",
    fr="Soit pveproxy en montre un ancien (sur {member} : systemctl restart pveproxy), soit un autre hôte y répond",
)
OWN_BOT_KEY = Text(
    en="Give the bot a key of its own (`key` in config.toml), with the from= that it is to have, in place of that one",
    fr="Donnez au bot une clé à lui (`key` dans config.toml), avec le from= qu'elle doit avoir, à la place de celle-là",
)
MAKE_KEY = Text(
    en="On {node}: ssh-keygen -t rsa -b 4096 -N '' -f /root/.ssh/id_rsa",
    fr="Sur {node} : ssh-keygen -t rsa -b 4096 -N '' -f /root/.ssh/id_rsa",
)
WHICH_GUESTS = Text(en="which guests it has", fr="quelles machines il a")
WHAT_IS_LEFT = Text(en="what is left there of a cluster", fr="ce qui y reste d'un cluster")
ITS_ADDRESSES = Text(en="which addresses it has", fr="quelles adresses il a")
ITS_NAME = Text(en="what it makes of its own name", fr="en quoi il résout son propre nom")
ITS_COROSYNC = Text(en="whether its corosync runs", fr="si son corosync tourne")
ITS_VERSION = Text(en="which version of Proxmox VE it runs", fr="sa version de Proxmox VE")
ITS_CLOCK = Text(en="what time it is there", fr="l'heure qu'il y est")
ITS_KEYS = Text(en="whose keys may log in there", fr="quelles clés peuvent s'y connecter")
ITS_OWN_KEY = Text(en="which SSH key root has there", fr="quelle clé SSH root y a")
ITS_HOST_KEYS = Text(en="which host keys it has", fr="quelles clés d'hôte il a")
ITS_CERTIFICATE = Text(en="which certificate it has", fr="quel certificat il a")
WHAT_IS_SERVED = Text(en="which certificate it is shown", fr="quel certificat lui est montré")
SECOND_FACTORS = Text(en="whether root@pam has a second factor", fr="si root@pam a un second facteur")
ITS_WAY = Text(en="what it reaches of the cluster", fr="ce qu'il atteint du cluster")
