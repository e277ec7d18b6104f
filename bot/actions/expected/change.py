"""expected N: lower the expected votes on a surviving side, when the others are known to be off."""

from __future__ import annotations

from dataclasses import replace

from bot.action import Finding, Json, Level, Report, Step, Votes
from bot.actions.expected.check import check
from bot.actions.expected.facts import Args, Facts
from bot.cluster import guard, qdevice_votes
from bot.cluster.views_data import votes_data
from bot.cluster.vote_rules import least, outcome, survived_failures
from bot.names import NodeName
from bot.text import Refused, Text, counted, same

SETTLE_S = 15
_QNETD_DISCONNECTED = """if corosync-qdevice-tool -s 2>/dev/null | grep -q '^State:[[:space:]]*Connected'; then
  echo "qnetd is reachable again" >&2; exit 1
fi"""


def words(args: Args, facts: Facts) -> Text:
    text = WORDS_SUSPENDING if facts.suspends_device else WORDS
    return text.fill(n=args.n, votes=_votes(facts.view.total), cluster=facts.views.name, node=facts.survivor)


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    """Where corosync is stopped on a node that is up, it is kept from starting in the middle."""
    members = sorted(facts.side, key=lambda node: facts.side[node].node_id) if facts.suspends_device else []
    suspend = [
        Step(
            node,
            SUSPEND.fill(node=node),
            qdevice_votes.SUSPEND_ARGV,
            _unchanged(facts, node, is_first=node == members[0]),
            timeout_s=30,
        )
        for node in members
    ]
    unchanged = _unchanged(facts, facts.survivor, is_first=not suspend)
    lower = Step(facts.survivor, SET.fill(n=args.n), ("pvecm", "expected", str(int(args.n))), unchanged, timeout_s=30)
    return (*map(_hold, facts.stopped), *suspend, lower, *map(_free, facts.stopped))


def _hold(node: NodeName) -> Step:
    is_still_down = guard.guard(guard.host(node), guard.corosync_is_down())
    return Step(node, HOLD.fill(node=node), ("systemctl", "mask", "--runtime", "corosync"), is_still_down)


def _free(node: NodeName) -> Step:
    argv = ("systemctl", "unmask", "--runtime", "corosync")
    return Step(node, FREE.fill(node=node), argv, guard.guard(guard.host(node)))


def _unchanged(facts: Facts, node: NodeName, *, is_first: bool) -> str:
    """On the node itself, right before: the same host, cluster, ring and votes as those that were approved.

    Suspending the QDevice's votes changes the counts, so the steps after it check only the membership.
    """
    conf = facts.own_conf
    version = conf.version if conf else 0
    state = guard.ring(facts.view) if is_first else guard.membership(facts.view)
    if facts.missing_device and qdevice_votes.is_eligible(facts.views, facts.view):
        state = (*state, _QNETD_DISCONNECTED)
    return guard.guard(guard.host(node), *guard.conf(facts.views.name, version), *state)


def rests_on(_args: Args, facts: Facts) -> dict[str, Json]:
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


def votes(args: Args, facts: Facts) -> tuple[Votes, Votes]:
    view, after = facts.view, outcome(facts.planned_view, int(args.n))
    before = Votes(view.total, view.expected, view.needed, view.quorate, survived_failures(view))
    return before, Votes(
        view.total, max(int(args.n), least(facts.planned_view)), after.needed, after.quorate, after.survives
    )


def _votes(n: int) -> Text:
    return counted(n, en=("vote", "votes"), fr=("voix", "voix"))


def undo(_args: Args, facts: Facts) -> Text:
    climbs = (UNDO_SUSPENDED if facts.suspends_device else UNDO).fill(expected=facts.view.expected)
    return UNDO_HELD.fill(climbs=climbs, nodes=", ".join(facts.stopped)) if facts.stopped else climbs


def confirm(_args: Args, facts: Facts) -> str:
    return facts.views.name


def statement(_args: Args, facts: Facts) -> Text | None:
    if facts.silent and (device := facts.missing_device):
        return ATTEST_DEVICE.fill(host=device.host, nodes=", ".join(facts.silent))
    return HOW_KNOWN.fill(nodes=", ".join(facts.silent)) if facts.silent else None


def report(args: Args, _before: Facts, after: Facts) -> Report:
    if after.views.best is None:
        return Report(Level.UNKNOWN, NOT_SEEN, data={"quorate": None})
    view = after.view
    level, text = _verdict(after)
    headline = text.fill(votes=_votes(view.total), expected=view.expected, needed=view.needed, n=args.n)
    found = tuple(qdevice_votes.restore_findings(after.views))
    return Report(
        level, headline, findings=found, next=(same("/pve-cluster status"),), data=votes_data(after.views, view)
    )


def left(args: Args, before: Facts, after: Facts, number: int) -> Report:
    """Report what remains after step *number* (from 0) did not succeed."""
    result, steps = report(args, before, after), plan(args, before)
    found = list(result.findings)
    attempted = [step.on for step in steps[: number + 1] if step.argv == qdevice_votes.SUSPEND_ARGV]
    if unseen := [node for node in attempted if node not in after.side or after.side[node].qdevice is None]:
        found.append(Finding(Level.UNKNOWN, MAYBE_SUSPENDED.fill(nodes=", ".join(unseen))))
    if masked := [node for node in before.stopped if _hold(node) in steps[:number] and _free(node) in steps[number:]]:
        found.append(Finding(Level.WARNING, STILL_MASKED.fill(nodes=", ".join(masked)), UNMASK))
    can_retry = not any(finding.blocks for finding in check(args, after))
    return replace(
        result,
        level=Level.WARNING if result.level is Level.GOOD else result.level,
        headline=INTERRUPTED.fill(step=number + 1, steps=len(steps), state=result.headline),
        findings=tuple(found),
        next=(same(f"/pve-cluster expected {args.n}" if can_retry else "/pve-cluster diagnose"),),
        data={**result.data, "step": number + 1},
    )


def remind(_args: Args, facts: Facts) -> Report | None:
    """Remind people until the QDevice's votes are restored. Raise `Refused` if a member cannot be read."""
    views = facts.views
    if found := qdevice_votes.restore_findings(views):
        return Report(Level.WARNING, NOT_RESTORED.fill(cluster=views.name), findings=tuple(found))
    if views.best is None or views.file is None or qdevice_votes.unreachable_members(views):
        raise Refused(NOT_SEEN)
    return None


def _verdict(after: Facts) -> tuple[Level, Text]:
    """Quorum alone mends nothing: what people wait for is that /etc/pve can be written again, some seconds later."""
    if not after.view.quorate:
        return Level.BAD, STILL_NONE
    can_write = any(after.members.by_node[node].quorate for node in after.side if node in after.members.by_node)
    return (Level.GOOD, QUORATE) if can_write else (Level.WARNING, READ_ONLY)


WORDS = Text(
    en="Set the expected votes of {cluster} to {n}, with {votes} present (on {node})",
    fr="Régler les voix attendues de {cluster} à {n} ; présence : {votes} (sur {node})",
)
SET = Text(en="Set the expected votes to {n}", fr="Régler les voix attendues à {n}")
HOLD = Text(
    en="Keep corosync on {node} from starting meanwhile", fr="Empêcher corosync de démarrer sur {node} entre-temps"
)
FREE = Text(en="Let corosync on {node} start again", fr="Permettre à corosync de redémarrer sur {node}")
UNDO = Text(
    en="It undoes itself: as the missing nodes come back, the expected votes climb to {expected} again",
    fr="Cela s'annule de soi-même : au retour des nœuds absents, les voix attendues remontent à {expected}",
)
UNDO_HELD = Text(
    en="{climbs}. If it stops half-way, on each of {nodes}: systemctl unmask --runtime corosync",
    fr="{climbs}. En cas d'arrêt à mi-chemin, sur chacun de {nodes} : systemctl unmask --runtime corosync",
)
HOW_KNOWN = Text(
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
STILL_NONE = Text(
    en="Still no quorum: {votes} of {expected} expected, {needed} needed; {n} was set",
    fr="Toujours pas de quorum : {votes} sur {expected} attendues, il en faut {needed} ; {n} était demandé",
)
NOT_SEEN = Text(en="No node can say how the votes stand now", fr="Aucun nœud ne peut dire où en sont les voix")
WORDS_SUSPENDING = Text(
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
