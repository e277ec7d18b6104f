"""A login that changes hands: each event stays with the person of its time, also if it names nobody."""

import csv
import json
from dataclasses import replace
from itertools import count

import pytest
from sqlalchemy import true

from bot import store
from bot.core.events import Event, EventType
from bot.core.i18n import UserError
from bot.core.identity import Account, MembershipStatus, User
from bot.core.units import SECOND_US
from bot.ledger.query import AuditQuery, Scope
from bot.services.audit.args import Filter, ListArgs
from bot.services.audit.listing import DisplayContext
from bot.services.audit.permissions import ReadPermissions
from bot.services.audit.service import AuditService, AuditSettings
from bot.services.clock import now_us
from bot.store.ledger.config_history import record_config_changes
from bot.store.ledger.export import write_plain

ROOT = "os/root"
ALICE = User(Account("T1", "UALICE"), "alice", "Alice", MembershipStatus.MEMBER, "en")
BOB = User(Account("os", "root"), "bob", "bob", MembershipStatus.OPERATOR, "en")


class Log:
    def __init__(self, engine):
        self.engine = engine
        self.clock = count(now_us() + SECOND_US, SECOND_US).__next__
        self.records = store.SqlRecords(engine)

    def link(self, person, login="root"):
        record_config_changes(self.engine, {f"people.{person}.logins": f"[other, {login}]"}, self.clock)

    def add(self, kind, actor=ROOT, **detail):
        store.SqlLedger(self.engine, self.clock).record(Event(kind, actor, detail=detail))

    def edit(self):
        self.add(EventType.CONFIG_EDITED, hosts={"pve01": {"name": "no person"}})

    def command(self, name, actor=ROOT):
        self.add(EventType.COMMAND_RECEIVED, actor)
        self.add(EventType.COMMAND_ANSWERED, actor, name=name)

    def names(self, query=None):
        entries = [
            entry for entry in self.records.page(query or AuditQuery(), limit=99).entries if entry.actor != "bot"
        ]
        reader = DisplayContext(None, self.records.holders({entry.actor for entry in entries}))
        return [reader.name(entry) for entry in reversed(entries)]

    def service(self, scope=Scope.ALL):
        people = {"alice": frozenset({str(ALICE.account)}), "bob": frozenset({ROOT})}
        settings = AuditSettings(people=people, rights=ReadPermissions(scope))
        return AuditService(self.records, print, settings, self.clock, print, print)

    def find(self, *filters, who=BOB, scope=Scope.ALL, mine=False):
        return self.names(self.service(scope).build_query(ListArgs(tuple(map(Filter, filters)), mine=mine), None, who))


@pytest.fixture
def log(engine):
    return Log(engine)


@pytest.fixture(params=["root", "uid:0"])
def handed_over(log, request):
    log.edit()
    log.link("alice", request.param)
    log.edit()
    log.link("bob", request.param)
    log.edit()
    log.command("bob")
    return log


def test_events_show_and_are_found_by_the_holder_of_their_time(handed_over):
    assert handed_over.names() == handed_over.find("who:os/root") == ["alice"] * 2 + ["bob"] * 3
    assert handed_over.find("who:alice") == handed_over.find(who=ALICE, mine=True) == ["alice"] * 2
    assert handed_over.find("who:bob") == handed_over.find("who:me") == ["bob"] * 3
    activity = handed_over.records.activity(AuditQuery(actors=frozenset({ROOT})), 99)
    assert sorted(key.name for key, n in activity.deeds.items() for _ in range(n)) == ["alice"] * 2 + ["bob"] * 2


def test_own_events_do_not_pass_with_the_login(handed_over):
    assert handed_over.find(scope=Scope.OWN) == ["bob"] * 3
    assert handed_over.find(who=ALICE, scope=Scope.OWN) == ["alice"] * 2
    access = handed_over.service(Scope.OWN).access_for(BOB)
    entries = handed_over.records.page(AuditQuery(actors=frozenset({ROOT}))).entries
    assert [access.permits(entry) for entry in entries] == [True] * 3 + [False] * 2
    with pytest.raises(UserError):
        handed_over.find("who:os/root", scope=Scope.OWN)


def test_exports_name_the_holder(handed_over, tmp_path):
    expected = ["alice"] * 2 + ["bob"] * 3
    lines = {}
    for form in ("csv", "ocsf", "cef"):
        write_plain(handed_over.engine, tmp_path / form, form, true())
        lines[form] = (tmp_path / form).read_text().splitlines()
    assert [row["name"] for row in csv.DictReader(lines["csv"]) if row["actor"] == ROOT] == expected
    users = [json.loads(line)["actor"]["user"] for line in lines["ocsf"]]
    assert [user["full_name"] for user in users if user["uid"] == ROOT] == expected
    assert [line.partition("cs5=")[2].split()[0] for line in lines["cef"] if "cs5=" in line] == expected


def test_command_shows_a_handover_before_the_bot_has_reloaded(log):
    log.link("alice")
    log.command("alice")
    assert log.names() == ["alice"] * 2
    log.command("bob")
    log.edit()
    log.command("alice")
    assert log.names() == ["alice"] * 2 + ["bob"] * 3 + ["alice"] * 2
    assert log.find("who:alice") == ["alice"] * 4


def test_events_of_an_unlinked_login_are_nobodys(log):
    log.link("alice", "alice")
    log.edit()
    log.link("bob")
    log.edit()
    assert log.names() == [ROOT, "bob"]
    assert log.find(scope=Scope.OWN) == ["bob"]
    namesake = replace(ALICE, person="root")
    log.link("alice", "alice")
    log.command("root")
    assert log.find(who=namesake, scope=Scope.OWN) == []


def test_child_of_a_rollout_does_not_take_the_login_back(handed_over):
    handed_over.add(EventType.REQUEST_CREATED, name="alice", parent_id="rollout")
    handed_over.edit()
    assert handed_over.names()[-2:] == ["alice", "bob"]
    assert handed_over.find("who:alice") == ["alice"] * 3


def test_renamed_slack_user_is_found_under_both_names(log):
    for name in ("Zoé", "Zoé Müller"):
        log.command(name, "T1/UZOE")
    assert log.find("who:zoe") == log.find("who:Zoé Müller") == ["Zoé"] * 2 + ["Zoé Müller"] * 2
    assert {key.name for key in log.records.activity(AuditQuery(), 99).deeds} == {"", "Zoé Müller"}
