"""ZFS data errors in `status`, `diagnose`, `storage` and the health watch."""

import pytest

from bot.cluster.pve.pools import ZfsErrors
from bot.connectors.ssh import messages
from bot.core.action import Severity
from tests.cluster.health.registry_helpers import BAD, WARNING, alarms, watch
from tests.cluster.health.storage.zfs_data_errors_helpers import recorded, tank
from tests.field.player import FieldNodes, play
from tests.field.states import advice
from tests.support.in_process import run, ssh_failure

KEY = "zfs-errors pve02 tank"
DEVICES_KEY = "zfs-devices pve02 tank"
LINES = ("status", "diagnose", "storage", "storage more", "storage --node pve02")
LISTED = """  pool: tank
 state: ONLINE
config:

\tNAME        STATE     READ WRITE CKSUM
\ttank        ONLINE       0     0     0
\t  nvme0n1   ONLINE       0     0    14

errors: Permanent errors have been detected in the following files:

        tank/vm-450-disk-0:<0x1>
"""


@pytest.mark.parametrize("line", LINES)
@pytest.mark.parametrize("answer", [recorded("data-errors"), [0, LISTED, ""]], ids=["count", "list"])
def test_data_errors_are_a_problem(line, answer):
    result = play("0-control", line, tank(answer))
    finding = result.finding("storage.zfs-data-errors")
    assert (result.report.level, finding.subject.nodes, finding.subject.storage) == (BAD, ("pve02",), "data")
    assert "zpool status -v tank" in advice(finding)


def test_data_errors_alert_and_mark_each_storage_on_the_pool():
    changes = tank(recorded("data-errors"))
    assert [issue.about for issue in watch("0-control", changes).troubles] == [KEY]
    rows = play("0-control", "storage", changes).report.tables[0].rows
    assert [row[1] for row in rows if "data errors" in row[-1].render("en")] == ["pve02"] * 2
    assert play("0-control", "storage local", changes).alarms == []


@pytest.mark.parametrize("answer", [[0, "all pools are healthy\n", ""], recorded("resilver")])
def test_untidy_pool_raises_no_alarm(answer):
    seen = watch("0-control", tank(answer))
    assert (alarms(tank(answer)), seen.troubles, seen.may_still_have(KEY)) == ([], (), False)
    assert play("0-control", "storage", tank(answer)).report.level is Severity.GOOD


@pytest.mark.parametrize("line", LINES)
def test_hung_zpool_is_not_healthy(line):
    result = play("0-control", line, tank(recorded("hung")))
    assert (result.report.level, result.finding("storage.zfs-unresponsive").subject.nodes) == (WARNING, ("pve02",))


def test_hung_zpool_alerts_and_counts_as_not_checked():
    changes = tank(recorded("hung"))
    assert [issue.about for issue in watch("0-control", changes).troubles] == ["zfs-hung pve02"]
    assert "zfs-errors" in play("0-control", "diagnose", changes).report.data["not_checked"]


@pytest.mark.parametrize(
    "changes",
    [
        tank(recorded("hung")),
        tank([0, "zpool-status: exit 1\n", ""]),
        tank(recorded("suspended"), "SUSPENDED"),
        tank([0, "", ""], percent=None),
    ],
    ids=["hung", "failed", "suspended", "not imported"],
)
def test_alert_stays_open_while_the_errors_are_unknown(changes):
    assert watch("0-control", changes).may_still_have(KEY)


@pytest.mark.parametrize("line", LINES)
def test_repaired_errors_are_a_warning(line):
    result = play("0-control", line, tank(recorded("repaired")))
    finding = result.finding("storage.zfs-device-errors")
    assert (result.report.level, finding.subject.nodes, finding.subject.storage) == (WARNING, ("pve02",), "data")
    assert "/tmp/b.img" in finding.text.render("en")


def test_repaired_errors_alert():
    assert [issue.about for issue in watch("0-control", tank(recorded("repaired"))).troubles] == [DEVICES_KEY]


@pytest.mark.parametrize(
    ("answer", "state", "code"),
    [("repaired", "DEGRADED", "storage.zfs-degraded"), ("data-errors", "ONLINE", "storage.zfs-data-errors")],
)
def test_a_problem_hides_the_counters_of_its_pool(answer, state, code):
    assert alarms(tank(recorded(answer), state)) == [(code, BAD, ("pve02",))]


def test_suspended_pool_is_reported_once():
    assert alarms(tank(recorded("suspended"), "SUSPENDED")) == [("storage.zfs-failed", BAD, ("pve02",))]


@pytest.mark.parametrize("line", ["status", "diagnose", "storage"])
def test_older_sudoers_list_gives_not_checked(line):
    class Nodes(FieldNodes):
        def _answer(self, call):
            if call.argv == ZfsErrors.ARGV:
                return ssh_failure(messages.SUDO_REFUSED, call.node, error="")
            return super()._answer(call)

    result = run(Nodes("0-control"), line)
    assert "ZFS data errors" in result.finding("node.not-checked").text.render("en")
    assert result.alarms == []
