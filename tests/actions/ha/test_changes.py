"""`ha add`, `remove`, `set`, `disarm` and `arm`: refusals, warnings and plans."""

import subprocess
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from bot.actions.ha import add as ha_add
from bot.actions.ha import arm, checks, disarm, messages, remove, set_state, steps
from bot.actions.ha.args import AttemptCount, DisarmMode, RequestedState, ServiceId
from bot.actions.ha.facts import AddArgs, DisarmArgs, Facts, RemoveArgs, SetArgs
from bot.cluster.ha.config import HaResource, HaResources, HaRule, HaRules
from bot.cluster.ha.package import HaPackage
from bot.cluster.ha.status import Ha, Lrms
from bot.cluster.pve.guests.config import GuestFile
from bot.cluster.pve.guests.processes import GuestProcesses
from bot.cluster.pve.writable import Writable
from bot.core.action import CommandResult, Finding, NoArgs, PerNode, ProtectedGuests, Severity
from bot.core.i18n import Text
from bot.core.names import NodeName
from tests.actions.ha.helpers import (
    HA,
    NOBODY,
    OLD,
    PVE01,
    PVE02,
    RULES,
    UNUSED,
    disarmed,
    facts,
    in_maintenance,
    lrms,
    service_in_state,
)
from tests.actions.ha.missing_nodes_helpers import MISSING_NODE_REFUSALS
from tests.support.healthy_cluster import everywhere, powered_off, without_corosync
from tests.support.refusals import refusal_codes

NO_TELLER: dict[str, Any] = {"writable": everywhere(Writable(writable=False))}
ADD, REMOVE = AddArgs(ServiceId("101")), RemoveArgs(ServiceId("vm:100"))
STOP, START = (
    SetArgs(ServiceId("vm:100"), state=RequestedState("stopped")),
    SetArgs(ServiceId("vm:100"), state=RequestedState("started")),
)


def add(args: AddArgs = ADD, **other: Any) -> list[Finding]:
    return ha_add.check(args, facts(**other))


def adding_(word: str) -> list[Finding]:
    return add(AddArgs(ServiceId(word)))


def protecting(**other: object) -> Facts:
    return replace(facts(**other), protected=ProtectedGuests({100, 101}))


ELSEWHERE = HaRules((HaRule("node-affinity", "far", {PVE02: ""}, ("vm:100", "ct:101")),))
IN_ERROR = service_in_state("error")
IDLE, RUNS_100 = everywhere(GuestProcesses()), GuestProcesses({100: "qemu"})
CASES: dict[str, list[list[Finding]]] = {
    "guests.protected-shutdown": [
        set_state.check(STOP, protecting()),
        ha_add.check(AddArgs(ServiceId("101"), state=RequestedState("stopped")), protecting()),
    ],
    "guests.protected-restart": [
        ha_add.check(AddArgs(ServiceId("101")), protecting(rules=ELSEWHERE)),
        ha_add.check(AddArgs(ServiceId("101")), protecting(ha=replace(HA, asked=frozenset({"pve01"})))),
    ],
    "ha.no-corosync": [
        ha_add.check(ADD, facts(without_corosync("pve01", "pve02", "pve03"))),
        arm.check(NoArgs(), facts(without_corosync("pve01", "pve02", "pve03"))),
    ],
    "ha.quorum-required": [
        remove.check(REMOVE, facts(powered_off("pve01", "pve02"))),
        set_state.check(STOP, facts(powered_off("pve01", "pve02"))),
    ],
    "ha.no-writable-node": [disarm.check(DisarmArgs(), facts(**NO_TELLER))],
    "ha.facts-missing": [
        add(file=NOBODY),
        remove.check(REMOVE, facts(rules=NOBODY)),
        set_state.check(STOP, facts(ha=NOBODY)),
        disarm.check(DisarmArgs(), facts(ha_package=NOBODY)),
        arm.check(NoArgs(), facts(services=NOBODY)),
    ],
    "ha.unknown-guest": [adding_("109")],
    "ha.wrong-guest-type": [adding_("vm:101"), adding_("ct:102")],
    "ha.guest-is-template": [add(file=GuestFile(exists=True, is_template=True))],
    "ha.already-managed": [adding_("100"), adding_("vm:100")],
    "ha.not-managed": [
        remove.check(RemoveArgs(ServiceId("101")), facts()),
        set_state.check(SetArgs(ServiceId("ct:101"), state=RequestedState("stopped")), facts()),
    ],
    "ha.state-unchanged": [
        set_state.check(START, facts()),
        set_state.check(STOP, facts(**service_in_state("stopped", "stopped"))),
    ],
    "ha.error-not-cleared": [
        set_state.check(replace(STOP, state=RequestedState("ignored")), facts(**IN_ERROR)),
    ],
    "ha.error-node-offline": [
        set_state.check(START, facts(powered_off("pve03"), ha=replace(HA, services={"vm:100": ("pve03", "error")}))),
    ],
    "ha.error-runs-elsewhere": [
        set_state.check(START, facts(**IN_ERROR, processes=PerNode({**IDLE.by_node, PVE02: RUNS_100}, {}))),
    ],
    "ha.disarmed": [set_state.check(START, facts(ha=replace(IN_ERROR["ha"], disarm="disarmed"), processes=IDLE))],
    "ha.clearing-powers-off": [set_state.check(args, facts(**IN_ERROR)) for args in (START, STOP)],
    "ha.guest-busy": [set_state.check(STOP, facts(**service_in_state("migrate")))],
    "ha.holds-guest": [set_state.check(STOP, facts(**disarmed()))],
    "ha.cannot-shut-down": [set_state.check(STOP, facts(file=GuestFile(exists=True, lock="snapshot")))],
    "ha.guest-out-of-reach": [set_state.check(STOP, facts(writable=PerNode({PVE02: Writable(writable=True)}, {})))],
    "ha.arming-stops-guest": [
        arm.check(NoArgs(), facts(**disarmed(), services=HaResources({"vm:100": HaResource(state)})))
        for state in ("stopped", "disabled")
    ],
    "ha.disarm-unsupported": [
        disarm.check(DisarmArgs(), facts(ha_package=OLD)),
        arm.check(NoArgs(), facts(ha_package=OLD, **disarmed())),
    ],
    "ha.nothing-to-disarm": [disarm.check(DisarmArgs(), facts(**UNUSED))],
    "ha.already-disarmed": [
        disarm.check(DisarmArgs(), facts(**disarmed())),
        disarm.check(DisarmArgs(), facts(**disarmed("disarming"))),
    ],
    "ha.not-disarmed": [arm.check(NoArgs(), facts())],
}


def test_ha_may_manage_a_protected_container_that_stays_in_place() -> None:
    assert not any(found.blocks for found in ha_add.check(AddArgs(ServiceId("101")), protecting()))


def test_each_refusal_has_a_case() -> None:
    in_drills = (
        "guest.half-rolled-back",
        "ha.guest-node-answers",
        "ha.locked-by-rollback",
        "ha.storages-unread",
        "ha.target-without-disks",
        "placement.ha-overwrites-newer-disks",
    )
    in_guest_tests = ("guest.cannot-start", "guest.volume-missing", "placement.cannot-run")
    assert {*CASES, *MISSING_NODE_REFUSALS, *in_drills, *in_guest_tests} == refusal_codes("ha")


@pytest.mark.parametrize("code", CASES)
def test_blocking_conditions(code: str) -> None:
    for found in CASES[code]:
        assert {one.code for one in found if one.blocks} == {code}


def notes(found: list[Finding]) -> set[str]:
    assert not any(one.blocks for one in found), found
    return {one.code for one in found}


def test_first_service_warns_of_watchdog_and_failure_margin() -> None:
    [first] = [one for one in add(**UNUSED) if one.code == checks.ARMS_FIRST_WATCHDOG.code]
    assert first.level is Severity.WARNING
    assert (first.text.values["node"], first.text.values["seconds"]) == ("pve01", 60)
    assert "tolerates 1 more failure" in first.text.render("en")


def test_only_newly_armed_nodes_are_reported() -> None:
    assert checks.ARMS_WATCHDOG.code in notes(adding_("102"))
    assert notes(adding_("101")) == set()


def test_a_node_whose_watchdog_is_still_held_is_armed_although_its_last_service_has_gone() -> None:
    gone: dict[str, Any] = {"ha": replace(HA, services={"ct:101": ("pve02", "started")}), "services": HaResources()}
    assert facts(**gone).armed == {"pve01", "pve02"}
    assert facts(**gone, lrm=lrms(at_s=1)).armed == {"pve02"}


@pytest.mark.parametrize(
    ("args", "expected"),
    [
        (AddArgs(ServiceId("102")), {checks.ARMS_WATCHDOG.code, checks.STARTS.code}),
        (AddArgs(ServiceId("101"), state=RequestedState("stopped")), {"ha.clean-shutdown", checks.STOPS.code}),
        (AddArgs(ServiceId("102"), state=RequestedState("stopped")), {checks.ARMS_WATCHDOG.code}),
        (AddArgs(ServiceId("101"), state=RequestedState("ignored")), set()),
    ],
)
def test_immediate_ha_effects_are_reported(args: AddArgs, expected: set[str]) -> None:
    assert notes(add(args)) == expected


@pytest.mark.parametrize(
    ("file", "text"),
    [
        (GuestFile(exists=True, storages=("ceph", "local-lvm")), ha_add.LOCAL_DISKS),
        (GuestFile(exists=True, devices=("hostpci0",)), ha_add.DEVICES),
        (GuestFile(exists=True, lock="backup"), ha_add.LOCKED),
    ],
)
def test_node_local_guest_resources_are_reported(file: GuestFile, text: Text) -> None:
    assert notes(add(file=file)) == {text.code}


def test_change_while_disarmed_is_allowed_and_noted_as_deferred() -> None:
    found = add(**disarmed())
    assert [one.command for one in found if one.code == checks.DISARMED_WARNING.code] == ["ha arm"]


def test_remove_reports_lost_recovery_and_affected_rules() -> None:
    codes = [one.code for one in remove.check(REMOVE, facts(rules=RULES))]
    assert codes == ["ha.guest-unprotected", "ha.removed-from-rules", "ha.deletes-rules", "ha.releases-watchdog"]
    assert "near" in remove.describe_undo(REMOVE, facts(rules=RULES)).render("en")


@pytest.mark.parametrize(
    ("package", "code"), [(HaPackage("5.0.5", (5, 0, 5)), "ha.stays-in-rules"), (NOBODY, "ha.rule-cleanup-unknown")]
)
def test_remove_edits_rules_only_from_5_0_7(package: Any, code: str) -> None:
    found = remove.check(REMOVE, facts(rules=RULES, ha_package=package))
    assert [one.code for one in found if one.level is Severity.WARNING] == ["ha.guest-unprotected", code]


def test_add_needs_a_live_master() -> None:
    found = add(ha=replace(HA, timestamp_s=0, asked_at_s=600))
    assert [one.code for one in found if one.blocks] == ["ha.master-stale"]


@pytest.mark.parametrize(("mode", "offers"), [(None, ["ha disarm --mode ignore"]), (DisarmMode("ignore"), [])])
def test_freeze_warns_that_a_power_off_kills_guests(mode: DisarmMode | None, offers: list[str]) -> None:
    found = disarm.check(DisarmArgs(mode=mode), facts())
    assert [one.command for one in found if one.code == "ha.freeze-kills-guests"] == offers


def test_disarm_waits_for_recovery() -> None:
    assert "ha.disarm-deferred" in [
        one.code for one in disarm.check(DisarmArgs(), facts(**service_in_state("recovery")))
    ]


def test_set_says_that_a_guest_is_shut_down() -> None:
    assert [one.code for one in set_state.check(STOP, facts())] == ["ha.clean-shutdown", "ha.stops-guest"]
    ignore = SetArgs(ServiceId("100"), state=RequestedState("ignored"))
    assert notes(set_state.check(ignore, facts())) == {checks.UNPROTECTED.code, checks.RELEASES_WATCHDOG.code}
    assert notes(set_state.check(START, facts(**service_in_state("stopped", "stopped"), lrm=Lrms()))) == {
        checks.STARTS.code,
        checks.ARMS_FIRST_WATCHDOG.code,
    }


def test_watchdog_is_released_only_when_node_has_no_services() -> None:
    """This follows LRM.pm."""
    beside = replace(HA, services={**HA.services, "ct:101": ("pve01", "stopped")})
    assert checks.RELEASES_WATCHDOG.code in notes(remove.check(REMOVE, facts()))
    assert checks.RELEASES_WATCHDOG.code not in notes(remove.check(REMOVE, facts(ha=beside)))


def test_a_service_in_error_cannot_be_ignored() -> None:
    found = set_state.check(
        SetArgs(ServiceId("100"), state=RequestedState("ignored")), facts(**service_in_state("error"))
    )
    assert [one.code for one in found if one.blocks] == ["ha.error-not-cleared"]


def test_disarm_names_what_is_not_recovered_meanwhile() -> None:
    [found] = [one for one in disarm.check(DisarmArgs(), facts()) if one.code == disarm.NOTHING_RECOVERED.code]
    assert found.text.values["services"] == "vm:100"


def test_ignore_does_not_disarm_a_node_in_maintenance_that_still_has_services() -> None:
    known = facts(**in_maintenance())
    assert disarm.WATCHDOG_STAYS_ARMED.code in notes(disarm.check(DisarmArgs(mode=DisarmMode("ignore")), known))
    assert disarm.WATCHDOG_STAYS_ARMED.code not in notes(disarm.check(DisarmArgs(), known))


def argv(*steps: Any) -> list[tuple[str, ...]]:
    return [step.argv for [step] in steps]


def test_planned_commands() -> None:
    known = facts(processes=IDLE, **service_in_state("stopped", "disabled"))
    options = AddArgs(
        ServiceId("101"), state=RequestedState("stopped"), max_restart=AttemptCount("0"), max_relocate=AttemptCount("3")
    )
    assert argv(
        ha_add.plan(ADD, known),
        ha_add.plan(options, known),
        remove.plan(REMOVE, known),
        set_state.plan(STOP, known),
        disarm.plan(DisarmArgs(), known),
        disarm.plan(DisarmArgs(mode=DisarmMode("ignore")), known),
        arm.plan(NoArgs(), facts(**disarmed())),
    ) == [
        ("ha-manager", "add", "ct:101", "--state", "started"),
        ("ha-manager", "add", "ct:101", "--state", "stopped", "--max_restart", "0", "--max_relocate", "3"),
        ("ha-manager", "remove", "vm:100"),
        ("ha-manager", "set", "vm:100", "--state", "stopped"),
        ("ha-manager", "crm-command", "disarm-ha", "freeze"),
        ("ha-manager", "crm-command", "disarm-ha", "ignore"),
        ("ha-manager", "crm-command", "arm-ha"),
    ]


def test_step_runs_on_first_writable_member() -> None:
    known = facts(
        writable=PerNode({NodeName("pve01"): Writable(writable=False), NodeName("pve02"): Writable(writable=True)}, {})
    )
    assert [step.on for step in remove.plan(REMOVE, known)] == ["pve02"]


def test_undo_commands() -> None:
    assert ha_add.describe_undo(ADD, facts()).render("en") == "Run /pve-cluster ha remove ct:101"
    assert remove.describe_undo(REMOVE, facts()).render("en") == "Run /pve-cluster ha add vm:100 --state started"
    known = HaResources.parse(
        CommandResult(
            PVE01, 0, "vm: 100\n\tstate stopped\n\tmax_restart 3\n\nvm: 101\n\tcomment the%20db\n\tgroup near\n"
        )
    )
    kept = facts(services=known)
    assert remove.describe_undo(REMOVE, kept).render("en") == (
        "Run /pve-cluster ha add vm:100 --state stopped --max_restart 3"
    )
    assert remove.describe_undo(RemoveArgs(ServiceId("vm:101")), kept).render("en") == (
        "On any node: ha-manager add vm:101 --state started --comment 'the db' --group near"
    )
    off_ = facts(**service_in_state("stopped", "disabled"))
    assert remove.describe_undo(REMOVE, off_).render("en") == "On any node: ha-manager add vm:100 --state disabled"
    assert set_state.describe_undo(STOP, facts()).render("en") == "Run /pve-cluster ha set vm:100 --state started"
    assert set_state.describe_undo(START, facts(**service_in_state("stopped", "disabled"))).render("en") == (
        "On any node: ha-manager set vm:100 --state disabled"
    )


CFG = "vm: 100\n\tgroup g\n\tstate stopped\n\nct: 101\n\nvm: 1001\n\tstate ignored\n"


@pytest.mark.parametrize(
    ("name", "text", "requested"),
    [
        ("vm:100", CFG, "stopped"),
        ("ct:101", CFG, "started"),
        ("vm:1001", CFG, "ignored"),
        ("vm:101", CFG, "nothing"),
        ("vm:100", "", "nothing"),
        ("vm:100", None, "nothing"),
    ],
)
def test_guard_reads_configured_ha_state(tmp_path: Path, name: str, text: str | None, requested: str) -> None:
    file = tmp_path / "resources.cfg"
    if text is not None:
        file.write_text(text)
    script = steps._configured_state_command(name).replace(HaResources.ARGV[-1], str(file))
    assert subprocess.run(["sh", "-c", script], capture_output=True, text=True, check=True).stdout == f"{requested}\n"


def test_preconditions_change_with_each_relevant_fact() -> None:
    base: dict[str, Any] = steps.resource_preconditions(REMOVE, facts())
    others: list[Facts] = [
        facts(**service_in_state("stopped")),
        facts(**service_in_state("started", "ignored")),
        facts(rules=RULES),
        facts(powered_off("pve03")),
        facts(services=HaResources({"vm:100": HaResource("started")}), ha=Ha()),
    ]
    assert all(steps.resource_preconditions(REMOVE, one) != base for one in others)
    assert steps.resource_preconditions(REMOVE, facts()) == base


def test_card_texts_exist() -> None:
    assert ha_add.summarize(ADD, facts()).render("fr") == "Ajouter ct:101 à la HA de pve-lab à l'état started"
    assert messages.STATUS.render("en") == "/pve-cluster ha status"
