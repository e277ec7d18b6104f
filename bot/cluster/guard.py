"""The lines of a guard: what must still hold on a node right before a step acts. A refusal says why on standard error.

Only `hostname`, `cat` and corosync's own tools are asked; everything else works on text.
"""

from __future__ import annotations

from collections.abc import Iterable
from shlex import quote

from bot.cluster.quorum import View
from bot.names import NodeName

_HEAD = """set -eu
is() { [ "$2" = "$3" ] || { echo "$1: $2; approved: $3" >&2; exit 1; }; }
"""
_READ_QUORUM = 'said=$(corosync-quorumtool -siH) || [ "$?" -eq 2 ]'
_COROSYNC_IS_DOWN = """code=0; corosync-quorumtool -siH >/dev/null 2>&1 || code=$?
[ "$code" -eq 1 ] || { echo "corosync runs" >&2; exit 1; }"""


def guard(*lines: str) -> str:
    return _HEAD + "".join(f"{line}\n" for line in lines)


def same(what: str, command: str, value: object) -> str:
    """That *command* prints *value*; *what* names it in a refusal."""
    return f'is {quote(what)} "$({command})" {quote(str(value))}'


def host(node: NodeName) -> str:
    """Proxmox VE's own name for a node is the first label of the host's (INotify.pm, nodename)."""
    return same("host name", "hostname | cut -d. -f1", node)


def conf(cluster: str, version: int, path: str = "/etc/pve/corosync.conf") -> tuple[str, ...]:
    return (
        of_cluster(cluster, path),
        same("version of corosync.conf", _setting("config_version", path), version),
    )


def of_cluster(name: str, path: str = "/etc/pve/corosync.conf") -> str:
    return same("cluster", _setting("cluster_name", path), name)


def nodes(names: Iterable[str]) -> str:
    """That the cluster lists these and no other."""
    return same("nodes of the cluster", f"{_listed('name')} | LC_ALL=C sort | paste -sd ' ' -", " ".join(sorted(names)))


def corosync_is_down() -> str:
    # 1: it cannot be reached; 0 and 2 are answers (quorumtool(8)).
    return _COROSYNC_IS_DOWN


def ring(view: View) -> tuple[str, ...]:
    """That this node sees the same ring with the same votes, and has quorum or not as before."""
    return (*votes(view), _same_members(view))


def membership(view: View) -> tuple[str, ...]:
    """Require the same members, whatever the vote counts are."""
    return (_READ_QUORUM, _same_members(view))


def _same_members(view: View) -> str:
    return same("ring", _MEMBERS, " ".join(f"0x{member:08x}" for member in sorted(view.member_ids)))


def votes(view: View) -> tuple[str, ...]:
    """That this node counts as many votes, and has quorum or not as before."""
    return (
        _READ_QUORUM,
        same("quorate", _field("Quorate"), "Yes" if view.quorate else "No"),
        same("votes present", _field("Total votes"), view.total),
        same("votes expected", _field("Expected votes"), view.expected),
    )


def in_force(version: int) -> str:
    """That corosync on this node runs with that version of the file."""
    return same("version in force", "corosync-cmapctl -g totem.config_version | sed 's/.*= //'", version)


def cells(view: View) -> str:
    """That this node sees the QDevice of each member as it did: whether it is alive there, and votes. After `ring`."""
    seen = sorted((member.id, member.cell or "-") for member in view.members)
    return same("QDevice of the members", _CELLS, " ".join(f"0x{id_:08x}={cell}" for id_, cell in seen))


def peers(link: int, count: int) -> str:
    """That this node is connected to so many others over *link*; of those it cannot reach at all, cfgtool says nothing."""
    return same(f"peers connected on link {link}", f"corosync-cfgtool -n | grep -c 'LINK: {link} .* connected '", count)


def _setting(key: str, path: str) -> str:
    return f"{_listed(key, path)} | tail -n 1"


def _listed(key: str, path: str = "/etc/pve/corosync.conf") -> str:
    return f"cat {path} | sed -n 's/[[:space:]]*$//; s/^[[:space:]]*{key}:[[:space:]]*//p'"


def _field(name: str) -> str:
    return f"""printf '%s\\n' "$said" | sed -n 's/^{name}: *//p'"""


# The third column is there only with a QDevice.
_CELLS = (
    """printf '%s\\n' "$said" | sed -n -E 's/^ *(0x[0-9a-f]*) +[0-9]+ +(N?A,N?V,N?MW|NR) .*/\\1=\\2/p; t; """
    """s/^ *(0x[0-9a-f]*) +[0-9]+ +[^ ].*/\\1=-/p' | grep -v 0x00000000 | sort | xargs echo"""
)
# Node 0 is the QDevice.
_MEMBERS = (
    """printf '%s\\n' "$said" | sed -n 's/^ *\\(0x[0-9a-f]*\\) .*/\\1/p' | grep -v 0x00000000 | sort | xargs echo"""
)
