"""Every user-facing message exists in both languages."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).parents[2]
# What is no word: {values}, `what is typed`, lines with a slash before them.
NO_WORDS = re.compile(r"\{[^{}]*\}|`[^`]*`|/\S.*")
WORD = re.compile(r"[^\W\d_]{2,}")
# A colon belongs to what is typed or written in a file: `who:`, `clé: valeur`, `{name}:`.
UNSPACED = re.compile(r"\w[;?»](?:\s|$)|«\S")


def texts() -> Iterator[tuple[str, str, str]]:
    """Where each sentence stands, and its two languages."""
    for path in sorted((ROOT / "bot").rglob("*.py")):
        source = path.read_text(encoding="utf-8")
        for call in ast.walk(ast.parse(source)) if "Text(" in source else ():
            if isinstance(call, ast.Call) and isinstance(call.func, ast.Name) and call.func.id == "Text":
                said = [*call.args, *(keyword.value for keyword in call.keywords if keyword.arg != "code")]
                if len(said) == 2 and all(isinstance(one, ast.Constant) for one in said):
                    en, fr = map(ast.literal_eval, said)
                    yield f"{path.relative_to(ROOT)}:{call.lineno}", en, fr


def test_every_sentence_is_translated_and_set_as_french_is() -> None:
    """One word may be the same in both: “Quorum”."""
    found = [*texts()]
    assert len(found) > 2_000
    alike = [(where, en) for where, en, fr in found if en == fr and len(WORD.findall(NO_WORDS.sub("", en))) > 1]
    assert not alike
    assert not [(where, fr) for where, _, fr in found if UNSPACED.search(NO_WORDS.sub("", fr))]
