"""Only full, active, internal members may use the bot. Other accounts are told why not."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from typing import Any

import pytest

from bot.actions import load_actions
from bot.approvals.messages import InboundCommand
from bot.approvals.requirements import ANYONE, ApprovalRequirements, ApproverQuota
from bot.commands.help import with_help
from bot.commands.policy import Rule
from bot.commands.processor import CommandProcessor
from bot.core.i18n import UserError
from bot.core.identity import Account, MembershipStatus
from bot.demo.slack.people import BOT_USER, ENTERPRISE, PARTNER, SLACKBOT, TEAM, Channel, Person
from bot.demo.slack.server import LocalSlack
from bot.services.inbox_worker import HandledCommand
from bot.slack.api.client import sync_client
from bot.slack.api.directory import SlackDirectory
from bot.slack.api.lookup_cache import CACHE_TTL_US
from bot.slack.api.settings import Group
from tests.conftest import NOON_US
from tests.slack.bot_helpers import settings_of
from tests.support.command_handlers import read_only_handler

ALICE, BOB, CAROL = (Account(TEAM, user) for user in ("U0ALICE", "U0BOB", "U0CAROL"))
ANN = Account(TEAM, "U0ANN")
Users = Mapping[str, Any]


@dataclass(frozen=True)
class Odd(Person):
    """Somebody with flags that Slack shows only where they are true."""

    more: Users = field(default_factory=dict)

    def to_json(self, *, locale: bool = False) -> dict[str, Any]:
        return super().to_json(locale=locale) | dict(self.more)


@dataclass
class Door:
    """Asking for something in the local Slack, as far as the answer."""

    slack: LocalSlack
    directory: SlackDirectory
    at_us: int = NOON_US

    def asks(self, account: Account, *rules: Rule, line: str = "help") -> HandledCommand:
        handler = read_only_handler(
            CommandProcessor({}, with_help(load_actions()), rules), self.directory, lambda: self.at_us
        )
        return handler.handle(InboundCommand("k", line, account, "slack", self.at_us, "C0OPS"))

    def refusal(self, account: Account, *rules: Rule) -> str:
        """What the person is told, in their own language; nothing if they are let in."""
        done = self.asks(account, *rules)
        return done.answer.refusal.render(done.who.language) if done.answer.refusal else ""

    def knows(self, **about: Any) -> None:
        ann = Odd("U0ANN", "ann", "Ann", **about)
        self.slack.on_loop(lambda: self.slack.workspace.people.update({"U0ANN": ann}))

    def configured(self, **settings: Any) -> None:
        self.directory.settings = replace(self.directory.settings, **settings)

    def calls(self, method: str) -> int:
        return self.slack.on_loop(lambda: [name for name, _ in self.slack.web_api.calls].count(method))


@pytest.fixture(name="door")
def a_door(local_slack: LocalSlack) -> Door:
    settings = settings_of(local_slack)
    door = Door(local_slack, SlackDirectory(sync_client(settings), settings, lambda: door.at_us))
    return door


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
def test_a_full_member_is_let_in(door: Door, about: dict[str, Any]) -> None:
    door.knows(**about)
    assert door.refusal(ANN) == ""
    assert door.asks(ANN).who.standing is MembershipStatus.MEMBER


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
def test_nobody_else_is_let_in_and_each_hears_why(
    door: Door, about: dict[str, Any], standing: MembershipStatus, why: str
) -> None:
    door.knows(**about)
    assert door.refusal(ANN) == why
    assert door.asks(ANN).who.standing is standing


def test_the_people_of_the_local_workspace_are_what_they_are(door: Door) -> None:
    users = ("U0ALICE", "U0DAVE", "U0SAM", "U0ERIN", "U0FRANK", "U0CIBOT", BOT_USER, SLACKBOT)
    found = [door.directory.who(Account(TEAM, user)).standing for user in users]
    guests = [MembershipStatus.GUEST] * 2
    bots = [MembershipStatus.BOT] * 3
    assert found == [MembershipStatus.MEMBER, *guests, MembershipStatus.EXTERNAL, MembershipStatus.DEACTIVATED, *bots]


def test_an_account_that_says_it_is_of_a_foreign_team_is_foreign(door: Door) -> None:
    """Over Slack Connect the payload names the person's own workspace."""
    assert door.asks(Account(PARTNER, "U0ALICE")).who.standing is MembershipStatus.EXTERNAL


def test_another_team_of_the_enterprise_is_ours_if_it_is_configured(door: Door) -> None:
    door.knows(team_id="T0OTHER", more=GRID)
    door.configured(teams=frozenset({"T0THIRD"}))
    assert door.refusal(ANN) == ""
    assert door.refusal(Account("T0THIRD", "U0ANN")) == ""


def test_two_accounts_mapped_to_one_person_are_one_person(door: Door) -> None:
    door.configured(people={str(ALICE): "Alice Martin", str(CAROL): "Alice Martin"})
    persons = [door.directory.who(account).person for account in (ALICE, CAROL, BOB)]
    assert persons == ["Alice Martin", "Alice Martin", f"{TEAM}/U0BOB"]


def test_one_user_seen_through_two_teams_of_a_grid_is_one_person(door: Door) -> None:
    """Else who asks as a member of one team approves as a member of the other."""
    door.knows(team_id="T0OTHER", more=GRID)
    door.configured(teams=frozenset({"T0THIRD"}))
    door.configured(groups={"net": Group(frozenset({str(ANN)}))})
    seen = [door.directory.who(Account(team, ANN.user)) for team in (ANN.team, "T0THIRD", "T0OTHER")]
    assert len({one.person for one in seen}) == 1
    assert [one.groups for one in seen if one.is_member] == [frozenset({"net"})] * 3


def test_a_person_mapped_by_one_team_is_mapped_by_all(door: Door) -> None:
    door.knows(team_id="T0OTHER", more=GRID)
    door.configured(teams=frozenset({"T0THIRD"}), people={f"T0THIRD/{ANN.user}": "Ann Other"})
    assert {door.directory.who(Account(team, ANN.user)).person for team in (ANN.team, "T0THIRD")} == {"Ann Other"}


OPS = Rule(groups=frozenset({"ops"}))
FOR_OPS = "“help” is for members of: ops. Ask one of them or the bot's administrator."


@pytest.mark.parametrize(
    "group", [Group(usergroups=frozenset({"S0PVEOPS"})), Group(frozenset({str(ALICE)}))], ids=["of Slack", "plain"]
)
def test_a_rule_lets_in_the_members_of_its_group_and_tells_the_others(door: Door, group: Group) -> None:
    door.configured(groups={"ops": group})
    assert [door.refusal(one, OPS) for one in (ALICE, CAROL)] == ["", FOR_OPS]


def test_a_guest_in_a_user_group_is_still_a_guest(door: Door) -> None:
    door.configured(groups={"ops": Group(usergroups=frozenset({"S0READERS"}))})
    assert door.refusal(Account(TEAM, "U0DAVE"), OPS) == f"dave {GUEST}"
    assert door.directory.who(Account(TEAM, "U0DAVE")).groups == frozenset()


def unpaid(door: Door) -> None:
    door.slack.workspace.paid = False


def gone(door: Door) -> None:
    door.slack.workspace.groups.clear()


@pytest.mark.parametrize(
    ("fails", "reason"),
    [(unpaid, "(plan_upgrade_required). User groups need a paid"), (gone, "(no_such_subteam). Correct the user group")],
)
def test_a_user_group_that_slack_does_not_open_refuses_only_what_needs_it(
    door: Door, fails: Callable[[Door], None], reason: str
) -> None:
    plain = Group(frozenset({str(ALICE)}))
    door.configured(groups={"ops": Group(usergroups=frozenset({"S0PVEOPS"})), "plain": plain})
    door.slack.on_loop(lambda: fails(door))
    assert door.refusal(ALICE) == door.refusal(ALICE, Rule(groups=frozenset({"plain"}))) == ""
    assert door.refusal(ALICE, OPS).startswith(f"Cannot check membership of ops in Slack {reason}")
    assert door.calls("usergroups.users.list") == 1


def test_somebody_named_beside_a_user_group_does_not_need_it(door: Door) -> None:
    door.configured(groups={"ops": Group(frozenset({str(ALICE)}), frozenset({"S0PVEOPS"}))})
    door.slack.on_loop(lambda: unpaid(door))
    assert door.refusal(ALICE, OPS) == ""


def test_of_a_group_those_who_are_named_are_called_also_while_slack_does_not_open_its_user_group(door: Door) -> None:
    named, dave = Group(frozenset({str(CAROL)}), frozenset({"S0PVEOPS"})), Group(frozenset({"U0DAVE"}))
    door.configured(groups={"ops": named, "guests": dave})
    called = door.directory.called("ops")
    assert ([who.name for who in called.people], called.is_all) == (["carol", "alice", "bob"], True)
    assert [who.standing for who in door.directory.called("guests").people] == [MembershipStatus.GUEST]
    door.at_us += CACHE_TTL_US
    door.slack.on_loop(lambda: unpaid(door))
    before = door.calls("usergroups.users.list")
    called = door.directory.called("ops")
    assert ([who.name for who in called.people], called.is_all) == (["carol"], False)
    assert door.calls("usergroups.users.list") == before + 1


def test_slack_is_asked_once_a_minute(door: Door) -> None:
    door.configured(groups={"ops": Group(usergroups=frozenset({"S0PVEOPS"}))})
    asked = ("users.info", "auth.test", "usergroups.users.list")
    for after_us, times in ((0, 1), (CACHE_TTL_US - 1, 1), (CACHE_TTL_US, 2)):
        door.at_us = NOON_US + after_us
        door.asks(ALICE)
        assert [door.calls(method) for method in asked] == [times] * 3


def test_somebody_deactivated_is_out_within_a_minute(door: Door) -> None:
    door.knows()
    assert door.refusal(ANN) == ""
    door.knows(deleted=True)
    door.at_us += CACHE_TTL_US
    assert door.refusal(ANN) == "ann's account is deactivated"


SILENT = "Cannot look up your Slack account (users.info: {}), so nothing was done. Try again in a minute"


@pytest.mark.parametrize(
    ("fault", "reason"), [("web_api_down", "HTTP 503"), ("cut_before_answer", "RemoteDisconnected")]
)
def test_a_slack_that_does_not_answer_refuses_and_is_asked_again(door: Door, fault: str, reason: str) -> None:
    door.slack.on_loop(lambda: door.slack.faults.switch(fault, on=True))
    assert door.refusal(ALICE) == SILENT.format(reason)
    door.slack.on_loop(lambda: door.slack.faults.switch(fault, on=False))
    assert door.refusal(ALICE) == ""


def test_somebody_whom_slack_does_not_know_any_more_counts_as_deactivated(door: Door) -> None:
    """As one who voted once: were Slack taken for silent, nobody could ever settle that request."""
    assert door.directory.look_up_user(Account(TEAM, "U0NOBODY")).standing is MembershipStatus.DEACTIVATED
    assert door.refusal(Account(TEAM, "U0NOBODY")) == "U0NOBODY's account is deactivated"


def test_the_person_s_own_language_is_used_and_else_the_configured_one(door: Door) -> None:
    door.configured(language="fr")
    door.knows(locale="de-DE", is_restricted=True)
    assert door.directory.who(ALICE).language == "en"
    assert door.directory.who(BOB).language == "fr"
    assert door.directory.language_of(ALICE.user) == "en"
    assert door.directory.language_of("U0NOBODY") == "fr"
    assert door.refusal(ANN).startswith("ann a un compte invité dans cet espace de travail")


@pytest.mark.parametrize("home", [TEAM, "T0OTHER", ENTERPRISE])
def test_a_grid_member_has_one_account_and_person_whichever_workspace_a_payload_names(door: Door, home: str) -> None:
    door.knows(team_id=home, grid_teams=(TEAM, "T0OTHER"))
    door.configured(people={"T0OTHER/U0ANN": "ann"})
    seen = [door.directory.who(Account(team, ANN.user)) for team in (TEAM, "T0OTHER", ENTERPRISE)]
    assert {(who.account, who.person, who.standing) for who in seen} == {(ANN, "ann", MembershipStatus.MEMBER)}
    assert door.directory.who(Account(PARTNER, ANN.user)).standing is MembershipStatus.EXTERNAL


@pytest.mark.parametrize("home", ["T0OTHER", ENTERPRISE])
def test_a_grid_user_outside_our_workspace_is_external(door: Door, home: str) -> None:
    door.knows(team_id=home, grid_teams=("T0OTHER",))
    seen = {door.directory.who(Account(team, ANN.user)).standing for team in (TEAM, "T0OTHER", ENTERPRISE)}
    assert seen == {MembershipStatus.EXTERNAL}


def test_conflicting_mappings_do_not_split_a_grid_user_in_two(door: Door) -> None:
    door.knows(grid_teams=(TEAM, "T0OTHER"))
    door.configured(teams=frozenset({"T0OTHER"}), people={str(ANN): "ann", "T0OTHER/U0ANN": "anna"})
    assert {door.directory.who(Account(team, ANN.user)).person for team in (TEAM, "T0OTHER")} == {"ann"}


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
def test_a_failed_lookup_names_its_remedy(door: Door, method: str, error: str, remedy: str) -> None:
    door.configured(groups={"ops": Group(usergroups=frozenset({"S0PVEOPS"}))})
    door.slack.web_api.errors[method] = error
    with pytest.raises(UserError, match=remedy):
        door.directory.of(ApprovalRequirements((ApproverQuota("ops"),)), "C0OPS")


def test_an_approver_listed_after_250_guests_is_found_within_the_rate_limit(door: Door) -> None:
    guests = {f"U00{n:03}": Person(f"U00{n:03}", "guest", "Guest", is_restricted=True) for n in range(250)}
    door.slack.workspace.people.update(guests)
    door.slack.workspace.channels["C0BIG"] = Channel("C0BIG", "big", frozenset({*guests, BOT_USER, CAROL.user}))
    assert [who.name for who in door.directory.of(ApprovalRequirements((ApproverQuota(ANYONE),)), "C0BIG")] == ["carol"]
    assert (door.calls("conversations.members"), door.calls("users.info")) == (2, 24)


def test_simultaneous_commands_share_their_lookups_and_skip_unused_groups(door: Door) -> None:
    groups = {id_: Group(usergroups=frozenset({id_})) for id_ in ("S0PVEOPS", "S0READERS")}
    door.configured(groups=groups, unused_groups=frozenset({"S0READERS"}))
    door.slack.web_api.latency_s = 0.05
    with ThreadPoolExecutor(8) as pool:
        assert {who.groups for who in pool.map(door.directory.who, [ALICE] * 8)} == {frozenset({"S0PVEOPS"})}
    assert (door.calls("users.info"), door.calls("usergroups.users.list")) == (1, 1)
