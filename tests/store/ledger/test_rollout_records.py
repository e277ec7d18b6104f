"""A rollout and its children in the integrity check, verification, retention and history."""

from dataclasses import replace
from datetime import UTC
from pathlib import Path

import pytest
from sqlalchemy import Engine

from bot.approvals import family, integrity
from bot.approvals.repository import Card, RequestUpdate, RolloutEndedError
from bot.approvals.request import Progress, State, StepRun, Trigger
from bot.core.events import Event, EventType
from bot.core.i18n import Text, UserError
from bot.core.plan import hash_plan
from bot.ledger.history import RUN, HistoryQuery, HistoryRow
from bot.ledger.mac import RowMac
from bot.ledger.query import AuditQuery
from bot.services.audit.listing import DisplayContext
from bot.services.history.filters import HistorySearch
from bot.services.history.rows import table_report
from bot.store import SqlCheckpoints, SqlLedger, SqlRequestRepository, verify_database
from bot.store.admin.erase import erase_output
from bot.store.db.engine import read_tx, write_tx
from bot.store.ledger.history import search_history
from bot.store.ledger.holds import active_holds, place_hold
from bot.store.ledger.retention import SqlPruning
from bot.store.repositories.cards import SqlCards
from bot.store.repositories.requests import insert_request
from tests.store.conftest import now_us
from tests.store.ledger.chain_helpers import without_guards
from tests.store.ledger.retention_helpers import LATER_US, TRUST, pruned
from tests.store.sample_database import SIGNER
from tests.store.sample_requests import apply_triggers, corrupt_request
from tests.store.sample_rollouts import add_child, new_child, stop_rollout, store_rollout
from tests.support.builders import BOB

pytestmark = pytest.mark.integration


@pytest.fixture
def requests(engine: Engine) -> SqlRequestRepository:
    """An active rollout whose first child is queued, with authenticated events."""
    repository = SqlRequestRepository(engine, now_us, stamp=RowMac(b"ours"))
    store_rollout(repository)
    add_child(repository)
    return repository


def error_of(requests: SqlRequestRepository, id_: str) -> Text | None:
    request = requests.get(id_)
    assert request is not None
    return integrity.integrity_error(request, requests.events(id_), requests.events(request.parent_id))


def sign(engine: Engine) -> int:
    SqlLedger(engine, now_us).record(Event(EventType.BOT_STARTED, "bot"))
    signed = SqlCheckpoints(engine, now_us).sign(SIGNER)
    assert signed is not None
    return signed.checkpoint.size


def test_honest_family_passes_in_every_state(requests: SqlRequestRepository) -> None:
    assert (error_of(requests, "all"), error_of(requests, "all-0")) == (None, None)
    apply_triggers(requests, "all-0", Trigger.CLAIM)
    stop_rollout(requests)
    assert (error_of(requests, "all"), error_of(requests, "all-0")) == (None, None)
    apply_triggers(requests, "all", Trigger.ABORT)
    assert error_of(requests, "all-0") is None
    apply_triggers(requests, "all-0", Trigger.SUCCEED)
    assert error_of(requests, "all-0") is None


@pytest.mark.parametrize(
    ("id_", "assignment"),
    [
        ("all-0", "parent_id = ''"),
        ("all-0", "parent_id = 'other'"),
        ("all-0", "parent_id = 'gone'"),
        ("all-0", "parent_id = 'all-0'"),
        ("all-0", "position = 1"),
        ("all-0", "state = 'running'"),
        ("all-0", "state = 'succeeded'"),
        ("all-0", "execute_by_us = execute_by_us + 1"),
        ("all-0", "plan_text = replace(plan_text, 'boot-1', 'boot-9')"),
        ("all", "plan_text = replace(plan_text, 'boot-1', 'boot-9')"),
        ("all", "plan_text = '{'"),
        ("all", "execute_by_us = execute_by_us + 1"),
    ],
)
def test_altered_family_fails_the_check_and_is_named(requests: SqlRequestRepository, id_: str, assignment: str) -> None:
    store_rollout(requests, "other", is_active=False)
    without_guards(requests.engine, f"UPDATE request SET {assignment} WHERE id = '{id_}'")
    assert error_of(requests, "all-0") is not None
    assert f"request {id_}:" in str(verify_database(requests.engine).problem)


def test_plan_replaced_together_with_its_hash_fails_the_check(requests: SqlRequestRepository) -> None:
    [child] = requests.children("all")
    text = replace(child.plan, preconditions={"packages": ["extra 1 -> 2"]}).text
    corrupt_request(requests.engine, child.id, plan_text=text, plan_hash=hash_plan(text))
    assert error_of(requests, child.id) == integrity.PLAN_MISMATCH


def test_child_inserted_without_the_key_fails_the_check_and_is_named(requests: SqlRequestRepository) -> None:
    [first] = requests.children("all")
    assert first.parent is not None
    forged = family.build_child(first.parent, [first], new_child(first.parent, 1), now_us())
    assert forged is not None
    with write_tx(requests.engine) as connection:
        insert_request(connection, forged, (), now_us())
    keyless = SqlRequestRepository(requests.engine, now_us)
    apply_triggers(keyless, forged.id, Trigger.APPROVE)
    assert error_of(requests, forged.id) == integrity.INVALID_MAC
    apply_triggers(keyless, forged.id, Trigger.CLAIM)
    assert "all-1" in str(verify_database(requests.engine).problem)


@pytest.mark.parametrize("is_ended", [False, True])
def test_revived_rollout_authorizes_nothing(requests: SqlRequestRepository, *, is_ended: bool) -> None:
    apply_triggers(requests, "all-0", Trigger.CLAIM, Trigger.SUCCEED)
    _ = apply_triggers(requests, "all", Trigger.CANCEL) if is_ended else stop_rollout(requests)
    without_guards(requests.engine, "UPDATE request SET state = 'active', stop_by = '' WHERE id = 'all'")
    assert error_of(requests, "all") == integrity.STATE_MISMATCH
    add_child(requests)
    assert error_of(requests, "all-1") == integrity.STATE_MISMATCH


def test_child_of_a_rollout_without_its_votes_fails_the_check(requests: SqlRequestRepository) -> None:
    without_guards(requests.engine, "DELETE FROM request_vote")
    assert error_of(requests, "all-0") == integrity.QUOTAS_UNFILLED.format(id="all")


def test_child_of_an_inactive_rollout_cannot_be_claimed(requests: SqlRequestRepository) -> None:
    without_guards(requests.engine, "UPDATE request SET state = 'approved' WHERE id = 'all'")
    with pytest.raises(RolloutEndedError):
        apply_triggers(requests, "all-0", Trigger.CLAIM)


def test_child_expires_with_the_window(request_repo: SqlRequestRepository) -> None:
    parent = store_rollout(request_repo)
    assert parent.plan.scope is not None
    until_us = parent.plan.scope.until_us
    child = request_repo.add_child("all", lambda *_: replace(new_child(parent, 0), execute_by_us=until_us + 1))
    assert child is not None
    assert child.execute_by_us == until_us


def test_family_is_pruned_only_together(engine: Engine, request_repo: SqlRequestRepository, tmp_path: Path) -> None:
    before = sign(engine)
    store_rollout(request_repo)
    sign(engine)
    add_child(request_repo)
    apply_triggers(request_repo, "all-0", Trigger.CLAIM, Trigger.LOSE)
    apply_triggers(request_repo, "all", Trigger.FAIL)
    sign(engine)
    pruning = SqlPruning(engine, now_us, SIGNER)
    assert pruning.segment(LATER_US).to_seq == before
    archives = [pruned(engine, tmp_path)]
    apply_triggers(request_repo, "all-0", Trigger.RECONCILE)
    after = sign(engine)
    with pytest.raises(UserError, match="pruned only together"):
        pruning.segment(LATER_US)
    sign(engine)
    assert pruning.segment(LATER_US).to_seq == after
    archives.append(pruned(engine, tmp_path))
    assert verify_database(engine, TRUST).problem is None
    archives[0].unlink()
    assert verify_database(engine, TRUST).problem is None


@pytest.mark.usefixtures("requests")
def test_hold_on_a_child_starts_at_its_rollout(engine: Engine) -> None:
    for what in ("all", "all-0"):
        place_hold(engine, what, "case 7", "os/root", now_us)
    with read_tx(engine) as connection:
        holds = active_holds(connection)
    assert holds["all-0"] == holds["all"]


def test_erasing_a_childs_output_redraws_the_rollouts_card(engine: Engine, requests: SqlRequestRepository) -> None:
    apply_triggers(requests, "all-0", Trigger.CLAIM)
    step = StepRun(0, Progress.FAILED, 1, "boot-1", exit=1, output="a password", started_us=8, finished_us=9)
    requests.change("all-0", lambda _current, _at_us: RequestUpdate(step=step))
    apply_triggers(requests, "all-0", Trigger.FAIL)
    cards, parent = SqlCards(engine), apply_triggers(requests, "all", Trigger.FAIL)
    cards.drawn(Card("all", "C1", "C1", "1.1", parent.version), now_us=now_us(), again_us=None)
    assert cards.due(5, now_us=LATER_US) == []
    erase_output(engine, "all-0", "a password", "os/root", now_us)
    assert [card.request_id for card in cards.due(5, now_us=LATER_US)] == ["all"]


def test_history_shows_the_rollouts_approvers_for_each_node(engine: Engine, requests: SqlRequestRepository) -> None:
    def rows(audit: AuditQuery, what: str = "") -> dict[str, HistoryRow]:
        with read_tx(engine) as connection:
            page = search_history(connection, HistoryQuery(audit, what), None, 10, None)
        return {row.request: row for row in page.rows}

    apply_triggers(requests, "all-0", Trigger.CLAIM, Trigger.SUCCEED)
    for _ in range(2):
        add_child(requests, steps=0)
    found = rows(AuditQuery(actors=frozenset({str(BOB.account)})))
    assert {id_: row.nodes for id_, row in found.items()} == {
        "all": ("pve1", "pve2", "pve3"),
        "all-0": ("pve1",),
        "all-1": ("pve2",),
        "all-2": ("pve3",),
    }
    assert {(row.approval.request, row.approval.approvers[0].name) for row in found.values()} == {("all", BOB.name)}
    assert rows(AuditQuery(request="all")).keys() == found.keys()
    assert rows(AuditQuery(node="pve2")).keys() == {"all", "all-1"}
    assert rows(AuditQuery(outcomes=frozenset({State.ACTIVE}))).keys() == {"all"}
    assert "all-1" not in rows(AuditQuery(), RUN)


def test_history_calls_a_failed_rollout_halted_as_its_card_does(engine, requests):
    apply_triggers(requests, "all-0", Trigger.CLAIM, Trigger.FAIL)
    apply_triggers(requests, "all", Trigger.FAIL)
    query, reader = HistoryQuery(AuditQuery()), DisplayContext(UTC, {})
    with read_tx(engine) as connection:
        page = search_history(connection, query, None, 10, None)
    (table,) = table_report(page, HistorySearch(query, ""), reader, is_first=True, now_us=None).tables
    assert {row[-1]: row[-2].render("en") for row in table.rows} == {"all": "halted", "all-0": "failed"}
