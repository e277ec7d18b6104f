"""Answer several `pvesh get` reads of a node with one process. Nearly all of pvesh's time goes into loading the API."""

import re
from collections.abc import Callable, Sequence
from dataclasses import replace

from bot.cluster.pve.resources import Resources
from bot.cluster.pve.tasks.running import BackupJobs, Tasks
from bot.core.action import CombinedRead, CommandResult, NodeUnreachableError, RemoteCommand
from bot.core.command_patterns import CommandPattern
from bot.core.finding_traits import FindingTrait, has_trait
from bot.core.names import NodeName

type _Answer = CommandResult | NodeUnreachableError
type _Ask = Callable[[Sequence[RemoteCommand]], list[_Answer]]

# pvesh makes the same calls for a path that it does not forward (pve-manager 9.2.11, CLI/pvesh.pm: call_api_method).
_SCRIPT = r"""use strict; use JSON; use PVE::RPCEnvironment; use PVE::API2;
PVE::RPCEnvironment->setup_default_cli_env();
for my $path (@ARGV) {
    my ($handler, $method) = PVE::API2->find_handler("GET", $path, {});
    print to_json($handler->handle($method, {}), {utf8 => 1, canonical => 1}), "\n";
}
"""
COMMAND = ("perl", "-e", _SCRIPT)
"""Takes API paths, and prints one line of JSON for each."""
_API_PATHS = {Resources.ARGV: "/cluster/resources", Tasks.ARGV: Tasks.ARGV[2], BackupJobs.ARGV: BackupJobs.ARGV[2]}
COMBINED_READ = CommandPattern(
    COMMAND, repeated=("|".join(map(re.escape, _API_PATHS.values())),), needs_root_login=True
)


def ask_combined(ask: _Ask, calls: Sequence[RemoteCommand]) -> list[_Answer]:
    """Answer `calls` as `ask` would. Where the combined read fails or is refused, pvesh runs for each of its parts.

    The answer to each part carries the combined read, for the audit log.
    """
    combined = _combine(calls)
    if not combined:
        return ask(calls)
    replaced = {part for parts in combined.values() for part in parts}
    first_round = [*combined, *(call for call in calls if call not in replaced)]
    answers = dict(zip(first_round, ask(first_round), strict=True))
    sent: dict[RemoteCommand, CombinedRead] = {}
    for call, parts in combined.items():
        results = _split(answers[call], parts)
        answers.update(results)
        if not _is_refused(answers[call]):
            sent |= dict.fromkeys(parts, CombinedRead(call, answers[call], has_answered=bool(results)))

    # After a timeout too: only one of the parts may hang, and the findings of the others would be lost.
    unanswered = [call for call in calls if call not in answers]
    if unanswered:
        answers.update(zip(unanswered, ask(unanswered), strict=True))
    for part, read in sent.items():
        answers[part] = _with_combined(answers[part], read)
    return [answers[call] for call in calls]


def _is_refused(answer: _Answer) -> bool:
    """Return whether the login may not run the command, as the read-only one may not."""
    return isinstance(answer, NodeUnreachableError) and has_trait(answer.text.code, FindingTrait.SUDO_REFUSED)


def _with_combined(answer: _Answer, read: CombinedRead) -> _Answer:
    if isinstance(answer, CommandResult):
        return replace(answer, combined=read)
    error = NodeUnreachableError(answer.text)  # other reads of the node may share it
    error.combined = read
    return error


def _combine(calls: Sequence[RemoteCommand]) -> dict[RemoteCommand, list[RemoteCommand]]:
    """Return one command for each node with several API reads, and the reads that it answers."""
    by_node: dict[NodeName, list[RemoteCommand]] = {}
    for call in calls:
        if call.argv in _API_PATHS:
            by_node.setdefault(call.node, []).append(call)

    combined = {}
    for node, parts in by_node.items():
        if len(parts) > 1:
            paths = [_API_PATHS[part.argv] for part in parts]
            timeout_s = max(part.timeout_s for part in parts)
            max_bytes = max(part.max_bytes for part in parts)
            combined[RemoteCommand(node, (*COMMAND, *paths), timeout_s, max_bytes)] = parts
    return combined


def _split(answer: _Answer, parts: Sequence[RemoteCommand]) -> dict[RemoteCommand, CommandResult]:
    """Return the result of each part, or nothing unless the output is exactly one list for each."""
    if not isinstance(answer, CommandResult) or answer.exit != 0 or answer.truncated:
        return {}
    lines = answer.stdout.removesuffix("\n").split("\n")  # splitlines() would also split at a U+2028 in a comment
    if len(lines) != len(parts) or not all(line.startswith("[") for line in lines):
        return {}
    return {part: replace(answer, stdout=f"{line}\n") for part, line in zip(parts, lines, strict=True)}
