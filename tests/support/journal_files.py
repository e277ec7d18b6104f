"""Nodes that run the read of `logs` on given journal entries."""

import os
import shutil
import struct
import subprocess
from dataclasses import replace

import pytest

from bot.actions.logs.journal import Journal
from bot.commands.reads.allowed_reads import AllowedRead
from bot.connectors.ssh.reader import Reader
from bot.core.action import CommandResult
from bot.core.names import NodeName

NOW_S = 1_790_000_000  # 2026-09-21 14:13:20 UTC


def entry(age_s, message, unit="pvestatd", *, boot=2, **fields):
    """Return an entry in systemd's export format."""
    at_us = NOW_S * 10**6 - round(age_s * 10**6)
    fields = {
        "__REALTIME_TIMESTAMP": at_us,
        "__MONOTONIC_TIMESTAMP": at_us % 10**13,
        "_BOOT_ID": f"{boot:032x}",
        "_TRANSPORT": "syslog",
        "_PID": 900,
        "_UID": 0,
        "_SYSTEMD_UNIT": f"{unit}.service",
        "SYSLOG_IDENTIFIER": unit,
        **fields,
    }
    text = message.encode(errors="surrogateescape")
    value = b"=" + text if message.isprintable() else b"\n" + struct.pack("<Q", len(text)) + text
    return "".join(f"{name}={fields[name]}\n" for name in fields).encode() + b"MESSAGE" + value + b"\n\n"


def write_export(folder, entries):
    """Install a journalctl that ignores its options, and prints the entries newest first."""
    (folder / "export").write_bytes(b"".join(reversed(entries)))
    _install(folder, f"cat {folder}/export")


def write_journal(folder, entries):
    """Write journal files for the real journalctl. $JOURNALCTL selects another version."""
    importer = shutil.which("systemd-journal-remote", path=f"{os.environ['PATH']}:/usr/lib/systemd")
    if importer is None:
        pytest.skip("systemd-journal-remote is not installed")
    export = folder / "export"
    with export.open("wb") as file:
        file.writelines(entries)
    subprocess.run([importer, f"--output={folder}/system.journal", export], check=True, capture_output=True)
    export.unlink()
    _install(folder, f'{os.environ.get("JOURNALCTL", "/usr/bin/journalctl")} --directory={folder} "$@"')


def _install(folder, command):
    (folder / "journalctl").write_text(f"#!/bin/sh\nexec {command}\n")
    (folder / "journalctl").chmod(0o755)


class JournalNodes:
    """Each node has its entries, oldest first. The read runs in the reader, unless `as_root`."""

    def __init__(self, folder, entries_by_node, *, write=write_export, as_root=False):
        self.names = tuple(map(NodeName, entries_by_node))
        self.outputs = []
        self._folder = folder
        self._as_root = as_root
        self._reader = Reader([AllowedRead(Journal, Journal.COMMAND, Journal.ARGUMENTS)])
        program = self._reader.program
        for node, entries in entries_by_node.items():
            home = folder / node
            home.mkdir()
            write(home, entries)
            (home / "reader").write_text(program.replace('PATH => "', f'PATH => "{home}:'))

    def ask(self, calls):
        return [replace(self._answer(call), sent_at_us=NOW_S * 10**6) for call in calls]

    def _answer(self, call):
        if call.argv[0] == "date":
            return CommandResult(call.node, 0, f"{NOW_S}.000000000\n")
        if call.argv[: len(Journal.COMMAND)] != Journal.COMMAND:
            return CommandResult(call.node, 127, "", "not found")
        home = self._folder / call.node
        argv = call.argv if self._as_root else ("perl", "-T", home / "reader", *self._reader.command(call.argv, 20)[3:])
        done = subprocess.run(
            argv, env={"PATH": f"{home}:/usr/bin"}, capture_output=True, errors="replace", check=False
        )
        self.outputs.append(CommandResult(call.node, done.returncode, done.stdout, done.stderr))
        return self.outputs[-1]
