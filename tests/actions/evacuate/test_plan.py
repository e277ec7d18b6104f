"""`evacuate`: steps, preconditions, and success and failure reports."""

import subprocess
from pathlib import Path

import pytest

from bot.actions.evacuate.report import (
    ALL_MOVED,
    EMPTY,
    GUESTS_REMAIN,
    HA_MAY_STILL_MOVE,
    LOCKED,
    MOVED,
    NOT_MOVED,
    NOT_RUNNING,
)
from bot.approvals.staleness import stale_reason
from bot.core.action import Severity, Step
from tests.actions.evacuate.checks_helpers import HA
from tests.actions.evacuate.helpers import (
    GIB,
    FakeGuest,
    build_plan,
    default_facts,
    failure_report,
    gather_facts,
    success_report,
)

DISK = {"local_disks": [{"volid": "local-lvm:vm-100-disk-0", "size": 10 * GIB}]}


def test_each_guest_is_one_step_on_its_node() -> None:
    steps = build_plan(default_facts()).steps
    assert [(step.on, step.argv, step.marker) for step in steps] == [
        ("pve01", ("qm", "migrate", "100", "pve02", "--online"), "migration finished successfully"),
        ("pve01", ("qm", "migrate", "101", "pve02"), "migration finished successfully"),
        ("pve01", ("pct", "migrate", "102", "pve03", "--restart"), "migration finished successfully"),
    ]


def test_running_guest_with_local_disk_uses_with_local_disks() -> None:
    assert build_plan(gather_facts(FakeGuest(100, answer=DISK))).steps[0].argv[4:] == ("--online", "--with-local-disks")
    assert build_plan(gather_facts(FakeGuest(100, runs=False, answer=DISK))).steps[0].argv[4:] == ()


def test_step_timeout_scales_with_data_size() -> None:
    small, large, stopped, copied = (
        build_plan(gather_facts(guest)).steps[0].timeout_s
        for guest in (
            FakeGuest(100, gib=1),
            FakeGuest(100, gib=40),
            FakeGuest(100, gib=40, runs=False),
            FakeGuest(100, gib=0, answer=DISK),
        )
    )
    assert (small, large, stopped, copied) == (951, 2948, 900, 1412)


@pytest.mark.parametrize(
    ("guests", "what"),
    [
        ((FakeGuest(100), FakeGuest(101)), "guest 101"),
        ((), "pve01 has no guests to migrate"),
        ((FakeGuest(100, runs=False),), "guest 100"),
        ((FakeGuest(100, gib=3),), "guest 100"),
        ((FakeGuest(100, file="lock: backup"),), "Locked guests cannot migrate: 100 g100 (backup)"),
    ],
)
def test_guest_changes_supersede_the_request(guests: tuple[FakeGuest, ...], what: str) -> None:
    why = stale_reason(build_plan(gather_facts(FakeGuest(100))), build_plan(gather_facts(*guests)))
    assert why is not None
    assert what in why.render("en")


def test_new_ha_guest_or_lost_target_supersedes_the_request() -> None:
    before = build_plan(gather_facts(FakeGuest(100)))
    assert "guest 100" in str(stale_reason(before, build_plan(gather_facts(FakeGuest(100), files=HA))).render("en"))  # type: ignore[union-attr]  # it is not None
    gone = {"pve01": (64, 8), "pve02": (64, 8)}
    assert "target nodes" in str(
        stale_reason(before, build_plan(gather_facts(FakeGuest(100), memory_gib=gone))).render("en")
    )  # type: ignore[union-attr]  # it is not None


def test_usage_changes_do_not_affect_approved_plan() -> None:
    used = {"pve01": (64, 30), "pve02": (64, 40), "pve03": (64, 9)}
    assert stale_reason(build_plan(default_facts()), build_plan(default_facts(memory_gib=used))) is None


# The guard, in a real shell with files for /etc/pve


FILES = {
    "nodes/pve01/qemu-server/100.conf": "memory: 512\n[before]\nlock: old\n",
    ".members": '"cluster": { "quorate": 1 },\n"pve02": { "id": 2, "online": 1, "ip": "10.0.0.2"},\n',
}


def guarded(folder: Path, step: Step, files: dict[str, str]) -> subprocess.CompletedProcess[str]:
    for name, text in files.items():
        path = folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
    script = step.guard.replace("/etc/pve", str(folder)).replace("hostname |", "echo pve01 |")
    return subprocess.run(["sh", "-c", script], capture_output=True, text=True, check=False)


def test_guard_accepts_approved_state(tmp_path: Path) -> None:
    assert guarded(tmp_path, build_plan(gather_facts(FakeGuest(100))).steps[0], FILES).returncode == 0
    by_ha = build_plan(gather_facts(FakeGuest(100), files=HA)).steps[0]
    resources, other = "vm: 100\n\tstate started\n", '{"node_status":{"pve02":"online","pve03":"maintenance"}}'
    files = {**FILES, "ha/resources.cfg": resources, "ha/manager_status": other}
    assert guarded(tmp_path, by_ha, files).returncode == 0


@pytest.mark.parametrize(
    ("changed", "why"),
    [
        ({"nodes/pve01/qemu-server/100.conf": "lock: migrate\n"}, "lock: migrate"),
        ({".members": FILES[".members"].replace('quorate": 1', 'quorate": 0')}, "not so: quorum"),
        ({".members": FILES[".members"].replace('online": 1', 'online": 0')}, "not so: pve02 online"),
        (
            {"ha/manager_status": '{"node_status":{"pve02":"maintenance","pve03":"online"}}'},
            "not so: pve02 out of maintenance",
        ),
        ({"ha/resources.cfg": "vm: 100\n"}, "HA's entries for vm:100: 1; approved: 0"),
    ],
)
def test_the_guard_stops_what_has_changed(tmp_path: Path, changed: dict[str, str], why: str) -> None:
    ended = guarded(tmp_path, build_plan(gather_facts(FakeGuest(100))).steps[0], FILES | changed)
    assert ended.returncode != 0
    assert why in ended.stderr


def test_the_guard_stops_a_guest_that_has_gone(tmp_path: Path) -> None:
    ended = guarded(tmp_path, build_plan(gather_facts(FakeGuest(100))).steps[0], {".members": FILES[".members"]})
    assert ended.returncode != 0
    assert "100.conf" in ended.stderr


# Told afterwards


def moved(where: dict[int, str], *, runs: bool = True) -> tuple[FakeGuest, ...]:
    """Return the default guests, placed on the given nodes."""
    kinds = {100: ("qemu", runs), 101: ("qemu", False), 102: ("lxc", runs)}
    return tuple(FakeGuest(id_, kind, up, where.get(id_, "pve01")) for id_, (kind, up) in kinds.items())


ALL = {100: "pve02", 101: "pve03", 102: "pve03"}


def test_complete_evacuation_is_ok_and_lists_guest_locations() -> None:
    report = success_report(default_facts(), gather_facts(*moved(ALL)))
    assert (report.level, report.headline.en) == (Severity.GOOD, EMPTY.en)
    assert report.tables[0].rows == (
        ("100 g100", "pve01", "pve02", "running"),
        ("101 g101", "pve01", "pve03", "stopped"),
        ("102 g102", "pve01", "pve03", "running"),
    )
    assert report.findings[0].command == "maintenance enter pve01"
    assert report.data == {"moved": {"100": "pve02", "101": "pve03", "102": "pve03"}, "on_node": []}


def test_kept_guests_are_reported_as_remaining() -> None:
    line = "evacuate pve01 --keep 101"
    report = success_report(
        default_facts(line=line), gather_facts(*moved({100: "pve02", 102: "pve03"}), line=line), line
    )
    assert (report.level, report.headline.en) == (Severity.GOOD, MOVED.en)
    assert report.findings[0].text.render("en").endswith("101 g101")


def test_remaining_or_stopped_guest_is_not_ok() -> None:
    still = success_report(default_facts(), gather_facts(*moved({100: "pve02"})))
    assert (still.level, still.headline.en) == (Severity.BAD, NOT_MOVED.en)
    down = success_report(default_facts(), gather_facts(*moved(ALL, runs=False)))
    assert (down.level, down.headline.render("en")) == (
        Severity.WARNING,
        NOT_RUNNING.format(node="pve01", stopped="100 g100, 102 g102").render("en"),
    )


def test_report_without_prior_state_lists_current_guests() -> None:
    empty, kept, waiting = (
        gather_facts(),
        gather_facts(FakeGuest(101), line="evacuate pve01 --keep 101"),
        default_facts(),
    )
    assert success_report(empty, empty).headline.render("en") == "pve01 has no guests left"
    report = success_report(kept, kept, "evacuate pve01 --keep 101")
    assert (report.level, report.headline.en) == (Severity.WARNING, GUESTS_REMAIN.en)
    assert report.findings[0].text.render("en").endswith("101 g101")
    assert success_report(waiting, waiting).level is Severity.BAD


def test_node_unreachable_afterwards_leaves_result_uncertain() -> None:
    silent = gather_facts(silent=frozenset({"pve01"}))
    assert success_report(default_facts(), silent).level is Severity.UNKNOWN
    assert failure_report(default_facts(), silent, 1).level is Severity.UNKNOWN


def test_failed_step_lists_moved_and_remaining_guests() -> None:
    report = failure_report(default_facts(), gather_facts(*moved({100: "pve02"})), 1)
    assert report.headline.render("en") == (
        "Evacuation stopped at step 2. Migrated: 100 g100. Still on pve01: 101 g101, 102 g102"
    )
    assert [found.text.render("en") for found in report.findings] == [
        "101 g101 is still on pve01, unchanged",
        "When pve01 is ready, bring its guests back",
    ]
    assert report.next[0].render("en") == "/pve-cluster evacuate pve01"


def test_leftover_migration_lock_is_reported_with_fix() -> None:
    after = gather_facts(FakeGuest(100, file="lock: migrate"), FakeGuest(101, runs=False), FakeGuest(102, "lxc"))
    (found,) = failure_report(default_facts(), after, 0).findings
    assert found.code == LOCKED.code
    assert found.fix is not None
    assert "qm unlock 100" in found.fix.render("en")


def test_stopped_unmigrated_container_is_reported_as_down() -> None:
    after = gather_facts(
        FakeGuest(100, node="pve02"), FakeGuest(101, runs=False, node="pve03"), FakeGuest(102, "lxc", runs=False)
    )
    found, _offer = failure_report(default_facts(), after, 2).findings
    assert (found.level, found.text.render("en")) == (Severity.BAD, "102 g102 was running and is now stopped on pve01")
    assert found.fix is not None
    assert found.fix.render("en") == "Run /pve-cluster guest start 102, or on that node: pct start 102"


def test_guest_migrated_despite_failed_step_is_located() -> None:
    after = gather_facts(*moved(ALL))
    report = failure_report(default_facts(), after, 2)
    assert report.headline.en == ALL_MOVED.en
    assert report.findings[0].text.render("en") == "102 g102 migrated to pve03 despite the error"


def test_ha_migration_request_is_reported_as_still_pending() -> None:
    found = failure_report(gather_facts(FakeGuest(100), files=HA), gather_facts(FakeGuest(100), files=HA), 0).findings
    assert [one.code for one in found] == [HA_MAY_STILL_MOVE.code]
