"""What forbids to touch corosync on a node, whichever way."""

from bot.cluster.rewrite_refusals import OTHER_LOADED
from bot.text import Text

__all__ = [
    "APART",
    "BROKEN",
    "CHANGING",
    "COPIES_DIFFER",
    "FLAWED",
    "MASKED",
    "NOT_CONFIGURED",
    "NOT_KNOWN",
    "NO_SUCH_NODE",
    "OTHER_HOST",
    "OTHER_LOADED",
    "OTHER_SOCKET",
    "SILENT",
]
NO_SUCH_NODE = Text(
    code="corosync.service-unknown-node",
    en="This cluster has no node “{node}”: it has {known}",
    fr="Ce cluster n'a pas de nœud « {node} » : il a {known}",
)
SILENT = Text(
    code="corosync.service-node-unreachable", en="{node} does not answer: {why}", fr="{node} ne répond pas : {why}"
)
NOT_CONFIGURED = Text(
    code="corosync.service-node-not-configured",
    en="{node} is a member, and the bot was not told of it: it can do nothing there",
    fr="{node} est membre, et le bot ne le connaît pas : il n'y peut rien faire",
)
OTHER_HOST = Text(
    code="corosync.service-hostname-mismatch",
    en="The host that answers as {node} is named {host}",
    fr="L'hôte qui répond comme {node} s'appelle {host}",
)
MASKED = Text(
    code="corosync.service-masked",
    en="corosync is masked on {node}: systemd will not start it",
    fr="corosync est masqué sur {node} : systemd ne le démarrera pas",
)
BROKEN = Text(
    code="corosync.service-conf-rejected",
    en="corosync would not start on {node} with the file that lies there: {why}",
    fr="corosync ne démarrerait pas sur {node} avec le fichier qui y est : {why}",
)
FLAWED = Text(
    code="corosync.service-conf-invalid",
    en="The file is broken, and corosync reads it anew when it starts: {rule}, {what}",
    fr="Le fichier est cassé, et corosync le relit à son démarrage : {rule}, {what}",
)
COPIES_DIFFER = Text(
    code="corosync.service-conf-mismatch",
    en="The nodes do not all have the same file, and a start takes the one of its node: {finding}",
    fr="Les nœuds n'ont pas tous le même fichier, et un démarrage prend celui de son nœud : {finding}",
)
CHANGING = Text(
    code="corosync.service-conf-locked",
    en="Somebody is changing corosync.conf right now: {node} has {what}",
    fr="Quelqu'un modifie corosync.conf en ce moment : {node} a {what}",
)
APART = Text(
    code="corosync.service-incompatible-setting",
    en="{node} runs with totem.{key} {runs}, and its file says {file}: a node that starts with the file and those that go on "
    "do not talk to each other",
    fr="{node} tourne avec totem.{key} {runs}, et son fichier dit {file} : un nœud qui démarre avec le fichier et ceux qui "
    "continuent ne se parlent pas",
)
OTHER_SOCKET = Text(
    code="corosync.service-socket-mismatch",
    en="On link {link} corosync of {node} has no socket at {address}, port {port}, as its file says: a node that starts with the "
    "file does not find it there",
    fr="Sur le lien {link} le corosync de {node} n'a pas de socket en {address}, port {port}, comme le dit son fichier : un nœud "
    "qui démarre avec le fichier ne l'y trouve pas",
)
NOT_KNOWN = Text(
    code="corosync.service-read-failed", en="{node} does not say {what}: {why}", fr="{node} ne dit pas {what} : {why}"
)
