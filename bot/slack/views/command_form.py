"""The form that completes a command: a field per argument, and conversion back into a command line."""

import shlex
import textwrap
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, cast

from bot.cluster.links.args import LinkAddress
from bot.cluster.links.node_args import NodeAddress, NodeLinks
from bot.cluster.operations.join.facts import Peer
from bot.cluster.pve.args import NodeNames
from bot.cluster.quorum.qdevice_args import DeviceAddress
from bot.commands.syntax.audit_filters import ROLE_FILTERS
from bot.commands.syntax.link_owner import takes_node_from_links
from bot.commands.syntax.parser import Command
from bot.commands.syntax.usage import Parameter, common_options, field_label, options, positionals
from bot.core.action import Json
from bot.core.i18n import Language, Text, UserError, verbatim
from bot.core.menus import MAX_CHOICES, Menu
from bot.core.names import NodeName, truncate
from bot.core.overrides import AcceptedRisks
from bot.core.times.parsing import Calendar, local_time, parse_time_range
from bot.core.traits import Trait
from bot.services.audit.args import Filter
from bot.services.history.action import Selector
from bot.slack.views.block_kit import CHECKBOXES_MAX, HEADER_MAX, Object, clean, plain
from bot.slack.views.modals import ModalMetadata
from bot.slack.views.refusal_forms import render_risk_checkboxes

FIELDS_MAX = 80  # of the 100 blocks of a form
VALUE_MAX = 500
OPTION_MAX = 75
_OPTION_VALUE_MAX = 150
_HINT_MAX = 2_000
_PROBLEM = "problem"
NODE_ADDRESS_TYPES = (Peer, LinkAddress)  # these take an existing address of a node
PER_NODE_TYPES = {NodeAddress: "ADDRESS", NodeLinks: "ADDRESS,ADDRESS…"}  # typed as NODE=…, once for each
ADDRESS_TYPES = frozenset({*NODE_ADDRESS_TYPES, *PER_NODE_TYPES, DeviceAddress})
DATE_FILTERS = ("since", "until")
FILTERS = ("who", "what", "cluster", *DATE_FILTERS)  # other filters appear only if already typed
_HISTORY_FILTERS = (*ROLE_FILTERS, "who", "what", "node", "cluster", *DATE_FILTERS)
EXAMPLES = {"who": "alice", "what": "remove", "requester": "alice", "approver": "me", "node": "pve02"}

HostAddresses = Mapping[str, Sequence[str]]
"""The addresses of hosts, by name."""


@dataclass(frozen=True)
class FormChoices:
    """The values that a form can offer.

    Attributes:
        clusters: The possible target clusters. Empty if the command needs none.
        nodes: The cluster's nodes, if there is only one possible cluster.
        addresses: Addresses of the nodes that responded.
        outside: Addresses of hosts that are not cluster nodes.
        told: Clusters whose audit events the user may read.
        calendar: The user's time zone and current time.
        problems: The description of each problem that a snooze names, by its code and subjects.
        problems_hint: Says which names match no problem.
        guest: The label of the guest, if it is settled. It then gets no field.
        menus: What exists for that guest, by argument.
        notice: Why there is no menu.
        required: The options that the policy demands.
    """

    clusters: Sequence[str] = ()
    nodes: Sequence[str] = ()
    addresses: HostAddresses = field(default_factory=dict)
    outside: HostAddresses = field(default_factory=dict)
    told: Sequence[str] = ()
    calendar: Calendar | None = None
    problems: Mapping[str, Text] = field(default_factory=dict)
    problems_hint: Text | None = None
    guest: str = ""
    menus: Mapping[str, Menu] = field(default_factory=dict)
    notice: Text | None = None
    required: Collection[str] = ()


def render_fields(word: Parameter, given: Any, where: FormChoices, language: Language) -> Iterator[Object]:
    """Yield an argument's field, or a field per node or filter. `given` is the value already typed."""
    if word.kind is Filter:
        yield from _filter_fields(word, FILTERS, given or (), where, language)
    elif word.kind is Selector:
        guest = " ".join(selector for selector in given or () if not selector.is_filter)
        yield _field(word.name, field_label("guest").render(language), _text_input("101", guest)) | {"optional": True}
        filters = [Filter(selector) for selector in given or () if selector.is_filter]
        yield from _filter_fields(word, _HISTORY_FILTERS, filters, where, language)
    elif word.kind in PER_NODE_TYPES and given is None and 0 < len(where.nodes) <= FIELDS_MAX:
        yield from (_node_field(word, node, where.addresses.get(node), language) for node in where.nodes)
    elif word.name == _PROBLEM and _fit_options(where.problems):
        yield _problems_field(where, language)
    elif word.name in where.menus and _fit_menu(where.menus[word.name].labels):
        yield _menu_field(word, given, where.menus[word.name], language)
    else:
        shown = _label(word).render(language)
        yield _field(word.name, shown, _element(word, given, where, language)) | {"optional": word.optional}


def _label(word: Parameter) -> Text:
    return getattr(word.kind, "LABEL", None) or field_label(word.name)


def field_tokens(word: Parameter, values: Mapping[str, str]) -> Iterator[tuple[str, list[str]]]:
    """Yield the block ID and command-line tokens of each non-empty field of an argument."""
    for name, value in values.items():
        of, _, node = name.partition("/")
        if of == word.name:
            yield name, _tokens(word, node, value)


def _tokens(word: Parameter, of: str, value: str) -> list[str]:
    """Convert a field's value to tokens. `of` names its node or filter, and is empty for a plain argument."""
    if of:
        return [f"{of}:{value}" if word.kind in {Filter, Selector} else f"{of}={''.join(value.split())}"]
    return value.split() if word.takes_rest else [value]


def _element(word: Parameter, given: Any, where: FormChoices, language: Language) -> Object:
    if word.is_flag:
        yes = option("yes", YES.render(language))
        return {"type": "checkboxes", "options": [yes], **({"initial_options": [yes]} if given else {})}
    if isinstance(given, AcceptedRisks):
        return render_risk_checkboxes(given, language)
    choices = _choices(word, where)
    chosen = str(given).split(",") if word.kind is NodeNames and given else [str(given)] if given else []
    if choices and len(choices) <= MAX_CHOICES and {*chosen} <= choices.keys():
        return _menu(choices, chosen, are_many=word.kind is NodeNames)
    element = _text_input(
        word.metavar + "…" * word.takes_rest, " ".join(map(str, given)) if isinstance(given, tuple) else given
    )
    return {**element, "multiline": True} if word.name == _PROBLEM else element  # a phone must show them all


def _choices(word: Parameter, where: FormChoices) -> Mapping[str, str]:
    """Return an argument's possible values, mapped to their labels."""
    if word.kind in {NodeName, NodeNames}:
        return {node: node for node in where.nodes}
    if word.kind in ADDRESS_TYPES:
        known = where.outside if word.kind is DeviceAddress else where.addresses
        return {ip: f"{ip} · {host}" for host, ips in known.items() for ip in ips}
    if choices := getattr(word.kind, "CHOICES", ()):
        return {choice: choice for choice in choices}
    # Enumerations list their values in the placeholder, as in `started|stopped`.
    return (
        {choice: choice for choice in word.metavar.split("|")} if word.metavar.islower() and "|" in word.metavar else {}
    )


def _menu_field(word: Parameter, given: Any, menu: Menu, language: Language) -> Object:
    """Render the menu, or only the reason why it is empty."""
    label = _MENU_LABELS.get(word.name) or _label(word)
    default = menu.if_empty if menu.labels else None
    is_gone = menu.selected is None and bool(given) and str(given) not in menu.labels
    notes = (_NOT_AVAILABLE.format(value=str(given)) if is_gone else None, default, menu.hint)
    hint = truncate("\n".join(note.render(language) for note in notes if note), _HINT_MAX)
    if not menu.labels:
        return {"type": "section", "text": plain(hint or _NOTHING_TO_CHOOSE.render(language))}
    labels = {value: text.render(language) for value, text in menu.labels.items()}
    if menu.selected is None:
        element = _menu(labels, [str(given)] if given and not is_gone else [])
    else:
        element = _menu(labels, menu.selected, are_many=True)
        if len(labels) <= CHECKBOXES_MAX:  # they show every label whole, without a tap
            element["type"] = "checkboxes"
    block = _field(word.name, label.render(language), element) | {"optional": word.optional}
    return block | {"hint": plain(hint)} if hint else block


def _node_field(word: Parameter, node: str, known: Sequence[str] | None, language: Language) -> Object:
    """Render a node's address field. A link needs every member, but not every host has to join a new cluster.

    Multiple addresses use a text input: their order gives the link numbers, and a menu has no order.
    """
    is_for_link = word.kind is NodeAddress
    element = _text_input(PER_NODE_TYPES[word.kind], "")
    hint = None
    if known and is_for_link:
        element = _menu({ip: ip for ip in known}, [])
    elif known:
        hint = ADDRESS_HINT.format(addresses=", ".join(known))
    elif known is not None and is_for_link:
        hint = _NO_FREE_ADDRESS.format(node=node)
    label = NODE_ADDRESS_LABEL.format(node=node).render(language)
    block = _field(f"{word.name}/{node}", label, element) | {"optional": not is_for_link}
    return block | {"hint": plain(hint.render(language))} if hint else block


def _fit_options(values: Collection[str]) -> bool:
    return bool(values) and _fit_menu(values)


def _fit_menu(values: Collection[str]) -> bool:
    return len(values) <= MAX_CHOICES and all(len(value) <= _OPTION_VALUE_MAX for value in values)


def _problems_field(choices: FormChoices, language: Language) -> Object:
    """Offer each problem in its alert's words, all selected. A long sentence continues in the option's description."""
    options: list[Json] = []
    for name, text in choices.problems.items():
        sentence = clean(text.render(language).partition("\n")[0])
        label, *rest = textwrap.wrap(sentence, OPTION_MAX, max_lines=2, placeholder=" …", break_on_hyphens=False)
        options.append(option(name, label) | ({"description": plain(rest[0])} if rest else {}))
    kind = "checkboxes" if len(options) <= CHECKBOXES_MAX else "multi_static_select"
    element: Object = {"type": kind, "options": options, "initial_options": options}
    hint: Object = {"hint": plain(choices.problems_hint.render(language))} if choices.problems_hint else {}
    return _field(_PROBLEM, _PROBLEMS_LABEL.render(language), element) | hint


def _filter_fields(
    word: Parameter, offered: Sequence[str], given: Sequence[Filter], where: FormChoices, language: Language
) -> Iterator[Object]:
    values = {**dict.fromkeys(offered, ""), **{filter_.name: filter_.value for filter_ in given}}
    for name, value in values.items():
        yield _filter_field(f"{word.name}/{name}", value, where, language)


def _filter_field(block_id: str, given: str, where: FormChoices, language: Language) -> Object:
    name = block_id.partition("/")[2]
    if name in DATE_FILTERS and where.calendar:
        day: Object = {"initial_date": _day(name, given, where.calendar)} if given else {}
        element: Object = {"type": "datepicker", **day}
    elif name == "cluster" and 0 < len(where.told) <= MAX_CHOICES and given in {"", *where.told}:
        element = _menu({cluster: cluster for cluster in where.told}, [given] if given else [])
    else:
        element = _text_input(EXAMPLES.get(name, name), given)
    return _field(block_id, field_label(name).render(language), element) | {"optional": True}


def _day(name: str, given: str, calendar: Calendar) -> str:
    """Return the first day of a `since` period or the last day of an `until` period. A date picker has no hours."""
    period = parse_time_range(given, calendar)
    return local_time(period.start_us if name == "since" else period.end_us - 1, calendar.zone).date().isoformat()


def _menu(choices: Mapping[str, str], chosen: Sequence[str], *, are_many: bool = False) -> Object:
    options = {value: option(value, shown) for value, shown in choices.items()}
    initial = [options[value] for value in chosen]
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


_ROLLOUT_LABELS = {
    "nodes": Text("Only these nodes"),
    "all": Text("All nodes"),
    "until": Text("Start no node after"),
}
NODE_ADDRESS_LABEL = Text("Address of {node}")
ADDRESS_HINT = Text("Available: {addresses}")
_NO_FREE_ADDRESS = Text("Every address of {node} is used by a link. Configure another one on the node first.")
YES = Text("Yes")
_PROBLEMS_LABEL = Text("Problems to silence")
_MENU_LABELS = {"node": Text("Target node")}
_NOT_AVAILABLE = Text("{value} cannot be chosen.")
_NOTHING_TO_CHOOSE = Text("There is nothing to choose from")
_FORCE_CHOICES = {
    "guest shutdown": Text("Stop it at once, or after the timeout. Unsaved data is lost"),
    "guest reboot": Text("Reset it at once, or after the timeout. Unsaved data is lost"),
}


CALLBACK_ID = "filled"
GUEST_CALLBACK_ID = "filled-guest"
_GUEST = "guest"
CLUSTER = "cluster"
EXTRA_LINKS = frozenset({f"link{number}" for number in range(2, 8)})  # eight fields would hide the others
PAGING_OPTIONS = frozenset({"before", "after"})  # set by the paging buttons
_ONLY_IF_TYPED = EXTRA_LINKS | PAGING_OPTIONS | {"accept"}


@dataclass(frozen=True)
class CommandMetadata(ModalMetadata):
    """The command that a form completes. The resulting line is validated like typed input."""

    words: str
    cluster: str
    channel: str


def render_command_form(begun: Command, where: FormChoices, channel: str, language: Language) -> Object:
    """Render a view for views.open, prefilled with the arguments already typed.

    A menu depends on the guest and its cluster, so a first page asks for those if they are missing.
    """
    cluster = begun.cluster or (where.clusters[0] if len(where.clusters) == 1 else "")
    # On submission, these words must select the same arguments again.
    words = command_name(begun) + (" --all" if _is_rollout(begun) else "")
    arguments = form_arguments(begun)
    blocks: list[Object] = [_section(begun.subcommand.summary, language)]
    if where.guest:
        words += f" {begun.args[_GUEST]}"
        arguments = tuple(word for word in arguments if word.name != _GUEST)
        blocks = [{"type": "header", "text": plain(truncate(f"{where.guest} · {cluster}", HEADER_MAX))}]
    is_first_page = begun.subcommand.menu is not None and not (cluster and begun.args.get(_GUEST))
    if is_first_page:
        arguments = tuple(word for word in arguments if word.name == _GUEST or word.name in begun.args)
    blocks += [_section(where.notice, language)] if where.notice else []
    blocks += [] if cluster or not where.clusters else [_cluster_field(where.clusters, language)]
    for word in arguments:
        fields = render_fields(word, begun.args.get(word.name), where, language)
        if word.name in where.required:
            fields = (block | {"optional": False} for block in fields)
        if word.name == "force" and (choice := _FORCE_CHOICES.get(command_name(begun))):
            fields = (_relabel_checkbox(block, choice.render(language)) for block in fields)
        if word.kind is NodeName and takes_node_from_links(begun):
            fields = (block | {"optional": True, "hint": plain(NODE_HINT.render(language))} for block in fields)
        if _is_rollout(begun) and (label := _ROLLOUT_LABELS.get(word.name)):
            fields = (block | {"label": plain(label.render(language))} for block in fields)
        blocks += fields
    if any(not menu.labels and menu.if_empty is None for menu in where.menus.values()):
        # The command would be refused. Slack accepts a form without a submit button only if it has no input.
        return _modal(begun, [block for block in blocks if block["type"] != "input"], language)
    sent: Object = {
        "callback_id": GUEST_CALLBACK_ID if is_first_page else CALLBACK_ID,
        "private_metadata": CommandMetadata(words, cluster, channel).text,
        "submit": plain(_submit_label(begun).render(language)),
    }
    return _modal(begun, blocks, language) | sent


def _relabel_checkbox(block: Object, label: str) -> Object:
    element = cast("Object", block["element"])
    choice: list[Json] = [option("yes", label)]
    return block | {"element": element | {key: choice for key in ("options", "initial_options") if key in element}}


def _is_rollout(command: Command) -> bool:
    return any(command.subcommand is form for subcommand in command.action.subcommands for form in subcommand.forms[1:])


def render_loading(begun: Command, language: Language, activity: Text | None = None) -> Object:
    """Render the placeholder shown during a read, by default that of the nodes' addresses."""
    return _modal(begun, [_section(activity or LOADING, language)], language)


def _modal(command: Command, blocks: Sequence[Object], language: Language) -> Object:
    return {
        "type": "modal",
        "title": plain(_title(command).render(language)[:24]),
        "close": plain(CLOSE.render(language)),
        "blocks": [*blocks],
    }


def _title(command: Command) -> Text:
    return command.subcommand.form_title or verbatim(command_name(command))


def _submit_label(command: Command) -> Text:
    return _title(command) if command.has(Trait.SUBMITS_WITH_TITLE) else SEND


def command_name(begun: Command) -> str:
    """Return the action's name, followed by the subcommand's if it differs."""
    action, subcommand = begun.action.name, begun.subcommand.name
    return action if subcommand == action else f"{action} {subcommand}"


def form_arguments(begun: Command) -> tuple[Parameter, ...]:
    """Return the arguments that get a field. Links above 1, paging options and risks appear only if already typed."""
    every = (*positionals(begun.subcommand), *options(begun.subcommand), *common_options(begun.subcommand))
    return tuple(word for word in every if word.name not in _ONLY_IF_TYPED or word.name in begun.args)


def read_inputs(view: Mapping[str, Any]) -> dict[str, str]:
    """Return the non-empty values by block ID. A ticked checkbox reads as "yes"."""
    values = (view.get("state") or {}).get("values") or {}
    given = {}
    for name, states in values.items():
        given[name] = _value(next(iter(states.values()), {}), separator=" " if name == _PROBLEM else ",")
    return {name: clean(value).strip() for name, value in given.items() if value}


def build_command_line(about: CommandMetadata, begun: Command, values: Mapping[str, str]) -> str:
    """Build the command line that is equivalent to the form."""
    name = command_name(begun) if _is_rollout(begun) else about.words
    words = [*name.split(), *_positional_tokens(begun, values), *_option_tokens(begun, values)]
    cluster = about.cluster or values.get(CLUSTER, "")
    return shlex.join([*words, *(["--cluster", cluster] if cluster else [])])


def validate_inputs(begun: Command, values: Mapping[str, str], language: Language) -> dict[str, str]:
    """Return the errors of individual fields, by block ID."""
    errors: dict[str, str] = {}
    for word in (word for word in form_arguments(begun) if not word.is_flag):
        for name, words in field_tokens(word, values):
            try:
                for token in words:
                    word.kind(token)
            except UserError as error:
                errors[name] = error.text.render(language)
            except ValueError:
                errors[name] = NOT_VALID.format(name=word.metavar).render(language)
    return errors


def _positional_tokens(command: Command, values: Mapping[str, str]) -> Iterator[str]:
    for word in positionals(command.subcommand):
        for _, words in field_tokens(word, values):
            yield from words


def _option_tokens(command: Command, values: Mapping[str, str]) -> Iterator[str]:
    for word in (*options(command.subcommand), *common_options(command.subcommand)):
        if word.name in values:
            yield from [word.option] if word.is_flag else [word.option, values[word.name]]


def _cluster_field(clusters: Sequence[str], language: Language) -> Object:
    chosen: Object = {
        "type": "static_select",
        "action_id": CLUSTER,
        "options": [option(name, name) for name in clusters],
    }
    return {
        "type": "input",
        "block_id": CLUSTER,
        "label": plain(field_label(CLUSTER).render(language)),
        "element": chosen,
    }


def _section(text: Text, language: Language) -> Object:
    return {"type": "section", "text": plain(text.render(language))}


def _value(state: Mapping[str, Any], *, separator: str) -> str:
    """Return any input element's value. Multiple selections are joined with the separator."""
    chosen = state.get("selected_options") or [state.get("selected_option") or {}]
    typed_in = state.get("value") or state.get("selected_date")
    return str(typed_in or separator.join(str(selection.get("value") or "") for selection in chosen))


NODE_HINT = Text("Leave empty to use the node that has the link addresses")
LOADING = Text("Reading the nodes' addresses…")
# The forms that take effect at once, so that "Continue" would mislead.
SEND = Text("Continue")
CLOSE = Text("Close")
NOT_VALID = Text("This is not a valid {name}")
