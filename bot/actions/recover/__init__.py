"""`/pve-cluster recover NODE`: move the guests of a dead node to nodes that have their disks, and start them."""

from bot.actions.recover import checks, plan, report
from bot.actions.recover.args import Args
from bot.actions.recover.facts import Facts, followup_facts
from bot.actions.recover.recovery import Recovery
from bot.core.action import Action, Change, Subcommand
from bot.core.i18n import Text
from bot.core.traits import Trait

SUMMARY = Text("Start a dead node's guests on other nodes")
ACTION = Action(
    name="recover",
    group="guests",
    summary=SUMMARY,
    traits=Trait.HANDLES_SILENT_NODE,
    subcommands=(
        Subcommand(
            name="recover",
            summary=SUMMARY,
            form_title=Text("Recover a node's guests"),
            examples=(
                "recover pve03 --dry-run",
                "recover pve03 --fence",
                "recover pve03 --start all",
                "recover pve03 --guests 300,302 --to pve01",
            ),
            args=Args,
            facts=Facts,
            followup_reads=followup_facts,
            report=report.report,
            change=Change(
                receivers=lambda args, facts: [move.target.node for move in Recovery(args, facts).moves],
                moved_guests=lambda args, facts: [move.guest.id for move in Recovery(args, facts).moves],
                summary=plan.summary,
                check=checks.check,
                plan=plan.plan,
                preconditions=plan.preconditions,
                claims=plan.claim,
                undo=plan.undo,
                votes=plan.votes,
                confirm=lambda args, _facts: args.node,
                statement=plan.attestation,
                failure_report=report.failure_report,
            ),
        ),
    ),
    help=Text(
        "Moves each guest's config to a node that has its disks, on shared storage or as a replica, and starts the "
        "guests that have onboot set. HA guests are left to HA. A replica lacks the changes since its last sync.\n"
        "\n"
        "The node must be powered off: a node that is only cut off keeps running its guests, and a second copy "
        "corrupts their disks. After an interruption, the same command finishes the rest.\n"
        "\n"
        "--fence first cuts the node's power through its BMC, and moves nothing unless the BMC confirms it.\n"
        "\n"
        "Replication to the node is disabled, so that it cannot overwrite the newer data there if the node returns. "
        "--accept replication leaves it enabled. "
        "--detach-missing recovers guests without the disks that have no replica. --abandon sets aside the configs of "
        "guests that cannot be recovered, so that `guest restore` can bring them back under their VMIDs."
    ),
)
