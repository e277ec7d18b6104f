"""A plan that stops guests or loses their data names their pools, tags and last backups, but does not rest on them."""

from concurrent.futures import Future
from dataclasses import replace

import pytest

from bot.app.factories.approvals import with_polled_guests
from bot.approvals.delegate_views import screen_plan
from bot.approvals.request import State
from bot.approvals.staleness import stale_reason
from bot.cluster.backups.listing import BackupListings
from bot.commands.plans.guest_profiles import profile_rows, summarize_profiles
from bot.connectors.ssh.cache import ReadCache
from bot.core.guest_profile import GuestProfile
from bot.core.plan import parse_plan
from bot.core.units import HOUR_S, SECOND_US
from bot.services.monitoring import snapshot
from bot.services.monitoring.guest_profiles import decode_profiles
from bot.store import SqlSnapshotRepository
from tests.actions.guest.backup_helpers import Site, job
from tests.support.builders import ALICE, NOON_US, make_plan

NOON_S = NOON_US // SECOND_US
KNOWN = GuestProfile(100, "production", ("web",), NOON_S, are_backups_listed=True)


class PolledSite(Site):
    def observe(self):
        collector = self.bot.runner.workflow.clusters[self.cluster_name].background_collector()
        return snapshot.build_snapshot(collector.gather(snapshot.Facts, snapshot.followup_reads), self.clock())

    def poll(self):
        snapshots = SqlSnapshotRepository(self.engine, self.clock)
        lease = snapshots.take(self.cluster_name, 1)
        snapshots.keep(lease, self.observe())
        snapshots.release(lease)

    def ask(self, line):
        return with_polled_guests(self.bot.runner.workflow, self.engine, self.clock).process(line, ALICE)

    def profile(self, line):
        (profile,) = self.plan(line).profiles
        return profile

    def record_listings(self):
        """Return a list that receives the backup listings from now on."""
        listings = []
        send = self.nodes.send

        def record(call, *others):
            if call.argv[: len(BackupListings.COMMAND)] == BackupListings.COMMAND:
                listings.append(call)
            return send(call, *others)

        self.nodes.send = record
        return listings

    def list_backups(self, rows):
        self.answers["backup-listing"] = (0, rows)


@pytest.fixture
def site(engine):
    site = PolledSite(engine)
    site.write("jobs.cfg", job("all 1", "storage local"))
    site.write("user.cfg", "pool:shop::100,200::\n")
    yield site
    site.cluster.close()


def summarize(*profiles, action="guest"):
    return summarize_profiles(replace(make_plan(), action=action, profiles=profiles)).render("en")


def test_without_a_poll_the_backups_are_listed(site):
    site.list_backups(f"100 qemu {NOON_S - HOUR_S} 0\n")
    listings = site.record_listings()
    profile = site.profile("guest reboot 100 --force")
    assert (profile.pool, profile.backup_s, profile.are_backups_listed) == ("shop", NOON_S - HOUR_S, True)
    assert profile.tags is not None
    assert listings


@pytest.mark.parametrize("line", ["guest snapshot 100 first", "guest migrate 100 pve02", "ha add 100"])
def test_change_that_stops_nothing_has_no_profiles_and_lists_nothing(site, line):
    listings = site.record_listings()
    assert site.plan(line).profiles == ()
    assert listings == []


def test_dry_run_lists_nothing(site):
    listings = site.record_listings()
    assert not site.ask("guest reboot 100 --dry-run").blocked
    assert listings == []


def test_slow_listing_is_left_out(site, monkeypatch):
    monkeypatch.setattr("bot.commands.plans.profile_facts._LISTING_WAIT_S", 0.01)
    workflow = site.bot.runner.workflow
    cluster = replace(workflow.clusters[site.cluster_name], cache=ReadCache(lambda calls: [Future() for _ in calls]))
    plan = replace(workflow, clusters={cluster.name: cluster}).process("guest reboot 100", ALICE).proposal.plan
    summary = summarize_profiles(plan).render("en")
    assert summary.startswith("Pool shop")
    assert "backup" not in summary


def test_last_backup_comes_from_the_poll_and_nothing_is_listed_for_it(site):
    site.list_backups(f"100 qemu {NOON_S - HOUR_S} 0\n")
    site.poll()
    listings = site.record_listings()
    profile = site.profile("guest reboot 100")
    assert (profile.backup_s, profile.are_backups_listed) == (NOON_S - HOUR_S, True)
    assert site.profile("guest reboot 200") == replace(profile, vmid=200, backup_s=0)
    assert listings == []


def test_storage_that_cannot_be_listed_is_not_no_backup(site):
    site.answers["backup-listing"] = (3, "connection refused")
    site.poll()
    assert "Last backup unknown" in summarize(site.profile("guest reboot 100"))


def test_job_that_writes_to_a_directory_is_not_no_backup(site):
    site.write("jobs.cfg", job("all 1", "dumpdir /mnt/dumps"))
    site.list_backups("")
    site.poll()
    assert not site.profile("guest reboot 100").are_backups_listed


def test_a_change_that_loses_no_data_reads_only_pool_and_tags(site):
    site.list_backups(f"100 qemu {NOON_S} 0\n")
    profile = site.profile("guest reboot 100")
    assert (profile.pool, profile.tags, profile.backup_s, profile.has_search_failed) == ("shop", ("web",), 0, False)


def test_old_poll_is_not_used(site):
    site.list_backups(f"100 qemu {NOON_S - HOUR_S} 0\n")
    site.poll()
    site.clock.advance(3 * HOUR_S)
    site.list_backups(f"100 qemu {NOON_S} 0\n")
    assert site.profile("guest reboot 100 --force").backup_s == NOON_S


def test_own_reads_win_over_the_poll(site):
    site.run_to_end(site.confirm("guest snapshot 100 first"))
    site.list_backups(f"100 qemu {NOON_S - HOUR_S} 0\n")
    site.poll()
    site.write("user.cfg", "pool:test::100::\n")
    site.list_backups(f"100 qemu {NOON_S} 0\n")
    profile = site.profile("guest rollback 100 first")
    assert (profile.pool, profile.backup_s) == ("test", NOON_S)


def test_node_change_describes_the_guests_that_it_stops_from_the_poll(site):
    site.list_backups(f"200 qemu {NOON_S} 0\n")
    assert site.profile("reboot pve02 --shutdown 200").pool is None
    site.poll()
    assert site.plan("evacuate pve02").profiles == ()
    profile = site.profile("reboot pve02 --shutdown 200")
    assert (profile.vmid, profile.pool, profile.backup_s) == (200, "shop", NOON_S)


def test_new_backup_or_pool_supersedes_nothing(site):
    site.list_backups("")
    site.poll()
    approved, id_ = site.plan("guest reboot 100"), site.confirm("guest reboot 100")
    site.clock.advance(60)
    site.list_backups(f"100 qemu {NOON_S} 0\n")
    site.write("user.cfg", "pool:test::100::\n")
    site.poll()
    now = site.plan("guest reboot 100")
    assert now.profiles != approved.profiles
    assert stale_reason(approved, now) is None
    assert site.run_to_end(id_).state is State.SUCCEEDED


def test_snapshot_of_an_earlier_release_has_no_profiles(site):
    text = site.observe().text
    assert 100 in decode_profiles(snapshot.decode_snapshot(text).guest_profiles)
    earlier = snapshot.decode_snapshot(text.replace('"guest_profiles"', '"unread"'))
    assert decode_profiles(earlier.guest_profiles) == {}


def test_plan_keeps_its_text_with_and_without_profiles():
    assert "profiles" not in make_plan().text
    plan = replace(make_plan(), profiles=(KNOWN, GuestProfile(101, has_search_failed=True)))
    assert (parse_plan(plan.text).profiles, parse_plan(plan.text).text) == (plan.profiles, plan.text)


def test_delegate_sees_only_their_own_guests(site):
    plan = site.plan("guest reboot 100")
    assert screen_plan(replace(plan, profiles=(KNOWN, GuestProfile(200)))).profiles == (KNOWN,)


@pytest.mark.parametrize(
    ("profile", "words"),
    [
        (KNOWN, "Pool production · Tag web · Last backup 2027-01-15 12:00:00 UTC"),
        (GuestProfile(100, "shop", ()), "Pool shop · No tags"),
        (GuestProfile(100, "shop", has_search_failed=True), "Pool shop · Last backup unknown"),
        (GuestProfile(100, "", (), are_backups_listed=True), "No pool · No tags · No backup"),
        (replace(KNOWN, are_backups_listed=False), "12:00:00 UTC or newer"),
        (replace(KNOWN, excludes_disks=True), "UTC · Some disks are not backed up"),
    ],
)
def test_unknown_is_not_none(profile, words):
    assert summarize(profile).endswith(words)


@pytest.mark.parametrize("action", ["guest", "reboot"])
def test_what_was_not_read_takes_no_line(action):
    plan = replace(make_plan(), action=action, profiles=(GuestProfile(100),))
    assert (summarize_profiles(plan), profile_rows(plan)) == (None, ())


def test_many_guests_take_one_short_line_that_names_the_worst():
    profiles = [GuestProfile(n, f"p{n % 7}", (f"t{n}",), NOON_S - n, are_backups_listed=True) for n in range(100, 400)]
    profiles[50] = replace(profiles[50], backup_s=0)
    profiles[60] = GuestProfile(160, has_search_failed=True)
    text = summarize(*profiles, action="reboot")
    assert len(text) < 350
    assert "No backup (150) · Last backup unknown (160) · Last backup 2027-01-15 11:53:21 UTC or newer" in text
    ((_, lines),) = profile_rows(replace(make_plan(), profiles=tuple(profiles)))
    assert len(lines.render("en").splitlines()) == len(profiles)


def test_card_names_a_freeze_that_the_watch_has_seen_until_it_ends(site):
    def freezes(line):
        return [finding.command for finding in site.plan(line).findings if finding.code == "guest.thaw-failed"]

    site.change(unthawed_guests=frozenset({100}))
    assert not freezes("guest shutdown 100"), "a guest that is not reported is not read"
    site.poll()
    assert freezes("guest shutdown 100") == freezes("guest reboot 100,300") == ["guest thaw 100"]
    assert not freezes("guest shutdown 300")
    site.change(unthawed_guests=frozenset())
    assert not freezes("guest shutdown 100")
