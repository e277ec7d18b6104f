"""The `corosync` command: inspect and change corosync.conf, read the log and control the service.

This package holds the subcommands' arguments, checks and reports. Parsing and safely replacing the file belong in
`bot.cluster`.
"""

from __future__ import annotations

from bot.actions.corosync import conf_change, edit, reload, service
from bot.actions.corosync.conf_change import check
from bot.cluster.changes.conf_outcome import SETTLE_S
from bot.cluster.changes.conf_update import ConfUpdateFacts
from bot.cluster.conf.lint import report
from bot.cluster.corosync import show
from bot.cluster.health import corosync_log
from bot.core.action import Action, Change, NoArgs, Subcommand
from bot.core.i18n import Text

SHOW = Subcommand(
    name="show",
    summary=Text(
        en="Show corosync.conf, effective timeouts and differing copies",
        fr="Afficher corosync.conf, les délais et les copies divergentes",
    ),
    args=NoArgs,
    facts=show.Facts,
    report=show.report,
)
LINT = Subcommand(
    name="lint",
    summary=Text(
        en="Check corosync.conf for mistakes",
        fr="Rechercher les erreurs dans corosync.conf",
    ),
    args=NoArgs,
    facts=report.LintFacts,
    report=report.report,
)
LOG = Subcommand(
    name="log",
    summary=Text(
        en="Show and explain the recent corosync log",
        fr="Afficher et expliquer le journal récent de corosync",
    ),
    args=corosync_log.Args,
    facts=corosync_log.Facts,
    report=corosync_log.report,
    on=corosync_log.target_nodes,
)
CHANGE = Change(
    words=conf_change.summarize,
    check=check,
    plan=conf_change.plan,
    rests_on=conf_change.preconditions,
    undo=conf_change.describe_undo,
    votes=conf_change.predict_votes,
    statement=conf_change.attestation,
    settle_s=SETTLE_S,
    left=conf_change.failure_report,
)
SET = Subcommand(
    name="set",
    summary=Text(
        en="Change settings on all nodes, with automatic rollback",
        fr="Modifier des paramètres, avec retour arrière automatique",
    ),
    args=conf_change.SetArgs,
    facts=ConfUpdateFacts,
    further=conf_change.followup_facts,
    report=conf_change.report,
    change=CHANGE,
)
EDIT = Subcommand(
    name="edit",
    summary=Text(
        en="Edit corosync.conf in a Slack form",
        fr="Modifier corosync.conf dans un formulaire Slack",
    ),
    args=NoArgs,
    facts=edit.Facts,
    report=edit.report,
)
REPLACE = Subcommand(
    name="replace",
    summary=Text(
        en="Replace corosync.conf (submitted by `edit`)",
        fr="Remplacer corosync.conf (envoyé par `edit`)",
    ),
    args=conf_change.ReplaceArgs,
    facts=ConfUpdateFacts,
    further=conf_change.followup_facts,
    report=conf_change.report,
    change=CHANGE,
)
RELOAD = Subcommand(
    name="reload",
    summary=Text(
        en="Reload corosync.conf on all nodes",
        fr="Recharger corosync.conf sur tous les nœuds",
    ),
    args=NoArgs,
    facts=reload.Facts,
    report=reload.report,
    change=Change(
        words=reload.summarize,
        check=reload.check,
        plan=reload.plan,
        rests_on=reload.preconditions,
        undo=reload.describe_undo,
        votes=reload.predict_votes,
        statement=reload.attestation,
        settle_s=SETTLE_S,
        left=reload.failure_report,
    ),
)
HELP = Text(
    en="`show` compares /etc/pve/corosync.conf, /etc/corosync/corosync.conf and the running config on every "
    "node. `lint` finds mistakes that `corosync -t` accepts. There is no `corosync-cfgtool -c`.\n"
    "`set` and `edit` (up to 3000 characters) test the new file on every node, apply it and roll back if "
    "verification fails. HA is disarmed meanwhile (pve-ha-manager 5.1.3 or later). Settings that need a "
    "restart require `--at-restart`. A manual edit needs a higher config_version and applies to all nodes at "
    "once, even if it is wrong.\n"
    "To tune timeouts, change only `token`. It defaults to 3000 ms since corosync 3.1, plus 650 ms per node "
    "from the third (125 ms in clusters created since pve-cluster 9.1). `consensus` follows at 1.2 × that. Do "
    "not copy `join`, `max_messages` or retransmit values from old examples.\n"
    "`reload` runs `corosync-cfgtool -R`, which affects the whole cluster. `restart` is rarely needed; it "
    "takes one node at a time and keeps quorum. `stop` is refused if quorum would be lost or the node has HA "
    "resources, because it would be fenced after 60 s. Guests keep running.",
    fr="`show` compare /etc/pve/corosync.conf, /etc/corosync/corosync.conf et la configuration active de chaque "
    "nœud. `lint` trouve les erreurs que `corosync -t` accepte. `corosync-cfgtool -c` n'existe pas.\n"
    "`set` et `edit` (3000 caractères au plus) testent le fichier sur chaque nœud, l'appliquent et reviennent "
    "en arrière si la vérification échoue. La HA est désarmée entre-temps (pve-ha-manager 5.1.3 ou "
    "ultérieur). Les paramètres exigeant un redémarrage demandent `--at-restart`. Une modification manuelle "
    "exige un config_version supérieur et s'applique aussitôt partout, même erronée.\n"
    "Pour régler les délais, ne modifiez que `token` : 3000 ms par défaut depuis corosync 3.1, plus 650 ms "
    "par nœud à partir du troisième (125 ms pour les clusters créés depuis pve-cluster 9.1). `consensus` vaut "
    "1,2 × ce total. Ne reprenez pas `join`, `max_messages` ni les retransmissions d'anciens exemples.\n"
    "`reload` exécute `corosync-cfgtool -R`, qui agit sur tout le cluster. `restart`, rarement nécessaire, "
    "traite un nœud à la fois en conservant le quorum. `stop` est refusé s'il fait perdre le quorum ou si le "
    "nœud a des ressources HA (fencing après 60 s). Les invités restent en marche.",
)

ACTION = Action(
    name="corosync",
    summary=Text(en="corosync config, log and service", fr="Configuration, journal et service corosync"),
    verbs=(SHOW, LINT, LOG, SET, EDIT, REPLACE, RELOAD, *service.SUBCOMMANDS),
    help=HELP,
)
