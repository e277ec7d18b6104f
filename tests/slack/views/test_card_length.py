"""Every kind of change has a short card and a complete full plan. Run with -s to read the cards."""

import re
from dataclasses import replace

import pytest

from bot.app.factories.base import all_actions
from bot.approvals.request import Progress, State
from bot.commands.plans.step_commands import changed_files, main_commands, missing_commands
from bot.commands.plans.summary import describe_preconditions, describe_quorum, fold_findings, group_steps
from bot.core.finding_traits import FindingTrait
from bot.core.preconditions import UNDESCRIBED, describe
from bot.slack.views.modals import fits_in_modal, render_request_modal
from bot.slack.views.request_card import CARD_OUTPUT_MAX, render_card
from bot.slack.views.request_summary import RISKS
from tests.demo.request_cards import blocks_text
from tests.slack.demo_plans import CREATE, JOIN, ON, SCENARIOS, demo_request
from tests.slack.request_strategies import all_text, missing_scripts, normalize
from tests.slack.views.card_length_helpers import card_text
from tests.support.builders import NOON_US

pytestmark = pytest.mark.integration
every_scenario = pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda one: f"{one[0]} {one[-1][:28]}")


def form_text(request, language="en"):
    return blocks_text(render_request_modal("approve", request, "C1", language)["blocks"])


@every_scenario
@pytest.mark.parametrize("language", ["en", "fr"])
def test_card_is_short_and_shows_every_risk(scenario, language):
    request = demo_request(scenario)
    text = card_text(request, language)
    print(f"\n--- {language}: {len(text)} characters\n{text}")  # noqa: T201
    risks = [finding for level in RISKS for finding in fold_findings(request.plan, level, language)]
    assert {risk.code for risk in risks} == {one.code for one in request.plan.findings if one.level in RISKS}
    for risk in (*risks, *(one for one in request.plan.findings if one.has(FindingTrait.CAUTION))):
        assert normalize(risk.text.render(language)) in normalize(text)
        if risk.fix and not risk.has(FindingTrait.OPTIONAL_ADVICE):
            assert normalize(risk.fix.render(language)) in normalize(text)
    assert len(text) <= (1_900 if (language, scenario[0]) == ("fr", "32-new") else 1_800)


@every_scenario
def test_card_stays_short_after_approval(scenario):
    request = demo_request(scenario)
    approved = replace(request, state=State.APPROVED, execute_by_us=request.approve_by_us)
    assert len(card_text(approved)) <= 1_800
    steps = tuple(replace(step, progress=Progress.DONE, output="output\n" * 1_000) for step in request.steps)
    for state in (State.RUNNING, State.SUCCEEDED):
        assert len(card_text(replace(request, state=state, steps=steps))) <= 1_800 + CARD_OUTPUT_MAX


@every_scenario
def test_preconditions_are_in_the_full_plan_and_not_on_the_card(scenario):
    request = demo_request(scenario)
    assert "Runs only if" not in card_text(request) + form_text(request)
    if conditions := describe_preconditions(request.plan.steps):
        shown = all_text(render_request_modal("plan", request, "C1", "en")["blocks"])
        assert normalize(conditions.render("en")) in normalize(shown)


@pytest.mark.parametrize("language", ["en", "fr"])
@pytest.mark.parametrize(
    ("scenario", "guests"),
    [
        (("ceph", ON, "ha add 200", "poweroff --all"), "100 qemu100, 102 lxc102, 200 qemu200, 202 lxc202, 300 qemu300"),
        (("ceph", ON, "poweroff pve02 --shutdown 202"), "202 lxc202"),
        (("ceph", ON, "ha add 202", "reboot pve02"), "202 lxc202"),
        (("ceph", ON, "ha add 202", "maintenance enter pve02"), "202 lxc202"),
        (("ceph", ON, "ha add 300", "update pve03 --shutdown 302"), "302 lxc302"),
        (("prod", "evacuate pve03"), "302 lxc302"),
        (("prod", "guest shutdown 100"), "100 qemu100"),
    ],
)
def test_card_names_the_guests_that_stop(scenario, guests, language):
    for render in (card_text, form_text):
        text = render(demo_request(scenario), language)
        assert any(guests in line for line in text.splitlines() if "⚠️" in line)
        assert not re.search(r"(qm|pct) (shutdown|start)(?! \d)", text)


def test_card_names_the_first_of_many_guests_and_counts_the_others():
    request = demo_request(("crowded", "poweroff --all"))
    guests = request.plan.preconditions["outage"]["guests"]
    named = ", ".join(f"{guest['id']} {guest['name']}" for guest in guests[:12])
    text = card_text(request)
    assert f"{named} (+{len(guests) - 12})" in text
    assert f"qm shutdown 100 (+{sum(guest['tool'] == 'qm' for guest in guests) - 1})" in text


def test_a_long_reason_does_not_displace_cautions():
    request = replace(demo_request(("new", CREATE)), reason="why " * 250)
    assert "can never be changed" in card_text(request)


def test_a_manual_edit_shows_its_diff_once():
    assert card_text(demo_request(("prod", ON, "corosync edit"))).count("+  token: 5000") == 1


def test_granting_and_revoking_a_login_are_not_folded():
    text = card_text(demo_request(("new", CREATE, f"{JOIN} --use-ssh")))
    assert text.count("/root/.ssh/authorized_keys") == text.count("/root/.ssh/known_hosts") == 2


@every_scenario
def test_full_plan_is_complete(scenario):
    request = demo_request(scenario)
    shown = normalize(all_text(render_request_modal("plan", request, "C1", "en")["blocks"]))
    assert fits_in_modal(request)
    assert missing_scripts(request.plan, shown) == []
    assert request.plan_hash in shown
    assert normalize(request.plan.undo.render("en")) in shown
    assert request.plan.text == request.plan_text


@every_scenario
def test_guards_and_scripts_are_described(scenario):
    for step in demo_request(scenario).plan.steps:
        title = step.title.render("en")
        assert UNDESCRIBED.render("en") not in [item.words.render("en") for item in describe(step.guard)], title
        assert missing_commands(step) == [], title
        assert step.wait or main_commands(step) or changed_files(step), title
        assert "$" not in "".join(main_commands(step)), title


HALF_COMMAND = re.compile(
    r"\$|…|^(ha-manager (migrate|set)|(qm|pct) \w+|apt-get install|systemctl (start|stop)|busctl call)( --\S+)*$"
    r"|^(tar -czf \S+|mount -o ro|pvecm add \S+|nft -f -)$|^(VACUUM|udp|create) "
)


@every_scenario
def test_commands_are_whole(scenario):
    request = demo_request(scenario)
    commands = [command for group in group_steps(request.plan) for command in group.commands]
    outline = re.findall(r"^   (\w.*?)(?: \(\+\d+\))?$", card_text(request), re.MULTILINE)
    assert [command for command in (*commands, *outline) if HALF_COMMAND.search(command)] == []
    # Only these scripts have key commands that cannot be completed. A restore's is too long, and its title has it all.
    hidden = [group.steps[0] for group in group_steps(request.plan) if not group.commands]
    assert {step.argv[3] for step in hidden if step.key_commands} <= {"pmxcfs-backup", "link-test", "restore-guest"}


@pytest.mark.parametrize(
    ("scenario", "command"),
    [
        (("no-lrm", "daemon start --node pve02"), "systemctl start --job-mode=ignore-requirements pve-ha-lrm"),
        (("prod", ON, "ha add 100", "guest migrate 100 pve03"), "ha-manager migrate vm:100 pve03"),
        (("sample", "guest migrate 133 new02"), "qm migrate 133 new02 --online --with-local-disks"),
    ],
)
def test_card_completes_a_scripts_command(scenario, command):
    assert command in card_text(demo_request(scenario))


@pytest.mark.parametrize(
    "scenario",
    [("prod", ON, "ha add 100", "guest migrate 100 pve03"), ("prod", ON, "maintenance enter pve03")],
    ids=lambda scenario: scenario[-1],
)
def test_read_only_script_does_not_cost_the_one_click_approval(scenario):
    card = render_card(demo_request(scenario), NOON_US, "en")
    assert (card.plan_file, "form/approve" in str(card.blocks)) == ("", False)


@every_scenario
def test_ids_harmless_notes_and_unchanged_quorum_are_only_in_the_full_plan(scenario):
    request = demo_request(scenario)
    plan = request.plan
    shown = normalize(card_text(request) + form_text(request))
    full = normalize(all_text(render_request_modal("plan", request, "C1", "en")["blocks"]))
    for detail in (
        request.requester.user,
        *(note.text.render("en") for note in plan.findings if note.has(FindingTrait.INFORMATIONAL)),
    ):
        assert normalize(detail) in full
        assert normalize(detail) not in shown
    if plan.before and plan.after and plan.before.quorate and plan.after.quorate:
        effect = describe_quorum(plan.before, plan.after, plan.findings).render("en")
        assert (normalize(effect) in shown) is (plan.before != plan.after)
        assert not (normalize("Quorum is kept") in shown and normalize("Quorum is lost") in shown)


@pytest.mark.parametrize("render", [card_text, form_text])
def test_losses_lead_then_downtime_then_the_steps(render):
    text = render(demo_request(("frozen-sample", "power new03 off", "recover new03 --fence")))
    places = [text.index(words) for words in ("without their changes", "kills these guests", "(BMC)", "Undo:")]
    assert places == sorted(places)


def test_scenarios_cover_every_registered_change():
    changes = {
        (action.name, subcommand.name)
        for action in all_actions().values()
        for subcommand in action.subcommands
        if subcommand.change
    }
    covered = {(request.plan.action, request.plan.subcommand) for request in map(demo_request, SCENARIOS)}
    assert changes - covered == {("audit", "export"), ("history", "export")}  # have no steps
