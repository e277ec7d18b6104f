"""The HA migration script in a real shell, with a stub `ha-manager`."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

import pytest

from bot.actions.evacuate.scripts import START_TIMEOUT_S, ha_migrate

# Each status is the next line of `states`, the last one for ever.
HA_MANAGER = """#!/bin/sh
cd "$(dirname "$0")/.."
[ "$1" = status ] || { echo "$*" >>asked; exit 0; }
echo "service ct:1000 (pve09, started)"
cat others
echo >>polls
state=$(head -n 1 states)
[ "$(wc -l <states)" -eq 1 ] || sed -i 1d states
[ -z "$state" ] || echo "service vm:100 ($state)"
"""
# Each poll takes 5 s by this clock.
DATE = '#!/bin/sh\necho $((5 * $(wc -l <"$(dirname "$0")/../polls")))\n'


def run(folder: Path, *states: str, wait_s: int = 300, along: str = "") -> tuple[int, str, list[str]]:
    tools = folder / "bin"
    tools.mkdir()
    for name, script in (("ha-manager", HA_MANAGER), ("date", DATE), ("sleep", "#!/bin/sh\n:\n")):
        (tools / name).write_text(script)
        (tools / name).chmod(0o755)
    (folder / "states").write_text("\n".join(states) + "\n")
    (folder / "others").write_text(f"service ct:101 ({along})\n" if along else "")
    env = {"PATH": f"{tools}:{os.environ['PATH']}"}
    done = subprocess.run(
        ha_migrate("vm:100", "pve02", wait_s, *(["ct:101"] if along else [])),
        check=False,
        env=env,
        text=True,
        capture_output=True,
        timeout=60,
    )
    asked = (folder / "asked").read_text().splitlines() if (folder / "asked").exists() else []
    return done.returncode, done.stdout + done.stderr, asked


HERE, GOES, THERE = "pve01, started", "pve01, migrate", "pve02, started"


def test_it_ends_well_when_ha_has_it_there(tmp_path: Path) -> None:
    code, said, asked = run(tmp_path, HERE, HERE, GOES, GOES, THERE)
    assert (code, asked) == (0, ["migrate vm:100 pve02"])
    assert [line.removeprefix("pve-cluster-bot: ") for line in said.splitlines()] == [
        "HA is told to move vm:100 to pve02",
        "vm:100: pve01 started",
        "vm:100: pve01 migrate",
        "vm:100: pve02 started",
        "vm:100 is on pve02",
    ]


@pytest.mark.parametrize("word", ["stopped", "started"])
def test_a_service_that_is_stopped_moves_as_well(tmp_path: Path, word: str) -> None:
    assert run(tmp_path, f"pve01, {word}", f"pve01, {word}", f"pve02, {word}")[0] == 0


def test_back_where_it_was_is_a_failure(tmp_path: Path) -> None:
    code, said, _ = run(tmp_path, HERE, GOES, HERE)
    assert (code, "HA did not move vm:100: it is pve01 started" in said) == (1, True)


def test_what_goes_along_is_waited_for_as_well(tmp_path: Path) -> None:
    code, said, asked = run(tmp_path, THERE, along="pve02, started")
    assert (code, asked, "ct:101 is on pve02" in said) == (0, ["migrate vm:100 pve02"], True)


def test_what_does_not_arrive_with_the_first_is_a_failure(tmp_path: Path) -> None:
    code, said, _ = run(tmp_path, THERE, along="pve01, error")
    assert (code, "HA gave up: ct:101 is pve01 error" in said, "vm:100 is on pve02" in said) == (1, True, True)


def test_an_error_of_ha_is_a_failure(tmp_path: Path) -> None:
    code, said, _ = run(tmp_path, HERE, GOES, "pve01, error")
    assert (code, "HA gave up: vm:100 is pve01 error" in said) == (1, True)


def test_what_ha_does_not_begin_is_a_failure_that_says_what_may_still_come(tmp_path: Path) -> None:
    code, said, _ = run(tmp_path, HERE)
    assert (code, f"HA has not begun with vm:100 after {START_TIMEOUT_S} s; it may still do so" in said) == (1, True)


def test_what_takes_too_long_is_a_failure_that_says_that_it_goes_on(tmp_path: Path) -> None:
    code, said, _ = run(tmp_path, HERE, GOES, wait_s=20)
    assert (code, "after 20 s HA still moves vm:100; it goes on" in said) == (1, True)
    assert (tmp_path / "polls").read_text().count("\n") == 1 + 20 // 5


def test_what_ha_does_not_know_is_never_asked_for(tmp_path: Path) -> None:
    code, said, asked = run(tmp_path, "")
    assert (code, asked, "HA does not know vm:100" in said) == (1, [], True)
