"""Simulated units spend the ticket first, run the guard, time out and die on power loss, like systemd's."""

import time
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from bot.connectors.ssh import step_unit
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.probe import PREREQUISITES_COMMAND, check_prerequisites
from bot.core.action import CommandResult
from bot.core.names import NodeName
from bot.core.step_ticket import StepOutcome, StepResult, StepTicket, interpret_status
from bot.demo.cluster.model.state import ClusterState, Layout, Power, Service
from bot.demo.cluster.simulated import SimulatedCluster
from tests.demo.tickets import run_ticket, start, trace

FIVE = Layout("pve-lab", tuple(f"pve0{n}" for n in range(1, 6)), links=1, has_qdevice=False)
FAR = 4_000_000_000
EXPECTED_1 = StepTicket("r-0", NodeName("pve01"), ("pvecm", "expected", "1"), "exit 0\n", 30, "SHA256:x", FAR)
LOGIN = Login("pve01", 22, "root", Path("key"))
SLEEP = replace(EXPECTED_1, id="r-1", argv=("sleep", "60"))


@pytest.fixture
def lone_survivor() -> Iterator[SimulatedCluster]:
    """Leave pve01 as the only survivor of five."""
    cluster = SimulatedCluster(_alone())
    yield cluster
    cluster.close()


def _alone() -> ClusterState:
    now = ClusterState(FIVE)
    for node in FIVE.nodes[1:]:
        now = now.with_power(node, Power.OFF)
    return now


def test_a_command_has_its_effect_and_leaves_its_result(lone_survivor: SimulatedCluster) -> None:
    assert run_ticket(lone_survivor, EXPECTED_1) == StepResult(StepOutcome.SUCCEEDED, 0)
    assert lone_survivor.situation.is_quorate("pve01")


def test_failed_command_stores_exit_code_and_output(lone_survivor: SimulatedCluster) -> None:
    nobody = replace(EXPECTED_1, argv=("pvecm", "expected", "0"))
    assert run_ticket(lone_survivor, nobody) == StepResult(StepOutcome.FAILED, 1)
    assert trace(lone_survivor, nobody).err == "Unable to set expected votes: CS_ERR_INVALID_PARAM\n"


def test_a_second_start_of_a_ticket_runs_nothing_and_changes_no_result(lone_survivor: SimulatedCluster) -> None:
    run_ticket(lone_survivor, EXPECTED_1)
    run_ticket(lone_survivor, replace(EXPECTED_1, argv=("systemctl", "mask", "--runtime", "corosync")))
    assert not lone_survivor.situation.masked
    assert trace(lone_survivor, EXPECTED_1).result == "success exited 0"


def test_a_unit_that_runs_is_not_started_again(lone_survivor: SimulatedCluster) -> None:
    assert start(lone_survivor, SLEEP) == 0
    assert trace(lone_survivor, SLEEP).is_active
    assert start(lone_survivor, SLEEP) == 1


def test_failed_guard_prevents_command(lone_survivor: SimulatedCluster) -> None:
    assert run_ticket(lone_survivor, replace(EXPECTED_1, guard="set -eu\nfalse\n")).fate is StepOutcome.REFUSED
    assert lone_survivor.situation.expected("pve01") == 5


def test_truncated_guard_starts_nothing(lone_survivor: SimulatedCluster) -> None:
    assert start(lone_survivor, EXPECTED_1, cut_after=3) != 0
    assert not trace(lone_survivor, EXPECTED_1).spent


def test_simulated_node_meets_prerequisites(lone_survivor: SimulatedCluster) -> None:
    output = lone_survivor.run("pve01", PREREQUISITES_COMMAND)
    now_us = round(time.time() * 1_000_000)
    assert (
        list(
            check_prerequisites(
                LOGIN, CommandResult(NodeName("pve01"), output.exit, output.stdout, output.stderr, sent_at_us=now_us)
            )
        )
        == []
    )


def test_expired_ticket_never_runs(lone_survivor: SimulatedCluster) -> None:
    assert run_ticket(lone_survivor, replace(EXPECTED_1, not_after_s=1_000_000_000)).fate is StepOutcome.REFUSED


def test_a_command_that_takes_too_long_is_ended(lone_survivor: SimulatedCluster) -> None:
    assert run_ticket(lone_survivor, replace(SLEEP, argv=("sleep", "60"), timeout_s=1)).fate is StepOutcome.TIMED_OUT


def test_revoked_ticket_never_runs_and_is_revoked_once(lone_survivor: SimulatedCluster) -> None:
    burns = [lone_survivor.run("pve01", step_unit.revoke_command(EXPECTED_1)) for _ in range(2)]
    assert [
        step_unit.parse_revocation(CommandResult(NodeName("pve01"), b.exit, b.stdout, b.stderr)) for b in burns
    ] == [True, False]
    run_ticket(lone_survivor, EXPECTED_1)
    assert lone_survivor.situation.expected("pve01") == 5


def test_power_loss_mid_step_gives_unknown_outcome(lone_survivor: SimulatedCluster) -> None:
    boot_id = trace(lone_survivor, SLEEP).boot_id
    start(lone_survivor, SLEEP)
    while not trace(lone_survivor, SLEEP).spent:
        pass
    lone_survivor.power("pve01", "off")
    lone_survivor.power("pve01", "on")
    assert trace(lone_survivor, SLEEP).boot_id != boot_id
    assert interpret_status(trace(lone_survivor, SLEEP), boot_id).fate is StepOutcome.UNKNOWN


def test_node_state_survives_demo_restart(tmp_path: Path) -> None:
    first = SimulatedCluster(_alone(), file=tmp_path / "nodes.json")
    run_ticket(first, EXPECTED_1)
    second = SimulatedCluster(ClusterState(FIVE), file=tmp_path / "nodes.json")
    assert trace(second, EXPECTED_1) == trace(first, EXPECTED_1)
    assert second.situation == first.situation


@pytest.mark.parametrize("word", ["$HOME", "${X}", "$$", "a b", "it's", 'say "no"', "%s", "back\\slash", "é"])
def test_arguments_arrive_as_planned(lone_survivor: SimulatedCluster, word: str) -> None:
    ticket = replace(EXPECTED_1, argv=(word, "x"))
    run_ticket(lone_survivor, ticket)
    assert trace(lone_survivor, ticket).err == f"The demo does not simulate this command: {word} x\n"


@pytest.mark.parametrize(
    "line",
    [
        *("qm", "qm status 100", "qm set 100 --memory 4096", "qm migrate x y", "pct fsck 102 --force"),
        *("ceph -s", "ceph osd df tree", "ceph osd set norebalance", "ceph osd set-group noout pve01"),
        *("pvesr status", "pvesr run --id 100-0", "pvenode startall", "ha-manager status", "pvecm status"),
        *("env A=b apt-get clean", "env A=b apt-get install htop", "sleep 1m", "df -h"),
    ],
)
def test_unknown_command_fails_and_changes_nothing(lone_survivor: SimulatedCluster, line: str) -> None:
    before = lone_survivor.situation
    ticket = replace(EXPECTED_1, argv=tuple(line.split()))
    run_ticket(lone_survivor, ticket)
    files = trace(lone_survivor, ticket)
    assert (files.result, files.err) == ("exit-code exited 127", f"The demo does not simulate this command: {line}\n")
    assert lone_survivor.situation == before


@pytest.mark.parametrize(
    ("guard", "holds"),
    [
        ('[ "$(hostname)" = pve01 ]', True),
        ('[ "$(hostname)" = pve02 ]', False),
        ('said=$(corosync-quorumtool -siH) || [ $? -eq 2 ]\necho "$said" | grep -q "^Total votes: *1$"', True),
        ("systemctl is-active --quiet corosync", True),
        ("! systemctl is-active --quiet corosync", False),
        ("grep -q 'config_version: 14' <<E\n$(cat /etc/pve/corosync.conf)\nE", True),
        ("cat /etc/passwd", False),
        ("ip -o addr | grep -qF ' 10.0.1.11/'", True),
        ("ip -o addr | grep -qF ' 10.0.1.12/'", False),
        ("ip route", False),
        ("! ping -n -q -c 2 -i 0.3 -W 1 10.0.1.12", True),
        ("! ping -n -q -c 2 -i 0.3 -W 1 10.0.1.11", False),
        ("qm list", True),
        ("qm destroy 100", False),
        ('[ -z "${HOME:-}" ]', True),
    ],
)
def test_a_guard_sees_the_simulated_node_and_nothing_of_this_machine(
    lone_survivor: SimulatedCluster, guard: str, *, holds: bool
) -> None:
    outcome = run_ticket(lone_survivor, replace(EXPECTED_1, guard=f"set -eu\n{guard}\n")).fate
    assert (outcome is StepOutcome.SUCCEEDED) == holds


def test_a_masked_corosync_cannot_be_started_until_the_mask_is_gone_or_the_node_boots(
    lone_survivor: SimulatedCluster,
) -> None:
    lone_survivor.service("pve01", Service.COROSYNC, runs=False)
    run_ticket(lone_survivor, replace(EXPECTED_1, argv=("systemctl", "mask", "--runtime", "corosync")))
    with pytest.raises(ValueError, match="masked"):
        lone_survivor.service("pve01", Service.COROSYNC, runs=True)
    run_ticket(lone_survivor, replace(EXPECTED_1, id="r-2", argv=("systemctl", "unmask", "--runtime", "corosync")))
    lone_survivor.service("pve01", Service.COROSYNC, runs=True)
    assert lone_survivor.situation.has_corosync("pve01")
