"""The public surface of the releases, and collectors that read the same surface from the current code.

KIND.txt describes b9b4cf0 (0.1.0). The files of later releases have their commit in their names.

The files in data/ are frozen. When a test fails, restore the name or add an alias instead of editing them.
The collectors may change with the code. To freeze a release, copy this package's modules into an export of its commit
and run `python -m tests.release.surface freeze --to FOLDER` there. Copy the files to data/ under names that end in the
commit, and add that ending to RELEASES.
"""

from collections.abc import Iterable, Iterator
from pathlib import Path

DATA = Path(__file__).parent / "data"
ROOT = Path(__file__).parents[3]
RELEASES = ("", "-5407db70", "-07097cab", "-22e6e395", "-5efb9eb9", "-1cdcae78", "-f881f0bd", "-ee224043", "-87566e28")

Entries = Iterator[tuple[str, Iterable[str]]]
"""Pairs of a subject and its names, such as a command and its flags. A subject may occur more than once."""


def released(kind: str) -> list[str]:
    """Return the name of each release's file of this kind."""
    return [kind + ending for ending in RELEASES]


def read_lines(kind: str, folder: Path = DATA) -> list[str]:
    lines = (folder / f"{kind}.txt").read_text(encoding="utf-8").splitlines()
    return [line for line in lines if not line.startswith("#")]


def format_entries(entries: Entries) -> list[str]:
    """Return one `subject: name name ...` line per subject."""
    merged: dict[str, set[str]] = {}
    for subject, names in entries:
        merged.setdefault(subject, set()).update(names)
    return [" ".join([f"{subject}:", *sorted(names)]) for subject, names in sorted(merged.items())]


def find_missing(released: list[str], current: list[str]) -> Iterator[str]:
    """Yield each released subject or name that the current lines lack."""
    present = dict(map(_parse, current))
    for subject, names in map(_parse, released):
        if subject not in present:
            yield subject
        else:
            yield from (f"{subject}: {name}" for name in names if name not in present[subject])


def _parse(line: str) -> tuple[str, list[str]]:
    subject, _, names = f"{line} ".partition(": ")
    return subject, names.split()
