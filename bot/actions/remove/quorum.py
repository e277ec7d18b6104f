"""Vote arithmetic and quorum checks of `remove`.

If most nodes are gone for good, reloading the shorter node list loses quorum. The removal step then lowers the
expected votes itself. It is one script rather than two steps because, with HA armed, the survivors fence themselves
after 60 s.
"""

from collections.abc import Mapping
from dataclasses import replace

from bot.actions.remove import refusals
from bot.actions.remove.facts import Removal
from bot.cluster.changes.conf_lock import HELD_S, LOCK, STAGING_PATH
from bot.cluster.changes.conf_update import OFFLINE_NODE_OUTDATED
from bot.cluster.ha import watchdog
from bot.cluster.ha.status import Ha
from bot.cluster.quorum import qdevice_votes, votes
from bot.cluster.quorum.qdevice_votes import SUSPEND_LINES
from bot.cluster.quorum.quorumtool import QuorumView
from bot.cluster.quorum.views import format_by_value
from bot.cluster.quorum.votes import as_votes, min_expected_votes, predict_expected, suggest_expected
from bot.core.action import Finding, Severity, Votes, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.script_files import load_script

SCRIPT_NAME = "delnode-and-expect"
QDEVICE_SCRIPT_NAME = "delnode-suspend-and-expect"
_WAIT_S = 30
LOWERING_TIMEOUT_S = 2 * _WAIT_S  # beyond `pvecm delnode`: the reload, then the lock

_SCRIPT = load_script(__name__, "delnode_and_lower_votes.sh", LOCK=LOCK, WAIT_S=_WAIT_S, HELD_S=HELD_S)


def votes_before(removal: Removal) -> Votes:
    return as_votes(removal.view)


def votes_after(removal: Removal) -> Votes:
    view, n = _view_before_lowering(removal), lowered_votes(removal)
    if n is None:
        return as_votes(view)
    predicted = predict_expected(view, n)
    return Votes(view.total, max(n, min_expected_votes(view)), predicted.needed, predicted.quorate, predicted.survives)


def view_after_reload(removal: Removal) -> QuorumView:
    """Predict the quorum state after corosync loads the file that `pvecm delnode` writes."""
    conf = removal.conf
    rest = {name: node for name, node in conf.nodes.items() if name != removal.node} if conf else {}
    return votes.predict_reload(removal.view, replace(conf, nodes=rest)) if conf else removal.view


def lowered_votes(removal: Removal) -> int | None:
    """Return the expected votes to set after the reload, or None.

    They are lowered only if the reload loses quorum and no absent node is up.
    """
    return None if _partitioned_nodes(removal) else suggest_expected(_view_before_lowering(removal))


def suspends_qdevice(removal: Removal) -> bool:
    """Return whether the step must suspend the QDevice's votes again, since the reload undoes `expected 1`.

    This applies only to a lone survivor: every member needs the setting, and the step runs on one node.
    """
    view = removal.view
    is_alone = len(view.members) == 1 and not _partitioned_nodes(removal) and not qdevice_votes.is_voting(view)
    is_suspended = qdevice_votes.is_suspended(removal.views, view)
    return is_alone and is_suspended and qdevice_votes.blocks_quorum(view_after_reload(removal))


def _view_before_lowering(removal: Removal) -> QuorumView:
    return (
        qdevice_votes.suspended(view_after_reload(removal)) if suspends_qdevice(removal) else view_after_reload(removal)
    )


def required_offline(removal: Removal) -> tuple[NodeName, ...]:
    """Return the nodes that must stay off: the removed one and, if quorum is forced, all absent ones."""
    return (removal.node, *(removal.absent if lowered_votes(removal) else ()))


def check(removal: Removal) -> list[Finding]:
    """Require a quorate, writable cluster whose members agree, and quorum after the removal."""
    return [
        *_check_writable(removal),
        *_check_members_answer(removal),
        *_check_agreement(removal),
        *_check_partitioned(removal),
        *check_conf_idle(removal, refusals.CHANGING),
    ]


def _check_writable(removal: Removal) -> list[Finding]:
    view, predicted = removal.view, votes_after(removal)
    if not view.quorate:
        return [blocker(refusals.NO_QUORUM.format(votes=view.total, needed=view.needed), RESTORE_QUORUM)]
    blockers = [blocker(refusals.READ_ONLY.format(executor=removal.executor), WAIT)] if not can_write(removal) else []
    if not predicted.quorate:
        lost = {"needed": predicted.needed, "expected": predicted.expected, "votes": predicted.present}
        fix = qdevice_votes.BRING_BACK if qdevice_votes.blocks_quorum(view_after_reload(removal)) else BRING_BACK
        blockers.append(blocker(refusals.LOSES_QUORUM.format(node=removal.node, **lost), fix))
    return blockers


def can_write(removal: Removal) -> bool:
    members = removal.facts.members.by_node.get(removal.executor)
    return members is not None and members.quorate


def _check_members_answer(removal: Removal) -> list[Finding]:
    """Refuse if a member's quorum state, member list or corosync.conf could not be read."""
    return [
        blocker(
            refusals.MEMBER_UNREACHABLE.format(member=member, node=removal.node, why=reason),
            access_fix(removal, member),
        )
        for member, reason in member_errors(removal).items()
    ]


def access_fix(removal: Removal, member: NodeName) -> Text:
    """Advise on a member that `member_errors` lists."""
    quorum = removal.facts.quorum
    is_configured = member in quorum.by_node or member in quorum.errors
    return REPAIR_ACCESS.format(member=member) if is_configured else removal.views.enrollment_fix(member)


def member_errors(removal: Removal) -> dict[NodeName, Text]:
    facts = removal.facts
    quorum_errors = {member: facts.quorum.errors.get(member, UNCONFIGURED) for member in removal.unreachable_members}
    queried = (facts.members, facts.conf)
    return quorum_errors | {name: each.errors[name] for name in removal.ring for each in queried if name in each.errors}


def _check_agreement(removal: Removal) -> list[Finding]:
    """Refuse if the members disagree. A node of another cluster may differ only in the cluster name."""
    ring, confs = removal.ring, removal.views.conf.by_node
    compared: tuple[tuple[Text, Mapping[NodeName, object]], ...] = (
        (CLUSTER, {name: conf.name for name, conf in confs.items()}),
        (MEMBERSHIP, {name: _format_ids(view) for name, view in ring.items()}),
        (EXPECTED_VOTES, {name: view.expected for name, view in ring.items()}),
        (VERSION, {name: conf.version for name, conf in confs.items() if name in ring}),
    )
    return [
        blocker(refusals.MEMBERS_DISAGREE.format(what=what, views=format_by_value(values)), RETRY)
        for what, values in compared
        if len(set(values.values())) > 1
    ]


def _format_ids(view: QuorumView) -> str:
    return ",".join(map(str, sorted(view.member_ids)))


def _check_partitioned(removal: Removal) -> list[Finding]:
    """Refuse if another node is up outside the partition: it would keep the old corosync.conf."""
    return [
        blocker(refusals.OTHER_ALIVE.format(other=other, node=removal.node), REPAIR.format(other=other))
        for other in _partitioned_nodes(removal)
    ]


def _partitioned_nodes(removal: Removal) -> list[NodeName]:
    return [other for other in removal.absent if removal.facts.views.verdict(other).is_running]


def check_conf_idle(removal: Removal, text: Text) -> list[Finding]:
    change = removal.facts.change.by_node.get(removal.executor)
    if change is None:
        return []
    locked = [blocker(text.format(path=LOCK), EXPIRES.format(seconds=HELD_S))] if change.locked else []
    return [
        *locked,
        *([blocker(text.format(path=STAGING_PATH), FINISH.format(path=STAGING_PATH))] if change.prepared else []),
    ]


def describe_impact(removal: Removal) -> list[Finding]:
    """Describe the effect on the failure margin, the QDevice and other offline nodes."""
    predicted, conf = votes_after(removal), removal.conf
    findings = [Finding(Severity.WARNING, NO_MARGIN)] if predicted.quorate and predicted.survives == 0 else []
    if conf and conf.device:
        parity = ODD if (len(conf.nodes) - 1) % 2 else EVEN
        findings.append(Finding(Severity.NOTE, DEVICE.format(host=conf.device.host), parity))
    off = [
        other
        for other in removal.absent
        if other not in required_offline(removal) and not removal.answers_over_ssh(other)
    ]
    version = conf.version if conf else 0
    return [
        *findings,
        *(Finding(Severity.WARNING, OFFLINE_NODE_OUTDATED.format(other=other, version=version)) for other in off),
    ]


def lowering_argv(node: NodeName, n: int, *, suspend_qdevice: bool) -> tuple[str, ...]:
    """Return the script that removes the node and then sets the expected votes to `n`."""
    if suspend_qdevice:
        script = _SCRIPT.replace("pvecm expected", f"{SUSPEND_LINES}pvecm expected")
        return ("sh", "-c", script, QDEVICE_SCRIPT_NAME, node, str(n))
    return ("sh", "-c", _SCRIPT, SCRIPT_NAME, node, str(n))


def lowering_commands(*, suspend_qdevice: bool) -> tuple[str, ...]:
    """Return the commands of the script that the request card shows."""
    return ('pvecm delnode "$1"', *(SUSPEND_LINES.splitlines() if suspend_qdevice else ()), 'pvecm expected "$2"')


def recovery_command(removal: Removal) -> str:
    """Return the shell line that restores quorum after the reload."""
    suspend = SUSPEND_LINES.splitlines() if suspends_qdevice(removal) else []
    return "; ".join([*suspend, f"pvecm expected {lowered_votes(removal)}"])


def lowering_warnings(removal: Removal) -> list[Finding]:
    """Warn approvers if the step briefly loses quorum."""
    n = lowered_votes(removal)
    if n is None:
        return []
    manual_fix = MANUAL_FIX.format(executor=removal.executor, command=recovery_command(removal))
    armed = sorted(
        watchdog.armed_nodes(removal.facts.ha, removal.facts.lrm, removal.facts.clocks) & removal.ring.keys()
    )
    reset = (
        [Finding(Severity.WARNING, WATCHDOG_ARMED.format(nodes=", ".join(armed), seconds=Ha.WATCHDOG_S))]
        if armed
        else []
    )
    device = [Finding(Severity.WARNING, SUSPENDS_QDEVICE)] if suspends_qdevice(removal) else []
    return [Finding(Severity.WARNING, WITHOUT_QUORUM.format(node=removal.node, n=n), manual_fix), *device, *reset]


RESTORE_QUORUM = Text("Restore quorum first: {suggestion}").suggest("expected")
WAIT = Text("This is normal just after startup. Try again in a few seconds")
BRING_BACK = Text("Bring another node online first: reloading corosync.conf resets lowered expected votes")
UNCONFIGURED = Text("it is not in config.toml")
REPAIR_ACCESS = Text("Restore the bot's access to {member}")
CLUSTER = Text("the cluster name")
MEMBERSHIP = Text("the membership (node IDs)")
EXPECTED_VOTES = Text("the expected votes")
VERSION = Text("the config version")
RETRY = Text("Try again in a few seconds. If it persists: {suggestion}").suggest("status")
REPAIR = Text("Reconnect it to the cluster ({suggestion}), or power it off").suggest("corosync log {other}")
EXPIRES = Text("Wait for that `pvecm` to finish. An abandoned lock is ignored {seconds} s after it was taken")
FINISH = Text("If nobody is editing the file, delete it: rm {path}")
NO_MARGIN = Text("Afterwards, the cluster tolerates no more failures", code="remove.no-failure-margin")
DEVICE = Text(
    "The node is removed before the QDevice ({host}), unlike in the admin guide, because `pvecm qdevice "
    "remove` needs all nodes online",
    code="remove.qdevice-configured",
    traits=FindingTrait.CAUTION,
)
ODD = Text("An odd number of nodes needs no QDevice: run `qdevice remove` afterwards")
EVEN = Text(
    "An even number of nodes remains, but the QDevice was set up for an odd number: run `qdevice remove`, "
    "then `qdevice setup`"
)

WITHOUT_QUORUM = Text(
    "Removing {node} loses quorum for a few seconds, until the step sets the expected votes to {n}",
    code="remove.quorum-interrupted",
    traits=FindingTrait.QUORUM_GAP,
)
MANUAL_FIX = Text("If interrupted, run immediately on {executor}: {command}")
WATCHDOG_ARMED = Text(
    "HA is armed on {nodes}: {seconds} s without quorum triggers fencing", code="remove.watchdog-armed"
)
SUSPENDS_QDEVICE = Text(
    "The step suspends the QDevice's votes again after the reload. A missing node that still runs and reaches the QDevice "
    "can form a second quorate partition",
    code="remove.suspends-qdevice",
)
