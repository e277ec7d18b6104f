"""The `maintenance` command: enter, leave and show HA node maintenance mode.

Each subcommand has its own module. `impact` and `failback` predict which services leave a node and return.
"""

from __future__ import annotations

from bot.actions.maintenance import enter, leave, reporting, status, steps
from bot.actions.maintenance.facts import Args, Facts, followup_facts
from bot.cluster.ha.facts import followup_guests
from bot.core.action import Action, Change, NoArgs, Subcommand
from bot.core.i18n import Text

STATUS = Subcommand(
    name="status",
    summary=Text(
        en="Show which nodes are in maintenance, since when, and what HA moved away from them",
        fr="Afficher les nœuds en maintenance, depuis quand, et ce que la HA en a déplacé",
    ),
    args=NoArgs,
    facts=status.Facts,
    further=followup_guests,
    report=status.report,
)
ENTER = Subcommand(
    name="enter",
    summary=Text(
        en="Have HA move its services away from a node, and wait for it; you confirm it",
        fr="Faire déplacer par la HA ses services hors d'un nœud, et attendre ; vous confirmez",
    ),
    args=Args,
    facts=Facts,
    further=followup_facts,
    report=enter.report,
    change=Change(
        words=enter.summarize,
        check=enter.check,
        plan=enter.plan,
        rests_on=steps.preconditions,
        undo=enter.describe_undo,
        votes=steps.predict_votes,
        settle_s=reporting.SETTLE_S,
        left=lambda args, before, after, _number: enter.failure_report(args, before, after),
        lasts=enter.REMINDER,
    ),
)
LEAVE = Subcommand(
    name="leave",
    summary=Text(
        en="End a node's maintenance: HA moves back what it moved away; you confirm it",
        fr="Mettre fin à la maintenance d'un nœud : la HA ramène ce qu'elle a déplacé ; vous confirmez",
    ),
    args=Args,
    facts=Facts,
    further=followup_guests,
    report=leave.report,
    change=Change(
        words=leave.summarize,
        check=leave.check,
        plan=leave.plan,
        rests_on=leave.preconditions,
        undo=leave.describe_undo,
        votes=steps.predict_votes,
        settle_s=reporting.SETTLE_S,
        left=lambda args, before, after, _number: leave.failure_report(args, before, after),
    ),
)
HELP = Text(
    en="`enter NODE` tells HA `ha-manager crm-command node-maintenance enable NODE`, which only queues it: then HA is waited for "
    "(`--minutes M`, 10), with progress, until its services have left the node. It lasts over a reboot, and HA places nothing there "
    "until `leave NODE`, which moves back what was moved. The bot reminds in the thread after 8 hours and then daily "
    "(`[reminders]`), as long as the cluster says that the node is in it.\n"
    "Only HA's services move, and only those that are to run: other guests stay (`evacuate NODE`), and so do those that HA's rules "
    "bind to the node. Containers are restarted on their way. HA does not look at memory; the bot does, before.\n"
    "Never `ha-manager set vm:100 --state disabled`, as old notes have it: that stops the guest, and HA no longer recovers it. "
    "`ignored` leaves it running and unprotected. Maintenance keeps both. It costs no vote: what the quorum would be with the node "
    "off is shown before.",
    fr="`enter NODE` donne à la HA l'ordre `ha-manager crm-command node-maintenance enable NODE`, qui n'est que mis en file : on "
    "attend ensuite la HA (`--minutes M`, 10), avec la progression, jusqu'à ce que ses services aient quitté le nœud. Elle dure "
    "au-delà d'un redémarrage, et la HA n'y place rien avant `leave NODE`, qui ramène ce qui a été déplacé. Le bot le rappelle dans "
    "le fil après 8 heures puis chaque jour (`[reminders]`), tant que le cluster dit que le nœud y est.\n"
    "Seuls les services de la HA se déplacent, et seulement ceux qui doivent tourner : les autres machines restent "
    "(`evacuate NODE`), comme celles que les règles de la HA lient au nœud. Les conteneurs sont redémarrés en chemin. La HA ne "
    "regarde pas la mémoire ; le bot le fait avant.\n"
    "Jamais `ha-manager set vm:100 --state disabled`, comme le disent d'anciennes notes : cela arrête la machine, et la HA ne la "
    "récupère plus. `ignored` la laisse tourner sans protection. La maintenance garde les deux. Elle ne coûte pas de voix : le "
    "quorum sans le nœud est montré avant.",
)
ACTION = Action(
    name="maintenance",
    summary=Text(
        en="HA's maintenance mode: empty a node of HA's services, and fill it again",
        fr="Le mode maintenance de la HA : vider un nœud de ses services HA, puis les ramener",
    ),
    verbs=(STATUS, ENTER, LEAVE),
    help=HELP,
)
