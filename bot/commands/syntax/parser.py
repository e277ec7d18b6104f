"""Parse the text after /pve-cluster into an action, a subcommand and typed arguments."""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any

from bot.commands.syntax.aliases import OLD_OPTIONS, expand_alias, matches_keyword, translate_action
from bot.commands.syntax.spelling import DID_YOU_MEAN, GUEST_SCOPE, action_hint, closest
from bot.commands.syntax.tokenizer import tokenize
from bot.commands.syntax.usage import Parameter, common_options, options, positionals, usage
from bot.core.action import ROLLOUT_OPTIONS, Action, AnySubcommand
from bot.core.declared_command import RUN_ACTION
from bot.core.i18n import Text, UserError, join_texts
from bot.core.names import ClusterName, truncate
from bot.core.traits import Trait
from bot.core.wording.slash_command import is_command_name, slash_command

_HELP_FLAGS = frozenset({"--help", "-h", "-help", "-?"})
_HELP_WORDS = frozenset({"help", "aide", "man"})


@dataclass(frozen=True)
class Command:
    """A parsed command line.

    Attributes:
        cluster: The value of `--cluster`, if given.
        taken_as: Each obsolete option that was typed, paired with its current name.
    """

    action: Action
    subcommand: AnySubcommand
    args: Any
    cluster: ClusterName | None = None
    reason: str = ""
    ticket: str = ""
    dry_run: bool = False
    taken_as: tuple[tuple[str, str], ...] = ()

    def has(self, trait: Trait) -> bool:
        """Return whether the subcommand or its action declares the trait."""
        return trait in self.action.traits | self.subcommand.traits


class IncompleteCommandError(UserError):
    """Required arguments are missing. `begun` is the partial command, whose `args` is a dict of those given."""

    def __init__(self, text: Text, begun: Command) -> None:
        super().__init__(text)
        self.begun = begun


class InvalidArgumentError(UserError):
    """A word stands where an argument belongs, but is no valid value for it."""


def parse(line: str, actions: Mapping[str, Action]) -> Command:
    """Parse a command line, validating each argument by converting it to its declared type.

    Raises:
        IncompleteCommandError: The only problem is a missing argument.
        UserError: The line is invalid.
    """
    tokens, cluster = split_line(line)
    if is_help(tokens):
        return _help_command(tokens, actions, cluster)
    tokens = expand_alias(translate_action(tokens))
    action, subcommand, rest = find_subcommand(tokens, actions)
    try:
        values = _parse_arguments(action, subcommand, rest)
    except IncompleteCommandError as incomplete:
        incomplete.begun = replace(incomplete.begun, cluster=cluster)
        raise
    common = {}
    for option in common_options(subcommand):
        if option.name in values:
            common[option.name] = values.pop(option.name)
    return Command(action, subcommand, subcommand.args(**values), cluster, **common, taken_as=_renamed_options(rest))


def split_line(line: str) -> tuple[list[str], ClusterName | None]:
    """Return the tokens without /pve-cluster and `--cluster`, and the value of that option."""
    tokens = tokenize(line)
    if tokens and is_command_name(tokens[0]):
        tokens = tokens[1:]
    return _extract_cluster(tokens)


def is_help(tokens: list[str]) -> bool:
    return not tokens or tokens[0].lower() in _HELP_WORDS or not _HELP_FLAGS.isdisjoint(tokens)


def _extract_cluster(tokens: list[str]) -> tuple[list[str], ClusterName | None]:
    rest: list[str] = []
    named: list[str] = []
    remaining = iter(tokens)
    for word in remaining:
        option, equals, value = word.partition("=")
        if option.lower() not in {"--cluster", "-cluster"}:
            rest.append(word)
        elif equals:
            named.append(value)
        else:
            named.append(next(remaining, ""))
    if not named:
        return rest, None
    if len(named) > 1:
        raise UserError(DUPLICATE_OPTION.format(option="--cluster"))
    if named == [""]:
        raise UserError(NO_VALUE.format(option="--cluster", usage=f"{slash_command()} status --cluster NAME"))
    return rest, ClusterName(named[0])


def _help_command(tokens: list[str], actions: Mapping[str, Action], cluster: ClusterName | None) -> Command:
    if "help" not in actions:
        raise UserError(CHOICES.format(known=", ".join(actions)))
    topics = [word for word in tokens if not _is_option(word)]
    if topics and topics[0].lower() in _HELP_WORDS:
        topics = topics[1:]
    topics = translate_action(topics)
    if len(topics) > 1:
        topic, *rest = expand_alias(topics)
        subcommands = actions[topic].subcommands if topic in actions else ()
        named = longest_match(rest, (subcommand.name for subcommand in subcommands))
        topics = [topic, named] if named else [topic]
    action = actions["help"]
    subcommand = action.subcommands[0]
    values = _parse_arguments(action, subcommand, topics)
    return Command(action, subcommand, subcommand.args(**values), cluster)


def find_subcommand(tokens: list[str], actions: Mapping[str, Action]) -> tuple[Action, AnySubcommand, list[str]]:
    """Return the action and subcommand that the tokens start with, and the remaining tokens."""
    action, subcommand, rest = _find_by_name(tokens, actions)
    if subcommand.rollout and _asks_for_rollout(subcommand, rest):
        return action, subcommand.rollout, rest
    given_options = {normalize_option(word) for word in rest if _is_option(word)}
    if subcommand.whole_cluster and "--all" in given_options:
        return action, subcommand.whole_cluster, rest
    return action, subcommand, rest


def _asks_for_rollout(subcommand: AnySubcommand, tokens: list[str]) -> bool:
    """Look for a rollout's option or a list. It takes commas, so that a node in an unquoted reason never joins it."""
    known = _list_options(subcommand)
    plain: list[str] = []
    remaining = iter(tokens)
    for word in remaining:
        if not _is_option(word) and "=" not in word:
            plain.append(word)
            continue
        option = normalize_option(word)
        if option in ROLLOUT_OPTIONS:
            return True
        takes_value = option in known and not known[option].is_flag
        if takes_value and "=" not in word:
            next(remaining, "")
    return bool(plain) and "," in plain[0]


def _find_by_name(tokens: list[str], actions: Mapping[str, Action]) -> tuple[Action, AnySubcommand, list[str]]:
    name, *rest = tokens
    action = actions.get(name.lower())
    if action is None:
        hint = action_hint(name, actions)
        text = NO_SUCH_ACTION.format(hint=hint) if hint else UNKNOWN_ACTION
        raise UserError(text.format(word=truncate(name), usage=slash_command()))
    subcommands = {subcommand.name: subcommand for subcommand in action.subcommands}
    if action.name == RUN_ACTION and _starts_with_plain_word(rest):
        return action, _find_declared(rest[0], subcommands), rest[1:]
    subcommand_name = longest_match(rest, subcommands)
    if subcommand_name:
        word_count = len(subcommand_name.split())
        return action, subcommands[subcommand_name], rest[word_count:]
    return action, _find_default(action, subcommands, rest), rest


def _find_default(action: Action, subcommands: Mapping[str, AnySubcommand], rest: list[str]) -> AnySubcommand:
    """Return the subcommand of a line that names none. Raise `UserError` if it has to name one."""
    has_plain_word = not all(map(_is_option, rest))
    for subcommand in action.subcommands:
        if subcommand.is_bare and has_plain_word:
            return subcommand

    first = action.subcommands[0]
    if action.name == "power" and not any(map(_is_option, rest)):
        # `power pve04` is a question. With an option of a change, it remains short for `power on`.
        return subcommands.get("status", first)
    if action.name == "guest":  # its first subcommand is a change, which `guest web01` must not request
        raise UserError(_guest_subcommand_message(rest, subcommands))
    expects_subcommand = not positionals(first) and first.name != action.name
    if expects_subcommand and _starts_with_plain_word(rest):
        raise UserError(_unknown_subcommand_message(action, rest))
    return first


def _unknown_subcommand_message(action: Action, rest: list[str]) -> Text:
    names = [subcommand.name for subcommand in action.subcommands]
    changes = [subcommand.name for subcommand in action.subcommands if subcommand.change]
    word = rest[0]
    longer_names = [name for name in names if name.startswith(f"{word.lower()} ")]
    if longer_names:
        word = " ".join(rest[:2])
        names = longer_names
    return _unknown_word_message(word, names, f"{slash_command()} {action.name}", NO_SUCH_SUBCOMMAND, changes)


def _find_declared(name: str, subcommands: Mapping[str, AnySubcommand]) -> AnySubcommand:
    """Match without French aliases, because one of them may be the name of another declared command."""
    if name.lower() not in subcommands:
        raise UserError(_NOT_DECLARED.format(word=truncate(name)))
    return subcommands[name.lower()]


def _guest_subcommand_message(rest: list[str], names: Collection[str]) -> Text:
    scope = join_texts((CHOICES.format(known=", ".join(names)), GUEST_SCOPE), " ")
    if not _starts_with_plain_word(rest):
        return scope
    near = closest(rest[0], names, names)
    hint = DID_YOU_MEAN.format(near=near) if near else scope
    return NO_SUCH_SUBCOMMAND.format(word=truncate(rest[0]), hint=hint, usage=f"{slash_command()} guest")


def longest_match(tokens: list[str], subcommands: Iterable[str]) -> str:
    """Return the longest subcommand name that the tokens start with, or an empty string."""
    matches = [subcommand for subcommand in subcommands if _starts_with(tokens, subcommand.split())]
    return max(matches, key=len, default="")


def _starts_with(tokens: list[str], name: list[str]) -> bool:
    return len(tokens) >= len(name) and all(map(matches_keyword, tokens, name, strict=False))


def _is_option(word: str) -> bool:
    return word.startswith("-")


def _starts_with_plain_word(tokens: list[str]) -> bool:
    return bool(tokens) and not _is_option(tokens[0])


def _list_options(subcommand: AnySubcommand) -> dict[str, Parameter]:
    return {parameter.option: parameter for parameter in (*options(subcommand), *common_options(subcommand))}


def _parse_arguments(action: Action, subcommand: AnySubcommand, tokens: list[str]) -> dict[str, Any]:
    known = _list_options(subcommand)
    parameters = positionals(subcommand)
    values, plain = _parse_options(known, parameters, tokens, subcommand, action)

    # Every declared command takes its node first, also one that can find it.
    lacks_node = action.name == RUN_ACTION and "--node" in known and "node" not in values
    if lacks_node and len(plain) == len(parameters) + 1:
        values["node"] = _convert(known["--node"], plain.pop(0), subcommand, action)
    values |= _parse_positionals(parameters, plain, subcommand, action)

    for parameter in (*parameters, *known.values()):
        if not parameter.optional and parameter.name not in values:
            text = MISSING.format(name=parameter.metavar, usage=_usage(action, subcommand))
            raise IncompleteCommandError(text, Command(action, subcommand, values))
    return values


def _parse_options(
    known: Mapping[str, Parameter],
    parameters: tuple[Parameter, ...],
    tokens: list[str],
    subcommand: AnySubcommand,
    action: Action,
) -> tuple[dict[str, Any], list[str]]:
    """Return the options' values by parameter name, and the remaining tokens."""
    takes_rest = any(parameter.takes_rest for parameter in parameters)
    values: dict[str, Any] = {}
    plain: list[str] = []
    last_option = ""
    remaining = iter(tokens)
    for word in remaining:
        if not _is_option(word):
            is_surplus = len(plain) == len(parameters) and not takes_rest
            if is_surplus and last_option == "reason":
                raise UserError(_AFTER_REASON.format(word=truncate(word), usage=_usage(action, subcommand)))
            plain.append(word)
            continue
        option, value = _find_option(word, known, action, subcommand)
        if option.name in values:
            raise UserError(DUPLICATE_OPTION.format(option=option.option))
        if option.is_flag:
            values[option.name] = _parse_flag(option, value)
        else:
            values[option.name] = _parse_option_value(option, value or next(remaining, ""), subcommand, action)
        last_option = option.name
    return values, plain


def normalize_option(word: str) -> str:
    """Return the option's name in the form `--kebab-case`."""
    return "--" + word.partition("=")[0].lstrip("-").replace("_", "-").lower()


def _renamed_options(tokens: Iterable[str]) -> tuple[tuple[str, str], ...]:
    renamed = []
    for word in filter(_is_option, tokens):
        if current_name := OLD_OPTIONS.get(normalize_option(word)):
            renamed.append((word.partition("=")[0], current_name))
    return tuple(renamed)


def _parse_positionals(
    parameters: tuple[Parameter, ...], plain: list[str], subcommand: AnySubcommand, action: Action
) -> dict[str, Any]:
    """Convert the positional tokens and return their values by parameter name."""
    single = parameters
    last = None
    if parameters and parameters[-1].takes_rest:
        single = parameters[:-1]
        last = parameters[-1]
    rest = plain[len(single) :]
    if rest and last is None:
        text = TOO_MANY_NODES if subcommand.rollout else TOO_MANY
        raise UserError(text.format(word=truncate(rest[0]), usage=_usage(action, subcommand)))
    values = {}
    for parameter, word in zip(single, plain, strict=False):
        values[parameter.name] = _convert(parameter, word, subcommand, action)
    if last and rest:
        values[last.name] = tuple(_convert(last, word, subcommand, action) for word in rest)
    return values


def _find_option(
    word: str, known: Mapping[str, Parameter], action: Action, subcommand: AnySubcommand
) -> tuple[Parameter, str]:
    name, _, value = word.partition("=")
    option = normalize_option(word)
    option = OLD_OPTIONS.get(option, option)
    if (action.name, subcommand.name) == ("certs", "update") and option in {"--force", "--f"}:
        raise UserError(_USE_RENEW)
    if option not in known:
        raise UserError(_unknown_word_message(name, known, _usage(action, subcommand), NO_SUCH_OPTION))
    return known[option], value


def _parse_flag(option: Parameter, value: str) -> bool:
    if value:
        raise UserError(UNEXPECTED_VALUE.format(option=option.option))
    return True


def _parse_option_value(option: Parameter, value: str, subcommand: AnySubcommand, action: Action) -> Any:
    if not value or _is_option(value):
        raise UserError(NO_VALUE.format(option=option.option, usage=_usage(action, subcommand)))
    return _convert(option, value, subcommand, action)


def _convert(parameter: Parameter, word: str, subcommand: AnySubcommand, action: Action) -> Any:
    try:
        return parameter.kind(word)
    except UserError as error:
        if action.name != RUN_ACTION:
            raise InvalidArgumentError(error.text) from error
        # The value may only be in the wrong place, and no manual shows the order of a team's command.
        text = _WITH_USAGE.format(error=error.text, usage=_usage(action, subcommand))
        raise InvalidArgumentError(text.with_code(error.text.code)) from error
    except ValueError as error:
        raise InvalidArgumentError(
            BAD_VALUE.format(word=truncate(word), name=parameter.name.upper(), usage=_usage(action, subcommand))
        ) from error


def _usage(action: Action, subcommand: AnySubcommand) -> str:
    return f"{slash_command()} {usage(action, subcommand)}"


def _unknown_word_message(
    word: str, known: Iterable[str], usage_: str, text: Text, changes: Collection[str] = ()
) -> Text:
    names = list(known)
    near = closest(word, names, changes)
    if near:
        hint = DID_YOU_MEAN.format(near=near)
    elif names:
        hint = CHOICES.format(known=", ".join(names))
    else:
        hint = NO_CHOICES
    return text.format(word=truncate(word), hint=hint, usage=usage_)


NO_SUCH_ACTION = Text("Unknown action “{word}”. {hint} All actions: {usage} help all")
NO_SUCH_SUBCOMMAND = Text("Unknown subcommand “{word}”. {hint} Help: {usage} --help")
_NOT_DECLARED = Text("Your team has declared no command “{word}”. To list its commands: {suggestion}").suggest("run")
NO_SUCH_OPTION = Text("Unknown option “{word}”. {hint} Usage: {usage} [--cluster NAME]")
UNKNOWN_ACTION = Text("Unknown action “{word}”. All actions: {usage} help all")
CHOICES = Text("Choose from: {known}.")
NO_CHOICES = Text("The only option is --cluster.")
DUPLICATE_OPTION = Text("{option} is given twice")
UNEXPECTED_VALUE = Text("{option} takes no value")
NO_VALUE = Text("{option} needs a value. Usage: {usage}")
TOO_MANY = Text("Unexpected argument “{word}”. Usage: {usage}")
TOO_MANY_NODES = Text("Unexpected argument “{word}”. Separate several nodes with commas, or use --all. Usage: {usage}")
MISSING = Text("{name} is missing. Usage: {usage}")
BAD_VALUE = Text("“{word}” is not a valid {name}. Usage: {usage}")
_WITH_USAGE = Text("{error}\nUsage: {usage}")
_USE_RENEW = Text("`certs update` keeps certificates. To force a new one, run /pve-cluster certs renew --node NODE")
_AFTER_REASON = Text(
    "Unexpected argument “{word}”. If it is part of the reason, put the reason in quotes. Usage: {usage}"
)
