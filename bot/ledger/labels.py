"""A short description of each event type. docs/audit-format.md lists them too."""

from __future__ import annotations

from collections.abc import Mapping

from bot.core.events import EventType
from bot.core.i18n import Text

EVENT_DESCRIPTIONS: Mapping[str, Text] = {
    EventType.LEDGER_STARTED: Text(en="audit log created", fr="journal d'audit créé"),
    EventType.LEDGER_UPGRADED: Text(
        en="database schema upgraded",
        fr="schéma de la base mis à niveau",
    ),
    EventType.LEDGER_MOVED: Text(
        en="audit log moved to another database",
        fr="journal d'audit déplacé vers une autre base",
    ),
    EventType.LEDGER_COPIED: Text(
        en="audit log copied from another database", fr="journal d'audit copié depuis une autre base"
    ),
    EventType.LEDGER_REOPENED: Text(en="moved database reopened", fr="base déplacée remise en service"),
    EventType.BOT_STARTED: Text(en="bot started", fr="bot démarré"),
    EventType.BOT_STOPPED: Text(en="bot shut down cleanly", fr="bot arrêté proprement"),
    EventType.COMMAND_RECEIVED: Text(
        en="command, click or form recorded before processing",
        fr="commande, clic ou formulaire enregistré avant traitement",
    ),
    EventType.COMMAND_ANSWERED: Text(en="command completed", fr="commande traitée"),
    EventType.COMMAND_REFUSED: Text(en="command refused", fr="commande refusée"),
    EventType.COMMAND_FAILED: Text(
        en="command failed with an internal error", fr="commande en échec sur une erreur interne"
    ),
    EventType.CONFIG_CHANGED: Text(
        en="config changed",
        fr="configuration modifiée",
    ),
    EventType.CONFIG_REFUSED: Text(
        en="config reload failed; previous config kept",
        fr="échec du rechargement ; configuration précédente conservée",
    ),
    EventType.POLICY_CHANGED: Text(
        en="policy, groups or audit log access changed",
        fr="politique, groupes ou accès au journal d'audit modifiés",
    ),
    EventType.PERSON_LINKED: Text(
        en="a user's linked accounts or logins changed",
        fr="comptes ou identifiants d'un utilisateur modifiés",
    ),
    EventType.AUDIT_READ: Text(
        en="audit log queried (results are not recorded)",
        fr="journal d'audit consulté (résultats non enregistrés)",
    ),
    EventType.AUDIT_EXPORTED: Text(
        en="audit events exported",
        fr="événements d'audit exportés",
    ),
    EventType.AUDIT_KEY_CHANGED: Text(
        en="checkpoint signing key set",
        fr="clé de signature des points de contrôle définie",
    ),
    EventType.AUDIT_FOUND_BROKEN: Text(
        en="audit log integrity check failed",
        fr="échec du contrôle d'intégrité du journal d'audit",
    ),
    EventType.AUDIT_RECOVERED: Text(
        en="restore from backup acknowledged by an owner",
        fr="restauration validée par un propriétaire",
    ),
    EventType.AUDIT_HELD: Text(
        en="retention hold placed",
        fr="gel de conservation posé",
    ),
    EventType.AUDIT_RELEASED: Text(en="retention hold released", fr="gel de conservation levé"),
    EventType.AUDIT_PRUNED: Text(
        en="oldest events moved to a sealed archive",
        fr="anciens événements déplacés dans une archive scellée",
    ),
    EventType.REQUEST_CREATED: Text(en="change requested", fr="modification demandée"),
    EventType.REQUEST_REFUSED: Text(
        en="change blocked by a check",
        fr="modification bloquée par une vérification",
    ),
    EventType.REQUEST_APPROVED: Text(en="request approved", fr="demande approuvée"),
    EventType.REQUEST_DENIED: Text(en="request denied or stopped", fr="demande rejetée ou arrêtée"),
    EventType.REQUEST_EXPLAINED: Text(en="reason added for a denial or stop", fr="motif de rejet ou d'arrêt ajouté"),
    EventType.REQUEST_CANCELLED: Text(en="request cancelled by the requester", fr="demande annulée par le demandeur"),
    EventType.REQUEST_EXPIRED: Text(en="request expired", fr="demande expirée"),
    EventType.REQUEST_SUPERSEDED: Text(
        en="request superseded: cluster state or policy changed",
        fr="demande caduque : l'état du cluster ou la politique a changé",
    ),
    EventType.REQUEST_REMINDED: Text(en="approvers reminded", fr="approbateurs relancés"),
    EventType.REQUEST_ESCALATED: Text(en="request escalated", fr="demande escaladée"),
    EventType.VOTE_RECORDED: Text(en="vote recorded", fr="vote enregistré"),
    EventType.VOTE_REFUSED: Text(
        en="vote refused",
        fr="vote refusé",
    ),
    EventType.RUN_CLAIMED: Text(
        en="run claimed by a bot process",
        fr="exécution prise en charge par un processus du bot",
    ),
    EventType.RUN_STOPPING: Text(en="stop requested during the run", fr="arrêt demandé pendant l'exécution"),
    EventType.RUN_STARTED: Text(en="step starting", fr="lancement d'une étape"),
    EventType.RUN_FINISHED: Text(en="step finished", fr="étape terminée"),
    EventType.RUN_SUCCEEDED: Text(en="run succeeded", fr="exécution réussie"),
    EventType.RUN_FAILED: Text(en="run failed", fr="exécution en échec"),
    EventType.RUN_ABORTED: Text(en="run aborted", fr="exécution interrompue"),
    EventType.RUN_INDETERMINATE: Text(en="run outcome unknown", fr="résultat de l'exécution inconnu"),
    EventType.RUN_RECONCILED: Text(en="run resolved manually", fr="exécution résolue manuellement"),
    EventType.RUN_UNDONE: Text(en="follow-up check failed", fr="échec de la vérification de suivi"),
    EventType.RUN_REMINDED: Text(
        en="reminder sent: temporary change still active", fr="rappel envoyé : modification temporaire toujours active"
    ),
    EventType.RUN_OVER: Text(en="temporary change ended", fr="fin de la modification temporaire"),
    EventType.OUTPUT_ERASED: Text(en="step output permanently erased", fr="sortie des étapes définitivement effacée"),
    EventType.BREAKGLASS_OPENED: Text(
        en="break-glass used to bypass approval", fr="bris de glace utilisé pour contourner l'approbation"
    ),
    EventType.BREAKGLASS_REVIEWED: Text(en="break-glass use reviewed", fr="bris de glace examiné"),
    EventType.INCIDENT_BEGAN: Text(
        en="incident detected by the health watch",
        fr="incident détecté par la surveillance",
    ),
    EventType.INCIDENT_OVER: Text(en="incident resolved", fr="incident résolu"),
}
