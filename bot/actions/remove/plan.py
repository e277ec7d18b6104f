"""The plan of `remove`, with its follow-up probes, preconditions and attestation."""

from collections.abc import Iterator, Mapping

from bot.actions.remove import ceph, ceph_plan, cleanup, offline, quorum, resources, scripts
from bot.actions.remove.facts import Args, Facts, Removal
from bot.actions.remove.scripts import ARCHIVES
from bot.cluster.changes import guards, off_proof
from bot.cluster.changes.absence import address_probes
from bot.core.action import FollowupReads, Json, Step, Votes
from bot.core.i18n import Text, join_texts
from bot.core.step_intents import DeleteJob, SetHaMaintenance

TIMEOUT_S = 120  # 10 s for the lock, 60 s of work under it (Cluster.pm, cfs_lock), and the reload


def followup_facts(args: Args, facts: Facts) -> FollowupReads:
    """Probe the node's addresses from every member, and read the BMCs and Ceph's maps."""
    removal = facts.for_node(args.node)
    probes = {} if args.cleanup else address_probes(removal.ring, removal.addresses)
    return {**probes, **ceph.followup_facts(args, removal), "bmc": facts.views.bmc_reads()}


def watch_followup_facts(args: Args, facts: Facts, preconditions: Mapping[str, Json]) -> FollowupReads:
    """Probe the approved addresses, which the cluster no longer lists, unless another node now has them."""
    removal, old = facts.for_node(args.node), preconditions.get("addresses")
    known = {*removal.addresses, *(map(str, old) if isinstance(old, list) else ())} - removal.other_addresses
    return {} if args.cleanup else address_probes(removal.ring, sorted(known))


def summarize(args: Args, facts: Facts) -> Text:
    removal = facts.for_node(args.node)
    text = CLEAN_UP if args.cleanup else REMOVE
    if _changes_ceph(args, removal):
        text = _CLEAN_UP_WITH_CEPH if args.cleanup else _REMOVE_WITH_CEPH
    return text.format(node=args.node, cluster=removal.views.name)


def _changes_ceph(args: Args, removal: Removal) -> bool:
    return args.ceph and bool(ceph.CephRemoval(removal).names)


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    """Ceph comes first: while the node is a member, the same command finishes an interrupted run."""
    removal = facts.for_node(args.node)
    node_guards = (scripts.not_listed_guard(args.node),) if args.cleanup else _absence_guards(removal)
    in_ceph = ceph_plan.plan(removal, (*scripts.conf_guards(removal), *node_guards)) if args.ceph else ()
    confirm = off_proof.confirm_off_steps(offline.must_be_off(removal), facts.bmcs)
    if in_ceph:
        in_ceph = (*confirm, *in_ceph)
    if args.cleanup:
        return (*in_ceph, *cleanup.plan(removal))
    delnode = _delnode_step(removal)
    before = (_end_maintenance_step(removal, delnode.guard),) if removal.in_maintenance else ()
    return (*before, *in_ceph, *confirm, delnode, *(_job_steps(removal) if args.delete_replication else ()))


def _job_steps(removal: Removal) -> Iterator[Step]:
    """Yield the steps that delete the replication jobs. They come last, so that a failed removal keeps the jobs."""
    guard = guards.build_guard(guards.require_hostname(removal.executor), scripts.not_listed_guard(removal.node))
    for job in resources.replication_jobs(removal):
        title = cleanup.JOB_TITLE.format(job=job.id)
        argv = resources.deletion_argv(removal, job)
        yield Step(removal.executor, title, argv, guard, timeout_s=TIMEOUT_S, declares=DeleteJob(job.id))
    yield from cleanup.wait_for_jobs(removal)


def _end_maintenance_step(removal: Removal, preconditions: str) -> Step:
    """Return the step that ends HA maintenance. It runs first because ha-manager accepts only members' names.

    There is no need to wait: the manager also applies a queued command to a node that has since been removed
    (pve-ha-manager 5.2.0, Manager.pm, update_crm_commands).
    """
    argv = ("ha-manager", "crm-command", "node-maintenance", "disable", removal.node)
    title = END_MAINTENANCE.format(node=removal.node)
    intent = SetHaMaintenance(removal.node, is_on=False)
    return Step(removal.executor, title, argv, preconditions, timeout_s=TIMEOUT_S, declares=intent)


def _absence_guards(removal: Removal) -> tuple[str, ...]:
    return (
        *guards.require_ring(removal.view),
        scripts.listed_guard(removal.node),
        scripts.no_guests_guard(removal.node),
        scripts.no_ping_guard(
            tuple(
                address
                for node in quorum.required_offline(removal)
                for address in removal.facts.for_node(node).addresses
            )
        ),
    )


def _delnode_step(removal: Removal) -> Step:
    n = quorum.lowered_votes(removal)
    lines = (*scripts.cluster_guards(removal), *_absence_guards(removal))
    suspend = quorum.suspends_qdevice(removal)
    argv = quorum.lowering_argv(removal.node, n, suspend_qdevice=suspend) if n else ("pvecm", "delnode", removal.node)
    text = (DELNODE_AND_EXPECT if n else DELNODE).format(node=removal.node, n=n)
    return Step(
        removal.executor,
        text,
        argv,
        guards.build_guard(*lines),
        timeout_s=TIMEOUT_S + (quorum.LOWERING_TIMEOUT_S if n else 0),
        key_commands=quorum.lowering_commands(suspend_qdevice=suspend) if n else (),
    )


def preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    removal = facts.for_node(args.node)
    common: dict[str, Json] = {
        "cluster": removal.views.name,
        "config_version": removal.conf.version if removal.conf else None,
        "node": args.node,
    }
    if args.delete_replication:
        common["replication"] = [job.id for job in resources.replication_jobs(removal)]
    if args.ceph:
        common |= ceph_plan.preconditions(removal)
    return common | (cleanup.find_leftovers(removal).data if args.cleanup else _membership_preconditions(removal))


def _membership_preconditions(removal: Removal) -> dict[str, Json]:
    view = removal.view
    return {
        "node_id": removal.views.ids.get(removal.node),
        "addresses": [*removal.addresses],
        "ring": [*sorted(view.member_ids)],
        "votes": view.total,
        "expected": view.expected,
        "quorate": view.quorate,
    }


def predict_votes(args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    removal = facts.for_node(args.node)
    now = quorum.votes_before(removal)
    return now, (now if args.cleanup else quorum.votes_after(removal))


def describe_undo(args: Args, _facts: Facts) -> Text:
    undo = (UNDO_CLEAN_UP if args.cleanup else UNDO).format(node=args.node, archives=ARCHIVES)
    return join_texts([_UNDO_CEPH, undo], ". ") if args.cleanup and args.ceph else undo


def confirmation_word(args: Args, _facts: Facts) -> str:
    return args.node


def attestation(args: Args, facts: Facts) -> Text | None:
    removal = facts.for_node(args.node)
    verdicts = offline.must_be_off(removal)
    unverified = off_proof.unverified_nodes(verdicts)
    if not unverified or (args.cleanup and not _changes_ceph(args, removal)):
        return None
    if any(verdict.is_on_but_silent for verdict in verdicts):
        return off_proof.ask_about_accepted(verdicts)
    if args.cleanup or quorum.lowered_votes(removal) is None:
        return ATTEST_OFF.format(node=args.node)
    question = ATTEST_WITH_QDEVICE if quorum.suspends_qdevice(removal) else ATTEST_ALL_OFF
    return question.format(nodes=", ".join(unverified))


REMOVE = Text("Remove {node} from {cluster}")
CLEAN_UP = Text("Delete the leftovers of {node} from {cluster}")
_REMOVE_WITH_CEPH = Text("Remove {node} from {cluster} and from Ceph")
_CLEAN_UP_WITH_CEPH = Text("Delete the leftovers of {node} from {cluster} and from Ceph")
_UNDO_CEPH = Text("The changes to Ceph cannot be undone")
END_MAINTENANCE = Text("End HA maintenance mode for {node}")
DELNODE = Text("Remove {node} from corosync.conf")
DELNODE_AND_EXPECT = Text("Remove {node} from corosync.conf, then set the expected votes to {n}")
UNDO = Text("This cannot be undone. {node} can join as a new node after a reinstall or {suggestion}").suggest(
    "reset {node}"
)
UNDO_CLEAN_UP = Text(
    "On the same node: tar -C /etc/pve/nodes -xf {archives}{node}-….tar. Deleted keys are in the output. "
    "Restore storages, rules and jobs manually"
)
ATTEST_OFF = Text("How do you know that {node} is off, and will not come back on this network?")
ATTEST_ALL_OFF = Text("How do you know that these are off, and will not come back on this network: {nodes}?")
ATTEST_WITH_QDEVICE = Text(
    "The QDevice may still be voting for these nodes: {nodes}. How do you know that they are off for good?"
)
