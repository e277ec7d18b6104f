"""Which commands run side by side, judged by the claims of their plans on the simulator."""

from dataclasses import replace
from functools import cache

import pytest

from bot.approvals.staleness import stale_reason
from bot.core.action import Change
from bot.core.claims import conflicts, overrules
from bot.demo.cluster.simulated import SimulatedCluster
from bot.services.clock import now_us
from tests.actions.claims.helpers import GIB, QCOW2, attach, claims_of, healthy_site, publish
from tests.actions.guest import ha_effects_helpers as ha
from tests.actions.patch_day.harness import PLAIN, PatchDay
from tests.actions.recover.helpers import DEAD, SECOND, Site
from tests.support import in_process

RUNS, WAITS = False, True
OWNED_BY_120 = "nfs:120/vm-120-disk-0.qcow2"


@cache
def planned(line):
    return claims_of(healthy_site(), f"guest {line}")


def test_only_these_subcommands_have_claims():
    declared = set()
    for action in in_process.ACTIONS.values():
        for subcommand in action.subcommands:
            if subcommand.change and subcommand.change.claims is not Change.claims:
                declared.add((action.name, subcommand.name))
            assert not subcommand.rollout or subcommand.rollout.change.claims is Change.claims
    guest = ("start", "shutdown", "reboot", "migrate", "unlock", "snapshot", "rollback", "delsnapshot", "backup")
    guest += ("resume", "restore", "thaw")
    assert declared == {
        *(("guest", name) for name in guest),
        *(("power", name) for name in ("on", "off", "cycle")),
        *((name, name) for name in ("recover", "update", "reboot")),
        ("expected", "set"),
    }


@pytest.mark.parametrize(
    ("first", "second", "verdict"),
    [
        ("snapshot 120", "start 121", RUNS),
        ("snapshot 120", "snapshot 131 --ram", RUNS),
        ("snapshot 120", "shutdown 110", RUNS),
        ("snapshot 120", "shutdown 131 --force", RUNS),
        ("shutdown 110", "shutdown 130", RUNS),
        ("shutdown 110", "migrate 130 new02", RUNS),
        ("shutdown 120,131", "start 121", RUNS),
        ("reboot 120 --force", "start 121", RUNS),
        ("migrate 120 new01", "start 121", RUNS),
        ("migrate 120 new01", "migrate 130 new02", RUNS),
        ("migrate 120 new01", "migrate 121 new01", RUNS),  # a stopped guest takes no memory
        ("delsnapshot 130 first", "migrate 110 new02", RUNS),
        ("backup 131", "snapshot 120", RUNS),
        # The same guest.
        ("snapshot 120", "migrate 120 new01", WAITS),
        ("snapshot 120", "reboot 120 --force", WAITS),
        ("shutdown 120,131", "backup 131", WAITS),
        # The same node, which has memory for both. See test_memory.py.
        ("start 121", "reboot 120", RUNS),
        ("start 121", "rollback 120 first", RUNS),
        ("start 121", "migrate 130 new02", RUNS),
        ("start 121", "migrate 131,132 new02", RUNS),
        # The same storage, or the same node's vzdump.
        ("snapshot 120 --ram", "snapshot 131 --ram", WAITS),
        ("backup 131", "backup 133 --storage local", WAITS),
    ],
)
def test_pair(first, second, verdict):
    assert conflicts(planned(first), planned(second)) == conflicts(planned(second), planned(first)) == verdict


def test_two_large_starts_wait_only_on_the_same_node():
    site = healthy_site(mail={"runs": False}, wiki={"runs": False})
    publish(site, {f"qemu/{vmid}": {"maxmem": 40 * GIB} for vmid in (120, 121, 131)})
    first, same_node, other_node = (claims_of(site, f"guest start {vmid}") for vmid in (120, 121, 131))
    assert conflicts(first, same_node)
    assert not conflicts(first, other_node)


def test_disk_copy_holds_the_local_storage_of_its_target():
    assert planned("migrate 121 new01").resources == {"storage:local-lvm@new01"}


def test_steps_of_a_list_name_their_guests():
    def outline(line):
        return sorted((step.number, step.node, step.guest) for step in planned(line).steps)

    assert outline("shutdown 120,131") == [(0, SECOND, "120"), (1, DEAD, "131")]
    assert outline("backup 120,131") == [(0, SECOND, "120"), (1, DEAD, "131"), (2, SECOND, "120"), (3, DEAD, "131")]


@pytest.mark.parametrize("line", ["reboot 120", "shutdown 120,131", "snapshot 120", "rollback 120 first"])
def test_force_interrupts_only_a_clean_shutdown_or_reboot_of_its_guest(line):
    assert overrules(planned("reboot 120 --force"), planned(line)) == line.startswith(("reboot", "shutdown"))


@pytest.mark.parametrize("line", ["snapshot {}", "migrate {} new01", "shutdown {}", "reboot {}", "start {}"])
def test_force_passes_or_stops_a_list_that_is_at_another_guest(line):
    state = QCOW2 | {"runs": "start" not in line}
    site = healthy_site(mail=state, wiki=state)
    listed = claims_of(site, "guest " + line.format("120,131"))
    first, last = listed.steps[0].guest, listed.steps[-1].guest
    at_last = listed.with_steps([step.number for step in listed.steps if step.guest == last])
    assert not conflicts(at_last, planned(f"shutdown {first} --force"))
    assert not overrules(planned(f"shutdown {first} --force"), at_last)
    assert conflicts(at_last, planned(f"shutdown {last} --force"))
    assert overrules(planned(f"shutdown {last} --force"), listed)
    assert not conflicts(listed.with_steps({0}), planned(f"shutdown {last} --force"))


def test_force_stops_a_backup_only_before_it_has_started_on_the_node():
    backup, force = planned("backup 120,131"), planned("shutdown 120 --force")
    assert overrules(planned("shutdown 131 --force"), backup)
    assert not overrules(force, backup.with_steps({1, 2, 3}))
    assert conflicts(backup.with_steps({1, 2, 3}), force)
    assert not conflicts(backup.with_steps({1}), force)


def test_node_that_is_off_does_not_widen_claims():
    site = healthy_site()
    site.cluster.power(DEAD, "off")
    for line in ("start 121", "snapshot 120", "shutdown 110"):
        assert claims_of(site, f"guest {line}") == planned(line)


@pytest.mark.parametrize("line", ["shutdown 131", "reboot 131", "backup 131", "migrate 131 new01"])
def test_guest_holds_the_owner_of_its_disk_on_another_node(line):
    site = healthy_site()
    attach(site, DEAD, 131, OWNED_BY_120)
    assert conflicts(planned("rollback 120 first"), claims_of(site, f"guest {line}"))


def test_owner_holds_the_other_users_of_its_disk():
    site = healthy_site()
    attach(site, SECOND, 121, OWNED_BY_120)
    assert claims_of(site, "guest snapshot 120").guests == {"120", "121"}
    assert claims_of(site, "guest shutdown 120 --force").guests == {"120"}


@pytest.mark.parametrize(
    ("drive", "verdict"),
    [
        ("nfs:9999/vm-9999-disk-0.raw", WAITS),
        ("nfs:9999/vm-9999-disk-{vmid}.raw", RUNS),
        ("nfs:121/base-121-disk-0.qcow2/{vmid}/vm-{vmid}-disk-1.qcow2", RUNS),
        ("nfs:iso/debian-13-amd64.iso,media=cdrom", RUNS),
    ],
    ids=["same volume", "same unused owner", "linked clones", "same CD"],
)
def test_guests_with_similar_drives(drive, verdict):
    site = healthy_site()
    for vmid in (130, 131):
        attach(site, DEAD, vmid, drive.format(vmid=vmid))
    assert conflicts(claims_of(site, "guest shutdown 130"), claims_of(site, "guest reboot 131")) == verdict


def test_unread_configurations_widen_claims_to_the_guests_of_the_node():
    site = healthy_site()
    site.answers[SECOND, "memory|hugepages"] = "garbage"
    assert claims_of(site, "guest shutdown 120").guests == {"120", "121"}


def test_standalone_hosts_qualify_their_guests():
    site = Site(SimulatedCluster(replace(PLAIN, layout=replace(PLAIN.layout, standalone=True))))
    attach(site, "pve01", 101, "local-lvm:vm-100-disk-0")
    assert claims_of(site, "guest start 101").guests == {"100@pve01", "101@pve01"}


@pytest.mark.parametrize("line", ["migrate 110 new02", "shutdown 110"])
def test_request_to_ha_holds_the_affinity_partner(line):
    site = healthy_site()
    site.write_file("ha/rules.cfg", ha.rule("negative", "vm:110,vm:130"))
    deletion = claims_of(site, "guest delsnapshot 130 first")
    assert conflicts(deletion, claims_of(site, f"guest {line}"))
    assert not conflicts(deletion, claims_of(site, "guest snapshot 110"))


def test_migration_holds_the_partner_that_moves_along():
    case = ha.cluster({"ct:201": ha.started("pve01"), "vm:202": ha.started("pve01")}, ha.rule("positive"))
    claims = ha.plan("guest migrate 202 pve02", case).claims
    assert (claims.guests, claims.arrivals) == ({"201", "202"}, {("pve02", 201), ("pve02", 202)})


def test_start_holds_the_memory_where_ha_takes_the_guest():
    prefers = "node-affinity: home\n\tresources vm:202\n\tnodes pve03\n"
    claims = ha.plan("guest start 202", ha.cluster({"vm:202": ha.stopped("pve02")}, prefers)).claims
    assert claims.memory_nodes == {"pve02", "pve03"}


def test_list_holds_the_memory_that_only_its_guests_together_need():
    case = ha.cluster({"ct:201": ha.stopped("pve02"), "vm:202": ha.stopped("pve02")}, ha.rule("negative"))
    assert ha.plan("guest start 202", case).claims.memory_nodes == {"pve02"}
    assert ha.plan("guest start 201,202", case).claims.memory_nodes == {"pve01", "pve02", "pve03"}


def test_balancer_serializes_moves_and_requests_to_ha():
    site = healthy_site()
    site.answers["", "^crs:"] = ha.BALANCER
    shutdown = claims_of(site, "guest shutdown 110")
    for line, verdict in {"shutdown 130": WAITS, "migrate 120 new01": WAITS, "snapshot 130": RUNS}.items():
        assert conflicts(shutdown, claims_of(site, f"guest {line}")) == verdict


def test_grown_claims_supersede_unless_the_plan_holds_the_cluster():
    site = healthy_site()
    before = in_process.run(site, "guest shutdown 131").plan
    attach(site, DEAD, 131, OWNED_BY_120)
    after = in_process.run(site, "guest shutdown 131").plan
    assert stale_reason(before, after).code == "request.claims-grown"
    assert stale_reason(after, before) is None
    assert stale_reason(replace(before, claims=None), after) is None


def test_reboot_admits_only_forced_stops_of_uninvolved_guests():
    cluster = PatchDay()
    reboot = cluster.plan("reboot pve01").claims
    assert not conflicts(reboot, cluster.plan("guest shutdown 200 --force").claims)
    assert conflicts(reboot, cluster.plan("guest shutdown 200").claims)
    assert cluster.plan("poweroff pve01").claims is None
    cluster.run("guest migrate 100 pve02")
    assert conflicts(reboot, cluster.plan("guest shutdown 100 --force").claims)


@pytest.mark.parametrize(("affinity", "guests"), [("positive", {"201", "202"}), ("negative", {"202"})])
def test_reboot_holds_only_the_partners_that_ha_may_move(affinity, guests):
    case = ha.cluster({"ct:201": ha.started("pve01"), "vm:202": ha.started("pve02")}, ha.rule(affinity))
    assert ha.plan("reboot pve02", case).claims.guests == guests


def test_child_of_a_rollout_has_the_claims_of_its_node():
    cluster = PatchDay()
    cluster.processor = replace(cluster.processor, now_us=now_us)
    rollout = cluster.ask("reboot pve01,pve02").proposal
    child = cluster.processor.replanner.plan_child(rollout.plan, "62w7tc2bxa", 0, rollout.requirements).plan
    assert rollout.plan.claims is None
    assert child.claims == cluster.plan(child.line).claims is not None


def test_unread_rules_widen_claims_to_all_ha_resources():
    site = healthy_site()
    site.answers["", "rules.cfg"] = "\tgarbage"
    assert claims_of(site, "guest shutdown 110").guests == {"110", "130"}
