"""`pmxcfs backup`: archive /etc/pve and its database on each node. It needs no quorum, and nothing leaves the node."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from bot.actions.pmxcfs import listing, script
from bot.actions.pmxcfs.listing import Args
from bot.cluster.changes.guards import build_guard, require_hostname
from bot.cluster.host.identity import Identity
from bot.cluster.host.root_disk import RootDisk
from bot.cluster.pve.members import Members
from bot.cluster.pve.pmxcfs_archives import DIRECTORY, Archive
from bot.cluster.quorum.quorumtool import Quorum
from bot.cluster.quorum.votes import unchanged_votes
from bot.core.action import (
    ApprovedPreconditions,
    Change,
    Finding,
    Json,
    PerNode,
    Report,
    Severity,
    Step,
    Votes,
    blocker,
)
from bot.core.i18n import Text, verbatim
from bot.core.names import NodeName

TIMEOUT_S = 300  # /etc/pve holds at most 128 MiB (memdb.h)


@dataclass(frozen=True)
class Facts(listing.Facts):
    identity: PerNode[Identity]
    members: PerNode[Members]
    quorum: PerNode[Quorum]
    disk: PerNode[RootDisk]
    approved: ApprovedPreconditions


def _skipped(facts: Facts) -> dict[NodeName, Text]:
    """Return the nodes that cannot be backed up, each with the reason."""
    full = {
        node: DISK_FULL.format(free=disk.available_kib // 1024, needed=script.RESERVE_MIB)
        for node, disk in facts.disk.by_node.items()
        if disk.available_kib < script.RESERVE_MIB * 1024
    }
    other = {node: OTHER_HOST.format(host=own.host) for node, own in facts.identity.by_node.items() if own.host != node}
    return {**full, **other, **facts.archives.errors}


def _targets(facts: Facts) -> list[NodeName]:
    skipped = _skipped(facts)
    return [node for node in facts.archives.by_node if node not in skipped]


def summarize(_args: Args, facts: Facts) -> Text:
    return SUMMARY.format(nodes=", ".join(_targets(facts)))


def check(_args: Args, facts: Facts) -> list[Finding]:
    skipped = [SKIPPED.format(node=node, why=why) for node, why in _skipped(facts).items()]
    if not _targets(facts):
        return [blocker(text) for text in skipped]
    return [*(Finding(Severity.WARNING, text) for text in skipped), *_check_copies(facts), _secrets_note()]


def _check_copies(facts: Facts) -> Iterator[Finding]:
    members = {node: facts.members.by_node[node] for node in _targets(facts) if node in facts.members.by_node}
    if stopped := [node for node, own in members.items() if not own.mounted]:
        yield Finding(Severity.WARNING, NOT_MOUNTED.format(nodes=", ".join(stopped)))
    if stale := [node for node, own in members.items() if own.cluster and not own.quorate]:
        yield Finding(Severity.NOTE, NO_QUORUM.format(nodes=", ".join(stale)))


def _secrets_note() -> Finding:
    return Finding(Severity.NOTE, SECRETS.format(directory=DIRECTORY))


def plan(_args: Args, facts: Facts) -> tuple[Step, ...]:
    return tuple(
        Step(
            node,
            STEP,
            script.backup_argv(node),
            build_guard(require_hostname(node)),
            timeout_s=TIMEOUT_S,
            key_commands=script.KEY_COMMANDS,
        )
        for node in _targets(facts)
    )


def preconditions(_args: Args, facts: Facts) -> dict[str, Json]:
    nodes = _targets(facts)
    conf = next((own.conf for node, own in facts.identity.by_node.items() if node in nodes and own.conf), None)
    return {
        "cluster": conf.name if conf else "",
        "config_version": conf.version if conf else 0,
        "nodes": [*nodes],
        "archives": [archive.name for node in nodes for archive in facts.archives.by_node[node].archives],
    }


def predict_votes(_args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    return unchanged_votes(facts.quorum)


def report(args: Args, before: Facts, after: Facts) -> Report:
    """Show the new archives. The approved plan lists the old ones, which `before` does not after a takeover."""
    planned = after.approved or preconditions(args, before)
    nodes, old = [NodeName(node) for node in _strings(planned["nodes"])], _strings(planned["archives"])
    made = {
        node: new
        for node, own in after.archives.by_node.items()
        if node in nodes and (new := [archive for archive in own.archives if archive.name not in old])
    }
    partial = [found for node, new in made.items() for found in _check_contents(node, new[-1])]
    missing = [node for node in nodes if node not in made]
    unknown = [Finding(Severity.UNKNOWN, UNVERIFIED.format(node=n)) for n in missing if n in after.archives.errors]
    if missing:
        level = Severity.UNKNOWN if len(unknown) == len(missing) else Severity.BAD
        headline = NOT_DONE.format(nodes=", ".join(missing))
    else:
        level = Severity.WARNING if partial else Severity.GOOD
        headline = DONE.format(nodes=", ".join(made), directory=DIRECTORY)
    return Report(
        level,
        headline,
        findings=(*unknown, *partial, *([Finding(Severity.NOTE, COPY_AWAY)] if made else [])),
        tables=listing.archive_tables(made),
        code=(listing.RESTORE,) if any(new[-1].has_files for new in made.values()) else (),
        next=tuple(verbatim(f"/pve-cluster pmxcfs backup --node {node}") for node in missing),
        data=listing.archive_data(made),
    )


def _strings(values: Json) -> list[str]:
    return [str(value) for value in values] if isinstance(values, list) else []


def _check_contents(node: NodeName, archive: Archive) -> Iterator[Finding]:
    if not archive.has_database:
        yield Finding(Severity.WARNING, NO_DATABASE.format(node=node, path=script.DATABASE), KEEP_RUNNING)
    if not archive.has_files:
        yield Finding(Severity.WARNING, NOT_MOUNTED.format(nodes=node), verbatim("/pve-cluster diagnose"))


SUMMARY = Text("Back up /etc/pve on {nodes}")
STEP = Text("Archive and verify /etc/pve and its database")
UNDO = Text("Nothing to undo: the cluster is unchanged. Delete the archive when you no longer need it")
SKIPPED = Text("Cannot back up {node}: {why}", code="pmxcfs.backup-skipped")
DISK_FULL = Text("its root file system has {free} MiB free, and at least {needed} MiB are needed")
OTHER_HOST = Text("the host at its address is named {host}. Check the nodes in config.toml")
NOT_MOUNTED = Text(
    "/etc/pve is not mounted on {nodes}: the backup holds its database, but not the separate files",
    code="pmxcfs.backup-database-only",
)
NO_QUORUM = Text("No quorum on {nodes}: the backup may lack recent changes", code="pmxcfs.backup-no-quorum")
SECRETS = Text(
    "The archive holds the cluster's private keys and passwords. It stays in {directory} on the node, where only "
    "root can read it",
    code="pmxcfs.backup-holds-secrets",
)
DONE = Text("Backed up /etc/pve to {directory} on {nodes}")
NOT_DONE = Text("No new backup of /etc/pve was found on {nodes}")
UNVERIFIED = Text("Cannot list the backups on {node}", code="pmxcfs.backup-unverified")
NO_DATABASE = Text(
    "{path} on {node} is missing or damaged: the backup holds only the files", code="pmxcfs.backup-files-only"
)
KEEP_RUNNING = Text("pve-cluster may not start again on this node. Copy the archive elsewhere before you restart it")
COPY_AWAY = Text(
    "To survive the loss of a node, copy its archive to encrypted storage. The bot never deletes an archive",
    code="pmxcfs.backup-stays-local",
)

CHANGE: Change[Args, Facts] = Change(
    summary=summarize,
    check=check,
    plan=plan,
    preconditions=preconditions,
    undo=lambda _args, _facts: UNDO,
    votes=predict_votes,
    failure_report=lambda args, before, now, _step: report(args, before, now),
)
