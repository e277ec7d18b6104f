"""MERGED

The fields that a form has for one word of a command, and the words that were entered there. Pure.

The form for a command that was begun without all its words: a field for each, and the line that it stands for. Pure.
"""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from bot.cluster.changes.join.facts import Peer
from bot.cluster.links.args import LinkAddress
from bot.cluster.links.node_args import NodeAddress, NodeLinks
from bot.cluster.pve.args import NodeNames
from bot.cluster.quorum.qdevice_args import DeviceAddress
from bot.commands.parser import Command
from bot.commands.usage import Parameter, common_options, field_label, options, positionals
from bot.core.i18n import Language, Text, UserError
from bot.core.names import NodeName
from bot.core.timeparse import Calendar, local_time, parse_time_range
from bot.services.audit.args import Filter
from bot.slack.views.block_kit import Object, clean, plain
from bot.slack.views.modals import ModalMetadata

CHOICES_MAX = 100
FIELDS_MAX = 80  # of the 100 blocks of a form
VALUE_MAX = 500
OPTION_MAX = 75
NODE_ADDRESS_TYPES = (Peer, LinkAddress)  # whose address one of the nodes has already
PER_NODE_TYPES = {NodeAddress: "ADDRESS", NodeLinks: "ADDRESS,ADDRESS…"}  # typed as NODE=…, once for each
ADDRESS_TYPES = frozenset({*NODE_ADDRESS_TYPES, *PER_NODE_TYPES, DeviceAddress})
DATE_FILTERS = ("since", "until")
FILTERS = ("who", "what", "cluster", *DATE_FILTERS)  # the others only where they were typed
EXAMPLES = {"who": "alice", "what": "remove"}

HostAddresses = Mapping[str, Sequence[str]]
"""The addresses of hosts, by name."""


@dataclass(frozen=True)
class FormChoices:
    """What the form can offer to choose from: the clusters that may be meant, none for a command that is about none, and the
    nodes if it can only be one. *addresses*: of those that said them; *outside*: of the hosts that are none of its nodes.
    *told*: the clusters of which the ledger may tell them. *calendar*: the one that they live by.
    """

    clusters: Sequence[str] = ()
    nodes: Sequence[str] = ()
    addresses: HostAddresses = field(default_factory=dict)
    outside: HostAddresses = field(default_factory=dict)
    told: Sequence[str] = ()
    calendar: Calendar | None = None


def render_fields(word: Parameter, given: Any, where: FormChoices, language: Language) -> Iterator[Object]:
    """One, or one for each node or filter. *given*: what was typed for it."""
    if word.kind is Filter:
        said = {**dict.fromkeys(FILTERS, ""), **{one.name: one.value for one in given or ()}}
        yield from (_filter_field(f"{word.name}/{name}", value, where, language) for name, value in said.items())
    elif word.kind in PER_NODE_TYPES and given is None and 0 < len(where.nodes) <= FIELDS_MAX:
        yield from (_node_field(word, node, where.addresses.get(node, ()), language) for node in where.nodes)
    else:
        shown = field_label(word.name).render(language)
        yield _field(word.name, shown, _element(word, given, where, language)) | {"optional": word.optional}


def field_tokens(word: Parameter, values: Mapping[str, str]) -> Iterator[tuple[str, list[str]]]:
    """Each of its fields that is not empty, with the words that would be typed for it."""
    for name, value in values.items():
        of, _, node = name.partition("/")
        if of == word.name:
            yield name, _tokens(word, node, value)


def _tokens(word: Parameter, of: str, value: str) -> list[str]:
    """*of*: the node or the filter that the field is for, "" for the word itself."""
    if of:
        return [f"{of}:{value}" if word.kind is Filter else f"{of}={''.join(value.split())}"]
    return value.split() if word.takes_rest else [value]


def _element(word: Parameter, given: Any, where: FormChoices, language: Language) -> Object:
    if word.is_flag:
        yes = option("yes", YES.render(language))
        return {"type": "checkboxes", "options": [yes], **({"initial_options": [yes]} if given else {})}
    choices = _choices(word, where)
    chosen = str(given).split(",") if word.kind is NodeNames and given else [str(given)] if given else []
    if choices and len(choices) <= CHOICES_MAX and {*chosen} <= choices.keys():
        return _menu(choices, chosen, are_many=word.kind is NodeNames)
    return _text_input(
        word.metavar + "…" * word.takes_rest, " ".join(map(str, given)) if isinstance(given, tuple) else given
    )


def _choices(word: Parameter, where: FormChoices) -> Mapping[str, str]:
    """What there is to choose from, with what is shown of it."""
    if word.kind in {NodeName, NodeNames}:
        return {node: node for node in where.nodes}
    if word.kind in ADDRESS_TYPES:
        known = where.outside if word.kind is DeviceAddress else where.addresses
        return {ip: f"{ip} · {host}" for host, own in known.items() for ip in own}
    # Of a kind that calls itself by its values, as `started|stopped`.
    return {one: one for one in word.metavar.split("|")} if word.metavar.islower() and "|" in word.metavar else {}


def _node_field(word: Parameter, node: str, known: Sequence[str], language: Language) -> Object:
    """Several are typed, for the first of them is link 0, and a menu has no order. Not every node need be in the cluster."""
    shown = NODE_ADDRESS_LABEL.format(node=node).render(language)
    if known and word.kind is NodeAddress:
        element, hint = _menu({ip: ip for ip in known}, []), {}
    else:
        element = _text_input(PER_NODE_TYPES[word.kind], "")
        hint = {"hint": plain(ADDRESS_HINT.format(addresses=", ".join(known)).render(language))} if known else {}
    return _field(f"{word.name}/{node}", shown, element) | {"optional": True, **hint}


def _filter_field(block_id: str, given: str, where: FormChoices, language: Language) -> Object:
    name = block_id.partition("/")[2]
    if name in DATE_FILTERS and where.calendar:
        day: Object = {"initial_date": _day(name, given, where.calendar)} if given else {}
        element: Object = {"type": "datepicker", **day}
    elif name == "cluster" and 0 < len(where.told) <= CHOICES_MAX and given in {"", *where.told}:
        element = _menu({one: one for one in where.told}, [given] if given else [])
    else:
        element = _text_input(EXAMPLES.get(name, name), given)
    return _field(block_id, field_label(name).render(language), element) | {"optional": True}


def _day(name: str, given: str, calendar: Calendar) -> str:
    """The first that is meant, or the last; an hour of it can only be typed."""
    meant = parse_time_range(given, calendar)
    return local_time(meant.start_us if name == "since" else meant.end_us - 1, calendar.zone).date().isoformat()


def _menu(choices: Mapping[str, str], chosen: Sequence[str], *, are_many: bool = False) -> Object:
    options = {value: option(value, shown) for value, shown in choices.items()}
    initial = [options[one] for one in chosen]
    if are_many:
        more: Object = {"initial_options": [*initial]} if initial else {}
        return {"type": "multi_static_select", "options": [*options.values()], **more}
    return {
        "type": "static_select",
        "options": [*options.values()],
        **({"initial_option": initial[0]} if initial else {}),
    }


def _text_input(shown: str, given: Any) -> Object:
    more: Object = {"initial_value": str(given)[:VALUE_MAX]} if given else {}
    return {"type": "plain_text_input", "max_length": VALUE_MAX, "placeholder": plain(shown), **more}


def _field(name: str, shown: str, element: Object) -> Object:
    return {"type": "input", "block_id": name, "label": plain(shown), "element": element | {"action_id": name}}


def option(value: str, text: str) -> Object:
    return {"text": plain(text[:OPTION_MAX]), "value": value}


NODE_ADDRESS_LABEL = Text(en="Address of {node}", fr="Adresse de {node}")
ADDRESS_HINT = Text(en="It has {addresses}", fr="Il a {addresses}")
YES = Text(en="Yes", fr="Oui")


CALLBACK_ID = "filled"
CLUSTER = "cluster"
EXTRA_LINKS = frozenset({f"link{number}" for number in range(2, 8)})  # eight fields would hide the others
PAGING_OPTIONS = frozenset({"before", "after"})  # which buttons turn over


@dataclass(frozen=True)
class CommandMetadata(ModalMetadata):
    """Its line is looked at as any typed one."""

    words: str
    cluster: str
    channel: str


def render_command_form(begun: Command, where: FormChoices, channel: str, language: Language) -> Object:
    """A view for views.open; what was typed stands in it."""
    cluster = begun.cluster or (where.clusters[0] if len(where.clusters) == 1 else "")
    about = CommandMetadata(command_name(begun), cluster, channel)
    blocks = [] if cluster or not where.clusters else [_cluster_field(where.clusters, language)]
    blocks += [
        one for word in form_arguments(begun) for one in render_fields(word, begun.args.get(word.name), where, language)
    ]
    sent: Object = {"callback_id": CALLBACK_ID, "private_metadata": about.text, "submit": plain(SEND.render(language))}
    return _modal(begun, [_section(begun.verb.summary, language), *blocks], language) | sent


def render_loading(begun: Command, language: Language) -> Object:
    """What is there until the nodes have said which addresses they have."""
    return _modal(begun, [_section(LOADING, language)], language)


def _modal(begun: Command, blocks: Sequence[Object], language: Language) -> Object:
    return {
        "type": "modal",
        "title": plain(command_name(begun)[:24]),
        "close": plain(CLOSE.render(language)),
        "blocks": [*blocks],
    }


def command_name(begun: Command) -> str:
    """The words that name the verb."""
    action, verb = begun.action.name, begun.verb.name
    return action if verb == action else f"{action} {verb}"


def form_arguments(begun: Command) -> tuple[Parameter, ...]:
    """Those that a form has a field for: of many links the first two, and more only where they were typed."""
    every = (*positionals(begun.verb), *options(begun.verb), *common_options(begun.verb))
    return tuple(word for word in every if word.name not in EXTRA_LINKS | PAGING_OPTIONS or word.name in begun.args)


def read_inputs(view: Mapping[str, Any]) -> dict[str, str]:
    """What a person chose and typed, by field; a box that is ticked is “yes”."""
    values = (view.get("state") or {}).get("values") or {}
    given = {name: _value(next(iter(field.values()), {})) for name, field in values.items()}
    return {name: clean(value).strip() for name, value in given.items() if value}


def build_command_line(about: CommandMetadata, begun: Command, values: Mapping[str, str]) -> str:
    """The command that the form stands for, as it would be typed."""
    words = [*about.words.split(), *_positional_tokens(begun, values), *_option_tokens(begun, values)]
    cluster = about.cluster or values.get(CLUSTER, "")
    return shlex.join([*words, *(["--cluster", cluster] if cluster else [])])


def validate_inputs(begun: Command, values: Mapping[str, str], language: Language) -> dict[str, str]:
    """What is wrong with single fields, to be said beside them."""
    found: dict[str, str] = {}
    for word in (word for word in form_arguments(begun) if not word.is_flag):
        for name, words in field_tokens(word, values):
            try:
                for one in words:
                    word.kind(one)
            except UserError as refused:
                found[name] = refused.text.render(language)
            except ValueError:
                found[name] = NOT_VALID.format(name=word.metavar).render(language)
    return found


def _positional_tokens(begun: Command, values: Mapping[str, str]) -> Iterator[str]:
    for word in positionals(begun.verb):
        for _, words in field_tokens(word, values):
            yield from words


def _option_tokens(begun: Command, values: Mapping[str, str]) -> Iterator[str]:
    for word in (*options(begun.verb), *common_options(begun.verb)):
        if word.name in values:
            yield from [word.option] if word.is_flag else [word.option, values[word.name]]


def _cluster_field(clusters: Sequence[str], language: Language) -> Object:
    chosen: Object = {"type": "static_select", "action_id": CLUSTER, "options": [option(one, one) for one in clusters]}
    return {
        "type": "input",
        "block_id": CLUSTER,
        "label": plain(field_label(CLUSTER).render(language)),
        "element": chosen,
    }


def _section(text: Text, language: Language) -> Object:
    return {"type": "section", "text": plain(text.render(language))}


def _value(state: Mapping[str, Any]) -> str:
    """Of whatever kind the element is; of several that were chosen all, as they are typed."""
    chosen = state.get("selected_options") or [state.get("selected_option") or {}]
    typed_in = state.get("value") or state.get("selected_date")
    return str(typed_in or ",".join(str(one.get("value") or "") for one in chosen))


LOADING = Text(
    en="The nodes are asked for their addresses. That takes some seconds…",
    fr="Les nœuds sont interrogés sur leurs adresses. Cela prend quelques secondes…",
)
SEND = Text(en="Go on", fr="Continuer")
CLOSE = Text(en="Close", fr="Fermer")
NOT_VALID = Text(en="This is not a valid {name}", fr="Ce n'est pas un {name} valable")
