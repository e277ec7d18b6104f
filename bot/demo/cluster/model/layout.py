"""The fixed hosts and cabling of a simulation, and its initial cluster."""

from dataclasses import dataclass
from functools import cached_property

from bot.demo.cluster.model.conf import ConfMember, SimulatedConf
from bot.demo.cluster.model.guests import GuestSpec, default_guest
from bot.demo.cluster.model.pve import BOT, STORAGE, PveFilesystem, root_key_comment

MANAGEMENT = -1
"""The network that hostnames resolve to. Corosync does not use it initially, and a cut spares the bot's SSH."""


@dataclass(frozen=True)
class Layout:
    """The hardware and initial configuration.

    Attributes:
        links: Cables per host, not counting the management network.
        qnetd: The address of the QDevice host.
        token_ms: None to leave corosync's default.
        empty: Nodes without guests.
        standalone: Start without a cluster, ignoring `cluster`, `version` and the QDevice.
        latencies_ms: Round-trip times by cable; the default is that of a single switch.
        files: Initial files in /etc/pve.
        ceph: Nodes with Ceph daemons.
        guests: The guests, if not the default ones of `guests_per_node`.
        fence_s: How long HA takes to recover the services of a lost node, or None if it moves none by itself.
        watchdog_s: How long a node with HA services survives without quorum, or None if it is never reset.
        processors: The /proc/cpuinfo of the nodes that do not have the default processor.
        restored: The guests that restores have created. Each takes the place of an earlier guest with its VMID.
    """

    cluster: str = "pve-prod"
    nodes: tuple[str, ...] = ("pve01", "pve02", "pve03", "pve04")
    links: int = 2
    has_qdevice: bool = True
    version: int = 14
    prefix: str = "10.0"
    qnetd: str = "10.0.1.100"
    token_ms: int | None = None
    domain: str = "example.com"
    empty: frozenset[str] = frozenset()
    standalone: bool = False
    mtu: int = 1500
    latencies_ms: tuple[tuple[int, float], ...] = ()
    files: tuple[tuple[str, str], ...] = (("storage.cfg", STORAGE),)
    guests_per_node: int = 3  # at most 100
    ceph: tuple[str, ...] = ()
    guests: tuple[GuestSpec, ...] = ()
    fence_s: float | None = None
    watchdog_s: float | None = None
    has_idle_lrms: bool = True  # as on Proxmox VE, where they write their status even if HA is unused
    processors: tuple[tuple[str, str], ...] = ()
    restored: tuple[GuestSpec, ...] = ()

    @cached_property
    def all_guests(self) -> dict[int, GuestSpec]:
        return self.created_guests | {guest.id: guest for guest in self.restored}

    @cached_property
    def created_guests(self) -> dict[int, GuestSpec]:
        defaults = (
            default_guest(100 * number + offset, node)
            for number, node in enumerate(self.nodes, start=1)
            if node not in self.empty
            for offset in range(self.guests_per_node)
        )
        return {guest.id: guest for guest in self.guests or defaults}

    def guest(self, id_: int) -> GuestSpec:
        return self.all_guests[id_]

    def number(self, node: str) -> int:
        return self.nodes.index(node) + 1

    def address(self, node: str, link: int = 0) -> str:
        return f"{self.prefix}.{link + 1}.{10 + self.number(node)}"

    def management(self, node: str) -> str:
        """Return the address that the node's hostname resolves to."""
        return self.address(node, MANAGEMENT)

    def end_of(self, address: str) -> tuple[str, int] | None:
        """Return the host and cable that have `address`, or None."""
        return self._ends.get(address)

    @cached_property
    def _ends(self) -> dict[str, tuple[str, int]]:
        return {self.address(node, link): (node, link) for node in self.nodes for link in range(MANAGEMENT, self.links)}

    def initial_pve(self, node: str) -> PveFilesystem:
        if self.standalone:
            return PveFilesystem(None, (node,), (BOT, root_key_comment(node)), node, (), self.files)
        return self._clustered_pve

    @cached_property
    def _clustered_pve(self) -> PveFilesystem:
        members = tuple(ConfMember(node, self.number(node), self._addresses(node)) for node in self.nodes)
        qdevice = self.has_qdevice, self.qnetd, False
        conf = SimulatedConf(self.cluster, self.version, members, self.cluster, (), *qdevice, self.token_ms)
        return PveFilesystem(
            conf, self.nodes, (BOT, *map(root_key_comment, self.nodes)), self.nodes[0], self.nodes, self.files
        )

    def _addresses(self, node: str) -> tuple[tuple[int, str], ...]:
        return tuple((link, self.address(node, link)) for link in range(self.links))
