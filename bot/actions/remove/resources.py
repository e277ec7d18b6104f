"""Resources that depend on the node to remove: guests, HA, replication and storage."""

from dataclasses import replace
from typing import Any

from bot.actions.remove import recovery, refusals
from bot.actions.remove.facts import Facts, Removal
from bot.cluster.ha.config import GROUP, HaRule
from bot.cluster.placement.newer_disks import warn_of_recorded
from bot.cluster.pve.storage.replication import ReplicationJob
from bot.core.action import Finding, PerNode, Severity, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, verbatim
from bot.core.names import NodeName

type RequiredFact = tuple[PerNode[Any], Text]
"""A fact, and its description for the message shown if it cannot be read."""


def check(removal: Removal, *, delete_jobs: bool = False, with_ceph: bool = False) -> list[Finding]:
    """Refuse while a resource depends on the node, or if that cannot be determined."""
    return [
        *check_guests(removal, refusals.GUESTS),
        *check_ha_services(removal, refusals.SERVICES),
        *_check_rules(removal),
        *_check_replication(removal, delete_jobs=delete_jobs, with_ceph=with_ceph),
        *warn_of_recorded(removal.facts.views.measures.newer_disks, removal.node),
        *require_facts(removal, refusals.READ_FAILED, required_facts(removal.facts)),
    ]


def check_guests(removal: Removal, text: Text) -> list[Finding]:
    """Refuse if any member's config files or guest list place a guest on the node."""
    ids = _guest_ids(removal)
    guests = _describe_guests(removal, ids)
    return [blocker(text.format(node=removal.node, guests=guests), recovery.guests_fix(removal, ids))] if guests else []


def _guest_ids(removal: Removal) -> list[int]:
    copies = (files for name, files in removal.facts.files.by_node.items() if name in removal.ring)
    return sorted({id_ for files in copies for id_ in files.on(removal.node)})


def _describe_guests(removal: Removal, ids: list[int]) -> Text | None:
    node, members = removal.node, removal.ring
    if ids:
        return verbatim(", ".join(map(str, ids)))
    counts = [listed.on(node) for name, listed in removal.facts.guests.by_node.items() if name in members]
    most = max((count.total + count.templates for count in counts), default=0)
    return Text("{n} in the resource list").format(n=most) if most else None


def check_ha_services(removal: Removal, text: Text) -> list[Finding]:
    """Refuse if HA places services on the node. Those that need the same fix share a finding."""
    states = [ha for name, ha in removal.facts.ha.by_node.items() if name in removal.ring]
    placed = {sid: ha for ha in states for sid, (on, _) in ha.services.items() if on == removal.node}
    groups: dict[str, tuple[Text, list[str]]] = {}
    for sid in sorted(placed):
        fix = recovery.service_fix(removal, placed[sid], sid)
        groups.setdefault(fix.render("en"), (fix, []))[1].append(sid)
    return [blocker(text.format(node=removal.node, services=", ".join(sids)), fix) for fix, sids in groups.values()]


def referencing_rules(removal: Removal) -> tuple[HaRule, ...]:
    """Return the HA rules and groups that name the node, as read on the executor."""
    ha_rules = removal.facts.rules.by_node.get(removal.executor)
    return ha_rules.for_node(removal.node) if ha_rules else ()


def _check_rules(removal: Removal) -> list[Finding]:
    return [
        blocker(refusals.ONLY_NODE_OF_RULE.format(node=removal.node, rule=rule.name), exclusive_rule_fix(rule, removal))
        for rule in _exclusive_rules(removal)
        if _confines_guests(rule, removal)
    ]


def _exclusive_rules(removal: Removal) -> list[HaRule]:
    ha_rules = removal.facts.rules.by_node.get(removal.executor)
    return [rule for rule in ha_rules.rules if _selected_nodes(rule, removal) == {removal.node}] if ha_rules else []


def _confines_guests(rule: HaRule, removal: Removal) -> bool:
    return rule.is_on and rule.strict and not _is_unused_group(rule, removal)


def _is_unused_group(rule: HaRule, removal: Removal) -> bool:
    config = removal.facts.services.by_node.get(removal.executor)
    return rule.kind == GROUP and config is not None and rule.name not in map(config.group, config.by_sid)


def exclusive_rule_fix(rule: HaRule, removal: Removal) -> Text:
    """Advise on a rule that selects no other node. `groupremove` refuses a group in use (API2/HA/Groups.pm)."""
    if _is_unused_group(rule, removal):
        return REMOVE_UNUSED.format(command=_remove_rule_command(rule))
    if rule.kind == GROUP:
        return ADD_GROUP_NODE.format(command=" ".join(_set_rule_nodes(rule, "…")))
    return suggest_rule_fix(rule)


def _selected_nodes(rule: HaRule, removal: Removal) -> set[NodeName]:
    """Return the cluster's nodes that a rule selects. It may still name nodes that were removed earlier."""
    return {node for node in removal.views.ids if rule.priority(node) is not None}


def obsolete_rules(removal: Removal) -> list[Finding]:
    """Report the negative rules that avoid only this node. They cannot be emptied, and do no harm."""
    return [
        Finding(
            Severity.NOTE,
            OBSOLETE_RULE.format(node=removal.node, rule=rule.name),
            RUN_ON_MEMBER.format(command=_remove_rule_command(rule)),
        )
        for rule in referencing_rules(removal)
        if rule.negative and not rule.nodes_without(removal.node)
    ]


def suggest_rule_fix(rule: HaRule) -> Text:
    return (AVOID_FEWER if rule.negative else ADD_RULE_NODE).format(
        command=" ".join(_set_rule_nodes(rule, "…")), remove=_remove_rule_command(rule)
    )


def replication_jobs(removal: Removal) -> tuple[ReplicationJob, ...]:
    """Return the replication jobs to or from the node.

    A job's source is the node that holds the guest's config or, failing that, the node where it last ran. A job whose
    guest was recovered on its target is about to be reversed (pve-guest-common, ReplicationState.pm: job_status).
    """
    replication = removal.facts.replication.by_node.get(removal.executor)
    files = removal.facts.files.by_node.get(removal.executor)
    owners = {id_: node for node, ids in files.by_node.items() for id_ in ids} if files else {}
    jobs = replication.jobs if replication else ()
    return tuple(job for job in jobs if removal.node in _ends(job, owners.get(job.guest)))


def _ends(job: ReplicationJob, owner: str | None) -> set[str]:
    return {job.target, job.source if owner in {None, job.target} else str(owner)}


def _check_replication(removal: Removal, *, delete_jobs: bool, with_ceph: bool) -> list[Finding]:
    node, jobs = removal.node, replication_jobs(removal)
    if not jobs:
        return []
    named = ", ".join(job.id for job in jobs)
    text = refusals.REPLICATION.format(node=node, jobs=named)
    if _guest_ids(removal):
        return [blocker(text, KEEP_JOBS.format(node=node))]
    if removal.is_online:
        return [blocker(text, _advise_deletion(removal, jobs))]
    if delete_jobs:
        return [Finding(Severity.WARNING, _JOBS_DELETED.format(node=node, jobs=named), RECREATE_JOBS)]
    command = f"remove {node} --delete-replication{' --ceph' * with_ceph}"
    commands = "; ".join(" ".join(deletion_argv(removal, job)) for job in jobs)
    return [blocker(text, DELETE_JOBS.format(node=node, commands=commands), command)]


def _advise_deletion(removal: Removal, jobs: tuple[ReplicationJob, ...]) -> Text:
    """Keep the online node's disks if they may be newer than their guests'. A job is often disabled for that reason."""
    is_recorded = any(disk.node == removal.node for disk in removal.facts.views.measures.newer_disks)
    if is_recorded or not all(job.is_enabled for job in jobs):
        commands = "; ".join(" ".join(deletion_argv(removal, job)) for job in jobs)
        return _DELETE_ONLY_JOBS.format(commands=commands, node=removal.node)
    return DELETE_JOBS_ONLINE.format(commands="; ".join(f"pvesr delete {job.id}" for job in jobs))


def job_deletion_argv(job: ReplicationJob, *, has_guest: bool) -> tuple[str, ...]:
    """Return the command that deletes a job without contacting its other node, and deletes no volume.

    With --keep, the guest's node deletes the job's snapshots and then the job, even a disabled one, at its next
    scheduler run. No node runs the job of a guest that is gone, so that takes --force (pve-guest-common 6.0.2:
    Replication.pm, replicate; ReplicationState.pm, job_status).
    """
    return ("pvesr", "delete", job.id, "--keep" if has_guest else "--force")


def job_owner(removal: Removal, job: ReplicationJob) -> str | None:
    """Return the node that has the job's guest, if the guest exists."""
    files = removal.facts.files.by_node.get(removal.executor)
    return files.owner(job.guest) if files else None


def deletion_argv(removal: Removal, job: ReplicationJob) -> tuple[str, ...]:
    """Force a deletion that --keep has not achieved: the cleanup fails if the guest's config names a missing volume."""
    return job_deletion_argv(job, has_guest=job_owner(removal, job) is not None and job.removal_mode != "local")


def required_facts(facts: Facts) -> tuple[RequiredFact, ...]:
    """Return the facts that both a removal and a cleanup require."""
    return (
        (facts.files, FACT_GUESTS),
        (facts.ha, FACT_SERVICES),
        (facts.rules, FACT_RULES),
        (facts.replication, FACT_JOBS),
        (facts.change, FACT_CONF_CHANGE),
    )


def require_facts(removal: Removal, text: Text, asked: tuple[RequiredFact, ...]) -> list[Finding]:
    """Refuse if any of the facts could not be read on the executor."""
    executor = removal.executor
    return [
        blocker(text.format(executor=executor, what=what, why=each.errors[executor]))
        for each, what in asked
        if executor in each.errors
    ]


def reference_notes(removal: Removal) -> list[Finding]:
    """Note the rules and storages that merely name the node. These entries stay behind but are harmless."""
    in_rules = [
        Finding(
            Severity.NOTE,
            IN_RULE.format(node=removal.node, rule=rule.name),
            RUN_ON_MEMBER.format(command=" ".join(rule_update_argv(rule, removal))),
        )
        for rule in referencing_rules(removal)
        if rule.nodes_without(removal.node)
    ]
    in_storages = (_storage_note(removal, id_, remaining) for id_, remaining in referencing_storages(removal).items())
    preferences = [
        Finding(
            Severity.NOTE,
            RULE_WITHOUT_EFFECT.format(node=removal.node, rule=rule.name),
            exclusive_rule_fix(rule, removal),
        )
        for rule in _exclusive_rules(removal)
        if not _confines_guests(rule, removal)
    ]
    notes = [*in_rules, *preferences, *obsolete_rules(removal), *in_storages]
    if removal.is_online or _guest_ids(removal):
        # Editing these entries now would take the storage away from the node's guests, or make HA move them.
        notes = [replace(each, fix=None) for each in notes]
    return [*notes, *backup_job_notes(removal)]


def backup_job_notes(removal: Removal) -> list[Finding]:
    """Warn of backup jobs that are restricted to the node, and so stop protecting its former guests."""
    jobs, executor = removal.facts.backups, removal.executor
    if executor in jobs.errors:
        return [Finding(Severity.NOTE, BACKUPS_NOT_CHECKED.format(why=jobs.errors[executor]))]
    pinned = jobs.by_node[executor].pinned_to(removal.node) if executor in jobs.by_node else ()
    if not pinned:
        return []
    return [
        Finding(Severity.WARNING, PINNED_BACKUPS.format(node=removal.node, jobs=", ".join(pinned)), REASSIGN_BACKUPS)
    ]


def referencing_storages(removal: Removal) -> dict[str, tuple[str, ...]]:
    """Map each storage that names the node to the nodes that would remain."""
    storages = removal.facts.storages.by_node.get(removal.executor)
    return dict(storages.remaining_nodes(removal.node)) if storages else {}


def _storage_note(removal: Removal, id_: str, remaining: tuple[str, ...]) -> Finding:
    message = IN_STORAGE.format(node=removal.node, storage=id_)
    if not remaining:
        return Finding(
            Severity.NOTE, ONLY_IN_STORAGE.format(node=removal.node, storage=id_), REMOVE_STORAGE.format(storage=id_)
        )
    return Finding(Severity.NOTE, message, RUN_ON_MEMBER.format(command=" ".join(storage_update_argv(id_, remaining))))


def storage_update_argv(id_: str, left: tuple[str, ...]) -> tuple[str, ...]:
    return ("pvesm", "set", id_, "--nodes", ",".join(left))


def rule_update_argv(rule: HaRule, removal: Removal) -> tuple[str, ...]:
    return _set_rule_nodes(rule, ",".join(rule.nodes_without(removal.node)))


def _set_rule_nodes(rule: HaRule, nodes: str) -> tuple[str, ...]:
    """Return the command that updates an HA group (up to Proxmox VE 8) or rule (later versions)."""
    if rule.kind == GROUP:
        return ("ha-manager", "groupset", rule.name, "--nodes", nodes)
    # pve-ha-manager 5.1.3 rejects an update without --resources (API2/HA/Rules.pm; fixed in 5.2.0).
    resources = ("--resources", ",".join(rule.resources)) if rule.resources else ()
    return ("ha-manager", "rules", "set", rule.kind, rule.name, "--nodes", nodes, *resources)


def _remove_rule_command(rule: HaRule) -> str:
    return f"ha-manager groupremove {rule.name}" if rule.kind == GROUP else f"ha-manager rules remove {rule.name}"


REMOVE_UNUSED = Text("No HA resource uses this group. To delete it: {command}")
ADD_GROUP_NODE = Text("Add a node to the group: {command}")
RULE_WITHOUT_EFFECT = Text(
    "HA rule {rule} selects only {node}, but confines no guest to it", code="remove.rule-without-effect"
)
PINNED_BACKUPS = Text(
    "These backup jobs run only on {node}, so they back up nothing without it: {jobs}", code="remove.pinned-backup-jobs"
)
REASSIGN_BACKUPS = Text("Select another node, or all, in Datacenter → Backup")
BACKUPS_NOT_CHECKED = Text("Backup jobs were not checked: {why}", code="remove.backup-jobs-not-checked")
ADD_RULE_NODE = Text("Add a node to the rule: {command}; or remove it: {remove}")
AVOID_FEWER = Text("The rule avoids every other node. Shorten its list: {command}; or remove it: {remove}")
OBSOLETE_RULE = Text(
    "The HA rule {rule} avoids only {node}, so it has no effect without that node", code="remove.obsolete-rule"
)
DELETE_JOBS = Text("Add --delete-replication to delete them with {node}. That runs {commands}")
_JOBS_DELETED = Text(
    "The plan deletes the replication jobs that use {node}: {jobs}. No disk is deleted",
    code="remove.deletes-replication-jobs",
    traits=FindingTrait.LOSES_DATA,
)
RECREATE_JOBS = Text("Afterwards, give these guests a new target in Datacenter → Replication")
DELETE_JOBS_ONLINE = Text(
    "On a member: {commands}. This deletes the replicas too; keep both nodes online until it is done"
)
_DELETE_ONLY_JOBS = Text("On a member: {commands}. This keeps the disks on {node}, which may hold newer data")
KEEP_JOBS = Text("Keep the jobs until {node} has no guests: migration and recovery use the replicas")
TAKE_OUT_OSDS = Text(
    "Mark the OSDs out. Once `ceph osd safe-to-destroy ID` agrees, stop them and run `pveceph osd destroy ID` on {node}, "
    "likewise for mon, mgr and mds; keep three monitors. Finally: `ceph osd crush remove {node}`"
)
PURGE_OSDS = Text("If {node} will not return, add --ceph to remove them with it")
FACT_GUESTS = Text("the guest list")
FACT_SERVICES = Text("the HA resources")
FACT_RULES = Text("the HA rules")
FACT_JOBS = Text("the replication jobs")
FACT_DAEMONS = Text("the Ceph daemon list")
FACT_CONF_CHANGE = Text("the corosync.conf lock")
RUN_ON_MEMBER = Text("Run on a member: {command}")
IN_RULE = Text("HA rule {rule} lists {node}", code="remove.referenced-by-rule")
IN_STORAGE = Text("Storage {storage} lists {node}", code="remove.referenced-by-storage")
ONLY_IN_STORAGE = Text(
    "Storage {storage} is restricted to {node}", code="remove.only-node-of-storage", traits=FindingTrait.CAUTION
)
REMOVE_STORAGE = Text("Once its data is no longer needed: pvesm remove {storage}")
