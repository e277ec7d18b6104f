"""`expected N`: restore quorum in a surviving partition when the other nodes are known to be off."""

from __future__ import annotations

from dataclasses import replace

from bot.actions.expected.facts import Args, Facts
from bot.cluster.changes import guards
from bot.cluster.ha.status import Ha
from bot.cluster.ha.watchdog import armed_nodes
from bot.cluster.quorum import qdevice_votes
from bot.cluster.quorum.quorumtool import QuorumView
from bot.cluster.quorum.views_json import votes_to_json
from bot.cluster.quorum.votes import (
    as_votes,
    min_expected_votes,
    predict_expected,
    suggest_expected,
    votes_needed,
)
from bot.core.action import Finding, Json, Report, Severity, Step, Votes, blocker
from bot.core.i18n import Text, UserError, verbatim
from bot.core.names import NodeName
from bot.core.preconditions import precondition

SETTLE_S = 15
_QNETD_DISCONNECTED = """if corosync-qdevice-tool -s 2>/dev/null | grep -q '^State:[[:space:]]*Connected'; then
  echo "qnetd is reachable again" >&2; exit 1
fi"""


def check(args: Args, facts: Facts) -> list[Finding]:
    if facts.views.best is None:
        return [blocker(STANDALONE if facts.views.standalone else QUORUM_UNKNOWN)]
    refused = _check_number(int(args.n), facts.planned_view)
    found = [
        *refused,
        *_check_membership_known(facts),
        *_check_absent_nodes(facts),
        *_device_refusals(facts),
        *_absent_node_warnings(facts),
    ]
    # A refused number has no impact to describe.
    return found if refused else [*found, *_describe_impact(facts)]


def _check_number(n: int, view: QuorumView) -> list[Finding]:
    """Refuse a number that corosync would reject (votequorum.c) or that would not help."""
    found, right = predict_expected(view, n), suggest_expected(view)
    fix = TRY.format(n=right) if right else None
    needs = {"n": n, "needed": votes_needed(max(n, min_expected_votes(view))), "votes": view.total}
    if n < view.total:
        return [blocker(TOO_LOW.format(n=n, votes=view.total), fix)]
    if not found.accepted:
        return [blocker(TOO_HIGH.format(**needs))]
    if not found.quorate:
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
    file, own = facts.views.file, facts.survivor_conf
    if file is None or own is None:
        return [blocker(CONF_UNREADABLE.format(node=facts.survivor), START_PMXCFS.format(node=facts.survivor))]
    found = [
        blocker(NOT_CONFIGURED.format(node=node), CONFIGURE.format(node=node))
        for node in facts.absent
        if not facts.is_configured(node)
    ]
    if file.name != own.name:
        return [*found, blocker(OTHER_CLUSTER.format(node=facts.survivor, own=own.name, other=file.name), CHECK_CONFIG)]
    if file.version > own.version:
        newer = ", ".join(node for node, conf in facts.conf.by_node.items() if conf.version == file.version)
        found.append(blocker(STALE.format(nodes=newer, version=file.version, own=own.version), LINKS))
    rings = {(view.ring, view.member_ids, view.quorate) for view in facts.partition.values()}
    return [*found, blocker(DISAGREE, RETRY)] if len(rings) > 1 else found


def _check_absent_nodes(facts: Facts) -> list[Finding]:
    """Refuse if a missing node may be running in another partition. No approval overrides this."""
    apart = [node for node in facts.views.by_node if node not in facts.partition]
    found = [blocker(OTHER_PARTITION.format(node=node), LINKS) for node in apart]
    for node in (node for node in facts.absent if node not in apart):
        if node in facts.api.by_node and facts.api.by_node[node].quorate:
            found.append(blocker(QUORATE_BY_API.format(node=node), LINKS))
        elif node in facts.members.by_node and facts.members.by_node[node].quorate:
            found.append(blocker(QUORATE_BY_FILES.format(node=node), LINKS))
        elif node in facts.state_unknown:
            how = UNCLEAR if facts.answers_over_ssh(node) else ONLY_API
            found.append(blocker(how.format(node=node), POWER_OFF.format(node=node)))
    return found


def _device_refusals(facts: Facts) -> list[Finding]:
    unreachable = qdevice_votes.unreachable_members(facts.views) if facts.suspends_device else []
    return [*qdevice_votes.vote_denied(facts.views, facts.daemon), *unreachable]


def _absent_node_warnings(facts: Facts) -> list[Finding]:
    stopped = [Finding(Severity.WARNING, _describe_stopped(facts, node), KEPT_STOPPED) for node in facts.stopped]
    return [*stopped, *(Finding(Severity.WARNING, _describe_unreachable(facts, node)) for node in facts.unreachable)]


def _describe_stopped(facts: Facts, node: NodeName) -> Text:
    own = facts.guests.by_node.get(node)
    count = own.on(node) if own else None
    if count is None or count.unknown:
        return STOPPED_UNKNOWN.format(node=node)
    return STOPPED.format(node=node, running=count.running, total=count.total)


def _describe_unreachable(facts: Facts, node: NodeName) -> Text:
    """Describe the failed attempts to reach a node, for the approvers who attest that it is off."""
    reason = facts.quorum.silent.get(node, verbatim("—"))
    if node not in facts.api.silent:
        return UNREACHABLE.format(node=node, why=reason)
    return SSH_AND_API_UNREACHABLE.format(node=node, why=reason, api=facts.api.silent[node])


def _describe_impact(facts: Facts) -> list[Finding]:
    found = [Finding(Severity.WARNING, SPLIT_BRAIN_RISK.format(nodes=", ".join(facts.absent)))] if facts.absent else []
    if device := facts.missing_device:
        found.append(Finding(Severity.WARNING, DEVICE.format(host=device.host)))
        if facts.suspends_device:
            found.append(
                Finding(Severity.WARNING, SUSPENDS, RECOVER_LMS if device.algorithm == "lms" else RECOVER_FFSPLIT)
            )
    if nodes := sorted(armed_nodes(facts.ha, facts.lrm, facts.clocks)):
        found.append(Finding(Severity.WARNING, WATCHDOG.format(seconds=Ha.WATCHDOG_S, nodes=", ".join(nodes))))
    return [*found, Finding(Severity.NOTE, TEMPORARY)]


def summarize(args: Args, facts: Facts) -> Text:
    text = SUMMARY_SUSPENDING if facts.suspends_device else SUMMARY
    return text.format(n=args.n, votes=_format_votes(facts.view.total), cluster=facts.views.name, node=facts.survivor)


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
        )
        for node in members
    ]
    unchanged = _state_guard(facts, facts.survivor, is_first=not suspend)
    lower = Step(facts.survivor, SET.format(n=args.n), ("pvecm", "expected", str(int(args.n))), unchanged, timeout_s=30)
    return (*map(_mask_step, facts.stopped), *suspend, lower, *map(_unmask_step, facts.stopped))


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
    return Text(en="{n} {n:vote|votes}", fr="{n} voix").format(n=n)


def describe_undo(_args: Args, facts: Facts) -> Text:
    climbs = (UNDO_SUSPENDED if facts.suspends_device else UNDO).format(expected=facts.view.expected)
    return UNDO_MASKED.format(climbs=climbs, nodes=", ".join(facts.stopped)) if facts.stopped else climbs


def confirmation_word(_args: Args, facts: Facts) -> str:
    return facts.views.name


def attestation(_args: Args, facts: Facts) -> Text | None:
    if facts.unreachable and (device := facts.missing_device):
        return ATTEST_DEVICE.format(host=device.host, nodes=", ".join(facts.unreachable))
    return ATTEST_OFF.format(nodes=", ".join(facts.unreachable)) if facts.unreachable else None


def report(args: Args, _before: Facts, after: Facts) -> Report:
    if after.views.best is None:
        return Report(Severity.UNKNOWN, STATE_UNKNOWN, data={"quorate": None})
    view = after.view
    level, text = _outcome(after)
    headline = text.format(votes=_format_votes(view.total), expected=view.expected, needed=view.needed, n=args.n)
    found = tuple(qdevice_votes.restore_findings(after.views))
    return Report(
        level, headline, findings=found, next=(verbatim("/pve-cluster status"),), data=votes_to_json(after.views, view)
    )


def failure_report(args: Args, before: Facts, after: Facts, number: int) -> Report:
    """Report what remains after step `number` (counted from 0) failed."""
    result, steps = report(args, before, after), plan(args, before)
    found = list(result.findings)
    attempted = [step.on for step in steps[: number + 1] if step.argv == qdevice_votes.SUSPEND_ARGV]
    if unseen := [node for node in attempted if node not in after.partition or after.partition[node].qdevice is None]:
        found.append(Finding(Severity.UNKNOWN, MAYBE_SUSPENDED.format(nodes=", ".join(unseen))))
    if masked := [
        node for node in before.stopped if _mask_step(node) in steps[:number] and _unmask_step(node) in steps[number:]
    ]:
        found.append(Finding(Severity.WARNING, STILL_MASKED.format(nodes=", ".join(masked)), UNMASK))
    can_retry = not any(finding.blocks for finding in check(args, after))
    return replace(
        result,
        level=Severity.WARNING if result.level is Severity.GOOD else result.level,
        headline=INTERRUPTED.format(step=number + 1, steps=len(steps), state=result.headline),
        findings=tuple(found),
        next=(verbatim(f"/pve-cluster expected {args.n}" if can_retry else "/pve-cluster diagnose"),),
        data={**result.data, "step": number + 1},
    )


def remind(_args: Args, facts: Facts) -> Report | None:
    """Remind people until the QDevice's votes are restored. Raise `UserError` if a member cannot be read."""
    views = facts.views
    if found := qdevice_votes.restore_findings(views):
        return Report(Severity.WARNING, NOT_RESTORED.format(cluster=views.name), findings=tuple(found))
    if views.best is None or views.file is None or qdevice_votes.unreachable_members(views):
        raise UserError(STATE_UNKNOWN)
    return None


def _outcome(after: Facts) -> tuple[Severity, Text]:
    """Rate the result. Success requires a writable /etc/pve, which follows quorum by a few seconds."""
    if not after.view.quorate:
        return Severity.BAD, STILL_NO_QUORUM
    can_write = any(after.members.by_node[node].quorate for node in after.partition if node in after.members.by_node)
    return (Severity.GOOD, QUORATE) if can_write else (Severity.WARNING, READ_ONLY)


STANDALONE = Text(
    code="expected.standalone", en="Not in a cluster: there are no votes", fr="Pas de cluster : il n'y a pas de voix"
)
QUORUM_UNKNOWN = Text(
    code="expected.no-quorum-status",
    en="No node reported its quorum state. Start corosync on one node.",
    fr="Aucun nœud n'a indiqué l'état du quorum. Démarrez corosync sur un nœud.",
)
TOO_LOW = Text(
    code="expected.too-low",
    en="corosync rejects {n}: it is below the {votes} votes present",
    fr="corosync refuse {n} : c'est moins que les {votes} voix présentes",
)
TOO_HIGH = Text(
    code="expected.too-high",
    en="corosync rejects {n}: quorum would be lost ({needed} votes needed, {votes} present)",
    fr="corosync refuse {n} : le quorum serait perdu ({votes} voix sur {needed} requises)",
)
NO_EFFECT = Text(
    code="expected.no-effect",
    en="{n} would not restore quorum: {needed} votes needed, {votes} present",
    fr="{n} ne rétablirait pas le quorum : {votes} voix sur {needed} requises",
)
TRY = Text(en="To restore quorum: expected {n}", fr="Pour rétablir le quorum : expected {n}")
ALREADY = Text(
    code="expected.already-set", en="Expected votes are already set to {n}", fr="Les voix attendues sont déjà à {n}"
)
RAISES = Text(
    code="expected.raise-while-quorate",
    en="The cluster is quorate with {votes} of {expected} votes: raising the value to {n} can only reduce "
    "failure tolerance",
    fr="Le cluster a le quorum avec {votes} voix sur {expected} : passer à {n} ne peut que réduire la tolérance "
    "aux pannes",
)
LOWERS = Text(
    code="expected.lower-while-quorate",
    en="The cluster is quorate with {votes} of {expected} votes: lowering the value to {n} only weakens "
    "split-brain protection",
    fr="Le cluster a le quorum avec {votes} voix sur {expected} : passer à {n} ne fait qu'affaiblir la "
    "protection contre le split-brain",
)
CONF_UNREADABLE = Text(
    code="expected.conf-unreadable",
    en="Cannot read /etc/pve/corosync.conf on {node}, so the missing nodes are unknown",
    fr="Impossible de lire /etc/pve/corosync.conf sur {node} : les nœuds absents sont inconnus",
)
START_PMXCFS = Text(
    en="On {node}: systemctl start pve-cluster, then try again",
    fr="Sur {node} : systemctl start pve-cluster, puis réessayez",
)
NOT_CONFIGURED = Text(
    code="expected.node-not-configured",
    en="{node} is not in config.toml, so the bot cannot check that it is powered off",
    fr="{node} n'est pas dans config.toml : le bot ne peut pas vérifier qu'il est éteint",
)
CONFIGURE = Text(
    en="Add {node} to the nodes of this cluster in config.toml",
    fr="Ajoutez {node} aux nœuds de ce cluster dans config.toml",
)
OTHER_CLUSTER = Text(
    code="expected.cluster-name-mismatch",
    en="{node} is in cluster {own}, but another configured node is in {other}",
    fr="{node} est dans le cluster {own}, mais un autre nœud configuré est dans {other}",
)
CHECK_CONFIG = Text(
    en="Check the nodes of this cluster in config.toml", fr="Vérifiez les nœuds de ce cluster dans config.toml"
)
STALE = Text(
    code="expected.conf-outdated",
    en="Config version is {version} on {nodes}, but {own} in this partition: another partition has been quorate "
    "since the split",
    fr="La version de configuration est {version} sur {nodes}, mais {own} ici : une autre partition a eu le "
    "quorum depuis la coupure",
)
DISAGREE = Text(
    code="expected.ring-mismatch",
    en="The nodes in this partition report different memberships",
    fr="Les nœuds de cette partition ne voient pas les mêmes membres",
)
RETRY = Text(
    en="Try again in a few seconds. If it persists: /pve-cluster links status",
    fr="Réessayez dans quelques secondes. Si cela persiste : /pve-cluster links status",
)
OTHER_PARTITION = Text(
    code="expected.other-partition",
    en="{node} is running in another partition: both partitions could become quorate",
    fr="{node} tourne dans une autre partition : les deux pourraient avoir le quorum",
)
QUORATE_BY_API = Text(
    code="expected.node-quorate-api",
    en="{node} is running and quorate according to its API (port 8006)",
    fr="{node} tourne et a le quorum selon son API (port 8006)",
)
QUORATE_BY_FILES = Text(
    code="expected.node-quorate-pmxcfs",
    en="{node} is running and quorate according to its /etc/pve",
    fr="{node} tourne et a le quorum selon son /etc/pve",
)
LINKS = Text(
    en="Repair the links instead: /pve-cluster links status", fr="Réparez plutôt les liens : /pve-cluster links status"
)
UNCLEAR = Text(
    code="expected.corosync-state-unknown",
    en="{node} is up, but its corosync state is unknown: it may be quorate in another partition",
    fr="{node} est allumé, mais l'état de corosync est inconnu : il a peut-être le quorum dans une autre partition",
)
ONLY_API = Text(
    code="expected.node-api-only",
    en="{node} responds on its API but not over SSH, so the bot cannot keep it from rejoining during the change",
    fr="{node} répond par son API mais pas par SSH : le bot ne peut pas l'empêcher de revenir pendant l'opération",
)
POWER_OFF = Text(
    en="Power off {node}, or restore SSH access and stop corosync there",
    fr="Éteignez {node}, ou rétablissez l'accès SSH et arrêtez-y corosync",
)
STOPPED = Text(
    code="expected.corosync-stopped",
    en="{node} is up with corosync stopped; running guests: {running} of {total}",
    fr="{node} est allumé, corosync arrêté ; invités en marche : {running} sur {total}",
)
STOPPED_UNKNOWN = Text(
    code="expected.corosync-stopped-guests-unknown",
    en="{node} is up with corosync stopped and may be running guests",
    fr="{node} est allumé, corosync arrêté, et des invités y tournent peut-être",
)
KEPT_STOPPED = Text(
    en="corosync is masked there during the change; repair it afterwards",
    fr="corosync y est masqué pendant l'opération ; réparez-le ensuite",
)
UNREACHABLE = Text(
    code="expected.node-unreachable",
    en="{node} does not respond over SSH: {why}",
    fr="{node} ne répond pas par SSH : {why}",
)
SSH_AND_API_UNREACHABLE = Text(
    code="expected.node-and-api-unreachable",
    en="{node} does not respond. SSH: {why}. API: {api}",
    fr="{node} ne répond pas. SSH : {why}. API : {api}",
)
SPLIT_BRAIN_RISK = Text(
    code="expected.split-brain-risk",
    en="Guests can start twice and corrupt their disks if any of these is still running: {nodes}",
    fr="Des invités peuvent démarrer en double et corrompre leurs disques si l'un de ces nœuds tourne encore : {nodes}",
)
DEVICE = Text(
    code="expected.qdevice-not-voting",
    en="The QDevice on {host} is not voting here: it is down, or voting for the missing nodes",
    fr="Le QDevice sur {host} ne vote pas ici : il est en panne, ou vote pour les nœuds absents",
)
SUSPENDS = Text(
    code="expected.suspends-qdevice",
    en="The QDevice's votes will be suspended. Missing nodes that start and reach the QDevice, but not this side, can form "
    "a second quorate partition",
    fr="Les voix du QDevice seront suspendues. Des nœuds absents qui démarrent et joignent le QDevice, mais pas ce côté, "
    "peuvent former une seconde partition avec quorum",
)
RECOVER_FFSPLIT = Text(
    en="corosync-qdevice will exit on this side. When the nodes are back, run `qdevice restore`",
    fr="corosync-qdevice s'arrêtera de ce côté. Au retour des nœuds, lancez `qdevice restore`",
)
RECOVER_LMS = Text(
    en="Bring the QDevice back before the nodes: a returning node makes corosync expect its votes again, which can lose quorum",
    fr="Rétablissez le QDevice avant les nœuds : dès qu'un nœud revient, corosync attend de nouveau ses voix, ce qui peut faire "
    "perdre le quorum",
)
WATCHDOG = Text(
    code="expected.ha-armed",
    en="HA is armed: {nodes} will be fenced {seconds} s after losing quorum. HA recovers their resources once "
    "quorum returns.",
    fr="La HA est armée : fencing de {nodes} {seconds} s après la perte du quorum. La HA relance leurs "
    "ressources au retour du quorum.",
)
TEMPORARY = Text(
    code="expected.temporary",
    en="The value is temporary: it rises as nodes return, and reloading corosync.conf resets it",
    fr="La valeur est temporaire : elle remonte au retour des nœuds, et un rechargement de corosync.conf la recalcule",
)

SUMMARY = Text(
    en="Set the expected votes of {cluster} to {n}, with {votes} present (on {node})",
    fr="Régler les voix attendues de {cluster} à {n} ; présence : {votes} (sur {node})",
)
SET = Text(en="Set the expected votes to {n}", fr="Régler les voix attendues à {n}")
MASK_TITLE = Text(en="Mask corosync on {node}", fr="Masquer corosync sur {node}")
UNMASK_TITLE = Text(en="Unmask corosync on {node}", fr="Démasquer corosync sur {node}")
UNDO = Text(
    en="Expected votes return to {expected} automatically as the missing nodes rejoin",
    fr="Les voix attendues remontent automatiquement à {expected} au retour des nœuds absents",
)
UNDO_MASKED = Text(
    en="{climbs}. If interrupted, run on {nodes}: systemctl unmask --runtime corosync",
    fr="{climbs}. En cas d'interruption, sur {nodes} : systemctl unmask --runtime corosync",
)
ATTEST_OFF = Text(
    en="How do you know that these nodes are powered off: {nodes}?",
    fr="Comment savez-vous que ces nœuds sont éteints : {nodes} ?",
)
QUORATE = Text(
    en="Quorum: {votes} of {expected} expected, {needed} needed",
    fr="Quorum : {votes} sur {expected} attendues, il en faut {needed}",
)
READ_ONLY = Text(
    en="Quorum: {votes} of {expected} expected, {needed} needed; but /etc/pve is still read-only",
    fr="Quorum : {votes} sur {expected} attendues, il en faut {needed} ; mais /etc/pve est encore en lecture seule",
)
STILL_NO_QUORUM = Text(
    en="Still no quorum: {votes} of {expected} expected, {needed} needed; {n} was set",
    fr="Toujours pas de quorum : {votes} sur {expected} attendues, il en faut {needed} ; {n} était demandé",
)
STATE_UNKNOWN = Text(en="The current quorum state is unknown", fr="L'état actuel du quorum est inconnu")
SUMMARY_SUSPENDING = Text(
    en="Suspend the QDevice's votes and set the expected votes of {cluster} to {n}, with {votes} present (on {node})",
    fr="Suspendre les voix du QDevice et régler les voix attendues de {cluster} à {n} ; présence : {votes} (sur {node})",
)
SUSPEND = Text(en="Suspend the QDevice's votes on {node}", fr="Suspendre les voix du QDevice sur {node}")
UNDO_SUSPENDED = Text(
    en="The expected votes rise again as nodes return. If the QDevice's votes are still missing then, run `qdevice restore`. "
    "corosync.conf is not changed",
    fr="Les voix attendues remontent au retour des nœuds. Si les voix du QDevice manquent encore, lancez `qdevice restore`. "
    "corosync.conf n'est pas modifié",
)
ATTEST_DEVICE = Text(
    en="The QDevice on {host} may still be voting for the other side. By approving, you accept that risk. "
    "How do you know that these are off: {nodes}?",
    fr="Le QDevice sur {host} vote peut-être encore pour l'autre côté. En approuvant, vous acceptez ce risque. "
    "Comment savez-vous que ceux-ci sont éteints : {nodes} ?",
)
INTERRUPTED = Text(en="Stopped at step {step} of {steps}. {state}", fr="Arrêt à l'étape {step} sur {steps}. {state}")
MAYBE_SUSPENDED = Text(
    code="expected.qdevice-state-unknown",
    en="The QDevice's votes may be suspended on {nodes}",
    fr="Les voix du QDevice sont peut-être suspendues sur {nodes}",
)
STILL_MASKED = Text(
    code="expected.corosync-still-masked",
    en="corosync was masked on {nodes} and has not been unmasked",
    fr="corosync a été masqué sur {nodes} et n'a pas été démasqué",
)
UNMASK = Text(
    en="On each of these nodes: systemctl unmask --runtime corosync",
    fr="Sur chacun de ces nœuds : systemctl unmask --runtime corosync",
)
NOT_RESTORED = Text(
    en="The QDevice's votes in {cluster} have not been restored yet",
    fr="Les voix du QDevice de {cluster} ne sont pas encore rétablies",
)
QNETD_DISCONNECTED = Text(en="the QDevice is still disconnected", fr="le QDevice est toujours déconnecté")
