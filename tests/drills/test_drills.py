"""A sample of the random drills, and the proof that they can fail. `make drills` runs many more."""

import pytest

from tests.drills.drill import play
from tests.drills.mutants import remove_guard
from tests.drills.search import BATCH, run_batch, shrink


@pytest.mark.parametrize("seed", range(3))
def test_no_request_harms_the_cluster(seed):
    results = run_batch(seed)
    assert [(failure.message, shrink(failure)) for failure in results.failures[:1]] == []
    assert len(results.scripts) == BATCH
    assert results.statistics["requests by outcome", "succeeded"] >= BATCH


# Each search starts at a seed that finds the fault early. After a change to the generator, it only takes longer.
@pytest.mark.parametrize(
    ("guard", "harm", "first_seed"),
    [
        ("node-verdict", "two quorate partitions", 522),
        ("boot-check", "newest disk lost", 2827),
        ("start-check", "guest left down", 1216),
    ],
)
def test_drills_notice_a_removed_guard(guard, harm, first_seed):
    with remove_guard(guard):
        batches = (run_batch(seed, until={harm}) for seed in range(first_seed, first_seed + 100))
        failure = next((failure for results in batches for failure in results.failures if failure.harm == harm), None)
        assert failure
        script = shrink(failure)
    play(script)  # harmless with the guard
