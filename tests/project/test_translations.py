"""The French catalog is complete, compiled and used."""

import re
from dataclasses import asdict

import pytest
from babel.messages import Catalog

from bot.core.i18n import Text
from scripts.translations import extract, find_problems, read_catalog

# Placeholders, code spans, file names and commands
NOT_PROSE = re.compile(r"\{[^{}]*\}|`[^`]*`|\w+\.conf|/\S.*|; (?:systemctl|chronyc|df|cp|umount) |; \{log_command\}")
WORD = re.compile(r"[^\W\d_]{2,}")
# Colons are exempt, because they also occur in filters and config lines.
UNSPACED = re.compile(r"\w[;?»](?:\s|$)|«\S")


@pytest.fixture(scope="module")
def catalog():
    return read_catalog()


def test_every_message_is_translated_with_its_placeholders(catalog):
    assert len(catalog) > 2_000
    assert list(find_problems(extract(), catalog)) == [], "run `make translations`"


def test_the_bot_uses_the_current_translations(catalog):
    stale = [entry.id for entry in catalog if entry.id and Text(entry.id, context=entry.context).fr != entry.string]
    assert stale == [], "run `make translations`"


def test_no_sentence_is_left_in_english(catalog):
    same = [entry.id for entry in catalog if entry.id == entry.string]
    assert [text for text in same if len(WORD.findall(NOT_PROSE.sub("", text))) > 1] == []


def test_french_punctuation_is_spaced(catalog):
    assert [entry.string for entry in catalog if entry.id and UNSPACED.search(NOT_PROSE.sub("", entry.string))] == []


@pytest.mark.parametrize(
    ("french", "flags", "problem"),
    [
        ("", (), "not translated"),
        ("{node} est arrêté", ("fuzzy",), "not translated"),
        ("{noeud} est arrêté", (), "placeholders differ"),
        ("{node est arrêté", (), "placeholders differ"),
    ],
)
def test_a_bad_translation_is_reported(french, flags, problem):
    template, catalog = Catalog(), Catalog("fr")
    template.add("{node} is down")
    catalog.add("{node} is down", french, flags=flags)
    assert list(find_problems(template, catalog)) == [f"{problem}: '{{node}} is down'"]


@pytest.mark.parametrize("source", ['Text(f"{node} is down")', 'Text(en="Yes", fr="Oui")'])
def test_a_text_that_bypasses_the_catalog_is_reported(tmp_path, source):
    (tmp_path / "bot").mkdir()
    (tmp_path / "bot/new.py").write_text(source)
    with pytest.raises(ValueError, match=r"bot/new\.py:1"):
        extract(tmp_path)


def test_a_text_outside_the_catalog_uses_its_own_french_or_english():
    assert Text("From a plugin", "D'un module").render("fr") == "D'un module"
    assert Text("From a plugin").render("fr") == "From a plugin"
    assert Text("").render("fr") == ""


def test_a_stored_text_keeps_both_languages():
    assert asdict(Text("Node")) == {"en": "Node", "fr": "Nœud", "values": {}, "is_literal": False, "code": ""}
