"""`/pve-cluster guests`: list the VMs and containers, or show one."""

from bot.actions.guests import dismiss
from bot.actions.guests.detail_reads import followup_reads
from bot.actions.guests.facts import Facts, GuestsArgs
from bot.actions.guests.report import report
from bot.core.action import Action, Subcommand
from bot.core.i18n import Text
from bot.core.traits import Trait

SUMMARY = Text("List VMs and containers, or show one by VMID or name")
HELP = Text(
    "Guests with problems come first. States are those that pvestatd publishes every 10 s. A guest on an offline node "
    "is shown as unknown, because an isolated node may still run it."
)

ACTION = Action(
    name="guests",
    group="guests",
    summary=SUMMARY,
    traits=Trait.BUTTONS_NAME_CLUSTER | Trait.TRIES_BUTTONS,
    help=HELP,
    subcommands=(
        Subcommand(
            name="guests",
            button_label=Text("Details"),
            summary=SUMMARY,
            examples=(
                "guests",
                "guests 101",
                "guests --tag prod",
                "guests --node pve02",
                "guests --sort cpu",
                "guests --snapshots",
            ),
            args=GuestsArgs,
            facts=Facts,
            followup_reads=followup_reads,
            report=report,
        ),
        dismiss.SUBCOMMAND,
    ),
)
