"""Record what a setup command changed in the audit log, where every running bot notices it and reloads."""

from collections.abc import Mapping, Sequence
from pathlib import Path

from bot.app.factories import configuration, database
from bot.app.factories.people import shell_account
from bot.core.action import Json
from bot.core.events import Event, EventType


def record_setup_change(
    path: Path,
    *,
    cluster: str | None = None,
    hosts: Mapping[str, Mapping[str, str]] | None = None,
    settings: Sequence[str] = (),
    command: str = "init",
) -> None:
    """Record a change once it is written to the config at `path` or its known_hosts file.

    Args:
        path: The config file.
        cluster: The cluster concerned, if only one is.
        hosts: By host name, what changed, with the address and host key fingerprints.
        settings: The config keys that were set. Their values are in the bot's `config.changed` event.
        command: The setup command that made the change.

    Raises:
        UserError: The config is invalid or the database is unavailable.
    """
    detail: dict[str, Json] = {"hosts": {name: {**host} for name, host in (hosts or {}).items()}}
    detail["settings"] = [*settings]
    event = Event(EventType.CONFIG_EDITED, str(shell_account()), cluster, command, outcome="changed", detail=detail)
    with database.LedgerSession.open(configuration.load_config(path)) as session:
        session.record_own(event)
