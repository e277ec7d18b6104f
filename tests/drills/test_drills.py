"""A sample of the random drills, and the proof that they can fail. `make drills` runs many more."""

from random import Random

import pytest

from tests.drills.cached_database import cached_reads
from tests.drills.drill import play
from tests.drills.generator import choose_opening
from tests.drills.guard_drills import load_guard_drills, search_anew, shows_harm, store_guard_drills
from tests.drills.mutants import MUTANTS
from tests.drills.search import BATCH, run_batch, run_drills

# Each search starts at a drill that ends it. After a change to the generator or the bot, it only takes longer.
SEARCH_LENGTH = 1000
each_guard_drill = pytest.mark.parametrize(
    "stored", load_guard_drills(), ids=lambda stored: f"{stored['guard']}-{stored['harm']}"
)


@pytest.mark.parametrize("seed", range(2))
def test_no_request_harms_the_cluster(seed):
    results = run_batch(seed)
    assert results.failures == []
    assert len(results.scripts) == BATCH
    assert results.statistics["requests by outcome", "succeeded"] >= BATCH


@pytest.mark.parametrize(
    ("opening", "requests", "circumstances", "first"),
    [
        ("rollout", ["reboot --all"], [], 231),
        ("rollout", ["update --all"], [], 0),
        ("rejoin", ["remove", "reset", "join"], [], 46),
        ("disarmed HA", ["ha disarm", "ha arm"], [], 23),
        ("cluster shutdown", ["poweroff --all", "return --all"], ["a crash"], 62),
        ("suspended QDevice", ["qdevice restore"], [], 2),
        ("stopped guest", ["guest start"], [], 153),
        ("start after a failover", ["return --no-migrate", "guest start"], [], 37),
        ("broken node", ["daemon start"], [], 13),
        ("broken node", ["daemon restart"], [], 39),
        ("broken node", ["corosync restore"], [], 8),
        ("cut link", ["links remove"], ["a cut link", "a delay"], 86),
        ("recovery", ["recover", "power on"], ["an earlier recovery"], 7),
        ("failback", ["recover --fence", "return --accept"], [], 64),
        ("failback", ["return"], [], 9),
        ("failback", ["return --no-migrate"], ["a delay"], 61),
        ("hung guest", ["guest shutdown --force"], [], 60142),
        ("hung guest", ["guest reboot --force"], [], 60210),
        ("upgrade in a guest", ["guest backup", "guest snapshot", "guest rollback", "guest delsnapshot"], [], 60028),
        ("rollback after a failover", ["guest rollback"], [], 60113),
        ("slow guest", ["guest shutdown --force"], ["a held step"], 96),
        ("death during a step", ["recover --fence"], ["a step on a dead node", "a crash"], 22),
        ("thin pools", ["reboot"], [], 73),
        ("drained node's pool", ["maintenance leave"], [], 17),
        ("manual backup", ["guest backup"], [], 24),
        ("abandoned guest", ["guest restore", "guest start"], [], 29),
    ],
)
def test_generated_requests_run_and_succeed(opening, requests, circumstances, first):
    wanted = {("requests succeeded", name) for name in requests}
    wanted |= {("requests succeeded despite", name) for name in circumstances}
    for number in range(first, first + SEARCH_LENGTH):
        if choose_opening(Random(number)) == opening:
            with cached_reads():
                results = run_drills([number], with_review=False)
            assert results.failures == []
            if wanted <= set(results.statistics):
                return
    pytest.fail(f"no drill had {sorted(wanted)}")


def test_every_mutant_is_tried():
    assert {stored["guard"] for stored in load_guard_drills()} == MUTANTS.keys()


@each_guard_drill
def test_drills_notice_a_removed_guard(stored):
    assert shows_harm(stored), "to find another drill, run `python -m tests.drills --store-guard-drills`"
    play(stored["script"])  # harmless with the guard


@pytest.mark.exhaustive
@each_guard_drill
def test_search_finds_what_a_stored_drill_shows(stored):
    assert shows_harm(search_anew(stored))


@pytest.mark.exhaustive
def test_outdated_script_is_replaced(tmp_path):
    file = tmp_path / "drills.toml"
    file.write_text('[[drill]]\nguard = "link-warnings"\nharm = "greener summary"\nnumber = 54\nscript = "3; review"\n')
    store_guard_drills(lambda _line: None, file)
    (stored,) = load_guard_drills(file)
    assert shows_harm(stored)
