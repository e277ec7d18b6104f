"""Messages for the conditions that block any corosync.conf update."""

from bot.core.i18n import Text

NO_CLUSTER = Text(
    code="conf.edit-no-cluster",
    en="No corosync.conf: the nodes are not in a cluster or do not respond",
    fr="Aucun corosync.conf : les nœuds ne sont pas en cluster ou ne répondent pas",
)
NODE_UNREACHABLE = Text(
    code="conf.edit-node-unreachable",
    en="Cannot check corosync or its config on {node} ({why}), and the change affects every node",
    fr="Impossible de vérifier corosync ou sa configuration sur {node} ({why}), alors que la modification touche "
    "tous les nœuds",
)
NOT_CONFIGURED = Text(
    code="conf.edit-node-not-configured",
    en="{node} is a cluster member but is missing from the bot's config, so the new file cannot be tested there",
    fr="{node} est membre du cluster, mais absent de la configuration du bot : le nouveau fichier ne peut pas y "
    "être testé",
)
NODE_OFFLINE = Text(
    code="conf.edit-node-offline",
    en="Offline: {nodes}. A node that returns with an outdated corosync.conf can disrupt the others.",
    fr="Hors ligne : {nodes}. Un nœud qui revient avec un corosync.conf obsolète peut bloquer les autres.",
)
NO_QUORUM = Text(
    code="conf.edit-no-quorum",
    en="There is no quorum, so /etc/pve is read-only",
    fr="Il n'y a pas de quorum, donc /etc/pve est en lecture seule",
)
COPIES_DIFFER = Text(
    code="conf.edit-copies-differ",
    en="The copies of corosync.conf differ: {finding}",
    fr="Les copies de corosync.conf diffèrent : {finding}",
)
LOADED_VERSION_MISMATCH = Text(
    code="conf.edit-loaded-version-mismatch",
    en="{node} runs config version {loaded}, but its file has version {version}",
    fr="{node} utilise la version {loaded} de la configuration, mais son fichier est en version {version}",
)
LOCKED = Text(
    code="conf.edit-locked",
    en="Another change to corosync.conf is in progress: {node} has {what}",
    fr="Une autre modification de corosync.conf est en cours : {what} existe sur {node}",
)
MIXED_COROSYNC = Text(
    code="conf.edit-corosync-version-mismatch",
    en="The nodes run different versions of corosync ({versions}), so a reload is not supported",
    fr="Les nœuds ont des versions différentes de corosync ({versions}) : le rechargement n'est pas pris en charge",
)
INVALID = Text(
    code="conf.edit-invalid",
    en="The new corosync.conf would be invalid: {rule}, {what}",
    fr="Le nouveau corosync.conf serait invalide : {rule}, {what}",
)
REJECTED = Text(
    code="conf.edit-rejected",
    en="corosync on {node} rejects the new file: {why}",
    fr="corosync sur {node} rejette le nouveau fichier : {why}",
)
UNTESTED = Text(
    code="conf.edit-untested",
    en="Cannot test the new corosync.conf on {node}: {why}",
    fr="Impossible de tester le nouveau corosync.conf sur {node} : {why}",
)
NOTHING_CHANGES = Text(
    code="conf.edit-no-change",
    en="corosync.conf already has these settings",
    fr="corosync.conf contient déjà ces paramètres",
)
HAS_KEY = Text(
    code="conf.edit-contains-secret",
    en="corosync.conf contains the secret key (totem.key), which the plan would expose. Move the key to "
    "/etc/corosync/authkey",
    fr="corosync.conf contient la clé secrète (totem.key), que le plan exposerait. Déplacez la clé dans "
    "/etc/corosync/authkey",
)
