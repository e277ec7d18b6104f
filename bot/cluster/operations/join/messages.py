"""Blocking messages, suggested fixes and fact descriptions for the join checks."""

from typing import Any

from bot.core.action import Finding, PerNode, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.wording.suggestion import Suggestion


def require_fact(node: NodeName, asked: PerNode[Any], what: Text) -> list[Finding]:
    """Refuse if the fact could not be read on the node."""
    if node not in asked.errors:
        return []
    return [blocker(READ_FAILED.format(node=node, what=what, why=asked.errors[node]), CHECK_NODE.format(node=node))]


NOT_LISTED = Text(
    "This cluster has no node “{node}” in config.toml. Nodes: {known}",
    code="join.unknown-node",
    traits=FindingTrait.UNKNOWN_NODE,
)
NODE_UNREACHABLE = Text("{node} does not respond: {why}", code="join.node-unreachable", traits=FindingTrait.NODE_ABSENT)
HOSTNAME_MISMATCH = Text("The host configured as {node} is named {host}", code="join.hostname-mismatch")
NO_CLUSTER = Text("No other reachable node is in a cluster: there is nothing to join", code="join.no-cluster")
NOT_A_MEMBER = Text(
    "{member} is not the name or address of a configured member. Members: {known}", code="join.unknown-member"
)
NO_ADDRESS = Text(
    "No IP address found for {member} in /etc/pve/.members or corosync.conf", code="join.member-address-unknown"
)
MEMBER_UNREACHABLE = Text(
    "Cannot join through {node}, which does not respond: {why}",
    code="join.member-unreachable",
    traits=FindingTrait.NODE_ABSENT,
)
NO_QUORUM = Text("{node} has no quorum, so no node can join", code="join.no-quorum", traits=FindingTrait.NO_QUORUM)
LOSES_QUORUM = Text(
    "Joining {node} resets any lowered expected votes and would lose quorum: {present} of {expected} votes, "
    "{needed} needed",
    code="join.loses-quorum",
)
DISAGREE = Text("The nodes report different memberships: {views}", code="join.membership-mismatch")
READ_ONLY = Text("/etc/pve cannot be written on {node} yet, although corosync has quorum", code="join.pmxcfs-read-only")
NAME_TAKEN = Text(
    "Cluster {cluster} already has a node named {node}",
    code="join.name-taken",
    traits=FindingTrait.WRONG_IF_REINSTALLED,
)
INTERFACES = Text(
    "The interface sections in corosync.conf ({numbers}) do not match the nodes' links ({links}), so Proxmox "
    "VE rejects joins",
    code="join.interface-mismatch",
)
HAS_GUESTS = Text("{node} has guests: {ids}", code="join.has-guests")
NO_PMXCFS = Text("/etc/pve is not mounted on {node}", code="join.pmxcfs-not-mounted")
HAS_CONF = Text("{node} already has a corosync.conf: {files}", code="join.conf-exists")
HAS_AUTHKEY = Text("{node} already has a cluster key: /etc/corosync/authkey", code="join.authkey-exists")
COROSYNC_RUNS = Text("corosync is running on {node}", code="join.corosync-running")
OTHER_MAJOR = Text(
    "{node} runs Proxmox VE {version}, a different major version from {others}", code="join.major-version-mismatch"
)
PORT_CLOSED = Text(
    "{node} cannot reach TCP port {port} on {member} ({address}): {how}",
    code="join.port-unreachable",
    traits=FindingTrait.NODE_ABSENT,
)
LINK_MISSING = Text("{node} has no address in {network}, the network of link {link}", code="join.link-address-missing")
LINK_AMBIGUOUS = Text(
    "{node} has several addresses in {network}, the network of link {link}: {addresses}",
    code="join.link-address-ambiguous",
)
NETWORK_UNKNOWN = Text("Cannot determine the network of link {link} on {member}", code="join.link-network-unknown")
LINK_UNKNOWN = Text("The cluster has no link {link}. Links: {links}", code="join.unknown-link")
ADDRESS_TAKEN = Text("{address} is already used by {other}", code="join.address-taken")
QDEVICE = Text(
    "The cluster has a QDevice (on {host}), which must be removed before adding a node", code="join.qdevice-configured"
)
ID_TAKEN = Text("Node ID {id} is already used by {other}", code="join.node-id-taken")
CLOCK = Text(
    "The clocks of {node} and {other} are {seconds} s apart; joining requires less than 1 s", code="join.clock-skew"
)
BOT_KEY = Text(
    "The bot's key is not in the cluster's authorized_keys: the join would lock the bot out of {node}",
    code="join.bot-key-missing",
)
SAME_KEY = Text(
    "The bot uses the root SSH key of {node}, which the cluster would accept from any address",
    code="join.bot-uses-node-key",
)
SECOND_FACTOR = Text(
    "root@pam uses two-factor authentication, which prevents an unattended join over the API", code="join.tfa-enabled"
)
NO_CERTIFICATE = Text(
    "{member} has no certificate in /etc/pve, so its fingerprint is unknown", code="join.member-certificate-missing"
)
COPIES_DIFFER = Text(
    "{member} and {other} hold different certificates for {member}: {fingerprint} and {copy}",
    code="join.certificate-mismatch",
)
WRONG_FINGERPRINT = Text(
    "Wrong fingerprint for {member}: given {given}, expected {fingerprint}", code="join.fingerprint-mismatch"
)
SERVES_OTHER = Text(
    "The certificate that {node} receives from {address}:8006 does not match {member}: got {served}, expected "
    "{fingerprint}",
    code="join.served-certificate-mismatch",
)
NO_ROOT_KEY = Text("root on {node} has no SSH key of its own (/root/.ssh/id_rsa)", code="join.root-key-missing")
NO_HOST_KEY = Text("{member} has no SSH host key", code="join.host-key-missing")
READ_FAILED = Text("Cannot read {what} on {node}: {why}", code="join.read-failed")

CHECK_NODE = Text("Try again. If it persists, check {node}")
MAKE_HOST_KEYS = Text("On {host}: ssh-keygen -A")
REPAIR = Text("Restore the bot's access to {node} first")
CHECK_CONFIG = Text("Check the nodes in config.toml")
CREATE_FIRST = Text("Create one first: /pve-cluster create NAME --node NODE")
TYPE_ADDRESS = Text("Use the member's address: /pve-cluster join IP --node {node}")
ANOTHER_MEMBER = Text("Restore access, or choose another member")
RESTORE = Text("Restore quorum first: {suggestion}", code="join.restore-quorum").suggest("expected")
BRING_BACK = Text(
    "Bring nodes online until {votes} votes are present: {nodes}. If they are permanently lost, join {node} "
    "with --votes {alone}, remove them, then set its quorum_votes back to 1 (corosync edit)"
)
RETRY = Text("Try again in a few seconds. If it persists: {suggestion}").suggest("links status")
WAIT = Text("Try again in about 10 s")
REMOVE_OLD = Text(
    "To replace an old node of that name, power it off and run {suggestion} first. A host with guests or in a "
    "cluster cannot be renamed"
).suggest("remove {node}")
ALREADY_HAS_CONF = (
    Text(
        "The node already has this cluster's config: {suggestion}. If it is stuck: {reset_command}. It cannot be "
        "renamed"
    )
    .suggest("status")
    .format(reset_command=Suggestion("reset {node}", has_button=False))
)
OTHER_NAME = Text(
    "To replace an old node of that name, run {suggestion} first. Otherwise rename the new host, there and in "
    "config.toml. This command renames and reboots it: `{command}`"
).suggest("remove {node}")
MOVE_GUESTS = Text(
    "A node must be empty to join: back up the guests elsewhere, remove them, and restore them afterwards"
)
RESET = Text("If it is stuck in a cluster, or was removed from one: {suggestion}", code="join.reset-node").suggest(
    "reset {node}"
)
REMOVE_KEY = Text("Move the leftover key aside. On {node}: mv /etc/corosync/authkey /etc/corosync/authkey.old")
STOP_COROSYNC = Text("On {node}: systemctl disable --now corosync")
UPGRADE = Text("Upgrade all nodes to the same major version first")
OPEN_PORT = Text("Open TCP {port} from {node} to {member} in Datacenter → Firewall and any external firewall")
GIVE_LINK = Text("Configure an address in that network, or specify one: --link{link} IP")
SAME_LINKS = Text("Omit this link: all nodes must have the same links")
FREE_ADDRESS = Text("Choose an unused address")
FIX_INTERFACES = Text("One section for each link, `interface {{ linknumber: N }}`: {suggestion}").suggest(
    "corosync edit"
)
DEVICE_FIRST = (
    Text("While all nodes are online: {suggestion}. After the join, only if the node count is even: {qdevice_command}")
    .suggest("qdevice remove")
    .format(qdevice_command=Suggestion("qdevice setup {host}", has_button=False))
)
ONLINE_FIRST = Text(
    "Bring all nodes online, then run `qdevice remove` and join. Set up the QDevice again only if the node count is even"
)
ALREADY_MEMBER = Text("{node} is already a member of this cluster: {suggestion}").suggest("status")
OTHER_ID = Text("Omit --nodeid to use a free ID")
SET_CLOCK = Text(
    "Compare both with chronyc tracking, and repair the time source. On a member with HA resources, disarm HA before "
    "systemctl restart chrony: a clock that jumps forward triggers the watchdog"
)
ADD_KEY = Text("On {member}, append this line to /root/.ssh/authorized_keys: {key}")
USE_SSH = Text("Join over SSH instead: add --use_ssh")
UPDATECERTS = Text("On {member}: pvecm updatecerts -f; systemctl reload-or-restart pveproxy")
OMIT_FINGERPRINT = Text("Omit --fingerprint to read it from the cluster, or use the node certificate's, not the CA's")
CHECK_PVEPROXY = Text(
    "Either pveproxy serves an old certificate (on {member}: systemctl reload-or-restart pveproxy), or another host has "
    "that address"
)
OWN_BOT_KEY = Text("Give the bot a dedicated key (`key` in config.toml), restricted with from=")
MAKE_KEY = Text("On {node}: ssh-keygen -t rsa -b 4096 -N '' -f /root/.ssh/id_rsa")
FACT_GUESTS = Text("the guest list")
FACT_LEFTOVERS = Text("the list of cluster files")
FACT_ADDRESSES = Text("the network addresses")
FACT_NAME = Text("the hostname's address")
FACT_COROSYNC = Text("the corosync state")
FACT_VERSION = Text("the Proxmox VE version")
FACT_CLOCK = Text("the clock")
FACT_KEYS = Text("the authorized SSH keys")
FACT_OWN_KEY = Text("root's public SSH key")
FACT_HOST_KEYS = Text("the SSH host keys")
FACT_CERTIFICATE = Text("the certificate")
FACT_SERVED = Text("the certificate served by the member")
FACT_TFA = Text("the two-factor settings of root@pam")
FACT_REACHABILITY = Text("the network probe results")
