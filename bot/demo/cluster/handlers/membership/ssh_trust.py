"""Simulate the temporary SSH trust that `join` sets up around `pvecm add`, and the related reads."""

from collections.abc import Callable, Iterator
from dataclasses import replace
from datetime import UTC, datetime, timedelta

from bot.cluster.certs.facts import PORT
from bot.cluster.operations.join.trust import VALID_HOURS, key_comment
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


def _add_known_hosts(invocation: Invocation) -> Program:
    """Add the known_hosts lines given as arguments."""
    return single_stage(
        lambda state, node, _clock: (
            ProcessOutput(),
            _update_known_hosts(state, node, lambda old: {*old, *_addresses(invocation)}),
        )
    )


def _remove_known_hosts(invocation: Invocation) -> Program:
    return single_stage(
        lambda state, node, _clock: (
            ProcessOutput(),
            _update_known_hosts(state, node, lambda old: old - {*_addresses(invocation)}),
        )
    )


def _addresses(invocation: Invocation) -> Iterator[str]:
    return (line.partition(" ")[0] for line in invocation.words)


def _update_known_hosts(state: ClusterState, node: str, changed: Callable[[set[str]], set[str]]) -> ClusterState:
    known = dict(state.known)
    return replace(state, known=tuple(sorted({**known, node: tuple(sorted(changed({*known.get(node, ())})))}.items())))


def _grant_login(invocation: Invocation) -> Program:
    """Authorize a key temporarily. The arguments are the source addresses, the key and its comment."""

    def effect(state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        comment = invocation.words[2]
        if not state.can_write(node, clock):
            raise ProgramExitError(ProcessOutput("", "mv: cannot move: Permission denied\n", 1))
        keys = (*state.pve_of(node).keys, comment)
        return ProcessOutput(f"{comment}: temporary login valid until {login_expiry(clock)}\n"), pmxcfs.write(
            state, node, keys=keys
        )

    return single_stage(effect)


def _revoke_login(invocation: Invocation) -> Program:
    """Replace the temporary entry by a permanent one. The arguments are the key and the two comments."""

    def effect(state: ClusterState, node: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
        _, comment, lasting = invocation.words
        keys = dict.fromkeys((*(key for key in state.pve_of(node).keys if key != comment), lasting))
        return ProcessOutput(f"{comment}: temporary login removed\n"), pmxcfs.write(state, node, keys=tuple(keys))

    return Program((Stage(effect, ready=is_writable),))


def login_expiry(clock: float) -> str:
    """Return the expiry time of a login granted now, in sshd's format."""
    return (datetime.fromtimestamp(clock, UTC) + timedelta(hours=VALID_HOURS)).strftime("%Y%m%d%H%M")


def is_authorized(now: ClusterState, node: str, member: str) -> bool:
    """Return whether root on `node` can log in to `member`, permanently or temporarily."""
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
    """Resolve hostnames. All simulated hosts know each other."""
    layout = host.now.layout
    resolved = [name for name in names if name in layout.nodes]
    lines = (f"{layout.management(name):<15} {name}.{layout.domain} {name}\n" for name in resolved)
    return ProcessOutput("".join(lines), exit=0 if len(resolved) == len(names) else 2)


def _openssl_s_client(host: HostContext, address: str) -> ProcessOutput:
    if address == "127.0.0.1":  # by default pveproxy listens on all addresses
        address = host.now.layout.management(host.node)
    at = networks.host_of(host.now, address)
    if (
        at is None
        or networks.tcp(host.now, host.node, address, PORT) != "open"
        or not etc_pve.can_load_certificate(host, at)
    ):
        return ProcessOutput("", "", 124)
    return ProcessOutput(f"CONNECTED(00000003)\n{etc_pve.served_certificate(host, at)}---\n", "depth=0\n")


def _ip_addr_lines(host: HostContext) -> Iterator[str]:
    yield "1: lo    inet 127.0.0.1/8 scope host lo\n"
    for number, interface in enumerate(networks.interfaces(host.now, host.node), 2):
        yield f"{number}: {interface.name}    inet {interface.address}/{interface.length} scope global {interface.name}\n"


SCRIPTS: Scripts = {
    "know": _add_known_hosts,
    "forget": _remove_known_hosts,
    "admit": _grant_login,
    "dismiss": _revoke_login,
}
HANDLER = ReadHandler(_answer, guarded=lambda _host: (("ip", "-o", "addr"),))
