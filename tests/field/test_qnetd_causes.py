"""Nodes that cannot connect to qnetd get one finding, with what its port and its host show.

The messages are those of corosync-qnetd 3.0.3, and of the probe against nftables' `drop` and `reject`.
"""

import json

import pytest

from bot.cluster.host.network.reachability import Paths
from bot.cluster.quorum.qnetd import UNIT
from bot.commands.cluster import Cluster
from bot.core.names import ClusterName
from bot.demo.cluster.model.state import Power
from bot.services.monitoring import snapshot
from tests.actions.qdevice.helpers import ADDRESS, PAIR, QNETD, SETUP, WITH_QDEVICE, pair
from tests.actions.qdevice.qnetd_helpers import NOT_INSTALLED, OFF, qnetd_answers
from tests.support.in_process import run

EVERYWHERE = ["diagnose", "status", "qdevice status", "watch", SETUP]
REFUSED, SILENT, OPEN = f"1|{ADDRESS}: connect: Connection refused", "124|", "0|"
NO_DATABASE = "Can't open NSS DB directory (2): No such file or directory"
STARTING = "Starting corosync-qnetd.service - Corosync Qdevice Network daemon..."
CODES = {"qdevice.disconnected", "qdevice.port-unreachable", "quorum.qdevice-vote-missing"}


def host(*log, **answers):
    entries = "".join(json.dumps({"__REALTIME_TIMESTAMP": "1", "MESSAGE": line}) + "\n" for line in log)
    return qnetd_answers(**answers) | {(QNETD, f"=--unit={UNIT}"): (0, entries, "")}


def unconnected(line, port, answers, **ports):
    probes = {(node, "=paths"): (0, f"tcp {ADDRESS} 5403 {ports.get(node, port)}\n", "") for node in PAIR.nodes}
    layout = PAIR if line == SETUP else WITH_QDEVICE
    return pair(layout, lambda now: now.with_power(QNETD, Power.OFF), instead=probes | answers)


def findings(line, nodes, *, has_login=True):
    beside = (QNETD,) if has_login else ()
    if line == "watch":
        collector = Cluster(ClusterName("lab"), nodes, beside=beside).background_collector()
        every = snapshot.build_snapshot(collector.gather(snapshot.Facts, snapshot.followup_reads), 0).troubles
    else:
        every = run(nodes, line, beside=beside).findings
    return [(finding.text.render("en"), finding.fix.render("en")) for finding in every if finding.code in CODES]


@pytest.mark.parametrize("line", EVERYWHERE)
@pytest.mark.parametrize(
    ("port", "answers", "cause", "advice"),
    [
        (REFUSED, host(STARTING, NO_DATABASE, tool=OFF), f"does not run. Its last error: “{NO_DATABASE}”", "Fix that"),
        (REFUSED, host(tool=NOT_INSTALLED), "is not installed on qnetd", "apt install corosync-qnetd"),
        (SILENT, host(), "corosync-qnetd runs, but the network or a firewall", "Open TCP 5403 from pve01, pve02"),
    ],
    ids=["failed", "not installed", "firewalled"],
)
def test_one_finding_names_the_state_of_qnetd(line, port, answers, cause, advice):
    ((text, fix),) = findings(line, unconnected(line, port, answers))
    assert "pve01, pve02" in text
    assert text.count(cause) == 1
    assert advice in fix
    assert ("apt install" in fix) is ("apt install" in advice)


@pytest.mark.parametrize("line", EVERYWHERE)
def test_without_a_login_only_the_port_is_judged(line):
    ((text, fix),) = findings(line, unconnected(line, REFUSED, {}), has_login=False)
    assert "The host answers, but nothing listens on TCP port 5403, or a firewall rejects it" in text
    assert "no login on that host" in text
    assert "apt install" not in fix


@pytest.mark.parametrize(
    ("port", "answers", "ending"),
    [
        (REFUSED, host(STARTING, "Unhandled error", "Stopping corosync-qnetd.service", tool=OFF), "but does not run"),
        (REFUSED, host(), "runs, but connections to TCP port 5403 are refused"),
        (OPEN, host(), "accepts connections"),
        (SILENT, {}, "could not check qnetd on that host: no route"),
        (REFUSED, host(tool=OFF, addr=(0, "[]", "")), "no login on that host to check qnetd"),
    ],
    ids=["stopped", "rejected", "open", "host off", "login on another host"],
)
def test_no_cause_is_stated_without_evidence(port, answers, ending):
    ((text, _),) = findings("qdevice status", unconnected("qdevice status", port, answers))
    assert text.endswith(ending)


def test_nodes_that_fail_differently_get_a_finding_each():
    texts = [text for text, _ in findings("diagnose", unconnected("diagnose", SILENT, host(), pve02=OPEN))]
    assert sorted((text[:9], "firewall" in text.partition("\n")[0]) for text in texts) == [
        ("pve01 has", True),
        ("pve02 has", False),
    ]


@pytest.mark.parametrize("line", EVERYWHERE[:-1])
def test_working_qdevice_costs_no_read(line):
    nodes = pair(WITH_QDEVICE, instead=host())
    asked = []
    answer = nodes.ask
    nodes.ask = lambda calls: asked.extend(calls) or answer(calls)
    assert findings(line, nodes) == []
    assert [call for call in asked if call.node == QNETD or call.argv[:4] == Paths.COMMAND] == []
