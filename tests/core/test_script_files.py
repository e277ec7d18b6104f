"""How a script file becomes the text that a node receives."""

import pytest

from bot.core import script_files
from bot.core.script_files import load_script


@pytest.mark.parametrize(
    ("source", "values", "script"),
    [
        ("## header\n##\na\n  ## reason\n\nb\n", {}, "a\n\nb\n"),
        ("# sent\nid=${file##*/} ## sent\n", {}, "# sent\nid=${file##*/} ## sent\n"),
        ("## header\r\na\r\n", {}, "a\n"),
        ("sleep @WAIT_S@\n@WAIT_S@000\n", {"WAIT_S": 5}, "sleep 5\n5000\n"),
        ("@BLOCK@\nc\n", {"BLOCK": "a\nb\n"}, "a\nb\nc\n"),
        ('"$@" @ARGV @LATER@\n', {}, '"$@" @ARGV @LATER@\n'),
        ("@A@@B@\n", {"A": r"## \1 @B@", "B": "b"}, "## \\1 @B@b\n"),
    ],
)
def test_comments_are_stripped_and_values_inserted_verbatim(monkeypatch, source, values, script):
    monkeypatch.setattr(script_files, "get_data", lambda *_: source.encode())
    assert load_script("bot.core", "example.sh", **values) == script


@pytest.mark.parametrize("module", ["bot.core.plan", "bot.core.missing"])
def test_a_missing_file_is_named(module):
    with pytest.raises(FileNotFoundError, match=r"missing\.sh"):
        load_script(module, "missing.sh")
