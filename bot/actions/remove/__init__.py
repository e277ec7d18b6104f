"""`/pve-cluster remove NODE [--cleanup]`: permanently remove a node, or delete its leftovers.

`checks` combines the checks in `quorum`, `offline` and `resources`. `cleanup` checks and plans `--cleanup`.
"""

from __future__ import annotations

from bot.actions.remove import plan, report
from bot.actions.remove.checks import check
from bot.actions.remove.facts import Args, Facts
from bot.actions.remove.report import failure_report
from bot.core.action import Action, Change, Subcommand
from bot.core.i18n import Text

SUMMARY = Text(
    en="Take a node that is off out of the cluster for good, or clean up after it; needs approval",
    fr="Retirer définitivement du cluster un nœud éteint, ou nettoyer après lui ; demande approbation",
)
ACTION = Action(
    name="remove",
    summary=SUMMARY,
    verbs=(
        Subcommand(
            name="remove",
            summary=SUMMARY,
            args=Args,
            facts=Facts,
            further=plan.followup_facts,
            report=report.report,
            change=Change(
                words=plan.summarize,
                check=check,
                plan=plan.plan,
                rests_on=plan.preconditions,
                undo=plan.describe_undo,
                votes=plan.predict_votes,
                confirm=plan.confirmation_word,
                statement=plan.attestation,
                settle_s=report.SETTLE_S,
                left=failure_report,
                watch_s=report.WATCH_S,
                watch=report.watch,
                watch_further=plan.watch_followup_facts,
            ),
        ),
    ),
    help=Text(
        en="Runs `pvecm delnode` on another node. pvecm itself would kill an online node's corosync and looks at nothing else; here "
        "the node must be off, by every member's view and by every way to try it, and hold no guest, HA service, replication job or "
        "Ceph daemon. Move guests by evacuating, never by `ha-manager remove`. It must not start again on this network as it is; the "
        "bot watches for 30 days. --cleanup afterwards archives and removes what is left in /etc/pve, also as a request of its own.",
        fr="Exécute `pvecm delnode` sur un autre nœud. pvecm lui-même tuerait le corosync d'un nœud en ligne et ne regarde rien "
        "d'autre ; ici le nœud doit être éteint, pour chaque membre et par tous les moyens d'essayer, sans machine, service HA, "
        "réplication ni démon Ceph. Évacuez les machines, jamais `ha-manager remove`. Il ne doit pas redémarrer tel quel sur ce "
        "réseau ; le bot surveille 30 jours. Ensuite --cleanup archive et enlève ce qui reste dans /etc/pve, par une autre demande.",
    ),
)
