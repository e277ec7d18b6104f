"""remove NODE: one step on another node, when the node is known to be off; and what it rests on."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from bot.action import Asked, Json, Step, Votes
from bot.actions.remove import cleanup, guards, lowering, standing
from bot.actions.remove.facts import Args, Facts, Removal
from bot.actions.remove.scripts import ARCHIVES
from bot.cluster import guard
from bot.cluster.paths import Paths, Ping, Port
from bot.text import Text

PORTS = (22, 8006)
TIMEOUT_S = 120  # 10 s for the lock, 60 s of work under it (Cluster.pm, cfs_lock), and the reload


def further(args: Args, facts: Facts) -> Asked:
    """Every member tries the node's addresses."""
    removal = facts.of(args.node)
    return {} if args.cleanup else _tried(removal, removal.addresses)


def watch_further(args: Args, facts: Facts, rests_on: Mapping[str, Json]) -> Asked:
    """Once it is removed nobody lists its addresses any more: those that were approved, unless another has one now."""
    removal, old = facts.of(args.node), rests_on.get("addresses")
    known = {*removal.addresses, *(map(str, old) if isinstance(old, list) else ())} - removal.taken
    return {} if args.cleanup else _tried(removal, sorted(known))


def _tried(removal: Removal, addresses: Sequence[str]) -> Asked:
    pings = [Ping(address) for address in addresses]
    doors = [Port(address, number) for address in addresses for number in PORTS]
    return {"paths": dict.fromkeys(removal.ring, Paths.argv(pings, doors))} if pings else {}


def words(args: Args, facts: Facts) -> Text:
    removal = facts.of(args.node)
    text = CLEAN_UP if args.cleanup else REMOVE
    return text.fill(node=args.node, cluster=removal.views.name, executor=removal.executor)


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    removal = facts.of(args.node)
    if args.cleanup:
        return cleanup.plan(removal)
    delnode = _delnode(removal)
    return (_end_maintenance(removal, delnode.guard), delnode) if removal.in_maintenance else (delnode,)


def _end_maintenance(removal: Removal, preconditions: str) -> Step:
    """ha-manager accepts only members' names, so this comes first.

    There is no need to wait: the manager also applies a queued command to a node that has since been removed
    (pve-ha-manager 5.2.0, Manager.pm, update_crm_commands).
    """
    argv = ("ha-manager", "crm-command", "node-maintenance", "disable", removal.node)
    return Step(removal.executor, END_MAINTENANCE.fill(node=removal.node), argv, preconditions, timeout_s=TIMEOUT_S)


def _delnode(removal: Removal) -> Step:
    n = standing.lowered(removal)
    lines = (
        *guards.same_cluster(removal),
        *guard.ring(removal.view),
        guards.is_listed(removal.node),
        guards.no_guests(removal.node),
        guards.no_answer(
            tuple(address for node in standing.dead(removal) for address in removal.facts.of(node).addresses)
        ),
    )
    suspend = standing.suspends_qdevice(removal)
    argv = lowering.argv(removal.node, n, suspend_qdevice=suspend) if n else ("pvecm", "delnode", removal.node)
    text = (DELNODE_AND_EXPECT if n else DELNODE).fill(node=removal.node, n=n)
    return Step(removal.executor, text, argv, guard.guard(*lines), timeout_s=TIMEOUT_S + (lowering.EXTRA_S if n else 0))


def rests_on(args: Args, facts: Facts) -> dict[str, Json]:
    removal = facts.of(args.node)
    of_all: dict[str, Json] = {
        "cluster": removal.views.name,
        "config_version": removal.conf.version if removal.conf else None,
        "node": args.node,
    }
    return of_all | (cleanup.traces(removal).data if args.cleanup else _standing(removal))


def _standing(removal: Removal) -> dict[str, Json]:
    view = removal.view
    return {
        "node_id": removal.views.ids.get(removal.node),
        "addresses": [*removal.addresses],
        "ring": [*sorted(view.member_ids)],
        "votes": view.total,
        "expected": view.expected,
        "quorate": view.quorate,
    }


def votes(args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    removal = facts.of(args.node)
    now = standing.before(removal)
    return now, (now if args.cleanup else standing.after(removal))


def undo(args: Args, _facts: Facts) -> Text:
    return (UNDO_CLEAN_UP if args.cleanup else UNDO).fill(node=args.node, archives=ARCHIVES)


def confirm(args: Args, _facts: Facts) -> str:
    return args.node


def statement(args: Args, facts: Facts) -> Text | None:
    if args.cleanup:
        return None
    removal = facts.of(args.node)
    if standing.lowered(removal) is None:
        return HOW_KNOWN.fill(node=args.node)
    question = HOW_KNOWN_WITH_QDEVICE if standing.suspends_qdevice(removal) else HOW_ALL_KNOWN
    return question.fill(nodes=", ".join(standing.dead(removal)))


REMOVE = Text(
    en="Remove {node} from the cluster {cluster} for good (on {executor})",
    fr="Retirer définitivement {node} du cluster {cluster} (sur {executor})",
)
CLEAN_UP = Text(
    en="Take away what the removed node {node} left in the cluster {cluster} (on {executor})",
    fr="Enlever ce que le nœud retiré {node} a laissé dans le cluster {cluster} (sur {executor})",
)
END_MAINTENANCE = Text(en="End HA maintenance mode for {node}", fr="Sortir {node} du mode maintenance HA")
DELNODE = Text(
    en="Take {node} out of corosync.conf, on all nodes", fr="Ôter {node} de corosync.conf, sur tous les nœuds"
)
DELNODE_AND_EXPECT = Text(
    en="Take {node} out of corosync.conf, on all nodes that are left, then set the expected votes to {n}",
    fr="Ôter {node} de corosync.conf, sur tous les nœuds restants, puis régler les voix attendues à {n}",
)
UNDO = Text(
    en="It is not undone: {node} can join again as a new node, reinstalled or after /pve-cluster reset {node}",
    fr="Cela ne s'annule pas : {node} peut rejoindre comme un nouveau nœud, réinstallé ou après /pve-cluster reset {node}",
)
UNDO_CLEAN_UP = Text(
    en="tar -C /etc/pve/nodes -xf {archives}{node}-….tar, on the node whose output names it; each line that was taken out of a list "
    "of keys is in the output; storages, rules and jobs by hand",
    fr="tar -C /etc/pve/nodes -xf {archives}{node}-….tar, sur le nœud dont la sortie le nomme ; chaque ligne ôtée d'une liste de "
    "clés est dans la sortie ; stockages, règles et tâches à la main",
)
HOW_KNOWN = Text(
    en="How do you know that {node} is off, and will not come back on this network?",
    fr="Comment savez-vous que {node} est éteint, et ne reviendra pas sur ce réseau ?",
)
HOW_ALL_KNOWN = Text(
    en="How do you know that these are off, and will not come back on this network: {nodes}?",
    fr="Comment savez-vous que ceux-ci sont éteints, et ne reviendront pas sur ce réseau : {nodes} ?",
)
HOW_KNOWN_WITH_QDEVICE = Text(
    en="The QDevice may still be voting for these nodes: {nodes}. How do you know that they are off for good?",
    fr="Le QDevice vote peut-être encore pour ces nœuds : {nodes}. Comment savez-vous qu'ils sont définitivement éteints ?",
)
