"""Changes that rely on the free space of a pool wait for those that fill it."""

from dataclasses import replace

import pytest

from bot.core.claims import conflicts
from bot.demo.cluster.model.pve import GuestSnapshot
from tests.actions.claims.helpers import claims_of, healthy_site
from tests.actions.recover.helpers import DEAD, FIRST

RUNS, WAITS = False, True
THIN = {"storage": "local-lvm"}
SIZES = f"{2048 << 30} {1536 << 30}"


def snapshot_site(*names, **changed):
    site = healthy_site(**changed)
    snapshots = []
    for vmid in (110, 120, 130, 131, 133):
        snapshots += [GuestSnapshot(vmid, name, 1_798_813_269 + age) for age, name in enumerate(names)]
    site.write(snapshots=tuple(snapshots))
    return site


def verdict(site, first, second):
    ahead, new = claims_of(site, f"guest {first}"), claims_of(site, f"guest {second}")
    assert ahead
    assert new
    assert conflicts(ahead, new) == conflicts(new, ahead)
    return conflicts(ahead, new)


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        ("rollback 131 first", f"migrate 121 {DEAD}", WAITS),
        ("rollback 131 first", "snapshot 130 --ram", WAITS),
        ("rollback 131 first", f"migrate 121 {FIRST}", RUNS),
        ("rollback 131 first", "snapshot 120 --ram", RUNS),
        ("rollback 131 first", "rollback 130 first", RUNS),
        ("rollback 131 first", "snapshot 130", RUNS),
        ("delsnapshot 131 first", f"migrate 121 {DEAD}", RUNS),
    ],
)
def test_thin_pool(first, second, expected):
    assert verdict(snapshot_site("first", wiki=THIN, web2=THIN), first, second) == expected


@pytest.mark.parametrize(("names", "expected"), [(("first", "second"), WAITS), (("first",), RUNS)])
def test_deletion_from_an_image_needs_room_only_for_a_new_snapshot_table(names, expected):
    assert verdict(snapshot_site(*names), "delsnapshot 131 first", "snapshot 120 --ram") == expected


@pytest.mark.parametrize("other", ["snapshot 120 --ram", "rollback 120 first", "delsnapshot 120 first"])
def test_merge_into_a_volume_chain_fills_the_pool(other):
    site = snapshot_site("first")
    config = dict(site.cluster.situation.pve_of(FIRST).files)["storage.cfg"]
    site.write_file("storage.cfg", config.replace("nfs: nfs\n", "nfs: nfs\n\tsnapshot-as-volume-chain 1\n"))
    assert verdict(site, "delsnapshot 131 first", other) == WAITS


def measure(site, **pools):
    """Put the storages of the third node on these pools."""
    lines = [f"pool {id_} {name} {SIZES}\n" for id_, name in pools.items()]
    site.answers[DEAD, "storage-space"] = "".join(lines) + "end\n"


@pytest.mark.parametrize(("root", "expected"), [("rpool", WAITS), ("/dev/sda1", RUNS)])
def test_storages_on_one_pool(root, expected):
    site = healthy_site()
    measure(site, local=root, tank="rpool")
    assert verdict(site, "backup 131 --storage local", "snapshot 133 --ram") == expected


def test_released_claim_on_a_storage_holds_its_pool():
    site = healthy_site()
    measure(site, local="rpool", tank="rpool")
    backup = claims_of(site, "guest backup 131 --storage local")
    released = replace(backup, pools=frozenset())
    assert conflicts(released, claims_of(site, "guest snapshot 133 --ram"))
    assert released.covers(backup)


def test_backup_claims_the_storage_of_its_fleecing_images():
    site = healthy_site()
    jobs = dict(site.cluster.situation.pve_of(FIRST).files)["jobs.cfg"]
    site.write_file("jobs.cfg", jobs.replace("\tall 1\n", "\tall 1\n\tfleecing 1,storage=local-lvm\n"))
    assert verdict(site, "backup 131", f"migrate 121 {DEAD}") == WAITS
    assert verdict(healthy_site(), "backup 131", f"migrate 121 {DEAD}") == RUNS


def test_rollback_on_zfs_needs_no_room():
    assert not claims_of(snapshot_site("first"), "guest rollback 133 first").pools
