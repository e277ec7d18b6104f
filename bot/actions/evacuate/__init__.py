"""The `evacuate NODE` command: migrate a node's guests one at a time."""

from dataclasses import replace

from bot.actions.evacuate import report
from bot.actions.evacuate.report import failure_report
from bot.cluster.operations.evacuate import plan as migrations
from bot.cluster.operations.evacuate.checks import check, list_other_targets
from bot.cluster.operations.evacuate.facts import Args, Facts, all_followup_facts
from bot.cluster.operations.evacuate.placement import place_guests
from bot.cluster.operations.ha_effects import with_ha_effects
from bot.core.action import Action, Subcommand
from bot.core.change_modules import change_from_module
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.traits import Trait


def _find_receivers(args: Args, facts: Facts) -> set[NodeName]:
    destinations = place_guests(facts.of(args)).destinations
    return {node for candidates in destinations.values() for node in candidates}


def _find_guests(args: Args, facts: Facts) -> list[int]:
    return [guest.id for guest in facts.of(args).leaving]


_CHANGE = change_from_module(migrations, check, settle_s=report.SETTLE_S, failure_report=failure_report)
SUMMARY = Text("Migrate all guests off a node")
_EVACUATE = Subcommand(
    name="evacuate",
    summary=SUMMARY,
    form_title=Text("Evacuate a node"),
    examples=("evacuate pve03 --dry-run", "evacuate pve03 --to pve01,pve02 --keep 105"),
    args=Args,
    facts=Facts,
    followup_reads=all_followup_facts,
    report=report.report,
    change=replace(_CHANGE, receivers=_find_receivers, guests=_find_guests, alternatives=list_other_targets),
)
ACTION = Action(
    name="evacuate",
    group="maintenance",
    summary=SUMMARY,
    traits=Trait.WAITS_FOR_GUESTS,
    subcommands=(with_ha_effects(_EVACUATE, "evacuate", lambda args, facts: facts.of(args)),),
    help=Text(
        "Guests migrate one at a time: running VMs live (`qm migrate --online`), running containers with downtime "
        "(`pct migrate --restart`), stopped guests and templates offline. HA resources migrate through HA. Do not "
        "use `ha-manager set --state disabled`, which stops the guest.\n"
        "Targets are chosen by allocated memory; --to restricts them. A guest that cannot migrate blocks the "
        "request unless --keep leaves it on the node, which approvers see.\n"
        "Stop takes effect between guests. A failed migration also ends the run. Run `maintenance enter` first, "
        "or HA may place guests on the node again."
    ),
)
