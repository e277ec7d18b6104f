"""The plan that users approve, and its canonical text: everything shown to approvers and sent to nodes."""

import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from hashlib import sha256
from typing import Any

from bot.core.action import Finding, Json, Risk, Severity, Step, Subject, Votes
from bot.core.claims import Claims, vmid_of
from bot.core.effects import Effects, derive_effects
from bot.core.events import canonical
from bot.core.filing import Filing
from bot.core.guest_profile import GuestProfile
from bot.core.i18n import Text, join_texts, literal
from bot.core.legacy.guest_effects import find_guest_effect
from bot.core.names import NodeName
from bot.core.parsed_command import GuestEffect, ParsedCommand
from bot.core.preconditions import DescribedShell, Description, with_descriptions
from bot.core.rollout import ChildLink, Scope
from bot.core.step_intents import decode_intent, encode_intent

VERSION = 1
# For a rollout and its children, so that a release without rollouts refuses to run them.
_ROLLOUT_VERSION = 2
CERTIFIED_KEY = "certified"  # a host key that a trusted authority has signed, which is unknown while its node is off


@dataclass(frozen=True)
class Host:
    """A node's login (`user@host:port`) and host key fingerprint at planning time.

    For a node that the plan powers on, `fingerprint` lists the trusted keys, or is `CERTIFIED_KEY`.
    """

    login: str
    fingerprint: str


@dataclass(frozen=True)
class Plan:
    """A fully specified change. `_encode_plan` maps the fields to their stored keys.

    Attributes:
        line: The command line.
        subcommand: The subcommand's name.
        summary: A one-sentence summary.
        preconditions: The preconditions that must still hold when it runs.
        confirm: The word that approvers must type, if any.
        statement: The question that approvers must answer, if any.
        scope: For a rollout, what its children may do. It has no steps of its own.
        parent: For a rollout's child, its place in the rollout and its effects.
        claims: What it holds while it runs. With None, that is the whole cluster.
        guests: For a plan without claims, the VMIDs that it changes. It keeps its order among their other changes.
        profiles: The guests that it affects, for its approvers. They are no preconditions.
        accepted: The words that the requester passed to `--accept`.
        command: What `line` means. Up to 0.11.0, plans did not store it.
        filing: The nodes and guests under which the history lists it. Up to 0.11.0, plans did not store that.
    """

    cluster: str
    line: str
    action: str
    subcommand: str
    risk: Risk
    summary: Text
    steps: tuple[Step, ...]
    undo: Text
    preconditions: Mapping[str, Json]
    hosts: Mapping[NodeName, Host] = field(default_factory=dict)
    findings: tuple[Finding, ...] = ()
    before: Votes | None = None
    after: Votes | None = None
    confirm: str = ""
    statement: Text | None = None
    scope: Scope | None = None
    parent: ChildLink | None = None
    claims: Claims | None = field(default=None, kw_only=True)
    guests: frozenset[int] = field(default=frozenset(), kw_only=True)
    profiles: tuple[GuestProfile, ...] = field(default=(), kw_only=True)
    accepted: tuple[str, ...] = field(default=(), kw_only=True)
    command: ParsedCommand | None = field(default=None, kw_only=True)
    filing: Filing | None = field(default=None, kw_only=True)

    @property
    def guest_effect(self) -> GuestEffect:
        return self.command.effect if self.command else find_guest_effect(self.action, self.subcommand)

    @property
    def effects(self) -> Effects:
        return derive_effects(self.claims, self.guests, self.findings, self.accepted)

    @property
    def has_waits(self) -> bool:
        return any(step.wait for step in self.steps)

    def subject_of_step(self, number: int) -> Subject:
        """Return a step's node, and the guests that its claims or else the whole plan name."""
        vmids = self.guests
        if self.claims:
            vmids = frozenset(vmid_of(step.guest) for step in self.claims.steps if step.number == number)
        return Subject(nodes=(self.steps[number].on,), guests=tuple(sorted(vmids)))

    def absence_s(self, number: int) -> int:
        """Return how long a step may take its own node away: the timeout of the wait for it that follows, or 0."""
        step = self.steps[number]
        if step.wait or step.until_silent or not step.kill_on_timeout:
            return 0
        if number + 1 == len(self.steps):
            return 0
        following = self.steps[number + 1]
        if following.wait and following.disrupts == (step.on,):
            return following.timeout_s
        return 0

    @property
    def text(self) -> str:
        """The canonical JSON form, which contains both languages and is the same for every reader."""
        return canonical({"v": _version(self), **_encode_plan(self)})


def join_questions(question_of_change: Text | None, findings: Iterable[Finding]) -> Text | None:
    """Return a plan's `statement`: what its change and its findings ask of the approvers."""
    questions = [question_of_change] if question_of_change else []
    for finding in findings:
        if finding.question and finding.question not in questions:
            questions.append(finding.question)
    if len(questions) > 1:
        return join_texts(questions, " ")
    return next(iter(questions), None)


def hash_plan(text: str) -> str:
    """Return the hash by which buttons and votes refer to a plan's text."""
    return sha256(text.encode()).hexdigest()


def parse_plan(text: str) -> Plan:
    """Decode a plan so that `parse_plan(text).text == text`. Raise `ValueError` for an unknown version."""
    document = json.loads(text)
    version = document.pop("v")
    if version not in (VERSION, _ROLLOUT_VERSION):
        raise ValueError("unsupported plan version")
    plan = _decode_plan(document)
    if _version(plan) != version:
        raise ValueError("unsupported plan version")
    return plan


def _version(plan: Plan) -> int:
    if plan.scope or plan.parent:
        return _ROLLOUT_VERSION
    return VERSION


# A stored plan has to encode to the same bytes for ever, or its hash and its votes would no longer match. So a key
# never changes, and one that a later release has added is left out while it has its default.


def _encode_plan(plan: Plan) -> dict[str, Json]:
    document: dict[str, Json] = {
        "cluster": plan.cluster,
        "line": plan.line,
        "action": plan.action,
        "verb": plan.subcommand,
        "risk": str(plan.risk),
        "words": _encode_text(plan.summary),
        "steps": [_encode_step(step) for step in plan.steps],
        "undo": _encode_text(plan.undo),
        "rests_on": dict(plan.preconditions),
        "hosts": {node: _encode_host(host) for node, host in plan.hosts.items()},
        "findings": [_encode_finding(finding) for finding in plan.findings],
        "before": _encode_votes(plan.before),
        "after": _encode_votes(plan.after),
        "confirm": plan.confirm,
        "statement": _encode_text(plan.statement),
    }
    if plan.scope:
        document["scope"] = plan.scope.to_json()
    if plan.parent:
        document["parent"] = plan.parent.to_json()
    if plan.claims:
        document["claims"] = plan.claims.to_json()
    if plan.guests:
        document["guests"] = [*sorted(plan.guests)]
    if plan.profiles:
        document["profiles"] = [profile.to_json() for profile in plan.profiles]
    if plan.accepted:
        document["accepted"] = [*plan.accepted]
    if plan.command:
        document["command"] = plan.command.to_json()
    if plan.filing:
        document["filing"] = plan.filing.to_json()
    return document


def _encode_host(host: Host) -> Json:
    return {"login": host.login, "fingerprint": host.fingerprint}


def _encode_text(text: Text | None) -> Json:
    if text is None:
        return None
    return {"en": text.render("en"), "fr": text.render("fr")}


def _encode_step(step: Step) -> Json:
    document: dict[str, Json] = {
        "on": step.on,
        "title": _encode_text(step.title),
        "argv": list(step.argv),
        "guard": str(step.guard),
        "timeout_s": step.timeout_s,
        "secret": step.secret,
    }
    optional: dict[str, Json] = {
        "marker": step.marker,
        "wait": step.wait,
        "phase": _encode_text(step.phase),
        "disrupts": [*step.disrupts],
        "until_silent": step.until_silent,
        "on_bmc": step.on_bmc,
        "guard_on": step.guard_on,
        "key_commands": [*step.key_commands],
        "key_files": [*step.key_files],
    }
    document.update({key: value for key, value in optional.items() if value})
    if step.declares:
        document["declares"] = encode_intent(step.declares)
    if not step.kill_on_timeout:
        document["kill_on_timeout"] = False
    if isinstance(step.guard, DescribedShell):
        document["preconditions"] = [_encode_description(item) for item in step.guard.descriptions]
    return document


def _encode_description(description: Description) -> Json:
    return {name: _encode_text(text) for name, text in vars(description).items() if text}


def _encode_finding(finding: Finding) -> Json:
    document: dict[str, Json] = {
        "level": str(finding.level),
        "text": _encode_text(finding.text),
        "fix": _encode_text(finding.fix),
        "blocks": finding.blocks,
    }
    if finding.code:
        document["code"] = finding.code
    if finding.override:
        document["override"] = finding.override
    if finding.question:
        document["question"] = _encode_text(finding.question)
    if finding.subject != Subject():
        document["subject"] = finding.subject.to_json()
    if finding.is_context:
        document["is_context"] = True
    return document


def _encode_votes(votes: Votes | None) -> Json:
    if votes is None:
        return None
    return dict(vars(votes))


# Plans and steps pass every stored key to their constructor. An unknown one then raises, so that this release never
# runs a newer one's plan without a part of it.


def _decode_plan(document: dict[str, Any]) -> Plan:
    fields = dict(document)
    fields["subcommand"] = fields.pop("verb")
    fields["summary"] = literal(**fields.pop("words"))
    fields["preconditions"] = fields.pop("rests_on")
    fields["risk"] = Risk(document["risk"])
    fields["undo"] = literal(**document["undo"])
    fields["statement"] = _decode_optional_text(document["statement"])
    fields["steps"] = tuple(_decode_step(step) for step in document["steps"])
    fields["findings"] = tuple(_decode_finding(finding) for finding in document["findings"])
    fields["hosts"] = {NodeName(node): Host(**host) for node, host in document["hosts"].items()}
    fields["before"] = _decode_votes(document["before"])
    fields["after"] = _decode_votes(document["after"])
    fields["guests"] = frozenset(document.get("guests", ()))
    fields["profiles"] = tuple(map(GuestProfile.from_json, document.get("profiles", ())))
    fields["accepted"] = tuple(document.get("accepted", ()))
    if "command" in document:
        fields["command"] = ParsedCommand.from_json(document["command"])
    if "filing" in document:
        fields["filing"] = Filing.from_json(document["filing"])
    if "scope" in document:
        fields["scope"] = Scope.from_json(document["scope"])
    if "parent" in document:
        fields["parent"] = ChildLink.from_json(document["parent"])
    if "claims" in document:
        fields["claims"] = Claims.from_json(document["claims"])
    return Plan(**fields)


def _decode_step(document: dict[str, Any]) -> Step:
    fields = dict(document)
    fields["on"] = NodeName(document["on"])
    fields["title"] = literal(**document["title"])
    fields["argv"] = tuple(document["argv"])
    for key in ("key_commands", "key_files", "disrupts"):
        fields[key] = tuple(document.get(key, ()))
    if "declares" in document:
        fields["declares"] = decode_intent(document["declares"])
    if "phase" in document:
        fields["phase"] = literal(**document["phase"])
    if "preconditions" in document:
        descriptions = tuple(_decode_description(item) for item in fields.pop("preconditions"))
        fields["guard"] = with_descriptions(document["guard"], descriptions)
    return Step(**fields)


def _decode_optional_text(document: dict[str, str] | None) -> Text | None:
    if not document:
        return None
    return literal(**document)


def _decode_votes(document: dict[str, Any] | None) -> Votes | None:
    if not document:
        return None
    return Votes(**document)


def _decode_description(description: dict[str, Any]) -> Description:
    return Description(**{name: literal(**text) for name, text in description.items()})


def _decode_finding(document: dict[str, Any]) -> Finding:
    return Finding(
        level=Severity(document["level"]),
        text=literal(**document["text"]).with_code(document.get("code", "")),
        fix=_decode_optional_text(document["fix"]),
        blocks=document["blocks"],
        override=document.get("override", ""),
        question=_decode_optional_text(document.get("question")),
        subject=Subject.from_json(document["subject"]) if "subject" in document else Subject(),
        is_context=document.get("is_context", False),
    )
