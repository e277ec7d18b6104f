"""`guest restore` in the lab: its guard, and its step in a real unit, against a stand-in for Proxmox's API."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from bot.approvals.request import State
from bot.config.loader import load
from tests.connectors.ssh.sshd import until
from tests.lab.certs_cases import stub_tool
from tests.lab.change_driver import ChangeDriver, assert_state, at_step, describe_run, open_driver
from tests.lab.conftest import config_file
from tests.lab.corosync_cases import wait_settled
from tests.lab.create_cases import temporary_change
from tests.lab.evacuate_cases import NODE, reset_guests, run
from tests.lab.lab import Lab
from tests.lab.network import connector

API = (Path(__file__).parents[1] / "support/restore_api.pm").read_text()
LINE = f"guest restore 100 --as 900 --node {NODE} --storage local --accept unchecked"
ARCHIVE = "/var/lib/vz/dump/vzdump-qemu-100-2020_01_01-00_00_00.vma.zst"
COPY = f"/etc/pve/nodes/{NODE}/qemu-server/900.conf"
INSTALL = f"""mkdir -p /opt/api/PVE /var/lib/vz/dump
pvesm set local --content images,rootdir,backup
printf 'name: vm100\\nonboot: 1\\nhostpci0: 01:00\\nscsi0: local:100/vm-100-disk-0.raw,size=1M\\n' >{ARCHIVE}
cat >/opt/api/PVE/RPCEnvironment.pm <<'END'
{API}END"""
REMOVE = f"rm -rf /opt/api /var/lib/vz/images/900 /etc/pve/firewall/900.fw {ARCHIVE} {COPY}"
PERL = 'case $2 in *create_vm*) export PERL5LIB=/opt/api ;; esac\nexec /usr/bin/perl "$@"'


@pytest.fixture
def bot(booted: Lab, tmp_path: Path) -> Iterator[ChangeDriver]:
    wait_settled(booted)
    reset_guests(booted)
    with (
        temporary_change(booted, NODE, INSTALL, REMOVE),
        stub_tool(NODE, "perl", PERL)(booted),
        stub_tool(NODE, "pvesm", 'cat "/var/lib/vz/dump/${2#local:backup/}"')(booted),
        open_driver(load(config_file(booted, tmp_path)), connector(booted)) as driver,
    ):
        until(lambda: not driver.ask(f"{LINE} --dry-run").blocked, within_s=60)
        yield driver


def test_a_copy_is_restored_without_the_originals_devices(booted: Lab, bot: ChangeDriver) -> None:
    assert_state(bot.change(LINE), State.SUCCEEDED)
    options = run(booted, NODE, f"grep -v '^#' {COPY}")
    assert options == "name: vm100\nscsi0: local:900/vm-900-disk-0.raw,size=1M\n"


def test_a_vmid_that_is_taken_after_the_approval_is_left_alone(booted: Lab, bot: ChangeDriver) -> None:
    request = bot.file(LINE)
    bot.approve(request)
    take = f"echo 'name: other' >{COPY}; until grep -q '\"900\"' /etc/pve/.vmlist; do sleep 0.2; done"
    ended = bot.run(request, before_step=at_step(0, lambda: run(booted, NODE, take)))
    assert "guests with VMID 900: 1" in describe_run(ended)
    assert run(booted, NODE, f"cat {COPY}") == "name: other\n"


def test_a_damaged_archive_leaves_nothing(booted: Lab, bot: ChangeDriver) -> None:
    run(booted, NODE, f"echo 'fault: damaged' >>{ARCHIVE}")
    ended = bot.change(LINE)
    assert_state(ended, State.FAILED)
    assert "unexpected end of file" in describe_run(ended)
    assert run(booted, NODE, f"find {COPY} /var/lib/vz/images/900 -type f || true") == ""
