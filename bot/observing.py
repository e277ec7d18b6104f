"""Says of the real parts how they are: what /readyz and /metrics tell."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from functools import partial

from sqlalchemy import Engine

from bot import feeding, notarizing, store, watching
from bot.approving import Approving
from bot.lookout import Lookout
from bot.notary import Notary
from bot.readiness import Readiness, Why
from bot.request import OPEN
from bot.sending import Feeder
from bot.slack.socket import Socket
from bot.steady import machine_us
from bot.text import Refused, Text
from bot.units import SECOND_US
from bot.web.health import PARTS
from bot.web.metrics import Metrics


@dataclass(frozen=True)
class Beside:
    """What works beside the commands. *notary* is None where nothing is signed. *channels*: those that must hear of it."""

    feeders: Sequence[Feeder]
    lookout: Lookout
    notary: Notary | None
    channels: tuple[str, ...] = ()


def health(
    inbox: store.SqlInbox, slack: Socket | None, office: Approving, beside: Beside, token: Why = lambda: None
) -> Readiness:
    """*slack* is None where Slack calls us: then only the bot *token* is checked."""
    others = {
        "slack": lambda: token() or (slack.amiss() if slack else None),
        "changes": office.gate.reason,
        "dispatcher": office.dispatcher.amiss,
        "anchors": lambda: notarizing.remark(beside.notary),
        "feeds": lambda: feeding.remark(beside.feeders),
        "watch": lambda: watching.remark(beside.lookout),
        "channels": lambda: unheard(store.SqlOutbox(inbox.engine), beside.channels),
    }
    return Readiness(inbox, machine_us, others)


def unheard(outbox: store.SqlOutbox, channels: Iterable[str]) -> str | None:
    """Which of *channels* did not get the last that was said to them, and why."""
    given_up = ((channel, outbox.unheard(channel)) for channel in channels)
    return "; ".join(UNHEARD.fill(channel=channel, why=why).to("en") for channel, why in given_up if why) or None


def observe(metrics: Metrics, engine: Engine, ready: Readiness, beside: Beside) -> None:
    """From now on each reading of *metrics* asks the parts."""
    for part in PARTS:
        metrics.amiss.labels(part).set_function(partial(_is_amiss, ready, part))
    for one in beside.feeders:
        metrics.feed_behind.labels(one.name).set_function(partial(feeding.behind, one))
    for name in beside.lookout.watched:
        metrics.watch_age.labels(name).set_function(partial(watching.age_s, beside.lookout, name))
    vitals = store.Vitals(engine)
    for state in OPEN:
        metrics.requests.labels(state).set_function(_told(partial(vitals.requests, state)))
    metrics.connections.labels("used").set_function(lambda: vitals.connections()[0])
    metrics.connections.labels("free").set_function(lambda: vitals.connections()[1])
    metrics.outbox_behind.set_function(_told(vitals.outbox_behind))
    metrics.verified_at.set_function(_told(lambda: vitals.verified_us() / SECOND_US))
    is_signed = beside.notary is not None
    metrics.checkpoint_at.set_function(_told(lambda: vitals.checkpoint_us() / SECOND_US if is_signed else math.nan))


def _is_amiss(ready: Readiness, part: str) -> float:
    return float(part in ready().amiss)


def _told(ask: Callable[[], float]) -> Callable[[], float]:
    """Not a number where the database does not say."""

    def told() -> float:
        try:
            return ask()
        except Refused:
            return math.nan

    return told


UNHEARD = Text(
    en="The last message did not get into {channel}: {why}",
    fr="Le dernier message n'est pas arrivé dans {channel} : {why}",
)
