"""`pve-cluster-bot audit chart`: write the activity chart to a PNG file."""

import errno
import os
from pathlib import Path
from typing import Annotated

import typer

from bot import store
from bot.app.factories.configuration import load_config
from bot.app.factories.database import LedgerSession
from bot.app.factories.people import shell_account
from bot.cli.audit.listing import build_query
from bot.cli.options import AsJson, ConfigFile, Filters
from bot.cli.output import language, print_json, print_report
from bot.config.private_files import write_private
from bot.connectors.charts.renderer import ChartRenderer
from bot.core.i18n import Text, UserError
from bot.services.audit import chart_report
from bot.services.audit.args import ListArgs
from bot.services.audit.listing import DisplayContext
from bot.services.audit.service import format_command
from bot.services.clock import now_us

NO_LIMIT = 2**62  # no scan limit in the shell


def chart(
    config: ConfigFile,
    to: Annotated[Path, typer.Option("--to", metavar="FILE", help="PNG file to create. Must not exist.")],
    filters: Filters = None,
    *,
    mine: Annotated[bool, typer.Option("--mine", help="Include only your own events.")] = False,
    as_json: AsJson = False,
) -> None:
    """Chart activity by person, action and time."""
    which = ListArgs(tuple(filters or ()), mine=mine)
    with LedgerSession.open(load_config(config)) as session:
        records = store.SqlRecords(session.ledger.engine)
        query = build_query(session, records, which)
        activity = records.activity(query, NO_LIMIT)
        session.record_read(shell_account(), format_command(which, None, query, "chart"))
        reader = DisplayContext(None, {})
    data = chart_report.chart_activity(activity, query, reader, now_us())
    report = chart_report.build_report(data, activity, reader)
    if data is None:
        raise UserError(report.headline)
    _write(to, ChartRenderer().png(chart_report.picture_spec(data, language())))
    if as_json:
        print_json({"ok": True, "file": str(to), **report.data})
    else:
        print_report(report, language())


def _write(path: Path, png: bytes) -> None:
    """Write a new file atomically."""
    part = path.with_name(f"{path.name}.part")
    try:
        if path.exists():
            raise FileExistsError(errno.EEXIST, os.strerror(errno.EEXIST))
        part.unlink(missing_ok=True)  # left by a crash
        write_private(part, png)
        part.rename(path)
    except OSError as error:
        part.unlink(missing_ok=True)
        raise UserError(NOT_WRITTEN.format(path=path, why=error.strerror)) from None


NOT_WRITTEN = Text("{path} cannot be written: {why}")
