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
from bot.core.i18n import Text, UserError, pluralize, verbatim
from bot.core.names import NodeName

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
        state = (*state, _QNETD_DISCONNECTED)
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
    return pluralize(n, en=("vote", "votes"), fr=("voix", "voix"))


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
    en="No node could say how the votes stand: start corosync on one",
    fr="Aucun nœud n'a pu dire où en sont les voix : démarrez corosync sur l'un d'eux",
)
TOO_LOW = Text(
    code="expected.too-low",
    en="corosync refuses {n}: it is below the {votes} votes that are present",
    fr="corosync refuse {n} : c'est moins que les {votes} voix présentes",
)
TOO_HIGH = Text(
    code="expected.too-high",
    en="corosync refuses {n}: that needs {needed} votes, {votes} {votes:is|are} present, and the quorum would be lost",
    fr="corosync refuse {n} : il faudrait {needed} voix, {votes} {votes:est présente|sont présentes}, et le quorum serait perdu",
)
NO_EFFECT = Text(
    code="expected.no-effect",
    en="{n} would change nothing: that needs {needed} votes, and {votes} {votes:is|are} present",
    fr="{n} ne changerait rien : il faudrait {needed} voix, et {votes} {votes:est présente|sont présentes}",
)
TRY = Text(en="To restore quorum: expected {n}", fr="Pour rétablir le quorum : expected {n}")
ALREADY = Text(
    code="expected.already-set", en="The expected votes are {n} already", fr="Les voix attendues sont déjà {n}"
)
RAISES = Text(
    code="expected.raise-while-quorate",
    en="There is quorum with {votes} of {expected} votes; expecting {n} adds no vote, it only makes the next failure fatal",
    fr="Il y a quorum avec {votes} voix sur {expected} ; en attendre {n} n'ajoute aucune voix et rend la panne suivante fatale",
)
LOWERS = Text(
    code="expected.lower-while-quorate",
    en="There is quorum with {votes} of {expected} votes: lowering it to {n} only removes what guards against a split",
    fr="Il y a quorum avec {votes} voix sur {expected} : l'abaisser à {n} ne fait qu'ôter la protection contre la scission",
)
CONF_UNREADABLE = Text(
    code="expected.conf-unreadable",
    en="{node} has no readable /etc/pve/corosync.conf, so nobody can say which nodes are missing",
    fr="{node} n'a pas de /etc/pve/corosync.conf lisible : personne ne peut dire quels nœuds manquent",
)
START_PMXCFS = Text(
    en="On {node}: systemctl start pve-cluster, then ask again",
    fr="Sur {node} : systemctl start pve-cluster, puis redemandez",
)
NOT_CONFIGURED = Text(
    code="expected.node-not-configured",
    en="{node} is missing, and the bot was not told of it: it could not try whether it lives",
    fr="{node} manque, et le bot ne le connaît pas : il n'a pas pu essayer s'il vit",
)
CONFIGURE = Text(
    en="Add {node} to the nodes of this cluster in config.toml",
    fr="Ajoutez {node} aux nœuds de ce cluster dans config.toml",
)
OTHER_CLUSTER = Text(
    code="expected.cluster-name-mismatch",
    en="{node} belongs to the cluster {own}, and another node that is configured here to {other}",
    fr="{node} appartient au cluster {own}, et un autre nœud configuré ici à {other}",
)
CHECK_CONFIG = Text(
    en="Check the nodes of this cluster in config.toml", fr="Vérifiez les nœuds de ce cluster dans config.toml"
)
STALE = Text(
    code="expected.conf-outdated",
    en="{nodes} has version {version} of corosync.conf, this side only {own}: there was quorum without this side since",
    fr="{nodes} a la version {version} de corosync.conf, ce côté seulement {own} : il y a eu quorum sans ce côté depuis",
)
DISAGREE = Text(
    code="expected.ring-mismatch",
    en="The nodes of this side do not see the same ring",
    fr="Les nœuds de ce côté ne voient pas le même anneau",
)
RETRY = Text(
    en="That lasts seconds after a loss: ask again. If it stays: /pve-cluster links status",
    fr="Cela dure quelques secondes après une perte : redemandez. Si cela dure : /pve-cluster links status",
)
OTHER_PARTITION = Text(
    code="expected.other-partition",
    en="{node} is alive: its corosync runs in another partition. Two sides would have quorum at once",
    fr="{node} est vivant : son corosync tourne dans une autre partition. Deux côtés auraient le quorum en même temps",
)
QUORATE_BY_API = Text(
    code="expected.node-quorate-api",
    en="{node} is alive and has quorum, says its API on port 8006",
    fr="{node} est vivant et a le quorum, dit son API sur le port 8006",
)
QUORATE_BY_FILES = Text(
    code="expected.node-quorate-pmxcfs",
    en="{node} is alive: its /etc/pve says that it has quorum",
    fr="{node} est vivant : son /etc/pve dit qu'il a le quorum",
)
LINKS = Text(
    en="Repair the links instead: /pve-cluster links status", fr="Réparez plutôt les liens : /pve-cluster links status"
)
UNCLEAR = Text(
    code="expected.corosync-state-unknown",
    en="{node} is up, and does not say whether its corosync runs: it may have quorum on another side",
    fr="{node} est allumé et ne dit pas si son corosync tourne : il a peut-être le quorum d'un autre côté",
)
ONLY_API = Text(
    code="expected.node-api-only",
    en="{node} does not answer over SSH, but its API does: it is not off, and nothing can keep it from coming back meanwhile",
    fr="{node} ne répond pas en SSH, mais son API répond : il n'est pas éteint, et rien ne peut l'empêcher de revenir entre-temps",
)
POWER_OFF = Text(
    en="Power {node} off, or repair its SSH and stop its corosync",
    fr="Éteignez {node}, ou réparez son SSH et arrêtez son corosync",
)
STOPPED = Text(
    code="expected.corosync-stopped",
    en="{node} is up with corosync stopped; {running} of its {total} guests run there",
    fr="{node} est allumé, corosync arrêté ; {running} de ses {total} machines y tournent",
)
STOPPED_UNKNOWN = Text(
    code="expected.corosync-stopped-guests-unknown",
    en="{node} is up with corosync stopped; how many of its guests run there is unknown",
    fr="{node} est allumé, corosync arrêté ; on ne sait pas combien de ses machines y tournent",
)
KEPT_STOPPED = Text(
    en="Its corosync is kept from starting while this runs; repair it afterwards",
    fr="Son corosync est empêché de démarrer pendant l'opération ; réparez-le ensuite",
)
UNREACHABLE = Text(
    code="expected.node-unreachable",
    en="{node} does not answer over SSH: {why}",
    fr="{node} ne répond pas en SSH : {why}",
)
SSH_AND_API_UNREACHABLE = Text(
    code="expected.node-and-api-unreachable",
    en="{node} does not answer. SSH: {why}. API: {api}",
    fr="{node} ne répond pas. SSH : {why}. API : {api}",
)
SPLIT_BRAIN_RISK = Text(
    code="expected.split-brain-risk",
    en="If one of these still runs, guests start twice and destroy their disks: {nodes}",
    fr="Si l'un d'eux tourne encore, des machines démarrent en double et détruisent leurs disques : {nodes}",
)
DEVICE = Text(
    code="expected.qdevice-not-voting",
    en="The QDevice on {host} gives no vote here: either it is away too, or it votes for the nodes that do not answer",
    fr="Le QDevice sur {host} ne vote pas ici : soit il est absent aussi, soit il vote pour les nœuds qui ne répondent pas",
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
    en="HA is armed: {nodes} reset themselves {seconds} s after the quorum is lost, and HA restarts their services elsewhere "
    "once there is quorum",
    fr="La HA est armée : {nodes} se réinitialisent {seconds} s après la perte du quorum, et la HA relance leurs services "
    "ailleurs dès qu'il y a quorum",
)
TEMPORARY = Text(
    code="expected.temporary",
    en="The number is not kept: it climbs again as nodes come back, and a reload of corosync.conf recomputes it",
    fr="Le nombre n'est pas conservé : il remonte au retour des nœuds, et recharger corosync.conf le recalcule",
)

SUMMARY = Text(
    en="Set the expected votes of {cluster} to {n}, with {votes} present (on {node})",
    fr="Régler les voix attendues de {cluster} à {n} ; présence : {votes} (sur {node})",
)
SET = Text(en="Set the expected votes to {n}", fr="Régler les voix attendues à {n}")
MASK_TITLE = Text(
    en="Keep corosync on {node} from starting meanwhile", fr="Empêcher corosync de démarrer sur {node} entre-temps"
)
UNMASK_TITLE = Text(en="Let corosync on {node} start again", fr="Permettre à corosync de redémarrer sur {node}")
UNDO = Text(
    en="It undoes itself: as the missing nodes come back, the expected votes climb to {expected} again",
    fr="Cela s'annule de soi-même : au retour des nœuds absents, les voix attendues remontent à {expected}",
)
UNDO_MASKED = Text(
    en="{climbs}. If it stops half-way, on each of {nodes}: systemctl unmask --runtime corosync",
    fr="{climbs}. En cas d'arrêt à mi-chemin, sur chacun de {nodes} : systemctl unmask --runtime corosync",
)
ATTEST_OFF = Text(
    en="How do you know that these are off: {nodes}?", fr="Comment savez-vous que ceux-ci sont éteints : {nodes} ?"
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
STATE_UNKNOWN = Text(en="No node can say how the votes stand now", fr="Aucun nœud ne peut dire où en sont les voix")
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
