"""The `ha` command: show HA status, manage HA resources, and arm or disarm the watchdogs.

Each subcommand has its own module. Parsing HA state belongs in `bot.cluster.ha`.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeAlias, TypeVar

from bot.actions.ha import add, arm, disarm, remove, reporting, set_state, status, steps
from bot.actions.ha.facts import AddArgs, DisarmArgs, Facts, RemoveArgs, SetArgs, followup_facts
from bot.cluster.ha.facts import followup_guests
from bot.core.action import Action, Change, NoArgs, Report, Subcommand
from bot.core.i18n import Text

A = TypeVar("A")
Reporter: TypeAlias = Callable[[A, Facts, Facts], Report]


def _failure_report(report: Reporter[A]) -> Callable[[A, Facts, Facts, int], Report]:
    """Derive a subcommand's failure report from its normal one: both describe the observed state."""
    return lambda args, before, after, _number: reporting.as_failure_report(report(args, before, after))


STATUS = Subcommand(
    name="status",
    summary=Text(
        en="Show what HA looks after, which watchdogs are armed, and what is wrong",
        fr="Afficher ce dont la HA s'occupe, les watchdogs armés et ce qui ne va pas",
    ),
    args=NoArgs,
    facts=Facts,
    further=followup_guests,
    report=status.report,
)
ADD = Subcommand(
    name="add",
    summary=Text(
        en="Have HA look after a guest: started again elsewhere when its node fails; needs approval",
        fr="Confier une machine à la HA : redémarrée ailleurs si son nœud tombe ; demande approbation",
    ),
    args=AddArgs,
    facts=Facts,
    further=followup_facts,
    report=add.report,
    change=Change(
        words=add.summarize,
        check=add.check,
        plan=add.plan,
        rests_on=steps.resource_preconditions,
        undo=add.describe_undo,
        votes=steps.predict_votes,
        settle_s=reporting.SETTLE_S,
        left=_failure_report(add.report),
    ),
)
REMOVE = Subcommand(
    name="remove",
    summary=Text(
        en="Have HA let go of a guest, which stays as it is; needs approval",
        fr="Faire lâcher une machine par la HA, sans la toucher ; demande approbation",
    ),
    args=RemoveArgs,
    facts=Facts,
    further=followup_facts,
    report=remove.report,
    change=Change(
        words=remove.summarize,
        check=remove.check,
        plan=remove.plan,
        rests_on=steps.resource_preconditions,
        undo=remove.describe_undo,
        votes=steps.predict_votes,
        settle_s=reporting.SETTLE_S,
        left=_failure_report(remove.report),
    ),
)
SET = Subcommand(
    name="set",
    summary=Text(
        en="Have HA start, stop or leave alone a guest that it looks after; needs approval",
        fr="Faire démarrer, arrêter ou laisser par la HA une machine dont elle s'occupe ; demande approbation",
    ),
    args=SetArgs,
    facts=Facts,
    further=followup_facts,
    report=set_state.report,
    change=Change(
        words=set_state.summarize,
        check=set_state.check,
        plan=set_state.plan,
        rests_on=steps.resource_preconditions,
        undo=set_state.describe_undo,
        votes=steps.predict_votes,
        settle_s=reporting.SETTLE_S,
        left=_failure_report(set_state.report),
    ),
)
DISARM = Subcommand(
    name="disarm",
    summary=Text(
        en="Let go of every watchdog, so that no node resets itself; needs approval",
        fr="Lâcher tous les watchdogs, pour qu'aucun nœud ne se réinitialise ; demande approbation",
    ),
    args=DisarmArgs,
    facts=Facts,
    report=disarm.report,
    change=Change(
        words=disarm.summarize,
        check=disarm.check,
        plan=disarm.plan,
        rests_on=steps.crm_preconditions,
        undo=disarm.describe_undo,
        votes=steps.predict_votes,
        settle_s=reporting.SETTLE_S,
        left=_failure_report(disarm.report),
        lasts=disarm.REMINDER,
    ),
)
ARM = Subcommand(
    name="arm",
    summary=Text(en="Take up the watchdogs again; needs approval", fr="Reprendre les watchdogs ; demande approbation"),
    args=NoArgs,
    facts=Facts,
    report=arm.report,
    change=Change(
        words=arm.summarize,
        check=arm.check,
        plan=arm.plan,
        rests_on=steps.crm_preconditions,
        undo=arm.describe_undo,
        votes=steps.predict_votes,
        settle_s=reporting.SETTLE_S,
        left=_failure_report(arm.report),
    ),
)
HELP = Text(
    en="`add SID` runs `ha-manager add SID --state started`: HA starts the guest again elsewhere when its node fails. From the first one "
    "on, a node with such guests resets itself 60 s after it has lost the quorum. SID is vm:100, ct:101, or the number.\n"
    "`set SID --state started|stopped|ignored`: `stopped` shuts the guest down and still moves it when its node fails; `ignored` lets "
    "people do with it as they like. Never `disabled`, as old notes have it for maintenance: it stops the guest, and HA no longer "
    "recovers it; all it is for is to clear a service in error, by hand. To empty a node: `maintenance enter NODE`.\n"
    "`remove SID` leaves the guest as it is, and takes it out of HA's rules (from pve-ha-manager 5.0.7). "
    "`ha-manager` only queues all of this: the bot looks until HA "
    "has done it, three minutes at most.\n"
    "`disarm [--mode freeze|ignore]` and `arm` (pve-ha-manager 5.1.3) let go of all watchdogs and take them up again; `freeze` keeps "
    "the services as they are, `ignore` lets people start and stop them. The bot reminds as long as HA is disarmed.",
    fr="`add SID` lance `ha-manager add SID --state started` : la HA redémarre la machine ailleurs si son nœud tombe. Dès la première, "
    "un nœud qui en a se réinitialise 60 s après avoir perdu le quorum. SID est vm:100, ct:101, ou le numéro.\n"
    "`set SID --state started|stopped|ignored` : `stopped` arrête la machine et la déplace encore si son nœud tombe ; `ignored` laisse "
    "les gens en faire ce qu'ils veulent. Jamais `disabled`, comme d'anciennes notes le disent pour la maintenance : cela arrête la "
    "machine, et la HA ne la récupère plus ; cela ne sert qu'à sortir un service de l'erreur, à la main. Pour vider un nœud : "
    "`maintenance enter NŒUD`.\n"
    "`remove SID` laisse la machine en l'état, et la retire des règles de la HA (depuis pve-ha-manager 5.0.7). "
    "`ha-manager` ne fait que mettre tout cela en file : le "
    "bot regarde jusqu'à ce que la HA l'ait fait, trois minutes au plus.\n"
    "`disarm [--mode freeze|ignore]` et `arm` (pve-ha-manager 5.1.3) lâchent et reprennent tous les watchdogs ; `freeze` garde les "
    "services en l'état, `ignore` laisse les gens les démarrer et les arrêter. Le bot le rappelle tant que la HA est désarmée.",
)
ACTION = Action(
    name="ha",
    summary=Text(
        en="High availability: which guests are started elsewhere when a node fails",
        fr="Haute disponibilité : quelles machines redémarrent ailleurs si un nœud tombe",
    ),
    verbs=(STATUS, ADD, REMOVE, SET, DISARM, ARM),
    help=HELP,
)
