"""separate.sh, run against stand-ins for pmxcfs and systemd."""

import pytest

from bot.actions.reset.plan import LOGIN_VERIFIED, separation_argv
from bot.core.step_ticket import NODE_STATE_DIR
from tests.support.script_sandbox import Sandbox

KEYS = "/root/.ssh/authorized_keys"
FILES = {
    KEYS: "ssh-rsa ADMIN\n",
    "/etc/pve/.members": '{"cluster": {}}',
    "/etc/pve/cluster-id": "gaytemzugu3doobzmfrg",
    "/etc/pve/corosync.conf": "totem {}",
    "/etc/pve/ha/resources.cfg": "vm: 200",
    "/etc/pve/nodes/pve01/pve-ssl.pem": "certificate",
    "/etc/pve/nodes/pve01/qemu-server/100.conf": "name: own",
    "/etc/pve/nodes/pve01/lxc/101.conf": "hostname: stale",
    "/etc/pve/nodes/pve02/qemu-server/200.conf": "name: foreign",
    "/etc/corosync/authkey": "key",
    "/etc/corosync/corosync.conf": "totem {}",
    "/etc/corosync/qdevice/net/nssdb/cert9.db": "certificate",
    "/var/lib/corosync/ringid_1": "22",
    "/var/lib/pve-cluster/config.db": "database",
    "/run/pmxcfs": "service",
}
PROGRAMS = {
    "systemctl": """case $* in
  "stop pve-cluster") rm run/pmxcfs ;;
  "start pve-cluster") [ ! -e run/pmxcfs ] && printf service >run/pmxcfs ;;
esac""",
    "pmxcfs": "[ ! -e run/pmxcfs ] && printf local >run/pmxcfs && echo {} >etc/pve/.members",
    "pgrep": "[ -e run/pmxcfs ]",
    "pkill": "rm run/pmxcfs 2>/dev/null",
    "sshd": "echo port 2222",
    **dict.fromkeys(("pvecm", "pvesm", "ssh", "umount"), ""),
}
RESET = separation_argv("pve01", "ssh-ed25519 BOT", guests=(), storages=())
RESET_STALE = separation_argv("pve01", guests=[101], storages=["nfs"])
RESUME_HA = "systemctl kill --signal=CONT pve-ha-lrm"


@pytest.fixture
def node(tmp_path):
    return Sandbox(tmp_path, FILES, PROGRAMS)


def test_the_node_keeps_only_its_own_files_and_the_keys(node):
    own_files = {name for name in node.files("/etc/pve") if name.startswith("nodes/pve01/")}
    result = node.run(RESET)
    assert (result.exit, result.stderr) == (0, "")
    assert node.files("/etc/pve") == {".members", *own_files}
    assert node.files("/etc/corosync") == node.files("/var/lib/corosync") == set()
    assert node.read("/run/pmxcfs") == "service"
    assert node.read(KEYS) == "ssh-rsa ADMIN\nssh-ed25519 BOT\n"
    assert LOGIN_VERIFIED in result.stdout
    assert " -p 2222 " in node.calls[-1]


def test_the_backup_is_complete_and_private(node):
    before = {name: node.files(name) for name in ("etc/pve", "etc/corosync", "var/lib/pve-cluster")}
    node.run(RESET_STALE)
    (backup,) = node.path(NODE_STATE_DIR).iterdir()
    assert backup.stat().st_mode & 0o777 == 0o700
    for directory, files in before.items():
        assert node.files(f"{NODE_STATE_DIR}/{backup.name}/{directory.replace('/', '-')}") == files


def test_stale_guests_and_storages_go_while_ha_is_paused(node):
    assert node.run(RESET_STALE).exit == 0
    assert node.files("/etc/pve/nodes/pve01") == {"pve-ssl.pem", "qemu-server/100.conf"}
    order = [
        "systemctl stop corosync",
        "systemctl kill --signal=STOP pve-ha-lrm",
        "pmxcfs -l",
        "pvesm set nfs --disable 1",
        "systemctl start pve-cluster",
        RESUME_HA,
        "umount /mnt/pve/nfs",
    ]
    assert [call for call in node.calls if call in order] == order


def test_a_failed_backup_changes_nothing(node):
    node.stand_in("cp", "exit 1")
    assert node.run(RESET).exit == 1
    assert {name: node.read(name) for name in FILES} == FILES
    assert [call for call in node.calls if call.startswith("systemctl")] == []


@pytest.mark.parametrize(("fault", "code"), [("exit 5", 5), ("kill -TERM $PPID", 143)])
def test_after_a_failure_the_node_can_neither_rejoin_nor_run_standalone(node, fault, code):
    node.stand_in("pvesm", fault)
    assert node.run(RESET_STALE).exit == code
    assert not node.path("/etc/corosync/authkey").exists()
    assert node.path("/etc/pve/corosync.conf").exists()
    assert node.read("/run/pmxcfs") == "service"
    assert RESUME_HA in node.calls


def test_nothing_is_deleted_from_a_pmxcfs_that_is_still_clustered(node):
    before = node.files("/etc/pve")
    node.stand_in("pmxcfs", "")
    assert node.run(RESET_STALE).exit == 1
    assert node.files("/etc/pve") == before


def test_a_missing_certificate_is_created(node):
    node.path("/etc/pve/nodes/pve01/pve-ssl.pem").unlink()
    assert node.run(RESET).exit == 0
    assert "pvecm updatecerts" in node.calls


def test_a_failed_login_is_not_reported_as_verified(node):
    node.stand_in("ssh", "exit 255")
    result = node.run(RESET)
    assert (result.exit, node.calls[-1].split()[0]) == (0, "ssh")
    assert LOGIN_VERIFIED not in result.stdout
