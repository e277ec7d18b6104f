"""`check` says who may do what, and finds the changes that nobody can request or approve."""

import pytest

from bot.cli.check.rights import check_rights
from bot.config.loader import load
from tests.cli.shell import NODES, SLACK, Shell
from tests.support.secured_config import secure

PEOPLE = '[people.alice]\naccounts = ["T1/U1"]\n[people.bob]\naccounts = ["T1/U2"]'
RULE = """[[policy]]
risks = ["change", "destructive"]
groups = ["operators"]
approvals = [{ group = "operators" }]
approvals_except = ["updates refresh"]"""
GUESTS_FOR_DEVS = '[[policy]]\nactions = ["guest"]\ngroups = ["devs"]'
DELEGATION = """[[delegation]]
groups = ["devs"]
pools = ["dev"]
tags = ["scratch"]
actions = ["guest start", "guest reboot"]
confirm_alone = ["guest reboot"]"""
TWO_TEAMS = '[[policy]]\nactions = ["reboot"]\napprovals = [{ group = "devs" }]'


@pytest.fixture
def rights(tmp_path):
    def rights(operators, devs='people = ["T1/U3"]', *rules):
        groups = f"[groups.operators]\n{operators}\n[groups.devs]\n{devs}"
        config = load(Shell(tmp_path).configure(SLACK, NODES, PEOPLE, groups, secure(tmp_path, RULE), *rules).config)
        lines = {}
        for finding in check_rights(config, {}):
            lines.setdefault(finding.code, []).append(finding.text.render("en"))
        return {code: "\n".join(texts) for code, texts in lines.items()}

    return rights


def test_changes_are_listed_by_who_requests_and_approves(rights):
    found = rights('people = ["alice", "bob"]')
    assert found.keys().isdisjoint({"check.no-requester", "check.no-approver", "check.routine", "check.break-glass"})
    assert "The group operators has: alice, bob" in found["check.group-members"]
    assert "members of operators request and confirm: updates" in found["check.rights-confirmed"]
    assert "with the approval of 1 other member of operators" in found["check.rights-approved"]
    assert " guest *," in found["check.rights-approved"]
    assert "poweroff" not in found["check.rights-approved"]  # off until a rule names it


def test_second_rule_that_locks_everyone_out(rights):
    found = rights('people = ["alice", "bob"]', 'people = ["T1/U3"]', GUESTS_FOR_DEVS)
    assert "no members of devs who are also in operators, so nobody can request: guest" in found["check.no-requester"]


@pytest.mark.parametrize("devs", ['people = ["T1/U1"]', 'usergroups = ["S1"]'])
def test_second_rule_that_somebody_may_satisfy(rights, devs):
    assert "check.no-requester" not in rights('people = ["alice", "bob"]', devs, GUESTS_FOR_DEVS)


def test_one_person_under_two_names_cannot_approve(rights):
    assert "check.no-approver" in rights('people = ["alice", "T1/U1"]')


def test_one_person_fills_one_quota(rights):
    both = 'people = ["alice", "bob"]'
    assert rights(both, both, TWO_TEAMS)["check.no-approver"].endswith(": reboot")
    assert "check.no-approver" not in rights(both, 'people = ["T1/U3"]', TWO_TEAMS)


def test_a_delegation_is_listed_with_its_guests(rights):
    found = rights('people = ["alice", "bob"]', 'people = ["T1/U3"]', DELEGATION)
    guests = "only for pool dev, tag scratch"
    approved = (
        "members of devs request, with the approval of 1 other member of operators/devs: guest reboot, guest start"
    )
    assert f"{guests}, {approved}" in found["check.rights-approved"]
    assert found["check.routine"].endswith(
        f"{guests}, the requester confirms these alone if the plan is routine: guest reboot"
    )
    assert f"{guests}, members of devs can read: guests, history list, requests list" in found["check.rights-read"]


def test_a_delegation_that_nobody_can_use(rights):
    assert (
        "operators/devs: guest reboot, guest start"
        in rights("people = []", 'people = ["T1/U3"]', DELEGATION)["check.no-approver"]
    )
    assert "members of devs" in rights('people = ["alice", "bob"]', "people = []", DELEGATION)["check.no-requester"]


def test_a_rule_that_enables_one_subcommand_is_listed(rights):
    rule = '[[policy]]\nactions = ["power off"]\napprovals = [{ group = "devs" }]'
    assert rights('people = ["alice", "bob"]', "people = []", rule)["check.no-approver"].endswith(
        ": expected set --fence, power off, recover --fence"
    )


def test_silencing_an_alert_is_not_said_to_need_approval(rights):
    found = rights('people = ["alice", "bob"]')
    silencing = "ack end, ack set, guests dismiss, snooze end, snooze set, tasks dismiss"
    assert found["check.rights-no-approval"].endswith(f"operators need no approval or confirmation for: {silencing}")
    assert not any(word in found["check.rights-approved"] for word in ("ack ", "snooze", "dismiss"))


def test_routine_changes_are_listed_unless_another_rule_has_approvals(rights):
    routine = "self_confirm_routine = true"  # it continues the operators' rule
    other = '[[policy]]\nactions = ["pmxcfs"]\napprovals = [{ group = "devs" }]'
    found = rights('people = ["alice", "bob"]', 'people = ["T1/U3"]', routine, other)
    assert "guest migrate" in found["check.routine"]
    assert "pmxcfs" not in found["check.routine"]
    assert found["check.routine-overridden"].endswith("of devs even if the plan is routine: pmxcfs backup")


def test_break_glass_is_listed_with_its_users_and_reviewers(rights):
    glass = '[break_glass]\ngroup = "devs"\nchannel = "C0ALARMS"\nwindow_min = 30'
    line = rights('people = ["alice", "bob"]', 'people = ["T1/U3"]', glass)["check.break-glass"]
    assert all(
        part in line for part in ("members of devs can use", "C0ALARMS", "Reviewers: members of operators", "30 min")
    )


def test_readers_of_the_log_are_listed_by_level(rights):
    reading = '[audit.reading]\neverybody = "own"\n[audit.reading.groups]\ndevs = "all"'
    found = rights('people = ["alice", "bob"]', 'people = ["T1/U3"]', reading)
    widest, narrowest = found["check.rights-audit"].splitlines()
    assert "members of devs have the level `all`" in widest
    assert "members of operators" in narrowest
    assert "`own`" in narrowest
