"""What forbids `corosync stop`, all of it at once, and what its approvers must know."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from bot.action import Finding, Level, no
from bot.actions.corosync.service import standing, start_check, words
from bot.actions.corosync.service.facts import Args, Facts
from bot.actions.corosync.service.refusals_stop import ALREADY_STOPPED, LOSES_QUORUM, SERVICES, WATCHDOG
from bot.actions.corosync.service.stop import services
from bot.cluster.ha import Ha
from bot.text import Text


def check(args: Args, facts: Facts) -> list[Finding]:
    node = args.node
    if bad := [*standing.listed(node, facts)] or [*standing.host(node, facts)]:
        return bad
    return [
        *standing.unknown(node, facts.quorum, words.ITS_RING),
        *_runs(args, facts),
        *_quorum(args, facts),
        *_ha(args, facts),
        *standing.files(node, facts.change),
        *standing.changing(facts),
        *_notes(args, facts),
    ]


def _runs(args: Args, facts: Facts) -> Iterator[Finding]:
    if args.node in facts.quorum.by_node and facts.view(args.node) is None:
        yield no(ALREADY_STOPPED.fill(node=args.node), start_check.how_to_start(args.node, facts))


def _quorum(args: Args, facts: Facts) -> Iterator[Finding]:
    best = facts.views.best
    if best is None or not facts.in_ring(args.node):
        return
    left = facts.left(args.node)
    if best.quorate and left < best.needed:
        yield no(LOSES_QUORUM.fill(node=args.node, left=left, needed=best.needed), BRING_BACK)
    elif best.quorate:
        yield Finding(Level.NOTE, KEEPS.fill(left=left, needed=best.needed))
    else:
        yield Finding(Level.WARNING, NONE_NOW.fill(present=best.total, needed=best.needed))


def _ha(args: Args, facts: Facts) -> Iterator[Finding]:
    yield from standing.unknown(args.node, facts.ha, words.ITS_SERVICES)
    yield from standing.unknown(args.node, facts.lrm, words.ITS_WATCHDOG)
    if found := services(args, facts):
        text = SERVICES.fill(node=args.node, services=", ".join(found), seconds=Ha.WATCHDOG_S)
        yield replace(no(text, MOVE_AWAY), ask=f"maintenance enter {args.node}")
    elif args.node in facts.standing.armed:
        text = WATCHDOG.fill(node=args.node, seconds=Ha.WATCHDOG_S)
        yield replace(no(text, LET_GO), ask=f"maintenance enter {args.node}")


def _notes(args: Args, facts: Facts) -> Iterator[Finding]:
    node, known = args.node, facts.guests.by_node
    count = known[node].on(node) if node in known else None
    guests = GUESTS.fill(node=node, running=count.running) if count else SOME_GUESTS.fill(node=node)
    yield Finding(Level.NOTE, guests)
    yield Finding(Level.NOTE, UNTIL.fill(node=node))


BRING_BACK = Text(
    en="Bring nodes that are away back first: /pve-cluster status",
    fr="Ramenez d'abord les nœuds absents : /pve-cluster status",
)
MOVE_AWAY = Text(
    en="Move them first, which HA itself does in maintenance mode:",
    fr="Déplacez-les d'abord, ce que la HA fait elle-même en mode maintenance :",
)
LET_GO = Text(
    en="It lets go ten minutes after its last service has gone, also one that is stopped; in maintenance mode at once:",
    fr="Elle le lâche dix minutes après le départ de son dernier service, même arrêté ; en mode maintenance, aussitôt :",
)
KEEPS = Text(
    code="corosync.stop-keeps-quorum",
    en="The others keep the quorum: {left} {left:vote is|votes are} left, {needed} needed",
    fr="Les autres gardent le quorum : il reste {left} voix, il en faut {needed}",
)
NONE_NOW = Text(
    code="corosync.stop-no-quorum",
    en="There is no quorum now either: {present} of {needed} votes needed {present:is|are} present",
    fr="Il n'y a pas non plus de quorum maintenant : {present} voix {present:présente|présentes} sur {needed} nécessaires",
)
GUESTS = Text(
    code="corosync.stop-running-guests",
    en="{running} {running:guest runs|guests run} on {node}, and {running:goes|go} on; as its /etc/pve is read-only, none can be started, changed or migrated there",
    fr="{running} {running:machine tourne|machines tournent} sur {node} et {running:continue|continuent} ; son /etc/pve étant en lecture seule, aucune ne peut y être démarrée, modifiée ou migrée",
)
SOME_GUESTS = Text(
    code="corosync.stop-guest-impact",
    en="Guests of {node} go on; as its /etc/pve is read-only, none can be started, changed or migrated there",
    fr="Les machines de {node} continuent ; son /etc/pve étant en lecture seule, aucune ne peut y être démarrée, modifiée ou migrée",
)
UNTIL = Text(
    code="corosync.stop-duration",
    en="It stays so until /pve-cluster corosync start --node {node}, or until {node} boots; a change of corosync.conf meanwhile makes "
    "its file an old one",
    fr="Cela reste ainsi jusqu'à /pve-cluster corosync start --node {node}, ou jusqu'au démarrage de {node} ; un changement de corosync.conf "
    "entre-temps rend son fichier périmé",
)
