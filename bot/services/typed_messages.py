"""Answer a line from Slack in its context: the rest of its message, and the cluster of its thread."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Protocol

from bot.approvals.messages import InboundCommand
from bot.approvals.requirements import NO_ACCESS
from bot.commands import policy
from bot.commands.cluster_choice import WHICH_CLUSTER
from bot.commands.phrases.answer import answer_line
from bot.commands.phrases.matcher import MAX_OFFERS, has_word_as_name, interpret
from bot.commands.processor import CommandProcessor
from bot.commands.responder import CollectorHook
from bot.commands.result import Response
from bot.commands.syntax import parser
from bot.commands.syntax.resolver import resolve
from bot.core.action import Risk
from bot.core.i18n import Text, UserError
from bot.core.identity import User
from bot.core.names import ClusterName
from bot.core.traits import Trait
from bot.services.history.action import NAME as HISTORY
from bot.services.monitoring.incidents import MonitorState


@dataclass(frozen=True)
class ThreadTopic:
    """What is known about the cluster of a thread.

    Attributes:
        clusters: The cluster of its first message if that `is_known`, or else the clusters that post in the channel.
        answered: The clusters of the answers that the user got in it.
    """

    clusters: Sequence[ClusterName] = ()
    is_known: bool = False
    answered: Sequence[ClusterName] = ()


class SentMessages(Protocol):
    """The bot's messages of the last day, other than cards and alerts."""

    def find_cluster(self, channel: str, ts: str) -> str:
        """Return the cluster of the bot's message there, or of its answer to the user's message there, or ""."""

    def list_answered(self, channel: str, thread: str, user: str) -> Sequence[str]:
        """Return the clusters of the answers that the user got in a thread."""


@dataclass(frozen=True)
class ThreadClusters:
    """Finds the clusters that a thread may be about.

    Attributes:
        alerted: For each channel that receives alerts, the clusters that post alerts or cards there.
        load_states: Returns the health watch's state by cluster.
        find_card_cluster: Takes a channel and a ts, and returns the cluster of the card posted there, or "".
    """

    alerted: Mapping[str, Sequence[ClusterName]]
    load_states: Callable[[], Mapping[str, MonitorState]]
    find_card_cluster: Callable[[str, str], str]
    sent: SentMessages

    def find(self, command: InboundCommand) -> ThreadTopic:
        """Look the thread up. The bot cannot read its first message, and forgets resolved alerts and older messages."""
        channel = command.channel or ""
        for find_cluster in (self.find_card_cluster, self._find_alert_cluster, self.sent.find_cluster):
            if cluster := find_cluster(channel, command.thread):
                return ThreadTopic([ClusterName(cluster)], is_known=True)
        answered = self.sent.list_answered(channel, command.thread, command.account.user)
        return ThreadTopic(self.alerted.get(channel, ()), answered=[ClusterName(name) for name in answered])

    def _find_alert_cluster(self, channel: str, ts: str) -> str:
        alerted = self.alerted.get(channel, ())
        states = self.load_states() if alerted else {}
        for name in alerted:
            state = states.get(name, MonitorState())
            if any(ts in (alert.ts, *alert.earlier) for alert in (*state.incidents, *state.closed_alerts)):
                return name
        return ""


def answer_message(
    processor: CommandProcessor,
    command: InboundCommand,
    who: User,
    topic: ThreadTopic | None,
    track: CollectorHook | None,
) -> Response:
    """Answer a message as a slash command. `topic` is that of its thread, if it is in one."""
    processor = processor.for_user(who)
    if topic and topic.is_known and _asks_for_whole_history(processor, command):
        command = replace(command, line=f"{command.line} --cluster {topic.clusters[0]}")
    if topic and _needs_cluster(processor, command.line, command.channel):
        answer = _answer_in_thread(processor, command, who, topic, track)
    else:
        answer = answer_typed(processor, command, who, track)
    return replace(answer, offers_form=_has_form(processor, answer))


def _asks_for_whole_history(processor: CommandProcessor, command: InboundCommand) -> bool:
    """Recognize `what happened?`. Without `--cluster`, `history` covers all clusters, also in one cluster's channel."""
    if len(processor.clusters) < 2:
        return False
    line = command.line
    known = processor.chooser.known_names(command.channel)
    parsed = _parse(processor, line)
    if parsed is None or has_word_as_name(line, processor.actions, known):
        meaning = interpret(line, processor.actions, known)
        if meaning is None or not meaning.reads or meaning.is_for_all_clusters:
            return False
        parsed = _parse(processor, meaning.reads[0])
    if parsed is None or (parsed.action.name, parsed.subcommand.name) != (HISTORY, "list") or parsed.cluster:
        return False
    return all(word.startswith(("since:", "until:", "what:")) for word in parsed.args.filters)


def _parse(processor: CommandProcessor, line: str) -> parser.Command | None:
    try:
        return parser.parse(line, processor.actions)
    except UserError:
        return None


def _answer_in_thread(
    processor: CommandProcessor, command: InboundCommand, who: User, topic: ThreadTopic, track: CollectorHook | None
) -> Response:
    """Answer with the `--cluster` of the thread. If that is in doubt, ask."""
    candidates = _list_candidates(processor, command, who, topic)
    if not candidates:
        return _answer_read_or_ask(processor, command, who, track)
    if len(candidates) > 1:
        return _ask_for_cluster(processor, command.line, who, candidates)
    if candidates[0] != processor.chooser.find(None, command.channel):
        command = replace(command, line=f"{command.line} --cluster {candidates[0]}")
    return answer_typed(processor, command, who, track)


def _list_candidates(
    processor: CommandProcessor, command: InboundCommand, who: User, topic: ThreadTopic
) -> Sequence[ClusterName]:
    """Return the clusters that the thread may mean, or none if nothing points to one but the default."""
    if topic.is_known:
        return topic.clusters
    if len(processor.clusters) == 1:
        return [*processor.clusters]
    if command.is_direct:  # the bot writes there about each of the user's clusters
        return [name for name in processor.clusters if processor.chooser.is_known_to(who, name)]

    of_channel = [name for name, cluster in processor.clusters.items() if command.channel in cluster.channels]
    if local := topic.clusters or of_channel:
        return [*dict.fromkeys((*local, *topic.answered))]
    default = processor.chooser.find(None, command.channel)
    if set(topic.answered) - {default}:
        return [*dict.fromkeys((*topic.answered, *processor.clusters))]
    is_only_cluster = len(processor.chooser.preferred) == 1  # of a delegate
    return [*processor.chooser.preferred] if is_only_cluster else ()


def _answer_read_or_ask(
    processor: CommandProcessor, command: InboundCommand, who: User, track: CollectorHook | None
) -> Response:
    """Let only a read, whose answer names its cluster, go to the default cluster."""

    def hold_change(parsed: parser.Command) -> None:
        if _is_change(parsed) or parsed.has(Trait.OPENS_FORM):
            raise UserError(_HELD)

    answer = answer_line(replace(processor, precheck=hold_change), command.line, who, command.channel, track)
    leads_to_change = _is_held(answer) or answer.is_incomplete or (answer.refusal and answer.offers)
    return _ask_for_cluster(processor, command.line, who, [*processor.clusters]) if leads_to_change else answer


def answer_typed(
    processor: CommandProcessor, command: InboundCommand, who: User, track: CollectorHook | None
) -> Response:
    """Answer a command's line. A change is only offered if further lines follow: they may say "not now", or `--dry-run`."""
    processor = processor.for_user(who)
    if command.left_out and not command.line:
        return Response(command.line, refusal=_NO_COMMAND)
    if not command.has_further_lines:
        return answer_line(processor, command.line, who, command.channel, track)

    def hold_change(parsed: parser.Command) -> None:
        if _is_change(parsed) and not parsed.dry_run:
            processor.delegates.authorize(who, parsed, processor.cluster_name(parsed, command.channel))
            raise UserError(_HELD)

    answer = answer_line(replace(processor, precheck=hold_change), command.line, who, command.channel, track)
    return replace(answer, offers=(answer.line,)) if _is_held(answer) else answer


def _is_change(command: parser.Command) -> bool:
    """Include the changes to the bot's own data, such as a snooze."""
    return policy.risk_of(command) is not Risk.READ


def _is_held(answer: Response) -> bool:
    return answer.refusal is not None and answer.refusal.includes(_HELD)


def _needs_cluster(processor: CommandProcessor, line: str, channel: str | None) -> bool:
    """Return whether the line names no cluster, and may concern one."""
    if not line:
        return False
    known = processor.chooser.known_names(channel)
    try:
        command = parser.parse(resolve(line, processor.actions, known), processor.actions)
    except parser.IncompleteCommandError as incomplete:
        return incomplete.begun.cluster is None
    except UserError:  # a phrase or a mistake
        words = line.partition("--reason")[0].replace("=", " ").split()
        return "--cluster" not in line and not any(known.cluster(word.strip("?!.,:")) for word in words)
    is_of_bot = command.action.name == "help" or command.action.name in processor.local_handlers
    return command.cluster is None and (command.has(Trait.CONCERNS_ONE_CLUSTER) or not is_of_bot)


def _ask_for_cluster(processor: CommandProcessor, line: str, who: User, candidates: Sequence[ClusterName]) -> Response:
    visible = [name for name in candidates if processor.chooser.is_known_to(who, name)]
    if not visible:
        return Response(line, refusal=processor.chooser.adapt_refusal(NO_ACCESS, who))
    offers = tuple(f"{line} --cluster {name}" for name in visible[:MAX_OFFERS])
    return Response(line, refusal=WHICH_CLUSTER.format(known=", ".join(visible)), offers=offers)


def _has_form(processor: CommandProcessor, answer: Response) -> bool:
    action = processor.actions.get(answer.action or "")
    if action is None or answer.report is None:
        return False
    return any(
        Trait.OPENS_FORM in subcommand.traits
        for subcommand in action.subcommands
        if subcommand.name == answer.subcommand
    )


_NO_COMMAND = Text("Nothing was run: quoted or struck-through text is not read as a command.")
_HELD = Text(
    "Nothing was run, because further lines follow the command. Run it without them, or send it again on one line."
)
