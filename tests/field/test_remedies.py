"""The remedy follows the error that a storage, a backup or a replication job reports."""

import pytest

from bot.cluster.pve.remedies import storage_remedy
from bot.cluster.pve.storage.storages import Storage
from tests.field.states import NODES, State
from tests.support.backup_site import HOUR, Site
from tests.support.in_process import run

NEW = ":".join(["AB"] * 32)
CONFIG = {
    "pbs": "pbs: far\n\tdatastore main\n\tserver 127.0.0.60\n\tcontent backup\n\tusername backup@pbs\n",
    "cifs": "cifs: far\n\tserver 127.0.0.60\n\tshare dump\n\tcontent backup\n\tusername pve\n",
    "nfs": "nfs: far\n\tserver 127.0.0.60\n\texport /vm\n\tcontent backup\n",
    "iscsi": "iscsi: far\n\tportal 127.0.0.60\n\ttarget iqn.2001-04.com.example:a\n",
    "rbd": "rbd: far\n\tpool vms\n",
}
FETCH = "far: error fetching datastores - "
REJECTED = FETCH + "401 Unauthorized"
REFUSED = FETCH + "500 Can't connect to 127.0.0.60:8007 (Connection refused)"
CHANGED = FETCH + f"fingerprint '{NEW}' not verified, abort!"
SMB = "connection check for storage 'far' failed - "
DENIED = "mount error: mount.nfs: access denied by server while mounting 127.0.0.60:/vm"
ISCSI = "command '/usr/bin/iscsiadm --mode node --targetname iqn.2001-04.com.example:a --login' failed: exit code 24"
PASSWORD, FINGERPRINT, NETWORK, OFF = "pvesm set far --password", "pvesm set far --fingerprint", "network", "--disable"


def inactive(config, *errors):
    """Return a cluster whose nodes log these errors in turn."""
    state = State("0-control").set("files", {"/etc/pve/storage.cfg": f"dir: local\n\tpath /var/lib/vz\n\n{config}"})
    for node, error in zip(NODES, errors * 3, strict=False):
        state.set("journal", {"pvestatd": [[5, error]]}, [node])
    return state


@pytest.mark.parametrize(
    ("kind", "error", "advice"),
    [
        ("pbs", REJECTED, ["rejects the login of backup@pbs", PASSWORD]),
        ("pbs", CHANGED, ["proxmox-backup-manager cert info", FINGERPRINT]),
        ("pbs", FETCH + "500 Can't connect to 127.0.0.60:8007 (certificate verify failed)", [FINGERPRINT]),
        ("pbs", REFUSED, ["no connection to 127.0.0.60", NETWORK, OFF]),
        ("pbs", FETCH + "500 Can't connect to pbs.lan:8007 (Name or service not known)", ["DNS"]),
        ("pbs", "far: Cannot find datastore 'main', check permissions and existence!", ["acl list"]),
        ("pbs", "proxmox-backup-client failed: Error: offline maintenance mode: disk swap", ["maintenance mode"]),
        ("pbs", FETCH + "something new", ["pvesm status", NETWORK, OFF]),
        ("cifs", SMB + "session setup failed: NT_STATUS_LOGON_FAILURE", ["login of pve", PASSWORD]),
        ("cifs", "tree connect failed: NT_STATUS_ACCESS_DENIED", ["share's permissions", PASSWORD]),
        ("cifs", "storage 'far' is not online", ["share exists", NETWORK, OFF]),
        ("nfs", DENIED, ["export exists"]),
        ("nfs", "storage 'far' is not online", [NETWORK, OFF]),
        ("iscsi", ISCSI, ["CHAP"]),
        ("rbd", "rados_connect failed - Permission denied", ["/etc/pve/priv/ceph"]),
        ("rbd", "rados_connect failed - Connection timed out", ["monitors", NETWORK]),
    ],
)
def test_inactive_storage(kind, error, advice):
    finding = inactive(CONFIG[kind], error).run("storage").finding("storage.inactive")
    fix = finding.fix.render("en")
    assert error in finding.text.render("en")
    assert [word for word in advice if word not in fix] == []
    assert [word for word in (PASSWORD, FINGERPRINT, NETWORK, OFF, NEW) if word in fix and word not in advice] == []


@pytest.mark.parametrize("line", ["status", "diagnose"])
def test_rejected_login_in_other_reports(line):
    fix = inactive(CONFIG["pbs"], REJECTED).run(line).finding("storage.inactive").fix
    assert fix.render("en").endswith(PASSWORD)


def test_nodes_that_fail_differently_get_both_remedies():
    finding = inactive(CONFIG["pbs"], REFUSED, REJECTED).run("storage").finding("storage.inactive")
    assert [finding.text.render("en").count(error) for error in (REFUSED, REJECTED)] == [1, 1]
    assert [word in finding.fix.render("en") for word in (NETWORK, PASSWORD, OFF)] == [True, True, False]


def test_error_without_an_id_is_not_given_to_another_storage():
    other = CONFIG["nfs"].replace("far", "near").replace("/vm", "/v")
    findings = inactive(f"{CONFIG['nfs']}\n{other}", DENIED).run("storage").findings
    assert {one.subject.storage: DENIED in one.text.render("en") for one in findings} == {"far": True, "near": False}


def test_masked_user_is_not_named():
    remedy = storage_remedy(REJECTED, {"far": Storage("pbs", options={"username": "[redacted]"})}, "far")
    assert "the login of the storage's user" in remedy.advice.render("en")


def test_storage_named_by_the_error_comes_before_the_target():
    storages = {"far": Storage("pbs"), "nas": Storage("nfs", options={"server": "127.0.0.61"})}
    assert "127.0.0.61" in storage_remedy("storage 'nas' is not online", storages, "far").advice.render("en")


@pytest.mark.parametrize("vmid", [100, ""])
@pytest.mark.parametrize(
    ("error", "advice"),
    [
        ("pbs: error fetching datastores - 401 Unauthorized", "pvesm set pbs --password"),
        (f"pbs: error fetching datastores - fingerprint '{NEW}' not verified, abort!", "cert info"),
        ("unable to connect to VM 100 qmp socket - Connection refused", "tasks log pve01-"),
    ],
)
def test_failed_backup(vmid, error, advice):
    site = Site(inactive=("pbs",), tasks=[("pve01", vmid, 11 * HOUR, f"could not activate storage 'pbs': {error}", [])])
    assert advice in run(site, "backups").finding("backup.failed" if vmid else "backup.task-failed").fix.render("en")


def test_failed_listing():
    site = Site(backups={"pbs": "error listing snapshots - 403 Forbidden"})
    assert "acl list" in run(site, "backups").finding("backup.not-listed").fix.render("en")


@pytest.mark.parametrize(
    ("error", "advice"),
    [
        ("Host key verification failed.", "console of pve02"),
        ("root@10.77.0.12: Permission denied (publickey,password).", "rejects root's SSH key"),
        ("ssh: connect to host 10.77.0.12 port 22: Connection refused", "cannot reach pve02"),
        ("cannot receive incremental stream: out of space", "Space ran out"),
    ],
)
def test_failed_replication(error, advice):
    path = "/var/lib/pve-manager/pve-replication-state.json"
    state = State("replication-fails").substitute("files", path, "command 'zfs send'[^\"]*", error, ["pve01"])
    fix = state.run("status").finding("replication.failing").fix.render("en")
    assert advice in fix
    assert "pvesr schedule-now 192-0" in fix
