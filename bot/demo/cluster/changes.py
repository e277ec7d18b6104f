"""Map the command of a plan step to the program that simulates it."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial

from bot.cluster.operations.outage.scripts import TRY_TO_START
from bot.demo.cluster.guest_locks import with_guest_lock
from bot.demo.cluster.handlers import acme, ceph, certs, ha_manager, unit_restart
from bot.demo.cluster.handlers.corosync import qdevice, qnetd
from bot.demo.cluster.handlers.corosync import service as corosync_service
from bot.demo.cluster.handlers.corosync.tools import NO_CLUSTER, NO_CMAP
from bot.demo.cluster.handlers.guests import api as guests
from bot.demo.cluster.handlers.guests import power as guest_power
from bot.demo.cluster.handlers.membership import cleanup, create, join, remove
from bot.demo.cluster.model import votes
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.program import (
    Effect,
    Invocation,
    NotSimulatedError,
    ProcessOutput,
    Program,
    Scripts,
    no_effect,
    not_simulated,
    single_stage,
)
from bot.demo.cluster.reads import MODULES

PVECM: Scripts = {
    "create": create.pvecm_create,
    "add": join.pvecm_add,
    "delnode": remove.pvecm_delnode,
    "updatecerts": certs.pvecm_updatecerts,
    "qdevice": qdevice.pvecm_qdevice,
    "expected": lambda asked: single_stage(lambda now, node, _clock: _expected(now, node, "".join(asked.words))),
}
SCRIPTS: Scripts = {name: script for each in MODULES for name, script in getattr(each, "SCRIPTS", {}).items()}


def _mask(state: ClusterState, node: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
    return ProcessOutput("", MASKED), replace(state, masked=state.masked | {node})


def _unmask(state: ClusterState, node: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
    return ProcessOutput("", UNMASKED), replace(state, masked=state.masked - {node})


SYSTEMCTL: Mapping[tuple[str, ...], Effect] = {
    ("mask", "--runtime", "corosync"): _mask,
    ("unmask", "--runtime", "corosync"): _unmask,
    ("reload-or-restart", "pveproxy"): certs.reload_pveproxy,
    ("stop", "corosync"): corosync_service.stop,
    ("enable", "--now", qnetd.QNETD): qnetd.switch_qnetd(on=True),
    ("disable", "--now", qnetd.QNETD): qnetd.switch_qnetd(on=False),
    **{("restart", unit): partial(unit_restart.restart, unit) for unit in unit_restart.UNITS},
    **{("is-active", unit): partial(unit_restart.is_active, unit) for unit in unit_restart.UNITS},
}


TOOLS: Mapping[str, Callable[[tuple[str, ...], str], Program]] = {
    "ceph": ceph.change,
    "pvenode": acme.pvenode,
    "qm": lambda words, _secret: guests.migrate("qm", words),
    "pct": lambda words, _secret: guests.migrate("pct", words),
    "pvesr": lambda words, _secret: cleanup.pvesr(words),
    "ha-manager": lambda words, _secret: ha_manager.ha_manager(words),
}


def resolve_program(argv: tuple[str, ...], secret: str = "") -> Program:
    """Return the program for `argv`, with `secret` as its standard input."""
    try:
        return _resolve_known_program(argv, secret)
    except NotSimulatedError:
        return _unknown_program(argv)


def _resolve_known_program(argv: tuple[str, ...], secret: str) -> Program:
    for length in (3, 2):  # a key of one word is the name of a script
        command = " ".join(argv[:length])
        if len(argv) >= length and command in SCRIPTS:
            return SCRIPTS[command](Invocation(argv[length:], secret))
    return with_guest_lock(argv, _resolve_script_or_tool(argv, secret))


def _resolve_script_or_tool(argv: tuple[str, ...], secret: str) -> Program:
    match argv:
        case ("pvecm", verb, *words) if verb in PVECM:
            return PVECM[verb](Invocation(tuple(words), secret))
        case ("sh", "-c", _, "record-and-run", path, record, *words):
            write = SCRIPTS["write-run-record"](Invocation((path, record)))
            return Program((*write.stages, *resolve_program(tuple(words), secret).stages))
        case ("sh", "-c", script, _, *words) if script == TRY_TO_START:
            return guest_power.try_to_start(Invocation(tuple(words)))
        case ("sh", "-c", _, name, *words) if name in SCRIPTS:
            return SCRIPTS[name](Invocation(tuple(words), secret))
        case (tool, *words) if tool in TOOLS:
            return TOOLS[tool](tuple(words), secret)
    return _resolve_system_program(argv)


def _resolve_system_program(argv: tuple[str, ...]) -> Program:
    match argv:
        case ("true",):
            return single_stage(no_effect)
        case ("sleep", seconds):
            return single_stage(no_effect, float(seconds))
        case ("env", _, "apt-get", *words, qnetd.QNETD | "corosync-qdevice" as package) if {"install", "remove"} & {
            *words
        }:
            return qnetd.apt_get((*words, package))
        case ("systemctl", *words) if tuple(words) in SYSTEMCTL:
            return single_stage(SYSTEMCTL[tuple(words)])
    return _unknown_program(argv)


def _unknown_program(argv: tuple[str, ...]) -> Program:
    return single_stage(lambda state, _node, _clock: (not_simulated(argv), state))


def _expected(state: ClusterState, node: str, n: str) -> tuple[ProcessOutput, ClusterState]:
    if state.conf_of(node) is None:
        return NO_CLUSTER, state
    if not state.has_corosync(node):
        return NO_CMAP, state
    if not n.isdecimal() or not votes.accepts(state, node, int(n)):
        return REFUSED, state
    return ProcessOutput(), votes.force(state, node, int(n))


REFUSED = ProcessOutput("", "Unable to set expected votes: CS_ERR_INVALID_PARAM\n", 1)
MASKED = "Created symlink /run/systemd/system/corosync.service → /dev/null.\n"
UNMASKED = 'Removed "/run/systemd/system/corosync.service".\n'
