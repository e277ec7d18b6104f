"""diagnose quorum: whether votes are missing, whose, and what brings them back."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from bot.action import Finding, Level
from bot.actions.diagnose.corosync import STARTING
from bot.actions.diagnose.facts import Facts
from bot.cluster import ha_standing, qdevice_findings, qdevice_votes, views
from bot.cluster.evidence import seen
from bot.cluster.ha import Ha
from bot.cluster.quorum import View
from bot.cluster.quorum_findings import FIND_OUT, margin, mute, offline, sides, waiting_for_all
from bot.cluster.views import Views
from bot.cluster.vote_rules import proposal
from bot.names import NodeName
from bot.text import Text
from bot.units import SECOND_US

RECONNECT_S = 30


def look(facts: Facts) -> Iterator[Finding]:
    best = facts.views.best
    if best and not best.quorate:
        yield from lost(facts, best)
    yield from _of_views(facts)
    if best:
        yield from _margin(facts, best)
        yield from offline(facts.views)
        yield from _device(facts, best)


def rings(found: Views) -> Text:
    """`pve01: 1 of 3 votes, with pve01`, of each whose corosync runs."""
    names = {id_: node for node, id_ in found.ids.items()}
    told = (
        f"{node}: {view.total}/{view.expected} ({', '.join(names.get(i, f'id {i}') for i in sorted(view.member_ids))})"
        for node, view in sorted(found.seen.items())
    )
    return RINGS.fill(rings=" · ".join(told))


def lost(facts: Facts, best: View) -> Iterator[Finding]:
    """That there is no quorum, and what it does to HA."""
    votes = {"votes": best.total, "expected": best.expected, "needed": best.needed}
    text = NO_QUORUM.fill(nodes=", ".join(facts.views.heard), **votes)
    fix, ask = _cure(facts, best)
    yield seen(Finding(Level.BAD, text, fix, ask=ask), rings(facts.views))
    yield from waiting_for_all(best)
    yield from qdevice_votes.blocking_findings(facts.views, facts.daemon)
    yield from (replace(one, blocks=False) for one in qdevice_votes.vote_denied(facts.views, facts.daemon))
    armed = sorted(ha_standing.armed(facts.ha, facts.lrm, facts.clocks))
    if armed:
        yield Finding(Level.BAD, ARMED.fill(nodes=", ".join(armed), seconds=Ha.WATCHDOG_S), ARMED_FIX)


def _cure(facts: Facts, best: View) -> tuple[Text, str]:
    """Who answers is repaired; only for those who are off is there `expected`, and that looks for itself once more."""
    missing = facts.views.missing()
    alive = [node for node in missing if node in facts.quorum.by_node]
    if alive:
        return REPAIR.fill(nodes=", ".join(alive)), ""
    wanted = proposal(facts.views.counted(best))
    unheard = sides(facts.views)["unheard"] or ", ".join(missing)
    find_out = FIND_OUT.fill(unheard=unheard)
    if qdevice_votes.vote_denied(facts.views, facts.daemon):
        return find_out, ""
    if blocked := qdevice_votes.blocking_findings(facts.views, facts.daemon):
        return find_out, blocked[0].ask
    return (ONLY_IF_OFF.fill(find_out=find_out, n=wanted), f"expected {wanted}") if wanted else (find_out, "")


def _of_views(facts: Facts) -> Iterator[Finding]:
    for found in views.findings(facts.views):
        if found.code in {views.OTHER_PARTITION.code, views.SPLIT_BRAIN.code}:
            yield seen(found, rings(facts.views))
        elif found.code == views.READ_ONLY.code and _just_started(facts, NodeName(str(found.text.values["node"]))):
            yield replace(found, level=Level.NOTE)
        elif found.code != views.NO_PMXCFS.code:  # pmxcfs.py reports it with its cause
            yield found


def _just_started(facts: Facts, node: NodeName) -> bool:
    """Whether pmxcfs may still be connecting to corosync. That took 5 to 6 s in recordings of Proxmox VE 9.2."""
    log, clock = facts.log.by_node.get(node), facts.clocks.by_node.get(node)
    if log is None or clock is None:
        return False
    since_us = log.asked_at_us + clock.offset_us - RECONNECT_S * SECOND_US
    return any(line.at_us > since_us and STARTING.search(line.text) for line in log.lines)


def _margin(facts: Facts, best: View) -> Iterator[Finding]:
    if best.quorate:
        for found in margin(facts.views, best):
            yield seen(found, rings(facts.views))


def _device(facts: Facts, best: View) -> Iterator[Finding]:
    file = facts.views.file
    if file and file.device:
        yield from mute(facts.views, best)
        yield from qdevice_findings.findings(facts.views, facts.daemon, file.device)


RINGS = Text(en="votes (and who is in the ring) on {rings}", fr="voix (et membres de l'anneau) sur {rings}")
NO_QUORUM = Text(
    code="quorum.lost",
    en="No quorum on {nodes}: {votes} of {expected} votes, {needed} needed. /etc/pve is read-only there, nothing starts or changes",
    fr="Pas de quorum sur {nodes} : {votes} voix sur {expected}, il en faut {needed}. /etc/pve y est en lecture seule, rien ne démarre ni ne change",
)
REPAIR = Text(
    en="{nodes} can be reached: bring their corosync back, as is said below. No `expected` while they live; where two sides live "
    "and cannot be joined, keep one and power the other off",
    fr="{nodes} répondent : ramenez leur corosync, comme dit plus bas. Pas d'`expected` tant qu'ils vivent ; si deux côtés vivent "
    "sans pouvoir se rejoindre, gardez-en un et éteignez l'autre",
)
ONLY_IF_OFF = Text(
    en="{find_out}. Bring them back; only if they are off and stay so for now: /pve-cluster expected {n}",
    fr="{find_out}. Ramenez-les ; seulement s'ils sont éteints et le restent : /pve-cluster expected {n}",
)
ARMED = Text(
    code="ha.armed-without-quorum",
    en="HA is armed on {nodes}: {seconds} s without quorum and they reset themselves",
    fr="La HA est armée sur {nodes} : après {seconds} s sans quorum ils se réinitialisent",
)
ARMED_FIX = Text(
    en="Bring the quorum back first; a node that restarts over and over: stop its guests' HA when there is quorum",
    fr="Ramenez d'abord le quorum ; un nœud qui redémarre sans cesse : ôtez la HA de ses machines une fois le quorum revenu",
)
