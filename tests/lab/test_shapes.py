"""The lab's stand-ins for Proxmox's programs answer with the recorded structure."""

import pytest

from tests.contract import backends
from tests.lab.transitions import power_off
from tests.real_pve.shapes import compare

pytestmark = pytest.mark.smoke


def test_stand_in_answers_have_the_recorded_shape(booted):
    backends.put_guests(booted)
    add_disk = "echo 'virtio0: local:101/vm-101-disk-0.raw,size=16M' >>/etc/pve/nodes/pve01/qemu-server/101.conf"
    booted.exec("pve01", "sh", "-ec", f"{add_disk}; ha-manager add vm:100", check=True)
    for status in ("vm:100 (pve01, started)", "lrm pve01 (active", "lrm pve02 (idle", "lrm pve03 (idle"):
        booted.wait_for("pve01", command=f"ha-manager status | grep -qF '{status}'")
    with backends.real(booted) as nodes:
        assert compare(nodes) == []
        power_off("pve03")(booted)
        booted.wait_for("pve01", command="grep -q 'pve03.*online.: 0' /etc/pve/.members")
        assert compare(nodes) == []
