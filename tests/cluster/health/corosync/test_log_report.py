"""Which log lines a start, a join or an orderly shutdown explains."""

import pytest

from bot.cluster.corosync.log import CorosyncLog
from bot.cluster.health.corosync.log_report import check_logs
from bot.cluster.parsing.journal import LogLine

START = "[MAIN  ] Corosync Cluster Engine 3.1.9 starting up"
UP, DOWN = "rx: host: 2 link: 0 is up", "link: host: 2 link: 0 is down"
NO_LINKS = "host: host: 2 has no active links"
JOINED, LEFT = (f"A new membership (1.9) was formed. Members {verb}: 2" for verb in ("joined", "left"))
SHUT_DOWN = "Node 2 was shut down by sysadmin"
NEEDS_RESTART = "Modified entry 'totem.netmtu' in corosync.conf cannot be changed at run-time"
LOSS = {"link-down", "no-active-links"}


@pytest.mark.parametrize(
    ("lines", "gap_s", "expected"),
    [
        ([UP, START, NO_LINKS, UP], 1, set()),
        ([UP, SHUT_DOWN, DOWN, NO_LINKS], 1, set()),
        ([UP, LEFT, DOWN, NO_LINKS], 1, set()),
        ([UP, "Config reload requested by node 1", NO_LINKS], 1, set()),
        ([DOWN, NO_LINKS], 1, LOSS),
        ([UP, DOWN, NO_LINKS, SHUT_DOWN, START], 1, LOSS),
        ([SHUT_DOWN, JOINED, DOWN, NO_LINKS], 1, LOSS),
        ([SHUT_DOWN, DOWN, UP, DOWN, NO_LINKS], 1, LOSS),
        ([SHUT_DOWN, DOWN, NO_LINKS], 600, LOSS),
        (["Node 3 was shut down by sysadmin", DOWN, NO_LINKS], 1, LOSS),
        (["Node was shut down by a signal", START, UP, DOWN, NO_LINKS], 1, LOSS),
        ([LEFT, "Failed to receive the leave message. failed: 2", DOWN, NO_LINKS], 1, {*LOSS, "member-lost"}),
        ([JOINED, "Retransmit List: 4"], 1, set()),
        ([JOINED, "Retransmit List: 4"], 30, {"retransmits"}),
        ([NEEDS_RESTART, START], 1, set()),
        ([START, NEEDS_RESTART], 1, {"restart-required"}),
    ],
)
def test_warnings(lines, gap_s, expected):
    log = CorosyncLog(tuple(LogLine(index * gap_s * 1_000_000, text) for index, text in enumerate(lines)))
    assert {one.code.removeprefix("corosync.log-") for one in check_logs({"pve01": log})} == expected
