"""corosync restart, stop and start: everything that forbids them."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from types import ModuleType

import pytest

from bot.action import EachNode, Finding, Level
from bot.actions.corosync.service import (
    refusals_restart,
    refusals_start,
    refusals_stop,
    restart_check,
    start_check,
    stop_check,
)
from bot.actions.corosync.service.facts import Args, Facts, Rolling
from bot.cluster.cmap import LoadedTotem
from bot.cluster.conf_change import ConfChange
from bot.cluster.conf_files import LocalConf, SharedConf
from bot.cluster.conf_test import ConfTest
from bot.cluster.corosync_lint_totem import CONSENSUS
from bot.cluster.corosync_unit import CorosyncUnit
from bot.cluster.ha import Ha
from bot.cluster.identity import Identity
from bot.cluster.udp_sockets import UdpSockets
from bot.cluster.writable import Writable
from bot.names import NodeName
from bot.text import Text
from tests.actions.live_cluster import without_corosync
from tests.actions.served_cluster import (
    ALL,
    ARMED,
    HOLDING,
    NOW,
    PVE01,
    PVE02,
    PVE03,
    STOPPED,
    THIRD,
    alone,
    expecting,
    facts,
    off,
    on,
    silent,
    unlisted,
)


def constants(module: ModuleType) -> dict[str, Text]:
    return {name: value for name, value in vars(module).items() if isinstance(value, Text)}


def blocking(found: list[Finding]) -> set[str]:
    return {finding.code for finding in found if finding.blocks}


def flawed(seen: Facts, node: NodeName, line: str = "token: 20") -> Facts:
    text = seen.local.by_node[node].text
    assert text is not None
    broken = text.replace("link_mode: passive\n", f"link_mode: passive\n  {line}\n")
    return replace(
        seen,
        local=on(node, LocalConf(broken), seen.local),
        shared=EachNode({name: SharedConf(broken) for name in seen.shared.by_node}, {}),
    )


def loaded(seen: Facts, node: NodeName, version: int | None = None, **settings: str) -> Facts:
    """*node* runs with another version of the file, or with other settings."""
    own = seen.loaded.by_node[node]
    other = LoadedTotem(own.version if version is None else version, {**own.settings, **settings})
    return replace(seen, loaded=on(node, other, seen.loaded))


def listening(seen: Facts, node: NodeName, link: int, port: int) -> Facts:
    """corosync of *node* has its socket of *link* at another port."""
    conf = seen.conf.by_node[PVE01]
    ends = {(address, 5405 + number) for number, address in conf.nodes[node].addresses.items()}
    moved = {(address, port) if usual == 5405 + link else (address, usual) for address, usual in ends}
    return replace(seen, sockets=on(node, UdpSockets(frozenset(moved)), seen.sockets))


LOCKED = ConfChange(prepared=False, locked=True)
BROKEN, MASKED = ConfTest("no authkey"), CorosyncUnit("masked", "active", "a")
OTHER = Identity("pve07", NOW.identity.by_node[PVE03].conf)
NO_HOST = facts(identity=silent(PVE03, NOW.identity))
RESTARTS: dict[str, Facts] = {
    "NO_VIEW": facts(without_corosync("pve01", "pve02", "pve03")),
    "SILENT": NO_HOST,
    "NOT_CONFIGURED": unlisted(),
    "OTHER_HOST": facts(identity=on(PVE03, OTHER, NOW.identity)),
    "NOT_RUNNING": STOPPED,
    "NOT_ALL_THERE": alone("pve03"),
    "NO_QUORUM": off("pve02", "pve03"),
    "TOO_FEW": expecting(5),
    "COPIES_DIFFER": facts(local=on(PVE02, LocalConf("totem {\n}\n"), NOW.local)),
    "BROKEN": facts(tried=on(PVE02, BROKEN, NOW.tried)),
    "FLAWED": flawed(NOW, PVE01),
    "MASKED": facts(unit=on(PVE02, MASKED, NOW.unit)),
    "READ_ONLY": facts(writable=on(PVE02, Writable(writable=False), NOW.writable)),
    "CHANGING": facts(change=on(PVE02, LOCKED, NOW.change)),
    "OTHER_LOADED": loaded(NOW, PVE02, version=2),
    "APART": loaded(NOW, PVE02, cluster_name="other"),
    "OTHER_SOCKET": listening(NOW, PVE02, 1, 5600),
    "NOT_KNOWN": facts(unit=silent(PVE02, NOW.unit)),
}
STOPS: dict[str, Facts] = {
    "SILENT": NO_HOST,
    "NOT_CONFIGURED": unlisted(),
    "OTHER_HOST": facts(identity=on(PVE03, OTHER, NOW.identity)),
    "ALREADY_STOPPED": STOPPED,
    "LOSES_QUORUM": off("pve02"),
    "SERVICES": facts(ha=on(PVE01, ARMED, NOW.ha)),
    "CHANGING": facts(change=on(PVE02, LOCKED, NOW.change)),
    "WATCHDOG": facts(lrm=on(PVE01, HOLDING, NOW.lrm)),
    "NOT_KNOWN": facts(ha=silent(PVE03, NOW.ha)),
}
STARTS: dict[str, Facts] = {
    "SILENT": replace(STOPPED, identity=silent(PVE03, STOPPED.identity)),
    "NOT_CONFIGURED": unlisted(),
    "OTHER_HOST": replace(STOPPED, identity=on(PVE03, OTHER, STOPPED.identity)),
    "RUNS": NOW,
    "MASKED": replace(STOPPED, unit=on(PVE03, CorosyncUnit("masked", "inactive"), STOPPED.unit)),
    "BROKEN": replace(STOPPED, tried=on(PVE03, BROKEN, STOPPED.tried)),
    "FLAWED": flawed(STOPPED, PVE03),
    "NO_CONF": replace(STOPPED, identity=on(PVE03, Identity("pve03"), STOPPED.identity)),
    "OTHER_FILE": replace(
        STOPPED, local=on(PVE03, LocalConf(f"# mine\n{STOPPED.local.by_node[PVE01].text}"), STOPPED.local)
    ),
    "CHANGING": replace(STOPPED, change=on(PVE02, LOCKED, STOPPED.change)),
    "OTHER_LOADED": loaded(STOPPED, PVE02, version=2),
    "APART": loaded(STOPPED, PVE02, transport="udpu"),
    "OTHER_SOCKET": listening(STOPPED, PVE02, 0, 5600),
    "NOT_KNOWN": replace(STOPPED, tried=silent(PVE03, STOPPED.tried)),
}


@pytest.mark.parametrize("name", RESTARTS)
def test_a_restart_is_refused(name: str) -> None:
    assert constants(refusals_restart)[name].code in blocking(restart_check.check(ALL, RESTARTS[name]))


@pytest.mark.parametrize("name", STOPS)
def test_a_stop_is_refused(name: str) -> None:
    assert blocking(stop_check.check(THIRD, STOPS[name])) == {constants(refusals_stop)[name].code}


@pytest.mark.parametrize("name", STARTS)
def test_a_start_is_refused(name: str) -> None:
    assert constants(refusals_start)[name].code in blocking(start_check.check(THIRD, STARTS[name]))


@pytest.mark.parametrize(
    "check",
    [lambda one: restart_check.check(Rolling(node=one), NOW), lambda one: stop_check.check(Args(node=one), NOW)],
)
def test_a_node_that_the_cluster_does_not_have_is_all_that_is_said(check: Callable[[NodeName], list[Finding]]) -> None:
    assert blocking(check(NodeName("pve09"))) == {refusals_stop.NO_SUCH_NODE.code}


def test_a_flaw_with_which_the_others_run_keeps_no_node_from_coming_back() -> None:
    line = "consensus: 3700"
    start, restart = (
        start_check.check(THIRD, flawed(STOPPED, PVE03, line)),
        restart_check.check(ALL, flawed(NOW, PVE01, line)),
    )
    for found in (start, restart):
        assert refusals_start.FLAWED.code not in blocking(found)
        assert CONSENSUS.code in [one.code for one in found if one.level is Level.WARNING]


def test_another_clusters_file_is_refused_by_its_name() -> None:
    conf = STOPPED.identity.by_node[PVE03].conf
    assert conf is not None
    other = replace(STOPPED, identity=on(PVE03, Identity("pve03", replace(conf, name="other")), STOPPED.identity))
    assert blocking(start_check.check(THIRD, other)) == {refusals_start.OTHER_CLUSTER.code}


def test_the_margin_is_told_with_its_numbers() -> None:
    told = [found.text.to("en") for found in restart_check.check(ALL, NOW)]
    assert "3 votes are present, 2 needed; while a node restarts, 2 are left at least" in told
    (refused,) = [f for f in stop_check.check(THIRD, off("pve02")) if f.blocks]
    assert refused.text.to("en").startswith("Without pve03 the others lose the quorum: 1 vote would be left, and 2")


def test_of_two_nodes_none_may_restart_and_it_is_said_what_to_do_by_hand() -> None:
    found = [one for one in restart_check.check(ALL, expecting(5)) if one.blocks]
    assert len(found) == 3
    assert all(one.fix and "systemctl restart corosync" in one.fix.to("en") for one in found)


@pytest.mark.parametrize("disarmed", ["", "disarmed"])
def test_services_of_ha_forbid_a_stop_also_while_it_is_disarmed(disarmed: str) -> None:
    seen = facts(ha=EachNode(dict.fromkeys(NOW.ha.by_node, replace(ARMED, disarm=disarmed)), {}))
    assert blocking(stop_check.check(THIRD, seen)) == {refusals_stop.SERVICES.code}
    assert not blocking(stop_check.check(Args(node=PVE02), seen))


def test_services_that_no_watchdog_guards_forbid_no_stop() -> None:
    resting = Ha({"vm:100": ("pve03", "ignored"), "vm:101": ("pve03", "stopped")})
    assert not blocking(stop_check.check(THIRD, facts(ha=EachNode(dict.fromkeys(NOW.ha.by_node, resting), {}))))


@pytest.mark.parametrize("asked", ["loaded", "sockets"])
def test_what_a_node_runs_with_is_not_guessed(asked: str) -> None:
    seen = replace(NOW, **{asked: silent(PVE02, getattr(NOW, asked))})
    assert blocking(restart_check.check(ALL, seen)) == {refusals_restart.NOT_KNOWN.code}


@pytest.mark.parametrize("asked", ["shared", "local", "conf", "change"])
def test_a_node_that_does_not_say_which_file_it_has_or_who_is_at_it_is_not_restarted(asked: str) -> None:
    seen = replace(NOW, **{asked: silent(PVE02, getattr(NOW, asked))})
    assert blocking(restart_check.check(Rolling(node=PVE02), seen)) == {refusals_restart.NOT_KNOWN.code}
    assert not blocking(restart_check.check(Rolling(node=PVE01), seen)), "it is another's answer"


def test_where_nobody_says_who_is_at_the_file_corosync_is_neither_stopped_nor_started() -> None:
    assert blocking(stop_check.check(THIRD, facts(change=silent(PVE03, NOW.change)))) == {refusals_stop.NOT_KNOWN.code}
    stopped = replace(STOPPED, change=silent(PVE03, STOPPED.change))
    assert blocking(start_check.check(THIRD, stopped)) == {refusals_start.NOT_KNOWN.code}


@pytest.mark.parametrize("asked", ["quorum", "local"])
def test_a_start_wants_to_know_with_which_file_the_others_run(asked: str) -> None:
    """One that answers and does not say: a node with an older file can hang /etc/pve on all."""
    stopped = replace(STOPPED, **{asked: silent(PVE02, getattr(STOPPED, asked))})
    assert blocking(start_check.check(THIRD, stopped)) == {refusals_start.NOT_KNOWN.code}


def test_of_a_node_that_is_stopped_nothing_is_said_that_it_ran_with() -> None:
    assert not blocking(start_check.check(THIRD, loaded(STOPPED, PVE03, cluster_name="other")))


def test_the_restart_of_one_node_looks_at_what_the_others_run_with() -> None:
    for seen in (loaded(NOW, PVE03, secauth="off"), listening(NOW, PVE03, 0, 5400), loaded(NOW, PVE03, version=4)):
        assert blocking(restart_check.check(Rolling(node=PVE01), seen))


def test_a_key_that_only_says_the_default_parts_nobody() -> None:
    seen = loaded(
        NOW, PVE02, transport="knet", crypto_cipher="aes256", crypto_hash="sha256", crypto_model="nss", version=None
    )
    assert not blocking(restart_check.check(ALL, seen))


def test_what_a_restart_brings_into_force_is_told() -> None:
    found = restart_check.check(ALL, loaded(NOW, PVE02, netmtu="1400"))
    assert not blocking(found)
    told = [one.text.to("en") for one in found]
    assert "With the start totem.netmtu comes into force as the file says it: 1400 → (none)" in told


def test_a_node_that_does_not_answer_says_not_with_what_it_runs_and_another_may_restart() -> None:
    mute = replace(NO_HOST, loaded=silent(PVE03, NOW.loaded), sockets=silent(PVE03, NOW.sockets))
    found = restart_check.check(Rolling(node=PVE01), mute)
    assert not blocking(found)
    assert "With what pve03 runs is not known: it does not answer" in [one.text.to("en") for one in found]
