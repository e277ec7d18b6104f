"""`expected N`: restore quorum in a surviving partition when the other nodes are known to be off."""

from collections.abc import Iterator
from dataclasses import replace

from bot.actions.expected import fence
from bot.actions.expected.facts import Args, Facts
from bot.cluster.changes import guards, off_proof
from bot.cluster.changes.guest_runs import with_unfinished_steps
from bot.cluster.changes.way_back import describe_forced_quorum, offer_next_node, warn_of_manual_boot
from bot.cluster.ha.status import Ha
from bot.cluster.ha.watchdog import armed_nodes
from bot.cluster.host.repair_advice import START_PMXCFS_FIRST
from bot.cluster.node_verdict import NodeState
from bot.cluster.parsing.results import worst_severity
from bot.cluster.quorum import qdevice_votes
from bot.cluster.quorum.forcing import advise_from_power
from bot.cluster.quorum.outdated import check_current, check_early_start
from bot.cluster.quorum.quorumtool import QuorumView
from bot.cluster.quorum.views import SPLIT_BRAIN, check_views
from bot.cluster.quorum.views_json import votes_to_json
from bot.cluster.quorum.votes import (
    as_votes,
    min_expected_votes,
    predict_expected,
    suggest_expected,
    votes_needed,
)
from bot.core import overrides
from bot.core.action import (
    Finding,
    Json,
    RecheckedPreconditions,
    Report,
    Severity,
    Step,
    Votes,
    blocker,
    inconclusive_blocker,
)
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, UserError, join_texts, suggest, verbatim
from bot.core.introspect import format_line
from bot.core.names import NodeName, abbreviate
from bot.core.preconditions import precondition
from bot.core.step_intents import SetExpectedVotes, SuspendQdevice

SETTLE_S = 15
_QNETD_DISCONNECTED = """if corosync-qdevice-tool -s 2>/dev/null | grep -q '^State:[[:space:]]*Connected'; then
  echo "qnetd is reachable again" >&2; exit 1
fi"""


def check(args: Args, facts: Facts) -> list[Finding]:
    if facts.views.best is None:
        return [blocker(STANDALONE) if facts.views.standalone else blocker(QUORUM_UNKNOWN, _DIAGNOSE)]
    refused = _check_number(int(args.n), facts.planned_view)
    findings = [
        *refused,
        *_check_membership_known(facts),
        *_check_absent_nodes(facts, fences=args.fence),
        *_device_refusals(facts),
    ]
    if not args.fence:
        findings += _check_power(facts)
        findings += _check_guests_of_stopped(facts)
        findings += _absent_node_warnings(facts)
    elif not findings:
        findings += fence.check(facts)
    if all(finding.override for finding in findings if finding.blocks):  # else the nodes already show why not
        findings = [*check_current(facts.views), *findings]
    if not refused:  # a refused number has no impact to describe
        findings += _describe_impact(facts, fences=args.fence)
    return overrides.with_offer(findings, "expected", args)


def _check_number(n: int, view: QuorumView) -> list[Finding]:
    """Refuse a number that corosync would reject (votequorum.c) or that would not help."""
    predicted, right = predict_expected(view, n), suggest_expected(view)
    fix = TRY.format(n=right) if right else None
    needs = {"n": n, "needed": votes_needed(max(n, min_expected_votes(view))), "votes": view.total}
    if n < view.total and view.quorate:
        return [blocker(_NOTHING_TO_FORCE.format(votes=view.total))]
    if n < view.total:
        return [blocker(TOO_LOW.format(n=n, votes=view.total), fix)]
    if not predicted.accepted:
        return [blocker(TOO_HIGH.format(**needs))]
    if not predicted.quorate:
        return [blocker(NO_EFFECT.format(**needs), fix)]
    if view.quorate:
        return [blocker(_quorate_refusal(n, view).format(n=n, expected=view.expected, votes=view.total))]
    return []


def _quorate_refusal(n: int, view: QuorumView) -> Text:
    """Explain why a quorate cluster is left alone: raising reduces the margin, lowering risks a split brain."""
    if n == view.expected:
        return ALREADY
    return RAISES if n > view.expected else LOWERS


def _check_membership_known(facts: Facts) -> list[Finding]:
    """Refuse if the bot cannot tell reliably which nodes are missing."""
    file, own_conf = facts.views.file, facts.survivor_conf
    if file is None or own_conf is None:
        return [
            inconclusive_blocker(
                CONF_UNREADABLE.format(node=facts.survivor), START_PMXCFS_FIRST.format(node=facts.survivor)
            )
        ]
    blockers = [
        blocker(NOT_CONFIGURED.format(node=node), facts.views.enrollment_fix(node))
        for node in facts.absent
        if not facts.is_configured(node)
    ]
    if file.name != own_conf.name:
        return [
            *blockers,
            blocker(OTHER_CLUSTER.format(node=facts.survivor, own=own_conf.name, other=file.name), CHECK_CONFIG),
        ]
    if file.version > own_conf.version:
        newer = ", ".join(node for node, conf in facts.conf.by_node.items() if conf.version == file.version)
        blockers.append(blocker(STALE.format(nodes=newer, version=file.version, own=own_conf.version), LINKS))
    rings = {(view.ring, view.member_ids, view.quorate) for view in facts.partition.values()}
    return [*blockers, blocker(DISAGREE, RETRY)] if len(rings) > 1 else blockers


def _check_absent_nodes(facts: Facts, *, fences: bool) -> list[Finding]:
    """Refuse if a missing node may be running in another partition. A fence ends that, but never hits a quorate one."""
    apart = [node for node in facts.views.by_node if node not in facts.partition]
    if fences:
        apart = [node for node in apart if facts.views.by_node[node].quorate or node not in facts.absent]
    refusals = [blocker(OTHER_PARTITION.format(node=node), LINKS) for node in apart]
    for node in (node for node in facts.absent if node not in apart):
        if node in facts.api.by_node and facts.api.by_node[node].quorate:
            refusals.append(blocker(QUORATE_BY_API.format(node=node), LINKS))
        elif node in facts.members.by_node and facts.members.by_node[node].quorate:
            refusals.append(blocker(QUORATE_BY_FILES.format(node=node), LINKS))
        elif node in facts.state_unknown and not fences:
            how = UNCLEAR if facts.answers_over_ssh(node) else ONLY_API
            refusals.append(blocker(how.format(node=node), POWER_OFF.format(node=node)))
    return refusals


def _check_power(facts: Facts) -> Iterator[Finding]:
    fix, command = advise_from_power(facts.views, facts.daemon, is_forcing=True) or (None, "")
    for verdict in facts.must_be_off:
        if verdict.responds:
            text = _REFUSES_LOGIN.format(node=verdict.node, why=verdict.ssh_error)
            yield blocker(text, POWER_OFF.format(node=verdict.node), override=overrides.POWERED_ON)
        else:
            for finding in off_proof.check_power(verdict, fix):
                yield replace(finding, command=command) if finding.blocks else finding


def _check_guests_of_stopped(facts: Facts) -> Iterator[Finding]:
    """Refuse if this side has missed a recovery. With quorum, it would start the recovered guests again."""
    for node in facts.stopped:
        if why := facts.processes.errors.get(node) or facts.usage.errors.get(facts.survivor):
            yield Finding(Severity.WARNING, _GUESTS_UNCHECKED.format(node=node, why=why))
    usage = facts.usage.by_node.get(facts.survivor)
    owners = {vmid: guest.node for vmid, guest in usage.guests.items()} if usage else {}
    for node, processes in facts.processes.by_node.items():
        if vmids := [str(vmid) for vmid in sorted(processes.kinds) if owners.get(vmid, node) != node]:
            text = _GUESTS_ELSEWHERE.format(node=node, guests=abbreviate(vmids))
            early_start = next(check_early_start(node, facts.views), None)
            yield blocker(text, early_start.fix if early_start else _REJOIN_INSTEAD.format(node=node))


def _device_refusals(facts: Facts) -> list[Finding]:
    unreachable = qdevice_votes.unreachable_members(facts.views) if facts.suspends_device else []
    return [*qdevice_votes.vote_denied(facts.views, facts.daemon), *unreachable]


def _absent_node_warnings(facts: Facts) -> list[Finding]:
    stopped = [Finding(Severity.WARNING, _describe_stopped(facts, node), KEPT_STOPPED) for node in facts.stopped]
    unknown = [verdict.node for verdict in facts.must_be_off if verdict.state is NodeState.UNKNOWN]
    return [*stopped, *(Finding(Severity.WARNING, _describe_unreachable(facts, node)) for node in unknown)]


def _describe_stopped(facts: Facts, node: NodeName) -> Text:
    guests = facts.guests.by_node.get(node)
    count = guests.on(node) if guests else None
    if count is None or count.unknown:
        return STOPPED_UNKNOWN.format(node=node)
    return STOPPED.format(node=node, running=count.running, total=count.total)


def _describe_unreachable(facts: Facts, node: NodeName) -> Text:
    """Describe the failed attempts to reach a node, for the approvers who attest that it is off."""
    reason = facts.quorum.errors.get(node, verbatim("—"))
    if node not in facts.api.errors:
        return UNREACHABLE.format(node=node, why=reason)
    return SSH_AND_API_UNREACHABLE.format(node=node, why=reason, api=facts.api.errors[node])


def _describe_impact(facts: Facts, *, fences: bool) -> list[Finding]:
    unverified = [] if fences else off_proof.unverified_nodes(map(facts.views.verdict, facts.absent))
    findings = [Finding(Severity.WARNING, SPLIT_BRAIN_RISK.format(nodes=", ".join(unverified)))] if unverified else []
    if device := facts.missing_device:
        are_off = not fences and not unverified
        text = _DEVICE_DOWN if are_off else DEVICE
        findings.append(Finding(Severity.WARNING, text.format(host=device.host)))
        if facts.suspends_device:
            findings.append(
                Finding(Severity.WARNING, SUSPENDS, RECOVER_LMS if device.algorithm == "lms" else RECOVER_FFSPLIT)
            )
    findings += warn_of_manual_boot(facts.absent if fences else facts.unreachable, facts.views)
    findings += _describe_ha(facts, fences=fences)
    if fences:  # its undo text says that the value is temporary
        return findings
    return [*findings, Finding(Severity.NOTE, TEMPORARY)]


def _describe_ha(facts: Facts, *, fences: bool) -> Iterator[Finding]:
    """Name the running nodes that their watchdog resets, and the missing ones whose guests HA takes over."""
    armed = armed_nodes(facts.ha, facts.lrm, facts.clocks)
    missing = armed.intersection(facts.absent if fences else facts.unreachable)
    sentences = []
    if running := armed - missing:
        sentences.append(WATCHDOG.format(seconds=Ha.WATCHDOG_S, nodes=", ".join(sorted(running))))
    if missing:
        sentences.append(_HA_RECOVERS.format(nodes=", ".join(sorted(missing))))
    if sentences:
        yield Finding(Severity.WARNING, join_texts(sentences, ". ").with_code(WATCHDOG.code))


def summarize(args: Args, facts: Facts) -> Text:
    text = SUMMARY_SUSPENDING if facts.suspends_device else SUMMARY
    summary = text.format(
        n=args.n, votes=_format_votes(facts.view.total), cluster=facts.views.name, node=facts.survivor
    )
    if args.fence and (nodes := fence.nodes_to_cut(facts)):
        return _AFTER_FENCING.format(n=args.n, cluster=facts.views.name, nodes=", ".join(nodes))
    return summary


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    """Return the steps. A stopped corosync on a running node is masked so that it cannot start meanwhile."""
    members = sorted(facts.partition, key=lambda node: facts.partition[node].node_id) if facts.suspends_device else []
    suspend = [
        Step(
            node,
            SUSPEND.format(node=node),
            qdevice_votes.SUSPEND_ARGV,
            _state_guard(facts, node, is_first=node == members[0]),
            timeout_s=30,
            key_commands=(qdevice_votes.SUSPEND_LINES.splitlines()[0],),  # the rest only forces a recount
            declares=SuspendQdevice(),
        )
        for node in members
    ]
    unchanged = _state_guard(facts, facts.survivor, is_first=not suspend)
    votes = int(args.n)
    argv = ("pvecm", "expected", str(votes))
    lower = Step(facts.survivor, SET.format(n=args.n), argv, unchanged, timeout_s=30, declares=SetExpectedVotes(votes))
    confirm = (
        fence.confirm_steps(facts) if args.fence else off_proof.confirm_off_steps(facts.must_be_off, facts.power.bmcs)
    )
    force = (*confirm, *suspend, *confirm, lower) if suspend else (*confirm, lower)
    if args.fence:
        return (*fence.cut_steps(facts, _state_guard(facts, facts.survivor, is_first=True)), *force)
    return (*map(_mask_step, facts.stopped), *force, *map(_unmask_step, facts.stopped))


def _mask_step(node: NodeName) -> Step:
    is_still_down = guards.build_guard(guards.require_hostname(node), guards.require_corosync_stopped())
    return Step(node, MASK_TITLE.format(node=node), ("systemctl", "mask", "--runtime", "corosync"), is_still_down)


def _unmask_step(node: NodeName) -> Step:
    argv = ("systemctl", "unmask", "--runtime", "corosync")
    return Step(node, UNMASK_TITLE.format(node=node), argv, guards.build_guard(guards.require_hostname(node)))


def _state_guard(facts: Facts, node: NodeName, *, is_first: bool) -> str:
    """Require the approved host, cluster, membership and votes.

    Suspending the QDevice's votes changes the counts, so the steps after it check only the membership.
    """
    conf = facts.survivor_conf
    version = conf.version if conf else 0
    state = guards.require_ring(facts.view) if is_first else guards.require_membership(facts.view)
    if facts.missing_device and qdevice_votes.is_eligible(facts.views, facts.view):
        state = (*state, precondition(QNETD_DISCONNECTED, _QNETD_DISCONNECTED))
    return guards.build_guard(guards.require_hostname(node), *guards.require_conf(facts.views.name, version), *state)


def preconditions(_args: Args, facts: Facts) -> dict[str, Json]:
    view, views = facts.view, facts.views
    absent: dict[str, Json] = {node: "stopped" if node in facts.stopped else "silent" for node in facts.absent}
    return {
        "cluster": views.name,
        "config_version": views.file.version if views.file else None,
        "ring": [*sorted(view.member_ids)],
        "votes": view.total,
        "expected": view.expected,
        "quorate": view.quorate,
        "absent": absent,
        **({fence.FENCED_KEY: [*fence.nodes_to_cut(facts)]} if _args.fence else {}),
    }


def predict_votes(args: Args, facts: Facts) -> tuple[Votes, Votes]:
    view, after = facts.view, predict_expected(facts.planned_view, int(args.n))
    before = as_votes(view)
    return before, Votes(
        view.total,
        max(int(args.n), min_expected_votes(facts.planned_view)),
        after.needed,
        after.quorate,
        after.survives,
    )


def _format_votes(n: int) -> Text:
    return Text("{n} {n:vote|votes}").format(n=n)


def describe_undo(_args: Args, facts: Facts) -> Text:
    climbs = (UNDO_SUSPENDED if facts.suspends_device else UNDO).format(expected=facts.view.expected)
    if _args.fence:
        return _UNDO_FENCED.format(climbs=climbs)
    return UNDO_MASKED.format(climbs=climbs, nodes=", ".join(facts.stopped)) if facts.stopped else climbs


def confirmation_word(_args: Args, facts: Facts) -> str:
    return facts.views.name


def attestation(_args: Args, facts: Facts) -> Text | None:
    if _args.fence:
        return fence.attestation(facts)
    question = _ask_for_proof(facts)
    unverified = off_proof.unverified_nodes(facts.must_be_off)
    return with_unfinished_steps(question, unverified, facts.views) if question else None


def _ask_for_proof(facts: Facts) -> Text | None:
    if question := off_proof.ask_about_accepted(facts.must_be_off):
        return question
    nodes = ", ".join(off_proof.unverified_nodes(facts.must_be_off))
    if nodes and (device := facts.missing_device):
        return ATTEST_DEVICE.format(host=device.host, nodes=nodes)
    return ATTEST_OFF.format(nodes=nodes) if nodes else None


def report(args: Args, _before: Facts, after: Facts) -> Report:
    if after.views.best is None:
        return Report(Severity.UNKNOWN, STATE_UNKNOWN, data={"quorate": None})
    view = after.view
    level, text = _outcome(after)
    headline = text.format(votes=_format_votes(view.total), expected=view.expected, needed=view.needed, n=args.n)
    dangers = list(_check_other_side(args, after)) if view.quorate else []
    way_back = [] if dangers else after.check_buttons(offer_next_node(after.views), after.views)
    return Report(
        worst_severity([level, *(finding.level for finding in dangers)]),
        headline,
        findings=(*dangers, *qdevice_votes.restore_findings(after.views), *way_back),
        next=(*_offer_recovery(after), suggest("status")),
        data=votes_to_json(after.views, view),
    )


def _check_other_side(args: Args, after: Facts) -> Iterator[Finding]:
    """Report a second quorum, and a missing node that has been powered on during the run."""
    yield from (finding for finding in check_views(after.views) if finding.code == SPLIT_BRAIN.code)
    if overrides.accepts(args.accept, overrides.POWERED_ON):
        return
    for verdict in map(after.views.verdict, after.absent):
        if verdict.is_on_but_silent or verdict.node in after.views.by_node:
            yield Finding(Severity.WARNING, _ON_AGAIN.format(node=verdict.node), command="diagnose quorum")


def _offer_recovery(after: Facts) -> list[Text]:
    guests = after.guests.by_node.get(after.survivor)
    if guests is None or not after.view.quorate:
        return []
    return [_SEE_IMPACT.format(node=node) for node in after.unreachable if guests.on(node).total]


def failure_report(args: Args, before: Facts, after: Facts, number: int) -> Report:
    """Report what remains after step `number` (counted from 0) failed."""
    result = report(args, before, after)
    if before.views.best is None:  # a process that took the run over has only the later facts
        return replace(result, next=(suggest("diagnose"),), data={**result.data, "step": number + 1})
    steps = plan(args, replace(before, rechecked=RecheckedPreconditions(after.approved)))
    findings = [finding for finding in result.findings if not _offers_needless_return(finding, after)]
    if after.partition and not after.view.quorate:
        votes = {"votes": _format_votes(after.view.total), "expected": after.view.expected}
        result = replace(result, headline=_NOT_FORCED.format(**votes, needed=after.view.needed))
        findings += _describe_power(after)
    attempted = [step.on for step in steps[: number + 1] if isinstance(step.intent, SuspendQdevice)]
    if unseen := [node for node in attempted if node not in after.partition or after.partition[node].qdevice is None]:
        findings.append(Finding(Severity.UNKNOWN, MAYBE_SUSPENDED.format(nodes=", ".join(unseen))))
    if masked := [
        node for node in before.stopped if _mask_step(node) in steps[:number] and _unmask_step(node) in steps[number:]
    ]:
        findings.append(Finding(Severity.WARNING, STILL_MASKED.format(nodes=", ".join(masked)), UNMASK))
    can_retry = not args.accept and not any(finding.blocks for finding in check(args, after))
    return replace(
        result,
        level=Severity.WARNING if result.level is Severity.GOOD else result.level,
        headline=INTERRUPTED.format(step=number + 1, steps=len(steps), state=result.headline),
        findings=tuple(findings),
        next=(suggest(format_line("expected", args) if can_retry else "diagnose"),),
        data={**result.data, "step": number + 1},
    )


def _offers_needless_return(finding: Finding, after: Facts) -> bool:
    """Return whether the offer rests only on the failed step, which the record counts as done until it is stored."""
    action, _, node = finding.command.partition(" ")
    return action == "return" and not after.views.forced and not after.views.measures.awaits_return(NodeName(node))


def _describe_power(after: Facts) -> Iterator[Finding]:
    """Say which nodes an interrupted run leaves off, and which it could not confirm."""
    for verdict in after.must_be_off:
        if verdict.bmc or verdict.bmc_error:
            level = Severity.NOTE if verdict.is_off else Severity.WARNING
            yield Finding(level, verdict.describe(with_time=False).with_code("expected.power-state"))


def remind(_args: Args, facts: Facts) -> Report | None:
    """Remind people while quorum is forced or the QDevice's votes are suspended. Raise `UserError` if that is unknown."""
    views = facts.views
    forced = facts.check_buttons(describe_forced_quorum(views), views) if views.forced else []
    if suspended := qdevice_votes.restore_findings(views):
        return Report(Severity.WARNING, NOT_RESTORED.format(cluster=views.name), findings=(*suspended, *forced))
    if forced:
        return Report(Severity.WARNING, _STILL_FORCED.format(cluster=views.name), findings=tuple(forced))
    if views.best is None or views.file is None or qdevice_votes.unreachable_members(views):
        raise UserError(STATE_UNKNOWN)
    return None


def _outcome(after: Facts) -> tuple[Severity, Text]:
    """Rate the result. Success requires a writable /etc/pve, which follows quorum by a few seconds."""
    if not after.view.quorate:
        return Severity.BAD, STILL_NO_QUORUM
    can_write = any(after.members.by_node[node].quorate for node in after.partition if node in after.members.by_node)
    return (Severity.GOOD, QUORATE) if can_write else (Severity.WARNING, READ_ONLY)


STANDALONE = Text("Not in a cluster: there are no votes", code="expected.standalone")
QUORUM_UNKNOWN = Text("No node reported its quorum state", code="expected.no-quorum-status")
_DIAGNOSE = Text("Find the cause: {suggestion}").suggest("diagnose")
TOO_LOW = Text("corosync rejects {n}: it is below the {votes} votes present", code="expected.too-low")
_NOTHING_TO_FORCE = Text("The cluster has quorum ({votes} votes present). Nothing needs forcing", code=TOO_LOW.code)
TOO_HIGH = Text(
    "corosync rejects {n}: quorum would be lost ({needed} votes needed, {votes} present)", code="expected.too-high"
)
NO_EFFECT = Text("{n} would not restore quorum: {needed} votes needed, {votes} present", code="expected.no-effect")
TRY = Text("To restore quorum: expected {n}")
ALREADY = Text("Expected votes are already set to {n}", code="expected.already-set")
RAISES = Text(
    "The cluster is quorate with {votes} of {expected} votes: raising the value to {n} can only reduce "
    "failure tolerance",
    code="expected.raise-while-quorate",
)
LOWERS = Text(
    "The cluster is quorate with {votes} of {expected} votes: lowering the value to {n} only weakens "
    "split-brain protection",
    code="expected.lower-while-quorate",
)
CONF_UNREADABLE = Text(
    "Cannot read /etc/pve/corosync.conf on {node}, so the missing nodes are unknown", code="expected.conf-unreadable"
)
NOT_CONFIGURED = Text(
    "{node} is not in config.toml, so the bot cannot check that it is powered off", code="expected.node-not-configured"
)
OTHER_CLUSTER = Text(
    "{node} is in cluster {own}, but another configured node is in {other}", code="expected.cluster-name-mismatch"
)
CHECK_CONFIG = Text("Check the nodes of this cluster in config.toml")
STALE = Text(
    "Config version is {version} on {nodes}, but {own} in this partition: another partition has been quorate "
    "since the split",
    code="expected.conf-outdated",
)
DISAGREE = Text("The nodes in this partition report different memberships", code="expected.ring-mismatch")
RETRY = Text("Try again in a few seconds. If it persists: {suggestion}").suggest("links status")
OTHER_PARTITION = Text(
    "{node} is running in another partition: both partitions could become quorate", code="expected.other-partition"
)
QUORATE_BY_API = Text(
    "{node} is running and quorate according to its API (port 8006)", code="expected.node-quorate-api"
)
QUORATE_BY_FILES = Text("{node} is running and quorate according to its /etc/pve", code="expected.node-quorate-pmxcfs")
LINKS = Text("Repair the links instead: {suggestion}").suggest("links status")
UNCLEAR = Text(
    "{node} is up, but its corosync state is unknown: it may be quorate in another partition",
    code="expected.corosync-state-unknown",
)
ONLY_API = Text(
    "{node} responds on its API but not over SSH, so the bot cannot keep it from rejoining during the change",
    code="expected.node-api-only",
)
POWER_OFF = Text("Power off {node}, or restore SSH access so that the bot can check it")
STOPPED = Text(
    "{node} is up with corosync stopped; running guests: {running} of {total}", code="expected.corosync-stopped"
)
STOPPED_UNKNOWN = Text(
    "{node} is up with corosync stopped and may be running guests", code="expected.corosync-stopped-guests-unknown"
)
KEPT_STOPPED = Text("corosync is masked there during the change; repair it afterwards")
UNREACHABLE = Text(
    "{node} does not respond over SSH: {why}", code="expected.node-unreachable", traits=FindingTrait.NODE_ABSENT
)
SSH_AND_API_UNREACHABLE = Text(
    "{node} does not respond. SSH: {why}. API: {api}",
    code="expected.node-and-api-unreachable",
    traits=FindingTrait.NODE_ABSENT,
)
SPLIT_BRAIN_RISK = Text(
    "Guests can start twice and corrupt their disks if any of these is still running: {nodes}",
    code="expected.split-brain-risk",
    traits=FindingTrait.LOSES_DATA,
)
DEVICE = Text(
    "The QDevice on {host} is not voting here: it is down, or voting for the missing nodes",
    code="expected.qdevice-not-voting",
)
_DEVICE_DOWN = Text("The QDevice on {host} gives this cluster no vote", code=DEVICE.code)
SUSPENDS = Text(
    "The QDevice's votes will be suspended. Missing nodes that start and reach the QDevice, but not this side, can form "
    "a second quorate partition",
    code="expected.suspends-qdevice",
)
RECOVER_FFSPLIT = Text("corosync-qdevice will exit on this side. When the nodes are back, run `qdevice restore`")
RECOVER_LMS = Text(
    "Bring the QDevice back before the nodes: a returning node makes corosync expect its votes again, which can lose quorum"
)
WATCHDOG = Text("HA is armed: the watchdog resets {nodes} after {seconds} s without quorum", code="expected.ha-armed")
TEMPORARY = Text(
    "The value is temporary: it rises as nodes return, and reloading corosync.conf resets it",
    code="expected.temporary",
    traits=FindingTrait.CAUTION,
)

SUMMARY = Text("Set the expected votes of {cluster} to {n}, with {votes} present (on {node})")
SET = Text("Set the expected votes to {n}")
MASK_TITLE = Text("Mask corosync on {node}")
UNMASK_TITLE = Text("Unmask corosync on {node}")
UNDO = Text("Expected votes return to {expected} automatically as the missing nodes rejoin")
UNDO_MASKED = Text("{climbs}. If interrupted, run on {nodes}: systemctl unmask --runtime corosync")
ATTEST_OFF = Text("How do you know that these nodes are powered off: {nodes}?")
QUORATE = Text("Quorum: {votes} of {expected} expected, {needed} needed")
READ_ONLY = Text("Quorum: {votes} of {expected} expected, {needed} needed; but /etc/pve is still read-only")
STILL_NO_QUORUM = Text("Still no quorum: {votes} of {expected} expected, {needed} needed; {n} was set")
STATE_UNKNOWN = Text("The current quorum state is unknown")
SUMMARY_SUSPENDING = Text(
    "Suspend the QDevice's votes and set the expected votes of {cluster} to {n}, with {votes} present (on {node})"
)
SUSPEND = Text("Suspend the QDevice's votes on {node}")
UNDO_SUSPENDED = Text(
    "The expected votes rise again as nodes return. If the QDevice's votes are still missing then, run `qdevice restore`. "
    "corosync.conf is not changed"
)
ATTEST_DEVICE = Text(
    "The QDevice on {host} may still be voting for the other side. By approving, you accept that risk. "
    "How do you know that these are off: {nodes}?"
)
INTERRUPTED = Text("Stopped at step {step} of {steps}. {state}")
MAYBE_SUSPENDED = Text("The QDevice's votes may be suspended on {nodes}", code="expected.qdevice-state-unknown")
STILL_MASKED = Text("corosync was masked on {nodes} and has not been unmasked", code="expected.corosync-still-masked")
UNMASK = Text("On each of these nodes: systemctl unmask --runtime corosync")
NOT_RESTORED = Text("The QDevice's votes in {cluster} have not been restored yet")
QNETD_DISCONNECTED = Text("the QDevice is still disconnected")
_REFUSES_LOGIN = Text("{node} is running, but the bot cannot check it: {why}", code="expected.node-refuses-login")
_AFTER_FENCING = Text("Cut the power of {nodes}, then set the expected votes of {cluster} to {n}")
_UNDO_FENCED = Text(
    "A power cut cannot be undone\n{climbs}. Reloading corosync.conf ends the forced quorum. "
    "`power status` shows how to start each node safely"
)
_HA_RECOVERS = Text("Once quorum returns, HA recovers its guests from {nodes}")
_ON_AGAIN = Text("{node} is powered on, but outside this partition", code="expected.node-on-again")
_SEE_IMPACT = Text("To recover the guests of {node}: {suggestion}").suggest("impact {node}")
_NOT_FORCED = Text("Still no quorum: {votes} of {expected} expected, {needed} needed")
_GUESTS_ELSEWHERE = Text(
    "{node} runs guests that this partition places on other nodes, and could start again: {guests}",
    code="expected.guests-run-elsewhere",
)
_REJOIN_INSTEAD = Text("Let {node} rejoin instead: {suggestion}").suggest("corosync start --node {node}")
_GUESTS_UNCHECKED = Text(
    "Cannot rule out that {node} runs guests that this side would start again: {why}", code="expected.guests-unchecked"
)
_STILL_FORCED = Text("The quorum of {cluster} is still forced")
