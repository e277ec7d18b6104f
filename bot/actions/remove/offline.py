"""Checks that the node to remove is off, based on membership and on probes by the bot and the members."""

from bot.actions.remove import quorum, refusals
from bot.actions.remove.facts import Removal
from bot.cluster.changes import off_proof
from bot.cluster.node_verdict import NodeVerdict
from bot.cluster.quorum.votes import votes_without
from bot.core.action import Finding, Severity, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text


def check(removal: Removal) -> list[Finding]:
    """Refuse if the node responds in any way, or if a node that must be off has power."""
    findings = [*_check_membership(removal), *_check_bot_probes(removal), *_check_member_probes(removal)]
    for verdict in must_be_off(removal):
        findings += off_proof.check_power(verdict)
    return findings


def must_be_off(removal: Removal) -> list[NodeVerdict]:
    facts = removal.facts
    nodes = quorum.required_offline(removal) if removal.is_listed else (removal.node,)
    return [facts.for_node(node).verdict(facts.views) for node in nodes]


def probe_warnings(removal: Removal) -> list[Finding]:
    """List the unanswered probes, for the approvers who attest that the node is off."""
    node, facts = removal.node, removal.facts
    if facts.views.verdict(node).is_running or node not in facts.quorum.errors:
        return []
    if _check_member_probes(removal):  # a probe was answered or could not run
        return []
    if facts.views.verdict(node).is_off:
        return [Finding(Severity.WARNING, MUST_STAY_OFF.format(node=node))]
    addresses = ", ".join(removal.addresses) or "—"
    message = UNREACHABLE.format(node=node, why=facts.quorum.errors[node], addresses=addresses)
    return [Finding(Severity.WARNING, message), Finding(Severity.WARNING, MUST_STAY_OFF.format(node=node))]


def _check_membership(removal: Removal) -> list[Finding]:
    node, seeing = removal.node, removal.seen_by
    return [blocker(refusals.ONLINE.format(node=node, nodes=", ".join(seeing)), _power_off(removal))] if seeing else []


def _check_bot_probes(removal: Removal) -> list[Finding]:
    node, facts = removal.node, removal.facts
    queried = {*facts.quorum.by_node, *facts.quorum.errors}
    unconfigured = [
        blocker(refusals.NOT_CONFIGURED.format(node=name), removal.views.enrollment_fix(name))
        for name in quorum.required_offline(removal)
        if name not in queried
    ]
    over_ssh = (
        [blocker(refusals.ANSWERS_SSH.format(node=node), _power_off(removal))]
        if facts.views.verdict(node).responds
        else []
    )
    by_api = [blocker(refusals.ANSWERS_API.format(node=node), _power_off(removal))] if node in facts.api.by_node else []
    return [*unconfigured, *over_ssh, *by_api]


def _check_member_probes(removal: Removal) -> list[Finding]:
    node = removal.node
    responses = [
        blocker(
            refusals.ANSWERS_MEMBER.format(node=node, address=at, ways=", ".join(ways), member=by), _power_off(removal)
        )
        for at, (by, ways) in removal.responding_addresses.items()
    ]
    probe_errors = removal.probe_errors
    text = refusals.PROBE_FAILED.format(node=node)
    return [*responses, *(blocker(text.format(member=member, why=reason)) for member, reason in probe_errors.items())]


def is_reachable(removal: Removal) -> bool:
    """Return whether the bot or a member gets any response from the node's addresses."""
    return (
        removal.answers_over_ssh(removal.node)
        or removal.node in removal.facts.api.by_node
        or bool(removal.responding_addresses)
    )


def _power_off(removal: Removal) -> Text:
    """Advise powering the node off, unless the cluster or Ceph still depends on it."""
    node, left = removal.node, votes_without(removal.views, removal.node)
    if removal.is_online and any(ceph.on(node) for ceph in removal.facts.ceph.by_node.values()):
        return CEPH_FIRST.format(node=node)
    if removal.is_online and left is not None and not left.quorate:
        return POWER_OFF_LOSES_QUORUM.format(node=node)
    return POWER_OFF.format(node=node)


POWER_OFF = Text("Migrate its guests, then power off {node}; stopping corosync is not enough")
CEPH_FIRST = Text("Keep {node} running until its guests and Ceph daemons are gone, then try again")
POWER_OFF_LOSES_QUORUM = Text(
    "Without {node} the others lose quorum, and armed HA fences them. Bring any missing votes back first. Otherwise migrate "
    "its guests, disarm HA, power off {node} and restore quorum with `expected`"
)
UNREACHABLE = Text(
    "{node} does not respond: {why}. No member reaches {addresses} (ping, TCP 22 and 8006).",
    code="remove.node-unreachable",
    traits=FindingTrait.NODE_ABSENT,
)
MUST_STAY_OFF = Text(
    "{node} must not boot on this network again until reinstalled or reset: it could halt the cluster and "
    "start guests twice",
    code="remove.node-must-stay-off",
    traits=FindingTrait.LASTING_HAZARD,
)
