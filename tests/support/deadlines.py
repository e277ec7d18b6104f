"""One multiplier for the deadlines that a busy machine could make a correct test miss."""

import inspect
import math
import os
import sys
from collections.abc import Callable, Iterable
from functools import cache
from importlib import import_module

_VARIABLE = "TEST_TIME_MULTIPLIER"
# The product's own limits, each in the module that looks it up.
LIMITS = {
    "ack": [("bot.demo.slack.socket_mode", "ACK_S"), ("bot.demo.slack.http_transport", "ACK_S")],
    "trigger": [("bot.demo.slack.methods.views", "TRIGGER_S")],
    "api": [("bot.slack.api.client", "TIMEOUT_S"), ("bot.slack.outbound.delivery", "POST_TIMEOUT_S")],
    "chart": [("bot.connectors.charts.renderer", "TIMEOUT_S")],
}


def _read_multiplier() -> float:
    text = os.environ.get(_VARIABLE) or "4"
    try:
        multiplier = float(text)
    except ValueError:
        multiplier = math.nan
    if not 1 <= multiplier < math.inf:
        raise ValueError(f"{_VARIABLE} must be a number of at least 1, not {text!r}")
    return multiplier


MULTIPLIER = _read_multiplier()


def scaled(limit: float) -> float:
    """Return the deadline for something that stays within `limit` on an idle machine."""
    return limit * MULTIPLIER


def stretch_limits(names: Iterable[str] = LIMITS, multiplier: float = MULTIPLIER) -> None:
    """Set these limits to a multiple of their real values, in this process."""
    for name in names:
        for module, constant in LIMITS[name]:
            setattr(import_module(module), constant, _real_value(module, constant) * multiplier)


def stretch_demo_limits() -> None:
    """Stretch every limit of a demo that runs in this process: its Slack's, and the bot's own before it acknowledges.

    The bot's must not be stretched under a Slack that may keep the real ones.
    """
    from slack_bolt.async_app import AsyncApp

    from bot.slack.handlers.commands import CommandReceiver

    stretch_limits()
    handlers = [module for name, module in sys.modules.items() if name.startswith("bot.slack.handlers.")]
    for module in handlers:
        for constant in [name for name in vars(module) if name.endswith("_TIMEOUT_S")]:
            setattr(module, constant, scaled(getattr(module, constant)))
    _stretch_default(CommandReceiver.__init__, "record_s")
    _stretch_default(AsyncApp._register_listener, "ack_timeout")


def _stretch_default(function: Callable[..., object], name: str) -> None:
    parameters = inspect.signature(function).parameters.values()
    defaults = {each.name: each.default for each in parameters if each.default is not each.empty}
    defaults[name] = scaled(defaults[name])
    function.__defaults__ = tuple(defaults.values())


@cache
def _real_value(module: str, constant: str) -> float:
    return getattr(import_module(module), constant)
