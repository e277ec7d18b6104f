"""Scenarios in which HA starts a container on whatever volume of its name the new node has.

Of two nodes without HA guests, HA picks the first by name. The container's home is the second node, and the third has its replica.
"""

import shlex
import time
from dataclasses import replace

from tests.acceptance.cleanup import REPLICATED_CT
from tests.acceptance.hosts import Node
from tests.acceptance.outage_scenarios import _wait_for_service
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import Stage, Testbed
from tests.acceptance.writers import Writer

_SID = f"ct:{REPLICATED_CT}"
_SECOND_JOB = f"{REPLICATED_CT}-1"
_OUTDATED = "recovery.outdated-disks"
_NOT_CHECKED = "recovery.disks-not-checked"
_NOT_EVERYWHERE = "ha.disks-not-everywhere"
_REPORTS = ("status", "diagnose", f"guests {REPLICATED_CT}", "replication")
_OVERVIEW_S = 180


def _ha_leftover_volume(bed: Testbed) -> None:
    """A job that is deleted with --force leaves a snapshot on all three nodes, so any sync would overwrite the replica."""
    chosen, home, holder = bed.nodes
    job = bed.create_replicated_container(home, holder)
    newest = Writer(REPLICATED_CT, False, bed.nodes)
    newest.prepare()
    leftover = replace(newest)
    _replicate_to(home, chosen)
    home.run(f"pvesr delete {_SECOND_JOB} --force")
    newest.write_file("replicated", 1)
    replica = replace(newest)
    home.run(f"pvesr run --id {job}")
    bed.write_marker(home, "before-recovery")
    newest.write_file("newest", 1)

    bed.team.expect_refusal_code(f"ha add {_SID}", "ha.target-without-disks", chosen.name, "--accept replication")
    bed.team.change(f"ha add {_SID} --accept replication")
    bed.wait_for_ha(home, _SID)
    assert _NOT_EVERYWHERE in _read_findings(bed, "diagnose"), f"`diagnose` does not name {_SID}"

    home.cut_power()
    holder.wait_for_members(2)
    holder.wait_for(f"pvesr disable {job}")  # or Proxmox overwrites the replica within a minute of the recovery
    _wait_for_recovery(chosen)
    leftover.expect_intact(chosen)
    chosen.run(f"pct exec {REPLICATED_CT} -- sh -c 'test ! -e /acceptance-writes/replicated'")
    _expect_problem(bed, home, holder)

    home.power_on()
    home.wait_until_ready()
    home.wait_for(f"! grep -q {REPLICATED_CT} /var/lib/pve-manager/pve-replication-state.json")
    _expect_problem(bed, home, holder)
    for line, code in (
        (f"guest migrate {REPLICATED_CT} {holder}", "placement.runs-disabled-job"),
        (f"guest migrate {REPLICATED_CT} {home}", "placement.leaves-newer-disks"),
        (f"replication enable {job}", "replication.enable-overwrites"),
    ):
        bed.team.expect_refusal_code(line, code, "--accept replication")
    bed.team.expect_refusal(f"return {home}", "--accept replication")

    _remove_from_ha(chosen)
    _move_config(chosen, holder)
    replica.expect_intact(holder)
    _move_config(holder, home)
    newest.expect_intact(home)
    home.run(f"pct exec {REPLICATED_CT} -- sh -c 'test -e /before-recovery'")
    assert _OUTDATED not in _read_findings(bed, "status"), "the Problem has outlasted the move to the newest disks"
    _destroy_everywhere(bed, home, job)


def _ha_current_replica(bed: Testbed) -> None:
    chosen, home, holder = bed.nodes
    job = bed.create_replicated_container(home, holder)
    writer = Writer(REPLICATED_CT, False, bed.nodes)
    writer.prepare()
    writer.write_file("replicated", 1)
    _replicate_to(home, chosen)
    bed.team.change(f"ha add {_SID}")
    bed.wait_for_ha(home, _SID)
    _expect_no_problem(bed)

    home.cut_power()
    _wait_for_recovery(chosen)
    writer.expect_intact(chosen)
    _expect_no_problem(bed)

    home.power_on()
    home.wait_until_ready()
    _expect_no_problem(bed)
    bed.team.wait_until_allowed(f"guest migrate {REPLICATED_CT} {holder}")

    _remove_from_ha(chosen)
    _destroy_everywhere(bed, chosen, job, _SECOND_JOB)


def _replicate_to(source: Node, target: Node) -> None:
    source.run(f"pvesr create-local-job {_SECOND_JOB} {target} --schedule yearly")
    source.wait_for(f"pvesr status | grep -qE '^{_SECOND_JOB} +Yes +[^ ]+ +[0-9].* OK$'", 300)


def _wait_for_recovery(node: Node) -> None:
    """Also wait until the scheduler has made the node the source of the jobs."""
    _wait_for_service(node, _SID, "started")
    node.wait_for(f"pct status {REPLICATED_CT} | grep -q running")
    node.wait_for(f"grep -q 'source {node}$' /etc/pve/replication.cfg")


def _read_findings(bed: Testbed, line: str) -> dict[str, dict]:
    """Return the findings about the container by code."""
    findings = bed.team.read_report(*line.split())["findings"]
    return {finding["code"]: finding for finding in findings if REPLICATED_CT in finding["subject"]["guests"]}


def _expect_problem(bed: Testbed, *holders: Node) -> None:
    for line in _REPORTS:
        reply = bed.team.ask(line)
        assert reply.startswith("⛔"), f"`{line}` shows no Problem\n{reply}"
        findings = _read_findings(bed, line)
        assert _OUTDATED in findings, f"`{line}` reports only {list(findings)}"
        message = findings[_OUTDATED]["message"]
        assert all(node.name in message for node in holders), f"`{line}` omits one of {holders}: {message}"
    deadline = time.monotonic() + _OVERVIEW_S
    while "outdated disks" not in (reply := bed.team.ask("overview")):
        assert time.monotonic() < deadline, f"`overview` omits the outdated disks\n{reply}"
        time.sleep(10)
    assert reply.startswith("⛔"), f"`overview` shows no Problem\n{reply}"


def _expect_no_problem(bed: Testbed) -> None:
    for line in _REPORTS:
        codes = _read_findings(bed, line).keys() & {_OUTDATED, _NOT_CHECKED, _NOT_EVERYWHERE}
        assert not codes, f"`{line}` reports {codes} for a guest with a replica on every node"


def _remove_from_ha(node: Node) -> None:
    node.run(f"ha-manager remove {_SID}")
    node.wait_for(f"! grep -qF {_SID} /etc/pve/ha/manager_status")


def _move_config(source: Node, target: Node) -> None:
    """Start the container on the target's own volume, without a migration."""
    source.run(f"pct stop {REPLICATED_CT}")
    target.run(f"mv /etc/pve/nodes/{source}/lxc/{REPLICATED_CT}.conf /etc/pve/lxc/; pct start {REPLICATED_CT}")


def _destroy_everywhere(bed: Testbed, node: Node, *jobs: str) -> None:
    for job in jobs:
        node.run(f"pvesr delete {job} --force")
    node.wait_for("! pgrep -f '^zfs send'")
    bed.destroy_container(node, REPLICATED_CT)
    dataset = shlex.quote(f"{bed.inventory.zfs_pool}/subvol-{REPLICATED_CT}-disk-0")
    for other in bed.nodes:
        other.run(f"! zfs list {dataset} || zfs destroy -r {dataset}")


SCENARIOS = (
    Scenario(
        _ha_leftover_volume,
        Stage.CLUSTER,
        "A guest that HA started on a leftover volume stays a Problem, and its newer disks stay intact",
        ("power", "zfs_pool"),
    ),
    Scenario(
        _ha_current_replica,
        Stage.CLUSTER,
        "A guest with a replica on every node joins HA, and is recovered without that Problem",
        ("power", "zfs_pool"),
    ),
)
