"""The delegated plans, the timed force and the record of newer disks of 0.11.0 stay usable."""

import json
from dataclasses import asdict
from itertools import count

import pytest

from bot import store
from bot.approvals.delegate_views import screen_request
from bot.approvals.integrity import integrity_error
from bot.approvals.request import State
from bot.approvals.team_limits import may_team_approve
from bot.core.plan import hash_plan, parse_plan
from bot.demo.cluster import persistence
from bot.services.measures.record import load_record
from tests.release import upgrade_helpers as upgrade
from tests.release.helpers import expected, without_new_fields
from tests.release.upgrade_fixture.outage_drill import drill_on
from tests.release.upgrade_helpers import server
from tests.support.rollout_harness import CLUSTER

__all__ = ["server"]
pytestmark = pytest.mark.integration
RELEASE = upgrade.FIXTURE / "b70fae05"


@pytest.fixture(params=upgrade.DIALECTS)
def site(request, tmp_path):
    with upgrade.upgraded(request, RELEASE, tmp_path, cooldown=False, updating=True, pooled=True) as deployment:
        with (tmp_path / "config.toml").open("a") as config:
            config.write(expected(tmp_path)["policy"])
        yield deployment


@pytest.fixture(params=upgrade.DIALECTS)
def recovered(request, tmp_path, monkeypatch):
    url = upgrade.load_dump(request, request.param, RELEASE / "recovery", tmp_path)
    with drill_on(url, expected(tmp_path)["at_us"]) as drill:
        saved = persistence.read(tmp_path / "nodes.json", drill.site.state)
        drill.site.cluster.change(lambda _state: saved.situation)
        drill.site.cluster._boots.update(saved.boots)
        drill.deployment._numbers = count(1000)  # past the IDs in the database
        monkeypatch.setattr(drill.oracle, "check", lambda: None)  # it did not see the release's recovery
        yield drill


def test_requests_open_whole(site):
    released = expected(site.folder)
    site.cli("audit", "verify", "--pubkey", released["checkpoint"]["public_key"])
    assert released["events"].items() <= {(event["event_id"], event["kind"]) for event in site.events()}
    for row in site.query("SELECT plan_text, plan_hash FROM request"):
        assert hash_plan(parse_plan(row.plan_text).text) == row.plan_hash

    engine = store.open_checked_engine(site.url)
    try:
        repository = store.SqlRequestRepository(engine, lambda: 0)
        requests = {name: repository.get(id_) for name, id_ in released["requests"].items()}
        for request in requests.values():
            assert not request.is_open or integrity_error(request, repository.events(request.id)) is None
    finally:
        engine.dispose()
    assert {name: request.state for name, request in requests.items()} == {
        "delegated start": State.SUCCEEDED,
        "delegated reboot": State.PENDING,
        "delegated shutdown": State.PENDING,
        "timed reboot": State.SUCCEEDED,
        "timed shutdown": State.PENDING,
    }
    for name in ("delegated start", "delegated reboot", "delegated shutdown"):
        plan, shown = requests[name].plan, screen_request(requests[name]).plan
        assert may_team_approve(plan)
        assert (shown.findings, shown.steps, shown.hosts) == (plan.findings, plan.steps, {})


def test_open_requests_run_only_as_approved(site):
    ids = expected(site.folder)["requests"]
    ended = []
    with site.serving():
        for name, typed in (("delegated shutdown", ""), ("timed shutdown", "300")):
            upgrade.approve_unless_ended(site, ids[name], typed=typed)
            ended.append(upgrade.wait_for_end(site, ids[name]))
    upgrade.assert_ran_only_as_approved(site, *ended)


def test_record_opens_whole(recovered, tmp_path):
    released = expected(tmp_path)["record"]["measures"]
    assert released["newer_disks"]
    measures = load_record(recovered.deployment.bot.requests, CLUSTER).measures
    assert without_new_fields(json.loads(json.dumps(asdict(measures))), released) == released


def test_record_still_guards_the_newer_disks(recovered):
    recovered.play("boot pve02")
    recovered.play("wait 30")
    status, _ = recovered.deployment.send("status")
    assert "recovery.replication-disabled" in {finding.code for finding in status.report.findings}
    for line in ("replication enable 200-0", "guest migrate 200 pve02"):
        answer, request_id = recovered.deployment.send(line)
        assert (answer.blocked, request_id) == (True, None), line
    assert not recovered.site.state.disks.overwritten
