"""`daemon restart pve-cluster` runs only where no watchdog can expire."""

from dataclasses import replace

from bot.cluster.corosync.pmxcfs_log import PmxcfsLog
from bot.cluster.host.shutdown_jobs import ShutdownJobs
from bot.core.action import Severity
from tests.actions.daemon.test_restart import stopped
from tests.actions.daemon.test_start import ALL, edited, journal
from tests.actions.patch_day.harness import PLAIN, PatchDay, codes, with_ha_and_ceph

LINE = "daemon restart pve-cluster --node pve02"


def hung(*nodes, state=PLAIN):
    return replace(state, hung_pmxcfs=frozenset(nodes))


def with_ha():
    """Return a cluster whose master is pve01, with an active LRM on pve02."""
    return with_ha_and_ceph().cluster.situation


def test_idle_node_is_restarted_while_ha_is_armed_elsewhere():
    assert PatchDay(hung("pve03", state=with_ha())).run(LINE.replace("pve02", "pve03")).level is Severity.GOOD


def test_armed_node_is_refused_by_the_check_and_the_guard():
    armed = PatchDay(hung("pve02", state=with_ha()))
    assert armed.blockers(LINE) == ["daemon.watchdog-armed"]
    (step,) = PatchDay(hung("pve02")).plan(LINE).steps
    assert "/etc/pve" not in step.guard
    assert not armed.run_step(step)
    assert "HA holds the watchdog" in armed.output


def test_unknown_watchdog_is_refused():
    day = edited(hung("pve02"), {ShutdownJobs.ARGV: lambda output: replace(output, exit=1)})
    assert day.blockers(LINE) == ["daemon.watchdog-unknown"]


def test_second_hung_member_blocks_only_if_another_could_be_reset():
    assert "daemon.sync-blocks-peers" in codes(PatchDay(hung("pve02", "pve03")).plan(LINE))
    day = PatchDay(replace(hung("pve03", state=with_ha()), stopped=frozenset({("pve01", "pve-cluster")})))
    refusal = day.ask("daemon start --node pve01").report.findings[0]
    assert refusal.code == "daemon.sync-resets-peers"
    assert day.run(refusal.command).level is Severity.GOOD


def test_rrdcached_comes_first():
    day = PatchDay(hung("pve02", state=stopped("rrdcached", "pvestatd")))
    assert day.blockers(LINE) == ["daemon.pmxcfs-needs-rrdcached"]
    report = day.run(ALL)
    assert (report.level, report.data["running"], report.findings[0].command) == (Severity.BAD, ["rrdcached"], LINE)
    assert [finding.command for finding in day.run(LINE).findings] == [ALL]


def test_pmxcfs_that_rejects_writes_can_be_restarted():
    log = journal("[database] crit: commit transaction failed: database or disk is full")
    day = edited(PLAIN, {PmxcfsLog.ARGV: log})
    assert "daemon.pmxcfs-read-only" in codes(day.processor.final_report(day.plan(LINE), None))


def test_wait_for_an_absent_node_is_refused():
    log = journal("[dcdb] notice: members: 1/10, 2/20, 4/40", "[dcdb] notice: starting data syncronisation")
    assert edited(hung("pve02"), {PmxcfsLog.ARGV: log}).blockers(LINE) == ["daemon.pmxcfs-waits-for-node"]
