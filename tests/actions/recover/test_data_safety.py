"""`recover` destroys no only copy, and offers to give a guest up only when nothing else is left."""

import subprocess
from hashlib import sha256

import pytest

from bot.actions.recover import scripts
from bot.approvals.staleness import stale_reason
from bot.core.action import Severity
from tests.actions.recover.helpers import DEAD, FIRST, RECOVER, SECOND, outline, sample_site
from tests.support import in_process

CONFIG = f"/etc/pve/nodes/{DEAD}/qemu-server/133.conf"
JOB = f"local: 133-0\n\ttarget {SECOND}\n\tsource {DEAD}\n"
OVERWRITES = "replication.overwrites-on-return"


def with_lines(site, *lines):
    """Add lines to the config of VM 133, as the read of the guests' needs shows it."""
    added = "".join(f"{CONFIG}:{line}\n" for line in lines)
    site.answers["", "hookscript"] = lambda text: text + added * (CONFIG in text)
    return site


def job_steps(plan):
    return [step.argv[1:] for step in plan.steps if step.argv[0] == "pvesr"]


def suggested(result, code):
    return result.finding(code).fix.render("en").partition("/pve-cluster ")[2]


def codes(report):
    return [finding.code for finding in report.findings]


@pytest.mark.parametrize(
    ("jobs", "steps"),
    [
        (JOB, [("disable", "133-0")]),
        (f"{JOB}\nlocal: 133-1\n\ttarget {FIRST}\n", [("disable", "133-0"), ("disable", "133-1")]),
        (f"{JOB}\tdisable 1\n", []),
        (f"{JOB}\tdisable 1\n\tremove_job full\n", [("delete", "133-0", "--force")]),
    ],
)
def test_jobs_of_an_abandoned_guest_stop_before_its_id_is_free(jobs, steps):
    site = sample_site()
    site.write_file("replication.cfg", jobs)
    result = site.ask_bot("--guests 131 --abandon 133")
    assert [step.argv[1:] for step in result.plan.steps[: len(steps)]] == job_steps(result.plan) == steps
    assert "recover.id-reusable" in result.alarms
    site.execute(result.plan.steps)
    report = site.report(result.plan)
    assert (report.level, OVERWRITES in codes(report)) == (Severity.WARNING, False)
    assert "recover.awaits-restore" in codes(report)


def test_abandoning_a_guest_with_a_copy_is_a_warning():
    assert "recover.abandons-copy" in sample_site().ask_bot("--abandon 133").alarms
    assert "recover.abandons-copy" not in sample_site(wiki={"storage": "local-lvm"}).ask_bot("--abandon 131").alarms


def test_result_repeats_the_overwrite_and_the_jobs_can_still_be_disabled():
    site = sample_site()
    plan = site.ask_bot("--guests 131,133 --accept replication").plan
    assert "overwrites that data" in plan.undo.render("en")
    site.execute(plan.steps)
    found = codes(site.report(plan))
    assert (OVERWRITES in found, "recover.elsewhere" in found) == (True, False)
    later = in_process.run(
        site, suggested(site.ask_bot("--guests 133 --accept replication"), "recover.replication-reverses")
    ).plan
    assert [step.argv for step in later.steps] == [("pvesr", "disable", "133-0")]
    assert site.report(later, failed_at=0).level is Severity.BAD
    site.execute(later.steps)
    report = site.report(later)
    assert (report.level, OVERWRITES in codes(report)) == (Severity.GOOD, False)


def test_jobs_of_ha_guests_are_named_and_disabled():
    site = sample_site()
    site.write_file("replication.cfg", JOB.replace("133", "130"))
    assert "130-0" in site.ask_bot("--accept replication").finding("recover.replication-reverses").text.render("en")
    plan = site.ask_bot().plan
    assert job_steps(plan) == [("disable", "130-0")]
    site.write(homes=tuple((dict(site.cluster.situation.pve_of(FIRST).homes) | {130: SECOND}).items()))
    assert job_steps(site.ask_bot().plan) == job_steps(plan)


def test_job_that_always_replicated_to_the_node_is_left_alone():
    assert job_steps(sample_site().ask_bot().plan) == [("disable", "133-0")]


@pytest.mark.parametrize(
    ("word", "answer", "reason"),
    [
        ("kstat", "/proc/spl/kstat/zfs/tank/state:SUSPENDED\n", "tank is SUSPENDED"),
        ("replica-snapshots", lambda text: f"2033 zfs recv -F -- tank/vm-133-disk-0\n{text}", "kill 2033"),
    ],
)
def test_guest_whose_replica_is_out_of_reach_is_not_given_up(word, answer, reason):
    site = sample_site()
    site.answers[SECOND, word] = answer
    result = site.ask_bot("--guests 133")
    assert reason in result.finding("recover.stranded").text.render("en")
    assert "abandon" not in result.text


def test_replica_of_an_earlier_guest_is_not_started():
    result = with_lines(sample_site(), "meta: creation-qemu=10.0.13,ctime=4000000000").ask_bot("--guests 133")
    assert result.refused
    assert "earlier guest" in result.finding("recover.stranded").text.render("en")


@pytest.mark.parametrize("disk", ["tank:vm-133-disk-1,replicate=0", "tank:vm-133-disk-1", "local-lvm:vm-133-disk-1"])
def test_guest_is_recovered_without_a_lost_disk_on_request(disk):
    site = with_lines(sample_site(), f"scsi1: {disk}")
    offer = site.ask_bot("--guests 133")
    assert offer.refused
    assert "abandon" not in offer.text
    result = in_process.run(site, suggested(offer, "recover.can-detach"))
    assert "recover.detaches" in result.alarms
    disable, move, start, _check = result.plan.steps
    assert (disable.argv, move.on, move.argv[-1]) == (("pvesr", "disable", "133-0"), SECOND, disk.partition(",")[0])
    assert stale_reason(result.plan, in_process.run(site, suggested(offer, "recover.can-detach")).plan) is None
    site.execute([disable, move])
    assert site.guard(start).exit == 0
    site.write(locks=((133, "snapshot"),))
    assert "digest of 133.conf" in site.guard(start).stderr
    site.write(locks=())
    site.execute([start])
    report = site.report(result.plan)
    assert (report.level, codes(report)[0]) == (Severity.WARNING, "recover.detached")


def test_detach_missing_changes_nothing_for_a_complete_guest():
    site = sample_site()
    assert outline(site.ask_bot("--detach-missing 133").plan) == outline(site.ask_bot().plan)


@pytest.mark.parametrize(("name", "vmid"), [("wiki", 131), ("dns2", 132)])
def test_guest_without_any_disk_cannot_be_detached(name, vmid):
    result = sample_site(**{name: {"storage": "local-lvm"}}).ask_bot(f"--guests {vmid} --detach-missing {vmid}")
    assert result.refused
    assert suggested(result, "recover.repair-or-restore") == f"{RECOVER} --abandon {vmid}"


def test_detach_script_removes_only_the_lost_volumes(tmp_path):
    kept = ["#scsi1: tank:vm-1-disk-1", "scsi0: tank:vm-1-disk-10,size=8G", "description: tank:vm-1-disk-1", "[old]"]
    lost = ["scsi1: tank:vm-1-disk-1,size=8G", "virtio0: file=tank:vm-1-disk-2", "scsi1: size=8G,file=tank:vm-1-disk-1"]
    original = "".join(f"{line}\n" for line in (*lost[:2], *kept, lost[2]))
    source, target, note = (tmp_path / name for name in ("1.conf", "moved.conf", "note"))
    source.write_text(original)
    argv = ["sh", "-c", scripts.DETACH, scripts.DETACH_NAME, source, target, note, "pve02"]
    assert subprocess.run([*argv, "tank:vm-1-disk-9"], check=False, capture_output=True).returncode == 1
    assert (source.read_text(), note.exists()) == (original, False)
    subprocess.run([*argv, "tank:vm-1-disk-1 tank:vm-1-disk-2"], check=True)
    assert (target.read_text().splitlines(), source.exists()) == (kept, False)
    assert (tmp_path / "1.conf.original").read_text() == original
    assert note.read_text() == f"pve02 {sha256(target.read_bytes()).hexdigest()}\n"


def test_disks_from_different_times_are_no_plain_ok():
    site = with_lines(sample_site(), "scsi1: tank:vm-133-disk-1")
    older = "@__replicate_133-0_1700000000__\n"
    site.answers[SECOND, "replica-snapshots"] = lambda text: f"{text}tank/vm-133-disk-0{older}tank/vm-133-disk-1{older}"
    result = site.ask_bot("--guests 133")
    assert "recover.may-fail" not in result.codes
    assert f"zfs rollback -r tank/vm-133-disk-0{older.strip()}" in result.finding("recover.replica-caveat").text.render(
        "en"
    )
    site.execute(result.plan.steps)
    assert site.report(result.plan).level is Severity.WARNING


def test_saved_state_without_a_replica_is_a_warning():
    result = with_lines(sample_site(), "[late]", "vmstate: tank:vm-133-state-late").ask_bot()
    assert "vm-133-state-late" in result.finding("recover.volumes-left-behind").text.render("en")


@pytest.mark.parametrize(
    ("state", "advice"), [("error", "ha set vm:130 --state stopped"), ("freeze", "vm:130 --state ignored")]
)
def test_guest_that_ha_will_not_recover_is_not_left_to_it(state, advice):
    site = sample_site()
    assert "recover.left-to-ha" in site.ask_bot().codes
    site.answers["", "manager_status"] = lambda text: text.replace('"started"', f'"{state}"').replace(
        '"fence"', f'"{state}"'
    )
    result = site.ask_bot()
    assert "recover.left-to-ha" not in result.codes
    assert advice in result.finding("recover.not-recovered-by-ha").fix.render("en")


@pytest.mark.parametrize(("boot", "is_offered"), [("order=ide2;scsi1;scsi0", False), ("order=scsi0;scsi1", True)])
def test_guest_with_a_surviving_disk_is_detached_or_left_but_never_given_up(boot, is_offered):
    result = with_lines(sample_site(), "scsi1: local-lvm:vm-133-disk-1", f"boot: {boot}").ask_bot("--guests 133")
    assert "Surviving: scsi0" in result.finding("recover.stranded").text.render("en")
    assert ("recover.can-detach" in result.codes, "recover.needs-repair" in result.codes) == (
        is_offered,
        not is_offered,
    )
    assert "recover.repair-or-restore" not in result.codes


def test_detached_tpm_state_is_a_warning():
    site = with_lines(sample_site(), "tpmstate0: local-lvm:vm-133-disk-1")
    assert "recover.loses-firmware-state" in site.ask_bot("--detach-missing 133").alarms


@pytest.mark.parametrize(
    ("target", "held", "jobs"),
    [
        (FIRST, "", ["133-0"]),
        (FIRST, "tank/vm-133-disk-1@__replicate_133-1_1700000000__\n", ["133-0", "133-1"]),
        ("gone09", "", ["133-0", "133-1"]),
    ],
    ids=["lacks it too", "has it", "cannot be asked"],
)
def test_job_whose_target_may_have_a_detached_disk_is_disabled(target, held, jobs):
    site = with_lines(sample_site(), "scsi1: tank:vm-133-disk-1")
    site.write_file("replication.cfg", f"local: 133-1\n\ttarget {target}\n\n{JOB}")
    site.answers[FIRST, "replica-snapshots"] = held
    site.answers[SECOND, "replica-snapshots"] = "tank/vm-133-disk-0@__replicate_133-0_1700000000__\n"
    options = "--guests 133 --detach-missing 133"
    assert [job for _, job in job_steps(site.ask_bot(options).plan)] == jobs


@pytest.mark.parametrize(("storage", "steps"), [("tank", [("disable", "133-0")]), ("local-lvm", [])])
def test_job_that_could_delete_a_volume_left_behind_is_disabled(storage, steps):
    site = with_lines(sample_site(), f"unused0: {storage}:vm-133-disk-7")
    assert job_steps(site.ask_bot("--accept replication").plan) == steps
