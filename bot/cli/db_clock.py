"""`pve-cluster-bot db reset-clock`."""

from __future__ import annotations

from contextlib import nullcontext

from bot import store
from bot.app.factories.configuration import load_config
from bot.app.factories.database import LedgerSession
from bot.app.factories.people import shell_account
from bot.cli import next_steps
from bot.cli.db_backup import STOP_CONTAINER, STOP_FIRST
from bot.cli.options import AsJson, ConfigFile
from bot.cli.output import language, print_json, print_stderr
from bot.core.i18n import Text, UserError
from bot.core.units import SECOND_US
from bot.services.clock import forget_lead


def reset_clock(config: ConfigFile, *, as_json: AsJson = False) -> None:
    """Set the bot's time back to this host's clock, which was ahead earlier. Stop the bot, and all replicas, first.

    Open requests are closed, except approved rollouts that wait for their scheduled start.
    """
    from bot.app.factories.approvals import build_shell_repository  # deferred for faster startup
    from bot.store.admin import clock_reset

    conf = load_config(config)
    with LedgerSession.open(conf) as session:
        lock = store.ProcessLock.of(session.ledger.engine)
        if lock is None:
            clock_reset.require_no_replica(session.ledger.engine)
        try:
            with lock.held() if lock else nullcontext():
                done = clock_reset.reset_clock(
                    build_shell_repository(conf, session.ledger.engine), str(shell_account())
                )
        except store.DatabaseInUseError:
            assert lock  # noqa: S101 - only a lock raises this
            command = next_steps.stop_command(lock.path)
            raise UserError(
                (STOP_FIRST if command else STOP_CONTAINER).format(path=lock.file, command=command)
            ) from None
        forget_lead()  # the session may still sign a checkpoint
    lines = [_RESET.format(seconds=done.lead_us // SECOND_US) if done.lead_us else _NO_LEAD]
    lines += [_CLOSED.format(ids=", ".join(done.closed))] if done.closed else []
    lines += [_START.format(command=next_steps.verify_and_start(config)[-1])]
    message = "\n".join(line.render(language()) for line in lines)
    if as_json:
        print_json({"ok": True, "message": message, "lead_us": done.lead_us, "closed_requests": [*done.closed]})
    else:
        print_stderr(message)


_RESET = Text(
    "Set the bot's time back by {seconds} s. Times in the audit log never decrease, so new events bear the time of "
    "the last one until the clock has reached it."
)
_NO_LEAD = Text("The bot's time is not ahead. Nothing was changed.")
_CLOSED = Text("Closed the requests whose deadlines would have moved. Submit them again: {ids}")
_START = Text("Start the bot:\n  {command}")
