"""The reload script in a real shell. tests/lab runs it against real corosync and systemd."""

from __future__ import annotations

from pathlib import Path

import pytest

from bot.cluster.changes.conf_reload import ReloadScript
from bot.cluster.changes.conf_swap import IN_FORCE
from tests.cluster.changes.fake_host import OLD, FakeHost, make_host


@pytest.fixture
def host(tmp_path: Path) -> FakeHost:
    return make_host(tmp_path)


def run(host: FakeHost, version: int = 3, *, disarms: bool = False) -> tuple[int, str]:
    return host.ended(host.sent(ReloadScript(version, 3, disarms).argv))


def test_it_is_loaded_once_and_no_file_is_touched(host: FakeHost) -> None:
    code, said = run(host)
    assert (code, host.conf, host.reloads) == (0, OLD, 1)
    assert f"version 3 {IN_FORCE}" in said
    assert host.asked == []


def test_a_file_that_corosync_does_not_take_ends_it(host: FakeHost) -> None:
    (host.root / "bin/corosync-cfgtool").write_text("#!/bin/sh\nexit 7\n")
    code, said = run(host)
    assert code == 7
    assert "STOPPED with exit code 7 while having every node load its file" in said


@pytest.mark.parametrize(("name", "text"), [("deaf", "3\n"), ("nodes", "2\n")])
def test_a_version_that_does_not_come_into_force_or_another_ring_ends_it(host: FakeHost, name: str, text: str) -> None:
    host.put(name, text)
    code, said = run(host)
    assert code == 1
    assert "is not in force here, or the ring is another" in said


def test_ha_is_disarmed_before_and_armed_after_however_it_ends(host: FakeHost) -> None:
    assert run(host, disarms=True)[0] == 0
    host.put("deaf", "3\n")
    assert run(host, disarms=True)[0] == 1
    assert host.asked == ["crm-command disarm-ha freeze", "crm-command arm-ha"] * 2
