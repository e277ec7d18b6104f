"""A node that serves a storage does not shut down under the guests that use it."""

import pytest

from bot.cluster.pve.storage.storages import Storages
from bot.demo.cluster.simulated import pve_new
from tests.actions.impact.site import VM, Site
from tests.support.in_process import run

CODE = "reboot.serves-storage"
DISK = f"scsi1: export:{VM}/vm-{VM}-disk-1.raw,size=8G"
NFS = "nfs: export\n\tserver {server}\n\texport /tank\n\tcontent images,iso\n"
LVM_ON_ISCSI = "iscsi: san\n\tportal {server}:3260\n\nlvm: export\n\tbase san:0.0.0.scsi-1\n\tshared 1\n"


def site_with(server, disk=DISK, storage=NFS):
    """The VM runs on new03."""
    site = Site()
    site.edit(Storages.ARGV, lambda text: f"{text}\n{storage.format(server=server)}")
    site.configure(VM, disk)
    return site


def refusals(result):
    return [finding.code for finding in result.findings if finding.blocks]


@pytest.mark.parametrize("line", ["reboot new02", "poweroff new02", "reboot new02,new01"])
@pytest.mark.parametrize("storage", [NFS, LVM_ON_ISCSI], ids=["nfs", "lvm"])
def test_guest_on_another_node_needs_accept(line, storage):
    site = site_with("new02.example.org", storage=storage)
    refused = run(site, line)
    assert refusals(refused) == [CODE]
    assert f"{VM} " in refused.finding(CODE).text.render("en")
    accepted = run(site, f"{line} --accept storage")
    assert (accepted.refused, CODE in accepted.alarms) == (False, True)


def test_server_is_recognized_by_its_address():
    address = pve_new().layout.address("new02")
    assert refusals(run(site_with(address), "reboot new02")) == [CODE]


@pytest.mark.parametrize(
    ("line", "server", "disk"),
    [
        ("reboot new02", "nas.example.org", DISK),
        ("reboot new01", "new02", DISK),
        ("reboot new02", "new02", "ide2: export:iso/debian.iso,media=cdrom"),
        ("reboot new02", "new02", f"unused0: export:{VM}/vm-{VM}-disk-1.raw"),
        (f"reboot new03 --shutdown {VM}", "new03", DISK),
    ],
)
def test_no_refusal_unless_a_running_guest_loses_a_disk(line, server, disk):
    assert CODE not in run(site_with(server, disk), line).codes
