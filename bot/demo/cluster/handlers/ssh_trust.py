"""What `join` does on simulated hosts before and after `pvecm add`, and what it asks to know whether that can work."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from datetime import UTC, datetime, timedelta

from bot.cluster.certs.facts import PORT
from bot.cluster.changes.join.trust import VALID_HOURS, key_comment
from bot.cluster.pve.tfa import Tfa
from bot.core.names import NodeName
from bot.demo.cluster.handlers import etc_pve
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.model import networks, pmxcfs
from bot.demo.cluster.model.pve import root_key_comment
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.program import (
    Invocation,
    ProcessOutput,
    Program,
    ProgramExitError,
    Scripts,
    Stage,
    is_writable,
    single_stage,
)

NO_SUCH_FILE = "No such file or directory"


def _add_known_hosts(asked: Invocation) -> Program:
    """*words*: lines of known_hosts."""
    return single_stage(
        lambda now, node, _clock: (
            ProcessOutput(),
            _update_known_hosts(now, node, lambda old: {*old, *_addresses(asked)}),
        )
    )


def _remove_known_hosts(asked: Invocation) -> Program:
    return single_stage(
        lambda now, node, _clock: (
            ProcessOutput(),
            _update_known_hosts(now, node, lambda old: old - {*_addresses(asked)}),
        )
    )


def _addresses(asked: Invocation) -> Iterator[str]:
    return (line.partition(" ")[0] for line in asked.words)


def _update_known_hosts(now: ClusterState, node: str, changed: Callable[[set[str]], set[str]]) -> ClusterState:
    known = dict(now.known)
    return replace(now, known=tuple(sorted({**known, node: tuple(sorted(changed({*known.get(node, ())})))}.items())))


def _grant_login(asked: Invocation) -> Program:
    """*words*: the addresses it may come from, the key, and the comment."""

    def effect(now: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        comment = asked.words[2]
        if not now.can_write(node, clock):
            raise ProgramExitError(ProcessOutput("", "mv: cannot move: Permission denied\n", 1))
        keys = (*now.pve_of(node).keys, comment)
        return ProcessOutput(f"{comment}: let in until {login_expiry(clock)}\n"), pmxcfs.write(now, node, keys=keys)

    return single_stage(effect)


def _revoke_login(asked: Invocation) -> Program:
    """*words*: the key, our comment, and that of its lasting line, which is put there if it is missing."""

    def effect(now: ClusterState, node: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
        _, comment, lasting = asked.words
        keys = dict.fromkeys((*(key for key in now.pve_of(node).keys if key != comment), lasting))
        return ProcessOutput(f"{comment}: let in no more\n"), pmxcfs.write(now, node, keys=tuple(keys))

    return Program((Stage(effect, ready=is_writable),))


def login_expiry(clock: float) -> str:
    """The end of such a trust that begins now, as sshd reads it."""
    return (datetime.fromtimestamp(clock, UTC) + timedelta(hours=VALID_HOURS)).strftime("%Y%m%d%H%M")


def is_authorized(now: ClusterState, node: str, member: str) -> bool:
    """Whether root of *node* may log in to *member*, for ever or for a while."""
    return bool({root_key_comment(node), key_comment(NodeName(node))} & {*now.pve_of(member).keys})


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    match argv:
        case ("getent", "hosts", *names):
            return _getent_hosts(host, names)
        case ("timeout", _, "openssl", "s_client", "-connect", at):
            return _openssl_s_client(host, at.rpartition(":")[0])
        case ("ip", "-o", "addr"):
            return ProcessOutput("".join(_ip_addr_lines(host)))
    return ProcessOutput("", f"grep: {argv[-1]}: {NO_SUCH_FILE}\n", 2) if argv == Tfa.ARGV else None


def _getent_hosts(host: HostContext, names: list[str]) -> ProcessOutput:
    """The simulated hosts know each other's names."""
    layout = host.now.layout
    found = [name for name in names if name in layout.nodes]
    lines = (f"{layout.management(name):<15} {name}.{layout.domain} {name}\n" for name in found)
    return ProcessOutput("".join(lines), exit=0 if len(found) == len(names) else 2)


def _openssl_s_client(host: HostContext, address: str) -> ProcessOutput:
    if address == "127.0.0.1":  # by default pveproxy listens on all addresses
        address = host.now.layout.management(host.node)
    at = networks.host_of(host.now, address)
    if at is None or networks.tcp(host.now, host.node, address, PORT) != "open":
        return ProcessOutput("", "", 124)
    return ProcessOutput(f"CONNECTED(00000003)\n{etc_pve.served_certificate(host, at)}---\n", "depth=0\n")


def _ip_addr_lines(host: HostContext) -> Iterator[str]:
    yield "1: lo    inet 127.0.0.1/8 scope host lo\n"
    for number, one in enumerate(networks.interfaces(host.now, host.node), 2):
        yield f"{number}: {one.name}    inet {one.address}/{one.length} scope global {one.name}\n"


SCRIPTS: Scripts = {
    "know": _add_known_hosts,
    "forget": _remove_known_hosts,
    "admit": _grant_login,
    "dismiss": _revoke_login,
}
HANDLER = ReadHandler(_answer, guarded=lambda _host: (("ip", "-o", "addr"),))
