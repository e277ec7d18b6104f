"""`evacuate`: target selection and capacity."""

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from bot.cluster.operations.evacuate import checks
from bot.cluster.placement import risks
from bot.core.action import Severity
from bot.demo.cluster.model.defects import Defects
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.simulated import SimulatedCluster
from tests.actions.evacuate.checks_helpers import FEW, guest_targets
from tests.actions.evacuate.helpers import GIB, FakeGuest, blocking, check, finding, gather_facts
from tests.support.healthy_cluster import THREE

pytestmark = pytest.mark.integration

# Where they go


def test_guests_are_spread_by_memory_largest_first() -> None:
    found = guest_targets(FakeGuest(100, gib=4), FakeGuest(101, gib=16), FakeGuest(102, gib=8), FakeGuest(103, gib=4))
    assert found == {100: "pve03", 101: "pve02", 102: "pve03", 103: "pve03"}


def test_memory_already_allocated_on_target_counts() -> None:
    there = [FakeGuest(300, node="pve02", gib=32)]
    assert set(guest_targets(FakeGuest(100), FakeGuest(101), *there).values()) == {"pve03"}


def test_to_option_restricts_targets() -> None:
    line = "evacuate pve01 --to pve03"
    assert set(guest_targets(FakeGuest(100), FakeGuest(101), line=line).values()) == {"pve03"}


@FEW
@given(st.permutations([FakeGuest(id_, gib=id_ % 5 + 1, runs=id_ % 3 > 0) for id_ in range(100, 112)]))
def test_the_order_of_the_answer_makes_no_difference(guests: list[FakeGuest]) -> None:
    assert guest_targets(*guests) == guest_targets(*sorted(guests, key=lambda one: one.id))


@FEW
@given(st.lists(st.tuples(st.integers(1, 64), st.booleans()), min_size=1, max_size=30))
def test_evacuation_is_refused_unless_all_guests_fit(sizes: list[tuple[int, bool]]) -> None:
    guests = [FakeGuest(100 + number, gib=gib, runs=runs) for number, (gib, runs) in enumerate(sizes)]
    facts = gather_facts(*guests)
    load = dict.fromkeys(("pve02", "pve03"), 0)
    for id_, target in guest_targets(*guests).items():
        load[target] += guests[id_ - 100].gib * guests[id_ - 100].runs  # type: ignore[assignment]  # whole numbers here
    assert bool(blocking(facts)) == any(gib > 64 - 8 for gib in load.values())


def test_target_rejected_by_proxmox_is_excluded() -> None:
    guest = FakeGuest(
        100, answer={"allowed_nodes": ["pve03"], "not_allowed_nodes": {"pve02": {"unavailable_storages": ["fast"]}}}
    )
    assert guest_targets(guest) == {100: "pve03"}
    line = "evacuate pve01 --to pve02"
    assert blocking(gather_facts(guest, line=line), line) == [
        "Cannot migrate to pve02: 100 g100 (pve02: not allowed by Proxmox VE (fast))"
    ]


def test_a_local_disk_goes_where_its_storage_is_and_has_room() -> None:
    guest = FakeGuest(100, answer={"local_disks": [{"volid": "fast:vm-100-disk-0", "size": 20 * GIB}]})
    assert guest_targets(guest) == {100: "pve02"}
    assert blocking(gather_facts(guest, free_gib=10)) == [
        (
            "No eligible target for 100 g100 (fast on pve02 has 10 GiB free, but needs 20 GiB and a reserve of 307.2 MiB; "
            "pve03: storage fast is unavailable)"
        )
    ]


def test_copied_disk_reduces_space_for_later_disks() -> None:
    guests = [
        FakeGuest(id_, answer={"local_disks": [{"volid": f"local-lvm:vm-{id_}", "size": 6 * GIB}]})
        for id_ in (100, 101, 102)
    ]
    why = "has 10 GiB free, but needs 12 GiB and a reserve of 307.2 MiB"
    assert blocking(gather_facts(*guests, free_gib=10)) == [
        f"No eligible target for 102 g102 (local-lvm on pve02 {why}; local-lvm on pve03 {why})"
    ]


def test_a_replicated_guest_goes_where_its_copy_is() -> None:
    jobs = {"jobs": "local: 100-0\n\ttarget pve03\n"}
    assert guest_targets(FakeGuest(100), files=jobs) == {100: "pve03"}
    assert (
        finding(gather_facts(FakeGuest(100), files=jobs), checks.REPLICATION_REVERSES)
        .text.render("en")
        .endswith("100 g100")
    )
    line = "evacuate pve01 --to pve02"
    assert (
        "pve02: no replica here, and a running VM can migrate only to its replica on pve03"
        in blocking(gather_facts(FakeGuest(100), files=jobs, line=line), line)[0]
    )


def upgraded(*nodes: str) -> SimulatedCluster:
    versions = {node: "9.1.4" if node in nodes else "8.4.14" for node in ("pve01", "pve02", "pve03")}
    return SimulatedCluster(ClusterState(THREE), defects=Defects(pve=versions))


def test_a_target_with_an_older_proxmox_is_taken_only_where_no_other_has_room() -> None:
    guests = (FakeGuest(100, gib=40), FakeGuest(101, gib=12), FakeGuest(102, gib=8))
    assert guest_targets(*guests, cluster=upgraded("pve01", "pve03")) == {100: "pve03", 101: "pve03", 102: "pve02"}
    assert guest_targets(*guests, cluster=upgraded("pve03")) == guest_targets(*guests), (
        "to a newer one they may go as to any"
    )


def test_older_target_is_avoided_only_for_live_migration() -> None:
    there = FakeGuest(300, node="pve03", gib=8)
    for guest in (FakeGuest(100, runs=False), FakeGuest(100, "lxc")):
        assert guest_targets(guest, there, cluster=upgraded("pve01", "pve03")) == {100: "pve02"}
    assert guest_targets(FakeGuest(100), there, cluster=upgraded("pve01", "pve03")) == {100: "pve03"}


def test_live_migration_to_older_proxmox_is_named() -> None:
    facts = gather_facts(FakeGuest(100), FakeGuest(101, runs=False), FakeGuest(102, "lxc"), cluster=upgraded("pve01"))
    assert finding(facts, risks.OLDER_TARGET).text.values["guests"].render("en") == "100 g100 (pve02)"
    same_ = gather_facts(FakeGuest(100), cluster=upgraded("pve01", "pve02", "pve03"))
    assert risks.OLDER_TARGET.code not in [found.code for found in check(same_)]


# Memory


def test_target_without_enough_memory_blocks() -> None:
    memory = {"pve01": (64, 8), "pve02": (16, 10), "pve03": (16, 10)}
    facts = gather_facts(FakeGuest(100, gib=8), memory_gib=memory)
    assert blocking(facts) == ["pve02 has too little memory: the running guests need 8 GiB, and 6 GiB is free"]
    assert blocking(gather_facts(FakeGuest(100, gib=8, runs=False), memory_gib=memory)) == []


@pytest.mark.parametrize("newer", [("pve01", "pve03"), ()])
def test_non_guest_memory_use_limits_target_capacity(newer: tuple[str, ...]) -> None:
    """By guest allocations alone pve03 has the most room, but ZFS and Ceph use memory too."""
    guests = (FakeGuest(100, gib=16), FakeGuest(101, gib=16), FakeGuest(300, node="pve02", gib=32))
    more: dict[str, Any] = {
        "memory_gib": {"pve01": (64, 8), "pve02": (64, 10), "pve03": (64, 40)},
        "cluster": upgraded(*newer),
    }
    assert guest_targets(*guests, **more) == {100: "pve03", 101: "pve02"}
    assert blocking(gather_facts(*guests, **more)) == []


def test_target_headroom_is_reported() -> None:
    facts = gather_facts(FakeGuest(100, gib=8), FakeGuest(300, node="pve02", gib=4), line="evacuate pve01 --to pve02")
    found = finding(facts, checks.HEADROOM, "evacuate pve01 --to pve02")
    assert found.text.render("en") == (
        "pve02 gets 1 guest and has 48 GiB of 64 GiB left (allocated: 12 GiB, 4 of 8 CPUs)"
    )


def test_memory_overcommit_warns() -> None:
    facts = gather_facts(FakeGuest(100, gib=8), FakeGuest(300, node="pve02", gib=60), line="evacuate pve01 --to pve02")
    assert finding(facts, checks.OVERCOMMITTED, "evacuate pve01 --to pve02").level is Severity.WARNING
