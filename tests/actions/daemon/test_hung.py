"""`daemon restart` on a daemon that runs but does not answer."""

import subprocess
from dataclasses import replace

import pytest

from bot.actions.daemon import script
from bot.cluster.host.daemon_probe import PORTS, PROBED
from bot.core.action import Severity
from tests.actions.patch_day.harness import PatchDay, rendered
from tests.support.daemon_probes import Probed, recorded
from tests.support.in_process import run

HEALTHY, WORKERS_STOPPED = recorded("healthy"), recorded("workers-stopped")
SUSPENDED = HEALTHY.replace("Ss", "Ts")


def probed(**answer):
    day = PatchDay()
    (cluster,) = day.processor.clusters.values()
    nodes = Probed(cluster.nodes, **answer)
    day.processor = replace(day.processor, clusters={cluster.name: replace(cluster, nodes=nodes)})
    return day, nodes


def line(unit):
    return f"daemon restart {unit} --node pve02"


@pytest.mark.parametrize(
    ("unit", "answer", "level"),
    [
        *((unit, {"stdout": SUSPENDED}, Severity.BAD) for unit in PROBED),
        *((unit, {"stdout": HEALTHY}, Severity.GOOD) for unit in PROBED),
        ("pvedaemon", {"stdout": WORKERS_STOPPED}, Severity.BAD),
        ("spiceproxy", {"stdout": WORKERS_STOPPED}, Severity.GOOD),
        ("spiceproxy", {"stdout": recorded("listen-ip-denied")}, Severity.GOOD),
        ("pvedaemon", {"stdout": HEALTHY.replace("port 85 0", "port 85 2")}, Severity.UNKNOWN),
        ("pvedaemon", {"exit": 127}, Severity.UNKNOWN),
    ],
)
def test_result_is_ok_only_if_the_daemon_responds(unit, answer, level):
    day, _ = probed(**answer)
    assert rendered(day.processor.reporter.final_report(day.plan(line(unit)), None)).level is level


@pytest.mark.parametrize("unit", PROBED)
def test_approver_is_warned_wherever_a_full_restart_may_follow(unit):
    day, nodes = probed(stdout=SUSPENDED)
    (step,) = day.plan(line(unit)).steps
    may_restart = any(command.startswith("systemctl restart") for command in step.key_commands)
    assert may_restart is (unit in PORTS)
    assert ("fully restarted" in run(nodes, f"{line(unit)} --dry-run").text) is may_restart


@pytest.mark.parametrize(
    ("unit", "is_hung", "probes", "operations", "exit_"),
    [
        ("pvedaemon", False, [HEALTHY], "reload-or-restart", 0),
        ("pvedaemon", False, [WORKERS_STOPPED], "reload-or-restart", 1),
        ("spiceproxy", False, [WORKERS_STOPPED], "reload-or-restart", 0),
        ("pvescheduler", False, [SUSPENDED], "reload-or-restart", 1),
        ("pvescheduler", True, [SUSPENDED], "kill reload-or-restart", 1),
        ("pvedaemon", True, [HEALTHY, HEALTHY], "kill reload-or-restart", 0),
        ("pvedaemon", True, [WORKERS_STOPPED, HEALTHY], "kill reload-or-restart restart", 0),
        ("pveproxy", True, [recorded("suspended")] * 2, "kill reload-or-restart restart", 1),
        ("pvedaemon", True, [], "kill reload-or-restart", 1),
    ],
)
def test_step_escalates_only_while_the_daemon_hangs(tmp_path, unit, is_hung, probes, operations, exit_):
    """Shell functions stand in for the programs. The probe gives each answer once, then fails."""
    for number, output in enumerate(probes):
        (tmp_path / f"probe{number}").write_text(output)
    programs = (
        "sleep() { :; }\n"
        'systemctl() { case $1 in kill | *restart) echo "$1" ;; esac; }\n'
        'bash() { set -- probe*; cat "$1" && rm "$1"; }\n'
    )
    shell, option, text, *words = script.restart_argv(unit, "pve02", is_hung=is_hung)
    done = subprocess.run([shell, option, programs + text, *words], cwd=tmp_path, capture_output=True, check=False)
    assert (done.stdout.decode().split(), done.returncode) == (operations.split(), exit_)
