"""What forbids `links add` alone."""

from bot.cluster.network_texts import LOOPBACK, NOT_LOCAL
from bot.text import Text

__all__ = [
    "ADDRESSES_UNKNOWN",
    "GIVEN_TWICE",
    "LOOPBACK",
    "NOT_KNET",
    "NOT_LOCAL",
    "NO_ADDRESS",
    "NO_SUCH_NODE",
    "OTHER_FAMILY",
    "TAKEN",
    "TWO_NETWORKS",
]
TAKEN = Text(
    code="links.link-exists",
    en="There is a link {link} already: the cluster has {links}",
    fr="Il y a déjà un lien {link} : le cluster a {links}",
)
NO_ADDRESS = Text(
    code="links.address-missing",
    en="{nodes}: no address on link {link} is given, and a link has one on every node",
    fr="{nodes} : aucune adresse sur le lien {link} n'est donnée, et un lien en a une sur chaque nœud",
)
NO_SUCH_NODE = Text(
    code="links.add-unknown-node",
    en="{nodes}: not in the cluster {cluster}, which has {known}",
    fr="{nodes} : pas dans le cluster {cluster}, qui a {known}",
)
GIVEN_TWICE = Text(
    code="links.duplicate-node",
    en="{nodes}: more than one address is given, and a node has one on each link",
    fr="{nodes} : plus d'une adresse est donnée, et un nœud en a une par lien",
)
ADDRESSES_UNKNOWN = Text(
    code="links.addresses-unknown",
    en="{node} does not say which addresses it has ({why}), and corosync takes any without a word",
    fr="{node} ne dit pas quelles adresses il a ({why}), et corosync les prend toutes sans un mot",
)
TWO_NETWORKS = Text(
    code="links.several-networks",
    en="Link {link} would lie in several networks: {networks}",
    fr="Le lien {link} serait dans plusieurs réseaux : {networks}",
)
OTHER_FAMILY = Text(
    code="links.wrong-address-family",
    en="ip_version of this cluster is {version}, and {addresses} is not of it",
    fr="ip_version de ce cluster est {version}, et {addresses} n'en est pas",
)
NOT_KNET = Text(
    code="links.knet-required",
    en="The transport of this cluster is {transport}: only knet has more than one link that heals by itself",
    fr="Le transport de ce cluster est {transport} : seul knet a plus d'un lien qui se répare de lui-même",
)
