"""`remove --delete-replication` drops the jobs that tie guests to a dead node."""

import shlex

import pytest

from bot.actions.remove import plan
from bot.actions.remove.checks import check
from bot.actions.remove.facts import Args, Facts
from bot.actions.remove.report import failure_report
from bot.cluster.pve.guests.needs import NODES_DIR
from bot.core.action import NOT_YET
from bot.demo.cluster.guard import run_guard
from bot.demo.cluster.program import ProcessOutput
from tests.actions.remove.helpers import FILES, JOBS, PVE05, everywhere, findings, gather_facts

DELETING = Args(PVE05, delete_replication=True)


def with_job(owner: str, source: str, target: str) -> Facts:
    job = f"local: 100-0\n\ttarget {target}\n\tsource {source}\n\n"
    return gather_facts({**everywhere(JOBS, job), **everywhere(FILES, f"{NODES_DIR}/{owner}/qemu-server/100.conf\n")})


def commands(facts: Facts) -> list[str]:
    return [" ".join(step.argv[3:] if step.wait else step.argv) for step in plan.plan(DELETING, facts)]


@pytest.mark.parametrize(
    "ends", [("pve01", "pve01", "pve05"), ("pve01", "pve05", "pve01")], ids=["to the node", "about to be reversed"]
)
def test_the_refusal_offers_a_removal_that_deletes_the_job_last(ends: tuple[str, str, str]) -> None:
    facts = with_job(*ends)
    assert [found.command for found in findings(facts) if found.blocks] == ["remove pve05 --delete-replication"]
    found = check(DELETING, facts)
    assert not any(each.blocks for each in found)
    assert "remove.deletes-replication-jobs" in [each.code for each in found]
    assert commands(facts) == ["pvecm delnode pve05", "pvesr delete 100-0 --keep", "jobs-gone 100-0"]


def test_recover_button_protects_the_disks_of_a_replicated_guest() -> None:
    (refusal,) = (each for each in findings(with_job("pve05", "pve05", "pve01")) if each.code == "remove.has-guests")
    assert [button for _, button in refusal.fix.suggestions()] == ["recover pve05"]


def test_job_without_a_guest_is_dropped_at_once() -> None:
    facts = gather_facts(everywhere(JOBS, "local: 999-0\n\ttarget pve01\n\tsource pve05\n\tdisable 1\n\n"))
    assert commands(facts) == ["pvecm delnode pve05", "pvesr delete 999-0 --force"]


@pytest.mark.parametrize(("mode", "option"), [("full", "--keep"), ("local", "--force")])
def test_removal_that_is_stuck_is_forced(mode: str, option: str) -> None:
    assert f"pvesr delete 100-0 {option}" in commands(with_job("pve01", f"pve01\n\tremove_job {mode}", "pve05"))


def test_job_of_a_guest_on_an_offline_node_is_not_awaited() -> None:
    assert commands(with_job("pve09", "pve09", "pve05")) == ["pvecm delnode pve05", "pvesr delete 100-0 --keep"]


@pytest.mark.parametrize(
    ("config", "code"),
    [
        (ProcessOutput("local: 100-0\n\tremove_job local\n"), NOT_YET),
        (ProcessOutput("local: 100-01\n\nlocal: 1100-0\n"), 0),
        (ProcessOutput(exit=1), NOT_YET),
    ],
)
def test_wait_ends_once_the_job_is_gone(config: ProcessOutput, code: int) -> None:
    wait = plan.plan(DELETING, with_job("pve01", "pve01", "pve05"))[-1]
    assert run_guard(shlex.join(wait.argv), {tuple(JOBS.split()): config}, 10).exit == code


def test_a_job_between_other_nodes_is_kept() -> None:
    facts = with_job("pve01", "pve01", "pve02")
    assert not any(found.blocks for found in findings(facts))
    assert [step.argv[0] for step in plan.plan(DELETING, facts)] == ["pvecm"]


def test_the_job_of_a_guest_that_awaits_recovery_is_never_deleted() -> None:
    (refusal,) = (f for f in check(DELETING, with_job("pve05", "pve05", "pve01")) if "replication" in f.code)
    assert (refusal.code, refusal.blocks, refusal.command) == ("remove.has-replication-jobs", True, "")


def test_a_failed_deletion_does_not_claim_that_maintenance_ended() -> None:
    facts = with_job("pve01", "pve01", "pve05")
    assert "remove.maintenance-ended" not in [
        found.code for found in failure_report(DELETING, facts, facts, 1).findings
    ]
