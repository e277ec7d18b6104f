"""Record the bot's reads that the read-only login could not run, in whichever test they occur."""

from functools import cache

from bot.app.factories.base import node_reader
from bot.commands.reads import first_round, followups, read_runner
from bot.core.reads import SlowFact

MISSING: dict[str, tuple[str, ...]] = {}
NEEDS_ROOT = {"PinnedUpgrade"}  # read only while a rollout runs


@cache
def _is_allowed(kind, argv):
    if not kind.__module__.startswith("bot.") or kind.__name__ in NEEDS_ROOT:
        return True
    if issubclass(kind, SlowFact):
        return all(node_reader().command(part, 1) for part in kind.split(argv).values())
    return node_reader().command(argv, 1) is not None


def record_missing_reads() -> None:
    build = read_runner.build_call

    def recording(kind, node, argv):
        if not _is_allowed(kind, argv):
            MISSING[kind.__name__] = tuple(word[:80] for word in argv)
        return build(kind, node, argv)

    for module in (first_round, followups, read_runner):
        module.build_call = recording
