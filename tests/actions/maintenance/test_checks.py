"""`maintenance enter` and `leave`: refusals and warnings."""

from dataclasses import replace
from typing import Any

import pytest

from bot.actions.maintenance import enter, leave
from bot.cluster.ha.config import Affinity, HaResource, HaResources, HaRule, HaRules
from bot.cluster.ha.package import HaPackage
from bot.cluster.host.identity import Identity
from bot.cluster.operations.maintenance import checks, impact, messages
from bot.cluster.operations.maintenance.facts import Args, Facts
from bot.cluster.pve.migration import Disk, MoveConditions
from bot.cluster.pve.resources import Resources
from bot.cluster.pve.writable import Writable
from bot.core.action import Finding, PerNode, ProtectedGuests, Severity
from bot.core.i18n import Text, verbatim
from bot.core.names import NodeName
from tests.actions.maintenance.helpers import (
    ARGS,
    CONDITIONS,
    CONFIGURED,
    GIB,
    GUESTS,
    HA,
    NEW,
    NODES,
    ONLINE,
    PVE01,
    PVE02,
    PVE03,
    RESOURCES,
    facts,
    in_maintenance,
    lrms,
)
from tests.cluster.placement.helpers import OUTAGES, TARGET_MEMORY
from tests.support.healthy_cluster import HealthyNodes, everywhere, powered_off, without_corosync
from tests.support.refusals import refusal_codes

NOBODY: PerNode[object] = PerNode({}, {PVE01: verbatim("no route")})
OLD, SLEEPY = HaPackage("3.5.0", (3, 5, 0)), HaPackage("4.0.3", (4, 0, 3))
NO_TELLER = everywhere(Writable(writable=False))
NOTHING = HaResources()


def blocking(found: list[Finding]) -> set[str]:
    return {finding.code for finding in found if finding.blocks}


def find_by_code(found: list[Finding], text: Text) -> Finding | None:
    return next((one for one in found if one.code == text.code), None)


BOTH: dict[str, dict[str, Any]] = {
    "maintenance.no-writable-node": {"writable": NO_TELLER},
    "maintenance.facts-missing": {"services": NOBODY},
    "maintenance.unsupported": {"ha_package": OLD},
    "maintenance.manager-idle": {"ha_package": SLEEPY, "services": NOTHING},
}
ENTERS: dict[str, Facts] = {
    "guests.protected-restart": replace(facts(), protected=ProtectedGuests({302})),
    "maintenance.no-corosync": facts(without_corosync("pve01", "pve02", "pve03")),
    "maintenance.quorum-required": facts(powered_off("pve01", "pve02")),
    "maintenance.node-offline": facts(powered_off("pve03")),
    "maintenance.armed-ha-required": facts(ha=replace(HA, disarm="disarming")),
    "maintenance.node-unavailable": facts(ha=replace(HA, nodes=ONLINE | {"pve03": "fence"})),
    "maintenance.already-enabled": in_maintenance("vm:300"),
    "maintenance.no-target": facts(ha=replace(HA, nodes=ONLINE | {"pve01": "unknown"}), lrm=lrms("pve02")),
    **{name: facts(**other) for name, other in BOTH.items()},
}
LEAVES: dict[str, Facts] = {
    "guests.protected-restart": replace(in_maintenance("ct:302"), protected=ProtectedGuests({302})),
    "maintenance.no-corosync": facts(without_corosync("pve01", "pve02", "pve03")),
    "maintenance.quorum-required": in_maintenance(nodes=powered_off("pve01", "pve02")),
    "maintenance.not-enabled": facts(),
    **{name: in_maintenance(**other) for name, other in BOTH.items()},
}
ALSO = {"maintenance.quorum-required": {"maintenance.no-target"}}


@pytest.mark.parametrize("code", ENTERS)
def test_enter_blocking_conditions(code: str) -> None:
    found = blocking(enter.check(ARGS, ENTERS[code]))
    assert found == {code, *ALSO.get(code, ())}


@pytest.mark.parametrize("code", LEAVES)
def test_leave_blocking_conditions(code: str) -> None:
    assert blocking(leave.check(ARGS, LEAVES[code])) == {code}


@pytest.mark.parametrize(
    ("subcommand", "check", "seen"),
    [("enter", enter.check, ENTERS), ("leave", leave.check, LEAVES)],
)
def test_every_refusal_has_a_test_case(subcommand: str, check: object, seen: dict[str, Facts]) -> None:
    stranger = Args(NodeName("pve09"))
    assert callable(check)
    assert blocking(check(stranger, facts())) == {"maintenance.unknown-node"}
    in_placement_tests = {
        "placement.runs-disabled-job",
        "placement.overwrites-newer-disks",
        "placement.leaves-newer-disks",
        "placement.volume-in-use",
        "placement.cannot-run",
        "placement.ha-no-space" if subcommand == "enter" else "placement.return-no-space",
        *OUTAGES,
        *(TARGET_MEMORY if subcommand == "enter" else ["evacuate.insufficient-memory"]),
    }
    in_drills = {
        "node.list-unknown",
        "qdevice.vote-contested" if subcommand == "enter" else "placement.ha-overwrites-newer-disks",
    }
    assert (
        refusal_codes("maintenance", subcommand) == {*seen, "maintenance.unknown-node", *in_placement_tests} | in_drills
    )


def test_all_blockers_are_reported_together() -> None:
    seen = in_maintenance(ha_package=OLD, services=NOBODY, writable=NO_TELLER)
    assert blocking(enter.check(ARGS, seen)) == {
        "maintenance.no-writable-node",
        "maintenance.facts-missing",
        "maintenance.unsupported",
        "maintenance.already-enabled",
    }


@pytest.mark.parametrize("seen", [facts(ha=replace(HA, asked=frozenset({"pve03"}))), facts(lrm=lrms("pve03"))])
def test_enter_is_refused_during_maintenance_transition(seen: Facts) -> None:
    assert blocking(enter.check(ARGS, seen)) == {enter.ALREADY_IN_MAINTENANCE.code}


def test_node_not_yet_known_to_ha_may_enter() -> None:
    """If HA has never run, its status does not list the node."""
    assert blocking(enter.check(ARGS, facts(ha=replace(HA, nodes={}, services={})))) == set()


# What who asks must know


def entering(seen: Facts) -> list[Finding]:
    found = enter.check(ARGS, seen)
    assert blocking(found) == set()
    return found


def text_by_code(found: list[Finding], text: Text) -> str:
    one = find_by_code(found, text)
    assert one is not None, [each.text.render("en") for each in found]
    return one.text.render("en")


def test_migrating_guests_and_container_restarts_are_listed() -> None:
    found = entering(facts())
    assert text_by_code(found, impact.MOVES).endswith("ct:302, vm:300 to pve01, pve02, and back after maintenance")
    assert text_by_code(found, impact.DOWNTIME).endswith(": ct:302 dns")


def test_non_ha_guests_are_listed_and_evacuate_is_offered() -> None:
    found = entering(facts())
    stays = find_by_code(found, impact.UNMANAGED_GUESTS)
    assert stays is not None
    assert (stays.text.render("en"), stays.command) == (
        "HA does not migrate these guests running on pve03: vm:301 old",
        "evacuate pve03",
    )
    assert text_by_code(found, impact.STOPPED_GUESTS).endswith("on pve03: 1 guest")


def test_a_service_that_is_to_be_stopped_or_is_in_error_stays() -> None:
    ha = replace(HA, services={**HA.services, "vm:300": ("pve03", "stopped"), "ct:302": ("pve03", "error")})
    found = entering(facts(ha=ha))
    assert text_by_code(found, impact.NOTHING_MOVES)
    assert "vm:300 web, vm:301 old, ct:302 dns" in text_by_code(found, impact.UNMANAGED_GUESTS)


def test_a_service_that_ha_has_not_seen_yet_moves_with_its_guest() -> None:
    wanted = HaResources({**CONFIGURED.by_sid, "vm:301": HaResource("started")})
    assert "vm:301" in text_by_code(entering(facts(services=wanted)), impact.MOVES)
    ignored = HaResources({**CONFIGURED.by_sid, "vm:301": HaResource("ignored")})
    assert "vm:301" not in text_by_code(entering(facts(services=ignored)), impact.MOVES)


def test_where_ha_has_no_services_nothing_would_move_and_evacuate_is_offered() -> None:
    found = entering(facts(services=NOTHING, ha=replace(HA, services={})))
    offered = find_by_code(found, impact.NO_SERVICES)
    assert offered is not None
    assert offered.command == "evacuate pve03"


def test_a_strict_rule_or_group_and_services_kept_apart_hold_a_service_on_its_node() -> None:
    strict = HaRule("node-affinity", "here", {PVE03: ""}, ("vm:300",), strict=True)
    assert "vm:300" in text_by_code(entering(facts(rules=HaRules((strict,)))), impact.PINNED)
    for free in (replace(strict, strict=False), replace(strict, is_on=False), replace(strict, nodes={PVE02: ""})):
        assert find_by_code(entering(facts(rules=HaRules((free,)))), impact.PINNED) is None
    group = HaRule("group", "here", {PVE03: ""}, strict=True)
    of_it = HaResources({**CONFIGURED.by_sid, "vm:300": HaResource("started", "here")})
    assert text_by_code(entering(facts(rules=HaRules((group,)), services=of_it)), impact.PINNED).endswith(": vm:300")
    elsewhere = replace(HA, services={**HA.services, "vm:101": ("pve02", "started")})
    apart = HaRules((), (Affinity("apart", ("vm:300", "vm:100", "vm:101"), apart=True),))
    assert "vm:300" in text_by_code(entering(facts(rules=apart, ha=elsewhere)), impact.PINNED)


def test_node_local_service_resources_are_named() -> None:
    tied = CONDITIONS | {
        300: replace(CONDITIONS[300], devices=("hostpci0",), disks=(Disk("local-lvm:vm-300-disk-0"),)),
        302: replace(CONDITIONS[302], mounts=("mp0 (/srv)",), wants=("/dev/kvm",)),
    }
    found = entering(facts(conditions=MoveConditions(tied)))
    assert text_by_code(found, impact.DEVICES).endswith("ct:302 (mp0 (/srv), /dev/kvm), vm:300 (hostpci0)")
    assert text_by_code(found, impact.LOCAL_DISKS).endswith("vm:300 (local-lvm)")
    unsaid = text_by_code(
        entering(facts(conditions=PerNode({}, {PVE03: verbatim("no route")}))), impact.CONSTRAINTS_UNKNOWN
    )
    assert "ct:302, vm:300" in unsaid


def test_target_memory_is_checked() -> None:
    assert "5 GiB" in text_by_code(entering(facts()), impact.ENOUGH_MEMORY)
    tight = {node: replace(room, used=room.memory - 2 * GIB) for node, room in NODES.items()}
    found = enter.check(ARGS, facts(resources=Resources(GUESTS, tight)))
    assert blocking(found) == set(TARGET_MEMORY)
    assert "4 GiB is free" in text_by_code(found, impact.TOO_LITTLE_MEMORY)
    assert text_by_code(found, impact.TOO_LARGE).endswith("for vm:300")
    without = {node: room for node, room in NODES.items() if node != PVE02}
    assert text_by_code(entering(facts(resources=Resources(GUESTS, without))), impact.MEMORY_UNKNOWN).endswith("pve02")


def test_the_quorum_without_the_node_is_shown_and_warned_of_where_it_would_be_lost() -> None:
    assert "3 → 2 votes, 2 needed, tolerates 0 more failures" in text_by_code(entering(facts()), impact.KEEPS_QUORUM)
    found = entering(facts(powered_off("pve02")))
    assert "2 → 1 vote, 2 needed" in text_by_code(found, impact.LOSES_QUORUM)


def test_others_in_maintenance_and_the_master_are_named() -> None:
    ha = replace(HA, nodes=ONLINE | {"pve02": "maintenance"}, asked=frozenset({"pve02"}), master="pve03")
    found = entering(facts(ha=ha, lrm=lrms("pve02")))
    assert text_by_code(found, enter.OTHERS_IN_MAINTENANCE).startswith("Already in maintenance: pve02. Only pve01")
    assert "master is pve03" in text_by_code(found, messages.MASTER)


def test_stale_lrm_warns() -> None:
    old = lrms(at_s=lrms().asked_at_s - 3600)
    assert text_by_code(entering(facts(lrm=old)), messages.LRM_STALE)
    assert find_by_code(entering(facts()), messages.LRM_STALE) is None


def test_executor_is_another_node_with_matching_hostname() -> None:
    assert facts().executor(PVE03) == PVE01
    assert facts().executor(PVE01) == PVE02
    seen = facts()
    other = replace(seen, identity=everywhere(Identity("pve07", None)))
    assert other.executor(PVE03) is None
    only = replace(seen, identity=PerNode({PVE03: seen.identity.by_node[PVE03]}, {}))
    assert only.executor(PVE03) == PVE03


def test_unreachable_node_is_reported() -> None:
    quiet = facts(HealthyNodes(silent=frozenset({"pve02"})))
    assert any("pve02" in one.text.render("en") for one in enter.check(ARGS, quiet))
    assert [*checks.check_ha_ready(ARGS, facts())] == []


def test_leaving_a_node_that_is_off_or_a_disarmed_ha_is_said_to_move_nothing_yet() -> None:
    gone = leave.check(ARGS, in_maintenance("vm:300", nodes=powered_off("pve03")))
    assert blocking(gone) == set()
    assert find_by_code(gone, leave.NODE_OFFLINE) is not None
    seen = in_maintenance("vm:300", "ct:302")
    disarmed = replace(seen, ha=everywhere(replace(seen.state, disarm="disarmed")))  # type: ignore[type-var]  # it is there
    assert find_by_code(leave.check(ARGS, disarmed), leave.DISARMED) is not None
    found = leave.check(ARGS, seen)
    assert text_by_code(found, leave.WILL_RETURN).endswith("ct:302, vm:300 back to pve03")
    assert text_by_code(found, leave.DOWNTIME).endswith("ct:302")
    assert [one.level for one in found if one.level is Severity.BAD] == []


def test_leave_is_refused_for_shutdown_policy_maintenance() -> None:
    found = leave.check(ARGS, facts(lrm=lrms("pve03")))
    assert [one.fix for one in found if one.blocks] == [leave.SHUTDOWN_POLICY]


def test_ha_package_fixtures_have_expected_capabilities() -> None:
    assert (
        NEW.has_maintenance,
        NEW.accepts_commands_when_idle,
        SLEEPY.has_maintenance,
        SLEEPY.accepts_commands_when_idle,
        OLD.has_maintenance,
    ) == (
        True,
        True,
        True,
        False,
        False,
    )
    assert RESOURCES.guests == GUESTS


def test_corosync_start_is_offered_when_stopped_everywhere() -> None:
    (found,) = enter.check(ARGS, facts(without_corosync("pve01", "pve02", "pve03")))
    assert found.fix is not None
    assert "/pve-cluster corosync start --node pve01" in found.fix.render("en")
