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
    en="Find problems, with evidence and fixes",
    fr="Détecter les problèmes et proposer des correctifs",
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
    summary=Text(
        en="Why votes are missing and how to restore them", fr="Pourquoi des voix manquent et comment les rétablir"
    ),
    args=NoArgs,
    facts=Facts,
    further=followup_facts,
    report=report.report_quorum,
)
COROSYNC = Subcommand(
    name="corosync",
    summary=Text(
        en="Why corosync is down or unreachable on a node",
        fr="Pourquoi corosync est arrêté ou injoignable sur un nœud",
    ),
    args=NodeArgs,
    facts=Facts,
    further=followup_facts,
    report=report.report_corosync,
)
CERTS = Subcommand(
    name="certs",
    summary=Text(en="Which certificates are invalid, and why", fr="Quels certificats sont invalides, et pourquoi"),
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
        en="Read-only. Lists findings by severity, with evidence and either a button that requests the fix or a "
        "command to copy. Checks that could not run are reported as unknown.\n"
        "\n"
        "If a link is down while corosync runs at both ends, the nodes ping each other (`nc -zvu` cannot test "
        "UDP). corosync.conf is checked as in `corosync lint`; `corosync-cfgtool -c` does not exist.\n"
        "\n"
        "Never empty /var/lib/corosync manually: `reset NODE` keeps a backup. `pvecm updatecerts` alone does not "
        "renew certificates.",
        fr="Lecture seule. Liste les constats par gravité, avec leurs preuves et un bouton pour demander le "
        "correctif ou une commande à copier. Une vérification impossible donne un état inconnu.\n"
        "\n"
        "Si un lien est coupé alors que corosync tourne des deux côtés, les nœuds le testent par ping (`nc -zvu` "
        "ne permet pas de tester UDP). corosync.conf est vérifié comme avec `corosync lint` ; `corosync-cfgtool "
        "-c` n'existe pas.\n"
        "\n"
        "Ne videz jamais /var/lib/corosync à la main : `reset NODE` conserve une sauvegarde. `pvecm updatecerts` "
        "seul ne renouvelle pas les certificats.",
    ),
)
