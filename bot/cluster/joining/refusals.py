"""Everything that forbids a `join`, whoever approves."""

from __future__ import annotations

from bot.cluster import authority_findings, network_texts
from bot.text import Text

NOT_LISTED = Text(
    code="join.unknown-node",
    en="The configuration of this cluster has no node “{node}”: it has {known}",
    fr="La configuration de ce cluster n'a pas de nœud « {node} » : elle a {known}",
)
NEW_SILENT = Text(code="join.node-unreachable", en="{node} does not answer: {why}", fr="{node} ne répond pas : {why}")
OTHER_HOST = Text(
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
MEMBER_SILENT = Text(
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
NAME_FOREIGN = Text(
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
LOOPBACK, NOT_LOCAL, TWICE = network_texts.LOOPBACK, network_texts.NOT_LOCAL, network_texts.TWICE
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
    authority_findings.CA_BROKEN,
    authority_findings.CA_ENDING,
    authority_findings.CA_EXPIRED,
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
NO_OWN_KEY = Text(
    code="join.root-key-missing",
    en="root on {node} has no SSH key of its own (/root/.ssh/id_rsa)",
    fr="root sur {node} n'a pas de clé SSH (/root/.ssh/id_rsa)",
)
NO_HOST_KEY = Text(
    code="join.host-key-missing", en="{member} has no SSH host key", fr="{member} n'a pas de clé d'hôte SSH"
)
NOT_KNOWN = Text(code="join.read-failed", en="{node} does not say {what}: {why}", fr="{node} ne dit pas {what} : {why}")
