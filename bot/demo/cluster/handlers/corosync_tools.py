"""corosync's own tools and `pvecm` on one node: which text they print, and the exit code."""

from __future__ import annotations

from bot.demo.cluster.model.conf import SimulatedConf
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.output import cmap, corosync
from bot.demo.cluster.program import ProcessOutput


def answer(now: ClusterState, node: str, argv: tuple[str, ...], clock: float) -> ProcessOutput | None:
    """None: this is none of them. *clock* is Unix time in seconds."""
    match argv:
        case ("corosync-qdevice-tool", "-s"):
            return _answer_qdevice_tool(now, node)
        case ("pvecm", "expected"):
            return ProcessOutput("", EXPECTED_USAGE, 255)
        case ("pvecm", *rest) if not now.has_corosync(node):
            return NO_CLUSTER if (conf := now.conf_of(node)) is None else _stopped(conf, rest)
        case (("corosync-quorumtool" | "corosync-cfgtool" | "corosync-cmapctl") as tool, *_):
            return _answer_corosync(now, node, argv, clock) if now.has_corosync(node) else STOPPED[tool]
        case ("pvecm", *_):
            return _answer_corosync(now, node, argv, clock)
    return None


def _answer_qdevice_tool(now: ClusterState, node: str) -> ProcessOutput:
    if node in now.lacking:
        return ProcessOutput("", "sh: 1: corosync-qdevice-tool: not found\n", 127)
    return ProcessOutput(corosync.qdevice_tool(now, node)) if now.has_daemon(node) else NO_DAEMON


def _stopped(conf: SimulatedConf, rest: list[str]) -> ProcessOutput:
    return ProcessOutput(_header(conf) if rest == ["status"] else "", NO_CMAP.stderr, 1)


def _answer_corosync(now: ClusterState, node: str, argv: tuple[str, ...], clock: float) -> ProcessOutput | None:
    said: ProcessOutput | None = None
    match argv:
        case ("corosync-quorumtool", "-s"):
            said = ProcessOutput(_status(now, node, clock, ips=False), exit=_exit(now, node))
        case ("corosync-quorumtool", "-siH"):
            said = ProcessOutput(_status(now, node, clock, ips=True), exit=_exit(now, node))
        case ("pvecm", "status"):
            said = ProcessOutput(
                _header(now.member_conf(node)) + _status(now, node, clock, ips=True), exit=_exit(now, node)
            )
        case ("corosync-quorumtool", "-l") | ("pvecm", "nodes"):
            said = ProcessOutput("\n" + corosync.membership(now, node, ips=False, hexadecimal=False))
        case ("corosync-cfgtool", "-s"):
            said = ProcessOutput(corosync.cfgtool_status(now, node))
        case ("corosync-cfgtool", "-n"):
            said = ProcessOutput(corosync.cfgtool_nodes(now, node))
        case ("corosync-cmapctl", "-m", "stats", *prefix):
            said = ProcessOutput(cmap.format_keys(cmap.statistics(now, node), "".join(prefix)))
        case ("corosync-cmapctl", "-g", key):
            said = ProcessOutput(cmap.format_keys(cmap.configuration(now.member_conf(node)), key))
        case ("corosync-cmapctl", *prefix):
            said = ProcessOutput(cmap.format_keys(cmap.configuration(now.member_conf(node)), "".join(prefix)))
    return said


def _status(now: ClusterState, node: str, clock: float, *, ips: bool) -> str:
    return corosync.quorumtool(now, node, clock, ips=ips, hexadecimal=ips)


def _exit(now: ClusterState, node: str) -> int:
    return 0 if now.is_quorate(node) else 2  # quorumtool(8): 2 is "not quorate", an answer


def _header(conf: SimulatedConf) -> str:
    return (
        "Cluster information\n-------------------\n"
        f"Name:             {conf.name}\nConfig Version:   {conf.version}\n"
        "Transport:        knet\nSecure auth:      on\n\n"
    )


NO_CMAP = ProcessOutput("", "Cannot initialize CMAP service\n", 1)
NO_CLUSTER = ProcessOutput(
    "", "Error: Corosync config '/etc/pve/corosync.conf' does not exist - is this node part of a cluster?\n", 2
)
STOPPED = {
    "corosync-quorumtool": NO_CMAP,
    "corosync-cfgtool": ProcessOutput("", "Could not initialize corosync configuration API error 2\n", 1),
    "corosync-cmapctl": ProcessOutput("", "Failed to initialize the cmap API. Error CS_ERR_LIBRARY\n", 1),
}
EXPECTED_USAGE = "400 not enough arguments\npvecm expected <expected>\n"
NO_DAEMON = ProcessOutput(
    "", "corosync-qdevice-tool: Can't connect to QDevice socket (is QDevice running?): No such file or directory\n", 3
)
GUARD_COMMANDS: tuple[tuple[str, ...], ...] = (
    *(("corosync-quorumtool", option) for option in ("-s", "-siH", "-l")),
    *(("corosync-cfgtool", option) for option in ("-s", "-n")),
    ("corosync-cmapctl", "-g", "totem.config_version"),
    ("corosync-qdevice-tool", "-s"),
    *(("pvecm", verb) for verb in ("status", "nodes")),
)
"""What a guard may ask."""
