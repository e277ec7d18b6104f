"""Run the benchmarks for `make bench`, and exit with 1 if a figure exceeds its limit."""

from __future__ import annotations

import importlib
import sys
from pkgutil import iter_modules

import pytest

import benchmarks
from benchmarks.figure import Figure

SUPPORT_MODULES = {
    "__main__",
    "baseline",
    "cluster",
    "figure",
    "million",
    "release",
    "served_fleet",
    "stored",
    "timing",
}


def main() -> int:
    wanted = sys.argv[1:] or sorted(m.name for m in iter_modules(benchmarks.__path__) if m.name not in SUPPORT_MODULES)
    is_over = False
    for name in wanted:
        module, _, part = name.partition(":")  # as in fleet:memory
        try:
            for figure in getattr(importlib.import_module(f"benchmarks.{module}"), part or "run")():
                print(_line(figure), flush=True)
                is_over |= _is_over(figure)
        except pytest.skip.Exception as missing:  # how the tests' servers report a missing program
            print(f"skipped: {name}: {missing.msg}", flush=True)
    return int(is_over)


def _is_over(figure: Figure) -> bool:
    return figure.limit is not None and figure.value > figure.limit


def _line(figure: Figure) -> str:
    limit = "" if figure.limit is None else f"at most {figure.limit:g}  {'OVER' if _is_over(figure) else 'ok'}"
    return f"{figure.name:<64} {figure.value:>10.3f} {figure.unit:<6} {limit}  {figure.note}".rstrip()


if __name__ == "__main__":
    sys.exit(main())
