"""A sample of the random drills, and the proof that they can fail. `make drills` runs many more."""

import tomllib
from pathlib import Path
from random import Random

import pytest

from tests.drills.cached_database import cached_reads
from tests.drills.drill import play
from tests.drills.generator import choose_opening
from tests.drills.mutants import MUTANTS, remove_guard
from tests.drills.search import BATCH, ends_in_harm, run_batch, run_drills, shrink

# Each search starts at a drill that ends it. After a change to the generator or the bot, it only takes longer.
SEARCH_LENGTH = 1000
# Only the searches for these pay for the review, which adds more than half to a drill's time.
REVIEW_HARMS = {"greener summary", "green with a guest down", "refused button"}
STORED_DRILLS = tomllib.loads(Path(__file__).with_name("guard_drills.toml").read_text(encoding="utf-8"))
FIRST_HARM = [
    ("node-verdict", "two quorate partitions", 2107),
    ("boot-check", "newest disk lost", 42),
    ("start-check", "guest left down", 1345),
    ("recheck", "newest disk lost", 19),
    ("last-link", "quorum lost", 88),
    ("early-start", "early start", 419),
    ("overwrite-question", "newest disk lost", 76),
    ("silent-node", "routine change duplicates a guest", 272),
    ("ha-forecast", "routine change overwrites a guest", 384),
    ("ha-forecast", "routine change restarts a guest", 58),
    ("disabled-jobs", "newest disk lost", 11),
    ("kept-disks", "newest disk lost", 61),
    ("room", "pool filled", 166),
    ("backup-protection", "scheduled backup displaced", 24),
    ("clean-stop", "power cut without force", 566),
    ("restart-check", "guest cannot start again", 15),
    ("link-warnings", "greener summary", 54),
    ("down-guests", "green with a guest down", 120),
    ("failed-thaws", "green with a guest down", 95),
    ("button-trials", "refused button", 35),
    ("isolation", "copy not isolated", 31),
    ("clean-vmid", "copy inherits leftovers", 71),
    ("restored-jobs", "disk of a restored guest lost", 417),
]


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


def find_harm(harm, first):
    for number in range(first, first + SEARCH_LENGTH):
        for failure in run_drills([number], with_review=harm in REVIEW_HARMS).failures:
            if failure.harm == harm:
                return failure
    pytest.fail(f"no drill ended in: {harm}")


def test_every_mutant_is_tried():
    assert {guard for guard, _, _ in FIRST_HARM} == MUTANTS.keys()


@pytest.mark.parametrize(("guard", "harm", "first"), FIRST_HARM)
def test_drills_notice_a_removed_guard(guard, harm, first):
    """Searching and shrinking take nearly all the time, so they run only if the stored drill no longer ends in the harm."""
    script = STORED_DRILLS[guard][harm]
    with remove_guard(guard):
        if not ends_in_harm(script, harm):
            script = shrink(find_harm(harm, first))
    play(script)  # harmless with the guard


@pytest.mark.exhaustive
@pytest.mark.parametrize(("guard", "harm", "first"), FIRST_HARM)
def test_search_finds_what_a_stored_drill_shows(guard, harm, first):
    with remove_guard(guard):
        script = shrink(find_harm(harm, first))
    play(script)  # harmless with the guard
