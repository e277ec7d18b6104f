"""What test_registry.py shares with other tests."""

from dataclasses import dataclass
from functools import cached_property
from typing import Any

from bot.actions.expected.facts import Facts as ExpectedFacts
from bot.actions.reset.facts import Facts as ResetFacts
from bot.app.factories.base import all_actions
from bot.commands.plans.planner import build_plan
from bot.commands.policy import requirements_for
from bot.commands.replies.help import with_help
from bot.commands.syntax.parser import Command, parse
from bot.core.action import Change
from bot.core.bmc import Power
from bot.core.names import ClusterName
from bot.core.plan import Plan
from tests.actions.build_cluster import helpers as build_cluster_helpers
from tests.actions.corosync import restore_helpers
from tests.actions.create import helpers as create_helpers
from tests.actions.evacuate import helpers as evacuate_helpers
from tests.actions.expected import helpers as expected_helpers
from tests.actions.guest import helpers as guest_helpers
from tests.actions.ha import helpers as ha_helpers
from tests.actions.join import helpers as join_helpers
from tests.actions.maintenance import helpers as maintenance_helpers
from tests.actions.patch_day.harness import example_facts
from tests.actions.qdevice import helpers as qdevice_helpers
from tests.actions.qdevice import outage_helpers, qnetd_helpers
from tests.actions.recover import helpers as recover_helpers
from tests.actions.remove import helpers
from tests.actions.reset import helpers as reset_helpers
from tests.support import healthy_cluster
from tests.support.fake_bmcs import FakeBmcs
from tests.support.help_examples import unlisted_changes
from tests.support.recorded_nodes import stopped

ACTIONS = with_help(all_actions())


@dataclass(frozen=True)
class Example:
    """A change command, with facts on which no check blocks it."""

    line: str
    facts: Any

    @cached_property
    def command(self) -> Command:
        return parse(self.line, ACTIONS)

    @property
    def change(self) -> Change[Any, Any]:
        found = self.command.subcommand.change
        assert found is not None
        return found

    @property
    def plan(self) -> Plan:
        name = ClusterName("pve-lab")
        return build_plan(self.command, name, self.line, self.facts, requirements_for(self.command, name, ()))


def half_stopped() -> ExpectedFacts:
    """Return facts whose plan has every kind of step: hold a node, set the expected votes and release the node."""
    return expected_helpers.gather_facts({**expected_helpers.UNREACHABLE, **stopped("pve05")})


def stuck() -> ResetFacts:
    return reset_helpers.gather_facts()


# Include every option that reaches a command: tests/commands/test_plan_arguments.py fuzzes these lines.
IN_NETWORK = f"{qdevice_helpers.SETUP} --network 10.0.1.0/24"
FOR_20_S = "links test 1 --node pve02 --seconds 20"
PATCH_LINES = (
    "reboot pve02 --to pve01 --shutdown 202 --minutes 40",
    "poweroff pve02 --to pve01 --shutdown 202 --minutes 40",
    "update pve02 --to pve01 --shutdown 202 --minutes 40",
    "return pve02 --guests 100",
    "updates refresh",
    "pmxcfs backup",
)
POWER_LINES = {
    "power on new03 --minutes 15": Power.OFF,
    "power off new03": Power.ON,
    "power cycle new03 --minutes 15": Power.ON,
    "recover new03 --fence": Power.ON,
}
PAUSE_JOB, RESUME_JOB = "replication disable 133-0", "replication enable 133-0 --accept replication"
REPAIR, OPENSSL = "updates repair pve02", frozenset({"openssl"})
EXAMPLES = [
    Example("expected 2", expected_helpers.gather_facts()),
    Example("expected 2", half_stopped()),
    Example("reset pve05", stuck()),
    Example(create_helpers.LINE, create_helpers.gather_facts()),
    Example(join_helpers.OVER_API, join_helpers.gather_facts()),
    Example(join_helpers.OVER_SSH, join_helpers.gather_facts(line=join_helpers.OVER_SSH)),
    Example(build_cluster_helpers.LINE, build_cluster_helpers.gather_facts()),
    Example(build_cluster_helpers.OVER_SSH, build_cluster_helpers.gather_facts(line=build_cluster_helpers.OVER_SSH)),
    Example("remove pve05", helpers.gather_facts()),
    Example("remove pve05", helpers.gather_facts(helpers.lone_survivor(1))),
    Example(qdevice_helpers.SETUP, qdevice_helpers.gather_facts(qdevice_helpers.SETUP)),
    Example(IN_NETWORK, qdevice_helpers.gather_facts(IN_NETWORK)),
    Example(
        qdevice_helpers.REMOVE,
        qdevice_helpers.gather_facts(qdevice_helpers.REMOVE, qdevice_helpers.pair(qdevice_helpers.WITH_QDEVICE)),
    ),
    Example("expected 1", qdevice_helpers.gather_facts("expected 1", outage_helpers.outage())),
    Example("qdevice restore", qdevice_helpers.gather_facts("qdevice restore", outage_helpers.recovered())),
    Example(qnetd_helpers.PREPARE, qnetd_helpers.prepare_facts()),
    Example(qnetd_helpers.SERVER, qnetd_helpers.server_facts()),
    Example("certs update", healthy_cluster.gather_facts("certs update")),
    Example("certs update --node pve02", healthy_cluster.gather_facts("certs update --node pve02")),
    Example("certs renew --node pve02", healthy_cluster.gather_facts("certs renew --node pve02")),
    Example("certs renew-ca", healthy_cluster.gather_facts("certs renew-ca")),
    *(Example(line, healthy_cluster.with_acme(line)) for line in healthy_cluster.ACME_LINES),
    Example("corosync set totem.token=5000", healthy_cluster.gather_facts("corosync set totem.token=5000")),
    Example(healthy_cluster.ADD, healthy_cluster.gather_facts(healthy_cluster.ADD)),
    Example("links remove 1", healthy_cluster.gather_facts("links remove 1")),
    Example("links priority 1=10", healthy_cluster.gather_facts("links priority 1=10")),
    Example("corosync reload", healthy_cluster.gather_facts("corosync reload")),
    Example("corosync restart", healthy_cluster.gather_facts("corosync restart")),
    Example("corosync stop --node pve02", healthy_cluster.gather_facts("corosync stop --node pve02")),
    Example(
        "corosync start --node pve02",
        healthy_cluster.gather_facts("corosync start --node pve02", healthy_cluster.without_corosync("pve02")),
    ),
    Example(restore_helpers.LINE, restore_helpers.gather()),
    Example(evacuate_helpers.LINE, evacuate_helpers.default_facts()),
    Example("links test 1 --node pve02", healthy_cluster.gather_facts("links test 1 --node pve02")),
    Example(FOR_20_S, healthy_cluster.gather_facts(FOR_20_S)),
    Example(maintenance_helpers.ENTER, maintenance_helpers.facts()),
    Example(maintenance_helpers.LEAVE, maintenance_helpers.in_maintenance("vm:300")),
    *(Example(line, example_facts(line)) for line in PATCH_LINES),
    Example(line := "daemon start --node pve02", example_facts(line, stopped=["pve-cluster", "pve-ha-lrm"])),
    *(
        Example(line := f"daemon restart {unit} --node pve02", example_facts(line, stopped=[unit]))
        for unit in ("pvestatd", "pveproxy")
    ),
    Example(REPAIR, example_facts(REPAIR, updated=OPENSSL, unfinished=OPENSSL)),
    *(Example(line, guest_helpers.gather_facts(line)) for line in guest_helpers.LINES),
    Example(recover_helpers.LINE, recover_helpers.gather_facts(recover_helpers.LINE)),
    *(
        Example(line, recover_helpers.gather_facts(line, FakeBmcs({recover_helpers.DEAD: power})))
        for line, power in POWER_LINES.items()
    ),
    Example(PAUSE_JOB, recover_helpers.gather_facts(PAUSE_JOB)),
    Example(RESUME_JOB, recover_helpers.gather_facts(RESUME_JOB, after=PAUSE_JOB)),
    Example("ha add 101 --max_restart 2", ha_helpers.facts()),
    Example("ha remove vm:100", ha_helpers.facts(rules=ha_helpers.RULES)),
    Example("ha set 100 --state stopped", ha_helpers.facts()),
    Example("ha disarm", ha_helpers.facts()),
    Example("ha arm", ha_helpers.facts(**ha_helpers.disarmed())),
    Example(
        healthy_cluster.replace_command("token_coefficient: 125", "token_coefficient: 200"),
        healthy_cluster.gather_facts(
            healthy_cluster.replace_command("token_coefficient: 125", "token_coefficient: 200")
        ),
    ),
]
# A change needs an entry above only if the examples in its help do not work on a healthy cluster.
EXAMPLES += [
    Example(line, healthy_cluster.gather_facts(line)) for line in unlisted_changes(example.line for example in EXAMPLES)
]
