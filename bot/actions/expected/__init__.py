"""`/pve-cluster expected [N]`: show the vote arithmetic, or lower the expected votes to restore quorum."""

from __future__ import annotations

from bot.actions.expected import set_votes, show
from bot.actions.expected.facts import Args, Facts
from bot.actions.expected.set_votes import check
from bot.core.action import Action, Change, NoArgs, ReminderSpec, Subcommand
from bot.core.i18n import Text

ACTION = Action(
    name="expected",
    summary=Text(
        en="The vote arithmetic, and what a change would do", fr="Le calcul des voix, et l'effet d'un changement"
    ),
    verbs=(
        Subcommand(
            name="expected",
            summary=Text(
                en="Show the votes and what each number of expected votes would do",
                fr="Afficher les voix et l'effet de chaque nombre de voix attendues",
            ),
            args=NoArgs,
            facts=show.Facts,
            report=show.report,
        ),
        Subcommand(
            name="set",
            summary=Text(
                en="Restore quorum on a surviving side, when the others are off; needs approval",
                fr="Rétablir le quorum du côté survivant, les autres étant éteints ; demande approbation",
            ),
            is_bare=True,
            args=Args,
            facts=Facts,
            report=set_votes.report,
            change=Change(
                words=set_votes.summarize,
                check=check,
                plan=set_votes.plan,
                rests_on=set_votes.preconditions,
                undo=set_votes.describe_undo,
                votes=set_votes.predict_votes,
                confirm=set_votes.confirmation_word,
                statement=set_votes.attestation,
                settle_s=set_votes.SETTLE_S,
                left=set_votes.failure_report,
                lasts=ReminderSpec(of=lambda _args: "qdevice votes", remind=set_votes.remind),
            ),
        ),
    ),
    help=Text(
        en="pvecm expected without a number is an error: it only sets. Here it shows the arithmetic, by corosync's own rule: "
        "a number below the votes present is refused, and on a quorate cluster also one that would end the quorum. The right "
        "number on a surviving side is the number of votes present, never blindly 1. With a number, a second person must "
        "approve it, stating how they know that the missing nodes are off; while one of them lives on another side, nobody can. "
        "If a missing QDevice would still block quorum, the plan first suspends its votes; qdevice restore brings them back.",
        fr="pvecm expected sans nombre est une erreur : il ne sait que régler. Ici il montre le calcul, selon la règle même de "
        "corosync : un nombre inférieur aux voix présentes est refusé et, avec quorum, aussi celui qui le ferait perdre. Le bon "
        "nombre du côté survivant est celui des voix présentes, jamais 1 à l'aveugle. Avec un nombre, une deuxième personne "
        "doit approuver, en disant comment elle sait les absents éteints ; si l'un d'eux vit d'un autre côté, personne ne le peut. "
        "Si un QDevice absent bloque encore le quorum, le plan suspend d'abord ses voix ; qdevice restore les rétablit.",
    ),
)
