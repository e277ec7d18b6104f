"""The menu that finds a guest, and its options."""

from collections.abc import Sequence

from bot.commands.result import Response
from bot.core.i18n import Language, Text
from bot.core.names import truncate
from bot.services.overview.state import GuestMatch
from bot.slack.views.block_kit import Block, Object, plain

ACTION_ID = "find-guest"
# docs.slack.dev/reference/block-kit: the select menu of an external data source, and the option object.
OPTIONS_MAX = 100
_LABEL_MAX = 75
_VALUE_MAX = 150


def render_search_menu(language: Language, version: int = 0) -> Block:
    """Render a menu that has options before any typing. Slack keeps its selection until `version` changes."""
    menu: Object = {
        "type": "external_select",
        "action_id": ACTION_ID,
        "placeholder": plain(_FIND.render(language)),
        "min_query_length": 0,
    }
    return Block({"type": "actions", "block_id": f"{ACTION_ID}/{version}", "elements": [menu]}, "")


def needs_search_menu(answer: Response) -> bool:
    """Return whether the answer is an overview or a list of guests. A guest's details have its buttons instead."""
    if answer.report is None:
        return False
    guests = answer.report.data.get("guests")
    is_list = answer.action == answer.subcommand == "guests" and isinstance(guests, list) and not answer.report.pairs
    return is_list or answer.action == "overview"


def render_options(matches: Sequence[GuestMatch], language: Language) -> list[Object]:
    """Name the cluster in the label, since a closed menu shows no description."""
    options: list[Object] = []
    for match in matches:
        where = f" · {truncate(match.cluster, _LABEL_MAX // 2)}"
        label = truncate(match.label.render(language), _LABEL_MAX - len(where)) + where
        if len(match.line) <= _VALUE_MAX:
            options.append({"text": plain(label), "value": match.line})
    return options


_FIND = Text("Find a guest")
