"""Whatever the bot shows of 50 nodes is taken by Slack, read by a screen reader, and understood without its marks."""

from __future__ import annotations

import json

import pytest
from slack_sdk.models.blocks import Block

from bot.demo.slack.kit.lint import mistakes
from bot.slack.notification import NOTIFICATION_MAX
from bot.slack.parts import MARKS, escape
from bot.text import Language
from bot.words import LEVELS, NAMES
from bot.words import MARKS as STATE_MARKS
from tests.slack.any_request import LANGUAGES, bare, said, untold
from tests.slack.shown import NODES, Object, long_plan, messages, views
from tests.slack.test_blocks import strings

pytestmark = pytest.mark.parametrize("language", LANGUAGES)


def every(language: Language) -> dict[str, Object]:
    return {**messages(language), **views(language)}


def test_slack_takes_each_of_them(language: Language) -> None:
    wrong = {name: mistakes(one["blocks"], one.get("type", "message")) for name, one in every(language).items()}
    assert {name: found for name, found in wrong.items() if found} == {}
    assert all(len(json.dumps(view)) <= 250_000 for view in views(language).values())


def test_the_models_of_slack_s_own_library_take_each_block(language: Language) -> None:
    for one in every(language).values():
        for block in json.loads(json.dumps(one["blocks"])):
            parsed = Block.parse(block)
            assert parsed is not None
            assert parsed.to_dict() == block


def test_cards_have_short_text_and_answers_have_all_their_words(language: Language) -> None:
    for name, one in messages(language).items():
        text = one["text"].replace("`", " ")
        if "card" in name or "incident" in name:
            assert 0 < len(text) <= NOTIFICATION_MAX
            continue
        buttons = [block for block in one["blocks"] if block["type"] == "actions"]
        shown = [words for block in one["blocks"] if block not in buttons for words in strings(block)]
        assert all(escape(word) in text for words in shown for word in words.replace("`", " ").split())


def test_no_mark_stands_without_its_word(language: Language) -> None:
    for one in every(language).values():
        everything = said(one["blocks"])
        states = {STATE_MARKS[state] for state in NAMES if NAMES[state].to(language) in everything}
        for words in strings(one["blocks"]):
            marked = [level for level, mark in MARKS.items() if mark in words and mark not in states]
            assert all(LEVELS[level].to(language) in words for level in marked if level in LEVELS)


def test_a_script_for_each_of_fifty_nodes_is_approved_from_a_form_that_shows_all_of_it(language: Language) -> None:
    shown = bare(said(views(language)["approve"]["blocks"]))
    assert untold(long_plan(), shown) == []
    assert all(f"x{node}" in shown for node in NODES)
