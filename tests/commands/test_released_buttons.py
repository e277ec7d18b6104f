"""Messages keep their buttons. When a message is renamed or removed, change its entry in released_buttons.json."""

import json
from pathlib import Path
from pkgutil import resolve_name

from bot.app.factories.base import all_actions
from bot.commands.replies.log_advice import logs_for_advice
from bot.commands.replies.suggestions import button_of

RELEASED = json.loads(Path(__file__).with_name("released_buttons.json").read_text())
VALUES = {
    **dict.fromkeys(("n", "count"), 2),
    **dict.fromkeys(("id", "vmid"), 101),
    **dict.fromkeys(("job", "jobs"), "101-0"),
    **dict.fromkeys(("command", "line", "back"), "status"),
    "action": "reboot",
    "address": "10.0.0.1",
    "changes": "1=10",
    "host": "10.0.0.9",
    "ids": "101,102",
    "link": 1,
    "options": "--all",
    "prepare": "",
    "priority": 10,
    "sid": "vm:101",
    "unit": "pveproxy",
    "word": "12",
}


def buttons(message, actions):
    unbound = message.placeholders - message.values.keys()
    advice = message.format(**{name: VALUES.get(name, "pve02") for name in unbound})
    return [line for line in (button_of(advice, actions, "status"), logs_for_advice(advice)) if line]


def test_messages_keep_their_buttons():
    actions = all_actions()
    assert {name: buttons(resolve_name(name), actions) for name in RELEASED} == RELEASED
