"""Decide whether a guest may still run on a node whose processes could not be read."""

from collections.abc import Iterator
from dataclasses import replace

from bot.actions.guest.facts import Selected
from bot.cluster.node_verdict import NodeState, NodeVerdict
from bot.cluster.quorum.second_copy import (
    MAY_BE_SPLIT,
    MAY_HAVE_BEEN_THERE,
    WAS_THERE,
    find_sign_of_copy,
    was_taken_from,
)
from bot.core.action import Finding, PerNode, Severity, blocker
from bot.core.bmc import BmcState
from bot.core.delegate_findings import for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.overrides import UNCHECKED


def bmc_reads(guest: Selected) -> dict[NodeName, tuple[str, ...]]:
    possible_hosts = {*guest.other_nodes, *_former_members(guest)}
    return {node: read for node, read in guest.views.bmc_reads().items() if node in possible_hosts}


def check_unread_nodes(guest: Selected, power_states: PerNode[BmcState]) -> Iterator[Finding]:
    """Name the nodes that were not checked, and warn of each on which nothing else rules out a copy.

    Refuse if such a node is on and there is a sign of a copy. A silent one may be off, as it is after a recovery.
    """
    former = _former_members(guest)
    unread = _list_unread(guest, power_states)
    doubts = {verdict.node: _find_doubt(guest, verdict) for verdict in unread}
    if unchecked := [node for node, doubt in doubts.items() if doubt or node not in former]:
        yield Finding(Severity.WARNING, NOT_CHECKED.format(nodes=", ".join(unchecked)), CONFIRM_OFF)
    for verdict in unread:
        node = verdict.node
        if (verdict.is_running or verdict.is_on_but_silent) and (
            sign := find_sign_of_copy(guest.views, guest.id, node)
        ):
            text = _MAY_RUN_ELSEWHERE.format(guest=guest.label, node=node, why=sign)
            yield blocker(text, STOP_THERE.format(node=node), override=UNCHECKED)
        elif doubt := doubts[node]:
            text = _MAY_RUN_ELSEWHERE.format(guest=guest.label, node=node, why=doubt)
            yield Finding(Severity.WARNING, text, _STILL_CONFIGURED.format(node=node) if node in former else None)


def check_before_resume(guest: Selected, power_states: PerNode[BmcState]) -> Iterator[Finding]:
    """Refuse if there is a sign of a copy. Without one, only warn: the VM has had its process here all along."""
    for verdict in _list_unread(guest, power_states):
        values = {"guest": guest.label, "node": verdict.node}
        if sign := find_sign_of_copy(guest.views, guest.id, verdict.node):
            yield blocker(_MAY_RUN_ELSEWHERE.format(**values, why=sign), override=UNCHECKED)
        elif doubt := _find_doubt(guest, verdict):
            yield Finding(Severity.WARNING, _NOT_RULED_OUT.format(**values, why=doubt))


def _list_unread(guest: Selected, power_states: PerNode[BmcState]) -> list[NodeVerdict]:
    """Return the nodes whose processes were not read, and that are not known to be off."""
    views = replace(guest.views, bmc=power_states)
    nodes = [
        node for node in (*guest.other_nodes, *_former_members(guest)) if node not in guest.facts.processes.by_node
    ]
    return [verdict for verdict in map(views.verdict, nodes) if not verdict.is_off]


def _former_members(guest: Selected) -> list[NodeName]:
    """Return the configured hosts that were removed from the cluster and do not respond.

    `pvecm delnode` stops nothing on the node. It leaves the status of its LRM behind, which a spare host never had.
    """
    if guest.is_standalone:
        return []
    views = guest.views
    known = set(views.measures.last_guests)
    for lrms in guest.facts.ha_facts.lrm.by_node.values():
        known.update(lrms.by_node)
    silent = (node for node in views.quorum.errors if node not in views.ids and node not in views.removed_nodes)
    return sorted(node for node in silent if node in known)


def _find_doubt(guest: Selected, verdict: NodeVerdict) -> Text | None:
    """Return why the node may run the guest, or None if it is known not to have had it."""
    measures = guest.views.measures
    node = verdict.node
    if was_taken_from(measures, guest.id, node):
        return WAS_THERE
    if verdict.is_on_but_silent:
        return verdict.describe(with_time=False)
    if verdict.state is not NodeState.UNKNOWN:
        return _RUNS_UNREAD
    if measures.forced or guest.views.verdict(node).may_be_quorate:
        return MAY_BE_SPLIT
    return measures.unread or _check_last_guests(guest, node)


def _check_last_guests(guest: Selected, node: NodeName) -> Text | None:
    last_guests = guest.views.measures.last_guests.get(node)
    if last_guests is None:
        return _NOT_OBSERVED
    return MAY_HAVE_BEEN_THERE if guest.id in last_guests else None


NOT_CHECKED = Text(
    "Not checked: whether the guest is running on {nodes}",
    code="guest.copy-not-checked",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
CONFIRM_OFF = Text("If the guest was recovered from there, approve only if that node is powered off")
_MAY_RUN_ELSEWHERE = for_delegates(
    Text(
        "{guest} may be running on {node}, and a second copy would corrupt its disks. {why}",
        code="guest.may-run-elsewhere",
    ),
    Text("The guest may be running on another node, and a second copy would corrupt its disks"),
)
STOP_THERE = Text("{node} is on. Power it off, or check at its console that the guest does not run there")
_NOT_RULED_OUT = for_delegates(
    Text("Not checked: whether {guest} also runs on {node}. {why}", code="guest.copy-not-ruled-out"),
    Text("Not checked: whether the guest also runs on another node"),
)
_RUNS_UNREAD = Text("That node is running, but the bot cannot read its processes")
_NOT_OBSERVED = Text("The bot did not see which guests that node had when it went silent")
_STILL_CONFIGURED = Text(
    "Removing {node} from the cluster did not stop its guests. Once it is reset, reinstalled or scrapped, delete it from config.toml"
)
