"""Blocking messages of `remove NODE`, used by `checks`, `quorum`, `offline` and `resources`."""

from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text

QUORUM_UNKNOWN = Text("Cannot remove {node}: no other node reported its quorum state", code="remove.quorum-unknown")
NO_SUCH_NODE = Text(
    "Cluster {cluster} has no node “{node}”. Nodes: {known}",
    code="remove.unknown-node",
    traits=FindingTrait.UNKNOWN_NODE,
)
NOT_CONFIGURED = Text(
    "{node} is not in config.toml, so the bot cannot check that it is powered off", code="remove.node-not-configured"
)
NO_QUORUM = Text(
    "No quorum ({votes} of {needed} votes needed): /etc/pve is read-only",
    code="remove.no-quorum",
    traits=FindingTrait.NO_QUORUM,
)
READ_ONLY = Text(
    "/etc/pve is still read-only on {executor}, although corosync has quorum there", code="remove.read-only"
)
LOSES_QUORUM = Text(
    "Without {node} there would be no quorum: {needed} of {expected} votes needed, {votes} present",
    code="remove.would-lose-quorum",
)
ONLINE = Text(
    "{node} is online according to {nodes}: removal would kill its corosync and, with HA, fence it",
    code="remove.node-online",
)
ANSWERS_SSH = Text(
    "{node} still responds over SSH", code="remove.node-answers-ssh", traits=FindingTrait.WRONG_IF_REINSTALLED
)
ANSWERS_API = Text(
    "{node} still responds on port 8006", code="remove.node-answers-api", traits=FindingTrait.WRONG_IF_REINSTALLED
)
ANSWERS_MEMBER = Text(
    "An address of {node} still responds: {address} ({ways}), probed from {member}",
    code="remove.node-answers-member",
    traits=FindingTrait.WRONG_IF_REINSTALLED,
)
PROBE_FAILED = Text("Cannot probe {node} from {member}: {why}", code="remove.probe-failed")
MEMBER_UNREACHABLE = Text(
    "Cannot check whether online member {member} sees {node}: {why}",
    code="remove.member-unreachable",
    traits=FindingTrait.NODE_ABSENT,
)
MEMBERS_DISAGREE = Text("The members do not agree on {what}: {views}", code="remove.members-disagree")
OTHER_ALIVE = Text(
    "{other} is up but outside the membership: it would keep a corosync.conf that lists {node}",
    code="remove.other-node-partitioned",
)
CHANGING = Text("Another change to corosync.conf is in progress: {path} exists", code="remove.conf-change-in-progress")
GUESTS = Text("{node} has guests: {guests}", code="remove.has-guests", traits=FindingTrait.WRONG_IF_REINSTALLED)
SERVICES = Text("{node} has HA resources: {services}", code="remove.has-ha-services")
ONLY_NODE_OF_RULE = Text(
    "{node} is the only node of the HA rule {rule}: its guests would have nowhere to run",
    code="remove.only-node-of-rule",
)
REPLICATION = Text("Replication jobs still use {node}: {jobs}", code="remove.has-replication-jobs")
CEPH = Text("Ceph has daemons on {node}: {daemons}", code="remove.has-ceph-daemons")
READ_FAILED = Text("Cannot read {what} on {executor}: {why}", code="remove.read-failed")
