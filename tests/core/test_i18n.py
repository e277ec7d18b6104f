"""Bilingual text and validated names."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from bot.core.i18n import Text, UserError, join_texts, literal, verbatim
from bot.core.names import ClusterName, NodeName, Secret, Topic, truncate


def test_french_placeholder_mismatch_is_refused() -> None:
    with pytest.raises(ValueError, match="placeholders differ"):
        Text(en="{node} is off", fr="{noeud} est éteint")


def test_a_text_within_a_text_is_in_the_same_language() -> None:
    inner = Text(en="three", fr="trois")
    assert Text(en="{n} votes", fr="{n} voix").format(n=inner).render("fr") == "trois voix"


@pytest.mark.parametrize(
    ("n", "en", "fr"), [(0, "0 errors", "0 erreur"), (1, "1 error", "1 erreur"), (2, "2 errors", "2 erreurs")]
)
def test_each_language_has_its_own_plural(n: int, en: str, fr: str) -> None:
    text = Text(en="{n} {n:error|errors}", fr="{n} {n:erreur|erreurs}").format(n=n)
    assert (text.render("en"), text.render("fr")) == (en, fr)


@pytest.mark.parametrize(
    ("n", "en", "fr"),
    [
        (0, "0 votes are left", "0 voix reste"),
        (1, "1 vote is left", "1 voix reste"),
        (2, "2 votes are left", "2 voix restent"),
    ],
)
def test_inline_word_agrees_with_its_number(n: int, en: str, fr: str) -> None:
    text = Text(en="{n} {n:vote is|votes are} left", fr="{n} voix {n:reste|restent}").format(n=n)
    assert (text.render("en"), text.render("fr")) == (en, fr)


@pytest.mark.parametrize(
    ("value", "en", "fr"),
    [(0.649, "0.6", "0,6"), (5.0, "5", "5"), (1234.56, "1,234.6", "1\u202f234,6"), (8006, "8006", "8006")],
)
def test_each_language_writes_numbers_in_its_own_way(value: float, en: str, fr: str) -> None:
    """Integers are left unformatted, because they may be ports or VMIDs."""
    text = Text(en="{value}", fr="{value}").format(value=value)
    assert (text.render("en"), text.render("fr")) == (en, fr)


def test_french_breaks_no_line_before_its_colon_nor_within_its_quotes() -> None:
    """Text that may be a command to copy is left unchanged."""
    text = Text(en="{a}: “{b}”? cd; ls", fr="{a} : « {b} » ? cd ; ls").format(a=literal("x", "a : b"), b="c : d")
    assert text.render("fr") == "a : b\u00a0: «\u00a0c : d\u00a0»\u00a0? cd ; ls"


def test_joined_texts_keep_languages_and_values() -> None:
    one = Text(en="{node} is off", fr="{node} est éteint").format(node="pve01")
    row = join_texts([one, verbatim("{}")], " {} ")
    assert (row.render("en"), row.render("fr")) == ("pve01 is off {} {}", "pve01 est éteint {} {}")
    assert one in row.values.values()


def test_a_byte_that_is_no_utf_8_is_shown_and_never_breaks_a_text() -> None:
    text = verbatim(b"caf\xe9".decode(errors="surrogateescape")).render("en")
    assert text == "caf\N{REPLACEMENT CHARACTER}"
    assert text.encode()


@pytest.mark.parametrize("name", ["pve01", "PVE-01", "a", "1", "a" * 63])
def test_a_host_label_is_a_node_name(name: str) -> None:
    assert NodeName(name) == name


@pytest.mark.parametrize(
    "name", ["", "-a", "a-", "a b", "a.b", "a;b", "$(id)", "../x", "a\n", "пве", "a" * 64, "--help", "a_b", "😀"]
)
def test_invalid_node_name_is_rejected(name: str) -> None:
    with pytest.raises(UserError):
        NodeName(name)


@given(st.text())
def test_no_accepted_name_needs_quoting(name: str) -> None:
    for kind in (NodeName, ClusterName, Topic):
        try:
            accepted = kind(name)
        except UserError:
            continue
        assert accepted.replace("-", "").isalnum()
        assert accepted.isascii()
        assert not accepted.startswith("-")


def test_a_cluster_name_has_fifteen_characters_at_most() -> None:
    assert ClusterName("a" * 15)
    with pytest.raises(UserError):
        ClusterName("a" * 16)


def test_echoed_input_is_truncated() -> None:
    assert len(truncate("x" * 100_000)) == 60
    assert truncate("pve01") == "pve01"


def test_secret_is_revealed_only_explicitly() -> None:
    token = Secret("xoxb-1234")
    assert token.reveal() == "xoxb-1234"
    assert {str(token), repr(token), f"{token}", f"{token!r}"} == {"***"}
