"""Derive a subcommand's parameters, usage line and form labels from its arguments dataclass."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import MISSING, Field, dataclass, fields
from itertools import groupby
from types import UnionType
from typing import Any, Union, get_args, get_origin

from bot.core.action import Action, AnySubcommand
from bot.core.i18n import Text
from bot.core.introspect import field_types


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
        return "--" + self.name.replace("_", "-")

    @property
    def metavar(self) -> str:
        """The placeholder in usage lines: the type's `SHOWN`, such as KEY=VALUE, or else the parameter name."""
        return str(getattr(self.kind, "SHOWN", self.name.upper()))

    @property
    def is_flag(self) -> bool:
        return self.kind is bool


def positionals(verb: AnySubcommand) -> tuple[Parameter, ...]:
    return tuple(_parameter(verb, field) for field in fields(verb.args) if not field.kw_only)


def options(verb: AnySubcommand) -> tuple[Parameter, ...]:
    return tuple(_parameter(verb, field) for field in fields(verb.args) if field.kw_only)


def usage(action: Action, verb: AnySubcommand, *, common: bool = True) -> str:
    """Return the syntax that follows /pve-cluster, with optional parts in brackets. See `common_options`."""
    named = [action.name, *_subcommand_words(action, verb)]
    words = [_format_positional(parameter) for parameter in positionals(verb)]
    return " ".join([*named, *words, *_option_usage((*options(verb), *(common_options(verb) if common else ())))])


def _format_positional(parameter: Parameter) -> str:
    shown = parameter.metavar + "…" * parameter.takes_rest
    return f"[{shown}]" if parameter.optional else shown


def common_options(verb: AnySubcommand) -> tuple[Parameter, ...]:
    """Return `--reason`, `--ticket` and `--dry-run` for a change, and nothing for a read."""
    return COMMON_OPTIONS if verb.change is not None else ()


def _subcommand_words(action: Action, subcommand: AnySubcommand) -> list[str]:
    if subcommand.name == action.name or subcommand.is_bare:
        return []
    return [
        f"[{subcommand.name}]"
        if subcommand is action.verbs[0] and all(w.optional for w in positionals(subcommand))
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


NUMBERED = Text(en="{label} {number}", fr="{label} {number}")
FIELD_LABELS: Mapping[str, Text] = {
    "account": Text(en="ACME account", fr="Compte ACME"),
    "address": Text(en="QDevice host address", fr="Adresse de l'hôte QDevice"),
    "addresses": Text(en="Address of each node on this link", fr="Adresse de chaque nœud sur ce lien"),
    "api": Text(en="DNS provider", fr="Fournisseur DNS"),
    "at_restart": Text(
        en="Allow settings that need a corosync restart",
        fr="Autoriser les paramètres exigeant un redémarrage de corosync",
    ),
    "cleanup": Text(en="Also clean up the node's leftovers", fr="Nettoyer aussi les restes du nœud"),
    "cluster": Text(en="Cluster", fr="Cluster"),
    "directory": Text(en="ACME directory", fr="Annuaire ACME"),
    "domain": Text(en="Domains", fr="Domaines"),
    "dry_run": Text(en="Dry run: only show the plan", fr="Simulation : afficher seulement le plan"),
    "fingerprint": Text(en="Fingerprint of the member's certificate", fr="Empreinte du certificat du membre"),
    "force": Text(en="Force", fr="Forcer"),
    "id": Text(en="Request", fr="Demande"),
    "keep": Text(en="Guests to leave on the node", fr="Invités à laisser sur le nœud"),
    "link": Text(en="Link", fr="Lien"),
    "mail": Text(en="Email address", fr="Adresse e-mail"),
    "max_relocate": Text(en="Max. relocation attempts", fr="Nombre max. de déplacements"),
    "max_restart": Text(en="Max. restart attempts", fr="Nombre max. de redémarrages"),
    "member": Text(en="Address of a member", fr="Adresse d'un membre"),
    "mine": Text(en="Only my events", fr="Mes événements uniquement"),
    "minutes": Text(en="Minutes", fr="Minutes"),
    "mode": Text(en="HA resource mode", fr="Mode des ressources HA"),
    "n": Text(en="Expected votes", fr="Voix attendues"),
    "name": Text(en="Name", fr="Nom"),
    "network": Text(en="Network", fr="Réseau"),
    "node": Text(en="Node", fr="Nœud"),
    "nodes": Text(en="Each node with its addresses", fr="Chaque nœud avec ses adresses"),
    "nodeid": Text(en="Node ID", fr="ID du nœud"),
    "outcome": Text(en="Outcome", fr="Résultat"),
    "picture": Text(en="Include a diagram", fr="Joindre un schéma"),
    "plugin": Text(en="ACME plugin", fr="Plugin ACME"),
    "prepare": Text(en="Install missing prerequisites", fr="Installer les prérequis manquants"),
    "priorities": Text(en="Priority of each link", fr="Priorité de chaque lien"),
    "reason": Text(en="Reason", fr="Motif"),
    "request": Text(en="Request", fr="Demande"),
    "seconds": Text(en="Duration in seconds", fr="Durée en secondes"),
    "server": Text(en="Also clean up the QDevice host", fr="Nettoyer aussi l'hôte QDevice"),
    "settings": Text(en="Settings", fr="Paramètres"),
    "sid": Text(en="Guest", fr="Invité"),
    "since": Text(en="Since", fr="Depuis"),
    "state": Text(en="State", fr="État"),
    "text": Text(en="Text", fr="Texte"),
    "ticket": Text(en="Ticket", fr="Ticket"),
    "to": Text(en="Target nodes", fr="Nœuds cibles"),
    "until": Text(en="Until the end of", fr="Jusqu'à la fin de"),
    "use_ssh": Text(en="Use SSH instead of the API", fr="Utiliser SSH au lieu de l'API"),
    "votes": Text(en="Votes", fr="Voix"),
    "what": Text(en="Action or event type", fr="Action ou type d'événement"),
    "which": Text(en="Event or request", fr="Événement ou demande"),
    "who": Text(en="Who", fr="Qui"),
    "public": Text(en="Show to the whole channel", fr="Afficher pour tout le canal"),
}
