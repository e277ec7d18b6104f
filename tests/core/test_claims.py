"""The table of conflicts, and claims as part of a plan."""

from dataclasses import replace

import pytest

from bot.core.claims import ClaimType, GuestStep, MemoryUse, conflicts, guest_key, overrules
from bot.core.plan import parse_plan
from tests.support.builders import make_plan
from tests.support.sample_claims import emergency_claims, force_claims, guest_claims, node_claims, shutdown_claims

NEW = {
    "guest": guest_claims(100),
    "force": force_claims(100),
    "emergency": emergency_claims("pve03", 300),
    "node": node_claims(),
    "other": None,
}
WITH_PARTNER = replace(
    shutdown_claims(101), guests=frozenset({"100", "101"}), steps=(GuestStep(0, "pve01", "101", frozenset({"100"})),)
)


@pytest.mark.parametrize(
    ("ahead", "admitted"),
    [
        (guest_claims(101), {"guest", "force", "emergency"}),
        (force_claims(101), {"guest", "force", "emergency"}),
        (guest_claims(101, 100), {"emergency"}),
        (force_claims(100), {"emergency"}),
        (shutdown_claims(100), {"emergency"}),
        (shutdown_claims(100).with_steps(()), {"emergency"}),
        (shutdown_claims(101, 100).with_steps({0}), {"force", "emergency"}),
        (WITH_PARTNER, {"force", "emergency"}),
        (replace(WITH_PARTNER, type=ClaimType.GUEST), {"emergency"}),
        (guest_claims(100, 101).with_steps({1}), {"force", "emergency"}),
        (guest_claims(100, 101).with_steps(()), {"emergency"}),
        (guest_claims(300, on="pve03"), {"guest", "force", "emergency"}),
        (guest_claims(300, on="pve02", target="pve03"), {"guest", "force"}),
        (guest_claims(300, 200, on="pve02", target="pve03").with_steps({1}), {"guest", "force", "emergency"}),
        (node_claims("pve03", 300), {"force"}),
        (node_claims("pve03", 100), set()),
        (node_claims("pve01"), set()),
        (emergency_claims("pve02", 200), {"force"}),
        (emergency_claims("pve02", 100), set()),
        (emergency_claims("pve01"), set()),
        (None, set()),
    ],
)
def test_changes_admitted_beside_a_run(ahead, admitted):
    assert {name for name, claims in NEW.items() if not conflicts(ahead, claims)} == admitted


def test_unmeasured_memory_and_resources_have_one_holder():
    ahead = guest_claims(100, target="pve01", resources=["nfs"])
    assert conflicts(ahead, guest_claims(200, on="pve02", target="pve01"))
    assert conflicts(ahead, guest_claims(200, on="pve02", resources=["nfs"]))
    assert not conflicts(ahead, guest_claims(101, target="pve02", resources=["ceph"]))


def test_standalone_hosts_can_share_a_vmid():
    assert len({guest_key(100), guest_key(100, "a"), guest_key(100, "b")}) == 3


@pytest.mark.parametrize(
    ("running", "overruling"),
    [
        (shutdown_claims(101, 100), {"force"}),
        (shutdown_claims(100, 101).with_steps({1}), set()),
        (WITH_PARTNER, set()),
        (guest_claims(100), set()),
        (guest_claims(101, 100), {"force"}),
        (guest_claims(101, 100).with_steps({1}), set()),
        (guest_claims(100, 101, 100).with_steps({1, 2}), set()),
        (guest_claims(101, 100, type_=ClaimType.FORCE), set()),
        (guest_claims(200, on="pve02", target="pve03"), {"emergency"}),
        (force_claims(300, on="pve03"), {"emergency"}),
        (node_claims("pve03"), set()),
        (None, set()),
    ],
)
def test_changes_that_stop_a_run(running, overruling):
    assert {name for name, claims in NEW.items() if overrules(claims, running)} == overruling


def test_claims_are_hashed_and_optional():
    plain = make_plan()
    claims = replace(WITH_PARTNER, arrivals=frozenset({("pve01", 101)}), resources=frozenset({"ha"}))
    text = replace(plain, claims=claims).text
    assert parse_plan(text).claims == claims
    assert parse_plan(text).text == text != plain.text
    assert '"claims"' not in plain.text
    assert claims.to_json().keys() == {"type", "guests", "nodes", "arrivals", "resources", "steps"}
    measured = replace(claims, memory=(MemoryUse("pve01", 1, 9, 2),), pools=frozenset({"storage:nfs"}))
    assert parse_plan(replace(plain, claims=measured).text).claims == measured
