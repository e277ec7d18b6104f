"""The costly sweeps, of which `make test` and CI run a fixed sample. `make test-all` runs the other cases."""

import re
from collections import defaultdict
from hashlib import sha256
from math import ceil

import pytest

from tests.support.sampling import SAMPLED_PERCENT
from tests.tiers import tier_of

# A parametrized test, or a file for all of its parametrized tests except those of refusals.
SWEEPS = {
    "actions/diagnose/test_health.py",
    "actions/patch_day/test_failed_starts.py",
    "actions/patch_day/test_guest_outcomes.py",
    "actions/patch_day/test_poweroff.py",
    "actions/patch_day/test_rollout_children.py",
    "actions/patch_day/test_runs.py",
    "actions/patch_day/test_scope.py",
    "cli/test_audit.py",
    "cli/test_audit_filters.py",
    "cli/test_audit_prune.py",
    "cli/test_check_samples.py",
    "cli/test_check_sudo.py",
    "cli/test_db_backup.py",
    "cli/test_do.py",
    "cli/test_history.py",
    "cli/test_init.py",
    "cli/test_init_hosts.py",
    "cli/test_init_read_only.py",
    "cli/test_init_settings.py",
    "cli/test_service.py",
    "cli/test_unwritable_database.py::test_a_database_that_is_full_refuses",
    "cluster/backups/test_storages.py",
    "cluster/health/test_false_alarms.py",
    "cluster/health/test_guest_copies.py",
    "cluster/packages/test_refresh.py",
    "cluster/placement/test_compatibility.py",
    "cluster/pveceph/test_shutdown.py",
    "commands/test_phrase_details.py",
    "commands/test_shared_reads.py",
    "commands/test_typed_values.py",
    "commands/test_unparsable_output.py::test_every_subcommand_tolerates_arbitrary_node_output",
    "connectors/charts/test_cluster.py",
    "connectors/ssh/test_host_certificates.py::test_the_verdict_matches_openssh",
    "connectors/ssh/test_login.py",
    "connectors/ssh/test_login_output.py",
    "demo/test_demo.py",
    "field/test_cards.py",
    "field/test_suggestions.py",
    "field/test_tasks_and_locks.py",
    "ledger/test_verify_audit.py",
    "ledger/test_verify_audit_claims.py",
    "model/test_model.py",
    "model/test_rollouts.py",
    "real_pve/test_recordings.py",
    "real_pve/test_round_trip.py",
    "services/monitoring/test_alerts.py",
    "services/monitoring/test_delivery.py",
    "services/monitoring/test_drained.py",
    "services/monitoring/test_guest_faults.py",
    "services/monitoring/test_node_power.py",
    "services/monitoring/test_planned_absence.py",
    "services/monitoring/test_run_effects.py",
    "services/monitoring/test_snooze_handler.py",
    "services/test_scheduled_time.py",
    "slack/handlers/test_buttons.py",
    "slack/handlers/test_duplicate_clicks.py",
    "slack/handlers/test_modals.py",
    "slack/handlers/test_recording.py",
    "slack/outbound/test_card_failures.py",
    "slack/outbound/test_card_placement.py",
    "slack/outbound/test_delivery.py",
    "slack/outbound/test_message_count.py",
    "slack/outbound/test_uploads.py",
    "slack/test_audit_filters.py",
    "slack/test_history.py",
    "slack/test_requests_command.py",
    "slack/views/test_card_length.py",
    "slack/views/test_home.py",
    "slack/views/test_hundred_guests.py",
    "slack/views/test_large_cluster.py",
    "slack/views/test_phased_cards.py",
    "store/admin/test_copy.py",
    "store/admin/test_old_schemas.py",
    "store/db/test_process_lock.py",
    "store/ledger/test_chain.py",
    "store/ledger/test_history.py",
    "store/ledger/test_outputs.py",
    "store/ledger/test_queries.py",
    "store/ledger/test_retention.py",
    "store/ledger/test_rollout_records.py",
    "store/ledger/test_tampering.py",
    "store/ledger/test_tampering_archives.py",
    "store/ledger/test_tampering_types.py",
    "store/ledger/test_verify_parallel.py",
    "store/repositories/test_corrupt_requests.py",
    "store/repositories/test_rollouts.py",
}
# Path prefixes of costly files, of whose integration and PostgreSQL tests CI runs a sample. Their fast tests all run.
# Do not list the tests of approvals, running a step once, recovery, the server, stored data or compatibility.
SAMPLED_FILES = (
    "cli/test_check",
    "cli/test_identities.py",
    "cli/test_init",
    "connectors/charts/",
    "demo/test_demo.py",
    "project/test_scripts.py",
    "project/test_tiers.py",
    "slack/outbound/",
    "slack/test_audit",
    "slack/views/test_home.py",
    "slack/views/test_request_card.py",
)
_TESTS_A_REFUSAL = re.compile(r"refus|block")


def mark_unsampled_cases(items) -> None:
    """Mark all but a sample of each sweep `exhaustive`. A sweep that already has such cases has chosen its sample."""
    sweeps = defaultdict(list)
    for item in items:
        test = item.nodeid.removeprefix("tests/").partition("[")[0]
        if _is_sweep(test):
            sweeps[test].append(item)
    for cases in sweeps.values():
        if not any(case.get_closest_marker("exhaustive") for case in cases):
            for case in _unsampled(cases):
                case.add_marker(pytest.mark.exhaustive)
    _mark_unsampled_tests(items)


def _mark_unsampled_tests(items):
    tests_by_file = defaultdict(list)
    for item in items:
        file, _, name = item.nodeid.removeprefix("tests/").partition("::")
        if not file.startswith(SAMPLED_FILES) or _TESTS_A_REFUSAL.search(name):
            continue
        if tier_of({marker.name for marker in item.iter_markers()}) == "ci":
            tests_by_file[file].append(item)
    for tests in tests_by_file.values():
        for test in _unsampled(tests):
            test.add_marker(pytest.mark.exhaustive)


def _is_sweep(test):
    file, _, name = test.partition("::")
    return test in SWEEPS or (file in SWEEPS and not _TESTS_A_REFUSAL.search(name))


def _unsampled(cases):
    """Keep at least one case for each tier and database. Unlike a stride, a hash follows no single parameter."""
    groups = defaultdict(list)
    for case in cases:
        markers = {marker.name for marker in case.iter_markers()}
        groups[tier_of(markers), "postgres" in markers].append(case)
    for group in groups.values():
        group.sort(key=lambda case: sha256(case.name.encode()).digest())
        kept = ceil(len(group) * SAMPLED_PERCENT / 100)
        yield from group[kept:]
