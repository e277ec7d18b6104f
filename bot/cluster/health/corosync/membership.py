"""Summarize quorum and membership from the members' views alone. `quorum` and `corosync` find the causes."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from bot.cluster.changes.return_offers import check_return_buttons
from bot.cluster.changes.way_back import describe_forced_quorum
from bot.cluster.health.corosync.power_loss import NO_POWER, check_power_loss
from bot.cluster.health.declaration import NODE, OFF, Alert, InRollout, InStatus, Topic, declare, without_ha_view
from bot.cluster.health.evidence import extend_text
from bot.cluster.health.facts import Facts
from bot.cluster.health.guests.quorum_effects import with_guest_state
from bot.cluster.health.inquorate_guests import WAITING, WITHOUT_QUORUM
from bot.cluster.health.reads import NO_READER
from bot.cluster.health.resolutions import describe_node, describe_quorum
from bot.cluster.links import checks as link_checks
from bot.cluster.node_verdict import LISTED_STANDALONE
from bot.cluster.quorum import checks as quorum_checks
from bot.cluster.quorum import qdevice_votes
from bot.cluster.quorum import views as quorum_views
from bot.cluster.quorum.checks import (
    check_margin,
    check_offline_nodes,
    check_qdevice_vote,
    check_wait_for_all,
)
from bot.cluster.quorum.forcing import advise_from_power
from bot.cluster.quorum.qdevice_checks import find_unconnected
from bot.cluster.quorum.views import check_views
from bot.core.action import Finding, PerNode
from bot.core.i18n import Text
from bot.core.names import NodeName


def check(facts: Facts) -> Iterator[Finding]:
    views = facts.views
    yield from check_power_loss(facts)
    yield from check_views(views)
    yield from facts.inquorate.check(views)
    if best := views.best:
        advice = advise_from_power(views, facts.daemon)
        for margin in check_margin(views, best):
            finding = margin if best.quorate else with_guest_state(margin, facts)
            yield replace(finding, fix=advice[0], command=advice[1]) if advice else finding
        yield from check_return_buttons(describe_forced_quorum(views), views, facts.scheduler, facts.replication.any)
        yield from check_wait_for_all(best)
        yield from check_offline_nodes(views)
        for finding in check_qdevice_vote(views, best):
            yield _with_qnetd_cause(finding, facts)


def _with_qnetd_cause(finding: Finding, facts: Facts) -> Finding:
    """Say why the vote is missing, because its alert shows no other finding."""
    if finding.code != quorum_checks.QDEVICE_NOT_VOTING.code:
        return finding
    causes = find_unconnected(facts.views, facts.daemon, facts.causes.qdevice_log, facts.qnetd)
    if not causes:
        return finding
    text = extend_text(finding.text, *(cause.text for cause in causes)).format(as_symptom=finding.text)
    return replace(finding, text=text, fix=causes[0].fix)


def _reads(facts: Facts) -> tuple[PerNode[Any], ...]:
    has_no_cluster = facts.standalone_hosts and not facts.views.best
    return (facts.quorum, facts.members) if has_no_cluster else (facts.quorum, facts.members, facts.conf)


def _unknown_waiting(facts: Facts) -> set[NodeName]:
    unread = {*facts.quorum.errors, *facts.conf.errors, *facts.inquorate.exits.errors}
    return unread | facts.inquorate.unassessed(facts.views)


MARGIN, QUORUM = "margin", "quorum"
WAITING_GUESTS = "waiting-guests"
TOPIC = Topic(
    "quorum",
    Text("quorum and membership"),
    _reads,
    unknown=lambda facts: facts.quorum.errors,
)
_OFF_FINDINGS = (
    LISTED_STANDALONE,
    *(quorum_checks.OFFLINE, quorum_views.COROSYNC_STOPPED, quorum_views.OTHER_PARTITION),
    *(link_checks.NODE_UNREACHABLE, link_checks.ISOLATED, link_checks.STOPPED),
)
_PMXCFS_FINDINGS = (
    quorum_views.NO_PMXCFS,
    quorum_views.READ_ONLY,
    quorum_views.PMXCFS_OFFLINE,
    quorum_views.PMXCFS_HANGS,
)
_QDEVICE_FINDINGS = (quorum_checks.QDEVICE_NOT_VOTING, qdevice_votes.SUSPENDED, qdevice_votes.NOT_COUNTED)
WITHOUT_ALERT = (
    WITHOUT_QUORUM.code,
    "node.not-a-member",
    "node.not-configured",
    "node.standalone",
    "quorum.lowered",
    "quorum.nodes-disagree",
    "quorum.waiting-for-all",
)
CHECK = declare(
    "membership",
    check,
    TOPIC,
    status=InStatus.ALL,
    rollout=InRollout.HALT,
    alerts=(
        Alert(
            QUORUM,
            {(): (quorum_checks.BLOCKED, quorum_checks.BLOCKED_ON_REACHABLE, NO_POWER)},
            is_cluster_wide=True,
            is_severe=True,
            resolved=Text("The cluster has quorum"),
            outcome=describe_quorum,
        ),
        Alert(
            "split",
            {(): (quorum_views.SPLIT_BRAIN,)},
            is_cluster_wide=True,
            resolved=Text("At most one partition is quorate"),
        ),
        Alert(
            MARGIN,
            {(): (quorum_checks.NO_MARGIN,)},
            is_cluster_wide=True,
            worse=QUORUM,
            is_severe=True,
            resolved=Text("The cluster tolerates another failure"),
            outcome=describe_quorum,
        ),
        Alert(
            OFF,
            {NODE: _OFF_FINDINGS},
            is_severe=True,
            resolved=Text("{node} is no longer reported as offline"),
            outcome=describe_node,
        ),
        Alert(
            "unheard",
            {NODE: (quorum_views.UNREACHABLE, quorum_views.MEMBER_UNREACHABLE)},
            worse=OFF,
            severe_for=(quorum_views.UNREACHABLE.code,),
            resolved=Text("{node} responds to the bot"),
        ),
        Alert(
            WAITING_GUESTS,
            {NODE: (WAITING,)},
            unknown=_unknown_waiting,
            resolved=Text("No guest on {node} waits for quorum"),
        ),
        Alert("reader", {(): (NO_READER,)}, resolved=Text("The reader runs the reads of the health watch again")),
        Alert(
            "files",
            {NODE: _PMXCFS_FINDINGS},
            unknown=lambda facts: {*facts.quorum.errors, *facts.members.errors},
            explained_by=lambda _parts: ["pmxcfs-sync"],
            is_severe=True,
            resolved=Text("No fault of /etc/pve is found on {node}"),
        ),
        Alert(
            "qdevice",
            {(): _QDEVICE_FINDINGS},
            is_cluster_wide=True,
            updates_advice=True,
            resolved=Text("No QDevice vote is missing"),
        ),
        Alert(
            "forced",
            {(): (quorum_checks.FORCED,)},
            unknown=without_ha_view,
            is_cluster_wide=True,
            is_severe=True,
            resolved=Text("Quorum is no longer forced"),
        ),
    ),
    without_alert=WITHOUT_ALERT,
)
