"""The examples that `help ACTION` starts with."""

from __future__ import annotations

from collections.abc import Mapping

from bot.commands.syntax.usage import options, positionals
from bot.core.action import Action, AnySubcommand

EXAMPLES: Mapping[str, tuple[str, ...]] = {
    "status": ("status", "status --cluster pve-prod", "status --picture"),
    "nodes": ("nodes", "nodes pve01"),
    "diagnose": ("diagnose", "diagnose quorum", "diagnose corosync pve02"),
    "maintenance": ("maintenance", "maintenance enter pve03", "maintenance leave pve03"),
    "evacuate": ("evacuate pve03 --dry-run", "evacuate pve03 --to pve01,pve02 --keep 105"),
    "updates": ("updates", "updates refresh"),
    "update": ("update pve02 --dry-run", "update pve02", "update --all --at 02:00"),
    "reboot": ("reboot pve02", "reboot pve02 --to pve01 --shutdown 201 --minutes 40"),
    "poweroff": ("poweroff pve02 --dry-run", "poweroff pve02 --shutdown 201", "poweroff --all --dry-run"),
    "return": ("return pve02", "return pve02 --guests 200,201"),
    "ha": ("ha", "ha add vm:100", "ha set vm:100 --state stopped"),
    "certs": ("certs", "certs renew --node pve03", "certs acme order --node pve01"),
    "corosync": ("corosync lint", "corosync log pve01", "corosync set totem.token=5000 --dry-run"),
    "links": ("links", "links priority 1=10", "links add 1 pve01=10.0.2.11 pve02=10.0.2.12 pve03=10.0.2.13"),
    "qdevice": ("qdevice", "qdevice setup 10.0.1.100 --prepare"),
    "expected": ("expected", 'expected 2 --reason "rack B lost power"'),
    "wizard": ("wizard", "wizard --cluster pve-new"),
    "build": ("build pve-new new01=10.20.1.11 new02=10.20.1.12 new03=10.20.1.13 --cluster pve-new",),
    "create": ("create pve-new --node new01 --link0 10.20.1.11 --cluster pve-new",),
    "join": ("join new01 --node new02 --link0 10.20.1.12 --cluster pve-new",),
    "remove": ("remove pve04 --dry-run", 'remove pve04 --reason "mainboard dead"', "remove pve04 --cleanup"),
    "ack": ("ack", "ack pve04", 'ack node.offline pve04 --reason "on my way"'),
    "snooze": (
        "snooze",
        'snooze cert.expiring pve02 --duration 7d --reason "ordered"',
        'snooze pve03 --duration 2h --reason "BIOS update"',
        "snooze end pve02",
    ),
    "reset": ("reset pve04 --dry-run", 'reset pve04 --reason "join failed"'),
    "requests": ("requests", "requests 62w7tc2bxa", "requests cancel 62w7tc2bxa"),
    "audit": ("audit who:alice since:yesterday", "audit verify", "audit export since:7d --format csv"),
    "help": ("help", "help all", "help remove", "help quorum"),
}


def examples_of(action: Action) -> tuple[str, ...]:
    """Return an action's examples. If it has none, show the shortest form of each subcommand."""
    return (
        action.examples
        or EXAMPLES.get(action.name)
        or tuple(_shortest(action, subcommand) for subcommand in action.subcommands)
    )


def _shortest(action: Action, subcommand: AnySubcommand) -> str:
    words = [action.name] if subcommand.is_bare or subcommand.name == action.name else [action.name, subcommand.name]
    words += [parameter.metavar for parameter in positionals(subcommand) if not parameter.optional]
    return " ".join(
        words
        + [f"{parameter.option} {parameter.metavar}" for parameter in options(subcommand) if not parameter.optional]
    )
