"""Two configured clusters with the same namespace of Proxmox Backup Server."""

import json
from concurrent.futures import Future
from dataclasses import replace

import pytest

from bot.actions.backups import Facts
from bot.actions.guest.snapshots import last_backup
from bot.app.factories.approvals import with_polled_guests
from bot.cluster.backups.facts import followup_facts
from bot.cluster.backups.record import BackupRecord
from bot.cluster.changes.approved_guests import ApprovedGuests
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.guests.needs import GuestConfigs
from bot.cluster.pve.storage.storages import Storages
from bot.commands.cluster import Cluster
from bot.commands.reads.backup_neighbors import Neighbor
from bot.commands.reads.gather import FactCollector
from bot.connectors.ssh.cache import ReadCache
from bot.core.action import Severity
from bot.services.clock import now_us
from bot.services.monitoring.backup_record import decode_record
from bot.services.monitoring.guest_profiles import decode_profiles
from tests.cluster.backups.watch_helpers import REFUSED, poll
from tests.services.overview_helpers import Fleet, Nodes
from tests.support.backup_site import DAY, HOUR, Site
from tests.support.builders import ALICE
from tests.support.in_process import ACTIONS, run
from tests.support.processors import make_processor

THEIR_GUESTS = {vmid: ("pve01", "qemu-server", ["name: payroll"]) for vmid in (100, 777)}
OUR_GUESTS = {100: ("pve01", "qemu-server", ["name: web"]), 101: ("pve01", "qemu-server", ["name: db"])}


def server(id_="pbs", **keys):
    keys = {"server": "backup.example.com", "datastore": "main", "content": "backup", **keys}
    return f"pbs: {id_}\n" + "".join(f"\t{key} {value}\n" for key, value in keys.items())


def ours(age=HOUR, **changes):
    backups = {"pbs": [(100, "qemu", age), (101, "qemu", HOUR), (777, "qemu", HOUR)]}
    return Site(**{"guests": OUR_GUESTS, "storages": server(), "backups": backups, **changes})


def theirs(record=None, **changes):
    site = Site(**{"guests": THEIR_GUESTS, "storages": server("vault"), **changes})
    return (Neighbor(site, None, lambda: record or BackupRecord()),)


def states(result):
    return {guest["vmid"]: guest["state"] for guest in result.report.data["guests"]}


@pytest.mark.parametrize(
    ("keys", "is_shared"),
    [
        ({}, True),
        ({"server": "Backup.Example.com.", "port": 8007}, True),
        ({"disable": 1}, True),
        ({"namespace": "second"}, False),
        ({"datastore": "second"}, False),
        ({"server": "second.example.com"}, False),
        ({"port": 8008}, False),
    ],
)
def test_vmid_of_both_clusters_is_not_checked(keys, is_shared):
    result = run(ours(), "backups", neighbors=theirs(storages=server("vault", **keys)))
    assert states(result) == {100: "unknown" if is_shared else "ok", 101: "ok"}
    assert result.alarms == ["backup.shared-vmids"] * is_shared


@pytest.mark.parametrize("guests", [{}, {777: THEIR_GUESTS[777]}, {100: ("pve01", "lxc", ["hostname: payroll"])}])
def test_namespace_without_a_common_guest_is_only_noted(guests):
    result = run(ours(), "backups", neighbors=theirs(guests=guests))
    assert (result.report.level, result.codes) == (Severity.GOOD, ["backup.shared-namespace"])


def test_no_report_counts_the_backup():
    neighbors = theirs()
    details = json.dumps(run(ours(), "guests 100", neighbors=neighbors).report.data)
    assert '"last_backup": null, "last_backup_unknown": true' in details
    assert "backup.shared-vmids" in run(ours(), "diagnose", neighbors=neighbors).codes
    snapshot = poll(ours(), neighbors=neighbors)
    profile = decode_profiles(snapshot.guest_profiles)[100]
    assert (profile.backup_s, profile.are_backups_listed) == (0, False)
    assert "backup.shared-vmids" in [fault.code for fault in snapshot.quiet_faults]
    assert snapshot.may_still_have("backups pve01")


@pytest.mark.parametrize(("datastore", "why"), [("main", "backup.ambiguous"), ("***", "backup.namespace-masked")])
def test_rollback_does_not_run_on_a_backup_that_has_become_ambiguous(datastore, why):
    site = ours(storages=server(datastore=datastore))
    facts = FactCollector(site, neighbors=theirs()).gather(Facts, lambda first: followup_facts(first.backups))
    approved = ApprovedGuests.from_stored({"vmid": 100, "last_backup": {"at_s": site.now - HOUR, "storage": "pbs"}})
    (refusal,) = last_backup.check(facts.backups, 100, approved)
    assert (refusal.code, refusal.text.values["why"].code) == ("guest.backup-vanished", why)


def test_backup_that_is_old_for_both_is_overdue():
    assert states(run(ours(9 * DAY, edited={100: HOUR}), "backups", neighbors=theirs()))[100] == "overdue"


def test_nothing_of_the_other_cluster_is_shown(monkeypatch):
    site = ours()
    listing = site._listing
    protected = "".join(f"protected {vmid} qemu {site.now - 30 * DAY}\n" for vmid in (100, 101, 777))
    monkeypatch.setattr(site, "_listing", lambda *place: replace(listing(*place), stdout=protected))
    result = run(site, "backups", neighbors=theirs())
    assert [backup["vmid"] for backup in result.report.data["protected"]] == [101]
    assert "777" not in result.text
    assert "payroll" not in run(ours(), "backups", neighbors=theirs()).text


@pytest.mark.parametrize("argv", [Storages.ARGV, GuestIndex.ARGV])
def test_last_poll_stands_in_for_a_cluster_that_does_not_answer(argv):
    record = decode_record(poll(Site(guests=THEIR_GUESTS, storages=server())).backup_record)
    blind = Site(errors={Storages.ARGV: REFUSED})
    record = decode_record(poll(blind, load_backup_record=lambda: record).backup_record)
    result = run(ours(), "backups", neighbors=theirs(record, errors={argv: REFUSED}))
    assert states(result) == {100: "unknown", 101: "ok"}


def test_cluster_that_was_never_seen_casts_no_doubt():
    assert run(ours(), "backups", neighbors=theirs(errors={Storages.ARGV: REFUSED})).report.level is Severity.GOOD


def test_namespace_that_an_outdated_reader_masks_is_unknown():
    masked = server(datastore="***", namespace="***")
    result = run(ours(storages=masked), "backups", neighbors=theirs(storages=masked))
    assert (result.report.level, result.codes) == (Severity.UNKNOWN, ["backup.namespace-masked"])
    root = theirs(storages=server(datastore="***"))
    assert run(ours(storages=masked), "backups", neighbors=root).report.level is Severity.GOOD


def test_watch_does_not_wait_for_another_cluster_and_lists_do_not_ask_it():
    sent = []

    def hang(calls):
        sent.extend(calls)
        return [Future() for _ in calls]

    def refuse_to_wait(futures, timeout_s):
        assert timeout_s == 0

    neighbors = (Neighbor(Site(), ReadCache(hang), BackupRecord),)
    run(ours(), "guests", neighbors=neighbors)
    run(ours(storages="nfs: pbs\n\tcontent backup\n"), "backups", neighbors=neighbors)
    assert sent == []
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("bot.connectors.ssh.cache.wait", refuse_to_wait)
        poll(ours(), neighbors=neighbors)
    assert {call.argv for call in sent} == {Storages.ARGV}


@pytest.mark.integration
def test_monitor_compares_the_configured_clusters(engine):
    fleet = Fleet(engine, needs_backups=True, lab=ours(), other=Site(guests=THEIR_GUESTS, storages=server()))
    snapshot = fleet.service.monitor.read_now("lab", is_stored=True)
    assert snapshot.figures.backups["unknown"] == 1
    assert fleet.service.monitor.clusters["lab"].load_backup_record() == decode_record(snapshot.backup_record)


@pytest.mark.integration
def test_commands_compare_the_configured_clusters_without_a_poll(engine):
    sites = {"lab": ours(), "secret-site": Site(guests=THEIR_GUESTS, storages=server())}
    clusters = {name: Cluster(name, site) for name, site in sites.items()}
    processor = with_polled_guests(make_processor(clusters, ACTIONS), engine, now_us)
    report = processor.process("backups 100 --cluster lab", ALICE).report
    assert report.data["guests"][0]["state"] == "unknown"
    assert "secret-site" not in repr(report)


@pytest.mark.parametrize(("their_guests", "verdict"), [(THEIR_GUESTS, "unknown"), ({}, "backup-only")])
def test_impact_does_not_rely_on_the_backup(their_guests, verdict):
    guests = {100: ("pve01", "qemu-server", ["name: web", "scsi0: thin:vm-100-disk-0,size=8G"])}
    site = ours(guests=guests, storages=server() + "\nlvmthin: thin\n\tvgname pve\n\tthinpool data\n")
    configs = "".join(f"/etc/pve/nodes/pve01/qemu-server/100.conf:{line}\n" for line in guests[100][2])
    usual = Nodes(site)
    run(usual, "impact pve01")
    reads = [argv for argv in usual.asked if argv[: len(GuestConfigs.COMMAND)] == GuestConfigs.COMMAND]
    nodes = Nodes(site, dict.fromkeys(reads, lambda _answer: configs))
    (node,) = run(nodes, "impact pve01", neighbors=theirs(guests=their_guests)).report.data["nodes"]
    assert [guest["verdict"] for guest in node["guests"] if guest["id"] == 100] == [verdict]
