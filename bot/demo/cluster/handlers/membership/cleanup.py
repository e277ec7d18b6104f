"""Simulate the leftovers of a removed node in /etc/pve, and the reads and scripts that clean them up."""

import re
from collections.abc import Iterator
from datetime import UTC, datetime

from bot.actions.remove.scripts import ARCHIVES
from bot.cluster.changes.conf_lock import LOCK, STAGING_PATH, ConfChange
from bot.cluster.pve.guests.needs import NODES_DIR
from bot.cluster.pve.key_lists import HOSTS, LOGINS
from bot.cluster.pve.node_dirs import NodeFolders
from bot.demo.cluster.handlers.membership import keys
from bot.demo.cluster.host import Argv, Files, HostContext, ReadHandler
from bot.demo.cluster.model import networks, pmxcfs
from bot.demo.cluster.model.layout import MANAGEMENT
from bot.demo.cluster.model.pve import root_key_comment
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.program import (
    Effect,
    Invocation,
    NotSimulatedError,
    ProcessOutput,
    Program,
    ProgramExitError,
    Scripts,
    single_stage,
)

FOLDERS = ("lxc", "openvz", "priv", "pve-ssl.key", "pve-ssl.pem", "qemu-server", "ssh_known_hosts")
PING = ("ping", "-n", "-q", "-c", "2", "-i", "0.3", "-W", "1")
_JOBS = "replication.cfg"
ABSENT = "find: ‘{path}’: No such file or directory\n"


def _archive(invocation: Invocation) -> Program:
    node = "".join(invocation.words)

    def effect(state: ClusterState, here: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        made = datetime.fromtimestamp(clock, UTC).strftime("%Y%m%dT%H%M%SZ")
        output = ProcessOutput(
            f"{OUTPUT_PREFIX}archive {ARCHIVES}{node}-{made}.tar\n{OUTPUT_PREFIX}removed {NODES_DIR}/{node}\n"
        )
        return output, pmxcfs.write(state, here, nodes=tuple(name for name in state.pve_of(here).nodes if name != node))

    return single_stage(_if_writable(effect))


def _forget_logins(invocation: Invocation) -> Program:
    node = "".join(invocation.words)

    def effect(state: ClusterState, here: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
        left = tuple(key for key in state.pve_of(here).keys if key != root_key_comment(node))
        return ProcessOutput(f"{keys.root_public_key(node)}{OUTPUT_PREFIX}taken out of {LOGINS}\n"), pmxcfs.write(
            state, here, keys=left
        )

    return single_stage(_if_writable(effect))


def _forget_hosts(invocation: Invocation) -> Program:
    """Remove the given names and addresses from known_hosts, without printing the removed lines."""

    def effect(state: ClusterState, here: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
        left = tuple(host for host in state.pve_of(here).hosts if host not in invocation.words)
        return ProcessOutput(f"{OUTPUT_PREFIX}taken out of {HOSTS}\n"), pmxcfs.write(state, here, hosts=left)

    return single_stage(_if_writable(effect))


def pvesr(words: tuple[str, ...]) -> Program:
    """Simulate `pvesr disable`, `enable` and `delete`. With --keep, a real job lasts until the scheduler runs."""
    if len(words) < 2 or words[0] not in {"disable", "enable", "delete"}:
        raise NotSimulatedError
    subcommand, job, *_options = words

    def edited(section: re.Match[str]) -> str:
        if subcommand == "delete":
            return ""
        flag = "\tdisable 1\n" if subcommand == "disable" else ""
        return section[1] + flag + re.sub(r"\tdisable.*\n", "", section[2])

    def effect(state: ClusterState, here: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
        files = dict(state.pve_of(here).files)
        files[_JOBS], count = re.subn(rf"(?m)^(local: {job}\n)((?:\t.*\n)*\n?)", edited, files.get(_JOBS, ""))
        if not count:
            return ProcessOutput("", f"no such job '{job}'\n", 255), state
        return ProcessOutput(), pmxcfs.write(state, here, files=tuple(files.items()))

    return single_stage(_if_writable(effect))


def _if_writable(effect: Effect) -> Effect:
    def tried(state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        if not state.can_write(node, clock):
            raise ProgramExitError(ProcessOutput("", "mv: cannot move: Permission denied\n", 1))
        return effect(state, node, clock)

    return tried


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    if argv == NodeFolders.ARGV:
        return ProcessOutput("".join(f"{path}\n" for path in _folders(host)))
    if argv == ConfChange.ARGV:
        return ProcessOutput("", "".join(ABSENT.format(path=path) for path in (STAGING_PATH, LOCK)), 1)
    if argv[: len(PING)] == PING:
        return ProcessOutput(exit=0 if networks.latency_ms(host.now, host.node, argv[-1]) is not None else 1)
    return None


def _folders(host: HostContext) -> Iterator[str]:
    for node in host.now.pve_of(host.node).nodes:
        yield f"{NODES_DIR}/{node}"
        yield from (f"{NODES_DIR}/{node}/{name}" for name in FOLDERS)


def _files(host: HostContext) -> Files:
    known = host.now.pve_of(host.node).hosts
    files: Files = {LOGINS: lambda: keys.authorized_keys(host)}
    return {**files, HOSTS: lambda: "".join(_known_hosts_lines(host, node) for node in known)} if known else files


def _known_hosts_lines(host: HostContext, node: str) -> str:
    key = " ".join(keys.host_key(host, node).split()[:2])
    return f"{node} {key}\n{host.now.layout.management(node)} {key}\n"


def _guard_commands(host: HostContext) -> Iterator[Argv]:
    layout = host.now.layout
    for node in layout.nodes:
        yield from ((*PING, layout.address(node, cable)) for cable in range(MANAGEMENT, layout.links))


OUTPUT_PREFIX = "pve-cluster-bot: "

SCRIPTS: Scripts = {"archive": _archive, "forget-logins": _forget_logins, "forget-hosts": _forget_hosts}
HANDLER = ReadHandler(_answer, _files, _guard_commands)
