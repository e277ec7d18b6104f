"""Formatting, links and new emoji in a pasted command."""

import pytest

from bot.commands.syntax.tokenizer import tokenize
from bot.core.i18n import UserError

MARKS = ["`{}`", "*{}*", "_{}_", "```{}```", "```\n{}\n```", "*_`{}`_*"]


@pytest.mark.parametrize("marks", MARKS)
def test_marks_around_the_line_or_its_words_are_removed(marks):
    mark, expected = marks.format, ["corosync", "log", "pve01"]
    assert tokenize(mark("corosync log pve01")) == expected
    assert tokenize(f"corosync log {mark('pve01')}") == expected
    assert tokenize(f"{mark('corosync log')} {mark('pve01')}") == expected
    assert tokenize(f"{mark('audit')} who: {mark('alice')}") == ["audit", "who:alice"]


@pytest.mark.parametrize("marks", [*MARKS, "{}"])
def test_a_reason_keeps_its_marks(marks):
    reason = "*very* _slow_ `ping` today"
    assert tokenize(marks.format(f'stop --reason "{reason}"')) == ["stop", "--reason", reason]


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("--node=`pve01`", ["--node=pve01"]),
        ("*pve01*,*pve02*", ["pve01,pve02"]),
        ("_set token_coefficient_", ["set", "token_coefficient"]),
        ("_acme.example.com a_b '_c_'", ["_acme.example.com", "a_b", "_c_"]),
        ("join `<http://a.example|a.example>`", ["join", "a.example"]),
        ("--ticket <https://t.example/1|OPS-1>", ["--ticket", "OPS-1"]),
    ],
)
def test_values(line, expected):
    assert tokenize(line) == expected


@pytest.mark.parametrize(
    "line", ["`status", "*status`", "log pve*", "a`id`", "`a; b`", "x ~--force~", "~x~", "1,~2~", "*" * 2000]
)
def test_other_marks_are_still_refused(line):
    with pytest.raises(UserError):
        tokenize(line)


@pytest.mark.parametrize(
    ("typed", "kept"),
    [
        ('"rtt <5 ms, loss >1 %"', "rtt <5 ms, loss >1 %"),
        ('"rtt &lt;5 ms, <none>"', "rtt <5 ms, <none>"),
        ('"see <https://t.example/?a&amp;b|the ticket>"', "see the ticket (https://t.example/?a&b)"),
        ("<https://t.example/1|the ticket>", "the ticket (https://t.example/1)"),
        ('"<http://a.example|a.example> <https://b.example> <@U1|bob>"', "a.example https://b.example @bob"),
        ('"<mailto:a@b.example|a@b.example> <tel:0123|01 23>"', "a@b.example 01 23"),
        ('"tired \U0001fae9"', "tired \U0001fae9"),
    ],
)
def test_a_reason_loses_nothing(typed, kept):
    assert tokenize(f"stop --reason {typed}") == ["stop", "--reason", kept]


@pytest.mark.parametrize("character", ["\u202e", "\u2065", "\U000e0080", "\uffff", "\x1b"])
def test_invisible_characters_are_still_refused(character):
    with pytest.raises(UserError):
        tokenize(f'stop --reason "a{character}b"')
