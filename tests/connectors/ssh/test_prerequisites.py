"""Unmet prerequisites for running changes are reported."""

import time
from contextlib import closing
from pathlib import Path

import pytest

from bot.connectors.ssh.login import Login
from bot.connectors.ssh.nodes import SshNodes
from bot.connectors.ssh.probe import PREREQUISITES_COMMAND, check_prerequisites
from bot.core.action import CommandResult
from bot.core.names import NodeName
from tests.connectors.ssh.sshd import PVE01, Sshd, nodes_of, run_one

LOGIN = Login("pve.example.com", 22, "root", Path("key"))
NOW_S = 1_800_000_000


def obstacle_texts(stdout: str, exit_: int = 0, took_us: int = 0) -> list[str]:
    output = CommandResult(NodeName("pve01"), exit_, stdout, "", sent_at_us=NOW_S * 1_000_000, took_us=took_us)
    return [text.render("en") for text in check_prerequisites(LOGIN, output)]


@pytest.mark.parametrize("off_s", [-30, 0, 30])
def test_node_with_tools_and_small_clock_skew_passes(off_s: int) -> None:
    assert obstacle_texts(f"{NOW_S + off_s}\n") == []


@pytest.mark.parametrize(("off_s", "words"), [(31, "31 s ahead"), (-31, "31 s behind"), (86_400, "86400 s ahead")])
def test_clock_skew_is_reported(off_s: int, words: str) -> None:
    (message,) = obstacle_texts(f"{NOW_S + off_s}\n")
    assert words in message


def test_response_latency_is_not_counted_as_clock_skew() -> None:
    assert obstacle_texts(f"{NOW_S + 40}\n", took_us=60_000_000) == []


def test_each_missing_prerequisite_is_reported() -> None:
    assert obstacle_texts(f"systemd-run\n/var/lib\n{NOW_S}\n") == [
        "pve.example.com has no systemd-run",
        "/var/lib on pve.example.com cannot be written",
    ]


@pytest.mark.parametrize("stdout", ["", "welcome\n", "9" * 5000 + "x\n"])
def test_empty_response_is_reported(stdout: str) -> None:
    assert "Cannot check whether" in obstacle_texts(stdout)[0]
    assert "Cannot check whether" in obstacle_texts(f"{NOW_S}\n", exit_=1)[0]


def test_check_is_read_only_and_runs_in_real_shell(sshd: Sshd) -> None:
    kept = Path("/var/lib/pve-cluster-bot")
    was_there = kept.exists()
    with closing(nodes_of(pve01=sshd.login())) as nodes:
        answer = run_one(nodes, *PREREQUISITES_COMMAND)
    assert abs(int(answer.stdout.splitlines()[-1]) - time.time()) < 10
    assert kept.exists() == was_there


def test_probe_reports_missing_prerequisites(sshd: Sshd) -> None:
    """The bot's clock is far off in this test."""
    with closing(SshNodes({PVE01: sshd.login()}, now_us=lambda: 42)) as nodes:
        (probe,) = nodes.probes()
    texts = [text.render("en") for text in probe.obstacles]
    assert any("ahead of this machine's" in words for words in texts) or probe.uid != 0
