"""What the snooze of a node or a cluster silences, and what it leaves."""

from dataclasses import replace

import pytest

from bot.core.units import DAY_US, HOUR_US, MINUTE_US
from bot.demo.cluster.model.state import ClusterState, Layout
from bot.demo.cluster.simulated import SimulatedCluster
from bot.services.monitoring.snapshot import SILENT_KINDS
from bot.services.monitoring.snoozes import SNOOZE
from bot.store import SqlSnoozeRepository
from tests.services.monitoring import alerts_helpers
from tests.services.monitoring.alerts_helpers import BAD, DEAD, DISK, MENTIONS, issue
from tests.services.monitoring.flapping_helpers import (
    DEGRADED,
    EFFECTS,
    MARGIN,
    NFS,
    OTHER,
    OTHER_FAULTS,
    QUORUM,
    STORAGE,
    UNCLEAN,
    current_alerts,
    flap,
    osds_down,
    recur,
)
from tests.services.monitoring.health_monitor_helpers import MonitorHarness
from tests.services.monitoring.snooze_handler_helpers import Site

channel = alerts_helpers.channel
CLUSTER = issue("all", "all", BAD)


@pytest.mark.parametrize("target", [DEAD, CLUSTER])
def test_reboot_posts_nothing(channel, target):
    channel.set(SNOOZE, target)
    channel.sees(issue(DEAD.about, "corosync.stopped"))
    channel.sees(DEAD, *EFFECTS)
    channel.sees(UNCLEAN, DEGRADED, STORAGE, times=5)
    channel.snoozes.clear()
    assert channel.sees() == []


@pytest.mark.parametrize("fault", OTHER_FAULTS, ids=lambda fault: fault.about)
def test_snooze_of_a_node_leaves_other_faults(channel, fault):
    channel.set(SNOOZE, DEAD)
    channel.sees(DEAD, osds_down("pve04"))
    assert len(channel.sees(DEAD, fault)) == 1


@pytest.mark.parametrize("fault", [MARGIN, DEGRADED])
def test_node_that_is_online_explains_nothing(channel, fault):
    channel.set(SNOOZE, DEAD)
    assert len(channel.sees(fault)) == 1


@pytest.mark.parametrize(
    ("target", "fault"),
    [
        (DEAD, STORAGE),
        (DEAD, issue("daemons pve04 pveproxy", "service.not-running", BAD)),
        (DEAD, osds_down("pve04")),
        (CLUSTER, STORAGE),
    ],
)
def test_fault_after_the_node_has_settled_alerts(channel, target, fault):
    channel.set(SNOOZE, target)
    channel.sees(DEAD)
    channel.sees()
    channel.at_us += 10 * MINUTE_US
    assert len(channel.sees(fault)) == 1


def test_later_outage_and_its_lasting_effects_stay_covered(channel):
    channel.set(SNOOZE, DEAD)
    for issues in [(DEAD,), (), (DEAD, *EFFECTS), (STORAGE,)]:
        channel.sees(*issues)
    channel.at_us += 30 * MINUTE_US
    assert channel.sees(STORAGE, UNCLEAN) == []


def test_node_that_never_leaves_hides_only_minor_effects(channel):
    link = issue("link 1 pve01 pve04", "link.down")
    channel.set(SNOOZE, DEAD)
    assert channel.sees(link, STORAGE) == []
    channel.at_us += 10 * MINUTE_US
    (text,) = channel.sees(link, STORAGE, times=1)
    assert STORAGE.about in text.splitlines()[0]


def test_absence_of_one_snoozed_node_does_not_cover_another(channel):
    channel.set(SNOOZE, DEAD)
    channel.set(SNOOZE, OTHER)
    channel.at_us += 10 * MINUTE_US
    assert len(channel.sees(OTHER, STORAGE)) == 1


def test_flapping_problem_alerts_at_once_when_its_snooze_ends(channel):
    posts = recur(channel, 3, NFS[0])
    channel.set(SNOOZE, NFS[0])
    assert len(channel.sees(NFS[0])) == posts
    channel.snoozes.clear()
    assert len(channel.sees(NFS[0], times=1)) == posts + 1


def test_two_snoozed_nodes_explain_their_joint_effects(channel):
    channel.set(SNOOZE, DEAD)
    channel.set(SNOOZE, OTHER)
    assert channel.sees(DEAD, OTHER, MARGIN, osds_down("pve03", "pve04")) == []


@pytest.mark.parametrize(
    "fault", [QUORUM, issue("split", "quorum.split-brain", BAD), issue("zfs pve01 rpool", "storage.zfs-degraded")]
)
def test_snooze_of_a_cluster_leaves_quorum_and_risks_to_data(channel, fault):
    channel.set(SNOOZE, CLUSTER)
    assert channel.sees(DEAD, OTHER, DISK) == []
    assert [MENTIONS in text for text in channel.sees(DEAD, OTHER, DISK, fault)] == [True]


@pytest.mark.parametrize("target", [DEAD, CLUSTER])
@pytest.mark.parametrize("left", [(DEAD, *EFFECTS), (STORAGE,)])
def test_what_is_left_alerts_at_once_even_if_the_node_has_flapped(channel, target, left):
    posts = flap(channel, 4, STORAGE)
    channel.set(SNOOZE, target)
    assert len(channel.sees(*left)) == posts
    channel.snoozes.clear()
    assert [MENTIONS in text for text in channel.sees(*left, times=1)[posts:]] == [True]


@pytest.mark.parametrize("target", [DEAD, CLUSTER, issue(DEAD.about, "corosync.stopped", BAD)])
def test_node_that_was_repaired_during_its_snooze_does_not_stay_down(channel, target):
    flap(channel, 2)
    channel.sees(DEAD, times=8)
    assert "now stays down" in current_alerts(channel)[0]
    channel.set(SNOOZE, target)
    channel.sees(DEAD)
    channel.sees()
    (alert,) = current_alerts(channel)
    assert "has failed 3 times" in alert
    assert "stays down" not in alert


class SnoozedWatch(MonitorHarness):
    def bot(self):
        monitor = super().bot()
        monitor.snoozes = SqlSnoozeRepository(self.engine, self.now_us).active
        return monitor


@pytest.mark.integration
@pytest.mark.parametrize("target", ["all", "pve01,pve02,pve03,pve04"])
def test_cluster_that_does_not_answer_alerts_until_it_is_snoozed_again(engine, target):
    watch = SnoozedWatch(engine)
    Site(engine, watch.cluster).report(f"snooze {target} --reason patching")
    watch.cluster.power("pve03", "off")
    watch.looks(3)
    assert watch.told == {}
    for node in watch.cluster.hosts:
        watch.cluster.power(node, "off")
    watch.looks(3)
    assert len(watch.told) == 1
    Site(engine, watch.cluster, at_us=watch.at_us).report(f"snooze {target} --reason known")
    watch.looks()
    (incident,) = watch.bot().snapshots.take("pve-prod", 0).memory.incidents
    assert all(line.is_snoozed for line in incident.lines)


def snooze_cluster(watch, target="all", duration="30d"):
    Site(watch.engine, watch.cluster, at_us=watch.at_us).report(f"snooze {target} --duration {duration} --reason noisy")


def alerted_nodes(watch):
    """Return the nodes whose outage has been posted and is not snoozed."""
    incidents = watch.bot().snapshots.states()["pve-prod"].incidents
    lines = [line for incident in incidents if incident.ts for line in incident.lines]
    return {line.trouble.subjects[0] for line in lines if line.trouble.kind in SILENT_KINDS and not line.is_snoozed}


@pytest.fixture
def watch(engine):
    """The demo's cluster, in which pve04 is dead and has no guests."""
    watch = SnoozedWatch(engine)
    snooze_cluster(watch)
    watch.looks()
    return watch


@pytest.mark.integration
@pytest.mark.parametrize("is_renewed", [False, True])
@pytest.mark.parametrize("dies_on_first_day", [False, True])
def test_dead_node_with_guests_alerts_once_after_the_first_day(watch, dies_on_first_day, is_renewed):
    watch.at_us += 23 * HOUR_US
    if is_renewed:
        snooze_cluster(watch)
    if dies_on_first_day:
        watch.cluster.power("pve03", "off")
    watch.looks(3)
    assert watch.told == {}
    watch.at_us += HOUR_US
    watch.cluster.power("pve03", "off")
    watch.looks(3)
    assert alerted_nodes(watch) == {"pve03"}
    snooze_cluster(watch)
    watch.looks()
    assert alerted_nodes(watch) == {"pve03"}
    assert len(watch.told) == 1


@pytest.mark.integration
def test_first_day_of_a_snooze_from_an_earlier_release_counts_from_its_start(engine):
    """The watch has no record of such a snooze."""
    watch = SnoozedWatch(engine)
    snooze_cluster(watch)
    watch.at_us += DAY_US
    watch.cluster.power("pve03", "off")
    watch.looks(3)
    assert alerted_nodes(watch) == {"pve03"}


@pytest.mark.integration
def test_snooze_of_the_node_outlasts_the_first_day(watch):
    snooze_cluster(watch, "pve03")
    watch.at_us += 2 * DAY_US
    watch.cluster.power("pve03", "off")
    watch.looks(3)
    assert watch.told == {}


@pytest.mark.integration
def test_new_snooze_after_a_break_has_its_own_first_day(watch):
    watch.at_us += 31 * DAY_US
    watch.looks()
    snooze_cluster(watch, duration="2h")
    watch.cluster.power("pve03", "off")
    watch.looks(3)
    assert alerted_nodes(watch) == set()


@pytest.mark.integration
def test_single_host_alerts_after_the_first_day(engine):
    watch = SnoozedWatch(engine, SimulatedCluster(ClusterState(Layout(nodes=("pve01",), standalone=True))))
    snooze_cluster(watch)
    watch.looks()
    (host,) = watch.cluster.hosts
    watch.cluster.power(host, "off")
    watch.looks(5)
    assert watch.told == {}
    watch.at_us += DAY_US
    watch.looks()
    assert alerted_nodes(watch) == {host}


def test_flapping_node_is_damped_after_the_first_day(channel):
    channel.set(SNOOZE, CLUSTER)
    channel.snoozes[:] = [replace(snooze, until_us=snooze.since_us + 30 * DAY_US) for snooze in channel.snoozes]
    channel.at_us += DAY_US
    assert 0 < flap(channel, 6) < 6
