"""An identical open request is shown instead of created again."""

from dataclasses import replace

import pytest

from bot.approvals.limits import MAX_PENDING_PER_PERSON
from bot.approvals.messages import InteractionType
from bot.approvals.request import State, Trigger
from bot.approvals.requirements import ApproverQuota
from bot.cli.do import _exit_code, _json
from bot.commands.policy import Rule
from bot.core.events import EventType
from bot.core.i18n import UserError
from bot.demo.cluster.model.state import Power
from bot.services.command_intake import store_handled
from bot.store import SqlLedger
from tests.services.waits.duplicates_helpers import REBOOT, ask, reply
from tests.support.builders import ALICE, BOB, CAROL

pytestmark = pytest.mark.integration
START = "guest start 103"  # needs only its requester


def shown(site, line, user=ALICE):
    """Return the ID of the request that is shown instead, or None if a new one would be created."""
    handled = ask(site, line, user)
    assert bool(handled.filing) != bool(handled.answer.duplicate), handled.answer
    return handled.answer.duplicate and handled.answer.duplicate.id


def without_glass(site):
    handler = replace(site.bot.handler, approvals=replace(site.bot.approvals, glass_group=""))
    site.bot = replace(site.bot, handler=handler)


@pytest.mark.parametrize(
    "line", [REBOOT, START, "guest snapshot 200", "guest backup 100", "reboot pve03", "update --all"]
)
def test_double_tap(site, line):
    first = site.submit(line)
    site.clock.advance(120)
    assert shown(site, line) == first


@pytest.mark.parametrize(
    ("first", "second"),
    [
        (REBOOT, "guest reboot MAIL"),
        ("guest reboot mail", "guest reboot vm:200 --cluster pve-prod"),
        ("guest shutdown web,300", 'guest shutdown 100,wiki --reason "it hangs"'),
    ],
)
def test_spelling_does_not_matter(site, first, second):
    id_ = site.submit(first)
    assert shown(site, second, BOB) == id_


@pytest.mark.parametrize("line", [REBOOT, "guest snapshot 200"])
@pytest.mark.parametrize("state", [State.APPROVED, State.RUNNING, State.INDETERMINATE])
def test_every_open_state_counts(site, line, state):
    without_glass(site)
    first = site.approved(line) if state is State.APPROVED else site.hold(line)
    if state is State.INDETERMINATE:
        site.move(first, Trigger.LOSE)
    assert shown(site, line, BOB) == first


def test_run_is_shown_instead_of_a_refusal_for_its_effects(site):
    first = site.hold("reboot pve03")
    site.cluster.power("pve03", Power.OFF)
    assert shown(site, "reboot pve03", BOB) == first
    assert ask(site, "reboot pve03 --dry-run").answer.blocked


def test_only_the_second_person_can_approve_from_the_reply(site):
    first = site.submit(REBOOT)
    assert "form/approve" not in str(reply(site, REBOOT, ALICE))
    assert "form/approve" in str(reply(site, REBOOT, BOB))
    assert not site.get(first).votes
    with pytest.raises(UserError, match="Someone else"):
        site.act(InteractionType.APPROVE, first, ALICE)
    assert site.get(site.approve(first)).state is State.APPROVED


def test_duplicate_is_named_before_the_limit_of_pending_requests(site):
    for number in range(MAX_PENDING_PER_PERSON - 1):
        site.submit(f"guest snapshot 300 s{number}x")
    last = site.submit(REBOOT)
    assert shown(site, REBOOT) == last


def test_shell_exits_with_1_and_names_the_request(site):
    first = site.submit(REBOOT)
    handled = ask(site, REBOOT, BOB, "cli")
    assert _exit_code(handled) == 1
    document = _json(handled)
    assert (document["ok"], document["request"]) == (False, None)
    assert document["duplicate_of"] == {"request": first, "state": "pending", "requester": "alice"}


def test_request_stored_during_the_planning_is_shown(site):
    late = ask(site, "guest reboot mail", BOB)
    first = site.submit(REBOOT)
    ledger = SqlLedger(site.engine, site.clock)
    stored = store_handled(
        late,
        lambda done: site.bot.requests.file(done.filing, done.event) if done.filing else ledger.record(done.event),
        site.bot.handler.show_duplicate,
    )
    assert (stored.filing, stored.answer.duplicate.id) == (None, first)
    assert stored.event.kind is EventType.REQUEST_REFUSED
    assert not ledger.verify().problem


@pytest.mark.parametrize(
    ("first", "second"),
    [
        (REBOOT, "guest reboot 300"),
        (REBOOT, "guest shutdown 200"),
        ("guest shutdown 200", "guest shutdown 200 --force"),
        ("guest shutdown 200,300", "guest shutdown 200"),
        ("guest snapshot 200 first", "guest snapshot 200 second"),
        ("update --all", "update --all --until 23:00"),
        ("update --all --at 22:00", "update --all --at 23:00"),
    ],
)
def test_other_arguments_are_no_duplicate(site, first, second):
    site.submit(first)
    assert shown(site, second) is None


def test_reason_is_not_taken_for_a_rollouts_end(site):
    first = site.submit("update --all --until 23:00")
    assert shown(site, "update --all") == first
    assert shown(site, 'update --all --reason "cannot wait until Monday"') == first


def test_dry_run_is_no_duplicate(site):
    site.submit(REBOOT)
    assert ask(site, f"{REBOOT} --dry-run").answer.report.plan


def test_other_cluster_is_no_duplicate(site):
    site.submit(REBOOT)
    site.renamed_to = "pve-test"
    site.bot = site.new_bot()
    assert shown(site, REBOOT) is None


def test_ended_or_overdue_request_is_no_duplicate(site):
    site.act(InteractionType.CANCEL, site.submit(REBOOT), ALICE)
    site.submit(REBOOT)
    site.clock.advance(4 * 3600)
    assert shown(site, REBOOT) is None


def test_run_that_is_being_stopped_is_no_duplicate(site):
    site.act(InteractionType.STOP, site.hold("guest shutdown 200,300"))
    assert shown(site, "guest shutdown 200,300") is None


def test_outdated_request_is_no_duplicate(site):
    site.submit(REBOOT)
    site.nodes.keys["pve02"] = "SHA256:new"
    second = site.submit(REBOOT)
    assert shown(site, REBOOT) == second


@pytest.mark.parametrize("is_approved", [False, True])
@pytest.mark.parametrize(("between", "is_duplicate"), [("guest snapshot 200", False), ("guest snapshot 300", True)])
def test_later_change_to_the_guest_calls_for_another_request(site, between, is_duplicate, is_approved):
    submit = site.approved if is_approved else site.submit
    first = submit(REBOOT)
    site.clock.advance(1)
    submit(between)
    assert shown(site, REBOOT) == (first if is_duplicate else None)


def test_earlier_change_to_the_guest_does_not(site):
    site.approved("guest snapshot 200")
    site.clock.advance(1)
    last = site.approved(REBOOT)
    assert shown(site, REBOOT) == last


def test_request_that_only_its_requester_can_confirm_blocks_nobody(site):
    first = site.submit(START)
    assert shown(site, START, BOB) is None
    assert f"also open as request {first} by alice" in str(reply(site, START, BOB))


@pytest.mark.parametrize("rule", [Rule(approvals=(ApproverQuota("ops", 2),)), Rule(cooldown_s=600)])
def test_break_glass_gets_its_own_request_if_an_approval_would_not_do(site, rule):
    site.restart((*site.rules, rule))
    first = site.submit(REBOOT)
    own = site.submit(REBOOT, BOB)
    assert shown(site, REBOOT, BOB) == own
    site.act(InteractionType.BREAK_GLASS, own, BOB, "outage")
    site.act(InteractionType.CANCEL, own, BOB)
    without_glass(site)
    assert shown(site, REBOOT, BOB) == first


def test_break_glass_gets_past_the_cooldown_of_an_approved_request(site):
    site.restart((*site.rules, Rule(cooldown_s=600)))
    site.approved(REBOOT)
    assert shown(site, REBOOT) is None


def test_break_glass_gets_past_an_outcome_that_its_user_cannot_resolve(site):
    lost = site.hold(REBOOT)
    site.move(lost, Trigger.LOSE)
    assert (shown(site, REBOOT, ALICE), shown(site, REBOOT, BOB)) == (None, lost)


def test_emergency_is_not_kept_back_by_its_unknown_outcome(site):
    without_glass(site)
    line = "guest shutdown 200 --force"
    first = site.hold(line)
    assert shown(site, line) == first
    site.move(first, Trigger.LOSE)
    assert shown(site, line) is None


def test_user_learns_nothing_of_a_request_that_they_may_not_see(site):
    both = ALICE.groups | CAROL.groups
    site.restart([replace(rule, groups=both) if rule.groups else rule for rule in site.rules])
    first = site.submit(REBOOT)
    assert shown(site, REBOOT, CAROL) == first
    site.restart((*site.rules, Rule(actions=frozenset({"requests"}), groups=ALICE.groups)))
    site.submit(REBOOT)
    handled = ask(site, REBOOT, CAROL)
    assert (handled.answer.duplicate, handled.answer.notice) == (None, None)
    assert "alice" not in (handled.answer.refusal or handled.answer.message).render("en")
