"""The buttons of a guest that is down, which are the same in a report, an overview and an alert."""

from collections.abc import Iterable
from typing import Protocol

from bot.core.action import Subject
from bot.core.attachments import NavButton
from bot.core.i18n import Text
from bot.core.wording.evidence_links import guest_report

DIED = "guest.died"
START_FAILED = "guest.start-failed"
LEFT_DOWN = "guest.left-down"
STOPPED = "guest.stopped-without-task"
PAUSED = "guest.paused-without-task"
AWAITS_RESTORE = "recovery.guest-not-restored"
DOWN_CODES = frozenset({DIED, START_FAILED, LEFT_DOWN, STOPPED, PAUSED})
_START_LINE, _RESUME_LINE = "guest start ", "guest resume "


class Shown(Protocol):
    """A finding, or an alert's issue."""

    @property
    def code(self) -> str: ...
    @property
    def command(self) -> str: ...
    @property
    def subject(self) -> Subject | None: ...


def is_down_guest(finding: Shown) -> bool:
    """Return False for a failed start of several guests, which 0.10.0 may have stored."""
    return finding.code in DOWN_CODES and finding.subject is not None and len(finding.subject.guests) == 1


def replace_refused(finding: Shown) -> str:
    """Return the command that takes the place of a refused one: a down guest's details, which say what it lacks."""
    if finding.code == AWAITS_RESTORE and finding.subject:  # its restore points have a form for another place
        return f"backups {finding.subject.guests[0]}"
    is_start = is_down_guest(finding) and finding.command.startswith((_START_LINE, _RESUME_LINE))
    return guest_report(finding.command.split()[2]) if is_start else ""


def list_guest_buttons(findings: Iterable[Shown], *, is_error_quoted: bool) -> list[tuple[NavButton, ...]]:
    """Return a row for each down guest. Unless its error is quoted beside them, the row begins with the way to it."""
    down = [(finding, finding.subject.guests[0]) for finding in findings if finding.subject and is_down_guest(finding)]
    rows = []
    for finding, vmid in down:
        buttons = []
        argument = str(vmid)
        if finding.command.startswith("guests "):
            buttons.append(NavButton(_DETAILS.format(vmid=argument), finding.command))
        elif finding.code not in {STOPPED, PAUSED} and not is_error_quoted:
            buttons.append(NavButton(_DETAILS.format(vmid=argument), guest_report(vmid)))
        if finding.command.startswith((_START_LINE, _RESUME_LINE)):
            verb = _RESUME if finding.code == PAUSED else _START
            buttons.append(NavButton(verb.format(vmid=argument), finding.command))
            argument = finding.command.split()[2]  # its name, if standalone hosts share the VMID
        label = _MEANT_TO_BE_OFF if len(down) == 1 else _GUEST_MEANT_TO_BE_OFF.format(vmid=str(vmid))
        rows.append((*buttons, NavButton(label, f"guests dismiss {argument}")))
    return rows


_DETAILS = Text("Guest {vmid}")
_START = Text("Start {vmid}")
_RESUME = Text("Resume {vmid}")
_MEANT_TO_BE_OFF = Text("Meant to be off")
_GUEST_MEANT_TO_BE_OFF = Text("Meant to be off: {vmid}")
