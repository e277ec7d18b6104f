"""The stored drills that end in harm once a guard is removed, and the search that finds them anew.

They are stored as scripts, since a seed gives another drill whenever the generator learns a new change.
"""

import json
import tomllib
from itertools import chain
from pathlib import Path

from tests.drills.cached_database import cached_reads
from tests.drills.drill import play
from tests.drills.mutants import remove_guard
from tests.drills.search import ends_in_harm, run_drills, shrink

FILE = Path(__file__).with_name("guard_drills.toml")
_HEADER = """\
# Short drills that end in harm once a guard is removed. A search for another starts at the random drill `number`.
# `python -m tests.drills --store-guard-drills` replaces every script that is empty or no longer ends in its harm.
"""
_SEARCH_LENGTH = 3000
# Only the searches for these pay for the review, which adds more than half to a drill's time.
_REVIEW_HARMS = {"greener summary", "green with a guest down", "refused button", "stale button"}


def load_guard_drills(file=FILE):
    return tomllib.loads(file.read_text(encoding="utf-8"))["drill"]


def shows_harm(stored):
    with remove_guard(stored["guard"]):
        return ends_in_harm(stored["script"], stored["harm"])


def search_anew(stored):
    """Return the entry with a newly shrunk script. The search starts at its old number, which often still ends it."""
    first = stored.get("number", 0)
    numbers = chain(range(first, first + _SEARCH_LENGTH), range(first))
    with remove_guard(stored["guard"]), cached_reads():
        failure = _find_harm(stored["harm"], numbers)
        script = shrink(failure)
    if ends_in_harm(script, stored["harm"]):  # it has lost a pause, and the bot orders runs by their times
        script = failure.script
    play(script)  # harmless with the guard
    return stored | {"number": failure.number, "script": script}


def _find_harm(harm, numbers):
    for number in numbers:
        for failure in run_drills([number], with_review=harm in _REVIEW_HARMS).failures:
            if failure.harm == harm:
                return failure
    raise LookupError(f"no drill ended in: {harm}")


def store_guard_drills(log, file=FILE):
    """Replace the outdated scripts. The file is written after each, since a search can take minutes."""
    drills = load_guard_drills(file)
    for position, stored in enumerate(drills):
        if not shows_harm(stored):
            log(f"Searching for `{stored['harm']}` without {stored['guard']}")
            drills[position] = search_anew(stored)
            file.write_text(_HEADER + "".join(map(_format_entry, drills)), encoding="utf-8")


def _format_entry(stored):
    lines = [f"{key} = {json.dumps(stored[key])}\n" for key in ("guard", "harm", "number", "script")]
    return "\n[[drill]]\n" + "".join(lines)
