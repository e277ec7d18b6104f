"""The kinds of read, beyond the two that most actions need.

Those two are a `Fact` with a fixed `ARGV`, and a follow-up read whose command `Subcommand.followup_reads` completes
(`bot.core.action`). A fact that is read in another way says so by its base class:

- `ApiFact` comes from the API instead of SSH.
- `SlowFact` can take minutes, so it is read in the background and cached.
- `BatchedFact` is too slow for one command.

`followup_reads` can also change how it reads an ordinary fact:

- `StagedReads` adds a round that depends on the answers.
- `LaterReads` does so for one field, so that it can be merged with other code's reads.
- `FallbackReads` asks further nodes only if the first one's answer is not enough.
- `PromptReads` waits less for a `SlowFact`.
- `KEY_MARK` reads one fact several times from the same node, such as once for each guest.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar, Self

from bot.core.action import MAX_OUTPUT_BYTES, NOT_QUERIED, CommandResult, FollowupReads, PerNode, RemoteCommand
from bot.core.i18n import Text
from bot.core.names import NodeName

KEY_MARK = "#"
"""In `FollowupReads`, `states#100` requests the field `states` under the key `100`. `answers_for` returns it."""


# A plain fact has no base class to give it defaults, so these three functions supply them.
def fixed_command(fact: type) -> tuple[str, ...]:
    """Return the fact's `ARGV`. It is empty if a follow-up completes the command, and for an `ApiFact`."""
    return tuple(getattr(fact, "ARGV", ()))


def max_output_bytes(fact: type) -> int:
    return int(getattr(fact, "MAX_BYTES", MAX_OUTPUT_BYTES))


def is_cluster_wide(fact: type) -> bool:
    return bool(getattr(fact, "CLUSTER_WIDE", False))


class ApiFact(ABC):
    """Information read from `PATH` of a node's API, if a token is configured."""

    PATH: ClassVar[str]

    @classmethod
    @abstractmethod
    def parse(cls, output: CommandResult) -> Self:
        """Parse the response, whose JSON is the standard output."""


class SlowFact(ABC):
    """A follow-up fact whose parts may each take up to `TIMEOUT_S`. Reads take them from the cache; changes never do."""

    TIMEOUT_S: ClassVar[int]

    @classmethod
    @abstractmethod
    def split(cls, argv: tuple[str, ...]) -> Mapping[str, tuple[str, ...]]:
        """Return the command of each part, by name."""

    @classmethod
    @abstractmethod
    def parse(cls, output: CommandResult) -> Self:
        """Parse the output of one part."""

    @classmethod
    @abstractmethod
    def join(cls, parts: Mapping[str, Any]) -> Self:
        """Combine the parsed parts. One that failed is the `Text` of its error."""


class BatchedFact(ABC):
    """A follow-up fact that is too slow for one command. It is read last, one batch at a time."""

    @classmethod
    @abstractmethod
    def batches(cls, facts: Any, node: NodeName) -> Sequence[tuple[RemoteCommand, Text]]:
        """Return each call with the progress notice to show before it."""

    @classmethod
    @abstractmethod
    def parse(cls, output: CommandResult) -> Self:
        """Parse the output of one batch."""

    @classmethod
    @abstractmethod
    def merge(cls, parts: Sequence[Any]) -> Self:
        """Combine the parsed batches of one node."""


class StagedReads(dict[str, Mapping[NodeName, tuple[str, ...]]]):
    """`FollowupReads` with a further round, which `then` selects from the facts once these are read."""

    def __init__(self, reads: FollowupReads, then: Callable[[Any], FollowupReads]) -> None:
        super().__init__(reads)
        self.then = then


class LaterReads(dict[NodeName, tuple[str, ...]]):
    """One field of `FollowupReads`. `select` requests it from the field's own group, once the others are read."""

    def __init__(self, select: Callable[[Any], Mapping[NodeName, tuple[str, ...]]]) -> None:
        super().__init__()
        self.select = select


class FallbackReads(dict[NodeName, tuple[str, ...]]):
    """One field of `FollowupReads`. The other nodes are asked only if the first fails or its answer is incomplete."""

    def __init__(self, nodes: Sequence[NodeName], argv: tuple[str, ...], is_complete: Callable[[Any], bool]) -> None:
        super().__init__(dict.fromkeys(nodes, argv))
        self.fallback_nodes = nodes[1:]
        self.is_complete = is_complete


class PromptReads(dict[NodeName, tuple[str, ...]]):
    """One `SlowFact` field of `FollowupReads`, with a shorter wait. The reads go on in the background.

    `max_age_s` can shorten the time for which the cache reuses a result, except for the health watch.
    """

    def __init__(
        self, reads: Mapping[NodeName, tuple[str, ...]], wait_s: float, max_age_s: float = float("inf")
    ) -> None:
        super().__init__(reads)
        self.wait_s = wait_s
        self.max_age_s = max_age_s


@dataclass(frozen=True)
class _KeyedAnswers(PerNode[Any]):
    by_key: Mapping[str, PerNode[Any]]


def answers_for(field_value: PerNode[Any], key: str) -> PerNode[Any]:
    """Return the answers that a field holds under a key."""
    if not isinstance(field_value, _KeyedAnswers):
        return NOT_QUERIED
    return field_value.by_key.get(key, NOT_QUERIED)


def with_answers(field_value: PerNode[Any], key: str, answers: PerNode[Any]) -> PerNode[Any]:
    """Return the field's value with the answers for one more key."""
    by_key: dict[str, PerNode[Any]] = {}
    if isinstance(field_value, _KeyedAnswers):
        by_key.update(field_value.by_key)
    by_key[key] = answers
    return _KeyedAnswers({}, {}, by_key)
