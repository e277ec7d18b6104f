"""MERGED

What the local resource manager of each node last wrote of itself: `lrm_status` in its directory of /etc/pve.

What the HA manager last wrote of itself: `/etc/pve/ha/manager_status`.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any, ClassVar, Self

from bot.cluster.ha.clock import NO_CLOCKS, offset_s
from bot.cluster.host.clock import Clock
from bot.cluster.parsing.json_output import read_json
from bot.cluster.pve.guest_config import NODES_DIR
from bot.core.action import CommandResult, ParseError, PerNode

MAINTENANCE = "maintenance"
LRM_FILE = "lrm_status"
_LRM_STALE_S = 60  # it writes every 5 to 10 s while there is quorum
WATCHDOG_STATES = ("active", "lost_agent_lock")
"""The states in which it keeps the watchdog, with services or without (LRM.pm); in maintenance only with services."""


@dataclass(frozen=True)
class Lrm:
    """*mode*: "active", "maintenance", "disarm"…; of a node that is off as it was. *at_s*: its own clock, Unix time."""

    mode: str
    state: str
    at_s: int


@dataclass(frozen=True)
class Lrms:
    """All of them, as one node's /etc/pve has them; none of a node where HA never ran. *asked_at_s*: the bot's clock."""

    ARGV: ClassVar[tuple[str, ...]] = ("grep", "-r", f"--include={LRM_FILE}", ".", NODES_DIR)

    by_node: Mapping[str, Lrm] = field(default_factory=dict)
    asked_at_s: int = 0
    clocks: PerNode[Clock] = field(default=NO_CLOCKS, compare=False, repr=False)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        # 1: there is no such file, or an empty one (grep(1)).
        if output.exit not in {0, 1} or output.truncated or output.stderr:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        found: dict[str, str] = {}
        for number, line in enumerate(output.stdout.splitlines(), 1):
            path, _, text = line.partition(":")
            node, _, name = path.removeprefix(f"{NODES_DIR}/").partition("/")
            if not path.startswith(f"{NODES_DIR}/") or name != LRM_FILE:
                raise ParseError(f"line {number}: {line[:200]!r}")
            found[node] = f"{found.get(node, '')}{text}\n"
        return cls(
            {node: _parse_lrm(read_json(text, node)) for node, text in found.items()}, output.sent_at_us // 1_000_000
        )

    def with_clocks(self, clocks: PerNode[Clock]) -> Self:
        """Return a copy that measures ages by the nodes' clocks instead of the bot's."""
        return replace(self, clocks=clocks)

    def in_maintenance(self, node: str) -> bool:
        return node in self.by_node and self.by_node[node].mode == MAINTENANCE

    def is_stale(self, node: str) -> bool:
        """Whether it has not written for so long that it does not run, if the clocks agree."""
        return node not in self.by_node or self.age_s(node) > _LRM_STALE_S

    @property
    def watchdog_nodes(self) -> frozenset[str]:
        """The nodes whose watchdog it keeps, and that reset themselves without quorum: also beside a service that is stopped, and
        for ten minutes after the last one has gone.
        """
        return frozenset(
            node for node, one in self.by_node.items() if one.state in WATCHDOG_STATES and not self.is_stale(node)
        )

    def age_s(self, node: str) -> int:
        """Since *node*, one of `by_node`, wrote last."""
        return self.asked_at_s + offset_s(self.clocks, node) - self.by_node[node].at_s


def _parse_lrm(document: Any) -> Lrm:
    try:
        return Lrm(str(document.get("mode") or ""), str(document["state"]), int(document["timestamp"]))
    except (KeyError, TypeError, AttributeError, ValueError, OverflowError) as error:
        raise ParseError(f"line 1: not the state of a local resource manager: {error}") from error


DISARMED, ERROR = "disarmed", "error"
FENCE, RECOVERY = "fence", "recovery"
_MAINTENANCE_NODE = "maintenance_node"
_WATCHDOG_S = 60  # ha-manager.adoc: a node with active services and no quorum is reset after this time
# Services that no watchdog guards: nobody keeps them running.
_AT_REST = frozenset({"ignored", "stopped", "disabled"})
# Those for which a node in maintenance does not keep its watchdog (Tools.pm, count_active_services).
_INACTIVE = _AT_REST | {"freeze", "error", "request_start"}


@dataclass(frozen=True)
class Ha:
    """*services*: sid → (node, state). Empty where HA was never used: no watchdog is armed then.

    *disarm*: "disarming" or "disarmed" where somebody disarmed it (pve-ha-manager 5.1.3), else "".
    *master*: the node whose manager decides, "" where none ever did. *asked*: the nodes that were asked to be in maintenance.
    *homes*: where the services that a maintenance moved away go back to, by sid. *running*: the services that their node started:
    the manager calls one `started` as soon as it wants that, before anything was tried (Manager.pm).
    *timestamp_s*: the master's last write, by its own clock. *asked_at_s*: when the file was read, by the bot's clock.
    """

    ARGV: ClassVar = ("cat", "/etc/pve/ha/manager_status")
    WATCHDOG_S: ClassVar = _WATCHDOG_S
    AT_REST: ClassVar = _AT_REST

    services: Mapping[str, tuple[str, str]] = field(default_factory=dict)
    nodes: Mapping[str, str] = field(default_factory=dict)
    disarm: str = ""
    master: str = ""
    asked: frozenset[str] = frozenset()
    homes: Mapping[str, str] = field(default_factory=dict)
    running: frozenset[str] = frozenset()
    timestamp_s: int | None = field(default=None, compare=False)
    asked_at_s: int = field(default=0, compare=False)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0:
            if "No such file or directory" in output.stderr:
                return cls()
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        document = read_json(output.stdout or "{}")
        try:
            services = {
                str(sid): (str(s["node"]), str(s["state"])) for sid, s in _section_items(document, "service_status")
            }
            nodes = {str(name): str(state) for name, state in _section_items(document, "node_status")}
            asked = frozenset(
                str(name) for name, wish in _section_items(document, "node_request") if wish.get("maintenance")
            )
            homes = {
                sid: str(s[_MAINTENANCE_NODE])
                for sid, s in _section_items(document, "service_status")
                if s.get(_MAINTENANCE_NODE)
            }
            running = frozenset(sid for sid, s in _section_items(document, "service_status") if s.get("running"))
            disarm, master = (document.get("disarm") or {}).get("state", ""), document.get("master_node") or ""
            timestamp_s = int(document["timestamp"]) if "timestamp" in document else None
            asked_at_s = output.sent_at_us // 1_000_000
            return cls(services, nodes, str(disarm), str(master), asked, homes, running, timestamp_s, asked_at_s)
        except (KeyError, TypeError, AttributeError, ValueError, OverflowError) as error:
            raise ParseError(f"line 1: not the state of the HA manager: {error}") from error

    @property
    def armed(self) -> frozenset[str]:
        """The nodes that reset themselves when they lose quorum for longer than the watchdog waits.

        Also while HA is disarmed, one in maintenance keeps its watchdog as long as it has services (LRM.pm). `freeze` leaves none.
        A service in recovery still names the node that was fenced.
        """
        disarmed = self.disarm == DISARMED
        at_rest = _INACTIVE if disarmed else _AT_REST
        active = {node for node, state in self.services.values() if state not in at_rest and state != RECOVERY}
        return frozenset(node for node in active if not disarmed or self.nodes.get(node) == MAINTENANCE)

    def display_state(self, sid: str) -> str:
        """The state as Proxmox VE itself shows it (Tools.pm, Status.pm); "" of a service with which HA has not begun."""
        _, state = self.services.get(sid, ("", ""))
        if state != "started" or sid in self.running:
            return state
        return "ignore" if self.disarm else "starting"  # disarmed with `freeze` none is left `started`

    def active_on(self, node: str) -> tuple[str, ...]:
        """The services there that its watchdog guards as soon as HA is armed."""
        placed = self.services.items()
        return tuple(sorted(sid for sid, (where, state) in placed if where == node and state not in _AT_REST))


def _section_items(document: Mapping[str, Any], key: str) -> list[tuple[str, Any]]:
    return list((document.get(key) or {}).items())
