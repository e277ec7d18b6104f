"""`corosync restart [--node NODE]`: restart corosync one node at a time.

Each step starts only when all nodes are online, and ends when its node has rejoined.
"""

from __future__ import annotations

from collections.abc import Iterator

from bot.actions.corosync.service import checks, messages, scripts, start
from bot.actions.corosync.service.facts import Facts, RestartArgs
from bot.actions.corosync.service.guards import before_restart
from bot.actions.corosync.service.table import node_table, report_data
from bot.cluster.ha.watchdog import check_left_disarmed
from bot.cluster.quorum.quorumtool import QuorumView
from bot.cluster.quorum.votes import as_votes
from bot.core.action import Finding, Json, Report, Severity, Step, Votes, blocker
from bot.core.i18n import Text
from bot.core.names import NodeName

SETTLE_S = 60  # rearming HA and reconnecting pmxcfs each take a little over 10 s


def targets(args: RestartArgs, facts: Facts) -> tuple[NodeName, ...]:
    return (args.node,) if args.node else tuple(facts.ids)


def summarize(args: RestartArgs, facts: Facts) -> Text:
    nodes = targets(args, facts)
    text = SUMMARY_ALL if len(nodes) > 1 else SUMMARY_ONE
    return text.format(nodes=", ".join(nodes), cluster=facts.views.name)


def plan(args: RestartArgs, facts: Facts) -> tuple[Step, ...]:
    return tuple(_step(node, facts) for node in targets(args, facts))


def _step(node: NodeName, facts: Facts) -> Step:
    view = facts.views.by_node[node]
    argv = scripts.restart(node, members=len(view.members), votes=view.total, disarms=facts.watchdogs.will_disarm)
    lines = before_restart(node, facts, view)
    return Step(
        node, RESTART.format(node=node), argv, lines, timeout_s=scripts.RESTART_S, marker=scripts.RESTARTED_MARKER
    )


def preconditions(args: RestartArgs, facts: Facts) -> dict[str, Json]:
    best = facts.views.best
    return {
        "cluster": facts.views.name,
        "config_version": facts.views.file.version if facts.views.file else None,
        "nodes": [*targets(args, facts)],
        "ring": [*sorted(best.member_ids)] if best else None,
        "votes": best.total if best else None,
        "counted": facts.votes_by_node,
        "expected": best.expected if best else None,
        "quorate": best.quorate if best else None,
        "armed": [*facts.watchdogs.armed],
    }


def predict_votes(_args: RestartArgs, facts: Facts) -> tuple[Votes | None, Votes | None]:
    """Return unchanged votes. A finding shows the margin during the restart."""
    best = facts.views.best
    now = as_votes(best) if best else None
    return now, now


def describe_undo(_args: RestartArgs, _facts: Facts) -> Text:
    return UNDO


def attestation(_args: RestartArgs, facts: Facts) -> Text | None:
    return facts.watchdogs.attestation


def check(args: RestartArgs, facts: Facts) -> list[Finding]:
    best = facts.views.best
    if best is None:
        return [blocker(NO_VIEW, messages.STATUS)]
    if unknown := list(checks.check_member(args.node, facts)) if args.node else []:
        return unknown
    nodes = targets(args, facts)
    return [
        *_check_membership(best, facts),
        *(finding for node in nodes for finding in _check_node(node, best, facts)),
        *checks.check_conf(facts),
        *checks.check_loaded_conf(facts.ids, facts),
        *checks.check_no_pending_change(facts),
        *facts.watchdogs.findings(),
        *_notes(nodes, best, facts),
    ]


def _check_membership(best: QuorumView, facts: Facts) -> Iterator[Finding]:
    """Require quorum and full membership, so that only one node is missing at a time."""
    stopped = [node for node in facts.ids if facts.runs(node) is False]
    yield from (blocker(NOT_RUNNING.format(node=node), start.suggest_start(node, facts)) for node in stopped)
    if missing := [node for node in facts.ids if not facts.in_ring(node) and node not in stopped]:
        yield blocker(NODES_OFFLINE.format(nodes=", ".join(missing)), FIND_CAUSE)
    if not best.quorate:
        yield blocker(NO_QUORUM.format(present=best.total, needed=best.needed), messages.STATUS)


def _check_node(node: NodeName, best: QuorumView, facts: Facts) -> Iterator[Finding]:
    if node in facts.identity.silent or node not in facts.identity.by_node:
        yield from checks.check_host(node, facts)
        return
    yield from checks.check_host(node, facts)
    yield from checks.check_can_start(node, facts)
    yield from checks.require_fact(node, facts.quorum, messages.FACT_RING)
    yield from checks.require_fact(node, facts.writable, messages.FACT_WRITES)
    yield from checks.require_conf_facts(node, facts.shared, facts.local, facts.conf, facts.change)
    left = facts.remaining_votes(node)
    if best.quorate and facts.in_ring(node) and left < best.needed:
        yield blocker(LOSES_QUORUM.format(node=node, left=left, needed=best.needed), MANUAL_FIX.format(node=node))
    view = facts.view(node)
    if view is not None and view.quorate and node in facts.writable.by_node and not facts.is_writable(node):
        yield blocker(READ_ONLY.format(node=node), RESTART_PMXCFS.format(node=node))


def _notes(nodes: tuple[NodeName, ...], best: QuorumView, facts: Facts) -> Iterator[Finding]:
    least = min((facts.remaining_votes(node) for node in nodes), default=best.total)
    yield Finding(Severity.NOTE, MARGIN.format(present=best.total, least=least, needed=best.needed))
    if len(nodes) > 1:
        yield Finding(Severity.NOTE, ONE_BY_ONE.format(nodes=", ".join(nodes)))
    yield from checks.pending_setting_notes(nodes, facts)
    yield Finding(Severity.NOTE, GUESTS_KEEP_RUNNING)


def report(args: RestartArgs, before: Facts, after: Facts) -> Report:
    nodes = targets(args, before)
    level, text = _outcome(nodes, before, after)
    return _build_report(level, text, after, tuple(_warn_ha_disarmed(before, after)), (messages.STATUS,))


def _outcome(nodes: tuple[NodeName, ...], before: Facts, after: Facts) -> tuple[Severity, Text]:
    best = after.views.best
    if best is None:
        return Severity.UNKNOWN, messages.STATE_UNKNOWN
    if not best.quorate:
        return Severity.BAD, messages.LOST_QUORUM.format(present=best.total, needed=best.needed)
    if missing := [node for node in after.ids if not _has_rejoined(node, after)]:
        return Severity.BAD, NOT_REJOINED.format(nodes=", ".join(missing))
    if before is after:  # the bot restarted during the run, so the earlier facts are lost
        return Severity.WARNING, ALL_ONLINE.format(nodes=", ".join(nodes), count=len(best.members))
    if unchanged := [node for node in nodes if not _was_restarted(node, before, after)]:
        return Severity.BAD, NOT_RESTARTED.format(nodes=", ".join(unchanged))
    level = Severity.WARNING if any(_warn_ha_disarmed(before, after)) else Severity.GOOD
    return level, DONE.format(nodes=", ".join(nodes), count=len(best.members))


def _has_rejoined(node: NodeName, facts: Facts) -> bool:
    """Return whether the node sees all members and can write /etc/pve. If it is unreachable, trust its peers."""
    view = facts.view(node)
    if node in facts.quorum.silent or node not in facts.quorum.by_node:
        return facts.in_ring(node)
    return view is not None and view.member_ids >= {*facts.ids.values()} and facts.is_writable(node)


def _was_restarted(node: NodeName, before: Facts, after: Facts) -> bool:
    """Return whether the systemd invocation ID changed, assuming so if it is unknown."""
    was, now = before.unit.by_node.get(node), after.unit.by_node.get(node)
    return was is None or now is None or now.invocation != was.invocation


def failure_report(args: RestartArgs, before: Facts, after: Facts, number: int) -> Report:
    """Report which nodes restarted before step `number` failed, and which were not touched."""
    nodes = targets(args, before)
    if after.views.best is None or number >= len(nodes):
        return _build_report(Severity.UNKNOWN, messages.STATE_UNKNOWN, after, (), (messages.STATUS,))
    done, node, rest = nodes[:number], nodes[number], nodes[number + 1 :]
    text, level, remedies = _failed_node_outcome(node, before, after)
    findings = (
        *([Finding(Severity.GOOD, RESTARTED.format(nodes=", ".join(done)))] if done else ()),
        *([Finding(Severity.NOTE, UNTOUCHED.format(nodes=", ".join(rest)), CONTINUE_LATER)] if rest else ()),
        *_warn_ha_disarmed(before, after),
    )
    again = tuple(messages.restart_command(pending) for pending in rest)
    return _build_report(level, text.format(node=node), after, findings, (*remedies, *again, messages.STATUS))


def _failed_node_outcome(node: NodeName, before: Facts, after: Facts) -> tuple[Text, Severity, tuple[Text, ...]]:
    """Classify the state of the node whose step failed and suggest safe next commands."""
    log = messages.log_command(node)
    runs = after.runs(node)
    if runs is None:
        return NODE_STATE_UNKNOWN, Severity.UNKNOWN, ()
    if not runs:
        return STOPPED, Severity.BAD, (log, messages.start_command(node))
    if not after.in_ring(node):
        return ISOLATED, Severity.BAD, (log, messages.LINKS)
    if not after.is_writable(node):
        return STILL_READ_ONLY, Severity.BAD, (log,)
    return _member_outcome(node, before, after)


def _member_outcome(node: NodeName, before: Facts, after: Facts) -> tuple[Text, Severity, tuple[Text, ...]]:
    again = (messages.restart_command(node),)
    if before is after:
        return RESTART_UNVERIFIED, Severity.WARNING, again
    if not _was_restarted(node, before, after):
        return STOPPED_BEFORE_NODE, Severity.WARNING, again
    return DONE_DESPITE_ERROR, Severity.WARNING, ()


def _build_report(
    level: Severity, text: Text, after: Facts, findings: tuple[Finding, ...], next_: tuple[Text, ...]
) -> Report:
    quorum = tuple(_quorum_finding(after))
    return Report(
        level, text, findings=(*quorum, *findings), tables=(node_table(after),), next=next_, data=report_data(after)
    )


def _warn_ha_disarmed(before: Facts, after: Facts) -> Iterator[Finding]:
    return check_left_disarmed(None if before is after else before.ha, after.ha)


def _quorum_finding(facts: Facts) -> Iterator[Finding]:
    best = facts.views.best
    if best is not None:
        text = QUORATE if best.quorate else messages.LOST_QUORUM
        yield Finding(
            Severity.GOOD if best.quorate else Severity.BAD, text.format(present=best.total, needed=best.needed)
        )


NO_VIEW = Text(
    code="corosync.restart-no-membership",
    en="On no node that answers does corosync run: there is no ring to look at",
    fr="Corosync ne tourne sur aucun nœud qui répond : il n'y a pas d'anneau à regarder",
)
NOT_RUNNING = Text(
    code="corosync.restart-not-running", en="corosync does not run on {node}", fr="corosync ne tourne pas sur {node}"
)
NODES_OFFLINE = Text(
    code="corosync.restart-node-offline",
    en="{nodes} is not in the ring: until it is back, no other node may leave it",
    fr="{nodes} n'est pas dans l'anneau : avant son retour, aucun autre nœud ne doit le quitter",
)
NO_QUORUM = Text(
    code="corosync.restart-no-quorum",
    en="There is no quorum: {present} of {needed} votes needed {present:is|are} present",
    fr="Il n'y a pas de quorum : {present} voix {present:présente|présentes} sur {needed} nécessaires",
)
LOSES_QUORUM = Text(
    code="corosync.restart-loses-quorum",
    en="While corosync restarts on {node} the others have {left} {left:vote|votes}, and {needed} are needed: all would lose the quorum",
    fr="Pendant le redémarrage de corosync sur {node}, les autres ont {left} voix, et il en faut {needed} : tous perdraient le quorum",
)
READ_ONLY = Text(
    code="corosync.restart-pmxcfs-read-only",
    en="/etc/pve is read-only on {node}, although corosync is quorate",
    fr="/etc/pve est en lecture seule sur {node}, alors que corosync a le quorum",
)

SUMMARY_ALL = Text(
    en="Restart corosync on every node of {cluster}, one after the other: {nodes}",
    fr="Redémarrer corosync sur chaque nœud de {cluster}, l'un après l'autre : {nodes}",
)
SUMMARY_ONE = Text(en="Restart corosync on {nodes}, of {cluster}", fr="Redémarrer corosync sur {nodes}, de {cluster}")
RESTART = Text(
    en="Restart corosync on {node}, and wait until all see it again and its /etc/pve takes writes",
    fr="Redémarrer corosync sur {node}, et attendre que tous le revoient et que son /etc/pve accepte les écritures",
)
UNDO = Text(
    en="There is nothing to undo: it runs as before, with the file that lies on the node",
    fr="Il n'y a rien à annuler : il tourne comme avant, avec le fichier qui est sur le nœud",
)

FIND_CAUSE = Text(
    en="See why: /pve-cluster status, /pve-cluster links status. A node that runs corosync alone is stopped and started "
    "again: /pve-cluster corosync stop --node NODE",
    fr="Voir pourquoi : /pve-cluster status, /pve-cluster links status. Un nœud dont le corosync est seul s'arrête et se "
    "redémarre : /pve-cluster corosync stop --node NODE",
)
MANUAL_FIX = Text(
    en="With a QDevice the quorum would hold: /pve-cluster help qdevice. Without one, while nothing else changes /etc/pve and HA "
    "has no services, on {node}: systemctl restart corosync",
    fr="Avec un QDevice le quorum tiendrait : /pve-cluster help qdevice. Sans lui, quand rien d'autre ne change /etc/pve et que "
    "la HA n'a pas de services, sur {node} : systemctl restart corosync",
)
RESTART_PMXCFS = Text(
    en="That is normal for about 10 s after a start; if it stays, on {node}: systemctl restart pve-cluster",
    fr="C'est normal environ 10 s après un démarrage ; si cela dure, sur {node} : systemctl restart pve-cluster",
)
MARGIN = Text(
    code="corosync.restart-quorum-margin",
    en="{present} {present:vote is|votes are} present, {needed} needed; while a node restarts, {least} {least:is|are} left at least",
    fr="{present} voix {present:est présente|sont présentes} et il en faut {needed} ; pendant qu'un nœud redémarre, il en reste au moins {least}",
)
ONE_BY_ONE = Text(
    code="corosync.restart-order",
    en="In this order: {nodes}. Each begins only when the one before is back, all are in the ring, and its /etc/pve takes writes; "
    "the first that does not come back ends it",
    fr="Dans cet ordre : {nodes}. Chacun ne commence que si le précédent est revenu, tous sont dans l'anneau, et son /etc/pve "
    "accepte les écritures ; le premier qui ne revient pas y met fin",
)
GUESTS_KEEP_RUNNING = Text(
    code="corosync.restart-guest-impact",
    en="Guests go on; on a node whose corosync restarts /etc/pve is read-only for some seconds",
    fr="Les machines continuent ; sur un nœud dont corosync redémarre /etc/pve est en lecture seule quelques secondes",
)

QUORATE = Text(
    code="corosync.restart-quorum-kept",
    en="The quorum holds: {present} {present:vote is|votes are} present, {needed} needed",
    fr="Le quorum tient : {present} voix {present:présente|présentes}, il en faut {needed}",
)
DONE = Text(
    en="corosync was restarted on {nodes}: all {count} nodes are in the ring, and /etc/pve takes writes",
    fr="corosync a été redémarré sur {nodes} : les {count} nœuds sont dans l'anneau, et /etc/pve accepte les écritures",
)
ALL_ONLINE = Text(
    en="All {count} nodes are in the ring, and /etc/pve takes writes; that corosync was restarted on {nodes} only the output of the steps says",
    fr="Les {count} nœuds sont dans l'anneau, et /etc/pve accepte les écritures ; que corosync a été redémarré sur {nodes}, seule la sortie des étapes le dit",
)
NOT_REJOINED = Text(en="Not back as before: {nodes}", fr="Pas revenus comme avant : {nodes}")
NOT_RESTARTED = Text(
    en="On {nodes} the corosync of before still runs", fr="Sur {nodes} tourne encore le corosync d'avant"
)
RESTARTED = Text(
    code="corosync.restart-completed-nodes", en="Restarted and back: {nodes}", fr="Redémarrés et revenus : {nodes}"
)
UNTOUCHED = Text(code="corosync.restart-skipped-nodes", en="Not touched: {nodes}", fr="Pas touchés : {nodes}")
CONTINUE_LATER = Text(
    en="Only when all nodes are in the ring again, one at a time",
    fr="Seulement quand tous les nœuds sont de nouveau dans l'anneau, un à la fois",
)
STOPPED = Text(
    en="It stopped at {node}: corosync does not run there now; see why, then start it",
    fr="Arrêt à {node} : corosync n'y tourne plus ; voyez pourquoi, puis démarrez-le",
)
ISOLATED = Text(
    en="It stopped at {node}: corosync runs there, but the others do not have it in their ring",
    fr="Arrêt à {node} : corosync y tourne, mais les autres ne l'ont pas dans leur anneau",
)
STILL_READ_ONLY = Text(
    en="It stopped at {node}: it is in the ring, but its /etc/pve is still read-only; if that stays, on {node}: systemctl restart pve-cluster",
    fr="Arrêt à {node} : il est dans l'anneau, mais son /etc/pve est encore en lecture seule ; si cela dure, sur {node} : systemctl restart pve-cluster",
)
STOPPED_BEFORE_NODE = Text(
    en="It stopped before {node}: the corosync of before runs there, and it is in the ring",
    fr="Arrêt avant {node} : le corosync d'avant y tourne, et il est dans l'anneau",
)
RESTART_UNVERIFIED = Text(
    en="It stopped at {node}: corosync runs there and is in the ring; whether it was restarted nobody saw",
    fr="Arrêt à {node} : corosync y tourne et est dans l'anneau ; personne n'a vu s'il a été redémarré",
)
DONE_DESPITE_ERROR = Text(
    en="The step on {node} did not end as it should, but its corosync is a new one, in the ring, and /etc/pve takes writes",
    fr="L'étape sur {node} ne s'est pas terminée comme prévu, mais son corosync est un nouveau, dans l'anneau, et /etc/pve accepte les écritures",
)
NODE_STATE_UNKNOWN = Text(
    en="It stopped at {node}, which does not say whether its corosync runs",
    fr="Arrêt à {node}, qui ne dit pas si son corosync tourne",
)
