"""`recover` against the demo's sample cluster, in process."""

import json
import re
import subprocess
from dataclasses import replace

import pytest

from bot.approvals.staleness import stale_reason
from bot.cluster.pve import recovery_state
from bot.cluster.pve.guests.needs import NODES_DIR
from bot.cluster.pve.recovery_state import RecoveryState, StartNote
from bot.core.action import CommandResult, NodeUnreachableError, Severity
from bot.core.i18n import Text
from bot.demo.cluster.model import votes
from tests.actions.recover import helpers
from tests.actions.recover.helpers import DEAD, FIRST, RECOVER, SECOND, outline, sample_site
from tests.support import in_process
from tests.support.refusals import refusal_codes

MOVE, START = "recover-config", "start-recovered-guest"
LOGIN_REFUSED = NodeUnreachableError(Text(en="refused", fr="refusé", code="ssh.login-refused"))


def acted_on(plan, name):
    return [int(subject.removesuffix(".conf")) for _, script, subject in outline(plan) if script == name]


def answering(node, word, answer):
    return lambda site: site.answers.update({(node, word): answer})


def power(state, *nodes):
    return lambda site: [site.cluster.power(node, state) for node in nodes]


def without_corosync(site):
    site.cluster.power(DEAD, "on")
    site.cluster.service(DEAD, "corosync", runs=False)


def with_second_partition(site):
    for link in range(site.cluster.situation.layout.links):
        site.cluster.link(SECOND, link, up=False)
    site.cluster.change(lambda now: votes.force(votes.force(now, FIRST, 1), SECOND, 1))


def leave_unchanged(_site):
    return None


REFUSALS = [
    ("recover.quorum-unknown", "", power("off", FIRST, SECOND)),
    ("recover.node-online", "", power("on", DEAD)),
    ("recover.node-answers", "", without_corosync),
    ("recover.node-answers", "", answering(DEAD, "quorumtool", LOGIN_REFUSED)),
    ("recover.node-answers", "", answering(SECOND, " paths ", "tcp 10.20.0.13 22 1|Connection refused\n")),
    (
        "recover.node-answers",
        "",
        answering(SECOND, "stats.knet", lambda text: text.replace("connected (u8) = 0", "connected (u8) = 1")),
    ),
    ("recover.probe-failed", "", answering(SECOND, " paths ", "ping 10.20.0.13 56 127|not found\n")),
    ("recover.no-quorum", "", power("off", SECOND)),
    ("recover.split-brain", "", with_second_partition),
    ("recover.unsettled", "", answering(SECOND, "quorumtool", lambda text: re.sub(r"(Ring ID:.*)", r"\1f", text))),
    ("recover.read-failed", "", answering(FIRST, "manager_status", "{")),
    ("recover.read-failed", "", answering(FIRST, recovery_state.NAME, "garbage\n")),
    ("recover.bad-target", f"--to {DEAD}", leave_unchanged),
    ("recover.unknown-guest", "--guests 999", leave_unchanged),
    ("recover.ha-guest", "--guests 130", leave_unchanged),
    ("recover.ha-guest", "--abandon 130", leave_unchanged),
    ("recover.conflict", "--guests 131 --abandon 131", leave_unchanged),
    ("recover.options-conflict", "--disable-replication --accept replication", leave_unchanged),
    ("recover.start-not-selected", "--guests 131 --start 132", leave_unchanged),
    ("recover.protected", "--abandon 132", leave_unchanged),
    ("recover.nothing-to-do", "--guests 110", leave_unchanged),
]


@pytest.mark.parametrize(("code", "options", "prepare"), REFUSALS)
def test_refusal(code, options, prepare):
    site = sample_site()
    prepare(site)
    found = site.ask_bot(options, protected_guests=frozenset({132})).findings
    assert [finding.code for finding in found if finding.blocks] == [code]


def test_unknown_node():
    assert in_process.run(sample_site(), "recover new09").codes == ["recover.unknown-node"]


def test_too_little_memory_can_be_accepted():
    def fill(text):
        return json.dumps([row | {"mem": row["maxmem"]} if row["type"] == "node" else row for row in json.loads(text)])

    site = sample_site()
    site.answers[FIRST, "cluster-resources"] = fill
    assert site.ask_bot().refused
    assert not site.ask_bot("--accept memory").refused
    assert not site.ask_bot("--start none").refused


def test_every_refusal_is_tested():
    own = {code for code in refusal_codes("recover") if code.startswith("recover.")}
    warnings = {"recover.moved-not-started"}  # shown beside a refusal, so the scan finds it too
    warnings |= {"recover.job-being-removed", "recover.replication-reverses"}  # only with --accept replication
    assert own - warnings == {code for code, _, _ in REFUSALS} | {"recover.unknown-node"} | set(helpers.REFUSALS)


def test_guests_outside_ha_move_and_start():
    site = sample_site()
    result = site.ask_bot()
    plan = result.plan
    assert (plan.confirm, plan.statement is not None) == (DEAD, True)
    assert result.alarms == ["recover.must-be-off", "recover.from-replica"]
    assert re.search(
        r"133 db on new02 \(synced \d+ min ago\)", result.finding("recover.from-replica").text.render("en")
    )
    assert [script for _, script, _ in outline(plan)] == ["disable", *[MOVE, START] * 3]
    site.execute(plan.steps)
    assert [site.places[id_] for id_ in (130, 133)] == [(DEAD, True), (SECOND, True)]
    report = site.report(plan)
    assert (report.level, report.commands) == (Severity.GOOD, (f"remove {DEAD}",))
    assert site.ask_bot().codes[0] == "recover.nothing-to-do"


@pytest.mark.parametrize(
    ("options", "moved", "started"),
    [
        ("", [131, 132, 133], [132, 133]),
        ("--start all", [131, 132, 133], [131, 132, 133]),
        ("--start none", [131, 132, 133], []),
        ("--start 131", [131, 132, 133], [131]),
        ("--guests 132", [132], [132]),
        (f"--to {FIRST}", [131, 132], [132]),
        ("--abandon 133", [131, 132], [132]),
    ],
)
def test_options(options, moved, started):
    plan = sample_site(wiki={"onboot": False}).ask_bot(options).plan
    assert (acted_on(plan, MOVE), acted_on(plan, START)) == (moved, started)


def test_a_guest_without_a_copy_blocks_no_other_and_can_be_abandoned():
    site = sample_site(wiki={"storage": "local-lvm"})
    result = site.ask_bot()
    assert acted_on(result.plan, MOVE) == [132, 133]
    assert "local-lvm" in result.finding("recover.stranded").text.render("en")
    site.execute(result.plan.steps)
    report = site.report(result.plan)
    assert report.commands == ()
    (last_resort,) = (finding for finding in report.findings if finding.code == "recover.repair-or-restore")
    assert [button for _, button in last_resort.fix.suggestions()] == [f"{RECOVER} --abandon 131"]
    assert site.ask_bot().finding("recover.repair-or-restore").fix.render("en").endswith(f"{RECOVER} --abandon 131")
    offer = site.ask_bot().finding("recover.repair-or-restore")
    assert [button for _, button in offer.fix.suggestions()] == [f"{RECOVER} --abandon 131"]
    plan = site.ask_bot("--abandon 131").plan
    site.execute(plan.steps)
    assert site.report(plan).commands == (f"remove {DEAD}",)


def test_a_failed_listing_of_replicas_does_not_suggest_giving_up():
    site = sample_site()
    site.answers[SECOND, "replica-snapshots"] = "garbage\n"
    codes = site.ask_bot().codes
    assert "recover.stranded" in codes
    assert "recover.repair-or-restore" not in codes


@pytest.mark.parametrize("done", range(1, 6))
def test_the_same_command_finishes_an_interrupted_run(done):
    site, options = sample_site(wiki={"onboot": False}), "--guests 131,132,133 --start all"
    site.write(locks=((131, "backup"),))
    plan = site.ask_bot(options).plan
    site.execute(plan.steps[:done])
    report = site.report(plan, failed_at=done)
    assert (report.level, report.commands) == (Severity.BAD, (f"{RECOVER} {options}",))
    rest = site.ask_bot(options).plan
    assert [step[1:] for step in outline(rest)] == [step[1:] for step in outline(plan)[done:]]
    site.execute(rest.steps)
    assert all(site.places[id_][0] != DEAD and site.places[id_][1] for id_ in (131, 132, 133))
    assert site.cluster.situation.pve_of(FIRST).locks == ()


def test_a_moved_guest_is_named_when_the_node_returns():
    site = sample_site()
    plan = site.ask_bot().plan
    site.execute(plan.steps[:2])
    site.cluster.power(DEAD, "on")
    assert site.guard(plan.steps[2]).exit == 1
    assert site.ask_bot().codes == ["recover.node-online", "recover.moved-not-started"]
    assert "recover.node-returned" in [finding.code for finding in site.report(plan, failed_at=2).findings]


def test_a_node_that_came_and_went_voids_the_approval():
    site = sample_site()
    plan = site.ask_bot().plan
    assert stale_reason(plan, site.ask_bot().plan) is None
    site.cluster.power(DEAD, "on")
    site.cluster.power(DEAD, "off")
    assert stale_reason(plan, site.ask_bot().plan) is not None


def test_a_backup_lock_taken_after_the_move_is_not_cleared():
    site = sample_site()
    site.execute(site.ask_bot().plan.steps[:2])
    site.write(locks=((131, "backup"),))
    result = site.ask_bot()
    assert acted_on(result.plan, START) == [132, 133]
    assert "recover.locked" in result.codes


@pytest.mark.parametrize(("lock", "starts"), [("backup", 1), ("suspended", 1), ("migrate", 0), ("rollback", 0)])
def test_locks(lock, starts):
    site = sample_site()
    site.write(locks=((131, lock),))
    result = site.ask_bot("--guests 131")
    assert (acted_on(result.plan, MOVE), acted_on(result.plan, START)) == ([131], [131] * starts)
    assert ("recover.unlocks" in result.codes, "recover.locked" in result.codes) == (lock == "backup", not starts)


def test_replication_is_disabled_before_the_move():
    result = sample_site().ask_bot("--guests 133 --disable-replication")
    assert outline(result.plan)[:2] == [(SECOND, "disable", "133-0"), (SECOND, MOVE, "133.conf")]
    assert "recover.replication-reverses" not in result.codes


def test_lowered_votes_and_pinned_backup_jobs_are_warned_of():
    site = sample_site()
    site.write_file("jobs.cfg", f"vzdump: own\n\tschedule 02:00\n\tall 1\n\tnode {DEAD}\n\tstorage nfs\n\n")
    site.cluster.power(SECOND, "off")
    site.cluster.change(lambda now: votes.force(now, FIRST, 1))
    assert {"recover.quorum-forced", "recover.pinned-backup-jobs"} <= {*site.ask_bot().alarms}


@pytest.mark.parametrize(
    ("resources", "is_listed", "is_free"),
    [
        ("vm: 1310\n\nvm: 13\n", False, True),
        ("vm: 131\n\tstate ignored\n\nvm: 130\n\tstate started\n", False, True),
        ("vm: 131\n\tstate ignored\n", True, False),
        ("vm: 131\n\nvm: 130\n\tstate ignored\n", False, False),
        ("vm: 131\n\tstate disabled\n", False, False),
    ],
)
def test_the_check_and_the_guard_agree_on_ha(resources, is_listed, is_free, monkeypatch):
    site = sample_site()
    step = site.ask_bot("--guests 131").plan.steps[0]
    status = json.dumps({"service_status": {"vm:131": {"node": DEAD, "state": "freeze"}} if is_listed else {}})
    files = {("cat", "/etc/pve/ha/resources.cfg"): resources, ("cat", "/etc/pve/ha/manager_status"): status}
    answer = site.cluster._answer

    def replaced(node, argv, *rest):
        found = answer(node, argv, *rest)
        return replace(found, stdout=files[argv]) if argv in files else found

    monkeypatch.setattr(site.cluster, "_answer", replaced)
    assert (site.guard(step).exit == 0, not site.ask_bot("--guests 131").refused) == (is_free, is_free)


def test_the_state_script_reads_real_files(tmp_path):
    digest = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"  # of an empty file
    files = {
        **dict.fromkeys(("a-1/lxc/7.conf", "b/qemu-server/8.conf", "b/lxc/9.conf", "a-1/recover-7.start"), ""),
        "a-1/recover-8.start": f"b {digest} no bridge\n",
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    argv = [word.replace(NODES_DIR, str(tmp_path)) for word in RecoveryState.argv("a-1")]
    ran = subprocess.run(argv, capture_output=True, text=True, check=True)
    state = RecoveryState.parse(CommandResult(FIRST, 0, ran.stdout))
    assert state == RecoveryState({7: digest, 8: digest}, {8: StartNote("b", digest, "no bridge")})
