"""Finding channels and operators by name."""

import pytest
from slack_sdk import WebClient

from bot.core.i18n import UserError
from bot.demo.slack.people import TEAM, Person
from bot.demo.slack.server import LocalSlack
from bot.slack.api.name_search import Match, NameSearch


@pytest.fixture(scope="module")
def search():
    people = [Person(f"U1{number}", f"user{number}", f"User {number}") for number in range(250)]
    people += [Person("U2", "lookalike", "Carol"), Person("U3", "odd", "Two\nLines"), Person("U4", "copy", "U0BOB")]
    with LocalSlack() as slack:
        slack.workspace.people.update({person.id: person for person in people})
        yield NameSearch(WebClient(slack.bot_token, base_url=f"{slack.url}/api/"))


@pytest.mark.parametrize(
    ("typed", "user"), [("@Alice", "U0ALICE"), ("bob dupont", "U0BOB"), ("U0BOB", "U0BOB"), ("user249", "U1249")]
)
def test_member(search, typed, user):
    assert search.member(typed).id == f"{TEAM}/{user}"


@pytest.mark.parametrize(
    ("typed", "message"),
    [("carol", "U0CAROL.*U2"), ("alic", "Similar names: alice"), ("", "No member")]
    + [(name, "cannot be an operator") for name in ("dave", "erin", "frank", "ci-bot", "slackbot")],
)
def test_unsuitable_member(search, typed, message):
    with pytest.raises(UserError, match=message):
        search.member(typed)


def test_a_label_cannot_break_out_of_a_config_comment(search):
    assert search.member("odd").label == "TwoLines (@odd)"


def test_channel(search):
    assert search.channel("#Secret") == Match("C0SECRET", "#secret")
    assert search.channel("C0RANDOM") == Match("C0RANDOM", "#random", needs_invite=True, is_public=True)


@pytest.mark.parametrize(("typed", "message"), [("with-partner", "is shared"), ("old", "No active channel")])
def test_unsuitable_channel(search, typed, message):
    with pytest.raises(UserError, match=message):
        search.channel(typed)


def test_ids_need_no_list(search, monkeypatch):
    monkeypatch.delattr(NameSearch, "_list")
    uncached = NameSearch(search.client)
    assert uncached.member("U0BOB").id == f"{TEAM}/U0BOB"
    assert uncached.channel("C0SECRET") == Match("C0SECRET", "#secret")
    with pytest.raises(UserError, match="cannot be an operator"):
        uncached.member("U0DAVE")
    with pytest.raises(UserError, match="No active channel"):
        uncached.channel("C0OLD")


def test_a_name_in_capitals_is_searched_with_one_notice(search, monkeypatch):
    monkeypatch.setattr("bot.slack.api.name_search.PAGE_SIZE", 40)
    notices = []
    assert NameSearch(search.client, notices.append).member("USER249").id == f"{TEAM}/U1249"
    assert len(notices) == 1
