"""The declaration of a scenario."""

from collections.abc import Callable
from dataclasses import dataclass

from tests.acceptance.testbed import Stage, Testbed


@dataclass(frozen=True)
class Scenario:
    """A function that starts from `stage`, and ends with a healthy cluster of the three nodes.

    Attributes:
        run: May return its measurements, for the result table.
        covers: The text for the result table.
        needs: Optional inventory keys. The scenario is skipped without them.
    """

    run: Callable[[Testbed], str | None]
    stage: Stage
    covers: str
    needs: tuple[str, ...] = ()

    @property
    def name(self) -> str:
        return self.run.__name__.strip("_").replace("_", "-")
