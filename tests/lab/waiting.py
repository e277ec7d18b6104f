"""Waiting for nodes, which leaves the processors to them."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable

from tests.lab.kernel import LabError

PAUSE_S = 0.1


def wait_until_clear(problem: Callable[[str], str], nodes: Iterable[str], timeout_s: float) -> None:
    """Until *problem* says "" of each of *nodes*. Raise `LabError` with what it says of one after *timeout_s* seconds.

    Between two looks it rests for twice as long as one takes.
    """
    end = time.monotonic() + timeout_s
    for node in nodes:
        begun = time.monotonic()
        while why := problem(node):
            if begun > end:
                raise LabError(why)
            time.sleep(max(PAUSE_S, 2 * (time.monotonic() - begun)))
            begun = time.monotonic()
