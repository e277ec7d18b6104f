"""Which plans an operator confirms alone, under the policy that `init` writes."""

from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from bot.app.factories.base import _rule, all_actions, config_snapshot
from bot.approvals.requirements import ANYONE, REQUESTER, ApproverQuota
from bot.approvals.routine import is_routine, with_verdict
from bot.approvals.staleness import stale_reason
from bot.cli.init import config_file, template
from bot.cluster.measures import MissedChange, NewerDisk, OpenMeasures, Origin, RecoveredGuest
from bot.commands import policy
from bot.commands.replies.help import examples_of, with_help
from bot.commands.syntax.parser import parse
from bot.config.loader import ConfigError
from bot.core.action import Finding, Severity, as_context
from bot.core.bmc import Power
from bot.core.i18n import verbatim
from bot.core.plan import parse_plan
from bot.demo.cluster.model import votes
from bot.demo.cluster.model.defects import NONE
from bot.demo.cluster.model.guests import GuestSpec
from bot.demo.cluster.simulated import SimulatedCluster
from bot.slack.views.request_card import render_card
from tests.actions.guest.commands_helpers import HA, ONE_OFF, TOGETHER, ask, in_ha, locked
from tests.actions.guest.resume_helpers import FREED
from tests.actions.patch_day.harness import PLAIN
from tests.actions.power_boot_helpers import recovered
from tests.actions.recover.helpers import DEAD, FIRST, SECOND, sample_site
from tests.demo.request_cards import blocks_text
from tests.support.builders import ALICE, NOON_US, make_request
from tests.support.fake_bmcs import TIMEOUT, FakeBmcs
from tests.support.in_process import Result, build_processor
from tests.support.simulated_nodes import SimulatedNodes

pytestmark = pytest.mark.integration

NEW = template.render("lab", '{ name = "pve01", host = "192.0.2.1" }')
OLD = "\n".join(line for line in NEW.splitlines() if not line.startswith("self_confirm_routine"))
OPERATOR = replace(ALICE, groups=frozenset({"operators"}))
ALONE = [REQUESTER]
COLLEAGUE = ["operators"]
MIGRATE = "guest migrate 100 pve02"
TAKEN = OpenMeasures(missed=(MissedChange(Origin(1), (1, 2), "pve03", (101,)),))


def load(text):
    return config_file.validate(Path("config.toml"), text)


RULES = tuple(map(_rule, load(NEW).policy))
OLD_RULES = tuple(map(_rule, load(OLD).policy))


def nodes_in(state=PLAIN):
    return SimulatedNodes(SimulatedCluster(state, defects=NONE, pace=0))


def processor(nodes=None, rules=RULES, **options):
    return replace(build_processor(nodes or nodes_in(), **options), rules=rules)


def propose(line, nodes=None, rules=RULES, **options):
    answer = processor(nodes, rules, **options).process(line, OPERATOR)
    assert answer.proposal, Result(answer).text
    return answer.proposal


def approvers(proposal):
    return [slot.group for slot in proposal.requirements.slots]


def record_of(measures):
    """Return a record in which pve03 was seen without guests before it went silent."""
    measures = replace(measures, last_guests={"pve03": ()})
    return lambda: SimpleNamespace(
        measures=measures, at_us=NOON_US, with_running_step=lambda _observed: measures, store=lambda _observed: None
    )


def healthy():
    site = sample_site()
    site.cluster.power(DEAD, "on")
    return site


def with_partner(sid):
    site = healthy()
    site.write_file("ha/resources.cfg", f"vm: 130\n\n{sid.replace(':', ': ')}\n\n")
    site.write_file("ha/rules.cfg", f"resource-affinity: pair\n\tresources vm:130,{sid}\n\taffinity positive\n")
    return site


def with_job(site, text):
    site.write_file("replication.cfg", text)
    return site


@pytest.mark.parametrize(
    ("line", "state", "expected"),
    [
        (MIGRATE, PLAIN, ALONE),
        (MIGRATE, HA, ALONE),
        (MIGRATE, ONE_OFF, ALONE),
        ("guest migrate 100,200 pve03", PLAIN, ALONE),
        ("guest migrate 100,102,200 pve03", PLAIN, COLLEAGUE),
        ("guest migrate 200,101 pve03", in_ha("vm:101", "stopped"), COLLEAGUE),
        ("guest migrate 200,100 pve03", TOGETHER, COLLEAGUE),
        ("guest start 101,201", PLAIN, ALONE),
        ("guest start 101,201", ONE_OFF, COLLEAGUE),
        ("guest start 101", PLAIN, ALONE),
        ("guest unlock 200", locked(200, "backup"), ALONE),
        ("guest thaw 100,200", replace(locked(100, "backup"), unthawed_guests=frozenset({100, 200})), ALONE),
        ("guest resume 100,101", FREED, ALONE),
        ("guest resume 100", FREED.with_power("pve03", Power.OFF), COLLEAGUE),
        ("guest resume 100 --accept unchecked", FREED, COLLEAGUE),
        ("pmxcfs backup", ONE_OFF, ALONE),
        ("updates refresh", PLAIN, ALONE),
        (MIGRATE, TOGETHER, COLLEAGUE),
        (f"{MIGRATE} --accept memory", PLAIN, COLLEAGUE),
        ("guest migrate 102 pve02", PLAIN, COLLEAGUE),
        ("guest migrate 102 pve02", in_ha("ct:102"), COLLEAGUE),
        ("guest migrate 101 pve02", PLAIN, COLLEAGUE),
        ("guest migrate 101 pve02", in_ha("vm:101", "stopped"), COLLEAGUE),
        ("guest start 101", ONE_OFF, COLLEAGUE),
        ("guest start 101 --accept memory", PLAIN, COLLEAGUE),
        ("guest shutdown 100", PLAIN, COLLEAGUE),
        ("guest reboot 100", PLAIN, COLLEAGUE),
    ],
)
def test_the_plan_decides(line, state, expected):
    assert approvers(propose(line, nodes_in(state))) == expected


@pytest.mark.parametrize(
    ("line", "build", "expected"),
    [
        (f"guest migrate 133 {SECOND}", healthy, ALONE),
        (f"guest migrate 130 {SECOND}", lambda: with_partner("vm:131"), ALONE),
        (f"guest migrate 130 {SECOND}", lambda: with_partner("ct:132"), COLLEAGUE),
        ("replication disable 133-0", sample_site, ALONE),
        ("replication disable 133-0", recovered, ALONE),
        ("replication disable 133-0", healthy, COLLEAGUE),
        ("replication disable 133-0,111-0", sample_site, COLLEAGUE),
        (
            "replication disable 133-0",
            lambda: with_job(sample_site(), f"local: 133-0\n\ttarget {FIRST}\n\tremove_job full\n"),
            COLLEAGUE,
        ),
    ],
)
def test_replication_and_affinity(line, build, expected):
    assert approvers(propose(line, build())) == expected


@pytest.mark.parametrize("guests", ["101", "101,201"])
@pytest.mark.parametrize(("power", "expected"), [(Power.OFF, ALONE), (TIMEOUT, COLLEAGUE)])
def test_only_a_bmc_rules_out_a_copy_on_a_silent_node(guests, power, expected):
    options = {"bmcs": FakeBmcs({"pve03": power}), "load_measures": record_of(TAKEN)}
    assert approvers(propose(f"guest start {guests}", nodes_in(ONE_OFF), **options)) == expected


@pytest.mark.parametrize("guests", ["101", "101,201"])
def test_a_silent_node_that_is_on_refuses_the_start_of_its_former_guest(guests):
    options = {"bmcs": FakeBmcs({"pve03": Power.ON}), "load_measures": record_of(TAKEN)}
    answer = processor(nodes_in(ONE_OFF), **options).process(f"guest start {guests}", OPERATOR)
    assert [finding.code for finding in answer.report.findings if finding.blocks] == ["guest.may-run-elsewhere"]
    assert approvers(propose(f"guest start {guests} --accept unchecked", nodes_in(ONE_OFF), **options)) == COLLEAGUE


@pytest.mark.parametrize(
    ("vmid", "measures", "expected"),
    [
        (201, TAKEN, ALONE),
        (101, OpenMeasures(recovered=(RecoveredGuest(Origin(1), 101, "pve02", "pve01"),)), ALONE),
        (101, OpenMeasures(recovered=(RecoveredGuest(Origin(1), 101, "pve03", "pve01"),)), COLLEAGUE),
        (101, OpenMeasures(newer_disks=(NewerDisk(Origin(1), 101, "pve03", "pve01"),)), COLLEAGUE),
        (101, OpenMeasures(unread=verbatim("damaged")), COLLEAGUE),
    ],
)
def test_a_silent_node_counts_only_if_it_may_have_this_guest(vmid, measures, expected):
    proposal = propose(f"guest start {vmid}", nodes_in(ONE_OFF), load_measures=record_of(measures))
    assert approvers(proposal) == expected
    assert "guest.copy-not-checked" in {finding.code for finding in proposal.plan.findings}


def test_a_start_under_a_forced_quorum_needs_a_colleague():
    site = sample_site()
    site.cluster.power(FIRST, "off")
    site.cluster.change(lambda now: votes.force(now, SECOND, 1))
    assert approvers(propose("guest start 121", site)) == COLLEAGUE


def test_a_start_whose_memory_is_not_checked_needs_a_colleague():
    plan = ask("guest start 101", PLAIN, ("cluster-resources", '"type"', "")).plan
    assert "guest.memory-not-checked" in {finding.code for finding in plan.findings}
    assert not is_routine(with_verdict(plan, None))


def test_a_vm_with_the_default_disk_migrates_live():
    """The installer's LVM-thin storage, and a disk without discard."""
    guest = GuestSpec(100, "qemu", "web", "pve01", storage="local-lvm")
    proposal = propose(MIGRATE, nodes_in(replace(PLAIN, layout=replace(PLAIN.layout, guests=(guest,)))))
    assert "evacuate.disks-inflate" in [finding.code for finding in proposal.plan.findings]
    assert approvers(proposal) == ALONE


def test_a_protected_vm_migrates_live():
    assert approvers(propose(MIGRATE, protected_guests=frozenset({100}))) == ALONE


@pytest.mark.parametrize(
    ("level", "code", "expected"),
    [
        (Severity.WARNING, "placement.cpu-differs", False),
        (Severity.WARNING, "placement.added-later", False),
        (Severity.NOTE, "placement.disks-not-checked", False),
        (Severity.NOTE, "placement.not-checked", False),
        (Severity.NOTE, "placement.not-compared", False),
        (Severity.NOTE, "placement.ovs-not-checked", False),
        (Severity.NOTE, "placement.raw-options-not-checked", False),
        (Severity.NOTE, "placement.hardware-not-checked", False),
        (Severity.WARNING, "placement.memory-limits", False),
        (Severity.WARNING, "evacuate.older-target", False),
        (Severity.WARNING, "evacuate.disks-copied", True),
        (Severity.WARNING, "guest.migration-failed-before", True),
        (Severity.WARNING, "pause.downtime", False),
        (Severity.UNKNOWN, "ha.added-later", False),
        (Severity.WARNING, "", False),
    ],
)
def test_findings_decide(level, code, expected, monkeypatch):
    monkeypatch.setattr("tests.support.plan_findings.is_classified", lambda _finding: True)  # one code is made up
    plan = replace(propose(MIGRATE).plan, findings=(Finding(level, verbatim("").with_code(code)),))
    assert is_routine(with_verdict(plan, None)) is expected


@pytest.mark.parametrize("code", ["tasks.unresolved", "link.down"])
def test_a_health_warning_stays_routine(code, monkeypatch):
    monkeypatch.setattr("tests.support.plan_findings.is_classified", lambda _finding: True)
    warning = Finding(Severity.WARNING, verbatim("").with_code(code))
    plan = propose(MIGRATE).plan
    assert is_routine(with_verdict(replace(plan, findings=tuple(as_context([warning]))), None))
    assert not is_routine(with_verdict(replace(plan, findings=(warning,)), None))


def test_every_step_must_be_a_live_migration():
    steps = (*propose(MIGRATE).plan.steps, *propose("guest shutdown 100").plan.steps)
    plan = replace(propose(MIGRATE).plan, steps=steps, findings=())
    assert not is_routine(with_verdict(plan, None))


def test_no_verdict_loosens_a_command_outside_the_list():
    actions = all_actions()
    lines = [line for action in actions.values() for line in examples_of(action)]
    loosened = set()
    for line in (*lines, "audit export --public", "history export --public", "guest start 101", "guest unlock 101"):
        command = parse(line, actions)
        before = policy.requirements_for(command, "lab", OLD_RULES)
        assert policy.requirements_for(command, "lab", OLD_RULES, is_routine=True) == before
        assert policy.requirements_for(command, "lab", RULES) == before
        if policy.requirements_for(command, "lab", RULES, is_routine=True) != before:
            loosened.add(f"{command.action.name} {command.subcommand.name}")
    assert loosened == {
        "audit export",
        "history export",
        "guest start",
        "guest resume",
        "guest thaw",
        "guest unlock",
        "guest backup",
        "guest snapshot",
        "guest migrate",
        "pmxcfs backup",
        "replication disable",
    }


def test_other_rules_still_apply():
    other = policy.Rule(actions=frozenset({"guest"}), approvals=(ApproverQuota("network"),))
    assert approvers(propose(MIGRATE, rules=(*RULES, other))) == ["network"]
    assert propose(MIGRATE, rules=(replace(RULES[0], cooldown_s=60),)).requirements.cooldown_s == 60


def test_the_setting_covers_only_what_its_rule_matches():
    rules = (replace(RULES[0], clusters=frozenset({"test"})), policy.Rule(actions=frozenset({"guest"})))
    assert approvers(propose(MIGRATE, rules=rules)) == [ANYONE]
    assert processor().process(MIGRATE, replace(ALICE, groups=frozenset())).refusal


def test_an_older_config_is_unchanged():
    proposal = propose(MIGRATE, rules=OLD_RULES)
    assert approvers(proposal) == COLLEAGUE
    assert "routine" not in proposal.plan.text
    assert ["routine" in config_snapshot(load(text))["policy"] for text in (OLD, NEW)] == [False, True]


def test_the_setting_needs_groups():
    with pytest.raises(ConfigError, match="self_confirm_routine: add groups"):
        load(NEW.replace('groups = ["operators"]\n', "", 1))


def test_a_reload_only_tightens_an_open_request():
    routine = propose(MIGRATE)
    earlier = propose(MIGRATE, rules=OLD_RULES)
    stored = parse_plan(routine.plan.text)
    assert processor().current_requirements(stored) == routine.requirements
    assert processor(rules=OLD_RULES).current_requirements(stored) == earlier.requirements
    assert processor().current_requirements(earlier.plan) == earlier.requirements


@pytest.mark.parametrize(
    ("line", "before", "after", "why"),
    [
        ("guest start 101", nodes_in, lambda: nodes_in(ONE_OFF), "pve03"),
        ("replication disable 133-0", sample_site, healthy, "knows of no newer disks"),
    ],
)
def test_the_verdict_is_taken_again_before_the_run(line, before, after, why):
    proposal = propose(line, before())
    stored = parse_plan(proposal.plan.text)
    assert stale_reason(stored, processor(before()).replanner.replan(stored, proposal.requirements).plan) is None
    fresh = processor(after(), load_measures=record_of(TAKEN)).replanner.replan(stored, proposal.requirements).plan
    reason = stale_reason(stored, fresh)
    assert reason.code == "policy.no-longer-routine"
    assert why in reason.render("en")


@pytest.mark.parametrize(("vmid", "needs"), [(100, "the requester"), (102, "operators")])
def test_a_dry_run_names_who_is_needed(vmid, needs):
    assert processor().process(f"guest migrate {vmid} pve02 --dry-run", OPERATOR).report.needs.render("en") == needs


def test_a_requester_without_slack_asks_a_colleague():
    shell = replace(processor(), shell_only=frozenset({OPERATOR.person}))
    proposal = shell.process(MIGRATE, OPERATOR).proposal
    assert approvers(proposal) == COLLEAGUE
    assert shell.current_requirements(proposal.plan) == proposal.requirements


@pytest.mark.parametrize(("rules", "routine", "approved"), [(RULES, 7, 5), (OLD_RULES, 0, 12), ((), 0, 6)])
def test_help_follows_the_policy(rules, routine, approved):
    answer = replace(processor(rules=rules), actions=with_help(all_actions())).process("help guest", OPERATOR)
    text = " ".join(Result(answer).text.split())
    assert (text.count("confirmation if routine"), text.count("(needs approval)")) == (routine, approved)


@pytest.mark.parametrize(("rules", "button"), [(RULES, "approve"), (OLD_RULES, "form/approve")])
@pytest.mark.parametrize("line", ["guest start 121", f"guest migrate 133 {SECOND}", f"guest migrate 130,133 {SECOND}"])
def test_a_routine_plan_takes_one_tap(line, rules, button):
    proposal = propose(line, healthy(), rules)
    card = render_card(make_request(made=proposal.plan, requirements=proposal.requirements), NOON_US, "en")
    assert card.blocks[-1]["elements"][0]["action_id"] == button
    text = blocks_text(card.blocks)
    for words in ("waiting for confirmation", "Can confirm: alice, without a second person"):
        assert (words in text) is (rules is RULES)
    for words in ("waiting for approval", "Approvers:"):
        assert (words in text) is (rules is OLD_RULES)
