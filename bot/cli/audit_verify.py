"""`pve-cluster-bot audit verify`: check a ledger or an export for tampering."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Annotated

import typer

from bot import store
from bot.app.factories import signing
from bot.app.factories.configuration import load_config
from bot.app.factories.database import LedgerSession
from bot.app.factories.people import shell_account
from bot.app.verify_ledger import EXIT_BROKEN, EXIT_INTACT, EXIT_UNKNOWN, Verification, verify_database
from bot.cli.database_findings import check_anchors
from bot.cli.options import CONFIG_HELP, AsJson, default_config, locate_config
from bot.cli.output import language, message_keys, print_json, print_stderr
from bot.cli.progress import progress_bar
from bot.config.loader import Config, database_url
from bot.connectors.anchors import AnchorReader, AnchorSequence, FileAnchor, fetch_checkpoints
from bot.core.events import Event, EventType
from bot.core.i18n import Text, UserError, verbatim
from bot.ledger import verify_audit
from bot.ledger.checkpoint import Keyring, parse_public_key

Option = typer.Option


def verify(
    config: Annotated[Path | None, Option("--config", metavar="FILE", help=CONFIG_HELP)] = None,
    db: Annotated[str | None, Option("--db", metavar="URL", help="Verify this database without a config file.")] = None,
    jsonl: Annotated[Path | None, Option("--jsonl", metavar="FILE", help="Verify this export.")] = None,
    pubkey: Annotated[list[str] | None, Option("--pubkey", help="Trusted public key. Can be repeated.")] = None,
    anchor: Annotated[
        list[str] | None, Option("--anchor", metavar="FILE|URL", help="External checkpoints. Can be repeated.")
    ] = None,
    *,
    as_json: AsJson = False,
) -> None:
    """Verify the whole audit log. Exit code 0: intact; 1: altered; 3: could not be verified."""
    if db is None and jsonl is None:
        config = locate_config(config) if config else default_config()
    if sum(source is not None for source in (config, db, jsonl)) != 1:
        raise typer.BadParameter(ONE_OF.render(language()), param_hint="--config, --db, --jsonl")
    try:
        verification = _verify_source(config, db, jsonl, pubkey or [], anchor or [])
    except UserError as refused:
        verification = Verification(EXIT_UNKNOWN, CANNOT_TELL.format(why=refused.text))
    if as_json:
        message = verification.said.render(language())
        print_json(
            {
                "ok": verification.code == EXIT_INTACT,
                "code": verification.code,
                **message_keys(message),
                "problem": verification.problem or None,
            }
        )
    else:
        print_stderr(verification.said.render(language()))
    sys.exit(verification.code)


def _verify_source(
    config: Path | None, db: str | None, jsonl: Path | None, pubkeys: list[str], anchors: list[str]
) -> Verification:
    """Verify the selected source. Raise `UserError` if that is impossible."""
    if jsonl is not None:
        return _verify_export(jsonl, pubkeys, anchors)
    keys = [parse_public_key(pubkey) for pubkey in pubkeys]
    readers = [_open_anchor(anchor) for anchor in anchors]
    if db is not None:
        return _verify_database(db, store.TrustSources(Keyring.of(keys) if keys else None, AnchorSequence(*readers)))
    assert config is not None  # noqa: S101 - one of the three is there
    return _with_recovery_hint(config, _verify_configured(load_config(config), keys, readers))


def _verify_configured(config: Config, keys: list[bytes], readers: list[AnchorReader]) -> Verification:
    """Verify with the configured keys and anchor file, and record the verification if possible."""
    file, url = signing.file_anchor(config), database_url(config)
    known = {**signing.load_keyring(config).keys, **Keyring.of(keys).keys}
    anchors = AnchorSequence(*readers, file.all) if file else AnchorSequence(*readers)
    missing = file.missing if file and not anchors else None
    verification = _verify_database(url, store.TrustSources(Keyring(known) if known else None, anchors, missing))
    with suppress(UserError), LedgerSession.open(config) as session:
        outcome = "answered" if verification.code == EXIT_INTACT else "broken"
        detail = {"what": "verify", "problem": verification.problem or None}
        session.ledger.record(Event(EventType.AUDIT_READ, str(shell_account()), outcome=outcome, detail=detail))
    return verification


def _with_recovery_hint(path: Path, verification: Verification) -> Verification:
    """Add the way forward if the log fails against its anchors, as it does after a restore."""
    if verification.code == EXIT_BROKEN and "anchor" in verification.problem:
        for finding in check_anchors(load_config(path), path):
            if finding.fix:
                return replace(
                    verification, said=WITH_HINT.format(said=verification.said, why=finding.text, fix=finding.fix)
                )
    return verification


def _verify_database(url: str, trust: store.TrustSources) -> Verification:
    with progress_bar(READING.render(language())) as read:
        return verify_database(url, trust, read)


def _verify_export(path: Path, pubkeys: list[str], anchors: list[str]) -> Verification:
    with _files(anchors) as files:
        code, message = verify_audit.verify(str(path), pubkeys, files)
    return Verification(code, verbatim(message), message if code == EXIT_BROKEN else "")


@contextmanager
def _files(anchors: list[str]) -> Iterator[list[str]]:
    with TemporaryDirectory() as folder:
        yield [_file(Path(folder) / str(number), anchor) for number, anchor in enumerate(anchors)]


def _file(path: Path, anchor: str) -> str:
    if not _is_url(anchor):
        return anchor
    path.write_text("".join(f"{checkpoint.line}\n" for checkpoint in fetch_checkpoints(anchor)))
    return str(path)


def _open_anchor(anchor: str) -> AnchorReader:
    path = Path(anchor)
    if _is_url(anchor):
        return fetch_checkpoints(anchor).copy
    if not path.exists():
        raise UserError(NO_ANCHOR.format(path=anchor))
    read = FileAnchor(path).pasted
    return read if path.is_file() else list(read()).copy  # a pipe can be read only once


def _is_url(anchor: str) -> bool:
    return anchor.startswith(("http://", "https://"))


WITH_HINT = Text("{said}.\n{why}.\n{fix}")
READING = Text("Verifying the audit log")
ONE_OF = Text("use exactly one of these options")
CANNOT_TELL = Text("Cannot verify: {why}")
NO_ANCHOR = Text("{path} does not exist")
