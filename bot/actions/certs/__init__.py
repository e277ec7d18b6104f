"""The `certs` command: inspect, back up and renew node certificates and the cluster CA.

Each subcommand has its own module. The others hold the facts, checks, steps and messages they share.
"""

from __future__ import annotations

from bot.actions.certs import backup, renew, renew_ca, status, update
from bot.actions.certs.acme.subcommands import SUBCOMMANDS
from bot.actions.certs.facts import Facts, followup_facts
from bot.core.action import Action, Change, NoArgs, Subcommand
from bot.core.i18n import Text

STATUS = Subcommand(
    name="status",
    summary=Text(
        en="Show each node's certificates and expiry dates",
        fr="Afficher les certificats et leur expiration",
    ),
    args=NoArgs,
    facts=status.Facts,
    further=status.followup_facts,
    report=status.report,
)
UPDATE = Subcommand(
    name="update",
    summary=Text(
        en="Refresh node files and SSH keys, keeping certificates",
        fr="Actualiser les fichiers des nœuds et les clés SSH",
    ),
    args=update.Args,
    facts=Facts,
    on=update.nodes_to_query,
    further=followup_facts,
    report=update.report,
    change=Change(
        words=update.summarize,
        check=update.check,
        plan=update.plan,
        rests_on=update.preconditions,
        undo=update.describe_undo,
        votes=update.predict_votes,
        settle_s=update.SETTLE_S,
        left=update.failure_report,
    ),
)
RENEW = Subcommand(
    name="renew",
    summary=Text(
        en="Renew a node's certificate and reload pveproxy",
        fr="Renouveler le certificat d'un nœud et recharger pveproxy",
    ),
    args=renew.Args,
    facts=Facts,
    on=renew.nodes_to_query,
    further=followup_facts,
    report=renew.report,
    change=Change(
        words=renew.summarize,
        check=renew.check,
        plan=renew.plan,
        rests_on=renew.preconditions,
        undo=renew.describe_undo,
        votes=renew.predict_votes,
        settle_s=renew.SETTLE_S,
        left=renew.failure_report,
    ),
)
RENEW_CA = Subcommand(
    name="renew-ca",
    summary=Text(
        en="Replace the cluster CA and all node certificates",
        fr="Remplacer la CA et les certificats de tous les nœuds",
    ),
    args=NoArgs,
    facts=Facts,
    further=followup_facts,
    report=renew_ca.report,
    change=Change(
        words=renew_ca.summarize,
        check=renew_ca.check,
        plan=renew_ca.plan,
        rests_on=renew_ca.preconditions,
        undo=renew_ca.describe_undo,
        votes=renew_ca.predict_votes,
        confirm=renew_ca.confirmation_word,
        settle_s=renew_ca.SETTLE_S,
        left=renew_ca.failure_report,
    ),
)
BACKUP = Subcommand(
    name="backup",
    summary=Text(
        en="Export certificates and show how to back up the keys",
        fr="Exporter les certificats et expliquer la sauvegarde des clés",
    ),
    args=NoArgs,
    facts=backup.Facts,
    report=backup.report,
)
HELP = Text(
    en="pveproxy serves pveproxy-ssl.pem (custom or ACME) if it exists, otherwise pve-ssl.pem. A join needs the "
    "served certificate's fingerprint, not the CA or SSH one. It changes with every renewal.\n"
    "`update` runs `pvecm updatecerts` on each node and keeps existing certificates, even expired ones. "
    "`renew` adds --force and reloads pveproxy; it never changes pveproxy-ssl.pem. Proxmox VE renews "
    "pve-ssl.pem 14 days before it expires.\n"
    "`renew-ca` archives and replaces the CA, which updatecerts keeps even if it is invalid. All nodes must "
    "be online, and every fingerprint changes.\n"
    "`acme`: register an account, add a DNS plugin (credentials are referenced in config.toml), set the "
    "domains, then order. Proxmox VE renews 30 days before expiry. To list certificates on a node, run "
    "`pvenode cert info`; "
    "there is no `pvenode acme cert list`.",
    fr="pveproxy présente pveproxy-ssl.pem (personnalisé ou ACME) s'il existe, sinon pve-ssl.pem. L'ajout d'un "
    "nœud exige l'empreinte du certificat présenté, pas celle de la CA ni de SSH. Elle change à chaque "
    "renouvellement.\n"
    "`update` lance `pvecm updatecerts` sur chaque nœud et conserve les certificats, même expirés. `renew` "
    "ajoute --force et recharge pveproxy, sans modifier pveproxy-ssl.pem. Proxmox VE renouvelle pve-ssl.pem "
    "14 jours avant son expiration.\n"
    "`renew-ca` archive et remplace la CA, qu'updatecerts conserve même invalide. Tous les nœuds doivent être "
    "en ligne et toutes les empreintes changent.\n"
    "`acme` : enregistrez un compte, ajoutez un plugin DNS (identifiants référencés dans config.toml), "
    "définissez les domaines, puis commandez. Proxmox VE renouvelle 30 jours avant l'expiration. Pour lister "
    "les certificats sur un nœud : `pvenode cert info` "
    "(`pvenode acme cert list` n'existe pas).",
)
ACTION = Action(
    name="certs",
    summary=Text(
        en="Inspect and renew certificates",
        fr="Consulter et renouveler les certificats",
    ),
    verbs=(STATUS, UPDATE, RENEW, RENEW_CA, BACKUP, *SUBCOMMANDS),
    help=HELP,
)
