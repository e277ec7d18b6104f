"""The entry point of the checks of `remove`, with the notes for approvers."""

from bot.actions.remove import ceph_checks, cleanup, offline, quorum, refusals, resources
from bot.actions.remove.ceph import CephRemoval
from bot.actions.remove.facts import Args, Facts, Removal
from bot.cluster.changes import off_proof
from bot.cluster.quorum.views import NODES_UNKNOWN
from bot.core import overrides
from bot.core.action import Finding, Severity, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text


def check(args: Args, facts: Facts) -> list[Finding]:
    removal = facts.for_node(args.node)
    findings = _check_cleanup(removal, args) if args.cleanup else _check_removal(removal, args)
    return overrides.with_offer(findings, "remove", args)


def _check_cleanup(removal: Removal, args: Args) -> list[Finding]:
    findings = cleanup.check(removal)
    if any(each.blocks and each.code != cleanup.NOTHING_TO_DO.code for each in findings):
        return findings
    in_ceph = ceph_checks.check(args, removal)
    if CephRemoval(removal).names or any(each.blocks for each in in_ceph):
        notes = [each for each in findings if not each.blocks]
        only_ceph = [blocker(_ONLY_CEPH.format(node=args.node))] if notes != findings and not args.ceph else []
        findings = [*only_ceph, *notes]
    if args.ceph and CephRemoval(removal).names:
        findings += off_proof.check_power(removal.verdict(removal.facts.views))
    return [*findings, *in_ceph]


def _check_removal(removal: Removal, args: Args) -> list[Finding]:
    if not removal.ring:
        return [blocker(refusals.QUORUM_UNKNOWN.format(node=removal.node), START_COROSYNC)]
    if not removal.views.ids:
        return [blocker(NODES_UNKNOWN)]
    if not removal.is_listed:
        return [_no_such_node(removal)]
    findings = [
        *quorum.check(removal),
        *offline.check(removal),
        *resources.check(removal, delete_jobs=args.delete_replication, with_ceph=args.ceph),
        *ceph_checks.check(args, removal),
    ]
    return [
        *findings,
        *quorum.lowering_warnings(removal),
        *quorum.describe_impact(removal),
        *offline.probe_warnings(removal),
        *resources.reference_notes(removal),
        *_notes(removal),
    ]


def _no_such_node(removal: Removal) -> Finding:
    known = ", ".join(removal.views.ids)
    text = refusals.NO_SUCH_NODE.format(cluster=removal.views.name, node=removal.node, known=known)
    if CephRemoval(removal).names:
        command = f"remove {removal.node} --cleanup --ceph"
        return blocker(text, _CLEANUP_WITH_CEPH.format(command=command), command)
    can_clean_up = not any(finding.blocks for finding in cleanup.check(removal))
    return blocker(text, CLEANUP.format(node=removal.node) if can_clean_up else None)


def _notes(removal: Removal) -> list[Finding]:
    maintenance = [Finding(Severity.NOTE, IN_MAINTENANCE.format(node=removal.node))] if removal.in_maintenance else []
    return [
        *maintenance,
        Finding(Severity.NOTE, HARMLESS),
        Finding(Severity.NOTE, LEFTOVERS_EXPECTED.format(node=removal.node)),
    ]


START_COROSYNC = Text("Find the cause: {suggestion}").suggest("diagnose")
CLEANUP = Text("If it was already removed, delete its leftovers: {suggestion}").suggest("remove {node} --cleanup")
_CLEANUP_WITH_CEPH = Text("If it was already removed, delete its leftovers: {suggestion}").suggest("{command:words}")
_ONLY_CEPH = Text("Only Ceph has leftovers of {node}, and removing those takes --ceph", code="remove.cleanup-only-ceph")
HARMLESS = Text(
    "`Could not kill node (error = CS_ERR_NOT_EXIST)` in the output is harmless: the node is offline",
    code="remove.kill-error-expected",
    traits=FindingTrait.INFORMATIONAL,
)
LEFTOVERS_EXPECTED = Text(
    "/etc/pve/nodes/{node} and the node's SSH keys remain until you run `remove {node} --cleanup`",
    code="remove.leftovers-expected",
    traits=FindingTrait.INFORMATIONAL,
)
IN_MAINTENANCE = Text(
    "{node} is in HA maintenance mode. The plan ends it first, so that a new node with this name does not inherit it",
    code="remove.in-maintenance",
)
