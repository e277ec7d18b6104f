"""A dead node's guest that has only a backup, from the alert to the node's return."""

import re
import time

from tests.acceptance.cleanup import BACKUP_PATH, BACKUP_STORAGE, SHARED_STORAGE
from tests.acceptance.hosts import Node
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import Stage, Testbed, add_storage

_CT = 99971
_LOCAL_STORAGE = BACKUP_STORAGE  # an unshared directory, which the cleanup removes
_OLD_VOLUME = f"{_LOCAL_STORAGE}:{_CT}/vm-{_CT}-disk-0.raw"
_OLD_VOLUMES = "recovery.old-volumes"


def _restored_after_outage(bed: Testbed) -> None:
    survivor, _, home = bed.nodes
    bed.add_shared_storage()
    home.run(f"pvesm set {SHARED_STORAGE} --content rootdir,images,backup")
    add_storage(home, _LOCAL_STORAGE, {"type": "dir", "path": BACKUP_PATH})
    bed.create_container(home, _CT, _LOCAL_STORAGE, size_gib=1 / 16)
    backed_up = _write_file(home, "backed-up")
    home.run(f"vzdump {_CT} --storage {SHARED_STORAGE} --mode stop --compress zstd")
    written_later = _write_file(home, "written-later")

    since = time.time()
    home.cut_power()
    survivor.wait_for_members(2)
    abandon = f"recover {home} --abandon {_CT}"
    bed.team.wait_until_allowed(abandon)
    impact = bed.team.follow(bed.team.open_alert(f"{home} is down with", since), f"impact {home}")
    bed.team.change_from(impact, abandon)
    assert f"guest restore {_CT}" in bed.team.open_report("status").commands, "`status` has lost the guest"
    bed.team.change_by_button(f"guest restore {_CT}", since)
    bed.team.change_by_button(f"guest start {_CT}", since)
    (host,) = bed.nodes_running(_CT, among=bed.nodes[:2])
    assert _read_checksums(host) == {backed_up}
    written_after_restore = _write_file(host, "written-after-restore")

    home.power_on()
    home.wait_until_ready()
    home.wait_for("systemctl -q is-active pve-guests")
    assert bed.nodes_running(_CT) == [host], "the old node has started the guest"
    old_disk = home.run(f'sha256sum "$(pvesm path {_OLD_VOLUME})"')
    bed.team.expect_refusal(f"return {home}")
    advice = _read_advice(bed)
    assert f"on {home} and on no other node: `pvesm free {_OLD_VOLUME}`" in advice, advice
    assert "mv " not in advice, f"the VMID is in use: {advice}"

    bed.team.wait_until_allowed(f"guest migrate {_CT} {home}")
    bed.team.change(f"guest migrate {_CT} {home}")
    assert _read_checksums(home) == {backed_up, written_after_restore}
    assert home.run(f'sha256sum "$(pvesm path {_OLD_VOLUME})"') == old_disk, "the migration has changed the old disk"
    assert f"`pvesm free {_OLD_VOLUME}`" in _read_advice(bed)

    # Only a guest that runs on the old disk shows that it is intact.
    home.run(f"pct destroy {_CT} --force 1")
    home.run(re.search("`(mv [^`]+)`", _read_advice(bed))[1])
    home.run(f"pct start {_CT}")
    assert _read_checksums(home) == {backed_up, written_later}
    codes = [finding["code"] for finding in bed.team.read_report("status")["findings"]]
    assert not [code for code in codes if code.startswith("recovery.")], codes
    bed.destroy_container(home, _CT)
    home.run(f"pvesm list {SHARED_STORAGE} --vmid {_CT} | awk '/vzdump/ {{ print $1 }}' | xargs -rn1 pvesm free")


def _write_file(node: Node, name: str) -> str:
    """Write random data in the container, and return its line of `sha256sum`."""
    path = f"/{name}.data"
    return node.run(f"pct exec {_CT} -- sh -c 'head -c 1000000 /dev/urandom >{path}; sync; sha256sum {path}'")


def _read_checksums(node: Node) -> set[str]:
    return set(node.run(f"pct exec {_CT} -- sh -c 'sha256sum /*.data'").splitlines())


def _read_advice(bed: Testbed) -> str:
    """Return the advice about the old volume, which must be all that `status` says about the guest."""
    findings = bed.team.read_report("status")["findings"]
    named = [finding for finding in findings if str(_CT) in finding["message"]]
    about_guest = [finding for finding in named if not finding["code"].startswith("backup.")]  # it has no backup job
    assert [finding["code"] for finding in about_guest] == [_OLD_VOLUMES], findings
    return about_guest[0]["fix"]


SCENARIOS = (
    Scenario(
        _restored_after_outage,
        Stage.CLUSTER,
        "A dead node's container is restored under its VMID; the node returns with the old disk",
        ("power",),
    ),
)
