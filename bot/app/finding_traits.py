"""Load the traits of every finding code, because a process may read a stored code whose module it never needed."""

from importlib import import_module

from bot.core.finding_traits import declare_traits
from bot.core.legacy.finding_codes import RETIRED_CODES
lazy from bot.actions import load_actions

# With the actions, these import every module that declares traits. tests/project/test_finding_traits.py checks that.
_MODULES = (
    "bot.app.factories.base",
    "bot.services.execution.authorization",
    "bot.services.execution.memory_wait",
    "bot.services.history.rows",
    "bot.services.overview.findings",
    "bot.services.waits.expiry",
)


def load_finding_traits() -> None:
    load_actions()
    for module in _MODULES:
        import_module(module)
    for code, traits in RETIRED_CODES.items():
        declare_traits(code, traits)
