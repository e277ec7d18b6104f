"""Derive a subcommand's parameters, usage line and form labels from its arguments dataclass."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import MISSING, Field, dataclass, fields
from itertools import groupby
from types import UnionType
from typing import Any, Union, get_args, get_origin

from bot.core.action import Action, AnySubcommand
from bot.core.i18n import Text
from bot.core.introspect import field_types, option_name


@dataclass(frozen=True)
class Parameter:
    """A positional argument or option.

    Attributes:
        kind: The type that converts a token to a value, or raises `UserError`.
        takes_rest: Whether it consumes all remaining tokens, converting each.
    """

    name: str
    kind: Any
    optional: bool
    takes_rest: bool = False

    @property
    def option(self) -> str:
        return option_name(self.name)

    @property
    def metavar(self) -> str:
        """The placeholder in usage lines: the type's `SHOWN`, such as KEY=VALUE, or else the parameter name."""
        return str(getattr(self.kind, "SHOWN", self.name.upper()))

    @property
    def is_flag(self) -> bool:
        return self.kind is bool


def positionals(subcommand: AnySubcommand) -> tuple[Parameter, ...]:
    return tuple(_parameter(subcommand, field) for field in fields(subcommand.args) if not field.kw_only)


def options(subcommand: AnySubcommand) -> tuple[Parameter, ...]:
    return tuple(_parameter(subcommand, field) for field in fields(subcommand.args) if field.kw_only)


def usage(action: Action, subcommand: AnySubcommand, *, common: bool = True) -> str:
    """Return the syntax that follows /pve-cluster, with optional parts in brackets. See `common_options`."""
    named = [action.name, *_subcommand_words(action, subcommand)]
    words = [_format_positional(parameter) for parameter in positionals(subcommand)]
    return " ".join(
        [*named, *words, *_option_usage((*options(subcommand), *(common_options(subcommand) if common else ())))]
    )


def _format_positional(parameter: Parameter) -> str:
    shown = parameter.metavar + "…" * parameter.takes_rest
    return f"[{shown}]" if parameter.optional else shown


def common_options(subcommand: AnySubcommand) -> tuple[Parameter, ...]:
    """Return `--reason`, `--ticket` and `--dry-run` for a change, and nothing for a read."""
    return COMMON_OPTIONS if subcommand.change is not None else ()


def _subcommand_words(action: Action, subcommand: AnySubcommand) -> list[str]:
    if subcommand.name == action.name or subcommand.is_bare:
        return []
    return [
        f"[{subcommand.name}]"
        if subcommand is action.subcommands[0] and all(w.optional for w in positionals(subcommand))
        else subcommand.name
    ]


def _option_usage(words: Iterable[Parameter]) -> Iterator[str]:
    """Format the options, showing only the first and last of a series such as `--link0` to `--link7`."""
    for _, run in groupby(words, key=lambda parameter: parameter.name.rstrip("0123456789")):
        first, *others = map(_format_option, run)
        yield from (first, *others) if len(others) < 2 else (first, "…", others[-1])


def _format_option(parameter: Parameter) -> str:
    typed = parameter.option if parameter.is_flag else f"{parameter.option} {parameter.metavar}"
    return f"[{typed}]" if parameter.optional else typed


COMMON_OPTIONS = (Parameter("reason", str, True), Parameter("ticket", str, True), Parameter("dry_run", bool, True))


def _parameter(subcommand: AnySubcommand, field: Field[Any]) -> Parameter:
    optional = field.default is not MISSING or field.default_factory is not MISSING
    hint = field_types(subcommand.args)[field.name]
    if get_origin(hint) is tuple:
        return Parameter(field.name, get_args(hint)[0], optional, takes_rest=True)
    return Parameter(field.name, _unwrap_optional(hint), optional)


def _unwrap_optional(hint: Any) -> Any:
    """Return `X` for `X | None`."""
    if get_origin(hint) in {Union, UnionType}:
        return next(kind for kind in get_args(hint) if kind is not type(None))
    return hint


def field_label(name: str) -> Text:
    """Return an argument's form label, numbered for names like `link0`. Raise `KeyError` if it has none."""
    plain = name.rstrip("0123456789")
    return (
        FIELD_LABELS[name] if name == plain else NUMBERED.format(label=FIELD_LABELS[plain], number=name[len(plain) :])
    )


NUMBERED = Text("{label} {number}")
FIELD_LABELS: Mapping[str, Text] = {
    "abandon": Text("Guests to give up"),
    "accept": Text("Risks to accept"),
    "account": Text("ACME account"),
    "address": Text("QDevice host address"),
    "addresses": Text("Address of each node on this link"),
    "all": Text("Show all"),
    "api": Text("DNS provider"),
    "as_": Text("New VMID"),
    "at": Text("Start time"),
    "at_restart": Text("Allow settings that need a corosync restart"),
    "ceph": Text("Also remove the node from Ceph"),
    "cleanup": Text("Also clean up the node's leftovers"),
    "cluster": Text("Cluster"),
    "fence": Text("First cut the node's power through its BMC"),
    "cursor": Text("Start of the page"),
    "days": Text("Days"),
    "delete_replication": Text("Also delete the replication jobs that use the node"),
    "directory": Text("ACME directory"),
    "detach_missing": Text("Guests to recover without their lost disks"),
    "disable_replication": Text("Disable replication to the dead node (default)"),
    "domain": Text("Domains"),
    "drain": Text("Drain the node in any case"),
    "dry_run": Text("Dry run: only show the plan"),
    "duration": Text("Duration"),
    "fingerprint": Text("Fingerprint of the member's certificate"),
    "force": Text("Force"),
    "graph": Text("Draw the last 24 hours"),
    "grep": Text("Only lines with this text"),
    "guest": Text("Guest"),
    "guests": Text("Only these guests"),
    "id": Text("Request"),
    "jobs": Text("Replication jobs"),
    "keep": Text("Guests to leave on the node"),
    "keep_disks": Text("Keep the newer disks on the node (default)"),
    "kernel": Text("Only the kernel"),
    "link": Text("Link"),
    "mail": Text("Email address"),
    "max_relocate": Text("Max. relocation attempts"),
    "max_restart": Text("Max. restart attempts"),
    "member": Text("Address of a member"),
    "mine": Text("Only my events"),
    "minutes": Text("Minutes"),
    "mode": Text("HA resource mode"),
    "n": Text("Expected votes"),
    "name": Text("Name"),
    "network": Text("Network"),
    "no_migrate": Text("Leave the recovered guests where they are"),
    "no_reboot": Text("Do not reboot"),
    "node": Text("Node"),
    "nodes": Text("Each node with its addresses"),
    "nodeid": Text("Node ID"),
    "outcome": Text("Outcome"),
    "outside": Text("Changes made outside the bot"),
    "picture": Text("Include a diagram"),
    "plugin": Text("ACME plugin"),
    "pool": Text("Pool"),
    "prepare": Text("Install missing prerequisites"),
    "previous_boot": Text("Only the previous boot"),
    "priorities": Text("Priority of each link"),
    "problem": Text("Problems, by code and subject"),
    "ram": Text("Also save the RAM of a running VM"),
    "reason": Text("Reason"),
    "reboot": Text("Reboot even if the update does not need it"),
    "request": Text("Request"),
    "seconds": Text("Duration in seconds"),
    "server": Text("Also clean up the QDevice host"),
    "settings": Text("Settings"),
    "shutdown": Text("Guests to shut down and start again"),
    "skip_nodes": Text("Nodes to leave out"),
    "skip_storages": Text("Storages to leave out"),
    "skip": Text("Guests to leave as they are"),
    "sid": Text("Guest"),
    "since": Text("Since"),
    "snapshot": Text("Snapshot"),
    "snapshots": Text("List the snapshots"),
    "soak": Text("Time to watch the first node"),
    "if_boot": Text("Only nodes with these boot IDs"),
    "sort": Text("Sort by"),
    "start": Text("Guests to start"),
    "state": Text("State"),
    "storage": Text("Storage"),
    "subcommand": Text("Subcommand"),
    "tag": Text("Tag"),
    "task": Text("Failed task (its type, guest or node)"),
    "task_id": Text("Task (its UPID, or the name that `tasks` shows)"),
    "text": Text("Text"),
    "ticket": Text("Ticket"),
    "timeout": Text("Timeout in seconds"),
    "to": Text("Target nodes"),
    "unit": Text("Daemon"),
    "until": Text("Until the end of"),
    "use_ssh": Text("Use SSH instead of the API"),
    "votes": Text("Votes"),
    "what": Text("Action or event type"),
    "view": Text("View"),
    "which": Text("Event or request"),
    "who": Text("Who"),
    "requester": Text("Requester"),
    "approver": Text("Approver"),
    "zone": Text("Time zone"),
    "public": Text("Show to the whole channel"),
}
