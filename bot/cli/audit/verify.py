"""`pve-cluster-bot audit verify`: check a ledger or an export for tampering."""

import sys
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Annotated
from urllib.parse import urlsplit

import typer

from bot import store
from bot.app.compared_anchors import FROM_SERVER, GIVEN_IN_COMMAND, IN_LOCAL_FILE, AnchorSource, require_signed
from bot.app.factories import signing
from bot.app.factories.configuration import load_config
from bot.app.factories.database import LedgerSession
from bot.app.factories.people import shell_account
from bot.app.verify_ledger import EXIT_BROKEN, EXIT_INTACT, EXIT_UNKNOWN, Verification, verify_database
from bot.cli.database_findings import check_anchors
from bot.cli.options import CONFIG_HELP, AsJson, default_config, locate_config
from bot.cli.output import language, print_json, print_stderr
from bot.cli.progress import progress_bar
from bot.config.loader import Config, database_url
from bot.config.private_files import write_private
from bot.connectors.anchors import AnchorSequence, FileAnchor, fetch_checkpoints
from bot.core.events import Event, EventType
from bot.core.i18n import Text, UserError, join_texts, verbatim
from bot.ledger import verify_audit
from bot.ledger.checkpoint import Keyring, parse_public_key
from bot.services.audit.args import CheckpointWord

Option = typer.Option


def verify(
    config: Annotated[Path | None, Option("--config", metavar="FILE", help=CONFIG_HELP)] = None,
    db: Annotated[str | None, Option("--db", metavar="URL", help="Verify this database without a config file.")] = None,
    jsonl: Annotated[Path | None, Option("--jsonl", metavar="FILE", help="Verify this export.")] = None,
    pubkey: Annotated[list[str] | None, Option("--pubkey", help="Trusted public key. Can be repeated.")] = None,
    anchor: Annotated[
        list[str] | None,
        Option("--anchor", metavar="FILE|URL", help="Checkpoints to compare with, or a pvecp1/ word. Can be repeated."),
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
    message = verification.said.render(language())
    comparison = verification.comparison
    if as_json:
        print_json(
            {
                "ok": verification.code == EXIT_INTACT,
                "code": verification.code,
                "message": message,
                "problem": verification.problem or None,
                **(comparison.as_json if comparison else {}),
            }
        )
    else:
        print_stderr(message)
    sys.exit(verification.code)


def _verify_source(
    config: Path | None, db: str | None, jsonl: Path | None, pubkeys: list[str], anchors: list[str]
) -> Verification:
    """Verify the selected source. Raise `UserError` if that is impossible."""
    if jsonl is not None:
        return _verify_export(jsonl, pubkeys, anchors)
    keys = [parse_public_key(pubkey) for pubkey in pubkeys]
    if db is not None:
        trust = store.TrustSources(Keyring.of(keys) if keys else None)
        return _with_comparison(_verify_database(db, trust, anchors), _PASS_ANCHOR)
    assert config is not None  # noqa: S101 - one of the three is there
    return _with_recovery_hint(config, _verify_configured(load_config(config), keys, anchors))


def _verify_configured(config: Config, keys: list[bytes], anchors: list[str]) -> Verification:
    """Verify with the configured keys and anchor file, and record the verification if possible."""
    known = {**signing.load_keyring(config).keys, **Keyring.of(keys).keys}
    trust = replace(signing.load_trust(config), keyring=Keyring(known) if known else None)
    verification = _verify_database(database_url(config), trust, anchors)
    with suppress(UserError), LedgerSession.open(config) as session:
        outcome = "answered" if verification.code == EXIT_INTACT else "broken"
        detail = {"what": "verify", "problem": verification.problem or None}
        session.record_own(Event(EventType.AUDIT_READ, str(shell_account()), outcome=outcome, detail=detail))
    return _with_comparison(verification, _FROM_SLACK if config.audit.key else _PASS_ANCHOR)


def _with_comparison(verification: Verification, how_to_prove: Text) -> Verification:
    """Add to the summary what the log was compared with."""
    comparison = verification.comparison
    if comparison is None:
        return verification
    advice = () if comparison.newest_given else (how_to_prove,)
    return replace(verification, said=join_texts((verification.said, *comparison.sentences, *advice), ".\n"))


def _with_recovery_hint(path: Path, verification: Verification) -> Verification:
    """Add the way forward if the log fails against its anchors, as it does after a restore."""
    if verification.code == EXIT_BROKEN and "anchor" in verification.problem:
        for finding in check_anchors(load_config(path), path):
            if finding.fix:
                return replace(
                    verification, said=WITH_HINT.format(said=verification.said, why=finding.text, fix=finding.fix)
                )
    return verification


def _verify_database(url: str, trust: store.TrustSources, anchors: list[str]) -> Verification:
    given = [_open_anchor(anchor, trust.keyring) for anchor in anchors if not _is_same_file(anchor, trust.file)]
    with progress_bar(READING.render(language())) as read:
        return verify_database(url, trust, given, read)


def _verify_export(path: Path, pubkeys: list[str], anchors: list[str]) -> Verification:
    with TemporaryDirectory() as folder:
        files = [_as_file(anchor, Path(folder) / str(number)) for number, anchor in enumerate(anchors)]
        code, message = verify_audit.verify(str(path), pubkeys, files, verbose=True)
    return Verification(code, verbatim(message), message if code == EXIT_BROKEN else "")


def _as_file(anchor: str, scratch: Path) -> str:
    """Return the path of a file with the anchor's checkpoints, which is all that the standalone verifier takes."""
    if not _is_url(anchor) and not _is_checkpoint(anchor):
        return anchor
    lines = (f"{signed.line}\n" for signed in _open_anchor(anchor, None).anchors)
    write_private(scratch, "".join(lines).encode())
    return str(scratch)


def _open_anchor(anchor: str, keyring: Keyring | None) -> AnchorSource:
    if _is_url(anchor):
        return AnchorSource(FROM_SERVER.format(host=urlsplit(anchor).hostname or "?"), fetch_checkpoints(anchor))
    if _is_checkpoint(anchor):
        typed = [CheckpointWord(anchor).signed]
        require_signed(typed, keyring)
        return AnchorSource(GIVEN_IN_COMMAND, typed)
    path = Path(anchor)
    if not path.exists():
        raise UserError(NO_ANCHOR.format(path=anchor))
    read = FileAnchor(path).pasted
    checkpoints = AnchorSequence(read) if path.is_file() else list(read())  # a pipe can be read only once
    return AnchorSource(IN_LOCAL_FILE.format(path=anchor), checkpoints)


def _is_url(anchor: str) -> bool:
    return anchor.startswith(("http://", "https://"))


def _is_checkpoint(anchor: str) -> bool:
    return anchor.startswith("pvecp1/")


def _is_same_file(anchor: str, configured: str) -> bool:
    with suppress(OSError):
        return bool(configured) and Path(anchor).samefile(configured)
    return False


_PASS_ANCHOR = Text("To prove more, pass checkpoints that were kept on another host with --anchor.")
_FROM_SLACK = Text(
    "To prove more, pass checkpoints that the bot posted with --anchor: search Slack for pvecp1, or open the "
    "[audit] channel."
)
WITH_HINT = Text("{said}.\n{why}.\n{fix}")
READING = Text("Verifying the audit log")
ONE_OF = Text("use exactly one of these options")
CANNOT_TELL = Text("Cannot verify: {why}")
NO_ANCHOR = Text("{path} does not exist")
