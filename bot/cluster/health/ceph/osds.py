"""Check for OSDs that are down without Ceph saying so. It reports HEALTH_OK once it has marked them out and recovered."""

import re
from collections.abc import Callable, Iterator
from typing import Any

from bot.cluster.health.ceph.margin import MARGIN_READS
from bot.cluster.health.declaration import EVERYWHERE, Alert, InRollout, InStatus, Read, Topic, declare
from bot.cluster.health.facts import Facts
from bot.cluster.health.node_health import STARTUP_S
from bot.cluster.host.unit_faults import UnitFaults
from bot.cluster.pve.ceph import Ceph, OsdHosts
from bot.cluster.pveceph.health import CephStatus, cluster_status
from bot.cluster.pveceph.health_detail import PATIENT
from bot.cluster.pveceph.osds import OsdStates
from bot.core.action import Finding, PerNode, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName, abbreviate
from bot.core.times.ages import format_age

_OSD_DOWN = "OSD_DOWN"  # counts only the OSDs that are still in


def _unreported(status: CephStatus | None) -> int:
    """Return how many OSDs are down beyond those that Ceph's own warning counts."""
    if status is None:
        return 0
    counts = (re.match(r"\d+", check.message) for check in status.checks if check.code == _OSD_DOWN)
    return max(0, status.osds - status.osds_up - sum(int(count[0]) for count in counts if count))


def find_down_osds(
    ceph: PerNode[CephStatus],
    states: OsdStates | None,
    hosts: Ceph | None,
    is_excused: Callable[[NodeName], bool] = lambda _node: False,
) -> Iterator[Finding]:
    """Yield one finding for each node with such OSDs, or only their number if `states` were not read."""
    status = cluster_status(ceph)
    if status is None or not (count := _unreported(status)):
        return
    is_muted = _OSD_DOWN in status.details.muted
    nodes = (*ceph.by_node, *ceph.errors)
    if states is None or hosts is None:
        if not is_muted and not any(map(is_excused, nodes)):
            yield Finding(Severity.WARNING, _SOME_DOWN.format(n=count, osds=status.osds), _SHOW_TREE)
        return
    is_reported = is_muted or any(check.code == _OSD_DOWN for check in status.checks)
    host_of = {name: host.partition(".")[0] for host, names in hosts.by_node.items() for name in names}
    by_host: dict[str, list[str]] = {}
    for name, state in states.by_name.items():
        if state == "down/out" or (state == "down/in" and not is_reported):
            by_host.setdefault(host_of.get(name, "?"), []).append(name)
    for host, names in sorted(by_host.items()):
        host_nodes = tuple(node for node in nodes if node == host)
        if not any(map(is_excused, host_nodes)):
            fix = _REPAIR.format(host=host, id=names[0].removeprefix("osd.")) if host != "?" else _SHOW_TREE
            yield Finding(Severity.WARNING, _describe(status, states, host, names), fix, subject=Subject(host_nodes))


def _describe(status: CephStatus, states: OsdStates, host: str, names: list[str]) -> Text:
    """Ceph's status has only the time at which any OSD last went up or down."""
    values = {"n": len(names), "osds": abbreviate(names, 6), "host": host}
    parts = [_DOWN.format(**values)]
    if (age_s := status.details.osd_change_age_s) is not None:
        since = _SINCE if states.last_changed.issuperset(names) else _SINCE_OR_EARLIER
        parts = [since.format(**values, age=format_age(age_s))]
    if all(states.by_name[name] == "down/out" for name in names):
        parts.append(_OUT.format(n=len(names)))
    affected = tuple(f"name {name}" for name in names)
    return join_texts(parts, ". ").format(host=host, affected=affected, osd_names=tuple(names)).with_code(_DOWN.code)


def _check(facts: Facts) -> Iterator[Finding]:
    states, hosts = facts.read(OsdStates).any, facts.read(OsdHosts).any
    return find_down_osds(facts.ceph_answers, states, hosts, lambda node: _is_away(facts, node))


def _is_away(facts: Facts, node: NodeName) -> bool:
    """Other checks report a node that is off, and one that has just booted is still starting its OSDs."""
    return (node in facts.views.ids and facts.views.online(node) is False) or facts.started_within(node, STARTUP_S)


def _unknown(facts: Facts) -> Iterator[str]:
    status = cluster_status(facts.ceph_answers)
    is_unread = not status.health if status else bool(facts.ceph.errors)
    is_unnamed = facts.read(OsdStates).any is None or facts.read(OsdHosts).any is None
    if is_unread or (_unreported(status) and (is_unnamed or any(_is_away(facts, node) for node in facts.nodes))):
        yield EVERYWHERE


def _states_query(facts: Facts) -> dict[NodeName, tuple[str, ...]]:
    with_retry = dict.fromkeys(facts.ceph_retry_query, (*PATIENT, *OsdStates.ARGV))
    return with_retry or dict.fromkeys(_nodes_to_ask(facts)[:1], OsdStates.ARGV)


def _hosts_query(facts: Facts) -> dict[NodeName, tuple[str, ...]]:
    return dict.fromkeys(_states_query(facts), Ceph.ARGV)


def _nodes_to_ask(facts: Facts) -> list[NodeName]:
    # The check of the units also needs the OSD map, to tell whether a failed OSD still exists.
    faults = [fault for units in facts.read(UnitFaults).by_node.values() for fault in units.faults]
    if any(fault.name.startswith("ceph-osd@") for fault in faults):
        return [node for node, status in facts.ceph_answers.by_node.items() if status.health]
    return [node for node, status in facts.ceph_answers.by_node.items() if _unreported(status)]


def _reads(facts: Facts) -> tuple[PerNode[Any], ...]:
    if _nodes_to_ask(facts):
        return facts.ceph, facts.read(OsdStates), facts.read(OsdHosts)
    return (facts.ceph,) if cluster_status(facts.ceph) or not facts.ceph.by_node else ()


_DOWN = Text("{osds} on {host} {n:is|are} down", code="ceph.osd-down")
_SINCE = Text("{osds} on {host} went down {age}")
_SINCE_OR_EARLIER = Text("{osds} on {host} went down {age} or earlier")
_OUT = Text("{n:It is|They are} marked out, so Ceph does not warn")
_REPAIR = Text(
    "On {host}, check the OSD's service and disk: `{log_command}`. Then restart, replace or remove the OSD"
).suggest_log("systemctl status ceph-osd@{id}")
_SOME_DOWN = Text("{n} of {osds} OSDs {n:is|are} down without a warning from Ceph", code="ceph.osds-down")
_SHOW_TREE = Text("Run `ceph osd tree down` on a Ceph node. Then restart, replace or remove each OSD that it lists")
CHECK = declare(
    "osds",
    _check,
    Topic("osds", Text("Ceph OSDs"), _reads, unknown=_unknown),
    reads=(Read(OsdStates, _states_query), Read(OsdHosts, _hosts_query), *MARGIN_READS),
    status=InStatus.ALL,
    rollout=InRollout.IGNORE,
    traits=FindingTrait.ABOUT_CEPH
    | FindingTrait.DATA_RISK
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_RECOVERY,  # an OSD that fails during a rollout raises OSD_DOWN first
    alerts=(
        Alert(
            "osd-down",
            {("host",): (_DOWN,), (): (_SOME_DOWN,)},
            is_cluster_wide=True,
            resolved=(
                Text("No OSD on {host} is down without a warning from Ceph"),
                Text("The state of each OSD is known again"),
            ),
        ),
    ),
)
