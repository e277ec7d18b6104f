"""The power-off records, coded incidents and recordings of 0.4.0 stay usable."""

import gzip
import json

import pytest

from bot import store
from bot.cluster.pve.run_record import RunRecord
from tests.demo.request_cards import submit_request, until
from tests.real_pve.replay import replay_file
from tests.release.helpers import expected
from tests.release.upgrade_fixture.deployment import Deployment
from tests.release.upgrade_helpers import FIXTURE, server, upgraded

__all__ = ["server"]
RELEASE = FIXTURE / "22e6e395"
SAFE_DEFAULTS = {"recover.replication-reverses": "recover.disables-replication"}  # what replaces a warning


def run_request(site: Deployment, line: str, typed: str) -> str:
    card = submit_request(site, line)
    if "approve" in card.buttons:
        card.click("U0BOB", "approve")
    else:
        assert card.approve("U0BOB", typed=typed)["errors"] == {}
    ended = f"SELECT state FROM request WHERE id = '{card.request_id}' AND state IN ('succeeded', 'failed')"
    assert until(lambda: site.query(ended) or None, lambda: card.text, 300) == [("succeeded",)], card.text
    return card.request_id


def running_guests(site: Deployment) -> list[int]:
    guests = json.loads(site.cli("do", "--json", "guests"))["data"]["guests"]
    return sorted(guest["id"] for guest in guests if guest["state"] == "running")


@pytest.fixture(params=["sqlite", pytest.param("postgresql", marks=pytest.mark.postgres)])
def site(request, tmp_path):
    """pve-prod is powered off, and pve-new has an open incident for new03."""
    with upgraded(request, RELEASE, tmp_path, cooldown=False, updating=True, recovering=True) as deployment:
        yield deployment


@pytest.mark.integration
def test_outage_and_incidents_are_verified_and_read(site):
    released = expected(site.folder)
    site.cli("audit", "verify", "--pubkey", released["checkpoint"]["public_key"])
    assert released["events"].items() <= {(event["event_id"], event["kind"]) for event in site.events()}
    engine = store.open_checked_engine(site.url)
    try:
        snapshots = store.SqlSnapshotRepository(engine, lambda: 0)
        for issues in (snapshots.last()["pve-new"].troubles, snapshots.open_issues("pve-new")):
            assert ("node.offline", ("new03",)) in {(issue.code, issue.subject.nodes) for issue in issues}
    finally:
        engine.dispose()
    assert released["poweroff"] in site.shell("do", "--json", "status").stdout


@pytest.mark.integration
@pytest.mark.parametrize("site", ["sqlite"], indirect=True)
def test_powered_off_cluster_returns_and_the_incident_resolves(site):
    for node in ("pve01", "pve02", "pve03", "pve04", "new03"):
        site.nodes.power(node, "on")
    assert running_guests(site) == []
    with site.serving():
        run_request(site, "return --all", "pve-prod")
        resolved = "SELECT 1 FROM audit_event WHERE kind = 'incident.over' AND cluster = 'pve-new'"
        until(lambda: site.query(resolved) or None, lambda: resolved)
    assert running_guests(site) == expected(site.folder)["running_guests"]


def test_record_of_a_powered_off_node_is_read():
    record = RunRecord.from_json("pve02", expected(RELEASE / "sqlite")["run_record"])
    assert (record.powers_off, record.moved, record.storages) == (True, (200, 202), ("nfs",))
    assert record.targets == ((200, "pve04"), (202, "pve04"))


@pytest.mark.parametrize("name", ["diagnose", "guests", "recover"])
def test_recording_replays_with_its_findings(tmp_path, name):
    """Reads that were added later are not in the file, and may add findings."""
    saved = json.loads(gzip.decompress((RELEASE / f"recordings/{name}.json.gz").read_bytes()))
    (tmp_path / "bug.json").write_text(saved["file"])
    replayed, printed = replay_file(tmp_path / "bug.json"), saved["printed"]
    assert replayed.report.headline.render("en") == printed["message"]
    codes = {SAFE_DEFAULTS.get(finding["code"], finding["code"]) for finding in printed["findings"]}
    assert codes <= {*replayed.codes}
    assert printed["data"].keys() <= replayed.report.data.keys()
