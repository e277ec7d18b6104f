"""A node's reboot or power-off shuts down no guest that cannot start again."""

from dataclasses import replace

import pytest

from bot.approvals.staleness import stale_reason
from bot.cluster.host.guest_support import GuestSupport
from bot.cluster.pve.guests.needs import GuestConfigs
from bot.commands.verdicts import Halt, Ready
from bot.core.action import Severity
from bot.demo.cluster.handlers.guests import snapshots
from bot.demo.cluster.model.state import ClusterState, Layout
from bot.demo.cluster.program import ProcessOutput
from bot.services.clock import now_us
from tests.actions.patch_day.guest_outcomes_helpers import rewrite
from tests.actions.patch_day.harness import NODES, PatchDay, codes
from tests.actions.patch_day.rollout_children_helpers import Night

pytestmark = pytest.mark.integration
VM, CONTAINER = 100, 102
STANDALONE = ClusterState(Layout(nodes=NODES[:1], has_qdevice=False, standalone=True))
NO_ISO = "current\tfile\tmissing\tide2\tlocal:iso/gone.iso\t/var/lib/vz/template/iso/gone.iso\n"
COMMANDS = [
    "reboot pve01",
    "update pve01 --reboot",
    "poweroff pve01",
    "reboot --all",
    "update --all --reboot",
]
CASES = pytest.mark.parametrize(
    ("is_standalone", "line"),
    [
        *((False, f"{command} --shutdown 100,102") for command in COMMANDS),
        *((True, f"{command} --shutdown 100,102") for command in COMMANDS),
        (False, "poweroff --all"),
    ],
)


@pytest.fixture
def volumes(monkeypatch):
    """Return the read's output by VMID, for the test to fill."""
    outputs = {}
    healthy = ProcessOutput("end\n")
    monkeypatch.setattr(snapshots, "_test_volumes", lambda _host, vmid, _name: outputs.get(vmid, healthy))
    return outputs


def cluster(is_standalone):
    day = PatchDay(STANDALONE) if is_standalone else PatchDay()
    day.processor = replace(day.processor, now_us=now_us)
    return day


def finding_of(plan, code):
    return next(finding for finding in plan.findings if finding.code == code)


@CASES
def test_missing_iso_refuses_unless_accepted(volumes, is_standalone, line):
    volumes[VM] = ProcessOutput(f"{NO_ISO}end\n")
    day = cluster(is_standalone)
    assert day.blockers(line) == ["guest.cannot-start"]
    assert "--accept no-start" in finding_of(day.ask(line).report, "risk.can-accept").fix.render("en")
    accepted = finding_of(day.plan(f"{line} --accept no-start"), "guest.cannot-start")
    assert accepted.level is Severity.WARNING
    assert "gone.iso" in accepted.text.render("en")


@CASES
def test_missing_host_path_refuses(is_standalone, line):
    day = cluster(is_standalone)
    rewrite(day, GuestSupport.ARGV, lambda _node, _text: f"kvm yes\npath {CONTAINER} mp0 missing /mnt/gone\nend\n")
    assert day.blockers(line) == ["guest.cannot-start"]
    assert day.blockers(f"guest reboot {CONTAINER}") == ["guest.cannot-start"]


@pytest.mark.parametrize("line", ["reboot pve01 --shutdown 100", "poweroff --all"])
@pytest.mark.parametrize(
    ("output", "expected"),
    [
        (ProcessOutput(f"current\thook\n{NO_ISO}end\n"), {"guest.start-in-doubt"}),
        (ProcessOutput(NO_ISO.replace("missing", "unknown") + "end\n"), set()),
        (ProcessOutput("", "cannot read the configuration\n", 2), {"guests.start-not-checked"}),
    ],
    ids=["hook", "silent storage", "unread"],
)
def test_doubt_does_not_refuse(volumes, line, output, expected):
    day = PatchDay()
    usual = codes(day.plan(line))
    volumes[VM] = output
    assert codes(day.plan(line)) - usual == expected


@pytest.mark.parametrize(
    ("is_standalone", "line"),
    [
        (False, "reboot pve01 --shutdown 100"),
        (False, "poweroff --all"),
        (False, "guest reboot 100"),
        (True, "reboot --all --shutdown 100,102"),
        (True, "guest reboot 100"),
    ],
)
@pytest.mark.parametrize("option", ["net7: virtio=02:00:00:00:00:01,bridge=gone", "hostpci0: mapping=gone"])
def test_lost_bridge_or_mapping_refuses_unless_a_change_is_pending(is_standalone, line, option):
    day, added = cluster(is_standalone), [option]
    path = "/etc/pve/nodes/pve01/qemu-server/100.conf"
    rewrite(day, GuestConfigs.argv("pve01"), lambda _node, text: text + "".join(f"{path}:{row}\n" for row in added))
    assert day.blockers(line) == ["guest.cannot-start"]
    added.append("[PENDING]")
    assert "guest.start-in-doubt" in codes(day.plan(line))


def test_disabled_storage_refuses(volumes):
    volumes[VM] = ProcessOutput("current\tdisk\tno-storage\tscsi0\told:vm-100-disk-0\told\nend\n")
    assert PatchDay().blockers("reboot pve01 --shutdown 100") == ["guest.cannot-start"]


def test_guests_that_are_not_shut_down_do_not_refuse(volumes):
    volumes[VM] = ProcessOutput(f"{NO_ISO}end\n")
    day = PatchDay()
    assert "guest.cannot-start" not in codes(day.plan("reboot pve01 --shutdown 102"))
    day.run("guest shutdown 100")
    for line in ("reboot pve01 --shutdown 100", "poweroff --all"):
        assert "guest.cannot-start" not in codes(day.plan(line))


def test_single_host_suggests_no_shutdown_that_would_be_refused(volumes):
    volumes[VM] = ProcessOutput(f"{NO_ISO}end\n")
    day = PatchDay(STANDALONE)
    assert day.blockers("reboot pve01") == ["reboot.standalone", "guest.cannot-start"]
    assert "guests.shutdown-possible" not in codes(day.ask("reboot pve01").report)
    offer = finding_of(day.ask("reboot pve01 --accept no-start").report, "guests.shutdown-possible")
    assert day.plan(offer.command)


def test_obstacle_that_arises_after_the_approval_stops_the_run(volumes):
    day = PatchDay()
    approved = day.ask("reboot pve01 --shutdown 100").proposal
    night = Night(line="reboot pve01,pve02 --shutdown 100")
    assert isinstance(night.verdict(), Ready)
    volumes[VM] = ProcessOutput(f"{NO_ISO}end\n")
    assert stale_reason(approved.plan, day.processor.replanner.replan(approved.plan, approved.requirements).plan)
    assert isinstance(night.verdict(), Halt)


def test_rollout_runs_with_the_accepted_risk(volumes):
    volumes[VM] = ProcessOutput(f"{NO_ISO}end\n")
    assert isinstance(Night(line="reboot pve01,pve02 --shutdown 100 --accept no-start").verdict(), Ready)


@pytest.mark.parametrize(
    ("is_standalone", "line"),
    [
        (False, "guest shutdown 100"),
        (False, "guest shutdown 102,100"),
        (False, "guest shutdown 100 --force"),
        (False, "ha add 100 --state stopped"),
        (True, "guest shutdown 100"),
    ],
)
def test_shutdown_names_the_obstacle(volumes, is_standalone, line):
    day = cluster(is_standalone)
    assert "guest.cannot-start" not in codes(day.plan(line))
    volumes[VM] = ProcessOutput(f"{NO_ISO}end\n")
    warning = finding_of(day.plan(line), "guest.cannot-start")
    assert warning.level is Severity.WARNING
    assert "gone.iso" in warning.text.render("en")
