"""`corosync restore`: what it restores, from where, and whom it refuses."""

from dataclasses import replace

import pytest

from bot.actions.corosync.restore import RESTORE
from bot.actions.corosync.service import restart, start
from bot.cluster.host.identity import CONF
from bot.cluster.host.leftovers import KEY
from bot.cluster.host.ssh_trust import LoginAttempt, LoginStatus
from bot.cluster.operations.corosync_service.facts import RestartArgs
from bot.core.action import Severity
from bot.core.i18n import verbatim
from bot.core.overrides import AcceptedRisks
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.state import Power
from tests.actions.corosync.restore_helpers import (
    ARGS,
    HEALTHY,
    LINE,
    NO_CERTIFICATES,
    NODE,
    OUTDATED,
    STOPPED,
    WRONG_KEY,
    gather,
    with_conf,
)
from tests.actions.patch_day.harness import PatchDay


def changed(facts, read, node=NODE, **changes):
    old = getattr(facts, read)
    return replace(facts, **{read: replace(old, by_node={**old.by_node, node: replace(old.by_node[node], **changes)})})


def unread(facts, read, *nodes):
    old = getattr(facts, read)
    by_node = {node: value for node, value in old.by_node.items() if node not in nodes}
    return replace(facts, **{read: replace(old, by_node=by_node, errors=dict.fromkeys(nodes, verbatim("failed")))})


def refusals(facts, accept=None):
    findings = RESTORE.change.check(replace(ARGS, accept=accept and AcceptedRisks(accept)), facts)
    return [finding.code.removeprefix("corosync.restore-") for finding in findings if finding.blocks]


def plan(facts):
    assert refusals(facts) == []
    return RESTORE.change.plan(ARGS, facts)


def offers(findings):
    return {finding.command for finding in findings if finding.blocks}


@pytest.mark.parametrize("state", [OUTDATED, WRONG_KEY, NO_CERTIFICATES], ids=["conf", "authkey", "certificates"])
def test_node_is_repaired(state):
    assert RESTORE.report(ARGS, gather(state), gather(state)).level is Severity.BAD
    cluster = PatchDay(state)
    assert cluster.run(LINE).level is Severity.GOOD
    assert NODE in cluster.cluster.situation.members("pve01")
    assert cluster.blockers(LINE) == ["corosync.restore-nothing-differs"]


@pytest.mark.parametrize("stopped", [frozenset(), STOPPED.stopped], ids=["isolated", "stopped"])
def test_start_with_wrong_key_offers_restore(stopped):
    response = PatchDay(replace(WRONG_KEY, stopped=stopped)).ask(f"corosync start --node {NODE}")
    assert offers(response.report.findings) == {LINE}


def test_right_files_without_membership_are_no_success():
    assert RESTORE.report(ARGS, gather(), gather(STOPPED)).level is Severity.BAD


ALONE = OUTDATED.with_power("pve02", Power.OFF)
REFUSED_STATES = {
    "not-listed": pmxcfs.write(STOPPED, "pve01", conf=HEALTHY.conf_of(NODE).without(NODE)),
    "standalone": pmxcfs.make_standalone(HEALTHY, NODE),
    "other-cluster": with_conf(OUTDATED, NODE, name="other"),
    "no-quorum": ALONE,
    "forced-source": replace(ALONE, forced=(("pve01", 1),)),
    "two-quorums": replace(WRONG_KEY, forced=((NODE, 1),)),
    "diverged": with_conf(STOPPED, NODE, version=99),
    "corosync.service-masked": replace(OUTDATED, masked=frozenset({NODE})),
    "corosync.service-node-unreachable": OUTDATED.with_power(NODE, Power.OFF),
}


@pytest.mark.parametrize("code", REFUSED_STATES)
def test_refusal_has_no_override(code):
    assert refusals(gather(REFUSED_STATES[code]), "quorum,removed,newer-config,outdated") == [code]


@pytest.mark.parametrize(
    ("changes", "path"), [({"key": "other"}, KEY), ({"version": 1}, CONF), ({"version": 99}, None)]
)
def test_two_nodes_without_quorum_get_manual_repair(changes, path):
    state = replace(STOPPED, layout=replace(HEALTHY.layout, nodes=("pve01", NODE)))
    (refusal,) = RESTORE.change.check(ARGS, gather(with_conf(state, NODE, **changes)))
    assert (refusal.code, refusal.fix.values.get("paths")) == ("corosync.restore-no-quorum", path)


def test_forced_half_of_two_nodes_needs_override():
    state = replace(HEALTHY, layout=replace(HEALTHY.layout, nodes=("pve01", NODE)), stopped=STOPPED.stopped)
    facts = gather(replace(with_conf(state, NODE, version=1), forced=(("pve01", 1),)))
    assert refusals(facts) == ["forced-source"]
    assert refusals(facts, "quorum") == []


@pytest.mark.parametrize(
    ("read", "node", "changes", "codes"),
    [
        ("files", NODE, {"ca": "other", "authkey": "other"}, ["other-cluster"]),
        ("files", NODE, {"ca": "renewed since"}, []),
        ("files", NODE, {"host": "pve09"}, ["corosync.service-hostname-mismatch"]),
        ("files", "pve01", {"known_hosts": {NODE: "ssh-rsa AAAA"}}, ["other-machine"]),
        ("files", "pve01", {"authkey": "other"}, ["keys-differ"]),
        ("writable", NODE, {"writable": True}, ["local-mode"]),
    ],
)
def test_identity(read, node, changes, codes):
    assert refusals(changed(gather(), read, node, **changes)) == codes


def test_file_that_no_member_runs_is_no_source():
    assert refusals(changed(changed(gather(), "loaded", "pve01", version=2), "local", "pve02", text="")) == [
        "no-source"
    ]


def test_newer_local_file_needs_override():
    facts = changed(gather(), "local", text="totem {\n config_version: 99\n}\n")
    assert refusals(facts) == ["newer-config"]
    assert refusals(facts, "newer-config") == []


def test_key_that_changed_under_running_corosync_is_not_copied():
    facts = changed(gather(WRONG_KEY), "files", "pve01", authkey="other", is_key_loaded=False)
    source = facts.files.by_node["pve02"]
    assert {source.authkey, source.host_keys[0]} <= set(plan(facts)[0].argv)


def test_member_is_repaired_without_stopping_corosync():
    (step,) = plan(changed(gather(HEALTHY), "files", authkey=""))
    assert step.key_files == (KEY,)
    assert "corosync" not in step.argv


def test_connected_qdevice_is_not_stopped():
    (step,) = plan(changed(gather(NO_CERTIFICATES), "daemon", running=True, state="Connected"))
    assert "corosync-qdevice" not in step.argv


@pytest.mark.parametrize(("status", "codes"), [(LoginStatus.REFUSED, ["no-login"]), (LoginStatus.UNKNOWN_HOST, [])])
def test_login_to_member(status, codes):
    facts = gather(WRONG_KEY)
    tried = dict.fromkeys(facts.logins.by_node[NODE].tried, LoginAttempt(status))
    assert refusals(changed(facts, "logins", tried=tried)) == codes


def test_join_does_not_wait_for_stopped_pmxcfs():
    assert plan(changed(unread(gather(), "conf", NODE), "members", mounted=False))[1].argv[-2:] == ("3", "No")


def test_outdated_node_is_restored_while_pmxcfs_hangs_on_members():
    facts = gather()
    for read in ("conf", "shared", "members", "writable", "change", "ha", "lrm", "guests"):
        facts = unread(facts, read, "pve01", "pve02")
    assert plan(facts)[0].key_files == (CONF,)
    assert offers(start.check(ARGS, facts)) == {LINE}
    codes = {finding.code for finding in restart.check(RestartArgs(node="pve01"), facts)}
    assert "conf.edit-loaded-version-mismatch" not in codes


@pytest.mark.parametrize(
    "damage",
    [
        lambda facts: facts,
        lambda facts: changed(changed(facts, "identity", conf=None), "local", text=None),
        lambda facts: changed(unread(facts, "identity", NODE), "local", text="totem {"),
    ],
    ids=["outdated", "missing", "damaged"],
)
def test_start_and_restart_offer_a_restore_that_works(damage):
    facts = damage(gather())
    assert offers(start.check(ARGS, facts)) == {LINE}
    assert LINE in offers(restart.check(RestartArgs(), facts))
    assert plan(facts)[0].key_files == (CONF,)


@pytest.mark.parametrize(
    "code", ["not-listed", "standalone", "other-cluster", "no-quorum", "forced-source", "diverged"]
)
def test_start_offers_no_restore_that_is_refused(code):
    assert LINE not in offers(start.check(ARGS, gather(REFUSED_STATES[code])))
