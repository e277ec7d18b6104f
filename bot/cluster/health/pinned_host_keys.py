"""The SSH host key that the other members expect from a node, and whether the node still has it."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.cluster.host.ssh_keys import HostKeys, parse_key
from bot.cluster.parsing import filters
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import CommandResult, Finding, ParseError, PerNode, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.masks import NO_SECRETS, Masks


@dataclass(frozen=True)
class PinnedHostKeys:
    """If this file exists, members trust no other key for the node (pve-cluster 9.1.6, src/PVE/SSHInfo.pm)."""

    ARGV: ClassVar[tuple[str, ...]] = ("cat", "/etc/pve/local/ssh_known_hosts")
    MASKS: ClassVar[Masks] = NO_SECRETS
    RECORDED: ClassVar[filters.Filter] = filters.each_line(filters.known_host)

    blobs: frozenset[str] = frozenset()
    exists: bool = True

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit == 1 and "No such file or directory" in output.stderr:
            return cls(exists=False)
        keys = [key for line in output.stdout.splitlines() if (key := parse_key(line.partition(" ")[2]))]
        if output.exit != 0 or (output.stdout.strip() and not keys):
            raise ParseError(f"exit {output.exit}, line 1: {(output.stderr or output.stdout).strip()[:200]!r}")
        return cls(frozenset(key.blob for key in keys))


def stale_keys(views: ClusterViews, pinned: PerNode[PinnedHostKeys], actual: PerNode[HostKeys]) -> Iterator[Finding]:
    """Check quorate members only: any other node may have an outdated /etc/pve, and cannot update it."""
    for node, view in views.ring.items():
        pin, host_keys = pinned.by_node.get(node), actual.by_node.get(node)
        if (
            view.quorate
            and pin
            and pin.exists
            and host_keys
            and host_keys.keys
            and pin.blobs.isdisjoint(k.blob for k in host_keys.keys)
        ):
            yield Finding(Severity.WARNING, STALE.format(node=node), UPDATE.format(node=node), subject=Subject((node,)))


STALE = Text(
    "The SSH host key of {node} is not in /etc/pve/nodes/{node}/ssh_known_hosts: migration and replication to {node} fail",
    code="ssh.pinned-host-key-stale",
    traits=FindingTrait.CAN_FAIL_CHANGE | FindingTrait.ONLY_FOR_ITS_NODES | FindingTrait.MINOR,
)
UPDATE = Text("Publish the current key: {suggestion}").suggest("certs update --node {node}")
