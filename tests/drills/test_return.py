"""`return NODE` finishes a recovery."""

from dataclasses import replace

import pytest

from bot.approvals.request import State
from bot.cluster.measures import NO_MEASURES
from bot.core.i18n import UserError
from bot.demo.cluster.model import pmxcfs
from tests.drills.drill import play
from tests.drills.helpers import PREFERS_OLD_NODE, RUN, blockers, write_files
from tests.drills.return_helpers import (
    FENCE,
    FENCED_WITH_HA,
    OVERWRITE,
    OVERWRITES,
    at_home,
    disabled_jobs,
    measures,
    request,
    run,
)
from tests.support.rollout_harness import CLUSTER

FENCED = f"3 replication bmcs; {FENCE}; wait 60"
SHARED = f"3 bmcs; unplug pve02; type recover pve02; {RUN}"
BY_HA = "3 ha replication bmcs; unplug pve02; wait 180"


def test_one_approval_restores_the_node_its_replication_and_its_guests():
    drill = play(FENCED_WITH_HA)
    card = run(drill, OVERWRITE)
    assert {OVERWRITES, "power.was-fenced"} <= card.keys()
    assert "201 guest201 is down" in card["return.downtime"]
    assert "200 guest200, 202 guest202 migrate live" in card["return.downtime"]
    assert (drill.request.plan.confirm, bool(drill.request.plan.statement)) == (CLUSTER, True)
    assert (at_home(drill), disabled_jobs(drill), measures(drill)) == ([200, 201, 202], [], NO_MEASURES)
    assert "pve02 is back in service" in drill.shown
    assert blockers(drill, "return pve02") == ["return.no-run"]
    assert blockers(drill, "return pve02 --no-migrate") == ["return.no-recovery"]


@pytest.mark.parametrize("script", [BY_HA, f"{BY_HA}; type recover pve02 --accept replication; {RUN}"])
@pytest.mark.parametrize("line", ["return pve02", "return pve02 --keep-disks"])
def test_return_disables_the_jobs_before_the_boot(script, line):
    drill = play(script)
    card = run(drill, line)
    drill.play("wait 960")
    assert (OVERWRITES in card, drill.request.plan.statement) == (False, None)
    assert "202-1" in disabled_jobs(drill)
    assert (201 in at_home(drill), 202 in at_home(drill), drill.site.state.disks.overwritten) == (True, False, ())
    assert blockers(drill, line) == ["return.nothing-to-do"]

    assert OVERWRITES in run(drill, OVERWRITE)
    assert (at_home(drill), disabled_jobs(drill), measures(drill)) == ([200, 201, 202], [], NO_MEASURES)


def test_return_is_refused_if_ha_would_migrate_onto_newer_disks():
    drill = play(FENCED_WITH_HA)
    write_files(drill, PREFERS_OLD_NODE)
    assert blockers(drill, "return pve02") == ["power.failback-overwrites"]
    run(drill, OVERWRITE)
    assert at_home(drill) == [200, 201, 202]


def test_guests_that_ha_has_yet_to_recover_keep_their_disks():
    drill = play(f"3 ha replication bmcs; freeze pve02; type power off pve02; {RUN}")
    assert "return.ha-pending" in run(drill, "return pve02")
    assert disabled_jobs(drill) == ["202-0", "202-1"]
    assert OVERWRITES not in run(drill, "return pve02")
    assert measures(drill) == NO_MEASURES


def test_skipped_guest_keeps_its_disks_and_holds_back_its_ha_partner():
    drill = play(FENCED_WITH_HA)
    write_files(drill, {"ha/rules.cfg": "resource-affinity: pair\n\tresources ct:201,vm:202\n\taffinity positive\n"})
    assert blockers(drill, "return pve02 --skip 999") == ["return.skip-unknown"]
    assert blockers(drill, "return pve02 --guests 200 --no-migrate") == ["return.options-conflict"]
    card = run(drill, f"{OVERWRITE} --skip 202")
    assert "202" not in card[OVERWRITES].replace("2027", "")
    assert "201" in card["return.guests-stay"]
    assert (at_home(drill), disabled_jobs(drill)) == ([200], ["202-1"])


def test_no_migrate_resumes_replication_and_closes_the_record():
    drill = play(FENCED_WITH_HA)
    assert "return.guests-left" in run(drill, f"{OVERWRITE} --no-migrate")
    assert (at_home(drill), disabled_jobs(drill), measures(drill)) == ([], [], NO_MEASURES)


def other_survivor(drill):
    return "pve03" if drill.site.hosts_of(200) == ["pve01"] else "pve01"


def test_guest_that_someone_has_moved_stays():
    drill = play(FENCED)
    drill.play("console pve01 qm migrate 200 pve03 --online --with-local-disks")
    assert {OVERWRITES, "return.deletes-volumes"} <= run(drill, OVERWRITE).keys()
    assert (drill.site.hosts_of(200), measures(drill)) == (["pve03"], NO_MEASURES)


@pytest.mark.parametrize("is_during_run", [False, True])
def test_guest_that_moves_after_the_approval_stays(is_during_run):
    drill = play(f"{SHARED}; type return pve02; approve")
    target = other_survivor(drill)
    move = f"console {drill.site.hosts_of(200)[0]} qm migrate 200 {target} --online"
    for event in [f"run 2 {move}"] if is_during_run else [move, "run"]:
        drill.play(event)
    assert drill.request.state is not State.SUCCEEDED
    assert drill.site.hosts_of(200) == [target]


def test_guest_that_someone_has_shut_down_is_not_started():
    drill = play(f"{SHARED}; type guest shutdown 200; {RUN}")
    assert "stopped" in run(drill, "return pve02")["return.downtime"]
    assert (drill.site.hosts_of(200), measures(drill)) == ([], NO_MEASURES)


@pytest.mark.parametrize("steps", [4, 5, 6])
def test_interrupted_return_can_be_repeated(steps):
    drill = play(f"{FENCED}; type {OVERWRITE}; approve; run {steps} unplug pve02")
    assert drill.request.state is not State.SUCCEEDED
    has_synced = steps == 6
    assert (OVERWRITES in run(drill, OVERWRITE)) != has_synced
    assert (at_home(drill), disabled_jobs(drill), measures(drill)) == ([200], [], NO_MEASURES)


def test_node_without_a_bmc_returns_once_someone_has_powered_it_on():
    drill = play(f"3 replication; unplug pve02; type recover pve02 --accept replication; {RUN}")
    assert blockers(drill, "return pve02") == ["return.cannot-boot", "replication.overwrites-on-return"]
    run(drill, "replication disable 200-0")
    assert blockers(drill, "return pve02") == ["return.cannot-boot"]
    drill.play("boot pve02")
    drill.play("wait 60")
    run(drill, OVERWRITE)
    assert (at_home(drill), measures(drill)) == ([200], NO_MEASURES)


def test_disarmed_ha_holds_back_only_its_own_guests():
    drill = play(f"3 ha bmcs; {FENCE}; watch; type power on pve02; {RUN}; type ha disarm; {RUN}")
    assert "201, 202" in run(drill, "return pve02")["return.guests-stay"]
    assert at_home(drill) == [200]
    assert blockers(drill, "return pve02") == ["return.none-can-return"]


def test_protected_container_is_not_restarted():
    drill = play(f"3 bmcs; unplug pve01; type recover pve01; {RUN}")
    drill.deployment.protected = frozenset({100})
    drill.deployment.restart()
    hosts = drill.site.hosts_of(100)
    assert "100" in run(drill, "return pve01")["return.guests-stay"]
    assert drill.site.hosts_of(100) == hosts


def test_guest_that_does_not_start_ends_the_run_before_the_next_one_moves():
    drill = play(f"3 ha bmcs; {FENCE}; watch; unstartable 201 pve02; type return pve02; {RUN}")
    assert drill.request.state is State.FAILED
    assert at_home(drill) == [200]


def test_without_quorum_the_node_is_only_booted():
    drill = play(f"{FENCED}; unplug pve03")
    card = run(drill, "return pve02")
    assert ("return.only-boots" in card, OVERWRITES in card, disabled_jobs(drill)) == (True, False, ["200-0"])
    assert OVERWRITE in drill.fresh


def test_unreadable_jobs_refuse_the_boot():
    drill = play(FENCED)
    send = drill.deployment.nodes.send

    def fail_to_read_jobs(call, *arguments):
        result = send(call, *arguments)
        is_broken = call.argv == ("cat", "/etc/pve/replication.cfg") and call.node != "pve02"
        return replace(result, exit=1, stdout="", stderr="Input/output error") if is_broken else result

    drill.deployment.nodes.send = fail_to_read_jobs
    assert blockers(drill, "return pve02") == ["return.guests-unread"]


def test_node_that_died_while_drained_is_led_on_to_its_unfinished_run():
    drill = play("3 ha bmcs; type reboot pve02; approve; run 3 freeze pve02")
    assert drill.request.state is not State.SUCCEEDED
    run(drill, "recover pve02 --fence")
    drill.play("watch")
    run(drill, "return pve02")
    assert "return pve02" in drill.fresh
    run(drill, "return pve02")
    assert (at_home(drill), measures(drill)) == ([200, 201, 202], NO_MEASURES)


def test_recovery_that_the_bot_sees_only_after_the_rejoin_is_recorded_once():
    drill = play("3 ha; split pve01 pve03; watch; reconnect; watch; type status")
    assert "return pve02" in drill.fresh
    run(drill, "return pve02 --no-migrate")
    drill.play("watch")
    assert measures(drill) == NO_MEASURES


@pytest.mark.parametrize(("script", "button"), [("3 bmcs; unplug pve02", "power on pve02"), (FENCED, "return pve02")])
def test_alert_offers_a_boot_only_while_the_bmc_responds(script, button):
    drill = play(f"{script}; watch; bmc-fails pve02; watch")
    assert not any(line.startswith(button) for line in drill.fresh)
    drill.play("bmc-fails")
    drill.play("watch")
    assert button in drill.fresh


def test_guest_that_the_recovery_could_not_start_is_not_reported_as_fine():
    drill = play(f"3 replication bmcs; unstartable 200 pve01; {FENCE}; wait 60")
    assert "return.guests-unstarted" in run(drill, OVERWRITE)
    assert "back in service" not in drill.shown
    assert "guest start 200" in drill.fresh
    run(drill, "guest start 200")
    assert at_home(drill) == [200]


@pytest.mark.parametrize(
    ("script", "advice"),
    [
        (f"unplug pve02; type recover pve02 --abandon 200; {RUN}", "pvesr delete 200-0 --force"),
        (f"{FENCE}; unplug pve01", "impact pve01"),
    ],
)
def test_return_is_not_offered_for_what_it_cannot_finish(script, advice):
    drill = play(f"5 replication bmcs; {script}")
    run(drill, "return pve02")
    assert advice in drill.shown
    assert "return pve02" not in drill.fresh
    drill.play("watch")
    drill.play("type status --all")
    assert advice in drill.shown
    assert "return pve02" not in drill.fresh


NO_REPLICA_LEFT = (
    f"5 ha replication bmcs; type ha add 200 --accept replication; {RUN}; outdated-conf pve01; wait 180; "
    "unplug pve02; wait 360"
)


def test_guest_that_ha_moved_without_its_disks_is_named_with_the_way_back():
    drill = play(NO_REPLICA_LEFT)
    card = request(drill, OVERWRITE)
    assert "200 guest200 to pve03 without its disks, which are still on pve02" in card["return.disks-left-behind"]
    assert not any(finding.fix and "mv " in finding.fix.render("en") for finding in drill.request.plan.findings)

    drill.play("approve")
    drill.play("run")
    assert drill.request.why.render("en") == "pve02 is back, but HA has guests in the error state"
    assert "/etc/pve/nodes/pve02/qemu-server/" in drill.shown


def test_guest_that_cannot_start_anywhere_keeps_the_result_from_being_ok():
    drill = play("3 ha bmcs; unstartable 201 pve01 pve03; unplug pve02; wait 360")
    assert "return.disks-left-behind" not in run(drill, "return pve02")
    assert "ct:201 on pve0" in drill.shown
    assert drill.request.why.render("en") == "pve02 is back, but HA has guests in the error state"


def test_return_is_offered_for_a_job_only_while_its_target_is_a_member():
    aborted = "3 replication bmcs; unplug pve02; type recover pve02; approve; run 1+ boot pve02"
    drill = play(f"{aborted}; wait 180; unplug pve01; wait 180; type status")
    assert "return pve02" not in drill.fresh
    assert blockers(drill, "return pve02") == ["return.nothing-to-do"]
    assert "Job 200-0 cannot resume until pve01 is back" in drill.shown

    for event in ("boot pve01", "wait 180", "type status"):
        drill.play(event)
    assert "return pve02" in drill.fresh
    run(drill, "return pve02")
    assert measures(drill) == NO_MEASURES


def test_failed_forcing_of_quorum_offers_no_return():
    drill = play("3 ha bmcs; unplug pve02 pve03; type expected 1 --fence; approve; run 1+ boot pve02")
    assert list(drill.fresh) == ["diagnose"]
    assert blockers(drill, "return pve03") == ["return.not-powered-off"]


@pytest.mark.parametrize("outage", [f"{FENCE}; watch", f"type poweroff pve02; {RUN}"])
def test_boot_and_services_have_their_own_time_limits(outage):
    drill = play(f"3 ha replication bmcs; {outage}")

    def limits_s(line):
        request(drill, line)
        waits = [step for step in drill.request.plan.steps if step.wait and not step.on_bmc]
        drill.play("cancel")
        return [step.timeout_s for step in waits if "runs-machine" not in step.argv]

    assert limits_s("return pve02")[:2] == [1200, 600]
    assert set(limits_s("return pve02 --minutes 45")) == {2700}
    assert blockers(drill, "return pve02 --minutes 721") == ["reboot.invalid-minutes"]


def test_vms_with_the_host_cpu_return_to_an_equal_processor_in_one_request():
    drill = play(f"3 ha bmcs host-cpu; {FENCE}; watch")
    assert "200 guest200, 202 guest202" in run(drill, "return pve02")["return.compares-cpu"]
    assert at_home(drill) == [200, 201, 202]


def test_vms_with_a_generic_cpu_return_to_any_processor():
    drill = play(f"3 ha bmcs old-xeon; {FENCE}; watch")
    assert "return.compares-cpu" not in run(drill, "return pve02")
    assert at_home(drill) == [200, 201, 202]


@pytest.mark.parametrize(("outage", "back"), [(f"{FENCE}; watch", [201]), (f"type poweroff pve02; {RUN}", [])])
def test_different_processor_leaves_the_vms_for_a_second_request(outage, back):
    drill = play(f"3 ha bmcs host-cpu old-xeon; {outage}; type return pve02; {RUN}")
    assert (drill.request.state, at_home(drill)) == (State.FAILED, back)
    assert ("return pve02" in drill.fresh) == ("poweroff" in outage)  # then the VMs came from its processor
    assert "placement.cpu-differs" in run(drill, "return pve02")


def test_vm_that_does_not_fit_returns_after_the_advised_shutdown():
    drill = play(f"3 bmcs host-cpu old-xeon; {FENCE}; watch; type return pve02; {RUN}")
    assert "Shut them down" in drill.shown
    run(drill, "guest shutdown 200")
    assert "placement.cpu-differs" not in run(drill, "return pve02")


def test_card_warns_that_ha_does_not_wait_for_the_comparison():
    card = request(play(f"3 ha bmcs host-cpu node-rule; {FENCE}; watch"), "return pve02")
    assert "guest202" in card["placement.ha-ignores-cpu"]
    assert "guest202" not in card["return.compares-cpu"]


def test_node_that_dies_before_its_power_off_is_not_promised_a_boot():
    drill = play("3 ha bmcs; type poweroff pve02; approve; run 3 unplug pve02")
    assert "To power it on" not in drill.shown
    assert "Power it on and let it boot" in drill.shown
    drill.play("boot pve02")
    run(drill, "return pve02")


def test_an_outdated_node_cannot_show_that_nothing_is_left():
    split = "3 qdevice replication; split-corosync pve03; wait 180"
    drill = play(f"{split}; type poweroff pve02; wait 10; approve; run 2 freeze pve01 pve02; press return pve02")
    assert blockers(drill, "return pve02") == ["return.run-unknown"]
    with pytest.raises(UserError):  # None would end the reminders
        drill.deployment.bot.runner.workflow.reporter.reminder_report(drill.request.plan)


def test_guest_that_the_outage_left_locked_leads_to_its_repair_instead_of_a_refused_return():
    drill = play(SHARED)
    drill.site.cluster.change(lambda state: pmxcfs.write(state, "pve01", locks=((200, "migrate"),)))
    run(drill, "return pve02")
    assert "return pve02" not in drill.fresh
    drill.play("type status")
    assert ("return pve02" in drill.fresh, "stale locks" in drill.shown) == (False, True)
    assert blockers(drill, "return pve02") == ["return.none-can-return"]
    assert "stale locks" in drill.shown
    drill.play("wait 120")
    drill.play("type diagnose")
    assert "qm unlock 200" in drill.shown
