"""Everything that forbids `qdevice setup` besides, whoever approves."""

from __future__ import annotations

from bot.text import Text

CONFIGURED = Text(
    code="qdevice.already-configured",
    en="The cluster has a QDevice already (on {host}), and pvecm never sets up a second one",
    fr="Le cluster a déjà un QDevice (sur {host}), et pvecm n'en installe jamais un second",
)
HALF_CONFIGURED = Text(
    code="qdevice.partly-configured",
    en="The cluster has a QDevice already (on {host}), and it does not work on {nodes}: a setup that broke off, or a failure. "
    "Its vote is expected all the same",
    fr="Le cluster a déjà un QDevice (sur {host}), qui ne marche pas sur {nodes} : une installation interrompue, ou une panne. Sa "
    "voix est attendue quand même",
)
TRACES_LEFT = Text(
    code="qdevice.setup-leftovers",
    en="A setup broke off before: {node} still has {paths}, and no QDevice is configured",
    fr="Une installation a été interrompue : {node} a encore {paths}, et aucun QDevice n'est configuré",
)
ODD = Text(
    code="qdevice.setup-odd-node-count",
    en="The cluster has {nodes} nodes, an odd number. Without a QDevice {alone} of them may fail. With one (algorithm lms, {worth} "
    "of {expected} votes) all but one may, but while the QDevice is away none may",
    fr="Le cluster a {nodes} nœuds, un nombre impair. Sans QDevice {alone} {alone:peut|peuvent} tomber. Avec (algorithme lms, {worth} voix sur "
    "{expected}) tous sauf un le peuvent, mais aucun tant que le QDevice est absent",
)
EXCLUDED = Text(
    code="qdevice.incompatible-option",
    en="corosync.conf says {key}: {value}, which excludes a QDevice (votequorum(5))",
    fr="corosync.conf dit {key} : {value}, ce qui exclut un QDevice (votequorum(5))",
)
INSIDE = Text(
    code="qdevice.address-in-cluster",
    en="{address} is an address of {node}: a QDevice inside the cluster it votes for falls with it",
    fr="{address} est une adresse de {node} : un QDevice dans le cluster pour lequel il vote tombe avec lui",
)
OUTSIDE_NETWORK = Text(
    code="qdevice.address-outside-network",
    en="{address} does not lie in {network}",
    fr="{address} n'est pas dans {network}",
)
NOT_IN_NETWORK = Text(
    code="qdevice.node-outside-network",
    en="{node} has no address in {network}",
    fr="{node} n'a pas d'adresse dans {network}",
)
NO_PACKAGE = Text(
    code="qdevice.setup-package-missing",
    en="{node} lacks the package corosync-qdevice",
    fr="Il manque à {node} le paquet corosync-qdevice",
)
PORT_CLOSED = Text(
    code="qdevice.port-unreachable",
    en="{node} does not reach TCP port {port} of {address}: {how}",
    fr="{node} n'atteint pas le port TCP {port} de {address} : {how}",
)
NO_OWN_KEY = Text(
    code="qdevice.root-key-missing",
    en="root on {node} has no SSH key of its own (/root/.ssh/id_rsa)",
    fr="root sur {node} n'a pas de clé SSH (/root/.ssh/id_rsa)",
)
HOST_KEY_UNKNOWN = Text(
    code="qdevice.host-key-unknown",
    en="root of {executor} does not know the host key of {address}, or knows another one",
    fr="root de {executor} ne connaît pas la clé d'hôte de {address}, ou en connaît une autre",
)
KEY_REFUSED = Text(
    code="qdevice.root-key-rejected",
    en="root of {executor} is not let in as root on {address} with its own key",
    fr="root de {executor} n'est pas admis comme root sur {address} avec sa propre clé",
)
NOT_REACHED = Text(
    code="qdevice.host-ssh-failed",
    en="root of {executor} cannot log in to {address}: {said}",
    fr="root de {executor} ne peut pas se connecter à {address} : {said}",
)
SAME_NAME = Text(
    code="qdevice.duplicate-cluster-name",
    en="qnetd on {host} already serves another cluster named {cluster}: it tells clusters apart by their names alone",
    fr="qnetd sur {host} sert déjà un autre cluster nommé {cluster} : il ne distingue les clusters que par leur nom",
)
