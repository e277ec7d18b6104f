"""qdevice setup --prepare and remove --server: what is told of what is left."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from bot.action import EachNode, Finding, Level
from bot.actions import load_actions
from bot.actions.qdevice import told_apt, told_prepare, told_remove, told_server, told_setup
from bot.cluster.apt import NAME, AptTrial, Obstacle
from bot.cluster.qnetd import Qnetd
from bot.command_line import parse
from bot.names import NodeName
from tests.actions.lone_pair import QNETD, WITH, Says
from tests.actions.outside_host import (
    BRIEF,
    LET_IN,
    NOT_INSTALLED,
    OFF,
    PREPARE,
    SERVER,
    bare,
    host,
    listed,
    served,
)
from tests.actions.test_qdevice_prepare import seen
from tests.cluster.test_apt import COMES, HALF, HEAD, HELD, INTERRUPTED

# What is left


def left(line: str, before: Any, after: Any, number: int) -> Any:
    command = parse(line, load_actions())
    assert command.verb.change is not None
    assert command.verb.change.left is not None
    return command.verb.change.left(command.args, before, after, number)


def codes(found: tuple[Finding, ...]) -> set[str]:
    return {one.code for one in found}


@pytest.mark.parametrize(
    ("said", "wanted"),
    [
        ((100, COMES, HELD), told_apt.HELD),
        ((0, COMES, ""), told_apt.NOT_FETCHED),
        ((100, COMES, INTERRUPTED), told_apt._WHY[Obstacle.UNFINISHED][0]),
        ((100, HEAD, "E: Unable to locate package corosync-qdevice\n"), told_apt._WHY[Obstacle.UNKNOWN][0]),
    ],
)
def test_why_a_package_did_not_come_is_told_as_apt_says_it_then(said: Says, wanted: Any) -> None:
    after = {**bare(), ("pve02", f"={NAME}"): said}
    report = left(PREPARE, seen(PREPARE, bare()), seen(PREPARE, after), 0)
    assert report.headline.en == told_setup.LEFT[told_setup.State.NOTHING].en
    assert {told_prepare.LACKS.code, wanted.code, told_prepare.NOT_LET_IN.code} <= codes(report.findings)
    assert report.next[0].to("en") == f"/pve-cluster {PREPARE}"


def test_a_package_that_is_half_there_is_told() -> None:
    answers = {k: v for k, v in bare().items() if k != ("pve02", "=corosync-qdevice-tool")}
    after = {**answers, ("pve02", f"={NAME}"): (0, HALF + HEAD, "")}
    report = left(PREPARE, seen(PREPARE, bare()), seen(PREPARE, after), 0)
    assert {told_prepare.HAS.code, told_prepare.HALF.code} <= codes(report.findings)


def test_a_qnetd_that_does_not_start_and_a_login_that_is_still_there_are_told() -> None:
    stopped = seen(PREPARE, bare(tool=OFF))
    assert told_prepare.OFF.code in codes(left(PREPARE, seen(PREPARE, bare()), stopped, 2).findings)
    open_ = seen(PREPARE, {**bare(tool=listed(), brief=BRIEF), ("pve01", "=trust"): LET_IN})
    found = [
        one
        for one in left(PREPARE, seen(PREPARE, bare()), open_, 5).findings
        if one.code == told_prepare.STILL_LET_IN.code
    ]
    assert [one.fix.to("en") for one in found if one.fix] == [
        "To end it now, on qnetd: sed -i '/pve-cluster-bot qdevice pve01$/d' /root/.ssh/authorized_keys"
    ]


def test_a_setup_that_was_prepared_says_nothing_of_a_login_that_is_gone() -> None:
    command = parse(PREPARE, load_actions())
    after = seen(PREPARE, {**host(tool=listed("pve-lab")), ("pve01", "=trust"): bare()["pve01", "=trust"]}, WITH)
    report = command.verb.report(command.args, seen(PREPARE, bare()), after)
    assert (report.level, report.findings) == (Level.GOOD, ())
    for brief, wanted in ((BRIEF, told_prepare.STILL_LET_IN), ((1, "", ""), told_prepare.KEEPS)):
        answers = {**host(tool=listed("pve-lab"), brief=brief), ("pve01", "=trust"): LET_IN}
        found = command.verb.report(command.args, seen(PREPARE, bare()), seen(PREPARE, answers, WITH)).findings
        assert codes(found) == {wanted.code}, "what is not ours to end is no warning"


@pytest.mark.parametrize(
    ("says", "wanted", "next_"),
    [
        ({"tool": listed()}, told_server.RUNS, SERVER),
        ({"tool": OFF}, told_server.STOPPED, SERVER),
        ({"tool": NOT_INSTALLED}, told_server.GONE, "status"),
        ({"tool": (9, "", "odd")}, told_server.UNSEEN, SERVER),
        ({"tool": listed("other")}, told_server.OTHERS, SERVER),
        ({"tool": OFF, "apt": (100, HEAD, HELD)}, told_apt.HELD, SERVER),
        ({"tool": OFF, "apt": (100, HEAD, INTERRUPTED)}, told_server.UNFINISHED, SERVER),
    ],
)
def test_what_is_left_of_qnetd_is_told(says: dict[str, Says], wanted: Any, next_: str) -> None:
    report = left(SERVER, seen(SERVER, served(), WITH), seen(SERVER, served(**says)), 2)
    assert report.headline.en == told_remove.GONE.en
    assert wanted.code in codes(report.findings)
    assert f"/pve-cluster {next_}" in [one.to("en") for one in report.next]


def test_a_qnetd_that_is_still_there_is_no_good_end() -> None:
    command, before = parse(SERVER, load_actions()), seen(SERVER, served(), WITH)
    there, gone = (seen(SERVER, served(tool=tool)) for tool in (listed(), NOT_INSTALLED))
    assert command.verb.report(command.args, before, there).level is Level.WARNING
    assert command.verb.report(command.args, before, gone).level is Level.GOOD


def test_what_a_host_that_says_nothing_now_may_have_is_told_as_unknown() -> None:
    after = replace(seen(PREPARE, bare()), qnetd=EachNode[Qnetd]({}, {}), apt=EachNode[AptTrial]({}, {}))
    report = left(PREPARE, seen(PREPARE, bare()), after, 1)
    assert [one.text.to("en") for one in report.findings if one.level is Level.UNKNOWN] == [
        "qnetd does not say whether it has corosync-qnetd now"
    ]
    assert NodeName("qnetd") == QNETD
