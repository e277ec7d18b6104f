"""`pvecm delnode` on a simulated node, as recorded, and the scripts of `remove`."""

from __future__ import annotations

from dataclasses import replace

from bot.demo.cluster.handlers import cleanup, pvecm_args
from bot.demo.cluster.handlers.pvecm_args import USAGE_EXIT_CODE
from bot.demo.cluster.model import pmxcfs, votes
from bot.demo.cluster.model.state import ClusterState, Service
from bot.demo.cluster.program import PACE, Effect, Invocation, ProcessOutput, Program, ProgramExitError, Scripts, Stage

DELNODE_S = 9 * PACE


def pvecm_delnode(asked: Invocation) -> Program:
    """*asked*: the words after `pvecm delnode`. Nothing but the list changes: keys and nodes/NAME stay behind."""
    return Program((Stage(_validate(asked)), Stage(_remove(asked), DELNODE_S)))


def _delnode_and_expect(asked: Invocation) -> Program:
    """*asked*: the node, and the number of expected votes that is set right after."""
    name, n = asked.words
    lower: Effect = lambda now, node, _clock: (ProcessOutput(), votes.force(now, node, int(n)))  # noqa: E731 - one use
    return Program((*pvecm_delnode(Invocation((name,), "")).stages, Stage(lower, PACE)))


def _delnode_suspend_and_expect(asked: Invocation) -> Program:
    *delnode, lower = _delnode_and_expect(asked).stages
    suspend = Stage(lambda now, node, _clock: (ProcessOutput(), votes.suspend_qdevice(now, node)))
    return Program((*delnode, suspend, lower))


def _validate(asked: Invocation) -> Effect:
    def effect(now: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        name = pvecm_args.parse(asked.words, DELNODE_USAGE).name
        pvecm_args.check_name(name, "node", DELNODE_USAGE)
        conf = now.conf_of(node)
        if conf is None:
            raise ProgramExitError(ProcessOutput("", UNKNOWN.format(name=name), 2))  # errno that was left over (seen)
        if name == node:
            raise ProgramExitError(ProcessOutput("", "Cannot delete myself from cluster!\n", USAGE_EXIT_CODE))
        if not now.can_write(node, clock):
            raise ProgramExitError(ProcessOutput("", NOT_READY, USAGE_EXIT_CODE))
        if name not in conf.names:
            raise ProgramExitError(ProcessOutput("", UNKNOWN.format(name=name), USAGE_EXIT_CODE))
        return ProcessOutput(), now

    return effect


def _remove(asked: Invocation) -> Effect:
    def effect(now: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        name = pvecm_args.parse(asked.words, DELNODE_USAGE).name
        if not now.can_write(node, clock):
            raise ProgramExitError(ProcessOutput("", NOT_READY, USAGE_EXIT_CODE))
        conf = now.member_conf(node)
        is_there = name in now.members(node)
        said = ProcessOutput(f"Killing node {conf.member(name).id}\n", "" if is_there else NOT_KILLED)
        return said, _kill_corosync(pmxcfs.write(now, node, conf=conf.without(name)), name, is_there=is_there)

    return effect


def _kill_corosync(now: ClusterState, name: str, *, is_there: bool) -> ClusterState:
    """One that was still in the ring has its corosync ended, and systemd calls that failed."""
    if not is_there:
        return now
    return replace(now, stopped=now.stopped | {(name, Service.COROSYNC)}, killed=now.killed | {name})


DELNODE_USAGE = "pvecm delnode <node>"
NOT_READY = "cluster not ready - no quorum?\n"
UNKNOWN = "Node/IP: {name} is not a known host of the cluster.\n"
NOT_KILLED = "Could not kill node (error = CS_ERR_NOT_EXIST)\n"
SCRIPTS: Scripts = {
    **cleanup.SCRIPTS,
    "delnode-and-expect": _delnode_and_expect,
    "delnode-suspend-and-expect": _delnode_suspend_and_expect,
}
