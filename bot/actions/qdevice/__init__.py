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
        en="Check, set up or remove the QDevice (external vote)",
        fr="Vérifier, configurer ou retirer le QDevice (voix externe)",
    ),
    verbs=(
        Subcommand(
            name="status",
            summary=Text(en="Show the QDevice status on each node", fr="Afficher l'état du QDevice sur chaque nœud"),
            args=NoArgs,
            facts=status.Facts,
            report=status.report,
        ),
        Subcommand(
            name="setup",
            summary=Text(
                en="Set up a QDevice on a host outside the cluster",
                fr="Configurer un QDevice sur un hôte hors du cluster",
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
                en="Remove the QDevice or clean up an interrupted setup",
                fr="Retirer le QDevice ou nettoyer une installation interrompue",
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
                en="Restore the QDevice's votes after `expected N`",
                fr="Rétablir les voix du QDevice après `expected N`",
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
        en="A QDevice is recommended for two nodes, useful for any even number and not advised for an odd number. If "
        "qnetd is unreachable, corosync shows A,NV rather than NA: the daemon is alive but not voting.\n"
        "`setup` and `remove` run `pvecm qdevice` on the member with the lowest ID and need all nodes online. "
        "`setup` also needs corosync-qdevice on every node, corosync-qnetd on the external host, TCP 5403 open to "
        "that host, and root SSH from that member to the host and every node. An odd node count or leftovers from "
        "an earlier setup require `--force`.\n"
        "`setup --prepare` installs and starts anything missing and grants temporary root SSH access, using the "
        "login in [clusters.<name>.qnetd]. `remove --server` also uninstalls qnetd, unless another cluster is or "
        "was set up with it.",
        fr="Un QDevice est recommandé pour deux nœuds, utile pour tout nombre pair et déconseillé pour un nombre "
        "impair. Si qnetd est injoignable, corosync affiche A,NV et non NA : le démon est actif, mais ne vote "
        "pas.\n"
        "`setup` et `remove` exécutent `pvecm qdevice` sur le membre de plus petit ID et exigent que tous les "
        "nœuds soient en ligne. `setup` exige aussi corosync-qdevice sur chaque nœud, corosync-qnetd sur l'hôte "
        "externe, TCP 5403 ouvert vers cet hôte, et un accès SSH root de ce membre vers l'hôte et chaque nœud. Un "
        "nombre impair de nœuds ou les restes d'une installation précédente demandent `--force`.\n"
        "`setup --prepare` installe et démarre ce qui manque et accorde un accès SSH root temporaire, via le "
        "compte défini dans [clusters.<name>.qnetd]. `remove --server` désinstalle aussi qnetd, sauf si un autre "
        "cluster l'utilise ou l'a utilisé.",
    ),
)
