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
    summary=Text(en="Show every link between every two nodes", fr="Afficher chaque lien entre chaque paire de nœuds"),
    args=NoArgs,
    facts=state.LinkFacts,
    further=status.followup_facts,
    report=status.report,
)
ADD = Subcommand(
    name="add",
    summary=Text(
        en="Add a link between all nodes, live, and go back if it does not connect; needs approval",
        fr="Ajouter un lien entre tous les nœuds, à chaud, et revenir s'il ne relie pas ; demande approbation",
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
        en="Remove a link that no two nodes need, live; needs approval",
        fr="Retirer un lien dont deux nœuds n'ont pas besoin, à chaud ; demande approbation",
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
        en="Set which link carries the traffic: the highest priority; you confirm it",
        fr="Régler quel lien porte le trafic : la plus haute priorité ; vous confirmez",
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
        en="Cut corosync's port on one link of one node for a while, and see whether another link carries; needs approval",
        fr="Couper un temps le port de corosync sur un lien d'un nœud, et voir si un autre porte ; demande approbation",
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
    en="`status` asks the running corosync of every node (`corosync-cmapctl -m stats`) and its log; priorities are in the "
    "file. Of several links the one with the higher priority carries the traffic, of equal ones the lowest number: give "
    "corosync's own network link 0 or the higher priority, the management network is the spare.\n"
    "Never use `corosync-cfgtool -R` to look: it reloads the configuration of the whole cluster. Never test with "
    "`ip link set vmbr0 down`: it cuts guests and your own session, and the `up` is never run. A new link also needs its "
    "`interface` section with the linknumber; it is applied live, without a restart.\n"
    "Latency should stay below 5 ms. An answer of `nc -zvu` proves nothing with UDP.\n"
    "`add` wants one IP address of each node, all in one network, or each a /32 of its own where they are routed: corosync itself "
    "takes any address without a word. `remove` refuses the last link, and one without which two nodes would be apart now. Of `priority`, 0 to 255, the higher "
    "one wins; a link without one has 1. All three put a new corosync.conf in place as `corosync set` does: tried on every "
    "node, looked at, and gone back on by itself if a link that is to connect does not.\n"
    "`test N --node NODE` is how to test: for some seconds (15, or `--seconds`) it cuts nothing but corosync's UDP port on link N of "
    "NODE, watches that no member is lost and another link carries, and says how long the switch took. It is given up at once "
    "when it goes wrong, and a timer on the node ends it whoever dies.",
    fr="`status` interroge le corosync en marche de chaque nœud (`corosync-cmapctl -m stats`) et son journal ; les priorités "
    "sont dans le fichier. De plusieurs liens, celui de plus haute priorité porte le trafic, à égalité le plus petit "
    "numéro : donnez au réseau propre à corosync le lien 0 ou la plus haute priorité, le réseau d'administration sert de "
    "secours.\nN'utilisez jamais `corosync-cfgtool -R` pour regarder : il recharge la configuration de tout le cluster. "
    "Ne testez jamais avec `ip link set vmbr0 down` : cela coupe les machines et votre propre session, et le `up` n'est "
    "jamais exécuté. Un nouveau lien demande aussi sa section `interface` avec son linknumber ; il est appliqué à chaud, "
    "sans redémarrage.\nLa latence doit rester sous 5 ms. Une réponse de `nc -zvu` ne prouve rien en UDP.\n"
    "`add` veut une adresse IP de chaque nœud, toutes dans un même réseau, ou chacune en /32 si elles sont routées : corosync "
    "lui-même prend n'importe quelle adresse sans un mot. `remove` refuse le dernier lien, et celui sans lequel deux nœuds seraient séparés maintenant. "
    "Pour `priority`, de 0 à 255, la plus haute l'emporte ; un lien sans priorité a 1. Les trois mettent en place un nouveau "
    "corosync.conf comme `corosync set` : essayé sur chaque nœud, regardé, et abandonné de soi-même si un lien qui doit "
    "relier ne relie pas.\n"
    "`test N --node NODE` est la façon de tester : quelques secondes (15, ou `--seconds`), il ne coupe que le "
    "port UDP de corosync sur le lien N de NODE, regarde qu'aucun membre ne se perd et qu'un autre lien porte, et dit combien de "
    "temps a pris la bascule. Il est abandonné dès que cela tourne mal, et une minuterie du nœud y met fin quoi qu'il arrive.",
)

ACTION = Action(
    name="links",
    summary=Text(en="The networks between the nodes", fr="Les réseaux entre les nœuds"),
    verbs=(STATUS, ADD, REMOVE, PRIORITY, TEST),
    help=HELP,
)
