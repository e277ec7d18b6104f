"""Helpers that the tests of this folder share."""

import subprocess
from pathlib import Path

from bot.actions import load_actions
from bot.cli.recording import _redact_output
from bot.cluster.parsing.filters import numbered_placeholders, reduce_output
from bot.commands.reads.allowed_reads import AllowedRead, list_allowed_reads
from bot.connectors.ssh.reader import Reader


def fingerprint(path: Path) -> str:
    return subprocess.run(["ssh-keygen", "-lf", path], check=True, capture_output=True, text=True).stdout.split()[1]


FACTS = {read.fact.__name__: read.fact for read in list_allowed_reads(load_actions())}


def through_reader(folder, name, text, script='cat "$0"'):
    """Return what the reader makes of `text`, as the output of the fact `name`."""
    (folder / "output").write_text(text)
    read = AllowedRead(FACTS[name], ("sh", "-c", script, str(folder / "output")))
    reader = Reader([read])
    (folder / "reader").write_text(reader.program)
    argv = ["perl", "-T", folder / "reader", *reader.command(read.command, 20)[3:]]
    result = subprocess.run(argv, capture_output=True, check=True)
    return (result.stdout + result.stderr).decode()


def recorded(name, text):
    return _redact_output(reduce_output(FACTS[name], text, numbered_placeholders()))
