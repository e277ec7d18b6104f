"""Rewrite what people type as the one command line that it can mean.

The result is what gets parsed, authorized and stored. Stored lines are never resolved again, so a later change to the
config cannot give an approved request another target. Names are never matched by prefix or similarity.
"""

import re
import shlex
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from itertools import pairwise

from bot.cluster.conf.edit import KeyValue, qualify_settings
from bot.cluster.conf.schema import sections_of
from bot.cluster.links.node_args import NodeAddress, NodeLinks
from bot.cluster.operations.join.facts import Peer
from bot.cluster.pve.args import NodeNames
from bot.commands.syntax import parser
from bot.commands.syntax.aliases import DELETE_WORDS, OLD_OPTIONS, expand_alias, translate_action
from bot.commands.syntax.audit_filters import FILTER_NAMES, with_filter_colons
from bot.commands.syntax.bare_periods import name_period
from bot.commands.syntax.known_names import KnownNames, find_only, is_host, is_ip
from bot.commands.syntax.tokenizer import MAX_LINE_LENGTH, tokenize
from bot.commands.syntax.usage import Parameter, common_options, options, positionals
from bot.core.action import Action, AnySubcommand
from bot.core.free_text import find_reasons, find_unquoted_reason
from bot.core.guest_selector import GuestList
from bot.core.i18n import Text, UserError
from bot.core.introspect import argument_value
from bot.core.names import ClusterName, NodeName, truncate
from bot.core.times.durations import NUMBER_WORDS
from bot.core.times.grammar import NOW, calendar_names
from bot.core.times.parsing import is_schedule, normalize_words

_TRUE = frozenset({"1", "true", "yes", "on", "oui"})
_LATER = frozenset({"tonight", "tomorrow", "later", "ce soir", "cette nuit", "demain", "plus tard"})
_WHOLE_CLUSTER = frozenset({"all", "--all", "cluster"})
_FINDING_CODE = re.compile(r"[a-z]+\.[a-z0-9-]+")
_REASON_KEY = re.compile(r"""^([^"'“«‘:]*\s)(?:reason|raison)=""", re.IGNORECASE)
_NODE_SETTING = re.compile(r"(?<=^nodelist\.node\.)[^.=]+")


class UnresolvedNodeError(UserError):
    """A host name or address identifies no single node. Authorize `command` before listing the candidates."""

    def __init__(self, word: str, command: parser.Command) -> None:
        super().__init__(UNRESOLVED_NODE.format(word=truncate(word)))
        self.word, self.command = truncate(word), command


def resolve(line: str, actions: Mapping[str, Action], known: KnownNames) -> str:
    """Return the standard form of `line`, or `line` itself if it needs no rewriting.

    Raises:
        UserError: The line is ambiguous or names no command. Other mistakes are left to the parser.
    """
    prepared = _quote_reason(_mark_free_text(line), actions, known)
    typed, typed_cluster = parser.split_line(prepared)
    if parser.is_help(typed):
        return line
    tokens, clusters = _take_leading_clusters(_join_lists(typed, known), actions, known)
    action, subcommand, rest = parser.find_subcommand(expand_alias(translate_action(tokens)), actions)
    head = _command_words(action, subcommand, tokens, rest)
    arguments = _join_guests(_read_arguments(rest, subcommand, known), subcommand)
    clusters += _take_cluster_words(arguments, subcommand, known)
    if action.name == "snooze" and positionals(subcommand):
        clusters += _take_snooze_target(arguments, known, has_cluster=bool(clusters or typed_cluster))
    if subcommand.change is None and not (clusters or typed_cluster):
        clusters += _find_namesakes(arguments, subcommand, known, action)
    cluster = _one_cluster([*clusters, *filter(None, [typed_cluster])], known)
    if action.name == "audit" and subcommand.name in {"list", "chart", "export"}:
        arguments = _with_named_period(arguments)
    arguments = _bind_positionals(arguments, subcommand, known)
    if tokens[0].lower() in DELETE_WORDS:
        _require_one_node(tokens[0], arguments, known)
    command = parser.Command(action, subcommand, {}, cluster)
    words = [
        *head,
        *(word for argument in arguments for word in argument.tokens(_resolve_value(argument, command, known))),
    ]
    if (words, cluster) == (typed, typed_cluster):
        return prepared
    words += ["--cluster", cluster] if cluster else []
    resolved = " ".join(map(_quote, words)) if action.name in {"audit", "history"} else shlex.join(words)
    with suppress(UserError):
        if tokenize(resolved) == words:
            return resolved
    return line  # quoting it again would alter free text


@dataclass(eq=False)
class _Argument:
    """A value, and the option in front of it if there is one: `--node` or `--node=`."""

    value: str | None
    option: str = ""
    parameter: Parameter | None = None

    def tokens(self, value: str) -> list[str]:
        if self.value is None or not self.option or self.option.endswith("="):
            return [self.option + value]
        return [self.option, value]


def _with_named_period(arguments: list[_Argument]) -> list[_Argument]:
    typed = [argument.value or "" for argument in arguments if not argument.option]
    filters = name_period(typed)
    if filters == typed:
        return arguments
    return [*map(_Argument, filters), *(argument for argument in arguments if argument.option)]


def _mark_free_text(line: str) -> str:
    """Rewrite `reason=` and `who=` first, because the tokenizer allows any character only in known free text."""
    if len(line) > MAX_LINE_LENGTH:
        return line
    return with_filter_colons(line if any(find_reasons(line)) else _REASON_KEY.sub(r"\1--reason=", line))


def _quote_reason(line: str, actions: Mapping[str, Action], known: KnownNames) -> str:
    """Quote a reason of several words, unless the command could need them as arguments."""
    reason = find_unquoted_reason(line) if len(line) <= MAX_LINE_LENGTH else None
    if reason is None:
        return line
    first, *more = reason.words
    before, after = line[: reason.start], line[reason.end :]
    try:
        command = parser.parse(resolve(f"{before}--reason x{after}", actions, known), actions)
    except UserError:
        return line
    last, parameters = more[-1], positionals(command.subcommand)
    values = [getattr(command.args, parameter.name) for parameter in parameters]
    has_room = any(parameter.takes_rest or value is None for parameter, value in zip(parameters, values, strict=True))
    flags = {
        parameter.option
        for parameter in (*options(command.subcommand), *common_options(command.subcommand))
        if parameter.is_flag
    }
    if known.cluster(last) or known.is_node(last) or f"--{'-'.join(more[-2:]).lower()}" in flags:  # as in `no reboot`
        return line
    if has_room and not argument_value(command.args, "all"):
        has_node = any(known.is_node(str(word)) for value in values if isinstance(value, tuple) for word in value)
        has_node |= command.action.name == "snooze" and _has_snooze_target(before, known)
        if re.search(r"\d|[.:]\w", last) or (len(more) == 1 and not has_node):
            return line
    runs = (" ".join(more[start:end]) for start in range(len(more)) for end in range(start + 1, start + 5))
    when = (
        command.subcommand.change and not argument_value(command.args, "at") and next(filter(_names_start, runs), None)
    )
    if when:
        raise UserError(_TIME_IN_REASON.format(word=truncate(when)))
    return f"{before}--reason {shlex.quote(' '.join((first, *more)))}{after}"


def _has_snooze_target(line: str, known: KnownNames) -> bool:
    words = [word.partition(",")[0] for word in parser.split_line(line)[0][1:]]
    return any(word.lower() in _WHOLE_CLUSTER or known.cluster(word) or known.is_node(word) for word in words)


def _names_start(words: str) -> bool:
    is_time = is_schedule(words) and not words.isdecimal() and normalize_words(words) not in {*NUMBER_WORDS, *NOW}
    lead, _, day = normalize_words(words).rpartition(" ")
    is_day = len(day) > 4 and day in {*calendar_names("days"), "weekend", "week-end"}
    return is_time or normalize_words(words) in _LATER or (is_day and lead in {"on", "this", "next", "ce", "pour"})


def _join_lists(tokens: list[str], known: KnownNames) -> list[str]:
    """Close the gaps in `pve01, pve02`. A word that could be prose joins only the value of an option."""
    joined: list[str] = []
    for word in tokens:
        option = next((earlier for earlier in joined[-2:] if earlier.startswith("-")), "")
        is_free_text = bool(option) and parser.normalize_option(option) in {"--reason", "--ticket"}
        item = word.partition(",")[0]
        is_item = not re.search(r"^-|[=:]", item) and (option or known.is_node(item) or re.search(r"\d", item))
        if joined and not is_free_text and (word.startswith(",") or (joined[-1].endswith(",") and is_item)):
            joined[-1] += word
        else:
            joined.append(word)
    return joined


def _join_guests(arguments: Iterable[_Argument], subcommand: AnySubcommand) -> list[_Argument]:
    """Close the gaps in `web, db`, which is no prose where a list of guests is due."""
    takes_guests = any(parameter.kind is GuestList for parameter in positionals(subcommand))
    joined: list[_Argument] = []
    for argument in arguments:
        previous = (joined[-1].value or "") if joined and not joined[-1].option else ""
        if takes_guests and previous.endswith(",") and not argument.option:
            joined[-1].value = f"{previous}{argument.value}"
        else:
            joined.append(argument)
    return joined


def _take_leading_clusters(
    tokens: list[str], actions: Mapping[str, Action], known: KnownNames
) -> tuple[list[str], list[str]]:
    """Take a cluster's name from before the action or subcommand. Keywords win over cluster names."""
    name, *rest = expand_alias(translate_action(tokens))
    action = actions.get(name.lower())
    if action is None:
        cluster = _cluster_word(name, known)
        return (rest, [cluster]) if cluster and rest else (tokens, [])
    subcommands = [subcommand.name for subcommand in action.subcommands]
    if (
        len(subcommands) > 1
        and rest
        and not parser.longest_match(rest, subcommands)
        and (cluster := _cluster_word(rest[0], known))
    ):
        following = "".join(rest[1:2]).lower()
        precedes_target = following in _WHOLE_CLUSTER or known.is_node(following) or _FINDING_CODE.fullmatch(following)
        is_prefix = precedes_target or parser.longest_match(rest[1:], subcommands)
        if known.find_namesake(rest[0]) and not is_prefix and _starts_with_node(action, action.subcommands[0]):
            return tokens, []
        return [name, *rest[1:]], [cluster]
    return tokens, []


def _starts_with_node(action: Action, subcommand: AnySubcommand) -> bool:
    """Return whether a node's name is valid as the first plain word."""
    parameters = positionals(subcommand)[:1] or options(subcommand)
    return action.name in {"ack", "snooze"} or any(parameter.kind in {NodeName, NodeNames} for parameter in parameters)


def _find_namesakes(
    arguments: list[_Argument], subcommand: AnySubcommand, known: KnownNames, action: Action
) -> list[str]:
    """Return the cluster of a node that bears its name, unless the default cluster has such a node too."""
    word = next((argument.value or "" for argument in arguments if not argument.option), "")
    cluster = known.find_namesake(word)
    return [cluster] if cluster and _starts_with_node(action, subcommand) and not known.node(word, None) else []


def _cluster_word(word: str, known: KnownNames) -> str | None:
    key, equals, value = word.partition("=")
    if equals:
        return value if key.lower() == "cluster" and not known.is_node(key) else None
    return None if word.isdecimal() else known.cluster(word)


def _command_words(action: Action, subcommand: AnySubcommand, tokens: list[str], rest: list[str]) -> list[str]:
    names_subcommand = len(expand_alias(translate_action(tokens))) > len(rest) + 1
    return [action.name, *subcommand.name.split()] if names_subcommand else [action.name]


def _read_arguments(tokens: list[str], subcommand: AnySubcommand, known: KnownNames) -> Iterator[_Argument]:
    """Pair options with their values. `node=pve01` is an option too, and a sole positional may be typed as one."""
    sole = [
        parameter
        for parameter in positionals(subcommand)
        if len(positionals(subcommand)) == 1 and not parameter.takes_rest
    ]
    by_option = {
        parameter.option: parameter for parameter in (*sole, *options(subcommand), *common_options(subcommand))
    }
    remaining = iter(tokens)
    for word in remaining:
        key, equals, value = word.partition("=")
        name, has_dash = parser.normalize_option(word), word.startswith("-")
        parameter = by_option.get(OLD_OPTIONS.get(name, name))
        if parameter is None or not (has_dash or ((equals or name == "--dry-run") and not known.is_node(key))):
            yield _Argument(None, word) if has_dash else _Argument(word)
        elif parameter.is_flag:
            is_set = not equals or value.lower() in _TRUE
            yield _Argument(None, word if has_dash else name if is_set else f"{name}={value or 0}")
        elif not (given := value if equals else next(remaining, None)) or given.startswith("-"):
            yield _Argument(given, name + equals)
        else:
            yield _Argument(given, "" if parameter in sole else key + equals if has_dash else name, parameter)


def _take_cluster_words(arguments: list[_Argument], subcommand: AnySubcommand, known: KnownNames) -> list[str]:
    """Remove and return the words that name a cluster and that the subcommand has no other use for."""
    parameters, plain = positionals(subcommand), [argument for argument in arguments if not argument.option]
    spare = len(plain) - sum(not parameter.optional for parameter in parameters)
    takes_node = any(parameter.kind is NodeName for parameter in (*parameters, *options(subcommand)))
    takes_node |= any(parameter.kind is NodeNames for parameter in parameters)
    clusters = []
    for at, argument in enumerate(plain):
        word = argument.value or ""
        is_value = at < len(parameters) and parameters[at].kind in {ClusterName, str}
        # In `guests pve01`, the word would stand for a guest.
        is_misplaced = (
            at < len(parameters) and parameters[at].kind not in {NodeName, NodeNames} and known.find_namesake(word)
        )
        is_node = takes_node and known.is_node(word) and not (is_misplaced and subcommand.change is None)
        is_value |= spare < 1 or _follows_reason(argument, arguments) or is_node
        is_value |= at > 0 and bool(parameters) and parameters[0].kind is KeyValue and _awaits_value(plain[at - 1])
        if argument.parameter is None and ("=" in word or not is_value) and (cluster := _cluster_word(word, known)):
            clusters.append(cluster)
            arguments.remove(argument)
            spare -= 1
    return clusters


def _take_snooze_target(arguments: list[_Argument], known: KnownNames, *, has_cluster: bool) -> list[str]:
    """Drop the `node` before a node, and rewrite each way to name a whole cluster as `all`. Return a cluster so named."""
    for argument, following in pairwise([*arguments]):
        is_keyword = (argument.option or argument.value or "").lower() in {"node", "nodes", "--node", "--nodes"}
        if is_keyword and not following.option and known.is_node((following.value or "").partition(",")[0]):
            arguments.remove(argument)
    targets = [argument for argument in arguments if argument.option in {"", "--all"}]
    if not targets and has_cluster:
        arguments.insert(0, _Argument("all"))
    if len(targets) != 1:
        return []
    word = targets[0].value or targets[0].option
    cluster = None if known.is_node(word) else _cluster_word(word, known)
    if cluster or word.lower() in _WHOLE_CLUSTER:
        arguments.remove(targets[0])
        arguments.insert(0, _Argument("all"))
    return [cluster] if cluster else []


def _follows_reason(word: _Argument, arguments: list[_Argument]) -> bool:
    """Return whether a word may be part of an unquoted reason, as in `--reason replacing pve02`."""
    before = [argument.option for argument in arguments[: arguments.index(word)] if argument.option]
    return bool(before) and parser.normalize_option(before[-1]) == "--reason"


def _awaits_value(setting: _Argument) -> bool:
    word = setting.value or ""
    return word.endswith(("=", ":")) or bool(sections_of(word.rpartition(".")[2].lower()))


def _one_cluster(words: list[str], known: KnownNames) -> ClusterName | None:
    names = list(dict.fromkeys(ClusterName(known.cluster(word) or word) for word in words))
    if len(names) > 1:
        raise UserError(SEVERAL_CLUSTERS.format(names=", ".join(names)))
    return next(iter(names), None)


def _bind_positionals(arguments: list[_Argument], subcommand: AnySubcommand, known: KnownNames) -> list[_Argument]:
    """Give each plain word its parameter. A single surplus word goes to the only option that it can be meant for."""
    parameters, plain = positionals(subcommand), [argument for argument in arguments if not argument.option]
    if [parameter.kind for parameter in parameters] == [KeyValue] and not _has_unknown_option(arguments, subcommand):
        settings = qualify_settings([argument.value or "" for argument in plain])
        if settings != [argument.value for argument in plain]:
            plain = [_Argument(setting) for setting in settings]
            arguments = [*plain, *(argument for argument in arguments if argument.option)]
    if parameters and parameters[-1].takes_rest:
        parameters += parameters[-1:] * len(plain)
    for argument, parameter in zip(plain, parameters, strict=False):
        argument.parameter = parameter
    if len(plain) == len(parameters) + 1 and not _has_unknown_option(arguments, subcommand):
        unused = [
            option for option in options(subcommand) if all(argument.parameter != option for argument in arguments)
        ]
        fitting = [option for option in unused if _is_meant_for(option, plain[-1].value or "", known)]
        if len(fitting) == 1 and not _follows_reason(plain[-1], arguments):
            plain[-1].option, plain[-1].parameter = fitting[0].option, fitting[0]
    return arguments


def _has_unknown_option(arguments: list[_Argument], subcommand: AnySubcommand) -> bool:
    valid = {*OLD_OPTIONS, *(parameter.option for parameter in (*options(subcommand), *common_options(subcommand)))}
    return any(argument.option and parser.normalize_option(argument.option) not in valid for argument in arguments)


def _is_meant_for(option: Parameter, word: str, known: KnownNames) -> bool:
    if option.kind is NodeName:
        return known.is_node(word) and not is_ip(word)
    return "|" in option.metavar and word.lower() in option.metavar.split("|")


def _require_one_node(word: str, arguments: list[_Argument], known: KnownNames) -> None:
    """Keep `delete NODE` as an alias of `remove`, but do not lead `delete 100` or `delete vm 100` there."""
    plain = [argument.value or "" for argument in arguments if not argument.option]
    is_cleanup = any(argument.option == "--cleanup" for argument in arguments)  # the node may have left the config
    if len(plain) != 1 or not (is_cleanup or known.is_node(plain[0])):
        raise UserError(NOTHING_TO_DELETE.format(word=word))


def _resolve_value(argument: _Argument, command: parser.Command, known: KnownNames) -> str:
    def node(word: str) -> str:
        name = known.node(word, command.cluster)
        if name is None and is_host(word):
            raise UnresolvedNodeError(word, command)
        return name or word

    value, kind = argument.value or "", argument.parameter.kind if argument.parameter else None
    if kind is NodeName or (kind is Peer and value.strip("0123456789.") and not is_ip(value)):
        return node(value)
    if kind is NodeNames:
        return ",".join(map(node, value.split(",")))
    if kind in {NodeAddress, NodeLinks} and "=" in value:
        name, _, addresses = value.partition("=")
        return f"{node(name)}={addresses}"
    if kind is KeyValue:
        return _NODE_SETTING.sub(lambda match: node(match[0]), value)
    if argument.parameter and _is_meant_for(argument.parameter, value, known):
        return value.lower()
    has_filters = command.action.name == "history" or (command.action.name == "audit" and ":" in value)
    return _resolve_filter(value, known) if has_filters and not argument.option else value


def _resolve_filter(word: str, known: KnownNames) -> str:
    """Resolve `node:` and `cluster:`. Unknown names stay, because the audit log outlives the config."""
    key, colon, value = word.partition(":")
    if not colon:  # `history` takes a node's name alone
        return _resolve_filter(f"node:{word}", known).removeprefix("node:")
    if key == "node":
        return f"node:{find_only(filter(None, {known.node(value, cluster) for cluster in known.hosts})) or value}"
    return f"cluster:{known.cluster(value) or value}" if key == "cluster" else word


def _quote(word: str) -> str:
    """Quote only a filter's value: an unquoted filter before it would swallow a fully quoted one."""
    key, colon, value = word.partition(":")
    return f'{key}:"{value}"' if colon and key in FILTER_NAMES and shlex.quote(word) != word else shlex.quote(word)


UNRESOLVED_NODE = Text("“{word}” does not identify a single node")
SEVERAL_CLUSTERS = Text("The command names several clusters: {names}. Choose one.")
NOTHING_TO_DELETE = Text(
    "“{word}” applies only to a configured node. The bot does not delete guests, storage or clusters. All "
    "actions: {suggestion}"
).suggest("help all")
_TIME_IN_REASON = Text(
    "“{word}” could be a start time or part of the reason. Use --at for a start time, or put the reason in quotes"
)
