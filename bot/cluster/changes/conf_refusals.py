"""Messages for the conditions that block any corosync.conf update."""

from bot.core.i18n import Text

NO_CLUSTER = Text(
    code="conf.edit-no-cluster",
    en="No corosync.conf: these nodes are in no cluster, or none of them answers",
    fr="Pas de corosync.conf : ces nœuds ne sont dans aucun cluster, ou aucun ne répond",
)
NODE_UNREACHABLE = Text(
    code="conf.edit-node-unreachable",
    en="{node} does not say how its corosync is, or which file it has ({why}), and every node takes the new file",
    fr="{node} ne dit pas comment va son corosync, ou quel fichier il a ({why}), et chaque nœud prend le nouveau fichier",
)
NOT_CONFIGURED = Text(
    code="conf.edit-node-not-configured",
    en="{node} is a member, and the bot was not told of it: it could not try the new file there",
    fr="{node} est membre, et le bot ne le connaît pas : il n'a pas pu y essayer le nouveau fichier",
)
NODE_OFFLINE = Text(
    code="conf.edit-node-offline",
    en="{nodes} is not in the ring: it would come back with the old file, which can stop the others",
    fr="{nodes} n'est pas dans l'anneau : il reviendrait avec l'ancien fichier, ce qui peut arrêter les autres",
)
NO_QUORUM = Text(
    code="conf.edit-no-quorum",
    en="There is no quorum, so /etc/pve is read-only",
    fr="Il n'y a pas de quorum, donc /etc/pve est en lecture seule",
)
COPIES_DIFFER = Text(
    code="conf.edit-copies-differ",
    en="The nodes do not all have the same file: {finding}",
    fr="Les nœuds n'ont pas tous le même fichier : {finding}",
)
LOADED_VERSION_MISMATCH = Text(
    code="conf.edit-loaded-version-mismatch",
    en="{node} runs version {loaded} and its file has version {version}",
    fr="{node} utilise la version {loaded} et son fichier a la version {version}",
)
LOCKED = Text(
    code="conf.edit-locked",
    en="Somebody is changing corosync.conf right now: {node} has {what}",
    fr="Quelqu'un modifie corosync.conf en ce moment : {node} a {what}",
)
MIXED_COROSYNC = Text(
    code="conf.edit-corosync-version-mismatch",
    en="The nodes run different versions of corosync ({versions}), between which a reload is not supported",
    fr="Les nœuds ont des versions de corosync différentes ({versions}), entre lesquelles recharger n'est pas pris en charge",
)
INVALID = Text(
    code="conf.edit-invalid",
    en="The new file would be broken: {rule}, {what}",
    fr="Le nouveau fichier serait cassé : {rule}, {what}",
)
REJECTED = Text(
    code="conf.edit-rejected",
    en="corosync on {node} refuses the new file: {why}",
    fr="corosync sur {node} refuse le nouveau fichier : {why}",
)
UNTESTED = Text(
    code="conf.edit-untested",
    en="The new file could not be tried on {node}: {why}",
    fr="Le nouveau fichier n'a pas pu être essayé sur {node} : {why}",
)
NOTHING_CHANGES = Text(code="conf.edit-no-change", en="The file is like that already", fr="Le fichier est déjà ainsi")
HAS_KEY = Text(
    code="conf.edit-contains-secret",
    en="The file has corosync's secret key in it (totem.key), and a plan shows the whole file: keep the key in /etc/corosync/authkey",
    fr="Le fichier contient la clé secrète de corosync (totem.key), et un plan montre tout le fichier : gardez la clé dans /etc/corosync/authkey",
)
