"""`/pve-cluster updates`: show pending updates, refresh the package lists, or finish an interrupted installation."""

from __future__ import annotations

from bot.actions.updates import refresh, repair, status
from bot.core.action import Action, Subcommand
from bot.core.i18n import Text

ACTION = Action(
    name="updates",
    summary=Text(en="Pending updates and reboots", fr="Mises à jour et redémarrages en attente"),
    verbs=(
        Subcommand(
            name="updates",
            summary=Text(en="Show what each node needs", fr="Afficher ce qui est en attente sur chaque nœud"),
            args=status.Args,
            facts=status.Facts,
            report=status.report,
            on=status.nodes_to_query,
        ),
        Subcommand(
            name="refresh",
            summary=refresh.REFRESH,
            args=status.Args,
            facts=refresh.Facts,
            report=refresh.report,
            on=status.nodes_to_query,
            change=refresh.CHANGE,
        ),
        Subcommand(
            name="repair",
            summary=Text(en="Finish an interrupted installation", fr="Terminer une installation interrompue"),
            args=repair.Args,
            facts=repair.Facts,
            report=repair.report,
            on=lambda args: (args.node,),
            change=repair.CHANGE,
        ),
    ),
    help=Text(
        en="Simulates `apt-get dist-upgrade` on each node and compares the running kernel with the one that boots "
        "next. After a failed refresh, including the node's own daily one, its updates are unknown.\n\n"
        "To install the updates, use `update NODE`.",
        fr="Simule `apt-get dist-upgrade` sur chaque nœud et compare le noyau actif à celui du prochain démarrage. "
        "Après l'échec d'une actualisation, même quotidienne, les mises à jour du nœud sont inconnues.\n\n"
        "Pour installer les mises à jour, utilisez `update NODE`.",
    ),
)
