"""Names of the topics that the health checks cover, and findings for those that could not be checked."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any

from bot.core.action import Finding, PerNode, Severity, Subject
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.names import NodeName

Reads = Mapping[str, Sequence[PerNode[Any]]]
"""The facts that each check needs, by its key in `CHECKS`."""

NO_ANSWERS: PerNode[Any] = PerNode({}, {})
"""The default of an optional facts field. Unlike with `NOT_QUERIED`, the fact is still read from every node."""

SUDO_REFUSED = "ssh.sudo-refused"
_MINOR = frozenset({"packages"})  # `updates` and every reboot check these again


def not_checked(reads: Reads, skip: Collection[NodeName] = (), level: Severity = Severity.NOTE) -> Iterator[Finding]:
    """Report failed reads at `level`, except on the nodes in `skip`. Reads that sudo refuses are grouped into notes."""
    refused: dict[tuple[NodeName, ...], list[str]] = {}
    failed: dict[tuple[NodeName, str], Finding] = {}
    for check, facts in reads.items():
        errors = [(node, reason) for fact in facts for node, reason in fact.errors.items() if node not in skip]
        if nodes := sorted({node for node, reason in errors if reason.code == SUDO_REFUSED}):
            refused.setdefault(tuple(nodes), []).append(check)
        for node, reason in errors:
            if reason.code != SUDO_REFUSED:
                text = FAILED.format(node=node, check=CHECKS[check], why=reason)
                finding = Finding(Severity.NOTE if check in _MINOR else level, text, subject=Subject((node,)))
                failed.setdefault((node, reason.render("en")), finding)
    yield from failed.values()
    for where, checks in refused.items():
        text = REFUSED.format(nodes=", ".join(where), checks=check_names(checks))
        yield Finding(Severity.NOTE, text, ALLOW, subject=Subject(where))


def check_names(checks: Collection[str]) -> Text:
    return join_texts((CHECKS[check] for check in checks), ", ")


CHECKS = {
    "quorum": Text("quorum and membership"),
    "corosync": Text("corosync (state, configuration, log)"),
    "links": Text("links and MTU"),
    "network": Text("network probes and bonds"),
    "qdevice": verbatim("QDevice"),
    "pmxcfs": Text("pmxcfs log"),
    "daemons": Text("Proxmox VE daemons"),
    "metrics": Text("node status updates"),
    "disk": Text("root disk space"),
    "inodes": Text("root disk inodes"),
    "ha": verbatim("HA"),
    "ceph": verbatim("Ceph"),
    "certificates": Text("certificates"),
    "web": Text("certificate on port 8006"),
    "host-keys": Text("SSH host keys"),
    "names": Text("host name resolution"),
    "clocks": Text("clocks"),
    "leftovers": Text("leftovers of removed nodes"),
    "storage": Text("storage state and space"),
    "pools": Text("ZFS and thin pools"),
    "guests": Text("guest states"),
    "processes": Text("guests that run twice"),
    "replication": Text("replication jobs"),
    "backups": Text("backups"),
    "fencing": Text("recent fencing"),
    "versions": Text("Proxmox VE versions"),
    "packages": Text("unfinished installations"),
    "drained": Text("nodes left drained"),
}
FAILED = Text("{node}: {check} not checked: {why}", code="node.check-failed")
REFUSED = Text("{nodes}: not checked, because sudo does not allow the commands: {checks}", code="node.not-checked")
ALLOW = Text(
    "`pve-cluster-bot check` prints the missing sudoers lines. Probes with variable arguments need unrestricted sudo"
)
