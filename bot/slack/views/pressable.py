"""Remove the buttons that a `ButtonGate` does not allow. Each is judged by what Slack would send for its press."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import replace

from bot.approvals.messages import InteractionType
from bot.approvals.request import Request
from bot.commands.result import ButtonJudge
from bot.core.action import Json
from bot.slack.views.block_kit import Block, Object

AGAIN_ACTION_ID, PLAN_ACTION_ID = "again", "form/plan"
COMMAND_BUTTON_IDS = re.compile(r"(ask|turn|fill)(/\d+)?")


def keep_pressable(blocks: Iterable[Block], gate: ButtonJudge, requests: Iterable[Request] = ()) -> list[Block]:
    """Return the blocks with only the allowed buttons. `requests` are those that their buttons refer to."""
    by_id = {request.id: request for request in requests}
    kept = []
    for part in blocks:
        elements = part.block.get("elements")
        accessory = part.block.get("accessory")
        if part.block["type"] == "actions" and isinstance(elements, list):
            allowed = [element for element in elements if _is_allowed(element, gate, by_id)]
            if allowed:
                kept.append(part if allowed == elements else _with_elements(part, allowed))
        elif accessory and not _is_allowed(accessory, gate, by_id):
            kept.append(replace(part, block={key: value for key, value in part.block.items() if key != "accessory"}))
        else:
            kept.append(part)
    return kept


def list_commands(blocks: Iterable[Block]) -> list[str]:
    """Return the command of each button that runs one."""
    lines = []
    for part in blocks:
        elements = part.block.get("elements") if part.block["type"] == "actions" else [part.block.get("accessory")]
        for element in elements if isinstance(elements, list) else ():
            if isinstance(element, dict) and COMMAND_BUTTON_IDS.fullmatch(str(element.get("action_id"))):
                lines.append(str(element["value"]))
    return lines


def may_press(action_id: str, request: Request, gate: ButtonJudge) -> bool:
    """Judge a button that refers to a request."""
    if action_id == AGAIN_ACTION_ID:
        return gate.may_repeat(request)
    name = action_id.removeprefix("form/")
    return gate.may_decide(request, InteractionType(name)) if name in InteractionType else gate.may_open(request)


def _is_allowed(element: Json, gate: ButtonJudge, requests: Mapping[str, Request]) -> bool:
    if not isinstance(element, dict) or element["type"] != "button":
        return True
    action_id = str(element["action_id"])
    value = str(element.get("value", ""))
    if COMMAND_BUTTON_IDS.fullmatch(action_id):
        return gate.may_run(value)
    request = requests.get(value.partition(" ")[0])
    return request is None or may_press(action_id, request, gate)


def _with_elements(row: Block, elements: list[Json]) -> Block:
    labels = [_read_label(element) for element in elements if isinstance(element, dict)]
    return replace(row, block={**row.block, "elements": elements}, text=row.text and " · ".join(labels))


def _read_label(button: Object) -> str:
    label = button.get("text")
    return str(label["text"]) if isinstance(label, dict) else ""
