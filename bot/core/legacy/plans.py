"""The plans of earlier releases. A stored plan is hashed, so these functions interpret it and never rewrite it."""

import re
from collections.abc import Mapping
from dataclasses import replace

from bot.core.action import Action, Finding, Subject
from bot.core.plan import Plan

_BOOT_OVERWRITES = frozenset({"power.failback-overwrites", "replication.overwrites-on-return"})


def actions_for_line(plan: Plan, actions: Mapping[str, Action]) -> Mapping[str, Action]:
    """Return the actions under which the plan's command line means what it did when it was typed.

    Up to 0.5.0, `power NODE` meant `power on NODE`. It now asks for the state.
    """
    if (plan.action, plan.subcommand) != ("power", "on"):
        return actions
    power = actions["power"]
    only_on = tuple(subcommand for subcommand in power.subcommands if subcommand.name == "on")
    return {"power": replace(power, subcommands=only_on)}


def overwrites_without_accept(plan: Plan) -> bool:
    """Return whether a `return` warned that the node's boot overwrites newer disks.

    Up to 0.10.0, approving that warning gave the disks up, without `--accept`.
    """
    return any(finding.code in _BOOT_OVERWRITES for finding in plan.findings)


def list_moved_guests(finding: Finding) -> tuple[int, ...]:
    """Return the guests of a stored finding about HA's moves.

    Up to 0.11.0, plans stored no subjects, so only the text says which guests the card named.
    """
    if finding.subject.guests:
        return finding.subject.guests
    return tuple(map(int, re.findall(r"\b\d+\b", finding.text.render("en"))))


def accepts_without_subject(plan: Plan, node: str, vmid: int) -> bool:
    """Return whether the command line names the node or the guest, in a plan whose accepted risks do not.

    Up to 0.11.0, a stored finding had no subject.
    """
    if any(finding.override and finding.subject != Subject() for finding in plan.findings):
        return False
    return not {node, str(vmid)}.isdisjoint(plan.line.replace(",", " ").split())


def has_same_unattributed_question(stored: Finding, fresh: Finding) -> bool:
    """Return whether a finding that was stored without its subject, as up to 0.11.0, asked what the fresh one does."""
    if stored.subject.nodes or stored.question is None or fresh.question is None:
        return False
    return stored.question.render("en") == fresh.question.render("en")
