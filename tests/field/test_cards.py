"""Over all field cases: what `diagnose` calls a Problem is never missing from `status`, nor from a plan that needs it."""

import pytest

from bot.cluster.health.evidence import symptom_codes
from bot.core.action import Severity
from tests.field.planning import PlanningNodes
from tests.field.player import CASES, load, play
from tests.support.in_process import run

NODES = ("pve01", "pve02", "pve03")
ARMED = {
    "/etc/pve/ha/resources.cfg": "vm: 100\n\tstate started\n\n",
    **{path: text for path, text in load("fenced-and-back")["pve01"]["files"].items() if path.startswith("/etc/pve/")},
}


def problems(case):
    return [finding for finding in play(case).findings if finding.level is Severity.BAD]


def with_guest(case, node):
    """Return the changes that put a stopped VM without disks on `node`, so that there is something to evacuate."""
    vmlist = f'{{"version": 1, "ids": {{"900": {{"node": "{node}", "type": "qemu"}}}}}}'
    changes = {}
    for name, state in load(case).items():
        if state and '"ids"' not in state["files"].get("/etc/pve/.vmlist", '"ids"'):
            rrd = "pve-vm-9.0/900:0:vm900:stopped:0:@NOW-4@:1:U:1073741824:U\n" + state["files"]["/etc/pve/.rrd"]
            files = {"/etc/pve/.vmlist": vmlist, "/etc/pve/.rrd": rrd}
            changes[name] = {"files": files | {f"/etc/pve/nodes/{node}/qemu-server/900.conf": "memory: 1024\n"}}
    return changes


def is_dependency(problem, case, node):
    """A plan depends on the cluster and its nodes, and on the storage and replication of its own running guests."""
    if not problem.code.startswith(("storage.", "replication.", "guest.")):
        return True
    return (case, node) in {
        ("replication-fails", "pve01"),
        ("shared-storage-inactive", "pve01"),
        ("thin-pool-full", "pve02"),
    }


@pytest.mark.parametrize("case", CASES)
def test_status_is_not_ok_when_diagnose_has_a_problem(case):
    level = play(case, "status").report.level
    assert (level in {Severity.BAD, Severity.UNKNOWN}) == bool(problems(case))


@pytest.mark.parametrize("case", CASES)
@pytest.mark.parametrize(
    "command", ["reboot", *(pytest.param(name, marks=pytest.mark.integration) for name in ("update", "evacuate"))]
)
def test_a_problem_that_a_plan_depends_on_is_on_its_card(case, command):
    found = problems(case)
    for node in sorted(load(case).keys() & NODES) if found else ():
        result = run(PlanningNodes(case, with_guest(case, node)), f"{command} {node}")
        shown = {code for finding in result.findings for code in (finding.code, *symptom_codes(finding))}
        for problem in found:
            # A refusal has no card, but must still name the storage or guest that causes it.
            is_excused = result.refused and not problem.subject.storage
            if is_dependency(problem, case, node) and not is_excused:
                assert problem.code in shown, (node, result.codes)


@pytest.mark.parametrize("line", ["reboot pve02", "update pve02", "evacuate pve02"])
@pytest.mark.parametrize("case", ["0-control", "replication-fails", "shared-storage-inactive"])
def test_a_card_omits_what_its_plan_does_not_depend_on(case, line):
    result = run(PlanningNodes(case, with_guest(case, "pve02")), line)
    assert [code for code in result.codes if code.startswith(("storage.", "replication.", "link.", "health."))] == []


def congested(files=ARMED, age_s=0):
    states = load("link-congested")
    return PlanningNodes(
        "link-congested",
        {
            node: {
                "files": files,
                "journal": {"corosync": [[age + age_s, line] for age, line in state["journal"]["corosync"]]},
            }
            for node, state in states.items()
        },
    )


@pytest.mark.parametrize(
    ("line", "files", "blocks"),
    [
        ("reboot pve02", ARMED, True),
        ("update pve02", ARMED, True),
        ("reboot pve02", {}, False),
        ("reboot pve03", ARMED, False),  # the congested link goes away with this node
        ("evacuate pve03", ARMED, False),
    ],
)
def test_a_congested_link_blocks_only_if_quorum_rests_on_it_while_ha_is_armed(line, files, blocks):
    assert run(congested(files), line).finding("link.congested").blocks is blocks


def test_an_old_congestion_warns_without_blocking():
    result = run(congested(age_s=86_400), "reboot pve02")
    assert not result.refused
    assert "link.high-latency" in result.alarms


@pytest.mark.parametrize(("ages_s", "blocks"), [((30, 90, 150), True), ((30,), False), ((4000, 4100), False)])
def test_repeated_token_timeouts_block_while_ha_is_armed(ages_s, blocks):
    journal = {"corosync": [[age_s, "  [TOTEM ] Token has not been received in 2343 ms"] for age_s in ages_s]}
    nodes = PlanningNodes("fenced-and-back", {node: {"journal": journal} for node in NODES})
    assert run(nodes, "reboot pve02").refused is blocks


def test_a_reboot_names_the_inactive_pool_of_a_guest_that_starts_at_boot():
    result = run(PlanningNodes("pool-not-imported"), "reboot pve02")
    assert result.finding("storage.inactive").subject.storage == "tank"


def test_a_refusal_names_the_full_pool_and_the_paused_guests():
    result = run(PlanningNodes("thin-pool-full"), "reboot pve02")
    assert result.refused
    subject = result.finding("storage.full").subject
    assert (subject.storage, subject.nodes, subject.guests) == ("vm-data", ("pve02",), (120, 121))
