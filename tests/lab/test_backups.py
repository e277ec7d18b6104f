"""`backups` over SSH: the real grep, find and Perl, and the cache in front of the listings."""

import pytest

from bot.app.factories.base import build_processor, open_clusters
from bot.commands.request_history import EmptyHistory
from bot.config.loader import load
from tests.lab.conftest import ALICE, config_file
from tests.lab.network import connector

pytestmark = pytest.mark.parametrize("booted", [{"count": 2, "links": 1}], indirect=True)
SETUP = r"""
mkdir -p /var/lib/vz/dump /etc/pve/nodes/pve02/lxc
printf 'dir: local\n\tpath /var/lib/vz\n\tcontent backup\n' >/etc/pve/storage.cfg
printf 'vzdump: nightly\n\tschedule 02:00\n\tvmid 801,802,803\n\tstorage local\n' >/etc/pve/jobs.cfg
for id in 801 802 803 804; do printf 'hostname: ct\nmp0: /srv,mp=/srv\n' >/etc/pve/nodes/pve02/lxc/$id.conf; done
archive() { echo data >"/var/lib/vz/dump/vzdump-lxc-$1-$(date -d "$2" +%Y_%m_%d-%H_%M_%S).tar.zst"; }
archive 801 '9 days ago'; archive 801 '1 hour ago'; archive 802 '3 days ago'
"""


def test_states_come_from_the_nodes_files(booted, tmp_path):
    done = booted.exec("pve02", "bash", "-ec", SETUP)
    assert done.returncode == 0, done.stderr
    config = load(config_file(booted, tmp_path))
    with open_clusters(config, connector(booted)) as clusters:
        processor = build_processor(config, clusters, EmptyHistory())
        first = processor.process("backups --node pve02", ALICE).report.data
        booted.exec("pve02", "bash", "-c", "rm /var/lib/vz/dump/*")
        cached = processor.process("backups 801", ALICE).report.data
    guests = {guest["vmid"]: guest for guest in first["guests"] if guest["vmid"] > 800}
    assert first["not_listed"] == []
    assert [guests[id_]["state"] for id_ in sorted(guests)] == ["ok", "overdue", "pending", "uncovered"]
    assert guests[801]["excluded_disks"] == ["mp0"]
    assert cached["guests"][0]["last_good"]["time"] == guests[801]["last_good"]["time"]
