"""The `help` command: pages generated from the action declarations, and a few background topics."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from difflib import get_close_matches

from bot.commands.aliases import expand_alias
from bot.commands.usage import usage
from bot.core.action import Action, AnySubcommand, CodeBlock, Json, NoFacts, Report, Severity, Subcommand, Table
from bot.core.i18n import Text, UserError, verbatim
from bot.core.names import Topic

_SLASH = "/pve-cluster"


@dataclass(frozen=True)
class Args:
    topic: Topic | None = None


def help_action(actions: Mapping[str, Action]) -> Action:
    """Build the action that documents `actions` and itself."""

    def report(args: Args, _facts: NoFacts, _after: NoFacts) -> Report:
        return help_report({**actions, "help": itself}, args.topic)

    verb = Subcommand(name="help", summary=HELP_SUMMARY, args=Args, facts=NoFacts, report=report)
    itself = Action(name="help", summary=HELP_SUMMARY, verbs=(verb,), help=HELP_HELP.format(topics=", ".join(TOPICS)))
    return itself


def with_help(actions: Mapping[str, Action]) -> dict[str, Action]:
    return {**actions, "help": help_action(actions)}


def help_report(actions: Mapping[str, Action], topic: str | None) -> Report:
    """Return the help page for a topic, or raise `UserError` with the closest match."""
    if topic is None:
        return _overview(actions)
    if topic in actions:
        return _action_help(actions[topic])
    if topic in TOPICS:
        title, drawing = TOPICS[topic]
        return Report(Severity.NOTE, title, code=(CodeBlock(title, drawing),), next=(MORE,), data={"topic": topic})
    alias = expand_alias([topic])
    if alias != [topic]:
        return help_report(actions, alias[0])
    known = [*actions, *TOPICS]
    near = get_close_matches(topic, known, n=1, cutoff=0.5)
    hint = DID_YOU_MEAN.format(near=near[0]) if near else KNOWN_TOPICS.format(known=", ".join(known))
    raise UserError(NO_SUCH_TOPIC.format(topic=topic, hint=hint))


def _overview(actions: Mapping[str, Action]) -> Report:
    rows = tuple(_overview_row(action, verb) for action in actions.values() for verb in action.verbs)
    topics = tuple((f"{_SLASH} help {topic}", title) for topic, (title, _) in TOPICS.items())
    data: dict[str, Json] = {"actions": list[Json](actions), "topics": list[Json](TOPICS)}
    return Report(
        level=Severity.NOTE,
        headline=OVERVIEW,
        pairs=((ANYWHERE, CLUSTER_OPTION),),
        tables=(Table((TYPE, SHOWS), rows), Table((TYPE, EXPLAINS), topics)),
        next=(FIRST, EACH),
        data=data,
    )


def _overview_row(action: Action, verb: AnySubcommand) -> tuple[str, Text]:
    return f"{_SLASH} {usage(action, verb)}", action.summary if len(action.verbs) == 1 else verb.summary


def _action_help(action: Action) -> Report:
    rows = tuple((f"{_SLASH} {usage(action, verb)}", verb.summary) for verb in action.verbs)
    return Report(
        level=Severity.NOTE,
        headline=ABOUT.format(action=action.name, summary=action.summary),
        pairs=((WHAT_IT_DOES, action.help),) if action.help else (),
        tables=(Table((TYPE, SHOWS), rows),),
        next=(verbatim(f"{_SLASH} {action.name}"), MORE) if action.name != "help" else (MORE,),
        data={"action": action.name, "verbs": [_subcommand_data(action, verb) for verb in action.verbs]},
    )


def _subcommand_data(action: Action, verb: AnySubcommand) -> dict[str, Json]:
    return {"name": verb.name, "usage": usage(action, verb), "summary": verb.summary.render("en")}


OVERVIEW = Text(
    en="I look at Proxmox VE clusters and say how they are; what changes one is first asked of people",
    fr="Je regarde des clusters Proxmox VE et dis leur état ; ce qui en change un est d'abord demandé à des personnes",
)
HELP_SUMMARY = Text(
    en="This help, or that of one action or topic", fr="Cette aide, ou celle d'une action ou d'un sujet"
)
HELP_HELP = Text(
    en="--help after any action does the same. Topics: {topics}. Commands known from the shell are understood too: pvecm "
    "status, corosync-cfgtool -s, cat /etc/pve/corosync.conf …",
    fr="--help après une action fait de même. Sujets : {topics}. Les commandes connues du shell sont comprises aussi : pvecm "
    "status, corosync-cfgtool -s, cat /etc/pve/corosync.conf …",
)
TYPE = Text(en="Type", fr="Tapez")
SHOWS = Text(en="It shows", fr="Ce qui s'affiche")
EXPLAINS = Text(en="It explains", fr="Ce qui est expliqué")
ANYWHERE = Text(en="With any of them", fr="Avec chacune")
CLUSTER_OPTION = Text(
    en="--cluster NAME chooses the cluster; without it the channel's own, or the only one",
    fr="--cluster NOM choisit le cluster ; sans lui, celui du canal, ou le seul",
)
FIRST = Text(en="Start with /pve-cluster status", fr="Commencez par /pve-cluster status")
EACH = Text(en="More on one action: /pve-cluster help nodes", fr="Plus sur une action : /pve-cluster help nodes")
MORE = Text(en="All actions: /pve-cluster help", fr="Toutes les actions : /pve-cluster help")
ABOUT = Text(en="{action}: {summary}", fr="{action} : {summary}")
WHAT_IT_DOES = Text(en="Behind it", fr="Derrière")
NO_SUCH_TOPIC = Text(en="The help has nothing on “{topic}”. {hint}", fr="L'aide n'a rien sur « {topic} ». {hint}")
DID_YOU_MEAN = Text(en="Did you mean “{near}”?", fr="Vouliez-vous dire « {near} » ?")
KNOWN_TOPICS = Text(en="It has: {known}", fr="Elle a : {known}")


QUORUM = Text(
    en="""\
QUORUM RULES
Votes count, not nodes: quorum = floor(expected / 2) + 1
The QDevice's votes are part of the expected votes.

2 nodes           2 votes  quorum 2   survives 0   QDevice recommended
2 nodes + QDevice 3 votes  quorum 2   survives 1
3 nodes           3 votes  quorum 2   survives 1
4 nodes           4 votes  quorum 3   survives 1
4 nodes + QDevice 5 votes  quorum 3   survives 2
5 nodes           5 votes  quorum 3   survives 2
Odd nodes + QDevice: not advised, the QDevice gets N-1 votes
and becomes nearly a single point of failure.

WITHOUT QUORUM
- /etc/pve is read-only: no start, no migration, no change
- guests that run go on running
- a node with active HA services resets itself after 60 s

EXPECTED VOTES
Only for a side without quorum, whose missing nodes are proven off.
The number is the votes present, never blindly 1. It is not kept.""",
    fr="""\
RÈGLES DE QUORUM
Ce sont les voix qui comptent : quorum = partie entière(attendues / 2) + 1
Les voix du QDevice font partie des voix attendues.

2 nœuds           2 voix  quorum 2   supporte 0   QDevice recommandé
2 nœuds + QDevice 3 voix  quorum 2   supporte 1
3 nœuds           3 voix  quorum 2   supporte 1
4 nœuds           4 voix  quorum 3   supporte 1
4 nœuds + QDevice 5 voix  quorum 3   supporte 2
5 nœuds           5 voix  quorum 3   supporte 2
Nombre impair + QDevice : déconseillé, le QDevice reçoit N-1 voix
et devient presque un point unique de panne.

SANS QUORUM
- /etc/pve en lecture seule : ni démarrage, ni migration, ni changement
- les machines qui tournent continuent
- un nœud aux services HA actifs redémarre seul après 60 s

VOIX ATTENDUES
Seulement d'un côté sans quorum, dont les nœuds absents sont éteints,
preuve à l'appui. Le nombre est celui des voix présentes, jamais 1 à
l'aveugle. Il n'est pas conservé.""",
)
NETWORK = Text(
    en="""\
RECOMMENDED NETWORK
Link 0  dedicated corosync VLAN or NIC   (10.0.2.0/24)
Link 1  backup: management               (10.0.1.0/24)
Equal priority: the lowest link number carries the traffic;
otherwise the higher priority wins.

Latency   below 5 ms between nodes; above 10 ms only up to 3 nodes
MTU       the same on every link
UDP       5405-5412 between the nodes (5405 + link number)
TCP       22 (SSH), 8006 (join), 5403 from nodes to the QDevice host
Not on    the storage or migration network: it must never be full
Options   --link0, --link1 (--ring0_addr is gone since PVE 6)

LOOKING
corosync-cfgtool -s, -n show the links.
corosync-cfgtool -R does not: it reloads the file on all nodes.""",
    fr="""\
RÉSEAU RECOMMANDÉ
Lien 0  VLAN ou carte dédiés à corosync  (10.0.2.0/24)
Lien 1  secours : management             (10.0.1.0/24)
À priorité égale, le plus petit numéro porte le trafic ;
sinon la plus haute priorité l'emporte.

Latence   moins de 5 ms entre nœuds ; plus de 10 ms : 3 nœuds au plus
MTU       identique sur chaque lien
UDP       5405-5412 entre les nœuds (5405 + numéro du lien)
TCP       22 (SSH), 8006 (join), 5403 des nœuds vers l'hôte QDevice
Pas sur   le réseau de stockage ou de migration : jamais saturé
Options   --link0, --link1 (--ring0_addr n'existe plus depuis PVE 6)

REGARDER
corosync-cfgtool -s et -n montrent les liens.
corosync-cfgtool -R non : il recharge le fichier sur tous les nœuds.""",
)
ARCHITECTURE = Text(
    en="""\
PRODUCTION CLUSTER
Minimum   3 nodes, or 2 nodes and a QDevice
Good      5 nodes: 2 may fail
Maximum   no fixed limit; over 50 seen. Watch token time and latency
Network   two links; storage and guests on networks of their own
NTP       on every node, less than 1 s apart
HA        a node without quorum resets itself after 60 s

2 NODES AND A QDEVICE
┌─────────┐      ┌─────────┐      ┌─────────┐
│  pve01  │◄────►│ QDevice │◄────►│  pve02  │
│ 1 vote  │      │ 1 vote  │      │ 1 vote  │
└────┬────┘      └─────────┘      └────┬────┘
     └──────────── corosync ───────────┘
3 votes, quorum 2: any one of the three may fail.
The QDevice runs outside the cluster (corosync-qnetd, TCP 5403),
and corosync-qdevice on every node.

BEFORE A NODE JOINS
- same major version, up to date; host name unique and resolved
- no guests: its whole /etc/pve is replaced
- TCP 8006 and 22, UDP 5405-5412, clock within 1 s""",
    fr="""\
CLUSTER DE PRODUCTION
Minimum   3 nœuds, ou 2 nœuds et un QDevice
Bien      5 nœuds : 2 pannes possibles
Maximum   pas de limite fixe ; plus de 50 vus. Surveiller token, latence
Réseau    deux liens ; stockage et machines sur leurs propres réseaux
NTP       sur chaque nœud, moins de 1 s d'écart
HA        un nœud sans quorum redémarre seul après 60 s

2 NŒUDS ET UN QDEVICE
┌─────────┐      ┌─────────┐      ┌─────────┐
│  pve01  │◄────►│ QDevice │◄────►│  pve02  │
│ 1 voix  │      │ 1 voix  │      │ 1 voix  │
└────┬────┘      └─────────┘      └────┬────┘
     └──────────── corosync ───────────┘
3 voix, quorum 2 : l'un des trois peut tomber.
Le QDevice tourne hors du cluster (corosync-qnetd, TCP 5403),
et corosync-qdevice sur chaque nœud.

AVANT QU'UN NŒUD REJOIGNE
- même version majeure, à jour ; nom d'hôte unique et résolu
- pas de machines : tout son /etc/pve est remplacé
- TCP 8006 et 22, UDP 5405-5412, horloge à moins de 1 s""",
)
# Topic → its title and its text.
TOPICS: Mapping[str, tuple[Text, Text]] = {
    "quorum": (Text(en="How quorum is counted", fr="Comment se compte le quorum"), QUORUM),
    "network": (Text(en="The network a cluster wants", fr="Le réseau qu'il faut à un cluster"), NETWORK),
    "architecture": (Text(en="How a cluster is built", fr="Comment bâtir un cluster"), ARCHITECTURE),
}
