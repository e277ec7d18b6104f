"""The record of open measures follows a cluster's host keys, on both databases."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from bot.cluster.measures import OpenMeasures, Origin, PowerOff
from bot.commands.cluster import Cluster
from bot.core.plan import Host
from bot.services.clock import now_us
from bot.services.measures.cluster_records import ClusterRecords
from bot.store import SqlRequestRepository


def configure(engine, nodes_by_cluster):
    executor = SimpleNamespace(trusted_host=lambda node: Host("root@10.0.0.1:22", f"SHA256:{node}"))
    clusters = {}
    for name, nodes in nodes_by_cluster.items():
        clusters[name] = Cluster(name, SimpleNamespace(names=nodes.split()), executor=executor)
    return ClusterRecords(SqlRequestRepository(engine, now_us), clusters)


@pytest.mark.parametrize(
    ("config", "expected"),
    [
        pytest.param({"c": "a1 a2", "b": "b1 b2"}, {"c": ["a1"], "b": ["b1"]}, id="renamed"),
        pytest.param({"a": "b1 b2", "b": "a1 a2"}, {"a": ["b1"], "b": ["a1"]}, id="swapped"),
        pytest.param({"a": "n1", "c": "a2 a3"}, {"a": [], "c": ["a1"]}, id="name reused"),
        pytest.param({"c": "n1"}, {"c": []}, id="replaced"),
        pytest.param({"c": "a2", "a": "a1"}, {"c": [], "a": ["a1"]}, id="node moved"),
        pytest.param({"b": "b1 a1 a2"}, {"b": ["b1"]}, id="merged"),
        pytest.param({"a": "n1 n2"}, {"a": ["a1"]}, id="new host keys"),
    ],
)
def test_each_cluster_gets_its_own_record(engine, config, expected):
    before = configure(engine, {"a": "a1 a2", "b": "b1 b2"})
    for name in before.clusters:
        before.load(name).store(OpenMeasures(power_offs=(PowerOff(Origin(1), f"{name}1"),)))
    after = configure(engine, config)
    assert {name: [entry.node for entry in after.load(name).measures.power_offs] for name in config} == expected


def test_no_record_is_stored_if_one_has_changed(engine):
    requests = SqlRequestRepository(engine, now_us)
    first, second = (replace(requests.load_measures(name), text="{}") for name in "ab")
    assert requests.store_measures(second)
    assert not requests.store_measures(first, second)
    assert requests.find_measure_clusters() == ["b"]
