"""The subcommands and help of `audit`. `AuditService` produces the answers."""

from __future__ import annotations

from bot.core.action import Action, NoFacts, Report, Subcommand
from bot.core.i18n import Text
from bot.services.audit.args import ChartArgs, ExportArgs, HistoryArgs, ListArgs, ShowArgs, VerifyArgs
from bot.services.audit.export_plan import CHANGE, ExportFacts

NAME = "audit"


def _handled_by_service(_args: object, _facts: NoFacts, _after: NoFacts) -> Report:
    """Fail if called: the answer depends on the caller, so `AuditService` produces it."""
    raise TypeError("the ledger is kept by the bot, not by nodes")


SUMMARY = Text(
    en="The ledger: who did what, when, and what became of it",
    fr="Le registre : qui a fait quoi, quand, avec quelle issue",
)
HELP = Text(
    en="Everything that happens is in the ledger, also what was refused, and who read it. Filters: `who:` a name, an account "
    "or `me`; `what:` an action or a kind of event, as `vote`; `cluster:` `node:` `outcome:` `request:` `text:`; `since:` and "
    "`until:` take `yesterday`, `2h`, `last week`, `monday 9:00`, a date. As in: `audit who:alice since:last week "
    "outcome:refused`. `audit chart` draws who did what and when, `audit export` sends the events as a file; both take the "
    "same filters. Only you see the answer, unless you add --public. You see your own events and those of the clusters "
    "that you may read of; [audit.reading] of the configuration says otherwise for a group.",
    fr="Tout ce qui se passe est dans le registre, aussi ce qui fut refusé, et qui l'a lu. Filtres : `qui:` un nom, un compte "
    "ou `moi` ; `quoi:` une action ou une sorte d'événement, comme `vote` ; `cluster:` `noeud:` `issue:` `demande:` `texte:` ; "
    "`depuis:` et `jusqu'à:` prennent `hier`, `2h`, `la semaine dernière`, `lundi 9h00`, une date. Par exemple : `audit "
    "qui:alice depuis:la semaine dernière issue:refusé`. `audit chart` dessine qui a fait quoi et quand, `audit export` envoie "
    "les événements en fichier ; les deux prennent les mêmes filtres. Vous seul voyez la réponse, sauf avec --public. Vous "
    "voyez vos événements et ceux des clusters que vous pouvez lire ; [audit.reading] de la configuration en dit autrement "
    "pour un groupe.",
)
LIST = Text(
    en="What happened, the newest first, ten at a time; FILTER as who:alice or since:yesterday",
    fr="Ce qui s'est passé, le plus récent d'abord, dix à la fois ; FILTER comme qui:alice ou depuis:hier",
)
SHOW = Text(
    en="One event, whole, and whether it is as it was written",
    fr="Un événement, entier, et s'il est tel qu'il fut écrit",
)
REQUEST = Text(
    en="A request from its beginning, as minutes: who said and did what, at what time",
    fr="Une demande depuis le début, en procès-verbal : qui a dit et fait quoi, à quelle heure",
)
VERIFY = Text(
    en="Reads the whole ledger again, and names the first thing that is not as it was written",
    fr="Relit tout le registre, et nomme la première chose qui n'est pas telle qu'elle fut écrite",
)
CHART = Text(
    en="Who did what, and when: a picture of the same events, and its numbers",
    fr="Qui a fait quoi, et quand : une image des mêmes événements, et ses chiffres",
)
EXPORT = Text(
    en="The same events as a file, to you or with --public to the channel; `jsonl` can be verified by anybody",
    fr="Les mêmes événements en fichier, pour vous ou avec --public pour le canal ; `jsonl` est vérifiable par chacun",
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
