"""Only `services/buttons.py` decides who gets a button. A view proposes buttons, and asks nothing of the core."""

import ast
from pathlib import Path

import bot

ROOT = Path(bot.__file__).parent
JUDGES = {
    *("decide", "can_approve", "can_view", "is_awaited", "may_request", "may_ask"),
    *("admit", "admit_offered", "admit_guests", "authorize", "authorize_line", "is_authorized"),
}
# These decide which data is loaded.
ALLOWED = {
    "slack/views/home_data.py": {"authorize", "is_authorized"},
    "slack/outbound/overview_posts.py": {"authorize"},
}


def list_judges(source):
    called = set()
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Call(ast.Name(name) | ast.Attribute(attr=name)) | ast.alias(name):
                called.add(name)
    return called & JUDGES


def test_no_view_asks_the_core_itself():
    found = {}
    for folder in ("slack/views", "slack/outbound"):
        for path in (ROOT / folder).rglob("*.py"):
            if judges := list_judges(path.read_text(encoding="utf-8")):
                found[str(path.relative_to(ROOT))] = judges
    assert found == ALLOWED
