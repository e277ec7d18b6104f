"""The `return NODE` command: undo what a reboot or update has left, or bring guests back after `evacuate`."""

from __future__ import annotations

from bot.actions.return_node.plan import RETURN
from bot.core.action import Action
from bot.core.i18n import Text

ACTION = Action(
    name="return",
    summary=RETURN.summary,
    verbs=(RETURN,),
    help=Text(
        en="Undoes what an unfinished `reboot` or `update` has left: unsets noout, leaves maintenance mode, starts "
        "the guests that were shut down and migrates the others back. Flags and modes that you set yourself stay. "
        "It installs nothing, never reboots and does not wait for Ceph to recover.\n"
        "`--guests` brings back exactly the named guests, for example after `evacuate`.",
        fr="Annule ce qu'un `reboot` ou un `update` inachevé a laissé : retire noout, quitte la maintenance, relance "
        "les invités arrêtés et rapatrie les autres. Les drapeaux et modes que vous avez activés restent en place. "
        "N'installe rien, ne redémarre jamais et n'attend pas la récupération de Ceph.\n"
        "`--guests` rapatrie exactement les invités nommés, par exemple après `evacuate`.",
    ),
)
