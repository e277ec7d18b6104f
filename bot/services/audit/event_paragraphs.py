"""Word a row of `audit` as a short paragraph without codes, which fits a phone. No I/O."""

from collections.abc import Iterable, Mapping, Sequence

from bot.approvals.repository import BOT
from bot.approvals.request import Progress, Verdict
from bot.core.action import Severity
from bot.core.attachments import NavButton
from bot.core.events import EventType
from bot.core.i18n import Text, join_texts, per_language, verbatim
from bot.core.names import truncate
from bot.ledger.labels import EVENT_DESCRIPTIONS
from bot.ledger.outside import OUTSIDE_KINDS
from bot.ledger.query import Entry

_MAX_LIST_LENGTH = 120


def title_run(run: Sequence[Entry]) -> Text:
    """Say what happened. A run of several events holds reads, or what the watch found outside the bot."""
    newest = run[0]
    if len(run) > 1:
        return (_OUTSIDE if newest.kind in OUTSIDE_KINDS else _READS).format(n=len(run))
    title = _BY_OUTCOME.get((newest.kind, newest.outcome or "")) or _SHORT_TITLES.get(newest.kind)
    title = title or EVENT_DESCRIPTIONS.get(newest.kind)
    if title is None:  # from a later release
        return verbatim(newest.kind)
    return per_language(lambda language: _capitalize(title.render(language)))


def _capitalize(words: str) -> str:
    return words[:1].upper() + words[1:]


def describe_origin(run: Sequence[Entry], names: Iterable[str], time: str) -> Text:
    """Say who, where and when. The bot goes unnamed, also because it only reports what others did outside it."""
    people = list_distinct(name for entry, name in zip(run, names, strict=True) if entry.actor != BOT)
    parts = [verbatim(part) for part in (people, list_distinct(entry.cluster for entry in run), time) if part]
    request = [_OF_REQUEST.format(id=run[0].request_id)] if run[0].request_id else []
    return join_texts([*parts, *request], " · ")


def open_button(run: Sequence[Entry]) -> NavButton | None:
    """Offer a command, so that the click is checked and recorded like a typed one."""
    newest = run[0]
    if len(run) == 1:
        return NavButton(_OPEN.format(seq=newest.seq), f"audit show {newest.seq}")
    if newest.kind in OUTSIDE_KINDS:
        return NavButton(_LIST, f"audit what:outside cluster:{newest.cluster} --before {newest.seq + 1}")
    return None


def name_interaction(entry: Entry) -> Text:
    return _INTERACTION_LABELS.get(str(entry.detail.get("deed")), _SOMETHING)


def describe_attempt(entry: Entry) -> Text:
    return _ATTEMPT.format(deed=name_interaction(entry))


def describe_click(entry: Entry) -> Text | None:
    """Word a click on a request's card, which is recorded as its interaction's code and the request's ID."""
    words = str(entry.detail.get("line")).split()
    if entry.detail.get("via") not in ("button", "modal") or len(words) != 2 or words[0] not in _INTERACTION_LABELS:
        return None
    return _CLICK.format(deed=_INTERACTION_LABELS[words[0]], id=truncate(words[1]))


def list_distinct(values: Iterable[str | None]) -> str:
    return truncate(", ".join(dict.fromkeys(filter(None, values))), _MAX_LIST_LENGTH)


_INTERACTION_LABELS: Mapping[str, Text] = {
    "approve": Text("approve it"),
    "deny": Text("deny it"),
    "cancel": Text("cancel it"),
    "stop": Text("stop it"),
    "explain": Text("add a reason"),
    "break_glass": Text("use break-glass"),
    "remind": Text("remind the approvers"),
    "review": Text("review it"),
    "did": Text("confirm that the step ran"),
    "did_not": Text("confirm that the step did not run"),
    "cannot_tell": Text("answer “Cannot tell”"),
}
_SOMETHING = Text("act on it")
_CLICK = Text("chose to {deed} (request {id})")
_ATTEMPT = Text("tried to {deed}")
_READS = Text("{n} events of reads")
_OUTSIDE = Text("{n} events about changes outside the bot")
_OF_REQUEST = Text("request {id}")
_OPEN = Text("Open event {seq}")
_LIST = Text("List them")
_SHORT_TITLES: Mapping[str, Text] = {
    EventType.COMMAND_RECEIVED: Text("command received"),
    EventType.AUDIT_READ: Text("audit log read"),
    EventType.RUN_CLAIMED: Text("run started"),
    EventType.OUTSIDE_TASK: Text("task outside the bot"),
    EventType.OUTSIDE_EDIT: Text("config edit outside the bot"),
}
# The outcomes that an event's type does not imply.
_BY_OUTCOME: Mapping[tuple[str, str], Text] = {
    (EventType.COMMAND_ANSWERED, Severity.BAD): Text("command reported a problem"),
    (EventType.COMMAND_ANSWERED, Severity.WARNING): Text("command reported a warning"),
    (EventType.COMMAND_ANSWERED, Severity.UNKNOWN): Text("command could not check everything"),
    (EventType.VOTE_RECORDED, Verdict.APPROVE): Text("approval given"),
    (EventType.VOTE_RECORDED, Verdict.DID): Text("confirmed that the step ran"),
    (EventType.VOTE_RECORDED, Verdict.DID_NOT): Text("confirmed that the step did not run"),
    (EventType.VOTE_RECORDED, Verdict.CANNOT_TELL): Text("cannot tell whether the step ran"),
    (EventType.RUN_FINISHED, Progress.DONE): Text("step succeeded"),
    (EventType.RUN_FINISHED, Progress.FAILED): Text("step failed"),
    (EventType.RUN_FINISHED, Progress.REFUSED): Text("step not run: a precondition failed"),
    (EventType.RUN_FINISHED, Progress.NEVER): Text("step never ran"),
    (EventType.RUN_FINISHED, Progress.UNKNOWN): Text("step outcome unknown"),
    (EventType.AUDIT_READ, "broken"): EVENT_DESCRIPTIONS[EventType.AUDIT_FOUND_BROKEN],
    (EventType.OUTSIDE_TASK, "failed"): Text("failed task outside the bot"),
}
