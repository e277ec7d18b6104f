"""certs renew-ca: a new certificate authority for the cluster, and a certificate of it for every node."""

from __future__ import annotations

from bot.action import Finding, Json, Level, NoArgs, Step, Votes, no
from bot.actions.certs import check as forbids
from bot.actions.certs import renew, steps
from bot.actions.certs import words as said
from bot.actions.certs.authority_script import ARCHIVES, archive_and_remove, put_back
from bot.actions.certs.facts import Facts, votes_of
from bot.actions.certs.refusals import NOT_ALL_THERE
from bot.actions.certs.status import day
from bot.cluster import guard
from bot.cluster.authority_digest import ASK
from bot.cluster.certificate_findings import days
from bot.cluster.certificates import CA
from bot.cluster.quorum import View
from bot.names import NodeName
from bot.text import Text

SETTLE_S = 30
ARCHIVE_S = 60


def check(_args: NoArgs, facts: Facts) -> list[Finding]:
    nodes = facts.members_asked
    found = [*forbids.of_cluster(facts), *forbids.of_nodes(nodes, facts), *_absent(nodes, facts)]
    return [*found, *(one for node in nodes for one in renew.custom(node, facts)), *_consequences(facts)]


def _absent(nodes: tuple[NodeName, ...], facts: Facts) -> list[Finding]:
    """A node that is not there keeps a certificate of the old CA."""
    views = [view for node in nodes if (view := facts.view(node)) and view.quorate]
    gone = sorted(facts.listed - _names(views[0], facts)) if views else []
    return [no(NOT_ALL_THERE.fill(node=node), BRING_BACK) for node in gone if node in facts.identity.by_node]


def _names(view: View, facts: Facts) -> frozenset[NodeName]:
    confs = (identity.conf for identity in facts.identity.by_node.values() if identity.conf)
    ids = {name: node.id for conf in confs for name, node in conf.nodes.items()}
    return frozenset(name for name, id_ in ids.items() if id_ in view.member_ids)


def _consequences(facts: Facts) -> list[Finding]:
    """What its approvers must know."""
    left = min((one for node in facts.nodes if (one := facts.days_left(node)) is not None), default=None)
    told = [
        Finding(Level.WARNING, PINNED, PIN),
        Finding(Level.WARNING, TRUSTED),
        Finding(Level.NOTE, BETWEEN),
        *([Finding(Level.NOTE, KEPT.fill(archives=ARCHIVES))] if _has_one(facts) else []),
    ]
    return told if left is None or left < 0 else [*told, Finding(Level.NOTE, LEFT.fill(days=days(left)))]


def _has_one(facts: Facts) -> bool:
    """Whether there is anything of a CA, which would be archived, by any node: all have the same /etc/pve."""
    return any(found.files for found in facts.authority.by_node.values())


def words(_args: NoArgs, facts: Facts) -> Text:
    old = facts.certificate(facts.first, CA)
    until = day(old.not_after_us) if old else said.NONE
    count = said.nodes(len(facts.members_asked))
    return WORDS.fill(cluster=facts.identity.by_node[facts.first].cluster, until=until, count=count)


def plan(_args: NoArgs, facts: Facts) -> tuple[Step, ...]:
    """Node by node, the first makes the CA: where it stops, the nodes before it are whole."""
    nodes = (facts.first, *(node for node in facts.members_asked if node != facts.first))
    each = (step for node in nodes for step in (steps.renew(node, facts), steps.reload(node)))
    return (*_removal(facts), *each)


def _removal(facts: Facts) -> tuple[Step, ...]:
    """Not of another than the approved one: somebody else may have made it a minute ago."""
    node = facts.first
    if not facts.authority.by_node[node].files:
        return ()
    guarded = guard.guard(
        *steps.standing(node, facts), guard.same("SHA-256 of pve-root-ca.pem", ASK, facts.digest.by_node[node].sha256)
    )
    title = REMOVE.fill(node=node, archives=ARCHIVES)
    return (Step(node, title, archive_and_remove(), guarded, timeout_s=ARCHIVE_S),)


def rests_on(_args: NoArgs, facts: Facts) -> dict[str, Json]:
    nodes = facts.members_asked
    return {
        "cluster": facts.identity.by_node[facts.first].cluster,
        "config_version": facts.version(facts.first),
        "nodes": [*nodes],
        "ca": facts.digest.by_node[facts.first].sha256,
        "ca_files": [*facts.authority.by_node[facts.first].files],
        "certificates": [facts.fingerprint(node) for node in nodes],
    }


def votes(_args: NoArgs, facts: Facts) -> tuple[Votes | None, Votes | None]:
    now = votes_of(facts, facts.first)
    return now, now


def undo(_args: NoArgs, facts: Facts) -> Text:
    if not _has_one(facts):
        return NO_UNDO
    back = "; ".join(put_back(facts.authority.by_node[facts.first].files))
    return UNDO.fill(node=facts.first, archives=ARCHIVES, back=back)


def confirm(_args: NoArgs, facts: Facts) -> str:
    return facts.identity.by_node[facts.first].cluster


WORDS = Text(
    en="Give the cluster {cluster} a new CA (the old one: until {until}), and a certificate of it to {count}",
    fr="Donner au cluster {cluster} une nouvelle CA (l'ancienne : jusqu'au {until}), et un certificat d'elle à {count}",
)
REMOVE = Text(
    en="Archive the CA on {node} ({archives}…), compare, then remove it",
    fr="Archiver la CA sur {node} ({archives}…), comparer, puis l'enlever",
)
PINNED = Text(
    code="cert.all-fingerprints-change",
    en="The fingerprint of every node changes: whoever has one by heart (Proxmox Backup Server, Datacenter Manager, Terraform, other "
    "bots, [clusters.NAME.api] of this one) must be told the new one",
    fr="L'empreinte de chaque nœud change : qui en connaît une par cœur (Proxmox Backup Server, Datacenter Manager, Terraform, "
    "d'autres bots, [clusters.NOM.api] de celui-ci) doit recevoir la nouvelle",
)
PIN = Text(en="The report shows them, and /pve-cluster certs", fr="Le rapport les montre, et /pve-cluster certs")
TRUSTED = Text(
    code="cert.ca-trust-update",
    en="Browsers and programs that trust the old CA must be given the new one: /pve-cluster certs backup shows it",
    fr="Les navigateurs et programmes qui font confiance à l'ancienne CA doivent recevoir la nouvelle : /pve-cluster certs backup la "
    "montre",
)
BETWEEN = Text(
    code="cert.ca-rolling-renewal",
    en="It goes node by node; in between, nodes show certificates of two CAs. Web sessions and API calls of each break off for a moment; "
    "guests and corosync do not notice",
    fr="Cela va nœud par nœud ; entre-temps, les nœuds montrent des certificats de deux CA. Les sessions web et appels d'API de chacun "
    "sont coupés un instant ; les machines et corosync ne remarquent rien",
)
KEPT = Text(
    code="cert.ca-archived",
    en="The old CA stays in {archives}… of that node, with its private key: remove it there when nobody needs it",
    fr="L'ancienne CA reste dans {archives}… de ce nœud, avec sa clé privée : supprimez-la quand plus personne n'en a besoin",
)
LEFT = Text(
    code="cert.ca-still-valid",
    en="The CA that is there would last another {days}",
    fr="La CA présente durerait encore {days}",
)
BRING_BACK = Text(
    en="Bring it back into the ring, or take it out of the cluster: its certificate would be of a CA that is gone",
    fr="Ramenez-le dans l'anneau, ou retirez-le du cluster : son certificat serait d'une CA disparue",
)
NO_UNDO = Text(
    en="There is no CA now, so there is none to go back to",
    fr="Il n'y a pas de CA à présent, donc aucune à remettre",
)
UNDO = Text(
    en="On {node}, with {archives}….tar, whose name the output has, as ARCHIVE: {back}; then /pve-cluster certs renew for each node. "
    "Fingerprints change again",
    fr="Sur {node}, avec {archives}….tar, dont la sortie a le nom, comme ARCHIVE : {back} ; puis /pve-cluster certs renew pour chaque "
    "nœud. Les empreintes changent encore",
)
