"""Answer a line from Slack in its context: the rest of its message, and the cluster of its thread."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace

from bot.approvals.messages import InboundCommand
from bot.approvals.requirements import NO_ACCESS
from bot.commands import policy
from bot.commands.cluster_choice import WHICH_CLUSTER
from bot.commands.phrases.answer import answer_line
from bot.commands.phrases.matcher import MAX_OFFERS
from bot.commands.processor import CollectorHook, CommandProcessor
from bot.commands.result import Response
from bot.commands.syntax import parser
from bot.commands.syntax.resolver import resolve
from bot.core.action import Risk
from bot.core.i18n import Text, UserError
from bot.core.identity import User
from bot.core.names import ClusterName
from bot.core.traits import Trait
from bot.services.monitoring.incidents import MonitorState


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

    def find(self, channel: str, thread: str) -> Sequence[ClusterName]:
        """Return the cluster of the thread's card or alert, or else the clusters that post in the channel.

        The watch forgets a resolved alert, and the bot cannot read a thread's first message.
        """
        if cluster := self.find_card_cluster(channel, thread):
            return [ClusterName(cluster)]
        alerted = self.alerted.get(channel, ())
        states = self.load_states() if alerted else {}
        for name in alerted:
            state = states.get(name, MonitorState())
            if any(thread in (alert.ts, *alert.earlier) for alert in (*state.incidents, *state.closed_alerts)):
                return [name]
        return alerted


def answer_message(
    processor: CommandProcessor,
    command: InboundCommand,
    who: User,
    thread_clusters: Sequence[ClusterName],
    track: CollectorHook | None,
) -> Response:
    """Answer a message as a slash command with the `--cluster` of its thread. If that is in doubt, ask."""
    line = command.line
    if command.left_out and not line:
        return Response(line, refusal=_NO_COMMAND)
    is_elsewhere = set(thread_clusters) - {processor.chooser.find(None, command.channel)}
    if is_elsewhere and _needs_cluster(processor, line, command.channel):
        if len(thread_clusters) > 1:
            return _ask_for_cluster(processor, line, who, thread_clusters)
        line = f"{line} --cluster {thread_clusters[0]}"

    answer = answer_typed(processor, replace(command, line=line), who, track)
    return replace(answer, offers_form=_has_form(processor, answer))


def answer_typed(
    processor: CommandProcessor, command: InboundCommand, who: User, track: CollectorHook | None
) -> Response:
    """Answer a command's line. A change is only offered if further lines follow: they may say "not now", or `--dry-run`."""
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
        return Response(line, refusal=NO_ACCESS)
    offers = tuple(f"{line} --cluster {name}" for name in visible[:MAX_OFFERS])
    return Response(line, refusal=WHICH_CLUSTER.format(known=", ".join(visible)), offers=offers)


def _has_form(processor: CommandProcessor, answer: Response) -> bool:
    action = processor.actions.get(answer.action or "")
    if action is None or answer.report is None:
        return False
    return any(Trait.OPENS_FORM in verb.traits for verb in action.subcommands if verb.name == answer.verb)


_NO_COMMAND = Text("Nothing was run: quoted or struck-through text is not read as a command.")
_HELD = Text(
    "Nothing was run, because further lines follow the command. Run it without them, or send it again on one line."
)
