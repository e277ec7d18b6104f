"""Explain which votes are missing and how to restore them."""

from collections.abc import Iterator
from dataclasses import replace

from bot.cluster.changes.return_offers import check_return_buttons
from bot.cluster.changes.way_back import describe_forced_quorum
from bot.cluster.ha import watchdog
from bot.cluster.ha.status import Ha
from bot.cluster.health.corosync import membership, outsiders
from bot.cluster.health.corosync.service import STARTING
from bot.cluster.health.declaration import Alert, InRollout, InStatus, Topic, codes_in, declare
from bot.cluster.health.evidence import with_evidence
from bot.cluster.health.facts import Facts
from bot.cluster.quorum import qdevice_checks, qdevice_votes, views
from bot.cluster.quorum.checks import (
    FIND_OUT,
    advise_rejoin,
    check_margin,
    check_offline_nodes,
    check_qdevice_vote,
    check_wait_for_all,
    describe_sides,
)
from bot.cluster.quorum.forcing import advise_from_power
from bot.cluster.quorum.quorumtool import QuorumView
from bot.cluster.quorum.views import ClusterViews
from bot.cluster.quorum.votes import suggest_expected
from bot.core.action import Finding, Severity
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, verbatim
from bot.core.names import NodeName
from bot.core.units import SECOND_US

RECONNECT_S = 30


def check(facts: Facts) -> Iterator[Finding]:
    best = facts.views.best
    yield from outsiders.check(facts)
    if best and not best.quorate:
        yield from explain_lost_quorum(facts, best)
    yield from _check_views(facts)
    yield from facts.inquorate.check(facts.views)
    if best:
        forced = describe_forced_quorum(facts.views)
        yield from check_return_buttons(forced, facts.views, facts.scheduler, facts.replication.any)
        yield from _check_margin(facts, best)
        yield from check_offline_nodes(facts.views)
        yield from _check_qdevice(facts, best)


def partition_evidence(found: ClusterViews) -> Text:
    """List the votes and members that each running corosync sees."""
    names = {id_: node for node, id_ in found.ids.items()}
    partitions = (
        f"{node}: {view.total}/{view.expected} ({', '.join(names.get(i, f'id {i}') for i in sorted(view.member_ids))})"
        for node, view in sorted(found.by_node.items())
    )
    return PARTITIONS.format(rings=" · ".join(partitions))


def explain_lost_quorum(facts: Facts, best: QuorumView) -> Iterator[Finding]:
    """Report the loss of quorum and its effect on HA."""
    votes = {"votes": best.total, "expected": best.expected, "needed": best.needed}
    text = NO_QUORUM.format(nodes=", ".join(facts.views.known_nodes), **votes)
    fix, ask = _suggest_fix(facts, best)
    yield with_evidence(Finding(Severity.BAD, text, fix, command=ask), partition_evidence(facts.views))
    yield from check_wait_for_all(best)
    is_decided_by_power = bool(ask and advise_from_power(facts.views, facts.daemon))
    for finding in qdevice_votes.blocking_findings(facts.views, facts.daemon):
        # Its own advice to force quorum leaves open whether the missing nodes are off.
        yield replace(finding, fix=None) if is_decided_by_power and finding.command else finding
    yield from (replace(finding, blocks=False) for finding in qdevice_votes.vote_denied(facts.views, facts.daemon))
    armed = sorted(watchdog.armed_nodes(facts.ha, facts.lrm, facts.clocks))
    if armed:
        yield Finding(Severity.BAD, ARMED.format(nodes=", ".join(armed), seconds=Ha.WATCHDOG_S), ARMED_FIX)


def _suggest_fix(facts: Facts, best: QuorumView) -> tuple[Text, str]:
    """Return (fix, command). Suggest `expected`, which runs its own checks, only if no missing node is seen to run."""
    missing = facts.views.missing()
    alive = [node for node in missing if facts.views.verdict(node).is_running]
    if alive:
        return advise_rejoin(facts.views) or REPAIR.format(nodes=", ".join(alive)), ""
    if advice := advise_from_power(facts.views, facts.daemon):
        return advice
    wanted = suggest_expected(facts.views.with_configured_qdevice(best))
    unreachable = describe_sides(facts.views)["unheard"] or ", ".join(missing)
    find_out = FIND_OUT.format(unheard=unreachable)
    if qdevice_votes.vote_denied(facts.views, facts.daemon):
        return find_out, ""
    if blocked := qdevice_votes.blocking_findings(facts.views, facts.daemon):
        return find_out, blocked[0].command
    return (ONLY_IF_OFF.format(find_out=find_out, n=wanted), f"expected {wanted}") if wanted else (find_out, "")


def _check_views(facts: Facts) -> Iterator[Finding]:
    for finding in views.check_views(facts.views):
        if finding.code in {views.OTHER_PARTITION.code, views.SPLIT_BRAIN.code}:
            yield with_evidence(finding, partition_evidence(facts.views))
        elif finding.code == views.READ_ONLY.code and _just_started(facts, finding.subject.nodes[0]):
            yield replace(finding, level=Severity.NOTE)
        elif finding.code != views.NO_PMXCFS.code:  # pmxcfs.py reports it with its cause
            yield finding


def _just_started(facts: Facts, node: NodeName) -> bool:
    """Return whether pmxcfs may still be connecting to corosync (5 to 6 s in recordings of Proxmox VE 9.2)."""
    log, clock = facts.log.by_node.get(node), facts.clocks.by_node.get(node)
    if log is None or clock is None:
        return False
    since_us = log.asked_at_us + clock.offset_us - RECONNECT_S * SECOND_US
    return any(line.at_us > since_us and STARTING.search(line.text) for line in log.lines)


def _check_margin(facts: Facts, best: QuorumView) -> Iterator[Finding]:
    if best.quorate:
        for finding in check_margin(facts.views, best):
            yield with_evidence(finding, partition_evidence(facts.views))


def _check_qdevice(facts: Facts, best: QuorumView) -> Iterator[Finding]:
    file = facts.views.file
    if file and file.device:
        yield from check_qdevice_vote(facts.views, best)
        yield from qdevice_checks.check_qdevice(
            facts.views, facts.daemon, file.device, facts.causes.qdevice_log, facts.qnetd
        )


PARTITIONS = Text("votes (and membership) on {rings}")
NO_QUORUM = Text(
    "No quorum on {nodes}: {votes} of {expected} votes, {needed} needed. /etc/pve is read-only there, so "
    "guests cannot be started or changed",
    code="quorum.lost",
    traits=FindingTrait.ABOUT_MEMBERSHIP
    | FindingTrait.CAUSED_BY_PLANNED_OUTAGE
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_QUORUM,
)
REPAIR = Text(
    "Still reachable: {nodes}. Restore corosync there as described below. Do not use `expected` while they "
    "are running. If two partitions cannot be reconnected, power one off"
)
ONLY_IF_OFF = Text("{find_out}. Bring them back online. Only if they will stay powered off: {suggestion}").suggest(
    "expected {n}"
)
ARMED = Text(
    "HA is armed on {nodes}: nodes are fenced after {seconds} s without quorum",
    code="ha.armed-without-quorum",
    traits=FindingTrait.CAUSED_BY_PLANNED_OUTAGE | FindingTrait.OUTAGE_IF_PROBLEM,
)
ARMED_FIX = Text(
    "Restore quorum first. If a node keeps rebooting, set its HA resources to `ignored` once the cluster is quorate"
)

CHECK = declare(
    "quorum",
    check,
    membership.TOPIC,
    Topic(
        "qdevice",
        verbatim("QDevice"),
        lambda facts: (facts.daemon,) if facts.views.file and facts.views.file.device else (),
    ),
    status=InStatus.CAUSES,
    rollout=InRollout.HALT,
    is_on_cards=True,
    alerts=(
        Alert(
            "removed",
            {(): (outsiders.RETURNED,)},
            topic="quorum",
            is_cluster_wide=True,
            resolved=Text("No removed node is seen running with the cluster's configuration"),
        ),
    ),
    without_alert=(*membership.WITHOUT_ALERT, NO_QUORUM.code, ARMED.code),
    passes_on=codes_in(qdevice_checks, qdevice_votes),
)
