"""`remove --delete-replication` drops the jobs that tie guests to a dead node."""

import pytest

from bot.actions.remove import plan
from bot.actions.remove.checks import check
from bot.actions.remove.facts import Args, Facts
from bot.actions.remove.report import failure_report
from bot.cluster.pve.guest_config import NODES_DIR
from tests.actions.remove.helpers import FILES, JOBS, PVE05, everywhere, findings, gather_facts

DELETING = Args(PVE05, delete_replication=True)


def with_job(owner: str, source: str, target: str) -> Facts:
    job = f"local: 100-0\n\ttarget {target}\n\tsource {source}\n\n"
    return gather_facts({**everywhere(JOBS, job), **everywhere(FILES, f"{NODES_DIR}/{owner}/qemu-server/100.conf\n")})


@pytest.mark.parametrize(
    "ends", [("pve01", "pve01", "pve05"), ("pve01", "pve05", "pve01")], ids=["to the node", "about to be reversed"]
)
def test_the_refusal_offers_a_removal_that_deletes_the_job_last(ends: tuple[str, str, str]) -> None:
    facts = with_job(*ends)
    assert [found.command for found in findings(facts) if found.blocks] == ["remove pve05 --delete-replication"]
    found = check(DELETING, facts)
    assert not any(each.blocks for each in found)
    assert "remove.deletes-replication-jobs" in [each.code for each in found]
    commands = [" ".join(step.argv) for step in plan.plan(DELETING, facts)]
    assert commands == ["pvecm delnode pve05", "pvesr delete 100-0 --force"]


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
