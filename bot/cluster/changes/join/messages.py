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
    en="This cluster has no node “{node}” in config.toml. Nodes: {known}",
    fr="Ce cluster n'a pas de nœud « {node} » dans config.toml. Nœuds : {known}",
)
NODE_UNREACHABLE = Text(
    code="join.node-unreachable", en="{node} does not respond: {why}", fr="{node} ne répond pas : {why}"
)
HOSTNAME_MISMATCH = Text(
    code="join.hostname-mismatch",
    en="The host configured as {node} is named {host}",
    fr="L'hôte configuré comme {node} s'appelle {host}",
)
NO_CLUSTER = Text(
    code="join.no-cluster",
    en="No other reachable node is in a cluster: there is nothing to join",
    fr="Aucun autre nœud joignable n'est dans un cluster : il n'y a rien à rejoindre",
)
NOT_A_MEMBER = Text(
    code="join.unknown-member",
    en="{member} is not the name or address of a configured member. Members: {known}",
    fr="{member} n'est ni le nom ni l'adresse d'un membre configuré. Membres : {known}",
)
NO_ADDRESS = Text(
    code="join.member-address-unknown",
    en="No IP address found for {member} in /etc/pve/.members or corosync.conf",
    fr="Aucune adresse IP trouvée pour {member} dans /etc/pve/.members ou corosync.conf",
)
MEMBER_UNREACHABLE = Text(
    code="join.member-unreachable",
    en="Cannot join through {node}, which does not respond: {why}",
    fr="Ajout impossible via {node}, qui ne répond pas : {why}",
)
NO_QUORUM = Text(
    code="join.no-quorum",
    en="{node} has no quorum, so no node can join",
    fr="{node} n'a pas le quorum : aucun nœud ne peut être ajouté",
)
LOSES_QUORUM = Text(
    code="join.loses-quorum",
    en="Joining {node} resets any lowered expected votes and would lose quorum: {present} of {expected} votes, "
    "{needed} needed",
    fr="Ajouter {node} annule tout abaissement des voix attendues et ferait perdre le quorum : {present} voix "
    "sur {expected}, quorum à {needed}",
)
DISAGREE = Text(
    code="join.membership-mismatch",
    en="The nodes report different memberships: {views}",
    fr="Les nœuds ne voient pas les mêmes membres : {views}",
)
READ_ONLY = Text(
    code="join.pmxcfs-read-only",
    en="/etc/pve cannot be written on {node} yet, although corosync has quorum",
    fr="/etc/pve n'accepte pas encore d'écriture sur {node}, alors que corosync a le quorum",
)
NAME_TAKEN = Text(
    code="join.name-taken",
    en="Cluster {cluster} already has a node named {node}",
    fr="Le cluster {cluster} a déjà un nœud nommé {node}",
)
INTERFACES = Text(
    code="join.interface-mismatch",
    en="The interface sections in corosync.conf ({numbers}) do not match the nodes' links ({links}), so Proxmox "
    "VE rejects joins",
    fr="Les sections interface de corosync.conf ({numbers}) ne correspondent pas aux liens des nœuds ({links}) : "
    "Proxmox VE refuse tout ajout",
)
NAME_UNKNOWN = Text(
    code="join.hostname-unresolved",
    en="{node} cannot resolve its hostname",
    fr="{node} ne résout pas son nom d'hôte",
)
NAME_LOOPBACK = Text(
    code="join.hostname-loopback",
    en="{node} resolves its own name to {address}, which is a loopback address",
    fr="{node} résout son propre nom en {address}, une adresse de bouclage",
)
NAME_NOT_LOCAL = Text(
    code="join.hostname-not-local",
    en="{node} resolves its own name to {address}, which is not a local address",
    fr="{node} résout son nom en {address}, qui n'est pas une adresse locale",
)
HAS_GUESTS = Text(code="join.has-guests", en="{node} has guests: {ids}", fr="{node} a des machines : {ids}")
NO_PMXCFS = Text(
    code="join.pmxcfs-not-mounted", en="/etc/pve is not mounted on {node}", fr="/etc/pve n'est pas monté sur {node}"
)
HAS_CONF = Text(
    code="join.conf-exists",
    en="{node} already has a corosync.conf: {files}",
    fr="{node} a déjà un corosync.conf : {files}",
)
HAS_AUTHKEY = Text(
    code="join.authkey-exists",
    en="{node} already has a cluster key: /etc/corosync/authkey",
    fr="{node} a déjà une clé de cluster : /etc/corosync/authkey",
)
COROSYNC_RUNS = Text(code="join.corosync-running", en="corosync is running on {node}", fr="corosync tourne sur {node}")
OTHER_MAJOR = Text(
    code="join.major-version-mismatch",
    en="{node} runs Proxmox VE {version}, a different major version from {others}",
    fr="{node} utilise Proxmox VE {version}, une autre version majeure que {others}",
)
PORT_CLOSED = Text(
    code="join.port-unreachable",
    en="{node} cannot reach TCP port {port} on {member} ({address}): {how}",
    fr="{node} ne joint pas le port TCP {port} de {member} ({address}) : {how}",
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
    en="Cannot determine the network of link {link} on {member}",
    fr="Impossible de déterminer le réseau du lien {link} sur {member}",
)
LINK_UNKNOWN = Text(
    code="join.unknown-link",
    en="The cluster has no link {link}. Links: {links}",
    fr="Le cluster n'a pas de lien {link}. Liens : {links}",
)
LOOPBACK, NOT_LOCAL, TWICE = preflight.LOOPBACK, preflight.NOT_LOCAL, preflight.DUPLICATE_ADDRESS
ADDRESS_TAKEN = Text(
    code="join.address-taken",
    en="{address} is already used by {other}",
    fr="{address} est déjà utilisée par {other}",
)
QDEVICE = Text(
    code="join.qdevice-configured",
    en="The cluster has a QDevice (on {host}), which must be removed before adding a node",
    fr="Le cluster a un QDevice (sur {host}), à retirer avant d'ajouter un nœud",
)
ID_TAKEN = Text(
    code="join.node-id-taken",
    en="Node ID {id} is already used by {other}",
    fr="L'ID de nœud {id} est déjà utilisé par {other}",
)
CLOCK = Text(
    code="join.clock-skew",
    en="The clocks of {node} and {other} are {seconds} s apart; joining requires less than 1 s",
    fr="Les horloges de {node} et {other} sont décalées de {seconds} s ; l'ajout exige moins de 1 s",
)
BOT_KEY = Text(
    code="join.bot-key-missing",
    en="The bot's key is not in the cluster's authorized_keys: the join would lock the bot out of {node}",
    fr="La clé du bot manque dans authorized_keys du cluster : le bot perdrait l'accès à {node}",
)
SAME_KEY = Text(
    code="join.bot-uses-node-key",
    en="The bot uses the root SSH key of {node}, which the cluster would accept from any address",
    fr="Le bot utilise la clé SSH de root sur {node}, que le cluster accepterait depuis toute adresse",
)
SECOND_FACTOR = Text(
    code="join.tfa-enabled",
    en="root@pam uses two-factor authentication, which prevents an unattended join over the API",
    fr="root@pam utilise la double authentification, ce qui empêche un ajout automatique par l'API",
)
CA_BROKEN, CA_ENDING, CA_EXPIRED = (
    ca_checks.CA_BROKEN,
    ca_checks.CA_EXPIRING,
    ca_checks.CA_EXPIRED,
)
NO_CERTIFICATE = Text(
    code="join.member-certificate-missing",
    en="{member} has no certificate in /etc/pve, so its fingerprint is unknown",
    fr="{member} n'a pas de certificat dans /etc/pve : son empreinte est inconnue",
)
COPIES_DIFFER = Text(
    code="join.certificate-mismatch",
    en="{member} and {other} hold different certificates for {member}: {fingerprint} and {copy}",
    fr="{member} et {other} ont des certificats différents pour {member} : {fingerprint} et {copy}",
)
WRONG_FINGERPRINT = Text(
    code="join.fingerprint-mismatch",
    en="Wrong fingerprint for {member}: given {given}, expected {fingerprint}",
    fr="Empreinte incorrecte pour {member} : {given} au lieu de {fingerprint}",
)
SERVES_OTHER = Text(
    code="join.served-certificate-mismatch",
    en="The certificate that {node} receives from {address}:8006 does not match {member}: got {served}, expected "
    "{fingerprint}",
    fr="Le certificat que {node} reçoit de {address}:8006 n'est pas celui de {member} : {served} au lieu de "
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
    code="join.read-failed", en="Cannot read {what} on {node}: {why}", fr="Impossible de lire {what} sur {node} : {why}"
)

CONFIGURE = Text(
    en="Add the new node to this cluster in config.toml, and its host key to known_hosts",
    fr="Ajoutez le nouveau nœud à ce cluster dans config.toml, et sa clé d'hôte à known_hosts",
)
CHECK_NODE = Text(en="Try again. If it persists, check {node}", fr="Réessayez. Si cela persiste, vérifiez {node}")
MAKE_HOST_KEYS = Text(en="On {host}: ssh-keygen -A", fr="Sur {host} : ssh-keygen -A")
REPAIR = Text(en="Restore the bot's access to {node} first", fr="Rétablissez d'abord l'accès du bot à {node}")
CHECK_CONFIG = Text(en="Check the nodes in config.toml", fr="Vérifiez les nœuds dans config.toml")
CREATE_FIRST = Text(
    en="Create one first: /pve-cluster create NAME --node NODE",
    fr="Créez-en un d'abord : /pve-cluster create NOM --node NŒUD",
)
TYPE_ADDRESS = Text(
    en="Use the member's address: /pve-cluster join IP --node {node}",
    fr="Utilisez l'adresse du membre : /pve-cluster join IP --node {node}",
)
ANOTHER_MEMBER = Text(
    en="Restore access, or choose another member", fr="Rétablissez l'accès, ou choisissez un autre membre"
)
RESTORE = Text(
    code="join.restore-quorum",
    en="Restore quorum first: /pve-cluster expected",
    fr="Rétablissez d'abord le quorum : /pve-cluster expected",
)
BRING_BACK = Text(
    en="Bring nodes online until {votes} votes are present: {nodes}. If they are permanently lost, join {node} "
    "with --votes {alone}, remove them, then set its quorum_votes back to 1 (corosync edit)",
    fr="Remettez des nœuds en ligne pour atteindre {votes} voix : {nodes}. S'ils sont perdus, ajoutez {node} "
    "avec --votes {alone}, retirez-les, puis remettez son quorum_votes à 1 (corosync edit)",
)
RETRY = Text(
    en="Try again in a few seconds. If it persists: /pve-cluster links status",
    fr="Réessayez dans quelques secondes. Si cela persiste : /pve-cluster links status",
)
WAIT = Text(en="Try again in about 10 s", fr="Réessayez dans environ 10 s")
REMOVE_OLD = Text(
    en="To replace an old node of that name, power it off and run /pve-cluster remove {node} first. A host with "
    "guests or in a cluster cannot be renamed",
    fr="Pour remplacer un ancien nœud de ce nom, éteignez-le et lancez d'abord /pve-cluster remove {node}. Un "
    "hôte ayant des invités ou membre d'un cluster ne peut pas être renommé",
)
ALREADY_HAS_CONF = Text(
    en="The node already has this cluster's config: /pve-cluster status. If it is stuck: /pve-cluster reset "
    "{node}. It cannot be renamed",
    fr="Le nœud a déjà la configuration de ce cluster : /pve-cluster status. S'il est bloqué : /pve-cluster "
    "reset {node}. Il ne peut pas être renommé",
)
OTHER_NAME = Text(
    en="To replace an old node of that name, run /pve-cluster remove {node} first. Otherwise rename the new "
    "host: hostnamectl set-hostname NAME, and update /etc/hosts",
    fr="Pour remplacer un ancien nœud de ce nom, lancez d'abord /pve-cluster remove {node}. Sinon, renommez le "
    "nouvel hôte : hostnamectl set-hostname NOM, et corrigez /etc/hosts",
)
ETC_HOSTS = Text(
    en="In /etc/hosts on {node}, remove the hostname from all loopback lines (such as 127.0.1.1 or ::1) and add: "
    "{line}",
    fr="Dans /etc/hosts sur {node}, retirez le nom d'hôte des lignes de loopback (comme 127.0.1.1 ou ::1) et "
    "ajoutez : {line}",
)
MOVE_GUESTS = Text(
    en="A node must be empty to join: back up the guests elsewhere, remove them, and restore them afterwards",
    fr="Le nœud doit être vide : sauvegardez les invités ailleurs, supprimez-les, puis restaurez-les après l'ajout",
)
START_PMXCFS = Text(
    en="On {node}: systemctl start pve-cluster, then try again",
    fr="Sur {node} : systemctl start pve-cluster, puis réessayez",
)
RESET = Text(
    code="join.reset-node",
    en="If it is stuck in a cluster, or was removed from one: /pve-cluster reset {node}",
    fr="S'il est bloqué dans un cluster, ou en a été retiré : /pve-cluster reset {node}",
)
REMOVE_KEY = Text(
    en="Move the leftover key aside. On {node}: mv /etc/corosync/authkey /etc/corosync/authkey.old",
    fr="Déplacez l'ancienne clé. Sur {node} : mv /etc/corosync/authkey /etc/corosync/authkey.old",
)
STOP_COROSYNC = Text(
    en="On {node}: systemctl disable --now corosync", fr="Sur {node} : systemctl disable --now corosync"
)
UPGRADE = Text(
    en="Upgrade all nodes to the same major version first", fr="Mettez d'abord tous les nœuds à la même version majeure"
)
OPEN_PORT = Text(
    en="Open TCP {port} from {node} to {member} in Datacenter → Firewall and any external firewall",
    fr="Ouvrez TCP {port} de {node} vers {member} dans Centre de données → Pare-feu et tout pare-feu externe",
)
GIVE_LINK = Text(
    en="Configure an address in that network, or specify one: --link{link} IP",
    fr="Configurez une adresse dans ce réseau, ou indiquez-en une : --link{link} IP",
)
SAME_LINKS = Text(
    en="Omit this link: all nodes must have the same links",
    fr="Omettez ce lien : tous les nœuds doivent avoir les mêmes",
)
FREE_ADDRESS = Text(en="Choose an unused address", fr="Choisissez une adresse libre")
FIX_INTERFACES = Text(
    en="One section for each link, `interface {{ linknumber: N }}`: /pve-cluster corosync edit",
    fr="Une section pour chaque lien, `interface {{ linknumber: N }}` : /pve-cluster corosync edit",
)
DEVICE_FIRST = Text(
    en="While all nodes are online: /pve-cluster qdevice remove. After the join, only if the node count is even: "
    "/pve-cluster qdevice setup {host}",
    fr="Tant que tous les nœuds sont en ligne : /pve-cluster qdevice remove. Après l'ajout, seulement si le "
    "nombre de nœuds est pair : /pve-cluster qdevice setup {host}",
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
OTHER_ID = Text(en="Omit --nodeid to use a free ID", fr="Omettez --nodeid pour utiliser un ID libre")
SET_CLOCK = Text(
    en="On both: chronyc tracking; systemctl restart chrony",
    fr="Sur les deux : chronyc tracking ; systemctl restart chrony",
)
ADD_KEY = Text(
    en="On {member}, append this line to /root/.ssh/authorized_keys: {key}",
    fr="Sur {member}, ajoutez cette ligne à /root/.ssh/authorized_keys : {key}",
)
USE_SSH = Text(en="Join over SSH instead: add --use_ssh", fr="Joignez plutôt par SSH : ajoutez --use_ssh")
UPDATECERTS = Text(
    en="On {member}: pvecm updatecerts -f; systemctl restart pveproxy",
    fr="Sur {member} : pvecm updatecerts -f ; systemctl restart pveproxy",
)
OMIT_FINGERPRINT = Text(
    en="Omit --fingerprint to read it from the cluster, or use the node certificate's, not the CA's",
    fr="Omettez --fingerprint pour la lire dans le cluster, ou utilisez celle du certificat du nœud, pas celle "
    "de la CA",
)
CHECK_PVEPROXY = Text(
    en="Either pveproxy serves an old certificate (on {member}: systemctl restart pveproxy), or another host has "
    "that address",
    fr="Soit pveproxy présente un ancien certificat (sur {member} : systemctl restart pveproxy), soit un autre "
    "hôte a cette adresse",
)
OWN_BOT_KEY = Text(
    en="Give the bot a dedicated key (`key` in config.toml), restricted with from=",
    fr="Donnez au bot une clé dédiée (`key` dans config.toml), restreinte par from=",
)
MAKE_KEY = Text(
    en="On {node}: ssh-keygen -t rsa -b 4096 -N '' -f /root/.ssh/id_rsa",
    fr="Sur {node} : ssh-keygen -t rsa -b 4096 -N '' -f /root/.ssh/id_rsa",
)
FACT_GUESTS = Text(en="the guest list", fr="la liste des invités")
FACT_LEFTOVERS = Text(en="the list of cluster files", fr="la liste des fichiers de cluster")
FACT_ADDRESSES = Text(en="the network addresses", fr="les adresses réseau")
FACT_NAME = Text(en="the hostname's address", fr="l'adresse du nom d'hôte")
FACT_COROSYNC = Text(en="the corosync state", fr="l'état de corosync")
FACT_VERSION = Text(en="the Proxmox VE version", fr="la version de Proxmox VE")
FACT_CLOCK = Text(en="the clock", fr="l'horloge")
FACT_KEYS = Text(en="the authorized SSH keys", fr="les clés SSH autorisées")
FACT_OWN_KEY = Text(en="root's public SSH key", fr="la clé SSH publique de root")
FACT_HOST_KEYS = Text(en="the SSH host keys", fr="les clés d'hôte SSH")
FACT_CERTIFICATE = Text(en="the certificate", fr="le certificat")
FACT_SERVED = Text(en="the certificate served by the member", fr="le certificat présenté par le membre")
FACT_TFA = Text(en="the two-factor settings of root@pam", fr="les réglages de double authentification de root@pam")
FACT_REACHABILITY = Text(en="the network probe results", fr="les résultats des tests réseau")
