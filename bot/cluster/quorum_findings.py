"""What the votes of a cluster mean: no quorum, no margin, who is missing, a QDevice without a vote. Pure."""

from __future__ import annotations

from bot.action import Finding, Level
from bot.cluster import qdevice_votes
from bot.cluster.quorum import View
from bot.cluster.views import Views
from bot.cluster.vote_rules import least, proposal, quorum_of, survived_failures
from bot.text import Text


def margin(views: Views, view: View) -> list[Finding]:
    if views.unheard:
        apart = sides(views)
        return [Finding(Level.BAD, BLOCKED_THERE.fill(heard=apart["heard"]), FIND_OUT.fill(unheard=apart["unheard"]))]
    if not view.quorate:
        return [Finding(Level.BAD, BLOCKED, SEE_EXPECTED)]
    return (
        [Finding(Level.WARNING, NO_MARGIN, _more(views))] if survived_failures(view) == 0 and view.expected > 1 else []
    )


def waiting_for_all(view: View) -> list[Finding]:
    """Explain why enough votes give no quorum (corosync 3.1, votequorum(5), `wait_for_all`)."""
    is_waiting = not view.quorate and "WaitForAll" in view.flags and view.total >= view.needed
    return [Finding(Level.BAD, WAITS_FOR_ALL)] if is_waiting else []


def _more(views: Views) -> Text:
    """What gives it a margin: where all are there, only another vote does."""
    is_even = len(views.ids) % 2 == 0
    is_alone = views.file is not None and views.file.device is None
    return ONE_MORE_VOTE if is_alone and is_even and not views.missing() else BRING_BACK


def offline(views: Views) -> list[Finding]:
    # One whose corosync answered is in another partition or stopped: that is said already, with its own fix.
    dark = [node for node in views.dead() if node not in views.quorum.by_node]
    return [Finding(Level.WARNING, OFFLINE.fill(node=node), POWER.fill(node=node)) for node in dark]


def mute(views: Views, view: View) -> list[Finding]:
    if views.file is None or views.file.device is None:
        return []
    if suspended := qdevice_votes.restore_findings(views):
        return suspended
    if not views.unheard and (view.qdevice is None or view.qdevice.cast == 0):
        return [Finding(Level.WARNING, QDEVICE_MUTE, SEE_QDEVICE)]
    return []


def stuck(view: View) -> list[Finding]:
    """That no number of expected votes brings the quorum back. *view* has the QDevice that is expected (`Views.counted`)."""
    if view.quorate or not view.total or proposal(view):
        return []
    told = qdevice_votes.BLOCKS_QUORUM.fill(needed=quorum_of(least(view)), votes=view.total)
    return [Finding(Level.BAD, told, qdevice_votes.FORCE_QUORUM.fill(n=view.total))]


def sides(views: Views) -> dict[str, str]:
    """Who was heard, and where there may be quorum for all that was seen."""
    return {"heard": ", ".join(views.heard), "unheard": ", ".join(views.unheard)}


BLOCKED = Text(
    code="quorum.blocked",
    en="/etc/pve is read-only and nothing can be started or changed; running guests go on, unless HA is armed",
    fr="/etc/pve est en lecture seule, rien ne démarre ni ne change ; les machines continuent, sauf si la HA est armée",
)
BLOCKED_THERE = Text(
    code="quorum.blocked-on-reachable-nodes",
    en="Without quorum on {heard}: there /etc/pve is read-only and nothing can be started or changed; running guests go "
    "on, unless HA is armed",
    fr="Sans quorum sur {heard} : /etc/pve y est en lecture seule, rien n'y démarre ni n'y change ; les machines "
    "continuent, sauf si la HA est armée",
)
FIND_OUT = Text(
    en="First find out, at their console, how {unheard} are: they may be running, with quorum and with guests",
    fr="Voyez d'abord, à la console, l'état de {unheard} : ils tournent peut-être, avec quorum et machines",
)
SEE_EXPECTED = Text(
    en="Bring missing nodes back first. The arithmetic: /pve-cluster expected",
    fr="Ramenez d'abord les nœuds absents. Le calcul : /pve-cluster expected",
)
NO_MARGIN = Text(
    code="quorum.no-margin", en="One more failure ends the quorum", fr="Une panne de plus et le quorum est perdu"
)
BRING_BACK = Text(en="Stop no node now, and bring missing ones back", fr="N'arrêtez aucun nœud, et ramenez les absents")
ONE_MORE_VOTE = Text(
    en="All nodes are there: a vote from outside, or one more node, gives it a margin: /pve-cluster help qdevice",
    fr="Tous les nœuds sont là : une voix extérieure, ou un nœud de plus, lui donne une marge : /pve-cluster help qdevice",
)
OFFLINE = Text(
    code="node.offline",
    en="{node} is offline: it is not in the ring",
    fr="{node} est hors ligne : il n'est pas dans l'anneau",
)
POWER = Text(en="See whether {node} has power and network", fr="Voyez si {node} a du courant et du réseau")
QDEVICE_MUTE = Text(
    code="quorum.qdevice-vote-missing", en="The QDevice gives no vote", fr="Le QDevice ne donne pas sa voix"
)
SEE_QDEVICE = Text(en="See why: /pve-cluster qdevice status", fr="Voir pourquoi : /pve-cluster qdevice status")
WAITS_FOR_ALL = Text(
    code="quorum.waiting-for-all",
    en="After a start, corosync waits for all nodes to be online once before it grants quorum (wait_for_all, implied by two_node)",
    fr="Après un démarrage, corosync attend que tous les nœuds aient été en ligne avant d'accorder le quorum (wait_for_all, "
    "activé par two_node)",
)
