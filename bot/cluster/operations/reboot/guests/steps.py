"""Steps that shut down, start and return single guests, and the guard for a drained node."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from bot.cluster.changes import guards
from bot.cluster.ha.facts import service_id
from bot.cluster.operations.evacuate.plan import ha_unchanged_guard
from bot.cluster.operations.reboot.guests import scripts
from bot.cluster.operations.reboot.guests.facts import Facts
from bot.cluster.pve.resources import LXC, QEMU, Resource
from bot.core.action import Step
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.preconditions import precondition

TOOLS = {QEMU: "qm", LXC: "pct"}
_SHUTDOWN_MARGIN_S = 180


def require_no_running_guests(node: NodeName) -> str:
    """Return a guard line for a step that runs on `node`. A paused guest counts as running."""
    return precondition(NONE_RUNNING.format(node=node), scripts.NONE_RUNNING)


def host_guard(node: NodeName, facts: Facts, *lines: str) -> str:
    return guards.build_guard(
        guards.require_hostname(node), guards.require_cluster_name(facts.ha_facts.views.name), *lines
    )


def label(guest: Resource) -> str:
    return f"{guest.id} {guest.name}".strip()


def labels(guests: Iterable[Resource]) -> list[str]:
    return [*map(label, guests)]


def shutdown_step(guest: Resource, facts: Facts, wait_s: int) -> Step:
    sid, words = service_id(guest), (TOOLS[guest.kind], str(guest.id), str(wait_s))
    by_ha = ("sh", "-c", scripts.HA_SHUTDOWN, scripts.HA_SHUTDOWN_NAME, *words, sid)
    return Step(
        guest.node,
        SHUT_DOWN.format(guest=label(guest)),
        by_ha if facts.is_ha(guest) else ("sh", "-c", scripts.SHUTDOWN, scripts.SHUTDOWN_NAME, *words),
        host_guard(guest.node, facts, ha_unchanged_guard(sid, is_in_ha=sid in facts.ha_config.by_sid)),
        timeout_s=wait_s + _SHUTDOWN_MARGIN_S,
        key_commands=(scripts.SHUTDOWN_COMMAND,),
    )


def start_step(guest: Resource, facts: Facts, wait_s: int) -> Step:
    title, guard = START.format(guest=label(guest)), host_guard(guest.node, facts)
    if facts.is_ha(guest):
        return Step(guest.node, title, ("ha-manager", "set", service_id(guest), "--state", "started"), guard)
    argv = ("sh", "-c", scripts.START, scripts.START_NAME, TOOLS[guest.kind], str(guest.id))
    return Step(guest.node, title, argv, guard, timeout_s=wait_s, key_commands=(scripts.START_COMMAND,))


def ha_start_wait(on: NodeName, sids: Sequence[str], wait_s: int) -> Step:
    return Step(on, HA_STARTS, ("sh", "-c", scripts.STARTED, scripts.STARTED_NAME, *sids), timeout_s=wait_s, wait=True)


def replication_wait(guest: Resource, home: NodeName, wait_s: int) -> Step:
    argv = ("sh", "-c", scripts.REPLICATION_IDLE, scripts.REPLICATION_NAME, str(guest.id), home)
    return Step(home, REPLICATES.format(guest=label(guest)), argv, timeout_s=wait_s, wait=True)


def return_step(guest: Resource, home: NodeName, facts: Facts, limit_s: int) -> Step:
    """Migrate a guest home from `guest.node`, or from wherever it is by then.

    Its disks may be unknown, so the time limit only marks the step as overdue.
    """
    options = "--online --with-local-disks" if guest.kind == QEMU else "--restart"
    words = (TOOLS[guest.kind], guest.kind, str(guest.id), guest.node, home, options if guest.is_running else "")
    return Step(
        guest.node,
        RETURN.format(guest=label(guest), node=home),
        ("sh", "-c", scripts.RETURN, scripts.RETURN_NAME, *words),
        host_guard(guest.node, facts),
        timeout_s=limit_s,
        key_commands=(scripts.RETURN_COMMAND,),
        kill_on_timeout=False,
    )


NONE_RUNNING = Text("no guest runs on {node}")
SHUT_DOWN = Text("Shut down {guest}")
START = Text("Start {guest}")
HA_STARTS = Text("Wait for HA to start the guests")
REPLICATES = Text("Wait for the replication of {guest}")
RETURN = Text("Migrate {guest} back to {node}")
