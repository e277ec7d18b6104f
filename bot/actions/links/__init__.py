"""The `links` command: inspect, add, remove, prioritize and test corosync links.

Each subcommand has its own module. `common` holds the plan and report of those that edit corosync.conf.
"""

from __future__ import annotations

from bot.actions.links import add, common, failover, priority, remove, status
from bot.actions.links.facts import AddFacts, Facts
from bot.cluster.links import state
from bot.core.action import Action, Change, NoArgs, Subcommand
from bot.core.i18n import Text

STATUS = Subcommand(
    name="status",
    summary=Text(en="Show each link between each pair of nodes", fr="Afficher les liens entre chaque paire de nœuds"),
    args=NoArgs,
    facts=state.LinkFacts,
    further=status.followup_facts,
    report=status.report,
)
ADD = Subcommand(
    name="add",
    summary=Text(
        en="Add a link, with rollback if it does not connect",
        fr="Ajouter un lien, avec retour arrière en cas d'échec",
    ),
    args=add.Args,
    facts=AddFacts,
    further=add.followup_facts,
    report=common.report,
    change=common.build_change(add.check),
)
REMOVE = Subcommand(
    name="remove",
    summary=Text(
        en="Remove a redundant link",
        fr="Supprimer un lien redondant",
    ),
    args=remove.Args,
    facts=Facts,
    further=common.followup_facts,
    report=common.report,
    change=common.build_change(remove.check),
)
PRIORITY = Subcommand(
    name="priority",
    summary=Text(
        en="Set link priorities; the highest carries the traffic",
        fr="Définir les priorités ; la plus haute porte le trafic",
    ),
    args=priority.Args,
    facts=Facts,
    further=common.followup_facts,
    report=common.report,
    change=common.build_change(priority.check),
)
TEST = Subcommand(
    name="test",
    summary=Text(
        en="Test failover by briefly blocking a link on one node",
        fr="Tester la bascule en bloquant brièvement un lien d'un nœud",
    ),
    args=failover.Args,
    facts=failover.Facts,
    report=failover.report,
    change=Change(
        words=failover.summarize,
        check=failover.check,
        plan=failover.plan,
        rests_on=failover.preconditions,
        undo=failover.describe_undo,
        votes=failover.predict_votes,
        settle_s=failover.SETTLE_S,
        left=failover.failure_report,
    ),
)
HELP = Text(
    en="The link with the highest priority (0 to 255, default 1) carries the traffic; on a tie, the lowest "
    "number wins. Prefer a dedicated corosync network, with the management network as standby. Latency should "
    "stay below 5 ms.\n"
    "`add` needs one IP address per node, all in one subnet or each a routed /32. `remove` refuses to "
    "disconnect any two nodes. `add`, `remove` and `priority` apply without a restart and roll back if a "
    "required link does not connect.\n"
    "`test` blocks only corosync's UDP port on one link of one node for 15 s (or `--seconds`) and measures "
    "the failover. It aborts if a member is lost. A timer on the node removes the block even if the bot "
    "fails.\n"
    "Never check links with `corosync-cfgtool -R`, which reloads the whole cluster's config, or with `ip link "
    "set vmbr0 down`, which disconnects guests and your own session. `nc -zvu` proves nothing for UDP.",
    fr="Le lien de plus haute priorité (0 à 255, 1 par défaut) porte le trafic ; à égalité, le plus petit numéro "
    "l'emporte. Privilégiez un réseau dédié à corosync, avec le réseau d'administration en secours. La "
    "latence doit rester sous 5 ms.\n"
    "`add` exige une adresse IP par nœud, toutes dans un même sous-réseau ou chacune en /32 routé. `remove` "
    "refuse de déconnecter deux nœuds. `add`, `remove` et `priority` s'appliquent à chaud et reviennent en "
    "arrière si un lien requis ne se connecte pas.\n"
    "`test` bloque uniquement le port UDP de corosync sur un lien d'un nœud pendant 15 s (ou `--seconds`) et "
    "mesure la bascule. Il s'interrompt si un membre est perdu. Un minuteur sur le nœud lève le blocage même "
    "si le bot tombe en panne.\n"
    "Ne vérifiez jamais les liens avec `corosync-cfgtool -R`, qui recharge la configuration de tout le "
    "cluster, ni avec `ip link set vmbr0 down`, qui coupe les invités et votre session. `nc -zvu` ne prouve "
    "rien en UDP.",
)

ACTION = Action(
    name="links",
    summary=Text(en="corosync links between the nodes", fr="Liens corosync entre les nœuds"),
    verbs=(STATUS, ADD, REMOVE, PRIORITY, TEST),
    help=HELP,
)
