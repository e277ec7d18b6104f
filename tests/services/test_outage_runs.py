"""`poweroff --all` and `return --all` from request to result, on the simulator with HA and Ceph."""

import json
from contextlib import suppress
from dataclasses import replace

import pytest
from sqlalchemy import insert, select

from bot.approvals.messages import Interaction, InteractionType
from bot.approvals.request import Progress, State
from bot.cluster.ha.shutdown import DONE_IF_KEEPING_QUORUM, ShutdownPolicy, keep_quorum
from bot.cluster.host.network.addresses import Addresses
from bot.cluster.host.ssh_client import SshClient, SshLogin
from bot.cluster.operations.guests.scripts import START_ALL_NAME
from bot.cluster.operations.outage.scripts import BEGIN_SHUTDOWN_NAME, SHUT_DOWN_NAME, SHUTDOWN_DONE_NAME
from bot.cluster.operations.reboot.boot import ARM_POWEROFF_NAME
from bot.cluster.pve.resources import Resources
from bot.connectors.ssh.messages import LOGIN_REFUSED
from bot.core.action import NOT_YET, CommandResult, NodeUnreachableError, RemoteCommand, Severity
from bot.core.step_ticket import ticket_id
from bot.demo.cluster.handlers.membership import preflight
from bot.demo.cluster.model.guests import NFS, GuestSpec
from bot.demo.cluster.model.reboot import RebootFault
from bot.demo.cluster.output.files import guests
from bot.store.db.tables import request as request_table
from tests.actions.patch_day.failed_osds import fail_osds
from tests.services.outage_runs_helpers import DOWN, FIRST, GUESTS, HA_VM, IDLE, NODES, SECOND, UP, Site, summarize
from tests.support.builders import BOB

pytestmark = pytest.mark.integration


class Killed(BaseException):
    """The bot's death."""


@pytest.fixture
def site(engine):
    return Site(engine)


def test_the_cluster_goes_down_and_comes_back_in_order(engine):
    site = Site(engine, nodes=(*NODES, "pve04"))
    down = site.run(DOWN)
    assert site.changes() == [
        ("disarm-ha ignore",),
        *((SHUT_DOWN_NAME, id_) for id_ in (HA_VM, SECOND, FIRST)),
        ("set noout",),
        *((ARM_POWEROFF_NAME, node) for node in ("pve04", *NODES)),
    ]
    assert site.last_report() == (Severity.GOOD, {"poweroff.silence-is-no-proof"})
    site.tick(3600)
    assert (site.condition(), site.outage().id) == (([], {}, "ignore", True), down.id)
    site.power_on()
    assert site.running() == {FIRST: "pve03"}
    site.run(UP)
    first_tries, retries = (FIRST, SECOND, HA_VM), (HA_VM, SECOND, FIRST)
    starts = [(START_ALL_NAME, id_) for id_ in (*first_tries, *retries)]
    assert site.changes() == [("unset noout",), *starts, ("arm-ha",)]
    assert site.last_report() == (Severity.GOOD, set())
    site.assert_restored()
    assert site.findings(UP) == {"return.no-outage": True}


def test_the_bot_is_replaced_around_every_call_to_a_node_each_way(site, monkeypatch):
    deaths, current = set(), []

    def die_once(*moment):
        if (step := site.get(current[-1]).current_step) and (key := (current[-1], step.number, *moment)) not in deaths:
            deaths.add(key)
            raise Killed

    def deadly(call):
        def wrapper(*args):
            die_once(call.__name__, "before")
            result = call(*args)
            die_once(call.__name__, "after")
            return result

        return wrapper

    for line in (DOWN, UP):
        current.append(id_ := site.approved(line))
        with monkeypatch.context() as patch:
            for name in ("start", "probe"):
                patch.setattr(site.nodes, name, deadly(getattr(site.nodes, name)))
            while True:
                with suppress(Killed):
                    site.new_bot().runner.run(id_)
                    break
        steps = site.finish(id_).plan.steps
        assert {number for request, number, *_ in deaths if request == id_} == {*range(len(steps))}
        sent = [ticket.id for ticket in site.nodes.started if ticket.id.startswith(f"{id_}-")]
        assert sent == [ticket_id(id_, number) for number, step in enumerate(steps) if not step.wait]
        assert site.powered() == ([] if line == DOWN else [*NODES])
        site.power_on()
    site.assert_restored()


def test_a_bot_that_is_away_while_the_nodes_power_off_finishes_the_run(site):
    id_, start = site.approved(DOWN), site.nodes.start

    def start_and_die(ticket):
        start(ticket)
        if summarize(ticket) == (ARM_POWEROFF_NAME, "pve02"):
            site.nodes.start = start
            raise Killed
        return ""

    site.nodes.start = start_and_die
    with pytest.raises(Killed):
        site.dispatch()
    site.clock.advance(600)
    assert site.powered() == ["pve03"]
    site.new_bot().runner.run(id_)
    site.finish(id_)
    assert site.powered() == []


@pytest.mark.parametrize("is_repeated", [True, False])
def test_a_guest_that_does_not_stop_leaves_every_node_on(site, is_repeated):
    site.change(hung_guests=frozenset({SECOND}))
    failed = site.run(DOWN, State.FAILED)
    assert [f"guest {SECOND} did not shut down" in run.output for run in failed.steps if run.exit] == [True]
    assert site.last_report() == (Severity.BAD, {"request.ended-at-step", "outage.guests-down", "outage.ha-disarmed"})
    site.tick(600)
    assert site.condition() == ([*NODES], {SECOND: "pve02", FIRST: "pve03"}, "ignore", False)
    if is_repeated:
        site.change(hung_guests=frozenset())
        assert site.findings(DOWN)["poweroff.guests-recorded-earlier"] is False
        site.run(DOWN)
        assert site.powered() == []
        site.power_on()
    site.run(UP)
    site.assert_restored()


def test_return_is_approved_while_the_nodes_are_off_and_changes_nothing_before_the_last_is_back(site, monkeypatch):
    site.run(DOWN)
    site.changes()
    assert site.findings(DOWN) == {"poweroff.already-off": True}
    assert site.findings(UP)["return.nodes-awaited"] is False
    id_, off, probe = site.approved(UP), ["pve02", "pve01", "pve03"], site.nodes.probe

    def probe_then_power_on(*args):
        try:
            return probe(*args)
        finally:
            if off:
                assert site.changes() == []
                site.power_on(off.pop())

    monkeypatch.setattr(site.nodes, "probe", probe_then_power_on)
    site.finish(id_)
    site.assert_restored()


def test_a_node_that_stays_off_fails_the_return_and_a_repeat_finishes_it(site):
    site.run(DOWN)
    site.power_on("pve01", "pve02")
    failed = site.run(f"{UP} --minutes 1", State.FAILED)
    assert all(
        step.wait for step, run in zip(failed.plan.steps, failed.steps, strict=True) if run.progress is Progress.DONE
    )
    assert site.condition() == (["pve01", "pve02"], {}, "ignore", True)
    site.power_on()
    site.run(UP)
    site.assert_restored()


def test_a_skipped_guest_stays_stopped(engine):
    site = Site(engine, ceph=(), ha=False)
    site.run(DOWN)
    site.power_on()
    assert site.findings(f"{UP} --skip {IDLE}") == {"return.skip-not-recorded": True}
    site.run(f"{UP} --skip {SECOND}")
    assert (site.running(), site.outage()) == ({HA_VM: "pve01", FIRST: "pve03"}, None)
    assert {name for name, *_ in site.changes()} == {SHUT_DOWN_NAME, ARM_POWEROFF_NAME, START_ALL_NAME}


def test_the_noout_flag_and_the_disarming_of_an_operator_are_left_alone(site):
    site.disarm("ignore")
    site.change(has_noout=True)
    site.began = site.condition()
    site.run(DOWN)
    site.power_on()
    site.run(UP)
    site.assert_restored()
    assert {name for name, *_ in site.changes()} == {SHUT_DOWN_NAME, ARM_POWEROFF_NAME, START_ALL_NAME}


def test_a_node_that_was_already_off_is_not_awaited(engine):
    site = Site(engine, nodes=(*NODES, "pve04"))
    site.cluster.power("pve04", "off")
    site.began = site.condition()
    assert site.findings(DOWN)["poweroff.nodes-left-out"] is False
    site.run(DOWN)
    site.power_on(*NODES)
    site.run(UP)
    site.assert_restored()


def test_version_8_is_refused_only_with_ha_resources(engine, monkeypatch):
    monkeypatch.setattr(preflight, "HA", "4.0.7")
    assert Site(engine).findings(DOWN) == {"poweroff.cannot-disarm": True}
    assert not any(Site(engine, ha=False).findings(DOWN).values())


def test_a_protected_guest_is_refused_only_while_it_runs(engine):
    assert Site(engine, protected=frozenset({SECOND})).findings(DOWN) == {"guests.protected-shutdown": True}
    assert not any(Site(engine, protected=frozenset({IDLE})).findings(DOWN).values())


def test_frozen_ha_is_refused(site):
    site.disarm("freeze")
    assert site.findings(DOWN) == {"poweroff.ha-frozen": True}


def test_a_poweroff_that_never_ran_leaves_nothing_to_return_from(site):
    site.approved(DOWN)
    assert site.findings(UP) == {"return.no-outage": True}


def test_no_step_is_followed_like_a_reboot(site):
    plan = site.get(site.submit(DOWN)).plan
    assert not any(map(plan.absence_s, range(len(plan.steps))))


def test_a_guest_that_serves_a_storage_stops_last_and_starts_before_that_storage_is_awaited(site):
    layout = site.state.layout
    site.change(layout=replace(layout, guests=(*GUESTS, GuestSpec(400, "qemu", "nas", "pve02", storage="local-lvm"))))
    site.run(DOWN)
    assert [change for change in site.changes() if change[0] == SHUT_DOWN_NAME][-1] == (SHUT_DOWN_NAME, 400)
    steps = site.get(site.submit(UP)).plan.steps
    starts = next(number for number, step in enumerate(steps) if "qm:400:0" in step.argv)
    assert starts < min(number for number, step in enumerate(steps) if step.wait and NFS in step.argv[2])


def test_reminders_end_when_the_cluster_is_back(site):
    plan = site.run(DOWN).plan
    remind = site.bot.runner.workflow.reporter.reminder_report
    assert [finding.code for finding in remind(plan).findings] == ["outage.nodes-silent"]
    site.power_on()
    assert {"outage.guests-down", "outage.ha-disarmed", "outage.noout"} == {one.code for one in remind(plan).findings}
    site.run(f"{UP} --skip {SECOND}")
    assert remind(plan) is None


def test_a_node_outside_the_cluster_that_refuses_the_login_is_not_left_out(engine, monkeypatch):
    site = Site(engine, nodes=(*NODES, "pve04"))
    site.cluster.power("pve04", "off")
    assert site.findings(DOWN)["poweroff.nodes-left-out"] is False
    send, refused = site.nodes.send, NodeUnreachableError(LOGIN_REFUSED.format(host="pve04", user="root", key="key"))
    monkeypatch.setattr(site.nodes, "send", lambda call, *rest: refused if call.node == "pve04" else send(call, *rest))
    assert [*site.findings(DOWN).values()] == [True]


@pytest.mark.parametrize(
    ("policy", "code"),
    [
        *((policy, None) for policy in ("conditional", "failover", "migrate")),
        ("freeze", "poweroff.policy-freeze"),
        ("hibernate", "poweroff.policy-unknown"),
    ],
)
def test_a_policy_under_which_nodes_may_hang_is_refused(site, policy, code):
    site.set_policy(policy)
    assert [found for found, blocks in site.findings(DOWN).items() if blocks] == ([code] if code else [])


def test_the_policy_matters_only_with_active_ha_resources(engine, site):
    site.answer(ShutdownPolicy.ARGV, lambda node: CommandResult(node, 2, "", "grep: Input/output error"))
    assert site.findings(DOWN) == {"poweroff.policy-unreadable": True}
    without_ha = Site(engine, ha=False)
    without_ha.set_policy("freeze")
    assert not any(without_ha.findings(DOWN).values())


@pytest.mark.parametrize(
    "step",
    [("disarm-ha ignore",), (ARM_POWEROFF_NAME, "pve01")],
    ids=["disarm", "power-off"],
)
def test_a_policy_that_changes_after_the_approval_stops_the_step(site, step):
    site.nodes.before_step = lambda ticket: summarize(ticket) == step and site.set_policy("freeze")
    ended = site.run(DOWN, State.ABORTED)
    assert ended.current_step.output.strip() == "the HA shutdown policy is freeze"
    site.tick(600)
    assert site.powered() == [*NODES]
    assert bool(site.running()) == (step == ("disarm-ha ignore",))


def test_a_node_that_hangs_is_reported_with_its_job_and_watchdog(site):
    site.change(reboot_faults=(("pve01", RebootFault.HANGS),))
    failed = site.run(f"{DOWN} --minutes 1", State.FAILED)
    held = "pve01 is shutting down with its HA watchdog armed, and waits for: pve-ha-lrm.service stop"
    assert failed.current_step.output == held
    assert {"reboot.shutdown-held", "reboot.watchdog-armed"} <= site.last_report()[1]
    assert site.advice() == [UP]


@pytest.mark.parametrize("has_sudo", [False, True])
def test_the_jump_host_goes_last(site, has_sudo):
    address = Addresses.parse(site.nodes.send(RemoteCommand("pve01", Addresses.ARGV))).reachable[0]
    read = SshLogin if has_sudo else SshClient
    site.answer(SshClient.ARGV, lambda node: CommandResult(node, 1, "", ""))
    site.answer(read.ARGV, lambda node: CommandResult(node, 0, f"{address} 50022 10.9.9.9 22\n", ""))
    steps = site.get(site.submit(DOWN)).plan.steps
    assert [(step.on, step.wait) for step in steps[-3:]] == [("pve03", True), ("pve01", False), ("pve01", True)]


UNORDERED = (*GUESTS, *(GuestSpec(500 + at, "qemu", f"app{at}", node, storage=NFS) for at, node in enumerate(NODES)))


def test_guests_of_one_order_stop_on_all_nodes_at_once_and_before_the_next_order(engine):
    site = Site(engine, guests=UNORDERED)
    names = (BEGIN_SHUTDOWN_NAME, SHUT_DOWN_NAME, SHUTDOWN_DONE_NAME)
    steps = (step for step in site.get(site.submit(DOWN)).plan.steps if set(names) & {*step.argv})
    assert [(step.argv[3], step.on) for step in steps] == [
        *((BEGIN_SHUTDOWN_NAME, node) for node in ("pve03", "pve02")),
        (SHUT_DOWN_NAME, "pve01"),
        *((SHUTDOWN_DONE_NAME, node) for node in ("pve03", "pve02")),
        *((SHUT_DOWN_NAME, node) for node in ("pve02", "pve03")),
    ]


def test_a_guest_that_does_not_stop_in_the_background_keeps_the_next_order_running(engine):
    site = Site(engine, guests=UNORDERED)
    site.change(hung_guests=frozenset({502}))
    assert "guest 502 did not shut down" in site.run(DOWN, State.FAILED).current_step.output
    assert site.running().keys() == {502, SECOND, FIRST}
    site.clock.advance(1)  # requests are ordered by their start
    site.run(UP)
    site.assert_restored()


def test_the_rest_returns_without_a_node_that_stays_off(site):
    site.run(DOWN)
    site.power_on("pve02", "pve03")
    site.run(f"{UP} --minutes 1", State.FAILED)
    line = site.advice()[-1]
    assert line == f"{UP} --skip-nodes pve01 --minutes 1"
    for words, code in (
        ("--skip-nodes pve09", "return.skip-nodes-unknown"),
        ("--skip-nodes pve01,pve02,pve03", "return.skip-all-nodes"),
        ("--skip-storages pve09/nfs", "return.skip-storages-unknown"),
    ):
        assert site.findings(f"{UP} {words}") == {code: True}
    left = {"return.nodes-left-out", "return.guests-left-out", "return.ha-stays-disarmed"}
    assert site.findings(line).keys() == {"return.undoes-outage", "return.ceph-rebuilds", *left}
    site.run(line)
    assert site.last_report()[0] is Severity.WARNING
    assert left <= site.last_report()[1]
    assert site.advice() == ["ha arm", "recover pve01", "diagnose"]
    running = {id_ for id_, _, _, runs in guests(site.state, "pve02") if runs}
    assert (running, site.state.pve_of("pve02").ha.disarm, site.state.has_noout) == ({FIRST, SECOND}, "ignore", False)
    assert site.outage() is None


def test_the_rest_returns_without_a_storage(site):
    site.run(DOWN)
    site.power_on()
    site.run(f"{UP} --skip-storages pve02/{NFS}")
    assert site.last_report() == (Severity.WARNING, {"return.storages-left-out", "return.guests-left-out"})
    assert site.condition() == ([*NODES], {HA_VM: "pve01", FIRST: "pve03"}, "", False)
    assert site.advice() == ["diagnose"]


def test_a_return_with_nothing_to_change_ends_the_outage(engine):
    site = Site(engine, ceph=(), ha=False, guests=GUESTS[:1])
    site.run(DOWN)
    site.power_on("pve02", "pve03")
    assert all(step.wait for step in site.run(f"{UP} --skip-nodes pve01").plan.steps)
    assert site.outage() is None


def test_the_record_outlasts_any_number_of_later_requests(engine):
    site = Site(engine, ceph=(), ha=False)
    other = site.run(f"guest shutdown {SECOND}")
    down = site.run(DOWN)
    assert site.outage().id == down.id
    with engine.begin() as connection:
        row = connection.execute(select(request_table).where(request_table.c.id == other.id)).one()._asdict()
        copies = [{**row, "id": f"later{at}", "created_us": down.created_us + 1 + at} for at in range(250)]
        connection.execute(insert(request_table), copies)
    assert [site.outage().id, site.outage().id] == [down.id] * 2
    site.restart()
    assert site.outage().id == down.id
    site.power_on()
    site.run(UP)
    assert site.outage() is None


@pytest.mark.parametrize(("dead", "word"), [(("pve03",), f"pve03/{NFS}"), (NODES, NFS)])
def test_a_storage_that_stays_inactive_is_named_with_the_way_out(site, dead, word):
    site.run(DOWN)
    site.power_on()
    run = site.cluster.run

    def without_storage(node, argv, *rest):
        output = run(node, argv, *rest)
        if argv == Resources.ARGV:
            rows = json.loads(output.stdout)
            gone = [row for row in rows if row.get("storage") == NFS and row["node"] in dead]
            return replace(output, stdout=json.dumps([row for row in rows if row not in gone]))
        is_awaited = "wait-storages" in argv and node in dead
        return replace(output, exit=NOT_YET) if is_awaited else output

    site.cluster.run = without_storage
    site.run(f"{UP} --minutes 1", State.FAILED)
    assert site.advice()[-1] == f"{UP} --skip-storages {word} --minutes 1"
    site.run(site.advice()[-1])
    assert (site.state.pve_of("pve01").ha.disarm, site.outage()) == ("", None)


def test_shutdown_step_outlasts_the_double_wait_of_pct(site):
    steps = site.get(site.submit(DOWN)).plan.steps
    assert next(step for step in steps if f"pct:{SECOND}:300" in step.argv).timeout_s > 605


@pytest.mark.parametrize("has_ha", [True, False])
def test_with_ha_every_node_keeps_quorum_for_the_lrms(engine, has_ha):
    site = Site(engine, nodes=(*NODES, "pve04"), ha=has_ha)
    steps = site.get(site.submit(f"{DOWN} --minutes 1")).plan.steps
    assert [keep_quorum(600) in step.argv[2] for step in steps if ARM_POWEROFF_NAME in step.argv] == [has_ha] * 4
    assert [step.on for step in steps if DONE_IF_KEEPING_QUORUM in step.argv[2]] == ["pve04"] * has_ha
    assert [step.on for step in steps if "wait-lrm-idle" in step.argv] == ["pve01"] * has_ha


@pytest.mark.parametrize("is_planned", [True, False])
def test_return_names_an_osd_that_stays_down(engine, monkeypatch, is_planned):
    site = Site(engine, ha=False)
    if is_planned:
        site.run(DOWN)
    else:
        site.cluster.power("pve03", "off")
        id_ = site.submit("recover pve03")
        request = site.get(id_)
        vote = Interaction(
            InteractionType.APPROVE,
            id_,
            "button",
            request.plan_hash,
            typed="pve03",
            statement="Its power cable is unplugged",
        )
        site.bot.approvals.handle(vote, BOB.account)
        site.finish(id_)
    fail_osds(monkeypatch).add(4)
    site.power_on()
    site.run(UP if is_planned else "return pve03")
    level, codes = site.last_report()
    assert (level, "ceph.daemons-still-down" in codes) == (Severity.WARNING, True)
