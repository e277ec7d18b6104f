"""reset NODE when the cluster has given up one of its guests."""

from bot.actions.reset.checks import check
from bot.actions.reset.facts import Args
from tests.actions.remove.helpers import everywhere
from tests.actions.reset.helpers import GUESTS, HA, PVE05
from tests.actions.reset.stale_helpers import OLD, recovered

NO_HA = {**everywhere(HA, "{}"), ("pve05", HA): "{}"}


def blockers(others):
    facts = recovered({**NO_HA, **everywhere(GUESTS, others), ("pve05", GUESTS): OLD})
    return [finding for finding in check(Args(PVE05), facts) if finding.blocks]


def test_the_only_copy_is_kept_until_the_guest_is_restored():
    (refusal,) = blockers("")
    assert refusal.code == "reset.has-guests"
    assert "restore them in the cluster with `guest restore ID`" in refusal.fix.render("en")
    assert blockers(OLD.replace("pve05", "pve02")) == []
