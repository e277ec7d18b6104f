"""Build the files attached to replies: chart images and audit exports."""

import json
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from sqlalchemy import Engine

from bot import store
from bot.app.factories import signing
from bot.config.loader import Config
from bot.config.private_files import write_private
from bot.connectors.charts.renderer import ChartRenderer
from bot.core.i18n import Text, UserError
from bot.core.identity import Account, User
from bot.core.times.parsing import format_iso_utc
from bot.ledger.checkpoint import Signer
from bot.services.audit.args import Format
from bot.services.audit.export_service import ExportService, ExportSpec
from bot.services.audit.service import AuditService
from bot.slack.views.checkpoints import CheckpointNotices
from bot.store.ledger.export import VERIFIER, write_plain, write_signed

Export = Callable[[str, Path], Sequence[Path]]
"""Write an export into a directory. Raise `UserError` if access was revoked or writing fails."""


@dataclass(frozen=True)
class AttachmentBuilder:
    export: Export
    drawings: ChartRenderer = field(default_factory=ChartRenderer)

    def make(self, maker: str, of: str, folder: Path) -> Sequence[Path]:
        return self.export(of, folder) if maker == "export" else self._draw(of, folder)

    def _draw(self, of: str, folder: Path) -> Sequence[Path]:
        file = folder / f"{json.loads(of)['picture']}.png"
        write_private(file, self.drawings.png(of))
        return (file,)


def build_export_service(
    config: Config,
    engine: Engine,
    audit: AuditService,
    look_up_user: Callable[[Account], User],
    require: Callable[[], None],
) -> ExportService:
    """Build the audit export service. `require` raises `UserError` while signing is blocked."""
    signer = signing.load_signer(config)
    writer = ExportFileWriter(engine, store.SqlCheckpoints(engine, audit.now_us), signer)
    notices = CheckpointNotices(audit.now_us, config.slack.language, config.audit.channel or "")

    def sign() -> int:
        require()
        assert signer is not None  # noqa: S101 - only used with a signer
        signed = writer.checkpoints.sign(signer, notices.anchored)
        assert signed is not None  # noqa: S101 - without an interval it always signs
        return signed.checkpoint.number

    return ExportService(audit, look_up_user, writer.write, sign if signer else None)


@dataclass(frozen=True)
class ExportFileWriter:
    engine: Engine
    checkpoints: store.SqlCheckpoints
    signer: Signer | None

    def write(self, sealed: ExportSpec, folder: Path) -> Sequence[Path]:
        """Write the events and, for a signed export, the verification script."""
        moment = format_iso_utc(sealed.inquiry.until_us or 0).replace(":", "")
        path = folder / f"audit-{moment}.{sealed.format.value}"
        only = store.query_condition(self.engine, sealed.inquiry)
        if sealed.format is not Format.JSONL or self.signer is None:
            write_plain(self.engine, path, sealed.format.value, only, access=sealed.inquiry.reach)
            return (path,)
        signed = self.checkpoints.by_number(sealed.checkpoint)
        if signed.checkpoint.key_id != self.signer.key_id:
            raise UserError(OTHER_KEY)
        write_signed(self.engine, path, store.SignedExport(signed, self.signer.public, only))
        return path, folder / VERIFIER


OTHER_KEY = Text("the audit signing key has changed. Request the export again")
