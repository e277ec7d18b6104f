"""All that forbids a change of certificates."""

from __future__ import annotations

from bot.cluster import authority_findings
from bot.text import Text

SILENT = Text(code="cert.node-unreachable", en="{node} does not answer: {why}", fr="{node} ne répond pas : {why}")
NOT_KNOWN = Text(code="cert.read-failed", en="{node} does not say {what}: {why}", fr="{node} ne dit pas {what} : {why}")
OTHER_HOST = Text(
    code="cert.hostname-mismatch",
    en="The host that answers as {node} is named {host}",
    fr="L'hôte qui répond comme {node} s'appelle {host}",
)
NO_CLUSTER = Text(code="cert.no-cluster", en="{node} is in no cluster", fr="{node} n'est dans aucun cluster")
OTHER_CLUSTER = Text(
    code="cert.cluster-mismatch",
    en="The nodes are not of one cluster: {views}",
    fr="Les nœuds ne sont pas d'un seul cluster : {views}",
)
NOT_CONFIGURED = Text(
    code="cert.node-not-configured",
    en="{node} is a member of the cluster, but not in config.toml",
    fr="{node} est membre du cluster, mais pas dans config.toml",
)
NOT_ALL_THERE = Text(
    code="cert.node-offline",
    en="{node} is not in the ring: it would keep a certificate of the old CA",
    fr="{node} n'est pas dans l'anneau : il garderait un certificat de l'ancienne CA",
)
NO_COROSYNC = Text(
    code="cert.corosync-stopped", en="corosync does not run on {node}", fr="corosync ne tourne pas sur {node}"
)
NO_QUORUM = Text(
    code="cert.no-quorum",
    en="{node} has no quorum: updatecerts would wait 80 s for it, and exit with 4",
    fr="{node} n'a pas le quorum : updatecerts l'attendrait 80 s, puis sortirait avec 4",
)
READ_ONLY = Text(
    code="cert.pmxcfs-read-only",
    en="/etc/pve takes no writes on {node}",
    fr="/etc/pve n'accepte pas d'écriture sur {node}",
)
NO_CA = Text(
    code="cert.ca-incomplete",
    en="The cluster's CA is not whole, {missing} is missing: updatecerts would make a new one, which no other node's certificate "
    "is signed by",
    fr="La CA du cluster n'est pas entière, {missing} manque : updatecerts en ferait une nouvelle, qui n'a signé le certificat "
    "d'aucun autre nœud",
)
CA_BROKEN, CA_ENDING, CA_EXPIRED = (
    authority_findings.CA_BROKEN,
    authority_findings.CA_ENDING,
    authority_findings.CA_EXPIRED,
)
