"""The `poweroff` command."""

from bot.actions.poweroff.cluster import WHOLE_CLUSTER
from bot.core.action import Action

ACTION = Action(name="poweroff", summary=WHOLE_CLUSTER.summary, subcommands=(WHOLE_CLUSTER,))
