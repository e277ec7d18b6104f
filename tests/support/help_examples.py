"""The examples in an action's help, which the sweeps use for a subcommand that they do not list."""

from bot.commands.replies.help import declared_examples
from bot.commands.syntax.parser import parse
from tests.support.in_process import ACTIONS


def unlisted_examples(listed_lines):
    """Return the parsed examples, by line, of the subcommands that none of `listed_lines` runs."""
    listed = set()
    for line in listed_lines:
        command = parse(line, ACTIONS)
        listed.add((command.action.name, command.subcommand.name))
    examples = {}
    for action in ACTIONS.values():
        if action.name == "run":  # its subcommands come from a config
            continue
        for example in declared_examples(action):
            line = example.replace(" --dry-run", "")
            command = parse(line, ACTIONS)
            if (command.action.name, command.subcommand.name) not in listed:
                examples[line] = command
    return examples


def unlisted_changes(listed_lines):
    """Return the example lines of the changes that none of `listed_lines` requests."""
    return [line for line, command in unlisted_examples(listed_lines).items() if command.subcommand.change]
