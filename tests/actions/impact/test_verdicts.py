"""Each guest of a lost node gets one verdict, with its reason and the age of the surviving data."""

import time

import pytest

from bot.cluster.ha.config import HaResources, HaRules
from bot.cluster.host.hardware import Interfaces
from bot.cluster.pve.guests.needs import GuestConfigs
from bot.cluster.pve.resources import Resources
from bot.cluster.pve.storage.replicas import ReplicaSnapshots
from bot.cluster.pve.storage.storages import Storages
from bot.core.action import Severity
from tests.actions.impact.site import CONTAINER, GIB, HA_VM, REPLICATED, VM, Site

LOCAL_DISK = "scsi1: local-lvm:vm-130-disk-1,size=8G"


@pytest.fixture
def site():
    return Site()


def add_to_ha(site, vmid):
    site.edit(HaResources.ARGV, lambda text: f"{text}vm: {vmid}\n\tstate started\n")


def restrict(site, vmid, nodes):
    rule = f"node-affinity: pin\n\tnodes {nodes}\n\tresources vm:{vmid}\n\tstrict 1\n"
    site.edit(HaRules.ARGV, lambda _: f"==> /etc/pve/ha/rules.cfg <==\n{rule}\n==> /etc/pve/ha/groups.cfg <==\n")


def test_healthy_guests_restart_or_need_manual_recovery(site):
    found = {one["id"]: (one["verdict"], one["nodes"], one["data"]["source"]) for one in site.outage()["guests"]}
    assert found == {
        HA_VM: ("restarts", ["new01", "new02"], "shared"),
        VM: ("manual", ["new01", "new02"], "shared"),
        CONTAINER: ("manual", ["new01", "new02"], "shared"),
        REPLICATED: ("manual", ["new02"], "replica"),
    }


@pytest.mark.parametrize(
    ("line", "reason"),
    [
        ("ide2: local:iso/debian.iso,media=cdrom", "local:iso/debian.iso"),
        ("hostpci0: 0000:01:00", "hostpci0"),
        ("usb0: host=046d:c52b", "usb0"),
        ("hostpci0: mapping=gpu", "mapping gpu"),
        ("cores: 512", "512 vCPUs"),
        ("cpu: x86-64-v4", "x86-64-v4"),
        ("lock: create", "lock (create)"),
    ],
)
def test_ha_guest_may_fail(site, line, reason):
    site.configure(HA_VM, line)
    guest = site.guest(HA_VM)
    assert guest["verdict"] == "may-fail"
    assert reason in guest["reasons"][0]


@pytest.mark.parametrize(
    "line",
    [
        "ide2: none,media=cdrom",
        "ide2: nfs:iso/debian.iso,media=cdrom",
        "ide0: local-lvm:vm-130-cloudinit,media=cdrom",
        "unused0: local-lvm:vm-130-disk-9",
        "lock: backup",
        "serial0: socket",
    ],
)
def test_ha_guest_restarts_despite(site, line):
    site.configure(HA_VM, line)
    assert site.guest(HA_VM)["verdict"] == "restarts"


def test_one_unfit_candidate_is_enough_unless_a_rule_excludes_it(site):
    site.edit(Interfaces.ARGV, lambda _: "lo\n", node="new01")
    assert site.guest(HA_VM)["reasons"] == ["new01: no bridge or VNet vmbr0"]
    restrict(site, HA_VM, "new02,new03")
    assert site.guest(HA_VM)["verdict"] == "restarts"


def test_replicated_ha_guest_restarts_only_if_every_candidate_has_a_replica(site):
    add_to_ha(site, REPLICATED)
    guest = site.guest(REPLICATED)
    assert (guest["verdict"], guest["reasons"]) == ("may-fail", ["new01: no replica"])
    restrict(site, REPLICATED, "new02,new03")
    assert site.guest(REPLICATED)["verdict"] == "restarts"


def test_pinned_ha_guest_needs_manual_recovery(site):
    restrict(site, HA_VM, "new03")
    guest = site.guest(HA_VM)
    assert (guest["verdict"], guest["ha"]) == ("manual", "stuck")


def test_memory_is_summed_per_target(site):
    for node in ("new01", "new02"):
        site.set_resource(f"node/{node}", maxmem=64 * GIB, mem=48 * GIB)
    for vmid in (HA_VM, VM):
        site.set_resource(f"qemu/{vmid}", maxmem=10 * GIB, mem=10 * GIB, status="running")
    assert site.guest(HA_VM)["verdict"] == "restarts"
    add_to_ha(site, VM)
    outage = site.outage()
    assert (outage["counts"]["may-fail"], outage["crowded_nodes"]) == (2, ["new01", "new02"])


def test_replica_age_is_that_of_the_snapshot(site):
    at_s = int(time.time()) - 3 * 3600
    site.edit(ReplicaSnapshots.ARGV, lambda _: f"tank/vm-133-disk-0@__replicate_133-0_{at_s}__\n")
    assert site.guest(REPLICATED)["data"] == {"source": "replica", "time": at_s, "age_s": pytest.approx(10800, abs=60)}


def test_job_that_never_ran_leaves_only_the_backup(site):
    site.edit(ReplicaSnapshots.ARGV, lambda _: "")
    assert site.guest(REPLICATED)["verdict"] == "backup-only"


@pytest.mark.parametrize(
    ("vmid", "line"),
    [
        (HA_VM, LOCAL_DISK),
        (REPLICATED, "scsi1: tank:vm-133-disk-1,replicate=0,size=8G"),
        (VM, "scsi1: /dev/disk/by-id/ata-1,size=8G"),
    ],
)
def test_one_lost_disk_leaves_only_the_backup(site, vmid, line):
    site.configure(vmid, line)
    site.set_backups(f"{vmid} qemu 1700000000 0\n")
    guest = site.guest(vmid)
    assert (guest["verdict"], guest["data"]["time"]) == ("backup-only", 1700000000)


@pytest.mark.parametrize(("listing", "verdict"), [("", "no-known-copy"), (None, "unknown")])
def test_failed_listing_is_not_a_missing_backup(site, listing, verdict):
    site.configure(HA_VM, LOCAL_DISK)
    site.set_backups(listing)
    assert [site.guest(vmid)["verdict"] for vmid in (HA_VM, VM)] == [verdict, "manual"]


def test_bind_mount_has_no_target(site):
    site.configure(CONTAINER, "mp0: /srv/data,mp=/data")
    guest = site.guest(CONTAINER)
    assert (guest["verdict"], guest["nodes"]) == ("manual", [])


@pytest.mark.parametrize("server", ["new03", "new03.example.com", "ADDRESS"])
def test_storage_served_by_the_node_takes_its_backups_and_other_guests_along(site, server):
    address = site.cluster.situation.layout.address("new03", 0)
    site.edit(Storages.ARGV, lambda text: text.replace("nas.example.com", server.replace("ADDRESS", address)))
    outage = site.outage()
    assert (outage["counts"]["no-known-copy"], outage["stalled_guests"]) == (3, [110, 120])
    assert site.outage("new01")["storages"] == []


@pytest.mark.parametrize("argv", [GuestConfigs.argv(), Storages.ARGV, HaResources.ARGV, HaRules.ARGV, Resources.ARGV])
def test_refused_read_gives_no_verdict(site, argv):
    site.refuse(argv)
    report = site.impact().report
    assert report.level is Severity.UNKNOWN
    assert {guest["verdict"] for guest in report.data["nodes"][0]["guests"]} <= {"unknown"}


def test_unlisted_replica_is_unknown(site):
    site.refuse(ReplicaSnapshots.ARGV)
    assert site.guest(REPLICATED)["verdict"] == "unknown"


def test_stopped_guest_ranks_last_and_is_not_counted(site):
    site.configure(VM, LOCAL_DISK)
    site.set_resource(f"qemu/{VM}", status="stopped")
    outage = site.outage()
    assert (outage["guests"][-1]["id"], outage["counts"]["backup-only"]) == (VM, 0)
