"""`check` names the program that a read lacks, and not the shell that looked for it."""

import subprocess
from pathlib import Path

import pytest

from bot.cli.check.command import check_reads
from bot.commands.reads.node_reads import NodeRead
from bot.connectors.ssh.login import Login
from bot.core.action import CommandResult, ParseError


class Unparsable:
    @classmethod
    def parse(cls, _output):
        raise ParseError("no output")


def check(argv):
    ran = subprocess.run(argv, capture_output=True, text=True, check=False)
    answers = {
        NodeRead(argv, (Unparsable,), ("status",)): CommandResult("pve01", ran.returncode, ran.stdout, ran.stderr)
    }
    (finding,) = check_reads("pve01", Login("pve01", 22, "root", Path("key")), answers)
    return finding


@pytest.mark.parametrize(
    "argv",
    [("sh", "-c", "pve-gone x"), ("bash", "-c", "pve-gone x"), ("env", "pve-gone"), ("timeout", "5", "pve-gone")],
    ids=lambda argv: argv[0],
)
def test_missing_program_is_named(argv):
    finding = check(argv)
    assert (finding.code, finding.text.values["program"]) == ("check.program-missing", "pve-gone")


def test_shell_is_not_blamed_for_a_silent_script():
    assert check(("sh", "-c", "pve-gone 2>/dev/null")).code == "check.output-unreadable"
