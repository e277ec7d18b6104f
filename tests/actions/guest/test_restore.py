"""`guest restore` on the simulator: copy or return, the choice of VMID and place, its claims and its result."""

from dataclasses import replace

import pytest

from bot.actions.guest.restore import choice
from bot.actions.guest.restore.facts import Mode, PlannedRestore
from bot.approvals.queue import MAX_ORDINARY_RUNS
from bot.approvals.requirements import ANYONE, ApproverQuota
from bot.cluster.backups import listing
from bot.commands.policy import Rule, requirements_for
from bot.commands.syntax.parser import parse
from bot.core.action import Severity
from bot.core.claims import conflicts
from bot.core.delegation import DELEGABLE
from bot.core.step_intents import RestoreGuest
from bot.demo.cluster.changes import resolve_program
from bot.demo.cluster.model.disks import LeftVolume
from bot.demo.cluster.workloads import with_shared_disks
from tests.actions.guest.commands_helpers import STANDALONE
from tests.actions.guest.restore_cases import (
    ABANDONED,
    DELETED,
    FAILED_VERIFICATION,
    NODES,
    REFUSALS,
    SAMPLE,
    WIKI,
    Case,
    in_backup,
    with_files,
    with_free,
    without_nodes,
)
from tests.actions.guest.snapshots_helpers import staleness
from tests.actions.patch_day.harness import PatchDay, codes, rendered
from tests.support.in_process import ACTIONS

pytestmark = pytest.mark.integration
GIB = 1 << 30


def planned(*case):
    return PlannedRestore.from_stored(Case(*case).ask().plan.preconditions)


def blockers(result):
    return [finding.code for finding in result.findings if finding.blocks]


def back_up(day, words):
    start, follow = day.plan(f"guest backup {words}").steps
    assert day.run_step(start)
    assert day.run_step(replace(follow, argv=(*follow.argv, day.cluster.situation.backup_tasks[-1].upid)))


def with_volume(state, vmid, node, volume):
    return replace(state, disks=replace(state.disks, left=(*state.disks.left, LeftVolume(vmid, node, volume))))


@pytest.mark.parametrize("code", REFUSALS)
def test_refusal(code):
    result = REFUSALS[code].ask()
    assert set(blockers(result)) == {code}
    rendered(result.report)


def test_backup_that_failed_verification_is_refused_by_name_too():
    assert blockers(Case(f"131 {planned('131').backup}", edit=FAILED_VERIFICATION).ask()) == ["restore.unusable-backup"]


def test_restore_needs_quorum():
    assert blockers(Case("131", without_nodes("new02", "new03")).ask()) == ["guest.no-quorum"]


@pytest.mark.parametrize("word", ["99", "1000000000", "web"])
def test_invalid_vmid_is_named(word):
    assert word in Case(f"131 --as {word}").ask().answer.refusal.render("en")


def test_no_rule_waives_the_second_person():
    rule = Rule(groups=frozenset({"ops"}), self_confirm_routine=True, approvals_except=frozenset({"guest restore"}))
    requirements = requirements_for(parse("guest restore 131", ACTIONS), "lab", [rule], is_routine=True)
    assert requirements.slots == (ApproverQuota(ANYONE),)
    assert "guest restore" not in DELEGABLE


# Copy or return.


@pytest.mark.parametrize(
    ("line", "state", "mode", "vmid"),
    [
        ("wiki", SAMPLE, Mode.COPY, 100),
        ("wiki --as 500", SAMPLE, Mode.COPY, 500),
        ("wiki", DELETED, Mode.RETURN, WIKI),
        ("131 --as 131", DELETED, Mode.RETURN, WIKI),
        ("131 --as 500", DELETED, Mode.COPY, 500),
        ("131", without_nodes("new03", state=ABANDONED), Mode.RETURN, WIKI),
    ],
)
def test_only_a_guest_that_is_gone_returns(line, state, mode, vmid):
    plan = Case(line, state).ask().plan
    assert [step.intent for step in plan.steps] == [RestoreGuest(vmid, is_copy=mode is Mode.COPY)]
    assert set(plan.filing.guests) == {WIKI, vmid}
    assert plan.steps[0].on in plan.filing.other_nodes
    assert plan.profiles == ()


def test_original_on_a_dead_node_gets_a_copy_and_a_way_to_recover():
    result = Case("131", without_nodes("new03")).ask()
    assert result.plan.steps[0].intent.is_copy
    assert "recover new03" in result.finding("restore.original-offline").fix.render("en")


def test_backup_of_another_guest_type_does_not_take_the_vmid():
    newest = planned("131").backup
    result = Case(f"ct:131 {newest}", DELETED).ask()
    assert result.plan.steps[0].intent == RestoreGuest(100, is_copy=True)
    assert result.finding("restore.foreign-backup").level is Severity.WARNING


def test_second_restore_of_a_returned_guest_is_a_copy():
    day = PatchDay(DELETED)
    second = day.ask("guest restore 131").proposal
    day.run("guest restore 131")
    assert staleness(day, second)
    assert day.plan("guest restore 131").steps[0].intent.is_copy


@pytest.mark.parametrize(("state", "warns"), [(ABANDONED, True), (DELETED, False)])
def test_dead_node_is_a_doubt_only_if_it_had_the_guest(state, warns):
    assert ("restore.old-node-unverified" in Case("131", without_nodes("new03", state=state)).ask().codes) == warns


def test_return_warns_of_a_guest_with_its_name():
    assert "120" in Case("131", DELETED, ("ostype", "name: mail", "name: wiki")).ask().finding(
        "restore.twin"
    ).text.render("en")


@pytest.mark.parametrize("code", ["restore.ha-resource-left", "restore.replication-left"])
def test_offered_command_clears_the_way(code):
    case = REFUSALS[code]
    day = PatchDay(case.state)
    assert day.run(case.ask().finding(code).command).level is not Severity.BAD
    assert day.run("guest restore 131").level is Severity.GOOD


# The VMID.

LEFTOVERS = {
    "user.cfg": "acl:1:/vms/100:ann@pve:PVEVMAdmin:",
    "firewall/100.fw": "[OPTIONS]",
    "ha/resources.cfg": "vm: 100\n\tstate ignored",
    "replication.cfg": "local: 100-0\n\ttarget new01\n\tdisable",
    "jobs.cfg": "vzdump: old\n\tschedule 03:00\n\tstorage nfs\n\tvmid 100",
    "nodes/new03/lxc/100.conf.abandoned": "hostname: old",
}
USED = [
    *(Case("", with_files({name: text})) for name, text in LEFTOVERS.items()),
    Case("", with_files({"user.cfg": "pool:old::100::"})),
    Case("", with_volume(SAMPLE, 100, "new02", "local-lvm:vm-100-disk-0")),
    Case("", edit=("shared-volumes", "storage nfs", "volume 100 nfs:100/vm-100-disk-0.raw\nstorage nfs")),
    Case("", edit=(listing.NAME, "110 qemu", "100 qemu")),
    Case("", edit=("vmid-traces", "end", "ha-rule 100\nend")),
]


@pytest.mark.parametrize("case", USED)
def test_copy_inherits_nothing(case):
    assert planned("131", case.state, case.edit).vmid == 101
    assert blockers(replace(case, line="131 --as 100").ask()) == ["restore.vmid-leftovers"]


def test_default_vmid_follows_next_id():
    state = with_files({"datacenter.cfg": "next-id: lower=130", "virtual-guest/used-guest-ids": "134-140"})
    assert planned("131", state).vmid == 141


def test_unlisted_shared_storage_is_named():
    result = Case("131", edit=("shared-volumes", "storage nfs\n", "")).ask()
    assert "nfs" in result.finding("restore.leftovers-unknown").text.render("en")


def test_failed_listing_is_not_taken_for_a_lack_of_backups():
    result = Case("131", edit=("backup-listing", " none ", " ? ")).ask()
    assert blockers(result) == ["restore.backups-unknown"]
    assert "nfs" in result.finding("restore.storages-unlisted").text.render("en")


def test_recheck_keeps_its_choices():
    day = PatchDay(with_files({"firewall/100.fw": "[OPTIONS]"}))
    proposal = day.ask("guest restore 121").proposal
    assert proposal.plan.preconditions["vmid"] == 101
    day.cluster.change(lambda _state: SAMPLE)  # 100 is clean now
    back_up(day, "121 --storage nfs")
    day.run("guest migrate 121 new01")
    now = PlannedRestore.from_stored(day.plan("guest restore 121").preconditions)
    assert (now.vmid, now.node) == (100, "new01")
    assert now.backup != proposal.plan.preconditions["restore_backup"]
    assert staleness(day, proposal) is None


def test_second_request_for_a_default_vmid_does_not_run():
    day = PatchDay(SAMPLE)
    second = day.ask("guest restore 120").proposal
    assert conflicts(day.plan("guest restore 131").claims, second.plan.claims)
    day.run("guest restore 131")
    replanned = day.processor.replanner.replan(second.plan, second.requirements)
    assert blockers(replanned.plan) == ["restore.vmid-in-use"]
    assert not day.run_step(second.plan.steps[0])
    assert day.plan("guest restore 120").preconditions["vmid"] == 101


# The place.


def test_copy_goes_beside_its_original():
    restore = planned("121")
    assert (restore.node, restore.storage) == ("new02", "local-lvm")


def test_full_thin_pool_is_avoided():
    assert planned("121", with_free(GIB, "new02")).node != "new02"
    assert planned("121", with_free(GIB)).storage != "local-lvm"


def test_accepted_lack_of_room_drops_the_guard():
    full = with_free(GIB)
    day = PatchDay(SAMPLE)
    step = day.plan("guest restore 121 --storage local-lvm").steps[0]
    day.cluster.change(lambda _state: full)
    assert not day.run_step(step)
    accepted = Case("121 --storage local-lvm --accept space", full).ask()
    assert accepted.finding("restore.no-space").level is Severity.WARNING
    assert len(accepted.plan.steps[0].guard) < len(step.guard)


def test_backup_on_a_local_storage_is_restored_on_its_node():
    day = PatchDay(SAMPLE)
    back_up(day, "121 --storage local")
    volume = day.plan("guest restore 121").preconditions["restore_backup"]
    assert volume.startswith("local:")
    assert day.blockers("guest restore 121 --node new01") == ["restore.no-place"]
    day.cluster.power("new02", "off")
    assert day.blockers(f"guest restore 121 {volume}") == ["restore.unknown-backup"]
    assert "restore.storages-unlisted" in codes(day.plan("guest restore 121"))


def test_missing_bridge_only_warns():
    result = Case("131", DELETED, in_backup("net1: virtio,bridge=vmbr9")).ask()
    assert "vmbr9" in result.finding("guest.may-not-start").text.render("en")


def test_old_cloud_init_image_rules_out_its_storage():
    state = DELETED
    for node in NODES:
        state = with_volume(state, WIKI, node, "local-lvm:vm-131-cloudinit")
    edit = in_backup("ide2: nfs:131/vm-131-cloudinit.qcow2,media=cdrom")
    assert blockers(Case("131 --storage local-lvm", state, edit).ask()) == ["restore.no-place"]
    assert planned("131 --storage local-lvm", state).old_volumes == ("local-lvm:vm-131-cloudinit",)


# Claims.


def test_restores_overlap_while_the_storage_has_room_for_all():
    assert choice.MAX_PARALLEL == MAX_ORDINARY_RUNS
    for free, is_waiting in ((900 * GIB, False), (100 * GIB, True)):
        day = PatchDay(with_free(free))
        first, second = (
            day.plan(f"guest restore {line} --node new01 --storage local-lvm") for line in ("120", "131 --as 500")
        )
        assert conflicts(first.claims, second.claims) == is_waiting


@pytest.mark.parametrize("line", ["guest reboot 131", "guest snapshot 121", "guest start 121"])
def test_copy_holds_up_no_other_guest(line):
    day = PatchDay(SAMPLE)
    restore, other = day.plan("guest restore 131").claims, day.plan(line).claims
    assert not conflicts(restore, other)
    assert not conflicts(other, restore)


# The card and the result.


def test_card_names_what_a_copy_lacks():
    result = Case(
        "132", edit=in_backup("mp0: /srv/data,mp=/data\nmp1: nfs:132/b.raw,mp=/b\nhookscript: nfs:snippets/h")
    ).ask()
    assert result.finding("restore.excluded-disks").text.values["disks"] == "mp0, mp1"
    assert set(result.finding("restore.options-removed").text.values["options"].split(", ")) == {
        "mp0",
        "hookscript",
        "onboot",
        "tags",
    }


def test_copy_is_isolated_and_can_be_started():
    day = PatchDay(SAMPLE)
    report = day.run("guest restore 131")
    assert (report.level, report.data["mode"], report.commands) == (Severity.GOOD, "copy", ("guest start 100",))
    assert day.run("guest start 100").level is Severity.GOOD


def test_result_finds_a_copy_that_is_not_isolated():
    day = PatchDay(SAMPLE)
    plan = day.plan("guest restore 131")
    assert day.run_step(replace(plan.steps[0], argv=(*plan.steps[0].argv[:-1], "return")))
    report = rendered(day.processor.reporter.final_report(plan, None))
    assert (report.level, report.commands) == (Severity.BAD, ())
    assert report.findings[0].text.values["ties"].render("en") == "onboot, a connected network device, tags"


def test_returned_guest_starts_beside_a_dead_node():
    day = PatchDay(without_nodes("new03", state=ABANDONED))
    assert day.run("guest restore wiki").commands == ("guest start 131",)
    assert day.run("guest start 131").level is Severity.GOOD


def failure(day, plan):
    return rendered(day.processor.reporter.failure_report(plan, None, 0))


def test_failure_names_only_volumes_that_are_new():
    old = with_volume(DELETED, WIKI, "new01", "local-lvm:vm-131-disk-0")
    day = PatchDay(old)
    plan = day.plan("guest restore 131 --node new01 --storage local-lvm")
    assert "restore.old-volumes" in codes(plan)
    clean = failure(day, plan)
    assert (clean.findings, clean.commands) == ((), ("backups 131",))
    day.cluster.change(lambda state: with_volume(state, WIKI, "new01", "local-lvm:vm-131-disk-1"))
    (finding,) = failure(day, plan).findings
    assert (finding.code, finding.text.values["volumes"]) == ("restore.left-volumes", "local-lvm:vm-131-disk-1")


def test_guest_of_a_node_that_died_halfway_is_named():
    day = PatchDay(SAMPLE)
    plan = day.plan("guest restore 131 --node new01")
    day.cluster._run_stage("new01", resolve_program(plan.steps[0].argv).stages[0])
    day.cluster.power("new01", "off")
    assert codes(failure(day, plan)) == {"restore.left-guest"}


def test_failure_never_advises_removing_an_unlocked_guest():
    day = PatchDay(SAMPLE)
    plan = day.plan("guest restore 131 --node new01")
    day.run("guest restore 120 --node new01")
    assert codes(failure(day, plan)) == {"restore.guest-exists"}


def test_standalone_host_restores_a_copy():
    day = PatchDay(replace(STANDALONE, layout=with_shared_disks(STANDALONE.layout)))
    assert day.plan("guest restore 100").claims.guests == {"103@pve01"}
    assert day.run("guest restore 100").level is Severity.GOOD
