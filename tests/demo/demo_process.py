"""Run the demo as a separate process, driven through /sim and the CLI."""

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
from tests.support.deadlines import scaled
from tests.support.program import Program

START_S = scaled(30)
REPLY_S = scaled(15)
ENGLISH = {**os.environ, "LC_ALL": "C.UTF-8"}


@dataclass(frozen=True)
class Site:
    """A bot on a local Slack. `folder` holds its configuration and `demo.json`, which has the Slack URL."""

    folder: Path

    @property
    def about(self) -> dict[str, Any]:
        about: dict[str, Any] = json.loads((self.folder / "demo.json").read_text())
        return about

    def sim(self, act: str, **body: Any) -> dict[str, Any]:
        """POST to /sim/ACT, or GET when there is no body. A reply is awaited for `REPLY_S`."""
        if act in {"slash", "message"} or (act == "click" and "view_id" not in body):
            body.setdefault("wait_s", REPLY_S)
        headers = {"X-Sim-Token": self.about["token"], "Content-Type": "application/json"}
        data = json.dumps(body).encode() if body else None
        with urllib.request.urlopen(
            urllib.request.Request(f"{self.about['url']}/sim/{act}", data, headers)
        ) as response:
            answer: dict[str, Any] = json.load(response)
            return answer

    def read(self, path: str, token: str = "") -> str:
        """GET /sim/PATH as text."""
        headers = {"X-Sim-Token": token or self.about["token"]}
        with urllib.request.urlopen(
            urllib.request.Request(f"{self.about['url']}/sim/{path}", headers=headers)
        ) as output:
            return str(output.read().decode())

    def send_command(self, text: str, user: str = "U0ALICE", channel: str = "C0OPS") -> str:
        """Send a slash command and return the replies."""
        answer = self.sim("slash", user=user, channel=channel, text=text)
        assert answer["ack"]["ok"], answer
        return "\n".join(message["text"] for message in answer["messages"])

    def shell(self, *words: str, config: bool = True) -> subprocess.CompletedProcess[str]:
        """Run the CLI with this bot's configuration."""
        named = ["--config", str(self.folder / "config.toml")] if config else []
        at = words.index("--") if "--" in words else len(words)
        return program.run("bot", *words[:at], *named, *words[at:], env=ENGLISH)

    def ask(self, *words: str) -> dict[str, Any]:
        """Run a CLI command and parse its JSON output."""
        answer: dict[str, Any] = json.loads(self.shell(*words).stdout)
        return answer


@dataclass(frozen=True)
class Demo(Site):
    process: Program

    def kill(self) -> None:
        """Kill the process without letting it clean up."""
        self.process.kill()
        self.process.wait(START_S)


@contextmanager
def running_demo(folder: Path, *options: str) -> Iterator[Demo]:
    """Start the demo, and stop it with SIGTERM unless it was killed. Its stderr goes to the file `said`."""
    output = folder / "said"
    output.unlink(missing_ok=True)
    (folder / "demo.json").unlink(missing_ok=True)
    argv = ("bot", "demo", "--dir", str(folder), "--no-browser", *options)
    with Program(*argv, env=ENGLISH, out=folder / "printed", err=output) as process:
        try:
            _wait_for(folder / "demo.json", process, output)
            yield Demo(folder, process)
        finally:
            was_killed = process.returncode == -signal.SIGKILL
            process.send_signal(signal.SIGTERM)
            try:
                process.wait(START_S)
            finally:
                process.kill()  # otherwise a hung process would block forever
    assert was_killed or process.returncode == 0, output.read_text()


def status(folder: str) -> None:
    """Start a demo in `folder` and print the reply to `/pve-cluster status`."""
    with running_demo(Path(folder)) as demo:
        sys.stdout.write(demo.send_command("status"))


def _wait_for(path: Path, process: Program, output: Path) -> None:
    end = time.monotonic() + START_S
    while not (path.exists() and path.read_text().endswith("}\n")):
        assert process.returncode is None, output.read_text()
        assert time.monotonic() < end, "the demo does not get ready"
        time.sleep(0.05)
