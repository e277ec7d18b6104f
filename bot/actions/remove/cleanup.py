"""Checks and plan of `remove NODE --cleanup`, which deletes a removed node's leftovers from /etc/pve."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from hashlib import sha256

from bot.actions.remove import ceph_checks, offline, quorum, resources, scripts
from bot.actions.remove.facts import Args, Removal
from bot.cluster.changes import guards
from bot.cluster.fitness import Part
from bot.cluster.ha.config import HaRule
from bot.cluster.pve.guests.needs import NODES_DIR
from bot.cluster.pve.storage.replication import ReplicationJob
from bot.cluster.quorum.views import format_by_value
from bot.core.action import Finding, Json, Severity, Step, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.step_intents import DeleteJob

TIMEOUT_S = 120
_JOB_WAIT_S = 600  # the scheduler runs every minute, and one job at a time


@dataclass(frozen=True)
class NodeLeftovers:
    """The leftovers that a cleanup can delete. Storages and rules that name only this node are excluded.

    Attributes:
        folder: The entries of the node's directory, or None if it does not exist.
        logins: Its lines in authorized_keys.
        names: The names under which its host key is listed.
        hosts: Its lines in known_hosts.
        storages: The storages that name it, each with the nodes that would remain.
        rules: The HA rules that name it.
        jobs: The replication jobs to or from it.
    """

    folder: tuple[str, ...] | None = None
    logins: tuple[str, ...] = ()
    names: tuple[str, ...] = ()
    hosts: tuple[str, ...] = ()
    storages: Mapping[str, tuple[str, ...]] | None = None
    rules: tuple[HaRule, ...] = ()
    jobs: tuple[ReplicationJob, ...] = ()

    @property
    def any(self) -> bool:
        return self.folder is not None or bool(self.logins or self.hosts or self.storages or self.rules or self.jobs)

    @property
    def data(self) -> dict[str, Json]:
        """The JSON form, used in reports and preconditions."""
        return {
            "folder": None if self.folder is None else [*self.folder],
            "keys": len(self.logins),
            "known_hosts": len(self.hosts),
            "storages": [*(self.storages or {})],
            "rules": [rule.name for rule in self.rules],
            "replication": [job.id for job in self.jobs],
        }


def find_leftovers(removal: Removal) -> NodeLeftovers:
    """Return the node's leftovers, as read on the executor."""
    facts, executor, node = removal.facts, removal.executor, removal.node
    folders, lists = facts.folders.by_node.get(executor), facts.keys.by_node.get(executor)
    names = lists.names_of(node, removal.other_addresses) if lists else ()
    return NodeLeftovers(
        folder=folders.by_node.get(node) if folders else None,
        logins=lists.logins_of(node) if lists else (),
        names=names,
        hosts=lists.hosts_of(names) if lists else (),
        storages={id_: remaining for id_, remaining in resources.referencing_storages(removal).items() if remaining},
        rules=tuple(rule for rule in resources.referencing_rules(removal) if rule.nodes_without(node)),
        jobs=resources.replication_jobs(removal),
    )


def plan(removal: Removal) -> tuple[Step, ...]:
    """Return one step per leftover. The directory comes first, so that a failed archive changes nothing."""
    leftovers = find_leftovers(removal)
    return (
        *_directory_steps(removal, leftovers),
        *_key_steps(removal, leftovers),
        *_reference_steps(removal, leftovers),
    )


def _directory_steps(removal: Removal, leftovers: NodeLeftovers) -> Iterator[Step]:
    if leftovers.folder is not None:
        title = ARCHIVE_TITLE.format(folder=f"{NODES_DIR}/{removal.node}", executor=removal.executor)
        yield _step(
            removal,
            title,
            scripts.archive_and_remove(removal.node),
            scripts.no_guests_guard(removal.node),
            key_commands=scripts.ARCHIVE_COMMANDS,
        )


def _key_steps(removal: Removal, leftovers: NodeLeftovers) -> Iterator[Step]:
    node = removal.node
    if leftovers.logins:
        is_same = guards.require_output(
            "keys of the node", scripts.authorized_keys_digest(node), _digest(leftovers.logins), SAME_KEYS
        )
        yield _step(
            removal,
            AUTHORIZED_KEYS_TITLE.format(node=node),
            scripts.remove_authorized_keys(node),
            is_same,
            key_files=scripts.AUTHORIZED_KEYS_FILES,
        )
    if leftovers.hosts:
        is_same = guards.require_output(
            "host keys of the node", scripts.known_hosts_digest(leftovers.names), _digest(leftovers.hosts), SAME_KEYS
        )
        yield _step(
            removal,
            KNOWN_HOSTS_TITLE.format(node=node),
            scripts.remove_known_hosts(leftovers.names),
            is_same,
            key_files=scripts.KNOWN_HOSTS_FILES,
        )


def _reference_steps(removal: Removal, leftovers: NodeLeftovers) -> Iterator[Step]:
    for id_, remaining in (leftovers.storages or {}).items():
        yield _step(
            removal, STORAGE_TITLE.format(node=removal.node, storage=id_), resources.storage_update_argv(id_, remaining)
        )
    for rule in leftovers.rules:
        yield _step(
            removal, RULE_TITLE.format(node=removal.node, rule=rule.name), resources.rule_update_argv(rule, removal)
        )
    for job in leftovers.jobs:
        step = _step(removal, JOB_TITLE.format(job=job.id), resources.deletion_argv(removal, job))
        yield replace(step, declares=DeleteJob(job.id))
    yield from wait_for_jobs(removal)


def wait_for_jobs(removal: Removal) -> Iterator[Step]:
    """Wait for the guests' nodes to delete the jobs, after their snapshots. An offline node does so when it returns."""
    node_jobs = resources.replication_jobs(removal)
    if jobs := [job.id for job in node_jobs if resources.job_owner(removal, job) in removal.ring]:
        yield Step(removal.executor, _JOB_WAIT, scripts.jobs_gone_probe(jobs), timeout_s=_JOB_WAIT_S, wait=True)


def _step(
    removal: Removal,
    title: Text,
    argv: tuple[str, ...],
    *more: str,
    key_commands: tuple[str, ...] = (),
    key_files: tuple[str, ...] = (),
) -> Step:
    lines = guards.build_guard(*scripts.cluster_guards(removal), scripts.not_listed_guard(removal.node), *more)
    return Step(
        removal.executor, title, argv, lines, timeout_s=TIMEOUT_S, key_commands=key_commands, key_files=key_files
    )


def _digest(lines: tuple[str, ...]) -> str:
    return sha256("".join(f"{line}\n" for line in lines).encode(errors="surrogateescape")).hexdigest()


def check(removal: Removal) -> list[Finding]:
    if not removal.ring:
        return [blocker(QUORUM_UNKNOWN)]
    blockers = [
        *_check_writable(removal),
        *_check_single_cluster(removal),
        *_check_removed(removal),
        *_check_renamed(removal),
        *_check_members_answer(removal),
        *_check_unused(removal),
        *_require_facts(removal),
    ]
    if not blockers and not find_leftovers(removal).any:
        blockers = [blocker(NOTHING_TO_DO.format(node=removal.node))]
    return [*blockers, *_notes(removal)]


def _check_writable(removal: Removal) -> list[Finding]:
    view = removal.view
    if not view.quorate:
        return [blocker(NO_QUORUM.format(votes=view.total, needed=view.needed), quorum.RESTORE_QUORUM)]
    if not quorum.can_write(removal):
        return [blocker(READ_ONLY.format(executor=removal.executor), quorum.WAIT)]
    return []


def _check_single_cluster(removal: Removal) -> list[Finding]:
    """Refuse if the configured nodes belong to several clusters, which makes the target ambiguous."""
    names = {name: conf.name for name, conf in removal.views.conf.by_node.items()}
    if len(set(names.values())) < 2:
        return []
    return [blocker(TWO_CLUSTERS.format(views=format_by_value(names)), CHECK_CONFIG)]


def _check_removed(removal: Removal) -> list[Finding]:
    node, facts = removal.node, removal.facts
    remove_first = (REMOVE_FIRST if _looks_removable(removal) else PREPARE_REMOVAL).format(node=node)
    listed = [name for name, conf in facts.conf.by_node.items() if node in conf.nodes and name != node]
    known = [name for name, members in facts.members.by_node.items() if node in members.nodes and name != node]
    own_members = facts.members.by_node.get(node)
    blockers = [blocker(STILL_LISTED.format(node=node, nodes=", ".join(listed)), remove_first)] if listed else []
    if known:
        blockers.append(blocker(STILL_A_MEMBER.format(node=node, nodes=", ".join(known)), remove_first))
    if own_members is not None and own_members.cluster == removal.views.name and not (listed or known):
        blockers.append(blocker(NODE_RETURNED.format(node=node), RESET.format(node=node)))
    return blockers


def _check_renamed(removal: Removal) -> Iterator[Finding]:
    for fault in removal.facts.views.fitness.faults:
        if fault.part is Part.NAME and fault.text.values["name"] == removal.node:
            yield fault.refuse(_FOLDER_IN_USE.format(name=removal.node))


def _looks_removable(removal: Removal) -> bool:
    is_off = removal.is_listed and not removal.is_online and not offline.is_reachable(removal)
    needs_ceph = any(finding.blocks for finding in ceph_checks.check(Args(removal.node), removal))
    return is_off and not (quorum.check(removal) or resources.check(removal) or needs_ceph)


def _check_members_answer(removal: Removal) -> list[Finding]:
    text = MEMBER_UNREACHABLE.format(node=removal.node)
    return [
        blocker(text.format(member=m, why=reason), quorum.access_fix(removal, m))
        for m, reason in quorum.member_errors(removal).items()
    ]


def _check_unused(removal: Removal) -> list[Finding]:
    """Refuse during a corosync.conf change, or if guests, HA services or the bot's key would be affected."""
    node, lists = removal.node, removal.facts.keys.by_node.get(removal.executor)
    blockers = [
        *quorum.check_conf_idle(removal, CHANGING),
        *resources.check_guests(removal, GUESTS),
        *resources.check_ha_services(removal, SERVICES),
    ]
    if lists and lists.bot in lists.logins_of(node):
        blockers.append(blocker(BOT_KEY.format(node=node, name=lists.bot.split()[-1]), RENAME))
    return blockers


def _require_facts(removal: Removal) -> list[Finding]:
    facts = removal.facts
    more = ((facts.storages, FACT_STORAGES), (facts.folders, FACT_FOLDERS), (facts.keys, FACT_KEYS))
    return resources.require_facts(removal, READ_FAILED, (*resources.required_facts(facts), *more))


def _notes(removal: Removal) -> list[Finding]:
    """Describe what the cleanup leaves in place."""
    exclusive_storages = [id_ for id_, remaining in resources.referencing_storages(removal).items() if not remaining]
    exclusive_rules = [
        rule
        for rule in resources.referencing_rules(removal)
        if not rule.negative and not rule.nodes_without(removal.node)
    ]
    storage_notes = [
        Finding(
            Severity.NOTE,
            resources.ONLY_IN_STORAGE.format(node=removal.node, storage=id_),
            resources.REMOVE_STORAGE.format(storage=id_),
        )
        for id_ in exclusive_storages
    ]
    return [
        *storage_notes,
        *resources.obsolete_rules(removal),
        *resources.backup_job_notes(removal),
        *(
            Finding(
                Severity.WARNING,
                RULE_KEPT.format(node=removal.node, rule=r.name),
                resources.exclusive_rule_fix(r, removal),
            )
            for r in exclusive_rules
        ),
        *([Finding(Severity.NOTE, HA_FORGETS.format(node=removal.node))] if _is_in_ha(removal) else []),
        *([Finding(Severity.NOTE, IN_MAINTENANCE.format(node=removal.node))] if removal.in_maintenance else []),
    ]


def _is_in_ha(removal: Removal) -> bool:
    ha = removal.facts.ha.by_node.get(removal.executor)
    return ha is not None and removal.node in ha.nodes


QUORUM_UNKNOWN = Text(
    "No node reported its quorum state, so /etc/pve cannot be changed", code="remove.cleanup-quorum-unknown"
)
NO_QUORUM = Text("No quorum ({votes} of {needed} votes needed): /etc/pve is read-only", code="remove.cleanup-no-quorum")
READ_ONLY = Text(
    "/etc/pve is still read-only on {executor}, although corosync has quorum there", code="remove.cleanup-read-only"
)
TWO_CLUSTERS = Text("The nodes belong to different clusters: {views}", code="remove.cleanup-multiple-clusters")
STILL_LISTED = Text("{node} is still in corosync.conf on {nodes}", code="remove.cleanup-still-listed")
STILL_A_MEMBER = Text("{node} is still in /etc/pve/.members on {nodes}", code="remove.cleanup-still-member")
NODE_RETURNED = Text(
    "{node} was removed but is running again with its old cluster config", code="remove.cleanup-node-returned"
)
MEMBER_UNREACHABLE = Text(
    "Cannot check whether online member {member} still lists {node}: {why}",
    code="remove.cleanup-member-unreachable",
    traits=FindingTrait.NODE_ABSENT,
)
CHANGING = Text(
    "Another change to corosync.conf is in progress: {path} exists", code="remove.cleanup-conf-change-in-progress"
)
GUESTS = Text(
    "/etc/pve/nodes/{node} holds guest configs, possibly the only copies: {guests}", code="remove.cleanup-has-guests"
)
SERVICES = Text("{node} has HA resources: {services}", code="remove.cleanup-has-ha-services")
BOT_KEY = Text(
    "The bot's SSH key has the comment {name} and would be deleted with the keys of {node}",
    code="remove.cleanup-bot-key-conflict",
)
READ_FAILED = Text("Cannot read {what} on {executor}: {why}", code="remove.cleanup-read-failed")
NOTHING_TO_DO = Text("Nothing to clean up for {node}", code="remove.cleanup-nothing-to-do")

ARCHIVE_TITLE = Text("Archive {folder} on {executor}, verify the archive, then delete the directory")
AUTHORIZED_KEYS_TITLE = Text("Remove {node} from authorized_keys")
KNOWN_HOSTS_TITLE = Text("Remove {node} from known_hosts")
STORAGE_TITLE = Text("Remove {node} from storage {storage}")
RULE_TITLE = Text("Remove {node} from HA rule {rule}")
JOB_TITLE = Text("Delete the replication job {job}")
_JOB_WAIT = Text("Wait until the jobs and their snapshots are deleted")

CHECK_CONFIG = Text("Correct this cluster's nodes in config.toml, or `reset` the node that is in the wrong cluster")
REMOVE_FIRST = Text("First: {suggestion}").suggest("remove {node}")
RESET = Text("Power it off, or separate it: {suggestion}").suggest("reset {node}")
RENAME = Text("Give the bot's key another comment in /etc/pve/priv/authorized_keys")
FACT_STORAGES = Text("the storage config")
FACT_FOLDERS = Text("the contents of /etc/pve/nodes")
FACT_KEYS = Text("the cluster's SSH keys")
RULE_KEPT = Text("HA rule {rule} lists only {node} and is left unchanged", code="remove.cleanup-rule-kept")
HA_FORGETS = Text("HA still lists {node} and will drop it automatically", code="remove.ha-still-lists-node")
PREPARE_REMOVAL = Text("Remove the node first: once it is empty and powered off, run `remove {node}`")
IN_MAINTENANCE = Text(
    "HA still has a maintenance request for {node}. If a node joins with this name, run `maintenance leave {node}` afterwards",
    code="remove.leftover-maintenance",
)
SAME_KEYS = Text("the keys to delete are unchanged")
_FOLDER_IN_USE = Text(
    "{fault}. /etc/pve/nodes/{name} is in use there, and is no leftover", code="remove.cleanup-folder-in-use"
)
