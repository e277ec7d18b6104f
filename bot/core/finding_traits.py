"""What a finding's code means to shared code. The `Text` that defines the code declares it.

Plans and snapshots store only the code, so the traits are looked up by it. An unknown or retired code has none.
"""

from enum import Flag, auto


class FindingTrait(Flag):
    """Combine traits with `|`, as in `Text("…", code="guest.locked", traits=FindingTrait.SHOWN_TO_DELEGATES)`.

    Attributes:
        SHOWN_TO_DELEGATES: It tells of no guest outside its `Finding.subject`, so that those guests' team may read it.
        MOVES_GUESTS: The plan may make HA move the guests of its subject. If that names none, it may be any.
        MOVES_BY_RULE: HA's rules cause that move of a running guest, so a recheck that finds a further one supersedes
            the request.
    """

    NONE = 0
    SHOWN_TO_DELEGATES = auto()
    MOVES_GUESTS = auto()
    MOVES_BY_RULE = auto()


_DECLARED: dict[str, FindingTrait] = {}


def declare_traits(code: str, traits: FindingTrait) -> None:
    if not code:
        raise ValueError("only a text with a code can have traits")
    if _DECLARED.setdefault(code, traits) != traits:
        raise ValueError(f"{code} is declared twice, with different traits")


def traits_of(code: str) -> FindingTrait:
    return _DECLARED.get(code, FindingTrait.NONE)
