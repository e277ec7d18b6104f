"""The maintenance wait script in a real shell, with a stub for live_status.pl.

tests/lab/test_maintenance.py runs it on lab nodes.
"""

import json
import os
import shutil
import subprocess
import time
from dataclasses import dataclass
from pathlib import Path

import pytest

from bot.cluster.operations.maintenance import scripts
from bot.cluster.operations.maintenance.scripts import IN, OUT, SETTLED
from bot.core.action import NOT_YET

HEAD = "quorum OK\nmaster pve01 (active, Thu Nov 26 10:00:00 2026)\n"
ACTIVE = "lrm pve03 (active, watchdog active, Thu Nov 26 10:00:00 2026)\n"
MAINTAINED = "lrm pve03 (maintenance mode, watchdog standby, Thu Nov 26 10:00:00 2026)\n"
OTHER = "lrm pve031 (maintenance mode, watchdog standby, Thu Nov 26 10:00:00 2026)\nservice vm:3001 (pve03, started)\n"


def service(sid: str, node: str, state: str = "started") -> str:
    return f"service {sid} ({node}, {state})\n"


@dataclass(frozen=True)
class ScriptResult:
    exit: int
    lines: list[str]
    error: str


@dataclass(frozen=True)
class Host:
    """Run the script against successive states of HA. None fails; the last output repeats."""

    root: Path

    def wait(self, way: str, *statuses: str | None, sids: tuple[str, ...] = ("vm:300", "ct:302")) -> ScriptResult:
        for number, text in enumerate(statuses):
            if text is not None:
                (self.root / f"said.{number}").write_text(HEAD + OTHER + text)
        (self.root / "last").write_text(str(len(statuses) - 1))
        env = {"PATH": f"{self.root}/bin:{os.environ['PATH']}"}
        argv, lines = scripts.probe("pve03", way, sids), []
        for _ in statuses:
            done = subprocess.run(argv, check=False, env=env, text=True, capture_output=True, timeout=60)
            lines += done.stdout.splitlines()
            if done.returncode != NOT_YET:
                break
        return ScriptResult(done.returncode, lines, done.stderr)


PERL = """#!/bin/sh
[ "$3" = ha-status ] || exec {perl} -I{root} "$@"
cd {root}
number=$(cat number 2>/dev/null || echo 0)
[ "$number" -ge "$(cat last)" ] || echo $((number + 1)) >number
cat "said.$number"
"""


@pytest.fixture
def host(tmp_path: Path) -> Host:
    (tmp_path / "bin").mkdir()
    for name, text in {"perl": PERL.format(root=tmp_path, perl=shutil.which("perl")), "sleep": "#!/bin/sh\n"}.items():
        tool = tmp_path / "bin" / name
        tool.write_text(text)
        tool.chmod(0o755)
    return Host(tmp_path)


def test_wait_reports_pending_services_until_none_remain(host: Host) -> None:
    both = service("ct:302", "pve03", "relocate") + service("vm:300", "pve03", "migrate")
    one = service("ct:302", "pve01") + service("vm:300", "pve03", "migrate")
    none = service("ct:302", "pve01") + service("vm:300", "pve02")
    done = host.wait(IN, ACTIVE + both, MAINTAINED + both, MAINTAINED + one, MAINTAINED + none)
    assert (done.exit, done.error) == (0, "")
    assert done.lines == [
        "pve03 is not in maintenance yet; still to move: vm:300 (pve03, migrate), ct:302 (pve03, relocate)",
        "still to move: vm:300 (pve03, migrate), ct:302 (pve03, relocate)",
        "still to move: vm:300 (pve03, migrate)",
        scripts.DONE_MARKER,
    ]


def test_wait_without_services_checks_only_node_mode(host: Host) -> None:
    done = host.wait(IN, ACTIVE, MAINTAINED, sids=())
    assert (done.exit, done.lines) == (0, ["pve03 is not in maintenance yet", scripts.DONE_MARKER])


def test_leave_waits_for_all_services_still_managed_by_ha(host: Host) -> None:
    away = service("vm:300", "pve01")
    back = service("vm:300", "pve03")
    done = host.wait(OUT, MAINTAINED + away, ACTIVE + away, ACTIVE + back)
    assert (done.exit, done.lines) == (
        0,
        [
            "pve03 is still in maintenance; still to move: vm:300 (pve01, started)",
            "still to move: vm:300 (pve01, started)",
            scripts.DONE_MARKER,
        ],
    )


def test_maintenance_mode_alone_does_not_end_the_wait(host: Host) -> None:
    """gyptazy/ProxPatch (main.rs) sleeps 30 s instead of watching the services leave."""
    done = host.wait(IN, MAINTAINED + service("vm:300", "pve03", "migrate"))
    assert (done.exit, done.lines) == (NOT_YET, ["still to move: vm:300 (pve03, migrate)"])


def test_settling_waits_for_migrations_but_not_for_a_failback(host: Host) -> None:
    away = service("vm:300", "pve01")
    done = host.wait(SETTLED, MAINTAINED + away, ACTIVE + service("vm:300", "pve03", "migrate"), ACTIVE + away)
    assert (done.exit, len(done.lines)) == (0, 3)


def test_failed_service_is_not_awaited_once_others_settle(host: Host) -> None:
    broken = service("vm:300", "pve03", "error")
    done = host.wait(IN, MAINTAINED + broken + service("ct:302", "pve03", "relocate"), MAINTAINED + broken)
    assert done.exit == 1
    assert done.error.endswith("HA gave up on vm:300 (pve03, error)\n")
    assert len(done.lines) == 1


def test_a_manager_that_gives_no_answer_for_a_while_is_asked_again(host: Host) -> None:
    done = host.wait(IN, None, MAINTAINED, sids=())
    assert (done.exit, done.lines) == (0, ["cannot read the state of HA", scripts.DONE_MARKER])


@pytest.mark.parametrize(("way", "mode", "node"), [(IN, MAINTAINED, "pve01"), (OUT, ACTIVE, "pve03")])
@pytest.mark.parametrize(("state", "code"), [("starting", NOT_YET), ("error", 1), ("started", 0), ("stopped", 0)])
def test_arrived_service_must_have_started(host: Host, way: str, mode: str, node: str, state: str, code: int) -> None:
    assert host.wait(way, mode + service("ct:302", node, state)).exit == code


# The statuses, and about the times, of pve-ha-manager 5.2.0 retrying a live migration.
FAILED, CAUSE = "migration problems", "online migrate failure - VM 300 qmp command 'migrate' failed"
STUCK = MAINTAINED + service("vm:300", "pve03", "migrate")


def publish_attempts(host: Host, *statuses: str | None, age_s: int = 2, node: str = "pve03") -> None:
    """Publish migrations of VM 300, newest first. None is still running."""
    tasks, end_s = [], int(time.time()) - age_s
    for status in statuses:
        task = {"upid": f"UPID:{end_s}", "type": "qmigrate", "id": "300", "node": node, "starttime": end_s - 16}
        tasks.append(task | ({"endtime": end_s, "status": status} if status else {}))
        end_s -= 21
    (host.root / "PVE").mkdir()
    (host.root / "PVE/Cluster.pm").write_text(
        "package PVE::Cluster; use JSON::PP; sub cfs_update {} "
        f"sub get_tasklist {{ decode_json(q~{json.dumps(tasks)}~) }} 1;"
    )
    log = [{"n": 1, "t": f"2027-01-05 10:48:02 ERROR: {CAUSE}"}, {"n": 2, "t": f"TASK ERROR: {FAILED}"}]
    (host.root / "bin/pvesh").write_text(f"#!/bin/sh\ncat <<'END'\n{json.dumps(log)}\nEND\n")
    (host.root / "bin/pvesh").chmod(0o755)


def test_wait_quotes_a_failed_migration_and_goes_on(host: Host) -> None:
    publish_attempts(host, None, FAILED, FAILED)
    done = host.wait(IN, STUCK)
    assert done.exit == NOT_YET
    assert done.lines == [f"still to move: vm:300 (pve03, migrate); migration of vm:300 failed 2 times: {CAUSE}"]


@pytest.mark.parametrize(
    ("way", "status", "node"),
    [
        (IN, STUCK, "pve03"),
        (IN, MAINTAINED + service("vm:300", "pve03"), "pve03"),
        (OUT, ACTIVE + service("vm:300", "pve01", "migrate"), "pve01"),
    ],
)
def test_wait_ends_after_three_failed_migrations(host: Host, way: str, status: str, node: str) -> None:
    publish_attempts(host, FAILED, FAILED, FAILED, node=node)
    done = host.wait(way, status)
    assert (done.exit, done.error) == (1, f"HA keeps trying, but the migration of vm:300 failed 3 times: {CAUSE}\n")


def test_failing_migration_does_not_end_the_wait_for_other_services(host: Host) -> None:
    publish_attempts(host, FAILED, FAILED, FAILED)
    assert host.wait(IN, STUCK + service("ct:302", "pve03", "relocate")).exit == NOT_YET


@pytest.mark.parametrize(
    ("statuses", "age_s"), [([FAILED] * 5, 600), ([None, "OK", *[FAILED] * 3], 2), ([None, *[FAILED] * 3], 60)]
)
def test_earlier_failures_do_not_end_the_wait(host: Host, statuses: list[str | None], age_s: int) -> None:
    publish_attempts(host, *statuses, age_s=age_s)
    assert host.wait(IN, STUCK).exit == NOT_YET


@pytest.mark.parametrize("way", [OUT, SETTLED])
@pytest.mark.parametrize("state", ["migrate", "relocate"])
def test_failed_drain_does_not_fail_the_end_of_maintenance(host: Host, way: str, state: str) -> None:
    publish_attempts(host, *[FAILED] * 9)
    done = host.wait(way, ACTIVE + service("vm:300", "pve03", state), ACTIVE + service("vm:300", "pve03"))
    assert (done.exit, done.lines) == (0, [f"still to move: vm:300 (pve03, {state})", scripts.DONE_MARKER])
