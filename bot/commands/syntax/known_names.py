"""Recognize the names of the configured clusters and nodes."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from ipaddress import ip_address

from bot.core.names import ClusterName, NodeName

_HOST = re.compile(r"[\w-]+(\.[\w-]+)+\.?")


@dataclass(frozen=True)
class KnownNames:
    """The SSH host of each node by cluster, and the cluster that applies if a command names none."""

    hosts: Mapping[ClusterName, Mapping[NodeName, str]]
    default: ClusterName | None = None

    def cluster(self, word: str) -> str | None:
        return _match(word, self.hosts)

    def is_node(self, word: str) -> bool:
        return any(self.node(word, cluster) for cluster in self.hosts)

    def find_namesake(self, word: str) -> str | None:
        """Return the cluster that has both this name and a node of this name, as `init` sets up a standalone host."""
        cluster = self.cluster(word)
        return cluster if cluster and _match(word, self.hosts[ClusterName(cluster)]) else None

    def node(self, word: str, cluster: ClusterName | None) -> str | None:
        """Return the only node of the cluster that has `word` as its name, SSH host or FQDN."""
        here = cluster or self.default
        nodes = self.hosts.get(here, {}) if here else {}
        if name := _match(word, nodes):
            return name
        host = word.lower().removesuffix(".")
        if not is_host(host):
            return None
        if any(host == known.lower() for others in self.hosts.values() for known in others.values()):
            return find_only(node for node, known in nodes.items() if known.lower() == host)
        name = None if is_ip(host) else _match(host.partition(".")[0], nodes)
        if name is None:
            return None
        # The domain may be all that tells two hosts apart.
        has_other_domain = nodes[NodeName(name)].lower().startswith(f"{name.lower()}.")
        is_shared = cluster is None and sum(bool(_match(name, others)) for others in self.hosts.values()) > 1
        return None if has_other_domain or is_shared else name


def _match(word: str, names: Iterable[str]) -> str | None:
    """Return the name equal to `word`, or else the only one that differs from it in case."""
    alike = [name for name in names if name.lower() == word.lower()]
    return word if word in alike else find_only(alike)


def find_only(names: Iterable[str]) -> str | None:
    candidates = list(names)
    return candidates[0] if len(candidates) == 1 else None


def is_host(word: str) -> bool:
    return bool(_HOST.fullmatch(word)) or is_ip(word)


def is_ip(word: str) -> bool:
    try:
        ip_address(word)
    except ValueError:
        return False
    return True
