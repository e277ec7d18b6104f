"""`/pve-cluster qdevice`: inspect, set up, remove or restore the cluster's external vote.

Each subcommand has its own module. `prepare` and `qnetd_host` cover the host outside the cluster that runs qnetd.
"""

from __future__ import annotations

from bot.actions.qdevice import followup, remove, restore, setup, status
from bot.actions.qdevice.facts import Facts, RemoveArgs, SetupArgs
from bot.core.action import Action, Change, NoArgs, Subcommand
from bot.core.i18n import Text

ACTION = Action(
    name="qdevice",
    summary=Text(
        en="The outside vote: configured, connected, counted? Set it up, remove it",
        fr="La voix extérieure : configurée, connectée, comptée ? L'installer, la retirer",
    ),
    verbs=(
        Subcommand(
            name="status",
            summary=Text(en="Show the QDevice as each node has it", fr="Afficher le QDevice vu par chaque nœud"),
            args=NoArgs,
            facts=status.Facts,
            report=status.report,
        ),
        Subcommand(
            name="setup",
            summary=Text(
                en="Set up a QDevice: qnetd on a host outside the cluster; needs approval",
                fr="Installer un QDevice : qnetd sur un hôte hors du cluster ; demande approbation",
            ),
            args=SetupArgs,
            facts=Facts,
            report=setup.report,
            further=followup.setup_followup_facts,
            change=Change(
                words=setup.summarize,
                check=setup.check,
                plan=setup.plan,
                rests_on=setup.preconditions,
                undo=setup.describe_undo,
                votes=setup.predict_votes,
                settle_s=setup.SETTLE_S,
                left=setup.failure_report,
            ),
        ),
        Subcommand(
            name="remove",
            summary=Text(
                en="Remove the QDevice, or what a setup that broke off left; needs approval",
                fr="Retirer le QDevice, ou ce qu'une installation interrompue a laissé ; demande approbation",
            ),
            args=RemoveArgs,
            facts=Facts,
            report=remove.report,
            further=followup.remove_followup_facts,
            change=Change(
                words=remove.summarize,
                check=remove.check,
                plan=remove.plan,
                rests_on=remove.preconditions,
                undo=remove.describe_undo,
                votes=remove.predict_votes,
                settle_s=remove.SETTLE_S,
                left=remove.failure_report,
            ),
        ),
        Subcommand(
            name="restore",
            summary=Text(
                en="Restore the QDevice's votes after expected N suspended them; needs approval",
                fr="Rétablir les voix du QDevice suspendues par expected N ; demande approbation",
            ),
            args=NoArgs,
            facts=restore.Facts,
            report=restore.report,
            change=Change(
                words=restore.summarize,
                check=restore.check,
                plan=restore.plan,
                rests_on=restore.preconditions,
                undo=restore.describe_undo,
                votes=restore.predict_votes,
                settle_s=restore.SETTLE_S,
                left=restore.failure_report,
            ),
        ),
    ),
    help=Text(
        en="status compares corosync.conf, the QDevice column of corosync and corosync-qdevice-tool on every node. When qnetd is "
        "unreachable corosync shows A,NV and not NA: the daemon is alive, the vote is missing. A QDevice is recommended for two "
        "nodes, useful for any even number, and not advised for an odd one. setup and remove are pvecm qdevice setup and remove, "
        "on the member with the lowest id; both want all nodes online. setup needs corosync-qdevice on every node, corosync-qnetd "
        "on the other host, TCP 5403 from each node to it, and root's login from that member to the host and to every node. An "
        "odd number of nodes, or what is left of an earlier setup, needs --force. setup --prepare installs and starts what is missing, "
        "on the other host over the bot's own login there ([clusters.<name>.qnetd]), and lets root of that member in there for the "
        "setup only. remove also undoes a setup that broke off; remove --server then stops and removes qnetd on its host, if no "
        "other cluster is or was set up with it.",
        fr="status compare corosync.conf, la colonne Qdevice de corosync et corosync-qdevice-tool sur chaque nœud. Quand qnetd est "
        "injoignable, corosync affiche A,NV et non NA : le démon répond, la voix manque. Un QDevice est recommandé pour deux "
        "nœuds, utile pour tout nombre pair, déconseillé pour un nombre impair. setup et remove sont pvecm qdevice setup et remove, "
        "sur le membre de plus petit id ; les deux veulent tous les nœuds en ligne. setup demande corosync-qdevice sur chaque nœud, "
        "corosync-qnetd sur l'autre hôte, TCP 5403 de chaque nœud vers lui, et la connexion de root de ce membre à l'hôte et à "
        "chaque nœud. Un nombre impair de nœuds, ou des restes d'une installation, demande --force. setup --prepare installe et "
        "démarre ce qui manque, sur l'autre hôte par l'accès du bot ([clusters.<nom>.qnetd]), et n'y laisse entrer le root de ce "
        "membre que pour l'installation. remove annule aussi une installation interrompue ; remove --server arrête et enlève ensuite "
        "qnetd sur son hôte, si aucun autre cluster n'y est ou n'y fut installé.",
    ),
)
