"""What the HA manager last wrote of itself: `/etc/pve/ha/manager_status`."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, ClassVar, Self

from bot.action import Output, Unreadable
from bot.cluster.json_answer import read_json
from bot.cluster.lrm import MAINTENANCE

DISARMED, ERROR = "disarmed", "error"
FENCE, RECOVERY = "fence", "recovery"
_HOME = "maintenance_node"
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
    def parse(cls, output: Output) -> Self:
        if output.exit != 0:
            if "No such file or directory" in output.stderr:
                return cls()
            raise Unreadable(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        document = read_json(output.stdout or "{}")
        try:
            services = {str(sid): (str(s["node"]), str(s["state"])) for sid, s in _part(document, "service_status")}
            nodes = {str(name): str(state) for name, state in _part(document, "node_status")}
            asked = frozenset(str(name) for name, wish in _part(document, "node_request") if wish.get("maintenance"))
            homes = {sid: str(s[_HOME]) for sid, s in _part(document, "service_status") if s.get(_HOME)}
            running = frozenset(sid for sid, s in _part(document, "service_status") if s.get("running"))
            disarm, master = (document.get("disarm") or {}).get("state", ""), document.get("master_node") or ""
            timestamp_s = int(document["timestamp"]) if "timestamp" in document else None
            asked_at_s = output.sent_at_us // 1_000_000
            return cls(services, nodes, str(disarm), str(master), asked, homes, running, timestamp_s, asked_at_s)
        except (KeyError, TypeError, AttributeError, ValueError, OverflowError) as error:
            raise Unreadable(f"line 1: not the state of the HA manager: {error}") from error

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

    def shown(self, sid: str) -> str:
        """The state as Proxmox VE itself shows it (Tools.pm, Status.pm); "" of a service with which HA has not begun."""
        _, state = self.services.get(sid, ("", ""))
        if state != "started" or sid in self.running:
            return state
        return "ignore" if self.disarm else "starting"  # disarmed with `freeze` none is left `started`

    def active_on(self, node: str) -> tuple[str, ...]:
        """The services there that its watchdog guards as soon as HA is armed."""
        placed = self.services.items()
        return tuple(sorted(sid for sid, (where, state) in placed if where == node and state not in _AT_REST))


def _part(document: Mapping[str, Any], key: str) -> list[tuple[str, Any]]:
    return list((document.get(key) or {}).items())
