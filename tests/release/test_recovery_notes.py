"""`recover` continues from the files that an interrupted recovery of 0.3.0 left in /etc/pve."""

import json
import subprocess
from hashlib import sha256
from pathlib import Path

import pytest

from bot.actions.recover.scripts import MOVE_NAME, START_NAME
from bot.cluster.pve import recovery_state
from bot.cluster.pve.recovery_state import RecoveryState
from bot.core.action import CommandResult
from tests.actions.recover.helpers import DEAD, FIRST, SECOND, sample_site

FILES = json.loads((Path(__file__).parent / "upgrade_fixture/07097cab/etc_pve.json").read_text())


@pytest.fixture
def output(tmp_path: Path) -> str:
    """What today's read prints for the released files."""
    for name, text in FILES.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    argv = [word.replace("/etc/pve", str(tmp_path)) for word in RecoveryState.argv(DEAD)]
    return subprocess.run(argv, capture_output=True, text=True, check=True).stdout


def test_released_notes_are_read(output: str) -> None:
    state = RecoveryState.parse(CommandResult(FIRST, 0, output))
    assert {id_: (note.target, note.error) for id_, note in state.notes.items()} == {
        131: (SECOND, "storage is not online exit code 255"),
        133: (SECOND, ""),
    }
    for id_, note in state.notes.items():
        config = FILES[f"nodes/{SECOND}/qemu-server/{id_}.conf"]
        assert note.digest == state.digests[id_] == sha256(config.encode()).hexdigest()
    assert 132 not in state.digests, "An abandoned guest must not be recovered"


def test_guests_with_a_released_note_are_started_without_another_move(output: str) -> None:
    site = sample_site()
    pve = site.cluster.situation.pve_of(FIRST)
    homes = dict(pve.homes) | {131: SECOND, 132: "", 133: SECOND}
    site.write(homes=tuple(homes.items()), power=pve.power_with({131: False, 133: False}))
    site.answers["", recovery_state.NAME] = output
    steps = site.ask_bot().plan.steps
    assert not any(MOVE_NAME in step.argv for step in steps)
    started = [
        (step.on, id_) for step in steps if START_NAME in step.argv for id_ in ("131", "133") if id_ in step.argv
    ]
    assert started == [(SECOND, "131"), (SECOND, "133")]
