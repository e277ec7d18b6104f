"""`pmxcfs list` and `pmxcfs backup` on the simulator. tests/lab/test_pmxcfs_backup.py runs the real script."""

import pytest

from bot.cluster.host.identity import Identity
from bot.cluster.host.root_disk import RootDisk
from bot.cluster.pve.pmxcfs_archives import DIRECTORY, PmxcfsArchives
from bot.core.action import CommandResult, ParseError, Severity
from bot.demo.cluster.model.state import Power
from bot.demo.cluster.program import ProcessOutput
from tests.actions.patch_day.harness import PLAIN, PatchDay, codes

BACKUP, OLD = "pmxcfs backup", "pmxcfs-pve01-20200101T000000Z"
FULL = ProcessOutput(
    "Filesystem 1024-blocks Used Available Capacity Mounted on\n/dev/sda 9000000 8990000 10000 99% /\n"
)
OTHER_HOST = ProcessOutput("==> /proc/sys/kernel/hostname <==\nother\n", "head: No such file or directory\n", 1)
DENIED = ProcessOutput("", "sudo: a password is required\n", 1)


def answer_with(day, node, argv, output):
    run = day.cluster.run
    day.cluster.run = lambda *asked: output if asked[:2] == (node, argv) else run(*asked)


def test_every_node_is_backed_up_and_only_new_archives_are_reported():
    day = PatchDay()
    assert day.ask("pmxcfs").report.level is Severity.NOTE
    day.change(archives=(("pve01", f"{OLD}.tar.gz"),))
    report = day.run(BACKUP)
    assert report.level is Severity.GOOD
    assert {node: len(made) for node, made in report.data["archives"].items()} == {"pve01": 1, "pve02": 1, "pve03": 1}
    listed = day.ask("pmxcfs list --node pve01").report.data["archives"]["pve01"]
    assert [one["path"] for one in listed] == [f"{DIRECTORY}/{OLD}.tar.gz", report.data["archives"]["pve01"][0]["path"]]


def test_a_lone_node_without_quorum_is_backed_up():
    day = PatchDay(PLAIN.with_power("pve02", Power.OFF).with_power("pve03", Power.OFF))
    assert codes(day.plan(BACKUP)) >= {"pmxcfs.backup-skipped", "pmxcfs.backup-no-quorum"}
    report = day.run(BACKUP)
    assert (report.level, [*report.data["archives"]]) == (Severity.GOOD, ["pve01"])


@pytest.mark.parametrize(("fact", "output"), [(RootDisk, FULL), (Identity, OTHER_HOST), (PmxcfsArchives, DENIED)])
def test_an_unfit_node_is_skipped_and_blocks_only_its_own_backup(fact, output):
    day = PatchDay()
    answer_with(day, "pve02", fact.ARGV, output)
    assert [step.on for step in day.plan(BACKUP).steps] == ["pve01", "pve03"]
    assert day.blockers(f"{BACKUP} --node pve02") == ["pmxcfs.backup-skipped"]


def test_an_old_archive_does_not_hide_a_failure():
    day = PatchDay()
    day.change(archives=(("pve03", f"{OLD}.tar.gz"),))
    report = day.run(BACKUP, lambda step: "stop" if step.on == "pve03" else None)
    assert report.level is Severity.BAD
    assert [text.render("en") for text in report.next] == [f"/pve-cluster {BACKUP} --node pve03"]


@pytest.mark.parametrize("part", ["files-only", "database-only"])
def test_a_partial_archive_is_a_warning(part):
    day = PatchDay()
    plan = day.plan(f"{BACKUP} --node pve01")
    day.change(archives=(("pve01", f"{OLD}.{part}.tar.gz"),))
    report = day.processor.reporter.final_report(plan, None)
    assert (report.level, f"pmxcfs.backup-{part}" in codes(report)) == (Severity.WARNING, True)


def test_an_unreadable_list_is_not_an_empty_one():
    day = PatchDay()
    answer_with(day, "pve01", PmxcfsArchives.ARGV, DENIED)
    assert day.ask("pmxcfs --node pve01").report.level is Severity.UNKNOWN
    assert day.ask("pmxcfs").report.level is Severity.WARNING


def test_other_files_are_ignored_and_garbage_is_rejected():
    parsed = PmxcfsArchives.parse(CommandResult("pve01", 0, f"5 my\nnotes/7 {OLD}.tar.gz/"))
    assert [archive.size_bytes for archive in parsed.archives] == [7]
    with pytest.raises(ParseError, match="line 1"):
        PmxcfsArchives.parse(CommandResult("pve01", 0, "garbage"))


def test_certs_backup_offers_the_full_backup():
    assert BACKUP in [finding.command for finding in PatchDay().ask("certs backup").report.findings]
