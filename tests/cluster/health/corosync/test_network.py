"""Network diagnosis, on variations of situations recorded with real corosync."""

import re

import pytest

from bot.cluster.links.failover_test import MARKER
from bot.core.action import Severity
from tests.field.player import load, play
from tests.real_pve.replay import replay

STATS = "corosync-cmapctl -m stats"
FIREWALL = "network.udp-blocked"


def causes(result):
    return [code for code in result.alarms if code.startswith(("network.", "link."))]


def without_log_lines(case, pattern):
    return {
        node: {
            "journal": {"corosync": [line for line in state["journal"]["corosync"] if not re.search(pattern, line[1])]}
        }
        for node, state in load(case).items()
    }


def with_stats(case, **values):
    changes = {}
    for node, state in load(case).items():
        text = state["commands"][STATS][1]
        for key, value in values.items():
            text = re.sub(rf"(\.link\d\.{key} \(\w+\) = )\d+", rf"\g<1>{value}", text)
        changes[node] = {"commands": {STATS: [0, text, ""]}}
    return changes


@pytest.mark.parametrize(
    ("case", "missing", "code"),
    [
        ("b-key-differs", "Digest", "network.crypto-mismatch"),
        ("b-key-differs", "decrypt", "network.crypto-mismatch"),
        ("b-key-differs", "Digest|decrypt", FIREWALL),
        ("b-address-changed", ".", "network.address-missing"),
        ("b-renumbered", "^(?!.*rejected)", "network.reload-refused"),
        ("b-renumbered", "rejected", "network.reload-refused"),
        ("b-hosts-differ", "^(?!.*rejected)", "network.source-rejected"),
        ("b-hosts-differ", "rejected", FIREWALL),
    ],
)
def test_the_cause_follows_the_remaining_evidence(case, missing, code):
    result = play(case, changes=without_log_lines(case, missing))
    assert causes(result) == [code]
    assert result.finding(code).level is Severity.BAD
    assert result.finding(code).text.render("fr")
    assert result.finding(code).fix.render("fr")


@pytest.mark.parametrize(
    ("age_s", "line"),
    [
        (3600, "rx: Unable to decrypt packet from 10.77.1.13:5405 (size 80)!"),
        (1, "rx: Unable to decrypt packet from 10.77.1.99:5405 (size 80)!"),
        (1, "rx: Packet rejected from 10.77.1.99:5405"),
    ],
)
def test_old_or_foreign_packets_do_not_hide_a_firewall(age_s, line):
    changes = without_log_lines("b-key-differs", "Digest|decrypt")
    changes["pve01"]["journal"]["corosync"] = [[age_s, line]]
    assert FIREWALL in causes(play("b-key-differs", changes=changes))


def test_a_ping_in_one_direction_does_not_prove_a_firewall():
    changes = without_log_lines("b-key-differs", "Digest|decrypt")
    changes["pve03"]["ping"] = []
    assert causes(play("b-key-differs", changes=changes)) == ["link.node-isolated"]


@pytest.mark.parametrize("line", ["links", "diagnose"])
@pytest.mark.parametrize(
    ("mtu", "samples", "codes"),
    [
        (469, 5, []),
        (469, 192, ["link.mtu-discovery-stalled"]),
        (1397, 192, ["link.mtu-below-interface"]),
        (8885, 192, []),
    ],
)
def test_mtu_on_interfaces_with_jumbo_frames(line, mtu, samples, codes):
    assert play("a-mtu", line, with_stats("a-mtu", mtu=mtu, latency_samples=samples)).alarms == codes


def test_recorded_joins_do_not_warn_but_a_recorded_power_loss_does():
    assert [code for code in replay("healthy", "diagnose").codes if code.startswith(("corosync.log", "link."))] == []
    assert "corosync.log-no-active-links" in replay("node-off-30s", "corosync log").alarms


def test_a_recorded_restart_leaves_no_warning_in_any_log():
    assert play("b-address-changed", "corosync log").alarms == []


def test_only_the_downs_that_a_restart_explains_are_discounted():
    case = "b-address-changed"  # pve03 was restarted once
    assert play(case, "links", with_stats(case, connected=1)).alarms == []
    assert play(case, "links", with_stats(case, connected=1, down_count=3)).alarms == ["link.flapping"] * 3


@pytest.mark.parametrize(("counters", "codes"), [({}, []), ({"down_count": 2}, ["link.flapping"] * 3)])
def test_beyond_the_log_only_downs_counted_by_both_ends_warn(counters, codes):
    changes = with_stats("b-address-changed", connected=1, **counters)
    for change in changes.values():
        change["journal"] = {"corosync": [[1, "pmtud: Global data MTU changed to: 1397"]] * 1000}
    assert play("b-address-changed", "links", changes).alarms == codes


@pytest.mark.parametrize(("counters", "codes"), [({}, []), ({"down_count": 2}, ["link.flapping"] * 3)])
def test_restart_that_the_journal_lacks_does_not_blame_the_network(counters, codes):
    changes = with_stats("b-address-changed", connected=1, **counters)
    for node, change in changes.items():
        age_s = 60 if node == "pve03" else 9000  # pve03 was restarted once
        change["journal"] = {"corosync": [[age_s, "pmtud: Global data MTU changed to: 1397"]]}
    assert play("b-address-changed", "links", changes).alarms == codes


def after_link_test(*extra):
    """Each node's link 0 was tested in turn, so each pair went down twice. `extra`: more log lines of pve01."""
    changes = with_stats("0-control", down_count=3)
    for own, change in enumerate(changes.values(), start=1):
        lines = [*extra] if own == 1 else []
        for tested in (1, 2, 3):
            peers = [str(peer) for peer in (1, 2, 3) if peer != tested]
            if own == tested:
                lines.append([100 * tested, MARKER.format(link=0, seconds=10, peers=" ".join(peers))])
            hosts = peers if own == tested else [tested]
            lines += [[100 * tested - 1, f"[KNET  ] link: host: {host} link: 0 is down"] for host in hosts]
        change["journal"] = {"corosync": sorted(lines, reverse=True)}
    return changes


@pytest.mark.parametrize("line", ["diagnose", "links", "corosync log"])
def test_link_tests_leave_no_warning(line):
    assert play("0-control", line, after_link_test()).alarms == []


@pytest.mark.parametrize(
    ("age_s", "text", "code"),
    [
        (199, "link: host: 3 link: 0 is down", "corosync.log-link-down"),
        (199, "link: host: 2 link: 1 is down", "corosync.log-link-down"),
        (150, "link: host: 2 link: 0 is down", "corosync.log-link-down"),
        (198, "host: host: 2 has no active links", "corosync.log-no-active-links"),
        (198, "A processor failed, forming new configuration", "corosync.log-token-timeout"),
    ],
)
def test_a_link_test_does_not_hide_other_losses(age_s, text, code):
    assert play("0-control", "corosync log", after_link_test([age_s, text])).alarms == [code]


def test_udpu_still_reports_a_stopped_corosync():
    stopped = {"pve03": {"commands": {STATS: [1, "", "Failed to initialize the cmap API. Error CS_ERR_LIBRARY"]}}}
    result = play("f-udpu", "links", stopped)
    assert (result.report.level, result.alarms) == (Severity.BAD, ["link.corosync-stopped"])


@pytest.mark.parametrize("line", ["corosync", "diagnose"])
def test_no_reload_is_offered_while_a_node_is_cut_off(line):
    result = play("b-renumbered", line, without_log_lines("b-renumbered", "."))
    assert "corosync.config-not-loaded" in result.codes
    assert "corosync reload" not in {one.command for one in result.findings}
