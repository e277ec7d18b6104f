"""Plan a command on simulated nodes whose HA files are those of a case in tests/data/ha/reactions.jsonl."""

import json
import re
import time
from dataclasses import replace
from functools import cache
from types import SimpleNamespace

from bot.actions import load_actions
from bot.cluster.ha.balancer import LoadBalancer
from bot.cluster.ha.config import HaResources, HaRules
from bot.cluster.ha.requests import WaitForHa
from bot.cluster.ha.status import Ha, Lrms
from bot.cluster.operations.ha_effects import _read_requests
from bot.core.action import CommandResult
from bot.core.plan import Host
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.defects import NONE
from bot.demo.cluster.model.guests import NFS, GuestSpec
from bot.demo.cluster.model.state import ClusterState, Layout, Power
from bot.demo.cluster.simulated import SimulatedCluster
from bot.demo.cluster.workloads import _NFS, STORAGE
from tests.support.builders import ALICE
from tests.support.in_process import OPT_IN_RULES
from tests.support.processors import make_processor
from tests.support.simulated_nodes import SimulatedNodes

_actions = cache(load_actions)


class _RecordedHa(SimulatedNodes):
    outputs = None

    def _answer(self, call):
        answer = super()._answer(call)
        if not isinstance(answer, CommandResult):
            return answer
        if call.argv in self.outputs:
            return replace(answer, exit=0, stdout=self.outputs[call.argv], stderr="")
        # The web interface ticks this box by default.
        return replace(answer, stdout=answer.stdout.replace("virtio,bridge=vmbr0", "virtio,bridge=vmbr0,firewall=1"))


def vmid_of(sid):
    return int(sid.partition(":")[2])


def _cluster_state(case):
    guests = tuple(
        GuestSpec(
            vmid_of(sid), "lxc" if sid.startswith("ct") else "qemu", f"guest{sid[3:]}", guest["node"], storage=NFS
        )
        for sid, guest in case["guests"].items()
    )
    files = (("storage.cfg", STORAGE + _NFS),)
    state = ClusterState(Layout(nodes=tuple(case["nodes"]), has_qdevice=False, guests=guests, files=files))
    running = {vmid_of(sid): guest["runs"] for sid, guest in case["guests"].items()}
    state = pmxcfs.write(state, "pve01", power=state.pve_of("pve01").power_with(running))
    for node, status in case["nodes"].items():
        if status == "unknown":
            state = state.with_power(node, Power.OFF)
    return state


def _ha_files(case):
    now = int(time.time())
    resources = ""
    services = {}
    for sid, guest in case["guests"].items():
        if "requested" in guest:
            options = (f"state {guest['requested']}", f"failback {guest.get('failback', 1)}", guest.get("options"))
            resources += "\n\t".join((sid.replace(":", ": "), *filter(None, options))) + "\n\n"
        if "state" in guest:
            services[sid] = {key: guest[key] for key in ("node", "state", "maintenance_node") if key in guest}
            services[sid]["running"] = int(guest["runs"])
    in_maintenance = [node for node, status in case["nodes"].items() if status == "maintenance"]
    status = {
        "timestamp": now,
        "master_node": next(node for node, status in case["nodes"].items() if status != "unknown"),
        "node_status": case["nodes"],
        "node_request": {node: {"maintenance": 1} for node in in_maintenance},
        "service_status": services,
        "disarm": case.get("disarm"),
    }
    lrms = ""
    for node in case["nodes"]:
        mode = "maintenance" if node in in_maintenance else "disarm" if case.get("disarm") else "active"
        lrms += f"/etc/pve/nodes/{node}/lrm_status:{json.dumps({'mode': mode, 'state': 'active', 'timestamp': now})}\n"
    return {
        Ha.ARGV: json.dumps(status),
        Lrms.ARGV: lrms,
        HaResources.ARGV: resources,
        HaRules.ARGV: f"==> /etc/pve/ha/rules.cfg <==\n{case['rules']}\n==> /etc/pve/ha/groups.cfg <==\n",
        LoadBalancer.ARGV: "crs: ha-rebalance-on-start=1\n" if case.get("rebalance_on_start") else case.get("crs", ""),
    }


def build_processor(case, outputs=None, **cluster_fields):
    nodes = _RecordedHa(SimulatedCluster(_cluster_state(case), defects=NONE, pace=0))
    nodes.outputs = _ha_files(case) | (outputs or {})
    executor = SimpleNamespace(host=lambda node: Host(f"root@{node}:22", "SHA256:key"))
    cluster = replace(nodes.as_cluster(), executor=executor, **cluster_fields)
    return make_processor({cluster.name: cluster}, _actions(), OPT_IN_RULES)


def ask(case):
    return build_processor(case).process(case["line"], ALICE)


def forecast_guests(findings):
    """Return the VMIDs that the card says HA moves in addition to the plan's own migrations."""
    texts = [finding.text.render("en") for finding in findings if finding.code.startswith("placement.ha-")]
    return {int(vmid) for vmid in re.findall(r"\b\d{3}\b", " ".join(texts))}


def unnamed_moves(plan, moves):
    """Return the observed (service, source, target) that neither the plan waits for nor its card announces."""
    waits = [request for step in plan.steps for request in _read_requests(step) if isinstance(request, WaitForHa)]
    announced = forecast_guests(plan.findings)
    unnamed = []
    for sid, source, target in moves:
        is_awaited = any(sid in wait.sids and (wait.source == source or wait.target == target) for wait in waits)
        if not is_awaited and vmid_of(sid) not in announced:
            unnamed.append((sid, source, target))
    return unnamed
