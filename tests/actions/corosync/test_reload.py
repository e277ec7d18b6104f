"""`corosync reload`: refusals, notes and reports."""

import os
import subprocess
import time
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from bot.actions import load_actions
from bot.actions.corosync import reload
from bot.actions.corosync.reload import NODES_BEHIND, NOTHING_NEW, Facts, check, plan, preconditions, predict_votes
from bot.cluster.changes.conf_lock import LOCK, ConfChange
from bot.cluster.conf.files import LocalConf, SharedConf
from bot.cluster.conf.lint.totem import CONSENSUS
from bot.cluster.corosync.cmap import LoadedTotem, RunningConfig
from bot.cluster.corosync.conf_test import ConfTest
from bot.cluster.corosync.service import CorosyncPackage
from bot.commands.syntax.parser import parse
from bot.core.action import Finding, NoArgs, PerNode, Severity
from bot.core.i18n import verbatim
from bot.core.names import NodeName
from bot.demo.cluster.model.state import Power
from bot.demo.cluster.model.votes import force
from tests.support.healthy_cluster import THREE, HealthyNodes, gather_facts
from tests.support.refusals import refusal_codes

LINE = "corosync reload"
PVE01, PVE02, PVE03 = map(NodeName, THREE.nodes)


def facts(nodes: HealthyNodes | None = None, **other: Any) -> Facts:
    found: Facts = gather_facts(LINE, nodes)
    return replace(found, **other)


def on(node: NodeName, answer: object, others: PerNode[Any]) -> PerNode[Any]:
    return PerNode({**others.by_node, node: answer}, {})


def silent(node: NodeName, asked: PerNode[Any]) -> PerNode[Any]:
    return PerNode({name: one for name, one in asked.by_node.items() if name != node}, {node: verbatim("no route")})


def refused(seen: Facts) -> list[str]:
    return [finding.code for finding in check(NoArgs(), seen) if finding.blocks]


def off(*nodes: str) -> Facts:
    live = HealthyNodes()
    for node in nodes:
        live.cluster.power(node, Power.OFF)
    return facts(live)


def with_conf_text(text: str) -> Facts:
    """Return facts with this text in both copies of corosync.conf on every node."""
    return facts(
        shared=PerNode(dict.fromkeys(NOW.shared.by_node, SharedConf(text)), {}),
        local=PerNode(dict.fromkeys(NOW.local.by_node, LocalConf(text)), {}),
    )


def with_loaded_totem(version: int, **settings: str) -> PerNode[LoadedTotem]:
    """Return the loaded settings, with these overrides on pve02."""
    own = NOW.loaded.by_node[PVE02]
    return on(PVE02, LoadedTotem(version, {**own.settings, **settings}), NOW.loaded)


NOW = facts()
CASES: dict[str, list[str]] = {
    "conf.edit-no-cluster": refused(facts(shared=PerNode({}, {}))),
    "conf.edit-node-unreachable": refused(facts(quorum=silent(PVE03, NOW.quorum))),
    "conf.edit-node-not-configured": refused(facts(HealthyNodes(names=(PVE01, PVE02)))),
    "conf.edit-node-offline": refused(off("pve03")),
    "conf.edit-no-quorum": refused(off("pve02", "pve03")),
    "conf.edit-copies-differ": refused(facts(local=on(PVE03, LocalConf(NOW.text + "# mine\n"), NOW.local))),
    "conf.edit-locked": refused(facts(change=on(PVE02, ConfChange(prepared=False, locked=True), NOW.change))),
    "conf.edit-corosync-version-mismatch": refused(
        facts(corosync=on(PVE02, CorosyncPackage("3.1.7", (3, 1, 7, 0)), NOW.corosync))
    ),
    "corosync.reload-conf-invalid": refused(
        with_conf_text(NOW.text.replace("link_mode: passive\n", "link_mode: passive\n  token: 20\n"))
    ),
    "corosync.reload-conf-rejected": refused(facts(tried=on(PVE02, ConfTest("no authkey"), NOW.tried))),
    "corosync.reload-conf-untested": refused(facts(tried=silent(PVE02, NOW.tried))),
    "corosync.reload-conf-outdated": refused(facts(loaded=with_loaded_totem(4))),
    "corosync.service-incompatible-setting": refused(facts(loaded=with_loaded_totem(3, cluster_name="other"))),
}


@pytest.mark.parametrize("code", CASES)
def test_each_refusal_is_triggered_by_its_scenario(code: str) -> None:
    assert code in CASES[code]


def test_every_refusal_has_a_test_case() -> None:
    assert CASES.keys() == refusal_codes("corosync", "reload")


def test_unparsable_config_is_refused_without_crashing() -> None:
    for text in ("totem {\n", NOW.text.replace("nodeid: 2", "nodeid: two")):
        assert refused(with_conf_text(text)) == [reload.LINT_ERROR.code]


def test_nonfatal_config_flaw_is_reported_without_blocking() -> None:
    found = advisories(
        with_conf_text(NOW.text.replace("link_mode: passive\n", "link_mode: passive\n  consensus: 3700\n"))
    )
    assert CONSENSUS.code in [one.code for one in found if one.level is Severity.WARNING]


@pytest.mark.parametrize("line", ["consensus: 3700", "token: 40000"])
def test_config_flaw_not_yet_loaded_is_refused(line: str) -> None:
    """With this token timeout, one node's failure would make every node with an armed watchdog fence itself."""
    flawed = with_conf_text(NOW.text.replace("link_mode: passive\n", f"link_mode: passive\n  {line}\n"))
    nowhere = PerNode({node: replace(one, version=2) for node, one in NOW.loaded.by_node.items()}, {})
    assert {*refused(replace(flawed, loaded=nowhere))} == {reload.LINT_ERROR.code}
    assert refused(replace(flawed, loaded=with_loaded_totem(2))) == [], "it only brings one node up to the others"


def advisories(seen: Facts) -> list[Finding]:
    found = check(NoArgs(), seen)
    assert not [one for one in found if one.blocks]
    return found


def test_node_with_unloaded_config_does_not_block_reload() -> None:
    found = advisories(facts(loaded=with_loaded_totem(2)))
    assert [one.text.render("en") for one in found if one.code == NODES_BEHIND.code] == [
        "Version 3 is not yet loaded on pve02"
    ]
    assert NOTHING_NEW.code not in [one.code for one in found]
    assert NOTHING_NEW.code in [one.code for one in advisories(NOW)]


def test_cfgtool_reload_alias_is_accepted_and_explained() -> None:
    command = parse("corosync-cfgtool -R", load_actions())
    assert (command.action.name, command.subcommand.name) == ("corosync", "reload")
    assert any("it does not show link status" in one.text.render("en") for one in advisories(NOW))


def test_single_step_reloads_config_on_all_nodes() -> None:
    (step,) = plan(NoArgs(), NOW)
    assert step.on == PVE01
    assert step.argv[3:] == ("reload", "3", "3", "-")
    assert "/etc/pve/corosync.conf" in step.guard
    assert "/etc/corosync/corosync.conf" in step.guard
    assert preconditions(NoArgs(), NOW)["loaded"] == {"pve01": 3, "pve02": 3, "pve03": 3}


def test_reload_resets_lowered_expected_votes() -> None:
    live = HealthyNodes()
    live.cluster.change(lambda now: force(now, "pve01", 5))
    now, after = predict_votes(NoArgs(), facts(live))
    assert (now.expected, after.expected) == (5, 3)
    assert after.quorate


def test_the_report_is_good_when_every_node_runs_the_version_of_the_file() -> None:
    report = reload.report(NoArgs(), NOW, facts())
    assert report.level is Severity.GOOD
    assert reload.report(NoArgs(), NOW, NOW).level is Severity.WARNING, "nobody saw what was before"
    assert report.data["loaded"] == {"pve01": 3, "pve02": 3, "pve03": 3}
    assert reload.report(NoArgs(), NOW, facts(loaded=with_loaded_totem(2))).level is Severity.WARNING
    assert reload.report(NoArgs(), NOW, facts(quorum=PerNode({}, {}))).level is Severity.UNKNOWN


def test_stale_link_timers_are_reported() -> None:
    totem = {**(NOW.running.by_node[PVE02].totem or {}), "interface.1.knet_ping_timeout": 3125}
    report = reload.report(NoArgs(), NOW, facts(running=on(PVE02, RunningConfig(totem), NOW.running)))
    assert report.level is Severity.WARNING
    (text,) = (finding.text.render("en") for finding in report.findings)
    assert text.startswith("pve02 has outdated timers and needs 3125 ms to detect a failure of link 1")


def test_failure_report_says_whether_all_nodes_loaded_config() -> None:
    headlines = [
        reload.failure_report(NoArgs(), NOW, seen, 0).headline.en for seen in (NOW, facts(loaded=with_loaded_totem(2)))
    ]
    assert headlines == [reload.DONE_DESPITE_ERROR.en, reload.STILL_BEHIND.en]
    assert reload.failure_report(NoArgs(), NOW, facts(quorum=PerNode({}, {})), 0).level is Severity.UNKNOWN


@pytest.mark.parametrize(("age_s", "code"), [(0, 1), (100, 1), (400, 0)])
def test_only_a_held_lock_blocks_reload(tmp_path: Path, age_s: int, code: int) -> None:
    """The stale lock of a dead `pvecm` stays until another writer takes it over, which a reload does not do."""
    (step,) = plan(NoArgs(), facts())
    line = next(line for line in step.guard.splitlines() if LOCK in line)
    lock = tmp_path / "lock"
    lock.mkdir()
    os.utime(lock, (time.time() - age_s,) * 2)
    assert subprocess.run(["/bin/sh", "-c", line.replace(LOCK, str(lock))], check=False).returncode == code
    assert subprocess.run(["/bin/sh", "-c", line.replace(LOCK, f"{lock}/none")], check=False).returncode == 0
