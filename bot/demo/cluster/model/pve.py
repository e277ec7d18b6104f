"""The contents of /etc/pve, shared by all nodes of a partition."""

from dataclasses import dataclass, field, replace

from bot.demo.cluster.model.conf import SimulatedConf


@dataclass(frozen=True)
class IssuedCert:
    """A node certificate. `root` identifies the signing CA and `number` counts renewals."""

    root: str
    number: int = 0


@dataclass(frozen=True)
class CertState:
    """Per-node certificate state, where it differs from the initial state.

    Attributes:
        own: The certificate on disk.
        shown: The certificate pveproxy has loaded.
        written: Unix time in seconds of the last `updatecerts`.
        ordered: The number of ACME orders.
        damaged: The fault of each unusable certificate or key file.
    """

    own: tuple[tuple[str, IssuedCert], ...] = ()
    shown: tuple[tuple[str, IssuedCert], ...] = ()
    written: tuple[tuple[str, float], ...] = ()
    ordered: tuple[tuple[str, int], ...] = ()
    damaged: tuple[tuple[str, str], ...] = ()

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
    """The HA manager's runtime state in /etc/pve.

    Attributes:
        asked: Nodes in maintenance mode.
        homes: The node each service returns to after maintenance.
        turns: Node state changes, as (Unix time in seconds, node, old state, new state).
        disarm: The resource mode while disarmed, or empty while armed.
        recoveries: The Unix time in seconds and the log message of each recovery from a fenced node.
        errors: The services in the error state.
        own_moves: The Unix time in seconds, the service and the target of each migration that HA started by itself.
        undrainable: A fault: the containers whose every migration off a node in maintenance fails.
    """

    asked: tuple[str, ...] = ()
    homes: tuple[tuple[str, str], ...] = ()
    turns: tuple[tuple[float, str, str, str], ...] = ()
    disarm: str = ""
    recoveries: tuple[tuple[float, str], ...] = ()
    errors: tuple[str, ...] = ()
    own_moves: tuple[tuple[float, str, str], ...] = ()
    undrainable: tuple[str, ...] = ()


BOT = "bot"


@dataclass(frozen=True)
class GuestSnapshot:
    vmid: int
    name: str
    taken_s: int
    description: str = ""
    has_ram: bool = False
    is_parent: bool = True


@dataclass(frozen=True)
class PveFilesystem:
    """One copy of /etc/pve.

    Attributes:
        conf: None on a standalone host.
        nodes: The directories in nodes/, which survive `delnode`.
        keys: The comments of the keys in priv/authorized_keys, such as `root@pve01` or `BOT`.
        root: The host that created pve-root-ca.pem, or empty without a CA.
        hosts: The hosts in priv/known_hosts.
        files: Other files, by path relative to /etc/pve.
        homes: The current node of each migrated guest, by VMID, or empty if its file was deleted.
        revision: Orders the copies; the highest is the newest.
        power: Whether each guest that was started or shut down is running, by VMID.
        locks: The lock of each locked guest, by VMID.
        reboots: The number of reboots of each guest, by VMID.
        snapshots: The snapshots of all guests, oldest first.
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
    power: tuple[tuple[int, bool], ...] = ()
    locks: tuple[tuple[int, str], ...] = ()
    reboots: tuple[tuple[int, int], ...] = ()
    snapshots: tuple[GuestSnapshot, ...] = ()

    def power_with(self, changes: dict[int, bool]) -> tuple[tuple[int, bool], ...]:
        return tuple(sorted((dict(self.power) | changes).items()))


def root_key_comment(node: str) -> str:
    return f"root@{node}"


STORAGE = (
    "dir: local\n\tpath /var/lib/vz\n\tcontent iso,vztmpl,backup\n\n"
    "lvmthin: local-lvm\n\tthinpool data\n\tvgname pve\n\tcontent rootdir,images\n"
)
