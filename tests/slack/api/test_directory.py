"""Only full, active, internal members may use the bot. Other accounts are told why not."""

from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from typing import Any

import pytest

from bot.actions import load_actions
from bot.approvals.messages import InboundCommand
from bot.approvals.requirements import ANYONE, ApprovalRequirements, ApproverQuota
from bot.commands.policy import Rule
from bot.commands.replies.help import with_help
from bot.core.i18n import UserError
from bot.core.identity import Account, MembershipStatus
from bot.demo.slack.people import BOT_USER, ENTERPRISE, PARTNER, SLACKBOT, TEAM, Channel, Person
from bot.demo.slack.server import LocalSlack
from bot.services.command_intake import HandledCommand
from bot.slack.api.client import sync_client
from bot.slack.api.directory import SlackDirectory
from bot.slack.api.lookup_cache import CACHE_TTL_US
from bot.slack.api.settings import Group
from tests.conftest import NOON_US
from tests.slack.bot_helpers import settings_of
from tests.support.command_handlers import read_only_handler
from tests.support.processors import make_processor

ALICE, BOB, CAROL = (Account(TEAM, user) for user in ("U0ALICE", "U0BOB", "U0CAROL"))
ANN = Account(TEAM, "U0ANN")
Users = Mapping[str, Any]


@dataclass(frozen=True)
class FlaggedUser(Person):
    """A user with flags that Slack includes only when they are true."""

    more: Users = field(default_factory=dict)

    def to_json(self, *, locale: bool = False) -> dict[str, Any]:
        return super().to_json(locale=locale) | dict(self.more)


@dataclass
class DirectoryHarness:
    """Handles commands with user lookups in the local Slack."""

    slack: LocalSlack
    directory: SlackDirectory
    at_us: int = NOON_US

    def asks(self, account: Account, *rules: Rule, line: str = "help") -> HandledCommand:
        handler = read_only_handler(
            make_processor({}, with_help(load_actions()), rules), self.directory, lambda: self.at_us
        )
        return handler.handle(InboundCommand("k", line, account, "slack", self.at_us, "C0OPS"))

    def refusal(self, account: Account, *rules: Rule) -> str:
        """Return the refusal in the user's language, if there is one."""
        done = self.asks(account, *rules)
        return done.answer.refusal.render(done.who.language) if done.answer.refusal else ""

    def knows(self, **about: Any) -> None:
        ann = FlaggedUser("U0ANN", "ann", "Ann", **about)
        self.slack.on_loop(lambda: self.slack.workspace.people.update({"U0ANN": ann}))

    def configured(self, **settings: Any) -> None:
        self.directory.settings = replace(self.directory.settings, **settings)

    def calls(self, method: str) -> int:
        return self.slack.on_loop(lambda: [name for name, _ in self.slack.web_api.calls].count(method))


@pytest.fixture(name="directory_harness")
def directory_harness_fixture(local_slack: LocalSlack) -> DirectoryHarness:
    settings = settings_of(local_slack)
    directory_harness = DirectoryHarness(
        local_slack, SlackDirectory(sync_client(settings), settings, lambda: directory_harness.at_us)
    )
    return directory_harness


GRID = {"enterprise_user": {"id": "W1", "enterprise_id": "E1", "teams": ["T0OTHER", "T0THIRD"]}}


@pytest.mark.parametrize(
    "about",
    [
        {},
        {"is_admin": True, "more": {"is_owner": True, "is_primary_owner": True}},
        {"more": {"is_stranger": False}},
        {"more": {"enterprise_user": {"id": "W1", "enterprise_id": "E1", "teams": [TEAM, "T0OTHER"]}}},
        {"more": {"enterprise_user": None, "profile": None}},
    ],
    ids=["member", "owner", "no stranger", "of two teams", "nulls"],
)
def test_full_member_is_admitted(directory_harness: DirectoryHarness, about: dict[str, Any]) -> None:
    directory_harness.knows(**about)
    assert directory_harness.refusal(ANN) == ""
    assert directory_harness.asks(ANN).who.standing is MembershipStatus.MEMBER


GUEST = "is a guest in this workspace: only full members may use this bot"
A_BOT = "is a bot account. Only people can run commands."
OUTSIDE = "belongs to another organization. External users cannot use this bot."


@pytest.mark.parametrize(
    ("about", "standing", "why"),
    [
        ({"is_restricted": True}, MembershipStatus.GUEST, f"ann {GUEST}"),
        ({"is_restricted": True, "is_ultra_restricted": True}, MembershipStatus.GUEST, f"ann {GUEST}"),
        (
            {"more": {"is_invited_user": True}},
            MembershipStatus.INVITED,
            "ann has not joined this workspace yet. Accept the invitation first.",
        ),
        ({"deleted": True}, MembershipStatus.DEACTIVATED, "ann's account is deactivated"),
        ({"deleted": True, "is_bot": True}, MembershipStatus.DEACTIVATED, "ann's account is deactivated"),
        ({"is_bot": True}, MembershipStatus.BOT, f"ann {A_BOT}"),
        ({"more": {"is_app_user": True}}, MembershipStatus.BOT, f"ann {A_BOT}"),
        ({"more": {"is_workflow_bot": True}}, MembershipStatus.BOT, f"ann {A_BOT}"),
        ({"more": {"is_connector_bot": True}}, MembershipStatus.BOT, f"ann {A_BOT}"),
        ({"team_id": PARTNER}, MembershipStatus.EXTERNAL, f"ann {OUTSIDE}"),
        ({"team_id": PARTNER, "is_restricted": True}, MembershipStatus.EXTERNAL, f"ann {OUTSIDE}"),
        ({"more": {"is_stranger": True}}, MembershipStatus.EXTERNAL, f"ann {OUTSIDE}"),
        ({"team_id": "T0OTHER", "more": GRID}, MembershipStatus.EXTERNAL, f"ann {OUTSIDE}"),
    ],
    ids=lambda value: str(value)[:40],
)
def test_non_members_are_refused_with_reason(
    directory_harness: DirectoryHarness, about: dict[str, Any], standing: MembershipStatus, why: str
) -> None:
    directory_harness.knows(**about)
    assert directory_harness.refusal(ANN) == why
    assert directory_harness.asks(ANN).who.standing is standing


def test_local_workspace_users_are_classified_correctly(directory_harness: DirectoryHarness) -> None:
    users = ("U0ALICE", "U0DAVE", "U0SAM", "U0ERIN", "U0FRANK", "U0CIBOT", BOT_USER, SLACKBOT)
    found = [directory_harness.directory.who(Account(TEAM, user)).standing for user in users]
    guests = [MembershipStatus.GUEST] * 2
    bots = [MembershipStatus.BOT] * 3
    assert found == [MembershipStatus.MEMBER, *guests, MembershipStatus.EXTERNAL, MembershipStatus.DEACTIVATED, *bots]


def test_an_account_that_says_it_is_of_a_foreign_team_is_foreign(directory_harness: DirectoryHarness) -> None:
    """Over Slack Connect the payload names the person's own workspace."""
    assert directory_harness.asks(Account(PARTNER, "U0ALICE")).who.standing is MembershipStatus.EXTERNAL


def test_another_team_of_the_enterprise_is_ours_if_it_is_configured(directory_harness: DirectoryHarness) -> None:
    directory_harness.knows(team_id="T0OTHER", more=GRID)
    directory_harness.configured(teams=frozenset({"T0THIRD"}))
    assert directory_harness.refusal(ANN) == ""
    assert directory_harness.refusal(Account("T0THIRD", "U0ANN")) == ""


def test_two_accounts_mapped_to_one_person_are_one_person(directory_harness: DirectoryHarness) -> None:
    directory_harness.configured(people={str(ALICE): "Alice Martin", str(CAROL): "Alice Martin"})
    persons = [directory_harness.directory.who(account).person for account in (ALICE, CAROL, BOB)]
    assert persons == ["Alice Martin", "Alice Martin", f"{TEAM}/U0BOB"]


def test_one_user_seen_through_two_teams_of_a_grid_is_one_person(directory_harness: DirectoryHarness) -> None:
    """Otherwise a user could request through one team and approve through the other."""
    directory_harness.knows(team_id="T0OTHER", more=GRID)
    directory_harness.configured(teams=frozenset({"T0THIRD"}))
    directory_harness.configured(groups={"net": Group(frozenset({str(ANN)}))})
    seen = [directory_harness.directory.who(Account(team, ANN.user)) for team in (ANN.team, "T0THIRD", "T0OTHER")]
    assert len({one.person for one in seen}) == 1
    assert [one.groups for one in seen if one.is_member] == [frozenset({"net"})] * 3


def test_a_person_mapped_by_one_team_is_mapped_by_all(directory_harness: DirectoryHarness) -> None:
    directory_harness.knows(team_id="T0OTHER", more=GRID)
    directory_harness.configured(teams=frozenset({"T0THIRD"}), people={f"T0THIRD/{ANN.user}": "Ann Other"})
    assert {directory_harness.directory.who(Account(team, ANN.user)).person for team in (ANN.team, "T0THIRD")} == {
        "Ann Other"
    }


OPS = Rule(groups=frozenset({"ops"}))
FOR_OPS = "“help” is for members of: ops. Ask one of them or the bot's administrator."


@pytest.mark.parametrize(
    "group", [Group(usergroups=frozenset({"S0PVEOPS"})), Group(frozenset({str(ALICE)}))], ids=["of Slack", "plain"]
)
def test_rule_admits_group_members_and_refuses_others(directory_harness: DirectoryHarness, group: Group) -> None:
    directory_harness.configured(groups={"ops": group})
    assert [directory_harness.refusal(one, OPS) for one in (ALICE, CAROL)] == ["", FOR_OPS]


def test_a_guest_in_a_user_group_is_still_a_guest(directory_harness: DirectoryHarness) -> None:
    directory_harness.configured(groups={"ops": Group(usergroups=frozenset({"S0READERS"}))})
    assert directory_harness.refusal(Account(TEAM, "U0DAVE"), OPS) == f"dave {GUEST}"
    assert directory_harness.directory.who(Account(TEAM, "U0DAVE")).groups == frozenset()


def unpaid(directory_harness: DirectoryHarness) -> None:
    directory_harness.slack.workspace.paid = False


def gone(directory_harness: DirectoryHarness) -> None:
    directory_harness.slack.workspace.groups.clear()


@pytest.mark.parametrize(
    ("fails", "reason"),
    [(unpaid, "(plan_upgrade_required). User groups need a paid"), (gone, "(no_such_subteam). Correct the user group")],
)
def test_unreadable_user_group_refuses_only_dependent_actions(
    directory_harness: DirectoryHarness, fails: Callable[[DirectoryHarness], None], reason: str
) -> None:
    plain = Group(frozenset({str(ALICE)}))
    directory_harness.configured(groups={"ops": Group(usergroups=frozenset({"S0PVEOPS"})), "plain": plain})
    directory_harness.slack.on_loop(lambda: fails(directory_harness))
    assert directory_harness.refusal(ALICE) == directory_harness.refusal(ALICE, Rule(groups=frozenset({"plain"}))) == ""
    assert directory_harness.refusal(ALICE, OPS).startswith(f"Cannot check membership of ops in Slack {reason}")
    assert directory_harness.calls("usergroups.users.list") == 1


def test_individually_listed_user_needs_no_group_lookup(directory_harness: DirectoryHarness) -> None:
    directory_harness.configured(groups={"ops": Group(frozenset({str(ALICE)}), frozenset({"S0PVEOPS"}))})
    directory_harness.slack.on_loop(lambda: unpaid(directory_harness))
    assert directory_harness.refusal(ALICE, OPS) == ""


def test_listed_users_are_notified_despite_unreadable_user_group(directory_harness: DirectoryHarness) -> None:
    named, dave = Group(frozenset({str(CAROL)}), frozenset({"S0PVEOPS"})), Group(frozenset({"U0DAVE"}))
    directory_harness.configured(groups={"ops": named, "guests": dave})
    called = directory_harness.directory.called("ops")
    assert ([who.name for who in called.people], called.is_all) == (["carol", "alice", "bob"], True)
    assert [who.standing for who in directory_harness.directory.called("guests").people] == [MembershipStatus.GUEST]
    directory_harness.at_us += CACHE_TTL_US
    directory_harness.slack.on_loop(lambda: unpaid(directory_harness))
    before = directory_harness.calls("usergroups.users.list")
    called = directory_harness.directory.called("ops")
    assert ([who.name for who in called.people], called.is_all) == (["carol"], False)
    assert directory_harness.calls("usergroups.users.list") == before + 1


def test_lookups_are_cached_for_a_minute(directory_harness: DirectoryHarness) -> None:
    directory_harness.configured(groups={"ops": Group(usergroups=frozenset({"S0PVEOPS"}))})
    asked = ("users.info", "auth.test", "usergroups.users.list")
    for after_us, times in ((0, 1), (CACHE_TTL_US - 1, 1), (CACHE_TTL_US, 2)):
        directory_harness.at_us = NOON_US + after_us
        directory_harness.asks(ALICE)
        assert [directory_harness.calls(method) for method in asked] == [times] * 3


def test_deactivated_user_loses_access_within_a_minute(directory_harness: DirectoryHarness) -> None:
    directory_harness.knows()
    assert directory_harness.refusal(ANN) == ""
    directory_harness.knows(deleted=True)
    directory_harness.at_us += CACHE_TTL_US
    assert directory_harness.refusal(ANN) == "ann's account is deactivated"


SILENT = "Cannot look up your Slack account (users.info: {}), so nothing was done. Try again in a minute"


@pytest.mark.parametrize(
    ("fault", "reason"), [("web_api_down", "HTTP 503"), ("cut_before_answer", "RemoteDisconnected")]
)
def test_failed_lookup_refuses_and_is_retried(directory_harness: DirectoryHarness, fault: str, reason: str) -> None:
    directory_harness.directory.who(BOB)  # caches auth.test, which could otherwise still be in flight for the retry
    directory_harness.slack.on_loop(lambda: directory_harness.slack.faults.switch(fault, on=True))
    assert directory_harness.refusal(ALICE) == SILENT.format(reason)
    directory_harness.slack.on_loop(lambda: directory_harness.slack.faults.switch(fault, on=False))
    assert directory_harness.refusal(ALICE) == ""


def test_unknown_user_counts_as_deactivated(directory_harness: DirectoryHarness) -> None:
    """If an unknown former voter counted as a Slack outage, the request could never be decided."""
    assert directory_harness.directory.look_up_user(Account(TEAM, "U0NOBODY")).standing is MembershipStatus.DEACTIVATED
    assert directory_harness.refusal(Account(TEAM, "U0NOBODY")) == "U0NOBODY's account is deactivated"


def test_user_language_falls_back_to_configured_language(directory_harness: DirectoryHarness) -> None:
    directory_harness.configured(language="fr")
    directory_harness.knows(locale="de-DE", is_restricted=True)
    assert directory_harness.directory.who(ALICE).language == "en"
    assert directory_harness.directory.who(BOB).language == "fr"
    assert directory_harness.directory.language_of(ALICE.user) == "en"
    assert directory_harness.directory.language_of("U0NOBODY") == "fr"
    assert directory_harness.refusal(ANN).startswith("ann a un compte invité dans cet espace de travail")


@pytest.mark.parametrize("home", [TEAM, "T0OTHER", ENTERPRISE])
def test_a_grid_member_has_one_account_and_person_whichever_workspace_a_payload_names(
    directory_harness: DirectoryHarness, home: str
) -> None:
    directory_harness.knows(team_id=home, grid_teams=(TEAM, "T0OTHER"))
    directory_harness.configured(people={"T0OTHER/U0ANN": "ann"})
    seen = [directory_harness.directory.who(Account(team, ANN.user)) for team in (TEAM, "T0OTHER", ENTERPRISE)]
    assert {(who.account, who.person, who.standing) for who in seen} == {(ANN, "ann", MembershipStatus.MEMBER)}
    assert directory_harness.directory.who(Account(PARTNER, ANN.user)).standing is MembershipStatus.EXTERNAL


@pytest.mark.parametrize("home", ["T0OTHER", ENTERPRISE])
def test_a_grid_user_outside_our_workspace_is_external(directory_harness: DirectoryHarness, home: str) -> None:
    directory_harness.knows(team_id=home, grid_teams=("T0OTHER",))
    seen = {directory_harness.directory.who(Account(team, ANN.user)).standing for team in (TEAM, "T0OTHER", ENTERPRISE)}
    assert seen == {MembershipStatus.EXTERNAL}


def test_conflicting_mappings_do_not_split_a_grid_user_in_two(directory_harness: DirectoryHarness) -> None:
    directory_harness.knows(grid_teams=(TEAM, "T0OTHER"))
    directory_harness.configured(teams=frozenset({"T0OTHER"}), people={str(ANN): "ann", "T0OTHER/U0ANN": "anna"})
    assert {directory_harness.directory.who(Account(team, ANN.user)).person for team in (TEAM, "T0OTHER")} == {"ann"}


@pytest.mark.parametrize(
    ("method", "error", "remedy"),
    [
        ("users.info", "token_revoked", "slack.bot_token"),
        ("auth.test", "account_inactive", "slack.bot_token"),
        ("users.info", "missing_scope", "pve-cluster-bot manifest"),
        ("conversations.info", "channel_not_found", "C0OPS .* /invite"),
        ("usergroups.users.list", "plan_upgrade_required", "S0PVEOPS .* paid Slack plan"),
        ("conversations.info", "internal_error", "Try again in a minute"),
    ],
)
def test_a_failed_lookup_names_its_remedy(
    directory_harness: DirectoryHarness, method: str, error: str, remedy: str
) -> None:
    directory_harness.configured(groups={"ops": Group(usergroups=frozenset({"S0PVEOPS"}))})
    directory_harness.slack.web_api.errors[method] = error
    with pytest.raises(UserError, match=remedy):
        directory_harness.directory.of(ApprovalRequirements((ApproverQuota("ops"),)), "C0OPS")


def test_an_approver_listed_after_250_guests_is_found_within_the_rate_limit(
    directory_harness: DirectoryHarness,
) -> None:
    guests = {f"U00{n:03}": Person(f"U00{n:03}", "guest", "Guest", is_restricted=True) for n in range(250)}
    directory_harness.slack.workspace.people.update(guests)
    directory_harness.slack.workspace.channels["C0BIG"] = Channel(
        "C0BIG", "big", frozenset({*guests, BOT_USER, CAROL.user})
    )
    assert [
        who.name for who in directory_harness.directory.of(ApprovalRequirements((ApproverQuota(ANYONE),)), "C0BIG")
    ] == ["carol"]
    assert (directory_harness.calls("conversations.members"), directory_harness.calls("users.info")) == (2, 24)


def test_simultaneous_commands_share_their_lookups_and_skip_unused_groups(directory_harness: DirectoryHarness) -> None:
    groups = {id_: Group(usergroups=frozenset({id_})) for id_ in ("S0PVEOPS", "S0READERS")}
    directory_harness.configured(groups=groups, unused_groups=frozenset({"S0READERS"}))
    directory_harness.slack.web_api.latency_s = 0.05
    with ThreadPoolExecutor(8) as pool:
        assert {who.groups for who in pool.map(directory_harness.directory.who, [ALICE] * 8)} == {
            frozenset({"S0PVEOPS"})
        }
    assert (directory_harness.calls("users.info"), directory_harness.calls("usergroups.users.list")) == (1, 1)
