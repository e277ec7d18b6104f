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
        en="Show the file, the timeouts in force, and nodes whose copy differs",
        fr="Afficher le fichier, les délais en vigueur et les nœuds dont la copie diffère",
    ),
    args=NoArgs,
    facts=show.Facts,
    report=show.report,
)
LINT = Subcommand(
    name="lint",
    summary=Text(
        en="Find what is wrong with the file, beyond what corosync checks",
        fr="Trouver ce qui ne va pas dans le fichier, au-delà de ce que corosync vérifie",
    ),
    args=NoArgs,
    facts=report.LintFacts,
    report=report.report,
)
LOG = Subcommand(
    name="log",
    summary=Text(
        en="Show the last lines of corosync's log, explained",
        fr="Afficher et expliquer les dernières lignes du journal de corosync",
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
        en="Change settings of the file on all nodes at once, and go back if it does not hold; needs approval",
        fr="Changer des réglages du fichier sur tous les nœuds, et revenir s'il ne tient pas ; demande approbation",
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
        en="Open the whole file in a form, where Slack asks; what is sent goes the way of `set`",
        fr="Ouvrir tout le fichier dans un formulaire, depuis Slack ; l'envoi suit le chemin de `set`",
    ),
    args=NoArgs,
    facts=edit.Facts,
    report=edit.report,
)
REPLACE = Subcommand(
    name="replace",
    summary=Text(
        en="What the form of `edit` sends: the whole new file, as one word; needs approval",
        fr="Ce que le formulaire de `edit` envoie : tout le nouveau fichier, en un mot ; demande approbation",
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
        en="Have every node load the file that lies there, as `corosync-cfgtool -R` does; needs approval",
        fr="Faire charger par chaque nœud le fichier qui y est, comme `corosync-cfgtool -R` ; demande approbation",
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
    en="`show` reads /etc/pve/corosync.conf and /etc/corosync/corosync.conf on every node, and asks the running corosync "
    "(`corosync-cmapctl`) what it really uses. The default token is 3000 ms since corosync 3.1, not 1000, plus a "
    "coefficient of 650 ms (125 in clusters made since pve-cluster 9.1) for each node from the third on.\n"
    "`lint` reads the same files: `corosync -t` accepts far too much, so it is not relied upon. There is no "
    "`corosync-cfgtool -c`. `log` reads `journalctl -u corosync`.\n"
    "Beware: saving /etc/pve/corosync.conf applies it at once on all nodes, even if it is wrong; each change needs a "
    "greater config_version; a restart of corosync is rarely needed. Change the token only, leave out `consensus` "
    "(1.2 × the effective token by itself), and do not copy `join`, `max_messages` or retransmits from old examples. "
    "`corosync-cfgtool -R` does not show rings: it reloads the file on the whole cluster.\n"
    "`set` tries the new file with corosync on every node, puts it in place under pvecm's own lock with the next version, looks "
    "whether it holds, and goes back by itself if not. Approvers see the diff and the effective timeouts. HA is disarmed around it where pve-ha-manager can (5.1.3). What holds "
    "only from the next start of corosync on is written with `--at-restart`. `edit` opens the whole file in a form of Slack's "
    "(3000 characters), and sends it the same way.\n"
    "`reload` is `corosync-cfgtool -R`, once all nodes are there with one file that corosync and the lint take: for a node that did not "
    "load it, and for the timers of the links.\n"
    "`restart` takes one node after the other: each begins only while all are in the ring and the others keep the quorum without it, "
    "and ends when it is back and its /etc/pve takes writes; `--node` takes one only. `stop` and `start` are for one node: `stop` is "
    "refused where the others would lose the quorum or HA has services there, for a node with HA and without corosync resets itself "
    "after 60 s. Guests go on in all three.",
    fr="`show` lit /etc/pve/corosync.conf et /etc/corosync/corosync.conf sur chaque nœud, et demande au corosync en marche "
    "(`corosync-cmapctl`) ce qu'il utilise vraiment. Le token par défaut est de 3000 ms depuis corosync 3.1, pas 1000, "
    "plus un coefficient de 650 ms (125 dans les clusters créés depuis pve-cluster 9.1) par nœud à partir du troisième.\n"
    "`lint` lit les mêmes fichiers : `corosync -t` accepte beaucoup trop, on ne s'y fie pas. `corosync-cfgtool -c` "
    "n'existe pas. `log` lit `journalctl -u corosync`.\n"
    "Attention : enregistrer /etc/pve/corosync.conf l'applique aussitôt sur tous les nœuds, même faux ; chaque "
    "modification demande un config_version plus grand ; redémarrer corosync est rarement nécessaire. Ne changez que le "
    "token, n'écrivez pas `consensus` (1,2 × le token effectif, de lui-même), et ne recopiez pas `join`, `max_messages` "
    "ni les retransmissions d'anciens exemples. `corosync-cfgtool -R` ne montre pas les anneaux : il recharge le fichier "
    "sur tout le cluster.\n"
    "`set` essaie le nouveau fichier avec corosync sur chaque nœud, le met en place sous le verrou même de pvecm avec la version "
    "suivante, regarde s'il tient, et revient de lui-même sinon. Les approbateurs voient le diff et les délais effectifs. La HA est désarmée le temps du changement là où pve-ha-manager le "
    "permet (5.1.3). Ce qui ne vaut qu'au prochain démarrage de corosync s'écrit avec `--at-restart`. `edit` ouvre tout le "
    "fichier dans un formulaire de Slack (3000 caractères), et l'envoie par le même chemin.\n"
    "`reload` est `corosync-cfgtool -R`, quand tous les nœuds sont là avec un même fichier que corosync et le lint acceptent : pour un "
    "nœud qui ne l'a pas chargé, et pour les minuteries des liens.\n"
    "`restart` prend un nœud après l'autre : chacun ne commence que si tous sont dans l'anneau et que les autres gardent le quorum sans "
    "lui, et finit quand il est revenu et que son /etc/pve accepte les écritures ; `--node` n'en prend qu'un. `stop` et `start` valent "
    "pour un nœud : `stop` est refusé si les autres perdraient le quorum ou si la HA y a des services, car un nœud avec HA et sans "
    "corosync se réinitialise après 60 s. Les machines continuent dans les trois cas.",
)

ACTION = Action(
    name="corosync",
    summary=Text(en="corosync's file, timeouts and log", fr="Le fichier, les délais et le journal de corosync"),
    verbs=(SHOW, LINT, LOG, SET, EDIT, REPLACE, RELOAD, *service.SUBCOMMANDS),
    help=HELP,
)
