"""The `help` command: pages generated from the action declarations, and a few background topics."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace

from bot.commands.replies.approval_summary import ClusterPolicy
from bot.commands.syntax.aliases import expand_alias
from bot.commands.syntax.spelling import action_hint
from bot.commands.syntax.usage import options, positionals, usage
from bot.core.action import Action, AnySubcommand, CodeBlock, Json, NoFacts, Report, Severity, Subcommand
from bot.core.i18n import Text, UserError, join_texts, verbatim
from bot.core.names import Topic
from bot.core.wording.slash_command import slash_command

_DEFAULT_POLICY = ClusterPolicy()
_MAX_DESCRIBED = 3  # a group with more actions outside _HINTS lists those by name only, to fit one screen


@dataclass(frozen=True)
class Args:
    topic: Topic | None = None
    subcommand: str | None = None


def help_action(actions: Mapping[str, Action]) -> Action:
    """Build the action that documents `actions` and itself."""

    def report(args: Args, _facts: NoFacts, _after: NoFacts) -> Report:
        return help_report({**actions, "help": itself}, args)

    subcommand = Subcommand(name="help", summary=HELP_SUMMARY, args=Args, facts=NoFacts, report=report)
    itself = Action(
        name="help",
        summary=HELP_SUMMARY,
        examples=("help", "help all", "help guest reboot", "help quorum"),
        subcommands=(subcommand,),
        help=HELP_HELP.format(topics=", ".join(TOPICS)),
    )
    return itself


def with_help(actions: Mapping[str, Action]) -> dict[str, Action]:
    return {**actions, "help": help_action(actions)}


def help_report(actions: Mapping[str, Action], args: Args, policy: ClusterPolicy = _DEFAULT_POLICY) -> Report:
    """Return the help page for a topic, or raise `UserError` with the closest match."""
    topic = args.topic
    if topic is None or (topic == "all" and topic not in actions):
        return _overview(actions)
    if topic in actions:
        return _action_help(_narrow(actions[topic], args.subcommand), policy)
    if topic in TOPICS:
        title, drawing = TOPICS[topic]
        return Report(Severity.NOTE, title, code=(CodeBlock(title, drawing),), next=(MORE,), data={"topic": topic})
    alias = expand_alias([topic])
    if alias != [topic]:
        return help_report(actions, Args(Topic(alias[0])), policy)
    raise UserError(NO_SUCH_TOPIC.format(topic=topic, hint=action_hint(topic, actions, TOPICS) or MORE))


def _overview(actions: Mapping[str, Action]) -> Report:
    pairs = []
    for group, title in _GROUP_TITLES.items():
        members = [action for action in actions.values() if action.group == group]
        if members:
            pairs.append((title, _list_briefly(members)))
    others = [action for action in actions.values() if action.group not in _GROUP_TITLES and action.name != "help"]
    if others:
        pairs.append((OTHER, _lines(_describe(others))))
    return Report(
        level=Severity.NOTE,
        headline=OVERVIEW,
        pairs=tuple(pairs),
        next=(FIRST, _PHRASES, EACH, KNOWN_TOPICS.format(known=", ".join(f"`help {topic}`" for topic in TOPICS))),
        data={"actions": list[Json](actions), "topics": list[Json](TOPICS)},
    )


def _list_briefly(actions: Sequence[Action]) -> Text:
    remaining = {action.name: action for action in actions}
    lines = []
    for names, hint in _HINTS.items():
        if present := [f"`{name}`" for name in names.split() if remaining.pop(name, None)]:
            lines.append(join_texts((verbatim(" ".join(present)), hint), " – "))
            lines += [_ROLLOUT] if "`update`" in present else []
    return _lines([*lines, *_describe(list(remaining.values()))])


def _describe(actions: Sequence[Action]) -> list[Text]:
    if len(actions) > _MAX_DESCRIBED:
        return [verbatim(", ".join(f"`{action.name}`" for action in actions))]
    return [join_texts((verbatim(f"`{action.name}`"), action.summary), " – ") for action in actions]


def _lines(texts: Iterable[Text]) -> Text:
    """Put each text on its own line below the label."""
    return join_texts((verbatim(""), *texts), "\n")


def _narrow(action: Action, name: str | None) -> Action:
    """Return the action as if it had only the named subcommand."""
    subcommand = next((subcommand for subcommand in action.subcommands if subcommand.name == name), None)
    if subcommand is None:
        return action
    return replace(
        action,
        summary=subcommand.summary,
        help=subcommand.help or action.help,
        examples=tuple(line for line in action.examples if f"{line} ".startswith(f"{action.name} {name} ")),
        subcommands=(subcommand,),
    )


def _action_help(action: Action, policy: ClusterPolicy) -> Report:
    examples = examples_of(action)
    pairs = [
        (EXAMPLES, _lines(verbatim(f"`{slash_command()} {line}`") for line in examples)),
        (USAGE, _lines(_usage_line(action, subcommand, policy) for subcommand in forms(action))),
    ]
    if any(subcommand.change for subcommand in action.subcommands):
        pairs.append((FOR_CHANGES, CHANGE_OPTIONS))
    if action.help:
        pairs.append((DETAILS, action.help))
    subcommands: list[Json] = [_subcommand_data(action, subcommand) for subcommand in action.subcommands]
    return Report(
        level=Severity.NOTE,
        headline=ABOUT.format(action=action.name, summary=action.summary),
        pairs=tuple(pairs),
        next=(MORE,),
        data={"action": action.name, "examples": [*examples], "subcommands": subcommands},
    )


def forms(action: Action) -> list[AnySubcommand]:
    """Return the subcommands, each followed by its rollout if it has one."""
    return [form for subcommand in action.subcommands for form in subcommand.forms]


def _usage_line(action: Action, subcommand: AnySubcommand, policy: ClusterPolicy) -> Text:
    return join_texts(
        (verbatim(f"`{usage(action, subcommand, common=False)}`"), marked_summary(action, subcommand, policy)), " – "
    )


def marked_summary(action: Action, subcommand: AnySubcommand, policy: ClusterPolicy = _DEFAULT_POLICY) -> Text:
    """Return a subcommand's summary with the approval that it needs under the policy."""
    if subcommand.change is None:
        return subcommand.summary
    if policy.confirms_alone(action.name, subcommand.name):
        return NEEDS_CONFIRMATION.format(summary=subcommand.summary)
    if policy.confirms_alone(action.name, subcommand.name, is_routine=True):
        return _MAY_BE_ROUTINE.format(summary=subcommand.summary)
    return NEEDS_APPROVAL.format(summary=subcommand.summary)


def _subcommand_data(action: Action, subcommand: AnySubcommand) -> dict[str, Json]:
    return {"name": subcommand.name, "usage": usage(action, subcommand), "summary": subcommand.summary.render("en")}


def examples_of(action: Action) -> tuple[str, ...]:
    """Return the examples of an action and its subcommands. Without any, show the shortest form of each subcommand."""
    return declared_examples(action) or tuple(_shortest(action, subcommand) for subcommand in action.subcommands)


def declared_examples(action: Action) -> tuple[str, ...]:
    examples = list(action.examples)
    for subcommand in action.subcommands:
        examples += subcommand.examples
    return tuple(examples)


def _shortest(action: Action, subcommand: AnySubcommand) -> str:
    words = [action.name] if subcommand.is_bare or subcommand.name == action.name else [action.name, subcommand.name]
    words += [parameter.metavar for parameter in positionals(subcommand) if not parameter.optional]
    return " ".join(
        words
        + [f"{parameter.option} {parameter.metavar}" for parameter in options(subcommand) if not parameter.optional]
    )


_GROUP_TITLES: Mapping[str, Text] = {
    "health": Text("Check health"),
    "guests": Text("Guests and their data"),
    "maintenance": Text("Maintain"),
    "membership": Text("Quorum and membership"),
}
# To fit a phone, related actions share a line, and each description fits the rest of it. Others show their summary.
_HINTS: Mapping[str, Text] = {
    "overview status": Text("all clusters, or one"),
    "diagnose impact": Text("causes, what we lose"),
    "nodes tasks logs": Text("load, activity"),
    "ack snooze": Text("claim, mute an alert"),
    "requests": Text("open requests"),
    "history audit": Text("past changes"),
    "guests": Text("find a guest"),
    "guest": Text("stop, move, snapshot, backup"),
    "storage ceph": Text("space and health"),
    "backups replication": Text("last runs"),
    "ha": Text("high availability"),
    "recover": Text("rescue a dead node's guests"),
    "updates update": Text("list, install"),
    "reboot poweroff": Text("drain, then stop"),
    "power": Text("on, off, cycle by BMC"),
    "evacuate return": Text("guests off, back"),
    "maintenance": Text("HA maintenance mode"),
    "daemon run": Text("restart, your commands"),
    "certs pmxcfs": Text("TLS, /etc/pve backup"),
    "selftest": Text("test the bot in Slack"),
    "corosync links": Text("config, network"),
    "qdevice expected": Text("quorum votes"),
    "wizard build": Text("set up a cluster"),
    "create join": Text("first node, next node"),
    "remove reset": Text("take a node out"),
}
OTHER = Text("Other actions")
OVERVIEW = Text("Usage: /pve-cluster ACTION")
HELP_SUMMARY = Text("Show help for an action or topic")
HELP_HELP = Text(
    "You can also add `--help` to any action. Topics: {topics}.\n"
    "Without `--cluster NAME`, a command uses the channel's cluster, then the default or only one.\n"
    "Familiar shell commands work too, such as `pvecm status` and `corosync-cfgtool -s`."
)
FIRST = Text("Start with {suggestion}").suggest("status")
_PHRASES = Text("Or plain phrases: `is pve02 up?`")
_ROLLOUT = Text("`update --all --at 02:00` – rollout")
EACH = Text("Details: `help ACTION`. Preview: `--dry-run`. Cluster: `--cluster NAME`")
KNOWN_TOPICS = Text("Guides: {known}")
MORE = Text("All actions: {suggestion}").suggest("help all")
ABOUT = Text("{action}: {summary}")
EXAMPLES = Text("Examples")
USAGE = Text("Usage")
DETAILS = Text("Details")
FOR_CHANGES = Text("Options for changes")
CHANGE_OPTIONS = Text(
    "`--dry-run` only shows the plan. `--reason TEXT` and `--ticket ID` are recorded with the request."
)
NEEDS_APPROVAL = Text("{summary} (needs approval)")
NEEDS_CONFIRMATION = Text("{summary} (needs confirmation)")
_MAY_BE_ROUTINE = Text("{summary} (needs confirmation if routine, otherwise approval)")
NO_SUCH_TOPIC = Text("No help for “{topic}”. {hint}")


QUORUM = Text("""\
QUORUM RULES
Votes count, not nodes: quorum = floor(expected / 2) + 1
The QDevice's votes are part of the expected votes.

2 nodes           2 votes  quorum 2   tolerates 0   QDevice recommended
2 nodes + QDevice 3 votes  quorum 2   tolerates 1
3 nodes           3 votes  quorum 2   tolerates 1
4 nodes           4 votes  quorum 3   tolerates 1
4 nodes + QDevice 5 votes  quorum 3   tolerates 2
5 nodes           5 votes  quorum 3   tolerates 2
Odd nodes + QDevice: not advised, the QDevice gets N-1 votes
and becomes nearly a single point of failure.

WITHOUT QUORUM
- /etc/pve is read-only: no start, no migration, no change
- running guests keep running
- a node with active HA resources is fenced after 60 s

EXPECTED VOTES
Lower them only without quorum, once the missing nodes are confirmed off.
Use the number of votes present, not just 1. The value is not persistent.""")
NETWORK = Text("""\
RECOMMENDED NETWORK
Link 0  dedicated corosync VLAN or NIC   (10.0.2.0/24)
Link 1  backup: management               (10.0.1.0/24)
Equal priority: the lowest link number carries the traffic;
otherwise the higher priority wins.

Latency   below 5 ms between nodes; above 10 ms only up to 3 nodes
MTU       the same on every link
UDP       5405-5412 between the nodes (5405 + link number)
TCP       22 (SSH), 8006 (join), 5403 from nodes to the QDevice host
Avoid     storage and migration networks: links must never saturate
Options   --link0, --link1 (--ring0_addr is gone since PVE 6)

CHECKING LINKS
corosync-cfgtool -s, -n show the links.
corosync-cfgtool -R does not: it reloads the file on all nodes.""")
ARCHITECTURE = Text("""\
PRODUCTION CLUSTER
Minimum   3 nodes, or 2 nodes and a QDevice
Good      5 nodes: 2 may fail
Maximum   no fixed limit; over 50 reported. Watch token timeout and latency
Network   two links; storage and guests on separate networks
NTP       on every node, less than 1 s apart
HA        a node without quorum is fenced after 60 s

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
- TCP 8006 and 22, UDP 5405-5412, clock within 1 s""")
# Topic → its title and its text.
TOPICS: Mapping[str, tuple[Text, Text]] = {
    "quorum": (Text("How quorum is counted"), QUORUM),
    "network": (Text("Network requirements"), NETWORK),
    "architecture": (Text("Cluster design"), ARCHITECTURE),
}
