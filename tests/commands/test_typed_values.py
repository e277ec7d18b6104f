"""Times, durations, lists and reasons as people type them, from the command line to its arguments."""

import shlex

import pytest

from bot.commands.syntax.known_names import KnownNames
from bot.commands.syntax.parser import parse
from bot.commands.syntax.resolver import resolve
from bot.core.i18n import UserError
from bot.services.monitoring import snooze_actions
from tests.commands.rollout.window_helpers import WEDNESDAY, pin
from tests.support import in_process

ACTIONS = {**in_process.ACTIONS, **{action.name: action for action in snooze_actions.ACTIONS}}
KNOWN = KnownNames({"lab": dict.fromkeys(("pve01", "pve02", "mars"), ""), "west": {"n1": ""}}, "lab")
SUMMER = "2026-07-01T14:00+02:00"


def command(line):
    return parse(resolve(line, ACTIONS, KNOWN), ACTIONS)


def window(options, **settings):
    args = pin(resolve(f"update --all {options}", ACTIONS, KNOWN), **settings).args
    return args.at[8:16], args.until[8:16]


def each(table):
    return [(spelling, *rest) for spellings, *rest in table for spelling in spellings.split("|")]


@pytest.mark.parametrize(
    ("typed", "start"),
    each(
        [
            ("22h|22 h|22|22.00|22h00|22 heures|10pm|10 P.M.|ten pm|à 22h|ce soir à 10h|10h du soir", "25T22:00"),
            ("tonight at 10|10 o'clock tonight|this evening at 10:00|aujourd'hui à 22h|aujourd’hui 22h", "25T22:00"),
            ("2h|02|2 a.m.|2 AM|tonight at 2|2 in the morning|2h du matin|deux heures du matin", "26T02:00"),
            ("02:00 CET|2am cet|01:00 UTC|01:00Z|03:00 UTC+2|2am europe/paris|2h heure de Paris", "26T02:00"),
            ("8pm EST|8pm ET|8pm New York time|8pm America/New_York|20:00 GMT-5", "26T02:00"),
            ("midnight|minuit|tonight at midnight|ce soir à minuit|24:00|12 midnight|today midnight", "26T00:00"),
            ("half past 2 am|tonight at half past two|half past 2 in the morning", "26T02:30"),
            ("quarter to midnight|minuit moins le quart|a quarter to 12 tonight", "25T23:45"),
            ("2h moins le quart|deux heures moins le quart|quarter to 2am", "26T01:45"),
            ("noon|demain midi|tomorrow at 12pm", "26T12:00"),
            ("tomorrow night at 2|après-demain à 2h|27 novembre 2h|le 27 à 2h|Nov 27, 2am|27/11 02h", "27T02:00"),
            ("samedi à 22h|sam. 22h|Sat 10pm|on saturday at 22:00|10pm on Saturday|this saturday 22h", "28T22:00"),
            ("samedi 28 novembre à 22h|samedi 28 à 22h|samedi prochain à 22h|samedi soir 10h", "28T22:00"),
            ("saturday night at 2|samedi soir à 2h|dimanche 2h", "29T02:00"),
            ("1er décembre 2h|mar. 2h|next tuesday 2am|1 déc. 2026 à 02:00", "01T02:00"),
            ("in 1h30|dans une heure et demie|90 minutes from now|+90m|3:30pm|cet après-midi à 3h30", "25T15:30"),
            ("tonight 11:30|11.30pm|23 h 30|onze heures et demie du soir", "25T23:30"),
        ]
    ),
)
def test_start_in_every_quoting_style(typed, start):
    quoted = (f"--at={typed}", f'--at "{typed}"', f"--at « {typed} »", shlex.quote(f"--at={typed}"), f"—at {typed}")
    from_shell = shlex.join(["--at", *typed.split()])
    assert {window(f"{options} --no-reboot")[0] for options in (f"--at {typed}", from_shell, *quoted)} == {start}


@pytest.mark.parametrize(
    ("options", "start", "end"),
    each(
        [
            ("22:00-05:00|22:00 - 05:00|22:00–05:00|22h-5h|22-5|10pm-5am|10-5am|10pm to 5", "25T22:00", "26T05:00"),
            ("de 22h à 5h|entre 22h et 5h|between 22:00 and 05:00|22h --until 5h", "25T22:00", "26T05:00"),
            ("22:00 for 7 hours|22:00-05:00 tonight|tonight 10-5|21:00-04:00 UTC", "25T22:00", "26T05:00"),
            ("21:00 UTC --until 04:00|22h jusqu'à 5h|22:00 --until tomorrow at 5am", "25T22:00", "26T05:00"),
            ("sat 22:00-05:00|2026-11-28 22:00-05:00|samedi 22h à dimanche 5h", "28T22:00", "29T05:00"),
            ("2-5am saturday|saturday 02:00-05:00|samedi de 2h à 5h", "28T02:00", "28T05:00"),
            ("22h --until midnight", "25T22:00", "26T00:00"),
        ]
    ),
)
def test_window(options, start, end):
    assert window(f"--at {options}") == (start, end)


@pytest.mark.parametrize(
    ("options", "now", "cause"),
    [
        ("--at 2", WEDNESDAY, "could be 02:00 or 14:00"),
        ("--at half past 2", WEDNESDAY, "could be 02:30 or 14:30"),
        ("--at quarter to 12", WEDNESDAY, "could be 23:45 or 11:45"),
        ("--at samedi minuit et demi", WEDNESDAY, "start or the end of that day"),
        ("--at 22:00-0500", WEDNESDAY, "“22:00-0500” is not a recognized time"),
        ("--at tonight at 6", WEDNESDAY, "could be 06:00 or 18:00"),
        ("--at saturday midnight", WEDNESDAY, "start or the end of that day"),
        ("--at next saturday 22:00", WEDNESDAY, "on 2026-11-28 or on 2026-12-05"),
        ("--at 22:00-05:00 saturday", WEDNESDAY, "that of the start or of the end"),
        ("--at friday 28 nov 22:00", WEDNESDAY, "weekday is not that of 2026-11-28"),
        ("--at tomorrow morning 14:00", WEDNESDAY, "not in that part of the day"),
        ("--at this morning at 9", WEDNESDAY, "is in the past"),
        ("--at tomorrow", WEDNESDAY, "has no time of day"),
        ("--at 2 hours", WEDNESDAY, "write “in 2 hours”"),
        ("--at 14pm", WEDNESDAY, "“14pm” is not a valid time"),
        ("--at 02:00 IST", WEDNESDAY, "several time zones"),
        ("--at 02:00 CET", SUMMER, "Write CEST or Europe/Paris"),
        ("--at 02:00 europe/pari", WEDNESDAY, "“europe/pari” is not a time zone"),
        ("--at 02:00 XYZ", WEDNESDAY, "“XYZ” was read as a node"),
        ("--at next saturdy 22h", WEDNESDAY, "“next saturdy 22h” is not a recognized time"),
        ("--at 02:00 or 03:00", WEDNESDAY, "“02:00 or 03:00” is not a recognized time"),
        ("--at 22:00-05:00 --until 06:00", WEDNESDAY, "already has an end"),
        ("--at 22:00 --until 05:00 UTC", WEDNESDAY, "--at does not"),
        ("--at 02:00-01:00", WEDNESDAY, "does not end after its start"),
    ],
)
def test_ambiguous_or_wrong_time_is_refused_with_its_cause(options, now, cause):
    with pytest.raises(UserError) as refused:
        window(options, now=now)
    assert cause in refused.value.text.render("en")


def test_abbreviation_tells_which_repeated_hour():
    now = "2026-10-24T14:00+02:00"
    first, second = (pin(f"update --all --at 02:30 {name}", now=now).args.at for name in ("CEST", "CET"))
    assert (first, second) == ("2026-10-25T02:30+02:00", "2026-10-25T02:30+01:00")


def test_shared_abbreviation_means_the_readers_own_zone():
    assert window("--at 22:00 IST", zone="Asia/Kolkata")[0] == "25T22:00"


@pytest.mark.parametrize(
    ("line", "name", "value"),
    [
        ("update --all --zone europe/paris", "zone", "Europe/Paris"),
        ("update --all --zone new york", "zone", "America/New_York"),
        ("update --all --zone UTC+2", "zone", "Etc/GMT-2"),
        ("update --all --soak 1h30", "soak_s", 5400),
        ("update --all --soak un quart d'heure", "soak_s", 900),
        ("update --soak 2 hours pve01, pve02", "nodes", "pve01,pve02"),
        ("update --at 2 a.m. pve01 , pve02", "nodes", "pve01,pve02"),
        ("update pve01 --shutdown 101, 102", "shutdown", "101,102"),
        ("update pve01 --minutes 1h30", "minutes", 90),
        ("guest shutdown --timeout 5 min mars", "timeout", 300),
        ("tasks --days 2 weeks 101", "days", 14),
        ("links test 0 --node pve01 --seconds 20s", "seconds", 20),
        ("snooze --duration 1 day mars --reason x", "problem", ("mars",)),
    ],
)
def test_option_value(line, name, value):
    assert getattr(command(line).args, name) == value


def test_snooze_duration():
    assert command("snooze pve01 --duration 1h30 --reason x").args.duration.us == 5400 * 10**6
    with pytest.raises(UserError, match="“45 days” is not a duration"):
        command("snooze pve01 --duration 45 days --reason x")


def test_cluster_named_like_a_zone_stays_the_cluster():
    assert command("update --all --at 02:00 west").cluster == "west"


@pytest.mark.parametrize(
    ("line", "reason"),
    [
        ("update --all --reason patch day", "patch day"),
        ("update --reason patch day --all --at 2am", "patch day"),
        ("reboot pve01 --reason=carte mère d'origine, CVE-1 & co --dry-run", "carte mère d'origine, CVE-1 & co"),
        ("reboot pve01 --reason carte 'mère' dry-run", "carte mère"),
        ("reboot pve01 --reason same as pve02 last week", "same as pve02 last week"),
        ("reboot --reason kernel pve01", "kernel"),
        ("reboot pve01 --reason 'see --at 2 am' --dry-run", "see --at 2 am"),
        ("snooze pve01 --reason disk replaced", "disk replaced"),
        ("snooze pve01,pve02 --reason BIOS update", "BIOS update"),
        ("snooze all --reason BIOS update", "BIOS update"),
        ("snooze node.offline --reason waiting for parts", "waiting for parts"),
        ("snooze storage.full --reason known local", "known"),
        ("snooze backup.failed --reason known 101", "known"),
    ],
)
def test_unquoted_reason(line, reason):
    parsed = command(line)
    assert (parsed.reason or parsed.args.reason) == reason


@pytest.mark.parametrize(
    ("line", "cause"),
    [
        ("reboot pve01 --reason new kernel pve02", "put the reason in quotes"),
        ("update pve01 --reason kernel no reboot", "put the reason in quotes"),
        ("reboot pve01 --reason new kernel dry run", "put the reason in quotes"),
        ("reboot pve01 --reason new kernel west", "put the reason in quotes"),
        ("reboot pve01 --reason new kernel at 2am", "could be a start time"),
        ("update --all --reason patch tonight", "could be a start time"),
    ],
)
def test_unquoted_reason_that_could_hold_an_argument_is_refused(line, cause):
    with pytest.raises(UserError, match=cause):
        command(line)


@pytest.mark.parametrize("day", ["on saturday", "this weekend", "ce samedi"])
def test_coming_day_in_an_unquoted_reason_does_not_run_now(day):
    with pytest.raises(UserError, match=f"“{day}” could be a start time"):
        command(f"reboot pve01 --reason kernel {day}")
