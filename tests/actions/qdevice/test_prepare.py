"""`qdevice setup --prepare` and `qdevice remove --server`: checks and plans."""

from dataclasses import replace
from typing import Any

import pytest

from bot.actions import load_actions
from bot.cluster.host.apt import NAME
from bot.commands.syntax.parser import parse
from bot.core.action import Severity
from tests.actions.qdevice.helpers import (
    ADDRESS,
    PAIR,
    QNETD,
    SETUP,
    WITH_QDEVICE,
    Answers,
    RawAnswer,
    blocker_texts,
    findings,
    pair,
    plan,
    seen,
)
from tests.actions.qdevice.qnetd_helpers import (
    LOGIN_ACCEPTED,
    NOT_INSTALLED,
    NOTHING_TO_DO,
    OFF,
    PREPARE,
    SERVER,
    TAG,
    TEMPORARY_LOGIN,
    connected_clusters,
    qnetd_answers,
    serving_answers,
    signed_clusters,
    unprepared_answers,
)
from tests.cluster.host.apt_helpers import COMES, GOES, HALF, HEAD, HELD, INTERRUPTED, RENEWS


def blockers_for(line: str, answers: Answers, layout: Any = PAIR) -> list[str]:
    return blocker_texts(line, pair(layout, instead=answers), beside=True)


def test_plan_adds_each_missing_prerequisite_and_revokes_login() -> None:
    steps = plan(PREPARE, unprepared_answers())
    assert [(step.on, step.argv[0], step.argv[-1]) for step in steps[:3]] == [
        ("pve02", "env", "corosync-qdevice"),
        (QNETD, "env", "corosync-qnetd"),
        (QNETD, "systemctl", "corosync-qnetd"),
    ]
    assert [(step.on, step.argv[3]) for step in (*steps[3:5], *steps[6:])] == [
        ("pve01", "know"),
        (QNETD, "admit"),
        (QNETD, "dismiss"),
        ("pve01", "forget"),
    ]
    assert steps[5].argv == ("pvecm", "qdevice", "setup", ADDRESS)
    assert steps[3].argv[4:] == steps[7].argv[4:], "the very lines that were put there"
    assert steps[3].argv[4].startswith(f"{ADDRESS} ssh-ed25519 AAAA")
    assert steps[4].argv[5:] == steps[6].argv[4:6], "the very key and comment"
    assert "10.0.0.11" in steps[4].argv[4].split(",")
    assert all(f"grep -qxF {ADDRESS} ||" in step.guard for step in steps if step.on == QNETD)


def test_existing_prerequisites_are_skipped() -> None:
    answers = {
        **qnetd_answers(),
        ("pve01", "=trust"): LOGIN_ACCEPTED,
        **{(node, f"={NAME}"): NOTHING_TO_DO for node in PAIR.nodes},
    }
    assert [step.argv[0] for step in plan(PREPARE, answers)] == ["pvecm"]
    assert [step.argv[0] for step in plan(PREPARE, {**answers, **qnetd_answers(tool=OFF)})] == ["systemctl", "pvecm"]


def test_leftover_temporary_login_is_revoked_at_the_end() -> None:
    """A leftover temporary login expires within the hour, so it is granted again and then fully revoked."""
    nothing = {(node, f"={NAME}"): NOTHING_TO_DO for node in PAIR.nodes}
    open_ = {**qnetd_answers(brief=TEMPORARY_LOGIN), ("pve01", "=trust"): LOGIN_ACCEPTED, **nothing}
    steps = plan(PREPARE, open_)
    assert [(step.on, step.argv[3] if step.argv[0] == "sh" else step.argv[0]) for step in steps] == [
        ("pve01", "know"),
        (QNETD, "admit"),
        ("pve01", "pvecm"),
        (QNETD, "dismiss"),
        ("pve01", "forget"),
    ]
    assert steps[3].argv[5] == TAG


@pytest.mark.parametrize(
    "line",
    [
        TEMPORARY_LOGIN[1].replace("pve01", "pve011"),
        TEMPORARY_LOGIN[1].replace("restrict,", "").replace('expiry-time="202601021504",', "").split(" ", 1)[1],
        "odd pve-cluster-bot qdevice pve01\n",
    ],
)
def test_foreign_or_permanent_keys_are_not_revoked(line: str) -> None:
    nothing = {(node, f"={NAME}"): NOTHING_TO_DO for node in PAIR.nodes}
    open_ = {**qnetd_answers(brief=(0, line, "")), ("pve01", "=trust"): LOGIN_ACCEPTED, **nothing}
    assert [step.argv[0] for step in plan(PREPARE, open_)] == ["pvecm"]


def test_packages_to_install_are_shown() -> None:
    texts = [found.text.render("en") for found in findings(PREPARE, pair(instead=unprepared_answers()), beside=True)]
    assert "apt will install corosync-qdevice 3.0.3-1 on pve02" in texts
    assert "apt will install corosync-qnetd 3.0.3-1 on qnetd" in texts


@pytest.mark.parametrize(
    ("says", "wanted"),
    [
        ({("pve02", f"={NAME}"): (100, COMES, INTERRUPTED)}, "dpkg on pve02 has an unfinished operation"),
        ({("pve01", f"={NAME}"): (0, HALF + HEAD, "")}, "dpkg on pve01 has an unfinished operation"),
        (
            {("pve02", f"={NAME}"): (100, HEAD, "E: Unable to locate package corosync-qdevice\n")},
            "apt on pve02 cannot find",
        ),
        (
            {("pve02", f"={NAME}"): (100, HEAD, "E: The list of sources could not be read.\n")},
            "The apt dry run for corosync-qdevice failed on pve02",
        ),
        ({("pve02", f"={NAME}"): (0, RENEWS, "")}, "Installing corosync-qdevice on pve02 would also upgrade"),
        ({("pve02", f"={NAME}"): (127, "", "not found")}, "Cannot check apt's planned changes on pve02"),
        (
            unprepared_answers(apt=(127, "", "not found")),
            "Cannot check apt's planned changes on the qnetd host qnetd",
        ),
        (
            unprepared_answers(tool=(9, "", "odd")),
            "Cannot check the qnetd service on the qnetd host qnetd",
        ),
        (unprepared_answers(addr=(0, "[]", "")), "The configured qnetd host, qnetd, does not have the address"),
        (
            unprepared_answers(brief=(2, "", "grep: Permission denied\n")),
            "Cannot check the temporary logins on the qnetd host qnetd",
        ),
        (
            unprepared_answers(keys=(1, "", "head: cannot open 'x' for reading: No such file or directory\n")),
            "qnetd has no SSH host",
        ),
    ],
)
def test_each_preparation_blocker_is_reported(says: Answers, wanted: str) -> None:
    assert any(text.startswith(wanted) for text in blockers_for(PREPARE, {**unprepared_answers(), **says}))


def test_prepare_and_server_options_require_qnetd_login() -> None:
    for line, layout in ((PREPARE, PAIR), (SERVER, WITH_QDEVICE)):
        found = blocker_texts(line, pair(layout, instead={(n, f"={NAME}"): NOTHING_TO_DO for n in PAIR.nodes}))
        assert found == ["This option needs a login on the qnetd host, but none is configured"]


def test_concurrent_apt_is_awaited_and_reported() -> None:
    answers = {**unprepared_answers(), ("pve02", f"={NAME}"): (100, COMES, HELD)}
    assert blockers_for(PREPARE, answers) == []
    matches = [
        found for found in findings(PREPARE, pair(instead=answers), beside=True) if found.code == "qdevice.apt-busy"
    ]
    assert [found.level for found in matches] == [Severity.WARNING]


@pytest.mark.parametrize("port_state", ["124|", "1|Connection refused"])
def test_only_a_port_that_the_plan_opens_may_be_closed(port_state: str) -> None:
    ways: Answers = {(node, "=paths"): (0, f"tcp {ADDRESS} 5403 {port_state}\n", "") for node in PAIR.nodes}
    found = blockers_for(PREPARE, {**unprepared_answers(), **ways})
    assert [text.partition(" cannot reach")[0] for text in found] == (
        [] if "refused" in port_state else ["pve01, pve02"]
    )
    runs = unprepared_answers(tool=connected_clusters())
    assert len(blockers_for(PREPARE, {**runs, **ways})) == 1, "qnetd runs, so nothing would open it"


@pytest.mark.parametrize(("beside", "wanted"), [(True, PREPARE), (False, "")])
def test_missing_prerequisite_offers_prepare_when_possible(beside: bool, wanted: str) -> None:  # noqa: FBT001 - parametrized
    found = [one for one in findings(SETUP, pair(instead=unprepared_answers()), beside=beside) if one.blocks]
    mended = [one for one in found if one.code in {"qdevice.setup-package-missing", "qdevice.root-key-rejected"}]
    assert [one.command for one in mended] == [wanted, wanted]
    assert all(one.fix and "--prepare" in one.fix.render("en") for one in mended)


def test_a_typed_line_is_repeated_whole() -> None:
    args = parse(f"{SETUP} --network 10.0.1.0/24 --force", load_actions()).args
    assert args.command_line(prepare=True) == f"{SETUP} --network 10.0.1.0/24 --force --prepare"
    assert parse(args.command_line(prepare=False), load_actions()).args == args


# remove --server


def test_qnetd_is_stopped_and_removed_after_the_device() -> None:
    first, _, _, stop, remove = plan(SERVER, serving_answers(), WITH_QDEVICE)
    assert first.argv == ("pvecm", "qdevice", "remove")
    assert (stop.on, stop.argv) == (QNETD, ("systemctl", "disable", "--now", "corosync-qnetd"))
    assert (remove.on, remove.argv[-2:]) == (QNETD, ("remove", "corosync-qnetd"))
    assert all(
        "cluster-pve-lab.crt" in step.guard and "corosync-qnetd-tool -l" in step.guard for step in (stop, remove)
    )


def test_qnetd_can_be_removed_after_device_is_gone() -> None:
    assert [step.on for step in plan(SERVER, serving_answers(tool=connected_clusters()))] == [QNETD, QNETD]
    gone = serving_answers(tool=NOT_INSTALLED)
    assert blockers_for(SERVER, gone) == ["No QDevice is configured, and no node has leftovers"]
    assert [step.on for step in plan(SERVER, gone, WITH_QDEVICE)] == ["pve01", "pve01", "pve02"]


@pytest.mark.parametrize(
    ("says", "wanted"),
    [
        (
            {"tool": connected_clusters("pve-lab", "other")},
            "qnetd on qnetd serves other clusters: other",
        ),
        ({"signed": signed_clusters("pve-lab", "old")}, "qnetd on qnetd has signed certificates for other clusters"),
        ({"apt": (0, GOES, "")}, "Removing corosync-qnetd from qnetd would also remove: needs-qnetd"),
        ({"apt": (100, HEAD, INTERRUPTED)}, "dpkg on qnetd has an unfinished operation"),
        ({"addr": (0, "[]", "")}, "The configured qnetd host, qnetd, does not have the address"),
        ({"signed": (9, "", "odd")}, "Cannot check the signed certificates on the qnetd host qnetd"),
    ],
)
def test_qnetd_removal_blockers(says: dict[str, RawAnswer], wanted: str) -> None:
    (found,) = blockers_for(SERVER, serving_answers(**says), WITH_QDEVICE)
    assert found.startswith(wanted)


def test_same_name_cluster_is_foreign_without_a_local_device() -> None:
    (found,) = blockers_for(SERVER, serving_answers())
    assert found.endswith(": pve-lab")


@pytest.mark.parametrize("name", ["qnetd.example.com", "$(reboot)"])
def test_qdevice_hostname_does_not_match_qnetd_login_address(name: str) -> None:
    (found,) = blockers_for(SERVER, serving_answers(), replace(WITH_QDEVICE, qnetd=name))
    assert found == f"The configured qnetd host, qnetd, does not have the address {name}"


def test_an_approval_is_for_the_packages_that_were_shown() -> None:
    command = parse(PREPARE, load_actions())
    assert command.subcommand.change is not None
    more = COMES.replace("Conf", "Inst one-more (1 Debian)\nConf")
    first, second = (
        command.subcommand.change.preconditions(
            command.args, seen(PREPARE, {**unprepared_answers(), ("pve02", f"={NAME}"): (0, output, "")})
        )
        for output in (COMES, more)
    )
    assert first != second
