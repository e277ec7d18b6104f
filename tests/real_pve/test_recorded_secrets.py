"""Of a configuration, `do --record` keeps only the values that the bot uses."""

import json
import re
from dataclasses import replace

import pytest

from bot.cluster.conf.files import LocalConf, SharedConf
from bot.cluster.conf.packed import PackedConf
from bot.cluster.host.temporary_login import BriefLogins
from bot.cluster.parsing.filters import declared_filter, numbered_placeholders, reduce_output
from bot.cluster.pve.guests.config import GuestFile
from bot.cluster.pve.guests.needs import GuestConfigs
from bot.cluster.pve.migration import MoveConditions
from bot.commands.reads.allowed_reads import list_allowed_reads
from bot.commands.reads.node_reads import list_node_reads
from bot.core.action import CommandResult
from bot.core.masks import declared_masks
from bot.demo.cluster.simulated import SimulatedCluster, pve_new
from bot.demo.cluster.workloads import sample_cluster
from tests.real_pve.evidence import EVIDENCE, all_facts
from tests.real_pve.planted_secrets import PLANTERS
from tests.real_pve.recorded_secrets_helpers import USED_PART, plant
from tests.real_pve.replay import replay_file
from tests.real_pve.round_trip_helpers import record
from tests.support.in_process import ACTIONS
from tests.support.simulated_nodes import SimulatedNodes

READS = list_allowed_reads(ACTIONS)
MARKER = re.compile("q7mark")


class PlantedNodes(SimulatedNodes):
    def _answer(self, call):
        output = super()._answer(call)
        name = next(read.fact.__name__ for read in READS if read.matches(call.argv))
        return plant(name, output, seed=1) if name in PLANTERS and isinstance(output, CommandResult) else output


@pytest.fixture(scope="module")
def cluster():
    return SimulatedCluster(sample_cluster(pve_new()))


def test_every_read_declares_its_masks():
    facts = {*all_facts().values(), *(read.fact for read in READS)}
    undeclared = [fact.__name__ for fact in facts if declared_masks(fact) is None]
    assert undeclared == [], "Give the class a MASKS attribute: see bot/core/masks.py"


def test_every_filter_is_tested_with_markers():
    filtered = {name for name, fact in all_facts().items() if declared_filter(fact)}
    assert filtered == PLANTERS.keys() - {"Journal"}  # its masks suffice


def test_facts_that_share_a_command_are_masked_alike():
    for read in list_node_reads(ACTIONS):
        assert len({(declared_masks(fact), declared_filter(fact)) for fact in read.facts}) == 1, read.facts


@pytest.mark.parametrize("name", PLANTERS)
def test_no_marker_survives_and_the_fact_stays_the_same(cluster, name):
    fact = all_facts()[name]
    examples = {GuestConfigs: ("new02",), GuestFile: (131,), MoveConditions: ("new03",), BriefLogins: ("none",)}
    argv = getattr(fact, "ARGV", None) or (fact.argv(*examples[fact]) if fact in examples else ("true",))
    output = CommandResult("new01", 0, cluster.run("new01", argv).stdout if fact is not MoveConditions else "")
    for seed in range(3):
        planted = plant(name, output, seed)
        recorded = replace(planted, stdout=reduce_output(fact, planted.stdout, numbered_placeholders()))
        assert MARKER.search(planted.stdout)
        assert not MARKER.search(recorded.stdout), recorded.stdout
        used = USED_PART.get(name, lambda parsed: parsed)
        assert used(fact.parse(recorded)) == used(fact.parse(planted))


@pytest.mark.parametrize("name", [name for name in PLANTERS if hasattr(EVIDENCE[name], "output")])
def test_real_output_gives_the_same_fact(name):
    fact, used = all_facts()[name], USED_PART.get(name, lambda parsed: parsed)
    output = EVIDENCE[name].output(fact)
    recorded = replace(output, stdout=reduce_output(fact, output.stdout, numbered_placeholders()))
    assert used(fact.parse(recorded)) == used(fact.parse(output))


@pytest.mark.parametrize(
    "line",
    [
        "diagnose",
        "backups",
        "storage",
        "impact",
        "certs acme list",
        "ha add 131 --dry-run",
        "reboot new02 --dry-run",
        "poweroff --all --dry-run",
        "remove new03 --dry-run",
    ],
)
@pytest.mark.integration
def test_file_has_no_marker_and_replays_to_the_same_report(tmp_path, cluster, line):
    path = tmp_path / "bug.json"
    seen = record(path, PlantedNodes(cluster), line)
    assert not MARKER.search(path.read_text())
    assert any(entry.get("redacted") for entry in json.loads(path.read_text()))
    replayed = replay_file(path)
    assert (replayed.text, replayed.codes) == (seen.text, seen.codes)


def test_report_that_quotes_a_file_replays_with_placeholders(tmp_path, cluster):
    """The new corosync.conf is also an argument of the read that tests it."""
    seen = record(tmp_path / "bug.json", PlantedNodes(cluster), "corosync set totem.token=5000 --dry-run")
    assert not seen.refused
    assert not MARKER.search((tmp_path / "bug.json").read_text())
    texts = replay_file(tmp_path / "bug.json").text, seen.text
    replayed, live = (re.sub(r"hidden\d+|q7mark\w+|\b[0-9a-f]{40,64}\b", "…", text) for text in texts)
    assert replayed == live


def test_file_given_as_an_argument_is_not_recorded(tmp_path, cluster):
    packed = PackedConf.pack(cluster.run("new01", SharedConf.ARGV).stdout)
    record(tmp_path / "bug.json", SimulatedNodes(cluster), f"corosync replace {packed} --since {'0' * 40} --dry-run")
    assert packed[:30] not in (tmp_path / "bug.json").read_text()


def test_copies_that_differ_only_in_a_hidden_value_still_differ():
    hide = numbered_placeholders()
    first, second, third = (reduce_output(LocalConf, f"totem {{\n key: {key}\n}}\n", hide) for key in "aba")
    assert first == third != second
