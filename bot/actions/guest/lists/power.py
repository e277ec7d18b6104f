"""Start, resume, shut down or reboot a list of guests."""

from collections.abc import Iterator
from typing import ClassVar

from bot.actions.guest import force, reboot, resume, shutdown, start, timed_force
from bot.actions.guest.facts import Selected
from bot.actions.guest.lists.parts import as_argument, format_labels
from bot.actions.guest.lists.request import ListRequest
from bot.actions.guest.reads import RUNNING, STOPPED
from bot.cluster.operations.evacuate.plan import RUN
from bot.cluster.placement.capacity import Intake
from bot.cluster.placement.messages import format_guests
from bot.core.action import Finding, Severity
from bot.core.delegate_findings import for_delegates
from bot.core.i18n import Text, suggest
from bot.core.wording.sizes import format_bytes


class StartList(ListRequest):
    SUBCOMMAND = start.SUBCOMMAND
    SUMMARY = start.SUMMARY
    DONE = Text("Started: {guests}")

    def is_in_wanted_state(self, guest: Selected) -> bool:
        return guest.status == RUNNING and guest.ha_state in {"", "started"}

    def check_together(self) -> Iterator[Finding]:
        models = {part.guest.node: part.guest.facts.model for part in self.parts}
        for node, model in models.items():
            vmids = [part.guest.id for part in self.parts if part.guest.node == node]
            guests = [*filter(None, map(model.guest, vmids))]
            needed = sum(guest.memory for guest in guests)
            free = Intake(model, node).free_memory
            if len(guests) > 1 and node in model.resources.nodes and needed > free:
                sizes = {"free": format_bytes(free), "most": format_bytes(needed)}
                yield Finding(Severity.WARNING, _LOW_MEMORY.format(node=node, guests=format_guests(guests), **sizes))

    def undo(self) -> Text:
        return RUN.format(line=suggest(f"guest shutdown {as_argument(self.parts[::-1])}"))


class ResumeList(ListRequest):
    SUBCOMMAND = resume.SUBCOMMAND
    SUMMARY = resume.SUMMARY
    DONE = Text("Resumed: {guests}")

    def is_in_wanted_state(self, guest: Selected) -> bool:
        return guest.status == RUNNING and guest.state is not None and guest.state.has_monitor

    def undo(self) -> Text:
        return resume.NO_UNDO


class _ForcibleList(ListRequest):
    FORCED_SUMMARY: ClassVar[Text]
    TIMED_SUMMARY: ClassVar[Text]

    def summary(self) -> Text:
        guests = format_labels(self.parts)
        nodes = ", ".join(dict.fromkeys(part.guest.node for part in self.parts))
        if timed_force.is_timed(self.args):
            return self.TIMED_SUMMARY.format(guest=guests, node=nodes, seconds=self.args.timeout_s)
        if force.is_forced(self.args):
            return self.FORCED_SUMMARY.format(guest=guests, node=nodes)
        return super().summary()


class ShutdownList(_ForcibleList):
    SUBCOMMAND = shutdown.SUBCOMMAND
    SUMMARY = shutdown.SUMMARY
    FORCED_SUMMARY = force.STOP_SUMMARY
    TIMED_SUMMARY = timed_force.SHUTDOWN_SUMMARY
    DONE = Text("Shut down: {guests}")

    def is_in_wanted_state(self, guest: Selected) -> bool:
        if force.outlasts_shutdown(self.args, guest):
            return False
        return guest.status == STOPPED and guest.ha_state in {"", "stopped", "disabled"}

    def undo(self) -> Text:
        return RUN.format(line=suggest(f"guest start {as_argument(self.parts[::-1])}"))


class RebootList(_ForcibleList):
    SUBCOMMAND = reboot.SUBCOMMAND
    SUMMARY = reboot.SUMMARY
    FORCED_SUMMARY = force.RESET_SUMMARY
    TIMED_SUMMARY = timed_force.REBOOT_SUMMARY
    DONE = Text("Restarted: {guests}")

    def is_in_wanted_state(self, _guest: Selected) -> bool:
        return False

    def undo(self) -> Text:
        return reboot.NO_UNDO


_LOW_MEMORY = for_delegates(
    Text(
        "{node} has {free} of memory free, and {guests} may together use up to {most}", code="guest.low-memory-together"
    ),
    Text("The node may not have enough free memory if the guests use all of theirs"),
)
