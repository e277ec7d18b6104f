"""What the log of a snapshot or backup says about freezing and thawing its guest. The task ends OK either way.

The wordings are those of qemu-server 8.4.10 and 9.2.6 (QemuConfig.pm, QemuServer/Agent.pm, VZDump/QemuServer.pm) and
pve-container 6.1.10 (LXC/Config.pm, LXC/Command.pm). Version 8 logs an agent's silence, but not its refusals.
"""

import re
import shlex
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import ClassVar, Self

from bot.cluster.pve.guests.addresses import AddressGap, GuestAddresses
from bot.cluster.pve.guests.index import GuestEntry
from bot.cluster.pve.guests.needs import require_grep_output
from bot.cluster.pve.resources import LXC
from bot.cluster.pve.tasks.history import BACKUP, DIRECTORY, TaskEntry
from bot.core.action import CommandResult, Finding, ParseError, Severity, Subject
from bot.core.command_patterns import TASK_LOG, CommandPattern
from bot.core.finding_traits import FindingTrait
from bot.core.guest_selector import guest_type
from bot.core.i18n import Text
from bot.core.masks import Masks
from bot.core.names import NodeName
from bot.core.output.failure_cause import is_labelled, message_lines, shorten, without_label
from bot.core.wording.guest_label import guest_label
from bot.core.wording.suggestion import Suggestion

FREEZE_LINES = (
    "freez|thaw|Agent is not running|command socket|^command failed: |^snapshot create failed|^ERROR: "
    "|^INFO: (Starting Backup of VM|starting backup via|started backup task)"
)
"""For `grep -E` or Perl: the lines of a log that `FreezeLog.parse` needs."""
THAW_TROUBLE = (
    "thaw problems|thaw' failed|unable to thaw|fsthaw '|already frozen|ERROR: Agent error|command socket"
    r"|command failed: |thaw' command\nERROR: unable to open monitor socket"
)
"""Literals, which Perl finds quickly. A log without any of them has no `FreezeLog.thaw_errors`."""
SAVES_RAM = "saving VM state and RAM"

_LOG_LINE = re.compile(rf"{DIRECTORY}/[0-9A-Fa-f]/(UPID:(?:[^:\s]*:){{7}}):(.*)")
_BACKUP_START = re.compile(r"Starting Backup of VM (\d+) ")
_TASK_FAILURE = re.compile(r"snapshot create failed|ERROR: Backup of VM \d+ failed|TASK ERROR")
_SKIP = r"skipping guest(?: filesystem freeze -|-agent 'fs-freeze',) "
# Version 9 logs "disabled" for every VM without the agent option.
_DISABLED = re.compile(_SKIP + "(?:disabled|agent not configured) in VM options")
_ALREADY_FROZEN = re.compile(_SKIP + "already frozen")
_FREEZE_ERROR = re.compile(
    _SKIP + r"|(?i:QEMU Guest Agent is not running)|unable to freeze guest fs|querying status after freezing"
    r"|guest-fsfreeze-freeze problems|VM \d+ \w+ command 'guest-fsfreeze-freeze' failed|fsfreeze '.*' failed"
)
_THAW_ERROR = re.compile(
    r"guest-fsfreeze-thaw problems|VM \d+ \w+ command 'guest-fsfreeze-thaw' failed|(?:Agent error: )?unable to thaw"
    r"|fsthaw '.*' failed"
    # LXC's errors do not name the command. A container's failed freeze fails the task, and is logged after that.
    r"|command failed: |(?:failed to|short) [a-z ]+ command socket"
)
# vzdump logs these without naming the command. Any other error after its thaw is the backup's own.
_UNNAMED_ERRORS = ("Agent error", "unable to open monitor socket")
_MOUNT_POINT = re.compile(r"fsthaw '(/proc/\d+/root/.*)' failed")
# The VM is off, or the mount point was not frozen.
_NOTHING_TO_THAW = re.compile(r"VM \d+ not running|^fsthaw .* Invalid argument$")
# Windows has thawed by itself, before the copy was made (QEMU, qga/vss-win32/requester.cpp).
_THAWED_EARLY = "fsfreeze is limited up to"
_AGENT_REFUSALS = ("fsfreeze hook", "has been disabled", "has not been found")


@dataclass(frozen=True)
class FreezeLog:
    """The lines of a task's log that report each case.

    Attributes:
        disabled: The VM's options ask for no freeze.
        freeze_error: The freeze was skipped for another reason, or failed.
        thaw_errors: The thaw failed, or the VM was frozen before the task, which then does not thaw it.
    """

    disabled: str = ""
    freeze_error: str = ""
    thaw_errors: tuple[str, ...] = ()

    @classmethod
    def parse(cls, log: str, vmid: int) -> Self:
        """Read a snapshot's log, or the part of vzdump's that is about `vmid`."""
        disabled = freeze_error = previous = ""
        thaw_errors = []
        for line in _lines_about(log, vmid):
            message = shorten(without_label(line))
            is_unnamed_error = (
                is_labelled(line) and message.startswith(_UNNAMED_ERRORS) and "'fs-thaw' command" in previous
            )
            if _DISABLED.match(message):
                disabled = message
            elif _THAWED_EARLY in message:
                freeze_error = freeze_error or message
            elif is_unnamed_error or _THAW_ERROR.match(message) or _ALREADY_FROZEN.match(message):
                was_never_frozen = any(words in freeze_error and words in message for words in _AGENT_REFUSALS)
                if not (was_never_frozen or _NOTHING_TO_THAW.search(message)):
                    thaw_errors.append(message)
            elif _FREEZE_ERROR.match(message):
                freeze_error = freeze_error or message
            previous = line
        return cls(disabled, freeze_error, tuple(thaw_errors))


@dataclass(frozen=True)
class FreezeLogs:
    """The `FREEZE_LINES` of some tasks, by UPID."""

    COMMAND: ClassVar = ("grep", "-aHE", f"{FREEZE_LINES}|^{SAVES_RAM}")
    MAX_BYTES: ClassVar[int] = 16 << 20
    # A job's notes, or those that a hook script sets, can mention a freeze.
    MASKS: ClassVar[Masks] = Masks(
        hidden=(r"(?:starting new backup job|update VM \d+): \K.+",), free_text=(r"^[^:\n]*(?::[^:\n]*){7}::\K.+",)
    )
    ALLOWED_COMMANDS: ClassVar = (CommandPattern(COMMAND, repeated=(TASK_LOG,)),)

    by_upid: Mapping[str, list[str]] = field(default_factory=dict)

    @staticmethod
    def argv(tasks: Iterable[TaskEntry]) -> tuple[str, ...]:
        return (*FreezeLogs.COMMAND, *(task.log_path for task in tasks))

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        require_grep_output(output)
        by_upid: dict[str, list[str]] = {}
        for number, line in enumerate(filter(None, output.stdout.split("\n")), 1):
            if not (match := _LOG_LINE.fullmatch(line)):
                raise ParseError(f"line {number}: {line[:80]!r}")
            by_upid.setdefault(match[1], []).append(match[2])
        return cls(by_upid)

    def of(self, task: TaskEntry, vmid: int) -> FreezeLog | None:
        """Return None for a backup of other guests, and for a snapshot with RAM, which needs no freeze."""
        log = "\n".join(self.by_upid.get(task.upid, ()))
        if SAVES_RAM in log or (task.type == BACKUP and str(vmid) not in _BACKUP_START.findall(log)):
            return None
        return FreezeLog.parse(log, vmid)


@dataclass(frozen=True)
class FailedThaw:
    """The signs that a running guest is frozen. Its agent's answer decides; without one, the log does.

    Attributes:
        errors: The `FreezeLog.thaw_errors` of its last task that has any.
        gap: Why its agent did not answer a query. None for a container, and `BUSY` if it was not asked.
    """

    errors: tuple[str, ...] = ()
    gap: AddressGap | None = None

    def describe(self, guest: GuestEntry) -> Iterator[Finding]:
        is_confirmed = guest.kind == LXC or self.gap in {AddressGap.FROZEN, AddressGap.NO_ANSWER}
        if not is_confirmed and self.gap is not AddressGap.BUSY:
            return
        for line in self.errors:
            finding = _describe_failed_thaw(guest, line)
            if not is_confirmed:
                text = MAY_BE_FROZEN.format(**finding.text.values)
                fix = _THAW_LATER.format(vmid=guest.id)
                finding = replace(finding, level=Severity.WARNING, text=text, fix=fix, command="")
            elif guest.kind == LXC:
                finding = replace(finding, fix=_ENDS_WITH_NEXT_TASK)
            elif self.gap is AddressGap.NO_ANSWER:
                finding = replace(finding, fix=REVIVE_AGENT.format(vmid=guest.id), command="")
            yield finding
        if self.gap is AddressGap.FROZEN and not self.errors:
            yield offer_thaw(FROZEN, guest)


def parse_failed_thaws(lines: Iterable[str], replies: Iterable[str], output: CommandResult) -> dict[int, FailedThaw]:
    """Parse the records of failed_thaws.pl, without their first word."""
    logs: dict[tuple[int, int], str] = {}
    for row in lines:
        id_, task, line = row.split(" ", 2)
        key = int(id_), int(task)
        logs[key] = f"{logs.get(key, '')}{line}\n"
    thaws: dict[int, FailedThaw] = {}
    for (vmid, _), log in sorted(logs.items()):
        if errors := FreezeLog.parse(log, vmid).thaw_errors:
            thaws.setdefault(vmid, FailedThaw(errors))
    for row in replies:
        id_, _, reply = row.partition(" ")
        gap = GuestAddresses.parse(replace(output, stdout=reply)).gap
        thaws[int(id_)] = replace(thaws.get(int(id_), FailedThaw()), gap=gap)
    return thaws


def _lines_about(log: str, vmid: int) -> Iterator[str]:
    is_about_guest = True
    for line in message_lines(log):
        if start := _BACKUP_START.match(line):
            is_about_guest = int(start[1]) == vmid
        elif _TASK_FAILURE.match(line):
            is_about_guest = False
        elif is_about_guest:
            yield line


def check_freeze(log: str, guest: GuestEntry, *, has_copy: bool) -> list[Finding]:
    """Return the worst first: a Problem for a failed thaw, a warning for a failed freeze, a note for a disabled one.

    Without `has_copy`, the task made no snapshot or backup, so only the thaw matters.
    """
    logged = FreezeLog.parse(log, guest.id)
    findings = [_describe_failed_thaw(guest, line) for line in logged.thaw_errors]
    if guest.kind != LXC:  # a request's card and the shell do not show a result's fixes
        findings = [replace(finding, text=_RUN_THAW.format(**finding.text.values), fix=None) for finding in findings]
    if has_copy and logged.freeze_error:
        text = _NOT_FROZEN.format(guest=_label(guest), line=logged.freeze_error)
        fix = None if guest.kind == LXC else _CHECK_AGENT
        findings.append(Finding(Severity.WARNING, text, fix, subject=_subject(guest)))
    elif has_copy and logged.disabled:
        text = _FREEZE_DISABLED.format(guest=_label(guest), line=logged.disabled)
        findings.append(Finding(Severity.NOTE, text, subject=_subject(guest)))
    return findings


def _describe_failed_thaw(guest: GuestEntry, line: str) -> Finding:
    if guest.kind != LXC:
        return offer_thaw(NOT_THAWED.format(line=line), guest)
    values = {"guest": _label(guest), "node": guest.node, "vmid": guest.id, "line": line}
    text = _CONTAINER_NOT_THAWED.format(**values, command=_container_command(guest, line))
    return Finding(Severity.BAD, text, subject=_subject(guest))


def offer_thaw(text: Text, guest: GuestEntry) -> Finding:
    text = text.format(guest=_label(guest), node=guest.node, vmid=guest.id)
    fix = _THAW.format(vmid=guest.id)
    return Finding(Severity.BAD, text, fix, command=f"guest thaw {guest.id}", subject=_subject(guest))


def _container_command(guest: GuestEntry, line: str) -> str:
    if mount_point := _MOUNT_POINT.match(line):
        return f"fsfreeze --unfreeze {shlex.quote(mount_point[1])}"
    return f"lxc-unfreeze -n {guest.id}"


def _label(guest: GuestEntry) -> str:
    return f"{guest_type(guest.kind)} {guest_label(guest.id, guest.name)}"


def _subject(guest: GuestEntry) -> Subject:
    return Subject((NodeName(guest.node),), (guest.id,))


NOT_THAWED = Text(
    "{guest} was not thawed on {node}, and may be unable to write. Log: “{line}”",
    code="guest.thaw-failed",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
).format(vmid=0)  # a part of the alert's key
_RUN_THAW = (
    Text("{guest} was not thawed, and may be unable to write. Run `{suggestion}`. Log: “{line}”")
    .suggest("guest thaw {vmid}")
    .with_code(NOT_THAWED.code)
)
_CONTAINER_NOT_THAWED = Text(
    "{guest} was not thawed, and may be unable to write. On {node}, run `{command}`. Log: “{line}”"
).with_code(NOT_THAWED.code)
MAY_BE_FROZEN = Text(
    "A snapshot or backup did not thaw {guest} on {node}. Log: “{line}”",
    code="guest.may-be-frozen",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
FROZEN = Text(
    "{guest} on {node} cannot write: its guest agent has frozen its file systems",
    code="guest.frozen",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
).format(vmid=0)
_NOT_FROZEN = Text(
    "{guest} was not frozen, so this copy is only crash-consistent, as after a power cut: “{line}”",
    code="guest.freeze-failed",
    traits=FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_GUESTS | FindingTrait.SHOWN_TO_DELEGATES,
)
_FREEZE_DISABLED = Text(
    "{guest} is not set up for a freeze by the guest agent, so this copy is only crash-consistent: “{line}”",
    code="guest.freeze-disabled",
    traits=FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_GUESTS | FindingTrait.SHOWN_TO_DELEGATES,
)
_ENDS_WITH_NEXT_TASK = Text(
    "The bot cannot see a thaw by hand, and reports this until the container's next start, snapshot or backup"
)
_CHECK_AGENT = Text("For a consistent copy, check the QEMU guest agent inside the VM, then make another")
_THAW = Text("To let it write again without loss of data: {suggestion}").suggest("guest thaw {vmid}")
_THAW_LATER = Text("If it is still frozen once no task needs its guest agent: {suggestion}").suggest(
    "guest thaw {vmid}", has_button=False
)
REVIVE_AGENT = (
    Text("Restart the guest agent from the VM's console, then run `{suggestion}`. As a last resort: {reset}")
    .suggest("guest thaw {vmid}", has_button=False)
    .format(reset=Suggestion("guest reboot {vmid} --force", has_button=False))
)
