"""A request for every kind of change, planned against the demo's simulated clusters."""

import shlex
import time
from dataclasses import replace
from functools import cache
from types import SimpleNamespace
from unittest.mock import patch

from bot.app.factories.base import all_actions
from bot.approvals.request import Request
from bot.approvals.requirements import ApproverQuota
from bot.cluster.conf.packed import PackedConf
from bot.commands.result import Response
from bot.core.bmc import Power
from bot.core.guest_profile import GuestProfile
from bot.core.i18n import verbatim
from bot.core.plan import Host, hash_plan
from bot.core.units import HOUR_S, SECOND_US
from bot.demo.cluster.changes import resolve_program
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.defects import DEMO, NONE
from bot.demo.cluster.model.packages import NodePackages
from bot.demo.cluster.model.state import QNETD, ClusterState, Layout, Service
from bot.demo.cluster.simulated import SimulatedCluster, pve_new, pve_prod
from bot.demo.cluster.workloads import sample_cluster
from tests.actions.corosync import restore_helpers
from tests.support.builders import ALICE, NOON_US, make_request
from tests.support.fake_bmcs import FakeBmcs
from tests.support.help_examples import unlisted_changes
from tests.support.in_process import OPT_IN_RULES
from tests.support.processors import make_processor
from tests.support.simulated_nodes import SimulatedNodes

KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI" + "A" * 43
NODES_32 = tuple(f"pve{number:02}" for number in range(1, 33))
OPENSSL = frozenset({"openssl"})
STATES = {
    "prod": None,
    "ceph": pve_prod(ceph=True),
    "crowded": ClusterState(Layout(guests_per_node=15)),
    "half-configured": replace(pve_prod(), packages=(("pve02", NodePackages(updated=OPENSSL, unfinished=OPENSSL)),)),
    "locked": pmxcfs.write(pve_prod(), "pve01", locks=((100, "backup"),)),
    "paused": replace(pve_prod(), paused_guests=((100, "io-error"),)),
    "unthawed": replace(pve_prod(), unthawed_guests=frozenset({100})),
    "wrong-key": restore_helpers.WRONG_KEY,
    "no-lrm": pve_prod().with_service("pve02", Service.LRM, runs=False),
    "new": pve_new(),
    "sample": sample_cluster(pve_new()),
    "32": ClusterState(Layout(nodes=NODES_32, has_qdevice=False)),
    "frozen": pve_prod(ceph=True),
    "frozen-sample": sample_cluster(pve_new()),
    "dark": pve_prod(ceph=True),
    "32-new": ClusterState(replace(pve_new().layout, nodes=NODES_32, empty=frozenset(NODES_32))),
}
BMCS = {"frozen": {"pve02": Power.ON}, "frozen-sample": {"new03": Power.ON}, "dark": {"pve02": Power.OFF}}
ON, CREATE = "power pve04 on", "create pve-new --node new01 --link0 10.20.1.11 --link1 10.20.2.11"
JOIN = "join new01 --node new02 --link0 10.20.1.12 --link1 10.20.2.12"
ACCOUNT, DOMAIN = (
    "certs acme account register default ops@example.com",
    "certs acme domain pve01.example.com --node pve01",
)
OUTAGE = ("power pve02 off", "power pve03 off", f"power {QNETD} off")


class _NodesWithKey(SimulatedNodes):
    """Report the bot's login key, as the SSH connector does."""

    def ask(self, calls):
        # One instant for the bot and the nodes, or a stall on a busy machine would look like clock skew.
        now = time.time()
        with patch.object(self.cluster, "_clock", lambda: now):
            answers = super().ask(calls)
        return [
            one if isinstance(one, Exception) else replace(one, key=KEY, sent_at_us=int(now * 1e6)) for one in answers
        ]

    def _answer(self, call):
        answer = super()._answer(call)
        if not isinstance(answer, Exception):
            return answer
        # As long as a real SSH error, and different for each node.
        port = 40_000 + list(self.cluster.hosts).index(call.node)
        return type(answer)(
            verbatim(f"127.0.0.1 refuses connections on port {port}: check the port and that sshd runs")
        )


def _addresses(nodes: tuple[str, ...], pattern: str) -> str:
    return " ".join(f"{node}={pattern.format(number)}" for number, node in enumerate(nodes, 11))


# The cluster, what happens first, and the request.
SCENARIOS = [
    ("sample", "power new03 off", "recover new03"),
    ("sample", "guest snapshot db --ram"),
    ("sample", "guest snapshot db first", "guest rollback db first"),
    ("sample", "guest snapshot db first", "guest delsnapshot db first"),
    ("sample", "guest restore db"),
    ("sample", "power new03 off", "recover new03 --abandon 131", "guest restore 131"),
    ("sample", "replication disable 133-0"),
    ("sample", "replication disable 133-0", "replication enable 133-0"),
    ("frozen-sample", "power new03 off", "recover new03 --fence"),
    ("frozen", ON, "ha add 200", OUTAGE[0], "power off pve02"),
    ("frozen", ON, "ha add 200", OUTAGE[0], "power cycle pve02"),
    ("dark", ON, OUTAGE[0], "power on pve02"),
    ("prod", "guest shutdown 100"),
    ("prod", "guest start 101"),
    ("prod", "guest reboot 100"),
    ("prod", "guest shutdown 100 --force"),
    ("prod", "guest reboot 100 --force"),
    ("prod", "guest migrate 101 pve03"),
    ("locked", "guest unlock 100"),
    ("unthawed", "guest thaw 100"),
    ("paused", "guest resume 100"),
    ("paused", "guest shutdown 100 --force"),
    ("prod", "guest backup 100 --storage local"),
    ("prod", "daemon restart pveproxy --node pve02"),
    ("no-lrm", "daemon start --node pve02"),
    ("prod", "remove pve04"),
    ("prod", "remove pve04", "remove pve04 --cleanup"),
    ("prod", "remove pve04", ON, "reset pve04"),
    ("prod", *OUTAGE[1:], "expected 2"),
    ("prod", *OUTAGE, "expected 1"),
    ("prod", *OUTAGE, "expected 1", *(line.replace("off", "on") for line in OUTAGE), ON, "qdevice restore"),
    ("prod", "evacuate pve03"),
    ("prod", "maintenance enter pve03"),
    ("prod", "maintenance enter pve03", "maintenance leave pve03"),
    ("prod", "ha add 100"),
    ("prod", "ha add 100", "ha set 100 --state stopped"),
    ("prod", "ha add 100", "ha remove 100"),
    ("prod", ON, "ha add 100", "ha disarm"),
    ("prod", ON, "ha add 100", "ha disarm", "ha arm"),
    ("prod", ON, "certs update"),
    ("prod", "certs renew --node pve03"),
    ("prod", ON, "certs renew-ca"),
    ("prod", ACCOUNT),
    ("prod", "certs acme plugin add cloudflare --api cf"),
    ("prod", ACCOUNT, DOMAIN),
    ("prod", ACCOUNT, DOMAIN, "certs acme order --node pve01 --force"),
    ("prod", ON, "corosync set totem.token=5000"),
    ("prod", ON, "corosync edit"),
    ("prod", ON, "corosync reload"),
    ("prod", ON, "corosync restart"),
    ("prod", ON, "corosync stop --node pve04"),
    ("prod", ON, "corosync stop --node pve04", "corosync start --node pve04"),
    ("prod", ON, f"links add 2 {_addresses(NODES_32[:4], '10.0.0.{}')}"),
    ("wrong-key", restore_helpers.LINE),
    ("prod", ON, "links remove 1"),
    ("prod", ON, "links priority 1=10"),
    ("prod", ON, "links test 0 --node pve02"),
    ("prod", ON, "qdevice remove --server"),
    ("prod", ON, "qdevice remove --server", "qdevice setup 10.0.1.100 --prepare"),
    ("prod", "evacuate pve03", "return pve03 --guests 300,301,302"),
    ("prod", "updates refresh"),
    ("prod", "pmxcfs backup"),
    ("half-configured", "updates repair pve02"),
    ("ceph", ON, "ha add 200", "reboot pve02"),
    ("ceph", ON, "ha add 200", "poweroff pve02"),
    ("ceph", ON, "ha add 200", "poweroff --all"),
    ("ceph", ON, "ha add 300", "update pve03 --shutdown 302"),
    ("crowded", "update pve02"),
    ("new", CREATE),
    ("new", CREATE, JOIN),
    ("new", CREATE, f"{JOIN} --use-ssh"),
    ("new", f"build pve-new {_addresses(pve_new().layout.nodes, '10.20.1.{0},10.20.2.{0}')}"),
    ("32", "corosync restart"),
    ("32", "certs renew-ca"),
    ("32", f"links add 2 {_addresses(NODES_32, '10.0.0.{}')}"),
    ("32-new", f"build pve-new {_addresses(NODES_32, '10.20.1.{0},10.20.2.{0}')}"),
]
SCENARIOS += [("prod", ON, line) for line in unlisted_changes(scenario[-1] for scenario in SCENARIOS)]


@cache
def demo_request(scenario: tuple[str, ...]) -> Request:
    return _request(*set_up(scenario))


def pending_request(scenario: tuple[str, ...], **requirements: object) -> Request:
    """Return the request as a team with a health watch and a group of operators sees it."""
    request = demo_request(scenario)
    backup_s = NOON_US // SECOND_US - 3 * HOUR_S
    profiles = tuple(
        GuestProfile(profile.vmid, "production", ("web",), backup_s, are_backups_listed=True)
        for profile in request.plan.profiles
    )
    required = request.requirements
    if not required.needs_only_requester:
        required = required.with_quotas((ApproverQuota("operators"),))
    required = replace(required, **requirements)
    plan_text = replace(request.plan, profiles=profiles).text
    return replace(
        request,
        plan_text=plan_text,
        plan_hash=hash_plan(plan_text),
        requirements=required,
        approve_by_us=request.created_us + required.approve_within_s * SECOND_US,
        reason="",
    )


def set_up(scenario: tuple[str, ...]) -> tuple[SimulatedCluster, str, FakeBmcs | None]:
    """Return the cluster after the scenario's earlier events, the line to request, and the BMCs."""
    name, *earlier, line = scenario
    cluster = SimulatedCluster(STATES[name], defects=DEMO if name in {"prod", "ceph"} else NONE)
    cluster.bot_key, cluster.host_keys = KEY, dict.fromkeys(cluster.hosts, KEY)
    for event in earlier:
        _apply(cluster, event)
    if line == "corosync edit":
        opened = _process(cluster, line).report.data
        edited = opened["text"].replace("totem {", "totem {\n  token: 5000")
        line = shlex.join(["corosync", "replace", PackedConf.pack(edited), "--since", opened["since"]])
    return cluster, line, FakeBmcs(BMCS[name]) if name in BMCS else None


def _apply(cluster: SimulatedCluster, line: str) -> None:
    """Switch a host on or off, or apply a request's effects without waiting."""
    if line.startswith("power "):
        cluster.power(*line.split()[1:])
        return
    for step in _request(cluster, line).plan.steps:
        for stage in resolve_program(step.argv).stages:
            # A minute ago, so that the cluster has settled by now.
            with patch.object(cluster, "_clock", lambda: time.time() - 60):
                cluster._run_stage(step.on, stage)


def _request(cluster: SimulatedCluster, line: str, bmcs: FakeBmcs | None = None) -> Request:
    response = _process(cluster, line, bmcs)
    assert response.proposal, response.refusal.render("en") if response.refusal else response.report.data
    return make_request(
        made=response.proposal.plan,
        requirements=response.proposal.requirements,
        id="62w7tc2bxa",
        reason="planned maintenance",
    )


def _host(node: str) -> Host:
    return Host(f"root@{node}:22", f"SHA256:{'k' * 43}")


def _process(simulated: SimulatedCluster, line: str, bmcs: FakeBmcs | None = None) -> Response:
    layout = simulated.situation.layout
    cluster = replace(
        _NodesWithKey(simulated).as_cluster(layout.cluster),
        executor=SimpleNamespace(host=_host, trusted_host=_host),
        secrets=dict.fromkeys(("acme.cloudflare", "root_password"), "env:SECRET"),
        beside=(QNETD,) if layout.has_qdevice else (),
        bmcs=bmcs,
    )
    return make_processor({cluster.name: cluster}, all_actions(), OPT_IN_RULES).process(line, ALICE)
