"""The database keeps conflicting runs apart, on SQLite and PostgreSQL, whatever a dispatcher decides."""

import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from bot.approvals.repository import PASSED_KEY, ClusterBusyError, RequestUpdate
from bot.approvals.request import State, Transition, Trigger
from bot.services.execution.turns import stop_overruled
from bot.store import SqlRequestRepository, open_checked_engine
from tests.store.conftest import now_us
from tests.store.sample_requests import apply_triggers, corrupt_request, store_approved
from tests.support.sample_claims import emergency_claims, force_claims, guest_claims, node_claims


@pytest.fixture
def requests(url):
    engine = open_checked_engine(url)
    yield SqlRequestRepository(engine, now_us)
    engine.dispose()


def claim(requests, id_, checked_seq=None):
    update = RequestUpdate(moved=Transition(Trigger.CLAIM), checked_seq=checked_seq)
    try:
        return requests.change(id_, lambda _request, _at_us: update).state is State.RUNNING
    except ClusterBusyError:
        return False


def starts(requests, id_, claims):
    store_approved(requests, id_, claims)
    return claim(requests, id_)


def test_claim_takes_everything_or_nothing(requests):
    assert starts(requests, "first", guest_claims(100))
    assert not starts(requests, "list", guest_claims(101, 100))
    assert [event.kind for event in requests.events("list")] == ["request.created", "request.approved"]
    apply_triggers(requests, "list", Trigger.CANCEL)
    assert starts(requests, "second", guest_claims(101))
    assert not starts(requests, "exclusive", None)
    assert starts(requests, "recover", emergency_claims())
    assert not starts(requests, "third", guest_claims(102))
    assert starts(requests, "force", force_claims(102))


def test_claim_cannot_overtake_an_earlier_change_to_its_guest(requests):
    store_approved(requests, "a-backup", guest_claims(200, 310))
    assert not starts(requests, "b-rollback", guest_claims(200))
    assert starts(requests, "c-other", guest_claims(100))
    assert claim(requests, "a-backup")
    apply_triggers(requests, "a-backup", Trigger.SUCCEED)
    assert claim(requests, "b-rollback")


def test_claim_of_an_emergency_records_what_it_passes(requests):
    store_approved(requests, "a-backup", guest_claims(200, 310))
    store_approved(requests, "b-other", guest_claims(100))
    assert starts(requests, "force", force_claims(200))
    assert requests.events("force")[-1].detail[PASSED_KEY] == ["a-backup"]


def test_unknown_outcome_keeps_its_claims(requests):
    assert starts(requests, "lost", guest_claims(100))
    apply_triggers(requests, "lost", Trigger.LOSE)
    assert not starts(requests, "same", guest_claims(100))
    assert starts(requests, "other", guest_claims(101))
    apply_triggers(requests, "lost", Trigger.RECONCILE)
    assert claim(requests, "same")


def test_unreadable_run_holds_the_whole_cluster(requests):
    assert starts(requests, "broken", guest_claims(100))
    corrupt_request(requests.engine, "broken", plan_text="{}")
    assert not starts(requests, "other", guest_claims(101))


def test_takeover_is_not_refused_by_a_run_that_passed(requests):
    assert starts(requests, "snapshot", guest_claims(100))
    assert starts(requests, "recover", emergency_claims())
    assert claim(requests, "snapshot")


def test_emergency_claims_only_after_stopping_the_runs_on_its_absent_node(requests):
    assert starts(requests, "there", guest_claims(300, on="pve03"))
    assert starts(requests, "elsewhere", guest_claims(100))
    assert not starts(requests, "recover", emergency_claims("pve03", 300))
    stop_overruled(requests, requests.get("recover"))
    assert claim(requests, "recover")
    assert "recover" in requests.get("there").stop_by
    assert not requests.get("elsewhere").stop_by


def test_cancelled_emergency_stops_nothing(requests):
    assert starts(requests, "there", guest_claims(300, on="pve03"))
    rechecked = store_approved(requests, "recover", emergency_claims())
    apply_triggers(requests, "recover", Trigger.CANCEL)
    stop_overruled(requests, rechecked)
    assert not requests.get("there").stop_by


def test_run_since_the_recheck_refuses_only_a_conflicting_claim(requests):
    store_approved(requests, "same", guest_claims(100))
    store_approved(requests, "other", guest_claims(101))
    checked_seq = requests.head_seq()
    assert starts(requests, "between", force_claims(100))
    apply_triggers(requests, "between", Trigger.SUCCEED)
    assert not claim(requests, "same", checked_seq)
    assert claim(requests, "other", checked_seq)
    assert claim(requests, "same", requests.head_seq())


def test_emergency_approved_during_the_recheck_goes_first(requests):
    store_approved(requests, "update", node_claims())
    checked_seq = requests.head_seq()
    store_approved(requests, "recover", emergency_claims())
    assert not claim(requests, "update", checked_seq)
    assert claim(requests, "recover", checked_seq)


@pytest.mark.parametrize(("rival", "winners"), [(None, 1), (guest_claims(100), 1), (guest_claims(101), 2)])
def test_replicas_race_for_their_claims(requests, url, rival, winners):
    replica = SqlRequestRepository(open_checked_engine(url), now_us)
    barrier = threading.Barrier(2)

    def race(repository, id_):
        barrier.wait(30)
        return claim(repository, id_)

    with ThreadPoolExecutor(2) as pool:
        for round_ in range(10):
            ids = (f"guest-{round_}", f"rival-{round_}")
            store_approved(requests, ids[0], guest_claims(100))
            store_approved(requests, ids[1], rival)
            results = list(pool.map(race, (requests, replica), ids))
            assert sum(results) == winners
            assert results[0] or rival is None
            for id_, has_won in zip(ids, results, strict=True):
                apply_triggers(requests, id_, Trigger.SUCCEED if has_won else Trigger.CANCEL)
    replica.engine.dispose()
