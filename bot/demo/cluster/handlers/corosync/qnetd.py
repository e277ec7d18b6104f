"""Simulate the QDevice host: qnetd, its signed certificates, and apt there and on the nodes."""

import json
from collections.abc import Callable
from dataclasses import replace

from bot.cluster.host import apt
from bot.cluster.host.logs.daemon_log import DaemonLog
from bot.cluster.host.network.addresses import Addresses
from bot.cluster.host.ssh_keys import HostKeys
from bot.cluster.host.temporary_login import BriefLogins
from bot.cluster.quorum.qnetd import LIST, STORE, QnetdCertificates
from bot.demo.cluster.host import Argv, HostContext
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.program import PACE, ProcessOutput, Program, ProgramExitError, Stage

QDEVICE, QNETD = "corosync-qdevice", "corosync-qnetd"
VERSION, INSTALL_S = "3.0.3-1", 8 * PACE


def answer(host: HostContext, argv: Argv) -> ProcessOutput:
    """Answer a read on the QDevice host, which authorizes the nodes permanently and has no temporary logins."""
    here = host.now.outside
    if argv == BriefLogins.argv(argv[-2] if len(argv) > 1 else ""):
        return ProcessOutput(exit=1)
    known: dict[Argv, Callable[[], ProcessOutput]] = {
        LIST: lambda: _list_clusters(host),
        QnetdCertificates.argv(): lambda: ProcessOutput(
            "".join(f"{STORE}/cluster-{name}.crt\n" for name in here.signed)
        ),
        DaemonLog.argv(QNETD): ProcessOutput,
        Addresses.ARGV: lambda: ProcessOutput(_addresses(host.now.layout.qnetd)),
        HostKeys.ARGV: lambda: _host_keys(host),
        ("id", "-u"): lambda: ProcessOutput("0\n"),
        ("cat", "/proc/sys/kernel/random/boot_id"): lambda: ProcessOutput(f"{host.boot_id}\n"),
        ("ip", "-o", "addr"): lambda: ProcessOutput(f"2: eth0    inet {host.now.layout.qnetd}/24 scope global eth0\n"),
        _find_other_certs_argv(host): ProcessOutput,
    }
    output = answer_apt_dry_run(host, argv)
    return output or known.get(argv, lambda: ProcessOutput("", f"sh: 1: {argv[0]}: not found\n", 127))()


def guard_commands(host: HostContext) -> list[Argv]:
    words = (*apt.INSTALL, QNETD), ("remove", QNETD)
    simulated = [("apt-get", "-q", "-s", "-y", *each) for each in words]
    return [LIST, ("ip", "-o", "addr"), _find_other_certs_argv(host), *simulated]


def answer_apt_dry_run(host: HostContext, argv: Argv) -> ProcessOutput | None:
    """Answer an apt dry run from a fact or a guard."""
    match argv:
        case ("sh", "-c", _, apt.NAME, *words) | ("apt-get", "-q", "-s", "-y", *words):
            return ProcessOutput(_dry_run_output(host.now, host.node, words))
    return None


def apt_get(words: tuple[str, ...]) -> Program:
    """Simulate `apt-get` with the given arguments."""
    package, goes = words[-1], "remove" in words

    def effect(state: ClusterState, node: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
        if _is_installed(state, node, package) is not goes:
            return ProcessOutput(HEAD), state
        output = f"Removing {package} ({VERSION}) ...\n" if goes else f"Setting up {package} ({VERSION}) ...\n"
        return ProcessOutput(HEAD + output), _set_installed(state, node, package, there=not goes)

    return Program((Stage(effect, INSTALL_S),))


def switch_qnetd(*, on: bool) -> Callable[[ClusterState, str, float], tuple[ProcessOutput, ClusterState]]:
    """Return the effect of enabling or disabling corosync-qnetd with `--now`."""

    def effect(state: ClusterState, _node: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
        if not state.outside.has_qnetd:
            raise ProgramExitError(
                ProcessOutput("", f"Failed to enable unit: Unit file {QNETD}.service does not exist.\n", 1)
            )
        return ProcessOutput(), replace(state, outside=replace(state.outside, is_stopped=not on))

    return effect


def _list_clusters(host: HostContext) -> ProcessOutput:
    """List the clusters that have a running QDevice daemon."""
    state = host.now
    if not state.outside.has_qnetd:
        return ProcessOutput("", "sh: 1: corosync-qnetd-tool: not found\n", 127)
    if not state.outside.runs:
        return ProcessOutput(
            "", "corosync-qnetd-tool: Can't connect to qnetd socket (is QNetd running?): Connection refused\n", 3
        )
    names = {state.member_conf(node).name for node in state.layout.nodes if state.has_daemon(node)}
    return ProcessOutput("".join(f'Cluster "{name}":\n' for name in sorted(names)))


def _dry_run_output(state: ClusterState, node: str, words: list[str]) -> str:
    package = words[-1]
    if words[0] == "remove":
        return f"{HEAD}Remv {package} [{VERSION}]\n" if _is_installed(state, node, package) else HEAD
    return HEAD if _is_installed(state, node, package) else f"{HEAD}Inst {package} ({VERSION} Debian:12 [amd64])\n"


def _is_installed(state: ClusterState, node: str, package: str) -> bool:
    return state.outside.has_qnetd if package == QNETD else node not in state.lacking


def _set_installed(state: ClusterState, node: str, package: str, *, there: bool) -> ClusterState:
    if package == QNETD:
        return replace(state, outside=replace(state.outside, has_qnetd=there, is_stopped=False))
    return replace(state, lacking=state.lacking - {node} if there else state.lacking | {node})


def _addresses(address: str) -> str:
    address_info = {"family": "inet", "local": address, "prefixlen": 24}
    return json.dumps([{"ifname": "eth0", "mtu": 1500, "operstate": "UP", "addr_info": [address_info]}])


def _host_keys(host: HostContext) -> ProcessOutput:
    path = HostKeys.ARGV[-3]
    return ProcessOutput(f"==> {path} <==\n{host.host_keys.get(host.node, '')} root@{host.node}\n")


def _find_other_certs_argv(host: HostContext) -> Argv:
    """Return the guard's search for other clusters' certificates, which never exist here."""
    names = (conf.name for conf in map(host.now.conf_of, host.now.layout.nodes) if conf)
    own_cert = f"cluster-{next(names, host.now.layout.cluster)}.crt"
    return ("find", STORE, "-maxdepth", "1", "-name", "cluster-*.crt", "!", "-name", own_cert)


HEAD = "Reading package lists...\nBuilding dependency tree...\nReading state information...\n"
