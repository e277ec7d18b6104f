"""ha add, remove, set, disarm and arm: everything that forbids them, what approvers must know, and what is run."""

from __future__ import annotations

import subprocess
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from bot.action import EachNode, Finding, Level, NoArgs, Output
from bot.actions.ha import (
    adding,
    arming,
    check,
    consequences,
    disarming,
    refusals,
    removing,
    service,
    setting,
    standing,
    words,
)
from bot.actions.ha.facts import Adding, Disarming, Facts, OfService, Setting
from bot.actions.ha.typed import Mode, Sid, State, Times
from bot.cluster.guest_file import GuestFile
from bot.cluster.ha import Ha
from bot.cluster.ha_package import HaPackage
from bot.cluster.ha_resources import HaResource, HaResources
from bot.cluster.lrm import Lrms
from bot.cluster.writable import Writable
from bot.names import NodeName
from bot.text import Text, same
from tests.actions.kept_cluster import (
    HA,
    OLD,
    PVE01,
    RULES,
    UNUSED,
    disarmed,
    everywhere,
    facts,
    lrms,
    maintained,
    off,
    seen,
)
from tests.actions.live_cluster import without_corosync

NOBODY: EachNode[object] = EachNode({}, {PVE01: same("no route")})
NO_TELLER: dict[str, Any] = {"writable": everywhere(Writable(writable=False))}
ADD, REMOVE = Adding(Sid("101")), OfService(Sid("vm:100"))
STOP, START = Setting(Sid("vm:100"), state=State("stopped")), Setting(Sid("vm:100"), state=State("started"))


def add(args: Adding = ADD, **other: Any) -> list[Finding]:
    return check.add(args, facts(**other))


def adding_(word: str) -> list[Finding]:
    return add(Adding(Sid(word)))


CASES: dict[str, list[list[Finding]]] = {
    "NO_VIEW": [
        check.add(ADD, facts(without_corosync("pve01", "pve02", "pve03"))),
        check.arm(NoArgs(), facts(without_corosync("pve01", "pve02", "pve03"))),
    ],
    "NO_QUORUM": [check.remove(REMOVE, facts(off("pve01", "pve02"))), check.set_(STOP, facts(off("pve01", "pve02")))],
    "NO_TELLER": [check.disarm(Disarming(), facts(**NO_TELLER))],
    "NOT_KNOWN": [
        add(file=NOBODY),
        check.remove(REMOVE, facts(rules=NOBODY)),
        check.set_(STOP, facts(ha=NOBODY)),
        check.disarm(Disarming(), facts(ha_package=NOBODY)),
        check.arm(NoArgs(), facts(services=NOBODY)),
    ],
    "NO_SUCH_GUEST": [adding_("109")],
    "WRONG_KIND": [adding_("vm:101"), adding_("ct:102")],
    "TEMPLATE": [add(file=GuestFile(exists=True, is_template=True))],
    "ALREADY": [adding_("100"), adding_("vm:100")],
    "NOT_MANAGED": [
        check.remove(OfService(Sid("101")), facts()),
        check.set_(Setting(Sid("ct:101"), state=State("stopped")), facts()),
    ],
    "SAME": [check.set_(START, facts()), check.set_(STOP, facts(**seen("stopped", "stopped")))],
    "IN_ERROR": [check.set_(STOP, facts(**seen("error"))), check.set_(START, facts(**seen("error", "stopped")))],
    "TOO_OLD": [
        check.disarm(Disarming(), facts(ha_package=OLD)),
        check.arm(NoArgs(), facts(ha_package=OLD, **disarmed())),
    ],
    "NOT_USED": [check.disarm(Disarming(), facts(**UNUSED))],
    "DISARMED_ALREADY": [
        check.disarm(Disarming(), facts(**disarmed())),
        check.disarm(Disarming(), facts(**disarmed("disarming"))),
    ],
    "NOT_DISARMED": [check.arm(NoArgs(), facts())],
}
REFUSALS = {name: value for name, value in vars(refusals).items() if isinstance(value, Text)}


def test_each_refusal_has_a_case() -> None:
    assert {*CASES} == {*REFUSALS}


@pytest.mark.parametrize("name", CASES)
def test_what_forbids_it_and_nothing_else(name: str) -> None:
    for found in CASES[name]:
        assert {one.code for one in found if one.blocks} == {REFUSALS[name].code}


def notes(found: list[Finding]) -> set[str]:
    assert not any(one.blocks for one in found), found
    return {one.code for one in found}


def test_the_first_service_arms_a_watchdog_and_the_card_says_after_how_many_failures() -> None:
    [first] = [one for one in add(**UNUSED) if one.code == consequences.FIRST.code]
    assert first.level is Level.WARNING
    assert (first.text.values["node"], first.text.values["seconds"]) == ("pve01", 60)
    assert "survives 1 more failure before that" in first.text.to("en")


def test_a_further_node_is_armed_too_and_one_that_is_already_is_not_told() -> None:
    assert consequences.ARMS.code in notes(adding_("102"))
    assert notes(adding_("101")) == set()


def test_a_node_whose_watchdog_is_still_held_is_armed_although_its_last_service_has_gone() -> None:
    gone: dict[str, Any] = {"ha": replace(HA, services={"ct:101": ("pve02", "started")}), "services": HaResources()}
    assert facts(**gone).armed == {"pve01", "pve02"}
    assert facts(**gone, lrm=lrms(at_s=1)).armed == {"pve02"}


@pytest.mark.parametrize(
    ("args", "expected"),
    [
        (Adding(Sid("102")), {consequences.ARMS.code, consequences.STARTS.code}),
        (Adding(Sid("101"), state=State("stopped")), {consequences.STOPS.code}),
        (Adding(Sid("102"), state=State("stopped")), {consequences.ARMS.code}),
        (Adding(Sid("101"), state=State("ignored")), set()),
    ],
)
def test_what_ha_does_at_once(args: Adding, expected: set[str]) -> None:
    assert notes(add(args)) == expected


@pytest.mark.parametrize(
    ("file", "text"),
    [
        (GuestFile(exists=True, storages=("ceph", "local-lvm")), consequences.LOCAL),
        (GuestFile(exists=True, devices=("hostpci0",)), consequences.DEVICES),
        (GuestFile(exists=True, lock="backup"), consequences.LOCKED),
    ],
)
def test_what_binds_a_guest_to_its_node_is_said(file: GuestFile, text: Text) -> None:
    assert notes(add(file=file)) == {text.code}


def test_a_disarmed_ha_can_be_told_and_the_card_says_that_it_does_nothing_yet() -> None:
    found = add(**disarmed())
    assert [one.ask for one in found if one.code == standing.DISARMED.code] == ["ha arm"]


def test_remove_says_what_is_no_longer_recovered_and_which_rules_forget_it() -> None:
    codes = [one.code for one in check.remove(REMOVE, facts(rules=RULES))]
    assert codes == ["ha.guest-unprotected", "ha.removed-from-rules", "ha.deletes-rules", "ha.releases-watchdog"]
    assert "near" in removing.undo(REMOVE, facts(rules=RULES)).to("en")


@pytest.mark.parametrize(
    ("package", "code"), [(HaPackage("5.0.5", (5, 0, 5)), "ha.stays-in-rules"), (NOBODY, "ha.rule-cleanup-unknown")]
)
def test_remove_edits_rules_only_from_5_0_7(package: Any, code: str) -> None:
    found = check.remove(REMOVE, facts(rules=RULES, ha_package=package))
    assert [one.code for one in found if one.level is Level.WARNING] == [code]


def test_add_needs_a_live_master() -> None:
    found = add(ha=replace(HA, timestamp_s=0, asked_at_s=600))
    assert [one.code for one in found if one.blocks] == ["ha.master-stale"]


def test_disarm_waits_for_recovery() -> None:
    assert "ha.disarm-deferred" in [one.code for one in check.disarm(Disarming(), facts(**seen("recovery")))]


def test_set_says_that_a_guest_is_shut_down() -> None:
    assert [one.code for one in check.set_(STOP, facts())] == ["ha.stops-guest", "ha.forced-stop"]
    ignore = Setting(Sid("100"), state=State("ignored"))
    assert notes(check.set_(ignore, facts())) == {consequences.UNPROTECTED.code, consequences.RELEASES.code}
    assert notes(check.set_(START, facts(**seen("stopped", "stopped"), lrm=Lrms()))) == {
        consequences.STARTS.code,
        consequences.FIRST.code,
    }


def test_a_watchdog_is_let_go_only_when_no_service_is_left_on_its_node_not_even_a_stopped_one() -> None:
    """By what HA's part on a node does (LRM.pm)."""
    beside = replace(HA, services={**HA.services, "ct:101": ("pve01", "stopped")})
    assert consequences.RELEASES.code in notes(check.remove(REMOVE, facts()))
    assert consequences.RELEASES.code not in notes(check.remove(REMOVE, facts(ha=beside)))


def test_a_service_in_error_cannot_be_ignored() -> None:
    found = check.set_(Setting(Sid("100"), state=State("ignored")), facts(**seen("error")))
    assert [one.code for one in found if one.blocks] == ["ha.error-not-cleared"]


def test_disarm_names_what_is_not_recovered_meanwhile() -> None:
    [found] = [one for one in check.disarm(Disarming(), facts()) if one.code == consequences.NOTHING_RECOVERED.code]
    assert found.text.values["services"] == "vm:100"


def test_ignore_does_not_disarm_a_node_in_maintenance_that_still_has_services() -> None:
    known = facts(**maintained())
    assert consequences.KEEPS.code in notes(check.disarm(Disarming(mode=Mode("ignore")), known))
    assert consequences.KEEPS.code not in notes(check.disarm(Disarming(), known))


def argv(*steps: Any) -> list[tuple[str, ...]]:
    return [step.argv for [step] in steps]


def test_what_is_run() -> None:
    known = facts()
    options = Adding(Sid("101"), state=State("stopped"), max_restart=Times("0"), max_relocate=Times("3"))
    assert argv(
        adding.plan(ADD, known),
        adding.plan(options, known),
        removing.plan(REMOVE, known),
        setting.plan(STOP, known),
        disarming.plan(Disarming(), known),
        disarming.plan(Disarming(mode=Mode("ignore")), known),
        arming.plan(NoArgs(), facts(**disarmed())),
    ) == [
        ("ha-manager", "add", "ct:101", "--state", "started"),
        ("ha-manager", "add", "ct:101", "--state", "stopped", "--max_restart", "0", "--max_relocate", "3"),
        ("ha-manager", "remove", "vm:100"),
        ("ha-manager", "set", "vm:100", "--state", "stopped"),
        ("ha-manager", "crm-command", "disarm-ha", "freeze"),
        ("ha-manager", "crm-command", "disarm-ha", "ignore"),
        ("ha-manager", "crm-command", "arm-ha"),
    ]


def test_it_is_said_on_the_first_node_of_the_ring_that_takes_writes() -> None:
    known = facts(
        writable=EachNode({NodeName("pve01"): Writable(writable=False), NodeName("pve02"): Writable(writable=True)}, {})
    )
    assert [step.on for step in removing.plan(REMOVE, known)] == ["pve02"]


def test_the_way_back() -> None:
    assert adding.undo(ADD, facts()).to("en") == "Take it back with /pve-cluster ha remove ct:101"
    assert removing.undo(REMOVE, facts()).to("en") == "Take it back with /pve-cluster ha add vm:100 --state started"
    known = HaResources.parse(
        Output(PVE01, 0, "vm: 100\n\tstate stopped\n\tmax_restart 3\n\nvm: 101\n\tcomment the%20db\n\tgroup near\n")
    )
    kept = facts(services=known)
    assert removing.undo(REMOVE, kept).to("en") == (
        "Take it back with /pve-cluster ha add vm:100 --state stopped --max_restart 3"
    )
    assert removing.undo(OfService(Sid("vm:101")), kept).to("en") == (
        "On any node: ha-manager add vm:101 --state started --comment 'the db' --group near"
    )
    off_ = facts(**seen("stopped", "disabled"))
    assert removing.undo(REMOVE, off_).to("en") == "On any node: ha-manager add vm:100 --state disabled"
    assert setting.undo(STOP, facts()).to("en") == "Take it back with /pve-cluster ha set vm:100 --state started"
    assert setting.undo(START, facts(**seen("stopped", "disabled"))).to("en") == (
        "On any node: ha-manager set vm:100 --state disabled"
    )


CFG = "vm: 100\n\tgroup g\n\tstate stopped\n\nct: 101\n\nvm: 1001\n\tstate ignored\n"


@pytest.mark.parametrize(
    ("name", "text", "told"),
    [
        ("vm:100", CFG, "stopped"),
        ("ct:101", CFG, "started"),
        ("vm:1001", CFG, "ignored"),
        ("vm:101", CFG, "nothing"),
        ("vm:100", "", "nothing"),
        ("vm:100", None, "nothing"),
    ],
)
def test_the_guard_reads_what_ha_is_told_of_it(tmp_path: Path, name: str, text: str | None, told: str) -> None:
    file = tmp_path / "resources.cfg"
    if text is not None:
        file.write_text(text)
    script = service._told(name).replace(HaResources.ARGV[-1], str(file))
    assert subprocess.run(["sh", "-c", script], capture_output=True, text=True, check=True).stdout == f"{told}\n"


def test_what_an_approval_rests_on_changes_with_each_of_them() -> None:
    base: dict[str, Any] = service.rests_on(REMOVE, facts())
    others: list[Facts] = [
        facts(**seen("stopped")),
        facts(**seen("started", "ignored")),
        facts(rules=RULES),
        facts(off("pve03")),
        facts(services=HaResources({"vm:100": HaResource("started")}), ha=Ha()),
    ]
    assert all(service.rests_on(REMOVE, one) != base for one in others)
    assert service.rests_on(REMOVE, facts()) == base


def test_words_of_the_cards_are_there() -> None:
    assert adding.words(ADD, facts()).to("fr") == "Faire garder ct:101 started par la HA du cluster pve-lab"
    assert words.STATUS.to("en") == "/pve-cluster ha status"
