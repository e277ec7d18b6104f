"""`nodes`: only differences between the nodes are reported as findings."""

import json

import pytest

from bot.actions.nodes import Args, Facts, nodes_to_query, report
from bot.cluster.host.clock import Clock
from bot.cluster.host.versions import Booted, PveVersion
from bot.cluster.pve.guests.counts import Guests
from bot.commands.reads.gather import FactCollector
from bot.core.action import Report, Severity
from bot.core.i18n import Text
from bot.core.names import NodeName
from tests.support.healthy_reads import METRICS, healthy_reads
from tests.support.recorded_nodes import RecordedNodes

NAMES = ("pve01", "pve02", "pve03")
VERSION, BOOTED, CLOCK = (" ".join(fact.ARGV) for fact in (PveVersion, Booted, Clock))
IDS = json.dumps({"version": 1, "ids": {"100": {"node": "pve01"}, "101": {"node": "pve01"}}})
USAGE = "5533::0:0.93:2:0.441641397474513:0.00099:25273536512:3567407104:0:0:270553174016:28564041728:0:0"
STATES = "pve-vm-9.0/100:600:web:running:0:1767268800:2\npve-vm-9.0/101:0:db:stopped:0:1767268800:2\n"


def package(version: str) -> str:
    return f"Package: pve-manager\nStatus: install ok installed\nVersion: {version}\n"


SAID: dict[str, str] = {
    VERSION: package("9.1.1"),
    "corosync -v": "Corosync Cluster Engine, version '3.1.9'\n",
    BOOTED: "90061.10 1.00\n6.17.2-1-pve\n",
    " ".join(Guests.ARGV): f"==> /etc/pve/.vmlist <==\n{IDS}\n\n==> /etc/pve/.rrd <==\n{STATES}{METRICS}",
    CLOCK: "0.000000000\n",
}


def asked(args: Args | None = None, **changed: dict[str, str | Text]) -> Report:
    answers: dict[tuple[str, str], str | Text] = {(n, c): text for n in NAMES for c, text in SAID.items()}
    answers |= {(node, command): text for node, texts in changed.items() for command, text in texts.items()}
    args = args or Args()
    facts = FactCollector(RecordedNodes("healthy-3", healthy_reads() | answers), on=nodes_to_query(args)).gather(Facts)
    return report(args, facts, facts)


def findings_text(seen: Report) -> str:
    return "\n".join(finding.text.render("en") for finding in seen.findings)


def test_identical_nodes_are_ok_without_findings() -> None:
    seen = asked()
    assert (seen.level, seen.findings) == (Severity.GOOD, ())
    (_, version), (_, uptime) = seen.pairs
    assert (version, uptime.render("en")) == ("9.1.1", "pve01, pve02, pve03: 1 d 1 h")
    assert uptime.render("fr").endswith("1 j 1 h")


def publishing(entry: str) -> dict[str, str]:
    command = " ".join(Guests.ARGV)
    return {command: SAID[command].replace("pve-node-9.0/pve01:600::0:0.2", entry)}


@pytest.mark.parametrize("key", ["pve2-node", "pve-node-9.0"])
def test_row_shows_published_cpu_and_memory(key) -> None:
    seen = asked(pve01=publishing(f"{key}/pve01:{USAGE}"))
    row = [cell if isinstance(cell, str) else cell.render("en") for cell in seen.tables[0].rows[0]]
    assert row == ["pve01", "44%", "14%, 20.2 GiB free", "1/2"]
    assert seen.data["nodes"][0]["memory_free_bytes"] == 21706129408
    assert seen.data["nodes"][0]["corosync_version"] == "3.1.9"


def test_old_figures_are_unknown() -> None:
    seen = asked(pve01=publishing(f"pve-node-9.0/pve01:{USAGE}") | {CLOCK: "200.000000000\n"})
    assert seen.data["nodes"][0]["memory_free_bytes"] is None


def test_one_node_can_be_asked_alone() -> None:
    assert [row[0] for row in asked(Args(NodeName("pve02"))).tables[0].rows] == ["pve02"]


def test_a_different_version_stands_out() -> None:
    seen = asked(pve03={VERSION: package("8.4.0")})
    assert findings_text(seen) == "The Proxmox VE version differs: pve01, pve02: 9.1.1 · pve03: 8.4.0"
    assert seen.level is Severity.WARNING


def test_a_clock_that_is_off_stands_out() -> None:
    seen = asked(pve02={CLOCK: "2.500000000\n"})
    assert findings_text(seen) == "The clock of pve02 differs from the bot's by +2.500 s ± 0 ms"


def test_a_node_that_just_started_is_noted() -> None:
    assert findings_text(asked(pve02={BOOTED: "61.00 1.00\n6.17.2-1-pve\n"})) == "pve02 booted 1 min ago"


def test_unreachable_node_keeps_its_row_and_error() -> None:
    why = Text(en="no route to host", fr="hôte injoignable")
    seen = asked(pve02=dict.fromkeys((*SAID, "cat /etc/pve/.members"), why))
    assert seen.tables[0].rows[1][0] == "pve02"
    assert findings_text(seen) == "pve02 does not respond: no route to host"


def test_garbage_is_named_with_its_line() -> None:
    text = findings_text(asked(pve02={VERSION: "<html>"}))
    assert text.startswith("pve02 returned incomplete data: ")
    assert "line 1: '<html>'" in text
