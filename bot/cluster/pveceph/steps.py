"""The Ceph steps around a reboot. Each function returns nothing if the node has no daemon that needs it."""

from collections.abc import Collection
from dataclasses import replace
from shlex import join

from bot.cluster.changes.guards import build_guard, require_hostname
from bot.cluster.pveceph import scripts
from bot.cluster.pveceph.shutdown import Facts
from bot.core.action import Step
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.preconditions import precondition
from bot.core.step_intents import AwaitCephDaemons

_PEERING_S = 5  # the remaining OSDs need the monitors to peer


def gate(node: NodeName, facts: Facts, minutes: int = 10) -> tuple[Step, ...]:
    """Wait until `guard_lines` would pass."""
    probe = (scripts.MAY_STOP, "ceph-may-stop", node, *_excused_nodes(node, facts, facts.failed_osds))
    return _wait(node, facts, GATE.format(node=node), probe, minutes)


def guard_lines(node: NodeName, facts: Facts) -> tuple[str, ...]:
    """Require that Ceph can do without the node."""
    excused = _excused_nodes(node, facts, facts.failed_osds)
    shell = f"(set -- {join((node, *excused))}\n{scripts.MAY_STOP}) >&2 || exit 1"
    return (precondition(OK_TO_STOP, shell),) if facts.daemons else ()


def set_noout(node: NodeName, facts: Facts, osds: Collection[int]) -> tuple[Step, ...]:
    """Flag single OSDs, which leaves the cluster-wide flag and other nodes alone."""
    return _change_flag(_host(node, facts), SET_NOOUT.format(node=node), "set-group", osds)


def unset_noout(node: NodeName, facts: Facts, osds: Collection[int]) -> tuple[Step, ...]:
    """Clear the flag. This also succeeds for OSDs that do not have it."""
    return _change_flag(_host(node, facts), UNSET_NOOUT.format(node=node), "unset-group", osds)


def wait_for_daemons(
    node: NodeName, facts: Facts, minutes: int = 10, *, without: Collection[int] = ()
) -> tuple[Step, ...]:
    """Wait for all daemons of the node but the OSDs in `without`."""
    skipped = {f"osd.{osd}" for osd in without}
    daemons = tuple(name for name in facts.daemons if name not in skipped)
    waits = _wait(node, facts, DAEMONS_UP.format(node=node), (scripts.DAEMONS_UP, "ceph-daemons-up", *daemons), minutes)
    return tuple(replace(wait, declares=AwaitCephDaemons(daemons)) for wait in waits)


def wait_for_clean(
    node: NodeName, facts: Facts, minutes: int = 30, *, without: Collection[int] = ()
) -> tuple[Step, ...]:
    """Wait for the placement groups, not for HEALTH_OK, which any flag or harmless warning prevents."""
    probe = (scripts.CLEAN, "ceph-clean", *_excused_nodes(node, facts, without))
    return _wait(node, facts, CLEAN, probe, minutes) if facts.osds else ()


def stop_order(facts: Facts) -> str:
    """Return shell lines that make the coming shutdown stop the node's OSDs before its monitor.

    Ceph's units stop together. An OSD then cannot be marked down until the other monitors have held an election, and
    its placement groups serve no I/O meanwhile (OSD.cc, prepare_to_stop). The lines start a unit that is only ordered
    between the two. It stops no daemon, and ends by itself if no shutdown follows.
    """
    monitors = [f"ceph-mon@{name.removeprefix('mon.')}.service" for name in facts.daemons if name.startswith("mon.")]
    osds = [f"ceph-osd@{osd}.service" for osd in facts.osds]
    if not (monitors and osds):
        return ""
    order = join(("-p", f"After={' '.join(monitors)}", "-p", f"Before={' '.join(osds)}"))
    return f"""systemd-run --quiet --collect --unit="pve-cluster-bot-ceph-order-$$" --description="Stop OSDs before the monitor" \\
  {order} -p ExecStop="/bin/sleep {_PEERING_S}" sleep 600 || :
"""


def _excused_nodes(node: NodeName, facts: Facts, down_osds: Collection[int]) -> tuple[NodeName, ...]:
    return (*facts.offline, node) if down_osds else facts.offline


def _host(node: NodeName, facts: Facts) -> NodeName:
    """Return where a step runs. A failed read, as just after a boot, does not change that, so the plan stays valid."""
    return facts.executor(node) if node in facts.status.by_node else node


def _wait(node: NodeName, facts: Facts, title: Text, probe: tuple[str, ...], minutes: int) -> tuple[Step, ...]:
    step = Step(_host(node, facts), title, ("sh", "-c", *probe), timeout_s=minutes * 60, wait=True)
    return (step,) if facts.daemons else ()


def _change_flag(on: NodeName, title: Text, subcommand: str, osds: Collection[int]) -> tuple[Step, ...]:
    argv = ("ceph", "osd", subcommand, "noout", *(f"osd.{osd}" for osd in sorted(osds)))
    return (Step(on, title, argv, build_guard(require_hostname(on))),) if osds else ()


GATE = Text("Wait until Ceph can do without {node}")
OK_TO_STOP = Text("Ceph is ok to stop")
SET_NOOUT = Text("Set noout on the OSDs of {node}")
UNSET_NOOUT = Text("Unset noout on the OSDs of {node}")
DAEMONS_UP = Text("Wait for the Ceph daemons on {node}")
CLEAN = Text("Wait for Ceph to recover")
