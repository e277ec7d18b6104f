"""The subcommands and help of `audit`. `AuditService` produces the answers."""

from __future__ import annotations

from bot.core.action import Action, NoFacts, Report, Subcommand
from bot.core.i18n import Text
from bot.services.audit.args import ChartArgs, ExportArgs, HistoryArgs, ListArgs, ShowArgs, VerifyArgs
from bot.services.audit.export_plan import CHANGE, ExportFacts

NAME = "audit"


def _handled_by_service(_args: object, _facts: NoFacts, _after: NoFacts) -> Report:
    """Fail if called: the answer depends on the caller, so `AuditService` produces it."""
    raise TypeError("audit commands do not run on nodes")


SUMMARY = Text(
    en="Search, export and verify the audit log",
    fr="Consulter et vérifier le journal d'audit",
)
HELP = Text(
    en="The audit log records all activity, including refusals and reads of the log itself.\n\n"
    "Filters for the list, `audit chart` and `audit export`: `who:` (a name, an account or `me`), `what:` (an "
    "action or event type, such as `vote`), `cluster:`, `node:`, `outcome:`, `request:` and `text:`. `since:` "
    "and `until:` accept `yesterday`, `2h`, `last week`, `monday 9:00` or a date.\n\n"
    "Results are private unless you add --public. You see your own events and those of the clusters you can "
    "read. [audit.reading] in the config overrides this per group.",
    fr="Le journal d'audit enregistre toute l'activité, y compris les refus et ses propres consultations.\n\n"
    "Filtres de la liste, d'`audit chart` et d'`audit export` : `who:` (un nom, un compte ou `me`), `what:` "
    "(une action ou un type d'événement, comme `vote`), `cluster:`, `node:`, `outcome:`, `request:` et "
    "`text:`. `since:` et `until:` acceptent `hier`, `2h`, `last week`, `lundi 9:00` ou une date.\n\n"
    "Les résultats sont privés, sauf avec --public. Vous voyez vos événements et ceux des clusters que vous "
    "pouvez consulter. [audit.reading] dans la configuration ajuste ces droits par groupe.",
)
LIST = Text(
    en="List events, newest first",
    fr="Lister les événements, du plus récent au plus ancien",
)
SHOW = Text(
    en="Show one event and check its integrity",
    fr="Afficher un événement et vérifier son intégrité",
)
REQUEST = Text(
    en="Show the history of a request",
    fr="Afficher l'historique d'une demande",
)
VERIFY = Text(
    en="Verify the integrity of the entire audit log",
    fr="Vérifier l'intégrité de tout le journal d'audit",
)
CHART = Text(
    en="Chart activity by user and time",
    fr="Tracer l'activité par utilisateur et par période",
)
EXPORT = Text(
    en="Export events to a file (`jsonl` is verifiable)",
    fr="Exporter des événements (`jsonl` est vérifiable)",
)
ACTION = Action(
    name=NAME,
    summary=SUMMARY,
    help=HELP,
    verbs=(
        Subcommand(name="list", summary=LIST, args=ListArgs, facts=NoFacts, report=_handled_by_service),
        Subcommand(name="show", summary=SHOW, args=ShowArgs, facts=NoFacts, report=_handled_by_service),
        Subcommand(name="request", summary=REQUEST, args=HistoryArgs, facts=NoFacts, report=_handled_by_service),
        Subcommand(name="verify", summary=VERIFY, args=VerifyArgs, facts=NoFacts, report=_handled_by_service),
        Subcommand(name="chart", summary=CHART, args=ChartArgs, facts=NoFacts, report=_handled_by_service),
        Subcommand(
            name="export", summary=EXPORT, args=ExportArgs, facts=ExportFacts, report=_handled_by_service, change=CHANGE
        ),
    ),
)
