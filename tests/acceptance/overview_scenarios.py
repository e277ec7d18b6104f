"""A scenario that compares the bot's figures with `pvesh get /cluster/resources`."""

import json
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from threading import Event

from tests.acceptance.cleanup import SHARED_STORAGE
from tests.acceptance.hosts import Node
from tests.acceptance.safety import CLUSTER
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import Stage, Testbed

_RUNNING_CT = 99920
_STOPPED_CT = 99921
_PUBLISHED_S = 25  # pvestatd publishes every 10 s
_POLL_TIMEOUT_S = 180


def _overview(bed: Testbed) -> None:
    first, second, _ = bed.nodes
    bed.add_shared_storage()
    bed.create_container(first, _RUNNING_CT, SHARED_STORAGE)
    bed.create_container(second, _STOPPED_CT, SHARED_STORAGE)
    second.run(f"pct stop {_STOPPED_CT}")
    settled_at = time.time() + _PUBLISHED_S
    with _sampled_resources(first) as samples:
        cluster = _await_observation(bed, settled_at)
        nodes = bed.team.read_report("nodes")["data"]["nodes"]
    names = sorted(node.name for node in bed.nodes)
    assert sorted(row["name"] for row in nodes) == sorted(row["name"] for row in cluster["node_rows"]) == names
    for row in nodes:
        entry = _find_node_entry(samples, row["name"], row["memory_used_bytes"], row["cpu_percent"])
        assert (row["cpus"], row["memory_total_bytes"]) == (entry["maxcpu"], entry["maxmem"]), (row, entry)
        assert (row["guests_running"], row["guests_total"]) == _count_guests(samples[-1], [row["name"]]), row
    _check_load(cluster, samples)
    _check_storage(cluster["storage"], samples)
    guests = cluster["guests"]
    assert (guests["running"], guests["total"]) == _count_guests(samples[-1], names) == (1, 2), guests
    bed.team.expect_reply(f"overview --cluster {CLUSTER}", *names)
    bed.destroy_container(first, _RUNNING_CT)
    bed.destroy_container(second, _STOPPED_CT)


@contextmanager
def _sampled_resources(node: Node) -> Iterator[list[list[dict]]]:
    """Collect every round of pvestatd, so that figures that keep changing can be compared exactly."""
    samples = []
    is_done = Event()

    def sample():
        samples.append(json.loads(node.run("pvesh get /cluster/resources --output-format json")))

    def keep_sampling():
        while not is_done.wait(1):
            sample()
        sample()

    with ThreadPoolExecutor(1) as pool:
        sampling = pool.submit(keep_sampling)
        try:
            yield samples
        finally:
            is_done.set()
        sampling.result()


def _await_observation(bed: Testbed, since: float) -> dict:
    bed.progress("waiting for the next round of the health watch")
    while time.time() < since + _POLL_TIMEOUT_S:
        time.sleep(15)
        (cluster,) = bed.team.read_report("overview")["data"]["clusters"]
        if (cluster["observed_at"] or 0) >= since:
            return cluster
    raise AssertionError("`overview` shows no new observation")


def _entries(samples: list[list[dict]], kind: str) -> list[dict]:
    return [entry for sample in samples for entry in sample if entry["type"] == kind]


def _find_node_entry(samples: list[list[dict]], node: str, memory_used: int, cpu_percent: int) -> dict:
    entries = [entry for entry in _entries(samples, "node") if entry["node"] == node]
    by_figures = {(entry["mem"], round(100 * entry["cpu"])): entry for entry in entries}
    figures = (memory_used, cpu_percent)
    assert figures in by_figures, f"the bot shows {figures} for {node}, and pvesh {list(by_figures)}"
    return by_figures[figures]


def _count_guests(resources: list[dict], nodes: list[str]) -> tuple[int, int]:
    states = [entry["status"] for entry in resources if "vmid" in entry and entry["node"] in nodes]
    return states.count("running"), len(states)


def _check_load(cluster: dict, samples: list[list[dict]]) -> None:
    rows = cluster["node_rows"]
    entries = [_find_node_entry(samples, row["name"], row["memory"]["used"], row["cpu"]["percent"]) for row in rows]
    online = sum(entry["status"] == "online" for entry in entries)
    cpus = sum(entry["maxcpu"] for entry in entries)
    busy_cpus = sum(entry["cpu"] * entry["maxcpu"] for entry in entries)
    used = sum(entry["mem"] for entry in entries)
    total = sum(entry["maxmem"] for entry in entries)
    expected = {
        "nodes": {"online": online, "total": len(entries)},
        "cpu": {"percent": round(100 * busy_cpus / cpus), "cpus": cpus},
        "memory": {"used": used, "total": total, "percent": round(100 * used / total)},
    }
    shown = {key: cluster[key] for key in expected}
    assert shown == expected, f"`overview` shows {shown}, and pvesh {expected}"


def _check_storage(fullest: dict, samples: list[list[dict]]) -> None:
    entries = [entry for entry in _entries(samples, "storage") if entry.get("maxdisk")]
    figures = {(entry["storage"], entry["disk"], entry["maxdisk"]) for entry in entries}
    assert (fullest["id"], fullest["used"], fullest["total"]) in figures, f"pvesh never showed {fullest}"
    highest = max(100 * used / total for _, used, total in figures)
    assert abs(fullest["percent"] - highest) <= 1, f"`overview` shows {fullest}, but a storage is at {highest:.0f}%"


SCENARIOS = (Scenario(_overview, Stage.CLUSTER, "`overview` and `nodes` match `pvesh get /cluster/resources`"),)
