"""`power on`, `off` and `cycle`: refusals, what approvers are told, plans and results."""

import json
from dataclasses import replace

import pytest

from bot.cluster.pve.wake_on_lan import WakeOnLan
from bot.core.action import Severity
from bot.core.bmc import Power
from bot.demo.cluster.model import votes
from bot.demo.cluster.simulated import SimulatedCluster, pve_new, pve_prod
from tests.actions.power_helpers import answering, failure, isolated, with_serial
from tests.actions.recover.helpers import DEAD, FIRST, SECOND, Site, sample_site
from tests.support import in_process
from tests.support.fake_bmcs import TIMEOUT, FakeBmcs
from tests.support.recorded_host import recorded
from tests.support.refusals import refusal_codes

OFF, CYCLE, ON = (f"power {word} {DEAD}" for word in ("off", "cycle", "on"))
MAC = "bc:24:11:00:00:03"
WAKE = f"/etc/pve/nodes/{DEAD}/config:wakeonlan: mac={MAC},bind-interface=vmbr0\n"


def ask(line, power, *changes, site=None, node=DEAD, **options):
    site = site or sample_site()
    for change in changes:
        change(site)
    return in_process.run(site, line, bmcs=FakeBmcs({node: power}) if power else None, **options)


def switched(state, *nodes):
    return lambda site: [site.cluster.power(node, state) for node in nodes]


def without_status(text):
    return json.dumps([row | {"status": "unknown"} if row.get("node") == DEAD else row for row in json.loads(text)])


SILENT_MEMBER = (switched("on", DEAD), answering(DEAD, "", failure("ssh.connect-timeout")))
REFUSALS = [
    ("power.unknown-node", "power off new09", Power.ON),
    ("power.node-healthy", OFF, Power.ON, switched("on", DEAD)),
    ("power.node-healthy", CYCLE, Power.ON, switched("on", DEAD)),
    ("power.member-works", OFF, Power.ON, *SILENT_MEMBER),
    ("power.node-responds", OFF, Power.ON, switched("on", DEAD), switched("off", FIRST, SECOND)),
    ("power.health-unknown", OFF, Power.ON, switched("off", SECOND), answering(DEAD, "", failure("ssh.login-refused"))),
    ("power.already-off", OFF, Power.OFF),
    ("power.no-bmc", CYCLE, None),
    (TIMEOUT.code, OFF, TIMEOUT),
    (TIMEOUT.code, ON, TIMEOUT),
    ("power.bmc-of-other-node", OFF, Power.ON, with_serial(SECOND, f"SN-{DEAD}")),
    ("power.hardware-changed", OFF, Power.ON, isolated, with_serial(DEAD, "SN-replacement")),
    ("power.already-running", ON, Power.ON, switched("on", DEAD)),
    ("power.already-on", ON, Power.ON),
    ("power.changing", ON, Power.CHANGING),
    ("power.no-sender", ON, None, switched("off", FIRST, SECOND)),
    ("power.mac-unknown", ON, None, answering(FIRST, "wakeonlan", "garbage\n")),
    ("power.no-way", ON, None, answering(FIRST, "wakeonlan", WAKE.replace(DEAD, SECOND))),
]


@pytest.mark.parametrize("case", REFUSALS, ids=lambda case: case[0])
def test_refusal(case):
    code, *arguments = case
    assert [finding.code for finding in ask(*arguments).findings if finding.blocks] == [code]


def test_every_refusal_is_tested():
    own = {code for code in refusal_codes("power") if code.startswith("power.")}
    in_test_power_boot = {
        "boot-unchecked",
        "failback-overwrites",
        "not-a-member",
        "quorum-forced",
        "second-quorum",
        "second-quorum-alone",
    }
    own -= {f"power.{name}" for name in in_test_power_boot}
    own -= {"power.quorum-forced-unseen", "power.was-fenced"}  # in tests/drills/test_open_measures.py
    assert own == {code for code, *_ in REFUSALS} - {TIMEOUT.code}


@pytest.mark.parametrize(("line", "instead"), [(OFF, "poweroff"), (CYCLE, "reboot")])
def test_healthy_member_is_pointed_to_a_drain(line, instead):
    assert ask(line, Power.ON, switched("on", DEAD)).finding("power.node-healthy").command == f"{instead} {DEAD}"


def test_standalone_host_that_responds_is_healthy():
    assert ask(OFF, Power.ON, site=Site(SimulatedCluster(pve_new()))).codes == ["power.node-healthy"]


def test_card_names_the_guests_and_what_ha_does():
    result = ask(OFF, Power.ON)
    guests = {finding.code: finding.text.values.get("guests") for finding in result.findings}
    assert guests == {
        "power.evidence": None,
        "power.guests-killed": "130 web2, 131 wiki, 132 dns2, 133 db",
        "power.ha-restarts": "130 web2",
        "power.guests-stay-down": "131 wiki, 132 dns2, 133 db",
    }
    assert (result.plan.confirm, result.plan.after.quorate) == (DEAD, True)


def test_without_quorum_ha_is_not_promised():
    codes = ask(OFF, Power.ON, switched("off", SECOND)).codes
    assert {"power.may-be-quorate", "power.ha-may-not-restart"} <= set(codes)
    assert "power.ha-restarts" not in codes


def test_hung_member_can_be_cut_and_its_vote_is_counted():
    result = ask(OFF, Power.ON, *SILENT_MEMBER, answering("", "cluster-resources", without_status))
    assert "power.hung-member" in result.alarms
    assert (result.plan.before.present, result.plan.after.present) == (3, 2)


def test_isolated_node_is_cut_only_in_the_boot_that_was_seen():
    result = ask(OFF, Power.ON, isolated)
    assert "power.isolated" in result.alarms
    assert len(result.plan.steps[0].argv) == len(ask(OFF, Power.ON).plan.steps[0].argv) + 1


def test_protected_guest_blocks_only_while_its_node_shows_life():
    protected = frozenset({132})
    assert "guests.protected-shutdown" in ask(OFF, Power.ON, isolated, protected_guests=protected).codes
    result = ask(OFF, Power.ON, protected_guests=protected)
    assert ("power.protected" in result.alarms, result.refused) == (True, False)


@pytest.mark.parametrize(("also_off", "level"), [((), Severity.NOTE), (("pve03",), Severity.BAD)])
def test_card_shows_what_is_left_of_ceph(also_off, level):
    site = Site(SimulatedCluster(pve_prod(ceph=True)))
    site.cluster.power("pve04", "on")
    site.cluster.service("pve02", "corosync", runs=False)
    changes = switched("off", *also_off), with_serial("pve02", "SN-pve02")
    assert ask("power off pve02", Power.ON, *changes, site=site, node="pve02").finding("power.ceph").level is level


def test_cycle_works_when_no_node_responds():
    result = ask(CYCLE, Power.ON, switched("off", FIRST, SECOND))
    assert "power.effects-unknown" in result.alarms
    assert [step.argv[:2] for step in result.plan.steps] == [("bmc", "power-off"), ("bmc", "power-on"), ("true",)]


@pytest.mark.parametrize(("also_off", "awaits_quorum"), [((), True), ((SECOND,), True), ((FIRST, SECOND), False)])
def test_power_on_waits_for_quorum_only_if_the_node_can_have_it(also_off, awaits_quorum):
    wait = ask(f"{ON} --accept unchecked", Power.OFF, switched("off", *also_off)).plan.steps[-1]
    assert (wait.wait, "wait-ready" in wait.argv) == (True, awaits_quorum)


def test_power_on_warns_after_expected_votes_were_lowered():
    def force(site):
        site.cluster.change(lambda now: votes.force(now, FIRST, 1))

    result = ask(f"{ON} --accept quorum", Power.OFF, switched("off", SECOND), force)
    assert "power.quorum-forced" in result.alarms
    assert (result.plan.after.present, result.plan.after.expected) == (2, 2)


def test_wake_on_lan_addresses_are_read_in_both_forms():
    assert WakeOnLan.parse(recorded(WakeOnLan)).macs == {"pve01": "BC:24:11:00:00:01", "pve03": MAC}
    assert WakeOnLan.parse(recorded(WakeOnLan, "unset")).macs == {}


def test_wake_on_lan_is_sent_by_a_member():
    result = ask(ON, None, answering(FIRST, "wakeonlan", WAKE))
    assert result.finding("power.wake-on-lan").text.values["mac"] == MAC
    assert (result.plan.steps[0].on, result.plan.steps[0].argv) == (FIRST, ("pvenode", "wakeonlan", DEAD))


@pytest.mark.parametrize(
    ("line", "before", "after", "is_back", "level"),
    [
        (OFF, Power.ON, Power.OFF, False, Severity.GOOD),
        (OFF, Power.ON, Power.ON, False, Severity.BAD),
        (OFF, Power.ON, TIMEOUT, False, Severity.UNKNOWN),
        (CYCLE, Power.ON, Power.ON, True, Severity.GOOD),
        (CYCLE, Power.ON, Power.ON, False, Severity.BAD),
        (ON, Power.OFF, TIMEOUT, True, Severity.GOOD),
    ],
)
def test_result_is_what_the_bmc_and_the_cluster_report(line, before, after, is_back, level):
    site = sample_site()
    plan = ask(line, before, site=site).plan
    if is_back:
        site.cluster.power(DEAD, "on")
    report = in_process.build_processor(site, bmcs=FakeBmcs({DEAD: after})).reporter.final_report(plan, None)
    assert report.level is level
    assert ("power.guests-unchecked" in {finding.code for finding in report.findings}) is (is_back and line != OFF)


def test_read_only_mode_switches_nothing():
    bmcs = FakeBmcs({DEAD: Power.ON})
    processor = in_process.build_processor(sample_site(), bmcs=bmcs)
    processor = replace(processor, is_read_only=True)
    for line in (OFF, CYCLE, ON, f"recover {DEAD} --fence"):
        assert processor.process(line, in_process.ALICE).refusal.code == "policy.read-only"
    assert (bmcs.asked, bmcs.sent) == ([], [])
