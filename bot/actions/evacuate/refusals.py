"""The refusal messages of `evacuate`, used by both `obstacles` and `checks`."""

from __future__ import annotations

from bot.core.i18n import Text

NO_SUCH_NODE = Text(
    code="evacuate.unknown-node",
    en="The cluster {cluster} has no node “{node}”: it has {known}",
    fr="Le cluster {cluster} n'a pas de nœud « {node} » : il a {known}",
)
NODE_OFFLINE = Text(
    code="evacuate.node-offline",
    en="{node} is not in the ring, or does not say so: its guests cannot be moved, only recovered",
    fr="{node} n'est pas dans l'anneau, ou ne le dit pas : ses machines ne se déplacent pas, elles se récupèrent",
)
NO_QUORUM = Text(
    code="evacuate.no-quorum",
    en="There is no quorum ({votes} of {needed} votes): no guest can be moved",
    fr="Il n'y a pas de quorum ({votes} voix sur {needed}) : aucune machine ne peut être déplacée",
)
READ_ONLY = Text(
    code="evacuate.pmxcfs-read-only",
    en="/etc/pve is still read-only on {node}, although corosync has quorum there",
    fr="/etc/pve est encore en lecture seule sur {node}, alors que corosync y a le quorum",
)
NOT_KNOWN = Text(
    code="evacuate.read-failed", en="{node} does not say {what}: {why}", fr="{node} ne dit pas {what} : {why}"
)
NO_SUCH_TARGET = Text(
    code="evacuate.unknown-target",
    en="{target} cannot take guests: it is no other node of {cluster}",
    fr="{target} ne peut pas prendre de machines : ce n'est pas un autre nœud de {cluster}",
)
TARGET_NOT_ONLINE = Text(
    code="evacuate.target-offline",
    en="{target} cannot take guests: it is not online",
    fr="{target} ne peut pas prendre de machines : il n'est pas en ligne",
)
TARGET_IN_MAINTENANCE = Text(
    code="evacuate.target-in-maintenance",
    en="{target} cannot take guests: HA has it in maintenance",
    fr="{target} ne peut pas prendre de machines : la HA l'a mis en maintenance",
)
NO_TARGETS = Text(
    code="evacuate.no-targets",
    en="No other node can take the guests of {node}",
    fr="Aucun autre nœud ne peut prendre les machines de {node}",
)
NO_SUCH_GUEST = Text(
    code="evacuate.unknown-guest",
    en="{node} has no guest {guests}, so none of that number can stay",
    fr="{node} n'a pas de machine {guests} : aucune de ce numéro ne peut rester",
)
NO_GUESTS = Text(code="evacuate.no-guests", en="{node} has no guest to move", fr="{node} n'a aucune machine à déplacer")

# Refusals about guests: {guests} lists each guest with its details.
STATE_UNKNOWN = Text(
    code="evacuate.guest-status-unknown",
    en="Nobody says whether they run: {guests}",
    fr="Personne ne dit si elles tournent : {guests}",
)
LOCKED = Text(
    code="evacuate.guest-locked",
    en="Locked, so something is at work on them: {guests}",
    fr="Verrouillées, donc en cours d'opération : {guests}",
)
HIBERNATED = Text(
    code="evacuate.guest-hibernated",
    en="Hibernated VMs cannot migrate: {guests}",
    fr="Les VM en hibernation ne peuvent pas migrer : {guests}",
)
PRECONDITIONS_UNKNOWN = Text(
    code="evacuate.preconditions-unknown",
    en="Proxmox VE does not say whether they can be moved: {guests}",
    fr="Proxmox VE ne dit pas si elles peuvent être déplacées : {guests}",
)
DEVICES = Text(
    code="evacuate.local-devices",
    en="They use devices of {node} itself: {guests}",
    fr="Elles utilisent des périphériques de {node} même : {guests}",
)
MOUNTS = Text(
    code="evacuate.local-mounts",
    en="They mount what only {node} has: {guests}",
    fr="Elles montent ce que seul {node} possède : {guests}",
)
LOCAL_CDROM = Text(
    code="evacuate.local-cdrom",
    en="Their CD is an image on a storage of {node} alone: {guests}",
    fr="Leur CD est une image sur un stockage propre à {node} : {guests}",
)
CDROM_IN_SNAPSHOT = Text(
    code="evacuate.cdrom-in-snapshot",
    en="Snapshots refer to a CD image that is local to {node}: {guests}",
    fr="Des instantanés font référence à une image CD locale à {node} : {guests}",
)
SNAPSHOTS = Text(
    code="evacuate.local-snapshots",
    en="They have snapshots on a storage of {node} alone, which do not go along: {guests}",
    fr="Elles ont des instantanés sur un stockage propre à {node}, qui ne suivent pas : {guests}",
)
CLONES = Text(
    code="evacuate.linked-clones",
    en="They are linked clones on a storage of {node} alone: {guests}",
    fr="Ce sont des clones liés sur un stockage propre à {node} : {guests}",
)
HA_DISARMED = Text(
    code="evacuate.ha-disarmed",
    en="HA looks after them and is disarmed, so it moves nothing: {guests}",
    fr="La HA s'en occupe et elle est désarmée, donc elle ne déplace rien : {guests}",
)
HA_ERROR = Text(
    code="evacuate.ha-service-state",
    en="HA looks after them, but not in this state: {guests}",
    fr="La HA s'en occupe, mais pas dans cet état : {guests}",
)
HA_MOVES = Text(
    code="evacuate.ha-migrating",
    en="HA is moving them itself now: {guests}",
    fr="La HA est en train de les déplacer elle-même : {guests}",
)
HA_PINNED = Text(
    code="evacuate.ha-pinned",
    en="HA rules allow no other available node, so these guests stay on {node} during maintenance: {guests}",
    fr="Les règles HA n'autorisent aucun autre nœud disponible, ces machines restent donc sur {node} pendant la maintenance : {guests}",
)
KEPT_TOGETHER = Text(
    code="evacuate.ha-affinity",
    en="HA keeps them together with guests that are to stay, and would move those as well: {guests}",
    fr="La HA les garde ensemble avec des machines qui doivent rester, et déplacerait aussi celles-ci : {guests}",
)
HA_FAILS_BACK = Text(
    code="evacuate.ha-failback",
    en="HA would bring them back to {node}, which its rules prefer: {guests}",
    fr="La HA les ramènerait sur {node}, que ses règles préfèrent : {guests}",
)
NO_ELIGIBLE_TARGET = Text(
    code="evacuate.no-eligible-target",
    en="No target can take them: {guests}",
    fr="Aucune cible ne peut les prendre : {guests}",
)
TOO_LITTLE_MEMORY = Text(
    code="evacuate.insufficient-memory",
    en="{target} has too little memory: {needed} more is needed for the guests that run, {free} is free",
    fr="{target} a trop peu de mémoire : il en faut {needed} de plus pour les machines qui tournent, {free} est libre",
)
