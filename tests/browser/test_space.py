"""Who uses the space, on a phone."""

import pytest
from playwright.sync_api import expect

from tests.actions.listings.guest_space_helpers import GIB, SpaceNodes
from tests.actions.listings.snapshot_list_helpers import FULL_THIN_POOL, REPLICATED, STATE, on_zfs
from tests.browser.guest_faults_helpers import show  # noqa: F401 - a fixture
from tests.support.in_process import run

pytestmark = pytest.mark.smoke

LEFTOVER = ("vm-200-disk-0", "__replicate_200-0_1780000000__", 250, 230)
ZFS = on_zfs("new01", REPLICATED, LEFTOVER, ("subvol-111-disk-0", "old", 5, 400))


@pytest.mark.parametrize(
    ("name", "state", "line", "button"),
    [
        ("snapshot-list", STATE, "guests --snapshots", "111: delete old"),
        ("full-thin-pool", FULL_THIN_POOL, "storage local-lvm --node new02", "121: delete fresh-install"),
        ("full-zfs-pool", STATE, "storage tank", "111: delete old"),
        ("full-container", STATE, "guests 111", "storage tank"),
    ],
)
def test_report_leads_on(show, name, state, line, button):  # noqa: F811
    nodes = SpaceNodes(state, disks={111: (32 * GIB, 32 * GIB)}, percents={"new01/tank": 100}, **ZFS)
    message = show(run(nodes, line).report, name)
    expect(message.get_by_role("button", name=button)).to_be_visible()
