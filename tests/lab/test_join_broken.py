"""A `join` that fails at any step reports the resulting state and what to do next."""

from dataclasses import dataclass
from functools import partial

import pytest

from bot.approvals.request import Progress, State
from bot.core.action import Report, Severity
from tests.lab import faults, network_faults
from tests.lab.change_driver import assert_state, at_step, describe_run
from tests.lab.join_cases import NEW, OVER_API, OVER_SSH, failing_tool_case, run, stub_tool_case
from tests.lab.join_fixtures import JoinLab, joining, shared_join_lab, with_step_timeout
from tests.lab.topology import PASSWORD

__all__ = ["joining", "shared_join_lab"]

LINE = "pve-cluster-bot join pve03"
# The step's unit compares the boot ID with grep before the step itself begins.
FAIL = 'case "$*" in *boot_id) exec /usr/bin/grep "$@" ;; esac; exit 9'
KNOWN, KEYS = "/root/.ssh/known_hosts", "/root/.ssh/authorized_keys"


@dataclass(frozen=True)
class Break:
    """A tool that fails on `node`. `state` is the reported outcome; `keeps` is whether SSH trust remains."""

    node: str
    tool: str
    state: str
    is_admitted: bool


STEPS = {
    0: Break(NEW, "sync", "nothing changed", is_admitted=False),
    1: Break("pve01", "readlink", "nothing changed", is_admitted=False),
    2: Break(NEW, "ssh-copy-id", "nothing changed", is_admitted=True),
    3: Break("pve01", "readlink", "joined", is_admitted=True),
    4: Break(NEW, "grep", "joined", is_admitted=False),
}


def test_every_step_has_a_failure_case(joining: JoinLab) -> None:
    assert STEPS.keys() == set(range(len(joining.bot.file(OVER_SSH).plan.steps)))


def test_failed_member_check_prevents_pvecm(joining: JoinLab) -> None:
    fault = stub_tool_case("pve01", "true", "exit 9", "")
    request = joining.approved(OVER_API)
    assert len(request.plan.steps) == 2, "the other one fails below, by a wrong password, a lock, a wait"
    try:
        ended = joining.bot.run(request, at_step(0, partial(fault.enter, joining.lab)))
    finally:
        fault.leave(joining.lab)
    assert_state(ended, State.FAILED)
    assert [step.progress for step in ended.steps] == [Progress.FAILED, Progress.TODO]
    assert joining.told.data["state"] == "nothing changed"


@pytest.mark.parametrize("number", STEPS)
def test_failed_ssh_step_leaves_the_reported_state(joining: JoinLab, number: int) -> None:
    broken, lab = STEPS[number], joining.lab
    fault = failing_tool_case(NEW, broken.tool) if number == 2 else stub_tool_case(broken.node, broken.tool, FAIL, "")
    request = joining.approved(OVER_SSH)
    try:
        ended = joining.bot.run(request, at_step(number, partial(fault.enter, lab)))
    finally:
        fault.leave(lab)
    assert_state(ended, State.FAILED)
    assert [step.number for step in ended.steps if step.output or step.exit is not None][-1] <= number
    assert joining.told.data["state"] == broken.state, joining.told
    assert joining.told.data["step"] == number + 1
    keys = lab.exec("pve01", "cat", KEYS).stdout
    assert (LINE in keys) == broken.is_admitted
    assert any("expires within an hour" in text for text in texts(joining.told)) == broken.is_admitted
    lab.exec("pve01", "sed", "-i", f"/{LINE}/d", KEYS, check=True)


def test_ssh_trust_expires(joining: JoinLab) -> None:
    """The key that a failed run leaves behind allows no login after an hour."""
    lab, fault = joining.lab, failing_tool_case(NEW, "ssh-copy-id")
    request = joining.approved(OVER_SSH)
    try:
        joining.bot.run(request, at_step(2, partial(fault.enter, lab)))
    finally:
        fault.leave(lab)
    login = (
        "ssh",
        "-o",
        "BatchMode=yes",
        "-o",
        "IdentitiesOnly=yes",
        "-i",
        "/root/.ssh/id_rsa",
        "root@10.77.0.11",
        "true",
    )
    own = lab.exec(NEW, "cut", "-d", " ", "-f2", "/root/.ssh/id_rsa.pub").stdout.strip()
    lab.exec("pve01", "sed", "-i", f"/^ssh-.*{own.replace('/', '.')}/d", KEYS, check=True)
    assert lab.exec(NEW, *login).returncode == 0
    lab.exec("pve01", "sed", "-i", 's/expiry-time="[0-9]*"/expiry-time="202001010000"/', KEYS, check=True)
    assert lab.exec(NEW, *login).returncode != 0
    lab.exec("pve01", "sed", "-i", f"/{LINE}/d", KEYS, check=True)


def test_a_wrong_password_changes_nothing_and_is_shown_nowhere(joining: JoinLab) -> None:
    password = joining.folder / "root_password"
    password.write_text("open-sesame")
    try:
        ended = joining.bot.change(OVER_API)
    finally:
        password.write_text(PASSWORD)
    assert_state(ended, State.FAILED)
    assert "401 authentication failure" in describe_run(ended)
    assert joining.told.data["state"] == "nothing changed"
    kept = {path: path.read_bytes() for path in joining.folder.rglob("*") if path.is_file() and path != password}
    assert any(b"401 authentication failure" in content for content in kept.values()), "the record is among them"
    assert [path for path, content in kept.items() if b"open-sesame" in content] == []
    for node in joining.lab.members:
        found = joining.lab.exec(
            node, "grep", "-rls", "open-sesame", "/var/lib/pve-cluster-bot", "/run/pve-cluster-bot"
        )
        assert found.stdout == ""


# Bad luck


def test_config_version_change_supersedes_request(joining: JoinLab) -> None:
    request = joining.approved(OVER_API)
    faults.bump_conf(joining.lab, "pve01")
    assert_state(joining.bot.run(request), State.SUPERSEDED)


ON_MEMBER = pytest.mark.parametrize(("line", "number"), [(OVER_API, 0), (OVER_SSH, 1)])


@ON_MEMBER
def test_member_guard_refuses_changed_config_version(joining: JoinLab, line: str, number: int) -> None:
    request = joining.approved(line)
    ended = joining.bot.run(request, at_step(number, lambda: faults.bump_conf(joining.lab, "pve01")))
    assert_state(ended, State.ABORTED)
    assert "version of corosync.conf" in describe_run(ended)
    assert LINE not in joining.lab.exec("pve01", "cat", KEYS).stdout


def test_guard_refuses_newly_added_guest(joining: JoinLab) -> None:
    request = joining.approved(OVER_API)
    try:
        ended = joining.bot.run(request, at_step(1, lambda: joining.lab.guests(NEW, "vm:300")))
    finally:
        joining.lab.guests(NEW)
    assert_state(ended, State.ABORTED)
    assert f"guests: /etc/pve/nodes/{NEW}/qemu-server/300.conf" in describe_run(ended)


def test_guard_refuses_removed_address(joining: JoinLab) -> None:
    request = joining.approved(OVER_API)
    gone = partial(run(NEW, "ip addr del 10.77.2.13/24 dev eth2"), joining.lab)
    try:
        ended = joining.bot.run(request, at_step(1, gone))
    finally:
        run(NEW, "ip addr add 10.77.2.13/24 dev eth2")(joining.lab)
    assert_state(ended, State.ABORTED)
    assert "no address 10.77.2.13 here" in describe_run(ended)


@ON_MEMBER
def test_newly_listed_node_name_is_not_overwritten(joining: JoinLab, line: str, number: int) -> None:
    """Over SSH, pvecm would forcibly replace a node with that name."""
    lab = joining.lab
    request = joining.approved(line)
    add = f"pvecm addnode {NEW} --link0 10.77.1.99 --link1 10.77.2.99"
    ended = joining.bot.run(request, at_step(number, partial(run("pve01", add), lab)))
    lab.exec("pve01", "sh", "-c", f"pvecm delnode {NEW}")
    assert_state(ended, State.ABORTED)


def test_a_member_that_went_since_the_approval_is_noticed(joining: JoinLab) -> None:
    request = joining.approved(OVER_API)
    joining.lab.kill("pve02")
    joining.lab.wait_members(1, ["pve01"], quorate=False)
    try:
        assert_state(joining.bot.run(request), State.SUPERSEDED)
    finally:
        joining.lab.start("pve02")


def test_foreign_pvecm_lock_stops_join_cleanly(joining: JoinLab) -> None:
    request = joining.approved(OVER_API)
    with faults.lock_held(joining.lab, "pve01"):
        ended = joining.bot.run(request)
    assert_state(ended, State.FAILED)
    assert "got lock request timeout" in describe_run(ended)
    assert joining.told.data["state"] == "nothing changed"


def test_a_full_disk_stops_it_before_anything_is_half_written(joining: JoinLab) -> None:
    lab = joining.lab
    lab.exec(
        NEW, "sh", "-c", f"printf '#%04094d\\n' 0 >{KNOWN}", check=True
    )  # a whole page: the next byte needs another
    request = joining.approved(OVER_SSH)
    with faults.full_disk(lab, NEW, "/root/.ssh"):
        ended = joining.bot.run(request)
        assert len(lab.exec(NEW, "cat", KNOWN).stdout) == 4096
    assert_state(ended, State.FAILED)
    assert joining.told.data["state"] == "nothing changed"


@pytest.mark.parametrize("uses_console", [False, True])
def test_join_waiting_for_quorum_is_aborted_explained_and_retryable(joining: JoinLab, *, uses_console: bool) -> None:
    """UDP is blocked. pvecm would wait forever, and the step normally allows two minutes."""
    lab, hurried = joining.lab, with_step_timeout(joining.bot, 20)
    request = hurried.file(OVER_API)
    hurried.approve(request)
    with (
        network_faults.drop_ports(lab, NEW, "link0", "udp:5405"),
        network_faults.drop_ports(lab, NEW, "link1", "udp:5406"),
    ):
        ended = hurried.run(request)
        report = joining.told
        assert_state(ended, State.FAILED)
        assert "waiting for quorum..." in describe_run(ended)
        assert report.data["state"] == "listed, waits for quorum", report
        assert report.level is Severity.BAD
        assert any("UDP 5405, UDP 5406 is blocked" in text for text in texts(report))
        assert "lab is quorate: 2 of 3 votes, 2 members" in texts(report)
        assert f"{NEW} has no quorum: 1 of 3 votes, 2 needed, 1 member" in texts(report)
        assert f"/pve-cluster reset {NEW}" in [each.render("en") for each in report.next]
        assert lab.exec(NEW, "test", "-e", "/etc/pve/nodes").returncode != 0
        assert lab.exec(NEW, "test", "-e", KEYS).returncode != 0
        (locked_out,) = (found for found in report.findings if found.code == "join.locked-out")
        if uses_console:
            lab.exec(NEW, "sh", "-c", locked_out.fix.values["command"], check=True)
            assert lab.ssh(NEW, "true").returncode == 0, "a new login before the reset"
        assert_state(joining.bot.change(f"reset {NEW}"), State.SUCCEEDED)
        assert joining.told.level is Severity.GOOD, joining.told
    assert lab.ssh(NEW, "true").returncode == 0, "a new login"
    lab.exec(NEW, "sh", "-c", f"test -L {KEYS} && test -s /etc/pve/local/pve-ssl.pem", check=True)
    lab.exec("pve01", "pvecm", "delnode", NEW, check=True)
    assert_state(joining.bot.change(OVER_API), State.SUCCEEDED)


def texts(report: Report) -> list[str]:
    return [found.text.render("en") for found in report.findings]
