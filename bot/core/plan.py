"""The plan that users approve, and its canonical text: everything shown to approvers and sent to nodes."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from hashlib import sha256
from typing import Any

from bot.core.action import Finding, Json, Risk, Severity, Step, Votes
from bot.core.claims import Claims
from bot.core.events import canonical
from bot.core.i18n import Text, literal
from bot.core.names import NodeName
from bot.core.preconditions import DescribedShell, Description, with_descriptions
from bot.core.rollout import ChildLink, Scope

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
        verb: The subcommand's name.
        summary: A one-sentence summary.
        preconditions: The preconditions that must still hold when it runs.
        confirm: The word that approvers must type, if any.
        statement: The question that approvers must answer, if any.
        scope: For a rollout, what its children may do. It has no steps of its own.
        parent: For a rollout's child, its place in the rollout and its effects.
        claims: What it holds while it runs. With None, that is the whole cluster.
        guests: For a plan without claims, the VMIDs that it changes. It keeps its order among their other changes.
    """

    cluster: str
    line: str
    action: str
    verb: str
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

    @property
    def has_waits(self) -> bool:
        return any(step.wait for step in self.steps)

    def absence_s(self, number: int) -> int:
        """Return how long a step may take its own node away: the timeout of the wait for it that follows, or 0."""
        step, following = self.steps[number], self.steps[number + 1 : number + 2]
        if step.wait or step.until_silent or not step.kill_on_timeout:
            return 0
        return sum(after.timeout_s for after in following if after.wait and after.disrupts == (step.on,))

    @property
    def text(self) -> str:
        """The canonical JSON form, which contains both languages and is the same for every reader."""
        return canonical({"v": _version(self), **_encode_plan(self)})


def hash_plan(text: str) -> str:
    """Return the hash by which buttons and votes refer to a plan's text."""
    return sha256(text.encode()).hexdigest()


def parse_plan(text: str) -> Plan:
    """Decode a plan so that `parse_plan(text).text == text`. Raise `ValueError` for an unknown version."""
    document = json.loads(text)
    version = document.pop("v")
    if version not in (VERSION, _ROLLOUT_VERSION) or _version(plan := _decode_plan(document)) != version:
        raise ValueError("unsupported plan version")
    return plan


def _version(plan: Plan) -> int:
    return _ROLLOUT_VERSION if plan.scope or plan.parent else VERSION


def _encode_plan(plan: Plan) -> dict[str, Json]:
    return {
        "cluster": plan.cluster,
        "line": plan.line,
        "action": plan.action,
        "verb": plan.verb,
        "risk": str(plan.risk),
        "words": _encode_text(plan.summary),
        "steps": [_encode_step(step) for step in plan.steps],
        "undo": _encode_text(plan.undo),
        "rests_on": dict(plan.preconditions),
        "hosts": {node: {"login": h.login, "fingerprint": h.fingerprint} for node, h in plan.hosts.items()},
        "findings": [_encode_finding(finding) for finding in plan.findings],
        "before": _encode_votes(plan.before),
        "after": _encode_votes(plan.after),
        "confirm": plan.confirm,
        "statement": _encode_text(plan.statement) if plan.statement else None,
        **({"scope": plan.scope.to_json()} if plan.scope else {}),
        **({"parent": plan.parent.to_json()} if plan.parent else {}),
        **({"claims": plan.claims.to_json()} if plan.claims else {}),
        **({"guests": [*sorted(plan.guests)]} if plan.guests else {}),
    }


def _encode_text(text: Text) -> Json:
    return {"en": text.render("en"), "fr": text.render("fr")}


def _encode_step(step: Step) -> Json:
    # Optional keys are omitted, so that plans stored without them keep their hashes.
    described: dict[str, Json] = {"key_commands": [*step.key_commands]} if step.key_commands else {}
    if step.key_files:
        described["key_files"] = [*step.key_files]
    if isinstance(step.guard, DescribedShell):
        described["preconditions"] = [_encode_description(item) for item in step.guard.descriptions]
    optional: dict[str, Json] = {
        "marker": step.marker,
        "wait": step.wait,
        "phase": _encode_text(step.phase) if step.phase else None,
        "disrupts": [*step.disrupts],
        "until_silent": step.until_silent,
        "on_bmc": step.on_bmc,
        "guard_on": step.guard_on,
    }
    return {
        "on": step.on,
        "title": _encode_text(step.title),
        "argv": list(step.argv),
        "guard": str(step.guard),
        "timeout_s": step.timeout_s,
        "secret": step.secret,
        **{key: value for key, value in optional.items() if value},
        **({} if step.kill_on_timeout else {"kill_on_timeout": False}),
        **described,
    }


def _encode_description(description: Description) -> Json:
    return {name: _encode_text(text) for name, text in vars(description).items() if text}


def _encode_finding(finding: Finding) -> Json:
    fix = _encode_text(finding.fix) if finding.fix else None
    # Plans stored without codes must serialize to the same bytes, or their hashes would change.
    code: dict[str, Json] = {"code": finding.code} if finding.code else {}
    return {
        "level": str(finding.level),
        "text": _encode_text(finding.text),
        "fix": fix,
        "blocks": finding.blocks,
        **code,
        **({"override": finding.override} if finding.override else {}),
        **({"question": _encode_text(finding.question)} if finding.question else {}),
    }


def _encode_votes(votes: Votes | None) -> Json:
    return dict(vars(votes)) if votes else None


def _decode_plan(document: dict[str, Any]) -> Plan:
    decoded = {
        "risk": Risk(document["risk"]),
        "summary": literal(**document.pop("words")),
        "preconditions": document.pop("rests_on"),
        "undo": literal(**document["undo"]),
        "statement": literal(**document["statement"]) if document["statement"] else None,
        "steps": tuple(_decode_step(step) for step in document["steps"]),
        "findings": tuple(_decode_finding(finding) for finding in document["findings"]),
        "hosts": {NodeName(node): Host(**host) for node, host in document["hosts"].items()},
        "before": Votes(**document["before"]) if document["before"] else None,
        "after": Votes(**document["after"]) if document["after"] else None,
        "scope": Scope.from_json(document["scope"]) if "scope" in document else None,
        "parent": ChildLink.from_json(document["parent"]) if "parent" in document else None,
        "claims": Claims.from_json(document["claims"]) if "claims" in document else None,
        "guests": frozenset(document.get("guests", ())),
    }
    return Plan(**{**document, **decoded})


def _decode_step(step: dict[str, Any]) -> Step:
    decoded = {"on": NodeName(step["on"]), "title": literal(**step["title"]), "argv": tuple(step["argv"])}
    decoded |= {key: tuple(step.get(key, ())) for key in ("key_commands", "key_files", "disrupts")}
    if "phase" in step:
        decoded["phase"] = literal(**step["phase"])
    if "preconditions" in step:
        decoded["guard"] = with_descriptions(step["guard"], tuple(map(_decode_description, step.pop("preconditions"))))
    return Step(**{**step, **decoded})


def _decode_description(description: dict[str, Any]) -> Description:
    return Description(**{name: literal(**text) for name, text in description.items()})


def _decode_finding(finding: dict[str, Any]) -> Finding:
    fix = literal(**finding["fix"]) if finding["fix"] else None
    text = literal(**finding["text"]).with_code(finding.get("code", ""))
    question = literal(**finding["question"]) if "question" in finding else None
    override = finding.get("override", "")
    return Finding(Severity(finding["level"]), text, fix, finding["blocks"], override=override, question=question)
