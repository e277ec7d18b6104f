"""What must hold after every scenario. Only `check_tasks` reads the hosts through the bot."""

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass

from tests.acceptance import ceph
from tests.acceptance.hosts import Node, on_each
from tests.acceptance.team import Team
from tests.acceptance.testbed import Testbed
from tests.acceptance.vms import Vm

_PERMANENT_CEPH_FLAGS = {"sortbitwise", "recovery_deletes", "purged_snapdirs", "pglog_hardlimit"}


@dataclass(frozen=True)
class Baseline:
    boots: set[str]
    planned_boots: int
    failed_units: set[str]


def read_baseline(node: Node) -> Baseline:
    boots = node.run("tr -d - </proc/sys/kernel/random/boot_id; journalctl --field=_BOOT_ID")
    units = node.run("systemctl list-units --failed --plain --no-legend")
    return Baseline(set(boots.split()), node.planned_boots, {line.split()[0] for line in units.splitlines()})


def audit(bed: Testbed, baselines: list[Baseline]) -> list[str]:
    """Return the violations."""
    violations = [*_check_quorum(bed.nodes), *_check_confs(bed.nodes), *_check_guests(bed)]
    for vm in bed.vms.values():
        violations += check_vm(vm, bed.nodes)
    if bed.has_ceph:
        violations += check_osd_map(ceph.query(bed.nodes[0], "osd dump"))
    for node, baseline in zip(bed.nodes, baselines, strict=True):
        violations += _check_node(node, baseline)
    return [*violations, *check_tasks(bed.team), *_check_audit_log(bed.team)]


def read_quorum(node: Node) -> dict[str, str]:
    status = node.run("corosync-quorumtool -s || true")  # it fails without quorum
    return dict(re.findall(r"^(\w[\w ]*): +(\S+)", status, re.MULTILINE))


def _check_quorum(nodes: list[Node]) -> Iterator[str]:
    views = on_each(nodes, read_quorum)
    for node, view in zip(nodes, views, strict=True):
        if view.get("Quorate") != "Yes":
            yield f"{node} has no quorum"
        elif view["Nodes"] != str(len(nodes)) or view["Total votes"] != view["Expected votes"]:
            yield f"{node} sees {view['Nodes']} nodes, with {view['Total votes']} of {view['Expected votes']} votes"
    if len({view.get("Ring ID") for view in views}) > 1:
        yield "the nodes are not in one membership"


def _check_confs(nodes: list[Node]) -> Iterator[str]:
    reference = nodes[0].run("cat /etc/pve/corosync.conf")
    for node in nodes:
        for path in ("/etc/pve/corosync.conf", "/etc/corosync/corosync.conf"):
            if node.run(f"cat {path}") != reference:
                yield f"{path} on {node} differs from /etc/pve/corosync.conf on {nodes[0]}"


def _check_guests(bed: Testbed) -> Iterator[str]:
    for vmid in sorted(bed.containers):
        if len(nodes := bed.nodes_running(vmid)) != 1:
            yield f"container {vmid} runs on {nodes or 'no node'}"
    for vm in bed.linux_vms:
        if (status := vm.read_status()) != "running":
            yield f"{vm} has status {status}"


def check_vm(vm: Vm, nodes: list[Node]) -> Iterator[str]:
    running = vm.running_on(nodes)
    if len(running) != 1:
        yield f"{vm} runs on {running or 'no node'}"
        return
    counters = vm.wait_for_write(running[0])
    if counters.boots != vm.planned_boots:
        yield f"{vm} booted {counters.boots} time(s) instead of {vm.planned_boots}"
    if counters.conflicts > vm.known_conflicts:
        yield f"{vm} ran twice or lost a write"


def check_osd_map(osd_map: dict) -> Iterator[str]:
    flags = {"the cluster": set(osd_map["flags_set"]) - _PERMANENT_CEPH_FLAGS}
    flags |= osd_map["crush_node_flags"] | osd_map["device_class_flags"]
    for osd in osd_map["osds"]:
        flags[f"osd.{osd['osd']}"] = {"noout", "noin", "noup", "nodown"}.intersection(osd["state"])
        if not (osd["up"] and osd["in"]):
            yield f"osd.{osd['osd']} is down or out"
    for owner, names in flags.items():
        for name in sorted(names):
            yield f"Ceph's {name} flag is still set on {owner}"


def _check_node(node: Node, before: Baseline) -> Iterator[str]:
    after = read_baseline(node)
    boots = len(after.boots - before.boots)
    planned = after.planned_boots - before.planned_boots
    if boots != planned:
        yield f"{node} booted {boots} time(s) instead of {planned}"
    for unit in sorted(after.failed_units - before.failed_units):
        yield f"{unit} has failed on {node}"


def check_tasks(team: Team) -> Iterator[str]:
    report = team.read_report("diagnose")
    if "failed-tasks" not in report["data"]["checked"]:
        yield "`diagnose` did not check the tasks"
    for finding in report["findings"]:
        if finding["code"] == "tasks.unresolved":
            yield f"`diagnose` reports: {finding['message']}"


def _check_audit_log(team: Team) -> Iterator[str]:
    team.shell("audit", "verify")
    events = json.loads(team.shell("audit", "list", "--json", "--limit", "10000"))["events"]
    for request_id in team.request_ids:
        actors = {event["kind"]: event["actor"] for event in events if event["request_id"] == request_id}
        people = {actors.get("request.created"), actors.get("request.approved")}
        expected = 1 if request_id in team.routine_ids else 2
        if None in people or len(people) != expected:
            yield f"the audit log does not show who made and who approved request {request_id}"
