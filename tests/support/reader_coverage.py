"""Record the bot's reads that the list of allowed reads or the reader would refuse, in whichever test they occur.

Most tests replace the nodes, and with them the check in `CheckedNodes`.
"""

from functools import cache

from bot.app.factories.allowed_reads import allowed_reads
from bot.app.factories.base import node_reader
from bot.commands.reads import backup_neighbors, first_round, followups, read_runner
from bot.core.command_patterns import declared_commands
from bot.core.reads import BatchedFact, SlowFact

MISSING: dict[str, tuple[str, ...]] = {}
UNLISTED: set[str] = set()  # the facts of actions that a test loads after the list was built


@cache
def _is_allowed(kind, argv):
    if issubclass(kind, SlowFact):
        return all(_can_run(kind, part) for part in kind.split(argv).values())
    return _can_run(kind, argv)


def _can_run(kind, argv):
    needs_root = any(pattern.needs_root_login and pattern.matches(argv) for pattern in declared_commands(kind))
    return allowed_reads().allows(argv) and (needs_root or node_reader().command(argv, 1) is not None)


def _check(kind, argv):
    if kind.__module__.startswith("bot.") and kind.__name__ not in UNLISTED and not _is_allowed(kind, argv):
        MISSING[kind.__name__] = tuple(word[:80] for word in argv)


def record_missing_reads() -> None:
    build = read_runner.build_call

    def recording(kind, node, argv):
        _check(kind, argv)
        return build(kind, node, argv)

    for module in (backup_neighbors, first_round, followups, read_runner):
        module.build_call = recording
    allowed_reads()  # this imports every fact
    for kind in BatchedFact.__subclasses__():
        _record_batches(kind)


def _record_batches(kind):
    list_batches = kind.batches

    def recording(facts, node):
        batches = list_batches(facts, node)
        for call, _notice in batches:
            _check(kind, call.argv)
        return batches

    kind.batches = staticmethod(recording)
