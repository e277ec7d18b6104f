"""Guards that a test removes from the bot, to show that the drills notice."""

import re
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from unittest.mock import patch

from bot.actions import status
from bot.actions.guest import copies
from bot.actions.guest.backup import protection
from bot.actions.guest.restore import checks as restore_checks
from bot.actions.guest.restore import leftovers
from bot.actions.ha import shutdown
from bot.actions.links import remove
from bot.actions.power import on
from bot.actions.recover import args as recover_args
from bot.actions.recover.recovery import Recovery
from bot.actions.return_node import plan as return_plan
from bot.cluster import overwrites, room
from bot.cluster.changes import off_proof
from bot.cluster.health import overview as health_overview
from bot.cluster.health.guests import frozen, should_run
from bot.cluster.operations import ha_effects, start_check
from bot.cluster.operations.maintenance import scripts
from bot.cluster.operations.reboot.leftovers import Leftovers
from bot.cluster.operations.restore import step as restore_step
from bot.cluster.quorum import outdated
from bot.commands.replies import button_check
from bot.services import buttons, lapsed_offers
from bot.services.execution import pending_requests, runner


def _no_findings(*_args, **_options):
    return iter(())


def _without_node_verdict():
    """Let a node that is on pass for off. The statement goes too, because an honest approver would stop the request."""
    yield patch.object(off_proof, "check_power", _no_findings)
    yield patch.object(off_proof, "ask_about_accepted", lambda _verdicts: None)
    yield patch.object(off_proof, "unverified_nodes", lambda verdicts: [v.node for v in verdicts if v.bmc is None])


def _without_boot_check():
    yield patch.object(on, "check_boot", _no_findings)


def _without_start_check():
    """End a move when the guest arrives."""
    probe, count = re.subn(rf".*{re.escape(scripts.NOT_STARTED_YET)}.*\n", "", scripts._PROBE)
    assert count == 1
    yield patch.object(scripts, "_PROBE", probe)
    yield patch.object(Leftovers, "check_moves_ended", _no_findings)


def _without_recheck():
    for module in (runner, pending_requests):
        yield patch.object(module, "stale_reason", lambda _approved, _now: None)


def _without_last_link_check():
    yield patch.object(remove, "_check_other_links", _no_findings)


def _without_early_start_check():
    yield patch.object(outdated, "_ends_wait", return_value=False)


def _without_overwrite_question():
    """Warn of the loss, but ask nothing."""
    yield patch.object(overwrites, "_IS_SAVED", None)


def _without_doubt_about_copies():
    """Suspect a copy only of a guest whose recovery is on record."""
    find_doubt = copies._find_doubt

    def find_recovery(guest, verdict):
        doubt = find_doubt(guest, verdict)
        return doubt if doubt is copies.WAS_THERE else None

    yield patch.object(copies, "_find_doubt", find_recovery)


def _without_ha_forecast():
    yield patch.object(ha_effects, "check_reactions", return_value=[])


def _without_disabled_jobs():
    yield patch.object(recover_args.Args, "gives_up_disks", True)


def _without_kept_disks():
    yield patch.object(return_plan.Args, "gives_up_disks", True)


def _without_rule_for_room():
    """Let everything fit, both when it is planned and in the step's guard."""
    yield patch.object(room.Room, "verdict", room.Verdict.FITS)
    yield patch.object(room.Pools, "require_room", return_value=())


def _without_backup_protection():
    yield patch.object(protection, "_would_displace", return_value=False)


def _without_clean_stop():
    """Leave the shutdown to HA."""
    yield patch.object(shutdown, "_guest_to_stop", return_value=None)


def _without_restart_check():
    yield patch.object(start_check, "check_own_start", _no_findings)


def _without_link_warnings():
    """Let `status` see only the Problems of links."""
    yield patch.object(status, "check_overview", health_overview.check_for_plans)


def _without_down_guests():
    """Excuse every stop, in the reports too, so that only the simulator knows better."""
    yield patch.object(should_run.StoppedGuest, "should_run", False)


def _without_failed_thaws():
    yield patch.object(frozen, "find_frozen_guests", _no_findings)


def _without_button_trials():
    yield patch.object(button_check.ButtonCheck, "passes", return_value=True)


def _without_command_rights():
    yield patch.object(buttons.ButtonGate, "may_run", return_value=True)


def _without_decision_rights():
    yield patch.object(buttons.ButtonGate, "may_decide", return_value=True)


def _without_lapsing_replies():
    yield patch.object(
        lapsed_offers.LapsedOffers,
        "follow",
        lambda _self, request, offered, _since_us: replace(request, next_steps=offered),
    )


def _without_isolation():
    """Restore a copy with all its settings, as for a guest that returns."""
    yield patch.object(restore_step, "COPY", restore_step.RETURN)


def _without_clean_vmid():
    """Give a copy the lowest VMID that no guest has, as the web interface does."""
    yield patch.object(leftovers.Vmids, "left_of", return_value=[])
    yield patch.object(leftovers.Vmids, "find_clean", lambda vmids: vmids.traces.find_unused(set(vmids.in_use)))


def _without_stopped_replication():
    """Let a job run for a guest that was abandoned, both after `recover` and in the checks of its restore."""
    find_jobs = Recovery.jobs_to_stop.func

    def find_other_jobs(recovery):
        return tuple(job for job in find_jobs(recovery) if job.guest not in recovery.args.abandoned_ids)

    yield patch.object(Recovery, "jobs_to_stop", property(find_other_jobs))
    yield patch.object(restore_checks, "_check_return", _no_findings)
    yield patch.object(restore_step, "_count_jobs", return_value="echo 0")


MUTANTS = {
    "node-verdict": _without_node_verdict,
    "boot-check": _without_boot_check,
    "start-check": _without_start_check,
    "recheck": _without_recheck,
    "last-link": _without_last_link_check,
    "early-start": _without_early_start_check,
    "overwrite-question": _without_overwrite_question,
    "silent-node": _without_doubt_about_copies,
    "ha-forecast": _without_ha_forecast,
    "disabled-jobs": _without_disabled_jobs,
    "kept-disks": _without_kept_disks,
    "room": _without_rule_for_room,
    "backup-protection": _without_backup_protection,
    "clean-stop": _without_clean_stop,
    "restart-check": _without_restart_check,
    "link-warnings": _without_link_warnings,
    "down-guests": _without_down_guests,
    "failed-thaws": _without_failed_thaws,
    "button-trials": _without_button_trials,
    "command-rights": _without_command_rights,
    "decision-rights": _without_decision_rights,
    "lapsing-replies": _without_lapsing_replies,
    "isolation": _without_isolation,
    "clean-vmid": _without_clean_vmid,
    "restored-jobs": _without_stopped_replication,
}


@contextmanager
def remove_guard(name):
    with ExitStack() as stack:
        for patcher in MUTANTS[name]():
            stack.enter_context(patcher)
        yield
