"""`wizard`: the hosts and networks offered, and their ranking."""

import json
from typing import Any

from bot.actions.wizard import Facts, report
from bot.commands.reads.gather import FactCollector
from bot.core.action import NoArgs, Report, Severity
from bot.core.i18n import verbatim
from tests.actions.build_cluster.helpers import Answers, Hosts, cluster_answers
from tests.actions.create import helpers

NODES = ("pve01", "pve02", "pve03")


def report_for(more: Answers | None = None) -> Report:
    facts = FactCollector(Hosts(more or {})).gather(Facts)
    return report(NoArgs(), facts, facts)


def networks(found: Report) -> list[str]:
    data: Any = found.data
    return [each["network"] for each in data["networks"]]


def test_networks_without_host_names_come_first_in_suggested_command() -> None:
    found = report_for()
    assert networks(found) == ["10.0.1.0/24", "10.0.2.0/24", "10.0.0.0/24"]
    hosts = " ".join(f"pve0{n}=10.0.1.1{n},10.0.2.1{n}" for n in (1, 2, 3))
    assert [one.render("en") for one in found.next] == [f"/pve-cluster build NAME {hosts}"]


def test_each_host_is_shown_with_its_cluster() -> None:
    assert report_for(cluster_answers("pve02", name="old")).data["hosts"] == {"pve01": "", "pve02": "old", "pve03": ""}


def test_network_of_a_single_host_is_not_shared() -> None:
    own = [{"ifname": "eth9", "mtu": 1500, "operstate": "UP", "addr_info": [{"local": "10.9.9.9", "prefixlen": 24}]}]
    interfaces = json.loads(helpers.interfaces(13)) + own
    assert "10.9.9.0/24" not in networks(report_for({("pve03", helpers.ADDRESSES): json.dumps(interfaces)}))


def test_missing_data_is_unknown() -> None:
    found = report_for({(node, "*"): verbatim("timed out") for node in NODES})
    assert found.level is Severity.UNKNOWN
    assert found.data == {"hosts": {}, "networks": [], "silent": ["pve01", "pve02", "pve03"], "is_complete": False}
