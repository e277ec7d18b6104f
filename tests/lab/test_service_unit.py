"""The bot runs under real systemd with all the restrictions of the unit in deploy/."""

from __future__ import annotations

import json
import os
import re
import shlex
import shutil
import subprocess
import sysconfig
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.lab.lab import Lab
from tests.lab.topology import QNETD
from tests.support.wheel import ROOT, install

DEPLOY, PYTHON = ROOT / "deploy", "/usr/bin/python3"
UNIT, CONFIG = "pve-cluster-bot", "/etc/pve-cluster-bot/config.toml"
EXPOSED = "20"  # in tenths, of 100: systemd calls up to 20 "OK" and 96 "UNSAFE"
# What its top says to type and to write, block by block.
SAID = [
    re.findall(r"^#   (.+)$", part, re.MULTILINE) for part in (DEPLOY / f"{UNIT}.service").read_text().split("\n#\n")
]
[_PIPX, *INSTALL], [LET_IN], [UPGRADE, CHECK, START], OVERRIDE = [lines for lines in SAID if lines]
ELSEWHERE = "/mnt/other-host"
FILES = {
    "bot_token": "xoxb-1",
    "signing_secret": "signed",
    "audit.key": "A" * 43 + "=",
    "config.toml": f"""[slack]
transport = "http"
bot_token = "file:bot_token"
signing_secret = "file:signing_secret"
[database]
url = "sqlite:////var/lib/pve-cluster-bot/bot.db"
[audit]
key = "file:audit.key"
file = "{ELSEWHERE}/checkpoints.jsonl"
[people.alice]
logins = ["alice"]
[clusters.pve-prod]
nodes = [{{ name = "pve01", host = "127.0.0.1" }}]
""",
}
# In the place of pipx: what this machine has of the bot.
PREPARE = f"""mkdir /opt/{UNIT} && mount --bind "$1" /opt/{UNIT}
ln -sf /opt/{UNIT}/venv/bin/{UNIT} /usr/local/bin/
useradd alice
echo 'alice ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/alice
cd /opt/{UNIT}
"""
# The demo has all that the bot ever does: sockets, SSH, SQLite, processes, a picture.
DEMO = f"""[Service]
ExecStart=
ExecStart=/usr/local/bin/{UNIT} demo --no-browser --dir /var/lib/{UNIT}/demo
"""
HEALTHY = f"{PYTHON} -c 'import urllib.request as u; u.urlopen(\"http://127.0.0.1:8080/healthz\")'"
# Speaks to the demo's Slack from within the host: a path below /sim/, and what is posted there.
SIM = f"""import json, sys, urllib.request
about = json.load(open("/var/lib/{UNIT}/demo/demo.json"))
headers = {{"X-Sim-Token": about["token"], "Content-Type": "application/json"}}
asked = urllib.request.Request(about["url"] + "/sim/" + sys.argv[1], "".join(sys.argv[2:]).encode() or None, headers)
print(urllib.request.urlopen(asked).read().decode())
"""
TYPED = json.dumps({"user": "U0ALICE", "channel": "C0OPS", "text": "status --picture"})


@pytest.fixture(scope="module")
def host() -> Iterator[Lab]:
    """Provide a host outside the cluster. Its overlay disk exposes this machine's /var/tmp."""
    with (
        tempfile.TemporaryDirectory(prefix="pve-cluster-bot-", dir="/var/tmp") as name,
        Lab(f"unit-{os.getpid()}") as lab,
    ):
        folder = Path(name)
        folder.chmod(0o755)
        _copy(Path(sysconfig.get_path("purelib")), folder / "dependencies")
        install(folder / "venv", PYTHON, "../../../../dependencies")
        _copy(DEPLOY, folder / "deploy")
        lab.up(0, qnetd=True, standalone=True)
        _type(lab, PREPARE, *INSTALL, name=name)
        for file, text in FILES.items():
            _write(lab, f"/etc/{UNIT}/{file}", text)
        _write(lab, f"/etc/systemd/system/{UNIT}.service.d/override.conf", "\n".join(OVERRIDE))
        _type(lab, f"install -d -o {UNIT} {ELSEWHERE}", LET_IN, UPGRADE)
        yield lab


def _copy(source: Path, target: Path) -> None:
    """Copy with hard links where both paths are on one filesystem."""
    if subprocess.run(["cp", "-al", source, target], capture_output=True, check=False).returncode:
        shutil.rmtree(target, ignore_errors=True)
        shutil.copytree(source, target)


def _type(lab: Lab, *lines: str, name: str = "") -> None:
    lab.exec(QNETD, "sh", "-ec", "\n".join(lines), "sh", name, check=True)


def _write(lab: Lab, path: str, text: str) -> None:
    lab.exec(QNETD, "sh", "-c", 'mkdir -p "$(dirname "$0")" && cat >"$0"', path, input=text, check=True)


def test_what_is_typed_beside_the_service_works_before_it_ever_ran(host: Lab) -> None:
    said = host.exec(QNETD, "sh", "-c", f"{CHECK} --json").stdout
    bad = {one["part"] for one in json.loads(said)["findings"] if one["level"] == "bad"}
    assert bad == {"slack", "pve-prod"}  # neither is there


def test_the_unit_starts_the_bot_which_writes_only_where_it_was_let(host: Lab) -> None:
    _type(host, START)
    host.wait_for(QNETD, command=HEALTHY)
    host.wait_for(QNETD, command=f"test -s {ELSEWHERE}/checkpoints.jsonl")
    host.exec(QNETD, "systemd-analyze", "security", f"--threshold={EXPOSED}", UNIT, check=True)
    host.exec(QNETD, "systemctl", "stop", UNIT, check=True)
    assert host.exec(QNETD, "systemctl", "show", "-P", "Result", UNIT).stdout == "success\n"


def test_an_owner_is_known_by_sudo_and_keeps_nothing_from_the_service(host: Lab) -> None:
    recover = f"{UNIT} audit recover --config {CONFIG}"
    _type(host, f"runuser -u alice -- sudo {recover}")
    assert host.exec(QNETD, "sh", "-c", f"runuser -u alice -- sudo -u {UNIT} {recover}").returncode == 1
    _type(host, f"systemctl start {UNIT}")
    host.wait_for(QNETD, command=HEALTHY)
    host.exec(QNETD, "systemctl", "stop", UNIT, check=True)


def test_a_reload_before_the_bot_can_hear_it_starts_it_again(host: Lab) -> None:
    host.exec(QNETD, "sh", "-c", f"systemctl start {UNIT} && systemctl reload {UNIT}", check=True)
    host.wait_for(QNETD, command=HEALTHY)
    assert host.exec(QNETD, "systemctl", "show", "-P", "NRestarts", UNIT).stdout == "1\n"
    host.exec(QNETD, "systemctl", "stop", UNIT, check=True)


def test_all_that_the_bot_does_is_allowed_there(host: Lab) -> None:
    _write(host, f"/etc/systemd/system/{UNIT}.service.d/demo.conf", DEMO)
    host.exec(QNETD, "sh", "-c", f"systemctl daemon-reload && systemctl start {UNIT}", check=True)
    host.wait_for(QNETD, command=f"test -s /var/lib/{UNIT}/demo/demo.json", timeout=120)
    said = json.loads(host.exec(QNETD, PYTHON, "-c", SIM, "slash", TYPED, check=True).stdout)
    assert "4 of 5 votes" in said["messages"][0]["text"]
    host.wait_for(QNETD, command=shlex.join([PYTHON, "-c", SIM, "state"]) + " | grep -q cluster.png")
