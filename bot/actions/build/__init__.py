"""`/pve-cluster build NAME NODE=ADDRESS…`: build a cluster from empty hosts in one plan.

The per-host checks and steps come from `bot.cluster.changes`; this package sequences them.
"""

from __future__ import annotations

from bot.actions.build import plan
from bot.actions.build.checks import check
from bot.actions.build.facts import Args, Facts
from bot.actions.build.report import failure_report, report
from bot.actions.build.state import followup_facts
from bot.core.action import Action, Change, Subcommand
from bot.core.i18n import Text

SUMMARY = Text(
    en="Build a whole cluster from empty hosts; needs approval",
    fr="Construire un cluster entier à partir d'hôtes vides ; demande approbation",
)
ACTION = Action(
    name="build",
    summary=SUMMARY,
    verbs=(
        Subcommand(
            name="build",
            summary=SUMMARY,
            args=Args,
            facts=Facts,
            further=followup_facts,
            report=report,
            change=Change(
                words=plan.summarize,
                check=check,
                plan=plan.plan,
                rests_on=plan.preconditions,
                undo=plan.describe_undo,
                votes=plan.predict_votes,
                settle_s=plan.SETTLE_S,
                left=failure_report,
            ),
        ),
    ),
    help=Text(
        en="What `create` does on the first host, then what `join` does on each of the others, in the order typed: one plan, one "
        "approval. Each host with its IP address on link 0, then on link 1: "
        "build pve-prod pve01=10.0.1.11,10.0.2.11 pve02=10.0.1.12,10.0.2.12. All of them are looked at before, and all that "
        "stands in the way is said at once. Before each join, the cluster is seen to have all votes and to take writes. If a step "
        "fails, the same line goes on from there: who is in the cluster already stays as it is. /pve-cluster help create and help join "
        "say the rest.",
        fr="Ce que `create` fait sur le premier hôte, puis ce que `join` fait sur chacun des autres, dans l'ordre tapé : un plan, une "
        "approbation. Chaque hôte avec son adresse IP sur le lien 0, puis sur le lien 1 : "
        "build pve-prod pve01=10.0.1.11,10.0.2.11 pve02=10.0.1.12,10.0.2.12. Tous sont examinés avant, et tout ce qui gêne est dit "
        "d'un coup. Avant chaque jonction, on vérifie que le cluster a toutes ses voix et accepte des écritures. Si une étape "
        "échoue, la même ligne reprend de là : qui est déjà dans le cluster reste tel quel. /pve-cluster help create et help join "
        "disent le reste.",
    ),
)
