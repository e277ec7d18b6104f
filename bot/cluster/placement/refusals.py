"""Why guests cannot migrate. {guests} lists each guest with its details."""

from bot.core.delegate_findings import for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text

FAILED = Text(
    "These VMs have stopped with an error and should not migrate: {guests}",
    code="evacuate.guest-failed",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
STATE_UNKNOWN = Text(
    "Guest status is unknown: {guests}",
    code="evacuate.guest-status-unknown",
    traits=FindingTrait.READ_FAILED | FindingTrait.SHOWN_TO_DELEGATES,
)
LOCKED = Text(
    "Locked guests cannot migrate: {guests}",
    code="evacuate.guest-locked",
    traits=FindingTrait.SETTLES | FindingTrait.SHOWN_TO_DELEGATES,
)
HIBERNATED = Text(
    "Hibernated VMs cannot migrate: {guests}", code="evacuate.guest-hibernated", traits=FindingTrait.SHOWN_TO_DELEGATES
)
PRECONDITIONS_UNKNOWN = Text(
    "Cannot check the migration preconditions of {guests}",
    code="evacuate.preconditions-unknown",
    traits=FindingTrait.READ_FAILED | FindingTrait.SHOWN_TO_DELEGATES,
)
DEVICES = Text(
    "These guests use local devices on {node}: {guests}",
    code="evacuate.local-devices",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
MOUNTS = Text(
    "These guests have local mount points on {node}: {guests}",
    code="evacuate.local-mounts",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
LOCAL_CDROM = Text(
    "These guests use a CD image that is local to {node}: {guests}",
    code="evacuate.local-cdrom",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
CDROM_IN_SNAPSHOT = Text(
    "Snapshots refer to a CD image that is local to {node}: {guests}",
    code="evacuate.cdrom-in-snapshot",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
SNAPSHOTS = Text(
    "These guests have local snapshots on {node} that cannot migrate: {guests}",
    code="evacuate.local-snapshots",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
CLONES = for_delegates(
    Text(
        "Linked clones and their templates cannot leave local storage on {node}: {guests}",
        code="evacuate.linked-clones",
    ),
    Text("A volume that is shared with another guest or a template keeps the guest on its node"),
)
TOO_LITTLE_MEMORY = for_delegates(
    Text(
        "{target} has too little memory: the running guests need {needed}, and {free} is free",
        code="evacuate.insufficient-memory",
    ),
    Text("The target has too little free memory"),
)
