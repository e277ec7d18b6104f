"""Who gets Proxmox's tasks in `history`, and for which guest."""

import json
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from bot.commands.policy import Rule
from bot.commands.syntax.parser import parse
from bot.core.i18n import UserError
from bot.ledger.history import HistoryPage
from bot.ledger.query import Scope
from bot.services.audit.permissions import ReadPermissions
from bot.services.audit.service import AuditService, AuditSettings
from bot.services.history.service import HistoryService
from tests.commands.phrase_helpers import demo_processor
from tests.support.builders import ALICE

GUESTS = {"pve-prod": {101: "web.example.com", 102: "db1", 103: "today"}, "other": {201: "db1"}}


def service(*rules, scope=Scope.CLUSTERS):
    processor = demo_processor(rules)
    clusters = {name: replace(processor.clusters["pve-prod"], name=name) for name in GUESTS}
    processor = replace(processor, clusters=clusters, known_guests=GUESTS.get)
    records = Mock(known=lambda _column: [], history=Mock(return_value=HistoryPage()))
    settings = AuditSettings(frozenset(GUESTS), rights=ReadPermissions(scope), rules=rules, nodes=frozenset({"pve01"}))
    audit = AuditService(records, Mock(), settings, processor.now_us, Mock(), Mock())
    return HistoryService(audit, SimpleNamespace(look_up_user=lambda _account: ALICE), lambda: processor)


def answer(history, line):
    return history.answer(parse(line, history.processor().actions), ALICE, None)


def forbid(action, *clusters):
    return Rule(frozenset({action}), frozenset(clusters), groups=frozenset({"nobody"}))


@pytest.mark.parametrize("action", ["tasks", "history", "audit"])
def test_forbidden_cluster_is_not_read(action):
    history = service(forbid(action, "other"))
    report = history.read_deferred(answer(history, "history 101").deferred)
    assert [*report.data["proxmox_tasks"]["clusters"]] == ["pve-prod"]


def test_empty_history_does_not_speak_for_the_tasks():
    headline = answer(service(), "history 101").headline
    assert headline.render("en") == "No matching change by the bot, and no incident"
    assert headline.code == answer(service(), "history").headline.code


@pytest.mark.parametrize("words", ["pve01", "--cluster pve01", "pve01 7d"])
def test_cluster_named_after_its_node_has_tasks(words):
    history = service()
    processor = history.processor()
    processor = replace(processor, clusters={"pve01": replace(processor.clusters["pve-prod"], name="pve01")})
    audit = replace(history.audit, setting=replace(history.audit.setting, clusters=frozenset({"pve01"})))
    history = replace(history, audit=audit, processor=lambda: processor)
    report = history.read_deferred(answer(history, f"history {words}").deferred)
    assert [*report.data["proxmox_tasks"]["clusters"]] == ["pve01"]
    assert "pve01" in report.headline.render("en")
    assert audit.records.history.call_args.args[0].audit.node == "", "rows without a node must stay"
    assert not answer(service(), "history pve-prod").deferred


def test_access_is_checked_at_both_times():
    deferred = answer(service(), "history 101").deferred
    for restricted in (service(forbid("tasks")), service(scope=Scope.OWN)):
        assert not answer(restricted, "history 101").deferred
        with pytest.raises(UserError):
            restricted.read_deferred(deferred)


@pytest.mark.parametrize("words", ["", "today", "pve9", "101 --mine", "101 what:incident", "101 --before 1-a"])
def test_no_tasks_follow(words):
    assert not answer(service(), f"history {words}").deferred


@pytest.mark.parametrize(
    ("words", "vmid", "cluster"),
    [
        ("WEB.example.com 7d", "101", "pve-prod"),
        ("vm db1 other", "201", "other"),
        ("db1 cluster:other", "201", "other"),
    ],
)
def test_name_selects_guest_and_cluster(words, vmid, cluster):
    query = json.loads(answer(service(), f"history {words}").deferred)["history"]
    assert (query["guest"], query["audit"]["cluster"]) == (vmid, cluster)


def test_only_readable_namesakes_are_ambiguous():
    with pytest.raises(UserError) as refused:
        answer(service(), "history db1")
    assert refused.value.text.code == "guest.ambiguous-name"
    assert json.loads(answer(service(forbid("guests", "other")), "history db1").deferred)["history"]["guest"] == "102"
