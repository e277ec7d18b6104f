"""The public surface of the last release, and collectors that read the same surface from the current code.

The files in data/ describe b70fae05 (0.11.0), which has everything that earlier releases offered. Remove an entry only
where users gain, and give the upgrade step in the changelog. The collectors may change with the code. To freeze a
release, run `python -m tests.release.surface freeze --to FOLDER` in an export of its commit, and replace data/.
"""

from collections.abc import Iterable, Iterator
from pathlib import Path

DATA = Path(__file__).parent / "data"
ROOT = Path(__file__).parents[3]

Entries = Iterator[tuple[str, Iterable[str]]]
"""Pairs of a subject and its names, such as a command and its flags. A subject may occur more than once."""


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
