"""MERGED

Which certificates the nodes of a cluster have, and which ones their web servers show. Pure.

What HA's manager of simulated nodes keeps in /etc/pve, beside what people configured. Pure.

What lies in /etc/pve of one host, and thereby of all that are in one ring with it. Pure.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace

from bot.demo.cluster.model.conf import SimulatedConf


@dataclass(frozen=True)
class IssuedCert:
    """A node's certificate. *root*: who made the authority that signed it; *number*: how often it was made anew."""

    root: str
    number: int = 0


@dataclass(frozen=True)
class CertState:
    """By node, where it is not as at the beginning. *shown*: what pveproxy has read. *written*: Unix time in seconds of
    the last `updatecerts`. *ordered*: how often one of a public authority was ordered there.
    """

    own: tuple[tuple[str, IssuedCert], ...] = ()
    shown: tuple[tuple[str, IssuedCert], ...] = ()
    written: tuple[tuple[str, float], ...] = ()
    ordered: tuple[tuple[str, int], ...] = ()

    def own_of(self, node: str, root: str) -> IssuedCert:
        return dict(self.own).get(node, IssuedCert(root))

    def served_of(self, node: str, root: str) -> IssuedCert:
        return dict(self.shown).get(node, IssuedCert(root))

    def with_own(self, node: str, made: IssuedCert) -> CertState:
        return replace(self, own=tuple(sorted({**dict(self.own), node: made}.items())))

    def with_served(self, node: str, made: IssuedCert) -> CertState:
        return replace(self, shown=tuple(sorted({**dict(self.shown), node: made}.items())))

    def with_written(self, node: str, clock: float) -> CertState:
        return replace(self, written=tuple(sorted({**dict(self.written), node: clock}.items())))

    def with_order(self, node: str) -> CertState:
        ordered = dict(self.ordered)
        return replace(self, ordered=tuple(sorted({**ordered, node: ordered.get(node, 0) + 1}.items())))


@dataclass(frozen=True)
class HaManagerState:
    """*asked*: the nodes that are in maintenance. *homes*: where a service goes back to, by its name.

    *turns*: when it took a node for something else: Unix time in seconds, the node, what it was and is. *disarm*: what becomes
    of services meanwhile, "" where it is armed.
    """

    asked: tuple[str, ...] = ()
    homes: tuple[tuple[str, str], ...] = ()
    turns: tuple[tuple[float, str, str, str], ...] = ()
    disarm: str = ""


BOT = "bot"


@dataclass(frozen=True)
class PveFilesystem:
    """*conf* None: it stands alone. *nodes*: the directories in nodes/, which outlive a `delnode`.

    *keys*: whose keys priv/authorized_keys holds, by their comments (`root@pve01`, or BOT). *root*: the host that made
    pve-root-ca.pem, "" where there is none. *hosts*: whose host keys priv/known_hosts holds. *files*: other files by their path in /etc/pve. *homes*: where guests are that have
    moved, by their numbers. *ha*: what HA's manager keeps. *revision*: of several copies the highest is the newest.
    """

    conf: SimulatedConf | None
    nodes: tuple[str, ...]
    keys: tuple[str, ...]
    root: str
    hosts: tuple[str, ...] = ()
    files: tuple[tuple[str, str], ...] = ()
    certs: CertState = field(default_factory=CertState)
    homes: tuple[tuple[int, str], ...] = ()
    ha: HaManagerState = field(default_factory=HaManagerState)
    revision: int = 0


def root_key_comment(node: str) -> str:
    return f"root@{node}"


STORAGE = (
    "dir: local\n\tpath /var/lib/vz\n\tcontent iso,vztmpl,backup\n\n"
    "lvmthin: local-lvm\n\tthinpool data\n\tvgname pve\n\tcontent rootdir,images\n"
)
