"""The last test of a link on one simulated node."""

from __future__ import annotations

from dataclasses import dataclass

DOWN_MS = 640  # from the cut until corosync takes the link for down


@dataclass(frozen=True)
class Trial:
    """*cuts*: its table is there now. *cut_us*, *up_us*: when it began and when the link was back; 0: it is not yet.

    *record*: what it wrote down.
    """

    node: str
    link: int
    cable: int
    cuts: bool
    record: str
    cut_us: int
    up_us: int = 0
    seconds: int = 0
