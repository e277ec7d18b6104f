"""Who may request and approve a change under a `[[delegation]]`, and what binds its run."""

from dataclasses import replace

import pytest

from bot.approvals.requirements import REQUESTER, can_approve, can_view, describe_approvers, parse_requirements
from bot.approvals.staleness import stale_reason
from bot.commands import policy
from bot.core.action import Finding, Severity, Subject
from bot.core.delegation import DELEGABLE
from bot.core.i18n import verbatim
from bot.core.identity import MembershipStatus
from bot.core.plan import parse_plan
from bot.core.secure_setup import SecureSetup
from bot.demo.cluster.model import thin_pools
from bot.demo.cluster.model.state import Power
from tests.actions.guest.ha_effects_helpers import BALANCER
from tests.actions.patch_day.harness import PatchDay
from tests.support.delegated_cluster import (
    ALONE,
    DELEGATION,
    OPERATORS_RULE,
    POOLED,
    POOLS,
    configured,
    member_of,
    with_files,
)
from tests.support.in_process import Result, build_processor
from tests.support.simulated_nodes import SimulatedNodes

pytestmark = pytest.mark.integration

DEV = member_of("devs")
OPERATOR = member_of("operators", name="olive")
CONFIG = OPERATORS_RULE + DELEGATION
TEAM = "operators / devs"
CONFIRMS = "the requester"
BY_TAG = '[[delegation]]\ngroups = ["devs"]\ntags = ["WEB"]\nactions = ["guest reboot", "guest backup"]\n'
QA = '[[delegation]]\ngroups = ["qa"]\npools = ["qa"]\nactions = ["guest reboot"]\n'
TOGETHER = {"ha/rules.cfg": "resource-affinity: pair\n\tresources vm:100,ct:102\n\taffinity positive\n"}


class Site(PatchDay):
    def __init__(self, text=CONFIG, state=POOLED, **options):
        super().__init__(state)
        self.processor = configured(build_processor(SimulatedNodes(self.cluster), **options), text)

    def answer(self, line, user=DEV):
        return Result(self.processor.process(line, user))

    def propose(self, line, user=DEV):
        result = self.answer(line, user)
        assert result.answer.proposal, result.text
        return result.answer.proposal

    def needs(self, line, user=DEV):
        proposal = self.propose(line, user)
        assert self.processor.current_requirements(parse_plan(proposal.plan.text)) == proposal.requirements
        assert parse_requirements(proposal.requirements.text) == proposal.requirements
        return describe_approvers(proposal.requirements).render("en")

    def refusal(self, line, user=DEV):
        answer = self.answer(line, user).answer
        assert answer.proposal is None
        assert answer.report is None
        return answer.refusal

    def recheck(self, proposal):
        plan = parse_plan(proposal.plan.text)
        return stale_reason(plan, self.processor.replanner.replan(plan, proposal.requirements).plan)

    def set_pools(self, text):
        self.cluster.change(lambda state: with_files(state, {"user.cfg": text}))

    def set_tags(self, vmid, *tags):
        layout = self.cluster.situation.layout
        guests = tuple(replace(guest, tags=tags) if guest.id == vmid else guest for guest in layout.guests)
        self.change(layout=replace(layout, guests=guests))


def in_ha(files):
    return with_files(POOLED, {"ha/resources.cfg": "vm: 100\n\nct: 102\n\nvm: 300\n\n", **files})


def test_every_guest_subcommand_is_classified():
    subcommands = {f"guest {name}" for name in policy.ACTION_POLICIES["guest"].risks}
    assert set(DELEGABLE) == subcommands - {"guest restore"}


@pytest.mark.parametrize(
    "line",
    ["guest reboot 100", "guest start 101", "guest reboot 100,102,200", "guest backup 100,200", "guest snapshot 100"],
)
def test_another_member_or_an_operator_approves(line):
    site = Site()
    assert site.needs(line) == TEAM
    proposal = site.propose(line)
    people = [DEV, OPERATOR, member_of("devs", name="dev2"), member_of("qa", name="q"), member_of("#C1", name="c")]
    approvers = [user.name for user in people if can_approve(user, proposal.requirements, DEV.person)]
    assert approvers == ["olive", "dev2"]
    assert site.recheck(proposal) is None


def test_the_card_names_the_pool_and_the_tags():
    note = Site().answer("guest reboot 100,200").finding("policy.delegated")
    expected = "Delegated to devs: 100 in pool dev with the tag web; 200 in pool dev/web with the tag web"
    assert note.text.render("en") == expected


@pytest.mark.parametrize("guests", ["300", "100,300", "202", "301", "ct:300"])
def test_a_foreign_guest_is_refused_like_a_missing_one(guests):
    assert Site().refusal(f"guest reboot {guests}").code == "guest.unknown-id"


@pytest.mark.parametrize(
    ("guests", "code"),
    [
        ("300", "delegation.not-delegated"),
        ("100,qemu300", "delegation.not-delegated"),
        ("999", "guest.unknown-id"),
    ],
)
def test_a_delegate_who_reads_the_cluster_learns_that_a_guest_is_foreign(guests, code):
    assert Site().refusal(f"guest reboot {guests}", member_of("devs", "#C1")).code == code


def test_a_name_selects_only_among_the_delegated_guests():
    layout = POOLED.layout
    names = {100: "app", 300: "app", 200: "shop", 301: "shops"}
    guests = tuple(replace(guest, name=names.get(guest.id, guest.name)) for guest in layout.guests)
    site = Site(state=replace(POOLED, layout=replace(layout, guests=guests)))
    assert site.needs("guest reboot shop") == TEAM
    proposal = site.propose("guest reboot APP,shop --force --reason 'it hangs'")
    assert proposal.plan.line == "guest reboot 100,200 --force --reason 'it hangs'"
    assert site.recheck(proposal) is None
    assert site.refusal("guest reboot app", member_of("operators", "devs")).code == "guest.ambiguous-name"
    assert "301" not in site.refusal("guest start shops").render("en")


@pytest.mark.parametrize(
    ("text", "line", "code"),
    [
        (CONFIG, "guest delsnapshot 100 before", "delegation.not-included"),
        (CONFIG + BY_TAG, "guest shutdown 300", "delegation.not-for-guest"),
        (CONFIG, "reboot pve01", "policy.private"),
        (CONFIG, "ha add 100", "policy.private"),
        (CONFIG + 'clusters = ["other"]', "guest reboot 100", "policy.private"),
        (OPERATORS_RULE + QA, "guest reboot 202", "policy.private"),
        (
            CONFIG + '[[policy]]\nactions = ["guest reboot"]\nreason = true',
            "guest reboot 100",
            "policy.reason-required",
        ),
    ],
)
def test_what_a_delegation_does_not_give(text, line, code):
    assert Site(text).refusal(line).code == code


@pytest.mark.parametrize(
    "standing", sorted(set(MembershipStatus) - {MembershipStatus.MEMBER, MembershipStatus.OPERATOR}, key=str)
)
def test_only_full_members_are_delegates(standing):
    assert Site().refusal("guest reboot 100", replace(DEV, standing=standing))


def test_the_setup_must_allow_changes():
    site = Site()
    proposal = site.propose("guest reboot 100")
    working = site.processor
    for fields, code in (
        ({"is_read_only": True}, "policy.read-only"),
        ({"setup": SecureSetup(has_audit_key=False)}, "policy.no-audit-key"),
    ):
        site.processor = replace(working, **fields)
        assert site.refusal("guest reboot 100").code == code
        assert site.processor.current_requirements(proposal.plan) != proposal.requirements


def test_a_protected_guest_stays_protected():
    assert Site(CONFIG + ALONE, protected_guests=frozenset({100})).answer("guest reboot 100").answer.blocked


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("guest start 101", CONFIRMS),
        ("guest reboot 100", CONFIRMS),
        ("guest reboot 100,102 --timeout 30", CONFIRMS),
        ("guest shutdown 102", CONFIRMS),
        ("guest migrate 100 pve02", CONFIRMS),
        ("guest snapshot 100", TEAM),
        ("guest reboot 100 --force", TEAM),
        ("guest reboot 100 --force --timeout 30", TEAM),
        ("guest shutdown 100,200 --force", TEAM),
        ("guest start 101 --accept memory", "operators"),
        ("guest migrate 100 pve02 --accept network", TEAM),
        ("guest migrate 102 pve02", TEAM),
    ],
)
def test_confirm_alone(line, expected):
    site = Site(CONFIG + ALONE)
    assert site.needs(line) == expected
    assert site.recheck(site.propose(line)) is None


@pytest.mark.parametrize(
    ("line", "files"),
    [
        ("guest migrate 100 pve02", TOGETHER),
        ("guest shutdown 102", {"datacenter.cfg": BALANCER}),
        ("guest start 101", {"datacenter.cfg": BALANCER}),
    ],
)
def test_what_makes_ha_move_another_guest_needs_someone_who_may_see_it(line, files):
    site = Site(CONFIG + ALONE, in_ha(files))
    assert site.needs(line) == "operators"
    assert "HA may move another guest" in site.answer(line).finding("policy.not-routine").text.render("en")


def test_a_confirmed_change_does_not_run_once_ha_may_move_another_guest():
    site = Site(CONFIG + ALONE, in_ha({}))
    proposal = site.propose("guest shutdown 200")
    site.cluster.change(lambda state: with_files(state, {"datacenter.cfg": BALANCER}))
    assert site.recheck(proposal).code == "policy.no-longer-routine"


def test_only_an_operator_accepts_a_full_pool():
    guests = [
        replace(guest, storage="local-lvm") if guest.id in {100, 300} else guest for guest in POOLED.layout.guests
    ]
    site = Site(CONFIG + ALONE, replace(POOLED, layout=replace(POOLED.layout, guests=tuple(guests))))
    site.cluster.change(lambda state: thin_pools.with_free(state, "pve03", 1 << 30))
    assert site.answer("guest migrate 100 pve03").answer.blocked
    assert site.needs("guest migrate 100 pve03 --accept space") == "operators"

    proposal = site.propose("guest migrate 100 pve03 --accept space")
    as_in_0_11 = replace(proposal.plan, accepted=(), command=None)
    assert site.processor.current_requirements(as_in_0_11) == proposal.requirements


@pytest.mark.parametrize(("is_context", "expected"), [(True, CONFIRMS), (False, "operators")])
def test_a_warning_about_another_guest_counts_only_if_the_change_causes_it(is_context, expected, monkeypatch):
    monkeypatch.setattr("tests.support.plan_findings.is_classified", lambda _finding: True)
    site = Site(CONFIG + ALONE)
    plan = site.propose("guest reboot 100").plan
    text = verbatim("").with_code("tasks.unresolved")
    warning = Finding(Severity.WARNING, text, subject=Subject(guests=(300,)), is_context=is_context)
    stored = parse_plan(replace(plan, findings=(*plan.findings, warning)).text)
    assert describe_approvers(site.processor.current_requirements(stored)).render("en") == expected


def test_a_plan_for_the_team_does_not_run_once_ha_may_move_another_guest():
    site = Site(CONFIG, in_ha({}))
    proposal = site.propose("guest shutdown 200")
    site.cluster.change(lambda state: with_files(state, {"datacenter.cfg": BALANCER}))
    assert site.recheck(proposal).code == "delegation.reaches-further"


def test_a_guest_in_ha_is_rebooted_alone():
    assert Site(CONFIG + ALONE, in_ha({})).needs("guest reboot 100") == CONFIRMS


def test_a_node_that_is_off_is_no_obstacle():
    assert Site(CONFIG + ALONE, POOLED.with_power("pve01", Power.OFF)).needs("guest reboot 200") == CONFIRMS


def test_a_list_is_confirmed_alone_only_if_each_guest_is():
    site = Site(CONFIG + ALONE + BY_TAG)
    assert site.needs("guest reboot 100") == CONFIRMS
    assert site.needs("guest reboot 100,300") == TEAM


def test_a_list_belongs_to_one_group():
    both = member_of("devs", "qa")
    site = Site(CONFIG + QA)
    assert site.needs("guest reboot 202", both) == "operators / qa"
    assert site.refusal("guest reboot 100,202", both).code == "delegation.several-groups"


@pytest.mark.parametrize(
    ("rules", "together", "alone"),
    [
        ("", "devs", CONFIRMS),
        ('[[policy]]\ngroups = ["operators"]\nrisks = ["change", "destructive"]\n', TEAM, CONFIRMS),
        (OPERATORS_RULE + "self_confirm_routine = true\n", TEAM, CONFIRMS),
        (OPERATORS_RULE.replace('" }', '", count = 2 }'), f"2 of: {TEAM}", CONFIRMS),
        (OPERATORS_RULE + '[[policy]]\napprovals = [{ group = "security" }]\n', f"{TEAM} and security", "security"),
    ],
)
def test_the_team_stands_in_only_for_the_operators(rules, together, alone):
    assert Site(rules + DELEGATION).needs("guest start 101") == together
    assert Site(rules + DELEGATION + ALONE).needs("guest start 101") == alone


def test_the_team_sees_its_request_on_a_restricted_cluster():
    site = Site('[[policy]]\ngroups = ["operators"]\n' + DELEGATION)
    assert can_view(DEV, site.propose("guest reboot 100").requirements)
    assert not can_view(DEV, site.propose("guest reboot 100", OPERATOR).requirements)


def test_an_operators_plan_is_unchanged():
    delegating, plain = (Site(text).propose("guest reboot 100", OPERATOR) for text in (CONFIG, OPERATORS_RULE))
    assert (delegating.plan.text, delegating.requirements.text) == (plain.plan.text, plain.requirements.text)
    assert "alternatives" not in plain.requirements.text


def test_an_operator_in_the_team_loses_nothing():
    both = member_of("operators", "devs")
    site = Site(OPERATORS_RULE + "self_confirm_routine = true\n" + DELEGATION + 'confirm_alone = ["guest reboot"]')
    assert site.needs("guest start 101", both) == CONFIRMS
    assert site.needs("guest reboot 100", both) == CONFIRMS
    assert site.needs("guest reboot 300", both) == "operators"


def test_without_a_slack_account_nobody_confirms_alone():
    site = Site(CONFIG + ALONE)
    site.processor = replace(site.processor, shell_only=frozenset({DEV.person}))
    proposal = site.propose("guest reboot 100", replace(DEV, standing=MembershipStatus.OPERATOR))
    assert REQUESTER not in [quota.group for quota in proposal.requirements.slots]


@pytest.mark.parametrize("line", ["guest reboot 200", "guest reboot 100,200", "guest backup 100,200"])
@pytest.mark.parametrize("pools", [POOLS.replace("::200::", "::1200,2000::"), POOLS.replace("dev/web", "prod"), ""])
def test_a_guest_that_has_left_the_pool_is_not_touched(line, pools):
    site = Site()
    proposal = site.propose(line)
    last = [step for step in proposal.plan.steps if not step.wait][-1]
    site.set_pools(pools)
    assert "no longer in pool" in site.recheck(proposal).render("en")
    assert not site.run_step(last)
    assert "pool of guest 200" in site.output
    site.set_pools(POOLS)
    assert site.run_step(last), site.output


def test_a_guest_that_has_lost_its_tag_is_not_touched():
    site = Site(OPERATORS_RULE + BY_TAG)
    proposal = site.propose("guest reboot 300")
    (step,) = proposal.plan.steps
    site.set_tags(300, "web-old", "test")
    assert "no longer has the tag web" in site.recheck(proposal).render("en")
    assert not site.run_step(step)
    site.set_tags(300, "new", "Web")
    site.set_pools("")
    assert site.recheck(proposal) is None
    assert site.run_step(step), site.output


@pytest.mark.parametrize("line", ["guest rollback 200 before", "guest delsnapshot 100,200 before"])
def test_snapshots_of_a_guest_that_has_left_are_kept(line):
    site = Site(CONFIG.replace('"guest backup"', '"guest rollback", "guest delsnapshot"') + ALONE)
    for step in site.propose("guest snapshot 100,200 before").plan.steps:
        assert site.run_step(step), site.output
    assert site.needs(line) == TEAM

    proposal = site.propose(line)
    assert site.recheck(proposal) is None
    site.set_pools(POOLS.replace("::200::", "::::"))
    first = next(step for step in proposal.plan.steps if step.on == "pve02")
    assert not site.run_step(first)
    assert "pool of guest 200" in site.output
