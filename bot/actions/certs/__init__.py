"""The `certs` command: inspect, back up and renew node certificates and the cluster CA.

Each subcommand has its own module. The others hold the facts, checks, steps and messages they share.
"""

from bot.actions.certs import backup, renew, renew_ca, status, update
from bot.actions.certs.acme.subcommands import SUBCOMMANDS
from bot.actions.certs.facts import Facts, followup_facts
from bot.core.action import Action, Change, NoArgs, Subcommand
from bot.core.change_modules import change_from_module
from bot.core.i18n import Text

STATUS = Subcommand(
    name="status",
    summary=Text("Show each node's certificates and expiry dates"),
    examples=("certs",),
    args=NoArgs,
    facts=status.Facts,
    followup_reads=status.followup_facts,
    report=status.report,
)
UPDATE = Subcommand(
    name="update",
    summary=Text("Refresh node files and SSH keys, keeping certificates"),
    args=update.Args,
    facts=Facts,
    on=update.nodes_to_query,
    followup_reads=followup_facts,
    report=update.report,
    change=change_from_module(update, update.check, settle_s=update.SETTLE_S, failure_report=update.failure_report),
)
RENEW = Subcommand(
    name="renew",
    summary=Text("Renew a node's certificate and reload pveproxy"),
    form_title=Text("Renew a certificate"),
    examples=("certs renew --node pve03",),
    args=renew.Args,
    facts=Facts,
    on=renew.nodes_to_query,
    followup_reads=followup_facts,
    report=renew.report,
    change=change_from_module(renew, renew.check, settle_s=renew.SETTLE_S, failure_report=renew.failure_report),
)
RENEW_CA = Subcommand(
    name="renew-ca",
    summary=Text("Replace the cluster CA and all node certificates"),
    args=NoArgs,
    facts=Facts,
    followup_reads=followup_facts,
    report=renew_ca.report,
    change=Change(
        summary=renew_ca.summarize,
        check=renew_ca.check,
        plan=renew_ca.plan,
        preconditions=renew_ca.preconditions,
        undo=renew_ca.describe_undo,
        votes=renew_ca.predict_votes,
        confirm=renew_ca.confirmation_word,
        settle_s=renew_ca.SETTLE_S,
        failure_report=renew_ca.failure_report,
    ),
)
BACKUP = Subcommand(
    name="backup",
    summary=Text("Export certificates and show how to back up the keys"),
    args=NoArgs,
    facts=backup.Facts,
    report=backup.report,
)
HELP = Text(
    "pveproxy serves pveproxy-ssl.pem (custom or ACME) if it exists, otherwise pve-ssl.pem. A join needs the "
    "served certificate's fingerprint, not the CA or SSH one. It changes with every renewal.\n"
    "`update` runs `pvecm updatecerts` on each node and keeps the certificates of the current CA, even expired "
    "ones. "
    "`renew` adds --force and reloads pveproxy; it keeps a usable pveproxy-ssl.pem. Proxmox VE renews "
    "pve-ssl.pem 14 days before it expires.\n"
    "`renew-ca` archives and replaces the CA, which updatecerts keeps even if it is invalid. All nodes must "
    "be online, and every fingerprint changes.\n"
    "`acme`: register an account, add a DNS plugin (credentials are referenced in config.toml), set the "
    "domains, then order. Renewal is automatic. To list certificates on a node, run "
    "`pvenode cert info`; "
    "there is no `pvenode acme cert list`."
)
ACTION = Action(
    name="certs",
    group="maintenance",
    summary=Text("Inspect and renew certificates"),
    subcommands=(STATUS, UPDATE, RENEW, RENEW_CA, BACKUP, *SUBCOMMANDS),
    help=HELP,
)
