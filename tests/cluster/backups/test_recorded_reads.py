"""The reads of a storage's backups, as Proxmox VE 9.3 answered them."""

import json

import pytest

from bot.app.factories.base import node_reader
from bot.cluster.backups.archive_config import BackupConfigs
from bot.cluster.backups.listing import BackupListings, GuestListings
from tests.support.recorded_host import DATA, recorded


@pytest.mark.parametrize("fact", [BackupListings, GuestListings, BackupConfigs])
def test_recorded_command_is_the_current_one(fact):
    argv = json.loads((DATA / f"{fact.__name__}.json").read_text(encoding="utf-8"))["argv"]
    assert node_reader().command(tuple(argv), 20), "the read has changed since it was recorded"


def test_both_listings_have_the_same_backup():
    (archive,) = GuestListings.parse(recorded(GuestListings)).by_storage[""].archives
    newest = BackupListings.parse(recorded(BackupListings)).by_storage[""].by_guest
    assert {guest: times.good_s for guest, times in newest.items()} == {(99971, "lxc"): archive.at_s}
    assert archive.volume.startswith("acceptance-shared:backup/vzdump-lxc-99971-")
