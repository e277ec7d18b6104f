"""Export ledger events to Slack: propose, record and sign once approved, write the files on delivery."""

import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from bot.commands.result import LocalChange
from bot.commands.syntax.parser import Command
from bot.core.action import Finding, Json, Report, Severity
from bot.core.attachments import Attachment
from bot.core.events import Event, EventType
from bot.core.i18n import Text, UserError, join_texts, verbatim
from bot.core.identity import Account, User
from bot.core.plan import Plan, hash_plan
from bot.ledger.query import AuditQuery, ReadAccess
from bot.services.audit.args import ExportArgs, Format
from bot.services.audit.export_plan import MAX_EVENTS, ExportFacts, format_event_count
from bot.services.audit.export_scope import describe_omissions, selects_all
from bot.services.audit.listing import NOTHING
from bot.services.audit.service import AuditService, format_command


@dataclass(frozen=True)
class ExportSpec:
    """The contents of an export. `checkpoint` is the number of the covering checkpoint, or 0 if unsigned."""

    inquiry: AuditQuery
    format: Format
    checkpoint: int = 0


ExportWriter = Callable[[ExportSpec, Path], Sequence[Path]]
"""Write an export into a directory and return its files, or raise `UserError`."""


@dataclass(frozen=True)
class ExportService:
    """The `audit export` subcommand.

    Attributes:
        look_up_user: Looks up a user in Slack, bypassing the cache.
        sign: Signs a checkpoint and returns its number, or raises `UserError` while signing is blocked. None without
            a signing key.
    """

    audit: AuditService
    look_up_user: Callable[[Account], User]
    write: ExportWriter
    sign: Callable[[], int] | None = None

    def answer(self, command: Command, who: User, channel: str | None) -> Report | LocalChange:
        """Propose an export, or pass any other subcommand to the audit service."""
        is_export = command.subcommand.name == "export"
        return self._propose(command, who, channel) if is_export else self.audit.answer(command, who, channel)

    def _propose(self, command: Command, who: User, channel: str | None) -> LocalChange:
        args: ExportArgs = command.args
        audit = self.audit.for_command(command, channel)
        query = audit.build_query(args.list_args, command.cluster, who)
        now_us = self.audit.now_us()  # Fix the range now, because the approval adds events of its own.
        query = replace(query, until_us=min(query.until_us or now_us, now_us))
        line = format_command(args.list_args, command.cluster, query, "audit export")
        self.audit.record_read(who, line, query.cluster or None)
        facts = ExportFacts(
            events=self.audit.records.extent(query, MAX_EVENTS),
            asked=encode_query(query),
            account=str(who.account),
            channel=audit.audience,
            filters=line.removeprefix("audit export"),
            is_signed=self.sign is not None,
            closed=audit.forbidden_clusters(who),
            withholds=not query.cluster and bool(audit.withheld_clusters()),
        )
        return LocalChange(f"{line} --format {args.format.value}{' --public' * args.public}", facts)

    def execute(self, plan: Plan) -> Report:
        """Record and sign the export if the requester still has access. The files are written on delivery."""
        spec = plan.preconditions
        try:
            who, query = self._reauthorize(spec)
            count = self._count(query)
            self.audit.record(export_event(plan, who, query, count))
            number = self.sign() if self.sign and spec["format"] == Format.JSONL else 0
        except UserError as refused:
            return Report(Severity.BAD, refused.text)
        headline = DONE.format(events=format_event_count(count))
        encoded = verbatim(json.dumps({**spec, "checkpoint": number}))
        # Only an export without gaps can show that a rollout authorized its runs.
        options = "" if selects_all(query) else " --skip-rollouts"
        comment = VERIFY.format(told=headline, options=options) if number else headline
        complete = f"pve-cluster-bot audit export --to audit.{spec['format']}"
        omissions = describe_omissions(query, complete, has_general_events=True)
        attachment = Attachment("export", encoded, comment, NOT_SENT, channel=str(spec["channel"]))
        return export_report(headline, attachment, omissions)

    def _count(self, query: AuditQuery) -> int:
        """Count the readable events. Raise `UserError` if there are none."""
        count = self.audit.records.extent(query, MAX_EVENTS)
        if not count:
            raise UserError(NOTHING)
        return count

    def write_files(self, of: str, folder: Path) -> Sequence[Path]:
        """Write the export that the JSON `of` describes. Raise `UserError` if access was revoked or writing fails."""
        spec = json.loads(of)
        _, query = self._reauthorize(spec)
        return self.write(ExportSpec(query, Format(spec["format"]), spec["checkpoint"]), folder)

    def _reauthorize(self, spec: Mapping[str, Any]) -> tuple[User, AuditQuery]:
        """Return the requester and their query, limited to what they and the export's channel may see now."""
        team, _, user = spec["account"].partition("/")
        who = self.look_up_user(Account(team, user))
        audit = replace(self.audit, audience=spec["channel"])
        return who, decode_query(spec["asked"], audit.access_for(who))


def export_report(headline: Text, attachment: Attachment, omissions: Text | None) -> Report:
    """Report a finished export. Its omissions also go with the file, which may arrive in another conversation."""
    if omissions is None:
        return Report(Severity.GOOD, headline, attachment=attachment)
    attachment = replace(attachment, comment=join_texts((attachment.comment, omissions), "\n"))
    return Report(Severity.GOOD, headline, findings=(Finding(Severity.NOTE, omissions),), attachment=attachment)


def export_event(plan: Plan, who: User, query: AuditQuery, count: int) -> Event:
    detail: dict[str, Json] = {"what": plan.line, "name": who.name, "via": "slack", "plan_hash": hash_plan(plan.text)}
    detail |= {"events": count, "format": plan.preconditions["format"], "channel": plan.preconditions["channel"]}
    return Event(
        EventType.AUDIT_EXPORTED, str(who.account), query.cluster or None, "audit", outcome="exported", detail=detail
    )


def encode_query(query: AuditQuery) -> dict[str, Json]:
    """Encode a query without its read access, which is checked again on use."""
    values = {name: value for name, value in vars(query).items() if name != "reach"}
    return {name: [*sorted(value)] if isinstance(value, frozenset) else value for name, value in values.items()}


def decode_query(plain: Mapping[str, Any], reach: ReadAccess) -> AuditQuery:
    values: dict[str, Any] = {
        name: frozenset(value) if isinstance(value, list) else value for name, value in plain.items()
    }
    return AuditQuery(**values, reach=reach)


DONE = Text("{events} from the audit log")
VERIFY = Text("{told}. To verify the export: `python3 -I verify_audit.py FILE{options}`")
NOT_SENT = Text(
    "The audit export could not be sent: {why}. Run `pve-cluster-bot audit export --to FILE` on the bot's server."
)
