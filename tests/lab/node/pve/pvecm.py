"""The `pvecm` command. Subcommands import slow modules on demand."""

import os

from .addresses import own_ip
from .arguments import SYNTAX, parse, usage
from .command import CommandError, echo
from .corosync_conf import cluster_conf
from .files import CONF, PVE
from .members import is_quorate, require_daemon

USAGE = "\n".join(
    [
        "USAGE: pvecm <COMMAND> [ARGS] [OPTIONS]",
        "",
        *(f"       {usage(name)}" for name in ("qdevice remove", "qdevice setup")),
        "",
        *(f"       {usage(name)}" for name in ("addnode", "apiver", "create", "delnode")),
        "",
        *(f"       {usage(name)}" for name in ("add", "expected", "keygen")),
        "       pvecm mtunnel [<extra-args>] [OPTIONS]",
        *(f"       {usage(name)}" for name in ("nodes", "status", "updatecerts")),
        "",
        "       pvecm help [<extra-args>] [OPTIONS]",
    ]
)
TOTEM = (  # label, key, default
    ("Name", "cluster_name", "UNKOWN?"),
    ("Config Version", "config_version", "-1"),
    ("Transport", "transport", "knet"),
    ("Secure auth", "secauth", "off"),
)


def run(args: list[str]):
    if not args:
        raise CommandError(f"ERROR: no command specified\n{USAGE}")
    if args[0] == "help":
        echo(USAGE)
    elif args[0] == "mtunnel":
        echo("tunnel online" if is_quorate() else "no quorum")
    else:
        name, rest = _resolve_command(args)
        require_daemon()
        own_ip()
        return COMMANDS[name](*parse(name, rest))
    return 0


def _resolve_command(args: list[str]) -> tuple[str, list[str]]:
    """Return the subcommand, which may be a unique prefix, and its arguments."""
    first, *rest = args
    names = {name.split()[0] for name in SYNTAX}
    found = [first] if first in names else [name for name in names if name.startswith(first)]
    if len(found) != 1:
        raise CommandError(f"ERROR: unknown command 'pvecm {first}'\n{USAGE}")
    if found != ["qdevice"]:
        return found[0], rest
    if not rest or f"qdevice {rest[0]}" not in SYNTAX:
        problem = "unknown command" if rest else "no command specified"
        raise CommandError(f"ERROR: {problem} 'pvecm qdevice {' '.join(rest[:1])}'\n{USAGE}")
    return f"qdevice {rest[0]}", rest[1:]


def _status(values, options):
    totem = cluster_conf().get("totem", {})
    lines = [f"{label + ':':<17} {totem.get(key, default)}" for label, key, default in TOTEM]
    echo("\n".join(["Cluster information", "-------------------", *lines, ""]))
    _exec_quorumtool("-siH")


def _nodes(values, options):
    cluster_conf()
    _exec_quorumtool("-l")


def _expected(values, options):
    cluster_conf()
    _exec_quorumtool("-e", values[0])


def _exec_quorumtool(*options: str) -> None:
    """Replace this process with corosync-quorumtool."""
    os.execv("/usr/sbin/corosync-quorumtool", ("corosync-quorumtool", *options))


def _apiver(values, options):
    echo("1")


def _keygen(values, options):
    if os.path.exists(values[0]):
        raise CommandError(f"key file '{values[0]}' already exists")
    from .programs import run_visible

    return run_visible("corosync-keygen", "-l", "-k", values[0])


def _create(values, options):
    if os.path.exists(CONF):
        raise CommandError(f"cluster config '{CONF}' already exists")
    from .creating import create
    from .worker import run_task

    run_task("clustercreate", values[0], create, values[0], options)


def _add(values, options):
    if os.getcwd().startswith(PVE):
        raise CommandError("Navigate out of /etc/pve before running 'pvecm add', for example by running 'cd'.")
    from .joining import join
    from .worker import run_task

    run_task("clusterjoin", "", join, values[0], options)


def _addnode(values, options):
    from .admitting import admit

    admit(values[0], options)


def _delnode(values, options):
    from .removing import remove

    remove(values[0])


def _updatecerts(values, options):
    from .node_files import update_when_quorate

    update_when_quorate(is_forced=options.get("force", False), is_silent=options.get("silent", False))


def _qdevice_setup(values, options):
    from .qdevice import set_up

    return set_up(values[0], is_forced=options.get("force", False))


def _qdevice_remove(values, options):
    from .qdevice import remove

    remove()


COMMANDS = {
    "add": _add,
    "addnode": _addnode,
    "apiver": _apiver,
    "create": _create,
    "delnode": _delnode,
    "expected": _expected,
    "keygen": _keygen,
    "nodes": _nodes,
    "qdevice remove": _qdevice_remove,
    "qdevice setup": _qdevice_setup,
    "status": _status,
    "updatecerts": _updatecerts,
}
