"""`corosync restore` with real corosync and SSH between the nodes."""

import pytest

from bot.approvals.request import State
from bot.config.loader import load
from bot.core.action import Severity
from tests.lab.change_driver import assert_state, open_driver
from tests.lab.conftest import config_file
from tests.lab.corosync_cases import wait_settled
from tests.lab.network import connector

# The lab's pmxcfs has no database, so this writes the rows that the bot reads.
DATABASE = "/var/lib/pve-cluster/config.db"
WRITE_DATABASE = f"""rm -f {DATABASE}*
sqlite3 {DATABASE} "create table tree (parent, name, data); insert into tree values
  (0, 'corosync.conf', readfile('/etc/pve/corosync.conf')), (0, 'pve-root-ca.pem', readfile('/etc/pve/pve-root-ca.pem'))"
"""
FAULTS = {
    "outdated": "sed -i 's/config_version:.*/config_version: 1/' /etc/corosync/corosync.conf",
    "wrong-key": "head -c 256 /dev/urandom >/etc/corosync/authkey; systemctl start corosync",
}


@pytest.fixture
def lab(booted):
    wait_settled(booted)
    for node in booted.members:
        booted.exec(node, "sh", "-ec", WRITE_DATABASE, check=True)
    yield booted
    for node in booted.members:
        booted.exec(node, "rm", DATABASE, check=True)


def checksums(lab, node):
    return lab.exec(node, "sha256sum", "/etc/corosync/corosync.conf", "/etc/corosync/authkey", check=True).stdout


@pytest.mark.parametrize("fault", FAULTS)
def test_node_rejoins(lab, tmp_path, fault):
    lab.exec("pve03", "sh", "-ec", f"systemctl stop corosync; {FAULTS[fault]}", check=True)
    lab.wait_for("pve03", command="! test -w /etc/pve/priv")
    lab.wait_for("pve01", "pve02", command="corosync-quorumtool -s | grep -q '^Nodes: *2'")
    assert checksums(lab, "pve03") != checksums(lab, "pve01")
    with open_driver(load(config_file(lab, tmp_path)), connector(lab)) as bot:
        assert_state(bot.change("corosync restore --node pve03"), State.SUCCEEDED)
        assert bot.reports[-1].level is Severity.GOOD
    lab.wait_members(3)
    assert checksums(lab, "pve03") == checksums(lab, "pve01")
