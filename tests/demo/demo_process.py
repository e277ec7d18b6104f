"""A demo as people start it: a process of its own, driven over /sim and from the shell beside it."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import time
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tests.support import program
from tests.support.program import Program

START_S = 120  # on a machine that does much else
ENGLISH = {**os.environ, "LC_ALL": "C.UTF-8"}


@dataclass(frozen=True)
class Site:
    """A bot on a local Slack. *folder*: of its configuration, and of `demo.json`, which says where that Slack is."""

    folder: Path

    @property
    def about(self) -> dict[str, Any]:
        about: dict[str, Any] = json.loads((self.folder / "demo.json").read_text())
        return about

    def sim(self, act: str, **body: Any) -> dict[str, Any]:
        """POST to /sim/ACT, or GET when there is no body."""
        headers = {"X-Sim-Token": self.about["token"], "Content-Type": "application/json"}
        data = json.dumps(body).encode() if body else None
        with urllib.request.urlopen(
            urllib.request.Request(f"{self.about['url']}/sim/{act}", data, headers)
        ) as response:
            answer: dict[str, Any] = json.load(response)
            return answer

    def read(self, path: str, token: str = "") -> str:
        """What the page would get from /sim/PATH, as text."""
        headers = {"X-Sim-Token": token or self.about["token"]}
        with urllib.request.urlopen(urllib.request.Request(f"{self.about['url']}/sim/{path}", headers=headers)) as said:
            return str(said.read().decode())

    def types(self, text: str, user: str = "U0ALICE", channel: str = "C0OPS") -> str:
        """What *user* then reads."""
        answer = self.sim("slash", user=user, channel=channel, text=text, wait_s=60)
        assert answer["ack"]["ok"], answer
        return "\n".join(message["text"] for message in answer["messages"])

    def shell(self, *words: str, config: bool = True) -> subprocess.CompletedProcess[str]:
        """`pve-cluster-bot WORDS` beside it."""
        named = ["--config", str(self.folder / "config.toml")] if config else []
        at = words.index("--") if "--" in words else len(words)
        return program.run("bot", *words[:at], *named, *words[at:], env=ENGLISH)

    def ask(self, *words: str) -> dict[str, Any]:
        """The JSON that a command prints."""
        answer: dict[str, Any] = json.loads(self.shell(*words).stdout)
        return answer


@dataclass(frozen=True)
class Demo(Site):
    process: Program

    def kill(self) -> None:
        """As if it had lost power, in the middle of whatever it does."""
        self.process.kill()
        self.process.wait(START_S)


@contextmanager
def running_demo(folder: Path, *options: str) -> Iterator[Demo]:
    """Started, and ended by SIGTERM as a service manager would, if it was not killed. What it says is in `said`."""
    said = folder / "said"
    said.unlink(missing_ok=True)
    (folder / "demo.json").unlink(missing_ok=True)
    argv = ("bot", "demo", "--dir", str(folder), "--no-browser", *options)
    with Program(*argv, env=ENGLISH, out=folder / "printed", err=said) as process:
        try:
            _wait_for(folder / "demo.json", process, said)
            yield Demo(folder, process)
        finally:
            was_killed = process.returncode == -signal.SIGKILL
            process.send_signal(signal.SIGTERM)
            try:
                process.wait(START_S)
            finally:
                process.kill()  # else what does not end is waited for for ever
    assert was_killed or process.returncode == 0, said.read_text()


def status(folder: str) -> None:
    """Start one in *folder*, and print what `/pve-cluster status` answers there."""
    with running_demo(Path(folder)) as demo:
        sys.stdout.write(demo.types("status"))


def _wait_for(path: Path, process: Program, said: Path) -> None:
    end = time.monotonic() + START_S
    while not (path.exists() and path.read_text().endswith("}\n")):
        assert process.returncode is None, said.read_text()
        assert time.monotonic() < end, "the demo does not get ready"
        time.sleep(0.05)
