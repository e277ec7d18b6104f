"""Simulate a successful run of the `reset` script."""

import re
from datetime import UTC, datetime
from functools import partial
from itertools import pairwise

from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.pve import HaManagerState
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.output.files import guests
from bot.demo.cluster.program import Invocation, ProcessOutput, Program, Scripts, single_stage

SEPARATE_S = 2.0


def _separate(storages: list[str], state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
    made = datetime.fromtimestamp(clock, UTC).strftime("%Y%m%dT%H%M%SZ")
    keys = len(state.pve_of(node).keys)
    alone = _drop_guests(pmxcfs.make_standalone(state, node), node)
    return ProcessOutput(SEPARATED.format(node=node, made=made, keys=keys)), _disable(alone, node, storages)


def _disable(state: ClusterState, node: str, storages: list[str]) -> ClusterState:
    files = dict(state.pve_of(node).files)
    for id_ in storages:
        files["storage.cfg"] = re.sub(rf"(?m)^\w+: {re.escape(id_)}\n", r"\g<0>\tdisable\n", files["storage.cfg"])
    return pmxcfs.write(state, node, files=tuple(files.items()))


def _reset(invocation: Invocation) -> Program:
    storages = dict(pairwise(invocation.words)).get("--detach-storages", "").split()
    return single_stage(partial(_separate, storages), SEPARATE_S)


def _drop_guests(state: ClusterState, node: str) -> ClusterState:
    """Delete the node's outdated guest files and its copy of the HA configuration."""
    pve = state.pve_of(node)
    homes = dict(pve.homes) | {id_: "" for id_, *_ in guests(state, node)}
    files = tuple((path, text) for path, text in pve.files if not path.startswith("ha/"))
    return pmxcfs.write(state, node, homes=tuple(sorted(homes.items())), files=files, ha=HaManagerState())


SEPARATED = (
    "pve-cluster-bot: backup in /var/lib/pve-cluster-bot/backup-{made}\n"
    "pve-cluster-bot: {node} stands alone; {keys} keys are authorized, and a test login succeeded; "
    "backup in /var/lib/pve-cluster-bot/backup-{made}\n"
)

SCRIPTS: Scripts = {"separate": _reset}
