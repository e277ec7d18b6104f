"""Builds the feeds of the ledger's events to other systems, of the configuration."""

from __future__ import annotations

import socket
from collections.abc import Iterable, Iterator, Sequence

from sqlalchemy import Engine

from bot import store
from bot.config.loader import Config, resolve_token
from bot.config.schema import SyslogTable, WebhookTable
from bot.connectors.event_sinks import EventForwarder, SyslogTlsSink, WebhookSink
from bot.core.i18n import Text, UserError
from bot.ledger.formats import FORMATTERS
from bot.services.periodic import PeriodicTask

INTERVAL_S = 2.0


def build_forwarders(config: Config, engine: Engine) -> tuple[EventForwarder, ...]:
    """One for each receiver. Raise `BadConfig` if a secret is not where it is said to be."""
    books = store.SqlFeedCursors(engine)
    return tuple(EventForwarder(name, books, receiver) for name, receiver in build_sinks(config))


def build_sinks(config: Config) -> Iterator[tuple[str, SyslogTlsSink | WebhookSink]]:
    """Each by the name of its table in the configuration."""
    yield from ((f"syslog.{name}", build_syslog_sink(table)) for name, table in config.syslog.items())
    yield from ((f"webhook.{name}", _webhook(table, config)) for name, table in config.webhook.items())


def build_tasks(made: Iterable[EventForwarder]) -> tuple[PeriodicTask, ...]:
    """A thread for each: no receiver waits for another."""
    return tuple(PeriodicTask((one.round,), INTERVAL_S) for one in made)


def backlog(feeder: EventForwarder) -> float:
    """How many events it has not sent yet; not a number where the database does not say."""
    try:
        return feeder.behind()
    except UserError:
        return float("nan")


def health_error(made: Sequence[EventForwarder]) -> str | None:
    """What keeps feeds from sending, if anything does."""
    waiting = [WAITS.format(feed=one.name, why=one.why).render("en") for one in made if one.why]
    return "; ".join(waiting) or None


def build_syslog_sink(table: SyslogTable) -> SyslogTlsSink:
    own_name = socket.gethostname()
    return SyslogTlsSink(
        table.host, table.port, FORMATTERS[table.form], own_name, table.ca, table.certificate, table.key
    )


def _webhook(table: WebhookTable, config: Config) -> WebhookSink:
    authorization = resolve_token(table.authorization, config.folder) if table.authorization else None
    return WebhookSink(resolve_token(table.url, config.folder), FORMATTERS[table.form], authorization)


WAITS = Text(en="The feed {feed} waits: {why}", fr="L'envoi {feed} attend : {why}")
