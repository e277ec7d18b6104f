"""Which cases of a sweep stay in CI."""

from pathlib import Path

import pytest

from tests import sweeps

TESTS = Path(__file__).parents[1]


@pytest.fixture
def sample(request, monkeypatch):
    """Return the cases of a test in a listed file that stay in CI, given the markers of each case."""
    monkeypatch.setattr(sweeps, "SWEEPS", {"project/test_sweeps.py"})

    def select(name, markers_by_case):
        items = {}
        for case, markers in markers_by_case.items():
            items[case] = pytest.Function.from_parent(request.node.parent, name=f"{name}[{case}]", callobj=lambda: None)
            for marker in markers:
                items[case].add_marker(marker)
        sweeps.mark_unsampled_cases(items.values())
        return {case for case, item in items.items() if not item.get_closest_marker("exhaustive")}

    return select


def test_the_same_quarter_is_kept_in_any_order(sample):
    kept = sample("test_card", dict.fromkeys(range(40), ()))
    assert len(kept) == 10
    assert sample("test_card", dict.fromkeys(reversed(range(40)), ())) == kept


def test_each_tier_and_database_keeps_a_case(sample):
    assert sample("test_card", {1: (), 2: ("integration",), 3: ("integration", "postgres")}) == {1, 2, 3}


def test_refusals_and_chosen_samples_are_left_alone(sample):
    assert sample("test_refusal", {1: (), 2: ()}) == {1, 2}
    assert sample("test_card", {1: (), 2: (), 3: ("exhaustive",)}) == {1, 2}


def test_a_sampled_file_keeps_its_fast_tests_and_refusals(sample, monkeypatch):
    monkeypatch.setattr(sweeps, "SWEEPS", set())
    monkeypatch.setattr(sweeps, "SAMPLED_FILES", ("project/",))
    slow = dict.fromkeys(range(8), ("integration",))
    assert len(sample("test_card", slow)) == 2
    assert len(sample("test_refusal", slow)) == 8
    assert len(sample("test_card", dict.fromkeys(range(8), ()))) == 8


def test_sampled_files_exist():
    assert [prefix for prefix in sweeps.SAMPLED_FILES if not any(TESTS.glob(f"{prefix}*"))] == []


def test_listed_sweeps_exist_and_cover_neither_compatibility_nor_refusal_codes():
    for sweep in sweeps.SWEEPS:
        file, _, name = sweep.partition("::")
        source = (TESTS / file).read_text(encoding="utf-8")
        assert not name or f"def {name}(" in source, sweep
        assert not file.startswith("release/"), sweep
        assert "refusal_codes" not in source, sweep
