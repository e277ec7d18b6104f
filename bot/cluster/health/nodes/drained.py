"""Health check for a node that an update, reboot or power-off has drained and not yet returned to service."""

from collections.abc import Iterator

from bot.cluster.ha.checks import master_problem
from bot.cluster.ha.status import Ha
from bot.cluster.health.declaration import NODE, OFF, Alert, InRollout, InStatus, Topic, declare, members
from bot.cluster.health.facts import Facts
from bot.cluster.health.nodes.absence import CEPH_PLACEMENT
from bot.cluster.pve.run_record import IF_ENDED, RunRecord
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName, abbreviate

_MAX_GUESTS_SHOWN = 12


def check(facts: Facts) -> Iterator[Finding]:
    """Report each record whose drain is still in effect. Only the bot's database shows whether its run has ended."""
    for node in facts.usage_by_node:
        record = _record_of(facts, node)
        if record and (changes := [*_describe_changes(facts, node, record)]):
            text, advice = (_DRAINED_FOR_POWEROFF, _RETURN) if record.powers_off else (DRAINED, IF_ENDED)
            text = text.format(node=node, changes=join_texts(changes, "; ")).with_code(DRAINED.code)
            fix, command = (
                (advice.format(node=node), f"return {node}") if _can_return(facts, node, record) else (None, "")
            )
            if command and record.moved and (storage := _find_full_storage(facts, node)):
                fix, command = _FREE_SPACE.format(storage=storage, node=node), "storage"
            yield Finding(Severity.WARNING, text, fix, command=command, subject=Subject((node,)))


def is_in_run_maintenance(facts: Facts, node: NodeName) -> bool:
    """Return whether the node is in a maintenance mode that a run, and not an administrator, enabled."""
    record, ha = _record_of(facts, node), _ha_status(facts, node)
    return bool(record and record.maintenance and ha and node in ha.asked)


def is_conclusive(facts: Facts, node: NodeName) -> bool:
    """Return whether the absence of a finding shows that the node is not drained."""
    if _record_of(facts, node) is None:
        return facts.from_member(facts.records, node) is not None
    usage = facts.usage_by_node.get(node)
    return _ha_status(facts, node) is not None and usage is not None and usage.is_current(node)


def _record_of(facts: Facts, node: NodeName) -> RunRecord | None:
    records = facts.from_member(facts.records, node)
    return records.by_node.get(node) if records else None


def _ha_status(facts: Facts, node: NodeName) -> Ha | None:
    return facts.from_member(facts.ha, node)


def _describe_changes(facts: Facts, node: NodeName, record: RunRecord) -> Iterator[Text]:
    usage = facts.usage_by_node[node]
    if is_in_run_maintenance(facts, node):
        yield _MAINTENANCE
    away = [vmid for vmid in record.moved if vmid in usage.guests and usage.guests[vmid].node != node]
    down = [vmid for vmid in record.stopped if usage.current_state(vmid) == "stopped"]
    for text, ids in ((_AWAY, away), (_DOWN, down)):
        if ids:
            yield text.format(guests=abbreviate([str(vmid) for vmid in ids], _MAX_GUESTS_SHOWN))


def _find_full_storage(facts: Facts, node: NodeName) -> str | None:
    storages = facts.active_storages.get(node, {})
    return next((name for name, usage in storages.items() if 0 < usage.total <= usage.used), None)


def _can_return(facts: Facts, node: NodeName, record: RunRecord) -> bool:
    """`return` needs the node and quorum, and an armed HA master to end maintenance mode or bring back HA guests."""
    views, mounted = facts.views, facts.health.from_mounted
    if node in facts.standalone_hosts:
        return True
    if node not in facts.readers or node not in views.ring or not views.ring[node].quorate:
        return False
    ha = _ha_status(facts, node)
    sids = {f"{kind}:{vmid}" for kind in ("vm", "ct") for vmid in (*record.moved, *record.stopped)}
    if ha is None or (sids.isdisjoint(ha.services) and not is_in_run_maintenance(facts, node)):
        return True
    problem = master_problem(views, mounted(facts.ha), facts.lrm, facts.clocks, resources=mounted(facts.resources))
    return problem is None and not ha.disarm


DRAINED = Text(
    "{node} is still drained for an update or reboot: {changes}",
    code="node.left-drained",
    traits=FindingTrait.CAUSED_BY_ABSENCE | FindingTrait.IMPACT_RECOVERY,
)
_DRAINED_FOR_POWEROFF = Text("{node} is still drained for a power-off: {changes}")
_RETURN = Text("If that request has ended and the node is to stay on, return it to service: {suggestion}").suggest(
    "return {node}"
)
_FREE_SPACE = Text("{storage} is full. Free some space before you return {node} to service")
_MAINTENANCE = Text("HA maintenance mode is on")
_AWAY = Text("guests on other nodes: {guests}")
_DOWN = Text("guests shut down: {guests}")

CHECK = declare(
    "drained",
    check,
    Topic(
        "drained",
        Text("nodes left drained"),
        lambda facts: (facts.records,),
        unknown=lambda facts: (
            {node for node in members(facts) if not is_conclusive(facts, node)} | facts.health.unavailable
        ),
    ),
    reads=(CEPH_PLACEMENT,),
    status=InStatus.ALL,
    rollout=InRollout.HALT,
    # It is reported once the node is back, when `return` works.
    alerts=(
        Alert(
            "drained",
            {NODE: (DRAINED,)},
            explained_by=lambda parts: (f"{OFF} {parts[0]}", f"unheard {parts[0]}"),
            resolved=Text("{node} is no longer drained"),
        ),
    ),
)
