"""Run rounds of commands on the nodes, keep a record of them, and parse their output."""

from collections.abc import Hashable, Iterable, Sequence
from copy import copy
from dataclasses import dataclass
from hashlib import sha256
from typing import Any

from bot.cluster.operations.measures.observation import WantedRead
from bot.commands.cluster_access import NodeReader
from bot.commands.reads.fact_fields import get_field, per_node_fields
from bot.commands.reads.read_log import OutputDigest, log_read
from bot.commands.reads.shared_reads import Answer, Read
from bot.core.action import CommandResult, NodeUnreachableError, ParseError, PerNode, RemoteCommand
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.read_list import RefusedReadError
from bot.core.reads import ApiFact, fixed_command, is_cluster_wide, max_output_bytes
from bot.core.silence import is_reader_error
from bot.core.units import SECOND_US
from bot.core.wording.command_names import name_command

type Output = CommandResult | NodeUnreachableError


@dataclass(frozen=True)
class ReadRunner:
    """Runs reads for a `FactCollector`, and adds to its `seen`, `read_errors` and `reader_errors`."""

    nodes: NodeReader
    seen: list[OutputDigest]
    read_errors: dict[NodeName, NodeUnreachableError]
    reader_errors: dict[NodeName, Text]

    def read_each(self, reads: Sequence[Read]) -> list[Answer]:
        """Run a round of reads, and return their answers in the same order."""
        calls = [build_call(fact, node, argv) for fact, node, argv in reads]
        outputs = self.run_each_once(calls)
        parsed_copies: dict[Hashable, Any] = {}
        answers = []
        for (fact, node, _), call in zip(reads, calls, strict=True):
            output = outputs[call]
            answers.append((output, parse_outputs(fact, [(node, output)], parsed_copies)))
        return answers

    def read_fixed(self, wanted: Sequence[WantedRead]) -> dict[type, PerNode[Any]]:
        """Run each fact's `ARGV` on its node in one round, and return the results by fact."""
        answers = self.read_each([(fact, node, fact.ARGV) for fact, node in wanted])
        parts: dict[type, list[PerNode[Any]]] = {}
        for (fact, _), (_, parsed) in zip(wanted, answers, strict=True):
            parts.setdefault(fact, []).append(parsed)
        return {fact: merge_results(fact_parts) for fact, fact_parts in parts.items()}

    def read_missing(self, results: dict[type, PerNode[Any]], missing: Sequence[WantedRead]) -> None:
        """Add the missing reads to `results`."""
        if not missing:
            return
        for fact, result in self.read_fixed(missing).items():
            add_result(results, fact, result)

    def run_each_once(self, calls: Sequence[RemoteCommand]) -> dict[RemoteCommand, Output]:
        """Run the distinct commands. Facts that parse the same command share its output."""
        distinct = list(dict.fromkeys(calls))
        return dict(zip(distinct, self.run(distinct), strict=True))

    def run(self, calls: Sequence[RemoteCommand]) -> list[Output]:
        outputs = self.nodes.ask(calls)
        self.record(calls, outputs)
        return outputs

    def record(self, calls: Sequence[RemoteCommand], outputs: Sequence[Output]) -> None:
        """Note the reads for the audit log, and the failures for the nodes' verdicts."""
        for call, output in _list_sent_commands(calls, outputs):
            digest = _digest(call, output)
            self.seen.append(digest)
            log_read(digest)
        for call, output in zip(calls, outputs, strict=True):
            if isinstance(output, NodeUnreachableError) and not isinstance(output, RefusedReadError):
                self.read_errors[call.node] = output
                if is_reader_error(output.text):
                    self.reader_errors[call.node] = output.text


def build_call(fact: type, node: NodeName, argv: tuple[str, ...]) -> RemoteCommand:
    return RemoteCommand(node, argv, max_bytes=max_output_bytes(fact))


def merge_results(parts: Iterable[PerNode[Any]]) -> PerNode[Any]:
    by_node: dict[NodeName, Any] = {}
    errors: dict[NodeName, Text] = {}
    for part in parts:
        by_node.update(part.by_node)
        errors.update(part.errors)
    return PerNode(by_node, errors)


def add_result(results: dict[type, PerNode[Any]], fact: type, result: PerNode[Any]) -> None:
    if fact in results:
        result = merge_results([results[fact], result])
    results[fact] = result


def results_by_fact(facts: Any) -> dict[type, PerNode[Any]]:
    """Return all answers to each fact, whichever fields and groups hold them."""
    results: dict[type, PerNode[Any]] = {}
    for path, fact in per_node_fields(type(facts)).items():
        add_result(results, fact, get_field(facts, path))
    return results


def parse_outputs(
    fact: type, outputs: Iterable[tuple[NodeName, Output]], parsed_copies: dict[Hashable, Any] | None = None
) -> PerNode[Any]:
    """Parse each node's output. A node that failed, or whose output cannot be parsed, gets an error.

    Calls that are given the same `parsed_copies` parse equal copies of a cluster-wide file only once.
    """
    if parsed_copies is None:
        parsed_copies = {}
    by_node: dict[NodeName, Any] = {}
    errors: dict[NodeName, Text] = {}
    for node, output in outputs:
        if isinstance(output, NodeUnreachableError):
            errors[node] = output.text
            continue
        try:
            by_node[node] = _parse_once(fact, output, parsed_copies)
        except (ParseError, ValueError, ArithmeticError, RecursionError) as error:
            # Keep only the message: the traceback would keep the parser's copies of the output alive.
            errors[node] = _describe_parse_error(fact, output, str(error))
    return PerNode(by_node, errors)


def _parse_once(fact: Any, output: CommandResult, parsed_copies: dict[Hashable, Any]) -> Any:
    """Let equal copies of a cluster-wide file share their contents, or memory would grow with nodes times guests."""
    if not is_cluster_wide(fact):
        return fact.parse(output)
    key = (fact, output.exit, output.stdout, output.stderr, output.truncated, output.sent_at_us // SECOND_US)
    if key not in parsed_copies:
        parsed_copies[key] = fact.parse(output)
    return copy(parsed_copies[key])


def _describe_parse_error(fact: type, output: CommandResult, error: str) -> Text:
    source = _describe_source(fact)
    if output.truncated:
        return OUTPUT_TOO_LARGE.format(command=source)
    return UNPARSABLE_OUTPUT.format(error=error, command=source)


def _describe_source(fact: type) -> str:
    """Name a fact by its API path, script name or command, or by its class if the command varies."""
    if issubclass(fact, ApiFact):
        return fact.PATH
    return name_command(fixed_command(fact) or (fact.__name__,))


def _list_sent_commands(
    calls: Sequence[RemoteCommand], outputs: Sequence[Output]
) -> list[tuple[RemoteCommand, Output]]:
    """Return what was sent to the nodes: a combined read once, and of its parts only those that ran by themselves."""
    sent = []
    combined_calls = set()
    for call, output in zip(calls, outputs, strict=True):
        combined = output.combined
        if combined and combined.call not in combined_calls:
            combined_calls.add(combined.call)
            sent.append((combined.call, combined.output))
        if not (combined and combined.has_answered):
            sent.append((call, output))
    return sent


def _digest(call: RemoteCommand, output: Output) -> OutputDigest:
    if isinstance(output, RefusedReadError):
        return OutputDigest(call.node, call.argv, None, 0, "", 0, refusal=output.text)
    if isinstance(output, NodeUnreachableError):
        return OutputDigest(call.node, call.argv, None, 0, "", 0)
    streams = (output.stdout + "\0" + output.stderr).encode(errors="surrogateescape")
    size = len(streams) - 1  # without the separator
    return OutputDigest(call.node, call.argv, output.exit, size, sha256(streams).hexdigest(), output.took_us)


UNPARSABLE_OUTPUT = Text("cannot parse the output of `{command}`: {error}")
OUTPUT_TOO_LARGE = Text(
    "the output of `{command}` is too large for the bot to read",
    code="ssh.output-too-large",
    traits=FindingTrait.SSH_INCONCLUSIVE,
)
