"""HA health and maintenance, on recordings of pve-ha-manager 5.2.0 and on variants of them."""

import json
import subprocess
from dataclasses import replace

import pytest

from bot.cluster.ha.config import HaResources, HaRules
from bot.cluster.ha.package import HaPackage
from bot.cluster.ha.status import Ha, Lrms
from bot.cluster.ha.watchdog import WatchdogState
from bot.cluster.host.clock import Clock
from bot.cluster.pve.tasks.history import TaskHistory
from bot.core.action import CommandResult, NodeUnreachableError, PerNode, Severity
from bot.core.i18n import verbatim
from tests.real_pve.replay import ReplayedNodes, records
from tests.support.in_process import run

PINNED = "node-affinity: pin\n\tresources vm:100\n\tnodes pve02\n\tstrict 1\n"
AVOID = "node-affinity: pin\n\tresources vm:100\n\tnodes {}\n\taffinity negative\n\tstrict 1\n"
GROUPED = "vm: 100\n\tgroup pin\n"


class Variant(ReplayedNodes):
    """A recording with edits. `manager` is merged into manager_status, and `service` into its entry for vm:100."""

    def __init__(self, state, **edits):
        super().__init__(state, "ha")
        self.edits = edits

    def ask(self, calls):
        return [self._edited(call, answer) for call, answer in zip(calls, super().ask(calls), strict=True)]

    def _edited(self, call, answer):
        edits = self.edits
        if call.argv == edits.get("unanswered"):
            return NodeUnreachableError(verbatim("timed out"))
        if call.argv == TaskHistory.ARGV:  # not recorded
            answer = CommandResult(call.node, 1, "")
        if not isinstance(answer, CommandResult):
            return answer
        answer = replace(answer, sent_at_us=answer.sent_at_us + edits.get("bot_skew_s", 0) * 1_000_000)
        if call.argv == Ha.ARGV:
            status = json.loads(answer.stdout)
            status["service_status"]["vm:100"] |= edits.get("service", {})
            status["timestamp"] -= edits.get("older_s", 0)
            return replace(answer, stdout=edits.get("raw_manager", json.dumps(status | edits.get("manager", {}))))
        if call.argv == HaRules.ARGV:
            files = (f"==> /etc/pve/ha/{name}.cfg <==\n{edits.get(name, '')}" for name in ("rules", "groups"))
            return CommandResult(call.node, 0, "\n".join(files))
        if call.argv == HaResources.ARGV:
            return replace(answer, stdout=edits.get("resources", answer.stdout))
        return answer


def ask(state, line="ha", **edits):
    return run(Variant(state, **edits), line)


@pytest.mark.parametrize("unanswered", [None, Clock.ARGV])
@pytest.mark.parametrize("skew_s", [0, -3600, 3600])
def test_master_age_does_not_depend_on_the_bots_clock(skew_s, unanswered):
    stopped = ask("crm-stopped", bot_skew_s=skew_s, unanswered=unanswered)
    assert stopped.report.level is Severity.BAD
    assert 75 <= int(stopped.finding("ha.master-stale").text.values["age"].render("en").removesuffix(" s ago")) <= 83
    assert "ha.master-stale" not in ask("healthy", bot_skew_s=skew_s, unanswered=unanswered).codes


@pytest.mark.parametrize("skew_s", [0, -3600, 3600])
def test_lrm_age_does_not_depend_on_the_bots_clock(skew_s):
    result = ask("healthy", bot_skew_s=skew_s)
    assert (result.codes, result.report.data["armed"]) == ([], ["pve02", "pve03"])


def test_an_old_timestamp_without_resources_means_idle():
    idle = {"resources": "", "manager": {"service_status": {}}}
    assert ask("crm-stopped", **idle).alarms == []
    assert not ask("healthy", "maintenance enter pve01", older_s=600, **idle).refused


def test_without_resources_maintenance_needs_the_crm_of_the_last_master():
    result = ask("crm-stopped", "maintenance enter pve01", resources="", manager={"service_status": {}})
    assert result.refused
    assert "ha.idle-master-stopped" in result.alarms


def test_resources_without_any_master():
    assert ask("healthy", raw_manager="{}").alarms == ["ha.master-missing"]


@pytest.mark.parametrize(("older_s", "code"), [(40, "ha.master-offline"), (600, "ha.master-stale")])
def test_an_offline_master_gets_time_for_the_takeover(older_s, code):
    assert ask("node-off-recovered", manager={"master_node": "pve02"}, older_s=older_s).alarms == [code]


@pytest.mark.parametrize(
    "line", ["maintenance enter pve03", "maintenance leave pve02", "ha set 100 --state stopped", "ha disarm", "ha arm"]
)
def test_commands_that_need_a_master_are_refused(line):
    assert ask("crm-stopped", line).finding("ha.master-stale").blocks


@pytest.mark.parametrize("line", ["ha remove 100", "ha set 100 --state ignored"])
def test_a_guest_can_leave_ha_without_a_master(line):
    result = ask("crm-stopped", line)
    assert not result.refused
    assert "ha.master-stale" in result.alarms


@pytest.mark.parametrize("line", ["ha", "maintenance", "maintenance enter pve02"])
@pytest.mark.parametrize(("older_s", "offers"), [(0, ["maintenance leave pve02"]), (600, ["logs --unit pve-ha-crm"])])
def test_leave_is_offered_only_with_a_master(line, older_s, offers):
    assert [one.command for one in ask("ha-maintenance", line, older_s=older_s).findings if one.command] == offers


@pytest.mark.parametrize(("state", "disarms"), [("healthy", True), ("crm-stopped", False)])
def test_corosync_changes_do_not_rely_on_a_dead_master_to_disarm(state, disarms):
    def read(fact):
        return PerNode({one.node: fact.parse(one.answer) for one in records(state) if one.argv == fact.ARGV}, {})

    standing = WatchdogState(read(Ha), read(HaPackage), read(Lrms), read(Clock))
    assert standing.will_disarm is disarms
    assert (standing.attestation is None) is disarms


@pytest.mark.parametrize(
    ("state", "code"),
    [
        ("started", "ha.service-node-offline"),
        ("freeze", "ha.service-node-offline"),
        ("fence", "ha.service-fence"),
        ("recovery", "ha.service-recovery"),
    ],
)
def test_services_of_a_lost_node(state, code):
    result = ask("node-off-30s", service={"state": state})
    assert (result.report.level, result.alarms) == (Severity.BAD, [code])
    assert result.finding(code).text.values == {"node": "pve02", "services": "vm:100"}


@pytest.mark.parametrize(
    "edits",
    [
        {"rules": PINNED},
        {"rules": AVOID.format("pve01,pve03")},
        {"groups": "group: pin\n\tnodes pve02\n\trestricted 1\n", "resources": GROUPED},
    ],
)
def test_a_rule_that_pins_a_service_is_named(edits):
    lost = ask("node-off-30s", service={"state": "recovery"}, **edits)
    assert lost.finding("ha.recovery-blocked").text.values["rules"] == "pin"
    enter = ask("healthy", "maintenance enter pve02", **edits)
    assert enter.finding("maintenance.services-pinned").text.values["rules"] == "pin"
    assert "maintenance.services-move" not in enter.codes
    assert "vm:100" not in enter.plan.steps[-1].argv


@pytest.mark.parametrize("rules", [AVOID.format("pve03"), f"{PINNED}\tdisable 1\n", PINNED.replace("\tstrict 1\n", "")])
def test_a_rule_that_leaves_a_node_is_not_blamed(rules):
    assert ask("node-off-30s", service={"state": "recovery"}, rules=rules).alarms == ["ha.service-recovery"]
    assert "vm:100" in ask("healthy", "maintenance enter pve02", rules=rules).plan.steps[-1].argv


def test_an_avoided_node_is_not_shown_as_a_target():
    result = ask("healthy", "maintenance enter pve02", rules=AVOID.format("pve03"))
    assert result.finding("maintenance.services-move").text.values["others"] == "pve01"


def test_watchdogs_outlast_the_last_service():
    removed = {"resources": "", "manager": {"service_status": {}}}
    assert ask("healthy", **removed).finding("ha.watchdog-still-armed").text.values["nodes"] == "pve02, pve03"
    assert not ask("healthy", "ha disarm", **removed).refused
    assert ask("healthy", unanswered=Lrms.ARGV, **removed).codes == ["ha.lrm-not-checked"]


NO_RETURN = [
    ({"resources": "vm: 100\n\tfailback 0\n"}, "failback 0"),
    ({"resources": GROUPED, "groups": "group: pin\n\tnodes pve02,pve03\n\tnofailback 1\n"}, "nofailback 1"),
    ({"rules": "node-affinity: prefer\n\tresources vm:100\n\tnodes pve02:1,pve03:2\n"}, "prefer"),
    ({"rules": AVOID.format("pve02")}, "pin"),
]


@pytest.mark.parametrize(("edits", "why"), [*NO_RETURN, ({"service": {"state": "stopped"}}, "stopped")])
def test_leave_does_not_wait_for_services_that_stay_away(edits, why):
    result = ask("ha-maintenance", "maintenance leave pve02", **edits)
    assert result.finding("maintenance.services-stay-away").text.values["services"] == f"vm:100 ({why})"
    assert "maintenance.services-return" not in result.codes
    assert "vm:100" not in result.plan.steps[-1].argv


def test_leave_waits_for_services_that_return():
    assert "vm:100" in ask("ha-maintenance", "maintenance leave pve02").plan.steps[-1].argv


def test_services_kept_together_return_only_to_a_preferred_node():
    away = {"node": "pve03", "state": "started", "maintenance_node": "pve02"}
    pair = {"service_status": {"vm:100": away, "vm:101": away}}
    rules = "resource-affinity: pair\n\tresources vm:100,vm:101\n\taffinity positive\n\n"
    line = "maintenance leave pve02"
    assert "maintenance.services-return" not in ask("ha-maintenance", line, manager=pair, rules=rules).codes
    rules += PINNED.replace("\tstrict 1\n", "")
    assert ask("ha-maintenance", line, manager=pair, rules=rules).plan.steps[-1].argv[-2:] == ("vm:100", "vm:101")


@pytest.mark.parametrize(("edits", "why"), NO_RETURN)
def test_enter_does_not_promise_a_return(edits, why):
    result = ask("healthy", "maintenance enter pve02", **edits)
    assert result.finding("maintenance.services-move-one-way").text.values["services"] == f"vm:100 ({why})"
    assert "maintenance.services-move" not in result.codes


def test_a_removed_nodes_maintenance_request_is_ignored():
    leftover = {"node_request": {"pve04": {"maintenance": 1}}}
    assert ask("healthy", "maintenance enter pve02", manager=leftover).alarms == []


@pytest.mark.parametrize("state", ["started", "stopped"])
def test_managing_an_ignored_guest_arms_its_node(state):
    result = ask("healthy", f"ha set 101 --state {state}", resources="vm: 100\n\nvm: 101\n\tstate ignored\n")
    assert result.finding("ha.arms-watchdog").text.values["node"] == "pve01"


def test_a_service_in_error_leads_to_the_guest():
    assert ask("healthy", service={"state": "error"}).finding("ha.service-error").command == "guests 100"


@pytest.mark.parametrize("line", ["maintenance enter pve02", "ha disarm"])
@pytest.mark.parametrize(("state", "exit_code"), [("healthy", 0), ("crm-stopped", 1)])
def test_the_guard_checks_the_master_again_on_the_node(line, state, exit_code):
    status = next(one.answer.stdout for one in records(state) if one.argv == ("ha-manager", "status"))
    guard = ask("healthy", line).plan.steps[0].guard
    script = "\n".join(one for one in guard.splitlines() if "stale HA masters" in one or "()" in one)
    done = subprocess.run(["sh", "-c", f"ha=$1\n{script}", "guard", status], capture_output=True, check=False)
    assert done.returncode == exit_code, done.stderr
