"""The `evacuate NODE [--to NODE,NODE…] [--keep ID,ID…]` command: migrate a node's guests one at a time.

`obstacles` and `transfer` model Proxmox VE's migration rules, and `placement` chooses the targets. The checks, plan
and report are built from that placement.
"""

from __future__ import annotations

from bot.actions.evacuate import plan, report
from bot.actions.evacuate.checks import check
from bot.actions.evacuate.facts import Args, Facts, followup_facts
from bot.actions.evacuate.report import failure_report
from bot.core.action import Action, Change, Subcommand
from bot.core.i18n import Text

SUMMARY = Text(
    en="Move the guests of a node to the others, one by one; needs approval",
    fr="Déplacer les machines d'un nœud vers les autres, une à une ; demande approbation",
)
ACTION = Action(
    name="evacuate",
    summary=SUMMARY,
    verbs=(
        Subcommand(
            name="evacuate",
            summary=SUMMARY,
            args=Args,
            facts=Facts,
            further=followup_facts,
            report=report.report,
            change=Change(
                words=plan.summarize,
                check=check,
                plan=plan.plan,
                rests_on=plan.preconditions,
                undo=plan.describe_undo,
                votes=plan.predict_votes,
                settle_s=report.SETTLE_S,
                left=failure_report,
            ),
        ),
    ),
    help=Text(
        en="One step for each guest, on the node itself: `qm migrate --online` for a virtual machine that runs, `pct migrate "
        "--restart` for a container that runs (it is down meanwhile: containers have no live migration), and offline for what is "
        "stopped, templates included. What HA looks after goes through HA, and the step waits until it is there; never `ha-manager "
        "set --state disabled`, which stops it. Targets are chosen by the memory that their guests were promised; --to restricts "
        "them. A guest that cannot move forbids it: --keep leaves it there, and the approvers see that. Stop ends it between two "
        "guests; one that fails ends it too. First `maintenance enter`, or guests may start there again.",
        fr="Une étape par machine, sur le nœud même : `qm migrate --online` pour une machine virtuelle en marche, `pct migrate "
        "--restart` pour un conteneur en marche (hors service entre-temps : pas de migration à chaud pour eux), et à l'arrêt pour "
        "le reste, modèles compris. Ce dont la HA s'occupe passe par la HA, et l'étape attend l'arrivée ; jamais `ha-manager set "
        "--state disabled`, qui arrête la machine. Les cibles sont choisies par la mémoire promise à leurs machines ; --to les "
        "restreint. Une machine qui ne peut pas partir l'interdit : --keep la laisse, et les approbateurs le voient. Stop l'arrête "
        "entre deux machines ; un échec aussi. D'abord `maintenance enter`, sinon des machines peuvent y redémarrer.",
    ),
)
