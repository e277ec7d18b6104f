"""Each common misconception corrected in docs/actions.md has a test of the actual behavior."""

from __future__ import annotations

from importlib import import_module
from pathlib import Path

import pytest

from bot.commands.aliases import expand_alias

ACTIONS = (Path(__file__).parents[2] / "docs/actions.md").read_text(encoding="utf-8")
TABLE = [line for line in ACTIONS.partition("## What differs from the notes")[2].splitlines() if line.startswith("| ")]
QDEVICE = "tests.actions.qdevice.test_setup"
CERTS = "tests.actions.certs.test_update_renew"
ACME = "tests.actions.certs.test_acme"
CA = "tests.actions.certs.test_renew_ca"
SET = "tests.actions.corosync.test_set"
RELOAD = "tests.actions.corosync.test_reload"
SERVICE = "tests.actions.corosync.test_service_checks"
EVACUATE = "tests.actions.evacuate.test_checks"
MAINTENANCE = "tests.actions.maintenance.test_checks"
# The start of a table row → the module and name of its test.
ROWS = {
    "maintenance of a node: `ha-manager set": (
        "tests.actions.maintenance.test_report",
        "test_ha_is_told_on_another_node_and_then_waited_for",
    ),
    "maintenance of a node: `qm migrate": (MAINTENANCE, "test_what_ha_does_not_move_is_named_and_evacuate_offered"),
    "maintenance: `pvecm expected 1`": (
        MAINTENANCE,
        "test_the_quorum_without_the_node_is_shown_and_warned_of_where_it_would_be_lost",
    ),
    "a QDevice is mandatory for two nodes": (
        "tests.actions.expected.test_reads",
        "test_advice_without_a_qdevice_depends_on_the_number_of_nodes",
    ),
    "qdevice setup: `apt install corosync-qnetd`": (QDEVICE, "test_each_prerequisite_is_looked_at"),
    "qdevice remove: `systemctl stop corosync-qnetd`": (
        "tests.actions.qdevice.test_prepare",
        "test_each_reason_to_leave_qnetd_where_it_is",
    ),
    "the quorum of n nodes is n/2 + 1": (QDEVICE, "test_the_votes_of_an_odd_cluster_are_those_of_lms"),
    "the QDevice in a table of nodes": (
        "tests.cluster.quorum.test_quorumtool",
        "test_the_qdevice_is_no_member_and_its_silence_is_seen",
    ),
    "the QDevice's host: Debian 12 or 13": (
        QDEVICE,
        "test_a_device_inside_the_cluster_is_refused_by_any_address_of_a_node",
    ),
    "`pvecm updatecerts` “on all nodes”": (
        CERTS,
        "test_update_goes_to_every_node_and_reloads_pveproxy_only_where_a_certificate_is_made",
    ),
    "`pvecm updatecerts` for a certificate that has expired": (
        CERTS,
        "test_an_update_without_force_says_that_it_keeps_what_has_expired",
    ),
    "`pvecm updatecerts --force` renews": (CERTS, "test_a_renewal_is_done_when_the_new_certificate_is_shown"),
    "a corrupted CA": (CA, "test_the_first_node_makes_the_ca_and_each_is_whole_before_the_next"),
    "`pvenode acme plugin add dns cloudflare": (ACME, "test_the_commands_are_those_that_pvenode_has"),
    "`pvenode acme account register`": (
        "tests.actions.certs.test_acme_report",
        "test_who_confirms_an_account_is_told_that_terms_are_agreed_to",
    ),
    "`pvenode acme cert list`": (
        "tests.actions.certs.test_acme_report",
        "test_what_people_know_from_the_shell_leads_to_what_there_is",
    ),
    "`pvenode acme cert order` first": (ACME, "test_each_refusal_has_a_situation_in_which_it_alone_forbids_it"),
    "`token`: “1000 ms by default”": (
        "tests.cluster.corosync.test_facts",
        "test_the_timeouts_in_force_are_read_with_the_coefficient_in_them",
    ),
    "`token: 5000`, `consensus: 6000`": (
        SET,
        "test_a_consensus_below_what_the_effective_token_needs_is_refused",
    ),
    "edit `/etc/pve/corosync.conf`": (SET, "test_one_step_carries_the_whole_file_and_rests_on_its_digest"),
    "links: add `ring1_addr`": (
        "tests.cluster.conf.test_edit",
        "test_a_link_is_an_address_of_each_node_and_an_interface",
    ),
    "`corosync-cfgtool -R": (RELOAD, "test_what_people_type_of_the_shell_asks_for_it_and_is_told_what_it_is_not"),
    "trouble: `corosync-cfgtool -c`": (__name__, "test_what_is_typed_from_notes_leads_to_what_is_right"),
    "after any change: `systemctl restart corosync`": (SERVICE, "test_the_margin_is_told_with_its_numbers"),
    "test of the failover: `ip link set vmbr0 down`": (
        "tests.cluster.links.test_failover_test",
        "test_the_table_names_both_ends_and_both_ports_in_both_directions",
    ),
    "without quorum the cluster is “read-only”": (
        "tests.actions.diagnose.test_quorum",
        "test_ha_that_is_armed_without_quorum_is_as_bad",
    ),
    "split brain: `systemctl stop pve-cluster corosync`": (
        SERVICE,
        "test_services_of_ha_forbid_a_stop_also_while_it_is_disarmed",
    ),
    "remove: `for vmid in $(qm list": (
        "tests.actions.evacuate.test_targets",
        "test_they_are_spread_by_memory_the_largest_first",
    ),
    "remove: `pct migrate $ctid": (EVACUATE, "test_containers_that_restart_are_named_as_down"),
    "maintenance: `qm migrate <vmid>": ("tests.actions.evacuate.test_plan", "test_each_guest_is_one_step_on_its_node"),
    "maintenance: `ha-manager set vm:100": (
        "tests.actions.ha.test_args",
        "test_the_states_of_old_notes_are_refused_with_what_is_meant",
    ),
    "maintenance, afterwards: `ha-manager set": (
        "tests.actions.maintenance.test_report",
        "test_leaving_is_good_only_when_all_is_back",
    ),
    "priority: the lowest number wins": (
        "tests.actions.links.test_change_plan",
        "test_a_new_link_is_a_spare_unless_the_others_rank_below_it",
    ),
}


@pytest.mark.parametrize("begins", ROWS)
def test_what_notes_have_wrong_is_in_the_table_once_and_held_by_a_test(begins: str) -> None:
    assert len([row for row in TABLE if row.startswith(f"| {begins}")]) == 1
    module, name = ROWS[begins]
    assert callable(getattr(import_module(module), name))


@pytest.mark.parametrize(
    ("typed", "meant_"),
    [
        ("corosync-cfgtool -c", ["corosync", "lint"]),
        ("corosync-cfgtool -R", ["corosync", "reload"]),
        ("pvenode acme cert list", ["certs", "status"]),
        ("systemctl restart corosync", ["corosync", "restart"]),
        ("pvecm updatecerts", ["certs", "update"]),
    ],
)
def test_what_is_typed_from_notes_leads_to_what_is_right(typed: str, meant_: list[str]) -> None:
    assert expand_alias(typed.split()) == meant_
