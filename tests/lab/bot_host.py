"""The bot's host: a lab machine outside the cluster, where an administrator with sudo types the documented commands.

Typed commands differ from the documentation in two ways: addresses are the lab's, and `init` gets `--slack-url`.
The lab has no package index, so `pipx` is a stand-in that installs the wheel of this checkout, and `git` does nothing.
"""

import json
import os
import re
import select
import shutil
import subprocess
import sys
import sysconfig
import tempfile
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from bot.demo.slack.server import LocalSlack
from tests.demo.demo_process import Site
from tests.demo.request_cards import OPS, until
from tests.lab.kernel import enter_network, sh
from tests.lab.lab import ENVIRONMENT, Lab
from tests.lab.network import inside
from tests.lab.topology import PREFIX, QNETD
from tests.support.wheel import install

HOST, ADMIN, UNIT = QNETD, "alice", "pve-cluster-bot"
DOCUMENTED_NETWORK = "10.0.1."
COMMAND_S = 180
PROMPT_S = 0.5  # of silence after an unfinished line
_ESCAPES = re.compile(r"\x1b\[[0-9;?]*[A-Za-z]|\r")
_INIT = re.compile(rf"\b{UNIT} init\b")
_PREPARE = f"""useradd --create-home --shell /bin/bash {ADMIN}
echo '{ADMIN} ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/{ADMIN}
install -d -m 700 -o {ADMIN} /home/{ADMIN}/.ssh
install -m 600 -o {ADMIN} /dev/stdin /home/{ADMIN}/.ssh/id_ed25519
rm /root/.ssh/id_rsa /root/.ssh/id_rsa.pub
ln -sf "$0/pipx" /usr/bin/pipx
ln -sf /bin/true /usr/bin/git
"""
# Like pipx, it installs below the caller's home unless the variables say otherwise.
_PIPX = f"""#!/bin/sh -e
venv=${{PIPX_HOME:-$HOME/.local/pipx}}/venvs/{UNIT} bin=${{PIPX_BIN_DIR:-$HOME/.local/bin}}
wheel=$(dirname "$(readlink -f "$0")")
case "$1 $2" in
"run deploy/install_python.py") exit 0 ;;
"install --force") rm -rf "$venv" ;;
"install "*) test ! -e "$venv" || exit 0 ;;
"uninstall {UNIT}") exec rm -r "$venv" "$bin/{UNIT}" ;;
*) echo "the lab's pipx does not know: $*" >&2; exit 2 ;;
esac
mkdir -p "$(dirname "$venv")" "$bin"
cp -a "$wheel/venv" "$venv"
ln -sf "$venv/bin/{UNIT}" "$bin/"
"""


@dataclass(frozen=True)
class BotHost:
    """The host, with a local Slack on its loopback interface. `site` drives that Slack."""

    lab: Lab
    slack: LocalSlack
    site: Site

    @property
    def answers(self) -> dict[str, str]:
        """The administrator's answers to `init`, by a pattern of the question."""
        return {
            r"\[y/N\]": "y",
            r"confirm them alone\? \[Y/n\]": "",
            r"Bot token": self.slack.bot_token,
            r"App-level token": self.slack.app_token,
            r"Channel for approval requests:": "ops",
            r"Operators who": "alice, bob",
            r"Language of": "en",
            r"Slack name of": "alice",
            r"Time of the daily overview": "",
        }

    def run(self, script: str, answers: Mapping[str, str] | None = None, *, code: int = 0) -> str:
        """Type `script` in the administrator's login shell, on a terminal, and return the output.

        The script stops at the first failure, and must exit with `code`. `answers` precede the usual ones.
        """
        typed = script.replace(DOCUMENTED_NETWORK, f"{PREFIX['mgmt']}.")
        typed = _INIT.sub(rf"\g<0> --slack-url {self.slack.url}/api/", typed)
        enter = ("nsenter", f"--target={self.lab.leader(HOST)}", "-m", "-u", "-i", "-n", "-p", "-C")
        login = ("runuser", "--pty", "--login", ADMIN, "--command", f"set -e -o pipefail\n{typed}")
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        with subprocess.Popen([*enter, *login], env=ENVIRONMENT, bufsize=0, **pipes) as shell:
            try:
                output = _converse(shell, [*(answers or {}).items(), *self.answers.items()])
                shell.wait(COMMAND_S)
            finally:
                shell.kill()
        print(f"$ {typed.strip()}\n{output}")  # noqa: T201 - pytest shows the session after a failure
        assert shell.returncode == code, f"{typed}\n{output}\n{self.journal()}"
        return output

    def journal(self) -> str:
        return self.lab.exec(HOST, "journalctl", "--no-pager", "--output=cat", "--lines=40", "--unit", UNIT).stdout

    def wait_for_bot(self) -> None:
        """Wait until the service acknowledges a slash command."""
        command = {"user": "U0ALICE", "channel": OPS, "text": "help"}
        until(lambda: self.site.sim("slash", **command)["ack"]["ok"] or None, self.journal)

    def reboot(self) -> None:
        """Reboot, and wait until systemd has finished starting."""
        before = self.lab.leader(HOST)
        self.lab.exec(HOST, "systemctl", "reboot")
        until(lambda: _is_other_boot(self.lab, before) or None)
        self.lab.wait_for(HOST, command="systemctl is-active multi-user.target")


def _is_other_boot(lab: Lab, before: int) -> bool:
    return not Path(f"/proc/{before}").exists() and lab.is_up(HOST)


def _converse(shell: subprocess.Popen[bytes], answers: list[tuple[str, str]]) -> str:
    """Read the output to its end, and answer each known question."""
    received, answered, end = b"", 0, time.monotonic() + COMMAND_S
    while True:
        if select.select([shell.stdout], [], [], PROMPT_S)[0]:
            if not (chunk := shell.stdout.read(65536)):
                return _plain(received)
            received += chunk
        else:
            question = _plain(received[answered:]).rpartition("\n")[2]
            answer = next((text for pattern, text in answers if re.search(pattern, question)), None)
            if answer is not None:
                shell.stdin.write(f"{answer}\n".encode())
                answered = len(received)
            else:
                assert not question.endswith((": ", "] ")), f"unexpected question:\n{_plain(received)}"
        assert time.monotonic() < end, f"timed out:\n{_plain(received)}"


def _plain(output: bytes) -> str:
    return _ESCAPES.sub("", output.decode(errors="replace"))


@contextmanager
def wheel_folder() -> Iterator[Path]:
    """Build what the stand-in for pipx installs, before a lab boots.

    The lab's disks overlay /var/cache, which the unit's sandbox does not hide, unlike /var/tmp.
    """
    with tempfile.TemporaryDirectory(prefix=f"{UNIT}-", dir="/var/cache") as name:
        folder = Path(name)
        folder.chmod(0o755)
        dependencies = folder / "dependencies"
        _copy_tree(Path(sysconfig.get_path("purelib")), dependencies)
        python = Path(sys.executable).resolve()
        if not python.is_relative_to("/usr"):  # the lab hides /opt and /root
            _copy_tree(python.parents[1], folder / "python")
            python = folder / "python/bin" / python.name
        install(folder / "venv", str(python), str(dependencies))
        sh(str(python), "-m", "compileall", "-q", str(folder / "venv/lib"))  # as pip does
        (folder / "pipx").write_text(_PIPX)
        (folder / "pipx").chmod(0o755)
        yield folder


def _copy_tree(source: Path, target: Path) -> None:
    if subprocess.run(["cp", "-al", source, target], capture_output=True, check=False).returncode:
        shutil.rmtree(target, ignore_errors=True)  # on another filesystem
        shutil.copytree(source, target, symlinks=True)


@contextmanager
def bot_host(lab: Lab, wheel: Path) -> Iterator[BotHost]:
    """Prepare the qnetd host of `lab`, and move the calling thread into its network, which outlasts a reboot.

    `wheel` comes from `wheel_folder`. The bot is not installed yet, and only the administrator can log in to the nodes.
    """
    lab.exec(HOST, "sh", "-ec", _PREPARE, str(wheel), input=lab.key.read_text(), check=True)
    with inside(lab):  # restores the thread's network on exit
        network = os.open(f"/proc/{lab.leader(HOST)}/ns/net", os.O_RDONLY)
        enter_network(network)
        os.close(network)
        with LocalSlack() as slack:
            (lab.dir / "demo.json").write_text(json.dumps({"url": slack.url, "token": slack.sim_token}))
            yield BotHost(lab, slack, Site(lab.dir))
