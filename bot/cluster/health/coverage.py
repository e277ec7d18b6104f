"""Names of the health checks, and findings for those that could not run."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any

from bot.core.action import Finding, PerNode, Severity
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.names import NodeName

Reads = Mapping[str, Sequence[PerNode[Any]]]
"""The facts that each check needs, by its key in `CHECKS`."""

NO_ANSWERS: PerNode[Any] = PerNode({}, {})
"""The default of an optional facts field. Unlike with `NOT_ASKED`, the fact is still read from every node."""

SUDO_REFUSED = "ssh.sudo-refused"


def not_checked(reads: Reads, skip: Collection[NodeName] = (), level: Severity = Severity.NOTE) -> Iterator[Finding]:
    """Report failed reads at `level`, except on the nodes in `skip`. Reads that sudo refuses are grouped into notes."""
    refused: dict[str, list[str]] = {}
    failed: dict[tuple[NodeName, str], Finding] = {}
    for check, facts in reads.items():
        errors = [(node, reason) for fact in facts for node, reason in fact.silent.items() if node not in skip]
        if nodes := sorted({node for node, reason in errors if reason.code == SUDO_REFUSED}):
            refused.setdefault(", ".join(nodes), []).append(check)
        for node, reason in errors:
            if reason.code != SUDO_REFUSED:
                text = FAILED.format(node=node, check=CHECKS[check], why=reason)
                failed.setdefault((node, reason.render("en")), Finding(level, text))
    yield from failed.values()
    for where, checks in refused.items():
        yield Finding(Severity.NOTE, REFUSED.format(nodes=where, checks=check_names(checks)), ALLOW)


def check_names(checks: Collection[str]) -> Text:
    return join_texts((CHECKS[check] for check in checks), ", ")


CHECKS = {
    "quorum": Text(en="quorum and membership", fr="quorum et membres"),
    "corosync": Text(en="corosync (state, configuration, log)", fr="corosync (état, configuration, journal)"),
    "links": Text(en="links and MTU", fr="liens et MTU"),
    "network": Text(en="network probes and bonds", fr="sondes réseau et agrégats"),
    "qdevice": verbatim("QDevice"),
    "pmxcfs": Text(en="pmxcfs log", fr="journal de pmxcfs"),
    "daemons": Text(en="Proxmox VE daemons", fr="démons de Proxmox VE"),
    "metrics": Text(en="node status updates", fr="mises à jour de l'état des nœuds"),
    "disk": Text(en="root disk space", fr="espace du disque racine"),
    "inodes": Text(en="root disk inodes", fr="inodes du disque racine"),
    "ha": verbatim("HA"),
    "certificates": Text(en="certificates", fr="certificats"),
    "web": Text(en="certificate on port 8006", fr="certificat du port 8006"),
    "host-keys": Text(en="SSH host keys", fr="clés d'hôte SSH"),
    "names": Text(en="host name resolution", fr="résolution du nom d'hôte"),
    "clocks": Text(en="clocks", fr="horloges"),
    "leftovers": Text(en="leftovers of removed nodes", fr="restes de nœuds retirés"),
}
FAILED = Text(
    code="node.check-failed", en="{node}: {check} not checked: {why}", fr="{node} : non vérifié ({check}) : {why}"
)
REFUSED = Text(
    code="node.not-checked",
    en="{nodes}: not checked, because sudo does not allow the commands: {checks}",
    fr="{nodes} : non vérifié, car sudo n'autorise pas les commandes : {checks}",
)
ALLOW = Text(
    en="`pve-cluster-bot check` prints the missing sudoers lines. Probes with variable arguments need unrestricted sudo",
    fr="`pve-cluster-bot check` affiche les lignes sudoers manquantes. Les sondes à arguments variables exigent un sudo "
    "sans restriction",
)
