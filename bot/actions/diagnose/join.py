"""`diagnose join NODE`: explain why a node cannot join, or detect an incomplete join."""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from bot.actions.diagnose.report import build_report
from bot.cluster.health.evidence import rank_findings
from bot.cluster.health.facts import NodeArgs
from bot.cluster.operations.join import checks, messages
from bot.cluster.operations.join.checks import check_prerequisites, check_requirements
from bot.cluster.operations.join.facts import Args, Facts, Peer
from bot.cluster.operations.join.state import JoinState
from bot.core.action import Finding, FollowupReads, Report, Severity
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, suggest
from bot.core.names import NodeName
from bot.core.wording.suggestion import Suggestion

# The bot command to suggest for a fix, by the fix's code.
SUGGESTED_COMMANDS: Mapping[str, str] = {messages.RESET.code: "reset {node}", messages.RESTORE.code: "diagnose quorum"}


def followup_facts(args: NodeArgs, facts: Facts) -> FollowupReads:
    return checks.followup_facts(_simulate_join(args.node, facts).args, facts)


def report(args: NodeArgs, facts: Facts, _after: Facts) -> Report:
    joining = _simulate_join(args.node, facts)
    findings = rank_findings(_with_command(finding, args.node) for finding in _findings(joining))
    done = joining.new_node in joining.views.ids or any(finding.blocks for finding in findings)
    command = f"join {joining.args.member} --node {args.node}"
    result = build_report("join", findings, NO_OBSTACLES.format(node=args.node))
    return result if done else replace(result, next=(suggest(command),))


def _findings(joining: JoinState) -> Iterator[Finding]:
    if joining.new_node in joining.views.ids:
        yield from _check_existing_member(joining)
        return
    yield from check_prerequisites(joining) or check_requirements(joining)


def _check_existing_member(joining: JoinState) -> Iterator[Finding]:
    """Check corosync on a node that the cluster already lists as a member."""
    node, quorum = joining.new_node, joining.facts.quorum
    node_quorum, values = quorum.by_node.get(node), {"node": node, "cluster": joining.views.name}
    if node_quorum and node_quorum.view and node_quorum.view.quorate and joining.views.online(node):
        yield Finding(Severity.GOOD, MEMBER.format(**values))
        return
    reason = quorum.errors.get(node, NO_VIEW)
    yield Finding(
        Severity.BAD,
        HALF_JOINED.format(why=reason, **values),
        HALF_JOINED_FIX.format(node=node),
        True,
        f"diagnose corosync {node}",
    )


def _simulate_join(node: NodeName, facts: Facts) -> JoinState:
    """Model a join through the first quorate member, or else through the first member."""
    joining = JoinState(Args(Peer(str(node)), node=node), facts)
    quorate = [name for name in joining.members if (view := joining.views.by_node.get(name)) and view.quorate]
    member = next(iter([*quorate, *joining.members]), node)
    return JoinState(Args(Peer(str(member)), node=node), facts)


def _with_command(finding: Finding, node: NodeName) -> Finding:
    ask = SUGGESTED_COMMANDS.get(finding.fix.code, "").format(node=node) if finding.fix else ""
    return replace(finding, command=finding.command or ask)


NO_OBSTACLES = Text("Found nothing that prevents {node} from joining")
MEMBER = Text("{node} is already a member of {cluster}, online and quorate", code="diagnose.already-member")
HALF_JOINED = Text(
    "{cluster} lists {node} as a member, but it is not in the quorate partition ({why}): the join is "
    "incomplete or corosync is down",
    code="diagnose.join-incomplete",
    traits=FindingTrait.WRONG_IF_REINSTALLED,
)
HALF_JOINED_FIX = (
    Text(
        "Find the cause: {suggestion}. To undo the join: {remove_command} while it is powered off, then {reset_command}"
    )
    .suggest("diagnose corosync {node}")
    .format(
        remove_command=Suggestion("remove {node}", has_button=False),
        reset_command=Suggestion("reset {node}", has_button=False),
    )
)
NO_VIEW = Text("as reported by the node")
