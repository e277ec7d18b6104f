"""`pvecm qdevice` on simulated nodes, as recorded, what is asked before and after it, and the undoing of a broken one."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace

from bot.actions.qdevice import undo
from bot.cluster import apt
from bot.cluster.qdevice_store import FOLDER, QdeviceStore
from bot.cluster.qdevice_votes import RESTORE_NAME, SUSPEND_NAME
from bot.cluster.ssh_trust import LOGIN
from bot.demo.cluster import expected, networks, outside, shared
from bot.demo.cluster.acting import PACE, Act, Asked, Effect, GivenUp, Scripts, Stage, act
from bot.demo.cluster.conf import Conf
from bot.demo.cluster.host import Argv, Host, Topic
from bot.demo.cluster.said import Said
from bot.demo.cluster.situation import Service, Situation

SETUP_S, REMOVE_S = 11 * PACE, 4 * PACE
DIED = 255


def pvecm_qdevice(asked: Asked) -> Act:
    """*asked*: the words after `pvecm qdevice`."""
    match asked.words:
        case ("setup", address, *options):
            force = "--force" in options
            return Act((Stage(_checked(_can_set_up(address, force=force))), Stage(_set_up(address), SETUP_S)))
        case ("remove",):
            return Act((Stage(_checked(_can_remove)), Stage(_remove, REMOVE_S)))
    return act(lambda now, _node, _clock: (Said("", USAGE, DIED), now))


def _checked(problem: Callable[[Situation, str, Conf], str]) -> Effect:
    """What pvecm looks at before it changes anything."""

    def effect(now: Situation, node: str, clock: float) -> tuple[Said, Situation]:
        conf = now.conf_of(node)
        if conf is None:
            raise GivenUp(Said("", NO_CONF, 2))
        off = next((name for name in conf.names if name not in now.last_seen(node)), None)
        said = OFFLINE.format(node=off) if off else problem(now, node, conf)
        if not said and not now.can_write(node, clock):
            said = NOT_READY
        if said:
            raise GivenUp(Said("", said, DIED))
        return Said(), now

    return effect


def _can_set_up(address: str, *, force: bool) -> Callable[[Situation, str, Conf], str]:
    def problem(now: Situation, node: str, conf: Conf) -> str:
        if conf.has_qdevice:
            return MUST_GO if force else ALREADY
        if len(conf.members) % 2 and not force:
            return ODD
        if node in now.traces and not force:
            return INITIALISED
        return "" if networks.tcp(now, node, address, 22) == "open" else UNREACHED.format(address=address)

    return problem


def _set_up(address: str) -> Effect:
    def effect(now: Situation, node: str, _clock: float) -> tuple[Said, Situation]:
        conf = now.member_conf(node).with_qdevice(address)
        signed = {**dict.fromkeys(now.outside.signed), conf.name: None}
        runs = replace(
            now,
            outside=replace(now.outside, signed=tuple(signed)),
            traces=now.traces - {*conf.names},
            stopped=now.stopped - {(name, Service.QDEVICE) for name in conf.names},
        )
        started = "".join(STARTED.format(node=name) for name in conf.names)
        said = Said(f"{''.join(f'{chr(10)}INFO: {each}{chr(10)}' for each in STAGES)}{started}{RELOADED}")
        return said, shared.write(runs, node, conf=conf)

    return effect


def _can_remove(_now: Situation, _node: str, conf: Conf) -> str:
    return "" if conf.has_qdevice else NONE


def _remove(now: Situation, node: str, _clock: float) -> tuple[Said, Situation]:
    conf = now.member_conf(node).without_qdevice()
    return Said(f"{RELOADED}\nRemoved Qdevice.\n"), shared.write(now, node, conf=conf)


def _undo(_asked: Asked) -> Act:
    def effect(now: Situation, node: str, _clock: float) -> tuple[Said, Situation]:
        return Said(f"pve-cluster-bot: removed {undo.FOLDER}\n"), replace(now, traces=now.traces - {node})

    return act(effect)


def _answer(host: Host, argv: Argv) -> Said | None:
    match argv:
        case ("ls", "-d", *paths) if argv in {QdeviceStore.ARGV, STORE}:
            return _listed(host, paths)
        case ("bash", "-c", _, "trust", *names):
            return Said("".join(_tried(host, address) for address in names[::2]))
        case (*login, at, "true") if tuple(login) == LOGIN:
            return _logged_in(host, at.removeprefix("root@"))
    return outside.tried(host, argv)


def _listed(host: Host, paths: list[str]) -> Said:
    """/etc/pve keeps nothing of a setup here, for none breaks off half-way."""
    found = [path for path in paths if path == FOLDER and _has_store(host.now, host.node)]
    missing = "".join(f"ls: cannot access '{path}': No such file or directory\n" for path in paths if path not in found)
    return Said("".join(f"{path}\n" for path in found), missing, 2 if missing else 0)


def _has_store(now: Situation, node: str) -> bool:
    conf = now.conf_of(node)
    return node in now.traces or (conf is not None and conf.has_qdevice)


def _tried(host: Host, address: str) -> str:
    said = _logged_in(host, address)
    return f"{address} {said.exit}|{said.stderr.strip()}\n"


def _logged_in(host: Host, address: str) -> Said:
    """With root's own key: on all nodes of its ring, and on the QDevice's host, where a person has put it."""
    if networks.tcp(host.now, host.node, address, 22) != "open":
        return Said("", f"ssh: connect to host {address} port 22: Connection timed out\n", 255)
    return Said()


def _guarded(host: Host) -> Iterator[Argv]:
    yield STORE
    yield ("apt-get", "-q", "-s", "-y", *apt.INSTALL, outside.QDEVICE)
    yield (*LOGIN, f"root@{host.now.layout.qnetd}", "true")


STORE = ("ls", "-d", FOLDER)
STAGES = (
    "initializing qnetd server",
    "copying CA cert and initializing on all nodes",
    "generating cert request",
    "copying exported cert request to qnetd server",
    "sign and export cluster cert",
    "copy exported CRT",
    "import certificate",
    "copy and import pk12 cert to all nodes",
    "add QDevice to cluster configuration",
)
STARTED = "\nINFO: start and enable corosync qdevice daemon on node '{node}'...\n"
RELOADED = "Reloading corosync.conf...\nDone\n"
OFFLINE = "All nodes must be online! Node {node} is offline, aborting.\n"
ALREADY, NONE = "QDevice already configured!\n", "No QDevice configured!\n"
MUST_GO = "Qdevice already configured, must be removed before setting up new one!\n"
ODD = "Clusters with an odd node count are not officially supported!\n"
INITIALISED = "QDevice certificate store already initialised, set force to delete!\n"
UNREACHED = "command 'ssh-copy-id -i /root/.ssh/id_rsa root@{address}' failed: exit code 1\n"
NOT_READY = "cluster not ready - no quorum?\n"
NO_CONF = "Error: Corosync config '/etc/pve/corosync.conf' does not exist - is this node part of a cluster?\n"
USAGE = "ERROR: no command specified\nUSAGE: pvecm qdevice <COMMAND> [ARGS] [OPTIONS]\n"

SCRIPTS: Scripts = {
    SUSPEND_NAME: lambda _asked: act(lambda now, node, _clock: (Said(), expected.suspend_qdevice(now, node))),
    RESTORE_NAME: lambda _asked: act(lambda now, node, _clock: (Said(), expected.restore_qdevice(now, node))),
    undo.NAME: _undo,
}
TOPIC = Topic(_answer, guarded=_guarded)
