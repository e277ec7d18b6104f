"""Resolve a rollout's times once, check them against the policy, and write them into its command line."""

import shlex
from contextlib import suppress
from dataclasses import replace
from zoneinfo import ZoneInfo

from bot.approvals.requirements import ApprovalRequirements
from bot.cluster.operations.rollout.args import Args, When, Zone
from bot.commands.syntax.parser import Command
from bot.commands.syntax.tokenizer import tokenize
from bot.core.i18n import Text, UserError
from bot.core.introspect import format_line
from bot.core.times.grammar import Moment, parse_moment, parse_window
from bot.core.times.parsing import future_time, local_time, normalize_words
from bot.core.times.windows import windows_close_at
from bot.core.units import DAY_US, HOUR_US, MINUTE_US, SECOND_US

MAX_DAYS = 7
_MAX_AHEAD_US = MAX_DAYS * DAY_US
_PER_NODE_US, _SHORTEST_US, _LONGEST_US = 30 * MINUTE_US, 4 * HOUR_US, 12 * HOUR_US  # of the default window
_OVERNIGHT_US = 18 * HOUR_US  # `--at 22:00 --until 06:00` is a night; `--at 02:00 --until 01:00` is a mistake


def is_rollout(command: Command) -> bool:
    return isinstance(command.args, Args)


def pin_window(
    command: Command, requirements: ApprovalRequirements, node_count: int, now_us: int, user_zone: str
) -> Command:
    """Return the command with instants as its times, and with its end and zone filled in.

    Raises:
        UserError: The nodes or times are invalid, or the policy does not allow the window.
    """
    args: Args = command.args
    zone, now_us = ZoneInfo(args.zone or user_zone), now_us - now_us % SECOND_US
    start, end = _parts(args)
    start_us = future_time(start, args.at, now_us, zone) if args.at else now_us
    if start_us < now_us:
        raise UserError(IN_THE_PAST.format(option=f"--at {args.at}", now=_show(now_us, zone)))
    if start_us > now_us + _MAX_AHEAD_US:
        raise UserError(TOO_FAR.format(word=args.at, days=MAX_DAYS))
    if args.until or end:
        until_us = _parse_until(end, args, now_us, start_us, zone)
    else:
        count = len(args.nodes.names) if args.nodes else node_count
        waiting_s = requirements.cooldown_s + requirements.approve_within_s if args.at is None else 0
        length_us = min(max(count * _PER_NODE_US, _SHORTEST_US), _LONGEST_US) + (waiting_s + args.soak_s) * SECOND_US
        until_us = start_us - start_us % MINUTE_US + length_us - length_us % HOUR_US
    if args.all == bool(args.nodes):
        text = _ALL_AND_NODES.format(word=args.nodes) if args.nodes else WHICH_NODES
        raise UserError(text.format(action=command.action.name))
    closes_us = windows_close_at(requirements.start_hours, start_us, until_us)
    if closes_us == start_us or (end and closes_us < until_us):
        text = OUTSIDE_SCHEDULED_HOURS if requirements.scheduled_hours else OUTSIDE_HOURS
        raise UserError(text.format(time=_show(closes_us, zone), hours=" · ".join(requirements.start_hours)))
    if now_us + requirements.cooldown_s * SECOND_US >= closes_us:
        raise UserError(WITHIN_COOLDOWN.format(minutes=requirements.cooldown_s // 60))
    at = When.at(start_us, zone) if args.at else None
    return replace(command, args=replace(args, at=at, until=When.at(closes_us, zone), zone=Zone(zone.key)))


def _parts(args: Args) -> tuple[Moment | None, Moment | None]:
    """Return the start and the end, each None if it is not given or not understood. Both use a zone named in --at."""
    start, end = (parse_window(normalize_words(args.at)) if args.at else None) or (None, None)
    if not args.until:
        return start, end
    if end:
        raise UserError(_TWO_ENDS.format(word=args.at))
    end = parse_moment(normalize_words(args.until))
    if start and start.clock and end and end.clock:
        if _is_named(end.zone) and not start.zone:
            raise UserError(_ZONE_OF_END.format(word=args.until))
        end = replace(end, zone=start.zone) if _is_named(start.zone) and not end.zone else end
    return start, end


def _is_named(zone: str) -> bool:
    """Tell `CET` from the `Z` or `+01:00` of a timestamp, which applies to that timestamp alone."""
    return len(zone) > 1 and zone[0].isalpha()


def _parse_until(end: Moment | None, args: Args, now_us: int, start_us: int, zone: ZoneInfo) -> int:
    words = args.until or args.at or ""
    until_us = future_time(end, words, now_us, zone, start_us)
    if until_us <= now_us:
        option = "--until" if args.until else "--at"
        raise UserError(IN_THE_PAST.format(option=f"{option} {words}", now=_show(now_us, zone)))
    if until_us > start_us + _MAX_AHEAD_US:
        raise UserError(TOO_LONG.format(days=MAX_DAYS))
    is_time_of_day = bool(end and end.clock and not end.has_day)
    has_wrapped = is_time_of_day and local_time(until_us, zone).date() > local_time(start_us, zone).date()
    if until_us <= start_us or (has_wrapped and until_us - start_us > _OVERNIGHT_US):
        text = ENDS_BEFORE_START if args.until else _WINDOW_REVERSED
        raise UserError(text.format(word=words, start=_show(start_us, zone)))
    return until_us


def _show(at_us: int, zone: ZoneInfo) -> str:
    return f"{local_time(at_us, zone):%Y-%m-%d %H:%M} {zone.key}"


def pinned_line(command: Command) -> str:
    """Return the line of a command whose times or guests were pinned. It means the same whoever parses it."""
    line = format_line(" ".join(dict.fromkeys((command.action.name, command.subcommand.name))), command.args)
    line += f" --cluster {command.cluster}" if command.cluster else ""
    line += " --dry-run" if command.dry_run else ""
    for option, value in (("--ticket", command.ticket), ("--reason", command.reason)):
        with suppress(UserError):  # the request stores both anyway
            longer = f"{line} {option} {shlex.quote(value)}"
            line = longer if value and tokenize(longer) == [*tokenize(line), option, value] else line
    return line


WHICH_NODES = Text("Give either --all or a list of nodes, as in /pve-cluster {action} NODE,NODE")
IN_THE_PAST = Text("{option} is in the past. It is now {now}")
TOO_FAR = Text("--at {word} is more than {days} days ahead. Make the request closer to that date")
TOO_LONG = Text("--until must be within {days} days of the start")
ENDS_BEFORE_START = Text("--until {word} is not after the start, {start}. For a later day, add the date or weekday")
OUTSIDE_HOURS = Text(
    "The policy allows this only during {hours}, and {time} is outside those hours. Change --at or --until, or ask "
    "the bot's administrator to set scheduled_hours in the policy"
)
OUTSIDE_SCHEDULED_HOURS = Text(
    "The policy allows scheduled runs only during {hours}, and {time} is outside those hours. Change --at or --until"
)
WITHIN_COOLDOWN = Text("The window ends before the policy's cooldown of {minutes} min would. Set a later --until")
_ALL_AND_NODES = Text(
    "“{word}” was read as a node, but --all is given too. Remove one of them or, if the word is part of an option's "
    "value, put that value in quotes"
)
_TWO_ENDS = Text("--at {word} already has an end. Remove it, or remove --until")
_ZONE_OF_END = Text("--until {word} names a time zone, and --at does not. Name it in --at too, or use --zone")
_WINDOW_REVERSED = Text(
    "The window {word} does not end after its start, {start}. For a later day, add the date or weekday to its end"
)
