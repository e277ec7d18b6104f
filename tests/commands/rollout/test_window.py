"""A rollout's syntax and times, and the hours that the policy allows."""

from dataclasses import replace

import pytest

from bot.approvals.requirements import parse_requirements
from bot.commands.policy import Rule, requirements_for
from bot.commands.rollout import window
from bot.commands.syntax.known_names import KnownNames
from bot.commands.syntax.parser import parse
from bot.commands.syntax.resolver import resolve
from bot.core.i18n import UserError
from bot.core.times import parsing as timeparse
from tests.commands.rollout.window_helpers import pin
from tests.support.in_process import ACTIONS

DAY, NIGHT = "Mon-Fri 08:00-18:00 Europe/Paris", "Mon-Sun 22:00-05:00 Europe/Paris"


def refusal(line, **options):
    with pytest.raises(UserError) as refused:
        pin(line, **options)
    return refused.value.text


@pytest.mark.parametrize(
    ("line", "is_rollout"),
    [
        ("update pve01", False),
        ("reboot pve01 --to pve02,pve03 --shutdown 101,102", False),
        ("update --to pve02,pve03 pve01", False),
        ("update --reason 'kernel, at last' pve01", False),
        ("update pve01,pve02", True),
        ("reboot --all", True),
        ("update pve01 --at=02:00", True),
    ],
)
def test_only_a_list_or_a_rollout_option_selects_the_rollout(line, is_rollout):
    command = parse(line, ACTIONS)
    assert window.is_rollout(command) is is_rollout
    assert command.subcommand.name == command.action.name


@pytest.mark.parametrize(
    ("typed", "resolved"),
    [
        ("update PVE01,pve02.example.com", "update pve01,pve02"),
        ("update --all lab --at tonight 2am", "update --all --at 'tonight 2am' --cluster lab"),
        ("reboot lab --at 02:00", "reboot lab --at 02:00"),
    ],
)
def test_names_are_resolved_as_for_one_node(typed, resolved):
    nodes = {"pve01": "10.0.0.1", "pve02": "10.0.0.2", **({"lab": "10.0.0.3"} if "reboot" in typed else {})}
    assert resolve(typed, ACTIONS, KnownNames({"lab": nodes}, "lab")) == resolved


@pytest.mark.parametrize(
    ("typed", "instant"),
    [
        ("02:00", "2026-11-26T02:00+01:00"),
        ("23:30", "2026-11-25T23:30+01:00"),
        ("tonight 2am", "2026-11-26T02:00+01:00"),
        ("tonight at 11:30 pm", "2026-11-25T23:30+01:00"),
        ("'tomorrow 12am'", "2026-11-26T00:00+01:00"),
        ("2am tomorrow", "2026-11-26T02:00+01:00"),
        ("demain 2h", "2026-11-26T02:00+01:00"),
        ("cette nuit 2h30", "2026-11-26T02:30+01:00"),
        ("sat 22:00", "2026-11-28T22:00+01:00"),
        ("wednesday 09:00", "2026-12-02T09:00+01:00"),
        ("27 nov 02:00", "2026-11-27T02:00+01:00"),
        ("2026-11-27 02:00", "2026-11-27T02:00+01:00"),
        ("2026-11-27T02:00:30Z", "2026-11-27T03:00:30+01:00"),
        ("2026-11-26T02:00-05:00", "2026-11-26T08:00+01:00"),
        ("in 2 hours", "2026-11-25T16:00:20+01:00"),
        ("now", "2026-11-25T14:00:20+01:00"),
    ],
)
def test_start_is_resolved_in_the_requesters_zone(typed, instant):
    assert pin(f"update --all --at {typed} --no-reboot").args.at == instant


@pytest.mark.parametrize(
    ("options", "nodes", "until"),
    [
        ("--at 02:00", 3, "2026-11-26T06:00+01:00"),
        ("--at 02:00", 16, "2026-11-26T10:00+01:00"),
        ("--at 02:00", 32, "2026-11-26T14:00+01:00"),
        ("--at 02:00 --soak 3h", 3, "2026-11-26T09:00+01:00"),
        ("", 3, "2026-11-25T22:00+01:00"),
        ("--at sat 22:00 --until 04:00", 3, "2026-11-29T04:00+01:00"),
        ("--at 02:00 --until friday 01:00", 3, "2026-11-27T01:00+01:00"),
    ],
)
def test_end_of_the_window(options, nodes, until):
    assert pin(f"reboot --all {options}", nodes=nodes).args.until == until


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ("--all --at today 09:00", window.IN_THE_PAST),
        ("--all --at 24 nov 09:00", window.IN_THE_PAST),
        ("--all --until yesterday 09:00", window.IN_THE_PAST),
        ("--all --at 2026-12-02 14:01", window.TOO_FAR),
        ("--all --at 9999-12-31 23:00", window.TOO_FAR),
        ("--all --until 2027-01-01 02:00", window.TOO_LONG),
        ("--all --at 02:00 --until 01:00", window.ENDS_BEFORE_START),
        ("--all --at 02:00 --until today 23:00", window.ENDS_BEFORE_START),
        ("--all --at soon", timeparse.NO_FUTURE_TIME),
        ("--all --at 25:00", timeparse.NO_SUCH_TIME),
        ("--at 02:00", window.WHICH_NODES),
    ],
)
def test_bad_window_is_refused(options, expected):
    assert refusal(f"update {options}").en == expected.en


@pytest.mark.parametrize("options", ["--soak 10", "--soak 2d", "--soak 1month", "--zone Pariss", "--zone ../etc"])
def test_bad_soak_or_zone_is_refused(options):
    with pytest.raises(UserError, match=options.split()[1]):
        parse(f"update --all {options}", ACTIONS)


@pytest.mark.parametrize(
    ("now", "expected"),
    [("2026-03-28T14:00+01:00", timeparse.TIME_SKIPPED), ("2026-10-24T14:00+02:00", timeparse.TIME_REPEATED)],
)
def test_time_that_daylight_saving_skips_or_repeats_needs_one_of_the_offered_offsets(now, expected):
    text = refusal("update --all --at 02:30", now=now)
    assert text.en == expected.en
    offered = text.render("en").rpartition(": ")[2].split(" or ")
    first, second = (pin(f"update --all --at {one}", now=now).args.at.instant_us for one in offered)
    assert second - first == 3600 * 1_000_000
    assert pin("update --all --at 03:30", now=now)


def test_stored_line_means_the_same_later_and_elsewhere():
    command = pin("""update pve02,pve01 --at tonight 2am --soak 5 min --drain --cluster lab --reason "Bob's kernel" """)
    line = window.pinned_line(command)
    assert parse(line, ACTIONS) == command
    assert pin(line, now="2026-11-25T23:00+01:00", zone="Asia/Tokyo") == command


def test_hours_alone_keep_a_rollout_within_them():
    rules = [Rule(hours=DAY)]
    assert refusal("update --all --at 02:00", rules=rules).en == window.OUTSIDE_HOURS.en
    assert refusal("update --all --until 19:00", rules=rules).en == window.OUTSIDE_HOURS.en
    assert pin("update --all", rules=rules).args.until == "2026-11-25T18:00+01:00"
    assert pin("update --all --at 15:00 --until 18:00", rules=rules)


def test_scheduled_hours_open_the_night_only_for_their_own_rule():
    rule = Rule(hours=DAY, scheduled_hours=NIGHT)
    assert pin("update --all --at 02:00", rules=[rule]).args.until == "2026-11-26T05:00+01:00"
    assert pin("update --all", rules=[rule]).args.until == "2026-11-25T18:00+01:00"
    assert refusal("update --all --at 19:00", rules=[rule]).en == window.OUTSIDE_SCHEDULED_HOURS.en
    assert refusal("update --all --at 02:00", rules=[rule, Rule(hours=DAY)]).en == window.OUTSIDE_SCHEDULED_HOURS.en


def test_scheduled_hours_leave_the_requirements_of_other_requests_as_they_were():
    rule = Rule(hours=DAY, scheduled_hours=NIGHT)
    single, scheduled = (parse(line, ACTIONS) for line in ("update pve01", "update pve01 --at 02:00"))
    before = requirements_for(single, "lab", [replace(rule, scheduled_hours="")]).text
    assert requirements_for(single, "lab", [rule]).text == before
    assert "scheduled" not in before
    stored = parse_requirements(requirements_for(scheduled, "lab", [rule]).text)
    assert (stored.hours, stored.start_hours) == ((DAY,), (NIGHT,))


def test_window_must_outlast_the_cooldown():
    assert refusal("update --all --until 14:30", rules=[Rule(cooldown_s=3600)]).en == window.WITHIN_COOLDOWN.en
