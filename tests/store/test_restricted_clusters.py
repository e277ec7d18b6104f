"""A restricted cluster's lines reach neither a barred reader nor another cluster's channel."""

import json
from dataclasses import replace
from unittest.mock import Mock

import pytest

from bot import store
from bot.app.factories.attachments import ExportFileWriter
from bot.app.factories.base import all_actions
from bot.commands.policy import Rule
from bot.commands.syntax.parser import parse
from bot.core.events import Event, EventType
from bot.core.i18n import UserError
from bot.ledger.query import AuditQuery, Scope
from bot.services.audit.export_service import ExportService
from bot.services.audit.permissions import ReadPermissions
from bot.services.audit.restrictions import ClusterAddress
from bot.services.audit.service import AuditService, AuditSettings
from bot.services.history.service import HistoryService
from tests.support.builders import ALICE, BOB, NOON_US
from tests.support.processors import make_processor

MEMBER = replace(ALICE, groups=frozenset({"team"}))
ADDRESSES = {
    "vault": ClusterAddress(frozenset({"CVAULT"}), frozenset({"safe1", "pve01"})),
    "vault-2": ClusterAddress(frozenset({"COPEN"}), frozenset({"safe10", "pve01"}), is_default=True),
}
RESTRICTION = Rule(clusters=frozenset({"vault"}), groups=frozenset({"team"}))
ANSWERED = EventType.COMMAND_ANSWERED
REFUSED = EventType.COMMAND_REFUSED
# The line, its channel, and the kind, cluster and action of its outcome as 0.8.0 recorded them.
HIDDEN = [
    ("guest start 131 --reason payroll", "CVAULT", ANSWERED, "vault", "guest"),
    ("is safe1 up?", "D0", ANSWERED, "vault", "nodes"),
    ("reboot safe1 --reason payroll", "COPEN", REFUSED, "vault-2", "reboot"),
    ("gest start 131 --reason payroll", "CVAULT", REFUSED, None, None),
    ("gest start 131 --cluster=Vault", "COPEN", REFUSED, None, None),
    ("what about “safe1”", "COPEN", REFUSED, None, None),
    ("snooze all --reason payroll", "CVAULT", ANSWERED, None, "snooze"),
    ("overview --cluster vault", "COPEN", ANSWERED, None, "overview"),
    ("history 131 cluster:vault", "D0", ANSWERED, None, "history"),
    ("guest start 132", "CVAULT", None, None, None),
]
OPEN = [
    ("guest start 100 --reason patch", "COPEN", ANSWERED, "vault-2", "guest"),
    ("status --cluster vault-2", "CVAULT", ANSWERED, "vault-2", "status"),
    ("snooze pve01 --cluster vault-2 --reason patch", "CVAULT", ANSWERED, None, "snooze"),
    ("rebot safe10 pve01", "COPEN", REFUSED, None, None),
    ("help", "D0", ANSWERED, None, "help"),
    ("guest start 101", "COPEN", None, None, None),
]


def record_commands(ledger, commands):
    """Record them as if they had all arrived at once."""
    details = [{"key": f"command/{line}", "line": line, "channel": channel} for line, channel, *_ in commands]
    for detail in details:
        ledger.record(Event(EventType.COMMAND_RECEIVED, str(MEMBER.account), detail=detail | {"via": "slack"}))
    for detail, (_, _, kind, cluster, action) in zip(details, commands, strict=True):
        if kind:
            ledger.record(Event(kind, str(MEMBER.account), cluster, action, detail=detail | {"name": "alice"}))


@pytest.fixture
def audit(engine, ledger):
    record_commands(ledger, HIDDEN + OPEN)
    settings = AuditSettings(
        frozenset(ADDRESSES),
        rights=ReadPermissions(Scope.ALL),
        rules=(RESTRICTION,),
        channels=frozenset({"CVAULT", "COPEN", "CAUDIT"}),
        addresses=ADDRESSES,
    )
    return AuditService(store.SqlRecords(engine), Mock(), settings, lambda: 2 * NOON_US, Mock(), Mock())


def events_for(audit, who):
    entries = audit.records.page(AuditQuery(reach=audit.access_for(who)), limit=100).entries
    return [entry for entry in entries if "line" in entry.detail]


def lines_for(audit, who):
    return {entry.detail["line"] for entry in events_for(audit, who)}


def lines_of(commands):
    return {line for line, *_ in commands}


def answer(audit, line, who, channel="COPEN"):
    history = HistoryService(audit, ExportService(audit, Mock(), Mock()), lambda: make_processor({}, {}))
    return history.answer(parse(line, all_actions()), who, channel)


def test_barred_reader_sees_every_event_of_the_open_lines_and_no_other(audit):
    expected = [entry for entry in events_for(audit, MEMBER) if entry.detail["line"] in lines_of(OPEN)]
    assert events_for(audit, BOB) == expected
    assert lines_for(audit, MEMBER) == lines_of(HIDDEN + OPEN)
    assert not answer(audit, "audit text:payroll", BOB).data["events"]


@pytest.mark.parametrize(("channel", "shown"), [("COPEN", OPEN), ("CAUDIT", OPEN), ("CVAULT", HIDDEN + OPEN)])
def test_public_reply_shows_the_cluster_only_in_its_channel(audit, channel, shown):
    assert lines_for(replace(audit, audience=channel), MEMBER) == lines_of(shown)
    for line in ("audit --public", "audit chart --public", "history --public"):
        codes = [finding.code for finding in answer(audit, line, MEMBER, channel).findings]
        assert ("audit.restricted-left-out" in codes) == (shown is OPEN)


@pytest.mark.parametrize(("who", "option"), [(BOB, ""), (MEMBER, "--public")])
def test_single_event_follows_the_list(audit, who, option):
    for entry in events_for(audit, MEMBER):
        line = f"audit show {entry.seq} {option}"
        if entry.detail["line"] in lines_of(OPEN):
            assert answer(audit, line, who).headline.values["seq"] == entry.seq
        else:
            with pytest.raises(UserError) as refused:
                answer(audit, line, who)
            assert (refused.value.text.code == "audit.event-restricted") == bool(option)


@pytest.mark.parametrize("command", ["audit", "audit chart", "audit export", "history", "history export"])
@pytest.mark.parametrize("selector", ["cluster:vault", "--cluster vault"])
def test_public_search_for_the_cluster_is_refused_elsewhere(audit, command, selector):
    with pytest.raises(UserError) as refused:
        answer(audit, f"{command} {selector} --public", MEMBER)
    assert refused.value.text.code == "audit.cluster-restricted"
    assert answer(audit, f"{command} {selector} --public", MEMBER, "CVAULT")


@pytest.mark.parametrize("form", ["csv", "ocsf", "cef"])
@pytest.mark.parametrize(("channel", "is_shown"), [("COPEN", False), ("CVAULT", True), ("", True)])
def test_export_is_narrowed_when_it_is_written(audit, engine, tmp_path, form, channel, is_shown):
    exports = ExportService(audit, lambda _account: MEMBER, ExportFileWriter(engine, Mock(), None).write)
    spec = {"account": str(MEMBER.account), "asked": {}, "channel": channel, "format": form, "checkpoint": 0}
    (path,) = exports.write_files(json.dumps(spec), tmp_path)
    assert "guest start 100" in path.read_text()
    assert ("payroll" in path.read_text()) == is_shown


def test_default_cluster_takes_the_lines_of_other_channels(audit, ledger):
    addresses = {name: replace(address, is_default=name == "vault") for name, address in ADDRESSES.items()}
    audit = replace(audit, setting=replace(audit.setting, addresses=addresses))
    record_commands(ledger, [("snooze all", "D0", ANSWERED, None, "snooze"), ("gest 1", "D0", REFUSED, None, None)])
    assert lines_for(audit, BOB) == lines_of(OPEN)


def test_configuration_is_left_out_only_in_public(audit, ledger):
    ledger.record(Event(EventType.CONFIG_CHANGED, "bot", detail={"now": {"clusters.vault.nodes": "safe1"}}))
    assert answer(audit, "audit what:config", BOB).data["events"]
    assert not answer(audit, "audit what:config --public", MEMBER).data["events"]


@pytest.mark.parametrize(
    "rule", [Rule(groups=frozenset({"team"})), replace(RESTRICTION, actions=frozenset({"reboot"}))]
)
def test_other_rules_restrict_no_public_reply(audit, rule):
    audit = replace(audit, setting=replace(audit.setting, rules=(rule,)), audience="COPEN")
    assert lines_for(audit, MEMBER) == lines_of(HIDDEN + OPEN)
