"""The record of open measures and the key copies of 0.7.0 stay usable."""

import json
from dataclasses import asdict
from itertools import count

import pytest

from bot.cli.init.key_copy import plan_edit
from bot.demo.cluster import persistence
from bot.services.measures.record import find_power_requests, load_record
from tests.cli import key_copy_helpers as keys
from tests.cli.key_copy_helpers import node
from tests.release import upgrade_helpers as upgrade
from tests.release.helpers import expected, without_new_fields
from tests.release.upgrade_fixture.outage_drill import drill_on
from tests.release.upgrade_helpers import server
from tests.support.rollout_harness import CLUSTER

__all__ = ["node", "server"]
pytestmark = pytest.mark.integration
RELEASE = upgrade.FIXTURE / "f881f0bd"
KINDS = ("forced", "missed", "newer_disks", "recovered", "disabled_jobs", "fences", "faults", "power_offs")


@pytest.fixture(params=upgrade.DIALECTS)
def drill(request, tmp_path):
    url = upgrade.load_dump(request, request.param, RELEASE, tmp_path)
    with drill_on(url, expected(tmp_path)["at_us"]) as drill:
        drill.site.cluster.change(lambda state: persistence.read(tmp_path / "nodes.json", state).situation)
        drill.deployment._numbers = count(1000)  # past the IDs in the database
        yield drill


def findings(drill, line):
    answer, request_id = drill.deployment.send(line)
    assert request_id is None, f"`{line}` was accepted"
    return {finding.code: finding for finding in answer.report.findings}


def test_record_opens_whole(drill, tmp_path):
    """A record derived again from the requests would lack what the release observed, such as the BMC's fault."""
    released = expected(tmp_path)["record"]
    assert all(released["measures"][kind] for kind in KINDS)
    requests = drill.deployment.bot.requests
    measures = asdict(load_record(requests, CLUSTER).measures)
    assert without_new_fields(measures, released["measures"]) == released["measures"]
    by_node = released["power_requests"]
    assert [request.id for request in find_power_requests(requests, CLUSTER)] == by_node["pve02"] + by_node["pve04"]


@pytest.mark.parametrize(
    ("faults", "line", "code"),
    [
        ([], "replication enable 200-0", "replication.enable-overwrites"),
        (["split pve01 pve03", "boot pve04"], "power on pve02", "power.quorum-forced-unseen"),
        (["unplug pve01 pve03", "boot pve02 pve04"], "expected 2", "quorum.outdated-nodes"),
        (["unplug pve01 pve03", "boot pve02 pve04"], "power on pve01", "quorum.outdated-nodes"),
        (["console pve01 pvesr enable 200-0"], "power on pve02", "replication.overwrites-on-return"),
    ],
)
def test_record_still_causes_its_refusals(drill, faults, line, code):
    for fault in faults:
        drill.site.inject(fault)
    assert findings(drill, line)[code].blocks


def test_record_still_explains_the_outage(drill):
    assert {"node.powered-off", "quorum.forced", "recovery.replication-disabled"} <= findings(drill, "status").keys()
    fence = findings(drill, "power on pve02")["power.was-fenced"].text.render("en")
    assert "bad memory" in fence
    assert "DIMM A1 has failed" in fence


def test_key_copy_is_recognized_and_can_be_removed(node):
    files = json.loads((RELEASE / "key_files.json").read_text())
    for path, text in files.items():
        node.write(path, text)
    installed = keys.read(node)
    assert keys.codes(installed) == ["ready"]
    assert not plan_edit(installed, is_wanted=True).added
    assert [line.text for line in plan_edit(installed, is_wanted=False).removed] == files[keys.LOCAL].splitlines()
    node.write(keys.SHARED, keys.ADMIN)
    assert keys.codes(keys.read(node)) == ["revoked"]
