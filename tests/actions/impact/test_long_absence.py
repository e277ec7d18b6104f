"""Advice on nodes that have long been gone."""

import json
import re
import time
from dataclasses import replace

import pytest

from bot.cluster.corosync.log import CorosyncLog
from bot.cluster.ha.status import Lrms
from bot.demo.cluster.model.layout import Layout
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.simulated import SimulatedCluster
from tests.actions.impact.site import Site
from tests.field.states import advice
from tests.support.in_process import run

NODES = tuple(f"pve0{number}" for number in range(1, 6))
GONE = NODES[3:]
LONG_S, RECENT_S = 399_990, 600
LEFT = "[TOTEM ] A new membership (1.4a) was formed. Members left: 4 5"
JOINED = "[TOTEM ] A new membership (1.46) was formed. Members joined: 4 5"
STARTED = "[MAIN  ] Corosync Cluster Engine 3.1.9 starting up"
REPORTS = pytest.mark.parametrize("line", ["status", "diagnose", "impact pve04", "impact"])


def without_two_nodes(journal=((LONG_S, LEFT),), lrm_age_s=LONG_S, empty=GONE):
    """`journal` has the age and the message of each line. With an `lrm_age_s` of None, no LRM has left a status."""
    layout = replace(Layout(), nodes=NODES, has_qdevice=False, empty=frozenset(empty))
    site = Site(SimulatedCluster(ClusterState(layout)))
    for node in GONE:
        site.cluster.power(node, "off")
    now_s = int(time.time())
    entries = ({"__REALTIME_TIMESTAMP": f"{now_s - age_s}000000", "MESSAGE": text} for age_s, text in journal)
    log = "".join(f"{json.dumps(entry)}\n" for entry in entries)
    site.edit(CorosyncLog.ARGV, lambda _: log)

    def date_lrms(text):
        lines = [line for line in text.splitlines(keepends=True) if not re.search("/pve0[45]/", line)]
        for node in GONE if lrm_age_s else ():
            status = {"mode": "active", "state": "wait_for_agent_lock", "timestamp": now_s - lrm_age_s}
            lines.append(f"/etc/pve/nodes/{node}/lrm_status:{json.dumps(status)}\n")
        return "".join(lines)

    site.edit(Lrms.ARGV, date_lrms)
    return site


def removals(site, line="status"):
    return {finding.command: finding for finding in run(site, line).findings if "gone for good" in advice(finding)}


@REPORTS
def test_advice_says_how_long_and_what_the_removal_gains(line):
    fix = advice(removals(without_two_nodes(), line)["remove pve04 --dry-run"])
    assert "pve04 left the cluster 4 days ago" in fix
    assert "with pve04, pve05 removed, quorum tolerates 1 failure" in fix


def test_offered_dry_run_works():
    site = without_two_nodes()
    assert [*removals(site)] == [f"remove {node} --dry-run" for node in GONE]
    assert not run(site, "remove pve04 --dry-run").refused


@pytest.mark.parametrize(
    ("journal", "lrm_age_s"),
    [
        ([(LONG_S, LEFT)], None),
        ([(LONG_S - 60, STARTED)], LONG_S),
        ([(9 * LONG_S, JOINED), (LONG_S - 60, STARTED), (RECENT_S, STARTED)], LONG_S),
    ],
)
def test_other_evidence_of_a_long_absence(journal, lrm_age_s):
    assert len(removals(without_two_nodes(journal, lrm_age_s))) == 2


@REPORTS
@pytest.mark.parametrize(
    "options",
    [
        {"journal": [(RECENT_S, LEFT)], "lrm_age_s": RECENT_S},
        {"journal": [(LONG_S, LEFT), (900, JOINED), (RECENT_S, LEFT)]},  # their LRMs are disabled
        {"journal": [(RECENT_S, STARTED)]},  # likewise, and the journal is too short to tell
        {"journal": [(LONG_S, JOINED)]},
        {"lrm_age_s": RECENT_S},
        {"empty": ()},
    ],
)
def test_no_removal_of_a_node_with_guests_or_a_recent_sign_of_life(line, options):
    assert removals(without_two_nodes(**options), line) == {}


def test_no_removal_without_the_journal():
    site = without_two_nodes()
    site.refuse(CorosyncLog.ARGV)
    assert removals(site) == {}


def test_no_removal_without_quorum():
    site = without_two_nodes()
    site.cluster.power("pve03", "off")
    assert removals(site) == {}
