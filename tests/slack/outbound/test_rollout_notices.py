"""The messages about a rollout and its children. Run with -s to read them."""

from dataclasses import replace

import pytest

from bot.app.factories.base import all_actions
from bot.approvals.messages import CARD_LINK_KEY
from bot.approvals.request import Progress, State
from bot.cluster.packages.checks import NEW_CONFIGS
from bot.commands.syntax.parser import parse
from bot.core.action import Finding, Report, Severity
from bot.core.i18n import verbatim
from bot.core.rollout import GuestImpact
from bot.demo.slack.kit.lint import lint_blocks
from bot.slack.outbound.notices import RequestNotices
from bot.slack.views.rollout_report import NEWER_CODE, build_report, rest_command
from tests.demo.request_cards import blocks_text
from tests.slack.rollout_samples import KERNEL, START_US, child, rollout
from tests.support.builders import NOON_US

NOTICES = RequestNotices(lambda: NOON_US)
ALICE = rollout().requester.user
THREAD = f"C1#all/{ALICE}"


def ended(state, **fields):
    return rollout(state=state, **{"ended_us": START_US + 1, "why": verbatim("The cause"), **fields})


def text_of(message):
    assert lint_blocks(message.payload["blocks"], "message") == []
    print(f"\n--- to {message.to}\n{blocks_text(message.payload['blocks'])}")  # noqa: T201
    return blocks_text(message.payload["blocks"])


def commands_of(message):
    rows = (block["elements"] for block in message.payload["blocks"] if block["type"] == "actions")
    return [button["value"] for row in rows for button in row]


def test_final_report_gives_packages_kernel_duration_and_downtime_per_node():
    parent = ended(State.SUCCEEDED, guests=GuestImpact((101,)))
    newer = Finding(Severity.NOTE, verbatim("pve02 has a newer openssl").with_code(NEWER_CODE))
    children = [child(parent, 0), child(parent, 1, findings=(newer,)), child(parent, 2, is_skipped=True)]
    report, direct = NOTICES.rollout_ended(parent, children)
    assert (report.to, direct.to) == (THREAD, ALICE)
    text = text_of(report)
    assert f"12 packages · kernel {KERNEL} · 5 min 0 s · shut down: 101 (down for at most 4 min 0 s" in text
    assert "pve03: skipped" in text
    assert "newer openssl" in text
    assert commands_of(report) == []


def test_report_of_32_nodes_is_one_message():
    parent = ended(State.SUCCEEDED, count=32, guests=GuestImpact(tuple(range(100, 130)), tuple(range(200, 230))))
    messages = replace(NOTICES, language="fr").rollout_ended(parent, [child(parent, n) for n in range(32)])
    assert [message.to for message in messages] == [THREAD, ALICE]


@pytest.mark.parametrize(
    ("state", "done"), [(State.SUCCEEDED, 32), (State.FAILED, 20), (State.ABORTED, 1), (State.EXPIRED, 0)]
)
def test_direct_message_has_the_cluster_every_node_and_a_link(state, done):
    parent = ended(state, count=32)
    messages = NOTICES.rollout_ended(parent, [child(parent, n) for n in range(done)])
    [direct] = (message for message in messages if message.to == ALICE)
    text = text_of(direct)
    assert parent.cluster in text.splitlines()[0]
    assert text.splitlines()[1:] == text_of(messages[0]).splitlines()[1:]
    assert all(work.node in text for work in parent.plan.scope.nodes)
    assert direct.payload[CARD_LINK_KEY].items() >= {"request": parent.id, "channel": parent.channel}.items()


def test_halt_reaches_requester_and_approvers_with_cause_leftovers_and_the_rest():
    parent = ended(State.FAILED)
    failed = child(parent, 1, State.FAILED, done=2, last=Progress.FAILED, why=verbatim("dpkg failed"))
    messages = NOTICES.rollout_ended(parent, [child(parent, 0), failed])
    assert [message.to for message in messages] == [THREAD, ALICE, "UBOB"]
    for message in messages:
        text = text_of(message)
        assert all(part in text for part in ("halted", "The cause", "dpkg failed", "pve02 is not back in service"))
        assert text.index("not back in service") < text.index("The cause")
        assert "Updated: pve01. Not updated: pve02, pve03" in text
        back, rest, later = (parse(line, all_actions()) for line in commands_of(message))
        assert (back.action.name, back.args.node) == ("return", "pve02")
        assert (rest.args.nodes.names, rest.args.at, rest.args.soak) == (("pve02", "pve03"), None, "5m")
        assert (rest.reason, rest.ticket) == ("patch day", "CHG-7")
        assert rest.args.until.instant_us == parent.plan.scope.until_us
        assert later == replace(rest, args=replace(rest.args, until=None))
        rest_label, later_label = (line[:29] for line in text.splitlines() if line.startswith("pve02,pve03:"))
        assert rest_label != later_label
        assert all(f"/pve-cluster {line.partition(' --ticket')[0]}" in text for line in commands_of(message)[1:])


@pytest.mark.parametrize(
    ("state", "done", "last", "codes", "rest"),
    [
        (State.SUPERSEDED, 0, Progress.TODO, set(), "pve01,pve02,pve03"),
        (State.FAILED, 0, Progress.FAILED, set(), "pve01,pve02,pve03"),
        (State.ABORTED, 3, Progress.REFUSED, {"node-out-of-service"}, "pve01,pve02,pve03"),
        (State.FAILED, 4, Progress.FAILED, {"node-out-of-service", "mixed-versions"}, "pve02,pve03"),
        (
            State.FAILED,
            3,
            Progress.FAILED,
            {"reboot-unconfirmed", "node-out-of-service", "mixed-versions"},
            "pve02,pve03",
        ),
        (State.INDETERMINATE, 3, Progress.UNKNOWN, {"outcome-unknown", "mixed-versions"}, "pve02,pve03"),
        (State.FAILED, 5, Progress.TODO, {"node-unconfirmed", "mixed-versions"}, "pve02,pve03"),
    ],
)
def test_leftovers_and_the_rest_follow_how_far_the_node_got(state, done, last, codes, rest):
    parent = ended(State.FAILED)
    report = build_report(parent, parent.plan.scope, [child(parent, 0, state, done=done, last=last)])
    assert {found.code.removeprefix("rollout.") for found in report.findings} == {"cause", *codes}
    assert report.commands[0].split()[1] == rest


def test_rest_of_one_node_is_still_a_rollout_and_keeps_a_window_that_lies_ahead():
    parent = ended(State.EXPIRED, ended_us=rollout().plan.scope.until_us)
    scope = parent.plan.scope
    plain = replace(parent, plan_text=replace(parent.plan, line="update --all --reboot --shutdown 101").text)
    last = rest_command(plain, scope, [child(parent, 0), child(parent, 1)])
    assert last == "update pve03 --reboot --shutdown 101 --if-boot b0070300"
    plain = replace(parent, plan_text=replace(parent.plan, line="update --all --shutdown 101").text)
    last = rest_command(plain, scope, [child(parent, 0), child(parent, 1)])
    assert last == "update pve03 --shutdown 101 --soak 600s"
    assert parse(last, all_actions()).args.soak_s == scope.soak_s
    assert rest_command(parent, scope, [child(parent, n) for n in range(3)]) == ""
    early = parse(rest_command(replace(parent, ended_us=NOON_US), scope, []), all_actions())
    assert (early.args.at.instant_us, early.args.until.instant_us) == (scope.start_us, scope.until_us)
    (advice,) = build_report(replace(parent, ended_us=NOON_US), scope, []).next
    assert advice.render("en").startswith("Request the rest for the same window: /pve-cluster update")


def test_open_and_cancelled_rollouts_get_no_report():
    assert NOTICES.rollout_ended(rollout(), []) == ()
    assert [message.to for message in NOTICES.rollout_ended(ended(State.CANCELLED), [])] == ["C1#all"]


def test_child_is_silent_unless_it_needs_a_person():
    parent = rollout()
    good, bad = Report(Severity.GOOD, verbatim("back")), Report(Severity.BAD, verbatim("still drained"))
    assert NOTICES.tell(child(parent, 0), good) == ()
    to_merge = Report(
        Severity.GOOD,
        verbatim("back"),
        findings=(Finding(Severity.NOTE, NEW_CONFIGS.format(node="pve01", files="/etc/x.dpkg-dist")),),
    )
    assert [message.to for message in NOTICES.tell(child(parent, 0), to_merge)] == [THREAD]
    assert NOTICES.ended(child(parent, 0), ()) == ()
    failed = child(parent, 0, State.FAILED, done=2, last=Progress.FAILED)
    assert NOTICES.ended(failed, ()) == ()
    assert [message.to for message in NOTICES.tell(failed, bad)] == [THREAD]
    lost = child(parent, 0, State.INDETERMINATE, done=2, last=Progress.UNKNOWN)
    assert [message.to for message in NOTICES.ended(lost, ("C1", "UBOB"))] == ["C1#all", ALICE, "UBOB"]


def test_child_that_outlasts_its_rollout_reports_its_own_result():
    late = child(ended(State.SUPERSEDED), 0)
    assert [message.to for message in NOTICES.tell(late, Report(Severity.GOOD, verbatim("back")))] == [THREAD]


def test_failed_recheck_reaches_the_requester():
    assert [message.to for message in NOTICES.rollout_rechecked(rollout(), [])] == [THREAD]
    messages = NOTICES.rollout_rechecked(rollout(), [verbatim("A new container runs")])
    assert [message.to for message in messages] == [THREAD, ALICE]
    assert "A new container runs" in text_of(messages[1])
