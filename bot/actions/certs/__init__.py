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
        en="Every node's certificates, and the one shown",
        fr="Les certificats de chaque nœud, et celui qui est montré",
    ),
    args=NoArgs,
    facts=status.Facts,
    further=status.followup_facts,
    report=status.report,
)
UPDATE = Subcommand(
    name="update",
    summary=Text(
        en="Write node files and SSH keys anew, on all nodes or one; changes no certificate",
        fr="Réécrire fichiers de nœud et clés SSH, sur tous les nœuds ou un seul ; ne change aucun certificat",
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
        en="Sign a new certificate for a node, and have its pveproxy show it",
        fr="Signer un nouveau certificat pour un nœud, et le faire montrer par son pveproxy",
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
        en="Give the cluster a new CA, and every node a certificate of it; needs approval",
        fr="Donner au cluster une nouvelle CA, et à chaque nœud un certificat d'elle ; demande approbation",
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
        en="The certificates to keep elsewhere, and how to copy the keys by hand; reads only",
        fr="Les certificats à garder ailleurs, et comment copier les clés à la main ; ne fait que lire",
    ),
    args=NoArgs,
    facts=backup.Facts,
    report=backup.report,
)
HELP = Text(
    en="Reads pve-root-ca.pem, pve-ssl.pem and pveproxy-ssl.pem on each node. pveproxy shows pveproxy-ssl.pem where it "
    "exists (your own or ACME's), else pve-ssl.pem; the fingerprint that a join needs is the one of the certificate "
    "shown, not of the CA, and not of SSH. It changes with every renewal: take it fresh.\n"
    "`update` runs `pvecm updatecerts`, which works on the node where it runs, so once on each; without --force it leaves "
    "a certificate alone, even an expired one. `renew` is `pvecm updatecerts --force` and a reload of pveproxy, which shows "
    "the old one until then; it never touches pveproxy-ssl.pem. Proxmox VE renews its own by itself 14 days before the end.\n"
    "`renew-ca` archives the CA on one node, removes it, makes a new one and a certificate of it on each node: updatecerts alone "
    "keeps a CA that is there, even a broken one. All nodes must be there, and every fingerprint changes.\n"
    "`acme`: an account, a plugin for DNS with the secrets that config.toml points to, each node's domains, then the order; "
    "Proxmox VE renews it 30 days before the end. There is no `pvenode acme cert list`: it is `pvenode cert info`.",
    fr="Lit pve-root-ca.pem, pve-ssl.pem et pveproxy-ssl.pem sur chaque nœud. pveproxy montre pveproxy-ssl.pem s'il "
    "existe (le vôtre ou celui d'ACME), sinon pve-ssl.pem ; l'empreinte demandée pour rejoindre est celle du certificat "
    "montré, pas de la CA, ni de SSH. Elle change à chaque renouvellement : relisez-la.\n"
    "`update` exécute `pvecm updatecerts`, qui n'agit que sur le nœud où il s'exécute, donc une fois sur chacun ; sans "
    "--force il ne touche pas à un certificat, même expiré. `renew`, c'est `pvecm updatecerts --force` puis un rechargement "
    "de pveproxy, qui montre l'ancien jusque-là ; pveproxy-ssl.pem n'est jamais touché. Proxmox VE renouvelle le sien seul "
    "14 jours avant la fin.\n"
    "`renew-ca` archive la CA sur un nœud, l'enlève, en fait une nouvelle et un certificat d'elle sur chaque nœud : updatecerts seul "
    "garde une CA présente, même abîmée. Tous les nœuds doivent être là, et chaque empreinte change.\n"
    "`acme` : un compte, un plugin DNS avec les secrets que désigne config.toml, les domaines de chaque nœud, puis la commande ; "
    "Proxmox VE le renouvelle 30 jours avant la fin. `pvenode acme cert list` n'existe pas : c'est `pvenode cert info`.",
)
ACTION = Action(
    name="certs",
    summary=Text(
        en="Certificates: who signed them, how long they last, and new ones",
        fr="Certificats : signés par qui, valables combien de temps, et de nouveaux",
    ),
    verbs=(STATUS, UPDATE, RENEW, RENEW_CA, BACKUP, *SUBCOMMANDS),
    help=HELP,
)
