"""The command in a message, apart from its quotes, strikethrough and further lines."""

import pytest

from bot.commands.syntax.message_text import MessageText, split_message
from bot.commands.syntax.tokenizer import tokenize
from bot.core.i18n import UserError


@pytest.mark.parametrize(
    ("text", "line", "set_aside"),
    [
        ("stop 1\n&gt; try --force", "stop 1", ("&gt; try --force",)),
        ("stop 1\r\n>--force", "stop 1", (">--force",)),
        ("&gt; stop 2\nstop 1", "stop 1", ("&gt; stop 2",)),
        ("&gt;&gt;&gt; he said\nstop 2", "", ("&gt;&gt;&gt; he said", "stop 2")),
        ("&gt; ```log\nstop 2```\nstop 1", "stop 1", ("&gt; ```log\nstop 2```",)),
        ('stop 1 --reason "a\n&gt; "b" --force', 'stop 1 --reason "a', ('&gt; "b" --force',)),
        ("~stop 1~", "", ("stop 1",)),
        ("~stop 2~\nstop 1", "stop 1", ("stop 2",)),
        ("stop 1,~2~", "stop 1", ("2",)),
        ("stop ~2~,1", "stop 1", ("2",)),
        ("stop 1, ~2~, ~3~, 4", "stop 1, 4", ("2", "3")),
        ("stop 1 ~--force~ --timeout ~5~ 9", "stop 1 --timeout 9", ("--force", "5")),
        ("stop 1 *~2~* ~`3`~", "stop 1", ("2", "`3`")),
        ('stop 1 ~--reason "a b" --force~', "stop 1", ('--reason "a b" --force',)),
        ("stop 1 --reason it hangs ~so --force it~", "stop 1 --reason it hangs", ("so --force it",)),
    ],
)
def test_quotes_and_strikethrough_are_set_aside(text, line, set_aside):
    assert split_message(text) == MessageText(line, set_aside)


@pytest.mark.parametrize(
    ("text", "line", "further"),
    [
        ("stop 1\n--force", "stop 1", "--force"),
        ("stop 1,\u20282", "stop 1,", "2"),
        ("stop 1 --reason it's hung\ndon't --force", "stop 1 --reason it's hung", "don't --force"),
        ("stop 1 --reason a b ```try --force now```", "stop 1 --reason a b", "try --force now"),
        ("```stop 1 --reason a b\nstop 2 --force```", "stop 1 --reason a b", "stop 2 --force"),
        ("```stop 1```\n--force", "stop 1", "--force"),
    ],
)
def test_further_lines_are_kept_apart(text, line, further):
    assert split_message(text) == MessageText(line, further_lines=(further,))


@pytest.mark.parametrize(
    "text",
    [
        'stop 1 --reason "~very~ slow &gt; 5 s"',
        'stop 1 --reason "load\n&gt; 5"',
        "stop 1 --reason “one\ntwo” --dry-run",
        "stop 1 --reason takes ~5 min, or ~10",
        "stop 1 --reason needs 9.2~rc1 or 9.3~rc2",
        "`logs --grep ~a~`",
        "logs --grep '~a~'",
    ],
)
def test_values_stay_whole(text):
    assert split_message(text) == MessageText(text)


@pytest.mark.parametrize(
    "text", ["```\nstop 1\n  --timeout 9\n```", "/pve-cluster ```stop 1 --timeout 9```\n\nThanks!"]
)
def test_code_block_is_one_command(text):
    assert split_message(text) == MessageText("stop 1 --timeout 9")


@pytest.mark.parametrize("text", ["stop 10~1~", "stop ~1~0", "stop `~1~`", "stop ~1\n2~", "stop 1\x00\n--force"])
def test_unclear_marks_are_refused(text):
    with pytest.raises(UserError):
        tokenize(split_message(text).line)
