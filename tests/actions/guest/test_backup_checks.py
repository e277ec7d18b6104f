"""What the card of `guest backup` says of job settings, guests, space and retention, and who must approve it."""

import json
from dataclasses import replace

import pytest

from bot.actions.guest.backup import scripts
from bot.actions.guest.backup.reads import VzdumpDefaults
from bot.approvals.messages import InteractionType
from bot.approvals.request import Progress, State
from bot.approvals.routine import is_routine
from bot.cluster.backups.guest_files import BackupOptions
from bot.cluster.backups.record import BackupRecord
from bot.cluster.host.mounts import Mounts
from bot.cluster.pve.guests.exits import GuestExits
from bot.cluster.pve.guests.snapshots import GuestSnapshots
from bot.cluster.pve.storage import backup_server
from bot.cluster.pve.storage.space import StorageSpace
from bot.cluster.pve.tasks.activity import RunningBackups
from bot.cluster.pve.tasks.running import BackupJobs
from bot.cluster.pve.vzdump_jobs import parse_arguments
from bot.commands.reads.backup_neighbors import Neighbor
from bot.core.units import SECOND_US
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.guests import NFS, GuestSpec
from bot.demo.cluster.model.state import Power
from bot.demo.cluster.output import files
from bot.demo.guest_faults import fail_thaw
from bot.slack.views.dry_run import render_dry_run
from bot.slack.views.request_card import render_card
from tests.actions.guest.backup_helpers import DAY_S, RULE, Site, job, warnings
from tests.demo.request_cards import blocks_text
from tests.support import backup_site
from tests.support.builders import ALICE

pytestmark = pytest.mark.integration

ON_NFS = f"storage {NFS}"
FLEECING = "enabled=1,storage=local-lvm"
THIN_ROOT = "rootfs: local-lvm:vm-102-disk-0,size=8G"
SPACE = StorageSpace.ARGV[-1]
VZDUMP_CONF = VzdumpDefaults.ARGV[-1]
HOUR_S, GIB = 3600, 1 << 30
WITHOUT_APPROVALS = (replace(RULE, approvals=(), self_confirm_routine=False),)


@pytest.fixture
def site(engine):
    harness = Site(engine)
    yield harness
    harness.cluster.close()


@pytest.fixture
def configs(monkeypatch):
    """Lines to set in the guests' configuration files, by VMID."""
    added, original = {}, GuestSpec.config.fget

    def config(guest):
        return tuple({line.partition(":")[0]: line for line in (*original(guest), *added.get(guest.id, ()))}.values())

    monkeypatch.setattr(GuestSpec, "config", property(config))
    return added


def text_of(plan, code):
    return "\n".join(finding.text.render("en") for finding in plan.findings if finding.code == f"guest.backup-{code}")


def options_of(plan):
    return parse_arguments(plan.steps[0].argv[4:])


def assert_objections(plan, *codes):
    assert (warnings(plan), is_routine(plan)) == ([f"guest.backup-{code}" for code in codes], not codes)


def assert_room(site, line, verdict, *codes):
    """Require a verdict of "fits", "tight" or "none", beside the warnings `codes`."""
    if verdict == "none":
        assert site.blockers(line) == ["guest.backup-no-space"]
        line += " --accept space"
    plan = site.plan(line)
    assert_objections(plan, *codes, *{"fits": [], "tight": ["crowds-storage"], "none": ["no-space"]}[verdict])
    return plan


def fill_containers(monkeypatch, used_gib):
    monkeypatch.setattr(files, "_root_disk", lambda _, kind: f"{96 * GIB}:{used_gib * GIB if kind == 'lxc' else 0}")


def add_storage(site, section):
    site.write("storage.cfg", dict(site.cluster.situation.pve_of("pve01").files)["storage.cfg"] + f"\n{section}\n")


def add_guests(site, *guests):
    layout = site.cluster.situation.layout
    site.change(layout=replace(layout, guests=(*layout.guests, *guests)))


def edit_usage(monkeypatch, storage, total_gib, used_gib):
    original = files.node_metrics

    def rrd(*arguments):
        lines = []
        for line in original(*arguments).splitlines():
            if f"/{storage}:" not in line:
                lines.append(line)
            elif total_gib is not None:
                lines.append(f"{line.rsplit(':', 2)[0]}:{total_gib << 30}:{used_gib << 30}")
        return "\n".join([*lines, ""])

    monkeypatch.setattr(files, "node_metrics", rrd)


@pytest.mark.parametrize("words", ["100", "100 --storage local", "100,101"])
def test_safeguards_survive_another_storage_and_another_job(site, words):
    kept = {"bwlimit": "5000", "ionice": "8", "fleecing": FLEECING, "performance": "max-workers=2"}
    careful = job("vmid 100", ON_NFS, *(f"{key} {value}" for key, value in kept.items()), "script /root/hook")
    site.write("jobs.cfg", careful + job("vmid 101", ON_NFS, name="other"))
    plan = site.plan(f"guest backup {words}")
    assert options_of(plan).items() >= kept.items()
    assert "/root/hook" in text_of(plan, "no-hook")
    assert not text_of(plan, "differs-from-job")
    assert_objections(plan, "no-hook")


HOOK = "script /root/quiesce"


@pytest.mark.parametrize(
    ("jobs", "default", "skipped"),
    [
        (job("all 1", ON_NFS, HOOK), "", "/root/quiesce"),
        (job("all 1", ON_NFS), "/root/default", "/root/default"),
        (job("all 1", ON_NFS, HOOK), "/root/default", "/root/quiesce"),
        ("", "/root/default", "/root/default"),
        (job("all 1", "storage local", HOOK), "", "/root/quiesce"),
        (job("all 1", ON_NFS) + job("all 1", "storage local", HOOK, name="usb"), "", ""),
        (job("vmid 100", ON_NFS) + job("vmid 101", ON_NFS, HOOK, name="db"), "", ""),
        (job("all 1", ON_NFS) + job("all 1", ON_NFS, HOOK, "enabled 0", name="old"), "", ""),
    ],
    ids=["job", "default", "both", "no job", "--storage", "other storage", "other guest", "disabled job"],
)
def test_skipped_hook_script_needs_approval(site, jobs, default, skipped):
    site.write("jobs.cfg", jobs)
    site.answers[VZDUMP_CONF] = (0, f"script: {default}\n" if default else "")
    plan = site.plan(f"guest backup 100 --{ON_NFS}")
    assert_objections(plan, *["no-hook"] * bool(skipped))
    assert skipped in text_of(plan, "no-hook")


def test_result_repeats_the_skipped_hook_script_of_the_plan(site):
    site.write("jobs.cfg", job("vmid 100", ON_NFS, HOOK) + job("vmid 101", ON_NFS, name="db"))
    id_ = site.start("guest backup 100,101")
    site.write("jobs.cfg", job("all 1", ON_NFS))
    site.run_to_end(id_)
    request = site.get(id_)
    assert request.state is State.SUCCEEDED
    shown = blocks_text(render_card(request, site.clock(), "en").blocks)
    assert "/root/quiesce did not run for this backup, so the copy of VM 100 web may be inconsistent" in shown


def test_settings_that_give_way_are_named(site):
    site.answers[VZDUMP_CONF] = (0, "bwlimit: 100\n")
    settings = ("bwlimit 5000", "mailto ops", "protected 1", "mode suspend")
    site.write("jobs.cfg", job("vmid 100", ON_NFS, *settings) + job("vmid 101", ON_NFS, name="other"))
    assert options_of(site.plan("guest backup 100")).items() >= {"bwlimit": "5000", "mailto": "ops"}.items()
    plan = site.plan("guest backup 100,101")
    assert options_of(plan).keys().isdisjoint({"bwlimit", "mailto"})
    assert text_of(plan, "differs-from-job").endswith(", ".join(settings))


@pytest.mark.parametrize("file", ["jobs.cfg", "vzdump.cron"])
def test_every_excluded_path_is_passed_on(site, file):
    jobs = {
        "jobs.cfg": job("vmid 102", ON_NFS, "exclude-path /a b", "exclude-path /c"),
        "vzdump.cron": f"0 2 * * * root vzdump 102 --{ON_NFS} --exclude-path '/a b' --exclude-path /c\n",
    }
    site.write("jobs.cfg", "")
    site.write(file, jobs[file])
    plan = site.plan(f"guest backup 100,102 --{ON_NFS}")
    assert plan.steps[0].argv[-4:] == ("--exclude-path", "/a b", "--exclude-path", "/c")
    assert "/a b, /c" in text_of(plan, "excludes-paths")


def test_one_containers_exclusion_costs_no_other_its_files(site, configs, monkeypatch):
    fill_containers(monkeypatch, 72)
    add_guests(site, GuestSpec(104, "lxc", "files", "pve01", storage="local-lvm"))
    configs[102] = [THIN_ROOT.replace("8G", "80G")]
    site.write("jobs.cfg", job("vmid 102", ON_NFS, "exclude-path /srv") + job("vmid 104", ON_NFS, name="other"))
    assert_objections(site.plan("guest backup 102"))
    plan = site.plan("guest backup 102,104")
    assert "exclude-path" not in options_of(plan)
    assert "exclude-path /srv" in text_of(plan, "differs-from-job")
    assert_objections(plan, "crowds-storage")  # its last archive no longer tells its size


def test_settings_that_the_reader_masks_are_not_taken_for_defaults(site):
    site.write("jobs.cfg", job("all 1", ON_NFS, "mode ***", "prune-backups ***"))
    plan = site.plan("guest backup 100")
    assert text_of(plan, "job-hidden")
    assert not text_of(plan, "kept")


def test_stop_mode_concerns_only_running_guests(site):
    site.write("jobs.cfg", job("all 1", ON_NFS, "mode stop"))
    assert_objections(site.plan("guest backup 100 --storage local"), "stop-mode")
    assert_objections(site.plan("guest backup 103"))
    site.write("jobs.cfg", job("vmid 100", ON_NFS) + job("vmid 100", ON_NFS, "mode stop", "enabled 0", name="old"))
    assert_objections(site.plan("guest backup 100"))
    site.answers[VZDUMP_CONF] = (0, "mode: stop\n")
    for vmid in (100, 101):
        assert_objections(site.plan(f"guest backup {vmid} --{ON_NFS}"), "stop-mode")


@pytest.mark.parametrize(
    ("vmid", "lines", "codes"),
    [
        (102, [THIN_ROOT, "features: nesting=1,fuse=1"], ["fuse"]),
        (102, ["features: fuse=1"], ["fuse", "suspends"]),
        (102, [THIN_ROOT, "features: fuse=0,nesting=1"], []),
        (104, ["features: fuse=1", "hookscript: local:snippets/gpu.sh"], []),
        (103, ["hookscript: local:snippets/gpu.sh"], ["runs-hook"]),
        (103, ["hostpci0: mapping=gpu"], ["claims-pci"]),
        (103, ["hostpci0: 01:00", "template: 1"], []),
        (100, ["hostpci0: 01:00", "hookscript: local:snippets/gpu.sh"], []),
    ],
)
def test_guests_that_a_backup_can_harm(site, configs, vmid, lines, codes):
    add_guests(site, GuestSpec(104, "lxc", "off", "pve01", runs=False, storage=NFS))
    configs[vmid] = lines
    plan = site.plan(f"guest backup 101,{vmid}")
    assert_objections(plan, *codes)
    assert bool(text_of(plan, "freezes")) == (THIN_ROOT in lines)


def test_disks_that_are_left_out_are_named(site, configs):
    configs[100] = ["scsi1: local-lvm:vm-100-disk-1,backup=0,size=1G"]
    configs[101] = ["scsi0: local-lvm:vm-101-disk-0,backup=0,size=1G"]
    plan = site.plan("guest backup 100,101")
    assert "scsi1" in text_of(plan, "excludes-disks")
    assert warnings(plan) == ["guest.backup-without-disks"]


@pytest.mark.parametrize(
    ("read", "code"),
    [(GuestSnapshots.COMMAND[2], "settings-unknown"), (BackupJobs.ARGV[2], "schedule-unknown")],
    ids=len,
)
def test_failed_read_is_not_routine(site, read, code):
    site.answers[read] = (1, "timeout")
    assert_objections(site.plan("guest backup 100"), code)


@pytest.mark.parametrize(
    ("file_system", "tmpdir", "used_gib", "place", "verdict"),
    [
        ("ext4", "", 8, "to vault", "fits"),
        ("ext4", "", 72, "to vault", "tight"),
        ("ext4", "", 80, "to vault", "none"),
        ("zfs", "", 8, "pve01:/var/tmp", "fits"),
        ("zfs", "", 90, "pve01:/var/tmp", "none"),
        ("zfs", "/vault/tmp", 80, "pve01:/vault/tmp", "none"),
        ("ext4", "/root/tmp", 90, "pve01:/root/tmp", "none"),
    ],
)
def test_temporary_copy_counts_where_it_is_written(
    site, configs, monkeypatch, *, file_system, tmpdir, used_gib, place, verdict
):
    add_storage(site, "dir: vault\n\tpath /vault\n\tcontent backup")
    site.answers[Mounts.ARGV[-1]] = (0, f"ext4 /\n{file_system} /vault\n")
    configs[102] = [f"rootfs: {NFS}:102/vm-102-disk-0.raw,size=96G"]
    fill_containers(monkeypatch, used_gib)
    site.write("jobs.cfg", job("all 1", "storage vault", *([f"tmpdir {tmpdir}"] if tmpdir else [])))
    plan = assert_room(site, "guest backup 102", verdict, "suspends")
    assert options_of(plan).get("tmpdir", "") == tmpdir
    assert text_of(plan, "temporary-copy").endswith(place)


def test_unmeasured_temporary_directory_is_not_routine(site):
    site.answers[Mounts.ARGV[-1]] = (0, "ext4 /\nxfs /scratch\n")
    site.write("jobs.cfg", job("all 1", ON_NFS, "tmpdir /scratch"))
    assert_objections(site.plan("guest backup 102"), "suspends", "space-unknown")


def test_temporary_copy_adds_to_an_archive_on_the_same_file_system(site, monkeypatch):
    root = f"/dev/mapper/pve-root {96 * GIB} {20 * GIB}"
    site.answers[SPACE] = (0, f"pool local {root}\npool /var/tmp {root}\nend\n")
    site.write("jobs.cfg", job("all 1", ON_NFS, "tmpdir /var/tmp"))
    fill_containers(monkeypatch, 10)
    assert_room(site, "guest backup 102", "fits", "suspends")
    assert_room(site, "guest backup 102 --storage local", "none", "suspends")


@pytest.mark.parametrize(
    ("section", "free_gib", "verdict"),
    [
        ("lvm: fleece", 31, "none"),
        ("lvm: fleece", 32, "fits"),
        ("dir: fleece", 31, "fits"),
        ("dir: fleece", 8, "tight"),
        ("dir: fleece", 1, "none"),
    ],
)
def test_fleecing_needs_space(site, section, free_gib, verdict):
    add_storage(site, section)
    site.change(storage_free=(("fleece", free_gib * GIB),))
    site.write("jobs.cfg", job("all 1", ON_NFS, "fleecing enabled=1,storage=fleece"))
    assert_room(site, "guest backup 100", verdict)


def test_unknown_fleecing_storage_is_not_routine(site):
    site.write("jobs.cfg", job("all 1", ON_NFS, "fleecing enabled=1,storage=gone"))
    assert_objections(site.plan("guest backup 100"), "space-unknown")


@pytest.mark.parametrize(
    ("guests", "free_gib", "verdict"),
    [("100", 40, "fits"), ("100", 12, "tight"), ("100", 6, "none"), ("100,101", 10, "none"), ("100,200", 10, "none")],
)
def test_archives_of_a_list_add_up(site, guests, free_gib, verdict):
    site.change(storage_free=((NFS, free_gib * GIB),))
    assert_room(site, f"guest backup {guests}", verdict)


def test_guard_measures_again_unless_the_shortage_was_accepted(site):
    site.nodes.before_step = lambda _ticket: site.change(storage_free=((NFS, 5 * GIB),))
    request = site.run_to_end(site.confirm("guest backup 100"))
    assert (request.steps[0].progress, site.cluster.situation.backup_tasks) == (Progress.REFUSED, ())
    assert site.run_to_end(site.confirm("guest backup 100 --accept space")).state is State.SUCCEEDED


def test_first_backup_counts_only_the_data_and_outlasts_its_growth(site, configs, monkeypatch):
    site.write("jobs.cfg", "")
    configs[102] = [THIN_ROOT.replace("8G", "500G")]
    fill_containers(monkeypatch, 5)
    id_ = site.submit(f"guest backup 102 --{ON_NFS}")
    fill_containers(monkeypatch, 6)
    site.act(InteractionType.APPROVE, id_, ALICE)
    assert site.run_to_end(id_).state is State.SUCCEEDED


def backup_offers(site):
    return [button.line for button in site.ask("guests 100").report.buttons if "guest backup" in button.line]


def test_space_that_is_reserved_for_root_is_no_room(site, monkeypatch):
    site.write("jobs.cfg", job("all 1", "storage local"))
    assert backup_offers(site)[0].startswith("guest backup 100 ")
    site.answers[SPACE] = (0, f"pool local /dev/mapper/pve-root {91 * GIB} 0\nend\n")
    assert site.blockers("guest backup 100") == ["guest.backup-no-space"]
    assert f"--{ON_NFS}" in backup_offers(site)[0]


def test_full_server_is_not_offered_and_needs_garbage_collection(site, monkeypatch):
    site.write(
        "storage.cfg",
        "pbs: pbs\n\tserver backup\n\tdatastore main\n\tcontent backup\n\ndir: local\n\tpath /var/lib/vz\n\tcontent iso\n",
    )
    site.write("jobs.cfg", job("all 1", "storage pbs"))
    assert backup_offers(site)
    edit_usage(monkeypatch, "pbs", 1000, 1000)
    assert backup_offers(site) == []
    for line, code in (("guest backup 100", "guest.backup-no-space"), ("storage pbs", "storage.full")):
        (finding,) = (finding for finding in site.ask(line).report.findings if finding.code == code)
        assert "garbage collection" in finding.fix.render("en")


@pytest.mark.parametrize(("listing", "verdict"), [(f"100 qemu 1000 {2000 * GIB} .\n", "fits"), ("", "none")])
def test_only_the_first_backup_to_a_server_needs_the_whole_disk(site, configs, monkeypatch, listing, verdict):
    add_storage(site, "pbs: pbs\n\tserver backup\n\tdatastore main")
    edit_usage(monkeypatch, "pbs", 1000, 800)
    configs[100] = [f"scsi0: {NFS}:100/vm-100-disk-0.raw,size=2000G"]
    site.write("jobs.cfg", "")
    site.answers[scripts.ARCHIVES_NAME] = (0, f"offset 0\n{listing}")
    assert_room(site, "guest backup 100 --storage pbs", verdict)


@pytest.mark.parametrize(
    ("total_gib", "used_gib", "answer", "verdict", "may_be_s3"),
    [
        (4000, 3800, (0, f"pbs {3800 * GIB} 0 filesystem\n"), "none", False),
        (4000, 3800, (0, f"pbs {3800 * GIB} {200 * GIB} filesystem\n"), "tight", False),
        (4000, 1000, (0, f"pbs {1000 * GIB} {2800 * GIB} filesystem\n"), "fits", False),
        (64, 63, (0, f"pbs {63 * GIB} {GIB} s3\n"), "fits", False),
        (64, 10, (0, f"pbs {10 * GIB} {54 * GIB} -\n"), "none", True),
        (64, 10, (2, "timeout"), "none", True),
    ],
    ids=["full ext4", "ZFS", "room", "S3", "backend not reported", "no answer"],
)
def test_server_tells_its_room(site, configs, monkeypatch, total_gib, used_gib, answer, verdict, may_be_s3):
    add_storage(site, "pbs: pbs\n\tserver backup\n\tdatastore main")
    edit_usage(monkeypatch, "pbs", total_gib, used_gib)
    configs[100] = [f"scsi0: {NFS}:100/vm-100-disk-0.raw,size=100G"]
    site.write("jobs.cfg", "")
    site.answers[backup_server.NAME] = answer
    line = "guest backup 100 --storage pbs"
    assert_room(site, line, verdict)
    if verdict == "none":
        assert ("S3" in site.ask(line).report.findings[0].fix.render("en")) is may_be_s3
    else:
        id_ = site.start(line)  # the node's guard agrees
        site.run_to_end(id_)
        assert site.get(id_).state is State.SUCCEEDED


@pytest.mark.parametrize(
    ("answer", "codes"),
    [
        ((0, f"pbs {3800 * GIB} 0 filesystem\n"), ["storage.full"]),
        ((0, f"pbs {3800 * GIB} {200 * GIB} filesystem\n"), ["storage.nearly-full"]),
        ((0, f"pbs {3800 * GIB} {200 * GIB} s3\n"), []),
        ((2, "timeout"), ["storage.nearly-full"]),
    ],
    ids=["full ext4", "ZFS", "S3", "no answer"],
)
def test_reports_and_buttons_take_the_room_from_the_server(site, monkeypatch, answer, codes):
    site.write("storage.cfg", "pbs: pbs\n\tserver backup\n\tdatastore main\n\ndir: local\n\tcontent iso\n")
    site.write("jobs.cfg", job("all 1", "storage pbs"))
    edit_usage(monkeypatch, "pbs", 4000, 3800)
    site.answers[backup_server.NAME] = answer
    for line in ("storage pbs", "status", "diagnose"):
        findings = site.ask(line).report.findings
        assert [finding.code for finding in findings if finding.code.startswith("storage.")] == codes
    assert bool(backup_offers(site)) is (codes != ["storage.full"])


@pytest.mark.parametrize(
    ("vmid", "target", "is_reset"),
    [
        (100, "datastore second", True),
        (100, "datastore main\n\tnamespace manual", True),
        (100, "datastore main", False),
        (102, "datastore second", False),
        (103, "datastore second", False),
    ],
)
def test_backup_to_another_datastore_resets_the_bitmap_of_a_running_vm(site, vmid, target, is_reset):
    add_storage(site, f"pbs: pbs\n\tserver backup\n\tdatastore main\n\npbs: other\n\tserver backup\n\t{target}")
    site.write("jobs.cfg", job("all 1", "storage pbs"))
    assert bool(text_of(site.plan(f"guest backup {vmid} --storage other"), "resets-bitmap")) is is_reset
    assert not text_of(site.plan(f"guest backup {vmid}"), "resets-bitmap")


@pytest.mark.parametrize(("their_vmid", "codes"), [(100, ["shared-vmid"]), (777, [])])
def test_backup_into_another_clusters_backup_group_needs_approval(site, their_vmid, codes):
    section = "pbs: pbs\n\tserver backup\n\tdatastore main\n"
    add_storage(site, section)
    other = backup_site.Site(guests={their_vmid: ("pve01", "qemu-server", ["name: payroll"])}, storages=section)
    clusters = site.bot.runner.workflow.clusters
    neighbors = (Neighbor(other, None, BackupRecord),)
    clusters[site.cluster_name] = replace(clusters[site.cluster_name], neighbors=neighbors)
    assert_objections(site.plan("guest backup 100 --storage pbs"), *codes)


def test_protected_backup_on_a_server_is_removed_there(site):
    add_storage(site, "pbs: pbs\n\tserver backup\n\tdatastore main\n\tcontent backup\n\tmax-protected-backups 1")
    site.write("jobs.cfg", job("all 1", "storage pbs"))
    id_ = site.start("guest backup 100")
    site.run_to_end(id_)
    findings = (
        *site.get(id_).plan.findings,
        *site.ask("backups 100").report.findings,
        *site.ask("guest backup 100").report.findings,
    )
    advice = {finding.code: finding.fix.render("en") for finding in findings if finding.fix}
    for code in ("guest.backup-protected", "backup.protected", "guest.backup-displaces"):
        assert "Proxmox Backup Server's own interface" in advice[code]
        assert "Proxmox VE" not in advice[code]


def test_running_backups_reserve_their_space(site):
    site.write("jobs.cfg", "")
    site.start(f"guest backup 100 --{ON_NFS}")
    assert_objections(site.plan(f"guest backup 300 --{ON_NFS}"))
    site.start(f"guest backup 200 --{ON_NFS}")
    assert_room(site, f"guest backup 300 --{ON_NFS}", "none")
    assert_objections(site.plan("guest backup 300 --storage local"))
    site.answers[RunningBackups.argv(())[2]] = (2, "Input/output error")
    assert_objections(site.plan(f"guest backup 300 --{ON_NFS}"), "running-unknown")


def test_scheduled_backup_reserves_space_for_its_remaining_guests(site):
    site.write("jobs.cfg", "")
    site.change(tasks=(("pve01", "vzdump", ""),))
    prefix = "/var/log/pve/tasks/8/UPID:pve01:000014B4:00060A6B:6B37B5A8:vzdump::root@pam::INFO:"
    for storage, current, codes in ((NFS, 100, ["crowds-storage"]), (NFS, 103, []), ("local", 100, [])):
        log = f"{prefix} starting new backup job: vzdump --all 1 --storage {storage}\n"
        site.answers[RunningBackups.argv(())[2]] = (0, f"{log}{prefix} Starting Backup of VM {current} (qemu)\n")
        assert_objections(site.plan(f"guest backup 300 --{ON_NFS}"), *codes)


def list_backups(site, retention, backups):
    """Give VM 100 backups such as `10 1m`, by their age in hours at noon. The job runs at 02:00."""
    site.clock.advance((12 * HOUR_S - site.clock() // SECOND_US) % DAY_S)
    now_s = site.clock() // SECOND_US
    site.write("jobs.cfg", job("all 1", ON_NFS, f"prune-backups {retention}"))
    due = [{"id": "nightly", "schedule": "02:00", "next-run": now_s + 14 * HOUR_S}]
    site.answers[BackupJobs.ARGV[2]] = (0, json.dumps(due))
    listing = "offset 0\n"
    for word in backups.split():
        hours = word.rstrip("pm")
        listing += f"100 qemu {now_s - int(hours) * HOUR_S} 99 {word.removeprefix(hours)}.\n"
    site.answers[scripts.ARCHIVES_NAME] = (0, listing)


def is_protected(plan):
    assert bool(text_of(plan, "protected")) == (options_of(plan)["protected"] == "1")
    return options_of(plan)["protected"] == "1"


@pytest.mark.parametrize(
    ("retention", "backups", "protects"),
    [
        ("keep-daily=14", "58 34 10", True),
        ("keep-daily=7", "58 34 10 1pm", True),
        ("keep-last=1", "10", True),
        ("keep-last=3", "58 34 10 1m", True),
        ("keep-last=5", "58 34 10", True),  # the job's second run would delete one early
        ("keep-last=2", "", True),
        ("***", "10", True),
        ("keep-all=1", "58 34 10 1m", False),
        ("keep-last=0,keep-daily=0", "58 34 10", False),
    ],
)
def test_backup_is_protected_where_the_jobs_retention_would_count_it(site, retention, backups, protects):
    list_backups(site, retention, backups)
    plan = site.plan("guest backup 100")
    assert is_protected(plan) is protects
    assert_objections(plan)
    site.restart(WITHOUT_APPROVALS)
    assert site.ask("guest backup 100").proposal.requirements.needs_only_requester


VAULT = "dir: vault\n\tpath /vault\n\tcontent backup\n\tshared 1"
PRUNED = f"{VAULT}\n\tprune-backups keep-last=2"
SERVER = "pbs: vault\n\tserver backup\n\tdatastore main"
ONE_BACKUP, NO_BACKUP = (0, "offset 0\n100 qemu 1000 99 .\n"), (0, "offset 0\n")


@pytest.mark.parametrize(
    ("storage", "job_lines", "listing", "protects"),
    [
        (VAULT, ["all 1"], ONE_BACKUP, False),
        (VAULT, ["all 1", "maxfiles 2"], ONE_BACKUP, True),
        (VAULT, ["all 1", "node pve02", "prune-backups keep-last=2"], ONE_BACKUP, True),
        (VAULT, ["vmid 101", "prune-backups keep-last=2"], ONE_BACKUP, False),
        (PRUNED, ["all 1"], NO_BACKUP, True),
        (PRUNED, ["all 1", "protected 1"], (0, "offset 0\n100 qemu 1000 99 p.\n"), False),
        (PRUNED, ["vmid 101"], ONE_BACKUP, True),
        (PRUNED, ["vmid 101"], NO_BACKUP, False),
        (PRUNED, ["vmid 101"], (1, "timeout"), True),
        (SERVER, ["all 1", "prune-backups keep-all=1"], ONE_BACKUP, True),
        (SERVER, ["vmid 101"], NO_BACKUP, False),
    ],
)
def test_every_source_of_a_retention_counts(site, storage, job_lines, listing, protects):
    add_storage(site, storage)
    site.write("jobs.cfg", job("storage vault", *job_lines))
    site.answers[scripts.ARCHIVES_NAME] = listing
    assert is_protected(site.plan("guest backup 100 --storage vault")) is protects


def test_retention_in_vzdump_conf_counts(site):
    site.write("jobs.cfg", job("all 1", ON_NFS))
    site.answers[VZDUMP_CONF] = (0, "prune-backups: keep-weekly=4\n")
    assert is_protected(site.plan("guest backup 100"))


@pytest.mark.parametrize(
    ("storage", "is_refused"),
    [
        (f"{PRUNED}\n\tmax-protected-backups 0", True),
        (f"{PRUNED}\n\tmax-protected-backups 1", True),
        (f"{PRUNED}\n\tmax-protected-backups 2", False),
        (f"{PRUNED}\n\tmax-protected-backups -1", False),
        (f"{VAULT}\n\tmax-protected-backups 0", False),
        (PRUNED.replace("dir:", "glusterfs:"), True),
        (VAULT.replace("dir:", "glusterfs:"), False),
    ],
)
def test_backup_that_cannot_be_protected_is_refused_where_it_displaces(site, storage, is_refused):
    add_storage(site, storage)
    site.write("jobs.cfg", job("all 1", "storage vault"))
    site.answers[scripts.ARCHIVES_NAME] = (0, "offset 0\n100 qemu 1000 99 .\n100 qemu 2000 99 p.\n")
    assert site.ask("guest backup 100,101").blocked is is_refused
    if is_refused:
        assert site.blockers("guest backup 100,101") == ["guest.backup-displaces"]
        plan = site.plan("guest backup 100,101 --accept retention")
        assert not is_protected(plan)
        assert_objections(plan, "displaces")


def test_retention_that_is_set_after_the_card_needs_a_new_request(site):
    list_backups(site, "keep-all=1", "10")
    id_ = site.submit("guest backup 100")
    list_backups(site, "keep-last=1", "10")
    site.act(InteractionType.APPROVE, id_, ALICE)
    site.tick()
    assert site.get(id_).state is State.SUPERSEDED


def test_backups_lists_a_protected_backup_once_it_is_old(site):
    def listed(line):
        report = site.ask(line).report
        assert [row["vmid"] for row in report.data["protected"]] == ([] if "101" in line else [100])
        return "backup.protected" in {finding.code for finding in report.findings}

    site.write("jobs.cfg", job("all 1", ON_NFS, "prune-backups keep-daily=14"))
    assert "protected" in site.run_to_end(site.start("guest backup 100")).why.render("en")
    assert (listed("backups"), listed("backups 100")) == (False, True)
    site.clock.advance(8 * DAY_S)
    assert (listed("backups"), listed("backups 101")) == (True, False)


def test_server_without_a_size_names_the_missing_privilege(site, monkeypatch):
    add_storage(site, "pbs: pbs\n\tserver backup\n\tdatastore main")
    edit_usage(monkeypatch, "pbs", 0, 0)
    plan = site.plan("guest backup 100 --storage pbs")
    assert_objections(plan, "space-unknown")
    assert "Datastore.Audit" in plan.findings[0].fix.render("en")


def test_longest_list_keeps_every_note_on_its_card_and_dry_run(site, monkeypatch):
    edit_usage(monkeypatch, NFS, 1000, 0)
    vmids = range(400, 430)
    add_guests(site, *(GuestSpec(id_, "lxc", f"app-{id_}", f"pve0{id_ % 3 + 1}", storage="local-lvm") for id_ in vmids))
    settings = ("script /root/hook", "exclude-path /srv", "protected 1", "prune-backups keep-last=2")
    site.write("jobs.cfg", job("all 1", ON_NFS, *settings))
    line = f"guest backup {','.join(map(str, vmids))}"
    request = site.get(site.submit(line))
    card = render_card(request, site.clock(), "en").blocks
    dry_run = [part.block for part in render_dry_run(site.ask(f"{line} --dry-run").report, "id", "", "en").blocks]
    assert text_of(request.plan, "protected").count("app-") == len(vmids)
    for shown in map(blocks_text, (card, dry_run)):
        assert "Change Protection" in shown
        for finding in request.plan.findings:
            assert finding.text.render("en") in shown


def test_refusals_for_unknown_settings_and_an_inactive_storage(site, monkeypatch):
    for read in (VZDUMP_CONF, "^pool:", "/etc/pve/vzdump.cron", BackupOptions.ARGV[3]):
        site.answers = {read: (2, "Input/output error")}
        assert site.blockers("guest backup 100") == ["evacuate.read-failed"]
    edit_usage(monkeypatch, NFS, None, 0)
    site.answers = {scripts.ARCHIVES_NAME: (1, "storage is not online")}
    assert site.blockers("guest backup 100") == ["guest.backup-storage-inactive"]


def lock(site, vmid):
    site.cluster.change(lambda state: pmxcfs.write(state, "pve01", locks=((vmid, "migrate"),)))


def test_refusals_for_the_guests_state(site):
    lock(site, 101)
    assert site.blockers("guest backup 100,101") == ["guest.locked"]
    site.cluster.power("pve03", Power.OFF)
    site.tick(60)
    assert site.blockers("guest backup 300") == ["guest.node-offline"]
    site.answers["guest-state"] = (0, "status: running\nqmpstatus: io-error\n")
    assert site.blockers("guest backup 100") == ["guest.halted"]


@pytest.mark.parametrize("vmid", [100, 101])
def test_guard_covers_every_listed_guest(site, vmid):
    site.nodes.before_step = lambda _ticket: lock(site, vmid)
    request = site.run_to_end(site.confirm("guest backup 100,101"))
    assert (request.steps[0].progress, site.cluster.situation.backup_tasks) == (Progress.REFUSED, ())


def test_backup_of_a_frozen_vm_is_not_routine(site):
    assert_objections(site.plan("guest backup 300"))
    site.cluster.change(lambda state: fail_thaw(state, 300, site.clock() / SECOND_US))
    plan = site.plan("guest backup 300")
    assert (warnings(plan), is_routine(plan)) == (["guest.thaw-failed"], False)
    site.change(unthawed_guests=frozenset())
    assert_objections(site.plan("guest backup 300"))


def test_backup_is_not_routine_if_failed_thaws_cannot_be_read(site):
    site.answers[GuestExits.ARGV[-1]] = (1, "perl: out of memory")
    assert_objections(site.plan("guest backup 300"), "thaws-unknown")
