"""A short description of each event type. docs/audit.md lists them too."""

from __future__ import annotations

from collections.abc import Mapping

from bot.core.events import EventType
from bot.core.i18n import Text

EVENT_DESCRIPTIONS: Mapping[str, Text] = {
    EventType.LEDGER_STARTED: Text(en="the ledger begins", fr="le registre commence"),
    EventType.LEDGER_UPGRADED: Text(
        en="the database was brought to the tables of a newer version",
        fr="la base fut mise au niveau des tables d'une version plus récente",
    ),
    EventType.LEDGER_MOVED: Text(
        en="this database was copied to another one, where the ledger goes on",
        fr="cette base fut copiée dans une autre, où le registre continue",
    ),
    EventType.LEDGER_COPIED: Text(
        en="this database was filled from another one", fr="cette base fut remplie à partir d'une autre"
    ),
    EventType.LEDGER_REOPENED: Text(
        en="a database that had been moved is in use again", fr="une base qui avait été déplacée sert à nouveau"
    ),
    EventType.BOT_STARTED: Text(en="a bot started", fr="un bot a démarré"),
    EventType.BOT_STOPPED: Text(en="a bot stopped, as it was told to", fr="un bot s'est arrêté, comme demandé"),
    EventType.COMMAND_RECEIVED: Text(
        en="a command, a click or a form arrived and was written down, before anything was done",
        fr="une commande, un clic ou un formulaire est arrivé et fut noté, avant que rien ne soit fait",
    ),
    EventType.COMMAND_ANSWERED: Text(en="it was done, and answered", fr="ce fut fait, et il y fut répondu"),
    EventType.COMMAND_REFUSED: Text(en="it was refused, with the reason", fr="ce fut refusé, avec la raison"),
    EventType.COMMAND_FAILED: Text(en="it failed because of a mistake in the bot", fr="échec dû à une erreur du bot"),
    EventType.CONFIG_CHANGED: Text(
        en="a bot works with another configuration than before",
        fr="un bot travaille avec une autre configuration qu'avant",
    ),
    EventType.CONFIG_REFUSED: Text(
        en="a bot was told to read its configuration again, could not work with it, and kept the one before",
        fr="un bot devait relire sa configuration, n'a pas pu travailler avec elle et a gardé la précédente",
    ),
    EventType.POLICY_CHANGED: Text(
        en="the policy, the groups or who may read the ledger are others than before",
        fr="la politique, les groupes ou les lecteurs du registre ne sont plus les mêmes",
    ),
    EventType.PERSON_LINKED: Text(
        en="a person has other accounts or logins than before",
        fr="une personne a d'autres comptes ou identifiants qu'avant",
    ),
    EventType.AUDIT_READ: Text(
        en="the ledger was read: the question, not what was found",
        fr="le registre a été lu : la question, pas ce qui fut trouvé",
    ),
    EventType.AUDIT_EXPORTED: Text(
        en="somebody took events out of the ledger into a file",
        fr="quelqu'un a sorti des événements du registre dans un fichier",
    ),
    EventType.AUDIT_KEY_CHANGED: Text(
        en="from here on checkpoints are signed by this key",
        fr="à partir d'ici, les points de contrôle sont signés avec cette clé",
    ),
    EventType.AUDIT_FOUND_BROKEN: Text(
        en="a row was found that is not as it was written",
        fr="une ligne a été trouvée qui n'est pas telle qu'elle fut écrite",
    ),
    EventType.AUDIT_RECOVERED: Text(
        en="an older database is in use, and an owner took responsibility",
        fr="une base plus ancienne est en service, et un responsable l'a assumé",
    ),
    EventType.AUDIT_HELD: Text(
        en="from here on nothing of this is taken out of the database",
        fr="à partir d'ici, rien de ceci n'est retiré de la base",
    ),
    EventType.AUDIT_RELEASED: Text(en="that may be taken out again", fr="cela peut à nouveau être retiré"),
    EventType.AUDIT_PRUNED: Text(
        en="the oldest events are in a sealed file, and no longer in the database",
        fr="les plus anciens événements sont dans un fichier scellé, et plus dans la base",
    ),
    EventType.REQUEST_CREATED: Text(
        en="a change was planned and asked for", fr="un changement fut planifié et demandé"
    ),
    EventType.REQUEST_REFUSED: Text(
        en="a change was refused by a check, and nobody was asked",
        fr="un changement fut refusé par un contrôle, sans que personne soit sollicité",
    ),
    EventType.REQUEST_APPROVED: Text(
        en="the last vote that it needed was there", fr="le dernier vote nécessaire était là"
    ),
    EventType.REQUEST_DENIED: Text(en="it was denied or stopped", fr="elle fut rejetée ou arrêtée"),
    EventType.REQUEST_EXPLAINED: Text(
        en="why it was denied or stopped was said afterwards", fr="la raison du rejet ou de l'arrêt fut dite après coup"
    ),
    EventType.REQUEST_CANCELLED: Text(en="the requester took it back", fr="le demandeur l'a retirée"),
    EventType.REQUEST_EXPIRED: Text(en="its time was over", fr="son délai était passé"),
    EventType.REQUEST_SUPERSEDED: Text(
        en="the facts or the policy it rested on changed", fr="les faits ou la politique dont elle dépendait ont changé"
    ),
    EventType.REQUEST_REMINDED: Text(en="people were reminded of it", fr="on l'a rappelée aux personnes"),
    EventType.REQUEST_ESCALATED: Text(en="further people were told of it", fr="d'autres personnes en furent averties"),
    EventType.VOTE_RECORDED: Text(en="somebody's word was counted", fr="la voix de quelqu'un fut comptée"),
    EventType.VOTE_REFUSED: Text(
        en="somebody's word was not counted, with the reason",
        fr="la voix de quelqu'un ne fut pas comptée, avec la raison",
    ),
    EventType.RUN_CLAIMED: Text(
        en="a bot took the run over, before it touched a node",
        fr="un bot a pris l'exécution en charge, avant de toucher un nœud",
    ),
    EventType.RUN_STOPPING: Text(en="somebody stopped it while it ran", fr="quelqu'un l'a arrêtée en cours"),
    EventType.RUN_STARTED: Text(en="a step is about to reach its node", fr="une étape va atteindre son nœud"),
    EventType.RUN_FINISHED: Text(en="a step ended", fr="une étape s'est terminée"),
    EventType.RUN_SUCCEEDED: Text(en="all of it was done", fr="tout fut fait"),
    EventType.RUN_FAILED: Text(en="a step failed", fr="une étape a échoué"),
    EventType.RUN_ABORTED: Text(en="it was stopped on the way", fr="elle fut arrêtée en route"),
    EventType.RUN_INDETERMINATE: Text(
        en="nobody can tell what became of it", fr="personne ne peut dire ce qu'il en est"
    ),
    EventType.RUN_RECONCILED: Text(en="people said what became of it", fr="des personnes ont dit ce qu'il en est"),
    EventType.RUN_UNDONE: Text(
        en="watched afterwards, it was seen not to hold", fr="observée ensuite, elle n'a pas tenu"
    ),
    EventType.RUN_REMINDED: Text(
        en="people were reminded that what was done still lasts", fr="on rappela que ce qui fut fait dure encore"
    ),
    EventType.RUN_OVER: Text(en="what was done was seen to be over", fr="ce qui fut fait fut vu terminé"),
    EventType.OUTPUT_ERASED: Text(
        en="what steps had printed was erased, for good", fr="ce que des étapes avaient affiché fut effacé, pour de bon"
    ),
    EventType.BREAKGLASS_OPENED: Text(
        en="somebody ran their own request alone", fr="quelqu'un a exécuté seul sa propre demande"
    ),
    EventType.BREAKGLASS_REVIEWED: Text(en="somebody else reviewed that", fr="quelqu'un d'autre l'a revue"),
    EventType.INCIDENT_BEGAN: Text(
        en="the watch saw that something went wrong in a cluster",
        fr="la surveillance a vu que quelque chose s'est dégradé dans un cluster",
    ),
    EventType.INCIDENT_OVER: Text(en="the watch saw that this was over", fr="la surveillance a vu que c'était terminé"),
}
