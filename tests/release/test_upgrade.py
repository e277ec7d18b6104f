"""Data written by the released versions stays usable. Fix failures in the code, never in upgrade_fixture/'s data."""

import gzip
import json
from pathlib import Path
from typing import Any

import psycopg
import pytest

from bot import store
from bot.approvals import staleness
from bot.approvals.integrity import integrity_error
from bot.approvals.request import State
from bot.core.plan import parse_plan
from bot.core.rollout import PLANNER_VERSION
from bot.core.scope_check import PLANNER_CHANGED
from tests.demo.request_cards import blocks_text, messages, until
from tests.demo.wizard_helpers import NETWORKS, NEW, opened
from tests.release import upgrade_helpers
from tests.release.upgrade_fixture import pinned_planner
from tests.release.upgrade_fixture.deployment import Deployment, deploy
from tests.release.upgrade_helpers import (
    DIALECTS,
    FIXTURE,
    ROLLOUTS,
    WAIT_S,
    approve_unless_ended,
    assert_ran_only_as_approved,
    load_dump,
    load_request,
    wait_for_end,
)
from tests.store.sample_rollouts import add_child, store_rollout

server = upgrade_helpers.server
site = upgrade_helpers.site
mid_update = upgrade_helpers.mid_update
with_rollouts = upgrade_helpers.with_rollouts

RUN_RECORD = "nodes/pve02/pve-cluster-bot.json"
HISTORY_KEYS = ("kind", "request", "at_us", "action", "nodes", "requester", "approvers", "outcome")


QUEUE_OBJECTS = """
    SELECT oid::regprocedure::text FROM pg_proc WHERE proname LIKE 'procrastinate%'
    UNION SELECT indexdef FROM pg_indexes WHERE tablename LIKE 'procrastinate%'
    UNION SELECT column_name::text FROM information_schema.columns WHERE table_name LIKE 'procrastinate%'
"""


@pytest.fixture
def expected(site: Deployment) -> dict[str, Any]:
    return json.loads((site.folder / "expected.json").read_text())


def wait_for_reason(site: Deployment, row: Any) -> str:
    """Return the reason why a request was superseded, once Slack shows it."""
    reason = json.loads(row.why)["en"]
    assert reason
    until(lambda: any(reason in blocks_text(one["blocks"]) for one in messages(site)) or None, lambda: reason, WAIT_S)
    return reason


def test_released_data_is_verified_and_listed(site: Deployment, expected: dict[str, Any]) -> None:
    key = ("--pubkey", expected["checkpoint"]["public"])
    (archive,) = site.folder.glob("audit-*.jsonl")
    site.cli("audit", "verify", *key)
    for name in (archive.name, "export.jsonl"):
        result = site.shell("audit", "verify", "--jsonl", name, *key, config=False)
        assert result.returncode == 0, result.stderr

    assert expected["events"].items() <= {(event["event_id"], event["kind"]) for event in site.events()}
    ids = expected["requests"]
    listed = json.loads(site.cli("do", "--json", "requests"))["data"]["requests"]
    listed.append(json.loads(site.cli("do", "--json", "requests", ids["succeeded"]))["data"])
    assert {one["state"]: one["id"] for one in listed} == ids

    # No command prints the stored health snapshot, and a running bot would replace it.
    engine = store.open_engine(site.url)
    try:
        snapshots = store.SqlSnapshotRepository(engine, lambda: 2**62)
        assert snapshots.last()["pve-prod"].troubles
        assert snapshots.take("pve-prod", 0), "The stored incident state must be readable"
    finally:
        engine.dispose()

    # Prove that verification read the archive instead of skipping it.
    archive.write_text(archive.read_text().replace("ha add 100", "ha add 101"))
    assert site.shell("audit", "verify").returncode == 1


@pytest.mark.parametrize("release", ["", "5407db70"], ids=["b9b4cf0", "5407db70"])
@pytest.mark.parametrize("dialect", DIALECTS)
def test_released_database_stores_a_rollout(
    request: pytest.FixtureRequest, tmp_path: Path, dialect: str, release: str
) -> None:
    url = load_dump(request, dialect, FIXTURE / release, tmp_path)
    store.upgrade(url, lambda: 0)
    engine = store.open_checked_engine(url)
    try:
        requests = store.SqlRequestRepository(engine, lambda: 0)
        released = requests.find(tuple(State))
        assert {(one.parent_id, one.position, one.is_rollout) for one in released} == {("", 0, False)}
        assert [integrity_error(one, requests.events(one.id)) for one in released if one.is_open] == [None, None]
        store_rollout(requests)
        child = add_child(requests)
        assert child is not None
        assert integrity_error(child, requests.events(child.id), requests.events(child.parent_id)) is None
        assert store.verify_database(engine).problem is None
    finally:
        engine.dispose()


@pytest.mark.postgres
def test_upgraded_job_queue_equals_a_new_one(request: pytest.FixtureRequest, tmp_path: Path) -> None:
    schemas = []
    for url in (load_dump(request, "postgresql", FIXTURE, tmp_path), request.getfixturevalue("server").new("fresh")):
        store.upgrade(url, lambda: 0)
        with psycopg.connect(url) as database:
            schemas.append({name for (name,) in database.execute(QUEUE_OBJECTS)})
    assert "lock_mode" in schemas[0]
    assert schemas[0] == schemas[1]


def test_draft_resumes_and_open_requests_run_or_are_superseded(site: Deployment, expected: dict[str, Any]) -> None:
    """With today's actions, either outcome is valid. The next two tests force one each."""
    ids = expected["requests"]
    with site.serving():
        assert "new03" in json.dumps(opened(site, NETWORKS))
        approve_unless_ended(site, ids["pending"], channel=NEW)
        rows = [wait_for_end(site, ids[state]) for state in ("approved", "pending")]
        for row in rows:
            if row.state == "superseded":
                wait_for_reason(site, row)
    assert_ran_only_as_approved(site, *rows)


def test_approved_request_runs_if_its_steps_are_unchanged(site: Deployment, expected: dict[str, Any]) -> None:
    row = load_request(site, expected["requests"]["approved"])
    with site.serving(pinned_planner.__name__, PINNED_PLANS=json.dumps([row.plan_text])):
        row = wait_for_end(site, row.id)
    assert row.state == "succeeded", row.why
    assert_ran_only_as_approved(site, row)


def test_approved_request_is_superseded_if_its_script_changed(site: Deployment, expected: dict[str, Any]) -> None:
    row = load_request(site, expected["requests"]["approved"])
    plan = json.loads(row.plan_text)
    plan["steps"][0]["guard"] += "\ntest -d /etc/pve"
    with site.serving(pinned_planner.__name__, PINNED_PLANS=json.dumps([json.dumps(plan)])):
        row = wait_for_end(site, row.id)
        assert row.state == "superseded", row.why
        assert wait_for_reason(site, row) == staleness.STEPS_CHANGED.render("en")
    assert_ran_only_as_approved(site, row)


@pytest.mark.integration
def test_interrupted_update_finishes_and_pending_update_is_superseded(mid_update: Deployment) -> None:
    site = mid_update
    expected = json.loads((site.folder / "expected.json").read_text())
    ids = expected["requests"]
    before = json.loads((site.folder / "nodes.json").read_text())
    site.cli("audit", "verify", "--pubkey", expected["checkpoint"]["public_key"])
    assert dict(site.query("SELECT state, id FROM request")) == ids

    # A new request would continue from the released run record.
    plan = site.cli("do", "--", "update", "pve02", "--dry-run")
    assert "it has already rebooted" in " ".join(plan.split())

    with site.serving():
        interrupted = wait_for_end(site, ids["running"])
        assert interrupted.state == "succeeded", interrupted.why
        approve_unless_ended(site, ids["pending"], typed="pve03")
        pending = wait_for_end(site, ids["pending"])
        assert pending.state == "superseded", pending.why
        wait_for_reason(site, pending)

    assert expected["events"].items() <= {(event["event_id"], event["kind"]) for event in site.events()}
    assert_ran_only_as_approved(site, interrupted, pending)
    after = json.loads((site.folder / "nodes.json").read_text())
    assert after["boots"] == before["boots"], "No node may reboot again"
    was, now = (dict(state["situation"]["pve"])["pve01"] for state in (before, after))
    assert (RUN_RECORD in dict(was["files"]), RUN_RECORD in dict(now["files"])) == (True, False)
    assert dict(was["homes"]) == {200: "pve04", 202: "pve04"}
    assert dict(now["homes"]) == {200: "pve02", 202: "pve02"}


def test_rollouts_incidents_and_snoozes_are_verified_and_listed(with_rollouts: Deployment) -> None:
    site = with_rollouts
    expected = json.loads((site.folder / "expected.json").read_text())
    ids, key = expected["requests"], ("--pubkey", expected["checkpoint"]["public_key"])
    site.cli("audit", "verify", *key)
    site.cli("audit", "export", "--to", "export.jsonl")
    result = site.shell("audit", "verify", "--jsonl", "export.jsonl", *key, config=False)
    assert result.returncode == 0, result.stdout + result.stderr
    assert expected["events"].items() <= {(event["event_id"], event["kind"]) for event in site.events()}
    rows = json.loads(site.cli("history", "--json"))["rows"]
    (snooze_row,) = [row for row in rows if row["kind"] == "snooze"]  # that release did not list it
    assert snooze_row["reason"] == "parts ordered"
    rows.remove(snooze_row)
    for released, row in zip(expected["history"], rows, strict=True):
        assert {name: row[name] for name in HISTORY_KEYS} == {name: released[name] for name in HISTORY_KEYS}

    engine = store.open_checked_engine(site.url)
    try:
        requests = store.SqlRequestRepository(engine, lambda: 0)
        stored = requests.find(tuple(State))
        assert {one.id: one.state.value for one in stored} == expected["states"]
        assert [integrity_error(one, requests.events(one.id)) for one in stored if one.is_open] == [None, None]
        children = requests.children(ids["finished"])
        assert [child.plan.parent.effects.node for child in children] == ["pve03", "pve01"]
        for child in children:
            assert integrity_error(child, requests.events(child.id), requests.events(ids["finished"])) is None

        snapshots = store.SqlSnapshotRepository(engine, lambda: 0)
        (snooze,) = store.SqlSnoozeRepository(engine, lambda: 0).active("pve-new")
        assert (snooze.code, snooze.reason) == ("node.offline", "parts ordered")
        for issues in (snapshots.last()["pve-new"].troubles, snapshots.open_issues("pve-new")):
            assert any(snooze.covers(issue.about, issue.level) for issue in issues)
    finally:
        engine.dispose()
    status = site.cli("do", "--json", "--", "status", "--cluster", "pve-new")
    assert "parts ordered" in status, "The snooze must match today's finding"


@pytest.mark.integration
def test_scheduled_rollout_and_pending_recovery_run_or_are_superseded(with_rollouts: Deployment) -> None:
    """The rollout must run unless PLANNER_VERSION has risen. `recover` runs only if its plan is unchanged."""
    site = with_rollouts
    ids = json.loads((site.folder / "expected.json").read_text())["requests"]
    with site.serving():
        approve_unless_ended(site, ids["recover"], typed="new03", channel=NEW)
        recover, rollout = wait_for_end(site, ids["recover"]), wait_for_end(site, ids["scheduled"])
        if recover.state == "superseded":
            wait_for_reason(site, recover)

    children = [
        load_request(site, id_) for (id_,) in site.query(f"SELECT id FROM request WHERE parent_id = '{rollout.id}'")
    ]
    if parse_plan(rollout.plan_text).scope.planner_version == PLANNER_VERSION:
        assert (rollout.state, [child.state for child in children]) == ("succeeded", ["succeeded"]), rollout.why
    else:
        assert (rollout.state, children) == ("superseded", [])
        assert json.loads(rollout.why)["en"] == PLANNER_CHANGED.render("en")
    assert_ran_only_as_approved(site, recover, *children)
    homes = dict(site.nodes.clusters[1].situation.pve_of("new01").homes)
    assert (homes[131] == "new03") == (recover.state == "superseded")


def test_released_backup_is_restored(tmp_path: Path) -> None:
    expected = json.loads((ROLLOUTS / "sqlite/expected.json").read_text())
    (tmp_path / "backup.db").write_bytes(gzip.decompress((ROLLOUTS / "sqlite/backup.db.gz").read_bytes()))
    with deploy(tmp_path, f"sqlite:///{tmp_path}/bot.db") as site:
        restored = json.loads(site.cli("db", "restore", "backup.db", "--json"))
        site.cli("audit", "verify", "--pubkey", expected["checkpoint"]["public_key"])
        assert expected["events"].items() <= {(event["event_id"], event["kind"]) for event in site.events()}
        states = dict(site.query("SELECT id, state FROM request"))
    # An open request may have run since the backup, so it must not run again.
    assert set(restored["closed_requests"]) == {expected["requests"][name] for name in ("scheduled", "recover")}
    assert {id_ for id_, state in expected["states"].items() if states[id_] != state} == {*restored["closed_requests"]}
