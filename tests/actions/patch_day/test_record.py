"""The run record, written, read and removed by the real commands."""

import subprocess
from dataclasses import replace

import pytest

from bot.cluster.operations.reboot.record import remove_step, with_write, write_step
from bot.cluster.pve.guests.needs import NODES_DIR
from bot.cluster.pve.run_record import RunRecord, RunRecords
from bot.core.action import CommandResult, ParseError, Step
from bot.core.i18n import verbatim

RECORD = RunRecord("update pve02 --to pve01,pve03 --no-reboot", "boot", maintenance=True, moved=(200, 201), osds=(0,))


def test_round_trip(tmp_path):
    nodes = tmp_path / "nodes"

    def run(argv):
        words = [word.replace(NODES_DIR, str(nodes)) for word in argv]
        done = subprocess.run(words, capture_output=True, text=True, check=False)
        return CommandResult("pve02", done.returncode, done.stdout.replace(str(nodes), NODES_DIR), done.stderr)

    with pytest.raises(ParseError):  # /etc/pve is not mounted
        RunRecords.parse(run(RunRecords.ARGV))
    assert run(write_step("pve02", RECORD).argv).exit != 0
    (nodes / "pve02").mkdir(parents=True)
    (nodes / "pve02" / "pve-ssl.key").write_text("secret\n")
    for record in (RECORD, replace(RECORD, stopped=(202,))):
        assert run(write_step("pve02", record).argv).exit == 0
        assert RunRecords.parse(run(RunRecords.ARGV)).by_node == {"pve02": record}
    step = Step("pve02", verbatim("change"), ("sh", "-c", 'echo "$0|$1"; exit 7', "change", "a b"))
    changed = run(with_write(step, "pve02", RECORD).argv)
    assert (changed.exit, changed.stdout) == (7, "change|a b\n")
    assert RunRecords.parse(run(RunRecords.ARGV)).by_node == {"pve02": RECORD}
    assert not run(with_write(step, "pve09", RECORD).argv).stdout  # no change without its record
    for _ in range(2):
        assert run(remove_step("pve02").argv).exit == 0
    assert RunRecords.parse(run(RunRecords.ARGV)).by_node == {}


@pytest.mark.parametrize(
    "text",
    [
        "{",
        "[]",
        "{}",
        replace(RECORD, command="remove pve02").to_json(),
        replace(RECORD, command="reboot pve03").to_json(),
        replace(RECORD, osds=("all",)).to_json(),
    ],
)
def test_a_damaged_record_claims_no_changes(text):
    assert RunRecord.from_json("pve02", text) == RunRecord()
