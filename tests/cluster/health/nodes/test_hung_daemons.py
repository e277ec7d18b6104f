"""A daemon that runs but does not respond is reported by `status`, `diagnose` and the watch."""

import pytest

from bot.cluster.host.daemon_probe import DaemonProbe
from bot.commands.reads.gather import FactCollector
from bot.core.action import CommandResult, ParseError, Severity
from bot.demo.cluster.model.defects import NONE
from bot.demo.cluster.simulated import SimulatedCluster
from bot.services.monitoring import snapshot
from tests.actions.patch_day.harness import PLAIN
from tests.support.daemon_probes import Probed, recorded
from tests.support.in_process import run
from tests.support.simulated_nodes import SimulatedNodes

HEALTHY, JUST_STARTED = recorded("healthy"), recorded("workers-stopped")
SILENT = JUST_STARTED.replace("  27 ", "3600 ")


def nodes(stdout):
    return Probed(SimulatedNodes(SimulatedCluster(PLAIN, defects=NONE)), stdout=stdout)


def poll(stdout):
    return snapshot.build_snapshot(FactCollector(nodes(stdout)).gather(snapshot.Facts, snapshot.followup_reads), 0)


@pytest.mark.parametrize("line", ["status", "diagnose"])
@pytest.mark.parametrize(
    ("stdout", "code", "unit", "level"),
    [
        (SILENT, "service.hung", "pvedaemon", Severity.BAD),
        (HEALTHY.replace("Ss        20", "Ts        20"), "service.suspended", "pveproxy", Severity.WARNING),
        (HEALTHY.replace("Ss         7", "Ts         7"), "service.suspended", "pvescheduler", Severity.WARNING),
    ],
    ids=["pvedaemon", "main-process-only", "pvescheduler"],
)
def test_hung_daemon_is_reported_with_its_restart(line, stdout, code, unit, level):
    found = run(nodes(stdout), line).finding(code)
    assert (found.level, found.command) == (level, f"daemon restart {unit} --node pve02")


def test_each_hung_daemon_alerts():
    keys = {issue.about for issue in poll(recorded("suspended")).troubles}
    assert keys == {f"hung pve02 {unit}" for unit in ("pvedaemon", "pveproxy", "spiceproxy")}


@pytest.mark.parametrize(
    "stdout",
    [
        HEALTHY,
        recorded("booting"),
        recorded("listen-ip-denied"),
        HEALTHY.replace("Ss", "Ds"),
        HEALTHY + "    181 T      3600 pvescheduler\n   4711 Ts     3600 pvedaemon\n",
        "      1 Ss      3600 pvedaemon\nport 85 0\nport 3128 124\n",
    ],
    ids=["healthy", "booting", "access-list", "waiting-for-disk", "job-and-container", "other-program-on-the-port"],
)
def test_healthy_daemons_raise_no_alert(stdout):
    seen = poll(stdout)
    assert (seen.troubles, seen.may_still_have("hung pve02 pvedaemon")) == ((), False)


def test_daemon_that_is_starting_neither_alerts_nor_resolves():
    seen = poll(JUST_STARTED)
    assert (seen.troubles, seen.may_still_have("hung pve02 pvedaemon")) == ((), True)
    assert run(nodes(JUST_STARTED), "status").finding("service.starting").level is Severity.NOTE


@pytest.mark.parametrize(("exit_", "stdout"), [(127, ""), (124, HEALTHY), (0, "garbage\n")])
def test_failed_probe_is_not_a_result(exit_, stdout):
    with pytest.raises(ParseError):
        DaemonProbe.parse(CommandResult("pve02", exit_, stdout, ""))
