"""The read-only `diagnose` command: find problems and report them with evidence and fixes.

Each topic has a module of checks. `report` selects, ranks and presents their findings.
"""

from __future__ import annotations

from bot.actions.diagnose import join, report
from bot.actions.diagnose.facts import Facts, NodeArgs, followup_facts
from bot.cluster.changes.join.facts import Facts as JoinFacts
from bot.core.action import Action, NoArgs, Subcommand
from bot.core.i18n import Text

SUMMARY = Text(
    en="Say what is wrong, the worst first, with what was seen and what mends it",
    fr="Dire ce qui ne va pas, le pire d'abord, avec ce qui a été vu et le remède",
)
DIAGNOSE = Subcommand(
    name="diagnose", summary=SUMMARY, args=NoArgs, facts=Facts, further=followup_facts, report=report.report_all
)
JOIN = Subcommand(
    name="join",
    summary=Text(en="Why a node cannot join", fr="Pourquoi un nœud ne peut pas joindre"),
    args=NodeArgs,
    facts=JoinFacts,
    further=join.followup_facts,
    report=join.report,
)
QUORUM = Subcommand(
    name="quorum",
    summary=Text(en="Why votes are missing, and how they come back", fr="Pourquoi des voix manquent, et leur retour"),
    args=NoArgs,
    facts=Facts,
    further=followup_facts,
    report=report.report_quorum,
)
COROSYNC = Subcommand(
    name="corosync",
    summary=Text(
        en="Why corosync does not start on a node, or is not reached there",
        fr="Pourquoi corosync ne démarre pas sur un nœud, ou n'y est pas joint",
    ),
    args=NodeArgs,
    facts=Facts,
    further=followup_facts,
    report=report.report_corosync,
)
CERTS = Subcommand(
    name="certs",
    summary=Text(en="Which certificates are wrong, and why", fr="Quels certificats sont en cause, et pourquoi"),
    args=NoArgs,
    facts=Facts,
    further=followup_facts,
    report=report.report_certs,
)
ACTION = Action(
    name="diagnose",
    summary=SUMMARY,
    verbs=(DIAGNOSE, JOIN, QUORUM, COROSYNC, CERTS),
    help=Text(
        en="Only looks. Each finding says what was seen on which node; what a command of the bot's would mend has a button that "
        "asks for it, anything else is text to copy. Where a link is down although corosync runs at both ends, both ping each "
        "other: `nc -zvu` proves nothing with UDP, a ping that passes does. There is no `corosync-cfgtool -c`: the file is "
        "checked as `corosync lint` does. Never empty /var/lib/corosync by hand: `reset NODE` keeps a backup. "
        "`pvecm updatecerts` alone renews no certificate. What a node did not answer is unknown, not well.",
        fr="Ne fait que regarder. Chaque constat dit ce qui a été vu sur quel nœud ; ce qu'une commande du bot réparerait a un "
        "bouton qui la demande, le reste est du texte à copier. Si un lien est coupé alors que corosync tourne des deux côtés, "
        "chacun envoie un ping à l'autre : `nc -zvu` ne prouve rien en UDP, un ping qui passe si. `corosync-cfgtool -c` n'existe "
        "pas : le fichier est vérifié comme par `corosync lint`. Ne videz jamais /var/lib/corosync à la main : `reset NODE` garde "
        "une sauvegarde. `pvecm updatecerts` seul ne renouvelle aucun certificat. Ce qu'un nœud n'a pas répondu est inconnu, pas sain.",
    ),
)
