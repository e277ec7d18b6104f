"""A delegate's views do not depend on the neighbors, and show the team's own data intact."""

from dataclasses import replace
from functools import cache
from types import SimpleNamespace

import pytest

from bot.actions.guest.facts import Args, select
from bot.cluster.changes.approved_guests import ApprovedGuest
from bot.cluster.pve.guests.index import GuestEntry
from bot.core.action import Severity
from bot.core.delegate_findings import WITHHELD, screen_text
from bot.core.guest_selector import GuestSelector
from bot.core.i18n import UserError
from bot.demo.cluster.model.guests import GuestSpec
from bot.demo.guest_faults import kill_guest
from tests.support.builders import make_request
from tests.support.delegate_site import NOW_S, OPERATOR, DelegateSite, Neighbors, read_request, with_failed_starts
from tests.support.delegated_cluster import with_files
from tests.support.simulated_nodes import SimulatedNodes

pytestmark = pytest.mark.integration

LINES = (
    "guests --all",
    "guests 100",
    "guests 101",
    "guests 108",
    "guests --snapshots",
    "guests 7711",
    "guest start 101",
    "guest reboot 100,108",
    "guest shutdown 108 --force",
    "guest migrate 100 pve03",
    "guest migrate 108 --dry-run",
    "guest migrate 108 pve03",
    "guest snapshot 100 base2027",
    "guest backup 100,102",
)
USUAL = Neighbors()
OTHERS = Neighbors(2027, "ledger", "keep-ledger-apart")


def with_neighbors_faults(neighbors):
    running, stopped, rival = (guest.id for guest in neighbors.guests)
    state = with_failed_starts(neighbors.build_state(), stopped)
    return replace(state, paused_guests=((running, "io-error"),), unthawed_guests=frozenset({rival}))


def cut_off(state, node):
    return state.with_link(node, 0, up=False).with_link(node, 1, up=False)


@cache
def read_all(state, lines):
    site = DelegateSite(state)
    return {line: site.read(line) for line in lines}


@pytest.mark.parametrize("state", [OTHERS.build_state(), with_neighbors_faults(OTHERS)], ids=["renamed", "faulty"])
def test_neighbors_change_no_byte(state):
    usual = read_all(USUAL.build_state(), LINES)
    for line, view in read_all(state, LINES).items():
        assert view == usual[line], line


def test_a_neighbor_with_the_same_fault_changes_no_byte():
    lines = ("guests", "guests 100", "guests 101", "guest start 101")
    alone = replace(with_failed_starts(USUAL.build_state(), 101), paused_guests=((100, "io-error"),))
    both = replace(with_failed_starts(alone, 7712), paused_guests=((100, "io-error"), (7711, "io-error")))
    views = read_all(both, lines)
    assert views == read_all(alone, lines)
    assert "guest resume 100" in views["guests 100"]
    assert "setup.iso" in views["guests 101"]
    assert "setup.iso" in views["guest start 101"]


def test_ordinary_views_withhold_nothing_and_show_nothing_of_the_nodes():
    for line, view in read_all(USUAL.build_state(), LINES).items():
        assert WITHHELD.en not in view, line
        assert ("Cannot run" in view) == (line == "guest migrate 108 pve03"), view
        for secret in ("root@pve", "SHA256:", "Votes present", "allocated", USUAL.rule, USUAL.name):
            assert secret not in view, line


def test_a_refusal_gives_its_reason_without_the_name_of_the_rule():
    site = DelegateSite(USUAL.build_state())
    assert (
        "Cannot migrate to pve03: 108 shop-db (pve03: excluded by an HA rule)"
        in site.answer("guest migrate 108 pve03").text
    )
    assert USUAL.rule in site.answer("guest migrate 108 pve03", OPERATOR).text


def test_a_neighbors_failed_task_is_only_on_the_operators_card_and_changes_no_right():
    site = DelegateSite(with_neighbors_faults(USUAL))
    assert site.answer("guest reboot 100").finding("tasks.unresolved").subject.guests == (7712,)
    assert site.needs("guest reboot 100") == site.needs("guest start 101") == "the requester"


def test_failed_shutdowns_of_the_own_guest_change_no_right(monkeypatch):
    answer = SimulatedNodes._answer

    def as_shutdowns(nodes, call):
        result = answer(nodes, call)
        return replace(result, stdout=result.stdout.replace(":qmstart:", ":qmshutdown:"))

    monkeypatch.setattr(SimulatedNodes, "_answer", as_shutdowns)
    site = DelegateSite(with_failed_starts(USUAL.build_state(), 100, error="VM quit/powerdown failed"))
    assert site.answer("guest shutdown 100").finding("tasks.unresolved").subject.guests == (100,)
    assert site.needs("guest shutdown 100") == "the requester"


def test_numbers_in_the_teams_own_names_are_intact():
    site = DelegateSite(USUAL.build_state())
    assert site.needs("guest snapshot 100 base-2027") == "operators / devs"
    site.run('guest snapshot 100 base-2027 --reason "ticket 4711"')
    for line in ("guests 100", "guests --snapshots", "guest rollback 100 base-2027"):
        view = site.read(line)
        assert "base-2027" in view, line
        assert WITHHELD.en not in view, line
    assert "ticket 4711" in site.read("guest rollback 100 base-2027")
    assert site.needs("guest rollback 100 base-2027") == "operators / devs"


def test_a_node_without_quorum_is_reported_for_the_own_guests():
    usual = cut_off(USUAL.build_state(), "pve03")
    report = DelegateSite(usual).ask("guests").report
    (finding,) = (finding for finding in report.findings if finding.code == "guest.node-without-quorum")
    assert (finding.level, finding.subject.nodes, finding.subject.guests) == (Severity.WARNING, ("pve03",), (102,))

    lines = ("guests", "guests 102", "guest reboot 102")
    other = kill_guest(cut_off(OTHERS.build_state(), "pve03"), OTHERS.guests[2].id, NOW_S)
    assert read_all(other, lines) == read_all(usual, lines)


def test_a_plan_that_moves_a_neighbor_is_withheld():
    state = USUAL.build_state()
    guests = tuple(replace(guest, node="pve02") if guest.id == 7713 else guest for guest in state.layout.guests)
    rules = "resource-affinity: with-payroll\n\taffinity positive\n\tresources vm:108,vm:7713\n\n"
    site = DelegateSite(
        with_files(replace(state, layout=replace(state.layout, guests=guests)), {"ha/rules.cfg": rules})
    )
    plan = site.plan("guest migrate 108 pve01")
    assert site.needs("guest migrate 108 pve01") == "operators"

    as_released = tuple(replace(finding, subject=type(finding.subject)()) for finding in plan.findings)
    for findings in (plan.findings, as_released):  # 0.11.0 stored no subjects
        view = read_request(make_request(made=replace(plan, findings=findings)))
        assert WITHHELD.en in view
        assert "7713" not in view
        assert "payroll" not in view


def test_details_hide_the_template_of_a_linked_clone(monkeypatch):
    monkeypatch.setattr(GuestSpec, "volume", property(lambda guest: f"local-lvm:base-9123-disk-0/vm-{guest.id}-disk-0"))
    site = DelegateSite(Neighbors(name="clone").build_state())
    assert "base-9123" in site.answer("guests 100", OPERATOR).text
    view = site.read("guests 100")
    assert "local-lvm:…/vm-100-disk-0" in view
    assert "9123" not in view


@pytest.mark.parametrize("line", ["guest snapshot 100", "guest migrate 100 pve03", "guest backup 100"])
def test_findings_hide_the_template_of_a_linked_clone(line, monkeypatch):
    def volume(guest):
        return f"local:9123/base-9123-disk-0.qcow2/{guest.id}/vm-{guest.id}-disk-0.qcow2"

    monkeypatch.setattr(GuestSpec, "volume", property(volume))
    view = DelegateSite(Neighbors(name="qcow2-clone").build_state()).read(line)
    assert "9123" not in view
    if line == "guest snapshot 100":
        assert "local:…/100/vm-100-disk-0.qcow2" in view


def test_a_vmid_that_two_hosts_share_is_refused_without_the_names():
    entries = (GuestEntry(100, "qemu", "host1", "shop-web"), GuestEntry(100, "qemu", "host2", "payroll"))
    facts = SimpleNamespace(approved={}, approved_guest=ApprovedGuest(), entries=entries)
    with pytest.raises(UserError) as refused:
        select(Args(GuestSelector("100")), facts)
    refusal = screen_text(refused.value.text)
    assert refusal.code == "guest.shared-vmid"
    assert "payroll" not in refusal.render("en")
