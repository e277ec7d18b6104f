"""Messages for the conditions that block any corosync.conf update."""

from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text

NO_CLUSTER = Text("No corosync.conf: the nodes are not in a cluster or do not respond", code="conf.edit-no-cluster")
NODE_UNREACHABLE = Text(
    "Cannot check corosync or its config on {node} ({why}), and the change affects every node",
    code="conf.edit-node-unreachable",
    traits=FindingTrait.NODE_ABSENT,
)
NOT_CONFIGURED = Text(
    "{node} is a cluster member but is missing from the bot's config, so the new file cannot be tested there",
    code="conf.edit-node-not-configured",
)
NODE_OFFLINE = Text(
    "Offline: {nodes}. A node that returns with an outdated corosync.conf can disrupt the others.",
    code="conf.edit-node-offline",
    traits=FindingTrait.NODE_ABSENT,
)
NO_QUORUM = Text("There is no quorum, so /etc/pve is read-only", code="conf.edit-no-quorum")
COPIES_DIFFER = Text("The copies of corosync.conf differ: {finding}", code="conf.edit-copies-differ")
LOADED_VERSION_MISMATCH = Text(
    "{node} runs config version {loaded}, but its file has version {version}", code="conf.edit-loaded-version-mismatch"
)
LOCKED = Text("Another change to corosync.conf is in progress: {node} has {what}", code="conf.edit-locked")
MIXED_COROSYNC = Text(
    "The nodes run different versions of corosync ({versions}), so a reload is not supported",
    code="conf.edit-corosync-version-mismatch",
)
INVALID = Text("The new corosync.conf would be invalid: {what}", code="conf.edit-invalid")
REJECTED = Text("corosync on {node} rejects the new file: {why}", code="conf.edit-rejected")
UNTESTED = Text("Cannot test the new corosync.conf on {node}: {why}", code="conf.edit-untested")
NOTHING_CHANGES = Text("corosync.conf already has these settings", code="conf.edit-no-change")
HAS_KEY = Text(
    "corosync.conf contains the secret key (totem.key), which the plan would expose. Move the key to "
    "/etc/corosync/authkey",
    code="conf.edit-contains-secret",
)
