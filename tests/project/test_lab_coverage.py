"""Every subcommand that changes a cluster has a lab test of its success path.

CI runs few lab tests, so this reads their source. It finds an empty or unrelated test, but not a weak one.
"""

import ast
import re
from functools import cache
from pathlib import Path

import pytest

from bot.actions import load_actions

LAB = Path(__file__).parents[1] / "lab"
SUCCESS = r"State\.SUCCEEDED|\.finish\((?!.*'failed')"  # a test through Slack waits for its card with `finish`
ACME = "test_certs_acme.py::test_acme_flow_ends_with_certificate_served_on_port_8006"
KEPT = "test_ha.py::test_guest_is_added_stopped_ignored_and_removed"
WATCHDOGS = "test_ha.py::test_watchdogs_are_disarmed_and_rearmed"
MAINTENANCE = "test_maintenance.py::test_services_leave_the_node_come_back_and_the_rest_stays"
QDEVICE = "test_qdevice_change.py::test_qdevice_is_set_up_and_removed_on_two_nodes"
SERVICE = "test_corosync_service.py::test_stopped_node_leaves_ring_and_rejoins_on_start"
PATCH_DAY = "test_patch_day.py::test_three_nodes_are_updated_and_rebooted_in_turn"
RECOVERY = "test_patch_recovery.py"
GUEST_POWER = "test_guest.py::test_guests_are_started_rebooted_and_shut_down"
SNAPSHOTS = "test_guest.py::test_a_snapshot_is_taken_rolled_back_to_and_deleted"
REPLICATION = "test_recover.py::test_replication_is_disabled_and_resumed_after_a_recovery_that_left_it_enabled"
# For a change that is not listed, any test in test_ACTION.py can serve.
GOOD_PATHS = {
    ("build", "build"): "test_build.py::test_three_empty_hosts_become_a_cluster_of_two_links",
    ("certs", "update"): "test_certs_change.py::test_update_runs_on_every_node_and_changes_no_certificate",
    ("certs", "renew"): "test_certs_change.py::test_renew_creates_and_serves_new_certificate",
    (
        "certs",
        "renew-ca",
    ): "test_certs_change.py::test_renew_ca_gives_every_node_a_certificate_of_a_new_ca_and_keeps_the_old_one",
    ("certs", "acme account register"): ACME,
    ("certs", "acme plugin add"): ACME,
    ("certs", "acme domain"): ACME,
    ("certs", "acme order"): ACME,
    ("corosync", "set"): "test_corosync_set.py::test_the_token_changes_on_a_live_cluster_and_no_member_is_lost",
    ("corosync", "replace"): "test_corosync_set.py::test_form_submission_is_installed_as_edited",
    ("corosync", "reload"): "test_corosync_reload.py::test_reload_applies_unloaded_config",
    (
        "corosync",
        "restart",
    ): "test_corosync_service.py::test_rolling_restart_keeps_quorum",
    ("corosync", "restore"): "test_corosync_restore.py::test_node_rejoins",
    ("corosync", "start"): SERVICE,
    ("corosync", "stop"): SERVICE,
    ("create", "create"): "test_create.py::test_a_cluster_of_two_links_is_created_and_taken_away_again",
    ("evacuate", "evacuate"): "test_evacuate.py::test_every_guest_moves_and_runs_again_as_before",
    ("expected", "set"): "test_expected.py::test_a_minority_is_quorate_again_after_real_power_offs",
    ("guest", "start"): GUEST_POWER,
    ("guest", "shutdown"): GUEST_POWER,
    ("guest", "reboot"): GUEST_POWER,
    ("guest", "migrate"): "test_guest.py::test_a_guest_migrates_alone",
    ("guest", "backup"): "test_guest.py::test_a_backup_outlives_the_step_that_starts_it",
    ("guest", "restore"): "test_restore.py::test_a_copy_is_restored_without_the_originals_devices",
    ("guest", "resume"): "test_guest.py::test_a_vm_is_resumed_only_from_the_approved_state",
    ("guest", "thaw"): "test_guest.py::test_a_vm_is_thawed_only_while_no_snapshot_runs",
    ("guest", "unlock"): "test_guest.py::test_a_backup_lock_is_cleared_only_while_no_backup_runs",
    ("guest", "snapshot"): SNAPSHOTS,
    ("guest", "rollback"): SNAPSHOTS,
    ("guest", "delsnapshot"): SNAPSHOTS,
    ("ha", "add"): KEPT,
    ("ha", "set"): KEPT,
    ("ha", "remove"): KEPT,
    ("ha", "disarm"): WATCHDOGS,
    ("ha", "arm"): WATCHDOGS,
    ("join", "join"): "test_join.py::test_a_node_joins_over_the_api_with_two_links_derived",
    ("links", "add"): "test_links_change.py::test_a_second_link_is_added_to_a_live_cluster_without_losing_a_member",
    ("links", "remove"): "test_links_change.py::test_a_link_is_removed_and_then_the_last_one_stays",
    ("links", "priority"): "test_links_change.py::test_the_traffic_moves_to_the_link_of_the_higher_priority",
    ("links", "test"): "test_links_failover.py::test_failover_keeps_all_members",
    ("maintenance", "enter"): MAINTENANCE,
    ("maintenance", "leave"): MAINTENANCE,
    ("pmxcfs", "backup"): "test_pmxcfs_backup.py::test_the_archive_is_private_and_restores_a_file",
    ("power", "cycle"): "test_bmc.py::test_a_cycle_ends_although_the_bot_is_killed_between_off_and_on",
    ("power", "off"): "test_bmc.py::test_swapped_addresses_are_refused_and_the_right_node_is_powered_off",
    ("power", "on"): "test_bmc.py::test_a_frozen_node_is_fenced_recovered_and_powered_on",
    ("poweroff", "poweroff"): "test_poweroff.py::test_a_node_stays_off_until_it_is_powered_on_and_returned",
    ("qdevice", "setup"): QDEVICE,
    ("qdevice", "restore"): "test_expected_qdevice.py::test_ffsplit_survivor_regains_quorum_and_recovers",
    ("qdevice", "remove"): QDEVICE,
    ("daemon", "restart"): "test_daemon.py::test_stopped_pvestatd_publishes_again",
    ("daemon", "start"): "test_daemon.py::test_start_leaves_corosync_stopped_even_if_it_fails",
    ("recover", "recover"): "test_recover.py::test_guests_move_and_start",
    ("remove", "remove"): "test_remove.py::test_dead_node_is_removed_and_leftovers_are_reported",
    ("replication", "disable"): REPLICATION,
    ("replication", "enable"): REPLICATION,
    ("reset", "reset"): "test_reset.py::test_a_node_is_separated_and_joins_again_by_hand",
    (
        "reboot",
        "reboot",
    ): f"{RECOVERY}::test_a_node_boots_once_when_the_bot_is_killed_before_during_and_after_the_reboot",
    ("return", "return"): f"{RECOVERY}::test_guests_return_after_an_evacuation",
    ("update", "update"): PATCH_DAY,
    ("updates", "refresh"): PATCH_DAY,
    ("updates", "repair"): f"{RECOVERY}::test_a_failing_postinst_prevents_the_reboot_until_it_is_repaired",
}
# What stands for the command in a test that does not spell it out.
SPELLINGS = {
    "guest migrate": "qm migrate",
    "guest shutdown": "qm shutdown",
    "replication disable": "replication.overwrites-on-return",  # the test runs this finding's command
}
CHANGES = {
    (name, subcommand.name): subcommand
    for name, action in load_actions().items()
    for subcommand in action.subcommands
    if subcommand.change
}


def test_only_existing_changes_are_listed() -> None:
    assert GOOD_PATHS.keys() <= CHANGES.keys()


@cache
def _definitions(path: Path) -> dict[str, ast.AST]:
    """Return the file's functions, methods and constants by name, with those of the lab modules that it imports."""
    definitions = {}
    for node in ast.parse(path.read_text(encoding="utf-8")).body:
        match node:
            case ast.ImportFrom(module=module) if module.startswith("tests.lab."):
                imported = LAB / f"{module.removeprefix('tests.lab.')}.py"
                if imported.exists():
                    names = {alias.name for alias in node.names}
                    for name, definition in _definitions(imported).items():
                        if name in names or name not in definitions:
                            definitions[name] = definition
            case ast.FunctionDef():
                definitions[node.name] = node
            case ast.ClassDef():
                definitions |= {f".{item.name}": item for item in node.body if isinstance(item, ast.FunctionDef)}
            case ast.Assign(targets=[target]):
                definitions |= {name.id: node for name in ast.walk(target) if isinstance(name, ast.Name)}
    return definitions


def _reachable_source(path: Path, test: str) -> str:
    """Return the test's code with the helpers and constants that it uses. Fixtures and docstrings do not count."""
    unused = dict(_definitions(path))
    function = unused.pop(test)
    for fixture in function.args.args:
        unused.pop(fixture.arg, None)
    pending = [function]
    sources = []
    while pending:
        definition = pending.pop()
        sources.append(re.sub(r'(?ms)^ +""".*?"""$', "", ast.unparse(definition)))
        for node in ast.walk(definition):
            name = f".{node.attr}" if isinstance(node, ast.Attribute) else getattr(node, "id", "")
            if name in unused:
                pending.append(unused.pop(name))
    return "\n".join(sources)


def _omissions(path: Path, test: str, command: str) -> list[str]:
    source = _reachable_source(path, test)
    required = {"command": rf"['\"]{command}[ '\"]", "success": SUCCESS}
    return [part for part, pattern in required.items() if not re.search(pattern, source)]


@pytest.mark.parametrize(("action", "name"), CHANGES)
def test_lab_test_requests_its_change_and_expects_success(action: str, name: str) -> None:
    file, _, listed = GOOD_PATHS.get((action, name), f"test_{action}.py").partition("::")
    path = LAB / file
    assert path.exists(), "every change needs a lab test"
    tests = [listed] if listed else [test for test in _definitions(path) if test.startswith("test_")]
    command = action if CHANGES[action, name].is_bare or name == action else f"{action} {name}"
    omissions = {test: _omissions(path, test, SPELLINGS.get(command, command)) for test in tests}
    assert [] in omissions.values(), f"no test in {file} requests `{command}` and expects success: {omissions}"


@pytest.mark.parametrize(
    ("body", "omissions"),
    [
        ("pass", ["command", "success"]),
        ('"""ha arm ends in State.SUCCEEDED."""', ["command", "success"]),
        ('assert bot.change("ha arm")', ["success"]),
        ('assert_state(bot.change("ha arm"), State.FAILED)', ["success"]),
        ('assert_state(bot.change("ha disarm"), State.SUCCEEDED)', ["command"]),
        ('assert_state(bot.change("ha arm"), State.SUCCEEDED)', []),
    ],
)
def test_empty_or_unrelated_lab_test_does_not_count(body: str, omissions: list[str], tmp_path: Path) -> None:
    path = tmp_path / "test_sample.py"
    path.write_text(f"from tests.lab.change_driver import assert_state\ndef test_arm(bot):\n    {body}\n")
    assert _omissions(path, "test_arm", "ha arm") == omissions
