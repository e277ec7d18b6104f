"""`join` and `build` use SSH unless a root password is configured."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from bot.actions import load_actions
from bot.approvals.staleness import stale_reason
from bot.commands.cluster import Cluster
from bot.commands.processor import CommandProcessor
from bot.core.names import ClusterName
from bot.core.plan import Host, Plan
from tests.actions.build_cluster import helpers as build
from tests.actions.join import helpers as join
from tests.support.builders import ALICE
from tests.support.processors import make_processor

PASSWORD = {"root_password": "file:pw"}
BOTH = pytest.mark.parametrize("line", [join.OVER_API, build.LINE], ids=["join", "build"])


def processor(line: str, secrets: dict[str, str], more: join.Answers | None = None) -> CommandProcessor:
    is_build = line.startswith("build")
    nodes = build.Hosts() if is_build else join.OpenNetwork(join.SITUATION, join.default_answers(more), (join.NEW,))
    executor = SimpleNamespace(host=lambda node: Host(f"root@{node}:22", "SHA256:key"))
    cluster = Cluster(ClusterName("pve-prod"), nodes, executor=executor, secrets=secrets)
    return make_processor({cluster.name: cluster}, load_actions())


def plan_for(line: str, secrets: dict[str, str], more: join.Answers | None = None) -> Plan:
    response = processor(line, secrets, more).process(line, ALICE)
    assert response.proposal, response.refusal or response.report.data
    return response.proposal.plan


def codes(plan: Plan) -> list[str]:
    return [found.code for found in plan.findings]


@BOTH
def test_no_password_joins_over_ssh_and_says_so(line: str) -> None:
    plan, explicit = plan_for(line, {}), plan_for(f"{line} --use-ssh", PASSWORD)
    assert plan.steps == explicit.steps
    assert not any(step.secret for step in plan.steps)
    assert plan.summary.render("en").endswith(", over SSH")
    assert codes(plan).count("join.over-ssh") == 1
    assert "join.over-ssh" not in codes(explicit)


@BOTH
def test_configured_password_joins_over_the_api(line: str) -> None:
    plan = plan_for(line, PASSWORD)
    assert {step.secret for step in plan.steps if step.argv[:2] == ("pvecm", "add")} == {"file:pw"}
    assert "SSH" not in plan.summary.render("en")
    assert "join.over-ssh" not in codes(plan)


def test_second_factor_does_not_matter_without_password() -> None:
    assert plan_for(join.OVER_API, {}, {("pve01", join.TFA): "1\n"}).steps


def test_approved_plan_does_not_switch_method_with_the_config() -> None:
    approved = plan_for(join.OVER_API, {})
    assert stale_reason(approved, replace(plan_for(join.OVER_API, {}), findings=())) is None
    assert stale_reason(approved, plan_for(join.OVER_API, PASSWORD)) is not None
