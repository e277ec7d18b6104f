"""Execute restore.sh and fingerprints.sh."""

import shutil

import pytest

from bot.actions.corosync.restore.steps import _SCRIPT, MARKER
from bot.cluster.host.identity import CONF
from bot.cluster.host.leftovers import KEY
from bot.cluster.quorum.fingerprints import Fingerprints, hash_text
from bot.core.step_ticket import NODE_STATE_DIR
from tests.support.script_sandbox import Sandbox

SECRET = "the cluster's key"


@pytest.fixture
def node(tmp_path):
    programs = {"ssh": f'printf %s "{SECRET}"', "corosync": "", "systemctl": "", "id": "echo 0", "hostname": ""}
    sandbox = Sandbox(tmp_path, {CONF: "old conf", KEY: "old key"}, programs)
    sandbox.path("/bin/chmod").symlink_to(shutil.which("chmod"))
    return sandbox


def restore(node):
    old = f"{hash_text('old conf')},{hash_text('old key')},"
    return node.run(("sh", "-c", _SCRIPT, "-", old, "new conf", hash_text(SECRET), "", "corosync", "192.0.2.1", "k"))


def test_files_are_replaced_after_backup(node):
    result = restore(node)
    assert (result.exit, MARKER in result.stdout) == (0, True)
    assert (node.read(CONF), node.read(KEY)) == ("new conf", SECRET)
    (backup,) = node.path(NODE_STATE_DIR).iterdir()
    assert {path.read_text() for path in backup.iterdir()} == {"old conf", "old key"}
    assert [path.stat().st_mode & 0o777 for path in (node.path(CONF), node.path(KEY), backup)] == [0o644, 0o400, 0o700]
    assert "systemctl stop corosync" in node.calls
    assert SECRET not in "".join([result.stdout, result.stderr, *node.calls])


@pytest.mark.parametrize(("program", "body"), [("ssh", "exit 255"), ("ssh", "echo other"), ("corosync", "exit 8")])
def test_failure_changes_nothing(node, program, body):
    node.stand_in(program, body)
    assert restore(node).exit == 1
    assert (node.read(CONF), node.read(KEY)) == ("old conf", "old key")
    assert node.files("/etc/corosync") == {"corosync.conf", "authkey"}
    assert "systemctl stop corosync" not in node.calls


def test_edit_since_approval_is_kept(node):
    node.write(CONF, "edited")
    assert restore(node).exit == 1
    assert node.read(CONF) == "edited"


@pytest.mark.parametrize(("started", "is_loaded"), [("2001-01-01", False), ("2201-01-01", True), ("", False)])
def test_fingerprints_hold_no_key(node, started, is_loaded):
    node.stand_in("systemctl", f"echo {started}")
    node.write("/shared", "totem {\n cluster_name: lab\n config_version: 7\n key: inline\n}\n")
    node.stand_in("sqlite3", 'case "$*" in *corosync.conf*) cat shared ;; esac')
    result = node.run(Fingerprints.ARGV)
    files = Fingerprints.parse(result)
    assert (files.cluster, files.version, files.authkey, files.store) == ("lab", 7, hash_text("old key"), "")
    assert files.is_key_loaded is is_loaded
    assert "old key" not in result.stdout
    assert "inline" not in result.stdout
