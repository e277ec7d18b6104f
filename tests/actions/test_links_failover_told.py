"""links test: what is said of how it ended, and of what is left of it."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from bot.action import EachNode, Level
from bot.actions.links import told_failover
from bot.actions.links.failover_facts import Facts
from bot.cluster.clock import Clock
from bot.cluster.corosync_conf import CorosyncConf
from bot.cluster.corosync_document import parse, render, with_value
from bot.cluster.corosync_log import CorosyncLog
from bot.cluster.journal import LogLine
from bot.cluster.link_cut import DELETE, TABLE
from bot.cluster.link_record import LinkRecord
from bot.cluster.nft_tables import NftTables
from bot.cluster.quorum import Quorum
from bot.cluster.revert_timer import RevertTimer
from bot.demo.cluster.situation import Power
from bot.slack.parts import shown
from bot.text import same
from tests.actions.cut_cluster import ARGS, NOW, PVE01, PVE02, PVE03, alone, cut, facts, on, without
from tests.actions.live_cluster import Live

CUT_US = 1_795_600_000_000_000


# What is told afterwards


def ring() -> str:
    view = NOW.quorum.by_node[PVE02].view
    assert view is not None
    return view.ring


WHOLE = LinkRecord(1, ring(), True, CUT_US, 670, 680, 1150, held=True)


def turned(*turns: tuple[int, int, str], late_ms: int = 0) -> CorosyncLog:
    """Milliseconds after the cut, the peer, up or down; by a clock that is *late_ms* ahead."""
    turns = tuple((ms + late_ms, peer, state) for ms, peer, state in turns)
    return CorosyncLog(
        tuple(
            LogLine(CUT_US + ms * 1000, f"[KNET  ] link: host: {peer} link: 1 is {state}") for ms, peer, state in turns
        )
    )


def after(record: LinkRecord, **other: Any) -> Facts:
    """Down and up by every log; and an earlier test that is none of it."""
    own = turned(
        (-60_000, 1, "down"), (-50_000, 1, "up"), (600, 1, "down"), (640, 3, "down"), (16000, 1, "up"), (16200, 3, "up")
    )
    others = ((-60_000, 2, "down"), (-50_000, 2, "up"), (610, 2, "down"), (700, 3, "down"), (16100, 2, "up"))
    log = EachNode({PVE01: turned(*others), PVE02: own, PVE03: turned(*others, late_ms=2000)}, {})
    clock = EachNode({PVE01: Clock(0, 9), PVE02: Clock(0, 9), PVE03: Clock(2_000_000, 9)}, {})
    return replace(NOW, record=on(PVE02, record, NOW.record), log=log, **{"clock": clock, **other})


def test_the_report_says_how_fast_another_link_carried_from_every_view() -> None:
    report = told_failover.report(ARGS, NOW, after(WHOLE))
    assert report.level is Level.GOOD
    assert report.headline.to("en").startswith("The failover works: 0.7 s after link 1 of pve02 was cut")
    assert [tuple(shown(cell, "fr") for cell in row[:3]) for row in report.tables[0].rows] == [
        ("pve02", "0,6 s", "16,2 s"),
        ("pve01", "0,6 s", "16,1 s"),
        ("pve03", "0,6 s", "16,1 s"),
    ]
    assert [row[3] for row in report.tables[0].rows] == [told_failover.HELD[True]] * 3
    assert report.data["switched_ms"] == 680


def test_without_a_clock_to_go_by_no_time_is_told() -> None:
    unknown = EachNode({PVE02: Clock(0, 9), PVE03: Clock(2_000_000, 9)}, {PVE01: same("no route")})
    report = told_failover.report(ARGS, NOW, after(WHOLE, clock=unknown))
    assert [shown(row[1], "en") for row in report.tables[0].rows] == ["0.6 s", "–", "0.6 s"]


@pytest.mark.parametrize(("mode", "shared"), [("rr", True), ("active", True), ("passive", True), ("rr", False)])
def test_where_several_links_carry_no_time_of_a_switch_is_claimed(mode: str, shared: bool) -> None:  # noqa: FBT001 - a table's cell
    """A third link that some nodes use, or another mode: the first packet over another link says nothing."""
    conf = {node: moded(one, mode) for node, one in NOW.conf.by_node.items()}
    done = after(replace(WHOLE, shared=shared), conf=EachNode(conf, {}))
    report = told_failover.report(ARGS, NOW, done)
    assert report.headline.en == told_failover.SHARED.en
    assert report.data["switched_ms"] is None
    assert [pair[0].en for pair in report.pairs] == [told_failover.DOWN_AFTER.en, told_failover.BACK_AFTER.en]


def moded(conf: CorosyncConf, mode: str) -> CorosyncConf:
    return CorosyncConf.of(parse(render(with_value(conf.root, ("totem", "link_mode"), mode))))


def test_of_a_spare_link_nothing_is_said_to_have_switched() -> None:
    report = told_failover.report(ARGS, NOW, after(replace(WHOLE, carried=False)))
    assert report.headline.en == told_failover.SPARE.en
    assert told_failover.SWITCHED_AFTER not in [name for name, _ in report.pairs]


def test_a_ring_that_is_another_afterwards_is_no_success() -> None:
    view = NOW.quorum.by_node[PVE03].view
    assert view is not None
    other = Quorum(replace(view, ring="1.ff"))
    report = told_failover.report(ARGS, NOW, after(WHOLE, quorum=on(PVE03, other, NOW.quorum)))
    assert (report.level, report.headline.en) == (Level.BAD, told_failover.CHANGED.en)


def test_a_node_that_says_nothing_afterwards_leaves_a_doubt() -> None:
    report = told_failover.report(ARGS, NOW, after(WHOLE, quorum=without(PVE03, NOW.quorum)))
    assert report.level is Level.WARNING
    assert report.findings[0].text.to("en") == "How these lived through it is not known: pve03"


def test_a_link_that_is_down_again_is_a_warning() -> None:
    down = replace(after(WHOLE), stats=cut(("pve03", 1)).stats)
    assert told_failover.report(ARGS, NOW, down).headline.en == told_failover.NOT_BACK.en


def test_the_record_of_an_earlier_test_is_not_taken_for_this_one() -> None:
    same_as_before = after(WHOLE)
    report = told_failover.report(ARGS, same_as_before, replace(same_as_before))
    assert report.headline.en == told_failover.NOT_SEEN.en


def test_who_takes_over_takes_the_record_that_is_there() -> None:
    there = after(WHOLE)
    assert told_failover.report(ARGS, there, there).level is Level.GOOD


# What is left


def left(seen: Facts, before: Facts = NOW) -> Any:
    return told_failover.left(ARGS, before, seen, 0)


def test_a_table_that_is_still_there_goes_at_a_time_that_is_told() -> None:
    there = on(PVE02, NftTables((f"inet {TABLE}",)), NOW.tables)
    timer = on(PVE02, RevertTimer(CUT_US + 20_000_000), NOW.timer)
    report = left(replace(NOW, tables=there, timer=timer))
    assert report.headline.to("en").endswith("the timer on the node ends that at 2026-11-25 09:47:00 UTC")
    assert report.code[0].lines == DELETE


def test_a_table_without_a_timer_is_told_with_the_command_to_copy() -> None:
    report = left(replace(NOW, tables=on(PVE02, NftTables((f"inet {TABLE}",)), NOW.tables)))
    assert (report.level, report.headline.en) == (Level.BAD, told_failover.NO_TIMER.en)
    assert report.code[0].lines == DELETE


def test_a_timer_that_the_node_says_nothing_of_is_not_told_to_be_none() -> None:
    tables = on(PVE02, NftTables((f"inet {TABLE}",)), NOW.tables)
    report = left(replace(NOW, tables=tables, timer=without(PVE02, NOW.timer)))
    assert (report.level, report.headline.en) == (Level.UNKNOWN, told_failover.TIMER_UNKNOWN.en)
    assert report.code[0].lines == DELETE


def test_a_node_that_says_nothing_is_told_to_end_by_itself() -> None:
    report = left(replace(NOW, tables=without(PVE02, NOW.tables)))
    assert (report.level, report.headline.en) == (Level.UNKNOWN, told_failover.UNHEARD.en)
    assert report.code[0].lines == DELETE


@pytest.mark.parametrize("word", told_failover.LOST)
def test_why_it_was_given_up_is_told(word: str) -> None:
    report = left(replace(NOW, record=on(PVE02, LinkRecord(1, "1.2e", lost=word), NOW.record)))
    assert report.headline.en == told_failover.LOST[word].en


def test_nothing_is_claimed_of_a_record_of_before() -> None:
    old = replace(NOW, record=on(PVE02, LinkRecord(1, "1.2e", lost="ring"), NOW.record))
    assert left(replace(old), old).headline.en == told_failover.NOTHING_CUT.en
    assert left(old, old).headline.en == told_failover.NOTHING_CUT.en, "whoever began it died"


def test_a_node_that_is_away_since_is_told() -> None:
    gone = Live()
    gone.cluster.power("pve03", Power.OFF)
    report = left(facts(gone))
    assert [finding.text.to("en") for finding in report.findings] == ["pve03 is not in the ring now"]
    assert [finding.code for finding in left(alone()).findings] == [told_failover.NO_QUORUM_NOW.code]
