"""What is told after HA's verbs, and by `ha status`: from what is seen, never from what was said."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from bot.action import EachNode, Level, NoArgs, Report
from bot.actions.ha import reminder, status, told, words
from bot.actions.ha.facts import Adding, Disarming, Facts, OfService, Setting
from bot.actions.ha.typed import Sid, State
from bot.cluster import ha_findings
from bot.cluster.ha import Ha
from bot.cluster.ha_resources import HaResource, HaResources
from bot.text import Refused, Text, same
from tests.actions.kept_cluster import HA, UNUSED, WANTED, disarmed, everywhere, facts, lrms, maintained, off, seen
from tests.actions.test_ha import NOBODY

SID = Sid("vm:100")


def still_armed() -> dict[str, Any]:
    known = maintained()
    return known | {"ha": replace(known["ha"], disarm="disarmed")}


def ends(report: Report) -> tuple[Level, str]:
    return report.level, report.headline.en


@pytest.mark.parametrize(
    ("state", "other", "level", "text"),
    [
        ("started", seen("started"), Level.GOOD, told.KEPT),
        ("started", {"ha": replace(HA, running=frozenset())}, Level.WARNING, told.NOT_YET),
        ("started", {**UNUSED, "services": WANTED}, Level.WARNING, told.NOT_YET),
        ("started", seen("request_start"), Level.WARNING, told.NOT_YET),
        ("started", UNUSED, Level.BAD, told.NOT_TOLD),
        ("stopped", seen("stopped"), Level.BAD, told.NOT_TOLD),
        ("stopped", seen("started", "stopped"), Level.WARNING, told.NOT_YET),
        ("stopped", seen("stopped", "stopped"), Level.GOOD, told.KEPT),
        ("stopped", seen("error", "stopped"), Level.BAD, told.FAILED),
        ("ignored", seen("ignored", "ignored"), Level.GOOD, told.KEPT),
        ("ignored", {"ha": Ha(), "services": HaResources({"vm:100": HaResource("ignored")})}, Level.GOOD, told.KEPT),
        ("ignored", seen("started", "ignored"), Level.WARNING, told.NOT_YET),
        ("started", {"ha": NOBODY}, Level.UNKNOWN, words.NOT_SEEN),
    ],
)
def test_whether_ha_has_done_it(state: str, other: dict[str, Any], level: Level, text: Text) -> None:
    after = facts(**other)
    for report in (
        told.added(Adding(SID, state=State(state)), facts(), after),
        told.was_set(Setting(SID, state=State(state)), facts(), after),
    ):
        assert ends(report) == (level, text.en)


@pytest.mark.parametrize(
    ("other", "level", "text"),
    [
        (UNUSED, Level.GOOD, told.GONE),
        ({"services": HaResources()}, Level.WARNING, told.STILL_SEEN),
        ({}, Level.BAD, told.STILL_TOLD),
        ({"services": NOBODY}, Level.UNKNOWN, words.NOT_SEEN),
    ],
)
def test_whether_it_let_go(other: dict[str, Any], level: Level, text: Text) -> None:
    assert ends(told.removed(OfService(SID), facts(), facts(**other))) == (level, text.en)


@pytest.mark.parametrize(
    ("other", "disarms", "arms"),
    [
        (disarmed(), (Level.GOOD, told.IS_DISARMED), (Level.WARNING, told.STILL_DISARMED)),
        (still_armed(), (Level.WARNING, told.KEEPS_SOME), (Level.WARNING, told.STILL_DISARMED)),
        (disarmed("disarming"), (Level.WARNING, told.DISARMS), (Level.WARNING, told.STILL_DISARMED)),
        ({}, (Level.WARNING, told.STILL_ARMED), (Level.GOOD, told.IS_ARMED)),
        ({"ha": NOBODY}, (Level.UNKNOWN, words.NOT_SEEN), (Level.UNKNOWN, words.NOT_SEEN)),
    ],
)
def test_whether_it_is_armed(other: dict[str, Any], disarms: tuple[Level, Text], arms: tuple[Level, Text]) -> None:
    after = facts(**other)
    assert ends(told.disarmed(Disarming(), facts(), after)) == (disarms[0], disarms[1].en)
    assert ends(told.armed(NoArgs(), facts(), after)) == (arms[0], arms[1].en)


def test_what_is_left_is_never_good_and_says_that_ha_goes_on() -> None:
    report = told.left(told.added(Adding(SID), facts(), facts()))
    assert (report.level, report.findings[0].code) == (Level.WARNING, told.MAYBE.code)
    assert told.left(told.removed(OfService(SID), facts(), facts())).level is Level.BAD


def test_people_are_reminded_until_it_is_armed_again() -> None:
    report = reminder.remind(Disarming(), facts(**disarmed()))
    assert report is not None
    assert report.findings[0].ask == "ha arm"
    assert reminder.remind(Disarming(), facts()) is None
    with pytest.raises(Refused):
        reminder.remind(Disarming(), facts(ha=NOBODY))


def test_a_node_without_quorum_does_not_end_the_reminders_with_its_old_state() -> None:
    with pytest.raises(Refused):
        reminder.remind(Disarming(), facts(off("pve02", "pve03")))


def test_where_no_node_answers_the_status_says_why() -> None:
    known = facts()
    dark = replace(known, quorum=EachNode({}, dict.fromkeys(known.quorum.by_node, same("no route"))))
    report = status.report(NoArgs(), dark, dark)
    assert (report.level, len(report.findings)) == (Level.UNKNOWN, 3)
    assert "no route" in report.findings[0].text.to("en")


def shown(known: Facts) -> Report:
    return status.report(NoArgs(), known, known)


def test_status_where_all_is_well() -> None:
    report = shown(facts())
    assert report.level is Level.GOOD
    assert report.headline.to("en") == "HA looks after 1 guest; pve02 decides; watchdogs armed on pve01"
    services, nodes = report.tables
    assert services.rows == (("vm:100", "db", "pve01", "started", "started", "–"),)
    assert [(row[0], row[4]) for row in nodes.rows] == [("pve01", "1"), ("pve02", "0"), ("pve03", "0")]
    assert report.data["services"] == {"vm:100": {"node": "pve01", "state": "started", "asked": "started"}}


def test_status_where_ha_looks_after_nothing() -> None:
    assert ends(shown(facts(**UNUSED))) == (Level.NOTE, status.UNUSED.en)


def test_status_where_nobody_says() -> None:
    assert ends(shown(facts(ha=NOBODY))) == (Level.UNKNOWN, words.NOT_SEEN.en)


@pytest.mark.parametrize(
    ("other", "text", "ask"),
    [
        (seen("error"), ha_findings.IN_ERROR, ""),
        (seen("stopped", "disabled"), status.IS_DISABLED, "ha set vm:100 --state started"),
        (seen("started", sid="vm:777"), status.NO_GUEST, "ha remove vm:777"),
        ({"lrm": lrms("pve02")}, status.IN_MAINTENANCE, ""),
        (
            {"lrm": lrms("pve02"), "ha": replace(HA, asked=frozenset({"pve02"}))},
            status.IN_MAINTENANCE,
            "maintenance leave pve02",
        ),
        ({"ha": replace(HA, disarm="disarmed")}, None, "ha arm"),
    ],
)
def test_status_names_what_is_wrong_and_what_mends_it(other: dict[str, Any], text: Text | None, ask: str) -> None:
    [found] = shown(facts(**other)).findings
    assert found.ask == ask
    assert text is None or found.code == text.code


def test_status_without_quorum_says_who_resets_itself() -> None:
    found = [one for one in shown(facts(off("pve02", "pve03"))).findings if one.code == status.NO_QUORUM.code]
    assert [(one.level, one.ask) for one in found] == [(Level.BAD, "diagnose quorum")]


def test_status_reports_stale_lrms_with_and_without_services() -> None:
    found = shown(facts(lrm=everywhere(replace(lrms(at_s=1), asked_at_s=1_000)))).findings
    codes = {one.text.values["node"]: one.code for one in found}
    assert codes == {"pve01": "ha.lrm-stale", "pve02": "ha.standby-lrm-stale", "pve03": "ha.standby-lrm-stale"}
