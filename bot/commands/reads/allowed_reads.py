"""Collect the allowed reads from the facts: each one's `ARGV` and `ALLOWED_COMMANDS`."""

from collections.abc import Iterator, Mapping

from bot.cluster.packages.transaction import PinnedUpgrade
from bot.cluster.recent_evidence.facts import EvidenceFacts
from bot.cluster.task_records.follower import ActivityFacts
from bot.commands.reads.fact_fields import per_node_fields
from bot.commands.reads.node_reads import list_node_reads
from bot.core.action import Action
from bot.core.command_patterns import CommandPattern, declared_commands
from bot.core.read_list import AllowedRead


def list_allowed_commands(actions: Mapping[str, Action]) -> tuple[CommandPattern, ...]:
    """Return every command that the facts of the actions declare."""
    return tuple(pattern for _, pattern in _declared_patterns(actions))


def list_allowed_reads(actions: Mapping[str, Action]) -> tuple[AllowedRead, ...]:
    """Return those of the commands that the read-only login may run too."""
    return tuple(
        AllowedRead(fact, pattern.command, pattern.once, pattern.repeated, pattern.without_root)
        for fact, pattern in _declared_patterns(actions)
        if not pattern.needs_root_login
    )


def _declared_patterns(actions: Mapping[str, Action]) -> Iterator[tuple[type, CommandPattern]]:
    for read in list_node_reads(actions):
        yield read.facts[0], CommandPattern(read.argv)
    for fact in dict.fromkeys(_facts_in_use(actions)):
        for pattern in declared_commands(fact):
            yield fact, pattern


def _facts_in_use(actions: Mapping[str, Action]) -> Iterator[type]:
    for action in actions.values():
        for subcommand in action.subcommands:
            for form in subcommand.forms:
                yield from per_node_fields(form.facts).values()
    # No subcommand declares these: the processor reads them for any report that asks for recent evidence.
    yield from per_node_fields(EvidenceFacts).values()
    yield from per_node_fields(ActivityFacts).values()  # read by the health watch
    yield PinnedUpgrade  # read while a rollout runs
