"""`qdevice setup --prepare` and `qdevice remove --server`: reports."""

from dataclasses import replace
from typing import Any

import pytest

from bot.actions import load_actions
from bot.actions.qdevice import prepare, qnetd_host, remove, setup
from bot.cluster.host.apt import NAME, AptObstacle, AptTrial
from bot.cluster.quorum.qnetd import Qnetd
from bot.commands.syntax.parser import parse
from bot.core.action import Finding, PerNode, Severity
from bot.core.names import NodeName
from tests.actions.qdevice.helpers import QNETD, WITH_QDEVICE, RawAnswer, seen
from tests.actions.qdevice.qnetd_helpers import (
    LOGIN_ACCEPTED,
    NOT_INSTALLED,
    OFF,
    PREPARE,
    SERVER,
    TEMPORARY_LOGIN,
    connected_clusters,
    qnetd_answers,
    serving_answers,
    unprepared_answers,
)
from tests.cluster.host.apt_helpers import COMES, HALF, HEAD, HELD, INTERRUPTED

# Failure reports


def left(line: str, before: Any, after: Any, number: int) -> Any:
    command = parse(line, load_actions())
    assert command.subcommand.change is not None
    assert command.subcommand.change.failure_report is not None
    return command.subcommand.change.failure_report(command.args, before, after, number)


def codes(found: tuple[Finding, ...]) -> set[str]:
    return {one.code for one in found}


@pytest.mark.parametrize(
    ("answer", "wanted"),
    [
        ((100, COMES, HELD), qnetd_host.APT_LOCK_TIMEOUT),
        ((0, COMES, ""), qnetd_host.NOT_FETCHED),
        ((100, COMES, INTERRUPTED), qnetd_host._APT_FAILURES[AptObstacle.UNFINISHED][0]),
        (
            (100, HEAD, "E: Unable to locate package corosync-qdevice\n"),
            qnetd_host._APT_FAILURES[AptObstacle.UNKNOWN][0],
        ),
    ],
)
def test_failed_install_reports_apt_reason(answer: RawAnswer, wanted: Any) -> None:
    after = {**unprepared_answers(), ("pve02", f"={NAME}"): answer}
    report = left(PREPARE, seen(PREPARE, unprepared_answers()), seen(PREPARE, after), 0)
    assert report.headline.en == setup.FAILURE_HEADLINES[setup.SetupProgress.NOTHING].en
    assert {prepare.INSTALL_FAILED.code, wanted.code, prepare.LOGIN_REMOVED.code} <= codes(report.findings)
    assert report.next[0].render("en") == f"/pve-cluster {PREPARE}"


def test_partially_installed_package_is_reported() -> None:
    answers = {k: v for k, v in unprepared_answers().items() if k != ("pve02", "=corosync-qdevice-tool")}
    after = {**answers, ("pve02", f"={NAME}"): (0, HALF + HEAD, "")}
    report = left(PREPARE, seen(PREPARE, unprepared_answers()), seen(PREPARE, after), 0)
    assert {prepare.INSTALLED.code, prepare.HALF_INSTALLED.code} <= codes(report.findings)


def test_failed_qnetd_start_and_leftover_login_are_reported() -> None:
    stopped = seen(PREPARE, unprepared_answers(tool=OFF))
    assert prepare.QNETD_NOT_STARTED.code in codes(
        left(PREPARE, seen(PREPARE, unprepared_answers()), stopped, 2).findings
    )
    open_ = seen(
        PREPARE,
        {**unprepared_answers(tool=connected_clusters(), brief=TEMPORARY_LOGIN), ("pve01", "=trust"): LOGIN_ACCEPTED},
    )
    found = [
        one
        for one in left(PREPARE, seen(PREPARE, unprepared_answers()), open_, 5).findings
        if one.code == prepare.LOGIN_ACTIVE.code
    ]
    assert [one.fix.render("en") for one in found if one.fix] == [
        "To revoke it now, run on qnetd: sed -i '/pve-cluster-bot qdevice pve01$/d' /root/.ssh/authorized_keys"
    ]


def test_a_setup_that_was_prepared_says_nothing_of_a_login_that_is_gone() -> None:
    command = parse(PREPARE, load_actions())
    after = seen(
        PREPARE,
        {
            **qnetd_answers(tool=connected_clusters("pve-lab")),
            ("pve01", "=trust"): unprepared_answers()["pve01", "=trust"],
        },
        WITH_QDEVICE,
    )
    report = command.subcommand.report(command.args, seen(PREPARE, unprepared_answers()), after)
    assert (report.level, report.findings) == (Severity.GOOD, ())
    for brief, wanted in ((TEMPORARY_LOGIN, prepare.LOGIN_ACTIVE), ((1, "", ""), prepare.ROOT_LOGIN_KEPT)):
        answers = {
            **qnetd_answers(tool=connected_clusters("pve-lab"), brief=brief),
            ("pve01", "=trust"): LOGIN_ACCEPTED,
        }
        found = command.subcommand.report(
            command.args, seen(PREPARE, unprepared_answers()), seen(PREPARE, answers, WITH_QDEVICE)
        ).findings
        assert codes(found) == {wanted.code}, "what is not ours to end is no warning"


@pytest.mark.parametrize(
    ("says", "wanted", "next_"),
    [
        ({"tool": connected_clusters()}, remove.QNETD_RUNNING, SERVER),
        ({"tool": OFF}, remove.QNETD_STOPPED, SERVER),
        ({"tool": NOT_INSTALLED}, remove.QNETD_REMOVED, "status"),
        ({"tool": (9, "", "odd")}, remove.QNETD_UNKNOWN, SERVER),
        ({"tool": connected_clusters("other")}, remove.QNETD_IN_USE, SERVER),
        ({"tool": OFF, "apt": (100, HEAD, HELD)}, qnetd_host.APT_LOCK_TIMEOUT, SERVER),
        ({"tool": OFF, "apt": (100, HEAD, INTERRUPTED)}, remove.QNETD_DPKG_INTERRUPTED, SERVER),
    ],
)
def test_qnetd_leftovers_are_reported(says: dict[str, RawAnswer], wanted: Any, next_: str) -> None:
    report = left(SERVER, seen(SERVER, serving_answers(), WITH_QDEVICE), seen(SERVER, serving_answers(**says)), 2)
    assert report.headline.en == remove.REMOVED.en
    assert wanted.code in codes(report.findings)
    assert f"/pve-cluster {next_}" in [one.render("en") for one in report.next]


def test_remaining_qnetd_is_not_ok() -> None:
    command, before = parse(SERVER, load_actions()), seen(SERVER, serving_answers(), WITH_QDEVICE)
    there, gone = (seen(SERVER, serving_answers(tool=tool)) for tool in (connected_clusters(), NOT_INSTALLED))
    assert command.subcommand.report(command.args, before, there).level is Severity.WARNING
    assert command.subcommand.report(command.args, before, gone).level is Severity.GOOD


def test_state_of_unreachable_host_is_unknown() -> None:
    after = replace(seen(PREPARE, unprepared_answers()), qnetd=PerNode[Qnetd]({}, {}), apt=PerNode[AptTrial]({}, {}))
    report = left(PREPARE, seen(PREPARE, unprepared_answers()), after, 1)
    assert [one.text.render("en") for one in report.findings if one.level is Severity.UNKNOWN] == [
        "Cannot check whether corosync-qnetd is installed on qnetd"
    ]
    assert NodeName("qnetd") == QNETD
