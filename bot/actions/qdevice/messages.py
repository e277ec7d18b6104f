"""Suggested fixes and fact descriptions shared by the `qdevice` subcommands."""

from bot.core.i18n import Text
from bot.core.wording.suggestion import Suggestion

START_COROSYNC = Text("Find the cause: {suggestion}").suggest("diagnose")
CHECK_CONFIG = Text("Check the nodes in config.toml")
BRING_ONLINE = Text(
    "Bring {node} back first. If it is gone for good, `remove {node}` works with a QDevice, given quorum and no guests on {node}"
)
RESTORE = Text("Restore quorum first: {suggestion}").suggest("expected")
RETRY = Text("Try again in a few seconds. If this persists: {suggestion}").suggest("status")
WAIT = Text("Try again in about 10 s")
EXPIRES = Text("Wait for `pvecm` to finish; a stale lock expires after {seconds} s")
FINISH = Text("If no one is editing the file, remove it: rm {path}")
REPAIR_SSH = Text("On {executor}: ssh root@{address}. If the host key is unknown: pvecm updatecerts, on both nodes")
NO_ADDRESS = Text("/etc/pve/.members lists no address for the node")
GIVE_ADDRESS = Text(
    "On {node}, make the hostname resolve to the node's address in /etc/hosts. Check it with hostname --ip-address, "
    "or pve-cluster will not start again and HA fences the node. Then: systemctl restart pve-cluster"
)
REMOVE_FIRST = Text("To move the QDevice, remove it first: {suggestion}").suggest("qdevice remove")
UNDO_HALF = (
    Text("Check the connection to qnetd: {suggestion}. To start over: {qdevice_command}")
    .suggest("qdevice status")
    .format(qdevice_command=Suggestion("qdevice remove", has_button=False))
)
UNDO_LEFTOVERS = Text("Clean up with {suggestion}, or add --force").suggest("qdevice remove")
FORCE = Text("To proceed anyway, add --force")
DROP_MODE = Text("Remove {key} from the quorum section first")
MOVE_OUT = Text("Use a host outside the cluster")
OTHER_NETWORK = Text("Omit --network (pvecm ignores it), or give the subnet shared by the nodes and the QDevice")
INSTALL = Text("On {node}: apt install corosync-qdevice")
MAKE_KEY = Text("On {node}: ssh-keygen -t rsa -b 4096 -N '' -f /root/.ssh/id_rsa")
COPY_KEY = Text("Run once, interactively, on {executor}: ssh-copy-id -i /root/.ssh/id_rsa root@{address}")
ADD_LOGIN = Text("Omit the option, or enroll the QDevice's host first. On the bot's host: {command}")
REPAIR_LOGIN = Text("Check the bot's connection to {host}: pve-cluster-bot check")
OR_PREPARE = Text("{fix}. Or use --prepare")
OR_ENROLL = Text("{fix}. Or use --prepare, after running this on the bot's host: {command}")
OTHER_QNETD = Text("Check the address. To enroll another QDevice host, run on the bot's host: {command}")
REPAIR_DPKG = Text("On {host}: dpkg --configure -a; then apt-get -f install")
TRY_APT = Text("For details, run on {host}: apt-get check")
ADD_REPOSITORY = Text(
    "On {host}: apt-get update. Nodes need a Proxmox VE repository (pve-no-subscription if you have no "
    "subscription); the qnetd host uses Debian's."
)
UPGRADE_FIRST = Text("Upgrade {host} with your usual procedure, then try again")
WITHOUT_SERVER = Text("Keep qnetd installed: {suggestion}").suggest("qdevice remove")
DROP_SIGNED = Text(
    "Omit --server to keep qnetd. If a cluster no longer exists, run on {host}: rm "
    "/etc/corosync/qnetd/nssdb/cluster-NAME.crt"
)
MANUAL_FIX = Text("Omit --server, then check the dependencies on {host}: apt-get -s remove corosync-qnetd")
RENAME = Text("Use a different qnetd host, or identify the other cluster: corosync-qnetd-tool -l -v")
STATUS = Text("For details: {suggestion}").suggest("qdevice status")
FACT_RING = Text("the membership (node IDs)")
EXPECTED = Text("the expected votes")
VERSION = Text("the config version")
CLUSTER = Text("the cluster name")
FACT_QUORUM = Text("the quorum state")
FACT_MEMBERS = Text("/etc/pve/.members")
FACT_CONF = Text("corosync.conf")
FACT_DAEMON = Text("the corosync-qdevice service")
FACT_STORE = Text("the QDevice certificates")
FACT_CHANGE = Text("the corosync.conf lock")
FACT_ADDRESSES = Text("the IP addresses")
FACT_KEY = Text("root's SSH key")
FACT_REACHABILITY = Text("connectivity to the qnetd host")
FACT_QNETD = Text("the qnetd service")
FACT_HOST_KEYS = Text("the SSH host keys")
FACT_LOGINS = Text("the temporary logins")
FACT_CERTIFICATES = Text("the signed certificates")
FACT_APT = Text("apt's planned changes")
FACT_TRUST = Text("root's SSH access")
