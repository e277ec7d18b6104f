"""A failure names its step and quotes the first real error. The migration logs are from Proxmox VE 9.2."""

from dataclasses import replace

import pytest

from bot.approvals.outcomes import describe_outcome, transition_for_step
from bot.approvals.request import Progress, State, StepRun
from bot.approvals.step_output import first_error, last_message, tail, with_first_error_last
from bot.core.i18n import verbatim
from bot.core.step_ticket import TOO_LATE
from bot.store.ledger.outputs import TAIL_CHARS
from tests.approvals.helpers import DKMS, KERNEL_HOOK
from tests.support.builders import make_plan, make_request

HEALTHY = """\
2026-12-25 01:43:21 checking/canceling old backup job failed - VM 102 qmp command 'query-backup' failed
2026-12-25 01:43:21 starting migration of VM 102 to node 'pve03' (10.77.0.13)
Setting up libgpg-error0:amd64 (1.51-4) ...
Unpacking liberror-perl (0.17030-1) ...
W: Some hook said: error: ignored
"""
CD_ROM = "can't migrate local disk 'local:iso/a.iso': local cdrom image"
SCAN = "ERROR: Problem found while scanning volumes - can't migrate VM - check log"
ABORTED = "ERROR: migration aborted (duration 00:00:00): Can't connect to destination address using public key"
FULL = "cp: error writing '/var/tmp/espmounts/1234-ABCD/initrd.img': No space left on device"


@pytest.mark.parametrize(
    ("output", "error"),
    [
        (KERNEL_HOOK, DKMS),
        (f"{FULL}\r\ndpkg: error processing package proxmox-ve (--configure):\r\n", FULL),
        (
            "dpkg: error processing archive a.deb (--unpack):\n trying to overwrite '/a'\nE: Sub-process failed\n",
            "dpkg: error processing archive a.deb (--unpack): trying to overwrite '/a'",
        ),
        ("E: Failed to fetch a.deb  404  Not Found\nE: Unable to fetch\n", "E: Failed to fetch a.deb  404  Not Found"),
        (f"2026-12-25 01:51:00 {ABORTED}\nmigration aborted\n", ABORTED),
        (f"2026-12-25 01:43:09 {CD_ROM}\n2026-12-25 01:43:09 {SCAN}\nERROR: aborted\n", f"{CD_ROM} · {SCAN}"),
        ("", ""),
    ],
)
def test_first_error(output, error):
    assert first_error(HEALTHY + output) == error


def test_the_first_error_survives_when_only_the_tail_is_stored():
    output = KERNEL_HOOK + "dpkg: error processing package a (--configure):\n dependency problems\n" * 1_000
    assert first_error(with_first_error_last(output)[-TAIL_CHARS:]) == DKMS
    assert with_first_error_last(KERNEL_HOOK) == KERNEL_HOOK


def test_last_message_skips_a_successful_wait_for_a_lock():
    # `qm snapshot` of Proxmox VE 9.2, whose VM was stopped during the freeze.
    output = (
        "guest-fsfreeze-thaw problems - VM 99980 not running\n\nVM 99980 not running\ntrying to acquire lock...\n OK\n"
    )
    assert last_message(output) == "VM 99980 not running"


def test_the_last_message_includes_the_line_before_a_scripts_trailer():
    assert last_message("a\nb\nSTOPPED with exit code 1 while c\n") == "b · STOPPED with exit code 1 while c"


@pytest.mark.parametrize(
    ("limit", "shown"), [(12, "one\ntwo\nsix\n"), (11, "two\nsix\n"), (8, "two\nsix\n"), (2, "x\n")]
)
def test_tail_cuts_at_line_ends(limit, shown):
    assert tail("one\ntwo\nsix\n", limit) == shown


@pytest.mark.parametrize(
    ("progress", "output", "quoted"),
    [
        (Progress.FAILED, KERNEL_HOOK, f"First error: {DKMS}"),
        (Progress.FAILED, "VM is locked (snapshot)\n", "Last output: VM is locked (snapshot)"),
        (Progress.REFUSED, "host name: pve02; approved: pve01\n", "Last output: host name: pve02; approved: pve01"),
    ],
)
def test_the_outcome_names_the_step_and_quotes_output_that_stays_out_of_the_ledger(progress, output, quoted):
    plan, run = make_plan(), StepRun(0, progress, exit=255, output=output)
    plan = replace(plan, steps=(replace(plan.steps[0], title=verbatim("Migrate VM 101")),))
    request = make_request(state=State.RUNNING, made=plan, steps=(run,))
    why = transition_for_step(request, run).why
    assert why.render("en").startswith("Migrate VM 101: ")
    assert describe_outcome(replace(request, why=why)).render("en") == f"{why.render('en')}\n{quoted}"


@pytest.mark.parametrize(("output", "blames_clock"), [("no room for guest 100\n", False), (f"{TOO_LATE}\n", True)])
def test_refusal_blames_the_clock_only_if_the_deadline_was_missed(output, blames_clock):
    run = StepRun(0, Progress.REFUSED, output=output)
    why = transition_for_step(make_request(state=State.RUNNING, steps=(run,)), run).why
    assert ("clock" in why.render("en")) is blames_clock
