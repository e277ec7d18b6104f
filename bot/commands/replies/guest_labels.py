"""Find the label in words that a subcommand for a guest declares for its buttons."""

from dataclasses import dataclass

from bot.commands.plans.parsed_commands import reduce_command
from bot.commands.replies.button_commands import parse_button
from bot.core.i18n import Text
from bot.core.introspect import argument_value
from bot.core.plan import Plan


@dataclass(frozen=True)
class GuestLabel:
    """A button's `text`, and its `guests` as the command spells them. It `is_for_plan` if that has only this guest."""

    text: Text
    guests: str
    is_for_plan: bool


def find_guest_label(line: str, plan: Plan) -> GuestLabel | None:
    """Return None also for a command with a further argument, which a label would hide."""
    command = parse_button(line)
    if command is None:
        return None
    subcommand = command.subcommand
    label = subcommand.force_label if argument_value(command.args, "force") else subcommand.button_label
    if label is None or command.dry_run:
        return None
    parsed = reduce_command(command, plan.cluster, plan.preconditions)
    if parsed.arguments.keys() - {"force"} != {"guest"}:
        return None
    is_for_plan = plan.action == "guest" and parsed.guests == {plan.preconditions.get("vmid")}
    return GuestLabel(label, command.args.guest, is_for_plan)
