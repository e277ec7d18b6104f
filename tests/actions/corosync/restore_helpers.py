"""Simulated faults in a node's cluster files."""

from dataclasses import replace
from functools import cache

from bot.actions.corosync.restore import RESTORE
from bot.commands.reads.gather import FactCollector
from bot.core.names import NodeName
from bot.demo.cluster.model.state import Service
from tests.actions.patch_day.harness import PLAIN, PatchDay
from tests.support.simulated_nodes import SimulatedNodes

NODE = NodeName("pve03")
LINE = f"corosync restore --node {NODE}"
ARGS = RESTORE.args(node=NODE)
HEALTHY = replace(PLAIN, layout=replace(PLAIN.layout, cluster="pve-lab"))


def with_conf(state, node, **changes):
    pve = state.pve_of(node)
    changed = replace(pve, conf=replace(pve.conf, **changes))
    return replace(state, pve=tuple({**dict(state.pve), node: changed}.items()))


STOPPED = HEALTHY.with_service(NODE, Service.COROSYNC, runs=False)
OUTDATED = with_conf(STOPPED, NODE, version=1)
WRONG_KEY = with_conf(HEALTHY, NODE, key="other")
NO_CERTIFICATES = replace(PLAIN, layout=replace(PLAIN.layout, has_qdevice=True), lost_certificates=frozenset({NODE}))


@cache
def gather(state=OUTDATED):
    collector = FactCollector(SimulatedNodes(PatchDay(state).cluster))
    return collector.gather(RESTORE.facts, lambda facts: RESTORE.followup_reads(ARGS, facts))
