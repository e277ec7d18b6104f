"""How a command ended, as values: a report, a refusal, or a change that people are asked to approve."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from bot.approvals.requirements import ApprovalRequirements
from bot.commands.gather import OutputDigest
from bot.core.action import Report
from bot.core.i18n import Text
from bot.core.names import ClusterName
from bot.core.plan import Plan


@dataclass(frozen=True)
class Proposal:
    """A change that no check forbids: what would run, and what it needs before it may."""

    plan: Plan
    demand: ApprovalRequirements
    reason: str = ""
    ticket: str = ""


@dataclass(frozen=True)
class LocalChange:
    """A change of what the bot itself keeps, in which no node takes part. *facts*: those of its verb.

    *line*: what was typed, with every moment as it was meant then.
    """

    line: str
    facts: Any


@dataclass(frozen=True)
class ReplanResult:
    """A second look: the facts, and the plan that would be made of them now."""

    facts: Any
    plan: Plan


@dataclass(frozen=True)
class Response:
    """How one command ended: with a report, or with the reason it was refused. *outputs*: all that nodes said.

    *proposal*: what people are asked to approve. *blocked*: the report says why a check forbids it. *said*: what
    became of an act on a request. *is_incomplete*: refused for want of words only, which a form can ask for.
    *is_interim*: the command is still running, and its final answer follows.
    """

    line: str
    report: Report | None = None
    refusal: Text | None = None
    action: str | None = None
    verb: str | None = None
    cluster: ClusterName | None = None
    outputs: tuple[OutputDigest, ...] = ()
    unknown: bool = False  # refused because no node could be asked
    proposal: Proposal | None = None
    blocked: bool = False
    said: Text | None = None
    is_incomplete: bool = False
    is_interim: bool = False
