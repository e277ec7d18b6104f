"""The acceptance suite on the lab: its refusals, its audits, and the scenarios that need no guests."""

import shlex
import subprocess
import sys

import pytest
import tomlkit

from tests.acceptance import audits
from tests.acceptance.inventory import load_inventory
from tests.acceptance.safety import MARKER
from tests.acceptance.testbed import Testbed
from tests.cli.shell import ROOT
from tests.demo.demo_process import ENGLISH
from tests.lab import qdevice_cases
from tests.lab.network import inside
from tests.lab.removal import run
from tests.lab.topology import PASSWORD, QNETD

pytestmark = [
    pytest.mark.smoke,
    pytest.mark.parametrize("booted", [{"count": 3, "links": 2, "qnetd": True}], indirect=True),
]
CONF = "/etc/corosync/corosync.conf"
GUEST = "/etc/pve/local/qemu-server/100.conf"
MONITOR = "/var/lib/ceph/mon/ceph-pve03"
SWITCH = (
    "import sys; from tests.lab import removal; from tests.lab.lab import Lab; lab = Lab(sys.argv[1]); "
    "node = sys.argv[2]; "
)
POWER = {"off": "lab.kill(node); removal.unplug(lab, node)", "on": "removal.plug_in(lab, node); lab.start(node)"}


def host_entry(lab, node):
    arguments = (lab.dir.name.removeprefix("pvelab-"), node)
    return {
        "name": node,
        "address": lab.address(node),
        "links": [lab.address(node, "link0"), lab.address(node, "link1")],
        "power": {key: shlex.join([sys.executable, "-c", SWITCH + code, *arguments]) for key, code in POWER.items()},
    }


@pytest.fixture
def inventory(booted, tmp_path):
    for host in booted.nodes:
        run(booted, host, f"touch {MARKER}")
    qdevice_cases.install_known_hosts(booted)
    fast_login = "  IdentityAgent none\n  KexAlgorithms curve25519-sha256\n"
    (tmp_path / "ssh_config").write_text(booted.ssh_config() + fast_login)
    settings = {
        "description": "the lab",
        "template": "unused",
        "ssh_config": "ssh_config",
        "root_password_env": "LAB_PASSWORD",
        "qdevice": booted.address(QNETD),
        "storage": {"type": "unused"},
        "hosts": [host_entry(booted, node) for node in booted.members],
    }
    (tmp_path / "hosts.toml").write_text(tomlkit.dumps(settings))
    return tmp_path / "hosts.toml"


def run_suite(lab, inventory, *scenarios):
    argv = [sys.executable, "-m", "tests.acceptance", inventory, *scenarios, "--output", inventory.parent / "results"]
    environment = ENGLISH | {"HOME": str(inventory.parent), "LAB_PASSWORD": PASSWORD}
    with inside(lab):
        return subprocess.run(argv, cwd=ROOT, env=environment, capture_output=True, text=True, check=False)


def test_hosts_in_use_are_refused_unchanged(booted, inventory):
    address = booted.address("pve03", "link0")
    inventory.write_text(inventory.read_text().replace(address, f"{address}0").replace('"pve02"', '"other"'))
    run(booted, QNETD, f"rm {MARKER}")
    run(booted, "pve01", f"echo 'memory: 64' >{GUEST}")
    run(booted, "pve03", f"mkdir -p {MONITOR}")
    snapshot = f"cat {CONF} {GUEST} /root/.ssh/authorized_keys"
    before = run(booted, "pve01", snapshot)

    suite = run_suite(booted, inventory)

    assert suite.returncode == 2
    assert f"qdevice ({booted.address(QNETD)}) lacks the marker file" in suite.stderr
    assert "pve01 has guests that the suite did not create: 100" in suite.stderr
    assert f"the inventory does not list: {address}, pve02" in suite.stderr
    assert "is pve02, but the inventory calls it other" in suite.stderr
    assert f"pve03 has a Ceph that the suite did not create: {MONITOR}" in suite.stderr
    assert run(booted, "pve01", snapshot) == before
    run(booted, "pve01", f"rm {GUEST}")
    run(booted, "pve03", f"rmdir {MONITOR}")


def test_unprepared_hosts_are_refused(booted, inventory):
    settings = tomlkit.parse(inventory.read_text()).unwrap() | {"vms": True}
    for host in settings["hosts"]:
        host["ceph_disk"] = "/dev/null"
    inventory.write_text(tomlkit.dumps(settings))
    address = booted.address("pve03", "link1")
    interface = run(booted, "pve03", f"ip -o address show to {address}").split()[1]
    run(booted, "pve03", f"ip link set {interface} down")

    suite = run_suite(booted, inventory, "migrate", "ceph-reboot")

    run(booted, "pve03", f"ip link set {interface} up")
    assert suite.returncode == 2
    assert f"links: {address} is not up on pve03" in suite.stderr
    assert "template: pve01 lacks unused" in suite.stderr
    assert "ceph_disk: /dev/null on pve02 is not a block device" in suite.stderr


def test_audits_notice_each_kind_of_harm(booted, inventory, monkeypatch):
    monkeypatch.setenv("LAB_PASSWORD", PASSWORD)
    monkeypatch.setattr(audits, "_check_audit_log", lambda _team: ())
    monkeypatch.setattr(audits, "check_tasks", lambda _team: ())
    bed = Testbed(load_inventory(inventory), print)
    with inside(booted):
        baselines = [audits.read_baseline(node) for node in bed.nodes]
        assert audits.audit(bed, baselines) == []

        booted.kill("pve03")
        booted.start("pve03")
        bed.nodes[2].wait_until_ready()
        run(booted, "pve03", f"systemctl stop corosync; echo '# edited' >>{CONF}")
        run(booted, "pve01", "systemd-run --wait --unit=broken false || true")
        bed.containers = {200, 201}
        for node in ("pve01", "pve02"):
            run(booted, node, "systemd-run bash -c 'exec -a \"/usr/bin/lxc-start -F -n\" sleep 200'")
        violations = audits.audit(bed, baselines)

    assert set(violations) >= {
        "pve03 has no quorum",
        "the nodes are not in one membership",
        f"{CONF} on pve03 differs from /etc/pve/corosync.conf on pve01",
        "container 200 runs on [pve01, pve02]",
        "container 201 runs on no node",
        "broken.service has failed on pve01",
        "pve03 booted 1 time(s) instead of 0",
    }
    run(booted, "pve01", "systemctl reset-failed")


def test_scenarios_pass_and_leave_the_hosts_standalone(booted, inventory):
    scenarios = ("join", "links", "corosync", "qdevice", "forced-quorum", "rejoin")
    suite = run_suite(booted, inventory, *scenarios, "replication")
    errors = "".join(path.read_text() for path in inventory.parent.glob("results/*/*/error.txt"))
    assert suite.returncode == 0, suite.stderr + errors
    assert suite.stdout.count("| passed |") == len(scenarios) + 1  # and the cleanup
    assert "| skipped: the inventory lacks `zfs_pool` |" in suite.stdout
    for host in booted.nodes:
        assert "from=" not in run(booted, host, "cat /root/.ssh/authorized_keys*")
    for node in booted.members:
        assert run(booted, node, "ls /etc/pve/nodes; ls /etc/pve/corosync.conf || true").split() == [node]
