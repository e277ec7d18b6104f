"""certs status: every node's certificates, how long they last, and which one its web server shows."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime

from bot.action import NOT_ASKED, Asked, EachNode, Finding, Json, Level, NoArgs, Report, Table
from bot.cluster.certificate_findings import days, findings, maybe_ordered
from bot.cluster.certificates import Certificate, Certificates
from bot.cluster.members import Members
from bot.cluster.node_acme import NodeAcme
from bot.cluster.silence import silent
from bot.cluster.worst import worst_of
from bot.names import NodeName
from bot.text import Text, counted, same


@dataclass(frozen=True)
class Facts:
    certificates: EachNode[Certificates]
    acme: EachNode[NodeAcme] = NOT_ASKED
    members: EachNode[Members] = NOT_ASKED


def further(_args: NoArgs, facts: Facts) -> Asked:
    by_node = facts.certificates.by_node
    return {"acme": maybe_ordered(by_node), "members": dict.fromkeys(by_node, Members.ARGV)}


def report(_args: NoArgs, facts: Facts, _after: Facts) -> Report:
    by_node = facts.certificates.by_node
    unmounted = [node for node, state in facts.members.by_node.items() if not state.mounted]
    unread = {**facts.members.silent, **facts.certificates.silent}
    found = (
        *findings(by_node, facts.acme, facts.members),
        *(Finding(Level.WARNING, NOT_MOUNTED.fill(node=node), CHECK_PMXCFS.fill(node=node)) for node in unmounted),
        *(silent(node, why) for node, why in unread.items()),
    )
    is_only_unmounted = {finding.code for finding in found} == {NOT_MOUNTED.code}
    level = worst_of((finding.level for finding in found), answered=bool(by_node))
    return Report(
        level,
        NOT_CHECKED.fill(nodes=", ".join(unmounted)) if is_only_unmounted else _headline(level, by_node),
        findings=found,
        tables=(_table(by_node), _fingerprints(by_node)) if by_node else (),
        next=(same("/pve-cluster nodes"), same("/pve-cluster help certs")),
        data={
            "nodes": {node: [_data(c, found) for c in found.by_file.values()] for node, found in by_node.items()},
            "silent": {node: why.to("en") for node, why in facts.certificates.silent.items()},
        },
    )


def _headline(level: Level, by_node: Mapping[NodeName, Certificates]) -> Text:
    if level is Level.UNKNOWN:
        return NOBODY
    left = [found.days_left(c) for found in by_node.values() for c in found.by_file.values()]
    return (ALL_GOOD if level is Level.GOOD else NOT_ALL_GOOD).fill(
        days=days(min(left, default=0)), nodes=_nodes(len(by_node))
    )


def _nodes(nodes: int) -> Text:
    return counted(nodes, en=("node", "nodes"), fr=("nœud", "nœuds"))


def _table(by_node: Mapping[NodeName, Certificates]) -> Table:
    rows = tuple(
        (
            node,
            certificate.file,
            certificate.issuer,
            day(certificate.not_after_us),
            str(found.days_left(certificate)),
            SERVED if certificate is found.served else same(""),
        )
        for node, found in by_node.items()
        for certificate in found.by_file.values()
    )
    return Table((NODE, FILE, ISSUER, UNTIL, DAYS, PVEPROXY), rows)


def _fingerprints(by_node: Mapping[NodeName, Certificates]) -> Table:
    rows = tuple((node, found.served.fingerprint) for node, found in by_node.items() if found.served)
    return Table((NODE, FINGERPRINT), rows, FOR_A_JOIN)


def _data(certificate: Certificate, found: Certificates) -> Json:
    return {
        "file": certificate.file,
        "subject": certificate.subject,
        "issuer": certificate.issuer,
        "not_after_us": certificate.not_after_us,
        "days_left": found.days_left(certificate),
        "fingerprint": certificate.fingerprint,
        "names": [*certificate.names],
        "served": certificate is found.served,
    }


def day(at_us: int) -> str:
    return datetime.fromtimestamp(at_us / 1_000_000, tz=UTC).strftime("%Y-%m-%d")


ALL_GOOD = Text(
    en="All certificates are in order; the first ends in {days} ({nodes})",
    fr="Tous les certificats sont en ordre ; le premier expire dans {days} ({nodes})",
)
NOT_ALL_GOOD = Text(
    en="Not all certificates are in order; the first ends in {days} ({nodes})",
    fr="Tous les certificats ne sont pas en ordre ; le premier expire dans {days} ({nodes})",
)
NOT_CHECKED = Text(en="Certificates not checked on {nodes}", fr="Certificats non vérifiés sur {nodes}")
NOT_MOUNTED = Text(
    code="cert.pmxcfs-not-mounted",
    en="/etc/pve is not mounted on {node}, so its certificates cannot be read",
    fr="/etc/pve n'est pas monté sur {node} : ses certificats ne peuvent pas être lus",
)
CHECK_PMXCFS = Text(en="On {node}: systemctl status pve-cluster", fr="Sur {node} : systemctl status pve-cluster")
NOBODY = Text(en="The certificates are unknown: no node answered", fr="Certificats inconnus : aucun nœud n'a répondu")
NODE = Text(en="Node", fr="Nœud")
FILE = Text(en="File", fr="Fichier")
ISSUER = Text(en="Issuer", fr="Émetteur")
UNTIL = Text(en="Until (UTC)", fr="Jusqu'au (UTC)")
DAYS = Text(en="Days left", fr="Jours restants")
PVEPROXY = Text(en="pveproxy", fr="pveproxy")
SERVED = Text(en="shows this one", fr="montre celui-ci")
FINGERPRINT = Text(en="SHA-256 fingerprint", fr="Empreinte SHA-256")
FOR_A_JOIN = Text(
    en="What pvecm add --fingerprint needs, by the node that is joined",
    fr="Ce que demande pvecm add --fingerprint, selon le nœud rejoint",
)
