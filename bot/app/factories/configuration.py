"""Load the configuration and check the action names in its policy, without importing the built-in actions."""

from __future__ import annotations

from importlib import import_module
from pathlib import Path
from pkgutil import iter_modules

from bot import actions
from bot.config.loader import Config, load

# Modules of `bot.actions` that are named after their action. Any other module is imported to learn its action's name.
_ACTION_MODULES = (
    "backups",
    "build",
    "ceph",
    "certs",
    "corosync",
    "create",
    "daemon",
    "diagnose",
    "evacuate",
    "expected",
    "guest",
    "guests",
    "ha",
    "impact",
    "join",
    "links",
    "logs",
    "maintenance",
    "nodes",
    "pmxcfs",
    "power",
    "poweroff",
    "qdevice",
    "reboot",
    "recover",
    "remove",
    "replication",
    "reset",
    "run",
    "status",
    "storage",
    "tasks",
    "update",
    "updates",
    "wizard",
)
_ACTION_BY_MODULE = {**{name: name for name in _ACTION_MODULES}, "return_node": "return"}
_OTHER_ACTIONS = ("ack", "audit", "help", "history", "overview", "requests", "snooze")  # defined outside `bot.actions`


def load_config(path: Path) -> Config:
    """Load the configuration. Raise `ConfigError` with all errors, including rules for unknown actions."""
    return load(path, list_action_names())


def list_action_names() -> frozenset[str]:
    """Return the name of every action, including `help` and a team's own."""
    names = set(_OTHER_ACTIONS)
    for module in iter_modules(actions.__path__):
        names.add(_ACTION_BY_MODULE.get(module.name) or import_module(f"bot.actions.{module.name}").ACTION.name)
    return frozenset(names)
