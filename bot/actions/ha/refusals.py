"""What forbids to tell HA anything, and each of its verbs."""

from bot.text import Text

NO_VIEW = Text(
    code="ha.no-corosync",
    en="On no node that answers does corosync run: nobody can say how the cluster stands",
    fr="Corosync ne tourne sur aucun nœud qui répond : personne ne peut dire où en est le cluster",
)
NO_QUORUM = Text(
    code="ha.quorum-required",
    en="There is no quorum ({present} of {needed} votes needed): HA can be told nothing",
    fr="Il n'y a pas de quorum ({present} voix sur {needed} nécessaires) : on ne peut rien dire à la HA",
)
NO_TELLER = Text(
    code="ha.no-writable-node",
    en="No node of the ring can be told: on none that answers does /etc/pve take writes",
    fr="Aucun nœud de l'anneau ne peut recevoir l'ordre : /etc/pve n'accepte d'écriture sur aucun de ceux qui répondent",
)
NOT_KNOWN = Text(
    code="ha.facts-missing",
    en="No node says {what}, so nothing is done on a guess",
    fr="Aucun nœud ne dit {what} ; rien n'est fait au jugé",
)
NO_SUCH_GUEST = Text(
    code="ha.unknown-guest", en="This cluster has no guest {id}", fr="Ce cluster n'a pas de machine {id}"
)
WRONG_KIND = Text(code="ha.wrong-guest-type", en="{typed} is {is_}", fr="{typed} est {is_}")
TEMPLATE = Text(
    code="ha.guest-is-template",
    en="{sid} is a template: it never runs, so there is nothing to keep running",
    fr="{sid} est un modèle : il ne tourne jamais, il n'y a rien à faire tourner",
)
ALREADY = Text(
    code="ha.already-managed",
    en="HA looks after {sid} already, and keeps it {state}",
    fr="La HA s'occupe déjà de {sid} et le garde {state}",
)
NOT_MANAGED = Text(code="ha.not-managed", en="HA does not look after {sid}", fr="La HA ne s'occupe pas de {sid}")
SAME = Text(code="ha.state-unchanged", en="HA keeps {sid} {state} already", fr="La HA garde déjà {sid} {state}")
IN_ERROR = Text(
    code="ha.error-not-cleared",
    en="{sid} is in error: HA does nothing with it until somebody has mended and cleared it",
    fr="{sid} est en erreur : la HA n'y touche plus avant que quelqu'un l'ait réparé et remis à zéro",
)
TOO_OLD = Text(
    code="ha.disarm-unsupported",
    en="{nodes}: this pve-ha-manager cannot be disarmed as a whole, which came with 5.1.3",
    fr="{nodes} : ce pve-ha-manager ne sait pas désarmer l'ensemble, ce qui est venu avec 5.1.3",
)
NOT_USED = Text(
    code="ha.nothing-to-disarm",
    en="HA looks after nothing: no watchdog is armed, so there is nothing to disarm",
    fr="La HA ne s'occupe de rien : aucun watchdog n'est armé, il n'y a rien à désarmer",
)
DISARMED_ALREADY = Text(code="ha.already-disarmed", en="HA is {state} already", fr="La HA est déjà {state}")
NOT_DISARMED = Text(code="ha.not-disarmed", en="HA is not disarmed", fr="La HA n'est pas désarmée")
