"""The troubleshooting page quotes the bot's actual messages."""

from __future__ import annotations

import re
from pathlib import Path

ROOT = Path(__file__).parents[2]
PAGE = (ROOT / "docs" / "troubleshooting.md").read_text(encoding="utf-8")
QUOTED = re.findall(r"^\| “([^”]+)”", PAGE, re.MULTILINE)


def said() -> str:
    """The code with each of its texts on one line, and … where something is filled in."""
    code = "".join(path.read_text(encoding="utf-8") for path in (ROOT / "bot").rglob("*.py"))
    return re.sub(r"“?\{\w+\}”?", "…", re.sub(r'"\n +"', "", code))


def test_quoted_messages_exist_in_code() -> None:
    texts = said()
    assert len(QUOTED) > 20
    assert [quoted for quoted in QUOTED if quoted.removesuffix(" …") not in texts] == []
