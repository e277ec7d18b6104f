"""Data written by the released versions stays usable. Fix failures in the code, never in upgrade_fixture/'s data."""

from __future__ import annotations

import gzip
import json
import shutil
import sqlite3
from collections.abc import Iterator
from contextlib import closing, contextmanager
from hashlib import sha256
from pathlib import Path
from typing import Any
from urllib.error import HTTPError
from uuid import uuid4

import psycopg
import pytest

from bot import store
from bot.approvals.integrity import integrity_error
from bot.approvals.request import State
from bot.commands.plans import planner
from bot.core.plan import parse_plan
from bot.core.rollout import PLANNER_VERSION
from bot.core.scope_check import PLANNER_CHANGED
from tests.demo.request_cards import OPS, Card, blocks_text, messages, until
from tests.demo.test_wizard import NETWORKS, NEW, opened
from tests.release.upgrade_fixture import pinned_planner
from tests.release.upgrade_fixture.deployment import Deployment, deploy
from tests.store.postgres import Server, running_postgres
from tests.store.sample_rollouts import add_child, store_rollout
from tests.support.deadlines import scaled

FIXTURE = Path(__file__).with_name("upgrade_fixture")
ROLLOUTS = FIXTURE / "07097cab"
RUN_RECORD = "nodes/pve02/pve-cluster-bot.json"
HISTORY_KEYS = ("kind", "request", "at_us", "action", "nodes", "requester", "approvers", "outcome")
WAIT_S = scaled(15)
DIALECTS = ["sqlite", pytest.param("postgresql", marks=pytest.mark.postgres)]


@pytest.fixture(scope="module")
def server() -> Iterator[Server]:
    with running_postgres() as started:
        yield started


def load_dump(request: pytest.FixtureRequest, dialect: str, source: Path, folder: Path) -> str:
    """Load a released database and return its URL."""
    shutil.copytree(source / dialect, folder, dirs_exist_ok=True)
    dump = (folder / "dump.sql").read_text("utf-8")
    if dialect == "sqlite":
        url = f"sqlite:///{folder}/bot.db"
        with closing(sqlite3.connect(folder / "bot.db")) as database:
            database.executescript(dump)
    else:
        url = request.getfixturevalue("server").new(f"t{uuid4().hex}")
        with psycopg.connect(url) as database:
            database.execute(dump)
    return url


@contextmanager
def upgraded(request: pytest.FixtureRequest, source: Path, folder: Path, **clusters: bool) -> Iterator[Deployment]:
    """Load a released database and run `db upgrade`."""
    with deploy(folder, load_dump(request, request.param, source, folder), **clusters) as deployment:
        deployment.cli("db", "upgrade")
        yield deployment


@pytest.fixture(params=DIALECTS)
def site(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Deployment]:
    """The database of 0.1.0."""
    with upgraded(request, FIXTURE, tmp_path, updating=False) as deployment:
        yield deployment


@pytest.fixture(params=DIALECTS)
def mid_update(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Deployment]:
    """The database and cluster that 0.2.0 left when it was killed while pve02 rebooted."""
    with upgraded(request, FIXTURE / "5407db70", tmp_path, updating=True) as deployment:
        yield deployment


@pytest.fixture(params=DIALECTS)
def with_rollouts(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Deployment]:
    """The database and clusters of 0.3.0, with two rollouts, a snoozed incident and a pending `recover`."""
    with upgraded(request, ROLLOUTS, tmp_path, updating=True, recovering=True) as deployment:
        yield deployment


@pytest.fixture
def expected(site: Deployment) -> dict[str, Any]:
    return json.loads((site.folder / "expected.json").read_text())


def load_request(site: Deployment, request_id: str) -> Any:
    return site.query(f"SELECT id, state, plan_text, why FROM request WHERE id = '{request_id}'")[0]


def wait_for_end(site: Deployment, request_id: str) -> Any:
    def ended() -> Any:
        row = load_request(site, request_id)
        return None if row.state in {"pending", "approved", "active", "running"} else row

    return until(ended, (site.folder / "serve.log").read_text, WAIT_S)


def wait_for_reason(site: Deployment, row: Any) -> str:
    """Return the reason why a request was superseded, once Slack shows it."""
    reason = json.loads(row.why)["en"]
    assert reason
    until(lambda: any(reason in blocks_text(one["blocks"]) for one in messages(site)) or None, lambda: reason, WAIT_S)
    return reason


def repost_card(site: Deployment, request_id: str, channel: str) -> Card:
    """Return the card that `requests ID` posts.

    The released card is not in this Slack, so the bot may already have reposted it. That copy is about to lose its
    buttons, and only the database tells the two apart.
    """
    site.send_command(f"requests {request_id}", channel=channel)
    posted = f"SELECT ts FROM card WHERE request_id = '{request_id}' AND place = '{channel}' AND drawn > 0"
    (row,) = until(lambda: site.query(posted) or None)
    return Card(site, row.ts, channel)


def approve_unless_ended(site: Deployment, request_id: str, typed: str = "", channel: str = OPS) -> None:
    """Approve a request, in the form if it needs `typed`. The bot may supersede it at any point on the way."""

    def forms() -> list[Any] | None:
        found = [one for one in site.sim("state")["views"] if one["type"] == "modal"]
        return None if not found and load_request(site, request_id).state == "pending" else found[:1]

    card = repost_card(site, request_id, channel)
    try:
        card.click("U0BOB", "form/approve" if typed else "approve")
    except HTTPError as error:
        error.close()
        assert load_request(site, request_id).state == "superseded", card.text
        return
    if typed:
        for form in until(forms):
            card.send(form["id"], "U0BOB", typed)


def assert_ran_only_as_approved(site: Deployment, *rows: Any) -> None:
    """A request that succeeded ran each stored step once. A superseded request ran nothing."""
    started = [event for event in site.events() if event["kind"] == "run.started"]
    for row in rows:
        assert row.state in {"succeeded", "superseded"}, row.why
        steps = json.loads(row.plan_text)["steps"] if row.state == "succeeded" else []
        ran = [event["detail"] for event in started if event["request_id"] == row.id]
        assert [(step["node"], step["argv"], step["guard_sha256"]) for step in ran] == [
            (step["on"], step["argv"], sha256(step["guard"].encode()).hexdigest()) for step in steps
        ]
    site.cli("audit", "verify")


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
        assert wait_for_reason(site, row) == planner.STEPS_CHANGED.render("en")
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
    for released, row in zip(expected["history"], json.loads(site.cli("history", "--json"))["rows"], strict=True):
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
