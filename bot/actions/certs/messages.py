"""Messages shared by the `certs` subcommands, mostly fixes for refusals."""

from bot.core.i18n import Text
from bot.core.wording.enrollment import init_command


def node_count(n: int) -> Text:
    return NODE_COUNT.format(n=n)


CHECK_CONFIG = Text("Check the nodes in config.toml")
CONFIGURE = Text("Select one node at a time with --node, or enroll all members. On the bot's host: {command}").format(
    command=init_command()
)
FIX_CONNECTION = Text("Restore the bot's connection to the node first")
ONE_BY_ONE = Text("Restore the bot's connection to the node, or select the others one at a time with --node")
MANUAL_FIX = Text("On {node}: pvecm updatecerts --force; systemctl reload-or-restart pveproxy")
START_COROSYNC = Text("Check {suggestion}").suggest("corosync log")
STATUS = Text("Check {suggestion} first").suggest("status")
WAIT = Text(
    "This is normal just after startup; try again. If it persists, on {node}: {log_command}; df /var/lib/pve-cluster"
).suggest_log("journalctl -u pve-cluster")
RETRY = Text("Try again when the node responds")
RESTART = Text(
    "On {node}: systemctl restart pveproxy. If that fails: {log_command}", code="cert.restart-pveproxy"
).suggest_log("journalctl -u pveproxy -n 50")
CHECK_LATER = Text(
    "The step is not retried. When the node responds, check {suggestion}", code="cert.check-later"
).suggest("certs")
NONE = Text("none")
FACT_CA = Text("the CA files")
FACT_CERTIFICATES = Text("the certificates")
FACT_FILES = Text("the file timestamps")
FACT_RING = Text("the corosync status")
FACT_WRITES = Text("the state of /etc/pve")
NODE_COUNT = Text("{n} {n:node|nodes}")
MAY_RENEW_CA = Text(
    "Since pve-cluster 9.1.8, this also renews a cluster CA that expires within two years or lacks keyUsage. Its key "
    "stays, so node certificates remain valid",
    code="cert.may-renew-ca",
)
