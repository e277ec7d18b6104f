"""Why guests cannot migrate. {guests} lists each guest with its details."""

from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text

FAILED = Text("These VMs have stopped with an error and should not migrate: {guests}", code="evacuate.guest-failed")
STATE_UNKNOWN = Text(
    "Guest status is unknown: {guests}", code="evacuate.guest-status-unknown", traits=FindingTrait.READ_FAILED
)
LOCKED = Text("Locked guests cannot migrate: {guests}", code="evacuate.guest-locked", traits=FindingTrait.SETTLES)
HIBERNATED = Text("Hibernated VMs cannot migrate: {guests}", code="evacuate.guest-hibernated")
PRECONDITIONS_UNKNOWN = Text(
    "Cannot check the migration preconditions of {guests}",
    code="evacuate.preconditions-unknown",
    traits=FindingTrait.READ_FAILED,
)
DEVICES = Text("These guests use local devices on {node}: {guests}", code="evacuate.local-devices")
MOUNTS = Text("These guests have local mount points on {node}: {guests}", code="evacuate.local-mounts")
LOCAL_CDROM = Text("These guests use a CD image that is local to {node}: {guests}", code="evacuate.local-cdrom")
CDROM_IN_SNAPSHOT = Text(
    "Snapshots refer to a CD image that is local to {node}: {guests}", code="evacuate.cdrom-in-snapshot"
)
SNAPSHOTS = Text(
    "These guests have local snapshots on {node} that cannot migrate: {guests}", code="evacuate.local-snapshots"
)
CLONES = Text(
    "Linked clones and their templates cannot leave local storage on {node}: {guests}", code="evacuate.linked-clones"
)
TOO_LITTLE_MEMORY = Text(
    "{target} has too little memory: the running guests need {needed}, and {free} is free",
    code="evacuate.insufficient-memory",
)
