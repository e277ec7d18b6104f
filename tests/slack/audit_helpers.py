"""What test_audit.py shares with other tests."""

from bot.config.schema import ReadingTable
from bot.core.events import Event, EventType
from bot.ledger.query import Scope
from tests.slack.harness import JsonObject, SlackHarness

OWN = ReadingTable(everybody=Scope.OWN, groups={"glass": Scope.ALL})


def record_events(
    slack: SlackHarness, count: int, actor: str = "T0LOCAL/U0BOB", cluster: str | None = "pve-prod"
) -> None:
    for number in range(count):
        slack.ledger.record(
            Event(
                EventType.COMMAND_ANSWERED,
                actor,
                cluster,
                "status",
                outcome="good",
                detail={"line": f"deed {number}", "name": "bob"},
            )
        )


def shown(slack: SlackHarness, user: str = "U0ALICE") -> JsonObject:
    return [one for one in slack.messages() if one.get("ephemeral_to") == user][-1]


def page_buttons(message: JsonObject) -> dict[str, str]:
    """Return the commands of the buttons below the rows, by label."""
    elements = [one for block in message["blocks"] if block["type"] == "actions" for one in block["elements"]]
    return {one["text"]["text"]: one["value"] for one in elements if not one["value"].startswith("audit show")}


async def turn_page(slack: SlackHarness, label: str, user: str = "U0ALICE") -> JsonObject:
    """Click the button and return the message that replaces the page."""
    message = shown(slack, user)
    buttons = [one for block in message["blocks"] if block["type"] == "actions" for one in block["elements"]]
    (button,) = [one for one in buttons if one["text"]["text"] == label]
    await slack.clicks(user, button["action_id"], message)
    await slack.settle()
    return shown(slack, user)
