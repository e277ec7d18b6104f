"""What a delegate may read of a finding or another message. Whatever is not declared is withheld.

A message opens itself to delegates where it is defined, in one of two ways:

- With `FindingTrait.SHOWN_TO_DELEGATES` they read it as it is, if its subject has only their guests.
- With `for_delegates` they read a second wording, which leaves out what only operators may know.

With both, they read the second one only if the subject has other guests or none, or if the risk was accepted.
"""

from collections.abc import Collection, Iterable
from dataclasses import replace

from bot.core.action import Finding, Subject
from bot.core.finding_traits import FindingTrait, traits_of
from bot.core.i18n import Text
from bot.core.overrides import ACCEPTED

_WORDINGS: dict[str, Text] = {}


def for_delegates(text: Text, wording: Text) -> Text:
    """Declare what delegates read in place of `text`, and return `text`.

    A stored finding has lost its values, so the wording of a text with a code can only use those of its subject:
    `{vmids}` for the reader's guests, `{n}` for their number, and `{nodes}`. That of a text without a code, which is
    a part of others, can use that text's values.
    """
    _WORDINGS[text.code or text.en] = wording
    return text


def screen_findings(findings: Iterable[Finding], own: Collection[int]) -> tuple[Finding, ...]:
    """Return the findings for the team of the `own` guests. A withheld risk keeps its level, and a note is dropped."""
    screened: list[Finding] = []
    for finding in findings:
        if _is_neighbors_fault(finding, own):
            continue
        shown = read_finding(finding, own) or withhold_finding(finding)
        if shown is finding or (shown and shown not in screened):
            screened.append(shown)
    return tuple(screened)


def read_finding(finding: Finding, own: Collection[int]) -> Finding | None:
    """Return the finding in words that the team of the `own` guests may read, or None if it has no such words."""
    guests = finding.subject.guests
    own_guests = tuple(vmid for vmid in guests if vmid in own)
    if own_guests != guests and not finding.is_context:
        return None  # a wording about their guests alone would hide what the change does to the others

    wording = _WORDINGS.get(finding.code)
    is_shown = finding.has(FindingTrait.SHOWN_TO_DELEGATES) and own_guests == guests
    if is_shown and (wording is None or (guests and not _is_accepted(finding))):
        text = _reword_parts(finding.text)
        return finding if text == finding.text else replace(finding, text=text)

    subject = Subject(finding.subject.nodes, own_guests)
    if wording and (filled := _fill(wording, subject)):
        return _restate(finding, filled.with_code(finding.code), subject)
    if finding.is_context and finding.is_risk:
        text = _fill(_NODE_FAULT, subject) or _CLUSTER_FAULT
        return _restate(finding, text, subject)
    return None


def screen_text(text: Text, own: Collection[int] = ()) -> Text:
    """Return a message that has no subject, such as a refusal, as a delegate may read it."""
    return read_text(text, own) or WITHHELD


def read_text(text: Text, own: Collection[int] = ()) -> Text | None:
    """Return a message in words that a delegate may read, if any. It must be about no guests but the `own` ones."""
    if wording := _WORDINGS.get(text.code):
        filled = _fill(wording, Subject(guests=tuple(sorted(own))))
        return filled and filled.with_code(text.code)
    return text if FindingTrait.SHOWN_TO_DELEGATES in traits_of(text.code) else None


def _is_neighbors_fault(finding: Finding, own: Collection[int]) -> bool:
    """Return whether a health check reports only on other guests, and the change does not depend on that."""
    guests = finding.subject.guests
    is_foreign = bool(guests) and not any(vmid in own for vmid in guests)
    return finding.is_context and is_foreign and not finding.blocks


def _is_accepted(finding: Finding) -> bool:
    return bool(finding.override) and not finding.blocks


def withhold_finding(finding: Finding) -> Finding | None:
    """Return what stands for a risk. Nothing stands for a note."""
    if not finding.is_risk:
        return None
    return _restate(replace(finding, question=None), WITHHELD, Subject())


def _restate(finding: Finding, text: Text, subject: Subject) -> Finding:
    """Keep what decides how a finding is shown, but none of its words or advice."""
    if _is_accepted(finding):
        text = ACCEPTED.format(finding=text, risk=finding.override).with_code(text.code)
    return Finding(
        finding.level,
        text,
        blocks=finding.blocks,
        subject=subject,
        override=finding.override,
        question=finding.question,
        is_context=finding.is_context,
    )


def _fill(wording: Text, subject: Subject) -> Text | None:
    """Return None if the subject lacks what the wording needs."""
    values: dict[str, object] = {}
    if subject.guests:
        values |= {"vmids": ", ".join(map(str, subject.guests)), "n": len(subject.guests)}
    if subject.nodes:
        values["nodes"] = ", ".join(subject.nodes)
    return wording.format(**values) if wording.placeholders <= values.keys() else None


def _reword_parts(text: Text) -> Text:
    parts = {}
    for name, value in text.values.items():
        if isinstance(value, Text):
            wording = _WORDINGS.get(value.en)
            parts[name] = wording.format(**value.values) if wording else _reword_parts(value)
    return text.format(**parts) if parts else text


WITHHELD = Text(
    "The details are outside your delegation, so only an operator can read them",
    code="delegation.details-withheld",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
READ_FAILED = Text("A check is incomplete, because a read has failed. An operator can see which")
"""The wording for a finding that quotes why a read has failed. That error can have an address, or any line of a file."""
_NODE_FAULT = Text(
    "A health check reports a fault on {nodes}. An operator can see which",
    code="delegation.node-fault",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_CLUSTER_FAULT = Text(
    "A health check reports a fault in the cluster. An operator can see which",
    code="delegation.cluster-fault",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
