"""Blocking messages, suggested fixes and fact descriptions for the join checks."""

from __future__ import annotations

from typing import Any

from bot.cluster.certs import ca_checks
from bot.cluster.links import preflight
from bot.core.action import Finding, PerNode, blocker
from bot.core.i18n import Text
from bot.core.names import NodeName


def require_fact(node: NodeName, asked: PerNode[Any], what: Text) -> list[Finding]:
    """Refuse if the fact could not be read on the node."""
    if node not in asked.silent:
        return []
    return [blocker(READ_FAILED.format(node=node, what=what, why=asked.silent[node]), CHECK_NODE.format(node=node))]


NOT_LISTED = Text(
    code="join.unknown-node",
    en="The configuration of this cluster has no node “{node}”: it has {known}",
    fr="La configuration de ce cluster n'a pas de nœud « {node} » : elle a {known}",
)
NODE_UNREACHABLE = Text(
    code="join.node-unreachable", en="{node} does not answer: {why}", fr="{node} ne répond pas : {why}"
)
HOSTNAME_MISMATCH = Text(
    code="join.hostname-mismatch",
    en="The host that answers as {node} is named {host}",
    fr="L'hôte qui répond comme {node} s'appelle {host}",
)
NO_CLUSTER = Text(
    code="join.no-cluster",
    en="None of the other nodes that answer is in a cluster: there is nothing to join",
    fr="Aucun des autres nœuds qui répondent n'est dans un cluster : il n'y a rien à rejoindre",
)
NOT_A_MEMBER = Text(
    code="join.unknown-member",
    en="{member} is neither the name nor an address of a configured member: those are {known}",
    fr="{member} n'est ni le nom ni une adresse d'un membre configuré : ce sont {known}",
)
NO_ADDRESS = Text(
    code="join.member-address-unknown",
    en="No IP address of {member} is known: /etc/pve/.members has none, and corosync.conf only host names",
    fr="Aucune adresse IP de {member} n'est connue : /etc/pve/.members n'en a pas, et corosync.conf que des noms d'hôtes",
)
MEMBER_UNREACHABLE = Text(
    code="join.member-unreachable",
    en="{node}, which is to take the new node in, does not answer: {why}",
    fr="{node}, qui doit accueillir le nouveau nœud, ne répond pas : {why}",
)
NO_QUORUM = Text(
    code="join.no-quorum",
    en="{node} has no quorum, and without it a cluster takes nobody in",
    fr="{node} n'a pas le quorum, et sans lui un cluster n'accueille personne",
)
LOSES_QUORUM = Text(
    code="join.loses-quorum",
    en="The cluster would lose its quorum: as soon as it lists {node}, all votes of corosync.conf count again, also where they "
    "were lowered. With {node} that is {present} of {expected}, and {needed} are needed",
    fr="Le cluster perdrait son quorum : dès qu'il liste {node}, toutes les voix de corosync.conf comptent de nouveau, même "
    "abaissées. Avec {node} cela fait {present} sur {expected}, et il en faut {needed}",
)
DISAGREE = Text(
    code="join.membership-mismatch",
    en="The members do not see the same ring: {views}",
    fr="Les membres ne voient pas le même anneau : {views}",
)
READ_ONLY = Text(
    code="join.pmxcfs-read-only",
    en="/etc/pve cannot be written on {node} yet, although corosync has quorum",
    fr="/etc/pve n'accepte pas encore d'écriture sur {node}, alors que corosync a le quorum",
)
NAME_TAKEN = Text(
    code="join.name-taken",
    en="The cluster {cluster} lists a node {node} already",
    fr="Le cluster {cluster} liste déjà un nœud {node}",
)
INTERFACES = Text(
    code="join.interface-mismatch",
    en="corosync.conf has an interface section for {numbers}, and its nodes have the links {links}: so Proxmox VE takes no node in",
    fr="corosync.conf a une section interface pour {numbers}, et ses nœuds ont les liens {links} : ainsi Proxmox VE n'accueille "
    "aucun nœud",
)
NAME_UNKNOWN = Text(
    code="join.hostname-unresolved",
    en="{node} does not resolve its own name to any address",
    fr="{node} ne résout son propre nom en aucune adresse",
)
NAME_LOOPBACK = Text(
    code="join.hostname-loopback",
    en="{node} resolves its own name to {address}, which is a loopback address",
    fr="{node} résout son propre nom en {address}, une adresse de bouclage",
)
NAME_NOT_LOCAL = Text(
    code="join.hostname-not-local",
    en="{node} resolves its own name to {address}, which it does not have",
    fr="{node} résout son propre nom en {address}, qu'il n'a pas",
)
HAS_GUESTS = Text(code="join.has-guests", en="{node} has guests: {ids}", fr="{node} a des machines : {ids}")
NO_PMXCFS = Text(
    code="join.pmxcfs-not-mounted", en="/etc/pve is not mounted on {node}", fr="/etc/pve n'est pas monté sur {node}"
)
HAS_CONF = Text(
    code="join.conf-exists",
    en="{node} has a corosync.conf already: {files}",
    fr="{node} a déjà un corosync.conf : {files}",
)
HAS_AUTHKEY = Text(
    code="join.authkey-exists",
    en="{node} still has the key of a cluster: /etc/corosync/authkey",
    fr="{node} a encore la clé d'un cluster : /etc/corosync/authkey",
)
COROSYNC_RUNS = Text(code="join.corosync-running", en="corosync runs on {node}", fr="corosync tourne sur {node}")
OTHER_MAJOR = Text(
    code="join.major-version-mismatch",
    en="{node} runs Proxmox VE {version}, {others}: not the same major version",
    fr="{node} est en Proxmox VE {version}, {others} : pas la même version majeure",
)
PORT_CLOSED = Text(
    code="join.port-unreachable",
    en="{node} does not reach TCP port {port} of {member} ({address}): {how}",
    fr="{node} n'atteint pas le port TCP {port} de {member} ({address}) : {how}",
)
LINK_MISSING = Text(
    code="join.link-address-missing",
    en="{node} has no address in {network}, the network of link {link}",
    fr="{node} n'a pas d'adresse dans {network}, le réseau du lien {link}",
)
LINK_AMBIGUOUS = Text(
    code="join.link-address-ambiguous",
    en="{node} has several addresses in {network}, the network of link {link}: {addresses}",
    fr="{node} a plusieurs adresses dans {network}, le réseau du lien {link} : {addresses}",
)
NETWORK_UNKNOWN = Text(
    code="join.link-network-unknown",
    en="{member} does not say in which network its address of link {link} lies",
    fr="{member} ne dit pas dans quel réseau est son adresse du lien {link}",
)
LINK_UNKNOWN = Text(
    code="join.unknown-link",
    en="The cluster has no link {link}: it has {links}",
    fr="Le cluster n'a pas de lien {link} : il a {links}",
)
LOOPBACK, NOT_LOCAL, TWICE = preflight.LOOPBACK, preflight.NOT_LOCAL, preflight.DUPLICATE_ADDRESS
ADDRESS_TAKEN = Text(
    code="join.address-taken",
    en="{address} is the address of {other} in the cluster already",
    fr="{address} est déjà l'adresse de {other}",
)
QDEVICE = Text(
    code="join.qdevice-configured",
    en="The cluster has a QDevice (on {host}), and another number of nodes needs another set-up of it",
    fr="Le cluster a un QDevice (sur {host}), et un autre nombre de nœuds en demande une autre configuration",
)
ID_TAKEN = Text(
    code="join.node-id-taken", en="{other} has the node id {id} already", fr="{other} a déjà l'identifiant de nœud {id}"
)
CLOCK = Text(
    code="join.clock-skew",
    en="The clocks of {node} and {other} are {seconds} s apart; a join allows for less than 1 s",
    fr="Les horloges de {node} et {other} diffèrent de {seconds} s ; une jonction en admet moins de 1 s",
)
BOT_KEY = Text(
    code="join.bot-key-missing",
    en="The bot's own key is not in the cluster's list: after the join it could not log in to {node} any more",
    fr="La clé du bot n'est pas dans la liste du cluster : après la jonction il ne pourrait plus se connecter à {node}",
)
SAME_KEY = Text(
    code="join.bot-uses-node-key",
    en="The bot logs in with the key that is root's own on {node}: the cluster lets that one in from everywhere",
    fr="Le bot se connecte avec la clé qui est celle de root sur {node} : le cluster laisse entrer celle-ci de partout",
)
SECOND_FACTOR = Text(
    code="join.tfa-enabled",
    en="root@pam has a second factor, which a join over the API cannot give without a terminal",
    fr="root@pam a un second facteur, qu'une jonction par l'API ne peut donner sans terminal",
)
CA_BROKEN, CA_ENDING, CA_EXPIRED = (
    ca_checks.CA_BROKEN,
    ca_checks.CA_EXPIRING,
    ca_checks.CA_EXPIRED,
)
NO_CERTIFICATE = Text(
    code="join.member-certificate-missing",
    en="{member} has no certificate in /etc/pve, so nobody can say what its fingerprint is",
    fr="{member} n'a pas de certificat dans /etc/pve : personne ne peut dire quelle est son empreinte",
)
COPIES_DIFFER = Text(
    code="join.certificate-mismatch",
    en="{member} and {other} do not have the same certificate of {member}: {fingerprint} and {copy}",
    fr="{member} et {other} n'ont pas le même certificat de {member} : {fingerprint} et {copy}",
)
WRONG_FINGERPRINT = Text(
    code="join.fingerprint-mismatch",
    en="The fingerprint that was given is not that of {member}: given {given}; the cluster says {fingerprint}",
    fr="L'empreinte donnée n'est pas celle de {member} : donnée {given} ; le cluster dit {fingerprint}",
)
SERVES_OTHER = Text(
    code="join.served-certificate-mismatch",
    en="What answers {node} on {address}:8006 shows another certificate than {member} has: {served}; the cluster says "
    "{fingerprint}",
    fr="Ce qui répond à {node} sur {address}:8006 montre un autre certificat que celui de {member} : {served} ; le cluster dit "
    "{fingerprint}",
)
NO_ROOT_KEY = Text(
    code="join.root-key-missing",
    en="root on {node} has no SSH key of its own (/root/.ssh/id_rsa)",
    fr="root sur {node} n'a pas de clé SSH (/root/.ssh/id_rsa)",
)
NO_HOST_KEY = Text(
    code="join.host-key-missing", en="{member} has no SSH host key", fr="{member} n'a pas de clé d'hôte SSH"
)
READ_FAILED = Text(
    code="join.read-failed", en="{node} does not say {what}: {why}", fr="{node} ne dit pas {what} : {why}"
)

CONFIGURE = Text(
    en="Add it to the nodes of this cluster in config.toml, with its host key in known_hosts; it need be no member for that",
    fr="Ajoutez-le aux nœuds de ce cluster dans config.toml, avec sa clé d'hôte dans known_hosts ; pas besoin d'être membre",
)
CHECK_NODE = Text(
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
RETRY = Text(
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
ALREADY_HAS_CONF = Text(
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
FIX_INTERFACES = Text(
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
OMIT_FINGERPRINT = Text(
    en="Leave --fingerprint out: the bot takes it from the cluster itself. It is the one of the node's certificate, not of the CA",
    fr="Retirez --fingerprint : le bot la prend dans le cluster même. C'est celle du certificat du nœud, pas de la CA",
)
CHECK_PVEPROXY = Text(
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
FACT_GUESTS = Text(en="which guests it has", fr="quelles machines il a")
FACT_LEFTOVERS = Text(en="what is left there of a cluster", fr="ce qui y reste d'un cluster")
FACT_ADDRESSES = Text(en="which addresses it has", fr="quelles adresses il a")
FACT_NAME = Text(en="what it makes of its own name", fr="en quoi il résout son propre nom")
FACT_COROSYNC = Text(en="whether its corosync runs", fr="si son corosync tourne")
FACT_VERSION = Text(en="which version of Proxmox VE it runs", fr="sa version de Proxmox VE")
FACT_CLOCK = Text(en="what time it is there", fr="l'heure qu'il y est")
FACT_KEYS = Text(en="whose keys may log in there", fr="quelles clés peuvent s'y connecter")
FACT_OWN_KEY = Text(en="which SSH key root has there", fr="quelle clé SSH root y a")
FACT_HOST_KEYS = Text(en="which host keys it has", fr="quelles clés d'hôte il a")
FACT_CERTIFICATE = Text(en="which certificate it has", fr="quel certificat il a")
FACT_SERVED = Text(en="which certificate it is shown", fr="quel certificat lui est montré")
FACT_TFA = Text(en="whether root@pam has a second factor", fr="si root@pam a un second facteur")
FACT_REACHABILITY = Text(en="what it reaches of the cluster", fr="ce qu'il atteint du cluster")
