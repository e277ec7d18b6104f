"""A card that sends guests to a node shows what `status` says about that node."""

import json
import time
from dataclasses import replace
from functools import cache
from types import SimpleNamespace

import pytest

from bot.approvals import staleness
from bot.cluster.ha.log import FenceLog
from bot.cluster.host.logs.kernel_log import KernelLog
from bot.cluster.host.logs.previous_boot import PreviousBoot
from bot.cluster.host.root_disk import RootDisk
from bot.cluster.measures import NO_MEASURES
from bot.cluster.pve.tasks.history import DIRECTORY
from bot.commands.verdicts import Ready
from bot.connectors.ssh import messages
from bot.core import bmc
from bot.core.action import CommandResult, Severity
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.state import Power
from tests.commands.helpers import LARGE
from tests.commands.shared_reads_helpers import Nodes, failing
from tests.field.journal import logging
from tests.field.migration_targets_helpers import cluster
from tests.field.node import NOW
from tests.field.tasks_and_locks_helpers import Site
from tests.support.broken_nodes import state_after, with_ha
from tests.support.builders import ALICE
from tests.support.fake_bmcs import FakeBmcs
from tests.support.in_process import build_processor, run

pytestmark = pytest.mark.integration

FENCED = "ha.node-fenced"
LAST_NIGHT = (25_100, 7_900, 2_380)
FENCE_LINE = "fencing: acknowledged - got agent lock for node '{}'"
# Each of these sends guests to pve01.
STATES = {
    "guest migrate 201 pve01": with_ha,
    "evacuate pve02 --to pve01": with_ha,
    "maintenance enter pve02": with_ha,
    "maintenance leave pve01": lambda: state_after("ha add 100", "maintenance enter pve01"),
    "reboot pve02": with_ha,
    "update pve02": with_ha,
    "poweroff pve02": with_ha,
    "reboot --all": with_ha,
    "update --all": with_ha,
    "return pve01 --guests 201": with_ha,
    "recover pve03 --to pve01": lambda: with_ha().with_power("pve03", Power.OFF),
}


def answering(node, fact, stdout):
    def edit(call, output):
        is_hit = (call.node, call.argv) == (node, fact.ARGV) and isinstance(output, CommandResult)
        return replace(output, exit=0, stdout=stdout, stderr="") if is_hit else output

    return edit


def fences(ages_s=LAST_NIGHT, nodes=("pve01",)):
    entries = [
        {"__REALTIME_TIMESTAMP": f"{int(time.time()) - age_s}000000", "MESSAGE": FENCE_LINE.format(node)}
        for age_s in ages_s
        for node in nodes
    ]
    return answering("pve02", FenceLog, "".join(f"{json.dumps(entry)}\n" for entry in entries))


def kernel_logged(line, label="fault 4"):
    now_s = int(time.time())
    log = f"now {now_s} 900000.00 1.00\n{label} {now_s - 240}.000000 pve01 kernel: {line}\nend\n"
    return answering("pve01", KernelLog, log)


@cache
def healthy_alarms(line):
    return run(Nodes(STATES[line]()), line).alarms


@pytest.mark.parametrize("line", STATES)
def test_card_leads_with_repeated_fences(line):
    result = run(Nodes(STATES[line](), fences()), line)
    assert result.alarms == [FENCED, *healthy_alarms(line)]
    text = result.plan.findings[0].text.render("en")
    assert "min ago" in text
    assert "pve01 was fenced 3 times in 7 h" in text


@pytest.mark.parametrize("line", STATES)
def test_card_shows_a_fault_that_plans_do_not_read_for(line):
    edit = kernel_logged("Out of memory: Killed process 4242 (rsync) total-vm:1kB, anon-rss:1kB", "kill")
    assert run(Nodes(STATES[line](), edit), line).alarms == ["node.out-of-memory", *healthy_alarms(line)]


@pytest.mark.parametrize("line", STATES)
def test_fault_that_the_plan_reports_is_not_repeated(line):
    edit = kernel_logged("I/O error, dev sda, sector 41828376 op 0x0:(READ) flags 0x0 phys_seg 8 prio class 0")
    findings = run(Nodes(STATES[line](), edit), line).plan.findings
    assert len({finding.code for finding in findings if "disk sda" in finding.text.render("en")}) == 1


@pytest.mark.parametrize("line", ["guest migrate 201 pve01", "return pve01 --guests 201"])
def test_warning_of_a_check_that_cards_share_is_shown_once(line):
    usage = "Filesystem 1024-blocks Used Available Capacity Mounted on\n/dev/root 10000000 9600000 400000 96% /\n"
    assert run(Nodes(with_ha(), answering("pve01", RootDisk, usage)), line).alarms.count("disk.root-low") == 1


@pytest.mark.parametrize(
    ("line", "options"),
    [
        ("return pve01 --guests 201", {"ages_s": [3 * 86_400]}),
        ("guest migrate 201 pve01", {"nodes": ["pve02", "pve03"]}),
        ("poweroff pve02", {"nodes": ["pve02"]}),
    ],
)
def test_old_fence_or_that_of_another_node_is_left_out(line, options):
    assert FENCED not in run(Nodes(with_ha(), fences(**options)), line).codes


@pytest.mark.parametrize(
    ("line", "vmid"),
    [("return pve01 --guests 201", 201), ("maintenance leave pve01", 100), ("recover pve03 --to pve01", 300)],
)
def test_failed_tasks_of_the_arriving_guests_are_shown(tmp_path, line, vmid):
    site = Site(tmp_path)
    for age_s in (1500, 600):
        for guest in (vmid, 202):
            site.task(f"qmsnapshot:{guest}", age_s, "it broke", "pve01", log="TASK ERROR: it broke\n")

    def with_tasks(call, output):
        return site.ask([call])[0] if call.argv[-1].startswith(DIRECTORY) else output

    assert run(Nodes(STATES[line](), with_tasks), line).finding("tasks.unresolved").subject.guests == (vmid,)


def test_power_on_shows_the_fences_of_a_node_that_draws_guests():
    state = with_ha()
    rule = ("ha/rules.cfg", "node-affinity: home\n\tnodes pve01\n\tresources vm:200\n")
    with_rule = pmxcfs.write(state, "pve02", files=(*state.pve_of("pve02").files, rule))

    def codes(state):
        nodes = Nodes(state.with_power("pve01", Power.OFF), fences())
        result = run(nodes, "power on pve01", bmcs=FakeBmcs({"pve01": bmc.Power.OFF}))
        return [finding.code for finding in result.plan.findings]

    assert codes(with_rule)[0] == FENCED
    assert FENCED not in codes(state)


def test_earlier_fences_stay_out_of_the_headline_of_an_outage():
    result = run(Nodes(with_ha().with_power("pve01", Power.OFF), fences()), "status")
    assert "3 times" in result.finding("node.offline").text.render("en")
    assert "3 times" not in result.report.headline.render("en")


def test_failed_read_is_a_note():
    result = run(Nodes(with_ha(), failing(messages.SUDO_REFUSED, ["pve03"], "pve-ha-crm")), "guest migrate 201 pve01")
    assert result.plan.steps
    assert result.finding("health.targets-not-checked").level is Severity.NOTE


def test_many_faults_are_counted():
    result = run(Nodes(LARGE, fences(nodes=LARGE.layout.nodes[:8])), "reboot --all")
    assert (result.codes.count(FENCED), result.finding("health.more-on-targets").text.values["n"]) == (5, 3)


def test_only_the_receiver_gets_further_reads_of_its_own_state():
    run(nodes := Nodes(LARGE), "guest migrate 201 pve01")
    assert nodes.asked(PreviousBoot.ARGV) == ["pve01"]
    assert nodes.asked(RootDisk.ARGV) == nodes.asked(FenceLog.ARGV) == list(nodes.names)


def test_approved_plan_stays_valid():
    processor = build_processor(Nodes(with_ha(), fences()))
    proposal = processor.process("reboot pve02", ALICE).proposal
    assert (
        staleness.stale_reason(proposal.plan, processor.replanner.replan(proposal.plan, proposal.requirements).plan)
        is None
    )


def test_rollout_goes_on():
    processor = build_processor(Nodes(with_ha(), fences()))
    proposal = processor.process("reboot --all", ALICE).proposal
    assert isinstance(processor.replanner.plan_child(proposal.plan, "r1", 0, proposal.requirements), Ready)


@pytest.mark.parametrize(
    "last_line", ["watchdog-mux[9]: client watchdog expired - disable watchdog updates", "cron[9]: hourly"]
)
def test_status_offers_the_cause_first_and_the_card_of_return_names_the_fences(tmp_path, last_line):
    ending = [(2452, 6, last_line)]
    nodes = cluster()
    nodes.states["pve01"]["commands"] |= logging(PreviousBoot, tmp_path, previous=ending, uptime_s=2300)["commands"]
    recovered = [2380, "recover service 'vm:560' from fenced node 'pve01' to node 'pve03'"]
    journal = [*([age_s, FENCE_LINE.format("pve01")] for age_s in LAST_NIGHT), recovered]
    nodes.states["pve03"]["journal"] = {**nodes.states["pve03"]["journal"], "pve-ha-crm": journal}
    record = SimpleNamespace(measures=NO_MEASURES, at_us=NOW * 1_000_000, with_running_step=lambda measures: measures)
    record.store = lambda measures: setattr(record, "measures", measures)

    status = run(nodes, "status", load_measures=lambda: record)
    assert "fenced 3 times in 7 h" in status.report.headline.render("en")
    assert [finding.command for finding in status.findings if finding.command] == ["corosync log", "return pve01"]
    assert status.report.commands[0] == "diagnose"
    lead = run(nodes, "return pve01", load_measures=lambda: record).plan.findings[0]
    assert lead.level is Severity.WARNING
    assert "fenced 3 times in 7 h" in lead.text.render("en")
    assert "once it is back" not in lead.fix.render("en")
    assert lead.fix.render("en").count("journalctl") <= 1
