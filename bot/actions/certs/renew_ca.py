"""`certs renew-ca`: replace the cluster CA and issue a new certificate to every node."""

from __future__ import annotations

from dataclasses import replace

from bot.actions.certs import checks, messages, renew, steps
from bot.actions.certs.checks import NODE_OFFLINE
from bot.actions.certs.facts import Facts, current_votes
from bot.actions.certs.renew import certificate_table, was_renewed
from bot.actions.certs.scripts import ARCHIVE_PREFIX, archive_and_remove, restore_commands
from bot.actions.certs.status import format_date
from bot.cluster.certs.ca import DIGEST_COMMAND
from bot.cluster.certs.checks import format_days
from bot.cluster.certs.facts import CA, CUSTOM
from bot.cluster.changes import guards
from bot.cluster.quorum.quorumtool import QuorumView
from bot.core.action import CodeBlock, Finding, Json, NoArgs, Report, Severity, Step, Votes, blocker
from bot.core.i18n import Text, verbatim
from bot.core.names import NodeName

SETTLE_S = 30
ARCHIVE_S = 60

RETRY = "/pve-cluster certs renew-ca"


def check(_args: NoArgs, facts: Facts) -> list[Finding]:
    nodes = facts.queried_members
    found = [*checks.check_cluster(facts), *checks.check_nodes(nodes, facts), *_check_all_online(nodes, facts)]
    return [
        *found,
        *(finding for node in nodes for finding in renew.warn_custom_certificate(node, facts)),
        *_impact(facts),
    ]


def _check_all_online(nodes: tuple[NodeName, ...], facts: Facts) -> list[Finding]:
    """Refuse if a node is outside the quorate partition: it would keep a certificate from the old CA."""
    views = [view for node in nodes if (view := facts.view(node)) and view.quorate]
    gone = sorted(facts.member_names - _member_names(views[0], facts)) if views else []
    return [blocker(NODE_OFFLINE.format(node=node), BRING_BACK) for node in gone if node in facts.identity.by_node]


def _member_names(view: QuorumView, facts: Facts) -> frozenset[NodeName]:
    confs = (identity.conf for identity in facts.identity.by_node.values() if identity.conf)
    ids = {name: node.id for conf in confs for name, node in conf.nodes.items()}
    return frozenset(name for name, id_ in ids.items() if id_ in view.member_ids)


def _impact(facts: Facts) -> list[Finding]:
    """Describe the impact for approvers."""
    remaining = min(
        (days_left for node in facts.nodes if (days_left := facts.days_left(node)) is not None), default=None
    )
    notes = [
        Finding(Severity.WARNING, FINGERPRINTS_CHANGE, SEE_FINGERPRINTS),
        Finding(Severity.WARNING, TRUST_NEW_CA),
        Finding(Severity.NOTE, MIXED_CAS),
        *([Finding(Severity.NOTE, OLD_CA_ARCHIVED.format(archives=ARCHIVE_PREFIX))] if _has_ca(facts) else []),
    ]
    return (
        notes
        if remaining is None or remaining < 0
        else [*notes, Finding(Severity.NOTE, REMAINING_VALIDITY.format(days=format_days(remaining)))]
    )


def _has_ca(facts: Facts) -> bool:
    """Return whether any node reports CA files to archive. All nodes share /etc/pve."""
    return any(found.files for found in facts.authority.by_node.values())


def summarize(_args: NoArgs, facts: Facts) -> Text:
    old = facts.certificate(facts.first_member, CA)
    until = format_date(old.not_after_us) if old else messages.NONE
    count = messages.node_count(len(facts.queried_members))
    return SUMMARY.format(cluster=facts.identity.by_node[facts.first_member].cluster, until=until, count=count)


def plan(_args: NoArgs, facts: Facts) -> tuple[Step, ...]:
    """Renew node by node, so that a failure leaves the earlier nodes complete. The first node creates the CA."""
    nodes = (facts.first_member, *(node for node in facts.queried_members if node != facts.first_member))
    each = (step for node in nodes for step in (steps.renew(node, facts), steps.reload(node)))
    return (*_removal_steps(facts), *each)


def _removal_steps(facts: Facts) -> tuple[Step, ...]:
    """Build the step that removes the CA, guarded by its digest in case it was replaced after approval."""
    node = facts.first_member
    if not facts.authority.by_node[node].files:
        return ()
    guarded = guards.build_guard(
        *steps.node_guards(node, facts),
        guards.require_output("SHA-256 of pve-root-ca.pem", DIGEST_COMMAND, facts.digest.by_node[node].sha256),
    )
    title = REMOVE.format(node=node, archives=ARCHIVE_PREFIX)
    return (Step(node, title, archive_and_remove(), guarded, timeout_s=ARCHIVE_S),)


def preconditions(_args: NoArgs, facts: Facts) -> dict[str, Json]:
    nodes = facts.queried_members
    return {
        "cluster": facts.identity.by_node[facts.first_member].cluster,
        "config_version": facts.version(facts.first_member),
        "nodes": [*nodes],
        "ca": facts.digest.by_node[facts.first_member].sha256,
        "ca_files": [*facts.authority.by_node[facts.first_member].files],
        "certificates": [facts.fingerprint(node) for node in nodes],
    }


def predict_votes(_args: NoArgs, facts: Facts) -> tuple[Votes | None, Votes | None]:
    now = current_votes(facts, facts.first_member)
    return now, now


def describe_undo(_args: NoArgs, facts: Facts) -> Text:
    if not _has_ca(facts):
        return NO_UNDO
    back = "; ".join(restore_commands(facts.authority.by_node[facts.first_member].files))
    return UNDO.format(node=facts.first_member, archives=ARCHIVE_PREFIX, back=back)


def confirmation_word(_args: NoArgs, facts: Facts) -> str:
    return facts.identity.by_node[facts.first_member].cluster


def report(_args: NoArgs, before: Facts, after: Facts) -> Report:
    unseen = _unreachable_nodes(before, after)
    if unseen:
        return _build_report(before, after, Severity.UNKNOWN, NODE_STATE_UNKNOWN.format(nodes=", ".join(unseen)))
    pending = [node for node in before.queried_members if not _is_done(node, before, after)]
    if pending:
        return _build_report(before, after, Severity.BAD, PARTLY_RENEWED.format(nodes=", ".join(pending)))
    return _build_report(before, after, Severity.GOOD, ALL_RENEWED)


def failure_report(args: NoArgs, before: Facts, after: Facts, _number: int) -> Report:
    """Report the intermediate state after a failed step. Nothing is restored automatically and no key is shown."""
    first = before.first_member
    if any(first not in fact.by_node for fact in (after.authority, after.certificates, after.digest)):
        return _build_report(before, after, Severity.UNKNOWN, CA_UNKNOWN.format(node=first), messages.CHECK_LATER)
    if _is_ca_unchanged(first, before, after):
        return _build_report(
            before,
            after,
            Severity.BAD,
            CA_UNCHANGED if before.authority.by_node[first].files else STILL_NO_CA,
            verbatim(RETRY),
        )
    if not after.authority.by_node[first].is_complete:
        return replace(
            _build_report(before, after, Severity.BAD, CA_MISSING, verbatim(RETRY)),
            code=(restore_instructions(first, before.authority.by_node[first].files),),
        )
    result = report(args, before, after)
    return (
        result
        if result.level is not Severity.GOOD
        else _build_report(before, after, Severity.WARNING, DONE_DESPITE_ERROR)
    )


def _is_ca_unchanged(node: NodeName, before: Facts, after: Facts) -> bool:
    return all(
        getattr(before, fact).by_node[node] == getattr(after, fact).by_node[node] for fact in ("authority", "digest")
    )


def restore_instructions(node: NodeName, files: tuple[str, ...]) -> CodeBlock:
    return CodeBlock(RESTORE.format(node=node), "\n".join((f"ls {ARCHIVE_PREFIX}*.tar", *restore_commands(files))))


def _build_report(before: Facts, after: Facts, level: Severity, text: Text, *following: Text) -> Report:
    nodes = before.queried_members
    pending = [node for node in nodes if not _is_done(node, before, after)]
    is_begun = any(after.fingerprint(node, CA) not in {"", before.fingerprint(node, CA)} for node in nodes)
    again = following or tuple(verbatim(f"/pve-cluster certs renew --node {node}") for node in pending if is_begun)
    data: dict[str, Json] = {
        "ca": after.fingerprint(before.first_member, CA),
        "done": [node for node in nodes if node not in pending],
        "left": [*pending],
    }
    return Report(
        level,
        text,
        findings=tuple(_incomplete_finding(node, before, after) for node in pending if is_begun),
        tables=(certificate_table(nodes, before, after),),
        next=(*again, verbatim("/pve-cluster certs")),
        data=data,
    )


def _is_done(node: NodeName, before: Facts, after: Facts) -> bool:
    """Return whether the node has a certificate from the new CA and serves it, or serves its custom one."""
    found, ca = after.certificates.by_node.get(node), after.fingerprint(before.first_member, CA)
    is_of_it = found is not None and found.signed is True and after.fingerprint(node, CA) == ca
    is_another = ca not in {"", before.fingerprint(before.first_member, CA)}
    return is_another and is_of_it and was_renewed(node, before, after) and after.serves_current_certificate(node)


def _unreachable_nodes(before: Facts, after: Facts) -> list[NodeName]:
    answered = {*after.certificates.by_node} & {*after.served.by_node}
    return [node for node in before.queried_members if node not in answered]


def _incomplete_finding(node: NodeName, before: Facts, after: Facts) -> Finding:
    if node not in after.certificates.by_node:
        return Finding(Severity.UNKNOWN, NO_ANSWER.format(node=node))
    if not was_renewed(node, before, after):
        return Finding(Severity.WARNING, SIGNED_BY_OLD_CA.format(node=node))
    if after.fingerprint(node, CUSTOM):
        return Finding(Severity.WARNING, CUSTOM_NOT_SERVED.format(node=node), messages.RESTART.format(node=node))
    return Finding(Severity.WARNING, OLD_SERVED.format(node=node), messages.RESTART.format(node=node))


SUMMARY = Text(
    en="Give the cluster {cluster} a new CA (the old one: until {until}), and a certificate of it to {count}",
    fr="Donner au cluster {cluster} une nouvelle CA (l'ancienne : jusqu'au {until}), et un certificat d'elle à {count}",
)
REMOVE = Text(
    en="Archive the CA on {node} ({archives}…), compare, then remove it",
    fr="Archiver la CA sur {node} ({archives}…), comparer, puis l'enlever",
)
FINGERPRINTS_CHANGE = Text(
    code="cert.all-fingerprints-change",
    en="The fingerprint of every node changes: whoever has one by heart (Proxmox Backup Server, Datacenter Manager, Terraform, other "
    "bots, [clusters.NAME.api] of this one) must be told the new one",
    fr="L'empreinte de chaque nœud change : qui en connaît une par cœur (Proxmox Backup Server, Datacenter Manager, Terraform, "
    "d'autres bots, [clusters.NOM.api] de celui-ci) doit recevoir la nouvelle",
)
SEE_FINGERPRINTS = Text(
    en="The report shows them, and /pve-cluster certs", fr="Le rapport les montre, et /pve-cluster certs"
)
TRUST_NEW_CA = Text(
    code="cert.ca-trust-update",
    en="Browsers and programs that trust the old CA must be given the new one: /pve-cluster certs backup shows it",
    fr="Les navigateurs et programmes qui font confiance à l'ancienne CA doivent recevoir la nouvelle : /pve-cluster certs backup la "
    "montre",
)
MIXED_CAS = Text(
    code="cert.ca-rolling-renewal",
    en="It goes node by node; in between, nodes show certificates of two CAs. Web sessions and API calls of each break off for a moment; "
    "guests and corosync do not notice",
    fr="Cela va nœud par nœud ; entre-temps, les nœuds montrent des certificats de deux CA. Les sessions web et appels d'API de chacun "
    "sont coupés un instant ; les machines et corosync ne remarquent rien",
)
OLD_CA_ARCHIVED = Text(
    code="cert.ca-archived",
    en="The old CA stays in {archives}… of that node, with its private key: remove it there when nobody needs it",
    fr="L'ancienne CA reste dans {archives}… de ce nœud, avec sa clé privée : supprimez-la quand plus personne n'en a besoin",
)
REMAINING_VALIDITY = Text(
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

ALL_RENEWED = Text(
    en="Every node has a certificate of the new CA, and port 8006 shows what it is to show",
    fr="Chaque nœud a un certificat de la nouvelle CA, et le port 8006 montre ce qu'il doit montrer",
)
PARTLY_RENEWED = Text(
    en="Not every node shows a certificate of the new CA: {nodes}",
    fr="Tous les nœuds ne montrent pas un certificat de la nouvelle CA : {nodes}",
)
NODE_STATE_UNKNOWN = Text(
    en="{nodes} does not say which certificate it has and shows", fr="{nodes} ne dit pas quel certificat il a et montre"
)
CA_UNKNOWN = Text(en="{node} does not say what became of the CA", fr="{node} ne dit pas ce qu'est devenue la CA")
CA_MISSING = Text(
    en="The CA is not whole: its files are removed, and none has been made since. What nodes show goes on being shown; nothing is signed "
    "until there is one",
    fr="La CA n'est pas entière : ses fichiers sont enlevés, et aucune n'a été faite depuis. Ce que les nœuds montrent reste montré ; "
    "rien n'est signé tant qu'il n'y en a pas",
)
RESTORE = Text(
    en="To put the old one back, on {node}, with the name that the first line shows for ARCHIVE",
    fr="Pour remettre l'ancienne, sur {node}, avec le nom que montre la première ligne pour ARCHIVE",
)
CA_UNCHANGED = Text(
    en="The CA is the old one, and nothing was changed: ask again once the reason is out of the way",
    fr="La CA est l'ancienne, et rien n'a été changé : redemandez une fois la cause écartée",
)
STILL_NO_CA = Text(
    en="There was no CA, and none has been made: ask again once the reason is out of the way",
    fr="Il n'y avait pas de CA, et aucune n'a été faite : redemandez une fois la cause écartée",
)
DONE_DESPITE_ERROR = Text(
    en="The step did not end as it should, but every node has a certificate of the new CA and shows what it is to show",
    fr="L'étape ne s'est pas terminée comme prévu, mais chaque nœud a un certificat de la nouvelle CA et montre ce qu'il doit montrer",
)
NO_ANSWER = Text(
    code="cert.renewal-unverified",
    en="{node} does not say which certificate it has",
    fr="{node} ne dit pas quel certificat il a",
)
SIGNED_BY_OLD_CA = Text(
    code="cert.signed-by-old-ca",
    en="{node} still has a certificate of the old CA",
    fr="{node} a encore un certificat de l'ancienne CA",
)
OLD_SERVED = Text(
    code="cert.renewed-not-served",
    en="{node} has a certificate of the new CA, but port 8006 does not show it",
    fr="{node} a un certificat de la nouvelle CA, mais le port 8006 ne le montre pas",
)
CUSTOM_NOT_SERVED = Text(
    code="cert.custom-not-served",
    en="{node} has a certificate of the new CA; port 8006 does not show its pveproxy-ssl.pem",
    fr="{node} a un certificat de la nouvelle CA ; le port 8006 ne montre pas son pveproxy-ssl.pem",
)
