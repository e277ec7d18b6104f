"""Everything that forbids a change of the QDevice, be it `setup` or `remove`, whoever approves."""

from __future__ import annotations

from bot.text import Text

NO_VIEW = Text(
    code="qdevice.no-quorum-status",
    en="Corosync runs on no node that answers, so nobody can say who is in the cluster",
    fr="Corosync ne tourne sur aucun nœud qui répond : personne ne peut dire qui est dans le cluster",
)
NO_FILE = Text(
    code="qdevice.conf-unreadable",
    en="{node} does not say what is in /etc/pve/corosync.conf: {why}",
    fr="{node} ne dit pas ce qu'il y a dans /etc/pve/corosync.conf : {why}",
)
NOT_CONFIGURED = Text(
    code="qdevice.node-not-configured",
    en="{node} is a node of the cluster, and the bot was not told of it",
    fr="{node} est un nœud du cluster, et le bot ne le connaît pas",
)
OTHER_HOST = Text(
    code="qdevice.hostname-mismatch",
    en="The host that answers as {node} is named {host}",
    fr="L'hôte qui répond comme {node} s'appelle {host}",
)
OFFLINE = Text(
    code="qdevice.node-offline",
    en="{node} is offline, and pvecm changes a QDevice only while all nodes are online",
    fr="{node} est hors ligne, et pvecm ne change un QDevice que si tous les nœuds sont en ligne",
)
NO_QUORUM = Text(
    code="qdevice.no-quorum",
    en="The cluster has no quorum: {present} of {expected} votes, {needed} needed",
    fr="Le cluster n'a pas le quorum : {present} voix sur {expected}, il en faut {needed}",
)
DISAGREE = Text(
    code="qdevice.nodes-disagree",
    en="The nodes do not agree on {what}: {views}",
    fr="Les nœuds ne disent pas la même chose ; {what} : {views}",
)
READ_ONLY = Text(
    code="qdevice.pmxcfs-read-only",
    en="/etc/pve cannot be written on {node} yet, although corosync has quorum",
    fr="/etc/pve n'accepte pas encore d'écriture sur {node}, alors que corosync a le quorum",
)
CHANGING = Text(
    code="qdevice.conf-change-in-progress",
    en="Somebody is changing corosync.conf at this moment: {path} is there",
    fr="Quelqu'un change corosync.conf en ce moment : {path} existe",
)
NOT_KNOWN = Text(
    code="qdevice.node-read-failed", en="{node} does not say {what}: {why}", fr="{node} ne dit pas {what} : {why}"
)
NOT_LET_IN = Text(
    code="qdevice.node-ssh-failed",
    en="root of {executor} cannot log in to {node} ({address}) by itself, as pvecm does: {said}",
    fr="root de {executor} ne peut pas se connecter seul à {node} ({address}), comme le fait pvecm : {said}",
)
