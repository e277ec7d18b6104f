"""The one list of commands that the bot may run on a node without approval."""

from functools import cache

from bot.actions import load_actions
from bot.cluster.pve.combined_reads import COMBINED_READ
from bot.commands.reads.allowed_reads import list_allowed_commands
from bot.connectors.ssh.key_copy import SURVEY, RootKeys
from bot.core.command_patterns import CommandPattern
from bot.core.read_list import ReadList

_READS_OF_INIT = (CommandPattern(SURVEY), CommandPattern(RootKeys.ARGV))


@cache
def allowed_reads() -> ReadList:
    """Return the commands that the facts of all actions declare, including a team's own, and the reads of `init`."""
    return ReadList((*list_allowed_commands(load_actions()), COMBINED_READ, *_READS_OF_INIT))
