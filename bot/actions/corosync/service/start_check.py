"""What forbids `corosync start`, all of it at once, and what its approvers must know."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Level, Votes, no
from bot.actions.corosync.service import in_force, standing, words
from bot.actions.corosync.service.facts import Args, Facts
from bot.actions.corosync.service.refusals_start import FLAWED, NO_CONF, OTHER_CLUSTER, OTHER_FILE, RUNS
from bot.actions.corosync.service.start import votes
from bot.cluster.conf_copies import config_version
from bot.cluster.corosync_lint import lint
from bot.names import NodeName
from bot.text import Text


def check(args: Args, facts: Facts) -> list[Finding]:
    node = args.node
    if bad := [*standing.listed(node, facts)] or [*standing.host(node, facts)]:
        return bad
    if facts.identity.by_node[node].conf is None:
        return [no(NO_CONF.fill(node=node), JOIN.fill(node=node))]
    if facts.runs(node):
        return [no(RUNS.fill(node=node), RESTART.fill(node=node))]
    return [
        *standing.starts(node, facts),
        *standing.unknown(node, facts.local, words.ITS_FILE),
        *_file(args, facts),
        *(found for one in _others(args, facts) for found in _unsaid(one, facts)),
        *in_force.findings([one for one in facts.ids if one != node], facts),
        *standing.files(node, facts.change),
        *standing.changing(facts),
        *_notes(args, facts),
    ]


def how_to_start(node: NodeName, facts: Facts) -> Text:
    """Suggest `corosync start` only if it would be accepted."""
    is_refused = any(finding.blocks for finding in check(Args(node=node), facts))
    return CANNOT_START if is_refused else words.TO_START.fill(node=node)


def _others(args: Args, facts: Facts) -> Iterator[NodeName]:
    """Those that answer, and may run. Of one that is silent people are told: it may be off, as all are before the first start."""
    for node in facts.ids:
        if node != args.node and node not in facts.identity.silent and facts.runs(node) is not False:
            yield node


def _unsaid(node: NodeName, facts: Facts) -> Iterator[Finding]:
    yield from standing.unknown(node, facts.quorum, words.ITS_RING)
    yield from standing.files(node, facts.local)


def _file(args: Args, facts: Facts) -> Iterator[Finding]:
    """Whether it is the one with which the others run."""
    node, own = args.node, facts.identity.by_node[args.node]
    running = {other for other in facts.views.seen if other != node}
    rest = {facts.identity.by_node[other].cluster for other in running if other in facts.identity.by_node} - {""}
    local = facts.local.by_node[node].text if node in facts.local.by_node else None
    if rest and own.cluster not in rest:
        yield no(OTHER_CLUSTER.fill(node=node, own=own.cluster, rest=", ".join(sorted(rest))), words.CHECK_CONFIG)
    elif other := next((text for text in _files(running, facts) if local is not None and text != local), None):
        yield no(OTHER_FILE.fill(node=node, own=config_version(local), rest=config_version(other)), EQUALISE)
    yield from standing.flaws(lint(local, node) if local else (), FLAWED)


def _files(nodes: set[NodeName], facts: Facts) -> Iterator[str]:
    """Of those that run."""
    for node, file in facts.local.by_node.items():
        if node in nodes and file.text is not None:
            yield file.text


def _notes(args: Args, facts: Facts) -> Iterator[Finding]:
    before, after = votes(args, facts)
    if after is not None and after.quorate:
        yield Finding(Level.NOTE, (STAYS if before and before.quorate else GAINS).fill(**_numbers(after)))
    elif after is not None:
        yield Finding(Level.WARNING, STILL_NONE.fill(**_numbers(after)), words.STATUS)


def _numbers(after: Votes) -> dict[str, int]:
    return {"present": after.present, "needed": after.needed}


CANNOT_START = Text(
    en="corosync cannot be started there yet. Find the cause: /pve-cluster diagnose",
    fr="corosync ne peut pas encore y être démarré. Cherchez la cause : /pve-cluster diagnose",
)
JOIN = Text(
    en="To make it a member: /pve-cluster help join",
    fr="Pour en faire un membre : /pve-cluster help join",
)
RESTART = Text(
    en="To restart it, use `corosync restart --node {node}`, which requires all nodes to be online",
    fr="Pour le redémarrer, utilisez `corosync restart --node {node}`, qui exige que tous les nœuds soient en ligne",
)
EQUALISE = Text(
    en="Put the file of the others into its /etc/corosync/corosync.conf first, by hand; if it was removed from the cluster: "
    "/pve-cluster help reset",
    fr="Mettez d'abord le fichier des autres dans son /etc/corosync/corosync.conf, à la main ; s'il a été retiré du cluster : "
    "/pve-cluster help reset",
)
STAYS = Text(
    code="corosync.start-keeps-quorum",
    en="With it, {present} {present:vote is|votes are} present, {needed} needed",
    fr="Avec lui, {present} voix {present:est présente|sont présentes}, il en faut {needed}",
)
GAINS = Text(
    code="corosync.start-gains-quorum",
    en="With it there is quorum: {present} {present:vote is|votes are} present, {needed} needed. Guests that start at boot, and what waits for /etc/pve, may start then",
    fr="Avec lui il y a quorum : {present} voix {present:est présente|sont présentes}, il en faut {needed}. Les machines qui démarrent avec le nœud, et ce qui attend /etc/pve, peuvent alors démarrer",
)
STILL_NONE = Text(
    code="corosync.start-no-quorum",
    en="With it there is still no quorum: {present} of {needed} votes needed",
    fr="Avec lui il n'y a toujours pas de quorum : {present} voix sur {needed} nécessaires",
)
