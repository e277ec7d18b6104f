"""`--accept`: let a requester overrule a refusal that rests on an estimate, in view of the approver."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Any, ClassVar, Self

from bot.core.action import Finding, Severity
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, UserError
from bot.core.introspect import format_command
from bot.core.names import truncate

MEMORY = "memory"  # the guests' estimated memory use exceeds what a node has free
SPACE = "space"  # the estimated size of copied disks or of an update exceeds the free space
DKMS = "dkms"  # the next kernel lacks a DKMS module
BOOT = "boot"  # the boot loader or an ESP may not start the next kernel
REPLICATION = "replication"  # a replication job overwrites disks that may hold newer data
POWERED_ON = "powered-on"  # a node that must be off has power, but runs nothing
REMOVED = "removed"  # a node boots that the cluster does not list
QUORUM = "quorum"  # a node boots while quorum is forced
UNCHECKED = "unchecked"  # a node boots although no member can tell whether that is safe
OUTDATED = "outdated"  # nodes gain quorum although they have missed a recovery or a forced quorum
BROKEN_NODE = "broken-node"  # a member goes down with its guests, because a fault keeps it from being drained
NEWER_CONFIG = "newer-config"  # a restore replaces a corosync.conf that has a higher version
NO_START = "no-start"  # a guest cannot start again after a shutdown, or with the settings that a rollback restores
RETENTION = "retention"  # a manual backup cannot be protected, so that another is pruned early
NETWORK = "network"  # a running guest moves to a node whose bridge does not carry its VLAN
STORAGE = "storage"  # a node shuts down while guests run on a storage that it serves
SHARED_DISKS = "shared-disks"  # a rollback also discards the data of other guests
RISKS = (
    MEMORY,
    SPACE,
    DKMS,
    BOOT,
    REPLICATION,
    POWERED_ON,
    REMOVED,
    QUORUM,
    UNCHECKED,
    OUTDATED,
    BROKEN_NODE,
    NEWER_CONFIG,
    NO_START,
    RETENTION,
    NETWORK,
    STORAGE,
    SHARED_DISKS,
)
# These endanger only the guests that their findings name. Any other risk may harm a node, a storage or the cluster.
_RISKS_TO_NAMED_GUESTS = frozenset({REPLICATION, NO_START, RETENTION, NETWORK})


class AcceptedRisks(str):
    """Comma-separated words from `RISKS`. Raises `UserError` if invalid."""

    SHOWN: ClassVar = "RISK,RISK…"
    risks: tuple[str, ...]

    def __new__(cls, word: str) -> Self:
        self = super().__new__(cls, word.lower())
        self.risks = tuple(dict.fromkeys(self.split(",")))
        if unknown := [risk for risk in self.risks if risk not in RISKS]:
            raise UserError(UNKNOWN_RISK.format(word=truncate(unknown[0]), risks=", ".join(RISKS)))
        return self


def accepts(accepted: AcceptedRisks | None, risk: str) -> bool:
    return accepted is not None and risk in accepted.risks


def is_shared_risk(risk: str) -> bool:
    return risk not in _RISKS_TO_NAMED_GUESTS


def may_lose_data(accepted: AcceptedRisks | None) -> bool:
    return any(accepts(accepted, risk) for risk in (REPLICATION, RETENTION, SPACE, UNCHECKED))


def without(accepted: AcceptedRisks | None, risk: str) -> AcceptedRisks | None:
    others = [word for word in accepted.risks if word != risk] if accepted else []
    return AcceptedRisks(",".join(others)) if others else None


def apply(findings: Iterable[Finding], accepted: AcceptedRisks | None) -> Iterator[Finding]:
    """Turn each blocker whose risk was accepted into a warning with the same code, which the card shows."""
    for finding in findings:
        if finding.blocks and accepts(accepted, finding.override):
            text = ACCEPTED.format(finding=finding.text, risk=finding.override).with_code(finding.code)
            yield replace(finding, level=Severity.WARNING, text=text, fix=None, command="", blocks=False)
        else:
            yield finding


def with_offer(findings: Iterable[Finding], action: str, args: Any) -> list[Finding]:
    """Apply `args.accept`. If only risks that can be accepted still block, add the command that accepts them.

    The command is not a button: accepting a risk should take more than one tap.
    """
    all_findings = [*apply(findings, args.accept)]
    risks = [finding.override for finding in all_findings if finding.blocks]
    if risks and all(risks):
        words = dict.fromkeys((*(args.accept.risks if args.accept else ()), *risks))
        command = format_command(action, replace(args, accept=AcceptedRisks(",".join(words))))
        all_findings.append(Finding(Severity.NOTE, CAN_ACCEPT, ACCEPT_WITH.format(command=command)))
    return all_findings


def end_with_override(findings: Sequence[Finding]) -> list[Finding]:
    """Order a refusal for display: its causes, the ways that need no override, and only then the override."""
    offers = [finding for finding in findings if finding.code == CAN_ACCEPT.code]
    if not offers:
        return list(findings)
    causes = []
    alternatives = []
    fixes: dict[str, Finding] = {}
    for finding in findings:
        if finding.override and finding.command:
            causes.append(replace(finding, fix=None, command=""))
            fixes.setdefault(finding.command, Finding(Severity.NOTE, _SAFE_WAY, finding.fix, command=finding.command))
        elif finding.level is Severity.NOTE and finding.command:
            alternatives.append(finding)
        elif finding not in offers:
            causes.append(finding)
    return [*causes, *alternatives, *fixes.values(), *offers]


UNKNOWN_RISK = Text("“{word}” is not a risk that --accept knows: {risks}")
ACCEPTED = Text("Overridden with --accept {risk}: {finding}")
CAN_ACCEPT = Text(
    "If you know that it is safe, you can override the refusal. Approvers see the override",
    code="risk.can-accept",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
ACCEPT_WITH = Text("To override: {command}")
_SAFE_WAY = Text("The safe way needs no override", code="risk.safe-way")
