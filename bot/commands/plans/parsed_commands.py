"""Reduce commands to the values by which they are compared."""

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import fields, replace

from bot.cluster.changes.approved_guests import ApprovedGuests
from bot.commands.syntax.parser import Command, parse
from bot.core.action import Action, Json, Report
from bot.core.guest_selector import GuestList, GuestSelector
from bot.core.i18n import UserError
from bot.core.introspect import argument_tokens
from bot.core.overrides import AcceptedRisks
from bot.core.parsed_command import ParsedCommand
from bot.core.plan import Plan


def reduce_command(command: Command, cluster: str, preconditions: Mapping[str, Json]) -> ParsedCommand:
    """`cluster` applies if the command names none. The `preconditions` of a plan give the VMIDs of its guests' names."""
    vmids = {guest.name.lower(): guest.vmid for guest in ApprovedGuests.from_stored(preconditions).guests}
    arguments = {}
    guests: set[int] = set()
    for field in fields(command.args):
        value = getattr(command.args, field.name)
        if value == field.default:
            continue
        if isinstance(value, GuestSelector):
            resolved = _resolve(value, vmids)
            guests.update(guest for guest in resolved if isinstance(guest, int))
            arguments[field.name] = tuple(map(str, resolved))
        elif isinstance(value, AcceptedRisks):
            arguments[field.name] = tuple(sorted(value.risks))
        else:
            arguments[field.name] = argument_tokens(value)
    return ParsedCommand(
        command.cluster or cluster,
        command.action.name,
        command.subcommand.name,
        arguments,
        frozenset(guests),
        command.subcommand.effect,
    )


def _resolve(selection: GuestSelector, vmids: Mapping[str, int]) -> list[int | str]:
    selectors = selection.selectors if isinstance(selection, GuestList) else (selection,)
    return [selector.id or vmids.get(selector.lower(), selector.lower()) for selector in selectors]


def with_parsed_offers(report: Report, plan: Plan, actions: Mapping[str, Action]) -> Report:
    """Add what the commands mean that the report on a plan offers."""
    lines = {*report.commands, *(finding.command for finding in report.findings if finding.command)}
    parsed = {}
    for line in lines:
        with suppress(UserError):  # such a button opens a form
            parsed[line] = reduce_command(parse(line, actions), plan.cluster, plan.preconditions)
    return replace(report, parsed_commands=parsed)
