"""Simulate `pvecm updatecerts`, pveproxy reloads and removal of the cluster CA."""

from __future__ import annotations

from datetime import UTC, datetime
from hashlib import sha256

from bot.cluster.certs.ca import CERTIFICATE, FILES, AuthorityDigest, AuthorityFiles
from bot.cluster.pve.node_dirs import NodeFiles
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.pve import IssuedCert
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.program import PACE, Invocation, ProcessOutput, Program, ProgramExitError, Scripts, single_stage

UPDATE_S = 4 * PACE
INITIAL_MTIME_S = 1_767_225_600.0  # for files that were never rewritten


def pvecm_updatecerts(asked: Invocation) -> Program:
    """Simulate `pvecm updatecerts`."""
    force = any(word in {"--force", "-force", "-f"} for word in asked.words)

    def effect(state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        if not state.can_write(node, clock):
            raise ProgramExitError(ProcessOutput("", NO_QUORUM, 4))
        pve = state.pve_of(node)
        root = pve.root or f"{node} {state.changes}"
        certs = pve.certs.with_written(node, clock)
        if force or not pve.root:
            certs = certs.with_own(node, IssuedCert(root, certs.own_of(node, root).number + 1))
        return ProcessOutput(FORCED if force else ""), pmxcfs.write(state, node, certs=certs, root=root)

    return single_stage(effect, UPDATE_S)


def reload_pveproxy(now: ClusterState, node: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
    pve = now.pve_of(node)
    return ProcessOutput(), pmxcfs.write(now, node, certs=pve.certs.with_served(node, pve.certs.own_of(node, pve.root)))


def _remove_ca(_invocation: Invocation) -> Program:
    """Remove the CA, leaving existing node certificates unchanged."""

    def effect(state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        if not state.can_write(node, clock):
            raise ProgramExitError(
                ProcessOutput("", "pve-cluster-bot: STOPPED with exit code 1 while archiving; nothing was removed\n", 1)
            )
        pve, certs = state.pve_of(node), state.pve_of(node).certs
        for name in pve.nodes:
            certs = certs.with_own(name, certs.own_of(name, pve.root)).with_served(
                name, certs.served_of(name, pve.root)
            )
        made = datetime.fromtimestamp(clock, UTC).strftime("%Y%m%dT%H%M%SZ")
        return ProcessOutput(REMOVED.format(made=made)), pmxcfs.write(state, node, certs=certs, root="")

    return single_stage(effect, PACE)


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    pve = host.now.pve_of(host.node)
    if argv == NodeFiles.ARGV:
        return ProcessOutput(f"{dict(pve.certs.written).get(host.node, INITIAL_MTIME_S):.9f}\n")
    if argv == AuthorityDigest.ARGV:
        return _digest(host)
    if argv == AuthorityFiles.ARGV:
        missing = "".join(f"ls: cannot access '{path}': No such file or directory\n" for path in sorted(FILES))
        return (
            ProcessOutput("".join(f"{path}\n" for path in sorted(FILES))) if pve.root else ProcessOutput("", missing, 2)
        )
    return None


def _digest(host: HostContext) -> ProcessOutput:
    if not host.now.pve_of(host.node).root:
        return ProcessOutput("", f"sha256sum: {CERTIFICATE}: No such file or directory\n", 1)
    return ProcessOutput(f"{sha256(host.authority.own.encode()).hexdigest()}  {CERTIFICATE}\n")


NO_QUORUM = (
    "got timeout when trying to ensure cluster certificates and base file hierarchy is set up - no quorum (yet) or hung "
    "pmxcfs?\n"
)
FORCED = "(re)generate node files\ngenerate new node certificate\n"
REMOVED = (
    "pve-cluster-bot: archive /var/lib/pve-cluster-bot/ca-{made}.tar\n"
    "pve-cluster-bot: removed " + " ".join(FILES) + "\n"
)

SCRIPTS: Scripts = {"remove-ca": _remove_ca}
HANDLER = ReadHandler(_answer)
