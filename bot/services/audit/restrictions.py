"""Which clusters a public reply leaves out, and by what their events are recognized. No I/O."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

from bot.commands import policy
from bot.commands.syntax.parser import Command
from bot.core.i18n import Text
from bot.core.names import ClusterName
from bot.ledger.entries import ClusterTraces


@dataclass(frozen=True)
class ClusterAddress:
    """What selects a cluster, besides its name."""

    channels: frozenset[str] = frozenset()
    nodes: frozenset[str] = frozenset()
    is_default: bool = False


def find_withheld(
    reading: Command,
    channel: str,
    rules: Sequence[policy.Rule],
    addresses: Mapping[str, ClusterAddress],
    former: Collection[str],
) -> dict[ClusterName, Text]:
    """Return the clusters that may not be shown to everyone in the channel, each with the refusal for naming it.

    A rule for all clusters restricts none of them more than the channel's own.
    """
    named_rules = [rule for rule in rules if rule.clusters]
    withheld = {}
    for name in policy.list_clusters(rules, former):
        groups = policy.requester_groups(reading.action.name, reading.subcommand.name, name, named_rules)
        if groups and channel not in addresses.get(name, ClusterAddress()).channels:
            withheld[name] = _RESTRICTED.format(cluster=name, groups=", ".join(sorted(groups)))
        elif not policy.is_open_to_channel(reading.action.name, name, channel, rules):
            withheld[name] = _PRIVATE.format(cluster=name)
    return withheld


def find_traces(hidden: Collection[str], addresses: Mapping[str, ClusterAddress], *, is_public: bool) -> ClusterTraces:
    closed = [address for name, address in addresses.items() if name in hidden]
    opened = {name: address for name, address in addresses.items() if name not in hidden}
    # Node names repeat between clusters.
    nodes = {node for address in closed for node in address.nodes}
    nodes -= {node for address in opened.values() for node in address.nodes}
    return ClusterTraces(
        names=frozenset({*hidden, *nodes}),
        channels=frozenset(channel for address in closed for channel in address.channels),
        is_default=any(address.is_default for address in closed) or not opened,
        open_clusters=frozenset(opened),
        open_channels=frozenset(channel for address in opened.values() for channel in address.channels),
        is_public=is_public,
    )


_RESTRICTED = Text(
    "{cluster} is restricted to {groups}, so its events can be posted only in its own channels. "
    "Run the command there, or without --public.",
    code="audit.cluster-restricted",
)
_PRIVATE = Text(
    "{cluster} is private, so its events can be posted only in its own channels. "
    "Run the command there, or without --public.",
    code="audit.cluster-private",
)
