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
        subcommand: The subcommand.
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
    shared = {word.name: values.pop(word.name) for word in common_options(subcommand) if word.name in values}
    return Command(action, subcommand, subcommand.args(**values), cluster, **shared, taken_as=_renamed_options(rest))


def split_line(line: str) -> tuple[list[str], ClusterName | None]:
    """Return the tokens without /pve-cluster and `--cluster`, and the value of that option."""
    tokens = tokenize(line)
    return _extract_cluster(tokens[1:] if tokens and is_command_name(tokens[0]) else tokens)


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
        else:
            named.append(value if equals else next(remaining, ""))
    if len(named) > 1:
        raise UserError(DUPLICATE_OPTION.format(option="--cluster"))
    if named == [""]:
        raise UserError(NO_VALUE.format(option="--cluster", usage=f"{slash_command()} status --cluster NAME"))
    return rest, ClusterName(named[0]) if named else None


def _help_command(tokens: list[str], actions: Mapping[str, Action], cluster: ClusterName | None) -> Command:
    if "help" not in actions:
        raise UserError(CHOICES.format(known=", ".join(actions)))
    topics = [word for word in tokens if not word.startswith("-")]
    if topics and topics[0].lower() in _HELP_WORDS:
        topics = topics[1:]
    topics = translate_action(topics)
    if len(topics) > 1:
        topic, *rest = expand_alias(topics)
        subcommands = actions[topic].subcommands if topic in actions else ()
        named = longest_match(rest, (subcommand.name for subcommand in subcommands))
        topics = [topic, named] if named else [topic]
    action = actions["help"]
    return Command(action, action.subcommands[0], _build_args(action, action.subcommands[0], topics), cluster)


def find_subcommand(tokens: list[str], actions: Mapping[str, Action]) -> tuple[Action, AnySubcommand, list[str]]:
    """Return the action and subcommand that the tokens start with, and the remaining tokens."""
    action, subcommand, rest = _find_by_name(tokens, actions)
    if subcommand.rollout and _asks_for_rollout(subcommand, rest):
        return action, subcommand.rollout, rest
    if subcommand.whole_cluster and any(word.startswith("-") and normalize_option(word) == "--all" for word in rest):
        return action, subcommand.whole_cluster, rest
    return action, subcommand, rest


def _asks_for_rollout(subcommand: AnySubcommand, tokens: list[str]) -> bool:
    """Look for a rollout's option or a list. It takes commas, so that a node in an unquoted reason never joins it."""
    with_value = {
        parameter.option for parameter in (*options(subcommand), *common_options(subcommand)) if not parameter.is_flag
    }
    plain: list[str] = []
    remaining = iter(tokens)
    for word in remaining:
        option = normalize_option(word) if word.startswith("-") or "=" in word else ""
        if option in ROLLOUT_OPTIONS:
            return True
        if not option:
            plain.append(word)
        elif option in with_value and "=" not in word:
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
    if action.name == RUN_ACTION and rest and not rest[0].startswith("-"):
        return action, _find_declared(rest[0], subcommands), rest[1:]
    subcommand_name = longest_match(rest, subcommands)
    if subcommand_name:
        return action, subcommands[subcommand_name], rest[len(subcommand_name.split()) :]
    first = action.subcommands[0]
    bare = next((subcommand for subcommand in action.subcommands if subcommand.is_bare), None)
    if bare is not None and any(not word.startswith("-") for word in rest):
        return action, bare, rest
    if action.name == "power" and not any(word.startswith("-") for word in rest):
        # `power pve04` is a question. With an option of a change, it remains short for `power on`.
        return action, subcommands.get("status", first), rest
    if action.name == "guest":  # its first subcommand is a change, which `guest web01` must not request
        raise UserError(_guest_subcommand_message(rest, subcommands))
    if rest and not rest[0].startswith("-") and not positionals(first) and first.name != action.name:
        candidates = [subcommand for subcommand in subcommands if subcommand.startswith(f"{rest[0].lower()} ")]
        raise UserError(
            _unknown_word_message(
                " ".join(rest[:2]) if candidates else rest[0],
                candidates or subcommands,
                f"{slash_command()} {action.name}",
                NO_SUCH_SUBCOMMAND,
                changes=[candidate.name for candidate in action.subcommands if candidate.change],
            )
        )
    return action, first, rest


def _find_declared(name: str, subcommands: Mapping[str, AnySubcommand]) -> AnySubcommand:
    """Match without French aliases, because one of them may be the name of another declared command."""
    if name.lower() not in subcommands:
        raise UserError(_NOT_DECLARED.format(word=truncate(name)))
    return subcommands[name.lower()]


def _guest_subcommand_message(rest: list[str], names: Collection[str]) -> Text:
    scope = join_texts((CHOICES.format(known=", ".join(names)), GUEST_SCOPE), " ")
    if not rest or rest[0].startswith("-"):
        return scope
    near = closest(rest[0], names, names)
    hint = DID_YOU_MEAN.format(near=near) if near else scope
    return NO_SUCH_SUBCOMMAND.format(word=truncate(rest[0]), hint=hint, usage=f"{slash_command()} guest")


def longest_match(tokens: list[str], subcommands: Iterable[str]) -> str:
    """Return the longest subcommand name that the tokens start with, or an empty string."""
    begins = [subcommand for subcommand in subcommands if _starts_with(tokens, subcommand.split())]
    return max(begins, key=len, default="")


def _starts_with(tokens: list[str], name: list[str]) -> bool:
    return len(tokens) >= len(name) and all(map(matches_keyword, tokens, name, strict=False))


def _build_args(action: Action, subcommand: AnySubcommand, tokens: list[str]) -> Any:
    return subcommand.args(**_parse_arguments(action, subcommand, tokens))


def _parse_arguments(action: Action, subcommand: AnySubcommand, tokens: list[str]) -> dict[str, Any]:
    known = {word.option: word for word in (*options(subcommand), *common_options(subcommand))}
    parameters = positionals(subcommand)
    values: dict[str, Any] = {}
    plain: list[str] = []
    remaining = iter(tokens)
    for word in remaining:
        if not word.startswith("-"):
            plain.append(word)
            is_surplus = len(plain) == len(parameters) + 1 and not any(parameter.takes_rest for parameter in parameters)
            if is_surplus and list(values)[-1:] == ["reason"]:
                raise UserError(_AFTER_REASON.format(word=truncate(word), usage=_usage(action, subcommand)))
            continue
        option, value = _find_option(word, known, action, subcommand)
        if option.name in values:
            raise UserError(DUPLICATE_OPTION.format(option=option.option))
        values[option.name] = (
            _parse_flag(option, value)
            if option.is_flag
            else _parse_option_value(option, value or next(remaining, ""), subcommand, action)
        )
    if action.name == RUN_ACTION and "--node" in known and "node" not in values and len(plain) == len(parameters) + 1:
        # Every declared command takes its node first, also one that can find it.
        values["node"] = _convert(known["--node"], plain.pop(0), subcommand, action)
    values |= _parse_positionals(parameters, plain, subcommand, action)
    for missing in (word for word in (*parameters, *known.values()) if not word.optional and word.name not in values):
        text = MISSING.format(name=missing.metavar, usage=_usage(action, subcommand))
        raise IncompleteCommandError(text, Command(action, subcommand, values))
    return values


def normalize_option(word: str) -> str:
    """Return the option's name in the form `--kebab-case`."""
    return "--" + word.partition("=")[0].lstrip("-").replace("_", "-").lower()


def _renamed_options(tokens: Iterable[str]) -> tuple[tuple[str, str], ...]:
    old = [word.partition("=")[0] for word in tokens if word.startswith("-") and normalize_option(word) in OLD_OPTIONS]
    return tuple((word, OLD_OPTIONS[normalize_option(word)]) for word in old)


def _parse_positionals(
    parameters: tuple[Parameter, ...], plain: list[str], subcommand: AnySubcommand, action: Action
) -> dict[str, Any]:
    """Convert the positional tokens and return their values by parameter name."""
    last = parameters[-1] if parameters and parameters[-1].takes_rest else None
    single = parameters[:-1] if last else parameters
    rest = plain[len(single) :]
    if rest and last is None:
        text = TOO_MANY_NODES if subcommand.rollout else TOO_MANY
        raise UserError(text.format(word=truncate(rest[0]), usage=_usage(action, subcommand)))
    values = {
        parameter.name: _convert(parameter, word, subcommand, action)
        for parameter, word in zip(single, plain, strict=False)
    }
    if last and rest:
        values[last.name] = tuple(_convert(last, word, subcommand, action) for word in rest)
    return values


def _find_option(
    word: str, known: Mapping[str, Parameter], action: Action, subcommand: AnySubcommand
) -> tuple[Parameter, str]:
    name, _, value = word.partition("=")
    option = OLD_OPTIONS.get(normalize_option(word), normalize_option(word))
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
    if not value or value.startswith("-"):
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
    hint = DID_YOU_MEAN.format(near=near) if near else CHOICES.format(known=", ".join(names)) if names else NO_CHOICES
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
