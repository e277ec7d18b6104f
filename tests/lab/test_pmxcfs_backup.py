"""`pmxcfs backup` and the documented restores, with real tar and sqlite3.

The pmxcfs stand-in keeps no database, so the tests create one with the table and WAL mode of pmxcfs's database.c.
"""

import re
from pathlib import Path

import pytest

from bot.actions.pmxcfs import listing
from bot.actions.pmxcfs.script import DATABASE, backup_argv
from bot.approvals.request import State
from bot.cluster.pve.pmxcfs_archives import DIRECTORY
from bot.config.loader import load
from bot.core.action import Severity
from tests.lab.change_driver import assert_state, describe_run, open_driver
from tests.lab.conftest import config_file
from tests.lab.network import connector

pytestmark = pytest.mark.parametrize("booted", [{"count": 2, "links": 1}], indirect=True)
NODE, SECRET = "pve01", "correct-horse-battery"
PAGE = Path(__file__).parents[2] / "docs/commands/pmxcfs.md"
# The row stays in the WAL file, as a running pmxcfs's latest writes do.
CREATE_DATABASE = f"""rm -f {DATABASE}*; sqlite3 {DATABASE} '.dbconfig no_ckpt_on_close on' 'PRAGMA journal_mode=WAL' \
'CREATE TABLE tree (inode INTEGER PRIMARY KEY NOT NULL, name TEXT NOT NULL, data BLOB)' \
"INSERT INTO tree VALUES (7, 'token.cfg', '{SECRET}')"; test -s {DATABASE}-wal"""
ROWS = f"sqlite3 {DATABASE} 'SELECT inode, data FROM tree'"


@pytest.fixture
def sh(booted):
    def run(script, node=NODE):
        done = booted.exec(node, "bash", "-ec", script)
        assert done.returncode == 0, done.stderr
        return done.stdout

    for node in booted.members:
        run(f"rm -rf {DIRECTORY}; {CREATE_DATABASE}", node)
    return run


@pytest.fixture(scope="module")
def bot(booted, tmp_path_factory):
    with open_driver(load(config_file(booted, tmp_path_factory.mktemp("bot"))), connector(booted)) as driver:
        yield driver


def back_up(bot, line=f"pmxcfs backup --node {NODE}"):
    request = bot.change(line)
    assert_state(request, State.SUCCEEDED)
    assert SECRET not in f"{describe_run(request)} {bot.reports[-1]}"
    return bot.reports[-1].data["archives"][NODE][0]["path"]


def documented(heading, archive):
    block = re.search(rf"### {heading}\n.*?```sh\n(.*?)```", PAGE.read_text(encoding="utf-8"), re.DOTALL)[1]
    return block.replace("FILE", Path(archive).name)


def test_the_archive_is_private_and_restores_a_file(bot, sh):
    sh(f"echo {SECRET} >/etc/pve/priv/token.cfg")
    archive = back_up(bot, "pmxcfs backup")
    assert (bot.reports[-1].level, [*bot.reports[-1].data["archives"]]) == (Severity.GOOD, [NODE, "pve02"])
    assert sh(f"find {DIRECTORY} -printf '%m %u\n'") == "700 root\n600 root\n"
    assert sh(f"tar -xzOf {archive} etc/pve/priv/token.cfg") == f"{SECRET}\n"
    assert {"config.db", "etc/corosync/authkey", "etc/hosts"} <= {*sh(f"tar -tzf {archive}").split()}
    before = sh("cat /etc/pve/storage.cfg")
    for commands in (listing.RESTORE.lines.replace("FILE", Path(archive).name), documented("One file", archive)):
        sh(f"echo >/etc/pve/storage.cfg; {commands}")
        assert sh("cat /etc/pve/storage.cfg", "pve02") == before


def test_the_documented_restore_brings_back_the_database(booted, bot, sh):
    archive = back_up(bot)
    sh(f"sqlite3 {DATABASE} '.dbconfig no_ckpt_on_close on' 'DELETE FROM tree'")
    sh(documented("A whole host", archive))
    assert sh(f"stat -c '%a %U' {DATABASE}; {ROWS}") == f"600 root\n7|{SECRET}\n"
    sh("systemctl start pve-cluster")
    booted.wait_for(NODE, "pve02", command="test -w /etc/pve/nodes")


def test_it_works_without_quorum_and_stopping_corosync_makes_etc_pve_read_only(booted, bot, sh):
    sh("systemctl stop corosync")
    try:
        booted.wait_for(NODE, command="! touch /etc/pve/probe")
        assert "etc/pve/corosync.conf" in sh(f"tar -tzf {back_up(bot)}").split()
        assert bot.reports[-1].level is Severity.GOOD
    finally:
        sh("systemctl start corosync")
        booted.wait_for(NODE, "pve02", command="test -w /etc/pve/nodes")


def test_a_damaged_database_leaves_the_files(bot, sh):
    sh(f"rm {DATABASE}-*; echo {SECRET} >{DATABASE}")
    assert back_up(bot).endswith(".files-only.tar.gz")
    assert bot.reports[-1].level is Severity.WARNING


def test_without_pmxcfs_the_database_is_saved(booted, sh):
    sh("systemctl stop pve-cluster")
    try:
        assert booted.exec(NODE, *backup_argv(NODE), check=True).stdout.endswith(".database-only.tar.gz\n")
    finally:
        sh("systemctl start pve-cluster")
        booted.wait_for(NODE, "pve02", command="test -w /etc/pve/nodes")


def test_an_existing_archive_is_never_overwritten(booted, sh):
    names = f"{DIRECTORY}/pmxcfs-{NODE}-$(date -u -d +${{n}}sec +%Y%m%dT%H%M%SZ).tar.gz"
    sh(f"mkdir -p {DIRECTORY}; for n in $(seq 0 60); do echo old >{names}; done")
    assert "File exists" in booted.exec(NODE, *backup_argv(NODE)).stderr
    assert sh(f"find {DIRECTORY} -type f -exec cat {{}} + | sort -u") == "old\n"


def test_a_small_disk_is_not_filled(bot, sh):
    sh(f"mkdir -p {DIRECTORY}; mount -t tmpfs -o size=8m small {DIRECTORY}")
    try:
        request = bot.change(f"pmxcfs backup --node {NODE}")
        assert_state(request, State.FAILED)
        assert "8 MiB free" in describe_run(request)
        assert not sh(f"ls -A {DIRECTORY}")
    finally:
        sh(f"umount {DIRECTORY}")
