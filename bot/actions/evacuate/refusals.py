"""The refusal messages of `evacuate`, used by both `obstacles` and `checks`."""

from __future__ import annotations

from bot.core.i18n import Text

NO_SUCH_NODE = Text(
    code="evacuate.unknown-node",
    en="Cluster {cluster} has no node “{node}”. Nodes: {known}",
    fr="Le cluster {cluster} n'a pas de nœud « {node} ». Nœuds : {known}",
)
NODE_OFFLINE = Text(
    code="evacuate.node-offline",
    en="{node} is offline or does not respond. Its guests can only be recovered, not migrated",
    fr="{node} est hors ligne ou ne répond pas. Ses invités peuvent être récupérés, mais pas migrés",
)
NO_QUORUM = Text(
    code="evacuate.no-quorum",
    en="Guests cannot migrate without quorum ({votes} of {needed} required votes)",
    fr="Migration impossible sans quorum ({votes} voix sur {needed} requises)",
)
READ_ONLY = Text(
    code="evacuate.pmxcfs-read-only",
    en="/etc/pve is still read-only on {node}, although corosync is quorate",
    fr="/etc/pve est encore en lecture seule sur {node}, bien que corosync ait le quorum",
)
NOT_KNOWN = Text(
    code="evacuate.read-failed",
    en="Cannot read {what} on {node}: {why}",
    fr="Impossible de lire {what} sur {node} : {why}",
)
NO_SUCH_TARGET = Text(
    code="evacuate.unknown-target",
    en="Target {target} must be another node of {cluster}",
    fr="La cible {target} doit être un autre nœud de {cluster}",
)
TARGET_NOT_ONLINE = Text(
    code="evacuate.target-offline",
    en="Target {target} is offline",
    fr="La cible {target} est hors ligne",
)
TARGET_IN_MAINTENANCE = Text(
    code="evacuate.target-in-maintenance",
    en="Target {target} is in maintenance",
    fr="La cible {target} est en maintenance",
)
NO_TARGETS = Text(
    code="evacuate.no-targets",
    en="No other node can take the guests of {node}",
    fr="Aucun autre nœud ne peut accueillir les invités de {node}",
)
NO_SUCH_GUEST = Text(
    code="evacuate.unknown-guest",
    en="--keep lists guests that are not on {node}: {guests}",
    fr="--keep cite des invités absents de {node} : {guests}",
)
NO_GUESTS = Text(code="evacuate.no-guests", en="{node} has no guests to migrate", fr="{node} n'a aucun invité à migrer")

# Refusals about guests: {guests} lists each guest with its details.
STATE_UNKNOWN = Text(
    code="evacuate.guest-status-unknown",
    en="Guest status is unknown: {guests}",
    fr="L'état de ces invités est inconnu : {guests}",
)
LOCKED = Text(
    code="evacuate.guest-locked",
    en="Locked guests cannot migrate: {guests}",
    fr="Les invités verrouillés ne peuvent pas migrer : {guests}",
)
HIBERNATED = Text(
    code="evacuate.guest-hibernated",
    en="Hibernated VMs cannot migrate: {guests}",
    fr="Les VM en hibernation ne peuvent pas migrer : {guests}",
)
PRECONDITIONS_UNKNOWN = Text(
    code="evacuate.preconditions-unknown",
    en="Cannot check the migration preconditions of {guests}",
    fr="Impossible de vérifier les préconditions de migration de {guests}",
)
DEVICES = Text(
    code="evacuate.local-devices",
    en="These guests use local devices on {node}: {guests}",
    fr="Ces invités utilisent des périphériques locaux de {node} : {guests}",
)
MOUNTS = Text(
    code="evacuate.local-mounts",
    en="These guests have local mount points on {node}: {guests}",
    fr="Ces invités ont des points de montage locaux sur {node} : {guests}",
)
LOCAL_CDROM = Text(
    code="evacuate.local-cdrom",
    en="These guests use a CD image that is local to {node}: {guests}",
    fr="Ces invités utilisent une image CD locale à {node} : {guests}",
)
CDROM_IN_SNAPSHOT = Text(
    code="evacuate.cdrom-in-snapshot",
    en="Snapshots refer to a CD image that is local to {node}: {guests}",
    fr="Des instantanés font référence à une image CD locale à {node} : {guests}",
)
SNAPSHOTS = Text(
    code="evacuate.local-snapshots",
    en="These guests have local snapshots on {node} that cannot migrate: {guests}",
    fr="Ces invités ont des instantanés locaux non migrables sur {node} : {guests}",
)
CLONES = Text(
    code="evacuate.linked-clones",
    en="Linked clones and their templates cannot leave local storage on {node}: {guests}",
    fr="Les clones liés et leurs modèles ne peuvent pas quitter le stockage local de {node} : {guests}",
)
HA_DISARMED = Text(
    code="evacuate.ha-disarmed",
    en="HA is disarmed and cannot migrate {guests}",
    fr="La HA est désarmée et ne peut pas migrer {guests}",
)
HA_ERROR = Text(
    code="evacuate.ha-service-state",
    en="HA cannot migrate these guests in their current state: {guests}",
    fr="La HA ne peut pas migrer ces invités dans leur état actuel : {guests}",
)
HA_MOVES = Text(
    code="evacuate.ha-migrating",
    en="HA is already migrating {guests}",
    fr="La HA migre déjà {guests}",
)
HA_PINNED = Text(
    code="evacuate.ha-pinned",
    en="HA rules allow no other available node, so these guests stay on {node} during maintenance: {guests}",
    fr="Les règles HA n'autorisent aucun autre nœud disponible, ces invités restent donc sur {node} pendant la maintenance : {guests}",
)
KEPT_TOGETHER = Text(
    code="evacuate.ha-affinity",
    en="HA affinity rules would migrate guests listed in --keep along with {guests}",
    fr="Les règles d'affinité HA feraient migrer des invités cités dans --keep avec {guests}",
)
HA_FAILS_BACK = Text(
    code="evacuate.ha-failback",
    en="HA rules prefer {node}, so these guests would fail back: {guests}",
    fr="Les règles HA privilégient {node} et y ramèneraient ces invités : {guests}",
)
NO_ELIGIBLE_TARGET = Text(
    code="evacuate.no-eligible-target",
    en="No eligible target for {guests}",
    fr="Aucune cible possible pour {guests}",
)
TOO_LITTLE_MEMORY = Text(
    code="evacuate.insufficient-memory",
    en="{target} has too little memory: the running guests need {needed}, and {free} is free",
    fr="{target} manque de mémoire : les invités actifs demandent {needed}, pour {free} libres",
)
