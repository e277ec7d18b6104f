"""The documented containers run under Podman on the bot's host, on the files of `init` and of the service."""

import json
import os
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.demo.request_cards import submit_request
from tests.lab.bot_host import HOST, UNIT, BotHost, bot_host, wheel_folder
from tests.lab.kernel import SYSTEM_PATH
from tests.lab.lab import Lab
from tests.support.doc_commands import commands

ROOT = Path(__file__).parents[2]
TOOLS = ("buildah", "podman", "runc", "mmdebstrap")
MISSING = [tool for tool in TOOLS if not shutil.which(tool, path=SYSTEM_PATH)]
ALONE = ("unshare", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child")
# Podman would set higher limits than root may have in a virtual machine.
DOCKER = """#!/bin/sh
verb=$1; shift
test "$verb" != run || set -- --cgroups disabled --ulimit nofile=1024:1024 --ulimit nproc=1024:1024 "$@"
exec sudo env DISABLE_HC_SYSTEMD=true TMPDIR=/mnt podman --root /mnt/store --storage-driver overlay --runtime runc \\
  --cgroup-manager cgroupfs --events-backend none "$verb" "$@"
"""
PREPARE = """mount -t tmpfs images /mnt
rm -f /usr/local/bin/docker
install /dev/stdin /usr/local/bin/docker
docker load --quiet --input "$0"
"""
INSIDE = 'test ! -w /app && test ! -w /etc && test ! -w /usr && ! python -c "import pytest"'


@pytest.mark.skipif(bool(MISSING), reason=f"not installed: {', '.join(MISSING)}")
def test_containers_and_the_service_continue_one_audit_log() -> None:
    build, _, run = commands("docs/operating.md", "Container").partition("\n")
    with wheel_folder() as wheel, Lab(f"image-{os.getpid()}") as lab:
        argv = [*ALONE, ROOT / "tests/lab/node/image", ROOT, wheel / "image.tar"]
        built = subprocess.run(argv, input=build, capture_output=True, text=True, check=False)
        assert built.returncode == 0, built.stderr
        lab.up(2, qnetd=True)
        with bot_host(lab, wheel) as host:
            lab.exec(HOST, "sh", "-ec", PREPARE, str(wheel / "image.tar"), input=DOCKER, check=True)
            host.run(commands("docs/operating.md", "Install the package"))
            flags = "--language en --no-break-glass --shell-user alice=alice"
            host.run(f"{UNIT} init root@{lab.address('pve01')} {flags}")
            first = _events(host)[0]

            assert "2 of 2 votes" in host.run(run)
            _approve_a_change(host, 4000)
            host.run(f"docker healthcheck run {UNIT}; docker exec {UNIT} sh -c '{INSIDE}'")
            host.run(f"sudo {UNIT} service install", code=1)
            _remove_container(host)

            host.run(commands("docs/operating.md", "systemd"))
            assert "2 of 2 votes" in host.run(commands("docs/operating.md", "From systemd to a container"))
            _approve_a_change(host, 5000)
            _remove_container(host)

            host.run(f"sudo {UNIT} audit verify")
            events = _events(host)
            assert events[0] == first
            assert [event["kind"] for event in events].count("bot.stopped") == 3
            assert {event["actor"] for event in events if event["actor"].startswith("os/")} == {"os/alice"}


def _approve_a_change(host: BotHost, token_ms: int) -> None:
    host.wait_for_bot()
    assert "2 of 2 votes" in host.site.types("status")
    card = submit_request(host.site, f"corosync set totem.token={token_ms}")
    card.approve("U0BOB", typed="lab")
    card.becomes("done")
    assert f"token: {token_ms}" in host.lab.exec("pve02", "cat", "/etc/pve/corosync.conf").stdout


def _remove_container(host: BotHost) -> None:
    host.run(f'docker stop {UNIT}; test "$(docker inspect -f {{{{.State.ExitCode}}}} {UNIT})" = 0; docker rm {UNIT}')


def _events(host: BotHost) -> list[dict]:
    return json.loads(host.run(f"sudo {UNIT} audit list --json --limit 1000 2>/dev/null"))["events"]
