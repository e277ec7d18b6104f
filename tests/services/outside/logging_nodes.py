"""Nodes on which the real reads run, against task files and a journal in a temporary folder."""

import os
import re
import struct
import subprocess
from pathlib import Path

from bot.cluster.pve.tasks.history import DIRECTORY
from bot.core.action import CommandResult, NodeUnreachableError
from bot.core.i18n import verbatim

API, LOGIN, OWN = "pvedaemon.service", "session-4.scope", "pve-cluster-bot-abc-0.service"
START_S = 1_800_000_000
# Like the real one, it starts at the cursor's entry or, if that is gone, at the next.
_JOURNALCTL = """#!/bin/sh
from=0
for word; do case $word in
  --cursor=*) from=${word#*;m=}; from=$((0x${from%%;*})) ;;
  --lines=1) from=$(ls "$JOURNAL" | sort -n | tail -n 1) ;;
esac; done
cd "$JOURNAL" && ls | sort -n | awk -v from="$from" '$1 >= from + 0' | xargs -r cat
"""


class LoggingNode:
    def __init__(self, name: str, folder: Path):
        self.name = name
        self.clock_s = START_S
        self.error = None
        self.journal, self.tasks = folder / name / "journal", folder / name / "tasks"
        self.journal.mkdir(parents=True)
        self.tasks.mkdir()
        self._program = folder / name / "journalctl"
        self._program.write_text(_JOURNALCTL)
        self._program.chmod(0o755)
        self._count = 0
        self._running = []
        self.log("starting server")

    def log(self, message, unit=API, pid=900):
        self._count += 1
        text = message.encode()
        field = b"MESSAGE\n" + struct.pack("<Q", len(text)) + text if b"\n" in text else b"MESSAGE=" + text
        head = f"__CURSOR=s={1:032x};i={self._count:x};b={2:032x};m={self._count:x};t=1;x=1\n"
        head += f"__REALTIME_TIMESTAMP={self.clock_s}000000\n_PID={pid}\n_SYSTEMD_UNIT={unit}\n"
        (self.journal / str(self._count)).write_bytes(head.encode() + field + b"\n\n")

    def import_journal(self, export: bytes):
        for entry in re.split(b"(?=__CURSOR=)", export)[1:]:
            monotonic = re.search(rb";m=(\w+)", entry)[1]
            (self.journal / str(int(monotonic, 16))).write_bytes(entry)

    def start(self, type_, id_="", user="root@pam", unit=API, log=""):
        upid = f"UPID:{self.name}:{1000 + self._count:08X}:00000001:{self.clock_s:08X}:{type_}:{id_}:{user}:"
        self.log(f"<{user}> starting task {upid}", unit)
        path = self.tasks / f"{self.clock_s % 16:X}" / upid
        path.parent.mkdir(exist_ok=True)
        path.write_text(log)
        self._running.append(upid)
        return upid

    def end(self, upid, status="OK"):
        self._running.remove(upid)
        with (self.tasks / "index").open("a") as index:
            index.write(f"{upid} {self.clock_s:08X} {status}\n")
        return upid

    def run(self, *task, **options):
        return self.end(self.start(*task, **options))

    def rotate(self):
        (self.tasks / "index").replace(self.tasks / "index.1")

    def answer(self, call):
        if self.error:
            return NodeUnreachableError(self.error)
        (self.tasks / "active").write_text("".join(f"{upid} 0\n" for upid in self._running))
        argv = [word.replace(DIRECTORY, str(self.tasks)) for word in call.argv]
        env = {"PATH": f"{self._program.parent}:{os.environ['PATH']}", "JOURNAL": str(self.journal)}
        done = subprocess.run(argv, env=env, capture_output=True, text=True, errors="surrogateescape", check=False)
        return CommandResult(call.node, done.returncode, done.stdout.replace(str(self.tasks), DIRECTORY), done.stderr)

    def switch_off(self):
        self.error = verbatim("no answer")


class LoggingNodes:
    def __init__(self, folder: Path, *names: str):
        self.names = names
        self.by_name = {name: LoggingNode(name, folder) for name in names}
        self.rounds = []
        self.printed = ""

    def ask(self, calls):
        self.rounds.append(calls)
        outputs = [self.by_name[call.node].answer(call) for call in calls]
        self.printed += "".join(output.stdout for output in outputs if isinstance(output, CommandResult))
        return outputs
