"""`/pve-cluster expected [N]`: show the vote arithmetic, or lower the expected votes to restore quorum."""

from bot.actions.expected import set_votes, show
from bot.actions.expected.facts import Args, Facts, followup_facts
from bot.actions.expected.return_check import return_check_reads
from bot.actions.expected.set_votes import check
from bot.core.action import Action, Change, NoArgs, ReminderSpec, Subcommand
from bot.core.claims import Claims, ClaimType
from bot.core.i18n import Text
from bot.core.traits import Trait

ACTION = Action(
    name="expected",
    group="membership",
    summary=Text("Show or lower the expected votes"),
    traits=Trait.WORKS_WITHOUT_PMXCFS | Trait.TRIES_BUTTONS,
    subcommands=(
        Subcommand(
            name="expected",
            summary=Text("Show the votes and the effect of each value"),
            examples=("expected",),
            args=NoArgs,
            facts=show.Facts,
            followup_reads=lambda _args, facts: {"bmc": facts.views.bmc_reads(), **return_check_reads(facts.views)},
            report=show.report,
        ),
        Subcommand(
            name="set",
            summary=Text("Restore quorum when the missing nodes are powered off"),
            form_title=Text("Set expected votes"),
            examples=('expected 2 --reason "rack B lost power"',),
            is_bare=True,
            args=Args,
            facts=Facts,
            followup_reads=followup_facts,
            report=set_votes.report,
            change=Change(
                summary=set_votes.summarize,
                check=check,
                plan=set_votes.plan,
                preconditions=set_votes.preconditions,
                claims=lambda _args, facts, _steps: Claims(ClaimType.EMERGENCY, nodes=frozenset(facts.absent)),
                undo=set_votes.describe_undo,
                votes=set_votes.predict_votes,
                confirm=set_votes.confirmation_word,
                statement=set_votes.attestation,
                settle_s=set_votes.SETTLE_S,
                failure_report=set_votes.failure_report,
                reminder=ReminderSpec(
                    of=lambda _args: "qdevice votes",
                    remind=set_votes.remind,
                    followup_reads=lambda facts: {
                        "power.states": facts.views.bmc_reads(),
                        **return_check_reads(facts.views),
                    },
                ),
            ),
        ),
    ),
    help=Text(
        "Without a number, shows the effect of each value. corosync rejects a value below the votes present, or "
        "one that would lose quorum.\n"
        "\n"
        "With a number, runs `pvecm expected`. Use the number of votes present, which is not always 1. The "
        "missing nodes must be off: their BMCs confirm that, or else the approver. --fence first cuts their power.\n"
        "\n"
        "If a missing QDevice would still block quorum, the plan first suspends its votes; `qdevice restore` "
        "brings them back."
    ),
)
