"""`pvecm create` on a simulated host, as recorded, and the script of `create`."""

from __future__ import annotations

from dataclasses import replace

from bot.demo.cluster.handlers import pvecm_args
from bot.demo.cluster.handlers.pvecm_args import USAGE_EXIT_CODE, PvecmArgs
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.conf import SimulatedConf
from bot.demo.cluster.model.state import ClusterState, Service
from bot.demo.cluster.program import PACE, Effect, Invocation, ProcessOutput, Program, ProgramExitError, Scripts, Stage

CREATE_S, READ_ONLY_S = 3 * PACE, 5 * PACE

SCRIPTS: Scripts = {}


def pvecm_create(asked: Invocation) -> Program:
    """*asked*: the words after `pvecm create`. /etc/pve takes writes only READ_ONLY_S later."""
    return Program((Stage(_validate(asked)), Stage(_create(asked), CREATE_S)))


def _validate(asked: Invocation) -> Effect:
    def effect(now: ClusterState, node: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
        words = pvecm_args.parse(asked.words, CREATE_USAGE)
        pvecm_args.check_name(words.name, "clustername", CREATE_USAGE, most=pvecm_args.MAX_NAME_LENGTH)
        if now.conf_of(node) is not None:
            raise ProgramExitError(
                ProcessOutput("", "cluster config '/etc/pve/corosync.conf' already exists\n", USAGE_EXIT_CODE)
            )
        return ProcessOutput(), now

    return effect


def _create(asked: Invocation) -> Effect:
    def effect(now: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        words = pvecm_args.parse(asked.words, CREATE_USAGE)
        made = pmxcfs.write(_restart_corosync(now, node), node, conf=_initial_conf(now, node, words), hosts=(node,))
        busy = {**dict(made.busy_until), node: clock + READ_ONLY_S}
        return ProcessOutput(CREATED), replace(made, busy_until=tuple(sorted(busy.items())))

    return effect


def _initial_conf(now: ClusterState, node: str, words: PvecmArgs) -> SimulatedConf:
    """The list of one; without links, that of the host's name. Each create makes a key of its own."""
    given = words if words.links else replace(words, links={0: (now.layout.management(node), None)})
    return SimulatedConf(words.name, 1, (given.member(node, 1),), f"{node} {now.changes}", given.priorities)


def _restart_corosync(now: ClusterState, node: str) -> ClusterState:
    """What is masked does not start."""
    return now if node in now.masked else replace(now, stopped=now.stopped - {(node, Service.COROSYNC)})


CREATE_USAGE = "pvecm create <clustername> [OPTIONS]"
CREATED = (
    "Corosync Cluster Engine Authentication key generator.\n"
    "Gathering 2048 bits for key from /dev/urandom.\n"
    "Writing corosync key to /etc/corosync/authkey.\n"
    "Writing corosync config to /etc/pve/corosync.conf\n"
    "Restart corosync and cluster filesystem\n"
)
